//! Plans a resource from its schema alone, the way Terraform's plugin framework does.
//!
//! At every depth, defaults are applied to unconfigured attributes and write-only values are
//! dropped. If anything differs from the record, every unconfigured computed attribute becomes
//! unknown, unless it is marked `keep_prior`. The resource's own hooks run next, and finally the
//! changes that force a replacement are determined.

pub(crate) mod replace;

use pravo_model::Value;
use pravo_model::provider::PlanRequest;
use pravo_model::schema::Nesting;

use crate::nested::{rewrite, with_defaults, without};
use crate::object::Field;

/// The part of the plan that the schema determines.
pub(crate) fn fill(fields: &[Field], request: &PlanRequest) -> Value {
    let desired = with_defaults(fields, &request.config);
    let is_open = |field: &Field, object: &Value| field.is_provided() && field.of(object).is_null();
    let planned = |keeps: fn(&Field) -> bool| {
        rewrite(fields, &desired, &request.prior, &|field, object, prior| {
            if field.attribute.write_only {
                return Some(Value::Null);
            }
            is_open(field, object).then(|| {
                if keeps(field) && !prior.is_null() {
                    field.of(prior).clone()
                } else {
                    Value::Unknown
                }
            })
        })
    };
    // The host proposes null for a computed object that was configured and no longer is.
    let is_withdrawn = |field: &Field| {
        is_open(field, &desired) && field.of(&request.proposed) != field.of(&request.prior)
    };
    if !request.prior.is_null() && !fields.iter().any(is_withdrawn) {
        let unchanged = planned(|_| true);
        if unchanged == without(fields, &request.prior, |_| false) {
            return unchanged;
        }
    }
    planned(|field| field.keeps_prior)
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
