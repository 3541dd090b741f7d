//! Takes out of a restored configuration what nobody has set.
//!
//! Providers that use Terraform's old SDK store an attribute that is not set as `""`, `0` or
//! `false`, and reject many of those as input. The current specification shows which ones were
//! written.

use std::collections::BTreeMap;

use pravo_model::schema::Block;
use pravo_model::specification::Body;
use pravo_model::{Address, provider};
use pravo_model::{Name, Type, Value};

use super::replay::Replay;
use crate::providers::instances::slot_of;
use crate::providers::pool::ProviderPool;
use crate::providers::subject::Subject;
use crate::records::Record;
use crate::shape::clear;

/// Removes from `body` the attributes that the specification does not set, and that are empty or
/// filled in by the provider. An attribute that the undo changes is kept.
///
/// `earlier` is the object to restore, `written` the configuration that the specification has now,
/// and `current` the present record.
pub(super) fn leave_out(
    pool: &ProviderPool,
    body: &mut Body,
    earlier: &Value,
    written: &Value,
    current: &Record,
) {
    let Some((subject, object)) = Subject::of_record(pool, current)
        .ok()
        .zip(current.object.as_ref())
    else {
        return;
    };
    let current = subject.restore(object);
    let ty = subject.schema().block.value_type();

    let restored = members(&body.config, &ty).filter_map(|(name, value, ty)| {
        let is_unchanged = current.attribute(name) == earlier.attribute(name);
        let written = attribute_or_unknown(written, name);
        let is_computed = subject
            .shape()
            .attribute(name)
            .is_some_and(|attribute| attribute.computed);

        // A schema cannot mark a block as computed. Providers fill in their deprecated blocks,
        // such as the `versioning` of an S3 bucket, and warn if a configuration has one.
        let block = nested_block(Some(&subject.schema().block), name);
        let is_filled_in = is_computed || block.is_some_and(|block| block.deprecated.is_some());

        let is_unset = is_unchanged && written.is_null() && (is_filled_in || value.is_zero());
        if is_unset {
            return None;
        }
        Some((
            name.clone(),
            without_unset(value, ty, block, &[written], is_unchanged),
        ))
    });
    body.config = Value::object(restored);
}

/// Removes the empty values that a provider rejects from the replay's bodies. Such a value cannot
/// have been written, even if the specification no longer shows that. The plan reports any other
/// error.
pub(super) async fn leave_out_rejected(
    pool: &ProviderPool,
    replay: &mut Replay,
    wanted: &BTreeMap<Address, (Subject, Value)>,
) {
    for body in &mut replay.bodies {
        let subject = wanted
            .get(&body.address)
            .map(|(subject, _)| subject)
            .filter(|subject| subject.behaviour().has_loose_values);
        let instance = replay
            .instances
            .iter()
            .find(|instance| instance.id == body.instance);
        let Some((subject, instance)) = subject.zip(instance) else {
            continue;
        };
        let Ok(provider) = pool.get(&slot_of(pool, instance), &mut Vec::new()).await else {
            continue;
        };

        // Each turn removes a value, or is the last.
        while let Ok(reply) = provider
            .validate(
                provider::Subject::Body(body.kind, &body.type_name),
                &subject.shape().complete(&body.config),
            )
            .await
        {
            let rejected = body.config.clone();
            for error in reply
                .diagnostics
                .iter()
                .filter(|diagnostic| diagnostic.error)
            {
                if !error.path.steps().is_empty()
                    && body.config.get(&error.path).is_some_and(Value::is_zero)
                {
                    clear(&mut body.config, error.path.steps());
                }
            }

            // Old providers name no attribute, and none can name one inside a set.
            for drops_zeros in [false, true] {
                if reply.has_errors() && body.config == rejected {
                    body.config = without_unset(
                        &rejected,
                        subject.value_type(),
                        Some(&subject.schema().block),
                        &[],
                        drops_zeros,
                    );
                }
            }
            if body.config == rejected {
                break;
            }
        }
    }
}

