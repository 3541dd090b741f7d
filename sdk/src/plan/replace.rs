//! Determines which changes force a replacement, from the `replace` options of fields at every
//! depth.

use std::collections::BTreeSet;

use pravo_model::contract::shape::{elements, part};
use pravo_model::schema::Nesting;
use pravo_model::{Path, PathStep, Value};

use super::pairing;
use crate::nested::{
    any_field, counterparts, rewrite_fields, with_defaults, without_fields, without_nulls,
};
use crate::object::{Change, Field};

/// Adds the paths of the changes that force a replacement to `found`. `objects` has the recorded,
/// configured and planned versions of the object at `path`.
pub(crate) fn collect(fields: &[Field], objects: Change<'_>, path: &Path, found: &mut Vec<Path>) {
    let is_in_element = path
        .steps()
        .iter()
        .any(|step| matches!(step, PathStep::Index(_)));
    for field in fields
        .iter()
        .filter(|field| has_replace_option(field) || any_field(&field.nested, has_replace_option))
    {
        let change = map_change(objects, |object| part(object, field.name));
        let is_yet_to_compute =
            change.prior.is_null() && change.config.is_null() && change.planned.is_unknown();
        if change.planned == change.prior
            || (is_yet_to_compute && !path.steps().is_empty())
            || (is_in_element && is_only_recomputed(field, objects))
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

fn has_replace_option(field: &Field) -> bool {
    field.replaces.is_some()
}

/// Whether a field differs only in values that the provider has yet to compute. An edited element
/// of a list or set may lose its recorded values, although the user has not changed them.
fn is_only_recomputed(field: &Field, objects: Change<'_>) -> bool {
    let change = map_change(objects, |object| part(object, field.name));
    if field.is_computed_by_provider() && change.planned.is_unknown() {
        return change.config.is_null() || !field.attribute.optional;
    }
    if change.planned.is_wholly_known() || !change.config.is_wholly_known() {
        return false;
    }

    let alone = std::slice::from_ref(field);
    let recorded = |field: &Field, planned: &Value, prior: &Value| {
        let is_unknown = field.value_in(planned).is_unknown();
        is_unknown.then(|| field.value_in(prior).clone())
    };
    field.value_in(&rewrite_fields(
        alone,
        objects.planned,
        objects.prior,
        &recorded,
    )) == field.value_in(&without_nulls(alone, objects.prior))
}

fn map_change<'a>(change: Change<'a>, inner: impl Fn(&'a Value) -> &'a Value) -> Change<'a> {
    Change {
        prior: inner(change.prior),
        config: inner(change.config),
        planned: inner(change.planned),
    }
}

/// Like [`collect`], for an attribute that contains nested objects with these `fields`.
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
            if priors.any(|prior| forces_replacement(fields, Change { prior, ..change })) {
                found.push(path);
            }
        }
        Nesting::List => collect_in_list(fields, change, path, found),
        Nesting::Map => collect_in_map(fields, change, &path, found),
        Nesting::Set => {
            if !is_updatable_set(fields, change) {
                found.push(path);
            }
        }
    }
}

/// Compares the elements of a list by index. If the removal of an element forces a replacement, the
/// path of the whole list is added.
fn collect_in_list(fields: &[Field], change: Change<'_>, path: Path, found: &mut Vec<Path>) {
    let length = change.planned.as_list().map_or(0, <[Value]>::len);
    for index in 0..length {
        let element = map_change(change, |list| {
            list.as_list()
                .and_then(|list| list.get(index))
                .unwrap_or(&Value::Null)
        });
        let element_path = path.then(PathStep::Index(index as u64));
        collect(fields, element, &element_path, found);
    }

    let mut removed = elements(Nesting::List, change.prior)
        .into_iter()
        .skip(length);
    if removed.any(|prior| forces_replacement(fields, removal(prior))) {
        found.push(path);
    }
}

/// Compares the entries of a map by key, including those that are added or removed.
fn collect_in_map(fields: &[Field], change: Change<'_>, path: &Path, found: &mut Vec<Path>) {
    let keys: BTreeSet<_> = [change.prior, change.planned]
        .into_iter()
        .filter_map(Value::as_map)
        .flat_map(|map| map.keys())
        .collect();
    for key in keys {
        let entry = map_change(change, |map| map.attribute(key));
        collect(fields, entry, &path.then(PathStep::Key(key.clone())), found);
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
fn forces_replacement(fields: &[Field], element: Change<'_>) -> bool {
    let mut found = Vec::new();
    let anywhere = Path::root().then(PathStep::Index(0));
    collect(fields, element, &anywhere, &mut found);
    !found.is_empty()
}

/// Whether the recorded elements of a set can be paired with the planned ones so that no pair, and
/// no element that is left over, forces a replacement.
fn is_updatable_set(fields: &[Field], set: Change<'_>) -> bool {
    let old = set.prior.as_list().unwrap_or_default();
    let config = set.config.as_list().unwrap_or_default();
    let new = set.planned.as_list().unwrap_or_default();
    let configs = configurations(fields, config, new);
    let can_become = |prior: &Value, to: usize| {
        let change = Change {
            prior,
            config: &configs[to],
            planned: &new[to],
        };
        !forces_replacement(fields, change)
    };

    let cannot_go = (0..old.len()).filter(|from| forces_replacement(fields, removal(&old[*from])));
    let cannot_come = (0..new.len()).filter(|to| !can_become(&Value::Null, *to));
    // If each side has a pairing, one pairing serves both (the Mendelsohn-Dulmage theorem).
    pairing::exists(cannot_go, new.len(), |from, to| can_become(&old[from], to))
        && pairing::exists(cannot_come, old.len(), |to, from| {
            can_become(&old[from], to)
        })
}

/// The configuration of each planned element of a set.
fn configurations(fields: &[Field], config: &[Value], planned: &[Value]) -> Vec<Value> {
    let desired: Vec<_> = config
        .iter()
        .map(|element| with_defaults(fields, element))
        .collect();
    let plans = counterparts(fields, &desired, planned);
    planned
        .iter()
        .map(|element| {
            match plans.iter().position(|plan| std::ptr::eq(*plan, element)) {
                Some(index) => config[index].clone(),
                // A hook has made or changed this element.
                None => without_fields(fields, element, Field::is_computed_by_provider),
            }
        })
        .collect()
}
