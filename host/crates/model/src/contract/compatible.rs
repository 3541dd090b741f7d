//! Checks that an object agrees with its plan. Unknown parts may become anything, but known parts
//! must not change.

use crate::schema::{AttributeKind, Nesting, ResourceSchema};
use crate::{Path, PathStep, Type, Value};

use crate::contract::shape::{Shape, brief, conforms};
use crate::contract::validity::Problem;

/// All the ways in which `actual` contradicts `planned`. Both are complete objects or null.
pub fn assert_object_compatible(shape: Shape<'_>, planned: &Value, actual: &Value) -> Vec<Problem> {
    let mut problems = Vec::new();
    if planned.is_null() != actual.is_null() {
        let message = if actual.is_null() {
            "the object is absent, but was planned"
        } else {
            "the object is present, but was planned to be absent"
        };
        problems.push(Problem::new(&Path::root(), message));
    } else if !planned.is_null() {
        check_object(shape, planned, actual, &Path::root(), &mut problems);
    }
    problems
}

/// Like [`assert_object_compatible`], but ignores volatile attributes, whose planned values are
/// only forecasts.
pub fn assert_resource_compatible(
    schema: &ResourceSchema,
    planned: &Value,
    actual: &Value,
) -> Vec<Problem> {
    let mut problems = assert_object_compatible(Shape::from(&schema.block), planned, actual);
    problems.retain(|problem| {
        !schema
            .volatile
            .iter()
            .any(|name| Path::attribute(name.clone()).contains(&problem.path))
    });
    problems
}

/// Adds a problem for each attribute and nested block in which the object `actual` contradicts
/// `planned`.
fn check_object(
    shape: Shape<'_>,
    planned: &Value,
    actual: &Value,
    path: &Path,
    problems: &mut Vec<Problem>,
) {
    if planned.is_unknown() {
        return;
    }

    let mut planned_members = planned.members();
    let mut actual_members = actual.members();
    for (name, attribute) in shape.attributes() {
        let planned = planned_members.next(name);
        let actual = actual_members.next(name);
        if attribute.write_only || planned == actual {
            continue;
        }
        let path = path.then(PathStep::Attribute(name.clone()));

        // A message could quote the value, so only the attribute's path is reported.
        if attribute.sensitive {
            let mut hidden = Vec::new();
            check_value(&attribute.value_type(), planned, actual, &path, &mut hidden);
            if !hidden.is_empty() {
                problems.push(Problem::new(
                    &path,
                    "the value differs from the planned one (sensitive)",
                ));
            }
            continue;
        }
        match &attribute.kind {
            AttributeKind::Type(kind) => check_value(kind, planned, actual, &path, problems),
            AttributeKind::Nested(nesting, attributes) => check_nested(
                *nesting,
                attributes.into(),
                planned,
                actual,
                &path,
                problems,
            ),
        }
    }

    for (name, block) in shape.blocks() {
        let path = path.then(PathStep::Attribute(name.clone()));
        let planned = planned.attribute(name);
        let actual = actual.attribute(name);
        let is_collection = !matches!(block.nesting, Nesting::Single | Nesting::Group);
        let is_unspecified =
            is_collection && (planned.is_null() || actual.is_null() || actual.is_unknown());
        if planned != actual && !is_unspecified {
            check_nested(
                block.nesting,
                (&block.block).into(),
                planned,
                actual,
                &path,
                problems,
            );
        }
    }
}

/// Adds the problems of a nested block or attribute, whose objects all have this shape.
fn check_nested(
    nesting: Nesting,
    shape: Shape<'_>,
    planned: &Value,
    actual: &Value,
    path: &Path,
    problems: &mut Vec<Problem>,
) {
    match (nesting, planned, actual) {
        (_, Value::Unknown, _) | (_, Value::Null, Value::Null) => {}
        (_, Value::Null, _) | (_, _, Value::Null) => {
            problems.push(Problem::new(path, difference_message(planned, actual)))
        }
        (Nesting::Single | Nesting::Group, planned, actual) => {
            check_object(shape, planned, actual, path, problems)
        }
        (Nesting::List, Value::List(planned), Value::List(actual))
            if planned.len() == actual.len() =>
        {
            for (index, (planned, actual)) in planned.iter().zip(actual).enumerate() {
                check_object(
                    shape,
                    planned,
                    actual,
                    &path.then(PathStep::Index(index as u64)),
                    problems,
                );
            }
        }
        (Nesting::Map, Value::Map(planned), Value::Map(actual))
            if planned.keys().eq(actual.keys()) =>
        {
            for ((key, planned), actual) in planned.iter().zip(actual.values()) {
                check_object(
                    shape,
                    planned,
                    actual,
                    &path.then(PathStep::Key(key.clone())),
                    problems,
                );
            }
        }
        (Nesting::Set, Value::List(planned), Value::List(actual)) => {
            let fits = |planned: &Value, actual: &Value| {
                let mut found = Vec::new();
                check_object(shape, planned, actual, path, &mut found);
                found.is_empty()
            };
            check_set(planned, actual, path, problems, fits);
        }
        _ => problems.push(Problem::new(
            path,
            "the number of elements or the keys differ from the planned ones",
        )),
    }
}

