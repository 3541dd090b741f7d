//! Walks through the directories that a pattern such as `./...` covers.

use std::path::{Path, PathBuf};

use super::error::Error;

const MOST_DIRECTORIES: usize = 100_000;

/// Whether a directory has a file that is wanted.
pub(crate) fn has_file(directory: &Path, is_wanted: impl Fn(&Path) -> bool) -> bool {
    let mut entries = directory.read_dir().into_iter().flatten().flatten();
    entries.any(|entry| is_wanted(&entry.path()) && !entry.path().is_dir())
}

/// The directories in and below `top` that are wanted, sorted. Links are not followed.
///
/// # Errors
/// If a directory cannot be read, or if there are too many.
pub(crate) fn directories_where(
    top: &Path,
    is_wanted: impl Fn(&Path) -> bool,
) -> Result<Vec<PathBuf>, Error> {
    let mut found = Vec::new();
    for directory in walk(top) {
        let directory = directory?;
        if is_wanted(&directory) {
            found.push(directory);
        }
    }
    found.sort();
    Ok(found)
}

/// The directories in and below `top`, with an error in place of each that cannot be read. The walk
/// ends with an error if there are too many.
pub(crate) fn walk(top: &Path) -> impl Iterator<Item = Result<PathBuf, Error>> {
    let mut open = vec![top.to_owned()];
    let mut visited = 0;
    std::iter::from_fn(move || {
        let directory = open.pop()?;
        visited += 1;
        if visited > MOST_DIRECTORIES {
            open.clear();
            let summary = format!("the pattern covers more than {MOST_DIRECTORIES} directories");
            return Some(Err(Error::message("roots.limit", summary)));
        }

        Some(match subdirectories(&directory) {
            Ok(below) => {
                open.extend(below);
                Ok(directory)
            }
            Err(error) => Err(Error::file("read", &directory, &error)),
        })
    })
}

/// The directories directly in `directory` that patterns do not skip.
pub(crate) fn subdirectories(directory: &Path) -> std::io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in directory.read_dir()? {
        let entry = entry?;
        if entry.file_type()?.is_dir() && !is_skipped(&entry.file_name().to_string_lossy()) {
            found.push(entry.path());
        }
    }
    Ok(found)
}

/// Whether patterns skip directories with this name, as those of `cue` and `go` do.
pub(crate) fn is_skipped(name: &str) -> bool {
    name.starts_with(['.', '_']) || matches!(name, "cue.mod" | "testdata")
}
