//! Applying: lock, plan, apply, publish.
//!
//! The lock is held from before the plan until the end, so the state cannot change while the plan
//! is being approved. Nothing is written until [`PendingApply::apply`], so a plan that is refused
//! or declined does not leave a new state file behind.

mod early_lock;
pub(super) mod publisher;
mod publishing;
mod reviewed;
mod rounds;
mod undo;
mod write_only;

use std::collections::HashSet;
use std::path::PathBuf;

use pravo_diag::{Diagnostic, codes};
use pravo_engine::{Applied, EvaluatedAhead, FrontEnd, Plan};
use pravo_model::state::{Annotation, AnnotationKey, StateLock, StateStore as _, StateWriter as _};
use pravo_terraform::memory::Memory;

pub(crate) use self::early_lock::{EarlyLock, StateToLock};
use self::publisher::Publisher;
use self::publishing::RunOutputs;
use self::rounds::FollowUpReview;
pub use self::rounds::{AutoApprove, FollowUp, Reviewer};
pub use self::undo::Undo;
use self::write_only::WriteOnlyPurge;
use super::plan::variables::SetVariables;
use super::plan::{PlanUse, outdated_inputs, provenance};
use crate::base::blocking::{STACK, blocking};
use crate::base::values::some_of;
use crate::loader::gitignore::{RulePlacement, refuse_state_in_git};
use crate::root::policies::Policies;
use crate::{CheckedPlan, Error, PlanOptions, Workspace, state_check};

/// The operation that the state is locked for. Its name appears in the lock and in the state's
/// history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    Apply,
    Destroy,
    Import,
    /// Rolls back this transaction and all later ones.
    Undo(u64),
}

impl Operation {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Apply => "apply",
            Self::Destroy => "destroy",
            Self::Import => "import",
            Self::Undo(_) => "undo",
        }
    }
}

/// A workspace whose state is locked. Dropping it releases the lock.
#[must_use = "the lock is released when this is dropped"]
pub struct LockedWorkspace<'w> {
    workspace: &'w Workspace,
    lock: Box<dyn StateLock>,
    operation: Operation,
}

/// A plan that can be applied, together with the lock on the state. Dropping it releases the lock
/// and changes nothing.
#[must_use = "nothing is changed until `apply` is called"]
pub struct PendingApply<'w> {
    locked: LockedWorkspace<'w>,
    plan: CheckedPlan,
    origin: PlanOrigin<'w>,
    /// What a run of several roots stores in the same transaction.
    pub(crate) remembered_roots: Option<Annotation>,
}

/// Where a plan came from, together with the front end that is evaluated when the plan is applied.
enum PlanOrigin<'w> {
    Planned(Box<dyn FrontEnd>),
    Saved(Box<dyn FrontEnd>),
    Undo(&'w Undo<'w>),
}

