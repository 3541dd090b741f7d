//! Finds the roots that were deleted while their states still have objects.
//!
//! Every apply of several roots makes each state [remember](super::remembered) the other roots. A
//! later run compares those lists with the roots that it has found, and opens the state of a root only
//! if that root is gone. Such a root fails the run, and its objects are never touched.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Arc, MutexGuard, PoisonError};

use pravo_diag::{Diagnostic, Subcommand, message};
use pravo_model::Address;
use pravo_model::plan::Summary;
use pravo_model::state::{Annotation, StateView};

use super::discovery::{directories_with_code, has_code};
use super::inspection::owned_states;
use super::remembered::{RememberedKey, RememberedRoot, RememberedState};
use super::schedule::in_parallel;
use super::since::BranchFacts;
use super::{PlanObserver, Repository, RepositoryTask, RootReview, RootStatus};
use crate::base::reporter::LogReporter;
use crate::loader::git::working_tree;
use crate::loader::publishers::StateIdentity;
use crate::per_root::share::assumed_share_of;
use crate::root::state::orphans::HOW_TO_REMOVE;
use crate::{Error, Loader};

const CODE: &str = "roots.no_code";

/// What a run has learnt from the lists in the states.
#[derive(Default)]
pub(super) struct RootMemory {
    /// The roots without stages that a run in a stage leaves out.
    pub(super) shared: Vec<RememberedRoot>,
    /// Each remembered root, with the loader of a root that remembers it.
    seen: BTreeMap<RememberedKey, (RememberedRoot, Loader)>,
    /// The resources in the remembered states that no root of the checkout uses.
    ownerless: BTreeMap<RememberedKey, Result<BTreeSet<Address>, Error>>,
    has_read_a_state: bool,
}

/// A root that was deleted too early, or that may have been.
pub struct DeletedRoot {
    /// The path from the directory in which the command runs.
    pub name: String,
    pub error: Error,
    /// The resources that its state is known to have.
    addresses: BTreeSet<Address>,
}

impl Repository {
    /// Reads the lists in all states, and returns the deleted roots. A plan does this by itself.
    ///
    /// # Errors
    /// If a pattern excludes a directory that is neither there nor remembered.
    pub fn find_deleted_roots(&self) -> Result<Vec<DeletedRoot>, Error> {
        let roots: Vec<usize> = (0..self.roots.len()).collect();
        // A root reports in its own turn that its state cannot be read.
        in_parallel(&roots, self.parallelism, |index| {
            self.read_remembered_roots(&self.loader_of(*index)?)
        })?;
        self.deleted_roots()
    }

    /// Adds a failed review for each deleted root. A root that would create one of its addresses is
    /// skipped, because the deleted root has probably been renamed together with its state.
    pub(super) fn add_deleted_roots(
        &self,
        reviews: &mut Vec<RootReview>,
        observer: &dyn PlanObserver,
    ) -> Result<(), Error> {
        for deleted in self.deleted_roots()? {
            for review in reviews.iter_mut() {
                let mut created = review.created.iter();
                if review.status == RootStatus::Changes
                    && created.any(|address| deleted.addresses.contains(address))
                {
                    review.status = RootStatus::Skipped;
                    review.summary = Summary::default();
                    review.waits_for = vec![deleted.name.clone()];
                }
            }

            let review = RootReview {
                name: deleted.name,
                status: RootStatus::Failed,
                is_deleted: true,
                ..RootReview::default()
            };
            observer.planned(&review, Err(&deleted.error));
            reviews.push(review);
        }
        Ok(())
    }

    /// Notes the roots that `state` remembers. `loader` is that of the state's root.
    pub(super) fn note_remembered_roots(
        &self,
        loader: &Loader,
        state: &dyn StateView,
    ) -> Result<(), Error> {
        // A state that a pull request has written could send the job's credentials anywhere.
        if loader.guard().is_some_and(|guard| !guard.trusts_state()) {
            return Ok(());
        }
        let remembered = RememberedRoot::read_all(state, loader.directory())?;
        let mut memory = self.memory();
        memory.has_read_a_state = true;
        for root in remembered {
            let entry = memory.seen.entry(root.key());
            entry.or_insert_with(|| (root, loader.clone()));
        }
        Ok(())
    }

    fn read_remembered_roots(&self, loader: &Loader) -> Result<(), Error> {
        let quiet = loader.clone().with_reporter(Arc::new(LogReporter));
        let state = quiet.open_state()?.into_store().without_warnings();
        self.note_remembered_roots(&quiet, &*state.inspect()?)
    }

