//! The defaults and replacement rules that `pravo provider docs` shows.

use pravo_model::json;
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
        let default = documented_default(field);
        if default.is_some() || field.always_replaces {
            docs.insert(
                path,
                AttributeDocs {
                    default,
                    forces_replacement: field.always_replaces,
                },
            );
        }
    }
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
