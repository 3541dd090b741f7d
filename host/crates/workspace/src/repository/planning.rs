//! Plans all roots for one review. Each dependent gets the outputs that its publishers will have.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pravo_diag::{Diagnostic, codes};
use pravo_engine::ConfirmedAccounts;
use pravo_engine::Plan;
use pravo_model::Address;
use pravo_model::plan::{Action, Summary};
use pravo_model::specification::Kind;
use pravo_state::ReusedRead;
use serde::{Deserialize, Serialize};

use super::holding::OutputEffect;
use super::links::OutputSource;
use super::schedule::{TurnOutcome, wait_for};
use super::{
    LeftOutReason, LeftOutRoot, PlanObserver, Repository, RepositoryRoot, RepositoryTask, RootMove,
    RunScope,
};
use crate::loader::publishers::RootOutputs;
use crate::run::plan::PlanUse;
use crate::run::saved::EncodedPlan;
use crate::{CheckedPlan, Error, PlanOptions, Workspace};

/// What the plans of the roots are kept for once they have been shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PlanKeeping {
    Nothing,
    /// The same command applies them.
    Apply,
    /// They are saved to a file.
    File,
}

/// The plans of all roots.
pub struct RepositoryPlan {
    /// In the order in which the roots are applied.
    pub roots: Vec<RootReview>,
    pub is_destroy: bool,
    pub scope: RunScope,
    pub(super) options: PlanOptions,
    /// The file that the plan was read from, if any.
    pub(super) file: Option<PathBuf>,
}

/// What the review shows of one root, apart from its plan. This is part of a stored format.
#[derive(Default, Serialize, Deserialize)]
pub struct RootReview {
    pub name: String,
    pub status: RootStatus,
    /// The roots of this command whose outputs it reads.
    pub publishers: Vec<String>,
    /// For each publisher that has any, the outputs that are not wholly known before its apply.
    pub known_after_apply: BTreeMap<String, Vec<String>>,
    /// The roots because of which this root is postponed or skipped. Empty after an interrupt.
    pub waits_for: Vec<String>,
    pub summary: Summary,
    /// How many outputs change.
    pub changed_outputs: usize,
    /// How many resources its plan holds back.
    pub held_back: usize,
    /// The records that move to or from the root before its plan is applied.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub moves: Vec<RootMove>,
    /// Whether the root has read a file of `--stage-file`.
    #[serde(default)]
    pub has_stage_file: bool,
    /// Whether the root has `$settings.removed`.
    #[serde(default)]
    pub is_removed: bool,
    /// Whether the root has no stages, and is in the plan of a stage only because of `--since`.
    #[serde(default)]
    pub is_shared_publisher: bool,
    /// The resources that its plan creates without replacing an object.
    #[serde(skip)]
    pub(super) created: Vec<Address>,
    /// The resources whose records its plan removes.
    #[serde(skip)]
    pub(super) dropped: Vec<Address>,
    /// Whether the root has no code any longer. Its status is then `Failed`.
    #[serde(skip)]
    pub is_deleted: bool,
    /// Whether `--since` has not opened the root, because no output that it reads changes.
    #[serde(skip)]
    pub(super) is_unaffected: bool,
    /// The roots without a plan because of which an apply leaves this root alone. A plan that has
    /// such roots is never saved.
    #[serde(skip)]
    pub held_back_for: Vec<String>,
    #[serde(skip)]
    pub(super) output_effect: OutputEffect,
    #[serde(skip)]
    pub(super) plan: Option<EncodedPlan>,
    /// For a plan that the same command applies, whether it is a reason to write the state.
    #[serde(skip)]
    pub(super) has_something_to_record: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RootStatus {
    Unchanged,
    Changes,
    /// It cannot be planned until other roots have been applied.
    Postponed,
    Failed,
    /// It depends on a root that has failed, or the command was interrupted.
    #[default]
    Skipped,
}

impl RepositoryPlan {
    /// Whether any root has one of these statuses.
    pub fn has_status(&self, statuses: &[RootStatus]) -> bool {
        let mut roots = self.roots.iter();
        roots.any(|root| statuses.contains(&root.status))
    }

    /// Whether an apply may change something, and so needs an approval.
    pub fn may_change_something(&self) -> bool {
        self.roots.iter().any(|root| match root.status {
            RootStatus::Changes | RootStatus::Postponed => root.held_back_for.is_empty(),
            RootStatus::Failed => root.plan.is_some(),
            RootStatus::Unchanged | RootStatus::Skipped => false,
        })
    }

