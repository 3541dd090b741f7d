//! Digests of both states from when they last agreed, which tell who has changed what since.

use std::collections::{BTreeMap, HashSet};

use pravo_engine::migrate::Exported;
use pravo_model::state::{Annotation, AnnotationKey, Record, StateView, Status};
use pravo_model::{Address, json};
use pravo_registry::ContentHash;
use pravo_tfstate::document::{Fields, TfstateDocument, TfstateEntry, field, text};
use pravo_tfstate::outputs;
use serde::{Deserialize, Serialize};
use serde_json::{Value as Json, json};

use crate::Error;

/// 96 bits of a hash, in hexadecimal. The default equals no hash.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Digest(String);

impl Digest {
    pub(crate) fn of_text(text: &str) -> Self {
        Self(format!("{:.24}", ContentHash::of(text.as_bytes()).hex()))
    }

    pub(crate) fn of_json(mut value: Json) -> Self {
        value.sort_all_objects();
        Self::of_text(&value.to_string())
    }

    /// The digest of an entry in Terraform's state. It covers every field, except for the defaults
    /// that only some versions of Terraform write.
    pub(crate) fn of_entry(entry: &TfstateEntry) -> Self {
        let mut objects = entry.objects.clone();
        for object in &mut objects {
            // Some versions write these in a random order.
            if let Some(Json::Array(paths)) = object.get_mut("sensitive_attributes") {
                paths.sort_by_cached_key(|path| Self::of_json(path.clone()).0);
            }
        }
        Self::of_objects(entry, objects)
    }

    /// The digest of an entry's shared fields and of `objects`, without the fields that have
    /// default values.
    fn of_objects(entry: &TfstateEntry, mut objects: Vec<Fields>) -> Self {
        let is_default = |value: &Json| is_empty(value) || *value == false || *value == 0;
        for object in &mut objects {
            object.retain(|_, value| !is_default(value));
        }
        objects.push(entry.resource.clone());
        Self::of_json(objects.into())
    }

    /// The digest of the parts of a record that an entry has too. Dependencies are left out,
    /// because they change when other records move.
    pub(crate) fn of_record(record: &Record) -> Self {
        let is_tainted = record.head.status == Status::Tainted;
        let provider = (&record.binding.package, &record.instance);
        let objects = (&record.type_name, &record.object, &record.deposed);
        let all = (provider, objects, is_tainted, record.create_before_destroy);
        Self::of_text(&serde_json::to_string(&all).unwrap_or_default())
    }

    /// The digest of a record's type, its deposed keys and the attributes of its objects.
    pub(crate) fn of_values(record: &Record) -> Self {
        let keys: Vec<_> = record.deposed.iter().map(|old| &old.key).collect();
        let values: Vec<_> = record
            .objects()
            .map(|object| String::from_utf8_lossy(&object.attributes))
            .collect();
        Self::of_json(json!([record.type_name, keys, values]))
    }

    /// Identifies the real object of a record, and survives updates if that has an ID.
    pub(crate) fn of_object(record: &Record) -> Self {
        let attributes = record
            .objects()
            .next()
            .and_then(|object| json::parse(&object.attributes).ok());
        Self::of_identity(&record.type_name, &attributes.unwrap_or_default())
    }

    /// Like [`Digest::of_object`], for an entry.
    pub(crate) fn of_entry_object(entry: &TfstateEntry) -> Self {
        let object = entry.object("").or(entry.objects.first());
        let attributes = object.map_or(&Json::Null, |object| field(object, "attributes"));
        Self::of_identity(&entry.path.resource.type_name, attributes)
    }

    /// The digest of an object's type and its `id`, or of all its attributes if it has no `id`.
    fn of_identity(type_name: &str, attributes: &Json) -> Self {
        // Types without an ID of their own, such as `random_password`, have a placeholder.
        let id = attributes["id"]
            .as_str()
            .filter(|id| !matches!(*id, "" | "-" | "none"));
        Self::of_json(json!([
            type_name,
            id.map_or_else(|| normalised(attributes), str::to_owned)
        ]))
    }
}

/// Digests of the entries, records and outputs from when the two states last agreed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct SyncBase {
    pub(crate) entries: BTreeMap<Address, AgreedDigests>,
    pub(crate) outputs: BTreeMap<String, Digest>,
    /// For a state that is not synced, the last transaction before the one that stored this base.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) imported_after: Option<u64>,
}

