//! Which root reads which, and the outputs that dependents get in place of a state's.
//!
//! Most links are known from the code. But `terraform_remote_state` can compute its state from a
//! data source, so every read during a plan is matched as well. A root that reads a publisher too
//! early gets an error, and another turn once that publisher is done.
//!
//! A root with `$settings.removed` goes before its publishers, as in a destroy, so that its objects are
//! gone before those that they depend on.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};

use pravo_diag::Diagnostic;

use super::RepositoryRoot;
use super::inspection::RootInspection;
use crate::loader::publishers::{Publishers, RootOutputs, StateIdentity};
use crate::root::other_outputs::stored_outputs;
use crate::sync::current_view;
use crate::{Error, Loader};

pub(super) struct RootLinks {
    names: Vec<String>,
    loaders: Vec<Loader>,
    owners: BTreeMap<StateIdentity, usize>,
    /// The roots whose errors hide which states they own.
    unidentified: Vec<usize>,
    /// The roots with `$settings.removed`.
    removed: BTreeSet<usize>,
    /// The unsynced projects that `--since` leaves out, by the states that Terraform would use.
    pub(super) unaffected: OnceLock<BTreeMap<StateIdentity, Loader>>,
    /// The roots without stages that a run in a stage only reads, by the states that they own.
    pub(super) left_out: OnceLock<BTreeMap<StateIdentity, (String, Loader)>>,
    current: Mutex<CurrentLinks>,
}

/// What changes while the roots run.
#[derive(Default)]
struct CurrentLinks {
    /// The publishers of each root that has any.
    publishers: BTreeMap<usize, BTreeSet<usize>>,
    /// For each publisher, the removed roots that read it. They are not in `publishers`.
    removed_readers: BTreeMap<usize, BTreeSet<usize>>,
    /// Where to get the outputs of each root that has had its turn.
    outputs: BTreeMap<usize, OutputSource>,
    /// The roots that have tried to read a publisher before that publisher had its turn.
    early_readers: BTreeSet<usize>,
}

/// Where the dependents of a root get its outputs.
#[derive(Clone)]
pub(super) enum OutputSource {
    Planned(Arc<RootOutputs>),
    Stored,
}

impl RootLinks {
    /// # Errors
    /// If two roots own the same state.
    pub(super) fn new(
        roots: &[RepositoryRoot],
        inspections: &[RootInspection],
    ) -> Result<Self, Error> {
        let mut links = Self {
            names: roots.iter().map(|root| root.name.clone()).collect(),
            loaders: roots.iter().map(|root| root.loader.clone()).collect(),
            owners: BTreeMap::new(),
            unidentified: Vec::new(),
            removed: BTreeSet::new(),
            unaffected: OnceLock::new(),
            left_out: OnceLock::new(),
            current: Mutex::default(),
        };
        for (root, inspection) in inspections.iter().enumerate() {
            for state in &inspection.owns {
                if let Some(other) = links.owners.insert(state.clone(), root) {
                    return Err(links.shared_state_error(other, root, state));
                }
            }
            if inspection.is_unidentified {
                links.unidentified.push(root);
            }
            if inspection.is_removed {
                links.removed.insert(root);
            }
        }

        for (reader, inspection) in inspections.iter().enumerate() {
            for state in &inspection.reads {
                links.add(reader, links.possible_owners(reader, state));
            }
        }
        Ok(links)
    }

    fn current(&self) -> MutexGuard<'_, CurrentLinks> {
        self.current.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn name(&self, root: usize) -> &str {
        self.names.get(root).map_or("", String::as_str)
    }

    /// The other roots that own, or may own, a state that `reader` reads. A root may read its own
    /// state, and then gets the outputs of its last apply.
    fn possible_owners(&self, reader: usize, state: &StateIdentity) -> Vec<usize> {
        let mut owners = match self.owners.get(state) {
            Some(owner) => vec![*owner],
            None => self.unidentified.clone(),
        };
        owners.retain(|owner| *owner != reader);
        owners
    }

