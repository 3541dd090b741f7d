//! Keeps an undo from uploading today's files with the attributes, such as a hash, of earlier ones.
//!
//! The history has no copies of local files. The ledger only tells whether they have changed.

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::state::{StateError, StateView, TransactionId};

use super::{Undo, moves};
use crate::providers::subject::Subject;
use crate::records::ledger::{Ledger, input_files};
use crate::records::{LoadRecords, Record};

impl Undo {
    /// Returns an error if the `earlier` record, from the time `then`, cannot be restored from the
    /// present files.
    pub(super) fn check_input_files(
        &self,
        state: &dyn StateView,
        then: TransactionId,
        earlier: &Record,
    ) -> Result<Option<Diagnostic>, StateError> {
        let pool = &self.services.pool;
        let present = Subject::of_record(pool, earlier).ok().and_then(|subject| {
            let object = subject.restore_current(Some(earlier));
            input_files(&state.key(), pool.providers(), earlier, &object)
        });
        let Some(present) = present else {
            return Ok(None);
        };

        let (why, help) = match last_written_from(state, then, &earlier.address)? {
            Some(files) if files == present => return Ok(None),
            Some(_) => (
                "its input files have changed since then, so it stays as it is",
                "restore those files and undo again, or check out the earlier code with its files \
                 and apply that",
            ),
            None => (
                "the history does not say whether its input files have changed, so it stays as it is",
                "check out the earlier code with its files, and apply that",
            ),
        };
        let summary = format!("{} cannot be undone: {why}", earlier.address);
        Ok(Some(
            Diagnostic::error("undo.irreversible", summary)
                .with_path(earlier.address.to_string())
                .with_help(help),
        ))
    }
}

/// Returns the ledger's note about the files that the last create or update of `address` up to
/// `then` has read. Returns `None` if that run has noted none, because it was killed or an earlier
/// release made it.
fn last_written_from(
    state: &dyn StateView,
    mut then: TransactionId,
    address: &Address,
) -> Result<Option<String>, StateError> {
    while let Some(record) = state.load_at(address, then)? {
        let id = record.transaction.min(then);
        let mut ledger = Ledger::read(state, id)?.unwrap_or_default();
        let moved = moves::since(state, id, &ledger)?;
        let named = moved
            .iter()
            .find(|(_, present)| *present == address)
            .map_or(address, |(earlier, _)| earlier);
        let has_step = ledger.created.contains(named)
            || ledger
                .changed
                .is_some_and(|changed| changed.contains_key(named));
        if has_step {
            return Ok(ledger.input_files.remove(named));
        }
        let Some(before) = id.0.checked_sub(1) else {
            break;
        };
        then = TransactionId(before);
    }
    Ok(None)
}
