//! Applies the roots that were reviewed together.
//!
//! Once its publishers are done, a root is locked and planned again with their real outputs. That
//! plan is applied without a question only if it stays within the reviewed one. So an apply never
//! uses a planned value, and an attempt that was cut short can simply be repeated.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Mutex, PoisonError};

use async_trait::async_trait;
use pravo_diag::Diagnostic;
use pravo_engine::Plan;
use pravo_model::plan::Summary;
use pravo_model::specification::Input;
use pravo_specification::Root;
use pravo_specification::load::has_package_file_name;
use pravo_terraform::tree::is_source_name;

use super::links::OutputSource;
use super::schedule::{TurnOutcome, wait_for};
use super::{ApplyObserver, Repository, RepositoryPlan, RootReview, RootStatus};
use crate::run::plan::provenance;
use crate::{CheckedPlan, Error, FollowUp, Operation, PlanParts, Reviewer, Workspace};

/// Why a plan during the apply is not covered by the review.
#[derive(Clone, Debug)]
pub enum Unreviewed {
    /// The review had no plan for the root.
    Postponed,
    /// What the plan does that was not shown, or what has changed since the review. Never empty.
    Beyond(Vec<String>),
    /// With the real values, the plan violates a policy.
    Violation,
    FollowUp(FollowUp),
}

/// What has happened to one root.
pub struct RootResult {
    pub name: String,
    pub outcome: RootOutcome,
    /// The roots because of which this root was skipped or held back. Empty after an interrupt.
    pub waits_for: Vec<String>,
    /// What has been done, even if the root has failed.
    pub summary: Summary,
    /// Whether its plan for the review has failed, so that repeating the command cannot help.
    pub has_plan_errors: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RootOutcome {
    Applied,
    Unchanged,
    Failed,
    /// Its changes were not part of the review, and were not approved afterwards.
    NotApproved,
    /// Its changes could break a root that cannot be planned.
    HeldBack,
    Skipped,
}

impl RootOutcome {
    pub fn is_complete(self) -> bool {
        matches!(self, Self::Applied | Self::Unchanged)
    }
}

impl RootResult {
    fn held_back(review: &RootReview) -> Self {
        Self {
            waits_for: review.held_back_for.clone(),
            ..Self::new(review, RootOutcome::HeldBack)
        }
    }

    fn new(review: &RootReview, outcome: RootOutcome) -> Self {
        Self {
            name: review.name.clone(),
            outcome,
            waits_for: Vec::new(),
            summary: Summary::default(),
            has_plan_errors: review.status == RootStatus::Failed,
        }
    }
}

/// The apply of one root.
struct RootApply<'a> {
    repository: &'a Repository,
    plan: &'a RepositoryPlan,
    index: usize,
    review: &'a RootReview,
    observer: &'a dyn ApplyObserver,
    /// The reason for the follow-up plan that is about to be approved.
    follow_up: Mutex<Option<FollowUp>>,
}

impl Repository {
    /// Applies the roots. Calling this approves `plan`. Returns the results in the plan's order.
    ///
    /// # Errors
    /// If no thread can be started. The errors of a root go to `observer`.
    pub fn apply(
        &self,
        plan: &RepositoryPlan,
        observer: &dyn ApplyObserver,
    ) -> Result<Vec<RootResult>, Error> {
        self.begin_phase();
        let reviews: BTreeMap<&str, &RootReview> = plan
            .roots
            .iter()
            .map(|review| (review.name.as_str(), review))
            .collect();
        let changed_roots = Mutex::new(BTreeSet::new());
        let changed = || changed_roots.lock().unwrap_or_else(PoisonError::into_inner);

        let results = self.run_in_order(self.run_order(), |index, root| {
            let Some(review) = reviews.get(root.name.as_str()) else {
                return TurnOutcome::Stopped(None);
            };
            let apply = RootApply {
                repository: self,
                plan,
                index,
                review,
                observer,
                follow_up: Mutex::default(),
            };
            let has_new_inputs = !self.links.publishers_of(index).is_disjoint(&changed());
            let Some(result) = apply.run(has_new_inputs) else {
                return TurnOutcome::Again;
            };
            if !result.outcome.is_complete() {
                return TurnOutcome::Stopped(Some(result));
            }

            if result.outcome == RootOutcome::Applied {
                changed().insert(index);
            }
            self.links.share_outputs(index, OutputSource::Stored);
            TurnOutcome::Passed(Some(result))
        })?;

        let results = results.into_iter().map(Option::flatten).collect();
        Ok(self.with_skipped_roots(plan, results))
    }

