//! Compares an object with one that is known from elsewhere, such as the record of another state.
//!
//! Most types declare no identity. But their `id` is usually built from the attributes that name
//! the object, so the `id` of the known object shows which those are.

use std::collections::BTreeMap;
use std::path::{Component, Path};

use pravo_engine::apparent_name;
use pravo_model::Value;
use pravo_model::provider::Storage;
use pravo_model::schema::ResourceSchema;

use super::link::LinkObject;
use super::{Certainty, names};

/// What separates the segments of an ID.
const SEPARATORS: &[char] = &['/', '.', ':', ',', '|', '@'];

/// How sure it is that `object` and `known`, which have the same type, are the same object. Returns
/// `None` if they differ. The configuration of `object` must be complete, so that whatever is
/// unknown in it is up to the service.
///
/// The evidence is tried from the strongest to the weakest: a declared identity, a Kubernetes
/// manifest, a file's name, a link's arguments, and the parts of the ID. A wrong match only costs a
/// test, whereas a missed one lets it destroy a real object. Objects that exist only in a state
/// never match.
pub(super) fn compare(
    schema: &ResourceSchema,
    storage: Storage,
    object: &Value,
    known: &Value,
) -> Option<Certainty> {
    if storage == Storage::State {
        return None;
    }
    if !schema.identity.is_empty() {
        return has_same_identity(schema, object, known).then_some(Certainty::Certain);
    }
    if let [Some(own), Some(known)] = [object, known].map(names::of_manifest) {
        return (own == known).then_some(Certainty::Likely);
    }

    let own_names = names_of(object);
    let known_names = names_of(known);
    let shares_name = own_names.iter().any(|name| known_names.contains(name));
    if storage == Storage::LocalFile {
        return shares_name.then_some(Certainty::Likely);
    }

    let own_link = LinkObject::of((&schema.block).into(), object);
    let known_link = LinkObject::of((&schema.block).into(), known);
    if own_link
        .zip(known_link)
        .is_some_and(|(own, known)| own.overlaps(&known))
    {
        return Some(Certainty::Likely);
    }

    // What remains is to guess from the arguments that the known object's ID is made of.
    let id = known.attribute("id").as_str().unwrap_or_default();
    let parts = parts_of_id(schema, id, SEPARATORS, object, known);

    // Without a name, the ID may be several arguments joined with characters that they also
    // contain.
    let is_composed = || {
        let parts = parts_of_id(
            schema,
            id,
            &[SEPARATORS, &['-', '_']].concat(),
            object,
            known,
        );
        known_names.is_empty() && parts.len() >= 2 && parts.values().all(|agrees| *agrees)
    };
    if parts.values().any(|agrees| !agrees) {
        None
    } else if parts.contains_key(id) {
        Some(Certainty::Likely)
    } else if !known_names.is_empty() && !shares_name {
        None
    } else if !parts.is_empty() {
        Some(Certainty::Likely)
    } else if is_composed() {
        Some(Certainty::Possible)
    } else if !looks_generated(id) {
        // Without a name, it may be a setting of which the service has only one.
        Some(if shares_name {
            Certainty::Likely
        } else {
            Certainty::Possible
        })
    } else if let Some(own_id) = object.attribute("id").as_str() {
        (own_id == id).then_some(Certainty::Likely)
    } else {
        // Some services assign an ID, and still answer a create with the object of that name.
        shares_name.then_some(Certainty::Possible)
    }
}

/// Whether two objects agree in all the attributes of the type's declared identity, and at least
/// one of those is set. Paths are compared by their components.
fn has_same_identity(schema: &ResourceSchema, one: &Value, other: &Value) -> bool {
    fn steps(path: &str) -> impl Iterator<Item = Component<'_>> {
        Path::new(path)
            .components()
            .filter(|step| *step != Component::CurDir)
    }
    let agrees = |name: &String| match (one.attribute(name), other.attribute(name)) {
        (Value::String(one), Value::String(other)) if schema.is_path(name) => {
            steps(one).eq(steps(other))
        }
        (one, other) => one == other,
    };
    schema.identity.iter().all(agrees)
        && schema
            .identity
            .iter()
            .any(|name| !one.attribute(name).is_null())
}

/// The conventional name, or those of the entries if a resource manages several, as `consul_keys`
/// does.
pub(super) fn names_of(object: &Value) -> Vec<String> {
    let entries = names::DISTINGUISHING
        .into_iter()
        .filter_map(|name| object.attribute(name).as_list())
        .flatten();
    let of_entries = entries.flat_map(|entry| {
        names::DISTINGUISHING
            .into_iter()
            .filter_map(|name| entry.attribute(name).as_str())
    });
    of_entries
        .map(str::to_owned)
        .chain(apparent_name(object))
        .map(|name| name.trim_start_matches("./").to_owned())
        .filter(|name| !name.is_empty())
        .collect()
}

