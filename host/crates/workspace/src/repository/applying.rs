//! Applies the roots that were reviewed together.
//!
//! A saved plan is applied like that of a single root. But if the outputs that a root reads were only
//! planned, or its apply was cut short, it is planned again under its lock, and that plan has to stay
//! within the reviewed one. So an apply never uses a planned output.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, PoisonError};

use async_trait::async_trait;
use pravo_engine::Plan;
use pravo_model::plan::Summary;

use super::checking::{OutputStatus, RootCheck, is_stale};
use super::links::OutputSource;
use super::moves::MissedMove;
use super::schedule::{TurnOutcome, wait_for};
use super::{ApplyObserver, Repository, RepositoryPlan, RootReview, RootStatus};
use crate::root::roots::CHANGED;
use crate::run::apply::StateToLock;
use crate::run::plan::PlanUse;
use crate::{
    CheckedPlan, Error, FollowUp, LockedWorkspace, PendingApply, PlanParts, Reviewer, Workspace,
};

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
    /// Whether its code is gone, although it may have objects.
    pub is_deleted: bool,
    /// Whether it has an interrupted create, about which the user has to decide first.
    pub has_uncertain_create: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RootOutcome {
    Applied,
    Unchanged,
    Failed,
    /// Its changes were not part of the review, and were not approved afterwards.
    NotApproved,
    /// Its reviewed plan is no longer valid.
    Stale,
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

    fn without_move(review: &RootReview, missed: &MissedMove) -> Self {
        match missed {
            MissedMove::OtherRoot(other) if review.status != RootStatus::Failed => Self {
                waits_for: vec![other.clone()],
                ..Self::new(review, RootOutcome::Skipped)
            },
            _ => Self::new(review, RootOutcome::Failed),
        }
    }

    fn of_error(review: &RootReview, error: &Error) -> Self {
        if is_stale(error) {
            Self::new(review, RootOutcome::Stale)
        } else {
            Self::new(review, RootOutcome::Failed)
        }
    }

    fn new(review: &RootReview, outcome: RootOutcome) -> Self {
        Self {
            name: review.name.clone(),
            outcome,
            waits_for: Vec::new(),
            summary: Summary::default(),
            has_plan_errors: review.status == RootStatus::Failed,
            is_deleted: review.is_deleted,
            has_uncertain_create: false,
        }
    }
}

/// The apply of one root.
pub(super) struct RootApply<'a> {
    pub(super) repository: &'a Repository,
    pub(super) plan: &'a RepositoryPlan,
    pub(super) index: usize,
    pub(super) review: &'a RootReview,
    pub(super) observer: &'a dyn ApplyObserver,
    /// The reason for the follow-up plan that is about to be approved.
    follow_up: Mutex<Option<FollowUp>>,
}

