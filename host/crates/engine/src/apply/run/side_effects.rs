//! Records the side effects of the steps, once all of them have ended.

use pravo_diag::Diagnostic;
use pravo_model::state::Change;

use super::Applier;
use crate::apply::ledger;
use crate::records::ledger::Ledger;
use crate::run::failure::state_diagnostic;

impl Applier<'_> {
    pub(super) async fn record_side_effects(&mut self) -> Result<(), Diagnostic> {
        if self.context.turns.is_ending() {
            return Ok(());
        }
        self.overlay.reopen();
        let records = tokio::select! {
            biased;
            records = self.side_effects.collect(&self.context, &self.instances, &mut self.overlay) => records?,
            () = self.request.engine.interrupt.reached(1) => return Ok(()),
        };
        self.overlay.reopen();
        if records.is_empty() {
            return Ok(());
        }
        let writer = &self.context.writer;
        let affected = records
            .iter()
            .map(|record| record.address.clone())
            .filter(|address| self.side_effects.is_dependency(address));
        let ledger = self.request.store.view().and_then(|view| {
            Ledger::amend(&*view, writer.transaction(), |ledger| {
                ledger.affected.extend(affected)
            })
        });
        let ledger = ledger.map_err(|error| state_diagnostic(&error))?;
        // The records must not change without the ledger, so they share its commit.
        let puts = records.into_iter().map(|record| Change::Put(record.into()));
        ledger::commit(&**writer, puts.collect(), vec![ledger])
            .await
            .map_err(|error| state_diagnostic(&error))
    }
}
