//! Kills a run between two of its writes to the states.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::SystemTime;

/// Runs `command`, and kills it once the `files` have been seen to change `writes` times. Returns
/// whether it was killed, and has not ended before that.
pub(super) fn kill_after_writes(mut command: Command, files: &[PathBuf], writes: usize) -> bool {
    let stamps = || -> Vec<_> { files.iter().map(|file| stamp(file)).collect() };
    let mut last = stamps();
    command.stdout(Stdio::null()).stderr(Stdio::null());
    let mut child = command.spawn().expect("pravo can be started");

    let mut seen = 0;
    while child.try_wait().expect("pravo can be watched").is_none() {
        let now = stamps();
        seen += usize::from(now != last);
        last = now;
        if seen >= writes {
            child.kill().expect("pravo can be killed");
            return !child.wait().expect("pravo ends").success();
        }
        std::thread::sleep(std::time::Duration::from_micros(200));
    }
    false
}

fn stamp(file: &Path) -> Option<SystemTime> {
    file.metadata().and_then(|found| found.modified()).ok()
}