impl Workspace {
    /// Locks the state, which is the first step of an apply.
    ///
    /// With [`Loader::with_lock_timeout`](crate::Loader::with_lock_timeout), this blocks until the
    /// lock is free. Other Tokio tasks keep running.
    ///
    /// # Errors
    /// If the root is a pull request, if the state appears to be missing, or if another run holds
    /// the lock.
    pub fn lock(&self) -> Result<LockedWorkspace<'_>, Error> {
        self.lock_for(if self.is_destroy {
            Operation::Destroy
        } else {
            Operation::Apply
        })
    }

    /// Like [`Workspace::lock`], for a given operation.
    pub fn lock_for(&self, operation: Operation) -> Result<LockedWorkspace<'_>, Error> {
        self.loader.allow_apply()?;
        if !matches!(operation, Operation::Undo(_)) {
            self.warm_up(None);
        }
        self.store.expect_lock();
        match operation {
            Operation::Undo(_) => self.loaded.verify_providers()?,
            // Taking the lock writes to the store, so the state is checked first. The plan checks
            // it again under the lock.
            _ => drop(
                self.state_check()
                    .importing(operation == Operation::Import)
                    .check(&*self.view()?)?,
            ),
        }
        self.take_lock(operation)
    }

    /// Locks the state and checks a saved plan against it. The workspace must come from
    /// [`Loader::open_for_plan`](crate::Loader::open_for_plan).
    pub fn lock_for_saved_plan(
        &self,
        plan: Plan,
        policies: &[PathBuf],
    ) -> Result<PendingApply<'_>, Error> {
        self.warm_up(Some(&plan));
        self.take_lock(Operation::Apply)?
            .with_saved_plan(plan, policies)
    }

    /// The checks of a saved plan that come before those of the engine.
    fn check_saved_plan(&self, plan: Plan, policies: &[PathBuf]) -> Result<CheckedPlan, Error> {
        self.loaded.verify_providers()?;
        if let Some(provenance) = plan.provenance() {
            provenance.check_state(&*self.view()?, &provenance::place(self))?;
        }
        self.state_check().report(&*self.view()?)?;
        Ok(CheckedPlan::new(
            plan,
            Policies::load(&self.loader, &self.loaded, &self.protect_policies(policies))?,
            Some(&*self.view()?),
        ))
    }

    fn take_lock(&self, operation: Operation) -> Result<LockedWorkspace<'_>, Error> {
        self.loader.allow_apply()?;
        refuse_state_in_git(&self.loader, &self.settings().state)?;
        self.store.expect_lock();
        self.operator.restart_lock_timeout();

        // The state is read again under the lock, so one read serves for all that comes before.
        let reused = self.store.reuse_last_read();
        let lock = blocking(|| match operation {
            Operation::Undo(transaction) => self.store.lock(&format!("undo {transaction}")),
            _ => self.store.lock(operation.name()),
        })?;
        drop(reused);

        // The outputs of other roots were read before the lock. The run that has held it may have
        // replaced or destroyed those roots since.
        let may_be_outdated =
            self.operator.has_waited() || self.loader.pattern.publishers.is_some();
        if may_be_outdated && operation == Operation::Apply && !self.is_destroy {
            self.roots.require_current(&self.loader, self.settings())?;
        }
        Ok(LockedWorkspace {
            workspace: self,
            lock,
            operation,
        })
    }

    /// Starts evaluating on another thread while the plan is shown and approved, unless there will
    /// be nothing to do.
    ///
    /// The front end is what evaluates the specification for the engine. The result is usable
    /// either way: if nothing was started ahead, the evaluation runs during the apply.
    fn front_end_for_apply(&self, plan: &CheckedPlan) -> Box<dyn FrontEnd> {
        let front_end = self.loaded.front_end();
        // Terraform's code can read the clock, which must not happen before the approval.
        if plan.is_refused() || plan.is_empty() || self.root().has_terraform() {
            Box::new(front_end)
        } else {
            Box::new(EvaluatedAhead::new(front_end, &plan.plan, STACK))
        }
    }
}

impl<'w> LockedWorkspace<'w> {
    /// Computes the plan to apply.
    ///
    /// # Errors
    /// The same as [`Workspace::plan`].
    pub async fn plan(self, options: &PlanOptions) -> Result<PendingApply<'w>, Error> {
        let plan = self.workspace.plan_for(PlanUse::Apply, options).await?;
        Ok(self.with_plan(plan))
    }

    /// Takes a plan that was made under this lock.
    pub(crate) fn with_plan(self, plan: CheckedPlan) -> PendingApply<'w> {
        PendingApply {
            origin: PlanOrigin::Planned(self.workspace.front_end_for_apply(&plan)),
            locked: self,
            plan,
            remembered_roots: None,
        }
    }

    /// Takes a plan that was made before this lock, which the apply checks against the state.
    pub(crate) fn with_saved_plan(
        self,
        plan: Plan,
        policies: &[PathBuf],
    ) -> Result<PendingApply<'w>, Error> {
        let plan = self.workspace.check_saved_plan(plan, policies)?;
        Ok(PendingApply {
            origin: PlanOrigin::Saved(self.workspace.front_end_for_apply(&plan)),
            locked: self,
            plan,
            remembered_roots: None,
        })
    }
}