    /// Puts the `results` of the roots that have had a turn into the plan's order, and adds a
    /// result for each root that has had no turn.
    fn with_skipped_roots(
        &self,
        plan: &RepositoryPlan,
        mut results: Vec<Option<RootResult>>,
    ) -> Vec<RootResult> {
        let is_complete = |result: &Option<RootResult>| {
            result.as_ref().is_some_and(|one| one.outcome.is_complete())
        };
        let complete: Vec<bool> = results.iter().map(is_complete).collect();

        let mut ordered = Vec::new();
        for review in &plan.roots {
            let Some(index) = self.index_of(&review.name) else {
                // A saved plan has no plan for the root, and so cannot even open it.
                ordered.push(RootResult::new(review, RootOutcome::NotApproved));
                continue;
            };

            let mut skipped = RootResult::new(review, RootOutcome::Skipped);
            if self.interrupt.level() == 0 {
                let mut prerequisites = self.prerequisites(index, self.run_order());
                prerequisites.retain(|root| complete.get(*root) != Some(&true));
                skipped.waits_for = self.names(prerequisites);
            }

            let result = results.get_mut(index).and_then(Option::take);
            ordered.push(result.unwrap_or_else(|| match review.status {
                RootStatus::Failed => RootResult::new(review, RootOutcome::Failed),
                _ if !review.held_back_for.is_empty() => RootResult::held_back(review),
                _ => skipped,
            }));
        }
        ordered
    }

    pub(super) fn index_of(&self, name: &str) -> Option<usize> {
        let found = self
            .roots
            .binary_search_by(|root| root.name.as_str().cmp(name));
        found.ok()
    }
}

