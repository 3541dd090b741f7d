//! The tables of the state file.
//!
//! A plan without changes reads only `HEADS`. Edges are stored in both directions: a record's head
//! lists its dependencies, and `DEPENDENTS` has the reverse edges. The history is indexed by
//! address and by transaction.

use std::collections::{BTreeSet, HashSet};

use redb::{ReadableTable, Table, TableDefinition, WriteTransaction};

use crate::junctions::{JunctionCache, is_junction};

/// Name → bytes: `magic`, `format`, `key`, `written by`. This is the only table that no future
/// format may change.
pub(crate) const META: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("meta");
/// Address → what a plan without changes needs.
pub(crate) const HEADS: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("heads");
/// Address → the rest of the record.
pub(crate) const RECORDS: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("records");
/// (Dependency, dependent); each may be a junction.
pub(crate) const DEPENDENTS: TableDefinition<'_, (&str, &str), ()> =
    TableDefinition::new("dependents");
/// Junction ID → its two halves.
pub(crate) const JUNCTIONS: TableDefinition<'_, [u8; 16], &[u8]> =
    TableDefinition::new("junctions");
/// ID → transaction.
pub(crate) const TRANSACTIONS: TableDefinition<'_, u64, &[u8]> =
    TableDefinition::new("transactions");
/// (Address, transaction) → the record after that transaction, or a removal marker.
pub(crate) const HISTORY: TableDefinition<'_, (&str, u64), &[u8]> = TableDefinition::new("history");
/// (Transaction, address): an index of `HISTORY` by transaction.
pub(crate) const WRITTEN: TableDefinition<'_, (u64, &str), ()> = TableDefinition::new("written");
/// (Address, transaction) → the address that the record had before it.
pub(crate) const MOVES: TableDefinition<'_, (&str, u64), &str> = TableDefinition::new("moves");
/// (Address, key of the deposed object or nothing) → open intent.
pub(crate) const INTENTS: TableDefinition<'_, (&str, &str), &[u8]> =
    TableDefinition::new("intents");
/// Address of a provider instance → its last configuration.
pub(crate) const INSTANCES: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("instances");
/// Transaction → who ran it, as JSON.
pub(crate) const ORIGINS: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("origins");
/// Name → a value about the state as a whole.
pub(crate) const ANNOTATIONS: TableDefinition<'_, &str, &[u8]> =
    TableDefinition::new("annotations");
/// Name → an object of a log. An encrypted file has this and `META`, and no other table.
pub(crate) const OBJECTS: TableDefinition<'_, &str, &[u8]> = TableDefinition::new("objects");

/// Turns a missing table into `None`, for a table that does not exist until it is first written.
pub(crate) fn optional<T>(
    table: Result<T, redb::TableError>,
) -> Result<Option<T>, redb::TableError> {
    match table {
        Err(redb::TableError::TableDoesNotExist(_)) => Ok(None),
        table => table.map(Some),
    }
}

/// Names of the entries of `META`.
pub(crate) mod meta {
    pub(crate) const MAGIC: &str = "magic";
    pub(crate) const MAGIC_VALUE: &[u8] = b"pravo.state";
    pub(crate) const FORMAT: &str = "format";
    pub(crate) const ENCRYPTED: &str = "encrypted";
    pub(crate) const HISTORY_START: &str = "history start";
    pub(crate) const KEY: &str = "key";
    pub(crate) const WRITTEN_BY: &str = "written by";
}

/// The tables that changes are written to, opened for one commit.
pub(crate) struct Tables<'t> {
    pub(crate) heads: Table<'t, &'static str, &'static [u8]>,
    pub(crate) records: Table<'t, &'static str, &'static [u8]>,
    pub(crate) dependents: Table<'t, (&'static str, &'static str), ()>,
    pub(crate) junctions: Table<'t, [u8; 16], &'static [u8]>,
    pub(crate) junction_cache: &'t JunctionCache,
    pub(crate) history: Table<'t, (&'static str, u64), &'static [u8]>,
    pub(crate) written: Table<'t, (u64, &'static str), ()>,
    pub(crate) moves: Table<'t, (&'static str, u64), &'static str>,
    pub(crate) intents: Table<'t, (&'static str, &'static str), &'static [u8]>,
    pub(crate) instances: Table<'t, &'static str, &'static [u8]>,
}

impl<'t> Tables<'t> {
    pub(crate) fn open(
        transaction: &'t WriteTransaction,
        junction_cache: &'t JunctionCache,
    ) -> Result<Self, redb::TableError> {
        Ok(Self {
            heads: transaction.open_table(HEADS)?,
            records: transaction.open_table(RECORDS)?,
            dependents: transaction.open_table(DEPENDENTS)?,
            junctions: transaction.open_table(JUNCTIONS)?,
            junction_cache,
            history: transaction.open_table(HISTORY)?,
            written: transaction.open_table(WRITTEN)?,
            moves: transaction.open_table(MOVES)?,
            intents: transaction.open_table(INTENTS)?,
            instances: transaction.open_table(INSTANCES)?,
        })
    }
}

/// Whether `DEPENDENTS` has an edge from `dependency`.
pub(crate) fn has_dependents(
    table: &impl ReadableTable<(&'static str, &'static str), ()>,
    dependency: &str,
) -> Result<bool, redb::StorageError> {
    let next = table.range((dependency, "")..)?.next().transpose()?;
    Ok(next.is_some_and(|(key, _)| key.value().0 == dependency))
}

/// The records and junctions to which `DEPENDENTS` has an edge from `dependency`.
fn direct_dependents(
    table: &impl ReadableTable<(&'static str, &'static str), ()>,
    dependency: &str,
) -> Result<Vec<String>, redb::StorageError> {
    let mut found = Vec::new();
    for entry in table.range((dependency, "")..)? {
        let (key, _) = entry?;
        let (row_dependency, dependent) = key.value();
        if row_dependency != dependency {
            break;
        }
        found.push(dependent.to_owned());
    }
    Ok(found)
}

/// The records that depend on any of these addresses, directly or through junctions.
pub(crate) fn dependents(
    table: &impl ReadableTable<(&'static str, &'static str), ()>,
    addresses: &[&str],
) -> Result<BTreeSet<String>, redb::StorageError> {
    let mut found = BTreeSet::new();
    let mut visited_junctions = HashSet::new();
    let mut to_visit: Vec<String> = addresses
        .iter()
        .map(|address| (*address).to_owned())
        .collect();
    while let Some(next) = to_visit.pop() {
        for dependent in direct_dependents(table, &next)? {
            if !is_junction(&dependent) {
                found.insert(dependent);
            } else if visited_junctions.insert(dependent.clone()) {
                to_visit.push(dependent);
            }
        }
    }
    Ok(found)
}
