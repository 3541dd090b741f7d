//! Reads a request's JSON as a lenient server does. If a strict parser gave up at something that
//! the server accepts, a write would go unnoticed.
//!
//! So it accepts a byte order mark, invalid UTF-8, unpaired surrogates, nesting of any depth, and
//! anything after the first value.

use std::fmt;

use serde::Deserialize;
use serde::de::{Deserializer as _, Error, MapAccess, Visitor};
use serde_json::Deserializer;
use serde_json::value::RawValue;

/// The names in an object, including repeated ones, each with its value if that is a string.
pub(super) type Members = Vec<(String, Option<String>)>;

/// The members of a body that is an object.
pub(super) fn object(body: &[u8]) -> Option<Members> {
    reader(&String::from_utf8_lossy(body))
        .deserialize_map(Object)
        .ok()
}

/// The members of each element of a body that is an array. Only objects have any.
pub(super) fn array(body: &[u8]) -> Option<Vec<Members>> {
    let text = String::from_utf8_lossy(body);
    let elements = Vec::<&RawValue>::deserialize(&mut reader(&text)).ok()?;
    let members = |raw: &RawValue| object(raw.get().as_bytes()).unwrap_or_default();
    Some(elements.into_iter().map(members).collect())
}

fn reader(text: &str) -> Deserializer<serde_json::de::StrRead<'_>> {
    Deserializer::from_str(text.strip_prefix('\u{feff}').unwrap_or(text))
}

struct Object;

impl<'de> Visitor<'de> for Object {
    type Value = Members;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Members, A::Error> {
        let text = |raw: &RawValue| reader(raw.get()).deserialize_bytes(Text).ok();
        let mut members = Vec::new();
        while let Some((name, value)) = map.next_entry()? {
            members.push((text(name).unwrap_or_default(), text(value)));
        }
        Ok(members)
    }
}

/// serde_json accepts an unpaired surrogate only in a string that is read as bytes.
struct Text;

impl Visitor<'_> for Text {
    type Value = String;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a string")
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<String, E> {
        Ok(String::from_utf8_lossy(bytes).into_owned())
    }
}