impl RootApply<'_> {
    /// Applies the root if that is necessary. Returns `None` if it has to wait for another
    /// publisher. `has_new_inputs` says whether this command has changed one of its publishers.
    fn run(&self, has_new_inputs: bool) -> Option<RootResult> {
        let review = self.review;
        match review.status {
            _ if !review.held_back_for.is_empty() => return Some(RootResult::held_back(review)),
            RootStatus::Unchanged if !has_new_inputs && !review.records_something => {
                self.record_commit();
                return Some(self.result(RootOutcome::Unchanged));
            }
            RootStatus::Failed if review.plan.is_none() => {
                return Some(self.result(RootOutcome::Failed));
            }
            RootStatus::Skipped => {
                return Some(RootResult {
                    waits_for: review.waits_for.clone(),
                    ..self.result(RootOutcome::Skipped)
                });
            }
            _ => {}
        }

        match wait_for(self.plan_and_apply()) {
            Ok(result) => Some(result),
            Err(_) if self.repository.links.take_early_read(self.index) => None,
            Err(error) => {
                self.observer.applied(&review.name, Err(&error));
                Some(self.result(RootOutcome::Failed))
            }
        }
    }

    fn result(&self, outcome: RootOutcome) -> RootResult {
        RootResult::new(self.review, outcome)
    }

    /// Records the commit of a root that is otherwise left alone. A failure is only a warning,
    /// because a colleague who holds the lock of that root must not stop the roots that change.
    fn record_commit(&self) {
        let Some(commit) = &self.review.unrecorded_commit else {
            return;
        };
        let name = &self.review.name;
        let loader = match self.repository.loader_of(self.index) {
            Ok(loader) => self.observer.connect(name, loader),
            Err(error) => return self.observer.applied(name, Err(&error)),
        };
        if let Err(error) = wait_for(async { loader.open()?.record_commit(commit).await }) {
            loader.warn(&[commit_warning(name, &error)]);
        }
    }

    /// Locks the root, plans it again with the real outputs of the roots that it reads, and applies
    /// that plan if the review covers it or the user approves it. The lock is held from the new
    /// plan until the end. An `Err` has not been shown to the observer yet, because the caller may
    /// give the root another turn instead.
    async fn plan_and_apply(&self) -> Result<RootResult, Error> {
        let name = &self.review.name;
        let loader = self.repository.loader_of(self.index)?;
        let loader = self.observer.connect(name, loader);
        let mut reviewed = self.plan.decode(self.review, &loader, PlanParts::All)?;
        let workspace = match &mut reviewed {
            Some(saved) if self.is_saved() => loader.open_for_plan(saved).await?,
            _ => loader.open_with(self.plan.is_destroy)?,
        };

        // The job that applies a saved plan may have less of the history than the job that made it.
        if let Some(commit) = reviewed.as_ref().and_then(Plan::commit) {
            workspace.commit.get_or_init(|| Some(commit.clone()));
        }

        let pending = workspace.lock()?.plan(&self.plan.options).await?;
        let plan = pending.plan();
        if plan.is_refused() {
            self.observer
                .show_unreviewed(name, &Unreviewed::Violation, plan);
            return Ok(self.result(RootOutcome::Failed));
        }
        if let Some(reason) = self.compare(&workspace, plan, reviewed.as_ref())?
            && !self.is_approved(&reason, plan).await
        {
            return Ok(self.result(RootOutcome::NotApproved));
        }

        let was_empty = plan.is_empty();
        let applied = pending.apply(self).await?;
        let counts = &applied.transaction;
        let summary = Summary {
            add: counts.added,
            change: counts.changed,
            destroy: counts.destroyed,
            import: counts.imported,
        };
        let outcome = if !applied.is_complete() {
            RootOutcome::Failed
        } else if was_empty && summary == Summary::default() {
            RootOutcome::Unchanged
        } else {
            RootOutcome::Applied
        };
        if outcome != RootOutcome::Unchanged {
            self.observer.applied(name, Ok(&applied));
        }
        Ok(RootResult {
            summary,
            ..self.result(outcome)
        })
    }

    fn is_saved(&self) -> bool {
        self.plan.file.is_some()
    }

    /// Asks about a plan that the review does not cover. A saved plan never goes beyond its review.
    async fn is_approved(&self, reason: &Unreviewed, plan: &CheckedPlan) -> bool {
        let name = &self.review.name;
        if self.is_saved() {
            self.observer.show_unreviewed(name, reason, plan);
            return false;
        }
        self.observer.approve(name, reason, plan).await
    }

    /// Says how the `current` plan of a root goes beyond the `reviewed` one, if it does.
    ///
    /// `None` means that the plan may be applied without a question. If the review had no plan or
    /// an empty one, any change goes beyond it. Otherwise, changed code and another run on the
    /// state count too, even if the planned changes look the same.
    fn compare(
        &self,
        workspace: &Workspace,
        current: &CheckedPlan,
        reviewed: Option<&Plan>,
    ) -> Result<Option<Unreviewed>, Error> {
        let current = current.inner();
        let Some(reviewed) = reviewed.filter(|reviewed| !reviewed.is_empty()) else {
            return Ok(match self.review.status {
                _ if current.is_empty() => None,
                RootStatus::Postponed => Some(Unreviewed::Postponed),
                _ => Some(Unreviewed::Beyond(current.changes_beyond(&Plan::default()))),
            });
        };

        // Other code can hide behind an unknown value, or lack the changes that were approved.
        let mut beyond = changed_code(workspace, current, reviewed);
        let view = workspace.view()?;
        if let Some(provenance) = reviewed.provenance() {
            provenance.check_state(&*view, &provenance::place(workspace))?;
        }
        reviewed.check_commit(&*view)?;
        let operation = if self.plan.is_destroy {
            Operation::Destroy
        } else {
            Operation::Apply
        };
        if !current.is_empty()
            && let Some(other) = current.other_run_since(reviewed, operation.name(), &*view)?
        {
            beyond.push(format!("another run has changed the state [txn {other}]"));
        }

        // A saved plan has placeholders for some secrets, so the current plan needs them too.
        beyond.extend(if self.is_saved() {
            let masked = current.without_secrets(workspace.providers(), &*view);
            masked.map_err(Error::of)?.changes_beyond(reviewed)
        } else {
            current.changes_beyond(reviewed)
        });
        Ok((!beyond.is_empty()).then_some(Unreviewed::Beyond(beyond)))
    }
}

