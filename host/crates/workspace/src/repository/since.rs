//! `--since`: narrows a run to the roots that a branch can affect.
//!
//! A root is planned if the branch has changed one of [its files](super::footprint), or if it takes
//! part in a move with such a root. A root that reads one of those stays in the run as a *mere
//! reader*, which is opened only if the plan of a publisher changes an output.
//!
//! Such a plan is never applied. So a run in a stage can also plan the shared roots, and show what
//! their new outputs will do to that stage.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_model::settings::RootSettings;
use pravo_specification::Root;
use pravo_terraform::remote_state::TYPE_NAME;

use super::discovery::has_code;
use super::footprint::{
    affects_any_stage_file, affects_root, affects_unreadable_root, is_code, is_undecided,
};
use super::inspection::{declared_data_sources, has_outputs, owned_states, terraform_state_in};
use super::schedule::in_parallel;
use super::scope::ComparedBranch;
use super::selection::unknown_stage;
use super::{LeftOutReason, LeftOutRoot, RepositoryRoot, RepositoryTask, RunScope};
use crate::loader::git_changes::ChangedFiles;
use crate::loader::publishers::StateIdentity;
use crate::parameters::workspaces::DEFAULT;
use crate::per_root::share::assumed_share_of;
use crate::root::moved_from::declared_moves;
use crate::root::remote_state::selected_state;
use crate::{Error, Loader, sync};

/// What a run keeps of the branch and of the roots that it does not open.
pub(super) struct BranchFacts {
    /// The directories whose code the branch has deleted.
    pub(super) deleted_directories: BTreeSet<PathBuf>,
    /// The unaffected roots that may be in the run's stage.
    pub(super) unchanged_in_stage: Vec<Loader>,
    /// The unaffected projects whose outputs are only in pravo's state, by Terraform's states.
    pub(super) unsynced_projects: BTreeMap<StateIdentity, Loader>,
}

/// What can be told about a root without its state.
struct RootSurvey {
    /// In the command's stage, if the root may have that stage.
    loader: Loader,
    may_have_stage: bool,
    is_changed: bool,
    has_outputs: bool,
    /// Whether another root reads it, or may. Only known for the roots that the branch can affect.
    has_readers: bool,
    /// The states in `$settings.roots`.
    reads: BTreeSet<StateIdentity>,
    /// Whether the code names the data source that reads other states.
    names_remote_state: bool,
    /// The directories in `$settings.moved_from`.
    move_sources: Vec<PathBuf>,
    /// For an unsynced project with outputs: Terraform's states, each with a loader of its stage.
    unsynced_states: Vec<(StateIdentity, Loader)>,
}

/// Why a root is in the run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Involvement {
    Reader,
    Changed,
}

/// Returns the `roots` that the branch can affect, and notes the others in `scope`.
///
/// # Errors
/// If Git cannot tell what has changed, or if no root can have the command's stage.
pub(super) fn narrow(
    base: &Loader,
    reference: &str,
    roots: Vec<RepositoryRoot>,
    scope: &mut RunScope,
    task: RepositoryTask,
    parallelism: usize,
) -> Result<(Vec<RepositoryRoot>, BranchFacts), Error> {
    let changes = ChangedFiles::since(&base.context, reference)?;
    let mut surveys = in_parallel(&roots, parallelism, |root| {
        RootSurvey::of(&root.loader, &changes, task)
    })?;
    let chosen = base.command_stage()?;
    if let Some(chosen) = &chosen
        && task == RepositoryTask::Change
        && !surveys.iter().any(|one| one.may_have_stage)
    {
        return Err(unknown_stage(chosen, false));
    }
    let mut involved = involved_roots(&mut surveys, parallelism)?;
    if task == RepositoryTask::Init {
        add_unsynced_publishers(&surveys, &mut involved);
    }

    let mut facts = BranchFacts {
        deleted_directories: deleted_directories(&changes),
        unchanged_in_stage: Vec::new(),
        unsynced_projects: BTreeMap::new(),
    };
    let mut affected = Vec::new();
    for (index, (mut root, survey)) in roots.into_iter().zip(surveys).enumerate() {
        if let Some(involvement) = involved.get(&index) {
            root.is_mere_reader = *involvement == Involvement::Reader;
            root.has_readers = survey.has_readers;
            root.reads = survey.reads;
            affected.push(root);
            continue;
        }
        scope
            .left_out
            .push(LeftOutRoot::new(root.name, LeftOutReason::Unaffected));
        facts.unsynced_projects.extend(survey.unsynced_states);
        if survey.may_have_stage || chosen.is_none() {
            facts.unchanged_in_stage.push(survey.loader);
        }
    }

    scope.since = Some(ComparedBranch {
        reference: reference.to_owned(),
        merge_base: changes.merge_base,
    });
    Ok((affected, facts))
}