    /// The deleted roots among those that have been noted.
    pub(super) fn deleted_roots(&self) -> Result<Vec<DeletedRoot>, Error> {
        if let Some(unreadable) = self.look_for_roots_deleted_by_branch() {
            return Ok(unreadable);
        }
        let seen: Vec<(RememberedRoot, Loader)> = self.memory().seen.values().cloned().collect();
        self.check_exclusions(&seen)?;
        if self.task != RepositoryTask::Change {
            return Ok(Vec::new());
        }

        let mut deleted: BTreeMap<String, DeletedRoot> = BTreeMap::new();
        for (root, lender) in seen.iter().filter(|(root, _)| self.is_missing(root)) {
            let found = match self.ownerless_resources(root, lender) {
                Ok(addresses) if addresses.is_empty() => continue,
                Ok(addresses) => self.with_objects(root, addresses),
                // The login of a stage need not reach the shared roots, whose own run reports this.
                Err(_) if root.stage.is_none() && self.scope.stage.is_some() => continue,
                Err(cause) => self.unreadable(&root.directory, &cause),
            };
            deleted.entry(found.name.clone()).or_insert(found);
        }
        Ok(deleted.into_values().collect())
    }

    /// With `--since`, reads the states of unchanged roots until one has a list, if the branch has
    /// deleted a directory with code. Returns an error for each such directory if none can be read.
    fn look_for_roots_deleted_by_branch(&self) -> Option<Vec<DeletedRoot>> {
        let branch = self.branch.as_ref()?;
        let mut directories = branch.deleted_directories.clone();
        directories.retain(|directory| self.patterns.matches(directory));
        if directories.is_empty() {
            return None;
        }

        let mut failure = None;
        for loader in &branch.unchanged_in_stage {
            if !self.memory().seen.is_empty() {
                break;
            }
            failure = self.read_remembered_roots(loader).err().or(failure);
        }
        if self.memory().has_read_a_state {
            return None;
        }

        let cause = failure?;
        let unreadable = |directory: &PathBuf| self.unreadable(directory, &cause);
        Some(directories.iter().map(unreadable).collect())
    }

    /// Fails if an exclusion names nothing. The run would cover the root that was meant.
    fn check_exclusions(&self, seen: &[(RememberedRoot, Loader)]) -> Result<(), Error> {
        for exclusion in &self.patterns.excluded {
            let is_remembered = seen
                .iter()
                .any(|(root, _)| exclusion.matches(&root.directory));
            // A plan of a branch may have read no list.
            if !exclusion.directory.is_dir() && !is_remembered && self.branch.is_none() {
                let summary = format!("{} excludes no directory", exclusion.text);
                return Err(Error::message("roots.none", summary));
            }
        }
        Ok(())
    }

    /// Whether the patterns cover a remembered root, and have not found it.
    fn is_missing(&self, root: &RememberedRoot) -> bool {
        let name = self.name_of(&root.directory);
        let is_found = self.index_of(&name).is_some()
            || self.scope.left_out.iter().any(|one| one.root == name);
        // A branch also lacks the roots that were added after its merge base.
        let is_on_branch =
            |branch: &BranchFacts| branch.deleted_directories.contains(&root.directory);
        !is_found
            && self.patterns.matches(&root.directory)
            && self.branch.as_ref().is_none_or(is_on_branch)
    }

    /// The resources in a remembered state, or none if a root in another directory uses it now.
    fn ownerless_resources(
        &self,
        root: &RememberedRoot,
        lender: &Loader,
    ) -> Result<BTreeSet<Address>, Error> {
        if let Some(known) = self.memory().ownerless.get(&root.key()) {
            return known.clone();
        }
        let resources = self.lender_for(root, lender).and_then(|lender| {
            let state = RememberedState::open(root, &lender)?;
            let identities = state.identities();
            let mut owners = identities.iter().filter_map(|one| self.links.owner_of(one));
            if owners.any(|owner| owner.directory() != root.directory) {
                return Ok(BTreeSet::new());
            }

            // The search for an owner reads every root of the checkout, so it comes last.
            let resources = state.resources();
            let is_empty = resources.as_ref().is_ok_and(BTreeSet::is_empty);
            if is_empty || self.has_owner_outside_run(root, &identities) {
                return Ok(BTreeSet::new());
            }
            resources
        });
        self.memory()
            .ownerless
            .insert(root.key(), resources.clone());
        resources
    }

    /// The root whose login opens a remembered state: `preferred`, or else one on the same server.
    /// Whoever can write a state must not be able to send the job's credentials to a new server.
    fn lender_for(&self, root: &RememberedRoot, preferred: &Loader) -> Result<Loader, Error> {
        let servers = root.servers();
        if servers.is_empty() {
            return Ok(preferred.clone());
        }

        let of_run = self.roots.iter().map(|root| &root.loader);
        let shared = self.links.left_out.get().into_iter().flatten();
        let unchanged = self
            .branch
            .iter()
            .flat_map(|branch| &branch.unchanged_in_stage);
        let mut lenders = std::iter::once(preferred)
            .chain(of_run)
            .chain(shared.map(|(_, (_, loader))| loader))
            .chain(unchanged);
        lenders
            .find(|lender| {
                RememberedRoot::of_loader(lender)
                    .is_some_and(|own| servers.is_subset(&own.servers()))
            })
            .cloned()
            .ok_or_else(|| {
                Error::message(CODE, "no root of this run has its state on the same server")
            })
    }

