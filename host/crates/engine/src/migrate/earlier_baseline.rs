//! Reads the baseline in which releases up to 0.7.0 have described the last import.
//!
//! Its digests cannot be converted to today's. They can only be compared with the states as they
//! are now, which tells enough for the next import. That import then replaces the baseline.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use pravo_model::Address;
use pravo_model::provider::ProviderBinding;
use pravo_model::state::{self, AnnotationKey, StateError, StateView, TransactionId};
use serde::Deserialize;

use super::convert::verbatim;
use super::object_key::{Digest, ObjectKey};
use super::{ChangesSince, ForeignProviders, ForeignRecord};
use crate::records::LoadRecords as _;

#[derive(Deserialize)]
struct StoredBaseline {
    transaction: u64,
    /// By [`ForeignRecord::name`].
    entries: BTreeMap<String, StoredEntry>,
}

#[derive(Deserialize)]
struct StoredEntry {
    address: Address,
    object: ObjectKey,
    contents: Digest,
    /// Covers the rest of the entry, such as its provider. Releases up to 0.4 did not store it.
    details: Option<Digest>,
    #[serde(default)]
    has_changed_record: bool,
}

/// What the other program's state held at the last import.
pub struct EarlierBaseline<'f> {
    /// The last transaction before that import.
    pub transaction: u64,
    /// One for each resource.
    pub entries: Vec<EarlierEntry<'f>>,
}

/// One resource of the other program's state, as it was at the last import.
pub struct EarlierEntry<'f> {
    /// The resource that has its name now, if there is one.
    pub foreign: Option<&'f ForeignRecord>,
    /// Whether that resource is still the same.
    pub is_unchanged: bool,
    /// The address that its record had at the import.
    pub address: Address,
    /// Whether pravo had done more than refresh or move the record by then.
    pub has_changed_record: bool,
    /// A record of its object, unless neither state has that object any longer.
    pub object: Option<state::Record>,
}

impl<'f> EarlierBaseline<'f> {
    /// Reads the baseline, if there is one, and compares it with the other program's state.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub fn read(
        state: &dyn StateView,
        foreign: &'f [ForeignRecord],
        providers: &ForeignProviders,
    ) -> Result<Option<Self>, StateError> {
        let Some(stored) = AnnotationKey::TerraformBaseline.read_json::<StoredBaseline>(state)?
        else {
            return Ok(None);
        };
        let import = TransactionId(stored.transaction.saturating_add(1));
        let Some(ChangesSince { moves, .. }) = ChangesSince::read(state, import)? else {
            return Ok(None);
        };
        let objects = objects_of_both_states(state, foreign, providers)?;
        let by_name: HashMap<_, _> = foreign.iter().map(|one| (&one.name, one)).collect();

        let mut entries = Vec::new();
        for (name, entry) in stored.entries {
            let foreign = by_name.get(&name).copied();
            let provider = providers.get(&name).map(|provider| &provider.instance);
            let has_details = match (&entry.details, foreign) {
                (_, None) => false,
                (Some(stored), Some(foreign)) => *stored == details(foreign, provider),
                // The provider that the record had at the import stands in for the details.
                (None, Some(_)) => {
                    let address = moves.get(&entry.address).unwrap_or(&entry.address);
                    let imported = state.record_at(address, import)?;
                    imported.is_none_or(|record| Some(&record.instance) == provider)
                }
            };
            entries.push(EarlierEntry {
                foreign,
                is_unchanged: has_details
                    && foreign.map(contents).as_ref() == Some(&entry.contents),
                object: objects.get(entry.object.identity()).cloned(),
                address: entry.address,
                has_changed_record: entry.has_changed_record,
            });
        }
        Ok(Some(Self {
            transaction: stored.transaction,
            entries,
        }))
    }
}

/// A record of each object in either state, by the object's identity.
fn objects_of_both_states(
    state: &dyn StateView,
    foreign: &[ForeignRecord],
    providers: &ForeignProviders,
) -> Result<HashMap<Digest, state::Record>, StateError> {
    let theirs = foreign.iter().filter_map(|one| {
        let provider = providers.get(&one.name)?;
        let binding = ProviderBinding {
            package: provider.package.clone(),
            allow: String::new(),
        };
        let address = one.places.first()?.clone();
        let objects = one.objects.as_ref().ok()?;
        Some(verbatim(
            address,
            one,
            objects,
            (binding, provider.instance.clone()),
        ))
    });
    Ok(theirs
        .chain(state.load_all()?)
        .map(|record| (ObjectKey::of(&record).identity().clone(), record.into()))
        .collect())
}

/// A digest of the current attributes, the status and the deposed keys of a foreign record.
fn contents(foreign: &ForeignRecord) -> Digest {
    Digest::of(foreign.objects.iter().flat_map(|objects| {
        let status = if objects.tainted { "tainted" } else { "ready" };
        let current = objects
            .current
            .iter()
            .map(|object| object.attributes.as_slice());
        let deposed = objects.deposed.iter().map(|old| old.key.as_bytes());
        current.chain([status.as_bytes()]).chain(deposed)
    }))
}

/// A digest of what [`contents`] leaves out of a foreign record, such as its provider, private
/// bytes, marks and dependencies.
fn details(foreign: &ForeignRecord, provider: Option<&Address>) -> Digest {
    let details = foreign.objects.as_ref().ok().map(|entry| {
        let deposed = entry.deposed.iter().map(|old| &old.object);
        let objects: Vec<_> = entry
            .current
            .iter()
            .chain(deposed)
            .map(|one| {
                let marks: BTreeSet<_> = one.sensitive.iter().collect();
                (&one.attributes, one.schema_version, &one.handle, marks)
            })
            .collect();
        (objects, entry.create_before_destroy, &entry.dependencies)
    });
    Digest::of([&*serde_json::to_vec(&(provider, details)).unwrap_or_default()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read() {
        for fixture in [
            include_str!("../../../../../tests/fixtures/format-1.terraform-baseline"),
            include_str!("../../../../../tests/fixtures/format-1-details.terraform-baseline"),
        ] {
            let baseline: StoredBaseline = serde_json::from_str(fixture).unwrap();
            let id = Digest::of([b"terraform_data".as_slice(), &[0], b"one"]);
            assert_eq!(baseline.entries["terraform_data.a"].object.identity(), &id);
        }
    }
}
