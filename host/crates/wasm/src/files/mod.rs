//! Access to granted directories. Guests have no other way to reach files.
//!
//! These rules hold for every version of the world:
//!
//! - Every operation states the access that it needs and goes through [`Files::at`], the only code
//!   that uses the opened directories.
//! - A symbolic link is followed only if its target is granted.
//! - Every change goes through [`Files::entry`], whose guard protects pravo's own files.
//! - Only regular files are read and written, because a pipe or a device could block the host
//!   forever.
//! - An existing file keeps its mode. A new one gets the requested mode, limited to `0777` and then
//!   reduced by the umask.
//!
//! Guests get no file handles, so they cannot exhaust descriptors: each operation opens and closes
//! its file. They cannot create links. Hard links are checked only against pravo's own files. Any
//! other hard link in a granted directory counts as a file of that directory, whatever other names
//! it has.

mod atomic;
mod entry;
mod error;
mod guard;
mod import;
mod operations;
mod resolve;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use cap_std::ambient_authority;
use cap_std::fs::Dir;
use pravo_files::Scope;
use pravo_model::capability::{Access, FileGrant, Grants};

use crate::bindings::files::ErrorCode;
pub(crate) use atomic::Replacement;
use entry::Entry;
pub(crate) use error::FileError;
use error::{During, Step, denied};
use guard::Guard;
pub use guard::Protected;
use resolve::{MAX_PATH, Steps, below, grant_for, spellings};

/// How many links are followed on the way to a file.
const MAX_LINKS: usize = 40;

/// The granted directories of one provider.
#[derive(Debug)]
pub(crate) struct Files {
    /// The root directory of the specification, which relative paths are resolved against.
    root: Steps,
    granted: Vec<Granted>,
    protected: Vec<Protected>,
    /// Files that cannot be read.
    concealed: Vec<PathBuf>,
    /// The outer limit of what any grant can reach.
    scope: Scope,
    /// Created before the first change.
    guard: OnceLock<Guard>,
}

/// A granted directory, opened when it is first needed.
#[derive(Debug)]
struct Granted {
    path: PathBuf,
    /// Its absolute path, both as written and with links resolved.
    spellings: Vec<Steps>,
    /// The grant as the operator wrote it.
    written: FileGrant,
    /// If set, only this entry of the directory is granted.
    only: Option<PathBuf>,
    directory: Mutex<Option<Arc<Dir>>>,
}

/// A path below a granted directory.
struct GrantedPath {
    directory: Arc<Dir>,
    /// The granted directory's absolute path.
    above: Steps,
    relative: PathBuf,
}

/// Whether the last component of a path is followed if it is a link.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Last {
    Followed,
    Itself,
}

impl Files {
    /// The directories of the grants. Nothing is opened yet.
    pub(crate) fn new(root_directory: &Path, grants: &Grants) -> Self {
        let root = spellings(root_directory)
            .into_iter()
            .next()
            .unwrap_or_else(|| Steps::written("/"));
        let granted = grants
            .fs
            .iter()
            .map(|grant| Granted::new(&root, grant.clone()));
        Self {
            granted: granted.collect(),
            root,
            protected: Vec::new(),
            concealed: Vec::new(),
            scope: Scope::default(),
            guard: OnceLock::new(),
        }
    }

    /// Adds grants that may also be for single files. A link in the place of such a file would be
    /// followed within its directory, so the caller must have checked that there is none.
    pub(crate) fn with_entries(mut self, entries: &[FileGrant]) -> Self {
        let granted = entries
            .iter()
            .filter_map(|entry| Granted::of_entry(&self.root, entry));
        self.granted.extend(granted);
        self
    }

    /// Protects these files in addition to pravo's own files in the root directory.
    pub(crate) fn protecting(self, protected: Vec<Protected>) -> Self {
        Self { protected, ..self }
    }

    /// Refuses to read these files, under any name.
    pub(crate) fn concealing(self, concealed: Vec<PathBuf>) -> Self {
        Self { concealed, ..self }
    }

    /// Refuses every path outside a scope, whatever is granted.
    pub(crate) fn within(self, scope: Scope) -> Self {
        Self { scope, ..self }
    }

    fn guard(&self) -> &Guard {
        self.guard.get_or_init(|| {
            Guard::new(
                Path::new(&self.root()),
                &self.protected,
                self.granted
                    .iter()
                    .map(|grant| grant.path.components().collect()),
            )
        })
    }

    /// The absolute path of the root directory.
    pub(crate) fn root(&self) -> String {
        self.root.absolute()
    }

