//! Merges a record and a body into the proposal that a provider is asked to plan.
//!
//! Configured values win. Computed values that are not configured keep their recorded value.
//! Applied to a completely unknown record, the same rules produce the placeholder for a data source
//! that is read during the apply.

use crate::Value;
use crate::schema::{Attribute, AttributeKind, NestedBlock, Nesting};

use crate::contract::shape::{Shape, elements, part};

/// Merges the recorded object `prior` with `config`, which is a complete object, into the proposal
/// for a plan.
pub fn proposed_new(shape: Shape<'_>, prior: &Value, config: &Value) -> Value {
    match (prior, config) {
        (_, Value::Null | Value::Unknown) => prior.clone(),
        _ => merge(shape, prior, config),
    }
}

/// What is known before the apply about a data source, or about a resource whose provider cannot be
/// called yet. Computed attributes that are not configured are unknown.
pub fn placeholder(shape: Shape<'_>, config: &Value) -> Value {
    proposed_new(shape, &Value::Unknown, config)
}

/// Merges each attribute and nested block of two objects.
fn merge(shape: Shape<'_>, prior: &Value, config: &Value) -> Value {
    let mut recorded = prior.parts();
    let mut configured = config.parts();
    let attributes = shape.attributes().map(|(name, attribute)| {
        let value = merge_attribute(attribute, recorded.next(name), configured.next(name));
        (name.clone(), value)
    });
    let blocks = shape.blocks().map(|(name, nested)| {
        (
            name.clone(),
            merge_block(nested, part(prior, name), part(config, name)),
        )
    });
    Value::Map(attributes.chain(blocks).collect())
}

/// The proposed value of one attribute. A computed attribute that is not configured keeps its
/// recorded value, unless that is an optional nested object which an earlier configuration must
/// have set.
fn merge_attribute(attribute: &Attribute, prior: &Value, config: &Value) -> Value {
    if attribute.computed && config.is_null() {
        if let AttributeKind::Nested(nesting, attributes) = &attribute.kind
            && attribute.optional
            && was_configured(*nesting, attributes.into(), prior)
        {
            return Value::Null;
        }
        return prior.clone();
    }
    match &attribute.kind {
        AttributeKind::Nested(nesting, attributes) => {
            merge_nested(*nesting, attributes.into(), prior, config, false)
        }
        AttributeKind::Type(_) => config.clone(),
    }
}

/// Whether a recorded object has, at any depth, a value that only a configuration can set.
fn was_configured(nesting: Nesting, shape: Shape<'_>, prior: &Value) -> bool {
    let is_configured = |attribute: &Attribute, value: &Value| match &attribute.kind {
        _ if !attribute.computed => !value.is_null(),
        AttributeKind::Nested(nesting, attributes) => {
            was_configured(*nesting, attributes.into(), value)
        }
        AttributeKind::Type(_) => false,
    };
    elements(nesting, prior).into_iter().any(|element| {
        shape
            .attributes()
            .any(|(name, attribute)| is_configured(attribute, element.attribute(name)))
    })
}

fn merge_block(nested: &NestedBlock, prior: &Value, config: &Value) -> Value {
    merge_nested(nested.nesting, (&nested.block).into(), prior, config, true)
}

/// Merges a nested block (`is_block`) or a nested attribute. Each configured element is merged with
/// the recorded one at the same index or key or, in a set, with one that could have come from it.
///
/// An unknown record makes the computed attributes in lists and maps unknown too. In a set, each
/// recorded element is used at most once, and an element without a match is merged with null.
fn merge_nested(
    nesting: Nesting,
    shape: Shape<'_>,
    prior: &Value,
    config: &Value,
    is_block: bool,
) -> Value {
    let inner = |prior: &Value, config: &Value| {
        if is_block {
            proposed_new(shape, prior, config)
        } else {
            merge_object(shape, prior, config)
        }
    };

    match (nesting, config) {
        (_, Value::Unknown | Value::Null) => config.clone(),
        (Nesting::Single | Nesting::Group, config) => inner(prior, config),
        (Nesting::List, Value::List(elements)) => {
            let prior_at = |index: usize| prior.as_list().and_then(|prior| prior.get(index));
            let merged = elements.iter().enumerate().map(|(index, element)| {
                match (prior, prior_at(index)) {
                    (Value::Unknown, _) => inner(&Value::Unknown, element),
                    (_, Some(prior)) => inner(prior, element),
                    (_, None) => element.clone(),
                }
            });
            Value::List(merged.collect())
        }
        (Nesting::Map, Value::Map(entries)) => Value::Map(
            entries
                .iter()
                .map(|(key, element)| (key.clone(), inner(part(prior, key), element)))
                .collect(),
        ),
        (Nesting::Set, Value::List(elements)) => {
            let mut unused: Vec<&Value> = prior.as_list().unwrap_or_default().iter().collect();
            let mut merged = Vec::with_capacity(elements.len());
            for element in elements {
                let found = unused
                    .iter()
                    .position(|prior| could_come_from(shape, prior, element));
                let prior = found.map_or(&Value::Null, |index| unused.remove(index));
                merged.push(inner(prior, element));
            }
            Value::set(merged)
        }
        (_, config) => config.clone(),
    }
}

