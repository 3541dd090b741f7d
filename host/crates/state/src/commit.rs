//! A commit: everything that becomes durable together. A file applies it to its tables; a log
//! stores it as an entry.

use pravo_model::state::{Annotation, Change, Origin, TransactionId, TransactionRecord};
use redb::WriteTransaction;

use crate::encode;
use crate::error::StorageFailure;
use crate::image::TableImage;
use crate::junctions::JunctionCache;
use crate::tables::{ANNOTATIONS, ORIGINS, TRANSACTIONS, Tables};

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Commit {
    /// Replaces all tables before the changes are applied. It is either a new state with its
    /// fingerprint key, or a state that moved here.
    pub(crate) image: Option<TableImage>,
    /// The ID of the transaction, or 0 outside of a transaction.
    pub(crate) transaction: u64,
    pub(crate) changes: Vec<Change>,
    pub(crate) annotations: Vec<Annotation>,
    /// Present in the first and last commits of a transaction.
    pub(crate) record: Option<(TransactionRecord, Origin)>,
}

impl Commit {
    /// Writes this commit to the tables. The caller commits the database's transaction.
    pub(crate) fn apply(
        self,
        tables: &WriteTransaction,
        junctions: &mut JunctionCache,
    ) -> Result<(), StorageFailure> {
        if let Some(image) = &self.image {
            image.restore(tables)?;
            *junctions = JunctionCache::default();
        }

        if !self.changes.is_empty() {
            Tables::open(tables, junctions)?
                .apply(self.changes, TransactionId(self.transaction))?;
        }

        for (name, value) in &self.annotations {
            let mut table = tables.open_table(ANNOTATIONS)?;
            match value {
                Some(value) => table.insert(name.as_str(), value.as_slice())?,
                None => table.remove(name.as_str())?,
            };
        }

        if let Some((record, origin)) = &self.record {
            tables.open_table(TRANSACTIONS)?.insert(
                self.transaction,
                encode::transaction_bytes(record).as_slice(),
            )?;
            tables
                .open_table(ORIGINS)?
                .insert(self.transaction, encode::origin_bytes(origin).as_slice())?;
        }
        Ok(())
    }
}
