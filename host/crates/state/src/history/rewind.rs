//! Takes the tables back to the end of an earlier transaction.
//!
//! Only records have a history. Provider configurations and published values stay as they are now.
//! A project's outputs are dropped, so that they are evaluated from the records.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use pravo_model::state::{AnnotationKey, Change, Record, TransactionId};
use pravo_model::{Address, Dependencies};
use redb::{ReadableTable as _, WriteTransaction};

use super::{is_lost, start};
use crate::encode;
use crate::error::StorageFailure;
use crate::junctions::JunctionCache;
use crate::tables::{ANNOTATIONS, META, ORIGINS, TRANSACTIONS, Tables};

/// The versions and moves of one address, by transaction.
#[derive(Default)]
struct AddressHistory {
    versions: BTreeMap<u64, Option<Record>>,
    /// The address before each move.
    moves: BTreeMap<u64, Address>,
}

/// Rewrites the tables to what they were after the transaction `at`. Returns the addresses whose
/// records are in doubt, because a move has mixed two histories.
///
/// A history is filed under the record's present address, and a move adds it to whatever history
/// that address had. The first move after `at` tells which address the record had then. Fails if
/// `at` is before the start of the history, or a version that is needed is lost.
pub(crate) fn rewind(
    write: &WriteTransaction,
    at: u64,
) -> Result<BTreeSet<Address>, StorageFailure> {
    let start = start(&write.open_table(META)?)?;
    if at < start {
        return Err(StorageFailure::BeforeHistory(start));
    }
    let junctions = JunctionCache::default();
    let mut tables = Tables::open(write, &junctions)?;

    // Cut each history off at `at`, and file it under the address that the record had then.
    let mut earlier = BTreeMap::<Address, AddressHistory>::new();
    let mut mixed = BTreeSet::new();
    for (address, mut past) in read_histories(&tables)? {
        let is_mixed = past.drop_foreign_removal(at, tables.record(&address)?.is_some());
        let later_moves = past.moves.split_off(&(at + 1));
        let address_then = later_moves.into_values().next().unwrap_or(address);
        past.versions.retain(|transaction, _| *transaction <= at);
        if past.record().is_some_and(is_lost) {
            return Err(StorageFailure::LostVersion(address_then.to_string()));
        }

        let is_taken = earlier
            .get(&address_then)
            .is_some_and(|other| other.record().is_some());
        if past.record().is_some() && (is_mixed || is_taken) {
            mixed.insert(address_then.clone());
        }
        if !is_taken && !past.versions.is_empty() {
            earlier.insert(address_then, past);
        }
    }
    follow_moves(&mut earlier);

    // Empty the tables, and replay the shortened histories.
    let removals = tables
        .addresses()?
        .into_iter()
        .map(Change::Remove)
        .collect();
    tables.apply(removals, TransactionId(at))?;
    tables.history.retain(|_, _| false)?;
    tables.written.retain(|_, ()| false)?;
    tables.moves.retain(|_, _| false)?;
    for (address, past) in earlier {
        for (transaction, version) in past.versions {
            let address = address.clone();
            let change = match version {
                Some(record) => Change::Put(Box::new(Record { address, ..record })),
                None => Change::Remove(address),
            };
            tables.apply(vec![change], TransactionId(transaction))?;
        }
        for (transaction, before) in past.moves {
            tables
                .moves
                .insert((address.as_str(), transaction), before.as_str())?;
        }
    }

    // Drop the rest of what the later transactions wrote. The index lists nothing up to the start
    // of the history.
    tables
        .written
        .retain(|(transaction, _), ()| transaction > start)?;
    tables.retain_intents(|intent| intent.transaction.0 <= at)?;
    for table in [TRANSACTIONS, ORIGINS] {
        write
            .open_table(table)?
            .retain(|transaction, _| transaction <= at)?;
    }
    let outputs = AnnotationKey::ProjectOutputs.name();
    write.open_table(ANNOTATIONS)?.retain(|name, _| {
        name != outputs
            && AnnotationKey::in_history(name).is_none_or(|(_, transaction)| transaction.0 <= at)
    })?;
    Ok(mixed)
}

/// Reads the history of every address, under its present name.
fn read_histories(
    tables: &Tables<'_>,
) -> Result<BTreeMap<Address, AddressHistory>, StorageFailure> {
    let parse = |text: &str| {
        encode::decode_address(text).map_err(StorageFailure::broken("the history", text))
    };
    let mut all = BTreeMap::<Address, AddressHistory>::new();
    for row in tables.history.iter()? {
        all.entry(parse(row?.0.value().0)?).or_default();
    }
    for row in tables.moves.iter()? {
        let (key, before) = row?;
        let (address, transaction) = key.value();
        all.entry(parse(address)?)
            .or_default()
            .moves
            .insert(transaction, parse(before.value())?);
    }

    for (address, past) in &mut all {
        past.versions.extend(tables.history_of(address)?);
        // Whatever follows the current version belongs to a record that had the address before.
        if let Some(current) = tables.record(address)?
            && past.versions.contains_key(&current.transaction.0)
            && past
                .moves
                .last_key_value()
                .is_some_and(|(moved, _)| *moved > current.transaction.0)
        {
            past.versions.retain(|transaction, version| {
                *transaction <= current.transaction.0 || version.is_none()
            });
        }
    }
    Ok(all)
}

impl AddressHistory {
    /// The record after the last version, unless that version is a removal.
    fn record(&self) -> Option<&Record> {
        self.versions.last_key_value()?.1.as_ref()
    }

    /// Drops removals that belong to another record. A record exists when it moves, so a removal
    /// just before a move is of the record that used to have the new address. Returns whether the
    /// version at `at` may belong to that other record too.
    ///
    /// `exists_now` is whether the address has a current record. A removal stays if another version
    /// follows it before the move.
    fn drop_foreign_removal(&mut self, at: u64, exists_now: bool) -> bool {
        let mut is_mixed = false;
        for moved in self.moves.keys() {
            let Some((&removed, _)) = self
                .versions
                .range(..=*moved)
                .rfind(|(_, version)| version.is_none())
            else {
                continue;
            };
            let next = self
                .versions
                .range(removed.saturating_add(1)..)
                .next()
                .map(|(next, _)| *next);
            // The record itself was moved and then deleted.
            if removed == *moved && next.is_none() && !exists_now {
                continue;
            }
            is_mixed |= next.is_none_or(|next| next > at);
            if next.is_none_or(|next| next >= *moved) {
                self.versions.remove(&removed);
            }
        }
        is_mixed
    }
}

/// Updates the dependencies in the last version of each record. A version names its dependencies as
/// they were called when it was written, and they may have moved since.
fn follow_moves(all: &mut BTreeMap<Address, AddressHistory>) {
    let mut moves = HashMap::<Address, BTreeMap<u64, Address>>::new();
    for (address, past) in &*all {
        for (transaction, before) in &past.moves {
            moves
                .entry(before.clone())
                .or_default()
                .insert(*transaction, address.clone());
        }
    }
    if moves.is_empty() {
        return;
    }

    for past in all.values_mut() {
        if let Some((written, Some(record))) = past.versions.iter_mut().next_back() {
            let new_address = |old: &Address| {
                let (_, new) = moves.get(old)?.range(written.saturating_add(1)..).next()?;
                Some(new.clone())
            };
            let renamed: Dependencies = record
                .head
                .dependencies
                .iter()
                .map(|old| new_address(old).unwrap_or_else(|| old.clone()))
                .collect();
            record.head.dependencies = renamed;
        }
    }
}
