//! The parts of an object that a configuration can set, and configurations without some of them.

use std::collections::BTreeSet;

use pravo_model::schema::AttributeKind;
use pravo_model::{Name, Type, Value};

use crate::shape::{Shape, each};

/// An optional attribute or block with one value. It stands for all elements of the lists around it
/// that have this value, so that long lists need few attempts.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct OptionalMember {
    /// The names that lead to it.
    pub(super) names: Vec<Name>,
    pub(super) value: Value,
    /// Whether it is probably not set, as far as the value and the schema tell.
    pub(super) looks_unset: bool,
    /// Whether it has a value if it is left out.
    pub(super) is_computed: bool,
}

/// Derives a configuration from an object. It has the required members, and the optional members
/// for which `keeps` is true. `above` are the names that lead to the object.
pub(super) fn configuration(
    shape: Shape<'_>,
    object: &Value,
    above: &[Name],
    keeps: &dyn Fn(OptionalMember) -> bool,
) -> Value {
    if object.is_null() {
        return Value::Null;
    }

    let attributes = shape.attributes().filter_map(|(name, attribute)| {
        let value = object.attribute(name);
        let names = below(above, name);
        // Terraform's old SDK declares `id` as optional, but rejects it.
        let is_result = attribute.computed && (!attribute.optional || names == ["id"]);
        let is_kept = || {
            keeps(OptionalMember {
                names: names.clone(),
                value: value.clone(),
                looks_unset: is_empty(value) || attribute.deprecated.is_some(),
                is_computed: attribute.computed,
            })
        };
        if is_result || value.is_null() || (!attribute.required && !is_kept()) {
            return None;
        }
        let value = match &attribute.kind {
            AttributeKind::Type(kind) => typed(kind, value, &names, keeps),
            AttributeKind::Nested(nesting, inner) => each(*nesting, value, |one| {
                configuration(inner.into(), one, &names, keeps)
            }),
        };
        Some((name.clone(), value))
    });

    let blocks = shape.blocks().filter_map(|(name, nested)| {
        let value = object.attribute(name);
        let names = below(above, name);
        let is_kept = || {
            keeps(OptionalMember {
                names: names.clone(),
                value: value.clone(),
                looks_unset: is_empty(value) || nested.block.deprecated.is_some(),
                is_computed: true,
            })
        };
        let is_absent = value.is_null() || value.as_list().is_some_and(<[_]>::is_empty);
        (!is_absent && (nested.min_items > 0 || is_kept())).then(|| {
            let inner = |one: &Value| configuration((&nested.block).into(), one, &names, keeps);
            (name.clone(), each(nested.nesting, value, inner))
        })
    });

    Value::object(attributes.chain(blocks))
}

/// Like [`configuration`], for the value of an attribute that has a type instead of a nested
/// schema. A type does not say which attributes of its objects are required, so only empty values
/// other than numbers may be left out.
fn typed(
    kind: &Type,
    value: &Value,
    above: &[Name],
    keeps: &dyn Fn(OptionalMember) -> bool,
) -> Value {
    match (kind, value) {
        (Type::List(element) | Type::Set(element), Value::List(elements)) => Value::List(
            elements
                .iter()
                .map(|one| typed(element, one, above, keeps))
                .collect(),
        ),
        (Type::Object(kinds), Value::Map(_)) => {
            Value::object(kinds.iter().filter_map(|(name, kind)| {
                let value = value.attribute(name);
                let names = below(above, name);
                let may_be_unset = value.is_zero() && !matches!(value, Value::Number(_));
                let is_kept = || {
                    keeps(OptionalMember {
                        names: names.clone(),
                        value: value.clone(),
                        looks_unset: true,
                        is_computed: false,
                    })
                };
                (!value.is_null() && (!may_be_unset || is_kept()))
                    .then(|| (name.clone(), typed(kind, value, &names, keeps)))
            }))
        }
        _ => value.clone(),
    }
}

/// All optional members of an object, each before those inside it.
pub(super) fn all(shape: Shape<'_>, object: &Value) -> BTreeSet<OptionalMember> {
    let found = std::cell::RefCell::new(BTreeSet::new());
    configuration(shape, object, &[], &|member| {
        found.borrow_mut().insert(member);
        true
    });
    found.into_inner()
}

/// The names in `above`, followed by `name`.
fn below(above: &[Name], name: &Name) -> Vec<Name> {
    [above, std::slice::from_ref(name)].concat()
}

/// Whether a value has nothing but the zeros that Terraform's old SDK stores for "not set".
fn is_empty(value: &Value) -> bool {
    match value {
        Value::List(blocks) if !blocks.is_empty() => blocks.iter().all(|block| {
            block
                .as_map()
                .is_some_and(|members| members.values().all(is_empty))
        }),
        other => other.is_null() || other.is_zero(),
    }
}