/// The digests of an entry and of its record.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct AgreedDigests {
    /// `None` for a data source that Terraform does not get.
    pub(crate) entry: Option<Digest>,
    pub(crate) record: Digest,
    pub(crate) values: Digest,
    pub(crate) object: Digest,
    /// Where the record is if pravo has moved it. That is possible only without syncing, because a
    /// push moves the entry too.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) moved_to: Option<Address>,
}

impl AgreedDigests {
    pub(crate) fn new(entry: Option<&TfstateEntry>, record: &Record) -> Self {
        Self {
            entry: entry.map(Digest::of_entry),
            record: Digest::of_record(record),
            values: Digest::of_values(record),
            object: Digest::of_object(record),
            moved_to: None,
        }
    }

    /// The address of the record, given that of the entry.
    pub(crate) fn record_address<'a>(&'a self, entry: &'a Address) -> &'a Address {
        self.moved_to.as_ref().unwrap_or(entry)
    }

    /// Notes the address of the record, given that of the entry.
    pub(crate) fn recorded_at(mut self, record: &Address, entry: &Address) -> Self {
        self.moved_to = (record != entry).then(|| record.clone());
        self
    }

    /// The digests for an entry that is older than whatever pravo has at its address. They match no
    /// record, so the record counts as changed.
    pub(crate) fn outdated(entry: &TfstateEntry) -> Self {
        Self {
            entry: Some(Digest::of_entry(entry)),
            object: Digest::of_entry_object(entry),
            ..Self::default()
        }
    }
}

impl SyncBase {
    /// The base from which every difference counts as a change of pravo's.
    pub(crate) fn outdated(document: &TfstateDocument) -> Self {
        let entries = document.entries.iter();
        Self {
            entries: entries
                .map(|(address, entry)| (address.clone(), AgreedDigests::outdated(entry)))
                .collect(),
            outputs: digests(&outputs::normalised(&document.outputs)),
            imported_after: None,
        }
    }

    /// The base for a state that is not synced. `records` are by the addresses of their entries in
    /// `document`, and the transaction after those of `view` is going to store the base.
    pub(crate) fn of_import<'a>(
        document: &TfstateDocument,
        records: impl IntoIterator<Item = (&'a Address, &'a Record)>,
        view: &dyn StateView,
    ) -> Result<Self, Error> {
        let entries = records.into_iter().filter_map(|(address, record)| {
            let entry = document
                .entries
                .get(address)
                .filter(|entry| entry.is_managed())?;
            let agreed = AgreedDigests::new(Some(entry), record);
            Some((
                address.clone(),
                agreed.recorded_at(&record.address, address),
            ))
        });
        Ok(Self {
            entries: entries.collect(),
            outputs: BTreeMap::new(),
            imported_after: Some(view.last_transaction()?.map_or(0, |last| last.id)),
        })
    }

    /// The annotations that store the base of an import, in place of any earlier one.
    pub(crate) fn import_annotations(&self) -> [Annotation; 2] {
        [
            AnnotationKey::TerraformEntries.set_json(self),
            AnnotationKey::TerraformBaseline.set(None),
        ]
    }

    /// Whether the record at `address`, or its absence, is the same as when the states last agreed.
    pub(crate) fn has_record(&self, address: &Address, record: Option<&Record>) -> bool {
        self.entries.get(address).map(|agreed| &agreed.record)
            == record.map(Digest::of_record).as_ref()
    }

    /// Whether the entry at `address`, or its absence, is the same as when the states last agreed.
    ///
    /// An entry is one resource instance in Terraform's state. An address that the base does not
    /// know counts as having had no entry.
    pub(crate) fn has_entry(&self, address: &Address, entry: Option<&TfstateEntry>) -> bool {
        let agreed = self
            .entries
            .get(address)
            .and_then(|agreed| agreed.entry.as_ref());
        let Some((agreed, entry)) = agreed.zip(entry) else {
            return agreed.is_none() && entry.is_none();
        };
        // Releases up to 0.5 did not sort the sensitive paths.
        *agreed == Digest::of_entry(entry)
            || *agreed == Digest::of_objects(entry, entry.objects.clone())
    }

    /// The addresses whose records have been added, changed or removed.
    pub(crate) fn unwritten<'a>(
        &'a self,
        records: &'a Records,
    ) -> impl Iterator<Item = &'a Address> {
        let removed = self
            .entries
            .keys()
            .filter(|address| !records.contains_key(*address));
        let changed = records
            .iter()
            .filter(|(address, record)| !self.has_record(address, Some(record)));
        changed.map(|(address, _)| address).chain(removed)
    }
}

