//! Decoding, with a cursor over untrusted bytes.

use std::collections::{BTreeMap, BTreeSet};

use rmp::Marker;

use super::{MAX_REFINEMENTS, REFINED_UNKNOWN};
use crate::codec::{CodecError, Limits, excerpt};
use crate::{Name, Number, PathStep, Type, Value};

/// How many of the digits that an exponent stands for count as one more value.
const DIGITS_PER_VALUE: usize = 64;

/// Decodes MessagePack as a value of a type.
///
/// # Errors
/// If the bytes are not a value of the type, or exceed a limit.
pub fn decode(bytes: &[u8], kind: &Type, limits: Limits) -> Result<Value, CodecError> {
    Reader::new(bytes, limits)?.whole(kind)
}

/// Like [`decode`], but leaves out null attributes, which keeps wide but mostly unset objects
/// small. [`Value::attribute`] and [`super::encode`] treat a missing attribute as null.
///
/// # Errors
/// As for [`decode`].
pub fn decode_sparse(bytes: &[u8], kind: &Type, limits: Limits) -> Result<Value, CodecError> {
    Reader {
        is_sparse: true,
        ..Reader::new(bytes, limits)?
    }
    .whole(kind)
}

/// Like [`decode`], but replaces each byte of a string that is not UTF-8 with U+FFFD. A Go string
/// may hold any bytes, and Terraform stores it this way.
///
/// # Errors
/// As for [`decode`].
pub fn decode_lossy(bytes: &[u8], kind: &Type, limits: Limits) -> Result<Value, CodecError> {
    Reader {
        is_lossy: true,
        ..Reader::new(bytes, limits)?
    }
    .whole(kind)
}

fn lossy(bytes: &[u8]) -> String {
    bytes
        .utf8_chunks()
        .flat_map(|chunk| {
            std::iter::once(chunk.valid()).chain(chunk.invalid().iter().map(|_| "\u{fffd}"))
        })
        .collect()
}

struct Reader<'a> {
    rest: &'a [u8],
    /// How many more values are allowed.
    count: usize,
    depth: usize,
    /// Whether null attributes are left out. This does not apply inside dynamic values, whose
    /// attributes define their type.
    is_sparse: bool,
    is_lossy: bool,
}

impl<'a> Reader<'a> {
    fn new(bytes: &'a [u8], limits: Limits) -> Result<Self, CodecError> {
        if bytes.len() > limits.bytes {
            return Err(CodecError::new(format!(
                "{} bytes, more than the limit of {}",
                bytes.len(),
                limits.bytes
            )));
        }
        Ok(Self {
            rest: bytes,
            count: limits.count,
            depth: limits.depth,
            is_sparse: false,
            is_lossy: false,
        })
    }

    /// Reads one value, which must be all of the input.
    fn whole(mut self, kind: &Type) -> Result<Value, CodecError> {
        let value = self.value(kind, 0)?;
        if !self.rest.is_empty() {
            return Err(CodecError::new(format!(
                "{} extra bytes after the value",
                self.rest.len()
            )));
        }
        Ok(value)
    }

    /// Reads the next value, of the type `kind`, which is nested `depth` levels deep.
    fn value(&mut self, kind: &Type, depth: usize) -> Result<Value, CodecError> {
        if depth > self.depth {
            return Err(CodecError::new(format!(
                "nested more than {} deep",
                self.depth
            )));
        }
        self.spend(1)?;
        let marker = Marker::from_u8(self.byte()?);
        if marker == Marker::Null {
            return Ok(Value::Null);
        }
        if let Some(length) = self.extension_length(marker)? {
            return self.unknown(length);
        }
        match kind {
            Type::Bool => match marker {
                Marker::True => Ok(Value::Bool(true)),
                Marker::False => Ok(Value::Bool(false)),
                _ => Err(unexpected(marker, kind)),
            },
            Type::Number => self.counted_number(marker),
            Type::String if self.is_lossy => Ok(Value::String(lossy(self.bytes(marker, kind)?))),
            Type::String => Ok(Value::String(self.text(marker, kind)?.to_owned())),
            Type::List(element) => Ok(Value::List(self.elements(marker, kind, element, depth)?)),
            Type::Set(element) => Ok(Value::set(self.elements(marker, kind, element, depth)?)),
            Type::Tuple(kinds) => self.tuple(marker, kind, kinds, depth),
            Type::Map(element) => self.map(marker, kind, element, depth),
            Type::Object(kinds) => self.object(marker, kind, kinds, depth),
            Type::Dynamic => self.dynamic(marker, kind, depth),
        }
    }

