//! Sends signals through the shell, because a minimal system has no program called `kill`.

use std::process::Command;

/// Sends a signal such as `INT`, and returns whether the process was there to receive it.
pub fn send(signal: &str, process: u32) -> bool {
    kill(&format!("-{signal} {process}"))
}

/// Sends a signal to a whole process group, as a terminal does for Ctrl-C.
pub fn send_to_group(signal: &str, leader: u32) -> bool {
    kill(&format!("-s {signal} -- -{leader}"))
}

fn kill(arguments: &str) -> bool {
    Command::new("sh")
        .args(["-c", &format!("kill {arguments}")])
        .status()
        .is_ok_and(|status| status.success())
}
