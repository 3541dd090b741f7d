//! Which stage a run is for, and which roots it leaves out. The run still reads those roots.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use pravo_diag::Diagnostic;
use serde::{Deserialize, Serialize};

use super::inspection::{inspect, owned_states};
use super::links::still_read;
use super::remembered::RememberedRoot;
use super::schedule::in_parallel;
use super::selection::share_of;
use super::{Repository, RepositoryPlan, RepositoryTask, RootReview, RootStatus};
use crate::loader::stage_file::path_for_stage;
use crate::root::missing_outputs::lacks_outputs_for;
use crate::{Error, Loader};

/// The stage of a run, and the directories that it leaves alone. This is part of a stored format.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RunScope {
    /// `None` if the run is for the roots without stages.
    pub stage: Option<RunStage>,
    /// Sorted by name.
    pub left_out: Vec<LeftOutRoot>,
    /// The arguments that match the same directories in an advised command, such as `./...`.
    pub pattern: String,
    /// Set if the run covers only what a branch can affect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub since: Option<ComparedBranch>,
    /// The path that `--stage-file` names in each root, if the run has that option and a stage.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stage_file: Option<String>,
}

/// The argument of `--since`, and the commit that the checkout was compared with.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ComparedBranch {
    pub reference: String,
    pub merge_base: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RunStage {
    pub name: String,
    /// The option, variable, file or setting that has chosen the stage.
    pub source: String,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LeftOutRoot {
    pub root: String,
    pub reason: LeftOutReason,
    /// The roots of the run that read outputs which this root has not stored yet.
    pub needed_by: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LeftOutReason {
    NoStages,
    /// A project without objects or workspaces, which may become shared or get stages.
    New,
    /// It has stages, but not that of the run. In a run without a stage, it has any.
    OtherStages,
    Terragrunt,
    /// A module with tests that nothing in the pattern calls.
    Module,
    /// A pattern with `!` names it.
    Excluded,
    /// The branch that `--since` compares has changed nothing that the root reads.
    Unaffected,
}

impl LeftOutRoot {
    pub(super) fn new(root: String, reason: LeftOutReason) -> Self {
        Self {
            root,
            reason,
            needed_by: Vec::new(),
        }
    }
}

impl Repository {
    /// Sets the scope, and lets the roots read the stored outputs of those without stages.
    pub(super) fn set_scope(&mut self, base: &Loader, scope: RunScope) -> Result<(), Error> {
        let mut shared = scope.left_out.clone();
        shared.retain(|one| matches!(one.reason, LeftOutReason::NoStages | LeftOutReason::New));
        self.scope = scope;

        // A root with errors counts as outside the pattern. Its own run reports those errors.
        let base = base.clone().without_stage();
        let owners = in_parallel(&shared, self.parallelism, |one| {
            let loader = base.for_root_at(Path::new(&one.root)).ok()?;
            let loader = share_of(&loader).ok()?.loader;
            let remembered = RememberedRoot::of_loader(&loader);
            Some((
                owned_states(&loader).ok()?,
                one.root.clone(),
                loader,
                remembered,
            ))
        })?;

        let mut by_state = BTreeMap::new();
        for (states, name, loader, remembered) in owners.into_iter().flatten() {
            self.memory().shared.extend(remembered);
            for state in states {
                by_state.insert(state, (name.clone(), loader.clone()));
            }
        }
        self.links.left_out.get_or_init(|| by_state);
        Ok(())
    }

    /// The scope for a plan, which also says which of the left-out roots have to be applied first.
    pub(super) fn scope_of_plan(&self, reviews: &[RootReview]) -> RunScope {
        let mut scope = self.scope.clone();
        if let (Some(template), Some(stage)) = (&self.base.parameters.stage_file, &scope.stage) {
            let file = path_for_stage(template, &stage.name);
            scope.stage_file = Some(file.display().to_string());
        }
        if self.task == RepositoryTask::Destroy {
            return scope;
        }

        for reader in &self.roots {
            let is_failure =
                |one: &RootReview| one.name == reader.name && one.status == RootStatus::Failed;
            let has_failed = reviews.iter().any(is_failure);
            let owners = self.links.left_out.get();
            let publishers = reader.reads.iter().filter_map(|state| owners?.get(state));
            let publishers: BTreeMap<_, _> = publishers.map(|(name, one)| (name, one)).collect();

            for left_out in &mut scope.left_out {
                // The reader's own plan reports a state that cannot be read.
                if let Some(publisher) = publishers.get(&left_out.root)
                    && lacks_outputs_for(publisher, &reader.loader, has_failed).unwrap_or(false)
                {
                    left_out.needed_by.push(reader.name.clone());
                }
            }
        }
        scope
    }

    /// Fails if a root of any stage reads a removed root without stages. Such a reader is not part of
    /// the run, and would lose the objects that it depends on.
    pub(super) fn check_readers_in_stages(&self) -> Result<(), Error> {
        if self.scope.stage.is_some() || !self.roots.iter().any(|root| root.is_removed) {
            return Ok(());
        }
        let left_out = self.scope.left_out.iter();
        for reader in left_out.filter(|one| one.reason == LeftOutReason::OtherStages) {
            let loader = share_of(&self.base.for_root_at(Path::new(&reader.root))?)?.loader;
            let stages = loader.for_each_stage();
            let inspections = stages.iter().map(|one| inspect(one, RepositoryTask::Link));
            for state in inspections.flat_map(|inspection| inspection.reads) {
                let owner = self.links.owner_of(&state).map(Loader::directory);
                let mut removed = self.roots.iter().filter(|root| root.is_removed);
                if let Some(root) = removed.find(|root| Some(root.loader.directory()) == owner) {
                    return Err(still_read(&root.name, &reader.root));
                }
            }
        }
        Ok(())
    }

    /// Takes over the scope of a saved plan.
    ///
    /// # Errors
    /// If the command names another stage, or if the plan would change more than one stage.
    pub(super) fn set_saved_scope(
        &mut self,
        base: &Loader,
        plan: &RepositoryPlan,
    ) -> Result<(), Error> {
        match (&plan.scope.stage, base.command_stage()?) {
            (Some(planned), Some(chosen)) if planned.name != chosen.name => {
                let summary = format!(
                    "the plan is for the stage {}, but {} names {}",
                    planned.name.escape_debug(),
                    chosen.by,
                    chosen.name.escape_debug()
                );
                let error = Diagnostic::error("plan.state", summary);
                return Err(Error::of(error.with_help(
                    "a saved plan names its own stage: apply it without one, or create a new plan",
                )));
            }
            (Some(_), _) => {}
            (None, _) => self.require_one_saved_stage(plan)?,
        }
        self.set_scope(base, plan.scope.clone())
    }

    /// A plan from 0.7.0 has no scope, and may have the roots of a stage next to shared ones. It
    /// can be applied if those shared roots have no changes.
    fn require_one_saved_stage(&self, plan: &RepositoryPlan) -> Result<(), Error> {
        let mut stages = BTreeSet::new();
        for root in self.roots.iter().filter(|root| root.problem.is_none()) {
            let parsed = root.loader.parse_sharing_tags()?;
            let stage = root.loader.stage_of(&parsed).map(str::to_owned);
            let is_unchanged =
                |one: &RootReview| one.name == root.name && one.status == RootStatus::Unchanged;
            if stage.is_some() || !plan.roots.iter().any(is_unchanged) {
                stages.insert(stage);
            }
        }
        if stages.len() <= 1 {
            return Ok(());
        }

        let summary = "the plan is for several stages, or also changes roots without stages";
        Err(Error::of(Diagnostic::error("stage.conflict", summary).with_help(
            "create one plan with --no-stage for the roots without stages, and one for each stage",
        )))
    }
}
