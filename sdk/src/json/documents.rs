//! Converts the [`crate::JsonText`] values in an attribute between their two forms: a string in the
//! attribute, and the document itself in a service's JSON.

use pravo_model::contract::shape::each;
use pravo_model::json::plain;
use pravo_model::{Type, Value};

use crate::attribute::AttributeValue;
use crate::object::Field;

/// Replaces each JSON text in a value of the type `T` with its document.
pub(super) fn embed<T: AttributeValue>(value: Value) -> Value {
    convert::<T>(value, |text| {
        let document = text.as_str().and_then(|text| plain::parse(text).ok());
        document.unwrap_or_else(|| text.clone())
    })
}

/// Replaces each document in a value of the type `T` with its text.
pub(super) fn quote<T: AttributeValue>(value: Value) -> Value {
    convert::<T>(value, |document| plain::to_text(document).into())
}

fn convert<T: AttributeValue>(value: Value, convert_one: fn(&Value) -> Value) -> Value {
    // Most types have no parsed strings, which is known at compile time.
    if const { !T::FORM.has_rules() } {
        return value;
    }
    in_field(&Field::new::<T>(""), &value, convert_one)
}

fn in_field(field: &Field, value: &Value, convert_one: fn(&Value) -> Value) -> Value {
    if field.is_json_text() {
        return in_elements(&field.attribute.value_type(), value, convert_one);
    }
    let Some(nesting) = field.nesting() else {
        return value.clone();
    };

    each(nesting, value, |object| {
        let mut object = object.clone();
        if let Value::Map(entries) = &mut object {
            for inner in &field.nested {
                if let Some(entry) = entries.get_mut(inner.name) {
                    *entry = in_field(inner, entry, convert_one);
                }
            }
        }
        object
    })
}

/// Converts the innermost elements of a value of the type `kind`.
fn in_elements(kind: &Type, value: &Value, convert_one: fn(&Value) -> Value) -> Value {
    match (kind, value) {
        (_, Value::Null | Value::Unknown) => value.clone(),
        (Type::String, _) => convert_one(value),
        (Type::List(inner) | Type::Set(inner), Value::List(elements)) => {
            let converted = elements
                .iter()
                .map(|element| in_elements(inner, element, convert_one));
            Value::List(converted.collect())
        }
        (Type::Map(inner), Value::Map(entries)) => {
            let converted = entries
                .iter()
                .map(|(key, entry)| (key.clone(), in_elements(inner, entry, convert_one)));
            Value::Map(converted.collect())
        }
        _ => value.clone(),
    }
}
