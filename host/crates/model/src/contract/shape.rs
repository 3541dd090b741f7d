//! Works on objects according to their schema: completes a body, builds an empty object, and checks
//! types.
//!
//! A completed object has every attribute and nested block of its schema. A missing attribute or
//! single block is null, and a missing collection of blocks is empty. Recursion follows the schema,
//! whose depth is limited when it is decoded.

use std::collections::BTreeMap;

use crate::schema::{Attribute, AttributeKind, Block, NestedBlock, Nesting};
use crate::{Entries, Name, Type, Value};

/// The attributes and nested blocks at one level, either of a block or of an attribute that has its
/// own attributes.
#[derive(Clone, Copy, Debug)]
pub struct Shape<'a> {
    attributes: &'a BTreeMap<Name, Attribute>,
    blocks: Option<&'a BTreeMap<Name, NestedBlock>>,
}

impl<'a> From<&'a Block> for Shape<'a> {
    fn from(block: &'a Block) -> Self {
        Self {
            attributes: &block.attributes,
            blocks: Some(&block.blocks),
        }
    }
}

impl<'a> From<&'a BTreeMap<Name, Attribute>> for Shape<'a> {
    fn from(attributes: &'a BTreeMap<Name, Attribute>) -> Self {
        Self {
            attributes,
            blocks: None,
        }
    }
}

impl<'a> Shape<'a> {
    /// The attributes by name.
    pub fn attributes(self) -> impl Iterator<Item = (&'a Name, &'a Attribute)> {
        self.attributes.iter()
    }

    /// The nested blocks by name.
    pub fn blocks(self) -> impl Iterator<Item = (&'a Name, &'a NestedBlock)> {
        self.blocks.into_iter().flatten()
    }

    /// One attribute.
    pub fn attribute(self, name: &str) -> Option<&'a Attribute> {
        self.attributes.get(name)
    }

    /// One nested block.
    pub fn block(self, name: &str) -> Option<&'a NestedBlock> {
        self.blocks.and_then(|blocks| blocks.get(name))
    }

    /// Fills in everything that a body leaves out.
    pub fn complete(self, config: &Value) -> Value {
        let entries = match config {
            Value::Unknown => return Value::Unknown,
            Value::Map(entries) => Some(entries),
            _ => None,
        };
        let get = |name: &str| entries.and_then(|entries| entries.get(name));
        let mut members = config.members();
        let attributes = self.attributes().map(|(name, attribute)| {
            (
                name.clone(),
                complete_attribute(&attribute.kind, members.next(name)),
            )
        });
        let blocks = self.blocks().map(|(name, nested)| {
            (
                name.clone(),
                complete_block(nested, get(name).unwrap_or(&Value::Null)),
            )
        });
        Value::Map(attributes.chain(blocks).collect())
    }

    /// The object in which nothing is configured.
    pub fn empty(self) -> Value {
        self.complete(&Value::Map(Entries::new()))
    }
}

/// Fills in what the value of an attribute leaves out. A null stays null.
fn complete_attribute(kind: &AttributeKind, value: &Value) -> Value {
    match kind {
        AttributeKind::Type(kind) => complete_type(kind, value),
        AttributeKind::Nested(nesting, attributes) if !value.is_null() => {
            each(*nesting, value, |element| {
                if element.is_null() {
                    Value::Null
                } else {
                    Shape::from(attributes).complete(element)
                }
            })
        }
        AttributeKind::Nested(..) => Value::Null,
    }
}

/// Fills in what the value of a nested block leaves out. A missing collection becomes empty.
fn complete_block(nested: &NestedBlock, value: &Value) -> Value {
    let shape = Shape::from(&nested.block);
    match (nested.nesting, value) {
        (Nesting::Single, Value::Null) => Value::Null,
        (Nesting::Group, Value::Null) => shape.empty(),
        (Nesting::List | Nesting::Set, Value::Null) => Value::List(Vec::new()),
        (Nesting::Map, Value::Null) => Value::Map(Entries::new()),
        (nesting, value) => each(nesting, value, |element| shape.complete(element)),
    }
}