impl PendingApply<'_> {
    /// The plan that [`PendingApply::apply`] will carry out.
    pub fn plan(&self) -> &CheckedPlan {
        &self.plan
    }

    /// Applies the plan, publishes `$publish` and releases the lock. Calling this approves the
    /// plan; `reviewer` approves any follow-ups.
    ///
    /// An apply in which some changes fail still returns `Ok`, because the others are recorded.
    /// Pass the result to [`require_complete`].
    ///
    /// To stop early, raise the loader's [`Interrupt`](crate::Interrupt) and keep awaiting.
    /// Dropping the future is like killing pravo: calls in progress may still finish, but their
    /// results are not recorded.
    ///
    /// # Errors
    /// If the apply could not start, for example because the plan violates a policy.
    pub async fn apply(self, reviewer: &dyn Reviewer) -> Result<Applied, Error> {
        let Self {
            locked:
                LockedWorkspace {
                    workspace,
                    lock,
                    operation,
                },
            plan,
            origin,
            remembered_roots,
        } = self;
        plan.require_no_violation()?;

        // Another root's output may have changed or become outdated since the plan was saved.
        if let PlanOrigin::Saved(_) = origin {
            let view = workspace.view()?;
            Box::pin(outdated_inputs::check_saved(workspace, &*view, &plan.plan)).await?;
        }
        if !plan.plan.is_destroy() && !matches!(origin, PlanOrigin::Undo(_)) {
            workspace.loaded.providers.remote_state_reads.begin_apply();
        }

        let binding = workspace.state_check().claim_predecessor(&plan.plan)?;
        let review = FollowUpReview {
            workspace,
            reviewer,
            first: &plan,
            origin: &origin,
        };
        let outputs = Box::pin(RunOutputs::before(&review)).await?;
        *workspace.operator.rules() = RulePlacement::for_plan(&plan.plan);

        let memory = workspace.memory_annotation(Memory::before_apply)?;
        let stage =
            state_check::stage::annotation(workspace.stage_of_state(), &*workspace.view()?)?;
        let variables = variables_annotation(workspace, &plan.plan, operation)?;
        let writer = lock.write()?;
        let finished = plan
            .plan
            .finished_mark(&*workspace.view()?, writer.transaction())?;
        let releases = workspace.releases_annotation(writer.transaction(), &plan.plan);
        // The stage is stored before the first change, in case the run is killed, and again at the
        // end, in case there is no change.
        let opening = memory.into_iter().chain(releases).chain(stage.clone());
        let opening = opening.chain(outputs.opening_annotation(writer.transaction(), &plan.plan));
        let publisher = Publisher::new(writer, opening.collect(), outputs.watch());

        let front_end: &dyn FrontEnd = match &origin {
            PlanOrigin::Planned(front_end) | PlanOrigin::Saved(front_end) => &**front_end,
            PlanOrigin::Undo(undo) => &undo.inner,
        };
        let policies = plan.policies.for_engine();
        let engine = workspace.engine(front_end).with_policies(&policies);
        let run = engine.apply(
            &plan.plan,
            &workspace.store,
            publisher.clone(),
            operation.name(),
            &workspace.lock_file_hash,
        );
        // This future is large, and an unoptimised build would copy it into every caller's stack
        // frame.
        let applied = Box::pin(run.run_in_rounds(&review)).await;

        // Store what follows from the changes in the same transaction. A failure here is kept for
        // later, so that the transaction is still concluded.
        let published = publishing::run(
            &review,
            &publisher,
            operation,
            applied.as_ref().is_ok_and(Applied::is_complete),
        )
        .await;
        let activity = workspace.activity_annotation(publisher.transaction(), &plan.plan);
        let settled = outputs.after(
            &review,
            &publisher,
            operation,
            applied.as_ref().ok(),
            published.is_ok(),
        );
        let (earlier_outputs, settled) = match Box::pin(settled).await {
            Ok(annotation) => (annotation, Ok(())),
            Err(error) => (None, Err(error)),
        };
        // Under the lock, reading the state takes no request.
        let is_accepted =
            publisher.commits() > 0 && applied.as_ref().is_ok_and(Applied::is_complete);
        if is_accepted {
            workspace.state_check().accept();
        }
        workspace.keep_project_outputs();
        let mut purge = match &applied {
            Ok(applied) if operation == Operation::Apply => {
                WriteOnlyPurge::after(workspace, &plan.plan, applied.is_complete())
            }
            _ => Ok(WriteOnlyPurge::default()),
        };
        let is_finished = is_accepted && published.is_ok();
        let finished = if is_finished { finished } else { None };
        let last = [
            binding,
            activity,
            stage,
            variables,
            finished,
            earlier_outputs,
            remembered_roots,
        ]
        .into_iter()
        .flatten()
        .chain(
            purge
                .as_mut()
                .ok()
                .and_then(WriteOnlyPurge::take_annotation),
        )
        .collect();
        let concluded = publisher.conclude(last).await.and(published).and(settled);
        if is_accepted && concluded.is_ok() {
            workspace.state_check().note_end(publisher.transaction().0);
        }
        // Releases the lock.
        drop(publisher);
        if concluded.is_ok()
            && let Err(error) = purge.and_then(|purge| purge.run(workspace))
        {
            write_only::warn(workspace, &error);
        }

        let errors = applied
            .as_ref()
            .map_or_else(|failure| &failure.diagnostics, |applied| &applied.errors);
        workspace.loader.warn(&workspace.refusals(errors));
        super::request_lists::advise(workspace, &plan.plan);
        if let Some(journal) = workspace.loaded.providers.journal() {
            journal.clear();
        }

        let mut applied = applied.map_err(|failure| workspace.loaded.with_sources(failure))?;
        if let Err(error) = concluded {
            if applied.errors.is_empty() {
                applied.sources = error.sources;
            }
            applied.errors.extend(error.diagnostics);
        }
        super::plan::advice::offer_init(&mut applied.errors, &workspace.loader);
        super::plan::advice::explain_denials(&mut applied.errors, workspace.root());

        let has_state_errors = deduplicate_state_errors(&mut applied.errors);
        if !has_state_errors && !is_accepted {
            workspace.state_check().accept();
        }
        Ok(applied)
    }
}

