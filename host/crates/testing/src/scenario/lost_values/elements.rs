//! Finds an element of a list or a set in another version of that collection.
//!
//! Positions prove little: an insertion shifts the elements, and a new element inherits nothing from
//! the element that had its position.

use pravo_model::Value;
use pravo_model::contract::shape::{Shape, elements};
use pravo_model::schema::{AttributeKind, Nesting};

use super::comparison::is_empty;

/// The attributes by which the elements of a computed list usually differ.
const IDENTIFYING: [&str; 3] = ["id", "key", "name"];

/// The element of `others` that the code declares like the element of `own` at `index`. If the code
/// has edited that element, it is the only other one with the same required attributes or the same
/// computed `id`.
pub(super) fn same_configured_element<'v>(
    shape: Shape<'_>,
    own: &[Value],
    index: usize,
    others: &'v Value,
) -> Option<&'v Value> {
    let element = own.get(index)?;
    let others = others.as_list()?;

    // Elements that are declared alike correspond in their order.
    let is_alike = |other: &&Value| is_declared_alike(shape, element, other);
    let rank = own.iter().take(index).filter(is_alike).count();
    if let Some(other) = others.iter().filter(is_alike).nth(rank) {
        return Some(other);
    }

    let mut edited = others.iter().filter(|other| {
        let has_stayed = own.iter().any(|one| is_declared_alike(shape, one, other));
        !has_stayed && (has_same_required(shape, element, other) || has_same("id", element, other))
    });
    match (edited.next(), edited.next()) {
        (Some(only), None) => Some(only),
        _ => None,
    }
}

/// Whether two objects are equal, apart from their computed attributes.
fn is_declared_alike(shape: Shape<'_>, one: &Value, other: &Value) -> bool {
    let has_same_attributes = shape.attributes().all(|(name, attribute)| {
        let own = one.attribute(name);
        let others = other.attribute(name);
        match &attribute.kind {
            _ if attribute.computed => true,
            AttributeKind::Nested(nesting, attributes) => {
                are_declared_alike(*nesting, attributes.into(), own, others)
            }
            AttributeKind::Type(_) => own == others,
        }
    });
    has_same_attributes
        && shape.blocks().all(|(name, nested)| {
            let shape = (&nested.block).into();
            are_declared_alike(
                nested.nesting,
                shape,
                one.attribute(name),
                other.attribute(name),
            )
        })
}

fn are_declared_alike(nesting: Nesting, shape: Shape<'_>, one: &Value, other: &Value) -> bool {
    let own = elements(nesting, one);
    let others = elements(nesting, other);
    let has_counterpart = |element: &&Value| {
        let mut others = others.iter();
        others.any(|other| is_declared_alike(shape, element, other))
    };
    own.len() == others.len() && own.iter().all(has_counterpart)
}

fn has_same_required(shape: Shape<'_>, one: &Value, other: &Value) -> bool {
    let required = shape.attributes().filter(|(_, one)| one.required);
    let mut required = required.peekable();
    required.peek().is_some()
        && required.all(|(name, _)| one.attribute(name) == other.attribute(name))
}

fn has_same(name: &str, one: &Value, other: &Value) -> bool {
    !is_empty(one.attribute(name)) && one.attribute(name) == other.attribute(name)
}

/// The object in the wholly computed list `others` that stands for the same thing as `element`,
/// which is one of `own`.
pub(super) fn same_computed_element<'v>(
    own: &[Value],
    element: &Value,
    others: &'v Value,
) -> Option<&'v Value> {
    element.as_map()?;
    let others = others.as_list()?;
    let mut names = IDENTIFYING.into_iter();
    match (
        names.find(|name| !is_empty(element.attribute(name))),
        others,
    ) {
        (Some(name), _) => others.iter().find(|other| has_same(name, element, other)),
        (None, [only]) if own.len() == 1 => Some(only),
        (None, _) => None,
    }
}