/// Applies a function to the object or to every element of a collection of objects.
pub fn each(nesting: Nesting, value: &Value, apply: impl Fn(&Value) -> Value) -> Value {
    match (nesting, value) {
        (Nesting::Single | Nesting::Group, value) => apply(value),
        (Nesting::Set, Value::List(elements)) => Value::set(elements.iter().map(apply).collect()),
        (Nesting::List, Value::List(elements)) => Value::List(elements.iter().map(apply).collect()),
        (Nesting::Map, Value::Map(entries)) => Value::Map(
            entries
                .iter()
                .map(|(key, element)| (key.clone(), apply(element)))
                .collect(),
        ),
        (_, value) => value.clone(),
    }
}

/// Adds null for each attribute that is missing from an object, at any depth of a value of the type
/// `kind`.
fn complete_type(kind: &Type, value: &Value) -> Value {
    match (kind, value) {
        (Type::Object(attributes), Value::Map(entries)) => Value::Map(
            attributes
                .iter()
                .map(|(name, kind)| {
                    (
                        name.clone(),
                        entries
                            .get(name)
                            .map_or(Value::Null, |value| complete_type(kind, value)),
                    )
                })
                .collect(),
        ),
        (Type::List(kind), Value::List(elements)) => Value::List(
            elements
                .iter()
                .map(|element| complete_type(kind, element))
                .collect(),
        ),
        (Type::Set(kind), Value::List(elements)) => Value::set(
            elements
                .iter()
                .map(|element| complete_type(kind, element))
                .collect(),
        ),
        (Type::Map(kind), Value::Map(entries)) => Value::Map(
            entries
                .iter()
                .map(|(key, element)| (key.clone(), complete_type(kind, element)))
                .collect(),
        ),
        (Type::Tuple(kinds), Value::List(elements)) => Value::List(
            kinds
                .iter()
                .zip(elements)
                .map(|(kind, element)| complete_type(kind, element))
                .collect(),
        ),
        _ => value.clone(),
    }
}

/// Whether a value conforms to a type. Null and unknown conform to every type.
pub fn conforms(value: &Value, kind: &Type) -> bool {
    match (kind, value) {
        (_, Value::Null | Value::Unknown) | (Type::Dynamic, _) => true,
        (Type::Bool, Value::Bool(_))
        | (Type::Number, Value::Number(_))
        | (Type::String, Value::String(_)) => true,
        (Type::List(kind) | Type::Set(kind), Value::List(elements)) => {
            elements.iter().all(|element| conforms(element, kind))
        }
        (Type::Map(kind), Value::Map(entries)) => {
            entries.values().all(|element| conforms(element, kind))
        }
        (Type::Tuple(kinds), Value::List(elements)) => {
            kinds.len() == elements.len()
                && kinds
                    .iter()
                    .zip(elements)
                    .all(|(kind, element)| conforms(element, kind))
        }
        (Type::Object(attributes), Value::Map(entries)) => {
            attributes.len() == entries.len()
                && attributes
                    .iter()
                    .zip(entries)
                    .all(|((name, kind), (own, value))| name == own && conforms(value, kind))
        }
        _ => false,
    }
}

/// An attribute of an object. It is unknown if the object is unknown, and null if there is no such
/// attribute.
pub fn part<'v>(value: &'v Value, name: &str) -> &'v Value {
    match value {
        Value::Unknown => value,
        value => value.attribute(name),
    }
}

/// Replaces every unknown by null.
pub fn known_part(value: &Value) -> Value {
    match value {
        Value::Unknown => Value::Null,
        Value::List(elements) => Value::List(elements.iter().map(known_part).collect()),
        Value::Map(entries) => Value::Map(
            entries
                .iter()
                .map(|(key, value)| (key.clone(), known_part(value)))
                .collect(),
        ),
        value => value.clone(),
    }
}

