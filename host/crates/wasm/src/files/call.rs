//! Decides whether one call of a provider may use a path.

use std::ops::Deref;
use std::path::{Path, PathBuf};
use std::sync::{Arc, PoisonError};

use cap_std::fs::Dir;
use pravo_model::capability::{Access, Mutation, Phase, has_hidden_name};
use pravo_net::activity::{Caller, Recorder};

use super::entry::Entry;
use super::error::{During, FileError, Step};
use super::resolve::Steps;
use super::{Files, Granted, GrantedPath, Inputs, Last, MAX_LINKS, NAMES, check_text, hidden};
use crate::bindings::files::ErrorCode;

/// A provider's files, as one of its calls may use them.
pub(crate) struct CallFiles {
    pub(crate) files: Arc<Files>,
    pub(crate) caller: Caller,
    pub(crate) recorder: Option<Arc<Recorder>>,
    pub(crate) inputs: Option<Inputs>,
}

impl Deref for CallFiles {
    type Target = Files;

    fn deref(&self) -> &Files {
        &self.files
    }
}

/// A grant, the spelling of its path that leads to a target, and the rest of the way.
type Match<'f> = (&'f Granted, &'f Steps, PathBuf);

/// One use of a path, which is as the guest wrote it.
#[derive(Clone, Copy)]
struct Attempt<'a> {
    verb: &'static str,
    path: &'a str,
    access: Access,
    last: Last,
}

impl CallFiles {
    /// Runs an operation on a path inside its grant. Links from one grant into another are
    /// followed.
    pub(super) fn at<T>(
        &self,
        verb: &'static str,
        path: &str,
        access: Access,
        last: Last,
        run: impl Fn(&Dir, &Path) -> Result<T, Step>,
    ) -> Result<T, FileError> {
        self.at_real(verb, path, access, last, |directory, relative, _| {
            run(directory, relative)
        })
    }

    /// Like [`Self::at`]. For a third party's component, `run` also gets the real path.
    pub(super) fn at_real<T>(
        &self,
        verb: &'static str,
        path: &str,
        access: Access,
        last: Last,
        run: impl Fn(&Dir, &Path, Option<PathBuf>) -> Result<T, Step>,
    ) -> Result<T, FileError> {
        check_text(verb, path)?;
        let attempt = Attempt {
            verb,
            path,
            access,
            last,
        };
        let _names = NAMES.read().unwrap_or_else(PoisonError::into_inner);
        let mut target = self.absolute(path);
        for _ in 0..MAX_LINKS {
            // This comes first, because opening a grant may create its directory.
            let (grant, spelling, relative) = self
                .admit(attempt, &target)
                .map_err(|step| step.about(path))?;
            let found = self.open_grant(grant, spelling, relative, access)?;
            let checked = self.check_destination(attempt, grant, &found);
            match checked.and_then(|real| run(&found.directory, &found.relative, real)) {
                Err(step) if step.is_escape() => match found.first_link(last) {
                    Some(next) => target = next,
                    None => return Err(self.refusal(attempt, &target).about(path)),
                },
                outcome => return outcome.map_err(|step| step.about(path)),
            }
        }
        Err(Step::host(verb, ErrorCode::Other, "too many levels of symbolic links").about(path))
    }

