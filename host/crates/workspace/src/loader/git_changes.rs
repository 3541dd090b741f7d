//! Asks Git which files a branch has changed.
//!
//! For a pull request, Git starts outside the checkout and compares only commits. It then reads no
//! file that the pull request can write, and has no reason to run a filter or another program.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::process::Output;

use pravo_diag::{Diagnostic, Message, message};

use super::context::RootContext;
use super::git;
use crate::Error;
use crate::trust::{Guard, OUTSIDE};

const CODE: &str = "roots.since";

/// The files that differ between the checkout and its merge base with another commit.
pub(crate) struct ChangedFiles {
    /// The top of the working tree.
    pub(crate) top: PathBuf,
    pub(crate) merge_base: String,
    /// The absolute paths of the files that were added, edited or deleted.
    pub(crate) paths: BTreeSet<PathBuf>,
}

impl ChangedFiles {
    /// # Errors
    /// If Git cannot be run, or if the clone lacks `reference` or the history back to the merge base.
    pub(crate) fn since(context: &RootContext, reference: &str) -> Result<Self, Error> {
        context.guarded(Guard::check_programs)?;
        let Some(top) = git::working_tree(context.directory()) else {
            return Err(Error::message(CODE, "--since needs a Git checkout"));
        };
        let checkout = GitCheckout { context, top: &top };
        let merge_base = checkout.merge_base(reference)?;

        let names = [
            "--name-only",
            "--no-renames",
            "--ignore-submodules=none",
            "-z",
        ];
        let mut paths = BTreeSet::new();
        if context.trust().is_reviewed() {
            paths.extend(checkout.list(&[&["diff"], &names[..], &[&merge_base, "--"]].concat())?);
            paths.extend(checkout.list(&["ls-files", "--others", "--exclude-standard", "-z"])?);
        } else {
            let arguments = [
                &["diff-tree", "-r"],
                &names[..],
                &[&merge_base, "HEAD", "--"],
            ];
            paths.extend(checkout.list(&arguments.concat())?);
        }
        Ok(Self {
            top,
            merge_base,
            paths,
        })
    }

    /// The files that the branch has deleted.
    pub(crate) fn deleted(&self) -> impl Iterator<Item = &PathBuf> {
        self.paths.iter().filter(|path| !path.exists())
    }
}

struct GitCheckout<'a> {
    context: &'a RootContext,
    top: &'a Path,
}

impl GitCheckout<'_> {
    fn merge_base(&self, reference: &str) -> Result<String, Error> {
        let name = reference.escape_debug();
        let wanted = format!("{reference}^{{commit}}");
        let arguments = [
            "rev-parse",
            "--verify",
            "--quiet",
            "--end-of-options",
            &wanted,
        ];
        let Some(commit) = self.find_commit(&arguments)? else {
            let summary = format!("--since names {name}, which this clone does not have");
            return Err(Error::of(Diagnostic::error(CODE, summary).with_help(
                "check the name, and fetch that branch with its history; on GitHub, check out with \
                 fetch-depth: 0",
            )));
        };

        self.find_commit(&["merge-base", &commit, "HEAD"])?
            .ok_or_else(|| {
                let summary = format!("this clone lacks the commit at which HEAD has left {name}");
                Error::of(Diagnostic::error(CODE, summary).with_help(message!(
                    "fetch the history with {}; on GitHub, check out with fetch-depth: 0",
                    Message::verbatim("git fetch --unshallow")
                )))
            })
    }

    /// Runs a command that prints a commit, or else exits with 1.
    fn find_commit(&self, arguments: &[&str]) -> Result<Option<String>, Error> {
        let output = self.run(arguments)?;
        if output.status.code() == Some(1) {
            return Ok(None);
        }
        let printed = successful(output)?;
        Ok(Some(String::from_utf8_lossy(&printed).trim().to_owned()))
    }

    /// Runs a command that prints paths, each followed by a zero byte.
    fn list(&self, arguments: &[&str]) -> Result<Vec<PathBuf>, Error> {
        let printed = successful(self.run(arguments)?)?;
        let names = printed.split(|byte| *byte == 0);
        Ok(names
            .filter(|name| !name.is_empty())
            .map(|name| self.top.join(OsStr::from_bytes(name)))
            .collect())
    }

    fn run(&self, arguments: &[&str]) -> Result<Output, Error> {
        let top = self.top.to_string_lossy();
        let arguments = [&["-C", &top, "--no-optional-locks"], arguments].concat();
        git::run(self.context.environment(), OUTSIDE.as_ref(), &arguments)
            .map_err(|error| Error::file("run", "git".as_ref(), &error))
    }
}

/// What Git has printed, or else its complaint.
fn successful(output: Output) -> Result<Vec<u8>, Error> {
    if output.status.success() {
        return Ok(output.stdout);
    }
    let error = Diagnostic::error(CODE, "git cannot tell which files have changed");
    let complaint = String::from_utf8_lossy(&output.stderr);
    Err(Error::of(error.with_detail(complaint.trim())))
}
