//! Encodes objects for the state, and decodes them without a provider.
//!
//! Reading one attribute of a record decodes only that attribute. Upgrading a record from an older
//! schema is the provider's job. Here, such a record is read as far as it matches the current
//! schema.

use pravo_diag::Diagnostic;
use pravo_model::provider::CurrentObject;
use pravo_model::state::{Head, Object, Record, Timestamp};
use pravo_model::{Address, Path, PathStep, Type, Value};
use serde::Deserializer as _;
use serde::de::{IgnoredAny, MapAccess, Visitor};
use serde_json::value::RawValue;

use crate::providers::subject::Subject;
use pravo_model::json;

/// The `read_at` of a record whose object a deletion may have affected. The next plan reads it
/// regardless of its refresh age. (Zero marks a record that is not known to have been read in its
/// location, such as one from another program's state.)
pub(crate) const UNVERIFIED: Timestamp = Timestamp(1);

pub(crate) fn is_unverified(head: &Head) -> bool {
    head.read_at == UNVERIFIED
}

/// Encodes an object for the state. It must not contain unknowns.
///
/// # Errors
/// If the value does not match the schema, which is a provider bug.
pub(crate) fn store(
    subject: &Subject,
    object: &CurrentObject,
    sensitive: &[Path],
) -> Result<Object, Diagnostic> {
    let attributes = json::encode_bytes(&object.value, subject.value_type()).map_err(|error| {
        subject.reporter.bug(
            subject.package(),
            &format!("its object cannot be stored: {error}"),
            &[],
        )
    })?;
    Ok(Object {
        attributes,
        schema_version: subject.schema().version,
        private: object.private.clone(),
        sensitive: sensitive.to_vec(),
    })
}

/// The current object of a record, decoded by [`Subject::restore`]. It is null if there is none.
pub(crate) fn current(subject: &Subject, record: Option<&Record>) -> Value {
    record
        .and_then(|record| record.object.as_ref())
        .map_or(Value::Null, |object| subject.restore(object))
}

/// One attribute of a stored object, or a part of it. It is null if it does not exist.
pub(crate) fn attribute(subject: &Subject, object: &Object, path: &Path) -> Value {
    let Some((PathStep::Attribute(name) | PathStep::Key(name), rest)) = path.steps().split_first()
    else {
        return subject.restore(object);
    };
    let shape = subject.shape();
    let kind = match (shape.attribute(name), shape.block(name)) {
        (Some(attribute), _) => attribute.value_type(),
        (None, Some(_)) => match subject.value_type() {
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

/// Finds one entry of a JSON object. Earlier entries are skipped, and later ones are not read at
/// all.
fn entry<'a>(json: &'a [u8], name: &str) -> Option<&'a RawValue> {
    struct Only<'n, 'de>(&'n str, &'n mut Option<&'de RawValue>);

    impl<'de> Visitor<'de> for Only<'_, 'de> {
        type Value = ();

        fn expecting(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
            formatter.write_str("an object")
        }

        fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<Self::Value, A::Error> {
            while let Some(name) = entries.next_key::<Name<'de>>()? {
                if name.0 == self.0 {
                    *self.1 = Some(entries.next_value()?);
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
    let _ = serde_json::Deserializer::from_slice(json).deserialize_map(Only(name, &mut found));
    found
}

/// A hash of everything in a record that a plan may depend on. It leaves out the fingerprint, the
/// edges and the times, but includes whether the record is unverified.
pub(crate) fn stamp(record: &Record) -> [u8; 16] {
    let mut hasher = blake3::Hasher::new();
    let mut part = |bytes: &[u8]| {
        hasher.update(&(bytes.len() as u64).to_le_bytes());
        hasher.update(bytes);
    };
    part(record.type_name.as_bytes());
    part(record.binding.package.as_bytes());
    part(format!("{:?}", record.head.status).as_bytes());
    for object in record.objects() {
        part(&object.attributes);
        part(&object.private);
        part(&object.schema_version.to_le_bytes());
    }
    part(&[u8::from(record.object.is_some())]);
    record
        .deposed
        .iter()
        .for_each(|deposed| part(deposed.key.as_bytes()));
    if is_unverified(&record.head) {
        part(b"unverified");
    }
    let mut short = [0; 16];
    short
        .iter_mut()
        .zip(hasher.finalize().as_bytes())
        .for_each(|(to, from)| *to = *from);
    short
}

/// Eight hexadecimal digits that no other deposed object of the record has.
pub(crate) fn deposed_key(address: &Address, record: &Record) -> String {
    let mut round = record.deposed.len() as u64;
    loop {
        let mut hasher = blake3::Hasher::new();
        hasher.update(address.as_str().as_bytes());
        hasher.update(&round.to_le_bytes());
        hasher.update(&record.head.read_at.0.to_le_bytes());
        let key: String = hasher.finalize().to_hex().chars().take(8).collect();
        if record.deposed.iter().all(|deposed| deposed.key != key) {
            return key;
        }
        round += 1;
    }
}