    /// Whether any other directory of the checkout uses one of these states.
    fn has_owner_outside_run(&self, root: &RememberedRoot, states: &[StateIdentity]) -> bool {
        let start = self.base.directory();
        let top = working_tree(start).unwrap_or_else(|| start.to_owned());
        let base = match &root.stage {
            Some(stage) => self.base.clone().with_stage(stage),
            None => self.base.clone().without_stage(),
        };
        let owned_by = |directory: &Path| {
            let loader = base.for_root_at(&pravo_files::relative_path(start, directory))?;
            owned_states(&assumed_share_of(&loader)?.loader)
        };

        let mut directories = directories_with_code(&top).unwrap_or_default();
        directories
            .retain(|one| *one != root.directory && self.index_of(&self.name_of(one)).is_none());
        let mut owned = directories.iter().filter_map(|one| owned_by(one).ok());
        owned.any(|owned| owned.iter().any(|state| states.contains(state)))
    }

    /// The new list for the state of the root that `loader` has opened. `None` if it stays the same.
    ///
    /// An entry is dropped only once its state is known to be empty or to have a new owner.
    pub(super) fn remembered_roots_update(
        &self,
        loader: &Loader,
        state: &dyn StateView,
    ) -> Result<Option<Annotation>, Error> {
        if self.task != RepositoryTask::Change {
            return Ok(None);
        }
        let directory = loader.directory();
        let stored = RememberedRoot::read_all(state, directory)?;
        let of_run = self.roots.iter().filter_map(|root| root.remembered.clone());
        let current: Vec<RememberedRoot> = of_run.chain(self.memory().shared.clone()).collect();

        // An entry from this run replaces the stored one with the same key.
        let all = stored.iter().cloned().chain(current);
        let by_key: BTreeMap<_, _> = all.map(|root| (root.key(), root)).collect();
        let removed = self.roots.iter().filter(|root| root.is_removed);
        let removed: BTreeSet<&Path> = removed.map(|root| root.loader.directory()).collect();

        let mut roots: Vec<RememberedRoot> = by_key.into_values().collect();
        roots.retain(|root| {
            let is_leaving = removed.contains(&*root.directory) || !has_code(&root.directory);
            let is_settled = || {
                self.ownerless_resources(root, loader)
                    .is_ok_and(|left| left.is_empty())
            };
            root.directory != directory && !(is_leaving && is_settled())
        });
        Ok((roots != stored).then(|| RememberedRoot::annotation(roots, directory)))
    }

    fn with_objects(&self, root: &RememberedRoot, addresses: BTreeSet<Address>) -> DeletedRoot {
        let count = addresses.len();
        let name = self.name_of(&root.directory);
        let state = root.state_name(self.base.directory());
        let resources = if count == 1 { "resource" } else { "resources" };
        let summary =
            format!("the root {name} is gone, but its state {state} has {count} {resources}");
        let mut help = message!(
            "if you have renamed it, let it use that state again; {} can then rename the state\n\
             to remove it, {HOW_TO_REMOVE}",
            Subcommand::StateMoveTo.command().in_directory("DIR")
        );
        if self.branch.is_none() {
            help.push_str("\nif this branch is older than that root, merge the newer code");
        }
        let error = Diagnostic::error(CODE, summary)
            .with_detail("Their objects may still exist. pravo leaves them alone.");
        DeletedRoot {
            name,
            error: Error::of(error.with_help(help)),
            addresses,
        }
    }

    fn unreadable(&self, directory: &Path, cause: &Error) -> DeletedRoot {
        let name = self.name_of(directory);
        let summary = format!("{name} is gone, and pravo cannot tell whether it has left objects");
        let error = Diagnostic::error(CODE, summary).with_detail(cause.reason());
        let help =
            format!("{HOW_TO_REMOVE}\nif its state is gone for good, add '!{name}' to the pattern");
        DeletedRoot {
            name,
            error: Error::of(error.with_help(help)),
            addresses: BTreeSet::new(),
        }
    }

    /// The name that a root in `directory` has in this run.
    fn name_of(&self, directory: &Path) -> String {
        let relative = pravo_files::relative_path(self.base.directory(), directory);
        pravo_files::clean_path(&relative).display().to_string()
    }

    pub(super) fn memory(&self) -> MutexGuard<'_, RootMemory> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
