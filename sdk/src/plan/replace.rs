//! Determines which changes force a replacement, from the `replace` options of fields at every
//! depth.

use std::collections::BTreeSet;

use pravo_model::contract::shape::{elements, part};
use pravo_model::schema::Nesting;
use pravo_model::{Path, PathStep, Value};

use super::pairing;
use crate::nested::{any, counterparts, rewrite, with_defaults, without};
use crate::object::{Change, Field};

/// Adds the paths that force a replacement; `objects` are those at `path`.
pub(crate) fn collect(fields: &[Field], objects: Change<'_>, path: &Path, found: &mut Vec<Path>) {
    let is_in_element = path
        .steps()
        .iter()
        .any(|step| matches!(step, PathStep::Index(_)));
    for field in fields
        .iter()
        .filter(|field| is_marked(field) || any(&field.nested, is_marked))
    {
        let change = select(objects, |object| part(object, field.name));
        let is_yet_to_compute =
            change.prior.is_null() && change.config.is_null() && change.planned.is_unknown();
        if change.planned == change.prior
            || is_yet_to_compute && !path.steps().is_empty()
            || is_in_element && is_only_recomputed(field, objects)
        {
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

/// Whether a field differs only in values that the provider has yet to compute. An edited element of
/// a list or set may lose its recorded ones, but the user has not changed them.
fn is_only_recomputed(field: &Field, objects: Change<'_>) -> bool {
    let change = select(objects, |object| part(object, field.name));
    if field.is_provided() && change.planned.is_unknown() {
        return change.config.is_null() || !field.attribute.optional;
    }
    if change.planned.is_wholly_known() || !change.config.is_wholly_known() {
        return false;
    }
    let alone = std::slice::from_ref(field);
    let recorded = |field: &Field, planned: &Value, prior: &Value| {
        let is_open = field.of(planned).is_unknown();
        is_open.then(|| field.of(prior).clone())
    };
    field.of(&rewrite(alone, objects.planned, objects.prior, &recorded))
        == field.of(&without(alone, objects.prior, |_| false))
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
        // Any element may change or go, and others may come.
        _ if change.planned.is_unknown() => {
            let mut priors = elements(nesting, change.prior)
                .into_iter()
                .chain([&Value::Null]);
            if priors.any(|prior| forces(fields, Change { prior, ..change })) {
                found.push(path);
            }
        }
        Nesting::List => {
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
            let mut removed = elements(nesting, change.prior).into_iter().skip(length);
            if removed.any(|prior| forces(fields, removal(prior))) {
                found.push(path);
            }
        }
        Nesting::Map => {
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
        Nesting::Set => {
            if !is_updatable_set(fields, change) {
                found.push(path);
            }
        }
    }
}

fn removal(prior: &Value) -> Change<'_> {
    Change {
        prior,
        config: &Value::Null,
        planned: &Value::Null,
    }
}

/// Whether the change of one element forces a replacement.
fn forces(fields: &[Field], element: Change<'_>) -> bool {
    let mut found = Vec::new();
    let anywhere = Path::root().then(PathStep::Index(0));
    collect(fields, element, &anywhere, &mut found);
    !found.is_empty()
}

/// Whether the recorded elements of a set can be paired with the planned ones so that no pair, and
/// no element that is left over, forces a replacement.
fn is_updatable_set(fields: &[Field], set: Change<'_>) -> bool {
    let [old, config, new] =
        [set.prior, set.config, set.planned].map(|set| set.as_list().unwrap_or_default());
    let configs = configurations(fields, config, new);
    let can_become = |prior: &Value, to: usize| {
        let change = Change {
            prior,
            config: &configs[to],
            planned: &new[to],
        };
        !forces(fields, change)
    };
    let cannot_go = (0..old.len()).filter(|from| forces(fields, removal(&old[*from])));
    let cannot_come = (0..new.len()).filter(|to| !can_become(&Value::Null, *to));
    // If each side has a pairing, one pairing serves both (the Mendelsohn-Dulmage theorem).
    pairing::exists(cannot_go, new.len(), |from, to| can_become(&old[from], to))
        && pairing::exists(cannot_come, old.len(), |to, from| {
            can_become(&old[from], to)
        })
}

/// The configuration of each planned element of a set.
fn configurations(fields: &[Field], config: &[Value], planned: &[Value]) -> Vec<Value> {
    let desired = Vec::from_iter(config.iter().map(|element| with_defaults(fields, element)));
    let plans = counterparts(fields, &desired, planned);
    planned
        .iter()
        .map(|element| {
            match plans.iter().position(|plan| std::ptr::eq(*plan, element)) {
                Some(index) => config[index].clone(),
                // A hook has made or changed this element.
                None => without(fields, element, Field::is_provided),
            }
        })
        .collect()
}