    /// The sum of the counts of all roots.
    pub fn summary(&self) -> Summary {
        let mut total = Summary::default();
        for RootReview { summary, .. } in &self.roots {
            total.add = total.add.saturating_add(summary.add);
            total.change = total.change.saturating_add(summary.change);
            total.destroy = total.destroy.saturating_add(summary.destroy);
            total.import = total.import.saturating_add(summary.import);
        }
        total
    }
}

/// What is the same for the plans of all roots.
struct PlanRequest<'a> {
    options: &'a PlanOptions,
    keeping: PlanKeeping,
    observer: &'a dyn PlanObserver,
    accounts: ConfirmedAccounts,
    /// The roots whose plans change an output.
    changing_outputs: Mutex<BTreeSet<usize>>,
}

impl PlanRequest<'_> {
    fn changing_outputs(&self) -> MutexGuard<'_, BTreeSet<usize>> {
        self.changing_outputs
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

impl Repository {
    /// Plans every root whose publishers can be planned.
    ///
    /// # Errors
    /// If the roots turn out to read each other in a cycle. The other errors of a root go to
    /// `observer`.
    pub fn plan(
        &self,
        options: &PlanOptions,
        keeping: PlanKeeping,
        observer: &dyn PlanObserver,
    ) -> Result<RepositoryPlan, Error> {
        self.begin_phase();
        self.assume_moves();
        let request = PlanRequest {
            options,
            keeping,
            observer,
            accounts: ConfirmedAccounts::default(),
            changing_outputs: Mutex::default(),
        };
        let mut reviews = self.run_in_order(self.run_order(), |index, root| {
            self.plan_root(index, root, &request)
        })?;

        self.links.check_removed_roots()?;

        // The order puts the reasons for a root's status before that root.
        let mut statuses = BTreeMap::new();
        let mut roots = Vec::new();
        for index in self.order()? {
            let review = reviews.get_mut(index).and_then(Option::take);
            let review = review.unwrap_or_else(|| self.review_without_turn(index, &statuses));
            statuses.insert(index, review.status);
            roots.push(review);
        }
        if self.task == RepositoryTask::Destroy {
            self.skip_destroy_after_failure(&mut roots);
        } else if self.task == RepositoryTask::Change && self.interrupt.level() == 0 {
            self.hold_back_publishers(&mut roots);
        }

        let mut scope = self.scope_of_plan(&roots);
        for unaffected in roots.extract_if(.., |review| review.is_unaffected) {
            let left_out = LeftOutRoot::new(unaffected.name, LeftOutReason::Unaffected);
            scope.left_out.push(left_out);
        }
        scope
            .left_out
            .sort_by(|one, other| one.root.cmp(&other.root));
        self.check_deletions(&roots)?;
        self.check_unmatched_moves(&roots)?;
        self.add_deleted_roots(&mut roots, observer)?;
        Ok(RepositoryPlan {
            scope,
            roots,
            is_destroy: self.task == RepositoryTask::Destroy,
            options: options.clone(),
            file: None,
        })
    }

    /// Says which outputs are available before any root has had its turn.
    pub(super) fn begin_phase(&self) {
        if self.task == RepositoryTask::Destroy {
            self.links.share_all_stored_outputs();
        } else {
            self.links.withdraw_all_outputs();
        }
    }

