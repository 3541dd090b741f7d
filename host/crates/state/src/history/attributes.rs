//! Purges whole attributes from the history of single records. Unlike the purge of a
//! [`Secret`], this finds every value that an attribute has had, and leaves other records alone.

use std::collections::{BTreeMap, BTreeSet};

use pravo_model::imported::ImportedObject;
use pravo_model::purged::PURGED;
use pravo_model::state::{Object, Record};
use pravo_model::{Address, Path, PathStep, json};
use pravo_secrets::FRAGMENT;
use redb::{ReadableTable, WriteTransaction};
use serde_json::Value as Json;

use super::Secret;
use super::purge::{is_in_object, redact, redact_kept_objects, redact_versions};
use crate::error::StorageFailure;
use crate::junctions::JunctionCache;
use crate::tables::Tables;

/// The attributes to purge from the history of each record.
pub type SecretAttributes = BTreeMap<Address, BTreeSet<Path>>;

/// Everything that a state has kept of one record.
#[derive(Default)]
pub struct RecordHistory {
    /// Its versions, oldest first.
    pub versions: Vec<Record>,
    /// The objects that applies have kept for an undo, in addition to those in the versions.
    pub kept_objects: Vec<Object>,
    /// The addresses that it has moved away from.
    pub former_addresses: Vec<Address>,
}

/// The addresses of a record over time.
pub(crate) struct AddressTimeline<'a> {
    present: &'a Address,
    /// Each transaction that has moved the record, with the address before it. Oldest first.
    moves: Vec<(u64, String)>,
}

impl<'a> AddressTimeline<'a> {
    pub(crate) fn read(
        table: Option<&impl ReadableTable<(&'static str, u64), &'static str>>,
        present: &'a Address,
    ) -> Result<Self, StorageFailure> {
        let mut moves = Vec::new();
        if let Some(table) = table {
            for row in table.range((present.as_str(), 0)..=(present.as_str(), u64::MAX))? {
                let (key, before) = row?;
                moves.push((key.value().1, before.value().to_owned()));
            }
        }
        Ok(Self { present, moves })
    }

    /// Whether `kept` is an object of this record. Unlike the versions of a record, such an object
    /// stays under the address that the record had at the time.
    pub(crate) fn owns(&self, kept: &ImportedObject) -> bool {
        let next_move = self.moves.iter().find(|(at, _)| *at > kept.transaction.0);
        let then = next_move.map_or(self.present.as_str(), |(_, before)| before.as_str());
        kept.address.as_str() == then
    }

    pub(crate) fn former_addresses(&self) -> Vec<Address> {
        let texts = self.moves.iter().map(|(_, before)| before);
        texts.filter_map(|text| text.parse().ok()).collect()
    }
}

/// Removes the attributes from the history, and returns the records that had a value in any.
pub(crate) fn purge_attributes(
    write: &WriteTransaction,
    attributes: &SecretAttributes,
) -> Result<BTreeSet<Address>, StorageFailure> {
    let junctions = JunctionCache::default();
    let mut tables = Tables::open(write, &junctions)?;
    let mut redacted = BTreeSet::new();

    let mut purges = Vec::new();
    for (address, paths) in attributes {
        let purge = RecordPurge {
            timeline: AddressTimeline::read(Some(&tables.moves), address)?,
            paths,
            current: tables.record(address)?,
        };
        if redact_versions(&mut tables, address, |object| purge.redact(object))? {
            redacted.insert(address.clone());
        }
        purges.push(purge);
    }

    redact_kept_objects(write, |kept| {
        let Some(purge) = purges.iter().find(|purge| purge.timeline.owns(kept)) else {
            return false;
        };
        let is_redacted = purge.redact(&mut kept.object);
        if is_redacted {
            redacted.insert(purge.timeline.present.clone());
        }
        is_redacted
    })?;
    Ok(redacted)
}

/// What to purge from the history of one record.
struct RecordPurge<'a> {
    timeline: AddressTimeline<'a>,
    paths: &'a BTreeSet<Path>,
    current: Option<Record>,
}

