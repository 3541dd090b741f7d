//! Addresses: the CUE paths that identify resources.

use std::borrow::Cow;
use std::cmp::Ordering;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::label::{is_identifier, write_label};

/// One step of an [`Address`]. Indexes sort first, as numbers. Labels sort as strings, including
/// their quotes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Segment {
    /// An element of a list, from 0.
    Index(u64),
    /// A regular field, without quotes.
    Field(String),
    /// A hidden field `_x`, with the import path of its package if that is not the root's.
    Hidden(String, Option<String>),
}

impl Segment {
    /// The sort key: a rank (indexes, then quoted labels, then identifiers and hidden fields),
    /// followed by the index, the name and the package.
    fn key(&self) -> (u8, u64, &str, Option<&str>) {
        match self {
            Segment::Index(index) => (0, *index, "", None),
            Segment::Field(name) => (if is_identifier(name) { 2 } else { 1 }, 0, name, None),
            Segment::Hidden(name, package) => (2, 0, name, package.as_deref()),
        }
    }
}

impl PartialOrd for Segment {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Segment {
    fn cmp(&self, other: &Self) -> Ordering {
        self.key().cmp(&other.key())
    }
}

/// The CUE path of a resource, a data source, an ephemeral, a group or a provider instance: `pet`,
/// `web."a-b"`, `servers[0]`, `note._pet`.
///
/// The string form is canonical, so equal addresses have equal strings. Addresses sort by segment,
/// and list indexes sort as numbers.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Address(Arc<str>);

/// A string that is not an address.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{text:?} is not an address: {reason}; an address is a CUE path such as web.server, \
     web.\"a-b\" or servers[0]"
)]
pub struct AddressError {
    /// The string, truncated.
    pub text: String,
    /// What is wrong with it.
    pub reason: &'static str,
}

/// The maximum number of segments.
const MAX_SEGMENTS: usize = 256;

/// Displays segments, optionally after an address.
struct SegmentsDisplay<'a> {
    parent: Option<&'a Address>,
    segments: &'a [Segment],
}

impl fmt::Display for SegmentsDisplay<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.parent.map_or("", Address::as_str))?;
        for (i, segment) in self.segments.iter().enumerate() {
            if !matches!(segment, Segment::Index(_)) && (i > 0 || self.parent.is_some()) {
                f.write_str(".")?;
            }
            match segment {
                Segment::Index(index) => write!(f, "[{index}]")?,
                Segment::Field(name) => write_label(f, name)?,
                Segment::Hidden(name, None) => f.write_str(name)?,
                Segment::Hidden(name, Some(package)) => write!(f, "{name}({package})")?,
            }
        }
        Ok(())
    }
}

impl Address {
    /// Builds an address from one or more segments.
    ///
    /// # Errors
    /// If there are no segments, or too many.
    pub fn from_segments(segments: &[Segment]) -> Result<Self, AddressError> {
        let text = SegmentsDisplay {
            parent: None,
            segments,
        }
        .to_string();
        if segments.is_empty() || segments.len() > MAX_SEGMENTS {
            let reason = if segments.is_empty() {
                "it is empty"
            } else {
                "it has too many segments"
            };
            return Err(AddressError {
                text: text.chars().take(80).collect(),
                reason,
            });
        }
        Ok(Self(text.into()))
    }

    /// The address of a direct child.
    pub fn below(&self, segment: &Segment) -> Self {
        let child = SegmentsDisplay {
            parent: Some(self),
            segments: std::slice::from_ref(segment),
        };
        Self(child.to_string().into())
    }

    /// The canonical string.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The segments.
    pub fn segments(&self) -> Vec<Segment> {
        parse(&self.0).unwrap_or_default()
    }

    /// Whether `self` is `other` or an ancestor of it.
    pub fn contains(&self, other: &Address) -> bool {
        match other.0.strip_prefix(&*self.0) {
            Some(rest) => rest.is_empty() || rest.starts_with(['.', '[']),
            None => false,
        }
    }

    /// `self` with the prefix `from` replaced by `to`, or `None` if `from` does not contain it.
    pub fn rebase(&self, from: &Address, to: &Address) -> Option<Address> {
        if !from.contains(self) {
            return None;
        }
        Some(Self(
            format!("{}{}", to.0, self.0.get(from.0.len()..)?).into(),
        ))
    }
}

