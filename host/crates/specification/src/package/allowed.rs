//! Writes the choices and ranges that a provider declares as CUE constraints.

use pravo_cue::session::quote;
use pravo_model::json::plain;
use pravo_model::schema::{AllowedValues, Attribute, BlockDocs};
use pravo_model::{Type, Value};

/// What a schema documents about the attributes of one block, which may be nested.
pub(super) struct DocumentedBlock<'s> {
    docs: Option<&'s BlockDocs>,
    /// The names that lead to the block, each followed by a dot.
    path: String,
}

impl<'s> DocumentedBlock<'s> {
    /// The top-level block of a type or of the provider's configuration.
    pub(super) fn new(docs: Option<&'s BlockDocs>) -> Self {
        Self {
            docs,
            path: String::new(),
        }
    }

    /// The block of the nested attribute or block `name`.
    pub(super) fn below(&self, name: &str) -> Self {
        if self.docs.is_none() {
            return Self::new(None);
        }
        Self {
            docs: self.docs,
            path: format!("{}{name}.", self.path),
        }
    }

    /// The CUE expression for the allowed values of an attribute of the type `kind`. `None` if the
    /// type alone says it all.
    pub(super) fn constraint(
        &self,
        name: &str,
        attribute: &Attribute,
        kind: &Type,
    ) -> Option<String> {
        // The allowed values restrict only what the user writes.
        if !attribute.required && !attribute.optional {
            return None;
        }
        let docs = self.docs?.get(&format!("{}{name}", self.path))?;
        let element = element_constraint(&docs.allowed(kind))?;
        Some(in_collections(kind, element))
    }
}

fn element_constraint(allowed: &AllowedValues) -> Option<String> {
    if !allowed.choices.is_empty() {
        let choices: Vec<String> = allowed.choices.iter().map(choice).collect();
        return Some(choices.join(" | "));
    }
    match (&allowed.minimum, &allowed.maximum) {
        (Some(minimum), Some(maximum)) => Some(format!(">={minimum} & <={maximum}")),
        (Some(minimum), None) => Some(format!(">={minimum}")),
        (None, Some(maximum)) => Some(format!("<={maximum}")),
        (None, None) => None,
    }
}

fn choice(value: &Value) -> String {
    match value {
        Value::String(text) => quote(text),
        // In CUE, 2 and 2.0 do not unify, and a division gives the latter. Providers accept both.
        Value::Number(number) if number.is_integer() => format!("{number} | {number}.0"),
        other => plain::to_text(other),
    }
}

/// Wraps the constraint of the innermost elements in the collections that `kind` has.
fn in_collections(kind: &Type, element: String) -> String {
    match kind {
        Type::List(inner) | Type::Set(inner) => {
            format!("[...null | {}]", in_collections(inner, element))
        }
        Type::Map(inner) => format!("{{[string]: null | {}}}", in_collections(inner, element)),
        _ => element,
    }
}
