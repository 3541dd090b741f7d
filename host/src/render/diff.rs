//! The body of a diff: one member per line with its sign. Nested structs and lists are indented, and multi-line strings are compared line by
//! line.
//!
//! A sensitive value is never written, whatever has changed around it. Unchanged parts are counted instead of shown. A diff is computed from two
//! values and their marks alone, without a schema.

mod align;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::ops::Range;

use pravo_model::{Entries, Name, Value};
use similar::{Change, ChangeTag, DiffOp, TextDiff};

use self::align::align;
use super::json::SENSITIVE;
use super::marks::Marks;
use super::paint::{Color, Paint};
use super::text::{MAX_DEPTH, UNKNOWN, label, plain_line, scalar};

/// How many elements of a list are shown before and after a change.
const NEAR_ELEMENTS: usize = 1;
/// How many lines of a string are shown before and after a change.
const NEAR_LINES: usize = 3;

/// What happens to one line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sign {
    Keep,
    Add,
    Remove,
    Change,
}

impl Sign {
    fn text(self) -> &'static str {
        match self {
            Sign::Keep => " ",
            Sign::Add => "+",
            Sign::Remove => "-",
            Sign::Change => "~",
        }
    }

    fn color(self) -> Option<Color> {
        match self {
            Sign::Keep => None,
            Sign::Add => Some(Color::Green),
            Sign::Remove => Some(Color::Red),
            Sign::Change => Some(Color::Yellow),
        }
    }
}

/// The sign of a value that is written in full, and the sign of its members.
#[derive(Clone, Copy)]
struct Signs {
    own: Sign,
    members: Sign,
}

impl From<Sign> for Signs {
    fn from(sign: Sign) -> Self {
        Self { own: sign, members: sign }
    }
}

/// The input of a diff.
#[derive(Clone, Copy, Debug)]
pub struct Body<'a> {
    /// The attributes before the change, or null if there is no object.
    pub before: &'a Value,
    /// The attributes after the change, or null if there is no object.
    pub after: &'a Value,
    /// What must not be shown.
    pub hidden: &'a Marks,
    /// What forces the replacement.
    pub forces: &'a Marks,
}

/// Writes the members of a resource, with `indent` spaces before the sign on each line.
pub fn write_body(out: &mut String, body: Body<'_>, indent: usize, paint: Paint) {
    let mut writer = Writer { out, paint };
    let cursor = Cursor { hidden: body.hidden, forces: body.forces, indent, depth: 0 };
    let empty = Entries::new();
    let before = body.before.as_map().unwrap_or(&empty);
    let after = body.after.as_map().unwrap_or(&empty);
    writer.members(before, after, cursor, Level::Attributes);
}

/// Writes the members of an object as they are, without signs.
pub fn write_plain(out: &mut String, object: &Value, hidden: &Marks, indent: usize, paint: Paint) {
    let mut writer = Writer { out, paint };
    let cursor = Cursor { hidden, forces: hidden, indent, depth: 0 };
    let Some(entries) = object.as_map() else { return };
    let shown: Vec<_> = entries.iter().filter(|(_, value)| !value.is_null()).map(|(name, value)| (name, label(name), value)).collect();
    let width = shown.iter().map(|(_, label, _)| label.chars().count()).max().unwrap_or(0);
    for (name, label, value) in shown {
        let padding = " ".repeat(width - label.chars().count());
        writer.whole(value, Sign::Keep, cursor.member(name), &format!("{label}{padding} = "), "");
    }
}

/// Writes one value as it is, without signs.
pub fn write_value(out: &mut String, value: &Value, hidden: &Marks, paint: Paint) {
    let cursor = Cursor { hidden, forces: hidden, indent: 0, depth: 0 };
    Writer { out, paint }.whole(value, Sign::Keep, cursor, "", "");
}

/// The marks and the indentation at one path of the value.
#[derive(Clone, Copy)]
struct Cursor<'a> {
    hidden: &'a Marks,
    forces: &'a Marks,
    indent: usize,
    depth: usize,
}

