//! The values that stand in for a missing value in a field whose Rust type cannot be null.

use pravo_model::Value;
use pravo_model::schema::Nesting;

use super::Field;

impl Field {
    /// Whether `value` is what the field has if nobody has set it: null, or for a type that cannot
    /// be null, what the SDK or `Default::default` puts there.
    pub(crate) fn is_unset(&self, value: &Value) -> bool {
        if value.is_null() {
            return true;
        }
        if self.holds_null {
            return false;
        }
        if self.nesting() == Some(Nesting::Single) {
            let mut fields = self.nested.iter();
            return fields.all(|field| field.is_unset(field.value_in(value)));
        }
        value.is_zero()
            || self.placeholder().as_ref() == Some(value)
            || self
                .default_choice
                .is_some_and(|choice| value.as_str() == Some(choice))
    }

    /// A value that the field's Rust type accepts, for an object of which little is known.
    fn any_value(&self) -> Value {
        if let Some(default) = &self.default {
            return default.clone();
        }
        if self.holds_null {
            return Value::Null;
        }
        if self.nesting() == Some(Nesting::Single) {
            return completed(&self.nested, &Value::Null);
        }

        let choice = self.default_choice.or(self.choices.first().copied());
        self.empty
            .clone()
            .or_else(|| self.placeholder())
            .or_else(|| choice.map(Value::from))
            .unwrap_or_default()
    }
}

/// Adds defaults and stand-ins to the attributes that identify an object, so that `read` can be
/// called with it.
pub(crate) fn completed(fields: &[Field], known: &Value) -> Value {
    Value::object(fields.iter().map(|field| match field.value_in(known) {
        Value::Null => (field.name, field.any_value()),
        value => (field.name, value.clone()),
    }))
}
