//! The order of sets, which `for`, `tolist` and `jsonencode` make visible.
//!
//! Strings, numbers and bools are in ascending order. Other values are in the order of a text that
//! stands for them, so objects with the numbers 9, 10 and 100 come in the order 100, 10, 9. Unknown
//! elements follow the known ones, and null is last.

use std::cmp::Ordering;
use std::fmt::Write;

use super::{Data, Marks, Value};
use crate::number::Notation;
use crate::types::Type;

impl Value {
    /// Makes a set, sorting the elements and dropping known duplicates. The elements must have the
    /// type `element`. Their marks move to the set.
    pub fn set(element: Type, elements: Vec<Self>) -> Self {
        let marks: Marks = elements.iter().map(Self::all_marks).collect();
        let mut members: Vec<SetMember> = elements.iter().map(SetMember::new).collect();
        members.sort();
        members.dedup_by(|a, b| a == b && a.value.is_wholly_known());
        Self::new(
            Type::set(element),
            Data::Sequence(members.into_iter().map(|member| member.value).collect()),
        )
        .marked(marks)
    }

    /// A key that is the same for known values of one type if they are equal.
    pub(crate) fn identity(&self) -> impl Ord + use<> {
        SetMember::new(self)
    }
}

/// An element of a set, with the texts by which collections are ordered.
struct SetMember {
    value: Value,
    text: String,
    /// All digits of the numbers in the value, to break ties: `text` has only ten of each.
    digits: String,
}

impl SetMember {
    fn new(value: &Value) -> Self {
        let mut member = Self {
            value: value.wholly_unmarked(),
            text: String::new(),
            digits: String::new(),
        };
        if matches!(value.data, Data::Sequence(_) | Data::Mapping(_)) {
            member.write(value);
        }
        member
    }

    /// Appends the text that stands for `value` in the order of a set.
    fn write(&mut self, value: &Value) {
        match &value.data {
            Data::Null => self.text.push('~'),
            Data::Unknown(_) => self.text.push('?'),
            Data::Bool(value) => self.text.push(if *value { 'T' } else { 'F' }),
            Data::Number(number) => {
                self.text
                    .push_str(&number.format(Notation::General, Some(10)));
                let _ = write!(self.digits, "{number};");
            }
            Data::String(text) => self.write_quoted(text),
            Data::Sequence(elements) => {
                self.text.push('[');
                for element in elements.iter() {
                    self.write(element);
                    self.text.push(';');
                }
                self.text.push(']');
            }
            Data::Mapping(entries) => {
                let is_map = matches!(value.ty, Type::Map(_));
                self.text.push(if is_map { '{' } else { '<' });
                for (key, value) in entries.iter() {
                    if is_map {
                        self.write_quoted(key);
                        self.text.push(':');
                    }
                    self.write(value);
                    self.text.push(';');
                }
                self.text.push(if is_map { '}' } else { '>' });
            }
        }
    }

    fn write_quoted(&mut self, text: &str) {
        self.text.push('"');
        for c in text.chars() {
            match c {
                '"' | '\\' => self.text.extend(['\\', c]),
                _ if c.is_control() || c.is_whitespace() => self.text.extend(c.escape_default()),
                _ => self.text.push(c),
            }
        }
        self.text.push('"');
    }
}

impl Ord for SetMember {
    fn cmp(&self, other: &Self) -> Ordering {
        let rank = |member: &Self| (member.value.is_null(), !member.value.is_known());
        match (&self.value.data, &other.value.data) {
            (Data::Bool(a), Data::Bool(b)) => a.cmp(b),
            (Data::Number(a), Data::Number(b)) => a.compare(b),
            (Data::String(a), Data::String(b)) => a.cmp(b),
            _ => (rank(self), &self.text, &self.digits).cmp(&(
                rank(other),
                &other.text,
                &other.digits,
            )),
        }
    }
}

impl PartialOrd for SetMember {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for SetMember {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for SetMember {}