/// Whether a string consists only of ASCII identifiers and indexes, and so is already a canonical
/// address. Most addresses do, and need no parsing.
fn is_plain(mut rest: &[u8]) -> bool {
    let mut segments = 0;
    loop {
        // Each round takes one identifier, the indexes after it, and a dot.
        let length = rest
            .iter()
            .take_while(|b| b.is_ascii_alphanumeric() || matches!(b, b'_' | b'$'))
            .count();
        match rest.split_at_checked(length) {
            Some(([first, ..], tail)) if first.is_ascii_alphabetic() || *first == b'$' => {
                rest = tail
            }
            _ => return false,
        }
        segments += 1;

        // An index has no leading zero, and with at most 18 digits it cannot overflow.
        while let [b'[', tail @ ..] = rest {
            let digits = tail.iter().take_while(|b| b.is_ascii_digit()).count();
            match tail.split_at_checked(digits) {
                Some(([b'0', _, ..], _)) | None => return false,
                Some((_, [b']', tail @ ..])) if (1..=18).contains(&digits) => rest = tail,
                Some(_) => return false,
            }
            segments += 1;
        }

        match rest {
            [] => return segments <= MAX_SEGMENTS,
            [b'.', tail @ ..] => rest = tail,
            _ => return false,
        }
    }
}

/// The segments of a canonical address as they are written, without the dots between them.
///
/// Dots and brackets do not end a segment inside a quoted label, or inside the package in
/// parentheses after a hidden field. The text is not validated, so it must come from an `Address`.
fn written_segments(mut rest: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        rest = rest.strip_prefix('.').unwrap_or(rest);
        let mut bytes = rest.bytes().enumerate();
        let length = match bytes.next()?.1 {
            b'[' => bytes.find(|(_, byte)| *byte == b']').map(|(at, _)| at + 1),
            b'"' => loop {
                match bytes.next() {
                    Some((_, b'\\')) => _ = bytes.next(),
                    Some((at, b'"')) => break Some(at + 1),
                    Some(_) => {}
                    None => break None,
                }
            },
            _ => match bytes.find(|(_, byte)| matches!(byte, b'.' | b'[' | b'(')) {
                Some((_, b'(')) => bytes.find(|(_, byte)| *byte == b')').map(|(at, _)| at + 1),
                end => end.map(|(at, _)| at),
            },
        };
        let (segment, after) = rest.split_at_checked(length.unwrap_or(rest.len()))?;
        rest = after;
        Some(segment)
    })
}

/// A key for a written segment that sorts like [`Segment::key`]. Only a label with an escape
/// sequence is copied.
///
/// The key is a rank (0 for an index, 1 for a quoted label and 2 for the rest), the length of an
/// index, the name, and the package of a hidden field.
fn written_key(segment: &str) -> (u8, usize, Cow<'_, str>, Option<&str>) {
    if segment.starts_with('[') {
        // Indexes have no leading zeros, so a longer one is larger.
        return (0, segment.len(), segment.into(), None);
    }
    match (segment.strip_prefix('"'), segment.split_once('(')) {
        (Some(quoted), _) if quoted.contains('\\') => {
            (1, 0, unquote(quoted).unwrap_or_default().0.into(), None)
        }
        (Some(quoted), _) => (1, 0, quoted.trim_end_matches('"').into(), None),
        (None, Some((name, package))) => (2, 0, name.into(), Some(package.trim_end_matches(')'))),
        (None, None) => (2, 0, segment.into(), None),
    }
}

