//! The transactions that have written to the state since a plan was made.

use std::collections::HashSet;

use pravo_model::Address;
use pravo_model::state::{StateError, StateView, TransactionId};

use crate::plan::Content;
use crate::records::Record;
use crate::records::ledger::Ledger;

pub(super) struct LaterRuns {
    /// The last transaction that the plan has seen all of.
    planned: TransactionId,
    /// The addresses whose objects they have changed. `None` if one of them does not say.
    changed: Option<HashSet<Address>>,
    /// The commands that write records without being applies, such as `state mv`.
    without_ledger: HashSet<TransactionId>,
}

impl LaterRuns {
    /// `None` if there are none.
    pub(super) fn read(
        content: &Content,
        state: &dyn StateView,
    ) -> Result<Option<Self>, StateError> {
        let basis = &content.basis;
        let planned = basis.transaction.map(|transaction| transaction.0);
        let planned = planned.or(content.saved().map(|saved| saved.transaction()));
        // A further round is planned under the lock.
        let Some(mut planned) = planned.filter(|_| !content.follows) else {
            return Ok(None);
        };
        if !basis.was_open
            && state
                .last_transaction()?
                .is_none_or(|last| last.id <= planned)
        {
            return Ok(None);
        }
        let mut runs = state.transactions()?;
        // A transaction that has ended since was still writing when the plan was made.
        if basis.was_open
            && runs
                .iter()
                .any(|run| run.id == planned && run.ended.is_some())
        {
            planned = planned.saturating_sub(1);
        }
        runs.retain(|run| run.id > planned);
        let mut later = Self {
            planned: TransactionId(planned),
            changed: Some(HashSet::new()),
            without_ledger: HashSet::new(),
        };
        for run in &runs {
            let id = TransactionId(run.id);
            match Ledger::read(state, id)?.and_then(Ledger::into_changed_objects) {
                Some(addresses) => {
                    if let Some(changed) = &mut later.changed {
                        changed.extend(addresses);
                    }
                }
                None if run.ended.is_some()
                    && [run.added, run.changed, run.destroyed, run.imported] == [0; 4] =>
                {
                    later.without_ledger.insert(id);
                }
                None => later.changed = None,
            }
        }
        Ok((!runs.is_empty()).then_some(later))
    }

    pub(super) fn have_written(&self, record: &Record) -> bool {
        record.transaction > self.planned
    }

    /// Whether they have written a record, but have left its object alone.
    pub(super) fn have_only_refreshed(&self, record: &Record) -> bool {
        self.have_written(record)
            && !self.without_ledger.contains(&record.transaction)
            && self
                .changed
                .as_ref()
                .is_some_and(|changed| !changed.contains(&record.address))
    }
}