    /// Plans one root in its turn, and shares its planned outputs with the roots that read it.
    ///
    /// `Stopped` keeps those roots from being planned, which also happens after a valid plan whose
    /// outputs cannot be told in advance. `Again` has to be returned before the observer is told
    /// anything, so that a root is shown only once.
    fn plan_root(
        &self,
        index: usize,
        root: &RepositoryRoot,
        request: &PlanRequest<'_>,
    ) -> TurnOutcome<RootReview> {
        let publishers = self.links.publishers_of(index);
        if root.is_mere_reader && publishers.is_disjoint(&request.changing_outputs()) {
            self.links.share_outputs(index, OutputSource::Stored);
            return TurnOutcome::Passed(RootReview {
                status: RootStatus::Unchanged,
                is_unaffected: true,
                ..self.new_review(index)
            });
        }

        let possible_dependents = self.possible_dependents(root);
        if !possible_dependents.is_empty() {
            return TurnOutcome::Stopped(RootReview {
                waits_for: possible_dependents,
                ..self.new_review(index)
            });
        }

        let planned = wait_for(self.open_and_plan(index, root, request));
        if self.links.take_early_read(index) {
            return TurnOutcome::Again;
        }

        let mut review = self.new_review(index);
        let kept = planned.and_then(|(workspace, plan, _reused)| {
            review.plan = keep(&workspace, &plan, request.keeping)?;
            self.note_objects(&root.name, &workspace, plan.inner())?;
            self.note_remembered_roots(&workspace.command_loader, &*workspace.view()?)?;
            if request.keeping == PlanKeeping::Apply {
                review.has_something_to_record =
                    self.has_something_to_record(&workspace, plan.inner())?;
            }
            Ok((planned_outputs(&workspace, plan.inner()), plan))
        });
        let (outputs, plan) = match kept {
            Ok(kept) => kept,
            Err(error) => {
                review.set_error(&error);
                request.observer.planned(&review, Err(&error));
                return TurnOutcome::Stopped(review);
            }
        };
        review.set_plan(&plan);
        request.observer.planned(&review, Ok(&plan));
        if review.changed_outputs > 0 {
            request.changing_outputs().insert(index);
        }

        match outputs {
            _ if review.status == RootStatus::Failed => TurnOutcome::Stopped(review),
            _ if self.task == RepositoryTask::Destroy => TurnOutcome::Passed(review),
            _ if root.is_removed => {
                self.links.share_outputs(index, OutputSource::Stored);
                TurnOutcome::Passed(review)
            }
            Some(outputs) => {
                let source = OutputSource::Planned(Arc::new(outputs));
                self.links.share_outputs(index, source);
                TurnOutcome::Passed(review)
            }
            None => TurnOutcome::Stopped(review),
        }
    }

    /// The state is read only once for as long as the caller keeps the [`ReusedRead`].
    async fn open_and_plan(
        &self,
        index: usize,
        root: &RepositoryRoot,
        request: &PlanRequest<'_>,
    ) -> Result<(Workspace, CheckedPlan, ReusedRead), Error> {
        let mut loader = request.observer.connect(&root.name, self.loader_of(index)?);
        loader.pattern.accounts = Some(request.accounts.clone());
        let workspace = loader.open_with(self.task == RepositoryTask::Destroy)?;

        // The review has to show what the plan under the lock will find with its further reads.
        let intended_use = match request.keeping {
            PlanKeeping::Apply => PlanUse::Apply,
            PlanKeeping::Nothing | PlanKeeping::File => PlanUse::Review,
        };
        let reused = workspace.store.reuse_last_read();
        let plan = workspace.plan_for(intended_use, request.options).await?;
        Ok((workspace, plan, reused))
    }

    /// Whether a root has to be locked and written, for its `plan` or to remember other roots.
    pub(super) fn has_something_to_record(
        &self,
        workspace: &Workspace,
        plan: &Plan,
    ) -> Result<bool, Error> {
        if workspace.has_something_to_record(plan)? {
            return Ok(true);
        }
        let view = workspace.view()?;
        Ok(view.last_transaction()?.is_some()
            && self
                .remembered_roots_update(&workspace.command_loader, &*view)?
                .is_some())
    }

    /// If `root` is destroyed, the roots whose errors hide whether they read its outputs.
    fn possible_dependents(&self, root: &RepositoryRoot) -> Vec<String> {
        let is_destroyed = self.task == RepositoryTask::Destroy || root.is_removed;
        if !is_destroyed || !root.has_outputs || root.problem.is_some() {
            return Vec::new();
        }
        let unreadable = self.roots.iter().filter(|other| other.problem.is_some());
        unreadable.map(|other| other.name.clone()).collect()
    }

    /// A review that says only what the root reads.
    pub(super) fn new_review(&self, index: usize) -> RootReview {
        let publishers = self.links.publishers_of(index);
        let mut known_after_apply = BTreeMap::new();
        for (publisher, name) in publishers.iter().zip(self.names(publishers.clone())) {
            let outputs = self.links.planned_outputs(*publisher);
            let unknown = outputs.map_or_else(Vec::new, |outputs| unknown_names(&outputs));
            if !unknown.is_empty() {
                known_after_apply.insert(name, unknown);
            }
        }

        let root = self.roots.get(index);
        let name = self.names([index]).concat();
        RootReview {
            moves: self.pending_moves().of_root(&name),
            is_removed: root.is_some_and(|root| root.is_removed),
            is_shared_publisher: root.is_some_and(|root| root.is_shared_publisher),
            name,
            publishers: self.names(publishers),
            known_after_apply,
            ..RootReview::default()
        }
    }

