//! Runs Git in the root's checkout, and reads what is checked out.
//!
//! None of this starts Git for a pull request, whose checkout could configure it.

use std::io;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};

use pravo_engine::GitCommit;
use pravo_files::Environment;
use pravo_registry::{LockFile, lock};

use super::context::RootContext;
use super::services::RunServices;

/// Runs Git in a directory of a trusted checkout.
pub(super) fn run(
    environment: &Environment,
    directory: &Path,
    arguments: &[&str],
) -> io::Result<Output> {
    let mut git = environment.command("git");
    // The repository's configuration could name any program as a monitor.
    git.args(["-c", "core.fsmonitor=false"]).args(arguments);
    // A partial clone would otherwise ask its server for missing objects.
    git.env("GIT_NO_LAZY_FETCH", "1");
    git.current_dir(directory).stdin(Stdio::null()).output()
}

/// The commit that is checked out, whether or not files have been edited since. `None` outside
/// a repository, before its first commit, and for a pull request.
///
/// If Git fails, that is reported in a note. The other rules for stale plans still hold.
pub(crate) fn checked_out_commit(
    context: &RootContext,
    services: &RunServices,
) -> Option<GitCommit> {
    if context.guard().is_some() || !is_in_repository(context.directory()) {
        return None;
    }

    let count = format!("--max-count={}", GitCommit::MOST_ANCESTORS);
    let arguments = [
        "rev-list",
        "--ignore-missing",
        "--header",
        &count,
        "HEAD",
        "--",
    ];
    let reason = match run(context.environment(), context.directory(), &arguments) {
        Ok(listed) if listed.status.success() => {
            return parse_history(&String::from_utf8_lossy(&listed.stdout));
        }
        Ok(failed) => {
            let message = String::from_utf8_lossy(&failed.stderr);
            message.lines().next().unwrap_or_default().to_owned()
        }
        Err(error) => pravo_diag::reason(&error),
    };
    services.reporter.note(&format!(
        "Note: git cannot name the commit that is checked out, so saved plans of older commits \
         may stay valid: {reason}"
    ));
    None
}

/// What Git prints for these arguments. `None` if it fails, outside a repository, and for a pull
/// request.
fn output(context: &RootContext, arguments: &[&str]) -> Option<String> {
    if context.guard().is_some() || !is_in_repository(context.directory()) {
        return None;
    }
    let output = run(context.environment(), context.directory(), arguments).ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then_some(text)
}

/// The full name of the branch that is checked out.
pub(crate) fn checked_out_branch(context: &RootContext) -> Option<String> {
    let name = output(context, &["symbolic-ref", "--quiet", "HEAD"])?;
    Some(name.trim_end().to_owned())
}

/// Whether the commit that is checked out has all commits of the branch with this full name.
pub(crate) fn has_merged(context: &RootContext, branch: &str) -> bool {
    branch.starts_with("refs/")
        && output(context, &["merge-base", "--is-ancestor", branch, "HEAD"]).is_some()
}

/// The root's lock file in the commit that is checked out.
pub(crate) fn committed_lock(context: &RootContext) -> Option<LockFile> {
    let text = output(
        context,
        &["cat-file", "blob", &format!("HEAD:./{}", lock::FILE)],
    )?;
    LockFile::parse(&text, Path::new(lock::FILE)).ok()
}

/// Whether any file in the root matches one of these patterns, and is not under version control.
pub(crate) fn has_untracked(context: &RootContext, patterns: &[&str]) -> bool {
    let arguments = [&["ls-files", "--others", "--"], patterns].concat();
    output(context, &arguments).is_some_and(|names| !names.is_empty())
}

fn is_in_repository(directory: &Path) -> bool {
    working_tree(directory).is_some()
}

/// The top of the working tree that has a directory.
pub(crate) fn working_tree(directory: &Path) -> Option<PathBuf> {
    let resolved = directory.canonicalize();
    let mut ancestors = resolved.as_deref().unwrap_or(directory).ancestors();
    // In a worktree or a submodule, `.git` is a file.
    ancestors
        .find(|above| above.join(".git/HEAD").exists() || above.join(".git").is_file())
        .map(Path::to_owned)
}

/// Reads the output of `git rev-list --header`, in which each commit has its ID, its headers and
/// its message, and ends with a zero byte.
///
/// The ancestors are taken from the `parent` headers, because those also name the commits just
/// beyond the end of a shallow clone.
fn parse_history(listing: &str) -> Option<GitCommit> {
    let head = listing.lines().next()?;
    let mut ancestors = Vec::new();
    for commit in listing.split('\0') {
        let headers = commit.lines().take_while(|line| !line.is_empty());
        for parent in headers.filter_map(|header| header.strip_prefix("parent ")) {
            if ancestors.len() < GitCommit::MOST_ANCESTORS && !ancestors.contains(&parent) {
                ancestors.push(parent);
            }
        }
    }
    Some(GitCommit::new(head, ancestors))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn both_parents_of_a_merge_are_ancestors_and_a_message_names_none() {
        let listing = "m\ntree t\nparent a\nparent b\n\nparent x\n\0a\ntree t\nparent c\n\n\0\
                       b\ntree t\nparent c\n\n\0";
        let expected = GitCommit::new("m", ["a", "b", "c"]);
        assert_eq!(parse_history(listing), Some(expected));
        assert_eq!(parse_history(""), None);
    }
}
