//! `yamldecode`. Its scalars are neither those of YAML 1.1 nor of 1.2: `yes` is true, `017` is 17,
//! and a date becomes a timestamp.

use std::collections::HashMap;

use chrono::{DateTime, NaiveDate, NaiveDateTime, NaiveTime};
use granit_parser::{Event, Parser, ScalarStyle, Tag};

use super::arguments::{Arguments, invalid};
use super::signature::{Function, Kind, STRING, function};
use super::{encodings, time};
use crate::failure::{Failure, Result, fail};
use crate::limits::Budget;
use crate::number::Number;
use crate::types::{Type, convert};
use crate::value::{Data, Entries, Value};

pub(super) const FUNCTIONS: &[Function] =
    &[function("yamldecode", &[STRING], Kind::Any, decode).nullable()];

fn decode(a: &Arguments<'_>) -> Result<Value> {
    let text = a.text(0)?;
    let options =
        granit_parser::options! { emit_comments: false, block_scalar_eof_without_line_feed: true };
    let mut builder = Builder {
        open: Vec::new(),
        anchors: HashMap::new(),
        documents: Vec::new(),
        budget: a.budget(),
    };
    for event in
        Parser::new_from_str_with_options(text.strip_prefix('\u{feff}').unwrap_or(text), options)
    {
        let (event, span) = event.map_err(|error| {
            invalid(
                0,
                format!("line {}: {}", error.marker().line(), error.info()),
            )
        })?;
        builder.event(event).map_err(|failure| {
            failure
                .within(format!("line {}", span.start.line()))
                .in_argument(0)
        })?;
    }
    match builder.documents.as_slice() {
        [document] => Ok(document.clone()),
        documents => Err(invalid(
            0,
            format!("expected one YAML document, found {}", documents.len()),
        )),
    }
}

struct Builder<'b> {
    /// The anchor of each unfinished collection, and its parts. Those of a mapping are keys and
    /// values in turn.
    open: Vec<(usize, Vec<Value>)>,
    anchors: HashMap<usize, Value>,
    documents: Vec<Value>,
    budget: &'b Budget,
}

impl Builder<'_> {
    fn event(&mut self, event: Event<'_>) -> Result<()> {
        self.budget.spend(4)?;
        let (anchor, value) = match event {
            Event::SequenceStart { anchor_id, tag, .. } => {
                return self.start(anchor_id, tag.as_deref(), "seq");
            }
            Event::MappingStart { anchor_id, tag, .. } => {
                return self.start(anchor_id, tag.as_deref(), "map");
            }
            Event::SequenceEnd { .. } => self
                .open
                .pop()
                .map(|(anchor, parts)| (anchor, Value::tuple(parts)))
                .ok_or_else(unbalanced)?,
            Event::MappingEnd { .. } => {
                let (anchor, parts) = self.open.pop().ok_or_else(unbalanced)?;
                (anchor, self.mapping(&parts)?)
            }
            Event::Scalar {
                value,
                style,
                anchor_id,
                tag,
                ..
            } => (anchor_id, scalar(&value, style, tag.as_deref())?),
            Event::Alias { anchor_id, .. } => (
                0,
                self.anchors
                    .get(&anchor_id)
                    .cloned()
                    .ok_or_else(|| Failure::new("an alias is inside its own anchor"))?,
            ),
            _ => return Ok(()),
        };
        self.budget.admit(&value)?;
        if anchor != 0 {
            self.anchors.insert(anchor, value.clone());
        }
        self.open
            .last_mut()
            .map_or(&mut self.documents, |(_, parts)| parts)
            .push(value);
        Ok(())
    }

    fn start(&mut self, anchor: usize, tag: Option<&Tag>, kind: &str) -> Result<()> {
        if tag_name(tag)?.is_some_and(|name| name != kind) {
            return Err(unsupported_tag());
        }
        self.open.push((anchor, Vec::new()));
        self.budget.fit_depth(self.open.len())
    }

    /// A later entry replaces an earlier one, and so does one that `<<` merges in.
    fn mapping(&self, parts: &[Value]) -> Result<Value> {
        let mut entries = Entries::new();
        for [key, value] in parts.as_chunks().0 {
            self.budget.scan(key)?;
            match convert(key, &Type::String, self.budget)
                .map_err(|failure| failure.within("key"))?
                .data()
            {
                Data::String(key) if &**key == "<<" => {
                    self.budget.spend(value.size())?;
                    entries.extend(
                        value
                            .as_mapping()
                            .ok_or_else(|| Failure::new("`<<` needs a mapping"))?
                            .clone(),
                    );
                }
                Data::String(key) => drop(entries.insert(key.clone(), value.clone())),
                _ => return fail("a key is null"),
            }
        }
        Ok(Value::object(entries))
    }
}

