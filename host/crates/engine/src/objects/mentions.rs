//! Finds objects that mention each other by name. That is the only sign of a connection for which
//! the specification has no reference.

use std::borrow::Cow;
use std::collections::HashMap;

use pravo_model::provider::Providers;
use pravo_model::specification::Kind;
use pravo_model::{Address, Value};
use serde_json::{Map, Value as Json};

use super::names;
use crate::records::{Object, Record};

/// Longer strings are contents, not names.
const LONGEST_NAME: usize = 2048;

/// The names of recorded and planned objects, and the objects that mention them. Names are compared
/// only within one provider package.
#[derive(Default)]
pub(crate) struct Directory<'a> {
    names: HashMap<&'a Address, Vec<(&'a str, String)>>,
    mentions: HashMap<(&'a str, String), Vec<&'a Address>>,
}

impl<'a> Directory<'a> {
    pub(crate) fn add_record(&mut self, record: &'a Record, providers: &dyn Providers) {
        self.add(
            &record.address,
            &record.binding.package,
            &record.type_name,
            record.objects().flat_map(strings),
            providers,
        );
    }

    pub(crate) fn add_planned(
        &mut self,
        address: &'a Address,
        package: &'a str,
        type_name: &str,
        planned: &Value,
        providers: &dyn Providers,
    ) {
        let attributes = planned.as_map().into_iter().flatten();
        let strings = attributes.filter_map(|(name, value)| match value {
            Value::String(text) if text.len() <= LONGEST_NAME => {
                Some((Cow::from(name.as_str()), text.to_lowercase()))
            }
            _ => None,
        });
        self.add(address, package, type_name, strings, providers);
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
        let identity = schema
            .as_ref()
            .and_then(|schema| schema.get(Kind::Resource, type_name))
            .map_or(&[][..], |resource| &resource.identity);
        for (attribute, text) in strings {
            if names::referable().any(|name| name == attribute)
                || identity.iter().any(|name| *name == attribute)
            {
                self.names
                    .entry(address)
                    .or_default()
                    .push((package, normalized(&text).to_owned()));
            }
            mentioned(&attribute, &text).for_each(|name| {
                self.mentions
                    .entry((package, name.to_owned()))
                    .or_default()
                    .push(address)
            });
        }
    }

    /// Moves the names of an address to `endangered`. Returns the others that mention one of them,
    /// unless they were already returned for that name.
    pub(crate) fn take(&mut self, address: &Address, endangered: &mut Names) -> Vec<Address> {
        let mut others = Vec::new();
        for key in self.names.remove(address).unwrap_or_default() {
            others.extend(
                self.mentions
                    .get_mut(&key)
                    .into_iter()
                    .flat_map(|all| all.extract_if(.., |other| *other != address))
                    .cloned(),
            );
            endangered
                .0
                .entry(key.0.to_owned())
                .or_default()
                .entry(key.1)
                .or_default()
                .push(address.clone());
        }
        others
    }
}

/// Names with the addresses that have them, by provider package.
#[derive(Default)]
pub(crate) struct Names(HashMap<String, HashMap<String, Vec<Address>>>);

impl Names {
    /// Whether a record mentions the name of another address.
    pub(crate) fn are_mentioned_by(&self, record: &Record) -> bool {
        let Some((names, object)) = self
            .0
            .get(&record.binding.package)
            .zip(record.object.as_ref())
        else {
            return false;
        };
        let is_of_another = |name: &str| {
            names
                .get(name)
                .is_some_and(|owners| owners.iter().any(|owner| *owner != record.address))
        };
        strings(object)
            .into_iter()
            .any(|(attribute, text)| mentioned(&attribute, &text).any(is_of_another))
    }
}

/// The names that a string may refer to: the string itself and, if it is a path, each of its
/// parents. In an id or a path, each segment may also be a name.
pub(super) fn mentioned<'t>(
    attribute: &str,
    text: &'t str,
) -> impl Iterator<Item = &'t str> + use<'t> {
    let (text, has_segments) = (
        normalized(text),
        attribute == "id" || attribute.ends_with("path"),
    );
    let parents = text
        .match_indices('/')
        .filter_map(|(end, _)| text.get(..end));
    parents
        .chain([text])
        .chain(text.split('/').skip(1).filter(move |_| has_segments))
        .filter(|name| !name.is_empty())
}

pub(super) fn normalized(name: &str) -> &str {
    name.trim_start_matches("./").trim_matches('/')
}

/// The short strings of a stored object in lower case, since many services ignore case. It is read
/// without a schema, which may have changed since. Strings within blocks have the name
/// `block.attribute`.
pub(super) fn strings(object: &Object) -> Vec<(Cow<'static, str>, String)> {
    let attributes: Map<String, Json> =
        serde_json::from_slice(&object.attributes).unwrap_or_default();
    let (mut found, mut open) = (Vec::new(), Vec::from_iter(attributes));
    while let Some((name, value)) = open.pop() {
        let counts = || !name.contains('.') || names::may_hold_name(&name);
        match value {
            Json::String(text) if text.len() <= LONGEST_NAME && counts() => {
                found.push((name.into(), text.to_lowercase()))
            }
            Json::Number(number) if name == "id" => found.push((name.into(), number.to_string())),
            Json::Array(elements) => {
                open.extend(elements.into_iter().map(|element| (name.clone(), element)))
            }
            Json::Object(entries) => open.extend(
                entries
                    .into_iter()
                    .map(|(inner, value)| (format!("{name}.{inner}"), value)),
            ),
            _ => {}
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mentions(attributes: &str, name: &str) -> bool {
        let object = Object {
            attributes: attributes.into(),
            schema_version: 0,
            handle: Default::default(),
            sensitive: Vec::new(),
        };
        strings(&object)
            .iter()
            .any(|(attribute, text)| mentioned(attribute, text).any(|found| found == name))
    }

    #[test]
    fn a_name_is_found_in_paths_and_blocks_and_in_any_case() {
        for attributes in [
            r#"{"mount":"App/"}"#,
            r#"{"key":[{"path":"app/x"}]}"#,
            r#"{"path":"/projects/app/items"}"#,
            r#"{"roles":["app"]}"#,
        ] {
            assert!(mentions(attributes, "app"), "{attributes}");
        }
        for attributes in [
            r#"{"mount":"apple"}"#,
            r#"{"tags":{"team":"app"}}"#,
            r#"{"description":"an/app"}"#,
        ] {
            assert!(!mentions(attributes, "app"), "{attributes}");
        }
    }
}
