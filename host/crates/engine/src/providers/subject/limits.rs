//! The limits on what the state can store about one object.
//!
//! They are checked in the plan, because an apply would meet them only once the object exists.

use pravo_diag::Diagnostic;
use pravo_model::codec::MAX_DEPTH;
use pravo_model::specification::Kind;
use pravo_model::{Name, Path, Type, Value, json};

use super::Subject;
use crate::shape::known_part;

/// The most text in one object. A remote state's entries are limited to four times as much, and an
/// object may be in one of them twice, or grow when it is encoded.
const MAX_TEXT_BYTES: usize = 128 << 20;

impl Subject {
    /// Checks that the state could store the known part of a resource's `object`.
    ///
    /// # Errors
    /// If it is nested too deeply or is too large.
    pub(crate) fn check_storable(&self, object: &Value) -> Result<(), Diagnostic> {
        if self.kind != Kind::Resource {
            return Ok(());
        }

        let mut text_bytes = 0;
        for (name, value) in object.as_map().into_iter().flatten() {
            let size = ValueSize::of(value);
            text_bytes += size.text_bytes;
            if text_bytes > MAX_TEXT_BYTES {
                let problem = format!("makes it larger than {} MiB", MAX_TEXT_BYTES >> 20);
                let help = "keep the contents in a file, and pass its path or its hash instead";
                return Err(self.exceeds_limit(name, &problem).with_help(help));
            }

            // Only the encoder knows the exact depth, since a dynamic value takes a level more.
            if size.depth > MAX_DEPTH / 2 && !self.can_encode(name, value) {
                let problem = format!("is nested more than {MAX_DEPTH} levels deep");
                let help = "flatten the value, or encode a part of it as a JSON string";
                return Err(self.exceeds_limit(name, &problem).with_help(help));
            }
        }
        Ok(())
    }

    /// Returns `object` with null in place of each attribute that the state cannot store.
    pub(crate) fn storable_part(&self, object: &Value) -> Value {
        let attributes = object.as_map().into_iter().flatten();
        Value::object(attributes.map(|(name, value)| {
            if self.can_encode(name, value) {
                (name.clone(), value.clone())
            } else {
                (name.clone(), Value::Null)
            }
        }))
    }

    /// Whether an object can be encoded if it has this `value` in the attribute `name`.
    fn can_encode(&self, name: &Name, value: &Value) -> bool {
        let Type::Object(types) = self.value_type() else {
            return false;
        };
        let Some(attribute_type) = types.get(name) else {
            return false;
        };
        let object = Value::object([(name.clone(), known_part(value))]);
        let object_type = Type::Object([(name.clone(), attribute_type.clone())].into());
        json::encode_bytes(&object, &object_type).is_ok()
    }

    fn exceeds_limit(&self, name: &Name, problem: &str) -> Diagnostic {
        let address = self.address();
        let path = Path::attribute(name.clone());
        let summary = format!("{address}: the state cannot store it, because {path} {problem}");
        Diagnostic::error("state.limit", summary).with_path(format!("{address}.{path}"))
    }
}

#[derive(Default)]
struct ValueSize {
    /// How many lists and maps are nested in each other.
    depth: usize,
    text_bytes: usize,
}

impl ValueSize {
    fn of(value: &Value) -> Self {
        match value {
            Value::String(text) => Self {
                depth: 0,
                text_bytes: text.len(),
            },
            Value::List(elements) => Self::of_collection(elements.iter()),
            Value::Map(entries) => Self::of_collection(entries.values()),
            _ => Self::default(),
        }
    }

    fn of_collection<'v>(members: impl Iterator<Item = &'v Value>) -> Self {
        let mut size = Self::default();
        for member in members.map(Self::of) {
            size.depth = size.depth.max(member.depth);
            size.text_bytes += member.text_bytes;
        }
        size.depth += 1;
        size
    }
}