pub(crate) type Records = BTreeMap<Address, Record>;

/// The records that have objects, without their locations.
pub(crate) fn records(view: &dyn StateView) -> Result<Records, Error> {
    let all = Exported::without_bodies(view)?
        .into_iter()
        .map(|one| one.record);
    Ok(all
        .filter(|record| record.objects().next().is_some())
        .map(|record| (record.address.clone(), record))
        .collect())
}

pub(crate) fn digests(outputs: &Fields) -> BTreeMap<String, Digest> {
    outputs
        .iter()
        .map(|(name, output)| (name.clone(), Digest::of_json(output.clone())))
        .collect()
}

/// Whether two states manage at least one object in common.
pub(crate) fn share_an_object(one: &TfstateDocument, other: &TfstateDocument) -> bool {
    let objects: HashSet<_> = one.resources().map(Digest::of_entry_object).collect();
    other
        .resources()
        .any(|entry| objects.contains(&Digest::of_entry_object(entry)))
}

/// Whether an entry and a record have the same objects with the same values and status.
pub(crate) fn are_equivalent(entry: &TfstateEntry, record: &Record) -> bool {
    let current = record.object.iter().map(|object| ("", object));
    let deposed = record
        .deposed
        .iter()
        .map(|old| (old.key.as_str(), &old.object));
    let is_tainted = entry
        .object("")
        .is_some_and(|object| text(object, "status") == "tainted");
    is_tainted == (record.head.status == Status::Tainted)
        && entry.objects.len() == record.objects().count()
        && current.chain(deposed).all(|(key, ours)| {
            let theirs = entry
                .object(key)
                .map(|object| normalised(field(object, "attributes")));
            theirs == json::parse(&ours.attributes).ok().as_ref().map(normalised)
        })
}

pub(crate) fn is_empty(value: &Json) -> bool {
    match value {
        Json::Array(elements) => elements.is_empty(),
        Json::Object(entries) => entries.is_empty(),
        other => other.is_null(),
    }
}

/// A text by which the two programs' values can be compared. It ignores what they spell
/// differently: unset attributes, the types of dynamic values, and the order of sets, which only a
/// schema could tell from lists.
fn normalised(value: &Json) -> String {
    let mut parts: Vec<String> = match value {
        Json::Object(typed)
            if typed.len() == 2 && typed.contains_key("value") && value["type"].is_array() =>
        {
            return normalised(&value["value"]);
        }
        Json::Object(entries) => {
            let set = entries.iter().filter(|(_, entry)| !is_empty(entry));
            set.map(|(name, entry)| format!("{name:?}:{}", normalised(entry)))
                .collect()
        }
        Json::Array(elements) => elements.iter().map(normalised).collect(),
        other => return other.to_string(),
    };
    parts.sort();
    format!("[{}]", parts.join(","))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_base_of_an_import_is_read_and_written() {
        let fixture =
            include_str!("../../../../../tests/fixtures/format-1-import.terraform-entries");
        let base: SyncBase = serde_json::from_str(fixture).unwrap();
        assert_eq!(base.imported_after, Some(2));
        assert!(
            base.entries
                .values()
                .any(|agreed| agreed.moved_to.is_some())
        );
        assert_eq!(serde_json::to_string(&base).unwrap(), fixture.trim_end());
    }

    #[test]
    fn format_1_is_read_and_written_and_matches_its_state() {
        let fixture = include_str!("../../../../../tests/fixtures/format-1.terraform-entries");
        let base: SyncBase = serde_json::from_str(fixture).unwrap();
        assert_eq!(serde_json::to_string(&base).unwrap(), fixture.trim_end());
        let state = include_str!("../../../../../tests/fixtures/format-1-synced.tfstate");
        let document = TfstateDocument::parse(state).unwrap();
        assert!(!document.entries.is_empty());
        assert!(
            document
                .entries
                .iter()
                .all(|(address, entry)| base.has_entry(address, Some(entry)))
        );
    }
}
