//! Rewrites the history in the tables: drops old transactions, purges a secret, and rebuilds the
//! history after a log has lost entries.
//!
//! An incomplete history has a *start*, which is the transaction after which it is available. For
//! each address, the version that was current at the start is kept. Such tables use format 3, which
//! older releases reject, because they would conclude from a missing version that the object did
//! not exist.

mod attributes;
mod purge;
mod rewind;
mod salvage;
mod secret;

use std::collections::BTreeSet;

use pravo_model::state::{AnnotationKey, TransactionId};
use redb::{ReadableTable, WriteTransaction};

pub(crate) use self::attributes::{AddressTimeline, purge_attributes};
pub use self::attributes::{RecordHistory, SecretAttributes, take_attribute};
pub(crate) use self::purge::{Purged, purge};
pub(crate) use self::rewind::rewind;
pub(crate) use self::salvage::{is_lost, salvage};
pub use self::secret::Secret;
use crate::codec::DecodeError;
use crate::encode;
use crate::error::StorageFailure;
use crate::junctions::JunctionCache;
use crate::tables::{ANNOTATIONS, META, ORIGINS, TRANSACTIONS, Tables, meta};
use crate::upgrade::{Header, PRUNED_FORMAT, write_header};

/// Returns the transaction after which the history is available, or 0 if it is complete.
pub(crate) fn start(
    table: &impl ReadableTable<&'static str, &'static [u8]>,
) -> Result<u64, StorageFailure> {
    let Some(bytes) = table.get(meta::HISTORY_START)? else {
        return Ok(0);
    };
    let bytes = bytes
        .value()
        .try_into()
        .map_err(|_| DecodeError("it is not a number"));
    bytes
        .map(u64::from_le_bytes)
        .map_err(StorageFailure::broken("the start", "the history"))
}

fn set_start(tables: &WriteTransaction, start: u64) -> Result<(), StorageFailure> {
    let key = Header::read(&tables.open_table(META)?, PRUNED_FORMAT)?.key;
    write_header(
        tables,
        &Header {
            format: PRUNED_FORMAT,
            key,
        },
    )?;
    tables
        .open_table(META)?
        .insert(meta::HISTORY_START, start.to_le_bytes().as_slice())?;
    Ok(())
}

/// Drops the transactions up to and including `until`, and the versions of records that they
/// replaced. Returns the new start.
///
/// Their annotations are dropped with them.
pub(crate) fn drop_until(write: &WriteTransaction, until: u64) -> Result<u64, StorageFailure> {
    let start = start(&write.open_table(META)?)?.max(until);
    set_start(write, start)?;
    let junctions = JunctionCache::default();
    let mut tables = Tables::open(write, &junctions)?;

    // Find the version of each address that was current at the start. The rows are read backwards,
    // so that is the first one of the address that is not after the start.
    let mut needed = BTreeSet::new();
    let mut last_address = String::new();
    for row in tables.history.iter()?.rev() {
        let (key, entry) = row?;
        let (address, transaction) = key.value();
        if transaction <= start && address != last_address {
            address.clone_into(&mut last_address);
            if !encode::is_removal(entry.value()) {
                needed.insert((address.to_owned(), transaction));
            }
        }
    }

    tables.history.retain(|(address, transaction), _| {
        transaction > start || needed.contains(&(address.to_owned(), transaction))
    })?;
    tables
        .written
        .retain(|(transaction, _), ()| transaction > start)?;
    tables
        .moves
        .retain(|(_, transaction), _| transaction > start)?;

    // The origin of an open intent is needed to find out whether its run is still alive.
    let open: BTreeSet<TransactionId> = tables
        .open_intents()?
        .into_iter()
        .map(|(_, intent)| intent.transaction)
        .collect();
    write.open_table(ORIGINS)?.retain(|transaction, _| {
        transaction > until || open.contains(&TransactionId(transaction))
    })?;
    write
        .open_table(TRANSACTIONS)?
        .retain(|transaction, _| transaction > until)?;

    write.open_table(ANNOTATIONS)?.retain(|name, _| {
        AnnotationKey::in_history(name).is_none_or(|(_, transaction)| transaction.0 > until)
    })?;
    Ok(start)
}
