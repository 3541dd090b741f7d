//! The defaults, allowed values and replacement rules that the schema documents.

use pravo_model::Value;
use pravo_model::json::{self, plain};
use pravo_model::schema::{AttributeDocs, BlockDocs};

use super::Registered;
use crate::object::Field;

impl<T> Registered<T> {
    pub(crate) fn docs(&self) -> BlockDocs {
        let mut docs = BlockDocs::new();
        collect(&self.fields, "", &mut docs);
        docs
    }
}

fn collect(fields: &[Field], prefix: &str, docs: &mut BlockDocs) {
    for field in fields {
        let path = format!("{prefix}{}", field.name);
        collect(&field.nested, &format!("{path}."), docs);
        let allowed = &field.allowed;
        let documented = AttributeDocs {
            default: documented_default(field),
            forces_replacement: field.always_replaces,
            choices: allowed.choices.iter().map(plain::to_text).collect(),
            minimum: allowed.minimum.as_ref().map(ToString::to_string),
            maximum: allowed.maximum.as_ref().map(ToString::to_string),
            example: example(field).as_ref().map(plain::to_text),
        };
        if documented != AttributeDocs::default() {
            docs.insert(path, documented);
        }
    }
}

/// The author's example. A required string that has to be parsed gets a valid one anyway, because
/// the host could not make one up.
fn example(field: &Field) -> Option<Value> {
    if field.example.is_some() || !field.attribute.required {
        return field.example.clone();
    }
    let placeholder = field.placeholder()?;
    Some(if field.is_json_text() {
        "{}".into()
    } else {
        placeholder
    })
}

/// A field's default as JSON. The default of a sensitive attribute is not shown.
fn documented_default(field: &Field) -> Option<String> {
    if field.attribute.sensitive {
        return None;
    }
    let default = field.default.as_ref()?;
    let encoded = json::encode_bytes(default, &field.attribute.value_type()).ok()?;
    String::from_utf8(encoded).ok()
}
