//! A line of a plan, with its sign kept apart from its text so that the terminal and Markdown can
//! each place it.

use std::iter;
use std::ops::Range;

use super::paint::{Color, Paint};
use super::wrap::{width, wrap_line, wrap_within_margin};

/// What happens to a value or to an object.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) enum Sign {
    #[default]
    Keep,
    Add,
    Remove,
    Change,
    DeleteThenCreate,
    CreateThenDelete,
    Read,
    Forget,
    Invoke,
}

impl Sign {
    pub(super) fn text(self) -> &'static str {
        match self {
            Sign::Keep => " ",
            Sign::Add => "+",
            Sign::Remove => "-",
            Sign::Change => "~",
            Sign::DeleteThenCreate => "-/+",
            Sign::CreateThenDelete => "+/-",
            Sign::Read => "<=",
            Sign::Forget => ".",
            Sign::Invoke => "!",
        }
    }

    fn color(self) -> Option<Color> {
        match self {
            Sign::Keep => None,
            Sign::Add => Some(Color::Green),
            Sign::Remove | Sign::DeleteThenCreate | Sign::CreateThenDelete => Some(Color::Red),
            Sign::Change => Some(Color::Yellow),
            Sign::Read | Sign::Invoke => Some(Color::Cyan),
            Sign::Forget => Some(Color::Dim),
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Line {
    /// The column of the sign's last character.
    pub(crate) indent: usize,
    pub(crate) sign: Sign,
    /// Already escaped.
    pub(crate) text: String,
    pub(crate) color: Option<Color>,
    /// The parts of the text that stand out on a terminal, from left to right.
    pub(crate) highlights: Vec<Highlight>,
    /// Whether the text is words that may be wrapped anywhere, and not a value.
    pub(crate) is_prose: bool,
}

/// A part of a line that is bold, and has a colour of its own.
#[derive(Clone, Debug)]
pub(super) struct Highlight {
    pub(crate) bytes: Range<usize>,
    pub(crate) color: Color,
}

impl Line {
    pub(crate) fn new(indent: usize, sign: Sign, text: impl Into<String>) -> Self {
        Self {
            indent,
            sign,
            text: text.into(),
            ..Self::default()
        }
    }

    /// A line of words, which may be wrapped.
    pub(crate) fn prose(indent: usize, sign: Sign, text: impl Into<String>) -> Self {
        Self {
            is_prose: true,
            ..Self::new(indent, sign, text)
        }
    }

    /// Colours the text red from the byte `start` to its end, to mark a deletion or a replacement.
    pub(crate) fn alarm_from(&mut self, start: usize) {
        self.highlights.push(Highlight {
            bytes: start..self.text.len(),
            color: Color::Red,
        });
    }

    /// The line in colour. Prose and long strings are wrapped at `columns`, and continue further in.
    pub(crate) fn wrapped(&self, paint: Paint, columns: Option<usize>) -> String {
        let line = self.painted(paint);
        match columns {
            Some(columns) if self.is_prose => {
                wrap_line(&line, columns, &" ".repeat(self.indent + 4))
            }
            Some(columns) if self.is_string_of_words() && width(&line) > columns => {
                wrap_within_margin(&line, columns, &" ".repeat(self.indent + 6))
            }
            _ => line,
        }
    }

    /// Whether this is an attribute whose string can be broken between words. A break stands for
    /// one space, so a string with several spaces in a row is left whole.
    fn is_string_of_words(&self) -> bool {
        let value = self.text.split_once(" = \"").map(|(_, value)| value);
        let Some(value) = value else {
            return false;
        };
        let first_string = value.split('"').next().unwrap_or_default();
        first_string.contains(' ') && !value.contains("  ")
    }

    pub(crate) fn painted(&self, paint: Paint) -> String {
        let mut line = String::new();
        self.write(&mut line, paint);
        line
    }

    /// Appends the line in colour, without trailing white space or a line break.
    fn write(&self, out: &mut String, paint: Paint) {
        let start = out.len();
        let write = |out: &mut String, color: Option<Color>, text: &str| match color {
            Some(color) => out.push_str(&paint.paint(color, text)),
            None => out.push_str(text),
        };
        out.extend(iter::repeat_n(
            ' ',
            (self.indent + 1).saturating_sub(self.sign.text().len()),
        ));
        write(out, self.sign.color(), self.sign.text());
        out.push(' ');

        let mut written = 0;
        for Highlight { bytes, color } in &self.highlights {
            if let Some(before) = self.text.get(written..bytes.start)
                && let Some(highlighted) = self.text.get(bytes.clone())
            {
                write(out, self.color, before);
                out.push_str(&paint.strong(*color, highlighted));
                written = bytes.end;
            }
        }
        write(out, self.color, &self.text[written..]);
        out.truncate(start + out[start..].trim_end().len());
    }
}

pub(super) fn write_lines(out: &mut String, lines: &[Line], paint: Paint) {
    for line in lines {
        line.write(out, paint);
        out.push('\n');
    }
}