#[async_trait]
impl Reviewer for RootApply<'_> {
    /// A plan that may be approved is shown together with its question, because other roots must
    /// not come between the two.
    fn show(&self, reason: FollowUp, plan: &CheckedPlan) {
        *self
            .follow_up
            .lock()
            .unwrap_or_else(PoisonError::into_inner) = Some(reason);
        if plan.is_refused() {
            let reason = Unreviewed::FollowUp(reason);
            self.observer
                .show_unreviewed(&self.review.name, &reason, plan);
        }
    }

    async fn approve(&self, plan: &CheckedPlan) -> bool {
        let shown = *self
            .follow_up
            .lock()
            .unwrap_or_else(PoisonError::into_inner);
        match shown {
            Some(reason) => self.is_approved(&Unreviewed::FollowUp(reason), plan).await,
            None => false,
        }
    }
}

fn commit_warning(root: &str, error: &Error) -> Diagnostic {
    let reason = error.diagnostics.first().map(|first| first.summary.clone());
    Diagnostic::warning(
        "apply.commit",
        format!("the commit could not be recorded in {root}, so its older saved plans stay valid"),
    )
    .with_detail(reason.unwrap_or_default())
    .with_help("apply again, or discard the saved plans of earlier commits")
}

/// Describes the files and variables that differ between two plans of a root.
fn changed_code(workspace: &Workspace, current: &Plan, reviewed: &Plan) -> Vec<String> {
    let roots = workspace.settings().roots.keys();
    let outputs: BTreeSet<String> = roots.map(|name| Root::input_of_root(name)).collect();
    let is_compared =
        |input: &&Input| !outputs.contains(&input.name) && !reviewed.is_credential_input(input);
    let [before, now] = [reviewed, current].map(|plan| {
        let inputs = plan.inputs().iter().filter(is_compared);
        inputs
            .map(|input| (input.name.as_str(), input.hash.as_str()))
            .collect::<BTreeMap<_, _>>()
    });

    let has_changed = |name: &&str| match (before.get(name), now.get(name)) {
        (Some(before), Some(now)) => before != now,
        // Whether the code reads a template or another file can depend on an unknown value.
        _ => is_code(name),
    };
    let names: BTreeSet<&str> = before.keys().chain(now.keys()).copied().collect();
    let describe = |name: &str| match name.strip_prefix("tag:") {
        Some(tag) => format!("the variable {tag} has another value"),
        None => format!("{} has changed", name.replace('\n', "/")),
    };
    let mut changes: Vec<String> = names
        .into_iter()
        .filter(has_changed)
        .map(describe)
        .collect();

    if !current.has_same_lock_file(reviewed) {
        changes.push("the lock file has changed".to_owned());
    }
    changes
}

/// Whether an input of a plan is a source file or a variable.
fn is_code(input: &str) -> bool {
    let path = Path::new(input);
    let file_name = path.file_name().unwrap_or_default().to_string_lossy();
    input.starts_with("tag:")
        || input.starts_with("var.")
        || has_package_file_name(path)
        || is_source_name(&file_name)
}
