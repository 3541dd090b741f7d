//! Runs a command as if somebody were watching it.

use std::process::Command;

use super::sandbox::Ran;

/// Runs a command of a sandbox on a terminal, whose screen becomes `stdout`. Its arguments are
/// passed to a shell, so they may redirect a stream.
///
/// # Panics
/// If `script` cannot be started.
pub fn on_terminal(command: &Command) -> Ran {
    let arguments = Vec::from_iter(command.get_args().map(|word| word.to_string_lossy()));
    let line = format!("pravo --no-color {}", arguments.join(" "));
    let variables = command
        .get_envs()
        .filter_map(|(name, value)| Some((name, value?)));
    let output = Command::new("script")
        .args(["-qec", &line, "/dev/null"])
        .current_dir(command.get_current_dir().expect("it runs in a sandbox"))
        .envs(variables)
        .env("TERM", "xterm")
        .output();
    let mut ran = Ran::from(output.expect("script can be started"));
    ran.stdout = ran.stdout.replace("\r\n", "\n");
    ran
}
