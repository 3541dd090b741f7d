//! Turns a request for one object into the same request for another object, through a template such
//! as `PUT /v1/{path}`.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use pravo_model::Value;

use super::names::{MAX_SEGMENTS, is_generated, is_naming, is_prefix};
use super::rule_text::{RuleText, decoded};

const MAX_LENGTH: usize = 256;
const MAX_DEPTH: usize = 4;
/// The most values of one field, and the most requests from one template.
const MAX_VALUES: usize = 256;

// How likely a value is to be the source of a segment in a path. The lowest rank wins. For a part
// of a string, one is added to the rank of the whole string.
const RANK_NAME: u8 = 0;
const RANK_OTHER_STRING: u8 = 2;
const RANK_MAP_KEY: u8 = 4;
const RANK_UNKNOWN: u8 = 5;

/// The values of an object that can be in a path. A field is the path of an attribute without
/// indices. It can end in `:keys` for the keys of a map, or in `:first` or `:rest` for the parts of
/// a value before and after its first slash.
#[derive(Default)]
pub(super) struct ObjectFields {
    values: BTreeMap<String, BTreeSet<String>>,
    /// For each value, the likeliest field with its rank.
    sources: HashMap<String, (u8, String)>,
}

impl ObjectFields {
    pub(super) fn of(object: &Value) -> Self {
        let mut fields = Self::default();
        for (name, value) in object.as_map().into_iter().flatten() {
            fields.collect(name.as_str(), value, 1);
        }
        fields
    }

    fn collect(&mut self, field: &str, value: &Value, depth: usize) {
        let is_name = is_naming(field.rsplit('.').next().unwrap_or(field));
        match value {
            Value::String(text) => {
                let text = text.trim_matches('/');
                let rank = if is_name {
                    RANK_NAME
                } else {
                    RANK_OTHER_STRING
                };
                self.insert(field, text, rank);
                if let Some((first, rest)) = text.split_once('/') {
                    self.insert(&format!("{field}:first"), first, rank + 1);
                    self.insert(&format!("{field}:rest"), rest, rank + 1);
                }
            }
            Value::Number(number) if is_name => self.insert(field, &number.to_string(), RANK_NAME),
            Value::List(elements) if depth < MAX_DEPTH => {
                for element in elements {
                    self.collect(field, element, depth + 1);
                }
            }
            Value::Map(entries) if depth < MAX_DEPTH => {
                for (name, value) in entries.as_slice() {
                    if depth == 1 {
                        self.insert(&format!("{field}:keys"), name.as_str(), RANK_MAP_KEY);
                    }
                    if is_naming(name.as_str()) {
                        self.collect(&format!("{field}.{}", name.as_str()), value, depth + 1);
                    }
                }
            }
            _ if value.is_unknown() => self.insert(field, "*", RANK_UNKNOWN),
            _ => {}
        }
    }

    fn insert(&mut self, field: &str, text: &str, rank: u8) {
        if !(1..=MAX_LENGTH).contains(&text.len()) || field.contains(['/', '?']) {
            return;
        }
        let values = self.values.entry(field.to_owned()).or_default();
        if values.len() < MAX_VALUES {
            values.insert(text.to_owned());
            if self.sources.get(text).is_none_or(|(best, _)| rank < *best) {
                self.sources
                    .insert(text.to_owned(), (rank, field.to_owned()));
            }
        }
    }

    /// The field with the longest value that these segments start with, and its number of segments.
    fn find(&self, segments: &[&str]) -> Option<(&str, usize)> {
        (1..=segments.len().min(MAX_SEGMENTS))
            .rev()
            .find_map(|length| {
                let (_, field) = self
                    .sources
                    .get(&decoded(&segments.get(..length)?.join("/")))?;
                Some((field.as_str(), length))
            })
    }

    /// The template for a rule, and how many segments these fields account for. A name that is only
    /// in `varying`, such as one that the service has chosen, becomes a wildcard.
    ///
    /// Each run of segments that equals a field's value becomes `{field}`, with `%` after the field
    /// if slashes were encoded. A single segment stays literal if it is part of the API's prefix or
    /// is repeated by the next one, as the collection in `/teams/teams` is.
    pub(super) fn template(&self, rule: &str, varying: &Self) -> (String, usize) {
        let Some(text) = RuleText::parse(rule) else {
            return (rule.to_owned(), 0);
        };

        let mut parts = Vec::new();
        let mut explained = 0;
        let mut is_in_prefix = true;
        let mut rest = text.segments.as_slice();
        while let Some((&segment, after)) = rest.split_first() {
            is_in_prefix &= is_prefix(segment);
            let is_fixed = is_in_prefix || after.first() == Some(&segment);
            if let Some((field, length)) = self
                .find(rest)
                .filter(|(_, length)| *length > 1 || !is_fixed)
            {
                let encoding = if segment.contains("%2F") { "%" } else { "" };
                parts.push(format!("{{{field}{encoding}}}"));
                explained += length;
                rest = rest.split_at(length).1;
            } else {
                let is_chosen = varying
                    .sources
                    .get(segment)
                    .is_some_and(|(rank, _)| *rank == RANK_NAME);
                let varies = is_generated(segment) || (is_chosen && !is_fixed);
                parts.push(if varies { "*" } else { segment }.to_owned());
                rest = after;
            }
        }
        (text.with_path(&parts.join("/")), explained)
    }

    /// The rules that a template gives for this object, with a wildcard for each missing value.
    pub(super) fn fill(&self, template: &str) -> Vec<String> {
        let Some(text) = RuleText::parse(template) else {
            return vec![template.to_owned()];
        };
        let mut rules = vec![text.method.to_owned()];
        for segment in &text.segments {
            let values = self.values_for(segment);
            rules = rules
                .iter()
                .flat_map(|rule| values.iter().map(move |value| format!("{rule}/{value}")))
                .take(MAX_VALUES)
                .collect();
        }
        rules.into_iter().map(|rule| rule + text.query).collect()
    }

    /// The percent-encoded values for one segment of a template. A field that ends in `%` has its
    /// slashes encoded too.
    fn values_for(&self, segment: &str) -> Vec<String> {
        let Some(field) = segment
            .strip_prefix('{')
            .and_then(|rest| rest.strip_suffix('}'))
        else {
            return vec![segment.to_owned()];
        };
        let encode = |byte: u8| match byte {
            b'/' if field.ends_with('%') => "%2F".to_owned(),
            _ if byte.is_ascii_graphic() && !b"%?#\"".contains(&byte) => {
                char::from(byte).to_string()
            }
            _ => format!("%{byte:02X}"),
        };
        match self.values.get(field.trim_end_matches('%')) {
            Some(values) => values
                .iter()
                .map(|value| value.bytes().map(encode).collect())
                .collect(),
            None => vec!["*".to_owned()],
        }
    }
}
