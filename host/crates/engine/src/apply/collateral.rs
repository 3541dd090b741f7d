//! The records whose objects a deletion may take with it: the contents of a database, or another resource that is the same object.
//!
//! They are marked as unverified before the first deletion starts, and stay so until they are read: by the next round, or by the next plan
//! if this apply fails or is killed.

use std::borrow::Cow;
use std::collections::{HashMap, HashSet};

use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::provider::Providers;
use pravo_model::specification::Kind;
use pravo_model::state::{Change, Head, Object, Record, StateError, StateView};
use serde_json::value::RawValue;

use crate::plan::{Content, Edges, dependents};
use crate::record::{UNVERIFIED, is_unverified};

/// The attributes by which other objects refer to an object, beside those of its type's identity.
const NAMES: [&str; 3] = ["id", "name", "arn"];

/// Longer strings are contents, not names.
const LONGEST_NAME: usize = 2048;

/// What the deletions of one plan may affect.
#[derive(Default)]
pub(super) struct Collateral {
    /// The names of the deleted objects, with their addresses, by provider package.
    names: HashMap<String, HashMap<String, Vec<Address>>>,
    affected: HashSet<Address>,
}

impl Collateral {
    /// Also returns the changes that mark the affected records. `state` has the plan's moves and findings already.
    pub(super) fn find(content: &Content, state: &dyn StateView, providers: &dyn Providers) -> Result<(Self, Vec<Change>), StateError> {
        let mut collateral = Self::default();
        let mut deleted = HashSet::new();
        for target in &content.targets {
            if matches!(target.action, Action::CreateThenDelete | Action::DeleteDeposed) {
                // The object that stays may be the very one that goes.
                collateral.affected.insert(target.address.clone());
            }
            if matches!(target.action, Action::Delete | Action::DeleteDeposed) || target.action.is_replace() {
                deleted.insert(target.address.clone());
            }
        }
        if deleted.is_empty() {
            return Ok((collateral, Vec::new()));
        }
        let records = state.records()?;
        let resources = || records.iter().filter(|record| record.head.kind == Kind::Resource);
        resources().filter(|record| deleted.contains(&record.address)).for_each(|record| collateral.note_names(record, providers));
        let namesakes: Vec<Address> = resources().filter(|record| collateral.is_named_by(record)).map(|record| record.address.clone()).collect();

        let mut edges: Edges = records.iter().map(|record| (record.address.clone(), record.head.dependencies.clone())).collect();
        for target in &content.targets {
            let stored = edges.entry(target.address.clone()).or_default();
            *stored = stored.union(&target.dependencies);
        }
        let start: Vec<Address> = deleted.into_iter().chain(namesakes.iter().cloned()).collect();
        collateral.affected.extend(dependents(&start, &edges).into_iter().chain(namesakes));

        let unmarked =
            resources().filter(|record| record.object.is_some() && !is_unverified(&record.head) && collateral.affected.contains(&record.address));
        let marks =
            unmarked.map(|record| Change::Head(record.address.clone(), Box::new(Head { read_at: UNVERIFIED, ..record.head.clone() }))).collect();
        Ok((collateral, marks))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.names.is_empty()
    }

    /// Whether a record that is written while deletions are still to come has to be read afterwards.
    pub(super) fn affects(&self, record: &Record) -> bool {
        record.head.kind == Kind::Resource && (self.affected.contains(&record.address) || self.is_named_by(record))
    }

    fn note_names(&mut self, record: &Record, providers: &dyn Providers) {
        let schema = providers.schema(&record.binding.package).ok();
        let identity =
            schema.as_ref().and_then(|schema| schema.get(Kind::Resource, &record.type_name)).map_or(&[][..], |resource| &resource.identity);
        let names = self.names.entry(record.binding.package.clone()).or_default();
        for (attribute, text) in record.object.iter().chain(record.deposed.iter().map(|deposed| &deposed.object)).flat_map(strings) {
            if NAMES.contains(&&*attribute) || identity.iter().any(|name| *name == attribute) {
                names.entry(normalized(&text).to_owned()).or_default().push(record.address.clone());
            }
        }
    }

    /// Whether an attribute of a record is the name of another record's deleted object, or a path below it.
    fn is_named_by(&self, record: &Record) -> bool {
        let Some((names, object)) = self.names.get(&record.binding.package).zip(record.object.as_ref()) else { return false };
        let is_deleted = |name: &str| !name.is_empty() && names.get(name).is_some_and(|owners| owners.iter().any(|owner| *owner != record.address));
        strings(object).any(|(_, text)| {
            let text = normalized(&text);
            is_deleted(text) || text.match_indices('/').filter_map(|(end, _)| text.get(..end)).any(is_deleted)
        })
    }
}

fn normalized(name: &str) -> &str {
    name.trim_start_matches("./").trim_matches('/')
}

/// The attributes of a stored object that are short strings or numbers. They are read without a schema, which may have changed since.
fn strings(object: &Object) -> impl Iterator<Item = (Cow<'_, str>, String)> {
    let attributes: HashMap<Cow<'_, str>, &RawValue> = serde_json::from_slice(&object.attributes).unwrap_or_default();
    attributes.into_iter().filter(|(_, raw)| raw.get().len() <= LONGEST_NAME).filter_map(|(name, raw)| {
        let is_numeric_id = name == "id" && raw.get().starts_with(|first: char| first.is_ascii_digit());
        let text = if is_numeric_id { raw.get().to_owned() } else { serde_json::from_str(raw.get()).ok()? };
        Some((name, text))
    })
}