/// The message for a value that differs from the planned one.
fn difference_message(planned: &Value, actual: &Value) -> String {
    format!(
        "it was planned as {}, but is {}",
        brief(planned),
        brief(actual)
    )
}

/// Adds a problem for each part in which `actual` contradicts `planned`, a value of the type
/// `kind`.
fn check_value(
    kind: &Type,
    planned: &Value,
    actual: &Value,
    path: &Path,
    problems: &mut Vec<Problem>,
) {
    match (kind, planned, actual) {
        (_, Value::Unknown, actual) if conforms(actual, kind) => {}
        (_, planned, actual) if planned == actual => {}
        (Type::List(kind), Value::List(planned), Value::List(actual))
            if planned.len() == actual.len() =>
        {
            for (index, (planned, actual)) in planned.iter().zip(actual).enumerate() {
                check_value(
                    kind,
                    planned,
                    actual,
                    &path.then(PathStep::Index(index as u64)),
                    problems,
                );
            }
        }
        (Type::Tuple(kinds), Value::List(planned), Value::List(actual))
            if planned.len() == actual.len() =>
        {
            for (index, ((kind, planned), actual)) in
                kinds.iter().zip(planned).zip(actual).enumerate()
            {
                check_value(
                    kind,
                    planned,
                    actual,
                    &path.then(PathStep::Index(index as u64)),
                    problems,
                );
            }
        }
        (Type::Map(kind), Value::Map(planned), Value::Map(actual))
            if planned.keys().eq(actual.keys()) =>
        {
            for ((key, planned), actual) in planned.iter().zip(actual.values()) {
                check_value(
                    kind,
                    planned,
                    actual,
                    &path.then(PathStep::Key(key.clone())),
                    problems,
                );
            }
        }
        (Type::Object(kinds), Value::Map(planned), Value::Map(actual)) => {
            for (name, kind) in kinds {
                let planned = planned.get(name).unwrap_or(&Value::Null);
                let actual = actual.get(name).unwrap_or(&Value::Null);
                check_value(
                    kind,
                    planned,
                    actual,
                    &path.then(PathStep::Attribute(name.clone())),
                    problems,
                );
            }
        }
        (Type::Set(kind), Value::List(planned), Value::List(actual)) => {
            let fits = |planned: &Value, actual: &Value| {
                let mut found = Vec::new();
                check_value(kind, planned, actual, path, &mut found);
                found.is_empty()
            };
            check_set(planned, actual, path, problems, fits);
        }
        // A dynamically typed value may have unknowns anywhere.
        (Type::Dynamic, planned, actual) if !planned.is_wholly_known() => {
            let kind = Type::implied(planned);
            if matches!(kind, Type::Tuple(_) | Type::Object(_)) {
                check_value(&kind, planned, actual, path, problems);
            }
        }
        // Its parts may be sensitive under rules that are not known here, so only the path is
        // reported.
        (Type::Dynamic, Value::Map(_), Value::Map(_)) => problems.push(Problem::new(
            &first_difference(planned, actual, path),
            "it differs from the plan",
        )),
        _ => problems.push(Problem::new(path, difference_message(planned, actual))),
    }
}

