//! Hides in the history of a record what was marked as sensitive only later. A value that somebody
//! has forgotten to mark was a secret all along.

use std::collections::{BTreeSet, HashMap};

use pravo_model::state::{HistoryEntry, Record, StateError, StateView, TransactionId};
use pravo_model::{Address, Path};

/// The paths that are marked in any version of each record since some transaction.
///
/// The newest version alone would not do: it loses a mark along with the value, and a deleted record
/// has no marks at all.
#[derive(Default)]
pub struct LaterMarks(HashMap<Address, BTreeSet<Path>>);

impl LaterMarks {
    /// Collects the marks of everything that was written after `transaction`.
    ///
    /// # Errors
    /// If the history cannot be read.
    pub fn after(state: &dyn StateView, transaction: TransactionId) -> Result<Self, StateError> {
        let history = state.history(transaction, TransactionId(u64::MAX))?;
        Ok(Self::of(&history))
    }

    pub(crate) fn of(history: &[HistoryEntry]) -> Self {
        let mut marks = Self::default();
        for entry in history {
            let objects = entry.record.iter().flat_map(Record::objects);
            for path in objects.flat_map(|object| &object.sensitive) {
                let paths = marks.0.entry(entry.address.clone()).or_default();
                paths.insert(path.clone());
            }
        }
        marks
    }

    /// Adds the later marks to an earlier version of the record whose history is at `address`.
    pub fn add_to_record(&self, address: &Address, mut record: Record) -> Record {
        let deposed = record.deposed.iter_mut().map(|deposed| &mut deposed.object);
        for object in record.object.iter_mut().chain(deposed) {
            self.add_to(address, &mut object.sensitive);
        }
        record
    }

    /// Adds the later marks of `address` to the marks of one of its earlier objects.
    pub(crate) fn add_to(&self, address: &Address, sensitive: &mut Vec<Path>) {
        if let Some(later) = self.0.get(address) {
            sensitive.extend(later.iter().cloned());
            sensitive.sort();
            sensitive.dedup();
        }
    }
}