    /// Runs an operation on a path inside its grant. Links from one grant into another are
    /// followed.
    fn at<T>(
        &self,
        verb: &'static str,
        path: &str,
        access: Access,
        last: Last,
        run: impl Fn(&Dir, &Path) -> Result<T, Step>,
    ) -> Result<T, FileError> {
        check_text(verb, path)?;
        let mut target = self.absolute(path);
        for _ in 0..MAX_LINKS {
            let found = self.locate(verb, path, &target, access)?;
            let out_of_scope = |error| FileError {
                code: ErrorCode::Denied,
                message: format!("{verb} {path}: permission denied: {error}"),
            };
            self.scope
                .check(&Path::new(&found.above.absolute()).join(&found.relative))
                .map_err(out_of_scope)?;
            match run(&found.directory, &found.relative) {
                Err(step) if step.is_escape() => match found.first_link(last) {
                    Some(next) => target = next,
                    None => return Err(self.refusal(verb, path, &target, access)),
                },
                outcome => return outcome.map_err(|step| step.about(path)),
            }
        }
        Err(Step::host(verb, ErrorCode::Other, "too many levels of symbolic links").about(path))
    }

    /// The entry of a path that is about to be created or written.
    fn entry(&self, verb: &'static str, path: &str, last: Last) -> Result<Entry, FileError> {
        self.at(verb, path, Access::Write, last, |directory, relative| {
            let entry = Entry::find(verb, directory, relative, last)?;
            self.guard().check(verb, &entry)?;
            Ok(entry)
        })
    }

    /// The entry of a path that is about to be removed, renamed, or replaced by a rename.
    fn movable_entry(&self, verb: &'static str, path: &str) -> Result<Entry, FileError> {
        check_text(verb, path)?;
        if matches!(
            path.trim_end_matches('/').rsplit('/').next(),
            Some("" | "." | "..")
        ) {
            return Err(Step::host(
                verb,
                ErrorCode::InvalidPath,
                "invalid argument: the path has no name at its end",
            )
            .about(path));
        }
        let target = self.absolute(path).normal();
        if self
            .granted
            .iter()
            .any(|grant| grant.spellings.contains(&target))
        {
            return Err(Step::host(
                verb,
                ErrorCode::Denied,
                "permission denied: it is a granted directory itself",
            )
            .about(path));
        }
        let entry = self.entry(verb, path, Last::Itself)?;
        self.guard()
            .check_move(verb, &entry)
            .map_err(|step| step.about(path))?;
        Ok(entry)
    }

    /// Whether a grant to write covers a path.
    fn is_writable(&self, path: &str) -> bool {
        let target = self.absolute(path);
        self.granted
            .iter()
            .filter(|grant| grant.written.access == Access::Write)
            .any(|grant| {
                grant
                    .spellings
                    .iter()
                    .any(|spelling| grant.relative(&target, spelling).is_some())
            })
    }

    /// The error for a path that no grant covers.
    fn refusal(&self, verb: &str, path: &str, target: &Steps, access: Access) -> FileError {
        denied(
            verb,
            path,
            &grant_for(path, target, &self.root, access),
            BTreeSet::from_iter(self.granted.iter().map(|grant| &grant.written)).into_iter(),
        )
    }

    /// The absolute form of a path.
    fn absolute(&self, path: &str) -> Steps {
        if path.starts_with('/') {
            Steps::written(path)
        } else {
            Steps::written(&format!("{}/{path}", self.root.absolute()))
        }
    }

    /// The narrowest grant that covers a path.
    fn locate(
        &self,
        verb: &'static str,
        path: &str,
        target: &Steps,
        access: Access,
    ) -> Result<GrantedPath, FileError> {
        let candidates = self
            .granted
            .iter()
            .filter(|grant| grant.written.access >= access)
            .flat_map(|grant| {
                grant.spellings.iter().filter_map(move |spelling| {
                    Some((grant, spelling, grant.relative(target, spelling)?))
                })
            });
        let Some((grant, spelling, relative)) =
            candidates.max_by_key(|(_, spelling, _)| spelling.len())
        else {
            return Err(self.refusal(verb, path, target, access));
        };
        let directory = self
            .copy_of(grant, &relative)
            .map_or_else(
                || grant.open(access),
                |copy| open_granted(&copy).map(Arc::new),
            )
            .during("open the granted directory")
            .map_err(|step| step.about(&grant.path.to_string_lossy()))?;
        Ok(GrantedPath {
            directory,
            above: spelling.clone(),
            relative,
        })
    }

