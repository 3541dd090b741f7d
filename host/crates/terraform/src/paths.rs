//! Computes with paths, without looking at the disk.

use std::path::{Component, Path, PathBuf};

/// A path without `.`, and with `..` only at its start. It is `.` if nothing is left.
pub(crate) fn clean(path: &Path) -> PathBuf {
    let mut parts = Vec::new();
    for part in path.components() {
        match (part, parts.last()) {
            (Component::CurDir, _) | (Component::ParentDir, Some(Component::RootDir)) => {}
            (Component::ParentDir, Some(Component::Normal(_))) => _ = parts.pop(),
            _ => parts.push(part),
        }
    }
    if parts.is_empty() {
        PathBuf::from(".")
    } else {
        parts.iter().collect()
    }
}

/// The path from one directory to another. Both are absolute and clean.
pub(crate) fn relative(from: &Path, to: &Path) -> PathBuf {
    let mut bases = from.ancestors().enumerate();
    bases
        .find_map(|(up, base)| {
            Some(clean(
                &Path::new(&"../".repeat(up)).join(to.strip_prefix(base).ok()?),
            ))
        })
        .unwrap_or_else(|| to.to_owned())
}
