//! Converts a stored object to the current schema.

use pravo_model::json::{self, plain};
use pravo_model::schema::timeouts;
use pravo_model::{Type, Value};

use crate::diagnostics::{Diagnostic, DiagnosticExt, Result};
use crate::resource::Resource;

/// Upgrades a stored object to the current schema. Removed attributes are dropped, and missing ones
/// are null.
pub(super) fn upgrade<R: Resource>(kind: &Type, version: u64, stored: &[u8]) -> Result<Value> {
    let broken =
        |detail: String| Diagnostic::error("Unable to Read Previously Saved State", detail);
    let not_json = |problem: String| broken(format!("The record is not valid JSON: {problem}."));
    let text = str::from_utf8(stored).map_err(|error| not_json(error.to_string()))?;
    let exact = plain::parse(text).map_err(|error| not_json(error.problem))?;
    let mut stored = plain::to_tree(&exact);
    if !stored.is_object() {
        return Err(broken("The record is not a JSON object.".to_owned()).into());
    }

    if version != R::VERSION {
        let limits = stored.get(timeouts::BLOCK).cloned();
        stored = R::upgrade(version, stored)?;

        // The provider's code does not know the block, so it cannot be expected to keep it.
        if R::USER_TIMEOUTS
            && let Some(limits) = limits
            && let Some(attributes) = stored.as_object_mut()
        {
            attributes.entry(timeouts::BLOCK).or_insert(limits);
        }
    }

    drop_removed(&mut stored, kind);
    json::decode(&stored, kind).map_err(|error| {
        broken(format!("The record does not fit {}: {error}.", R::NAME))
            .at(error.path.clone())
            .into()
    })
}

/// Drops the attributes that the type no longer has, at every depth.
fn drop_removed(stored: &mut serde_json::Value, kind: &Type) {
    use serde_json::Value::{Array, Object};
    match (stored, kind) {
        (Object(attributes), Type::Object(kinds)) => {
            attributes.retain(|name, value| {
                let Some(kind) = kinds.get(name.as_str()) else {
                    return false;
                };
                drop_removed(value, kind);
                true
            });
        }
        (Object(entries), Type::Map(kind)) => entries
            .values_mut()
            .for_each(|entry| drop_removed(entry, kind)),
        (Array(elements), Type::List(kind) | Type::Set(kind)) => elements
            .iter_mut()
            .for_each(|element| drop_removed(element, kind)),
        _ => {}
    }
}