    /// The review of a root that has not been planned. `statuses` has those of its prerequisites.
    ///
    /// The root is skipped, which is the default status, after an interrupt or if a prerequisite
    /// has failed or was skipped. Otherwise it is postponed until the prerequisites without planned
    /// outputs have been applied.
    fn review_without_turn(
        &self,
        index: usize,
        statuses: &BTreeMap<usize, RootStatus>,
    ) -> RootReview {
        let mut review = self.new_review(index);
        if self.interrupt.level() > 0 {
            return review;
        }

        let has_failed = |root: &usize| {
            matches!(
                statuses.get(root),
                Some(RootStatus::Failed | RootStatus::Skipped)
            )
        };
        let prerequisites = self.prerequisites(index, self.run_order());
        review.waits_for = self.names(prerequisites.iter().copied().filter(has_failed));
        if review.waits_for.is_empty() {
            let has_no_outputs = |root: &usize| self.links.planned_outputs(*root).is_none();
            review.waits_for = self.names(prerequisites.into_iter().filter(has_no_outputs));
            review.status = RootStatus::Postponed;
        }
        review
    }
}

impl RootReview {
    fn set_plan(&mut self, checked: &CheckedPlan) {
        let plan = checked.inner();
        self.summary = plan.document.summary;
        self.changed_outputs = plan.published().len() + plan.outputs().len();
        self.output_effect = OutputEffect::of(plan);
        self.held_back = checked.held_back().len();

        let changes = plan.document.changes.iter();
        for change in changes.filter(|change| change.kind == Kind::Resource) {
            match change.action {
                Action::Create => self.created.push(change.address.clone()),
                Action::Delete | Action::Forget => self.dropped.push(change.address.clone()),
                _ => {}
            }
        }

        self.has_stage_file = plan
            .provenance()
            .is_some_and(|one| !one.stage_files.is_empty());
        self.status = if checked.is_refused() || !checked.blocked().is_empty() {
            RootStatus::Failed
        } else if checked.is_empty() && self.held_back == 0 && self.moves.is_empty() {
            RootStatus::Unchanged
        } else {
            RootStatus::Changes
        };
    }

    /// Sets the status of a root whose plan has failed. The root counts as postponed if every error
    /// is about an unknown value, and a publisher's apply may supply such values.
    fn set_error(&mut self, error: &Error) {
        let lacks_value = |error: &Diagnostic| error.code == codes::SPECIFICATION_PRESENCE;
        let mut errors = error.diagnostics.iter().filter(|one| one.is_error());
        if !self.known_after_apply.is_empty() && errors.all(lacks_value) {
            self.status = RootStatus::Postponed;
            self.waits_for = self.known_after_apply.keys().cloned().collect();
        } else {
            self.status = RootStatus::Failed;
        }
    }
}

/// Encodes a plan if it will be needed again. That takes much less memory than the plan does.
///
/// A plan that violates a policy is never kept. A plan for the same command's apply stays in
/// memory, so it keeps its secrets.
fn keep(
    workspace: &Workspace,
    plan: &CheckedPlan,
    keeping: PlanKeeping,
) -> Result<Option<EncodedPlan>, Error> {
    match keeping {
        _ if plan.is_refused() => Ok(None),
        PlanKeeping::Nothing => Ok(None),
        PlanKeeping::File => workspace.encode_plan(plan).map(Some),
        PlanKeeping::Apply => {
            let bytes = plan.inner().encode();
            Ok(Some(EncodedPlan {
                bytes: bytes.map_err(|error| Error::message("plan.file", error.to_string()))?,
                git_rule: None,
            }))
        }
    }
}

/// The outputs that a root will have after its apply. `None` if its plan cannot tell.
fn planned_outputs(workspace: &Workspace, plan: &Plan) -> Option<RootOutputs> {
    // A resource that is held back answers from its record, which a later round may change.
    if !plan.document.held_back.is_empty() {
        return None;
    }

    let mut outputs = RootOutputs::default();
    if workspace.settings().publishes {
        outputs.published = Some(plan.publication()?.values_after()?);
    }
    if workspace.root().project().is_some() {
        outputs.project = Some(plan.outputs_after()?.clone());
    }
    Some(outputs)
}

/// The names of the outputs that are not wholly known.
fn unknown_names(outputs: &RootOutputs) -> Vec<String> {
    let published = outputs.published.iter();
    let published = published.flat_map(|values| values.value.as_map().into_iter().flatten());
    let project = outputs.project.iter().flat_map(|project| &project.0);
    let mut names: Vec<String> = published
        .chain(project.map(|(name, output)| (name, &output.value)))
        .filter(|(_, value)| !value.is_wholly_known())
        .map(|(name, _)| name.to_string())
        .collect();
    names.sort();
    names.dedup();
    names
}
