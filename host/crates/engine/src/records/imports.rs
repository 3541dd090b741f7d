//! Keeps the objects that an apply imports, so that an undo can restore them. This is only for types that identify their objects: they
//! import a configuration, whereas other types import a state whose configuration is unknown.

use std::collections::HashSet;

use pravo_model::imported::ImportedObjects;
use pravo_model::state::{Annotation, Object, Record, StateError, StateView, TransactionId};

use crate::plan::Content;
use crate::providers::pool::Pool;
use crate::providers::subject::Subject;

/// Whether an undo restores this record's object to what it was when it was imported.
pub(crate) fn is_restorable(pool: &Pool, record: &Record) -> bool {
    Subject::of_record(pool, record).is_ok_and(|subject| subject.features().identifies_objects)
}

/// Empty for a transaction of `pravo import`, whose records are as they were imported, and for those of earlier versions.
pub(crate) fn read(state: &dyn StateView, transaction: TransactionId) -> Result<ImportedObjects, StateError> {
    let stored = state.annotation(&ImportedObjects::annotation_name(transaction))?;
    Ok(stored.and_then(|bytes| ImportedObjects::decode(&bytes)).unwrap_or_default())
}

/// The annotation that adds a plan's imports to those of its transaction. `puts` are the records that the plan writes first.
pub(crate) fn annotation(
    content: &Content,
    puts: &[Record],
    pool: &Pool,
    state: &dyn StateView,
    transaction: TransactionId,
) -> Result<Option<Annotation>, StateError> {
    let imported: HashSet<_> = content.imports.iter().map(|(address, _)| address).collect();
    let records = puts.iter().filter(|record| !content.adopts_only && imported.contains(&record.address) && is_restorable(pool, record));
    let added: Vec<_> =
        records.filter_map(|record| Some((record.address.clone(), Object { private: Vec::new(), ..record.object.clone()? }))).collect();
    if added.is_empty() {
        return Ok(None);
    }
    let mut all = read(state, transaction)?;
    all.0.extend(added);
    Ok(all.encode().map(|bytes| (ImportedObjects::annotation_name(transaction), Some(bytes))))
}
