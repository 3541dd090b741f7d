//! Reads a collection that a service has left out as an empty one.

use pravo_model::contract::shape::each;
use pravo_model::{Type, Value};

use crate::attribute::AttributeValue;
use crate::nested::rewrite_fields;
use crate::object::Field;

/// Puts empty collections in place of the null ones that the type `T` cannot represent, at every
/// depth. A missing string or number stays an error, because it may be an ID.
pub(super) fn fill_missing<T: AttributeValue>(value: &Value) -> Value {
    let whole = Field::new::<T>("");
    if let Some(empty) = replacement(&whole, value) {
        return empty;
    }
    let Some(nesting) = whole.nesting() else {
        return value.clone();
    };

    each(nesting, value, |object| {
        rewrite_fields(&whole.nested, object, &Value::Null, &|field, object, _| {
            replacement(field, field.value_in(object))
        })
    })
}

fn replacement(field: &Field, value: &Value) -> Option<Value> {
    if !value.is_null() {
        return None;
    }
    match field.attribute.value_type() {
        Type::List(_) | Type::Set(_) | Type::Map(_) => field.empty.clone(),
        _ => None,
    }
}