impl Repository {
    /// Applies the roots. Calling this approves `plan`. Returns the results in the plan's order.
    ///
    /// # Errors
    /// If no thread can be started, or a destroy cannot lock all roots. The errors of a root go to `observer`.
    pub fn apply(
        &self,
        plan: &RepositoryPlan,
        observer: &dyn ApplyObserver,
    ) -> Result<Vec<RootResult>, Error> {
        if plan.is_destroy && plan.file.is_some() {
            self.lock_all(observer)?;
        }
        if plan.file.is_some() {
            self.assume_moves();
        }
        let mut checks = BTreeMap::new();
        if plan.file.is_some() || observer.has_asked() {
            checks = self.check_all(plan, observer)?;
        }
        if checks.values().any(Result::is_err) {
            return Ok(self.refuse(plan, &checks, observer));
        }

        let missed_moves = self.make_moves(plan, observer)?;
        self.begin_phase();
        let changed_roots = Mutex::new(BTreeSet::new());
        let changed = || changed_roots.lock().unwrap_or_else(PoisonError::into_inner);
        let results = self.run_in_order(self.run_order(), |index, _| {
            let Some(apply) = RootApply::new(self, plan, index, observer) else {
                return TurnOutcome::Stopped(None);
            };
            if let Some(missed) = missed_moves.get(&apply.review.name) {
                return TurnOutcome::Stopped(Some(RootResult::without_move(apply.review, missed)));
            }

            let mut check = match checks.get(&index) {
                Some(Ok(check)) => check.clone(),
                _ => RootCheck::default(),
            };
            if !apply.is_saved() {
                check.has_something_to_record = apply.review.has_something_to_record;
                if !apply.review.known_after_apply.is_empty()
                    || !self.links.publishers_of(index).is_disjoint(&changed())
                {
                    check.inputs = OutputStatus::Awaited;
                }
            }
            let Some(result) = apply.run(&check) else {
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

        self.locks().clear();
        let results = results.into_iter().map(Option::flatten).collect();
        Ok(self.with_skipped_roots(plan, results))
    }

    /// Reports the roots whose plans have failed their `checks`, and skips all others.
    fn refuse(
        &self,
        plan: &RepositoryPlan,
        checks: &BTreeMap<usize, Result<RootCheck, Error>>,
        observer: &dyn ApplyObserver,
    ) -> Vec<RootResult> {
        let refused = checks.iter().filter(|(_, check)| check.is_err());
        let refused = self.names(refused.map(|(index, _)| *index));
        let result = |review: &RootReview| {
            let index = self.index_of(&review.name);
            let Some(Err(error)) = index.and_then(|index| checks.get(&index)) else {
                return RootResult {
                    waits_for: refused.clone(),
                    ..RootResult::new(review, RootOutcome::Skipped)
                };
            };
            observer.applied(&review.name, Err(error));
            RootResult::of_error(review, error)
        };
        plan.roots.iter().map(result).collect()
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
                // The root has no code, or a saved plan has no plan with which to open it.
                let outcome = if review.is_deleted {
                    RootOutcome::Failed
                } else {
                    RootOutcome::NotApproved
                };
                ordered.push(RootResult::new(review, outcome));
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

impl<'a> RootApply<'a> {
    /// `None` if the plan does not have the root.
    pub(super) fn new(
        repository: &'a Repository,
        plan: &'a RepositoryPlan,
        index: usize,
        observer: &'a dyn ApplyObserver,
    ) -> Option<Self> {
        let name = &repository.roots.get(index)?.name;
        Some(Self {
            repository,
            plan,
            index,
            review: plan.roots.iter().find(|review| review.name == *name)?,
            observer,
            follow_up: Mutex::default(),
        })
    }

    pub(super) fn has_plan_to_apply(&self) -> bool {
        let review = self.review;
        review.plan.is_some()
            && review.held_back_for.is_empty()
            && review.status != RootStatus::Skipped
    }

    /// Applies the root if that is necessary. Returns `None` if it needs another turn, because of
    /// the outputs that it reads.
    fn run(&self, check: &RootCheck) -> Option<RootResult> {
        let review = self.review;
        let is_idle = !check.has_something_to_record && check.inputs == OutputStatus::AsReviewed;
        match review.status {
            _ if !review.held_back_for.is_empty() => return Some(RootResult::held_back(review)),
            _ if check.attempts.is_finished => return Some(self.result(RootOutcome::Unchanged)),
            RootStatus::Unchanged if is_idle => return Some(self.result(RootOutcome::Unchanged)),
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

        match wait_for(self.lock_and_apply(check)) {
            Ok(result) => Some(result),
            Err(_) if self.repository.links.take_early_read(self.index) => None,
            Err(error)
                if !self.plan.is_destroy
                    && error.diagnostics.iter().any(|one| one.code == CHANGED) =>
            {
                None
            }
            Err(error) => {
                self.observer.applied(&review.name, Err(&error));
                Some(RootResult::of_error(review, &error))
            }
        }
    }

    fn result(&self, outcome: RootOutcome) -> RootResult {
        RootResult::new(self.review, outcome)
    }

    /// Opens the root, and returns it with its reviewed plan.
    pub(super) async fn open(
        &self,
        inputs: OutputStatus,
    ) -> Result<(Workspace, Option<Plan>), Error> {
        let loader = self.repository.loader_of(self.index)?;
        let loader = self.observer.connect(&self.review.name, loader);
        let mut reviewed = self.plan.decode(self.review, &loader, PlanParts::All)?;
        let workspace = match &mut reviewed {
            Some(saved) if self.is_saved() => loader.open_for_plan(saved).await?,
            _ => loader.open_with(self.plan.is_destroy)?,
        };

        // The job that applies a saved plan may have less of the history than the job that made it.
        if let Some(commit) = reviewed.as_ref().and_then(Plan::commit) {
            workspace.commit.get_or_init(|| Some(commit.clone()));
        }
        if let (Some(reviewed), OutputStatus::Awaited) = (&mut reviewed, inputs) {
            workspace.await_outputs(reviewed);
        }
        Ok((workspace, reviewed))
    }

    /// An `Err` has not been shown to the observer yet, because the caller may give the root another
    /// turn instead.
    async fn lock_and_apply(&self, check: &RootCheck) -> Result<RootResult, Error> {
        let repository = self.repository;
        let (mut workspace, reviewed) = self.open(check.inputs).await?;

        // New outputs are no reason to lock a root that does not use them.
        if self.review.status == RootStatus::Unchanged && !check.has_something_to_record {
            let plan = workspace.plan_for(PlanUse::Apply, &self.plan.options);
            let plan = Box::pin(plan).await?;
            if !plan.is_refused()
                && !repository.has_something_to_record(&workspace, plan.inner())?
            {
                return Ok(self.result(RootOutcome::Unchanged));
            }
        }

        let early = repository.locks().remove(&self.index);
        let mut to_lock_again = None;
        if early.is_some() && !repository.links.publishers_of(self.index).is_empty() {
            to_lock_again = Some(StateToLock::open(&workspace.loader)?);
        }
        let held = early.map(|lock| lock.hand_to(&mut workspace)).transpose()?;
        let locked = workspace.lock_unless_held(held)?;
        let mut pending =
            match Box::pin(self.choose_plan(&workspace, locked, reviewed, check)).await? {
                Ok(pending) => pending,
                Err(outcome) => return Ok(self.result(outcome)),
            };

        pending.remembered_roots =
            repository.remembered_roots_update(&workspace.command_loader, &*workspace.view()?)?;

        let was_empty = pending.plan().is_empty() && self.review.moves.is_empty();
        let name = &self.review.name;
        let objects = repository.check_against_applied(name, &workspace, pending.plan().inner())?;
        let mut applied = Box::pin(pending.apply(self)).await?;
        if let Err(error) = repository.note_results(objects, &workspace) {
            applied.errors.extend(error.diagnostics);
        }
        if let Some(state) = to_lock_again
            && applied.is_complete()
            && let Err(error) = repository.lock_again(self.index, state, applied.transaction.id)
        {
            applied.errors.extend(error.diagnostics);
        }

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
            // A state that cannot be read is among the errors that have just been shown.
            has_uncertain_create: outcome == RootOutcome::Failed
                && workspace.has_uncertain_create().unwrap_or(false),
            ..self.result(outcome)
        })
    }

    /// Checks the `reviewed` plan under the lock, and returns the plan to apply, or else the outcome
    /// of a root that is not applied.
    async fn choose_plan<'w>(
        &self,
        workspace: &'w Workspace,
        locked: LockedWorkspace<'w>,
        reviewed: Option<Plan>,
        check: &RootCheck,
    ) -> Result<Result<PendingApply<'w>, RootOutcome>, Error> {
        let options = &self.plan.options;
        let mut beyond = Vec::new();
        if let Some(reviewed) = &reviewed {
            // The run that has held the lock may have destroyed the roots that this one reads.
            let has_waited = workspace.operator.has_waited() && !self.review.publishers.is_empty();
            // An unsaved plan is made again if it has changes, as a single root plans under its lock.
            let is_final = check.inputs == OutputStatus::AsReviewed
                && check.attempts.is_empty()
                && !has_waited
                && self.review.moves.is_empty()
                && (self.is_saved() || self.review.status == RootStatus::Unchanged);
            match self.check_again(workspace, reviewed, is_final).await {
                Ok(()) if is_final => {
                    let mut plan = reviewed.clone();
                    plan.stand_for(reviewed);
                    return locked.with_saved_plan(plan, &options.policies).map(Ok);
                }
                Ok(()) => {}
                // Somebody can still approve a new plan, unless a newer commit has been applied.
                Err(error) if is_stale(&error) && !self.is_saved() => {
                    beyond.push(error.reason().to_string())
                }
                Err(error) => return Err(error),
            }
            reviewed.check_commit(&*workspace.view()?)?;
        }

        let plan = match &reviewed {
            Some(saved) if self.is_saved() => {
                let plan = workspace.plan_in_place_of(saved, options).await?;
                beyond.extend(workspace.changes_beyond_saved(&plan, saved)?);
                plan
            }
            _ => {
                let plan = workspace.plan_for(PlanUse::Apply, options).await?;
                beyond.extend(plan.inner().changes_beyond(&reviewed.unwrap_or_default()));
                plan
            }
        };
        if plan.is_refused() {
            let name = &self.review.name;
            self.observer
                .show_unreviewed(name, &Unreviewed::Violation, &plan);
            return Ok(Err(RootOutcome::Failed));
        }

        let is_covered = beyond.is_empty() || plan.inner().is_empty();
        let reason = match self.review.status {
            RootStatus::Postponed => Unreviewed::Postponed,
            _ => Unreviewed::Beyond(beyond),
        };
        let pending = locked.with_plan(plan);
        if is_covered || self.is_approved(&reason, pending.plan()).await {
            Ok(Ok(pending))
        } else {
            Ok(Err(RootOutcome::NotApproved))
        }
    }

    /// Repeats the checks that came before the first change, now that the root is locked.
    /// `is_final` says that `reviewed` itself is going to be applied.
    async fn check_again(
        &self,
        workspace: &Workspace,
        reviewed: &Plan,
        is_final: bool,
    ) -> Result<(), Error> {
        let is_approved = self.is_saved() || self.observer.has_asked();
        // A destroy has held the locks of the readers since the first check.
        if is_approved && !self.plan.is_destroy {
            self.check_readers(reviewed)?;
        }
        match (is_final, self.is_saved()) {
            // Its apply starts with the same checks.
            (true, true) => Ok(()),
            (false, _) if !is_approved => Ok(()),
            _ if !self.review.moves.is_empty() => workspace.check_reviewed_after_moves(reviewed),
            _ => {
                let policies = &self.plan.options.policies;
                workspace.check_reviewed(reviewed, policies).await
            }
        }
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