    /// The counterpart of a granted directory, if a path below it is in a checkout that has a
    /// scratch copy. A binary may have written the file there.
    fn copy_of(&self, grant: &Granted, relative: &Path) -> Option<PathBuf> {
        let copy = self.scope.scratch_copy()?;
        let directory = pravo_files::real_path(&grant.path)?;
        self.scope
            .is_in_checkout(&directory.join(relative))
            .then(|| copy.mirror(&directory))
    }
}

/// This is the only place where a granted path is opened with the user's own permissions. The path
/// comes from the operator, or is in the checkout.
fn open_granted(path: &Path) -> std::io::Result<Dir> {
    Dir::open_ambient_dir(path, ambient_authority())
}

impl Granted {
    fn new(root: &Steps, written: FileGrant) -> Self {
        let path = Path::new(&root.absolute()).join(written.path.as_str());
        Self {
            spellings: spellings(&path),
            path,
            written,
            only: None,
            directory: Mutex::default(),
        }
    }

    /// Anything but an existing directory is reached through the directory above it.
    fn of_entry(root: &Steps, entry: &FileGrant) -> Option<Self> {
        let whole = Self::new(root, entry.clone());
        if whole.path.is_dir() {
            return Some(whole);
        }
        let (parent, name) = entry.path.as_str().rsplit_once('/')?;
        let above = FileGrant {
            path: parent.parse().ok()?,
            access: entry.access,
        };
        Some(Self {
            only: Some(name.into()),
            ..Self::new(root, above)
        })
    }

    /// The path from the directory to a target, if the grant includes that. It always includes the
    /// directory itself, which may have to be created.
    fn relative(&self, target: &Steps, spelling: &Steps) -> Option<PathBuf> {
        let Some(name) = &self.only else {
            return below(target, spelling);
        };
        below(&target.normal(), spelling)
            .filter(|path| path == Path::new(".") || path.starts_with(name))
    }

    /// Opens the directory. A writable one does not have to exist, and is created on the first
    /// write.
    fn open(&self, access: Access) -> std::io::Result<Arc<Dir>> {
        let mut directory = self
            .directory
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        if let Some(directory) = &*directory {
            return Ok(directory.clone());
        }
        let mut opened = open_granted(&self.path);
        if access == Access::Write
            && opened
                .as_ref()
                .is_err_and(|error| error.kind() == ErrorKind::NotFound)
        {
            std::fs::create_dir_all(&self.path)?;
            opened = open_granted(&self.path);
        }
        let opened = Arc::new(opened?);
        *directory = Some(opened.clone());
        Ok(opened)
    }
}

impl GrantedPath {
    /// The path with its first link replaced by the link's target. The result has to be resolved
    /// from the beginning.
    fn first_link(&self, last: Last) -> Option<Steps> {
        let steps: Vec<_> = self.relative.components().collect();
        let followed = if last == Last::Followed {
            steps.len()
        } else {
            steps.len().saturating_sub(1)
        };
        (1..=followed).find_map(|end| {
            let (way, rest) = steps.split_at_checked(end)?;
            let way: PathBuf = way.iter().collect();
            if !self.directory.symlink_metadata(&way).ok()?.is_symlink() {
                return None;
            }
            let link = self.directory.read_link_contents(&way).ok()?;
            let holder = Path::new(&self.above.absolute()).join(way.parent()?);
            let rest: PathBuf = rest.iter().collect();
            Some(Steps::written(holder.join(link).join(rest).to_str()?))
        })
    }
}

/// Rejects a string that cannot be a path.
fn check_text(verb: &'static str, path: &str) -> Result<(), FileError> {
    let refuse =
        |code, text| Err(Step::host(verb, code, text).about(&crate::text::one_line(path, 200)));
    if path.is_empty() {
        return refuse(ErrorCode::NotFound, "no such file or directory");
    }
    if path.len() > MAX_PATH {
        return refuse(ErrorCode::InvalidPath, "file name too long");
    }
    if path.contains('\0') {
        return refuse(
            ErrorCode::InvalidPath,
            "invalid argument: the path contains a NUL",
        );
    }
    Ok(())
}

/// Rewrites an error about a parent directory so that it names the path itself.
fn rename_path(message: &str, verb: &str, path: &str) -> String {
    let reason = message
        .strip_prefix(verb)
        .and_then(|rest| rest.split_once(": "))
        .map_or(message, |(_, reason)| reason);
    format!("{verb} {path}: {reason}")
}
