//! The files that lie beside a state: its lock, its notes, what becomes a new one. All are for their owner alone.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

/// The path of a state with something behind its name.
pub(crate) fn path(state: &Path, ending: &str) -> PathBuf {
    let mut name = state.file_name().unwrap_or_default().to_owned();
    name.push(ending);
    state.with_file_name(name)
}

/// Refuses to use a file that holds anything but what pravo writes there, which is JSON that begins with `own`: the state `pravo` must not take
/// the lock file of the providers for its lock. A power cut may leave only a part of it, or zeros.
pub(crate) fn check_own(path: &Path, own: &str) -> io::Result<()> {
    let foreign = || io::Error::other(format!("it needs the file {}, which holds something else", path.display()));
    let mut first = Vec::new();
    match fs::symlink_metadata(path) {
        Ok(metadata) if !metadata.is_file() => return Err(foreign()),
        _ => _ = File::open(path).and_then(|file| file.take(own.len() as u64).read_to_end(&mut first)),
    }
    if own.as_bytes().starts_with(&first) || first.iter().all(|byte| *byte == 0) { Ok(()) } else { Err(foreign()) }
}

/// Makes and writes a file that only its owner may read.
pub(crate) fn private() -> OpenOptions {
    let mut options = OpenOptions::new();
    options.write(true).create(true);
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options
}
