//! What the other program's state held at the last import. The next import compares both states
//! with it, to tell who has changed what.

use std::collections::{BTreeMap, HashMap, HashSet};

use pravo_model::Address;
use pravo_model::state::{Annotation, AnnotationKey, StateError, StateView, TransactionId};
use serde::{Deserialize, Serialize};

use super::ForeignRecord;
use super::object_key::{Digest, ObjectKey};
use crate::records::Record;

/// Holds hashes and addresses, but no attribute.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Baseline {
    /// The last transaction before that import.
    transaction: u64,
    /// By [`ForeignRecord::name`].
    pub entries: BTreeMap<String, Entry>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct Entry {
    /// The address of its record.
    pub address: Address,
    pub object: ObjectKey,
    contents: Digest,
}

impl Baseline {
    pub fn empty(state: &dyn StateView) -> Result<Self, StateError> {
        Ok(Self {
            transaction: state.last_transaction()?.map_or(0, |last| last.id),
            entries: BTreeMap::new(),
        })
    }

    /// The stored baseline with the addresses that its records have now. There is none if an
    /// earlier release did the import, or if the moves since have been pruned from the history.
    pub fn read(state: &dyn StateView) -> Result<Option<Self>, StateError> {
        let Some(Self {
            transaction,
            mut entries,
        }) = AnnotationKey::TerraformBaseline.read_json(state)?
        else {
            return Ok(None);
        };
        let import = transaction.saturating_add(1);
        if state
            .transactions()?
            .first()
            .is_none_or(|oldest| oldest.id > import)
        {
            return Ok(None);
        }
        let now = Self::empty(state)?;
        let moves: HashMap<_, _> = state
            .moves(TransactionId(import), TransactionId(now.transaction))?
            .into_iter()
            .collect();
        for entry in entries.values_mut() {
            if let Some(address) = moves.get(&entry.address) {
                entry.address = address.clone();
            }
        }
        Ok(Some(Self { entries, ..now }))
    }

    pub fn add(&mut self, foreign: &ForeignRecord, record: &Record, address: &Address) {
        let entry = Entry {
            address: address.clone(),
            object: ObjectKey::of(record),
            contents: contents(foreign),
        };
        self.entries.insert(foreign.name.clone(), entry);
    }

    /// The entry for a record, if the other program has not changed it since.
    pub fn unchanged(&self, foreign: &ForeignRecord) -> Option<&Entry> {
        self.entries
            .get(&foreign.name)
            .filter(|entry| entry.contents == contents(foreign))
    }

    pub fn addresses(&self) -> HashSet<&Address> {
        self.entries.values().map(|entry| &entry.address).collect()
    }

    pub fn annotation(&self) -> Annotation {
        AnnotationKey::TerraformBaseline.set_json(self)
    }
}

fn contents(foreign: &ForeignRecord) -> Digest {
    Digest::of(foreign.objects.iter().flat_map(|objects| {
        let status = if objects.tainted { "tainted" } else { "ready" };
        let current = objects
            .current
            .iter()
            .map(|object| object.attributes.as_slice());
        let deposed = objects.deposed.iter().map(|old| old.key.as_bytes());
        current.chain([status.as_bytes()]).chain(deposed)
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture =
            include_str!("../../../../../tests/fixtures/format-1.terraform-baseline").trim_end();
        let baseline: Baseline = serde_json::from_str(fixture).unwrap();
        let id = Digest::of([b"terraform_data".as_slice(), &[0], b"one"]);
        assert_eq!(baseline.entries["terraform_data.a"].object.identity(), &id);
        assert_eq!(serde_json::to_string(&baseline).unwrap(), fixture);
    }
}