impl RecordPurge<'_> {
    /// Redacts an earlier object, and returns whether it had anything to redact.
    fn redact(&self, object: &mut Object) -> bool {
        let (Ok(mut attributes), Ok(mark)) = (
            json::parse(&object.attributes),
            json::parse(PURGED.as_bytes()),
        ) else {
            return false;
        };
        let removed: Vec<Json> = self
            .paths
            .iter()
            .filter_map(|path| take_attribute(&mut attributes, path.steps(), &mark))
            .collect();
        if removed.is_empty() {
            return false;
        }
        object.attributes = attributes.to_string().into_bytes();

        // The provider may have copied a value to another attribute or to its private bytes. A
        // string that the current record still has, such as a user name, is not the secret.
        let secrets = removed
            .iter()
            .flat_map(strings)
            .filter(|text| text.len() >= FRAGMENT)
            .filter_map(|text| Secret::new(text.as_bytes()).ok());
        for secret in secrets {
            let mut current = self.current.iter().flat_map(Record::objects);
            if is_in_object(object, &secret) && !current.any(|now| is_in_object(now, &secret)) {
                redact(object, &secret);
            }
        }
        true
    }
}

/// Replaces the value at `steps` in the stored attributes of an object with `mark`, and returns the
/// value. Changes nothing if the value is missing or empty, or has been replaced already.
pub fn take_attribute(stored: &mut Json, steps: &[PathStep], mark: &Json) -> Option<Json> {
    // An attribute without a fixed type is stored as `{"value": …, "type": …}`. The type of a value
    // that has parts is a list, such as `["map", "string"]`.
    let is_wrapped = stored.as_object().is_some_and(|fields| {
        fields.len() == 2
            && fields.contains_key("value")
            && fields.get("type").is_some_and(Json::is_array)
    });
    match steps {
        [_, ..] if is_wrapped => take_attribute(stored.get_mut("value")?, steps, mark),
        [PathStep::Attribute(name) | PathStep::Key(name), rest @ ..] => {
            take_attribute(stored.get_mut(name.as_str())?, rest, mark)
        }
        [PathStep::Index(index), rest @ ..] => {
            take_attribute(stored.get_mut(usize::try_from(*index).ok()?)?, rest, mark)
        }
        // An element of a set has no position, so the whole set goes.
        [] | [PathStep::Element(_), ..] => {
            let is_empty = match &*stored {
                Json::Null => true,
                Json::String(text) => text.is_empty(),
                Json::Array(elements) => elements.is_empty(),
                Json::Object(fields) => fields.is_empty(),
                Json::Bool(_) | Json::Number(_) => false,
            };
            (!is_empty && stored != mark).then(|| std::mem::replace(stored, mark.clone()))
        }
    }
}

/// Every string in a JSON value.
fn strings(value: &Json) -> Vec<&str> {
    match value {
        Json::String(text) => vec![text],
        Json::Array(elements) => elements.iter().flat_map(strings).collect(),
        Json::Object(fields) => fields.values().flat_map(strings).collect(),
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn an_attribute_is_found_in_lists_and_in_values_without_a_fixed_type() {
        let mut stored = json!({
            "users": [{"key": "first"}, {"key": "second"}],
            "manifest": {"value": {"data": {"a": "hush"}}, "type": ["object", {}]},
            "blank": "",
        });
        let name = |name: &str| PathStep::Attribute(name.into());
        let mut take = |steps: &[PathStep]| take_attribute(&mut stored, steps, &json!("X"));

        let second = [name("users"), PathStep::Index(1), name("key")];
        assert_eq!(take(&second), Some(json!("second")));
        assert_eq!(take(&second), None);
        let data = [name("manifest"), name("data")];
        assert_eq!(take(&data), Some(json!({"a": "hush"})));
        assert_eq!(take(&[name("blank")]), None);
        assert_eq!(take(&[name("missing")]), None);
        assert_eq!(stored["users"], json!([{"key": "first"}, {"key": "X"}]));
    }
}
