//! A line of a plan, with its sign kept apart from its text so that the terminal and Markdown can each place it.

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
        Self { indent, sign, text: text.into(), color: None }
    }

    pub fn painted(&self, paint: Paint) -> String {
        let painted = |color: Option<Color>, text: &str| color.map_or_else(|| text.to_owned(), |color| paint.paint(color, text).into_owned());
        let blanks = " ".repeat((self.indent + 1).saturating_sub(self.sign.text().len()));
        let mut line = format!("{blanks}{} {}", painted(self.sign.color(), self.sign.text()), painted(self.color, &self.text));
        line.truncate(line.trim_end().len());
        line
    }
}

pub(super) fn write_lines(out: &mut String, lines: &[Line], paint: Paint) {
    for line in lines {
        out.push_str(&line.painted(paint));
        out.push('\n');
    }
}
