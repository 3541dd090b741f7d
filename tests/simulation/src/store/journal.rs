//! The past of the model store, which only an undo reads.

use std::collections::BTreeMap;

use pravo_model::Address;
use pravo_model::state::{HistoryEntry, Record, TransactionId};

/// Everything is kept under the present address of its record.
#[derive(Clone, Default)]
pub struct Journal {
    /// The last version that each transaction wrote.
    versions: BTreeMap<Address, BTreeMap<TransactionId, Option<Record>>>,
    /// Where a record was before each transaction that moved it.
    origins: BTreeMap<Address, BTreeMap<TransactionId, Address>>,
}

impl Journal {
    pub fn write(&mut self, address: Address, transaction: TransactionId, record: Option<Record>) {
        self.versions
            .entry(address)
            .or_default()
            .insert(transaction, record);
    }

    pub fn rename(&mut self, from: &Address, to: &Address, transaction: TransactionId) {
        let mut versions = self.versions.remove(from).unwrap_or_default();
        for record in versions.values_mut().flatten() {
            record.address = to.clone();
        }
        self.versions
            .entry(to.clone())
            .or_default()
            .extend(versions);
        let mut origins = self.origins.remove(from).unwrap_or_default();
        origins.entry(transaction).or_insert_with(|| from.clone());
        self.origins.entry(to.clone()).or_default().extend(origins);
    }

    pub fn history(&self, after: TransactionId, until: TransactionId) -> Vec<HistoryEntry> {
        let mut entries = Vec::new();
        for (address, versions) in &self.versions {
            for (&transaction, record) in versions.range(..=until).filter(|(id, _)| **id > after) {
                entries.push(HistoryEntry {
                    transaction,
                    address: address.clone(),
                    record: record.clone(),
                });
            }
        }
        entries.sort_by_key(|entry| entry.transaction);
        entries
    }

    pub fn moves(&self, after: TransactionId, until: TransactionId) -> Vec<(Address, Address)> {
        self.origins
            .iter()
            .filter_map(|(now, origins)| {
                let (_, before) = origins.range(..=until).find(|(id, _)| **id > after)?;
                (before != now).then(|| (before.clone(), now.clone()))
            })
            .collect()
    }

    pub fn record_at(&self, address: &Address, transaction: TransactionId) -> Option<Record> {
        let (_, record) = self
            .versions
            .get(address)?
            .range(..=transaction)
            .next_back()?;
        record.clone()
    }
}
