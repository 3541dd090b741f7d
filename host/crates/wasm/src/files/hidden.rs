//! Git's files and other hidden entries. Programs outside the sandbox run or trust them, so a grant
//! for the directory around them does not hand them to a third party's component.

use std::path::{Path, PathBuf};

use pravo_model::capability::{has_hidden_name, is_git_name};

use super::entry::Entry;
use super::error::{During, Step};

pub(super) const GIT: &str = "it belongs to Git, and no grant includes that";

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

/// Refuses to move a directory that has a hidden entry or a repository anywhere below it.
pub(super) fn check_contents(
    verb: &'static str,
    Entry { directory, name }: &Entry,
) -> Result<(), Step> {
    let is_directory = directory.symlink_metadata(name).during(verb)?.is_dir();
    let (mut open, mut searched) = (
        Vec::<PathBuf>::from_iter(is_directory.then(|| name.clone())),
        0,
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
            searched += 1;
            if searched > MAX_SEARCHED {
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
    Ok(())
}
