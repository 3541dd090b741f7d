//! The keys of sensitive maps. In a table from tokens to users, the keys are the secret.

use std::collections::{BTreeSet, HashSet};

use pravo_model::contract::shape::Shape;
use pravo_model::schema::{AttributeKind, Block};
use pravo_model::{Type, Value};

use crate::MIN_LENGTH;

/// The keys at any depth of some values, without those that are too short to be masked.
pub(crate) fn all_keys<'v>(values: &[&'v Value]) -> BTreeSet<&'v str> {
    let mut keys = BTreeSet::new();
    let mut unvisited = values.to_vec();
    while let Some(value) = unvisited.pop() {
        match value {
            Value::List(elements) => unvisited.extend(elements),
            Value::Map(entries) => {
                let names = entries.iter().map(|(key, _)| key.as_str());
                keys.extend(names.filter(|key| key.len() >= MIN_LENGTH));
                unvisited.extend(entries.values());
            }
            _ => {}
        }
    }
    keys
}

/// The keys in the `sensitive_parts` of `object` that are not public anyway. A key is public if one
/// of the `schemas` has an attribute of that name, or if a visible attribute contains it as a word.
pub(crate) fn secret_keys<'v>(
    object: &Value,
    sensitive_parts: &[&'v Value],
    schemas: &[&Block],
) -> BTreeSet<&'v str> {
    let mut keys = all_keys(sensitive_parts);
    if keys.is_empty() {
        return keys;
    }

    for schema in schemas {
        remove_declared_names(&mut keys, (*schema).into());
    }
    remove_visible_words(&mut keys, object, sensitive_parts);
    keys
}

fn remove_declared_names(keys: &mut BTreeSet<&str>, shape: Shape<'_>) {
    for (name, attribute) in shape.attributes() {
        keys.remove(name.as_str());
        match &attribute.kind {
            AttributeKind::Type(kind) => remove_names_in_type(keys, kind),
            AttributeKind::Nested(_, attributes) => remove_declared_names(keys, attributes.into()),
        }
    }
    for (name, nested) in shape.blocks() {
        keys.remove(name.as_str());
        remove_declared_names(keys, (&nested.block).into());
    }
}

fn remove_names_in_type(keys: &mut BTreeSet<&str>, kind: &Type) {
    match kind {
        Type::Object(attributes) => {
            for (name, attribute) in attributes {
                keys.remove(name.as_str());
                remove_names_in_type(keys, attribute);
            }
        }
        Type::Tuple(elements) => {
            for element in elements {
                remove_names_in_type(keys, element);
            }
        }
        Type::List(element) | Type::Set(element) | Type::Map(element) => {
            remove_names_in_type(keys, element);
        }
        Type::Bool | Type::Number | Type::String | Type::Dynamic => {}
    }
}

/// Removes the words in the strings of `object` that are outside its `sensitive_parts`. A secret is
/// often stored under the name of its only key, as in `app/db_password`.
fn remove_visible_words(keys: &mut BTreeSet<&str>, object: &Value, sensitive_parts: &[&Value]) {
    let is_separator = |c: char| !c.is_alphanumeric() && !matches!(c, '_' | '-' | '.');
    let hidden: HashSet<*const Value> = sensitive_parts
        .iter()
        .map(|part| std::ptr::from_ref(*part))
        .collect();

    let mut unvisited = vec![object];
    while let Some(value) = unvisited.pop() {
        if hidden.contains(&std::ptr::from_ref(value)) {
            continue;
        }
        match value {
            Value::List(elements) => unvisited.extend(elements),
            Value::Map(entries) => unvisited.extend(entries.values()),
            Value::String(text) => {
                for word in text.split(is_separator) {
                    keys.remove(word);
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use pravo_model::schema::{Attribute, AttributeKind, Block};
    use pravo_model::{Path, Type, Value};

    use crate::{SENSITIVE, Secrets};

    /// The secrets of an object whose attribute `data` is a sensitive map with these keys.
    fn secrets_with_keys(keys: &[&str]) -> Secrets {
        let mut schema = Block::default();
        for name in ["name", "token"] {
            let attribute = Attribute::new(AttributeKind::Type(Type::String));
            schema.attributes.insert(name.into(), attribute);
        }
        let data = Value::object(keys.iter().map(|key| (*key, "hidden also_hidden".into())));
        let object = Value::object([("data", data), ("name", "app/db_password".into())]);

        let mut secrets = Secrets::default();
        secrets.add_parts(&object, &[Path::attribute("data")], &[&schema]);
        secrets
    }

    #[test]
    fn a_key_is_masked_whatever_it_looks_like() {
        let keys = ["tok_4f9a8b7c", "acme", "fallback", "also_hidden"];
        let secrets = secrets_with_keys(&keys);

        for key in keys {
            assert_eq!(
                secrets.redact(&format!("PUT /kv/{key}?")),
                format!("PUT /kv/{SENSITIVE}?")
            );
            assert!(!secrets.occur_in(key));
        }
    }

    #[test]
    fn a_key_that_the_schema_or_a_visible_attribute_shows_is_not_masked() {
        let message = "the token of db_password has no name";
        let secrets = secrets_with_keys(&["token", "db_password", "name"]);
        assert_eq!(secrets.redact(message), message);
    }

    #[test]
    fn a_part_of_a_key_or_a_longer_word_is_not_masked() {
        let message = "the connection to that airport is not portable";
        let secrets = secrets_with_keys(&["port", "connection-4f9a8b7c"]);
        assert_eq!(secrets.redact(message), message);
    }
}