/// Returns `value` with null for the empty attributes of its objects, unless one of the `written`
/// values has them. Unless the value `is_unchanged`, only an empty string counts as not set.
/// `block` is the schema of the objects, if they are blocks.
fn without_unset(
    value: &Value,
    ty: &Type,
    block: Option<&Block>,
    written: &[&Value],
    is_unchanged: bool,
) -> Value {
    match (value, ty) {
        (Value::List(elements), Type::List(element) | Type::Set(element))
            if matches!(**element, Type::Object(_)) =>
        {
            let written: Vec<_> = written
                .iter()
                .flat_map(|list| {
                    if let Value::List(all) = list {
                        &all[..]
                    } else {
                        std::slice::from_ref(*list)
                    }
                })
                .collect();
            let mut elements: Vec<_> = elements
                .iter()
                .map(|one| without_unset(one, element, block, &written, is_unchanged))
                .collect();
            if matches!(ty, Type::Set(_)) {
                elements.sort();
                elements.dedup();
            }
            Value::List(elements)
        }
        (Value::Map(_), Type::Object(_)) => {
            Value::object(members(value, ty).map(|(name, value, ty)| {
                let written: Vec<_> = written
                    .iter()
                    .map(|object| attribute_or_unknown(object, name))
                    .collect();
                let looks_unset = value.as_str() == Some("")
                    || is_unchanged
                        && value.is_zero()
                        && matches!(value, Value::Bool(_) | Value::Number(_));
                let is_required = block
                    .and_then(|block| block.attributes.get(name))
                    .is_some_and(|attribute| attribute.required);
                let is_unset = looks_unset
                    && !is_required
                    && written
                        .iter()
                        .all(|written| *written != value && !written.is_unknown());
                if is_unset {
                    return (name.clone(), Value::Null);
                }
                (
                    name.clone(),
                    without_unset(value, ty, nested_block(block, name), &written, is_unchanged),
                )
            }))
        }
        _ => value.clone(),
    }
}

/// The schema of the nested block `name`.
fn nested_block<'a>(block: Option<&'a Block>, name: &str) -> Option<&'a Block> {
    Some(&block?.blocks.get(name)?.block)
}

/// The attributes of an object that are not null, with their types.
fn members<'a>(
    object: &'a Value,
    ty: &'a Type,
) -> impl Iterator<Item = (&'a Name, &'a Value, &'a Type)> {
    let attributes = if let Type::Object(attributes) = ty {
        Some(attributes)
    } else {
        None
    };
    attributes
        .into_iter()
        .flatten()
        .map(|(name, ty)| (name, object.attribute(name), ty))
        .filter(|(_, value, _)| !value.is_null())
}

/// An attribute of an object, which is unknown if the whole object is.
fn attribute_or_unknown<'a>(object: &'a Value, name: &str) -> &'a Value {
    if object.is_unknown() {
        object
    } else {
        object.attribute(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_attribute_stays_only_if_it_was_written() {
        let attributes = [
            ("ipv4", Type::String),
            ("ipv6", Type::String),
            ("port", Type::Number),
            ("code", Type::Number),
        ];
        let ty = Type::List(
            Type::Object(
                attributes
                    .clone()
                    .map(|(name, ty)| (name.into(), ty))
                    .into(),
            )
            .into(),
        );
        let rule = |values: [Value; 4]| {
            Value::List(vec![Value::object(
                attributes
                    .iter()
                    .map(|(name, _)| Name::from(*name))
                    .zip(values),
            )])
        };
        let (range, zero) = (Value::string("10.0.0.0/8"), Value::integer(0));
        let stored = rule([range.clone(), Value::string(""), zero.clone(), zero.clone()]);
        let written = rule([range.clone(), Value::Null, zero.clone(), Value::Null]);

        assert_eq!(
            without_unset(&stored, &ty, None, &[&written], true),
            written
        );
        assert_eq!(
            without_unset(&stored, &ty, None, &[&written], false),
            rule([range, Value::Null, zero.clone(), zero])
        );
        assert_eq!(
            without_unset(&stored, &ty, None, &[&Value::Unknown], true),
            stored
        );
    }
}
