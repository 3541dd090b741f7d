//! A string attribute that holds a JSON document.

use std::cmp::Ordering;
use std::fmt::{self, Display};
use std::str::FromStr;

use pravo_model::Value;
use pravo_model::json::plain;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::{Json, Mismatch};

/// A JSON document that the user writes as a string, such as a policy or a dashboard.
///
/// White space, the order of members and the spelling of numbers are not changes, and the record
/// keeps the user's text. serde and [`Json`] treat the value as the document itself, not as a
/// string. If the service wants a string, use [`JsonText::as_str`] and [`str::parse`].
///
/// ```
/// use pravo_sdk::serde_json::json;
/// use pravo_sdk::{Json, JsonText};
///
/// let written: JsonText = r#"{ "b": 1.50, "a": [] }"#.parse()?;
/// assert_eq!(written, JsonText::from_json(&json!({"a": [], "b": 1.5}))?);
/// assert_eq!(json!({"model": written}), json!({"model": {"a": [], "b": 1.5}}));
/// # Ok::<(), pravo_sdk::Mismatch>(())
/// ```
#[derive(Clone, Debug)]
pub struct JsonText {
    text: String,
    document: Value,
}

impl JsonText {
    /// The text as it was written.
    pub fn as_str(&self) -> &str {
        &self.text
    }

    /// The parsed document, with exact numbers.
    pub fn document(&self) -> &Value {
        &self.document
    }
}

/// The document `null`.
impl Default for JsonText {
    fn default() -> Self {
        Self::from(Value::Null)
    }
}

/// Writes a document as compact text. An unknown value is written as null.
impl From<Value> for JsonText {
    fn from(document: Value) -> Self {
        Self {
            text: plain::to_text(&document),
            document,
        }
    }
}

impl FromStr for JsonText {
    type Err = Mismatch;

    fn from_str(text: &str) -> Result<Self, Mismatch> {
        Ok(Self {
            document: plain::parse(text).map_err(|error| Mismatch::wrong(error.problem))?,
            text: text.to_owned(),
        })
    }
}

impl Display for JsonText {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.text)
    }
}

impl PartialEq for JsonText {
    fn eq(&self, other: &Self) -> bool {
        self.document == other.document
    }
}

impl Eq for JsonText {}

impl PartialOrd for JsonText {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for JsonText {
    fn cmp(&self, other: &Self) -> Ordering {
        self.document.cmp(&other.document)
    }
}

impl Serialize for JsonText {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let json = self.document.to_json().map_err(serde::ser::Error::custom)?;
        json.serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for JsonText {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let json = serde_json::Value::deserialize(deserializer)?;
        let document = Value::from_json(&json).map_err(serde::de::Error::custom)?;
        Ok(Self::from(document))
    }
}
