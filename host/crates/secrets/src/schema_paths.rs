//! The parts of a value that its schema declares sensitive or write-only.

use pravo_model::contract::shape::{Shape, elements};
use pravo_model::schema::{AttributeKind, Nesting};
use pravo_model::{Path, PathStep, Value};

/// The paths of the sensitive and write-only attributes that are set in `value`.
pub fn sensitive_paths(shape: Shape<'_>, value: &Value) -> Vec<Path> {
    let mut paths = Vec::new();
    collect_sensitive(shape, value, &Path::root(), &mut paths);
    paths
}

/// The values of the sensitive and write-only attributes in `object`. Unlike [`sensitive_paths`],
/// this leaves out the other attributes of a set's elements.
pub(crate) fn sensitive_values<'v>(shape: Shape<'_>, object: &'v Value) -> Vec<&'v Value> {
    let mut values = Vec::new();
    for (name, attribute) in shape.attributes() {
        let value = object.attribute(name);
        if attribute.sensitive || attribute.write_only {
            values.push(value);
        } else if let AttributeKind::Nested(nesting, attributes) = &attribute.kind {
            for element in elements(*nesting, value) {
                values.extend(sensitive_values(attributes.into(), element));
            }
        }
    }
    for (name, nested) in shape.blocks() {
        for element in elements(nested.nesting, object.attribute(name)) {
            values.extend(sensitive_values((&nested.block).into(), element));
        }
    }
    values
}

/// Whether an attribute at any depth is sensitive or, if `write_only` is set, write-only.
pub fn holds_secrets(shape: Shape<'_>, write_only: bool) -> bool {
    shape.attributes().any(|(_, attribute)| {
        attribute.sensitive
            || write_only && attribute.write_only
            || matches!(&attribute.kind, AttributeKind::Nested(_, attributes) if holds_secrets(attributes.into(), write_only))
    }) || shape.blocks().any(|(_, nested)| holds_secrets((&nested.block).into(), write_only))
}

/// Adds the paths of the sensitive and write-only attributes in the object `value`, which is at
/// `path`.
fn collect_sensitive(shape: Shape<'_>, value: &Value, path: &Path, paths: &mut Vec<Path>) {
    let mut members = value.members();
    for (name, attribute) in shape.attributes() {
        let value = members.next(name);
        let path = || path.then(PathStep::Attribute(name.clone()));
        match &attribute.kind {
            _ if value.is_null() => {}
            _ if attribute.sensitive || attribute.write_only => paths.push(path()),
            AttributeKind::Nested(nesting, attributes) => {
                collect_nested(*nesting, attributes.into(), value, &path(), paths)
            }
            AttributeKind::Type(_) => {}
        }
    }
    for (name, nested) in shape.blocks() {
        let path = path.then(PathStep::Attribute(name.clone()));
        collect_nested(
            nested.nesting,
            (&nested.block).into(),
            value.attribute(name),
            &path,
            paths,
        );
    }
}

/// Calls [`collect_sensitive`] for each element of a nested block or attribute.
fn collect_nested(
    nesting: Nesting,
    shape: Shape<'_>,
    value: &Value,
    path: &Path,
    paths: &mut Vec<Path>,
) {
    match (nesting, value) {
        // Set elements have no positions, so one sensitive part hides the whole set.
        (Nesting::Set, value)
            if elements(nesting, value)
                .iter()
                .any(|element| !sensitive_paths(shape, element).is_empty()) =>
        {
            paths.push(path.clone())
        }
        (Nesting::Single | Nesting::Group, value) => collect_sensitive(shape, value, path, paths),
        (Nesting::List, Value::List(elements)) => {
            for (index, element) in elements.iter().enumerate() {
                collect_sensitive(
                    shape,
                    element,
                    &path.then(PathStep::Index(index as u64)),
                    paths,
                );
            }
        }
        (Nesting::Map, Value::Map(entries)) => {
            for (key, element) in entries {
                collect_sensitive(
                    shape,
                    element,
                    &path.then(PathStep::Key(key.clone())),
                    paths,
                );
            }
        }
        _ => {}
    }
}
