//! The files next to a state file: its lock, its call notes, and a replacement that is being
//! written. Only their owner can read them.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

/// The path of a state with a suffix appended.
pub(crate) fn path(state: &Path, ending: &str) -> PathBuf {
    let mut name = state.file_name().unwrap_or_default().to_owned();
    name.push(ending);
    state.with_file_name(name)
}

/// Refuses to use a file unless pravo wrote it, which means that it is JSON that begins with
/// `expected_start`. For example, a state named `pravo` must not mistake the providers'
/// `pravo.lock` for its lock file. After a power failure, the file may be truncated or filled with
/// zeros.
pub(crate) fn check_own(path: &Path, expected_start: &str) -> io::Result<()> {
    let foreign = || {
        io::Error::other(format!(
            "it needs the file {}, which contains something else",
            path.display()
        ))
    };
    let mut first = Vec::new();
    match fs::symlink_metadata(path) {
        Ok(metadata) if !metadata.is_file() => return Err(foreign()),
        _ => {
            _ = File::open(path).and_then(|file| {
                file.take(expected_start.len() as u64)
                    .read_to_end(&mut first)
            })
        }
    }
    if expected_start.as_bytes().starts_with(&first) || first.iter().all(|byte| *byte == 0) {
        Ok(())
    } else {
        Err(foreign())
    }
}

/// Options that create and write a file that only its owner can read.
pub(crate) fn private() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.write(true).create(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}
