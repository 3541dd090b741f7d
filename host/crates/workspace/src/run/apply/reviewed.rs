//! What a run of several roots asks of one root about its reviewed plan.

use std::path::PathBuf;

use pravo_engine::{Plan, PublishAction, StoredOutputs};
use pravo_model::Value;
use pravo_model::specification::Output;
use pravo_specification::Root;

use crate::base::outdated_outputs::OutdatedOutputs;
use crate::root::published;
use crate::run::plan::{PlanUse, outdated_inputs, provenance};
use crate::{CheckedPlan, Error, PlanOptions, Workspace};

impl Workspace {
    /// Runs every check that the apply of a saved plan starts with, and changes nothing.
    pub(crate) async fn check_reviewed(
        &self,
        plan: &Plan,
        policies: &[PathBuf],
    ) -> Result<(), Error> {
        let checked = self.check_saved_plan(plan.clone(), policies)?;
        checked.require_no_violation()?;

        let front_end = self.loaded.front_end();
        let policies = checked.policies.for_engine();
        let engine = self.quiet_engine(&front_end).with_policies(&policies);
        let engine = engine.with_interrupt(self.loader.services.interrupt.clone());
        let view = self.view()?;
        let verdict = engine.check_ahead(checked.inner(), &*view, &self.lock_file_hash);
        let verdict = Box::pin(verdict).await;
        verdict.map_err(|failure| self.loaded.with_sources(failure))?;

        // After an attempt, the root is planned again with the current outputs.
        if plan.attempts(&*view)?.is_empty() {
            Box::pin(outdated_inputs::check_saved(self, &*view, plan)).await?;
        }
        Ok(())
    }

    /// The checks that remain for a plan whose moves between roots have begun. Those have changed
    /// the records that the plan was made from, so the root has to be planned again.
    pub(crate) fn check_reviewed_after_moves(&self, plan: &Plan) -> Result<(), Error> {
        let view = self.view()?;
        if let Some(provenance) = plan.provenance() {
            provenance.check_state(&*view, &provenance::place(self))?;
        }
        Ok(plan.check_commit(&*view)?)
    }

    /// Lets the outputs of other roots differ from those that `plan` was made with.
    pub(crate) fn await_outputs(&self, plan: &mut Plan) {
        let roots = self.settings().roots.keys();
        plan.await_outputs(roots.map(|name| Root::input_of_root(name)));
    }

    /// Whether `plan` is a reason to lock and write the state.
    ///
    /// A new commit is such a reason. It may be the revert of a change whose saved plan is still
    /// waiting, and only its record makes that plan stale.
    pub(crate) fn has_something_to_record(&self, plan: &Plan) -> Result<bool, Error> {
        let has_held_back = !plan.document.held_back.is_empty();
        if !plan.is_empty() || plan.writes_earlier_results() || has_held_back {
            return Ok(true);
        }

        // A root without changes gets no state, and has nothing that an older plan could damage.
        let view = self.view()?;
        if view.last_transaction()?.is_none() {
            return Ok(false);
        }
        // An apply of the whole root clears the marks, even if every output keeps its value.
        if plan.publication().is_some() && !OutdatedOutputs::read(&*view)?.is_empty() {
            return Ok(true);
        }
        let has_new_commit = match plan.commit() {
            Some(commit) if !plan.is_destroy() => !commit.is_last_applied(&*view)?,
            _ => false,
        };
        Ok(has_new_commit || plan.records_more_than_reads(&*view)?)
    }

    /// What `$roots` will get from this root once `plan` is applied. A saved plan lacks the new
    /// sensitive values, so those are unknown.
    pub(crate) fn reviewed_outputs(&self, plan: &Plan) -> Result<Output, Error> {
        let view = self.view()?;
        let (stored, changes) = if self.settings().publishes {
            (published::read(&*view)?, plan.published())
        } else {
            let stored = StoredOutputs::read(&*view)?;
            (stored.map(|outputs| outputs.to_struct()), plan.outputs())
        };

        let stored_values = stored.as_ref().and_then(|stored| stored.value.as_map());
        let mut values = stored_values.cloned().unwrap_or_default();
        for change in changes {
            let name = change.name.as_str();
            if change.action == PublishAction::Delete {
                values.remove(name);
            } else if change.sensitive.is_empty() {
                values.insert(name.into(), change.after.clone());
            } else {
                values.insert(name.into(), Value::Unknown);
            }
        }
        Ok(Output {
            value: Value::Map(values),
            sensitive: stored.map(|stored| stored.sensitive).unwrap_or_default(),
        })
    }

    /// Plans a root again in place of its `saved` plan.
    ///
    /// The saved plan would leave alone what colleagues have applied since, whereas a new plan of
    /// the same code reverts it. So their objects are excluded, unless that would also leave out a
    /// change that the saved plan has shown.
    pub(crate) async fn plan_in_place_of(
        &self,
        saved: &Plan,
        options: &PlanOptions,
    ) -> Result<CheckedPlan, Error> {
        let mut whole = Box::pin(self.plan_for(PlanUse::Apply, options)).await?;
        let mut options = options.clone();
        let of_others = saved.changed_by_others(&*self.view()?)?;
        let changed = whole.document().changes.iter();
        let changed = changed.map(|change| change.address.clone());
        options.excludes = changed.filter(|one| of_others.contains(one)).collect();

        if !options.excludes.is_empty() {
            let partial = Box::pin(self.plan_for(PlanUse::Apply, &options)).await?;
            let unreviewed = self.changes_beyond_saved(&whole, saved)?;
            let left_out = whole.inner().changes_beyond(partial.inner());
            if left_out.iter().all(|change| unreviewed.contains(change)) {
                whole = partial;
            }
        }
        whole.plan.stand_for(saved);
        Ok(whole)
    }

    /// Describes what `plan` does and `saved` has not shown. A saved plan has placeholders for some
    /// secrets, so the other plan needs them too.
    pub(crate) fn changes_beyond_saved(
        &self,
        plan: &CheckedPlan,
        saved: &Plan,
    ) -> Result<Vec<String>, Error> {
        let view = self.view()?;
        let masked = plan.inner().without_secrets(self.providers(), &*view);
        Ok(masked.map_err(Error::of)?.changes_beyond(saved))
    }
}
