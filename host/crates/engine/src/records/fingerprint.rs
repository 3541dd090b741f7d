//! The fingerprint of a body, which a plan compares with the record instead of asking a provider.
//!
//! Equal bodies of one type have equal fingerprints if they use the same provider instance with the
//! same configuration. Null and unset attributes are treated alike. Meta fields, write-only values
//! and ephemeral values are left out, and a body with unknowns has no fingerprint. The hash is
//! keyed with the state's own key, so a fingerprint reveals nothing about a secret.
//!
//! If pravo knows which settings only choose a provider's login, those go into the last bytes and
//! into no others. So each record shows whether nothing but the login has changed since it was
//! written.

use pravo_model::provider::InputFiles;
use pravo_model::schema::{AttributeKind, Nesting};
use pravo_model::specification::{IgnoreChanges, Kind};
use pravo_model::state::Fingerprint;
use pravo_model::{Entries, Path, Type, Value};

use crate::secrets::marks;
use crate::shape::{Shape, clear};

/// The inputs of a fingerprint.
pub(crate) struct FingerprintInput<'a> {
    pub(crate) kind: Kind,
    pub(crate) type_name: &'a str,
    /// The result of [`provider`].
    pub(crate) provider: &'a [u8],
    /// The address of the provider instance. Different instances of a provider may create and find
    /// different objects.
    pub(crate) instance: &'a str,
    pub(crate) shape: Shape<'a>,
    pub(crate) config: &'a Value,
    pub(crate) ephemeral: &'a [Path],
    /// A value that becomes sensitive counts as a change, because its record needs the mark.
    pub(crate) sensitive: &'a [Path],
    /// A hash of the local files that the provider reads for it.
    pub(crate) files: Option<[u8; 32]>,
}

/// Computes the fingerprint. Returns `None` if the body contains unknowns.
///
/// Records store the result, so any change to the order or the encoding of these parts makes every
/// existing resource look edited.
pub(crate) fn fingerprint(key: &[u8; 32], input: &FingerprintInput<'_>) -> Option<Fingerprint> {
    let buffer = &mut Vec::with_capacity(1024);
    let mut writer = HashWriter { buffer };
    writer.text(match input.kind {
        Kind::Resource => "resource",
        Kind::Data => "data",
        Kind::Ephemeral => "ephemeral",
    });
    writer.text(input.type_name);
    writer.bytes(input.provider);
    writer.text(input.instance);
    writer.write_without_ephemerals(input.shape, input.config, input.ephemeral)?;
    for mark in input
        .sensitive
        .iter()
        .filter(|mark| !marks::touch(input.ephemeral, mark))
    {
        writer.text(&mark.to_string());
    }
    if let Some(files) = &input.files {
        writer.bytes(files);
    }
    Some(Fingerprint(short_hash(key, buffer)))
}

/// The part of a fingerprint that stands for the login.
pub(crate) type LoginDigest = [u8; 4];

/// How the fingerprint of a record relates to its body.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum FingerprintMatch {
    /// The record or the body has no fingerprint.
    #[default]
    Unknown,
    Different,
    /// The fingerprints differ only in the part that stands for the login.
    OtherLogin,
    /// The record has the fingerprint that releases up to 0.5 give this body with this login.
    EarlierFormat,
    Same,
}

/// The two fingerprints that the record of a body may have.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Fingerprints {
    /// Used if the object matches its configuration.
    exact: Fingerprint,
    /// Used if the object differs in attributes that `ignore_changes` lists. It stops matching when
    /// that list changes.
    ignoring: Fingerprint,
    login: Option<LoginDigest>,
}

impl Fingerprints {
    /// Derives both fingerprints from the `exact` one and the body's `ignore_changes`.
    pub(crate) fn new(
        key: &[u8; 32],
        exact: Fingerprint,
        ignore: &IgnoreChanges,
        login: Option<LoginDigest>,
    ) -> Self {
        let names = match ignore {
            IgnoreChanges::None => {
                return Self {
                    exact,
                    ignoring: exact,
                    login,
                };
            }
            IgnoreChanges::All => "*".to_owned(),
            IgnoreChanges::Names(names) => names.join("\n"),
        };
        Self {
            exact,
            ignoring: Fingerprint(digest(key, &[&exact.0, names.as_bytes()], [])),
            login,
        }
    }