    /// The narrowest grant that allows an access in this call, judging by the text of the path.
    pub(super) fn grant_for(&self, target: &Steps, access: Access) -> Option<Match<'_>> {
        let is_allowed = |(grant, _, relative): &Match<'_>| {
            access == Access::Read
                || (self.caller.phase.allows(Mutation::File(&grant.written))
                    && (self.is_bundled || !has_hidden_name(relative)))
        };
        self.granted
            .iter()
            .filter(|grant| grant.written.access >= access)
            .flat_map(|grant| {
                grant.spellings.iter().filter_map(move |spelling| {
                    Some((grant, spelling, grant.relative(target, spelling)?))
                })
            })
            .filter(is_allowed)
            .max_by_key(|(_, spelling, _)| spelling.len())
    }

    /// Whether a grant to write covers a path.
    pub(super) fn is_writable(&self, path: &str) -> bool {
        self.grant_for(&self.absolute(path), Access::Write)
            .is_some()
    }

    fn admit(&self, attempt: Attempt<'_>, target: &Steps) -> Result<Match<'_>, Step> {
        let found = self.grant_for(target, attempt.access);
        // The disk is not consulted about a path without a grant, so the answer reveals nothing.
        let is_git = || match found {
            Some(_) => hidden::belongs_to_git(
                Path::new(&target.normal().absolute()),
                Path::new(&self.root()),
            ),
            None => hidden::names_git(Path::new(attempt.path)),
        };
        if !self.is_bundled && is_git() {
            return Err(Step::denied(attempt.verb, hidden::GIT));
        }
        let found = found.ok_or_else(|| self.refusal(attempt, target))?;
        if !self.is_bundled
            && attempt.access == Access::Write
            && hidden::completes_repository(Path::new(&target.normal().absolute()))
        {
            return Err(Step::denied(attempt.verb, hidden::NEW_REPOSITORY));
        }
        Ok(found)
    }

    /// Checks where a path leads once the links within its directory are followed. Returns that place,
    /// unless the provider is bundled.
    fn check_destination(
        &self,
        attempt: Attempt<'_>,
        grant: &Granted,
        found: &GrantedPath,
    ) -> Result<Option<PathBuf>, Step> {
        let Attempt { verb, last, .. } = attempt;
        self.scope
            .check(&Path::new(&found.above.absolute()).join(&found.relative))
            .map_err(|error| Step::denied(verb, error))?;
        if self.is_bundled && !found.is_single {
            return Ok(None);
        }
        let (entry, parent) =
            Entry::find_with_parent(verb, &found.directory, &found.relative, last)?;
        let above = grant
            .spellings
            .last()
            .filter(|_| !found.is_single)
            .unwrap_or(&found.above);
        let real = Path::new(&above.absolute())
            .join(found.directory.canonicalize(parent).during(verb)?)
            .join(entry.name);
        self.admit(attempt, &Steps::written(&real.to_string_lossy()))?;
        Ok((!self.is_bundled).then(|| real.components().collect()))
    }

    /// Why no grant allows an access, and which one would.
    fn refusal(
        &self,
        Attempt {
            verb, path, access, ..
        }: Attempt<'_>,
        target: &Steps,
    ) -> Step {
        let grant = |target: &Steps| self.needed_grant(path, target, access);
        let (itself, directory) = (grant(target), grant(&target.parent()));
        if access == Access::Read {
            return Step::denied(
                verb,
                format!(
                    "it may not be read by this provider; {}",
                    self.advice(directory)
                ),
            );
        }
        let is_hidden = !self.is_bundled && !directory.covers_without_hidden(&itself);
        let is_too_wide = directory.includes_root() || is_hidden;
        // A grant creates its own directory, so a new one needs no access to its parent.
        let wanted = if is_too_wide || verb == "mkdir" {
            itself
        } else {
            directory
        };
        let (reason, wanted) = match self.caller.phase {
            _ if self.is_reserved(target) => {
                return Step::host(verb, ErrorCode::Denied, pravo_model::reserved::DENIAL);
            }
            _ if self.scope.top().is_some() => {
                return Step::denied(verb, "the plan of a pull request cannot change files");
            }
            Phase::Plan => {
                return Step::denied(
                    verb,
                    "a provider may change files only while it applies a change",
                );
            }
            Phase::DataSource => ("a data source may not change files", wanted.during_plan()),
            Phase::Apply
                if self.grants().iter().any(|grant| {
                    grant.covers(&wanted) && !grant.covers_without_hidden(&wanted)
                }) =>
            {
                (
                    "a hidden file or directory may be written only if $allow names it",
                    wanted,
                )
            }
            Phase::Apply => ("it may not be written by this provider", wanted),
        };
        Step::denied(verb, format!("{reason}; {}", self.advice(wanted)))
    }

    /// Whether it is one of pravo's own files, for which no grant would help.
    fn is_reserved(&self, target: &Steps) -> bool {
        let target = target.normal();
        let first = target.below(&self.root).and_then(<[String]>::first);
        first.is_some_and(|name| pravo_model::reserved::in_root(name.as_ref()))
    }

    /// The entry of a path that is about to be created or written.
    pub(super) fn entry(
        &self,
        verb: &'static str,
        path: &str,
        last: Last,
    ) -> Result<Entry, FileError> {
        self.at_real(
            verb,
            path,
            Access::Write,
            last,
            |directory, relative, real| {
                let entry = Entry::find(verb, directory, relative, last)?;
                self.guard().check(verb, &entry)?;
                self.check_use(verb, real.as_deref(), Access::Write)?;
                Ok(Entry { real, ..entry })
            },
        )
    }

    /// The entry of a path that is about to be removed, renamed, or replaced by a rename. The change
    /// has to be made in [`CallFiles::moving`].
    pub(super) fn movable_entry(&self, verb: &'static str, path: &str) -> Result<Entry, FileError> {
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
            .any(|grant| grant.spellings.contains(&target) && grant.path.is_dir())
        {
            return Err(
                Step::denied(verb, "it is itself one of the allowed directories").about(path),
            );
        }
        self.entry(verb, path, Last::Itself)
    }

    /// Moves or removes entries, unless a granted or protected path would then lead elsewhere. No path
    /// leads through a regular file.
    pub(super) fn moving(
        &self,
        verb: &'static str,
        entries: &[&Entry],
        change: impl FnOnce() -> Result<(), Step>,
    ) -> Result<(), Step> {
        let _names = NAMES.write().unwrap_or_else(PoisonError::into_inner);
        let is_plain = |entry: &&Entry| {
            entry
                .directory
                .symlink_metadata(&entry.name)
                .map(|found| found.is_file())
        };
        if let Some(source) = entries.first() {
            is_plain(source).during(verb)?;
        }
        if entries
            .iter()
            .any(|entry| matches!(is_plain(entry), Ok(false)))
        {
            entries
                .iter()
                .try_for_each(|entry| self.guard().check_move(verb, entry))?;
        }
        change()
    }
}