impl<'a> Cursor<'a> {
    fn member(self, name: &str) -> Cursor<'a> {
        Cursor { hidden: self.hidden.member(name), forces: self.forces.member(name), ..self }
    }

    fn element(self, index: usize, value: &Value) -> Cursor<'a> {
        Cursor { hidden: self.hidden.element(index, value), forces: self.forces.element(index, value), ..self }
    }

    fn inner(self) -> Cursor<'a> {
        Cursor { indent: self.indent + 4, depth: self.depth + 1, ..self }
    }

    fn suffix(self) -> &'static str {
        if self.forces.here() { " # forces replacement" } else { "" }
    }
}

/// Whether members are attributes of the resource or parts of one of them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Level {
    Attributes,
    Members,
}

impl Level {
    fn noun(self) -> &'static str {
        match self {
            Level::Attributes => "attribute",
            Level::Members => "element",
        }
    }

    /// Attributes that identify an object are shown even if they are unchanged.
    fn always_shown(self, name: &str) -> bool {
        self == Level::Attributes && matches!(name, "id" | "name")
    }

    /// A null attribute is one that is not set.
    fn present(self, value: Option<&Value>) -> Option<&Value> {
        value.filter(|value| self == Level::Members || !value.is_null())
    }
}

struct Writer<'o> {
    out: &'o mut String,
    paint: Paint,
}