    /// Counts some values against the limit on their number.
    fn spend(&mut self, values: usize) -> Result<(), CodecError> {
        self.count = self
            .count
            .checked_sub(values)
            .ok_or_else(|| CodecError::new("more values than the limit"))?;
        Ok(())
    }

    /// Reads a number, and counts its expanded digits against the limit on values. Numbers are
    /// stored and shown without an exponent, so `1e9999` grows to 10,000 bytes.
    fn counted_number(&mut self, marker: Marker) -> Result<Value, CodecError> {
        let before = self.rest.len();
        let value = self.number(marker)?;
        if let Value::Number(number) = &value {
            let growth = number.places().saturating_sub(before - self.rest.len());
            self.spend(growth / DIGITS_PER_VALUE)?;
        }
        Ok(value)
    }

    /// Reads the number that starts with `marker`: an integer, a float or a decimal string.
    fn number(&mut self, marker: Marker) -> Result<Value, CodecError> {
        let integer = match marker {
            Marker::FixPos(integer) => i64::from(integer),
            Marker::FixNeg(integer) => i64::from(integer),
            Marker::U8 => i64::from(u8::from_be_bytes(self.array()?)),
            Marker::U16 => i64::from(u16::from_be_bytes(self.array()?)),
            Marker::U32 => i64::from(u32::from_be_bytes(self.array()?)),
            Marker::U64 => {
                let integer = u64::from_be_bytes(self.array()?);
                return Ok(Value::Number(i64::try_from(integer).map_or_else(
                    |_| Number::from_decimal(integer.into()),
                    Number::from,
                )));
            }
            Marker::I8 => i64::from(i8::from_be_bytes(self.array()?)),
            Marker::I16 => i64::from(i16::from_be_bytes(self.array()?)),
            Marker::I32 => i64::from(i32::from_be_bytes(self.array()?)),
            Marker::I64 => i64::from_be_bytes(self.array()?),
            Marker::F32 => return float(f64::from(f32::from_be_bytes(self.array()?))),
            Marker::F64 => return float(f64::from_be_bytes(self.array()?)),
            _ => {
                let text = self.text(marker, &Type::Number)?;
                return text
                    .parse()
                    .map(Value::Number)
                    .map_err(|error| CodecError::new(format!("{error}")));
            }
        };
        Ok(Value::integer(integer))
    }

