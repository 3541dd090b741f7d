//! Plain JSON text, without a type, as a [`Value`] with exact numbers.
//!
//! serde_json keeps every digit only with its feature `arbitrary_precision`, which breaks tagged
//! enums and flattened structs in all code that is built with it. The SDK must not force that on
//! providers, so this module reads the structure and the numbers itself.

use serde::de::IgnoredAny;
use serde_json::Value as Json;

use super::split_after_string;
use crate::codec::{CodecError, MAX_DEPTH};
use crate::{Name, Number, Value};

/// The type of a stored dynamic value has two levels for each level of the value.
const MAX_NESTING: usize = 2 * MAX_DEPTH + 2;

/// Parses a JSON document. If an object repeats a name, its last member counts.
///
/// # Errors
/// If the text is not JSON, is nested too deeply, or has a number that is too large. The error does
/// not quote the text.
pub fn parse(text: &str) -> Result<Value, CodecError> {
    // serde_json checks the syntax, so that `Reader` can rely on it.
    serde_json::from_str::<IgnoredAny>(text).map_err(to_codec_error)?;
    Reader { rest: text }.value(0)
}

/// Writes a value as compact JSON, with sorted members and with every digit of its numbers. Equal
/// values therefore have the same text. An unknown value is written as null.
pub fn to_text(value: &Value) -> String {
    let quoted = |text: &str| Json::from(text).to_string();
    match value {
        Value::Null | Value::Unknown => "null".to_owned(),
        Value::Bool(truth) => truth.to_string(),
        Value::Number(number) => number.to_string(),
        Value::String(text) => quoted(text),
        Value::List(elements) => {
            let elements: Vec<String> = elements.iter().map(to_text).collect();
            format!("[{}]", elements.join(","))
        }
        Value::Map(entries) => {
            let members: Vec<String> = entries
                .iter()
                .map(|(name, entry)| format!("{}:{}", quoted(name), to_text(entry)))
                .collect();
            format!("{{{}}}", members.join(","))
        }
    }
}

/// Converts a value to serde_json's tree, for [`super::decode`]. A number that serde_json would
/// round becomes a string, which that function accepts as a number. An unknown value becomes null.
pub fn to_tree(value: &Value) -> Json {
    match value {
        Value::Null | Value::Unknown => Json::Null,
        Value::Bool(truth) => Json::Bool(*truth),
        Value::Number(number) => match exact_number(number) {
            Some(exact) => Json::Number(exact),
            None => Json::String(number.to_string()),
        },
        Value::String(text) => Json::String(text.clone()),
        Value::List(elements) => elements.iter().map(to_tree).collect(),
        Value::Map(entries) => entries
            .iter()
            .map(|(name, entry)| (name.to_string(), to_tree(entry)))
            .collect(),
    }
}

/// Converts a number for serde_json. Returns `None` if that would round it.
pub fn exact_number(number: &Number) -> Option<serde_json::Number> {
    let is_exact =
        |converted: &serde_json::Number| converted.to_string().parse().as_ref() == Ok(number);

    // serde_json's parser may miss the nearest float, which `to_f64` finds.
    let parsed = number.to_string().parse().ok().filter(is_exact);
    parsed.or_else(|| serde_json::Number::from_f64(number.to_f64()).filter(is_exact))
}

fn to_codec_error(error: serde_json::Error) -> CodecError {
    CodecError::new(error.to_string())
}

/// Reads a text that is known to be valid JSON.
struct Reader<'t> {
    rest: &'t str,
}