/// Merges nested attributes. An object that is not configured is null, and a missing record counts
/// as null.
fn merge_object(shape: Shape<'_>, prior: &Value, config: &Value) -> Value {
    match config {
        Value::Null | Value::Unknown => config.clone(),
        config => merge(shape, prior, config),
    }
}

/// Whether an element of a recorded set could have resulted from a configured element. They may
/// differ only in computed attributes that are not configured and, as in Terraform, in nested
/// objects that the record lacks.
fn could_come_from(shape: Shape<'_>, prior: &Value, config: &Value) -> bool {
    if prior == config {
        return true;
    }
    if prior.as_map().is_none() || config.as_map().is_none() {
        return false;
    }
    let attributes = shape.attributes().all(|(name, attribute)| {
        let prior = prior.attribute(name);
        let config = config.attribute(name);
        prior == config
            || attribute.computed && config.is_null()
            || match &attribute.kind {
                AttributeKind::Nested(nesting, attributes) => {
                    nested_could_come_from(*nesting, attributes.into(), prior, config)
                }
                AttributeKind::Type(_) => false,
            }
    });
    attributes
        && shape.blocks().all(|(name, nested)| {
            let prior = prior.attribute(name);
            let config = config.attribute(name);
            prior == config
                || nested_could_come_from(nested.nesting, (&nested.block).into(), prior, config)
        })
}

