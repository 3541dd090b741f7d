//! Rolls back transactions by planning the changes that restore the records from before those
//! transactions.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use pravo_diag::{Diagnostic, Flag, codes, message};
use pravo_engine::{Consent, PlanOptions};
use pravo_model::purged::is_purged;
use pravo_model::specification::Kind;
use pravo_model::state::{StateCommand, StateView, TransactionId};
use pravo_model::{Address, Prefixes};

use super::{LockedWorkspace, PendingApply, PlanOrigin};
use crate::root::policies::Policies;
use crate::root::state::history::existing;
use crate::run::outputs::show_undone_outputs;
use crate::run::plan::provenance;
use crate::{CheckedPlan, Error, Workspace};

/// A rollback that can be planned. Call [`Undo::close`] when it is no longer needed.
pub struct Undo<'w> {
    workspace: &'w Workspace,
    pub(super) inner: pravo_engine::Undo,
    /// The oldest transaction that is undone.
    pub(super) first: TransactionId,
    pub(super) has_excludes: bool,
    consent: Consent,
    later: Option<Diagnostic>,
}

impl Workspace {
    /// Prepares to roll back a transaction and all later ones. Unless this is a dry run, lock the
    /// state first.
    pub async fn prepare_undo(
        &self,
        transaction: u64,
        excludes: &[Address],
    ) -> Result<Undo<'_>, Error> {
        self.loaded.verify_providers()?;
        let view = self.view()?;
        self.state_check().report(&*view)?;
        let inner = self
            .quiet_engine(&self.loaded.front_end())
            .prepare_undo(
                &*view,
                require_undoable(&*view, transaction, excludes)?,
                excludes,
            )
            .await?;
        Ok(Undo {
            workspace: self,
            inner,
            first: TransactionId(transaction),
            has_excludes: !excludes.is_empty(),
            consent: Consent::default(),
            later: later_transactions(&*view, transaction)?,
        })
    }
}

impl Undo<'_> {
    /// `--force-conflicts`.
    #[must_use]
    pub fn with_force_conflicts(self, force_conflicts: bool) -> Self {
        Self {
            consent: Consent {
                force_conflicts,
                ..self.consent
            },
            ..self
        }
    }

    /// Plans the rollback, and checks it against the policies in `$settings` and the given
    /// `policies`.
    pub async fn plan(&self, policies: &[PathBuf]) -> Result<CheckedPlan, Error> {
        let Self {
            workspace,
            inner,
            first,
            has_excludes,
            consent,
            later,
        } = self;
        let policies = workspace.protect_policies(policies);
        let options = PlanOptions {
            departures: inner.departures.clone(),
            lock: workspace.lock_file_hash.clone(),
            ..PlanOptions::default()
        };
        let mut plan = workspace
            .engine(inner)
            .plan(&*workspace.view()?, options)
            .with_consent(*consent)
            .run()
            .await
            .map_err(with_undo_advice)?;
        inner.review(&mut plan)?;
        if plan.is_empty() && plan.blocked.is_empty() && !has_excludes {
            show_undone_outputs(workspace, *first, &mut plan)?;
        }
        plan.document.warnings.extend(later.clone());

        // Each stage numbers its own transactions, so the question has to name the stage and the
        // state. What an undo restores does not depend on the variables.
        let mut provenance = provenance::of(workspace, &*workspace.view()?, &plan)?;
        provenance.changed_variables.clear();
        plan.set_provenance(provenance);
        Ok(CheckedPlan::new(
            plan,
            Policies::load(&workspace.loader, &workspace.loaded, &policies)?,
            None,
        ))
    }

    /// Combines the plan from [`Undo::plan`] with the lock.
    pub fn pending<'a>(
        &'a self,
        locked: LockedWorkspace<'a>,
        plan: CheckedPlan,
    ) -> PendingApply<'a> {
        PendingApply {
            remembered_roots: None,
            locked,
            plan,
            origin: PlanOrigin::Undo(self),
        }
    }

    /// Closes the ephemeral resources that were opened, and reports any problems.
    pub async fn close(self) {
        self.workspace
            .loader
            .services
            .reporter
            .warn(&self.inner.close().await, self.workspace.loaded.sources());
    }
}

/// A warning that names the later transactions and who ran them, if there are any.
fn later_transactions(view: &dyn StateView, first: u64) -> Result<Option<Diagnostic>, Error> {
    let mut by_user = BTreeMap::<String, Vec<String>>::new();
    for run in view
        .transactions()?
        .into_iter()
        .filter(|run| run.id > first && !crate::sync::is_sync(run))
    {
        let user = view
            .origin(TransactionId(run.id))?
            .map(|origin| origin.user)
            .filter(|user| !user.is_empty());
        by_user
            .entry(user.unwrap_or_else(|| "an unknown user".to_owned()))
            .or_default()
            .push(format!("{} ({})", run.id, run.command));
    }
    let lines: Vec<_> = by_user
        .iter()
        .map(|(user, runs)| format!("By {user}: {}", runs.join(", ")))
        .collect();
    let summary = format!("this also undoes the transactions after {first}");
    Ok((!lines.is_empty()).then(|| {
        Diagnostic::warning("undo.later", summary)
            .with_detail(lines.join("\n"))
            .with_help(message!("{} leaves an address as it is", Flag::Exclude))
    }))
}

/// Adds advice to the changes that a provider has rejected, because the provider's own advice is
/// meant for an apply.
fn with_undo_advice(mut failure: pravo_engine::Failure) -> pravo_engine::Failure {
    for error in failure
        .diagnostics
        .iter_mut()
        .filter(|error| error.code == codes::PLAN_REJECTED && error.help.is_empty())
    {
        error.help = message!(
            "undo has neither {} nor {}; if this change needs one, apply the earlier specification \
             instead, or leave it out with {}",
            Flag::Replace,
            Flag::Adopt,
            Flag::Exclude
        );
    }
    failure
}

/// Checks that a transaction exists, and that no secret has been purged from any of the records
/// that would be restored.
fn require_undoable(
    view: &dyn StateView,
    transaction: u64,
    excludes: &[Address],
) -> Result<TransactionId, Error> {
    let before = TransactionId(transaction.saturating_sub(1));
    let transaction = existing(view, transaction)?;
    let history = view.history(before, TransactionId(u64::MAX))?;

    // An undo leaves a record alone that has moved to another root.
    let transfers: BTreeSet<u64> = view
        .transactions()?
        .iter()
        .filter(|run| StateCommand::of(run) == Some(StateCommand::Move))
        .map(|run| run.id)
        .collect();
    let transferred: BTreeSet<&Address> = history
        .iter()
        .filter(|entry| entry.record.is_none() && transfers.contains(&entry.transaction.0))
        .map(|entry| &entry.address)
        .collect();

    let excluded = Prefixes::from_iter(excludes);
    let restored: BTreeSet<&Address> = history
        .iter()
        .map(|entry| &entry.address)
        .filter(|address| !excluded.cover(address) && !transferred.contains(address))
        .collect();
    for address in restored {
        if view
            .record_at(address, before)?
            .is_some_and(|record| record.head.kind == Kind::Resource && is_purged(&record))
        {
            let text = format!(
                "transaction {transaction} cannot be undone: a secret was purged from the earlier \
                 version of {address}"
            );
            return Err(Error::of(Diagnostic::error("undo.purged", text).with_help(
                message!(
                    "revert the specification and apply it instead, or undo the rest with {} \
                     '{address}'",
                    Flag::Exclude
                ),
            )));
        }
    }
    Ok(transaction)
}