/// Splits the text of an address into its segments. The error says what is wrong.
fn parse(text: &str) -> Result<Vec<Segment>, &'static str> {
    let mut segments = Vec::new();
    let mut rest = text;
    while !rest.is_empty() || segments.is_empty() {
        if segments.len() >= MAX_SEGMENTS {
            return Err("it has too many segments");
        }
        if let Some(after) = rest.strip_prefix('[') {
            let (digits, after) = after.split_once(']').ok_or("a bracket is not closed")?;
            if !digits.bytes().all(|b| b.is_ascii_digit())
                || (digits.len() > 1 && digits.starts_with('0'))
            {
                return Err("an index must be a non-negative integer");
            }
            segments.push(Segment::Index(
                digits
                    .parse()
                    .map_err(|_| "an index must be a non-negative integer")?,
            ));
            rest = after;
            continue;
        }

        if !segments.is_empty() {
            rest = rest
                .strip_prefix('.')
                .ok_or("segments are separated by dots")?;
        }
        let (segment, after) = parse_label(rest)?;
        segments.push(segment);
        rest = after;
    }
    Ok(segments)
}

/// Parses the quoted label, identifier or hidden field at the start of `rest`, and returns it with
/// the text that follows.
fn parse_label(rest: &str) -> Result<(Segment, &str), &'static str> {
    if let Some(quoted) = rest.strip_prefix('"') {
        let (name, after) = unquote(quoted)?;
        return Ok((Segment::Field(name), after));
    }
    let end = rest.find(['.', '[', '(']).unwrap_or(rest.len());
    let (name, after) = rest.split_at(end);
    if name.starts_with('_') && is_identifier(name.trim_start_matches('_'))
        || name.len() > 1 && name.bytes().all(|b| b == b'_')
    {
        if let Some(package) = after.strip_prefix('(') {
            let (package, after) = package
                .split_once(')')
                .ok_or("a parenthesis is not closed")?;
            return Ok((
                Segment::Hidden(name.to_owned(), Some(package.to_owned())),
                after,
            ));
        }
        return Ok((Segment::Hidden(name.to_owned(), None), after));
    }
    if name.starts_with('_') || is_identifier(name) {
        let segment = if name.starts_with('_') {
            Segment::Hidden(name.to_owned(), None)
        } else {
            Segment::Field(name.to_owned())
        };
        return Ok((segment, after));
    }
    Err("a label that is not an identifier must be in double quotes")
}