    /// Mixes the digest of the files that the provider was seen to read into both fingerprints.
    pub(crate) fn with_files(self, files: Option<&InputFiles>) -> Self {
        let Some(files) = files else { return self };
        let add = |fingerprint: Fingerprint| Fingerprint(short_hash(&files.digest, &fingerprint.0));
        Self {
            exact: add(self.exact),
            ignoring: add(self.ignoring),
            ..self
        }
    }

    /// The fingerprint to record, with the login in its last bytes. `ignored` is whether
    /// `ignore_changes` has hidden a difference.
    pub(crate) fn select(self, ignored: bool) -> Fingerprint {
        let mut selected = if ignored { self.ignoring } else { self.exact };
        if let Some((end, login)) = selected.0.last_chunk_mut().zip(self.login) {
            *end = login;
        }
        selected
    }

    /// Compares the fingerprint of a record with these. Also returns whether the record has the
    /// variant for an ignored difference.
    ///
    /// The last bytes of a fingerprint stand for the login. So the comparison is repeated with the
    /// record's own last bytes, to tell another login from any other difference.
    pub(crate) fn compare(self, recorded: Fingerprint) -> (FingerprintMatch, bool) {
        let with_its_login = Self {
            login: self.login.and(recorded.0.last_chunk().copied()),
            ..self
        };
        let ignored = with_its_login.select(true) == recorded;
        let found = if self.select(ignored) == recorded {
            FingerprintMatch::Same
        } else if with_its_login.select(ignored) == recorded {
            FingerprintMatch::OtherLogin
        } else {
            FingerprintMatch::Different
        };
        (found, ignored)
    }
}

/// A provider's contribution to fingerprints: the hash of its code and a hash of the instance's
/// configuration, since a different region means different objects. It is computed once for each
/// instance. `None` if the configuration contains unknowns.
pub(crate) fn provider(
    key: &[u8; 32],
    code: &str,
    shape: Shape<'_>,
    config: &Value,
    ephemeral: &[Path],
) -> Option<Vec<u8>> {
    let mut buffer = Vec::new();
    HashWriter {
        buffer: &mut buffer,
    }
    .write_without_ephemerals(shape, config, ephemeral)?;
    let mut provider = code.as_bytes().to_vec();
    if buffer != NOTHING_SET {
        provider.extend(short_hash(key, &buffer));
    }
    Some(provider)
}

/// An object without attributes.
const NOTHING_SET: &[u8] = b"{}";

/// The first 16 bytes of the keyed hash of `bytes`.
fn short_hash(key: &[u8; 32], bytes: &[u8]) -> [u8; 16] {
    let mut short = [0; 16];
    short
        .iter_mut()
        .zip(blake3::keyed_hash(key, bytes).as_bytes())
        .for_each(|(to, from)| *to = *from);
    short
}

/// A key for a plan, which reveals nothing about the state's key. If the state does not exist yet,
/// it will later have a different key from the one that the plan was made with.
pub(crate) fn plan_key(key: &[u8; 32]) -> [u8; 32] {
    blake3::derive_key("pravo plan", key)
}

/// A keyed hash of values, which may contain unknowns. It is used to compare values without storing
/// them.
pub(crate) fn digest<'v>(
    key: &[u8; 32],
    parts: &[&[u8]],
    values: impl IntoIterator<Item = &'v Value>,
) -> [u8; 16] {
    let mut buffer = Vec::new();
    let mut writer = HashWriter {
        buffer: &mut buffer,
    };
    parts.iter().for_each(|part| writer.bytes(part));
    values
        .into_iter()
        .for_each(|value| writer.write_value(value));
    short_hash(key, &buffer)
}

/// Encodes values unambiguously for hashing: a tag, a length, the contents. The methods that return
/// an `Option` give `None` if they meet an unknown value.
struct HashWriter<'b> {
    buffer: &'b mut Vec<u8>,
}

