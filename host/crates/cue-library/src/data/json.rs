//! A strict JSON (RFC 8259) decoder.
//!
//! `serde_json` is not used because it drops duplicate keys, which CUE unifies. Errors carry their
//! position.

use std::ops::Range;
use std::sync::Arc;

use super::locations::{EntryLocation, Locations};
use super::{DecodeError, MAXIMUM_DEPTH};
use crate::{Number, Value};
use pravo_cue_syntax::literal;

/// Decodes exactly one JSON value.
pub(super) fn decode(text: &str) -> Result<Value, DecodeError> {
    JsonReader::new(text).document()
}

/// Checks that `text` is one JSON value.
pub(crate) fn check(text: &str) -> Result<(), DecodeError> {
    // An unpaired surrogate is valid JSON, although it cannot be decoded to a string.
    JsonReader {
        allows_lone_surrogates: true,
        ..JsonReader::new(text)
    }
    .document()
    .map(drop)
}

/// Decodes a sequence of JSON values, optionally separated by whitespace.
pub(super) fn stream(text: &str) -> Result<Vec<Value>, DecodeError> {
    JsonReader::new(text).stream()
}

/// Like [`stream`], with source positions.
pub(super) fn located_stream(text: &str) -> Result<Vec<(Value, Locations)>, DecodeError> {
    let mut reader = JsonReader {
        siblings: Some(Vec::new()),
        ..JsonReader::new(text)
    };
    let values = reader.stream()?;
    Ok(values
        .into_iter()
        .zip(
            reader
                .siblings
                .into_iter()
                .flatten()
                .map(|entry| entry.locations),
        )
        .collect())
}

const LONE_SURROGATE: &str = "the string contains an unpaired surrogate";

struct JsonReader<'t> {
    text: &'t str,
    at: usize,
    allows_lone_surrogates: bool,
    /// If positions are wanted, those of the finished entries of the innermost array or object.
    siblings: Option<Vec<EntryLocation>>,
}

impl<'t> JsonReader<'t> {
    fn new(text: &'t str) -> Self {
        Self {
            text,
            at: 0,
            allows_lone_surrogates: false,
            siblings: None,
        }
    }

    fn stream(&mut self) -> Result<Vec<Value>, DecodeError> {
        let mut values = Vec::new();
        loop {
            self.skip_whitespace();
            if self.at >= self.text.len() {
                return Ok(values);
            }
            values.push(self.entry(0..0, 0)?);
        }
    }

    /// Reads a value, and records its position and that of its label if positions are wanted.
    ///
    /// `self.siblings` is emptied while the value is read, so that it collects the value's own
    /// entries. It is not restored after an error, which ends the decoding. `label` is empty unless
    /// the value is a field.
    fn entry(&mut self, label: Range<usize>, depth: usize) -> Result<Value, DecodeError> {
        let Some(mut siblings) = self.siblings.as_mut().map(std::mem::take) else {
            return self.value(depth);
        };
        self.skip_whitespace();
        let start = self.at;
        let value = self.value(depth)?;
        let parts = self.siblings.take().unwrap_or_default();
        siblings.push(EntryLocation {
            label,
            locations: Locations {
                at: start..self.at,
                parts,
            },
        });
        self.siblings = Some(siblings);
        Ok(value)
    }

    /// Reads one value, and fails if anything but whitespace follows.
    fn document(mut self) -> Result<Value, DecodeError> {
        let value = self.value(0)?;
        self.skip_whitespace();
        if self.at < self.text.len() {
            Err(self.error("unexpected text after the JSON value"))
        } else {
            Ok(value)
        }
    }

    fn error(&self, message: impl Into<String>) -> DecodeError {
        DecodeError::at(message, self.text, self.at)
    }