/// Descends through two maps that are at `path`, and returns the path of the first value that
/// differs.
fn first_difference(planned: &Value, actual: &Value, path: &Path) -> Path {
    let (Value::Map(left), Value::Map(right)) = (planned, actual) else {
        return path.clone();
    };
    let key = left
        .keys()
        .chain(right.keys())
        .find(|key| left.get(*key) != right.get(*key));
    key.map_or_else(
        || path.clone(),
        |key| {
            first_difference(
                planned.attribute(key),
                actual.attribute(key),
                &path.then(PathStep::Key(key.clone())),
            )
        },
    )
}

/// Adds a problem unless every planned element `fits` an actual one, and vice versa. Unknown
/// elements may turn out to equal others, so the set may shrink, but not grow.
fn check_set(
    planned: &[Value],
    actual: &[Value],
    path: &Path,
    problems: &mut Vec<Problem>,
    fits: impl Fn(&Value, &Value) -> bool,
) {
    let has_unknown = planned.iter().any(Value::is_unknown);
    let missing = planned
        .iter()
        .filter(|element| !element.is_unknown())
        .any(|planned| {
            actual.binary_search(planned).is_err()
                && !actual.iter().any(|actual| fits(planned, actual))
        });
    let extra = !has_unknown
        && actual.iter().any(|actual| {
            planned.binary_search(actual).is_err()
                && !planned.iter().any(|planned| fits(planned, actual))
        });
    if missing || extra || actual.len() > planned.len() {
        problems.push(Problem::new(
            path,
            "the elements of the set differ from the planned ones",
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::contract::testing::{block, both, object, optional, schema};
    use crate::schema::Block;

    fn sample() -> Block {
        let mut sample = schema([
            ("name", optional(Type::String)),
            ("tags", both(Type::Map(Box::new(Type::String)))),
            ("set", both(Type::Set(Box::new(Type::String)))),
            ("any", both(Type::Dynamic)),
        ]);
        sample.blocks.insert(
            "disk".into(),
            block(Nesting::List, schema([("size", both(Type::Number))])),
        );
        sample
    }

    fn check(planned: &[(&str, Value)], actual: &[(&str, Value)], wrong: &[&str]) {
        let sample = sample();
        let shape = Shape::from(&sample);
        let complete = |entries: &[(&str, Value)]| shape.complete(&object(entries.iter().cloned()));
        let problems = assert_object_compatible(shape, &complete(planned), &complete(actual));
        let paths: Vec<String> = problems
            .iter()
            .map(|problem| problem.path.to_string())
            .collect();
        assert_eq!(paths, wrong, "{problems:?}");
    }

    #[test]
    fn unknown_parts_may_become_anything_of_their_type() {
        let list = |elements: &[Value]| Value::List(elements.to_vec());
        check(&[("name", Value::Unknown)], &[("name", "a".into())], &[]);
        check(&[("name", Value::Unknown)], &[], &[]);
        check(
            &[("name", Value::Unknown)],
            &[("name", 1.into())],
            &["name"],
        );
        check(
            &[("tags", object([("a", Value::Unknown)]))],
            &[("tags", object([("a", "x".into())]))],
            &[],
        );
        check(
            &[("set", list(&["a".into(), Value::Unknown]))],
            &[("set", list(&["a".into()]))],
            &[],
        );
        check(
            &[("any", object([("a", Value::Unknown)]))],
            &[("any", object([("a", 1.into())]))],
            &[],
        );
        check(
            &[("disk", list(&[object([("size", Value::Unknown)])]))],
            &[("disk", list(&[object([("size", 4.into())])]))],
            &[],
        );
    }

    #[test]
    fn known_parts_stay() {
        let list = |elements: &[Value]| Value::List(elements.to_vec());
        check(&[("name", "a".into())], &[("name", "b".into())], &["name"]);
        check(&[("name", "a".into())], &[], &["name"]);
        check(
            &[("tags", object([("a", "x".into())]))],
            &[("tags", object([("b", "x".into())]))],
            &["tags"],
        );
        check(
            &[("set", list(&["a".into()]))],
            &[("set", list(&["b".into()]))],
            &["set"],
        );
        check(
            &[("set", list(&[Value::Unknown]))],
            &[("set", list(&["a".into(), "b".into()]))],
            &["set"],
        );
        check(
            &[("any", object([("a", Value::Unknown), ("b", 1.into())]))],
            &[("any", object([("a", 1.into()), ("b", 2.into())]))],
            &["any.b"],
        );
        check(&[("disk", list(&[object::<&str>([])]))], &[], &["disk"]);
    }
}