/// Like [`could_come_from`], for the value of a nested block or attribute. The elements of nested
/// sets cannot be matched up, so sets never qualify.
fn nested_could_come_from(
    nesting: Nesting,
    shape: Shape<'_>,
    prior: &Value,
    config: &Value,
) -> bool {
    match (nesting, prior, config) {
        (Nesting::Set, ..) => false,
        (_, Value::Null, _) => true,
        (Nesting::Single | Nesting::Group, prior, config) => could_come_from(shape, prior, config),
        (Nesting::List, Value::List(prior), Value::List(config)) => {
            prior.len() <= config.len()
                && prior
                    .iter()
                    .zip(config)
                    .all(|(prior, config)| could_come_from(shape, prior, config))
        }
        (Nesting::Map, Value::Map(prior), Value::Map(config)) => {
            prior.iter().all(|(key, prior)| {
                config
                    .get(key)
                    .is_some_and(|config| could_come_from(shape, prior, config))
            })
        }
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Type;
    use crate::contract::testing::{block, both, computed, nested, object, optional, schema};
    use crate::schema::Block;

    fn sample() -> Block {
        let mut sample = schema([
            ("name", optional(Type::String)),
            ("id", computed(Type::String)),
            ("size", both(Type::Number)),
        ]);
        let inner = || {
            [
                ("key", optional(Type::String)),
                ("made", computed(Type::String)),
            ]
        };
        sample
            .attributes
            .insert("list".into(), nested(Nesting::List, inner()));
        sample
            .attributes
            .insert("set".into(), nested(Nesting::Set, inner()));
        let mut kept = nested(Nesting::Single, inner());
        kept.computed = true;
        sample.attributes.insert("kept".into(), kept);
        sample
            .blocks
            .insert("disk".into(), block(Nesting::List, schema(inner())));
        sample
    }

    fn check(prior: Value, config: Value, expected: &[(&str, Value)]) {
        let sample = sample();
        let shape = Shape::from(&sample);
        let complete = |value: &Value| {
            if value.is_null() {
                Value::Null
            } else {
                shape.complete(value)
            }
        };
        let proposed = proposed_new(shape, &complete(&prior), &complete(&config));
        for (name, expected) in expected {
            assert_eq!(proposed.attribute(name), expected, "{name}");
        }
    }

    fn pair(key: impl Into<Value>, made: impl Into<Value>) -> Value {
        object([("key", key.into()), ("made", made.into())])
    }

    #[test]
    fn an_element_of_a_set_keeps_its_computed_values_when_it_gains_a_block() {
        let mut index = schema([("size", both(Type::Number))]);
        index.blocks.insert(
            "limit".into(),
            block(Nesting::List, schema([("max", optional(Type::Number))])),
        );
        let indexes = block(Nesting::Set, index);
        let value = |size: Value, limits: usize| {
            let limit = Value::List(vec![object([("max", 1.into())]); limits]);
            Value::List(vec![object([("size", size), ("limit", limit)])])
        };
        let merged = |before, after| {
            merge_block(
                &indexes,
                &value(0.into(), before),
                &value(Value::Null, after),
            )
        };
        assert_eq!(merged(0, 1), value(0.into(), 1));
        assert_eq!(merged(1, 0), value(Value::Null, 0));
    }

    #[test]
    fn configured_values_win_and_computed_ones_stay() {
        let prior = object([("name", "a".into()), ("id", "1".into()), ("size", 3.into())]);
        check(
            prior.clone(),
            object([("name", "b".into())]),
            &[("name", "b".into()), ("id", "1".into()), ("size", 3.into())],
        );
        check(
            prior.clone(),
            object([("size", Value::Unknown)]),
            &[("name", Value::Null), ("size", Value::Unknown)],
        );
        check(
            Value::Null,
            object([("name", "b".into())]),
            &[
                ("name", "b".into()),
                ("id", Value::Null),
                ("disk", Value::List(vec![])),
            ],
        );
    }

    #[test]
    fn lists_match_by_index_and_sets_by_what_is_configured() {
        let prior = object([
            ("list", Value::List(vec![pair("a", "1")])),
            ("set", Value::List(vec![pair("a", "1"), pair("b", "2")])),
            ("disk", Value::List(vec![pair("a", "1")])),
        ]);
        let configured = |keys: &[&str]| {
            Value::List(
                keys.iter()
                    .map(|key| object([("key", (*key).into())]))
                    .collect(),
            )
        };
        let config = object([
            ("list", configured(&["x", "y"])),
            ("set", configured(&["b", "c"])),
            ("disk", configured(&["a", "b"])),
        ]);
        check(
            prior,
            config,
            &[
                (
                    "list",
                    Value::List(vec![pair("x", "1"), pair("y", Value::Null)]),
                ),
                (
                    "set",
                    Value::set(vec![pair("b", "2"), pair("c", Value::Null)]),
                ),
                (
                    "disk",
                    Value::List(vec![pair("a", "1"), pair("b", Value::Null)]),
                ),
            ],
        );
    }

    #[test]
    fn a_computed_nested_attribute_goes_once_its_configuration_does() {
        check(
            object([("kept", pair("a", "1"))]),
            object::<&str>([]),
            &[("kept", Value::Null)],
        );
        check(
            object([("kept", pair(Value::Null, "1"))]),
            object::<&str>([]),
            &[("kept", pair(Value::Null, "1"))],
        );
    }

    #[test]
    fn a_placeholder_is_unknown_where_it_is_computed() {
        let sample = sample();
        let shape = Shape::from(&sample);
        let config = shape.complete(&object([
            ("name", "a".into()),
            ("list", Value::List(vec![object([("key", "k".into())])])),
        ]));
        let value = placeholder(shape, &config);
        assert_eq!(value.attribute("id"), &Value::Unknown);
        assert_eq!(value.attribute("name"), &Value::from("a"));
        assert_eq!(
            value.attribute("list"),
            &Value::List(vec![pair("k", Value::Unknown)])
        );
        assert_eq!(value.attribute("disk"), &Value::List(vec![]));
    }
}
