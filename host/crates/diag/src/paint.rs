//! Terminal colours. Callers decide once whether to use them; a plain [`Paint`] writes the same
//! text without colours.

use std::borrow::Cow;

/// A colour or font weight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Color {
    /// Something is created.
    Green,
    /// Something is deleted, or has failed.
    Red,
    /// Something changes.
    Yellow,
    /// Something is read, or explained.
    Cyan,
    /// Less important text.
    Dim,
    /// Emphasized text.
    Bold,
}

impl Color {
    fn code(self) -> &'static str {
        match self {
            Color::Green => "\u{1b}[32m",
            Color::Red => "\u{1b}[31m",
            Color::Yellow => "\u{1b}[33m",
            Color::Cyan => "\u{1b}[36m",
            Color::Dim => "\u{1b}[90m",
            Color::Bold => "\u{1b}[1m",
        }
    }
}

/// Paints text, or leaves it plain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Paint {
    /// Whether ANSI colours are written.
    pub color: bool,
}

impl Paint {
    /// Without colours.
    pub fn plain() -> Self {
        Self { color: false }
    }

    /// The text in a colour.
    pub fn paint(self, color: Color, text: &str) -> Cow<'_, str> {
        if self.color && !text.is_empty() {
            Cow::Owned(format!("{}{text}\u{1b}[0m", color.code()))
        } else {
            Cow::Borrowed(text)
        }
    }

    /// The text in a colour, and bold.
    pub fn strong(self, color: Color, text: &str) -> String {
        let weight = if self.color && !text.is_empty() {
            Color::Bold.code()
        } else {
            ""
        };
        format!("{weight}{}", self.paint(color, text))
    }
}
