//! Determines which changes force a replacement, from the `replace` options of fields at every
//! depth.

use std::collections::BTreeSet;

use pravo_model::contract::shape::{elements, part};
use pravo_model::schema::Nesting;
use pravo_model::{Path, PathStep, Value};

use crate::nested::any;
use crate::object::{Change, Field};

/// Adds the paths that force a replacement; `change` holds the objects at `path`.
pub(crate) fn collect(fields: &[Field], change: Change<'_>, path: &Path, found: &mut Vec<Path>) {
    for field in fields
        .iter()
        .filter(|field| is_marked(field) || any(&field.nested, is_marked))
    {
        let change = select(change, |object| part(object, field.name));
        let is_yet_to_compute =
            change.prior.is_null() && change.config.is_null() && change.planned.is_unknown();
        if change.planned == change.prior || is_yet_to_compute && !path.steps().is_empty() {
            continue;
        }
        let path = path.then(PathStep::Attribute(field.name.into()));
        if field.replaces.is_some_and(|decide| decide(change)) {
            found.push(path.clone());
        }
        if let Some(nesting) = field.nesting() {
            collect_nested(&field.nested, nesting, change, path, found);
        }
    }
}

fn is_marked(field: &Field) -> bool {
    field.replaces.is_some()
}

fn select<'a>(change: Change<'a>, inner: impl Fn(&'a Value) -> &'a Value) -> Change<'a> {
    Change {
        prior: inner(change.prior),
        config: inner(change.config),
        planned: inner(change.planned),
    }
}

fn collect_nested(
    fields: &[Field],
    nesting: Nesting,
    change: Change<'_>,
    path: Path,
    found: &mut Vec<Path>,
) {
    match nesting {
        // A value that the provider computes as a whole is not a configuration change.
        _ if change.config.is_null() && change.planned.is_unknown() => {}
        Nesting::Single | Nesting::Group => collect(fields, change, &path, found),
        Nesting::List if !change.planned.is_unknown() => {
            let length = change.planned.as_list().map_or(0, <[Value]>::len);
            for index in 0..length {
                let change = select(change, |list| {
                    list.as_list()
                        .and_then(|list| list.get(index))
                        .unwrap_or(&Value::Null)
                });
                collect(
                    fields,
                    change,
                    &path.then(PathStep::Index(index as u64)),
                    found,
                );
            }
            if differs(
                fields,
                elements(nesting, change.prior)
                    .get(length..)
                    .unwrap_or_default(),
                &[],
            ) {
                found.push(path);
            }
        }
        Nesting::Map if !change.planned.is_unknown() => {
            for key in [change.prior, change.planned]
                .into_iter()
                .filter_map(Value::as_map)
                .flat_map(|map| map.keys())
                .collect::<BTreeSet<_>>()
            {
                collect(
                    fields,
                    select(change, |map| map.attribute(key)),
                    &path.then(PathStep::Key(key.clone())),
                    found,
                );
            }
        }
        _ if differs(
            fields,
            &objects(nesting, [change.prior]),
            &objects(nesting, [change.planned]),
        ) =>
        {
            found.push(path)
        }
        _ => {}
    }
}

fn objects<'v>(nesting: Nesting, values: impl IntoIterator<Item = &'v Value>) -> Vec<&'v Value> {
    values
        .into_iter()
        .flat_map(|value| {
            if value.is_unknown() {
                vec![value]
            } else {
                elements(nesting, value)
            }
        })
        .collect()
}

/// For objects without positions: whether a marked field has a value on one side only. It counts as
/// a change from or to null.
fn differs(fields: &[Field], prior: &[&Value], planned: &[&Value]) -> bool {
    fixed_parts(fields, prior) != fixed_parts(fields, planned)
        || fields.iter().any(|field| {
            let [prior, planned] = [prior, planned].map(|objects| {
                objects
                    .iter()
                    .map(|object| part(object, field.name))
                    .filter(|value| !value.is_null())
                    .collect::<BTreeSet<_>>()
            });
            if field.is_provided() && planned.contains(&Value::Unknown) {
                return false;
            }
            let removed = prior.difference(&planned).map(|prior| Change {
                prior,
                config: &Value::Null,
                planned: &Value::Null,
            });
            let added = planned.difference(&prior).map(|planned| Change {
                prior: &Value::Null,
                config: planned,
                planned,
            });
            field
                .replaces
                .is_some_and(|decide| removed.chain(added).any(decide))
                || field.nesting().is_some_and(|nesting| {
                    differs(
                        &field.nested,
                        &objects(nesting, prior),
                        &objects(nesting, planned),
                    )
                })
        })
}

/// The configured values of each object that cannot change in place. Comparing the objects as wholes
/// shows values that have only moved from one to another.
fn fixed_parts(fields: &[Field], all: &[&Value]) -> BTreeSet<Value> {
    let of_field = |field: &Field, object: &Value| {
        let value = part(object, field.name);
        match field.nesting() {
            _ if field.is_provided() => Value::Null,
            None if field.always_replaces => value.clone(),
            None => Value::Null,
            Some(nesting) => match fixed_parts(&field.nested, &objects(nesting, [value])) {
                inner if inner.is_empty() => Value::Null,
                inner => Value::List(inner.into_iter().collect()),
            },
        }
    };
    all.iter()
        .map(|object| Vec::from_iter(fields.iter().map(|field| of_field(field, object))))
        .filter(|values| !values.iter().all(Value::is_null))
        .map(Value::List)
        .collect()
}