/// Like [`known_part`], for the result of a failed change: an unknown attribute keeps its value
/// from `prior`, which may be a secret that cannot be read again. Elements of lists and sets cannot
/// be matched with those of `prior`, so unknown values in them become null.
pub fn known_part_or_prior(value: &Value, prior: &Value) -> Value {
    match value {
        Value::Unknown => prior.clone(),
        Value::Map(entries) => Value::Map(
            entries
                .iter()
                .map(|(key, entry)| {
                    (
                        key.clone(),
                        known_part_or_prior(entry, prior.attribute(key)),
                    )
                })
                .collect(),
        ),
        value => known_part(value),
    }
}

/// Sets the value at a path to null, if it exists.
pub fn clear(value: &mut Value, steps: &[crate::PathStep]) {
    use crate::PathStep;
    let Some((first, rest)) = steps.split_first() else {
        *value = Value::Null;
        return;
    };
    let inner = match (first, value) {
        (PathStep::Attribute(name) | PathStep::Key(name), Value::Map(entries)) => {
            entries.get_mut(name)
        }
        (PathStep::Index(index), Value::List(elements)) => usize::try_from(*index)
            .ok()
            .and_then(|index| elements.get_mut(index)),
        // A set element has no position, so the whole set is cleared.
        (PathStep::Element(_), value) => {
            *value = Value::Null;
            None
        }
        _ => None,
    };
    if let Some(inner) = inner {
        clear(inner, rest);
    }
}

/// The first write-only attribute that is not null. In an object from a provider, that is a
/// provider bug.
pub fn write_only_set(shape: Shape<'_>, value: &Value) -> Option<Name> {
    let mut members = value.members();
    let in_attributes = shape.attributes().find_map(|(name, attribute)| {
        let value = members.next(name);
        if attribute.write_only && !value.is_null() {
            return Some(name.clone());
        }
        match &attribute.kind {
            AttributeKind::Nested(nesting, attributes) => elements(*nesting, value)
                .into_iter()
                .find_map(|element| write_only_set(attributes.into(), element)),
            AttributeKind::Type(_) => None,
        }
    });
    in_attributes.or_else(|| {
        shape.blocks().find_map(|(name, nested)| {
            let elements = elements(nested.nesting, value.attribute(name));
            elements
                .into_iter()
                .find_map(|element| write_only_set((&nested.block).into(), element))
        })
    })
}

/// Sets every write-only attribute to null, as a provider does in its plans.
pub fn without_write_only(shape: Shape<'_>, value: &Value) -> Value {
    let Value::Map(entries) = value else {
        return value.clone();
    };
    let part = |name: &Name, value: &Value| {
        if let Some(attribute) = shape.attribute(name) {
            return match &attribute.kind {
                _ if attribute.write_only => Value::Null,
                AttributeKind::Nested(nesting, attributes) => each(*nesting, value, |element| {
                    without_write_only(attributes.into(), element)
                }),
                AttributeKind::Type(_) => value.clone(),
            };
        }
        match shape.block(name) {
            Some(nested) => each(nested.nesting, value, |element| {
                without_write_only((&nested.block).into(), element)
            }),
            None => value.clone(),
        }
    };
    Value::Map(
        entries
            .iter()
            .map(|(name, value)| (name.clone(), part(name, value)))
            .collect(),
    )
}

/// The objects in a nested value: the value itself, or the elements of a collection.
pub fn elements(nesting: Nesting, value: &Value) -> Vec<&Value> {
    match (nesting, value) {
        (Nesting::Single | Nesting::Group, Value::Map(_)) => vec![value],
        (Nesting::List | Nesting::Set, Value::List(elements)) => elements.iter().collect(),
        (Nesting::Map, Value::Map(entries)) => entries.values().collect(),
        _ => Vec::new(),
    }
}