impl HashWriter<'_> {
    fn tag(&mut self, tag: u8, length: usize) {
        self.buffer.push(tag);
        self.buffer
            .extend_from_slice(&(length as u64).to_le_bytes());
    }

    fn text(&mut self, text: &str) {
        self.bytes(text.as_bytes());
    }

    fn bytes(&mut self, bytes: &[u8]) {
        self.tag(b's', bytes.len());
        self.buffer.extend_from_slice(bytes);
    }

    /// Writes an object without the values at the `ephemeral` paths. Returns `None` if the rest has
    /// an unknown value.
    fn write_without_ephemerals(
        &mut self,
        shape: Shape<'_>,
        value: &Value,
        ephemeral: &[Path],
    ) -> Option<()> {
        if ephemeral.is_empty() {
            return self.object(shape, value);
        }
        let mut value = value.clone();
        for path in ephemeral {
            clear(&mut value, path.steps());
        }
        self.object(shape, &value)
    }

    /// Writes an object according to its schema. Nulls, write-only attributes and empty lists of
    /// blocks are left out. Returns `None` if the rest has an unknown value.
    fn object(&mut self, shape: Shape<'_>, value: &Value) -> Option<()> {
        let entries = match value {
            Value::Unknown => return None,
            Value::Map(entries) => entries,
            value => return self.write_known(value),
        };
        self.buffer.push(b'{');
        for (name, value) in entries.iter().filter(|(_, value)| !value.is_null()) {
            if let Some(attribute) = shape.attribute(name) {
                if attribute.write_only {
                    continue;
                }
                self.text(name);
                match &attribute.kind {
                    AttributeKind::Nested(nesting, attributes) => {
                        self.write_nested(*nesting, attributes.into(), value)?
                    }
                    AttributeKind::Type(kind) => self.write_typed(kind, value)?,
                }
            } else if let Some(nested) = shape.block(name) {
                if is_empty(value) {
                    continue;
                }
                self.text(name);
                self.write_nested(nested.nesting, (&nested.block).into(), value)?;
            } else {
                self.text(name);
                self.write_known(value)?;
            }
        }
        self.buffer.push(b'}');
        Some(())
    }

    /// Writes a nested attribute or block, whose objects have the schema `shape`. Returns `None` if
    /// it has an unknown value.
    fn write_nested(&mut self, nesting: Nesting, shape: Shape<'_>, value: &Value) -> Option<()> {
        match (nesting, value) {
            (Nesting::Single | Nesting::Group, value) => self.object(shape, value),
            (Nesting::List | Nesting::Set, Value::List(elements)) => {
                self.tag(b'[', elements.len());
                elements
                    .iter()
                    .try_for_each(|element| self.object(shape, element))
            }
            (Nesting::Map, Value::Map(entries)) => {
                self.tag(b'<', entries.len());
                entries.iter().try_for_each(|(key, element)| {
                    self.text(key);
                    self.object(shape, element)
                })
            }
            (_, value) => self.write_known(value),
        }
    }

    /// Writes a value of a type. Nulls are left out of objects, but in maps they are elements.
    fn write_typed(&mut self, kind: &Type, value: &Value) -> Option<()> {
        match (kind, value) {
            (Type::Object(kinds), Value::Map(entries)) => {
                self.buffer.push(b'{');
                for (name, value) in entries.iter().filter(|(_, value)| !value.is_null()) {
                    self.text(name);
                    self.write_typed(kinds.get(name).unwrap_or(&Type::Dynamic), value)?;
                }
                self.buffer.push(b'}');
                Some(())
            }
            (Type::List(kind) | Type::Set(kind), Value::List(elements)) => {
                self.tag(b'[', elements.len());
                elements
                    .iter()
                    .try_for_each(|element| self.write_typed(kind, element))
            }
            (Type::Map(kind), Value::Map(entries)) => {
                self.map(entries, |writer, value| writer.write_typed(kind, value))
            }
            (_, value) => self.write_known(value),
        }
    }

    /// Writes a map, using `element` for each value. Stops as soon as `element` returns `None`.
    fn map(
        &mut self,
        entries: &Entries,
        mut element: impl FnMut(&mut Self, &Value) -> Option<()>,
    ) -> Option<()> {
        self.tag(b'<', entries.len());
        entries.iter().try_for_each(|(key, value)| {
            self.text(key);
            element(self, value)
        })
    }

    /// Writes a value without a schema. Returns `None` if any part of it is unknown.
    fn write_known(&mut self, value: &Value) -> Option<()> {
        if !value.is_wholly_known() {
            return None;
        }
        self.write_value(value);
        Some(())
    }

    /// Writes a value without a schema, including its unknown parts.
    fn write_value(&mut self, value: &Value) {
        match value {
            Value::Null => self.buffer.push(b'n'),
            Value::Unknown => self.buffer.push(b'u'),
            Value::Bool(truth) => self.buffer.extend_from_slice(&[b'b', u8::from(*truth)]),
            Value::Number(number) => match number.as_i64() {
                Some(integer) => {
                    self.buffer.push(b'i');
                    self.buffer.extend_from_slice(&integer.to_le_bytes());
                }
                None => {
                    self.buffer.push(b'd');
                    self.text(&number.to_string());
                }
            },
            Value::String(text) => self.text(text),
            Value::List(elements) => {
                self.tag(b'[', elements.len());
                elements
                    .iter()
                    .for_each(|element| self.write_value(element));
            }
            Value::Map(entries) => {
                self.tag(b'<', entries.len());
                for (key, value) in entries {
                    self.text(key);
                    self.write_value(value);
                }
            }
        }
    }
}