    pub(super) fn add(&self, reader: usize, publishers: impl IntoIterator<Item = usize>) {
        let mut current = self.current();
        if !self.removed.contains(&reader) {
            let known = current.publishers.entry(reader).or_default();
            known.extend(publishers);
            return;
        }
        for publisher in publishers {
            let readers = current.removed_readers.entry(publisher).or_default();
            readers.insert(reader);
        }
    }

    /// The roots that are applied before `root`.
    pub(super) fn predecessors_of(&self, root: usize) -> BTreeSet<usize> {
        let mut predecessors = self.publishers_of(root);
        predecessors.extend(
            self.current()
                .removed_readers
                .get(&root)
                .into_iter()
                .flatten(),
        );
        predecessors
    }

    /// The loader of the root that owns a state, if that root is in the run or is a shared one.
    pub(super) fn owner_of(&self, state: &StateIdentity) -> Option<&Loader> {
        match self.owners.get(state) {
            Some(owner) => self.loaders.get(*owner),
            None => Some(&self.left_out.get()?.get(state)?.1),
        }
    }

    /// Fails if a root that stays reads one that is removed.
    pub(super) fn check_removed_roots(&self) -> Result<(), Error> {
        for removed in &self.removed {
            if let Some(reader) = self.dependents_of(*removed).first() {
                return Err(still_read(self.name(*removed), self.name(*reader)));
            }
        }
        Ok(())
    }

    pub(super) fn publishers_of(&self, root: usize) -> BTreeSet<usize> {
        let current = self.current();
        current.publishers.get(&root).cloned().unwrap_or_default()
    }

    pub(super) fn dependents_of(&self, root: usize) -> BTreeSet<usize> {
        let current = self.current();
        let links = current.publishers.iter();
        links
            .filter(|(_, publishers)| publishers.contains(&root))
            .map(|(dependent, _)| *dependent)
            .collect()
    }

    /// All roots, each after its publishers, and otherwise by name.
    ///
    /// # Errors
    /// If roots read each other in a cycle.
    pub(super) fn order(&self) -> Result<Vec<usize>, Error> {
        let mut remaining: BTreeSet<usize> = (0..self.names.len()).collect();
        let mut order = Vec::new();
        while let Some(first) = remaining.first().copied() {
            let is_free = |root: &usize| self.predecessors_of(*root).is_disjoint(&remaining);
            let Some(next) = remaining.iter().copied().find(is_free) else {
                return Err(self.cycle_error(first, &remaining));
            };
            remaining.remove(&next);
            order.push(next);
        }
        Ok(order)
    }

    /// The error for the cycle that `start` leads to. Each of the `remaining` roots reads another
    /// one of them.
    fn cycle_error(&self, start: usize, remaining: &BTreeSet<usize>) -> Error {
        let mut path = Vec::new();
        let mut root = start;
        while !path.contains(&root) {
            path.push(root);
            let publishers = self.predecessors_of(root);
            root = *publishers.intersection(remaining).next().unwrap_or(&root);
        }

        let cycle = path.into_iter().skip_while(|step| *step != root);
        let chain: Vec<&str> = cycle.chain([root]).map(|root| self.name(root)).collect();
        let summary = format!(
            "the roots read each other in a cycle: {}",
            chain.join(" -> ")
        );
        Error::of(Diagnostic::error("roots.cycle", summary).with_help(
            "each root reads the outputs of the next one; move what they need from each other into \
             a root of its own, or run them one by one with -C",
        ))
    }

    fn shared_state_error(&self, one: usize, other: usize, state: &StateIdentity) -> Error {
        let summary = format!(
            "the roots {} and {} have the same state, {}",
            self.name(one),
            self.name(other),
            state.location()
        );
        let error = Diagnostic::error("roots.state", summary)
            .with_detail("Each would destroy the objects of the other.");
        Error::of(error.with_help("give each root its own $settings.state or backend"))
    }

