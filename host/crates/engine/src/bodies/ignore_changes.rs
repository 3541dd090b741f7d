//! Applies `ignore_changes` to a body, so that the provider never sees the ignored changes.

use std::borrow::Cow;
use std::collections::BTreeSet;

use pravo_model::schema::AttributeKind;
use pravo_model::specification::IgnoreChanges;
use pravo_model::{Address, Name, Path, PathStep, Segment, Value};

use crate::shape::{Shape, each};

/// Returns `config` with its ignored parts taken from the `prior` object. Both must be complete
/// objects. Nothing is ignored if `prior` is null.
pub(crate) fn ignore_changes<'c>(
    shape: Shape<'_>,
    ignore: &IgnoreChanges,
    prior: &Value,
    config: &'c Value,
) -> Cow<'c, Value> {
    match (ignore, prior, config) {
        (IgnoreChanges::All, Value::Map(_), Value::Map(_)) => {
            Cow::Owned(configurable(shape, prior))
        }
        (IgnoreChanges::Names(names), Value::Map(attributes), Value::Map(_)) => {
            let mut config = config.clone();
            for name in names {
                // A name is a path, unless an attribute is called exactly that.
                let path = match name.parse::<Address>() {
                    Ok(path) if !attributes.contains_key(name.as_str()) => path.segments(),
                    _ => vec![Segment::Field(name.clone())],
                };
                restore(prior, &mut config, &path);
            }
            Cow::Owned(shape.complete(&config))
        }
        _ => Cow::Borrowed(config),
    }
}

/// Returns the ignored paths at which the `current` object differs from `recorded`, which is its
/// record or its body. A path ends at the first list.
pub(crate) fn ignored_differences(
    shape: Shape<'_>,
    ignore: &IgnoreChanges,
    recorded: &Value,
    current: &Value,
) -> Vec<Path> {
    let accepted = ignore_changes(shape, ignore, current, recorded);
    let mut found = Vec::new();
    let mut open = vec![(Path::root(), recorded, &*accepted)];
    while let Some((path, old, new)) = open.pop() {
        match old.as_map().zip(new.as_map()) {
            _ if old == new || (old.is_zero() && new.is_zero()) => {}
            Some((before, after)) => {
                let names: BTreeSet<_> = before.keys().chain(after.keys()).collect();
                open.extend(names.into_iter().map(|name| {
                    (
                        path.then(PathStep::Attribute(name.clone())),
                        old.attribute(name),
                        new.attribute(name),
                    )
                }));
            }
            None => found.push(path),
        }
    }
    found
}

/// Copies the part at `path` from `prior` into `config`. A field name applied to a list means that
/// field of each element.
fn restore(prior: &Value, config: &mut Value, path: &[Segment]) {
    match (path, &mut *config) {
        ([], _) => config.clone_from(prior),
        ([Segment::Field(key)], Value::Null) if !prior.attribute(key).is_null() => {
            *config = Value::object([(key, prior.attribute(key).clone())])
        }
        ([Segment::Field(key)], Value::Map(entries)) => {
            match prior.as_map().and_then(|prior| prior.get(key.as_str())) {
                Some(value) => entries.insert(key.into(), value.clone()),
                None => entries.remove(key.as_str()),
            };
        }
        ([Segment::Field(key), rest @ ..], Value::Map(entries)) => {
            if let Some(inner) = entries.get_mut(key.as_str()) {
                restore(prior.attribute(key), inner, rest);
            }
        }
        ([first, rest @ ..], Value::List(elements)) => {
            for (index, (prior, element)) in
                (0..).zip(prior.as_list().unwrap_or_default().iter().zip(elements))
            {
                match first {
                    Segment::Index(wanted) if *wanted == index => restore(prior, element, rest),
                    Segment::Field(_) => restore(prior, element, path),
                    _ => {}
                }
            }
        }
        _ => {}
    }
}

/// The record as a configuration, in which attributes that only the provider sets are null.
fn configurable(shape: Shape<'_>, prior: &Value) -> Value {
    let Value::Map(entries) = prior else {
        return prior.clone();
    };
    let part = |name: &Name, value: &Value| {
        if let Some(attribute) = shape.attribute(name) {
            return match &attribute.kind {
                _ if attribute.computed && !attribute.optional => Value::Null,
                AttributeKind::Nested(nesting, attributes) => each(*nesting, value, |element| {
                    configurable(attributes.into(), element)
                }),
                AttributeKind::Type(_) => value.clone(),
            };
        }
        match shape.block(name) {
            Some(nested) => each(nested.nesting, value, |element| {
                configurable((&nested.block).into(), element)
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{computed, object, optional, schema};
    use pravo_model::Type;

    #[test]
    fn ignored_attributes_come_from_the_record() {
        let sample = schema([
            ("a", optional(Type::String)),
            ("b", optional(Type::String)),
            ("id", computed(Type::String)),
        ]);
        let body =
            |a: &str, b: &str, id: Value| object([("a", a.into()), ("b", b.into()), ("id", id)]);
        let (prior, config) = (body("1", "1", "x".into()), body("2", "2", Value::Null));
        for (ignore, prior, expected) in [
            (IgnoreChanges::None, &prior, body("2", "2", Value::Null)),
            (
                IgnoreChanges::Names(vec!["a".into()]),
                &prior,
                body("1", "2", Value::Null),
            ),
            (
                IgnoreChanges::Names(vec!["nothing".into()]),
                &prior,
                body("2", "2", Value::Null),
            ),
            (IgnoreChanges::All, &prior, body("1", "1", Value::Null)),
            (
                IgnoreChanges::All,
                &Value::Null,
                body("2", "2", Value::Null),
            ),
        ] {
            assert_eq!(
                *ignore_changes((&sample).into(), &ignore, prior, &config),
                expected,
                "{ignore:?}"
            );
        }
    }
}
