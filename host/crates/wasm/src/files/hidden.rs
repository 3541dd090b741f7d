//! Git's files and other hidden entries. Programs outside the sandbox run or trust them, so a grant
//! for the directory around them does not hand them to a third party's component.

use std::path::{Path, PathBuf};

use cap_std::fs::Dir;
use pravo_model::capability::{has_hidden_name, is_git_name};
use pravo_model::reserved::fold;

use super::entry::Entry;
use super::error::{During, Step};

pub(super) const GIT: &str = "it belongs to Git, and no permission includes that";

pub(super) const NEW_REPOSITORY: &str =
    "Git would then take its directory for a repository, whose settings can name programs";

/// The most entries of a directory that are searched before it is moved.
const MAX_SEARCHED: usize = 100_000;

pub(super) fn names_git(path: &Path) -> bool {
    path.iter().any(is_git_name)
}

/// Whether an absolute path is in a repository. That of a worktree or a bare clone can have any name,
/// so it is recognised by its contents, as Git does.
pub(super) fn belongs_to_git(path: &Path, root: &Path) -> bool {
    path.ancestors()
        // The root's own worktree may be inside its repository's directory.
        .take_while(|above| {
            *above != root && !(root.starts_with(above) && above.join(".git").is_file())
        })
        .any(|above| {
            above.file_name().is_some_and(is_git_name)
                || is_repository(|name| above.join(name).exists())
        })
}

fn is_repository(has: impl Fn(&str) -> bool) -> bool {
    has("HEAD") && ((has("objects") && has("refs")) || has("commondir"))
}

/// Whether this is one of the entries by which Git recognises a repository.
pub(super) fn marks_repository(name: &Path) -> bool {
    ["head", "objects", "refs", "commondir"].contains(&fold(name.as_os_str()).as_str())
}

fn is_last_mark(new: &Path, has: impl Fn(&str) -> bool) -> bool {
    marks_repository(new)
        && !is_repository(&has)
        && is_repository(|name| fold(new.as_os_str()).eq_ignore_ascii_case(name) || has(name))
}

/// Whether creating an absolute path, with its directories, would turn one of those into a repository.
pub(super) fn completes_repository(path: &Path) -> bool {
    path.ancestors()
        .filter_map(|step| step.parent().zip(step.file_name()))
        .any(|(above, new)| is_last_mark(new.as_ref(), |name| above.join(name).exists()))
}

/// Repeats that check for one entry at the moment when it is created, because another call may have added
/// the other entries in the meantime. The caller holds [`NAMES`](super::NAMES) for writing.
pub(super) fn check_new_entry(verb: &'static str, directory: &Dir, new: &Path) -> Result<(), Step> {
    if is_last_mark(new, |name| directory.symlink_metadata(name).is_ok()) {
        return Err(Step::denied(verb, NEW_REPOSITORY));
    }
    Ok(())
}

/// The relative paths of all that would move with a directory. It must not have a hidden entry or a
/// repository anywhere below it.
pub(super) fn movable_contents(
    verb: &'static str,
    Entry {
        directory, name, ..
    }: &Entry,
) -> Result<Vec<PathBuf>, Step> {
    let is_directory = directory.symlink_metadata(name).during(verb)?.is_dir();
    let (mut open, mut found) = (
        Vec::<PathBuf>::from_iter(is_directory.then(|| name.clone())),
        Vec::new(),
    );
    while let Some(path) = open.pop() {
        if is_repository(|name| directory.exists(path.join(name))) {
            return Err(Step::denied(
                verb,
                "the directory contains a Git repository",
            ));
        }
        for entry in directory.read_dir(&path).during(verb)? {
            let entry = entry.during(verb)?;
            found.push(
                path.strip_prefix(name)
                    .unwrap_or(&path)
                    .join(entry.file_name()),
            );
            if found.len() > MAX_SEARCHED {
                return Err(Step::denied(
                    verb,
                    format!("the directory has more than {MAX_SEARCHED} entries"),
                ));
            }
            if has_hidden_name(entry.file_name().as_ref()) {
                return Err(Step::denied(
                    verb,
                    "the directory contains a hidden entry, which would move with it",
                ));
            }
            if entry.file_type().during(verb)?.is_dir() {
                open.push(path.join(entry.file_name()));
            }
        }
    }
    Ok(found)
}
