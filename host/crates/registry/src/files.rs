//! Bounded reads and atomic writes.

use std::fs;
use std::io::Read as _;
use std::path::Path;

use crate::error::Error;

/// Reads at most `limit + 1` bytes of a file, so that the caller can detect and refuse a longer
/// one.
pub(crate) fn read(path: &Path, limit: usize) -> std::io::Result<Vec<u8>> {
    let file = fs::File::open(path)?;
    if !file.metadata()?.is_file() {
        return Err(std::io::Error::new(
            std::io::ErrorKind::InvalidInput,
            "it is not a regular file",
        ));
    }
    let mut bytes = Vec::new();
    file.take(limit as u64 + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Writes a temporary file and renames it, so that no reader sees partial contents.
pub(crate) fn replace(path: &Path, bytes: &[u8]) -> Result<(), Error> {
    pravo_files::replace(path, bytes).map_err(Error::system("write", path))
}

/// Creates a directory that only its owner can access.
pub(crate) fn private_directory(path: &Path) -> std::io::Result<()> {
    let mut builder = fs::DirBuilder::new();
    builder.recursive(true);
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.create(path)
}