    fn rest(&self) -> &'t str {
        self.text.get(self.at..).unwrap_or("")
    }

    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    fn skip_whitespace(&mut self) {
        while matches!(self.peek(), Some(b' ' | b'\t' | b'\n' | b'\r')) {
            self.at += 1;
        }
    }

    /// Takes a byte if it is next.
    fn take(&mut self, byte: u8) -> bool {
        let found = self.peek() == Some(byte);
        if found {
            self.at += 1;
        }
        found
    }

    /// Reads any JSON value. `depth` is the number of arrays and objects around the value.
    fn value(&mut self, depth: usize) -> Result<Value, DecodeError> {
        self.skip_whitespace();
        match self.peek() {
            None => Err(self.error("unexpected end of the JSON text: expected a value")),
            Some(b'{' | b'[') if depth >= MAXIMUM_DEPTH => Err(self.error(format!(
                "lists and objects are nested deeper than {MAXIMUM_DEPTH} levels"
            ))),
            Some(b'{') => self.object(depth),
            Some(b'[') => self.array(depth),
            Some(b'"') => Ok(Value::String(self.string()?.into())),
            Some(b'-' | b'0'..=b'9') => self.number(),
            _ => {
                for (word, value) in [
                    ("null", Value::Null),
                    ("true", Value::Bool(true)),
                    ("false", Value::Bool(false)),
                ] {
                    if self.rest().starts_with(word) {
                        self.at += word.len();
                        return Ok(value);
                    }
                }
                Err(self.error("expected a JSON value"))
            }
        }
    }

    /// Reads an object, starting at its opening brace. Duplicate keys are kept.
    fn object(&mut self, depth: usize) -> Result<Value, DecodeError> {
        self.at += 1;
        let mut fields = Vec::new();
        self.skip_whitespace();
        if self.take(b'}') {
            return Ok(Value::Struct(fields));
        }
        loop {
            self.skip_whitespace();
            if self.peek() != Some(b'"') {
                return Err(self.error("expected the name of a member, in quotation marks"));
            }
            let start = self.at;
            let name: Arc<str> = self.string()?.into();
            let label = start..self.at;
            self.skip_whitespace();
            if !self.take(b':') {
                return Err(self.error("expected a colon"));
            }
            fields.push((name, self.entry(label, depth + 1)?));
            self.skip_whitespace();
            if self.take(b'}') {
                return Ok(Value::Struct(fields));
            }
            if !self.take(b',') {
                return Err(self.error("expected a comma or a closing brace"));
            }
        }
    }

    /// Reads an array, starting at its opening bracket.
    fn array(&mut self, depth: usize) -> Result<Value, DecodeError> {
        self.at += 1;
        let mut elements = Vec::new();
        self.skip_whitespace();
        if self.take(b']') {
            return Ok(Value::List(elements));
        }
        loop {
            elements.push(self.entry(0..0, depth + 1)?);
            self.skip_whitespace();
            if self.take(b']') {
                return Ok(Value::List(elements));
            }
            if !self.take(b',') {
                return Err(self.error("expected a comma or a closing bracket"));
            }
        }
    }

    /// Skips a run of digits, and returns whether there was at least one.
    fn skip_digits(&mut self) -> bool {
        let start = self.at;
        while matches!(self.peek(), Some(b'0'..=b'9')) {
            self.at += 1;
        }
        self.at > start
    }

    fn number(&mut self) -> Result<Value, DecodeError> {
        let start = self.at;
        self.take(b'-');
        let mut valid = self.take(b'0') || self.skip_digits();
        if self.take(b'.') {
            valid &= self.skip_digits();
        }
        if matches!(self.peek(), Some(b'e' | b'E')) {
            self.at += 1;
            let _sign = self.take(b'+') || self.take(b'-');
            valid &= self.skip_digits();
        }
        if !valid || matches!(self.peek(), Some(b'0'..=b'9')) {
            return Err(self.error("invalid JSON number"));
        }
        let number = literal::number(self.text.get(start..self.at).unwrap_or(""));
        Ok(Value::Number(
            match number.map_err(|error| self.error(error.to_string()))? {
                literal::Number::Integer(value) => Number::from(value),
                literal::Number::Float(value) => Number::from(value),
            },
        ))
    }

    /// Reads and decodes a string, starting at its opening quotation mark. An unpaired surrogate is
    /// reported only at the end of the string, so that syntax errors take precedence.
    fn string(&mut self) -> Result<String, DecodeError> {
        self.at += 1;
        let mut out = String::new();
        let mut surrogate_error = None;
        loop {
            let rest = self.rest();
            let plain = rest.find(|c: char| c == '"' || c == '\\' || u32::from(c) < 0x20);
            let plain = plain.ok_or_else(|| self.error("the string is not terminated"))?;
            out.push_str(rest.get(..plain).unwrap_or(""));
            self.at += plain;
            match self.peek() {
                Some(b'"') => {
                    self.at += 1;
                    return match surrogate_error {
                        Some(error) => Err(error),
                        None => Ok(out),
                    };
                }
                Some(b'\\') => match self.escape()? {
                    Some(c) => out.push(c),
                    None if self.allows_lone_surrogates => {}
                    None => {
                        surrogate_error =
                            surrogate_error.or_else(|| Some(self.error(LONE_SURROGATE)))
                    }
                },
                _ => {
                    return Err(
                        self.error("a control character in a string must be written as an escape")
                    );
                }
            }
        }
    }

    /// Reads an escape sequence, starting at its backslash. Returns `None` for an unpaired
    /// surrogate.
    fn escape(&mut self) -> Result<Option<char>, DecodeError> {
        let code = self.text.as_bytes().get(self.at + 1).copied();
        let plain = match code {
            Some(c @ (b'"' | b'\\' | b'/')) => char::from(c),
            Some(b'b') => '\u{8}',
            Some(b'f') => '\u{c}',
            Some(b'n') => '\n',
            Some(b'r') => '\r',
            Some(b't') => '\t',
            Some(b'u') => {
                let first = self.code_unit()?;
                if let 0xd800..0xdc00 = first
                    && self.rest().starts_with("\\u")
                {
                    let back = self.at;
                    let second = self.code_unit()?;
                    if let 0xdc00..0xe000 = second {
                        return Ok(char::from_u32(
                            0x10000 + ((first - 0xd800) << 10) + (second - 0xdc00),
                        ));
                    }
                    self.at = back;
                }
                return Ok(char::from_u32(first));
            }
            _ => return Err(self.error("invalid escape sequence in a JSON string")),
        };
        self.at += 2;
        Ok(Some(plain))
    }

    /// Reads a `\uXXXX` escape, and returns its UTF-16 code unit.
    fn code_unit(&mut self) -> Result<u32, DecodeError> {
        let digits = self
            .text
            .get(self.at + 2..self.at + 6)
            .filter(|digits| digits.bytes().all(|byte| byte.is_ascii_hexdigit()));
        let unit = digits.and_then(|digits| u32::from_str_radix(digits, 16).ok());
        let unit = unit.ok_or_else(|| self.error("\\u needs four hexadecimal digits"))?;
        self.at += 6;
        Ok(unit)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_check_goes_on_after_a_lone_surrogate() {
        assert_eq!(
            [r#"["\ud800"]"#, r#"["\ud800"}"#].map(|text| super::check(text).is_ok()),
            [true, false]
        );
    }
}
