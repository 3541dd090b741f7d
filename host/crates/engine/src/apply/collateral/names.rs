//! Which objects name each other. That is the only trace of a connection for which the specification has no reference.

use std::borrow::Cow;
use std::collections::HashMap;

use pravo_model::provider::Providers;
use pravo_model::specification::Kind;
use pravo_model::state::{Object, Record};
use pravo_model::{Address, Value};
use serde_json::value::RawValue;

use crate::plan::StepTarget;

/// The attributes by which other objects refer to an object, beside those of its type's identity.
const NAMES: [&str; 3] = ["id", "name", "arn"];

/// Longer strings are contents, not names.
const LONGEST_NAME: usize = 2048;

/// The names of recorded and planned objects, and who mentions them. Names count within one provider package.
#[derive(Default)]
pub(super) struct Directory<'a> {
    names: HashMap<&'a Address, Vec<(&'a str, String)>>,
    mentions: HashMap<(&'a str, String), Vec<&'a Address>>,
}

impl<'a> Directory<'a> {
    pub(super) fn add_record(&mut self, record: &'a Record, providers: &dyn Providers) {
        let objects = record.object.iter().chain(record.deposed.iter().map(|deposed| &deposed.object));
        self.add(&record.address, &record.binding.package, &record.type_name, objects.flat_map(strings), providers);
    }

    pub(super) fn add_planned(&mut self, target: &'a StepTarget, providers: &dyn Providers) {
        let attributes = target.after.as_map().into_iter().flatten();
        let strings = attributes.filter_map(|(name, value)| match value {
            Value::String(text) if text.len() <= LONGEST_NAME => Some((Cow::from(name.as_str()), text.clone())),
            _ => None,
        });
        self.add(&target.address, &target.binding.package, &target.type_name, strings, providers);
    }

    fn add<'s>(
        &mut self,
        address: &'a Address,
        package: &'a str,
        type_name: &str,
        strings: impl Iterator<Item = (Cow<'s, str>, String)>,
        providers: &dyn Providers,
    ) {
        let schema = providers.schema(package).ok();
        let identity = schema.as_ref().and_then(|schema| schema.get(Kind::Resource, type_name)).map_or(&[][..], |resource| &resource.identity);
        for (attribute, text) in strings {
            if NAMES.contains(&&*attribute) || identity.iter().any(|name| *name == attribute) {
                self.names.entry(address).or_default().push((package, normalized(&text).to_owned()));
            }
            mentioned(&text).for_each(|name| self.mentions.entry((package, name.to_owned())).or_default().push(address));
        }
    }

    /// Moves the names of an address to `endangered`. Returns the others that mention one of them, unless they were returned for it before.
    pub(super) fn take(&mut self, address: &Address, endangered: &mut Names) -> Vec<Address> {
        let mut others = Vec::new();
        for key in self.names.remove(address).unwrap_or_default() {
            others.extend(self.mentions.get_mut(&key).into_iter().flat_map(|all| all.extract_if(.., |other| *other != address)).cloned());
            endangered.0.entry(key.0.to_owned()).or_default().entry(key.1).or_default().push(address.clone());
        }
        others
    }
}

/// Names with the addresses that have them, by provider package.
#[derive(Default)]
pub(super) struct Names(HashMap<String, HashMap<String, Vec<Address>>>);

impl Names {
    /// Whether a record mentions the name of another address.
    pub(super) fn are_mentioned_by(&self, record: &Record) -> bool {
        let Some((names, object)) = self.0.get(&record.binding.package).zip(record.object.as_ref()) else { return false };
        let is_of_another = |name: &str| names.get(name).is_some_and(|owners| owners.iter().any(|owner| *owner != record.address));
        strings(object).any(|(_, text)| mentioned(&text).any(is_of_another))
    }
}

/// The names that a string may stand for: itself and, as a path, whatever it lies below.
fn mentioned(text: &str) -> impl Iterator<Item = &str> {
    let text = normalized(text);
    text.match_indices('/').filter_map(|(end, _)| text.get(..end)).chain([text]).filter(|name| !name.is_empty())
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