/// Decodes a quoted label, given the text after its opening quote. Returns the label and the text
/// after its closing quote.
fn unquote(quoted: &str) -> Result<(String, &str), &'static str> {
    let mut name = String::new();
    let mut chars = quoted.char_indices();
    while let Some((at, c)) = chars.next() {
        match c {
            '"' => return Ok((name, quoted.get(at + 1..).unwrap_or(""))),
            '\\' => match chars.next().map(|(_, c)| c) {
                Some(c @ ('"' | '\\')) => name.push(c),
                Some('n') => name.push('\n'),
                Some('t') => name.push('\t'),
                Some('r') => name.push('\r'),
                Some('u') => {
                    let digits: String = chars.by_ref().take(4).map(|(_, c)| c).collect();
                    let code = u32::from_str_radix(&digits, 16)
                        .ok()
                        .and_then(char::from_u32);
                    name.push(code.ok_or("\\u takes four hexadecimal digits")?);
                }
                _ => return Err("a quoted label has an unknown escape sequence"),
            },
            c => name.push(c),
        }
    }
    Err("a quote is not closed")
}

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Self, AddressError> {
        if is_plain(text.as_bytes()) {
            return Ok(Self(text.into()));
        }
        let error = |reason| AddressError {
            text: text.chars().take(80).collect(),
            reason,
        };
        let segments = parse(text).map_err(error)?;
        Self::from_segments(&segments)
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl fmt::Debug for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl PartialOrd for Address {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Address {
    fn cmp(&self, other: &Self) -> Ordering {
        let difference = written_segments(&self.0)
            .zip(written_segments(&other.0))
            .find(|(one, other)| one != other);
        match difference {
            Some((one, other)) => written_key(one).cmp(&written_key(other)),
            // One address is a prefix of the other, and the shorter one comes first.
            None => self.0.len().cmp(&other.0.len()),
        }
    }
}

impl Serialize for Address {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Address {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = Cow::<'de, str>::deserialize(deserializer)?;
        text.parse().map_err(serde::de::Error::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_are_canonical() {
        for text in [
            "pet",
            "web.server",
            "web.\"a-b\"",
            "servers[0]",
            "note._pet",
            "a[0][1].b",
            "x._y(example.com/p)",
            "$random",
            "\"_a\".b",
            "_a",
        ] {
            assert_eq!(text.parse::<Address>().unwrap().to_string(), text);
        }
        assert_eq!("\"a\".b".parse::<Address>().unwrap().to_string(), "a.b");
        for text in [
            "", ".", "a.", "a..b", "a-b", "[x]", "a[01]", "a[", "\"a", "a\"b\"", "1a",
        ] {
            assert!(text.parse::<Address>().is_err(), "{text:?}");
        }
    }

    #[test]
    fn plain_texts_are_what_the_segments_say() {
        let pieces = [
            "a", "b2", "$r", "_h", "9", ".", "..", "[", "]", "[0]", "[10]", "[01]", "[]", "\"q\"",
            "é", "-",
        ];
        for one in pieces {
            for two in pieces {
                for three in pieces {
                    let text = format!("{one}{two}{three}");
                    if is_plain(text.as_bytes()) {
                        let segments = parse(&text).unwrap();
                        assert_eq!(
                            SegmentsDisplay {
                                parent: None,
                                segments: &segments
                            }
                            .to_string(),
                            text
                        );
                        let address = segments.iter().fold(
                            None,
                            |above: Option<Address>, segment| match above {
                                Some(above) => Some(above.below(segment)),
                                None => Address::from_segments(std::slice::from_ref(segment)).ok(),
                            },
                        );
                        assert_eq!(address.unwrap().as_str(), text);
                    }
                }
            }
        }
        assert!(
            is_plain(b"web.servers[10].x")
                && !is_plain("a.".repeat(300).trim_end_matches('.').as_bytes())
        );
    }

    #[test]
    fn indexes_sort_as_numbers_and_labels_as_texts() {
        let mut addresses: Vec<Address> = [
            "s[10]",
            "s[9]",
            "s",
            "s.a",
            "a.b",
            "_h",
            "s._h",
            "s.\"x-y\"",
        ]
        .iter()
        .map(|s| s.parse().unwrap())
        .collect();
        addresses.sort();
        let texts: Vec<_> = addresses.iter().map(Address::as_str).collect();
        assert_eq!(
            texts,
            [
                "_h",
                "a.b",
                "s",
                "s[9]",
                "s[10]",
                "s.\"x-y\"",
                "s._h",
                "s.a"
            ]
        );
    }

    #[test]
    fn texts_are_compared_like_segments() {
        let pieces = [
            "a",
            "ab",
            "B",
            "$r",
            "_h",
            "_",
            "a9",
            "é",
            "[0]",
            "[9]",
            "[10]",
            "[12]",
            "[100]",
            "\"q.x\"",
            "\"q\"",
            "_x(e.f/p)",
        ];
        let pieces = [
            &pieces[..],
            &[
                "_x",
                "_x(e.f/p2)",
                r#""""#,
                r#""q-""#,
                r#""q-!""#,
                r#""q\"[""#,
                r#""q\\""#,
                r#""q\n""#,
                r#""q\u0001""#,
            ],
        ]
        .concat();
        let joined = |one: &str, two: &str| {
            if two.starts_with('[') {
                format!("{one}{two}")
            } else {
                format!("{one}.{two}")
            }
        };
        let mut texts: Vec<String> = pieces
            .iter()
            .flat_map(|one| pieces.iter().map(|two| joined(one, two)))
            .collect();
        texts.extend(pieces.iter().map(ToString::to_string));
        texts.extend(pieces.iter().map(|piece| joined("a[10].b", piece)));
        let addresses: Vec<Address> = texts.iter().filter_map(|text| text.parse().ok()).collect();
        assert!(addresses.len() > 150);
        for one in &addresses {
            for other in &addresses {
                assert_eq!(
                    one.cmp(other),
                    one.segments().cmp(&other.segments()),
                    "{one} and {other}"
                );
            }
        }
    }

    #[test]
    fn rebase_moves_what_lies_below() {
        let a = |text: &str| text.parse::<Address>().unwrap();
        assert_eq!(
            a("old.a[0]").rebase(&a("old"), &a("new.x")),
            Some(a("new.x.a[0]"))
        );
        assert_eq!(a("older.a").rebase(&a("old"), &a("new")), None);
    }
}