/// The indexes of the changed roots, and of the roots that those can affect.
fn involved_roots(
    surveys: &mut [RootSurvey],
    parallelism: usize,
) -> Result<BTreeMap<usize, Involvement>, Error> {
    let changed = surveys.iter().enumerate().filter(|(_, one)| one.is_changed);
    let mut open: Vec<_> = changed
        .map(|(index, _)| (index, Involvement::Changed))
        .collect();
    let mut involved = BTreeMap::new();
    let mut are_reads_known = false;
    let mut has_undecided_reader = false;

    while let Some((index, involvement)) = open.pop() {
        if involved
            .get(&index)
            .is_some_and(|known| *known >= involvement)
        {
            continue;
        }
        involved.insert(index, involvement);

        // Finding all readers takes an evaluation of each root, which a changed leaf does not need.
        let has_outputs = surveys.get(index).is_some_and(|one| one.has_outputs);
        if has_outputs && !are_reads_known {
            are_reads_known = true;
            let undecided = add_remote_states(surveys, parallelism)?;
            has_undecided_reader = !undecided.is_empty();
            open.extend(
                undecided
                    .into_iter()
                    .map(|index| (index, Involvement::Changed)),
            );
        }

        let Some(root) = surveys.get(index) else {
            continue;
        };
        let mut owned = Vec::new();
        if has_outputs {
            owned = root.possible_states();
        }
        let mut has_readers = has_outputs && has_undecided_reader;
        for (other_index, other) in surveys.iter().enumerate() {
            if root.takes_from(other) || other.takes_from(root) {
                open.push((other_index, involvement));
            }
            if owned.iter().any(|state| other.reads.contains(state)) {
                open.push((other_index, Involvement::Reader));
                has_readers = true;
            }
        }
        if let Some(root) = surveys.get_mut(index) {
            root.has_readers = has_readers;
        }
    }
    Ok(involved)
}

/// Adds the states of each `terraform_remote_state` to the reads of its root. Returns the indexes of
/// the roots for which only a plan can tell those states.
fn add_remote_states(surveys: &mut [RootSurvey], parallelism: usize) -> Result<Vec<usize>, Error> {
    let found = in_parallel(surveys, parallelism, RootSurvey::remote_states)?;
    let mut undecided = Vec::new();
    for (index, (survey, states)) in surveys.iter_mut().zip(found).enumerate() {
        match states {
            Some(states) => survey.reads.extend(states),
            None => undecided.push(index),
        }
    }
    Ok(undecided)
}

/// A reader gets the outputs of an unsynced project from pravo's state, which only `init` finds in
/// that project's backend.
fn add_unsynced_publishers(surveys: &[RootSurvey], involved: &mut BTreeMap<usize, Involvement>) {
    let mut selected = involved.keys().filter_map(|index| surveys.get(*index));
    if !selected.any(|one| one.names_remote_state) {
        return;
    }
    for (index, survey) in surveys.iter().enumerate() {
        if !survey.unsynced_states.is_empty() {
            involved.entry(index).or_insert(Involvement::Reader);
        }
    }
}

fn deleted_directories(changes: &ChangedFiles) -> BTreeSet<PathBuf> {
    let code = changes
        .deleted()
        .filter(|file| file.file_name().is_some_and(is_code));
    let parents = code.filter_map(|file| file.parent());
    let mut directories: BTreeSet<PathBuf> = parents.map(Path::to_owned).collect();
    directories.retain(|directory| !has_code(directory));
    directories
}