fn unbalanced() -> Failure {
    Failure::new("a collection ends that has not started")
}

fn unsupported_tag() -> Failure {
    Failure::new("this tag is not supported")
}

fn tag_name(tag: Option<&Tag>) -> Result<Option<String>> {
    tag.map(|tag| {
        [tag.handle(), tag.suffix()]
            .concat()
            .strip_prefix("tag:yaml.org,2002:")
            .map(str::to_owned)
            .ok_or_else(unsupported_tag)
    })
    .transpose()
}

fn scalar(text: &str, style: ScalarStyle, tag: Option<&Tag>) -> Result<Value> {
    let string = || Value::string(text);
    let value = match tag_name(tag)?.as_deref() {
        Some("binary") => encodings::from_base64(text).ok().map(|_| string()),
        Some("str") => Some(string()),
        None | Some("null" | "bool" | "int" | "float" | "timestamp")
            if !matches!(style, ScalarStyle::Plain { .. }) =>
        {
            Some(string())
        }
        Some("null") => null(text),
        Some("bool") => boolean(text),
        Some("int" | "float") => number(text),
        Some("timestamp") => timestamp(text),
        Some(_) => return Err(unsupported_tag()),
        None if matches!(text, ".nan" | ".NaN" | ".NAN") => return fail("NaN is not supported"),
        None => Some(
            [null, boolean, number, timestamp]
                .into_iter()
                .find_map(|read| read(text))
                .unwrap_or_else(string),
        ),
    };
    value.ok_or_else(|| Failure::new("the value does not fit its tag"))
}

fn null(text: &str) -> Option<Value> {
    matches!(text, "" | "~" | "null" | "Null" | "NULL").then(|| Value::null(Type::Dynamic))
}

fn boolean(text: &str) -> Option<Value> {
    match text {
        "y" | "Y" | "yes" | "Yes" | "YES" | "on" | "On" | "ON" | "true" | "True" | "TRUE" => {
            Some(true.into())
        }
        "n" | "N" | "no" | "No" | "NO" | "off" | "Off" | "OFF" | "false" | "False" | "FALSE" => {
            Some(false.into())
        }
        _ => None,
    }
}

fn number(text: &str) -> Option<Value> {
    let in_base = |digits: &str, base| {
        Number::from_integer(
            u64::from_str_radix(digits, base)
                .ok()
                .filter(|_| !digits.starts_with('+'))?
                .into(),
        )
        .ok()
    };
    let number = match (
        text.split_at_checked(2),
        text.strip_prefix(['+', '-']).unwrap_or(text),
    ) {
        (Some(("0x", digits)), _) => in_base(digits, 16),
        (Some(("0o", digits)), _) => in_base(digits, 8),
        (_, ".inf" | ".Inf" | ".INF") => Some(Number::infinity(text.starts_with('-'))),
        _ if text.contains(['p', 'P', 'i', 'I']) => None,
        _ => Number::parse(text),
    };
    number.map(Value::from)
}

fn timestamp(text: &str) -> Option<Value> {
    text.split_once('-')
        .filter(|(year, _)| year.len() == 4 && year.bytes().all(|byte| byte.is_ascii_digit()))?;
    let zoned = DateTime::parse_from_str(
        &text.replace('t', "T").replace('Z', "+00:00"),
        "%Y-%m-%dT%H:%M:%S%.f%:z",
    )
    .ok()
    .filter(|_| !text.contains(' '));
    let local = || match text.split_once(' ') {
        Some(_) => NaiveDateTime::parse_from_str(text, "%Y-%m-%d %H:%M:%S%.f").ok(),
        None => NaiveDate::parse_from_str(text, "%Y-%m-%d")
            .ok()
            .map(|date| date.and_time(NaiveTime::MIN)),
    };
    zoned
        .or_else(|| Some(local()?.and_utc().fixed_offset()))
        .map(|time| time::rfc3339(&time))
}