    /// Reads a string, or binary data that is valid UTF-8.
    fn text(&mut self, marker: Marker, kind: &Type) -> Result<&'a str, CodecError> {
        std::str::from_utf8(self.bytes(marker, kind)?)
            .map_err(|_| CodecError::new("a string is not valid UTF-8"))
    }

    /// Reads the contents of the string or binary data that starts with `marker`. `kind` is the
    /// expected type, for the error.
    fn bytes(&mut self, marker: Marker, kind: &Type) -> Result<&'a [u8], CodecError> {
        let length = match marker {
            Marker::FixStr(length) => usize::from(length),
            Marker::Str8 | Marker::Bin8 => self.length(1)?,
            Marker::Str16 | Marker::Bin16 => self.length(2)?,
            Marker::Str32 | Marker::Bin32 => self.length(4)?,
            _ => return Err(unexpected(marker, kind)),
        };
        self.take(length)
    }

    /// Reads the elements of the list or set that starts with `marker`. `kind` is the collection's
    /// type, for the error.
    fn elements(
        &mut self,
        marker: Marker,
        kind: &Type,
        element: &Type,
        depth: usize,
    ) -> Result<Vec<Value>, CodecError> {
        let length = self.array_length(marker, kind)?;
        let mut elements = Vec::new();
        for index in 0..length {
            elements.push(
                self.value(element, depth + 1)
                    .map_err(|error| error.below(PathStep::Index(index as u64)))?,
            );
        }
        Ok(elements)
    }

    /// Reads the tuple that starts with `marker`, which must have one element for each of `kinds`.
    fn tuple(
        &mut self,
        marker: Marker,
        kind: &Type,
        kinds: &[Type],
        depth: usize,
    ) -> Result<Value, CodecError> {
        let length = self.array_length(marker, kind)?;
        if length != kinds.len() {
            return Err(CodecError::new(format!(
                "expected a tuple of {} elements, found {length}",
                kinds.len()
            )));
        }
        let elements = kinds.iter().zip(0..).map(|(kind, index)| {
            self.value(kind, depth + 1)
                .map_err(|error| error.below(PathStep::Index(index)))
        });
        Ok(Value::List(elements.collect::<Result<_, _>>()?))
    }

    /// Reads the map that starts with `marker`, whose values have the type `element`. `kind` is the
    /// map's type, for the error.
    fn map(
        &mut self,
        marker: Marker,
        kind: &Type,
        element: &Type,
        depth: usize,
    ) -> Result<Value, CodecError> {
        let mut entries: Vec<(Name, Value)> = Vec::new();
        for _ in 0..self.map_length(marker, kind)? {
            let key = Name::from(self.key()?);
            let value = self
                .value(element, depth + 1)
                .map_err(|error| error.below(PathStep::Key(key.clone())))?;
            entries.push((key, value));
        }
        Ok(Value::Map(unique(entries)?.into_iter().collect()))
    }

    /// Reads the object that starts with `marker`. It must have each attribute in `kinds` exactly
    /// once, in any order.
    fn object(
        &mut self,
        marker: Marker,
        kind: &Type,
        kinds: &BTreeMap<Name, Type>,
        depth: usize,
    ) -> Result<Value, CodecError> {
        let length = self.map_length(marker, kind)?;
        if length != kinds.len() {
            return Err(CodecError::new(format!(
                "expected an object with {} attributes, found {length}",
                kinds.len()
            )));
        }

        // Fast path: if the sender kept the attributes in order, no name has to be decoded, looked
        // up or sorted.
        let mut expected = kinds.iter();
        let mut seen: Option<BTreeSet<&Name>> = None;
        let mut attributes: Vec<(Name, Value)> =
            Vec::with_capacity(if self.is_sparse { 0 } else { length });
        for index in 0..length {
            let (name, kind) = match expected.next().filter(|(name, _)| self.skip_key(name)) {
                Some(expected) => expected,
                None => {
                    // From the first attribute out of order on, repetitions have to be looked for.
                    seen.get_or_insert_with(|| kinds.keys().take(index).collect());
                    let name = self.key()?;
                    let found = kinds.get_key_value(name);
                    found.ok_or_else(|| {
                        CodecError::new(format!(
                            "{} is not an attribute of the type",
                            excerpt(name)
                        ))
                    })?
                }
            };
            if seen.as_mut().is_some_and(|seen| !seen.insert(name)) {
                return Err(repeated("attribute", name));
            }
            if self.is_sparse && self.skip_null() {
                continue;
            }
            let value = self
                .value(kind, depth + 1)
                .map_err(|error| error.below(PathStep::Attribute(name.clone())))?;
            attributes.push((name.clone(), value));
        }
        Ok(Value::Map(attributes.into_iter().collect()))
    }

    /// Reads a dynamic value, which is a pair of its type in JSON and the value itself.
    fn dynamic(&mut self, marker: Marker, kind: &Type, depth: usize) -> Result<Value, CodecError> {
        if self.array_length(marker, kind)? != 2 {
            return Err(CodecError::new(
                "a dynamic value must be a pair of a type and a value",
            ));
        }
        let marker = Marker::from_u8(self.byte()?);
        let kind = crate::json::decode_type_bytes(self.text(marker, kind)?.as_bytes())?;
        let is_sparse = std::mem::replace(&mut self.is_sparse, false);
        let value = self.value(&kind, depth + 1);
        self.is_sparse = is_sparse;
        value
    }

    /// Skips the next key if it is `name` in its shortest encoding, and returns whether it was.
    ///
    /// A name of fewer than 32 bytes is a `fixstr`, whose marker is `0xa0` plus the length. A name
    /// of up to 255 bytes is a `str8`, which is `0xd9` and one byte of length. With `false` nothing
    /// is consumed, and the caller decodes the key in full.
    fn skip_key(&mut self, name: &str) -> bool {
        let after = match (self.rest, u8::try_from(name.len())) {
            ([marker, after @ ..], Ok(length @ ..32)) if *marker == 0xa0 | length => after,
            ([0xd9, own, after @ ..], Ok(length @ 32..)) if *own == length => after,
            _ => return false,
        };
        match after.strip_prefix(name.as_bytes()) {
            Some(rest) => {
                self.rest = rest;
                true
            }
            None => false,
        }
    }

    /// Skips the next value if it is null, and returns whether it was.
    fn skip_null(&mut self) -> bool {
        let after = self.rest.strip_prefix(&[0xc0]);
        self.rest = after.unwrap_or(self.rest);
        after.is_some()
    }

    fn key(&mut self) -> Result<&'a str, CodecError> {
        let marker = Marker::from_u8(self.byte()?);
        self.text(marker, &Type::String)
    }

    /// Reads an extension with `length` bytes of data as an unknown value, and drops any
    /// refinements.
    fn unknown(&mut self, length: usize) -> Result<Value, CodecError> {
        let [kind] = self.array::<1>()?;
        let refined = i8::from_be_bytes([kind]) == REFINED_UNKNOWN;

        let max_length = if refined { MAX_REFINEMENTS } else { 1 };
        if length > max_length {
            return Err(CodecError::new(format!(
                "an unknown extension type {kind} of {length} bytes"
            )));
        }
        self.take(length)?;
        Ok(Value::Unknown)
    }

    /// Reads the length of an extension's data. `None` if `marker` does not start an extension.
    fn extension_length(&mut self, marker: Marker) -> Result<Option<usize>, CodecError> {
        Ok(Some(match marker {
            Marker::FixExt1 => 1,
            Marker::FixExt2 => 2,
            Marker::FixExt4 => 4,
            Marker::FixExt8 => 8,
            Marker::FixExt16 => 16,
            Marker::Ext8 => self.length(1)?,
            Marker::Ext16 => self.length(2)?,
            Marker::Ext32 => self.length(4)?,
            _ => return Ok(None),
        }))
    }

    fn array_length(&mut self, marker: Marker, kind: &Type) -> Result<usize, CodecError> {
        let length = match marker {
            Marker::FixArray(length) => usize::from(length),
            Marker::Array16 => self.length(2)?,
            Marker::Array32 => self.length(4)?,
            _ => return Err(unexpected(marker, kind)),
        };
        self.check_length(length, 1)
    }

    fn map_length(&mut self, marker: Marker, kind: &Type) -> Result<usize, CodecError> {
        let length = match marker {
            Marker::FixMap(length) => usize::from(length),
            Marker::Map16 => self.length(2)?,
            Marker::Map32 => self.length(4)?,
            _ => return Err(unexpected(marker, kind)),
        };
        self.check_length(length, 2)
    }

    /// Returns `length`, unless the rest of the input is too short for that many elements of at
    /// least `least` bytes each.
    fn check_length(&self, length: usize, least: usize) -> Result<usize, CodecError> {
        if length > self.rest.len() / least {
            return Err(CodecError::new(format!(
                "{length} elements are declared, but only {} bytes follow",
                self.rest.len()
            )));
        }
        Ok(length)
    }

    /// Reads a big-endian length of this many bytes.
    fn length(&mut self, bytes: usize) -> Result<usize, CodecError> {
        Ok(self
            .take(bytes)?
            .iter()
            .fold(0, |length, byte| length << 8 | usize::from(*byte)))
    }

    fn byte(&mut self) -> Result<u8, CodecError> {
        self.array().map(|[byte]| byte)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N], CodecError> {
        let (head, rest) = self.rest.split_first_chunk().ok_or_else(truncated)?;
        self.rest = rest;
        Ok(*head)
    }

    fn take(&mut self, length: usize) -> Result<&'a [u8], CodecError> {
        let (head, rest) = self.rest.split_at_checked(length).ok_or_else(truncated)?;
        self.rest = rest;
        Ok(head)
    }
}

/// Returns the entries, or an error if there is a duplicate.
fn unique(entries: Vec<(Name, Value)>) -> Result<Vec<(Name, Value)>, CodecError> {
    let mut names: Vec<&Name> = entries.iter().map(|(name, _)| name).collect();
    names.sort();
    if let Some(twice) = names
        .windows(2)
        .find_map(|pair| pair.first().filter(|first| Some(*first) == pair.get(1)))
    {
        return Err(repeated("key", twice));
    }
    Ok(entries)
}

fn repeated(what: &str, name: &str) -> CodecError {
    CodecError::new(format!("the {what} {} appears twice", excerpt(name)))
}

fn float(float: f64) -> Result<Value, CodecError> {
    Number::from_f64(float)
        .map(Value::Number)
        .ok_or_else(|| CodecError::new(format!("the number {float} is not finite")))
}

fn truncated() -> CodecError {
    CodecError::new("unexpected end of input")
}

fn unexpected(marker: Marker, kind: &Type) -> CodecError {
    CodecError::new(format!("expected {kind}, found {marker:?}"))
}
