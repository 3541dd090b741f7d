//! Plans of code that nobody has read yet.
//!
//! A pull request can edit `pravo.lock`. With `PRAVO_APPROVALS` naming the lock file of its target branch, only what that one
//! approves counts, files are read-only, and nothing that the pull request can choose runs outside the sandbox.

use std::path::{Path, PathBuf};

use pravo_diag::Diagnostic;
use pravo_model::capability::{Access, FileGrant, Grants, SecretSource};
use pravo_registry::Lock;
use pravo_wasm::KubeContext;

use crate::exit::{Failure, registry_failure};

const VARIABLE: &str = "PRAVO_APPROVALS";
const MAX_LOCK: u64 = 4 << 20;

/// An empty value counts as a path, so that a mistake in a pipeline does not turn the check off.
fn path() -> Option<PathBuf> {
    std::env::var_os(VARIABLE).map(PathBuf::from)
}

/// Refuses something that unread code must not do.
pub fn forbid(what: &str) -> Result<(), Failure> {
    let refusal = Diagnostic::error("approvals.forbidden", format!("with {VARIABLE} set, pravo does not {what}"));
    if path().is_some() { Err(Failure::of(refusal.with_help(format!("review the change, then run without {VARIABLE}")))) } else { Ok(()) }
}

/// Checks the lock file of a root against the trusted one.
pub fn check_root(root: &Path) -> Result<(), Failure> {
    if path().is_none() {
        return Ok(());
    }
    check(&Lock::read(root).map_err(|error| registry_failure(&error))?.unwrap_or_default(), root)
}

/// Checks that a lock approves nothing beyond the trusted one.
pub fn check(lock: &Lock, root: &Path) -> Result<(), Failure> {
    let Some(path) = path() else { return Ok(()) };
    let text = pravo_files::read_text(&path, MAX_LOCK).map_err(|error| Failure::file("read the approvals", &path, &error))?;
    let trusted = Lock::parse(&text, &path).map_err(|error| registry_failure(&error))?;
    lock.binaries().try_for_each(|binary| forbid(&format!("run the binary provider {}, whose requests it cannot check", binary.package.short())))?;
    for entry in lock.providers() {
        let beyond = entry.approved.beyond(&trusted.get(&entry.package).map(|entry| entry.approved.clone()).unwrap_or_default());
        if !beyond.is_empty() {
            let summary = format!("provider {} needs what {} does not approve: {beyond}", entry.package.short(), path.display());
            return Err(Failure::of(Diagnostic::error("approvals.beyond", summary).with_help("review and merge the change of pravo.lock first")));
        }
        if let Some(command) = commands(&entry.approved, root).find(|words| names_local_file(words, root)) {
            forbid(&format!("run {command:?}, which names a file that the change may have edited"))?;
        }
    }
    Ok(())
}

/// The commands that give credentials.
fn commands(grants: &Grants, root: &Path) -> impl Iterator<Item = Vec<String>> {
    let sources = grants.net.iter().flat_map(|host| host.terms().sources());
    let own = sources.filter_map(|source| if let SecretSource::Command(words) = source { Some(words.clone()) } else { None });
    own.chain(grants.clusters.iter().filter_map(move |cluster| KubeContext::load(&cluster.selector, root).ok()?.command_line()))
}

fn names_local_file(words: &[String], root: &Path) -> bool {
    let is_local = |word: &str| Path::new(word).is_relative() || Path::new(word).starts_with(root);
    let program = words.iter().find(|word| !word.contains('='));
    let mut parts = words.iter().flat_map(|word| word.split([' ', '=']));
    program.is_some_and(|program| program.contains('/') && is_local(program)) || parts.any(|part| is_local(part) && root.join(part).is_file())
}

/// What is left of an instance's grants.
pub fn restrict(mut grants: Grants) -> Grants {
    if path().is_some() {
        grants.fs = grants.fs.into_iter().map(|grant| FileGrant { access: Access::Read, ..grant }).collect();
    }
    grants
}
