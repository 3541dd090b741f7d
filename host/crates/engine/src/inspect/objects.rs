//! The objects of a state, as they are or as a plan would leave them.

use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_model::plan::{Action, ResourceChange};
use pravo_model::state::StateView;

use crate::engine::Engine;
use crate::front_end::known_objects::{KnownObject, KnownObjects, subject};
use crate::plan::Plan;
use crate::providers::pool::ProviderPool;
use crate::run::failure::Failure;

impl Engine<'_> {
    /// The objects that the state would have after `plan`, or has now if there is none.
    ///
    /// # Errors
    /// If the state cannot be read, or a record has a type that its provider lacks.
    pub fn objects(
        &self,
        state: &dyn StateView,
        plan: Option<&Plan>,
    ) -> Result<KnownObjects, Failure> {
        let pool = ProviderPool::new(Arc::clone(&self.providers));
        let unchanged = Plan::default();
        let plan = plan.unwrap_or(&unchanged);
        let mut records = plan.prior_records(state)?;
        let mut changes: Vec<_> = plan.document.changes.iter().collect();
        changes.retain(|change| change.deposed.is_none() && change.action != Action::NoOp);
        for change in &changes {
            records.remove(&change.address);
        }

        let recorded = records.iter().filter_map(|(address, record)| {
            Some((address, KnownObject::of_record(&pool, record).transpose()?))
        });
        let planned = changes
            .iter()
            .filter(|change| !change.after.is_null())
            .map(|change| (&change.address, of_change(&pool, change)));
        recorded
            .chain(planned)
            .map(|(address, object)| Ok((address.clone(), object.map_err(Failure::of)?)))
            .collect()
    }
}

/// The object that a planned change leads to.
fn of_change(pool: &ProviderPool, change: &ResourceChange) -> Result<KnownObject, Diagnostic> {
    let subject = subject(
        pool,
        &change.address,
        &change.provider,
        change.kind,
        &change.type_name,
    )?;
    Ok(KnownObject::new(
        &subject,
        change.after.clone(),
        &change.sensitive,
    ))
}
