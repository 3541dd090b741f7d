//! Imports an object: by the type's own method, or by the form of its `import_id`.

use pravo_model::provider::{CurrentObject, Reply};
use pravo_model::schema::Nesting;
use pravo_model::{Name, Type, Value};

use super::Registered;
use super::results::ResultOrigin;
use crate::context::Context;
use crate::diagnostics::{Diagnostic, DiagnosticExt, Diagnostics, Result};
use crate::nested::with_defaults;
use crate::object::{Field, completed};
use crate::resource::Resource;

impl<R: Resource> Registered<R> {
    pub(super) fn import_object(
        &self,
        id: &str,
        context: Context<'_, R::Configuration>,
    ) -> Reply<CurrentObject> {
        let mut imported = R::import(id, &context);
        if context.ran_default.get()
            && let Some(form) = R::IMPORT_ID
        {
            imported = self.parse_import_id(form, id);
        } else if let Ok(object) = imported {
            let filled = with_defaults_where_unset(&self.fields, &object.to_value());
            imported = if filled == object.to_value() {
                Ok(object)
            } else {
                self.decode(&with_defaults(&self.fields, &filled))
                    .map_err(Diagnostics::from)
            };
        }
        self.reply(context, imported.map(Some), ResultOrigin::NONE)
    }

    /// The object whose attributes are in `id`, which has a form such as `{index}/{name}`.
    fn parse_import_id(&self, form: &str, id: &str) -> Result<R> {
        let wrong_id = |reason: &str| -> Diagnostics {
            let detail = format!("The ID of a {} has the form {form}, but {reason}.", R::NAME);
            Diagnostic::error(format!("Cannot import {id:?}"), detail).into()
        };
        let parts = split_id(form, id).ok_or_else(|| wrong_id("this one has another"))?;
        if parts.is_empty() && self.fields.iter().any(|field| field.identifies) {
            return Err(invalid_form(R::NAME, "names no attribute in braces"));
        }

        let mut attributes = Vec::new();
        for IdPart { name, text } in parts {
            let Some(field) = self.fields.iter().find(|field| field.name == name) else {
                let problem = format!("has {{{name}}}, which is not one of its attributes");
                return Err(invalid_form(R::NAME, &problem));
            };
            let value = match field.attribute.value_type() {
                Type::Number => text.parse().ok().map(Value::Number),
                Type::Bool => text.parse().ok().map(Value::Bool),
                _ => Some(Value::string(text)),
            };
            let value =
                value.ok_or_else(|| wrong_id(&format!("{text:?} is not a valid {name}")))?;
            attributes.push((field.name, value));
        }

        let object = completed(&self.fields, &Value::object(attributes));
        self.decode(&object)
            .map_err(|mismatch| wrong_id(&format!("this one does not fit: {mismatch}")))
    }
}

fn invalid_form(type_name: &str, problem: &str) -> Diagnostics {
    let detail = format!("The import_id of {type_name} {problem}. This is a bug in the provider.");
    Diagnostic::error("Invalid import_id", detail).into()
}

/// The text that an import ID has for one attribute.
struct IdPart<'a> {
    name: &'a str,
    text: &'a str,
}

/// Splits an ID by its form. Each part ends at the first separator that follows it, and the last
/// part takes the rest. Returns `None` if a separator is missing or a part is empty.
fn split_id<'a>(form: &'a str, id: &'a str) -> Option<Vec<IdPart<'a>>> {
    let mut pieces = form.split('{').peekable();
    let mut rest = id.strip_prefix(pieces.next()?)?;

    let mut parts = Vec::new();
    while let Some(piece) = pieces.next() {
        let (name, separator) = piece.split_once('}')?;
        let (text, after) = if pieces.peek().is_some() {
            rest.split_once(separator)?
        } else {
            (rest.strip_suffix(separator)?, "")
        };
        if text.is_empty() {
            return None;
        }
        parts.push(IdPart { name, text });
        rest = after;
    }
    rest.is_empty().then_some(parts)
}

/// Gives the fields that `..Self::default()` has left empty the defaults of the schema. Otherwise,
/// an attribute that the service does not return would be planned as a change.
fn with_defaults_where_unset(fields: &[Field], object: &Value) -> Value {
    let Value::Map(attributes) = object else {
        return object.clone();
    };

    let mut attributes = attributes.clone();
    for field in fields {
        let value = field.value_in(object);

        // A zero or a variant in the identity has come from the ID.
        let is_from_id = field.identifies && !value.is_null() && value.as_str() != Some("");
        if let Some(default) = &field.default
            && field.is_unset(value)
            && !is_from_id
        {
            attributes.insert(Name::new_static(field.name), default.clone());
        } else if field.nesting() == Some(Nesting::Single) && !value.is_null() {
            let filled = with_defaults_where_unset(&field.nested, value);
            attributes.insert(Name::new_static(field.name), filled);
        }
    }
    Value::Map(attributes)
}
