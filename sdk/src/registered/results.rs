//! Turns the struct that an operation of a resource returns into the object that pravo records.

use pravo_model::contract::shape::{each, known_part};
use pravo_model::provider::{CurrentObject, Reply};
use pravo_model::{Name, Value};

use super::Registered;
use crate::context::Context;
use crate::diagnostics::Result;
use crate::nested::{keep_equivalent_spelling, rewrite_fields, without_fields};
use crate::object::Field;
use crate::resource::Resource;
use crate::rounding::restore_exact_numbers;
use crate::{recorded, timeouts};

/// What an operation has started from.
#[derive(Clone, Copy)]
pub(super) struct ResultOrigin<'a> {
    /// The plan or the record, whose exact numbers and spellings the result keeps. Null for an
    /// import.
    pub(super) expected: &'a Value,
    /// Null for a create or an import.
    pub(super) record: &'a Value,
}

impl<'a> ResultOrigin<'a> {
    pub(super) const NONE: Self = Self::of_read(&Value::Null);

    pub(super) const fn of_read(record: &'a Value) -> Self {
        Self {
            expected: record,
            record,
        }
    }
}

impl<R: Resource> Registered<R> {
    /// Converts the result of an operation into its reply.
    pub(super) fn reply(
        &self,
        context: Context<'_, R::Configuration>,
        result: Result<Option<R>>,
        origin: ResultOrigin<'_>,
    ) -> Reply<CurrentObject> {
        let private = context.private();
        let result = result.map(|object| match object {
            Some(object) => self.result(object.to_value(), origin),
            None => Value::Null,
        });
        let Reply { value, diagnostics } =
            context.finish(result, |partial| self.partial_result(partial, origin));
        Reply {
            value: value.map(|value| CurrentObject { value, private }),
            diagnostics,
        }
    }

    /// The object to record for a struct that an operation has returned.
    pub(super) fn result(&self, returned: Value, origin: ResultOrigin<'_>) -> Value {
        let mut object = returned;
        if !origin.record.is_null() && (self.has_issued_once || !object.is_wholly_known()) {
            object = recorded::fill_result(&self.fields, &object, origin.record);
        }

        object = restore_exact_numbers(object, origin.expected);
        object = keep_equivalent_spelling(&self.fields, object, origin.expected);
        object = self.without_placeholders(object, origin.expected);

        // One empty part of an identity may be real, such as the shard 0, but not all of them.
        let identity = || self.fields.iter().filter(|field| field.identifies);
        if identity().all(|field| is_stand_in(field, &object, origin.expected)) {
            clear(&mut object, identity());
        }

        if R::USER_TIMEOUTS {
            timeouts::copy(origin.expected, &mut object);
        }
        self.storable(object)
    }

    /// The object to record for a struct that was passed to [`Context::partial`]. The provider may
    /// not have learnt the identity yet, so no empty part of it is believed.
    pub(super) fn partial_result(&self, saved: Value, origin: ResultOrigin<'_>) -> Value {
        let mut object = self.result(saved, origin);
        let missing: Vec<&Field> = self
            .fields
            .iter()
            .filter(|field| field.identifies && is_stand_in(field, &object, origin.expected))
            .collect();
        clear(&mut object, missing);
        object
    }

    /// Takes back the placeholders, such as the nil UUID, that the struct got for computed values.
    fn without_placeholders(&self, object: Value, expected: &Value) -> Value {
        if !self.has_spellings {
            return object;
        }
        rewrite_fields(
            &self.fields,
            &object,
            expected,
            &|field, object, expected| {
                let is_placeholder = field.placeholder().as_ref() == Some(field.value_in(object));
                (is_placeholder && was_missing(field, expected)).then_some(Value::Null)
            },
        )
    }

    /// A result without write-only values. Nested computed attributes that were not filled in are
    /// null.
    fn storable(&self, mut value: Value) -> Value {
        if self.has_write_only {
            value = without_fields(&self.fields, &value, |field| field.attribute.write_only);
        }
        let Value::Map(attributes) = &mut value else {
            return value;
        };
        for field in &self.fields {
            if field.attribute.write_only {
                attributes.insert(Name::new_static(field.name), Value::Null);
            } else if let Some(nesting) = field.nesting()
                && let Some(inner) = attributes
                    .get_mut(field.name)
                    .filter(|inner| !inner.is_unknown() && !inner.is_wholly_known())
            {
                *inner = each(nesting, inner, known_part);
            }
        }
        value
    }
}

/// Whether the operation has started without a value for a computed field.
fn was_missing(field: &Field, expected: &Value) -> bool {
    let value = field.value_in(expected);
    field.is_computed_by_provider() && (value.is_null() || value.is_unknown())
}

/// Whether a computed field of `object` still has the empty value that the SDK gave it. An import
/// gets no struct from the SDK, so its `expected` is null and all its values are real.
fn is_stand_in(field: &Field, object: &Value, expected: &Value) -> bool {
    !expected.is_null()
        && was_missing(field, expected)
        && field.empty.as_ref() == Some(field.value_in(object))
}

fn clear<'f>(object: &mut Value, fields: impl IntoIterator<Item = &'f Field>) {
    if let Value::Map(attributes) = object {
        for field in fields {
            attributes.remove(field.name);
        }
    }
}
