//! Undoes the import of an object that pravo may have changed since: it is restored to what it was,
//! and then forgotten.

use std::collections::{HashMap, HashSet};

use pravo_model::plan::{Action, Reason, ResourceChange};
use pravo_model::purged::is_purged;
use pravo_model::specification::Kind;
use pravo_model::state::{StateError, StateView, TransactionId};
use pravo_model::{Address, Value};

use super::{NOW, Undo, with_managed_object};
use crate::apply::imports;
use crate::providers::subject::Subject;
use crate::records::ledger::Extent;
use crate::records::ledger::Ledger;
use crate::records::{LoadRecords, Object, Record, recorded_marks};
use crate::secrets::marks;

/// The last import at each address, by the record's current address.
pub(super) struct Imports(HashMap<Address, Import>);

struct Import {
    transaction: TransactionId,
    /// `None` if the transaction did nothing but import, so that its record has the object.
    object: Option<Object>,
}

impl Imports {
    /// Collects the imports of the transactions `after` the given one. Leaves out the imports by an
    /// apply of an earlier version, which did not keep the objects.
    pub(super) fn since(state: &dyn StateView, after: TransactionId) -> Result<Self, StateError> {
        let mut found = HashMap::new();
        for run in state
            .transactions()?
            .into_iter()
            .filter(|run| run.id > after.0)
        {
            let transaction = TransactionId(run.id);
            let imported = Ledger::read(state, transaction)?
                .unwrap_or_default()
                .imported;
            if imported.is_empty() {
                continue;
            }

            let only_imported = run.ended.is_some()
                && [run.added, run.changed, run.destroyed, run.failed] == [0; 4];
            let moved: HashMap<Address, Address> =
                state.moves(transaction, NOW)?.into_iter().collect();
            // The ledger is written first, so it may list imports that never happened.
            let written =
                state.load_written(TransactionId(run.id.saturating_sub(1)), transaction)?;
            let written: HashSet<Address> =
                written.into_iter().map(|entry| entry.address).collect();

            for then in imported {
                let object = imports::read(state, &then, transaction)?;
                let address = moved.get(&then).cloned().unwrap_or(then);
                if !written.contains(&address) {
                    continue;
                }
                if object.is_some() || only_imported {
                    found.insert(
                        address,
                        Import {
                            transaction,
                            object,
                        },
                    );
                } else {
                    found.remove(&address);
                }
            }
        }
        Ok(Self(found))
    }

    /// The record of an address as it was imported, if the history still has all of it.
    pub(super) fn take(
        &mut self,
        state: &dyn StateView,
        address: &Address,
    ) -> Result<Option<Record>, StateError> {
        let Some(Import {
            transaction,
            object,
        }) = self.0.remove(address)
        else {
            return Ok(None);
        };
        let record = with_managed_object(state.load_at(address, transaction)?);
        Ok(record
            .map(|record| Record {
                object: object.or(record.object),
                ..record
            })
            .filter(|record| !is_purged(&record.clone().into())))
    }
}

impl Undo {
    /// Arranges for an `imported` object to be forgotten, after restoring it if it is gone or its
    /// configuration has `changed` since the import. Returns `None` if the object cannot be
    /// restored.
    ///
    /// `current` is `None` if the object is gone, and `changed` is `None` if pravo has not changed
    /// it. An object that needs no restoring is forgotten at once. Any other gets a body, and is
    /// forgotten only after the last round, since its steps still need the record.
    pub(super) fn undo_import(
        &mut self,
        imported: &Record,
        current: Option<&Record>,
        changed: Option<&Extent>,
    ) -> Option<()> {
        let subject = Subject::of_record(&self.services.pool, imported).ok()?;
        let before = subject.restore_current(Some(imported));
        let (mut body, mut object) = self.earlier_body(imported, current).ok()?;

        if let Some(current) = current {
            let config = self.earlier_body(current, Some(current)).ok()?.0.config;
            if changed.is_none() || body.config == config {
                self.departures.forget.push((body.address, None));
                return Some(());
            }
            body.meta.ignore_changes = super::body::untouched(&subject, changed?, None);
            if let Some((configured, live)) = &subject.features().mirrored {
                let restored = with_overwritten(
                    body.config.attribute(configured),
                    config.attribute(configured),
                    before.attribute(live),
                );
                super::body::set(&mut body, &mut object, configured, &restored);
            }
        }

        self.forgets_last.push(ResourceChange {
            address: body.address.clone(),
            previous: None,
            kind: Kind::Resource,
            type_name: imported.type_name.clone(),
            provider: imported.binding.package.clone(),
            action: Action::Forget,
            reason: Reason::LeftSpecification,
            import: None,
            deposed: None,
            sensitive: marks::union([
                &subject.sensitive(&before),
                &body.sensitive,
                recorded_marks(current),
            ]),
            before,
            after: Value::Null,
            replace_paths: Vec::new(),
        });
        self.restore(subject, body, object);
        Some(())
    }
}

/// Adds to an `earlier` configuration the fields that only the `current` one sets, with the values
/// that they had in the `live` object. Leaving out such a field would reset it, although somebody
/// else may have set it, as an autoscaler does. Lists stay as they are.
fn with_overwritten(earlier: &Value, current: &Value, live: &Value) -> Value {
    match (earlier, current, live) {
        (Value::Null | Value::Map(_), Value::Map(fields), Value::Map(_)) => {
            let restored = fields.iter().map(|(name, field)| {
                (
                    name.clone(),
                    with_overwritten(earlier.attribute(name), field, live.attribute(name)),
                )
            });
            let mut all = earlier.as_map().cloned().unwrap_or_default();
            for (name, value) in restored.filter(|(_, value)| !value.is_null()) {
                all.insert(name, value);
            }
            if all.is_empty() {
                earlier.clone()
            } else {
                Value::Map(all)
            }
        }
        (Value::Null, _, Value::Bool(_) | Value::Number(_) | Value::String(_))
            if current != live =>
        {
            live.clone()
        }
        _ => earlier.clone(),
    }
}
