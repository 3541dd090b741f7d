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
        let default = field
            .default
            .as_ref()
            .filter(|_| !field.attribute.sensitive);
        let default = default.and_then(|value| {
            String::from_utf8(json::encode_bytes(value, &field.attribute.value_type()).ok()?).ok()
        });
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