impl RootSurvey {
    fn of(loader: &Loader, changes: &ChangedFiles, task: RepositoryTask) -> Self {
        let mut survey = Self {
            loader: loader.clone(),
            may_have_stage: true,
            is_changed: false,
            has_outputs: false,
            has_readers: false,
            reads: BTreeSet::new(),
            names_remote_state: false,
            move_sources: Vec::new(),
            unsynced_states: Vec::new(),
        };
        if let Err(error) = survey.read_code(changes, task) {
            survey.is_changed |= affects_unreadable_root(changes, &survey.loader, &error);
        }
        survey
    }

    fn read_code(&mut self, changes: &ChangedFiles, task: RepositoryTask) -> Result<(), Error> {
        let share = assumed_share_of(&self.loader)?;
        self.may_have_stage = share.has_stage;
        self.loader = share.loader;

        // `init` prepares every stage, unless the command names one.
        let mut stages = vec![self.loader.clone()];
        if task == RepositoryTask::Init && !share.has_stage {
            stages = self.loader.for_each_stage();
            self.is_changed = affects_any_stage_file(changes, &self.loader);
        }
        for loader in &stages {
            let root = loader.parse_sharing_tags()?;
            let settings = root.root_settings(&|_| Ok(Arc::default())).ok();
            self.is_changed |= affects_root(changes, loader, &root, settings.as_ref());
            if let Some(settings) = &settings {
                self.add_relations(loader, &root, settings);
            }
        }
        Ok(())
    }

    /// Notes what connects the root with other roots. Its own plan reports the errors.
    fn add_relations(&mut self, loader: &Loader, root: &Root, settings: &RootSettings) {
        self.has_outputs |= has_outputs(root, settings);
        let states = settings.roots.values();
        let identities = states.filter_map(|state| StateIdentity::of_store(loader, state).ok());
        self.reads.extend(identities);

        let mut sources = root.sources().iter();
        self.names_remote_state |= sources.any(|(_, source)| source.text().contains(TYPE_NAME));
        let moves = declared_moves(loader, root, settings).unwrap_or_default();
        self.move_sources
            .extend(moves.into_iter().map(|one| one.source));

        let is_synced = matches!(sync::is_requested(&loader.context), Ok(Some(true)));
        if self.has_outputs && !is_synced {
            // Only its backend could tell whether the project has this stage, or is a shared one.
            let in_stage = terraform_state_in(loader, root, root.workspace());
            let shared = terraform_state_in(loader, root, DEFAULT);
            self.unsynced_states
                .extend(shared.zip(loader.without_selection().ok()));
            self.unsynced_states
                .extend(in_stage.map(|state| (state, loader.clone())));
        }
    }

    /// The states that the root's data sources read. `None` if only a plan can tell.
    fn remote_states(&self) -> Option<Vec<StateIdentity>> {
        if !self.names_remote_state {
            return Some(Vec::new());
        }
        let declared = match self.loader.load() {
            Ok(loaded) => declared_data_sources(&loaded),
            Err(error) if is_undecided(&error) => return None,
            Err(_) => return Some(Vec::new()),
        };

        // A root with an error of its own has no plan, and so no change to show.
        if declared.has_computed_state || declared.error.as_ref().is_some_and(is_undecided) {
            return None;
        }
        let configs = declared.configs.iter();
        Some(
            configs
                .filter_map(|config| selected_state(&self.loader.context, config))
                .collect(),
        )
    }

    /// The states that the root may own in this run. A project that does not list its stages may
    /// turn out to be a shared one. If errors hide the states, no reader can be planned anyway.
    fn possible_states(&self) -> Vec<StateIdentity> {
        let mut states = owned_states(&self.loader).unwrap_or_default();
        if self.may_have_stage
            && self
                .loader
                .listed_stages()
                .is_ok_and(|names| names.is_empty())
        {
            let shared = self.loader.without_selection();
            states.extend(
                shared
                    .and_then(|loader| owned_states(&loader))
                    .unwrap_or_default(),
            );
        }
        states
    }

    fn takes_from(&self, other: &Self) -> bool {
        let mut sources = self.move_sources.iter();
        sources.any(|source| source == other.loader.directory())
    }
}