/// The annotation with the variables that the next plan compares its own with. After an undo or a
/// destroy, the objects no longer follow from any variables.
///
/// `None` leaves the stored variables as they are, which is what an import and a partial destroy
/// do.
fn variables_annotation(
    workspace: &Workspace,
    plan: &Plan,
    operation: Operation,
) -> Result<Option<Annotation>, Error> {
    if operation == Operation::Import || (plan.is_destroy() && plan.is_partial()) {
        return Ok(None);
    }
    let root = workspace.root();
    let view = workspace.view()?;
    match plan.provenance() {
        Some(provenance) if operation == Operation::Apply && !plan.is_destroy() => {
            SetVariables::of(root, &provenance.tags).annotation(root, plan, &*view)
        }
        _ => Ok(AnnotationKey::AppliedVariables.update(&*view, None)?),
    }
}

/// Keeps each error of the state only once, because a failure of the state affects every step in
/// the same way. Returns whether there is any such error.
fn deduplicate_state_errors(errors: &mut Vec<Diagnostic>) -> bool {
    let mut summaries = HashSet::new();
    errors.retain(|error| {
        !error.code.starts_with(codes::STATE_PREFIX) || summaries.insert(error.summary.clone())
    });
    !summaries.is_empty()
}

/// Turns an apply that did not do everything into an error.
///
/// # Errors
/// If a change failed, or was skipped because it was held back, a dependency failed or the apply
/// was interrupted.
pub fn require_complete(applied: Applied) -> Result<Applied, Error> {
    /// The maximum number of addresses that the error lists.
    const NAMED: usize = 20;

    if applied.is_complete() {
        return Ok(applied);
    }
    let mut errors = applied.errors;
    if !applied.skipped.is_empty() {
        let summary = format!("the apply skipped {}", some_of(applied.skipped, NAMED));
        let help = if applied.interrupted {
            "It was interrupted. Apply again to finish it."
        } else {
            "The plan's warnings and any other errors say why."
        };
        errors.push(Diagnostic::error("apply.incomplete", summary).with_help(help));
    }
    Err(Error::new(errors, applied.sources))
}
