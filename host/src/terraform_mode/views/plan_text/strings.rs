//! Compares strings: as literals, line by line, or as JSON documents.

use std::collections::HashSet;

use pravo_model::{Number, Value};
use serde_json::Value as Json;

use super::compare::Comparison;
use super::difference::{Difference, DifferenceContent, Edit};
use super::pairing;
use super::versions::Versions;
use crate::render::marks::Marks;
use crate::render::text::plain_line;

impl Comparison {
    /// Compares two versions, each of which is a string or null.
    pub(super) fn strings(self, versions: Versions<'_>) -> Difference {
        let edit = versions.edit_of_scalar();
        let before = versions.before.value.as_str();
        let after = versions.after.value.as_str();

        let content = match (before.and_then(parse_json), after.and_then(parse_json)) {
            (None, None) if before.into_iter().chain(after).any(is_multiline) => {
                DifferenceContent::Heredoc(self.lines(edit, before, after))
            }
            (None, None) => DifferenceContent::Literal {
                before: before.map(quoted),
                after: after.map(quoted),
            },
            (None, Some(_)) | (Some(_), None) if edit == Edit::Change => {
                let removed = self.strings(versions.only_before());
                let added = self.strings(versions.only_after());
                DifferenceContent::OtherType {
                    removed: Box::new(removed),
                    added: Box::new(added),
                }
            }
            (old, new) => {
                let old = old.unwrap_or_default();
                let new = new.unwrap_or_default();
                let documents = Versions::new(&old, &new, Marks::none(), Marks::none());
                DifferenceContent::Json(Box::new(self.untyped(documents)))
            }
        };
        Difference::new(edit, content)
    }

    /// The lines of a heredoc. Only the lines of a changed string have signs.
    fn lines(self, edit: Edit, before: Option<&str>, after: Option<&str>) -> Vec<(Edit, String)> {
        let old = heredoc_lines(before);
        let new = heredoc_lines(after);
        if edit != Edit::Change {
            let shown = if edit == Edit::Remove { old } else { new };
            let unsigned = |line| (Edit::Keep, plain_line(line));
            return shown.into_iter().map(unsigned).collect();
        }

        let mut lines = Vec::new();
        for pair in pairing::in_order(&old, &new, self.program, |_, _| false) {
            let old_line = pair.before.map(|index| plain_line(old[index]));
            let new_line = pair.after.map(|index| plain_line(new[index]));
            if pair.before.map(|index| old[index]) == pair.after.map(|index| new[index]) {
                lines.extend(old_line.map(|line| (Edit::Keep, line)));
            } else {
                lines.extend(old_line.map(|line| (Edit::Remove, line)));
                lines.extend(new_line.map(|line| (Edit::Add, line)));
            }
        }
        lines
    }
}

fn is_multiline(text: &str) -> bool {
    text.contains('\n')
}

fn heredoc_lines(text: Option<&str>) -> Vec<&str> {
    match text {
        Some(text) if is_multiline(text) => text.trim().split('\n').collect(),
        Some(text) => vec![text],
        None => vec!["null"],
    }
}

/// Whether two values are strings with a line in common, and at least one has several lines.
pub(super) fn share_a_line(before: &Value, after: &Value) -> bool {
    let (Some(before), Some(after)) = (before.as_str(), after.as_str()) else {
        return false;
    };
    if !is_multiline(before) && !is_multiline(after) {
        return false;
    }
    let old_lines: HashSet<&str> = before.split('\n').collect();
    after.split('\n').any(|line| old_lines.contains(line))
}

/// The document in a string that starts with a JSON object or array, and has nothing after it.
fn parse_json(text: &str) -> Option<Value> {
    if !text.starts_with(['{', '[']) {
        return None;
    }
    from_json(serde_json::from_str(text).ok()?)
}

/// Converts a document. `None` if one of its numbers is out of range.
fn from_json(json: Json) -> Option<Value> {
    Some(match json {
        Json::Null => Value::Null,
        Json::Bool(truth) => Value::Bool(truth),
        Json::String(text) => Value::String(text),
        Json::Number(number) => Value::Number(number_as_written(&number.to_string())?),
        Json::Array(elements) => {
            Value::List(elements.into_iter().map(from_json).collect::<Option<_>>()?)
        }
        Json::Object(members) => {
            let members = members
                .into_iter()
                .map(|(name, member)| Some((name, from_json(member)?)));
            Value::object(members.collect::<Option<Vec<_>>>()?)
        }
    })
}

/// Parses a number so that it is printed with its trailing zeros, as in `1.0`.
fn number_as_written(text: &str) -> Option<Number> {
    let number: Number = text.parse().ok()?;
    match text.split_once('.') {
        Some((_, fraction)) if !fraction.contains(['e', 'E']) => {
            Some(number.with_decimal_places(fraction.len().try_into().ok()?))
        }
        _ => Some(number),
    }
}

/// Quotes a string with Go's escapes, which cover every character that cannot be seen.
pub(super) fn quoted(text: &str) -> String {
    let mut literal = String::with_capacity(text.len() + 2);
    literal.push('"');
    for character in text.chars() {
        let code = u32::from(character);
        match character {
            '"' | '\\' | '\n' | '\r' | '\t' => literal.extend(character.escape_default()),
            '\u{7}' => literal.push_str("\\a"),
            '\u{8}' => literal.push_str("\\b"),
            '\u{b}' => literal.push_str("\\v"),
            '\u{c}' => literal.push_str("\\f"),
            _ if character.is_ascii_control() => literal.push_str(&format!("\\x{code:02x}")),
            _ if character.is_ascii() || is_visible(character) => literal.push(character),
            _ if code <= 0xffff => literal.push_str(&format!("\\u{code:04x}")),
            _ => literal.push_str(&format!("\\U{code:08x}")),
        }
    }
    literal.push('"');
    literal
}

/// Whether a character outside ASCII is neither a control character, a space, a formatting
/// character nor one for private use.
fn is_visible(character: char) -> bool {
    let formats_text = matches!(
        character,
        '\u{ad}'
            | '\u{61c}'
            | '\u{200b}'..='\u{200f}'
            | '\u{202a}'..='\u{202e}'
            | '\u{2060}'..='\u{206f}'
            | '\u{feff}'
            | '\u{e0000}'..='\u{e007f}'
    );
    let is_private = matches!(character, '\u{e000}'..='\u{f8ff}' | '\u{f0000}'..);
    !(character.is_control() || character.is_whitespace() || formats_text || is_private)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whatever_cannot_be_seen_is_escaped() {
        assert_eq!(
            quoted("'é\u{301}' \"\\\n\u{7}\u{1b}[2J\u{7f}\u{9b}\u{a0}\u{202e}\u{e0001}"),
            "\"'é\u{301}' \\\"\\\\\\n\\a\\x1b[2J\\x7f\\u009b\\u00a0\\u202e\\U000e0001\""
        );
    }

    #[test]
    fn text_after_a_document_is_not_dropped() {
        assert!(parse_json("{}\n").is_some());
        assert!(parse_json("{} and more").is_none());
    }
}