/// A short, JSON-like form of a value for messages.
pub fn brief(value: &Value) -> String {
    let text = match value {
        Value::Null => "null".to_owned(),
        Value::Unknown => "(known after apply)".to_owned(),
        Value::Bool(truth) => truth.to_string(),
        Value::Number(number) => number.to_string(),
        Value::String(text) => format!("{text:?}"),
        Value::List(elements) => format!("a list of {}", elements.len()),
        Value::Map(entries) => format!("an object of {}", entries.len()),
    };
    match text.char_indices().nth(60) {
        Some((at, _)) => format!("{}…", text.get(..at).unwrap_or("")),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::contract::testing::{block, nested, object, optional, schema};

    #[test]
    fn an_unknown_value_keeps_the_prior_one_unless_it_is_in_a_list() {
        let with = |secret: Value, listed: Value| {
            Value::object([
                ("secret", secret.clone()),
                ("nested", Value::object([("secret", secret)])),
                ("list", Value::List(vec![listed])),
            ])
        };
        let prior = with("issued".into(), "another's".into());
        let unknown = with(Value::Unknown, Value::Unknown);
        assert_eq!(
            known_part_or_prior(&unknown, &prior),
            with("issued".into(), Value::Null)
        );

        let cleared = with(Value::Null, "new".into());
        assert_eq!(known_part_or_prior(&cleared, &prior), cleared);
        assert_eq!(
            known_part_or_prior(&unknown, &Value::Null),
            known_part(&unknown)
        );
    }

    #[test]
    fn a_completed_object_has_every_attribute_and_block() {
        let inner = schema([("a", optional(Type::String))]);
        let mut outer = schema([
            ("x", optional(Type::Number)),
            (
                "o",
                optional(Type::Object([("k".into(), Type::Bool)].into())),
            ),
        ]);
        outer.blocks = [
            ("single".into(), block(Nesting::Single, inner.clone())),
            ("group".into(), block(Nesting::Group, inner.clone())),
            ("list".into(), block(Nesting::List, inner.clone())),
            ("map".into(), block(Nesting::Map, inner)),
        ]
        .into();
        outer.attributes.insert(
            "n".into(),
            nested(
                Nesting::List,
                [("p", optional(Type::String)), ("q", optional(Type::String))],
            ),
        );
        let config = object([
            ("o", object::<&str>([])),
            ("list", Value::List(vec![object::<&str>([])])),
            ("n", Value::List(vec![object([("p", "1".into())])])),
        ]);
        let expected = object([
            ("x", Value::Null),
            ("o", object([("k", Value::Null)])),
            (
                "n",
                Value::List(vec![object([("p", "1".into()), ("q", Value::Null)])]),
            ),
            ("single", Value::Null),
            ("group", object([("a", Value::Null)])),
            ("list", Value::List(vec![object([("a", Value::Null)])])),
            ("map", object::<&str>([])),
        ]);
        let complete = Shape::from(&outer).complete(&config);
        assert_eq!(complete, expected);
        assert!(conforms(&complete, &outer.value_type()));
        assert!(!conforms(&config, &outer.value_type()));
    }

    #[test]
    fn clearing_follows_paths() {
        use crate::PathStep;
        let mut value = object([
            ("a", object([("b", "x".into())])),
            ("c", Value::List(vec!["y".into()])),
        ]);
        clear(
            &mut value,
            &[
                PathStep::Attribute("a".into()),
                PathStep::Attribute("b".into()),
            ],
        );
        clear(
            &mut value,
            &[PathStep::Attribute("c".into()), PathStep::Index(0)],
        );
        clear(
            &mut value,
            &[PathStep::Attribute("z".into()), PathStep::Index(0)],
        );
        assert_eq!(
            value,
            object([
                ("a", object([("b", Value::Null)])),
                ("c", Value::List(vec![Value::Null]))
            ])
        );
    }
}
