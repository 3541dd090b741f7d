//! Reads and copies the directories of a scenario.

use std::path::{Path, PathBuf};
use std::{fs, io};

use pravo_workspace::Error;

/// The beginnings of the names of the files that pravo itself writes to a root. A scenario starts
/// without them.
pub(super) const OWN_FILES: &[&str] = &[".pravo", "pravo.lock", "pravo.state"];

/// The file that lists the values which are dropped or converted on purpose.
pub(super) const CHANGED: &str = "changed";

const MAX_LIST_BYTES: u64 = 1 << 20;

/// The lines of a file that may not exist.
pub(super) fn listed_in(file: &Path) -> Result<Vec<String>, Error> {
    let text = match pravo_files::read_text(file, MAX_LIST_BYTES) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
        text => text.map_err(|error| Error::file("read", file, &error))?,
    };
    let lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    Ok(lines.map(str::to_owned).collect())
}

/// The directories in a directory that may not exist, sorted by the number that their names start
/// with, and then by name.
pub(super) fn subdirectories(directory: &Path) -> Result<Vec<PathBuf>, Error> {
    let entries = fs::read_dir(directory).and_then(|entries| {
        entries
            .map(|entry| Ok(entry?.path()))
            .collect::<io::Result<Vec<_>>>()
    });
    let mut paths = match entries {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        entries => entries.map_err(|error| Error::file("read", directory, &error))?,
    };
    paths.retain(|path| path.is_dir());
    paths.sort_by_cached_key(|path| (leading_number(path), path.clone()));
    Ok(paths)
}

fn leading_number(path: &Path) -> Option<u64> {
    let name = path.file_name()?.to_str()?;
    let digits = name.split(|next: char| !next.is_ascii_digit()).next()?;
    digits.parse().ok()
}

/// Copies a directory, without the entries whose names start with any of `skipped`.
pub(crate) fn copy_tree(from: &Path, to: &Path, skipped: &[&str]) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let name = entry.file_name();
        if starts_with_any(&name.to_string_lossy(), skipped) {
            continue;
        }
        if entry.file_type()?.is_dir() {
            copy_tree(&entry.path(), &to.join(name), skipped)?;
        } else {
            fs::copy(entry.path(), to.join(name))?;
        }
    }
    Ok(())
}

/// Replaces the files that `copy` has from `overlay` with those of `original`, or removes them.
pub(super) fn revert(overlay: &Path, original: &Path, copy: &Path) -> io::Result<()> {
    if overlay.is_dir() {
        for entry in fs::read_dir(overlay)? {
            let name = entry?.file_name();
            if !starts_with_any(&name.to_string_lossy(), OWN_FILES) {
                revert(
                    &overlay.join(&name),
                    &original.join(&name),
                    &copy.join(&name),
                )?;
            }
        }
        Ok(())
    } else if !overlay.exists() {
        Ok(())
    } else if original.exists() {
        fs::copy(original, copy).map(drop)
    } else {
        fs::remove_file(copy)
    }
}

fn starts_with_any(name: &str, prefixes: &[&str]) -> bool {
    prefixes.iter().any(|prefix| name.starts_with(prefix))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn updates_run_in_numerical_order() {
        let directory = tempfile::tempdir().unwrap();
        let expected = ["2-rename", "9", "10-remove"].map(|name| directory.path().join(name));
        for path in expected.iter().rev() {
            fs::create_dir(path).unwrap();
        }
        assert_eq!(subdirectories(directory.path()).unwrap(), expected);
    }
}