/// Whether the value of a nested block means that there is no such block.
fn is_empty(value: &Value) -> bool {
    match value {
        Value::List(elements) => elements.is_empty(),
        Value::Map(_) | Value::Unknown | Value::Bool(_) | Value::Number(_) | Value::String(_) => {
            false
        }
        Value::Null => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{block, nested, object, optional, schema, write_only};

    fn of(config: Value, ephemeral: &[Path]) -> Option<Fingerprint> {
        let mut sample = schema([
            ("a", optional(Type::String)),
            ("b", optional(Type::Map(Box::new(Type::String)))),
            ("w", write_only(Type::String)),
            (
                "o",
                optional(Type::Object([("k".into(), Type::Bool)].into())),
            ),
        ]);
        sample.attributes.insert(
            "n".into(),
            nested(
                Nesting::Single,
                [
                    ("p", optional(Type::String)),
                    ("w", write_only(Type::String)),
                ],
            ),
        );
        sample.blocks.insert(
            "disk".into(),
            block(Nesting::List, schema([("size", optional(Type::Number))])),
        );
        let shape = Shape::from(&sample);
        let input = FingerprintInput {
            kind: Kind::Resource,
            type_name: "t",
            provider: b"h",
            instance: "$i",
            shape,
            config: &config,
            ephemeral,
            sensitive: &[],
            files: None,
        };
        fingerprint(&[7; 32], &input)
    }

    #[test]
    fn what_is_not_set_does_not_count() {
        let plain = of(object([("a", "1".into())]), &[]);
        assert!(plain.is_some());
        for same in [
            object([("a", "1".into()), ("b", Value::Null)]),
            object([("a", "1".into()), ("w", "secret".into())]),
            object([("a", "1".into()), ("w", Value::Unknown)]),
            object([("a", "1".into()), ("disk", Value::List(vec![]))]),
        ] {
            assert_eq!(of(same.clone(), &[]), plain, "{same:?}");
        }
        let inner = |extra: Value| {
            of(
                object([("n", object([("p", "x".into()), ("w", extra)]))]),
                &[],
            )
        };
        assert_eq!(inner("1".into()), inner("2".into()));
        let with_object = |k: Value| of(object([("o", object([("k", k)]))]), &[]);
        assert_eq!(
            with_object(Value::Null),
            of(object([("o", object::<&str>([]))]), &[])
        );
    }

    #[test]
    fn what_is_set_counts() {
        let bodies = [
            object::<&str>([]),
            object([("a", "1".into())]),
            object([("a", "2".into())]),
            object([("b", object([("a", "1".into())]))]),
            object([("b", object([("a", Value::Null)]))]),
            object([("b", object::<&str>([]))]),
            object([("disk", Value::List(vec![object::<&str>([])]))]),
        ];
        let all: std::collections::HashSet<_> = bodies
            .iter()
            .map(|body| of(body.clone(), &[]).unwrap())
            .collect();
        assert_eq!(all.len(), bodies.len());
    }

    #[test]
    fn a_provider_is_told_by_its_code_and_by_what_is_set() {
        let sample = schema([
            ("region", optional(Type::String)),
            ("token", optional(Type::String)),
        ]);
        let token = [Path::attribute("token")];
        let of = |config: Value| provider(&[7; 32], "code", (&sample).into(), &config, &token);
        assert_eq!(
            of(object([("region", Value::Null)])).as_deref(),
            Some(b"code".as_slice()),
            "nothing is set"
        );
        let here = of(object([("region", "here".into())]));
        assert!(here.is_some() && here != of(object([("region", "there".into())])));
        assert_eq!(
            of(object([
                ("region", "here".into()),
                ("token", "secret".into())
            ])),
            here
        );
        assert_eq!(of(object([("region", Value::Unknown)])), None);
    }

    #[test]
    fn unknowns_have_no_fingerprint_and_ephemerals_are_in_none() {
        assert_eq!(of(object([("a", Value::Unknown)]), &[]), None);
        let path = [Path::attribute("a")];
        assert_eq!(
            of(object([("a", Value::Unknown)]), &path),
            of(object([("a", "x".into())]), &path)
        );
        assert_eq!(
            of(object([("a", "x".into())]), &path),
            of(object::<&str>([]), &[])
        );
    }
}
