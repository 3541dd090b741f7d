//! Compares strings that have several spellings, such as timestamps, URLs and UUIDs.
//!
//! Parsing such a string and writing it again may change it, and so may the service. Neither is a
//! change of the value, so the SDK keeps the spelling of the configuration or the record.

use pravo_model::{Type, Value};

/// How the strings of a parsed type are compared.
#[derive(Clone, Copy)]
pub struct Spelling {
    /// Gives the one spelling that all equivalent strings share. `None` if the string is invalid.
    normalize: fn(&str) -> Option<String>,
    /// A valid string, for a field that must have a value before the provider has computed one.
    pub(crate) placeholder: &'static str,
    /// Whether the strings are JSON documents, which [`crate::Json`] embeds instead of quoting.
    pub(crate) is_json: bool,
}

impl Spelling {
    /// Describes a parsed type.
    pub const fn new(
        normalize: fn(&str) -> Option<String>,
        placeholder: &'static str,
        is_json: bool,
    ) -> Self {
        Self {
            normalize,
            placeholder,
            is_json,
        }
    }

    /// Normalizes all strings in a value of the type `kind`. Invalid strings stay as they are.
    pub(crate) fn normalized(self, value: &Value, kind: &Type) -> Value {
        match (value, kind) {
            (Value::String(text), _) => {
                (self.normalize)(text).map_or_else(|| value.clone(), Value::from)
            }
            (Value::List(elements), Type::List(element_kind) | Type::Set(element_kind)) => {
                let elements = elements
                    .iter()
                    .map(|element| self.normalized(element, element_kind))
                    .collect();
                match kind {
                    Type::Set(_) => Value::set(elements),
                    _ => Value::List(elements),
                }
            }
            (Value::Map(entries), Type::Map(entry_kind)) => {
                let entries = entries
                    .iter()
                    .map(|(key, entry)| (key.clone(), self.normalized(entry, entry_kind)));
                Value::Map(entries.collect())
            }
            _ => value.clone(),
        }
    }
}
