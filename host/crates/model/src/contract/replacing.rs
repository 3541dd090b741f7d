//! Determines which of the paths that a provider reports really force a replacement.
//!
//! Providers report paths that did not change, even for a create, and in no fixed order. Only the
//! paths that differ are kept.

use crate::schema::AttributeKind;
use crate::{Path, PathStep, Value};

use crate::contract::shape::Shape;

/// The paths that force a replacement, sorted and without duplicates. The error is a path that does
/// not exist, which is a provider bug.
///
/// Providers also report paths that have not changed. A path is kept only if its value differs, is
/// not wholly known, or is write-only and so cannot be compared. A null `prior` is a create, which
/// replaces nothing.
pub fn requires_replace(
    shape: Shape<'_>,
    prior: &Value,
    planned: &Value,
    paths: &[Path],
) -> Result<Vec<Path>, Path> {
    if prior.is_null() {
        return Ok(Vec::new());
    }
    let mut kept = Vec::new();
    for path in paths {
        // Set elements have no positions, so the whole set counts.
        let steps: Vec<PathStep> = path
            .steps()
            .iter()
            .take_while(|step| !matches!(step, PathStep::Element(_)))
            .cloned()
            .collect();
        let path = Path(steps);
        let before = prior.get(&path);
        let after = planned.get(&path);
        if before.is_none() && after.is_none() && !leads_into_schema(shape, &path) {
            return Err(path);
        }

        let before = before.unwrap_or(&Value::Null);
        let after = after.unwrap_or(&Value::Null);
        if before != after
            || !before.is_wholly_known()
            || !after.is_wholly_known()
            || is_write_only(shape, &path)
        {
            kept.push(path);
        }
    }
    kept.sort();
    kept.dedup();
    Ok(kept)
}

/// Whether a path starts at an attribute or a nested block that the schema has.
fn leads_into_schema(shape: Shape<'_>, path: &Path) -> bool {
    match path.steps().first() {
        Some(PathStep::Attribute(name)) => {
            shape.attribute(name).is_some() || shape.block(name).is_some()
        }
        _ => false,
    }
}

/// Whether a path leads to a write-only attribute, or to something inside one.
fn is_write_only(shape: Shape<'_>, path: &Path) -> bool {
    let mut shape = Some(shape);
    let mut write_only = false;
    for step in path.steps() {
        let (PathStep::Attribute(name), Some(current)) = (step, shape) else {
            continue;
        };
        if let Some(attribute) = current.attribute(name) {
            write_only |= attribute.write_only;
            shape = match &attribute.kind {
                AttributeKind::Nested(_, attributes) => Some(attributes.into()),
                AttributeKind::Type(_) => None,
            };
        } else {
            shape = current.block(name).map(|nested| (&nested.block).into());
        }
    }
    write_only
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Type;
    use crate::contract::testing::{object, optional, schema, write_only};

    #[test]
    fn only_what_differs_forces_a_replacement() {
        let sample = schema([
            ("a", optional(Type::String)),
            ("b", optional(Type::String)),
            ("w", write_only(Type::String)),
        ]);
        let prior = object([("a", "1".into()), ("b", "1".into()), ("w", Value::Null)]);
        let planned = object([("a", "1".into()), ("b", "2".into()), ("w", Value::Null)]);
        let paths = |names: &[&str]| {
            names
                .iter()
                .map(|name| Path::attribute(*name))
                .collect::<Vec<_>>()
        };
        let filter = |prior: &Value, planned: &Value, names: &[&str]| {
            requires_replace((&sample).into(), prior, planned, &paths(names))
        };
        assert_eq!(
            filter(&prior, &planned, &["b", "a", "b"]),
            Ok(paths(&["b"]))
        );
        assert_eq!(filter(&prior, &planned, &["w"]), Ok(paths(&["w"])));
        assert_eq!(filter(&Value::Null, &planned, &["b"]), Ok(vec![]));
        assert_eq!(
            filter(&prior, &planned, &["zzz"]),
            Err(Path::attribute("zzz"))
        );
        let unknown = object([("a", Value::Unknown), ("b", "1".into()), ("w", Value::Null)]);
        assert_eq!(filter(&prior, &unknown, &["a"]), Ok(paths(&["a"])));
    }
}
