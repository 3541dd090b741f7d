//! Finds the records that only changed as a side effect of other resources' changes. Undoing those
//! changes restores them too.

use std::collections::HashSet;

use pravo_model::Address;
use pravo_model::state::{StateError, StateView, TransactionId};

use super::{NOW, is_same_object};
use crate::apply::ledger::Ledger;
use crate::records::Load;

/// The current addresses of such records, for all transactions after one.
pub(super) fn since(
    state: &dyn StateView,
    after: TransactionId,
) -> Result<HashSet<Address>, StateError> {
    let mut transactions = Vec::new();
    for id in state
        .transactions()?
        .into_iter()
        .filter(|run| run.id > after.0)
        .map(|run| TransactionId(run.id))
    {
        let mut affected = Ledger::read(state, id)?.unwrap_or_default().affected;
        if !affected.is_empty() {
            let moved: Vec<Address> = state
                .moves(id, NOW)?
                .into_iter()
                .filter(|(from, _)| affected.remove(from))
                .map(|(_, to)| to)
                .collect();
            affected.extend(moved);
        }
        transactions.push((id, affected));
    }
    let mut found: HashSet<Address> = transactions
        .iter()
        .flat_map(|(_, affected)| affected)
        .cloned()
        .collect();
    for (id, affected) in transactions {
        if found.is_empty() {
            break;
        }
        let before = TransactionId(id.0.saturating_sub(1));
        for entry in state.load_history(before, id)? {
            if found.contains(&entry.address) && !affected.contains(&entry.address) {
                let old = state.load_at(&entry.address, before)?;
                if !old
                    .zip(entry.record)
                    .is_some_and(|(old, new)| is_same_object(old, new))
                {
                    found.remove(&entry.address);
                }
            }
        }
    }
    Ok(found)
}