impl Writer<'_> {
    fn line(&mut self, cursor: Cursor<'_>, sign: Sign, text: &str) {
        let blanks = " ".repeat(cursor.indent);
        let sign = match sign.color() {
            Some(color) => self.paint.paint(color, sign.text()),
            None => sign.text().into(),
        };
        let line = format!("{blanks}{sign} {text}");
        self.out.push_str(line.trim_end());
        self.out.push('\n');
    }

    fn note(&mut self, cursor: Cursor<'_>, text: &str) {
        let painted = self.paint.paint(Color::Dim, text).into_owned();
        self.line(cursor, Sign::Keep, &painted);
    }

    fn hidden_count(&mut self, cursor: Cursor<'_>, count: usize, noun: &str) {
        if count > 0 {
            let plural = if count == 1 { "" } else { "s" };
            self.note(cursor, &format!("# ({count} unchanged {noun}{plural} hidden)"));
        }
    }

    fn members(&mut self, before: &Entries, after: &Entries, cursor: Cursor<'_>, level: Level) {
        let names: BTreeSet<&Name> = before.keys().chain(after.keys()).collect();
        let (mut unchanged, mut width) = (0, 0);
        let mut shown = Vec::new();
        for name in names {
            let (old, new) = (level.present(before.get(name)), level.present(after.get(name)));
            if old.is_none() && new.is_none() {
                continue;
            }
            let label = label(name);
            width = width.max(label.chars().count());
            if old == new && !level.always_shown(name) {
                unchanged += 1;
                continue;
            }
            shown.push((name, label, old, new));
        }
        for (name, label, old, new) in shown {
            let padding = " ".repeat(width - label.chars().count());
            self.pair(old, new, cursor.member(name), &format!("{label}{padding} = "), "");
        }
        self.hidden_count(cursor, unchanged, level.noun());
    }

    /// Writes one value before and after the change, between `head` and `tail`.
    fn pair(&mut self, old: Option<&Value>, new: Option<&Value>, cursor: Cursor<'_>, head: &str, tail: &str) {
        let sign = match (old, new) {
            (None, _) => Sign::Add,
            (_, None) => Sign::Remove,
            (Some(old), Some(new)) if old == new => Sign::Keep,
            _ => Sign::Change,
        };
        let suffix = cursor.suffix();
        if cursor.hidden.here() {
            return self.line(cursor, sign, &format!("{head}{SENSITIVE}{tail}{suffix}"));
        }
        match (old, new) {
            (Some(Value::Map(old)), Some(Value::Map(new))) if sign == Sign::Change => self.map_change(old, new, cursor, head, tail),
            (Some(Value::List(old)), Some(Value::List(new))) if sign == Sign::Change => self.list_change(old, new, cursor, head, tail),
            (Some(Value::String(old)), Some(Value::String(new))) if sign == Sign::Change && is_multiline(old, new) => {
                self.text_change(old, new, cursor, head, tail);
            }
            (Some(old), Some(new)) if sign == Sign::Change => self.replaced(old, new, cursor, head, tail),
            (old, new) => {
                let Some(value) = new.or(old) else { return };
                let gone = if sign == Sign::Remove && tail.is_empty() { " -> null" } else { "" };
                self.whole(value, sign, cursor, head, &format!("{gone}{tail}"));
            }
        }
    }

    /// Writes a scalar that changes, or a value that is replaced by one of a different kind.
    fn replaced(&mut self, old: &Value, new: &Value, cursor: Cursor<'_>, head: &str, tail: &str) {
        let suffix = cursor.suffix();
        match (scalar(old), scalar(new)) {
            (Some(old), Some(new)) => self.line(cursor, Sign::Change, &format!("{head}{old} -> {new}{tail}{suffix}")),
            (None, Some(new)) => self.whole(old, Signs { own: Sign::Change, members: Sign::Remove }, cursor, head, &format!(" -> {new}{tail}")),
            (Some(old), None) => self.whole(new, Signs { own: Sign::Change, members: Sign::Add }, cursor, &format!("{head}{old} -> "), tail),
            (None, None) => {
                self.whole(old, Sign::Remove, cursor, head, tail);
                self.whole(new, Sign::Add, cursor, head, tail);
            }
        }
    }

    /// Writes a value in full, with the same sign on all of its members.
    fn whole(&mut self, value: &Value, signs: impl Into<Signs>, cursor: Cursor<'_>, head: &str, tail: &str) {
        let Signs { own: sign, members } = signs.into();
        if cursor.hidden.here() {
            return self.line(cursor, sign, &format!("{head}{SENSITIVE}{tail}"));
        }
        let (inner, suffix) = (cursor.inner(), cursor.suffix());
        match value {
            Value::Map(entries) if !entries.is_empty() => {
                if cursor.depth >= MAX_DEPTH {
                    return self.line(cursor, sign, &format!("{head}{{…}}{tail}{suffix}"));
                }
                self.line(cursor, sign, &format!("{head}{{{suffix}"));
                let width = entries.keys().map(|name| label(name).chars().count()).max().unwrap_or(0);
                for (name, value) in entries {
                    let label = label(name);
                    let padding = " ".repeat(width - label.chars().count());
                    self.whole(value, members, inner.member(name), &format!("{label}{padding} = "), "");
                }
                self.line(cursor, Sign::Keep, &format!("}}{tail}"));
            }
            Value::List(elements) if !elements.is_empty() => {
                if cursor.depth >= MAX_DEPTH {
                    return self.line(cursor, sign, &format!("{head}[…]{tail}{suffix}"));
                }
                self.line(cursor, sign, &format!("{head}[{suffix}"));
                for (index, element) in elements.iter().enumerate() {
                    self.whole(element, members, inner.element(index, element), "", ",");
                }
                self.line(cursor, Sign::Keep, &format!("]{tail}"));
            }
            Value::String(text) if is_multiline(text, text) => {
                self.line(cursor, sign, &format!("{head}<<-EOT{suffix}"));
                for line in text.lines() {
                    self.line(inner, Sign::Keep, &plain_line(line));
                }
                self.line(cursor, Sign::Keep, &format!("EOT{tail}"));
            }
            other => {
                let text = scalar(other).unwrap_or_else(|| UNKNOWN.to_owned());
                self.line(cursor, sign, &format!("{head}{text}{tail}{suffix}"));
            }
        }
    }

    fn map_change(&mut self, old: &Entries, new: &Entries, cursor: Cursor<'_>, head: &str, tail: &str) {
        if cursor.depth >= MAX_DEPTH {
            return self.line(cursor, Sign::Change, &format!("{head}{{…}}{tail}{}", cursor.suffix()));
        }
        self.line(cursor, Sign::Change, &format!("{head}{{{}", cursor.suffix()));
        self.members(old, new, cursor.inner(), Level::Members);
        self.line(cursor, Sign::Keep, &format!("}}{tail}"));
    }

    fn list_change(&mut self, old: &[Value], new: &[Value], cursor: Cursor<'_>, head: &str, tail: &str) {
        if cursor.depth >= MAX_DEPTH {
            return self.line(cursor, Sign::Change, &format!("{head}[…]{tail}{}", cursor.suffix()));
        }
        self.line(cursor, Sign::Change, &format!("{head}[{}", cursor.suffix()));
        let inner = cursor.inner();
        let operations = align(old, new);
        for (index, operation) in operations.iter().enumerate() {
            if let DiffOp::Equal { new_index, len, .. } = *operation {
                let same = new.get(new_index..new_index + len).unwrap_or_default();
                self.neighbours(same, new_index, index > 0, index + 1 < operations.len(), inner);
            } else {
                self.list_operation(*operation, old, new, inner);
            }
        }
        self.line(cursor, Sign::Keep, &format!("]{tail}"));
    }

    /// Writes unchanged elements. Those next to a change are shown as context, and the others are counted.
    fn neighbours(&mut self, same: &[Value], start: usize, follows_change: bool, precedes_change: bool, cursor: Cursor<'_>) {
        let far = far_from_change(same.len(), NEAR_ELEMENTS, follows_change, precedes_change);
        for (offset, element) in same.iter().enumerate() {
            if !far.contains(&offset) {
                self.whole(element, Sign::Keep, cursor.element(start + offset, element), "", ",");
            } else if offset == far.start {
                self.hidden_count(cursor, far.len(), "element");
            }
        }
    }

    fn list_operation(&mut self, operation: DiffOp, old: &[Value], new: &[Value], cursor: Cursor<'_>) {
        let (old_range, new_range) = (operation.old_range(), operation.new_range());
        // Structs are compared member by member if they are at the same indexes, or if their number is the same and nothing is hidden. Anything else
        // is shown as removed and added.
        let pairs = old_range == new_range || old_range.len() == new_range.len() && cursor.hidden.is_empty();
        let removed = old.get(old_range.clone()).unwrap_or_default();
        let added = new.get(new_range.clone()).unwrap_or_default();
        if pairs && removed.iter().zip(added).all(|(old, new)| matches!((old, new), (Value::Map(_), Value::Map(_)))) {
            for (offset, (old, new)) in removed.iter().zip(added).enumerate() {
                self.pair(Some(old), Some(new), cursor.element(new_range.start + offset, new), "", ",");
            }
            return;
        }
        for (offset, element) in removed.iter().enumerate() {
            self.pair(Some(element), None, cursor.element(old_range.start + offset, element), "", ",");
        }
        for (offset, element) in added.iter().enumerate() {
            self.pair(None, Some(element), cursor.element(new_range.start + offset, element), "", ",");
        }
    }

    fn text_line(&mut self, change: &Change<&str>, cursor: Cursor<'_>) {
        let sign = match change.tag() {
            ChangeTag::Equal => Sign::Keep,
            ChangeTag::Delete => Sign::Remove,
            ChangeTag::Insert => Sign::Add,
        };
        self.line(cursor, sign, &plain_line(change.value().trim_end_matches('\n')));
    }

    fn text_change(&mut self, old: &str, new: &str, cursor: Cursor<'_>, head: &str, tail: &str) {
        self.line(cursor, Sign::Change, &format!("{head}<<-EOT{}", cursor.suffix()));
        let inner = cursor.inner();
        let compared = TextDiff::from_lines(old, new);
        let operations = compared.ops();
        for (index, operation) in operations.iter().enumerate() {
            let far = match operation {
                DiffOp::Equal { len, .. } => far_lines(*len, index > 0, index + 1 < operations.len()),
                _ => 0..0,
            };
            for (offset, change) in compared.iter_changes(operation).enumerate() {
                if offset == far.start {
                    self.hidden_count(inner, far.len(), "line");
                }
                if !far.contains(&offset) {
                    self.text_line(&change, inner);
                }
            }
        }
        self.line(cursor, Sign::Keep, &format!("EOT{tail}"));
    }
}

/// The unchanged members that are not within `near` of a change.
fn far_from_change(count: usize, near: usize, follows_change: bool, precedes_change: bool) -> Range<usize> {
    let start = if follows_change { near.min(count) } else { 0 };
    let end = if precedes_change { count.saturating_sub(near).max(start) } else { count };
    start..end
}

/// The lines that are not next to a change. A single line is kept, because a count would be no shorter.
fn far_lines(count: usize, follows_change: bool, precedes_change: bool) -> Range<usize> {
    Some(far_from_change(count, NEAR_LINES, follows_change, precedes_change)).filter(|far| far.len() > 1).unwrap_or_default()
}

/// Whether to compare two strings line by line: one of them has several lines, and the lines show the whole difference.
fn is_multiline(old: &str, new: &str) -> bool {
    let several = |text: &str| text.lines().nth(1).is_some();
    (several(old) || several(new)) && (old == new || !old.lines().eq(new.lines())) && !old.contains('\r') && !new.contains('\r')
}
