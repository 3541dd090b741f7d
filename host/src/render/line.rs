//! A line of a plan, with its sign kept apart from its text so that the terminal and Markdown can
//! each place it.

use std::borrow::Cow;
use std::iter;

use super::paint::{Color, Paint};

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
            Sign::Remove => Some(Color::Red),
            Sign::Change | Sign::DeleteThenCreate | Sign::CreateThenDelete => Some(Color::Yellow),
            Sign::Read | Sign::Invoke => Some(Color::Cyan),
            Sign::Forget => Some(Color::Dim),
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct Line {
    /// The column of the sign's last character.
    pub indent: usize,
    pub sign: Sign,
    /// Already escaped.
    pub text: String,
    pub color: Option<Color>,
}

impl Line {
    pub fn new(indent: usize, sign: Sign, text: impl Into<String>) -> Self {
        Self {
            indent,
            sign,
            text: text.into(),
            color: None,
        }
    }

    pub fn painted(&self, paint: Paint) -> String {
        let mut line = String::new();
        self.write(&mut line, paint);
        line
    }

    /// Appends the line in colour, without trailing white space or a line break.
    fn write(&self, out: &mut String, paint: Paint) {
        let start = out.len();
        let painted = |color: Option<Color>, text| {
            color.map_or(Cow::Borrowed(text), |color| paint.paint(color, text))
        };
        out.extend(iter::repeat_n(
            ' ',
            (self.indent + 1).saturating_sub(self.sign.text().len()),
        ));
        out.extend([
            &*painted(self.sign.color(), self.sign.text()),
            " ",
            &*painted(self.color, &self.text),
        ]);
        out.truncate(start + out[start..].trim_end().len());
    }
}

pub(super) fn write_lines(out: &mut String, lines: &[Line], paint: Paint) {
    for line in lines {
        line.write(out, paint);
        out.push('\n');
    }
}
