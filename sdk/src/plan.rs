//! Plans a resource from its schema alone, the way Terraform's plugin framework does.
//!
//! At every depth, defaults are applied to unconfigured attributes and write-only values are
//! dropped. If anything differs from the record, every unconfigured computed attribute becomes
//! unknown, unless it is marked `keep_prior` or that alone would replace the object. The resource's own
//! hooks run next, and finally the changes that force a replacement are determined.

mod lists;
mod pairing;
pub(crate) mod replace;

use pravo_model::Value;
use pravo_model::provider::PlanRequest;
use pravo_model::schema::Nesting;

use crate::nested::{respelled, rewrite, with_defaults, without};
use crate::object::{Change, Field};

/// The part of the plan that the schema determines.
pub(crate) fn fill(fields: &[Field], request: &PlanRequest) -> Value {
    let desired = respelled(
        fields,
        with_defaults(fields, &request.config),
        &request.prior,
    );
    let prior = lists::aligned(fields, &request.prior, &desired);
    // The host proposes null for a computed object that was configured and no longer is.
    let is_withdrawn = |field: &Field| {
        is_open(field, &desired) && field.of(&request.proposed) != field.of(&request.prior)
    };
    if !request.prior.is_null() && !fields.iter().any(is_withdrawn) {
        let unchanged = with_recorded(fields, &desired, &prior);
        if unchanged == without(fields, &request.prior, |_| false) {
            return unchanged;
        }
    }
    with_unknowns(fields, &desired, &prior)
}

/// Whether the provider has to supply the field's value.
fn is_open(field: &Field, desired: &Value) -> bool {
    field.is_provided() && field.of(desired).is_null()
}

/// The planned value of a field whose configuration does not decide it. `prior` is null if there is
/// no value to keep.
fn provided(field: &Field, desired: &Value, prior: &Value) -> Option<Value> {
    if field.attribute.write_only {
        return Some(Value::Null);
    }
    is_open(field, desired).then(|| {
        if prior.is_null() {
            Value::Unknown
        } else {
            field.of(prior).clone()
        }
    })
}

/// The plan in which all computed attributes keep their values.
fn with_recorded(fields: &[Field], desired: &Value, prior: &Value) -> Value {
    rewrite(fields, desired, prior, &provided)
}

fn with_unknowns(fields: &[Field], desired: &Value, prior: &Value) -> Value {
    rewrite(fields, desired, prior, &|field, desired, prior| {
        if is_needlessly_replacing(field, desired, prior) {
            return Some(field.of(prior).clone());
        }
        provided(
            field,
            desired,
            if field.keeps_prior {
                prior
            } else {
                &Value::Null
            },
        )
    })
}

/// Whether a field is configured as before, but would replace the object if it became unknown.
fn is_needlessly_replacing(field: &Field, desired: &Value, prior: &Value) -> bool {
    let Some(decide) = field.replaces.filter(|_| !prior.is_null()) else {
        return false;
    };
    if is_open(field, desired) {
        return decide(Change {
            prior: field.of(prior),
            config: &Value::Null,
            planned: &Value::Unknown,
        });
    }
    let alone = std::slice::from_ref(field);
    field.always_replaces
        && !field.nested.is_empty()
        && field.of(&with_recorded(alone, desired, prior))
            == field.of(&without(alone, prior, |_| false))
}

/// Applies a hook's changes, from `seen` to `changed`, to `original`, which may contain unknowns
/// that the struct cannot represent.
pub(crate) fn carry_over(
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
        .filter(|field| field.of(original) != field.of(seen))
    {
        let changed = entries.remove(field.name).unwrap_or_default();
        entries.insert(
            field.name.into(),
            carry_over_nested(field, field.of(original), field.of(seen), changed),
        );
    }
    Value::Map(entries)
}

fn carry_over_nested(field: &Field, original: &Value, seen: &Value, changed: Value) -> Value {
    let one = |original, seen, changed| carry_over(&field.nested, original, seen, changed);
    match (field.nesting(), original, seen, changed) {
        (.., changed) if changed == *seen => original.clone(),
        (Some(Nesting::Single), Value::Map(_), Value::Map(_), changed) => {
            one(original, seen, changed)
        }
        (Some(Nesting::List), Value::List(original), Value::List(seen), Value::List(changed))
            if original.len() == changed.len() =>
        {
            Value::List(
                original
                    .iter()
                    .zip(seen)
                    .zip(changed)
                    .map(|((original, seen), changed)| one(original, seen, changed))
                    .collect(),
            )
        }
        (Some(Nesting::Map), Value::Map(_), Value::Map(_), Value::Map(changed)) => Value::Map(
            changed
                .into_iter()
                .map(|(key, changed)| {
                    (
                        key.clone(),
                        one(original.attribute(&key), seen.attribute(&key), changed),
                    )
                })
                .collect(),
        ),
        (.., changed) => changed,
    }
}