impl Reader<'_> {
    fn value(&mut self, depth: usize) -> Result<Value, CodecError> {
        if depth > MAX_NESTING {
            return Err(CodecError::new(format!(
                "nested more than {MAX_NESTING} deep"
            )));
        }

        if self.skip('[') {
            let mut elements = Vec::new();
            while !self.skip(']') {
                elements.push(self.value(depth + 1)?);
                self.skip(',');
            }
            return Ok(Value::List(elements));
        }

        if self.skip('{') {
            // Sorting the members once is faster than inserting each into a value's sorted entries.
            let mut members = std::collections::BTreeMap::new();
            while !self.skip('}') {
                let name = Name::from(self.string()?);
                self.skip(':');
                members.insert(name, self.value(depth + 1)?);
                self.skip(',');
            }
            return Ok(Value::Map(members.into_iter().collect()));
        }

        if self.rest.starts_with('"') {
            return self.string().map(Value::String);
        }
        self.literal()
    }

    /// Skips white space, and then `sign` if it is next. Returns whether it was.
    fn skip(&mut self, sign: char) -> bool {
        self.rest = self.rest.trim_ascii_start();
        let Some(after) = self.rest.strip_prefix(sign) else {
            return false;
        };
        self.rest = after;
        true
    }

    fn string(&mut self) -> Result<String, CodecError> {
        let (_, after) = split_after_string(self.rest.strip_prefix('"').unwrap_or_default());
        let quoted = self.rest.strip_suffix(after).unwrap_or_default();
        self.rest = after;
        serde_json::from_str(quoted).map_err(to_codec_error)
    }

    /// Reads a number, a boolean or null.
    fn literal(&mut self) -> Result<Value, CodecError> {
        let is_end = |letter: char| matches!(letter, ',' | ']' | '}') || letter.is_whitespace();
        let length = self.rest.find(is_end).unwrap_or(self.rest.len());
        let (literal, after) = self.rest.split_at(length);
        self.rest = after;

        match literal {
            "null" => Ok(Value::Null),
            "true" => Ok(Value::Bool(true)),
            "false" => Ok(Value::Bool(false)),
            digits => digits
                .parse()
                .map(Value::Number)
                .map_err(|_| CodecError::new("a number is too large")),
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::{Config, RngSeed};

    use super::*;

    /// The same conversion by way of serde_json, which has exact numbers in the host.
    fn from_tree(json: &Json) -> Option<Value> {
        Some(match json {
            Json::Null => Value::Null,
            Json::Bool(truth) => Value::Bool(*truth),
            Json::Number(number) => Value::Number(number.to_string().parse().ok()?),
            Json::String(text) => Value::string(text),
            Json::Array(elements) => {
                Value::List(elements.iter().map(from_tree).collect::<Option<_>>()?)
            }
            Json::Object(members) => {
                let entries = members
                    .iter()
                    .map(|(name, member)| Some((Name::from(name), from_tree(member)?)));
                Value::Map(entries.collect::<Option<_>>()?)
            }
        })
    }

    fn documents() -> impl Strategy<Value = String> {
        const STRING: &str = r#""([ab,:\]}é ]|\\["\\n]|\\u00e9|\\ud800){0,3}""#;
        let scalar = prop_oneof![
            "null|true|false",
            r"-?(0|[1-9][0-9]{0,25})(\.[0-9]{1,25})?([eE][-+]?[0-9])?",
            STRING,
        ];
        scalar.prop_recursive(4, 24, 4, |inner| {
            let member =
                (STRING, inner.clone()).prop_map(|(name, value)| format!("{name} :{value}"));
            prop_oneof![
                prop::collection::vec(inner, 0..4).prop_map(|all| format!("[{} ]", all.join(", "))),
                prop::collection::vec(member, 0..4)
                    .prop_map(|all| format!("{{\n{}}}", all.join("\t,\r\n"))),
            ]
        })
    }

    proptest! {
        #![proptest_config(Config { rng_seed: RngSeed::Fixed(1), ..Config::default() })]

        #[test]
        fn whole_and_damaged_documents_are_read_as_serde_json_reads_them(
            text in documents(),
            removed in 0_usize..60,
        ) {
            let damaged: String = text
                .chars()
                .enumerate()
                .filter_map(|(index, letter)| (index != removed).then_some(letter))
                .collect();
            for text in [text, damaged] {
                let expected = serde_json::from_str(&text).ok().and_then(|json| from_tree(&json));
                prop_assert_eq!(&parse(&text).ok(), &expected, "{}", text);
                if let Some(value) = expected {
                    prop_assert_eq!(parse(&to_text(&value)), Ok(value));
                }
            }
        }
    }

    #[test]
    fn deep_nesting_is_refused() {
        let deep = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
        assert!(parse(&deep).unwrap_err().problem.contains("nested"));
    }
}
