//! Encodes objects for the state, and decodes them without a provider.
//!
//! Reading one attribute of a record decodes only that attribute. Upgrading a record from an older
//! schema is the provider's job. Here, such a record is read as far as it matches the current
//! schema.

use std::collections::HashMap;

use pravo_diag::Diagnostic;
use pravo_model::{Path, PathStep, Type, Value, json};
use serde::Deserializer as _;
use serde::de::{IgnoredAny, MapAccess, Visitor};
use serde_json::value::RawValue;

use super::Subject;
use crate::records::CurrentObject;
use crate::records::{Object, Record};

impl Subject {
    /// Encodes an object for the state. It must not contain unknowns.
    ///
    /// # Errors
    /// If the value does not match the schema, which is a provider bug.
    pub(crate) fn store(
        &self,
        object: &CurrentObject,
        sensitive: &[Path],
    ) -> Result<Object, Diagnostic> {
        let attributes = json::encode_bytes(&object.value, self.value_type()).map_err(|error| {
            self.reporter.bug(
                self.package(),
                &format!("its object cannot be stored: {error}"),
                &[],
            )
        })?;
        Ok(Object {
            attributes,
            schema_version: self.schema().version,
            handle: object.handle.clone(),
            sensitive: sensitive.to_vec(),
        })
    }

    /// Decodes a stored object without its provider. Attributes that no longer fit the schema are
    /// null.
    pub(crate) fn restore(&self, object: &Object) -> Value {
        let Type::Object(kinds) = self.value_type() else {
            return Value::Null;
        };
        let stored: HashMap<String, &RawValue> =
            serde_json::from_slice(&object.attributes).unwrap_or_default();
        let decode =
            |name: &str, kind| json::decode_bytes(stored.get(name)?.get().as_bytes(), kind).ok();
        Value::Map(
            kinds
                .iter()
                .map(|(name, kind)| (name.clone(), decode(name, kind).unwrap_or_default()))
                .collect(),
        )
    }

    /// The current object of a record, decoded by [`Subject::restore`]. It is null if there is
    /// none.
    pub(crate) fn restore_current(&self, record: Option<&Record>) -> Value {
        record
            .and_then(|record| record.object.as_ref())
            .map_or(Value::Null, |object| self.restore(object))
    }

    /// One attribute of a stored object, or a part of it. It is null if it does not exist.
    pub(crate) fn restore_attribute(&self, object: &Object, path: &Path) -> Value {
        let Some((PathStep::Attribute(name) | PathStep::Key(name), rest)) =
            path.steps().split_first()
        else {
            return self.restore(object);
        };
        let shape = self.shape();
        let kind = match (shape.attribute(name), shape.block(name)) {
            (Some(attribute), _) => attribute.value_type(),
            (None, Some(_)) => match self.value_type() {
                Type::Object(kinds) => kinds.get(name).cloned().unwrap_or(Type::Dynamic),
                _ => Type::Dynamic,
            },
            (None, None) => return Value::Null,
        };
        let raw = entry(&object.attributes, name);
        let value = raw
            .and_then(|raw| json::decode_bytes(raw.get().as_bytes(), &kind).ok())
            .unwrap_or_default();
        value.get(&Path(rest.to_vec())).cloned().unwrap_or_default()
    }
}

/// Finds one entry of a JSON object. Earlier entries are skipped, and later ones are not read at
/// all.
fn entry<'a>(json: &'a [u8], name: &str) -> Option<&'a RawValue> {
    struct EntryFinder<'n, 'de> {
        name: &'n str,
        found: &'n mut Option<&'de RawValue>,
    }

    impl<'de> Visitor<'de> for EntryFinder<'_, 'de> {
        type Value = ();

        fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            formatter.write_str("an object")
        }

        fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Self::Value, A::Error> {
            while let Some(name) = entries.next_key::<Name<'de>>()? {
                if name.0 == self.name {
                    *self.found = Some(entries.next_value()?);
                    return Ok(());
                }
                entries.next_value::<IgnoredAny>()?;
            }
            Ok(())
        }
    }

    /// A name, which is borrowed unless it contains escapes.
    #[derive(serde::Deserialize)]
    struct Name<'a>(#[serde(borrow)] std::borrow::Cow<'a, str>);

    let mut found = None;
    // The parser reports the unread rest of the object as an error, which does not matter here.
    let _ = serde_json::Deserializer::from_slice(json).deserialize_map(EntryFinder {
        name,
        found: &mut found,
    });
    found
}
