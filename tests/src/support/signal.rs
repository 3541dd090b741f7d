//! Sends signals through the shell, because a minimal system has no program called `kill`.

use std::process::Command;

/// Sends a signal such as `INT`, and returns whether the process was there to receive it.
pub fn send(signal: &str, process: u32) -> bool {
    Command::new("sh")
        .args(["-c", &format!("kill -{signal} {process}")])
        .status()
        .is_ok_and(|status| status.success())
}