    /// Starts a phase in which no root has had its turn.
    pub(super) fn withdraw_all_outputs(&self) {
        self.current().outputs.clear();
    }

    /// Starts a phase in which no root waits for the outputs of another.
    pub(super) fn share_all_stored_outputs(&self) {
        let all = (0..self.names.len()).map(|root| (root, OutputSource::Stored));
        self.current().outputs = all.collect();
    }

    pub(super) fn share_outputs(&self, root: usize, source: OutputSource) {
        self.current().outputs.insert(root, source);
    }

    pub(super) fn planned_outputs(&self, root: usize) -> Option<Arc<RootOutputs>> {
        match self.current().outputs.get(&root)? {
            OutputSource::Planned(outputs) => Some(Arc::clone(outputs)),
            OutputSource::Stored => None,
        }
    }

    /// Returns whether a root has read a publisher too early, and clears that mark.
    pub(super) fn take_early_read(&self, root: usize) -> bool {
        self.current().early_readers.remove(&root)
    }

    pub(super) fn publishers_for(self: &Arc<Self>, reader: usize) -> Arc<dyn Publishers> {
        let links = Arc::clone(self);
        Arc::new(PublishersOfRoot { links, reader })
    }

    /// Reads the outputs of a project from pravo's state, because Terraform's state has them
    /// only if the project is synced.
    fn stored_project_outputs(loader: Option<&Loader>) -> Result<Option<Arc<RootOutputs>>, Error> {
        let Some(loader) = loader else {
            return Ok(None);
        };
        let state = loader.open_state()?.into_store().without_warnings();
        let stored = stored_outputs(&*current_view(&state)?)?;
        Ok(stored.project.is_some().then(|| Arc::new(stored)))
    }
}

/// The error for a removed root whose outputs `reader` still needs.
pub(super) fn still_read(removed: &str, reader: &str) -> Error {
    let summary = format!("the root {removed} has $settings.removed, but {reader} still reads it");
    Error::of(Diagnostic::error("roots.removed", summary).with_help(format!(
        "first change {reader} so that it does not read {removed}, and apply that in every stage"
    )))
}

struct PublishersOfRoot {
    links: Arc<RootLinks>,
    reader: usize,
}

impl Publishers for PublishersOfRoot {
    /// The outputs that the reader gets in place of those in `state`. `None` lets it read the state
    /// itself. Each call records the link, and fails if a possible owner has not had its turn, in
    /// which case the reader is noted for another turn. A root whose states are unknown is waited
    /// for, but never supplies outputs.
    fn outputs(&self, state: &StateIdentity) -> Result<Option<Arc<RootOutputs>>, Error> {
        let links = &self.links;
        let owners = links.possible_owners(self.reader, state);
        links.add(self.reader, owners.iter().copied());

        let mut current = links.current();
        let mut found = None;
        for owner in owners {
            let mut source = current.outputs.get(&owner).cloned();
            if links.removed.contains(&self.reader) {
                source = Some(OutputSource::Stored);
            }
            let Some(source) = source else {
                current.early_readers.insert(self.reader);
                let summary = format!("the root {} has to come first", links.name(owner));
                return Err(Error::message("roots.order", summary));
            };
            if links.owners.contains_key(state) {
                found = Some((owner, source));
            }
        }
        drop(current);

        match (found, state) {
            (Some((_, OutputSource::Planned(outputs))), _) => Ok(Some(outputs)),
            (Some((owner, OutputSource::Stored)), StateIdentity::Terraform(_)) => {
                RootLinks::stored_project_outputs(links.loaders.get(owner))
            }
            (None, StateIdentity::Terraform(_)) => {
                let unaffected = links.unaffected.get().and_then(|owners| owners.get(state));
                RootLinks::stored_project_outputs(links.owner_of(state).or(unaffected))
            }
            (_, StateIdentity::Pravo(_)) => Ok(None),
        }
    }
}
