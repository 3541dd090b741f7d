//! Plans a resource from its schema alone, the way Terraform's plugin framework does.
//!
//! At every depth, defaults are applied to unconfigured attributes and write-only values are
//! dropped. If anything differs from the record, every unconfigured computed attribute becomes
//! unknown, unless it is marked `keep_prior` or that alone would replace the object. The resource's
//! own hooks run next, and finally the changes that force a replacement are determined.

pub(crate) mod lists;
mod pairing;
pub(crate) mod replace;

use pravo_model::Value;
use pravo_model::provider::PlanRequest;
use pravo_model::schema::Nesting;

use crate::nested::{keep_equivalent_spelling, rewrite_fields, with_defaults, without_nulls};
use crate::object::{Change, Field};

/// The part of the plan that the schema determines.
pub(crate) fn plan_from_schema(fields: &[Field], request: &PlanRequest) -> Value {
    let desired = keep_equivalent_spelling(
        fields,
        with_defaults(fields, &request.config),
        &request.prior,
    );
    let prior = lists::align_with_desired(fields, &request.prior, &desired);

    // The host proposes null for a computed object that was configured and no longer is.
    let is_withdrawn = |field: &Field| {
        needs_computed_value(field, &desired)
            && field.value_in(&request.proposed) != field.value_in(&request.prior)
    };

    // If nothing differs from the record, the computed attributes keep their values.
    if !request.prior.is_null() && !fields.iter().any(is_withdrawn) {
        let unchanged = with_recorded_values(fields, &desired, &prior);
        if unchanged == without_nulls(fields, &request.prior) {
            return unchanged;
        }
    }
    with_unknowns(fields, &desired, &prior)
}

/// Whether the provider has to supply the field's value.
fn needs_computed_value(field: &Field, desired: &Value) -> bool {
    field.is_computed_by_provider() && field.value_in(desired).is_null()
}

/// The planned value of a field whose configuration does not decide it. `prior` is null if there is
/// no value to keep.
fn unconfigured_value(field: &Field, desired: &Value, prior: &Value) -> Option<Value> {
    if field.attribute.write_only {
        return Some(Value::Null);
    }
    if !needs_computed_value(field, desired) {
        return None;
    }
    if prior.is_null() {
        Some(Value::Unknown)
    } else {
        Some(field.value_in(prior).clone())
    }
}

/// The plan in which all computed attributes keep their values.
fn with_recorded_values(fields: &[Field], desired: &Value, prior: &Value) -> Value {
    rewrite_fields(fields, desired, prior, &unconfigured_value)
}

/// The plan for a create or a change, in which computed attributes are unknown unless they are
/// kept.
fn with_unknowns(fields: &[Field], desired: &Value, prior: &Value) -> Value {
    rewrite_fields(fields, desired, prior, &|field, desired, prior| {
        if is_needlessly_replacing(field, desired, prior) {
            return Some(field.value_in(prior).clone());
        }
        let kept = if field.keeps_prior {
            prior
        } else {
            &Value::Null
        };
        unconfigured_value(field, desired, kept)
    })
}

/// Whether a field is configured as before, but would replace the object if it became unknown.
fn is_needlessly_replacing(field: &Field, desired: &Value, prior: &Value) -> bool {
    let Some(decide) = field.replaces else {
        return false;
    };
    if prior.is_null() {
        return false;
    }

    if needs_computed_value(field, desired) {
        return decide(Change {
            prior: field.value_in(prior),
            config: &Value::Null,
            planned: &Value::Unknown,
        });
    }
    let alone = std::slice::from_ref(field);
    field.always_replaces
        && !field.nested.is_empty()
        && field.value_in(&with_recorded_values(alone, desired, prior))
            == field.value_in(&without_nulls(alone, prior))
}

/// Applies the changes of a planning hook to `original`, which may contain unknown values that the
/// struct cannot represent. The hook was given `seen` and has turned it into `changed`. Whatever
/// the hook has left alone keeps its value from `original`.
pub(crate) fn apply_hook_changes(
    fields: &[Field],
    original: &Value,
    seen: &Value,
    changed: Value,
) -> Value {
    if *seen == changed {
        return original.clone();
    }
    let Value::Map(mut entries) = changed else {
        return changed;
    };

    for field in fields
        .iter()
        .filter(|field| field.value_in(original) != field.value_in(seen))
    {
        let changed = entries.remove(field.name).unwrap_or_default();
        entries.insert(
            field.name.into(),
            apply_nested_hook_changes(
                field,
                field.value_in(original),
                field.value_in(seen),
                changed,
            ),
        );
    }
    Value::Map(entries)
}

fn apply_nested_hook_changes(
    field: &Field,
    original: &Value,
    seen: &Value,
    changed: Value,
) -> Value {
    let for_object =
        |original, seen, changed| apply_hook_changes(&field.nested, original, seen, changed);
    match (field.nesting(), original, seen, changed) {
        (.., changed) if changed == *seen => original.clone(),
        (Some(Nesting::Single), Value::Map(_), Value::Map(_), changed) => {
            for_object(original, seen, changed)
        }
        (Some(Nesting::List), Value::List(original), Value::List(seen), Value::List(changed))
            if original.len() == changed.len() =>
        {
            Value::List(
                original
                    .iter()
                    .zip(seen)
                    .zip(changed)
                    .map(|((original, seen), changed)| for_object(original, seen, changed))
                    .collect(),
            )
        }
        (Some(Nesting::Map), Value::Map(_), Value::Map(_), Value::Map(changed)) => Value::Map(
            changed
                .into_iter()
                .map(|(key, changed)| {
                    (
                        key.clone(),
                        for_object(original.attribute(&key), seen.attribute(&key), changed),
                    )
                })
                .collect(),
        ),
        (.., changed) => changed,
    }
}
