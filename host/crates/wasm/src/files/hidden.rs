//! Git's files and other hidden entries. Programs outside the sandbox run or trust them, so a grant
//! for the directory around them does not hand them to a third party's component.

use std::path::{Path, PathBuf};

use cap_std::fs::Dir;
use pravo_model::capability::{has_hidden_name, is_git_name};
use pravo_model::reserved::fold;

use super::entry::{DirectoryEntry, link_metadata};
use super::error::{During, FailedOperation};

pub(super) const GIT_DENIAL: &str = "it belongs to Git, and no permission includes that";

pub(super) const NEW_REPOSITORY_DENIAL: &str =
    "Git would then take its directory for a repository, whose settings can name programs";

/// The most entries of a directory that are searched before it is moved.
const MAX_SEARCHED: usize = 100_000;

pub(super) fn names_git(path: &Path) -> bool {
    path.iter().any(is_git_name)
}

/// Whether an absolute path is in a Git repository's own directory. For a worktree or a bare clone,
/// that directory can have any name, so it is recognised by its contents, as Git does.
pub(super) fn belongs_to_git(path: &Path, root: &Path) -> bool {
    path.ancestors()
        // The root's own worktree may be inside its repository's directory.
        .take_while(|directory| {
            *directory != root && !(root.starts_with(directory) && directory.join(".git").is_file())
        })
        .any(|directory| {
            directory.file_name().is_some_and(is_git_name)
                || is_repository(|name| directory.join(name).exists())
        })
}

/// Whether Git would take a directory for a repository, given a way to ask for its entries.
fn is_repository(has_entry: impl Fn(&str) -> bool) -> bool {
    has_entry("HEAD") && ((has_entry("objects") && has_entry("refs")) || has_entry("commondir"))
}

/// Whether this is one of the entries by which Git recognises a repository.
pub(super) fn marks_repository(name: &Path) -> bool {
    ["head", "objects", "refs", "commondir"].contains(&fold(name.as_os_str()).as_str())
}

/// Whether adding the entry `new` would turn a directory into a repository.
fn is_last_missing_marker(new: &Path, has_entry: impl Fn(&str) -> bool) -> bool {
    marks_repository(new)
        && !is_repository(&has_entry)
        && is_repository(|name| fold(new.as_os_str()).eq_ignore_ascii_case(name) || has_entry(name))
}

/// Whether creating an absolute path, along with its missing directories, would turn a directory on
/// that path into a repository.
pub(super) fn completes_repository(path: &Path) -> bool {
    path.ancestors()
        .filter_map(|ancestor| ancestor.parent().zip(ancestor.file_name()))
        .any(|(directory, new)| {
            is_last_missing_marker(new.as_ref(), |name| directory.join(name).exists())
        })
}

/// Repeats the check of [`completes_repository`] for one entry at the moment when it is created,
/// because another call may have added the other entries in the meantime. The caller holds
/// [`RENAME_LOCK`](super::RENAME_LOCK) for writing.
pub(super) fn check_new_entry(
    verb: &'static str,
    directory: &Dir,
    new: &Path,
) -> Result<(), FailedOperation> {
    if is_last_missing_marker(new, |name| link_metadata(directory, name).is_ok()) {
        return Err(FailedOperation::denied(verb, NEW_REPOSITORY_DENIAL));
    }
    Ok(())
}

/// Lists everything that would move along with a directory, relative to that directory. Fails if
/// there is a hidden entry or a repository anywhere below it.
pub(super) fn movable_contents(
    verb: &'static str,
    moved: &DirectoryEntry,
) -> Result<Vec<PathBuf>, FailedOperation> {
    let DirectoryEntry {
        directory, name, ..
    } = moved;
    if !link_metadata(directory, name).during(verb)?.is_dir() {
        return Ok(Vec::new());
    }

    let mut pending = vec![name.clone()];
    let mut found = Vec::new();
    while let Some(path) = pending.pop() {
        if is_repository(|name| directory.exists(path.join(name))) {
            return Err(FailedOperation::denied(
                verb,
                "the directory contains a Git repository",
            ));
        }

        for entry in directory.read_dir(&path).during(verb)? {
            let entry = entry.during(verb)?;
            let relative = path.strip_prefix(name).unwrap_or(&path);
            found.push(relative.join(entry.file_name()));
            if found.len() > MAX_SEARCHED {
                return Err(FailedOperation::denied(
                    verb,
                    format!("the directory has more than {MAX_SEARCHED} entries"),
                ));
            }
            if has_hidden_name(entry.file_name().as_ref()) {
                return Err(FailedOperation::denied(
                    verb,
                    "the directory contains a hidden entry, which would move with it",
                ));
            }
            if entry.file_type().during(verb)?.is_dir() {
                pending.push(path.join(entry.file_name()));
            }
        }
    }
    Ok(found)
}