/// The configurable strings of `known` that its ID is made of, and whether `object` has them too.
/// If several attributes have the same text, any of them may be the one in the ID.
fn parts_of_id<'v>(
    schema: &ResourceSchema,
    id: &str,
    separators: &[char],
    object: &Value,
    known: &'v Value,
) -> BTreeMap<&'v str, bool> {
    fn namespace(object: &Value) -> &Value {
        let metadata = object
            .attribute("metadata")
            .as_list()
            .and_then(<[Value]>::first);
        metadata.map_or(&Value::Null, |metadata| metadata.attribute("namespace"))
    }
    let configurable = schema
        .block
        .attributes
        .iter()
        .filter(|(name, attribute)| {
            attribute.required || attribute.optional && name.as_str() != "id"
        })
        .map(|(name, _)| (object.attribute(name), known.attribute(name)));

    let mut parts = BTreeMap::new();
    for (own, known) in configurable
        .clone()
        .chain([(namespace(object), namespace(known))])
    {
        if let (Some(own), Some(known)) = (own.as_str(), known.as_str())
            && is_part_of(id, known.trim_matches('/'), separators)
        {
            let agrees = own
                .trim_matches('/')
                .eq_ignore_ascii_case(known.trim_matches('/'));
            *parts.entry(known).or_default() |= agrees;
        }
    }

    // An attribute that the service fills in may get the same text.
    for (_, known) in configurable.filter(|(own, _)| own.is_unknown()) {
        if let Some(agrees) = known
            .as_str()
            .filter(|text| *text != id)
            .and_then(|text| parts.get_mut(text))
        {
            *agrees = true;
        }
    }
    parts
}

/// Whether a text is one or more whole segments of an ID.
fn is_part_of(id: &str, text: &str, separators: &[char]) -> bool {
    let delimited = |text: &str| format!("/{}/", text.replace(separators, "/"));
    !text.is_empty() && delimited(id).contains(&delimited(text))
}

/// Whether an ID has a random part, as `vpc-0a1b2c3d` has. A plain number may be that of the
/// account.
fn looks_generated(id: &str) -> bool {
    let is_random = |word: &str| word.len() >= 8 && !word.chars().all(|c| c.is_ascii_lowercase());
    id.parse::<u64>().is_err()
        && id
            .split(|c: char| !c.is_ascii_alphanumeric())
            .any(is_random)
}

#[cfg(test)]
mod tests {
    use pravo_model::Type;
    use pravo_model::schema::{Attribute, AttributeKind};

    use super::*;

    #[test]
    fn the_id_shows_which_attributes_name_an_object() {
        let mut schema = ResourceSchema::default();
        for name in ["name", "mount", "role", "note"] {
            let attribute = Attribute {
                kind: AttributeKind::Type(Type::String),
                required: false,
                optional: true,
                computed: false,
                sensitive: false,
                write_only: false,
                description: String::new(),
                deprecated: None,
            };
            schema.block.attributes.insert(name.into(), attribute);
        }
        let value = |text: &str| {
            let pairs = text.split(' ').filter_map(|pair| pair.split_once('='));
            Value::object(pairs.map(|(name, text)| (name, Value::string(text))))
        };
        let (likely, possible) = (Some(Certainty::Likely), Some(Certainty::Possible));
        for (object, known, expected) in [
            ("mount=kv name=a", "id=kv/data/a mount=kv name=a", likely),
            ("mount=ci name=a", "id=kv/data/a mount=kv name=a", None),
            ("name=a note=test", "id=a name=a note=a", likely),
            ("role=a", "id=a role=a", likely),
            (
                "role=service01 mount=t note=b",
                "id=service01_t role=service01 mount=t note=a",
                possible,
            ),
            (
                "role=service01 mount=u",
                "id=service01-t role=service01 mount=t",
                None,
            ),
            ("role=b", "id=a role=a", None),
            ("note=a", "id=vpc-0a1b2c3d note=a", None),
            ("id=vpc-0a1b2c3d", "id=vpc-0a1b2c3d", likely),
            ("name=a", "id=sg-0a1b2c3d name=a", possible),
            ("note=a", "id=password-policy note=b", possible),
        ] {
            let found = compare(&schema, Storage::Service, &value(object), &value(known));
            assert_eq!(found, expected, "{object} and {known}");
        }
    }
}
