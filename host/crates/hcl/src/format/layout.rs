//! Indents lines, and aligns their `=` and their comments.
//!
//! Each line is first written on its own, with a stop at each place that lines up with its
//! neighbours. Padding is only counted until the size of the result is known to be acceptable.

use std::iter::repeat_n;

use unicode_segmentation::UnicodeSegmentation;

use super::spacing::spaced;
use super::tokens::{Token, TokenKind};
use crate::limits::SOURCE_BYTES;

/// The text of a file, or `None` if it would be too large to be parsed.
pub(super) fn write(tokens: &[Token]) -> Option<String> {
    // Each blank at the very end of the file stays, as a space.
    let (tokens, blanks) = match tokens {
        [rest @ .., last] if last.kind == TokenKind::TrailingSpace => (rest, last.text.len()),
        _ => (tokens, 0),
    };
    let mut draft = Draft::default();
    let mut margin = Margin::default();
    for (number, line) in tokens.split_inclusive(Token::ends_line).enumerate() {
        draft.add_line(number, margin.advance(line), line);
    }
    draft.text.extend(repeat_n(' ', blanks));
    draft.align(Column::Equals);
    draft.align(Column::Comment);
    draft.finish()
}

/// How many more brackets are opened than closed.
fn balance<'t>(tokens: impl IntoIterator<Item = &'t Token<'t>>) -> isize {
    tokens.into_iter().map(|token| token.kind.nesting()).sum()
}

/// A line that leaves brackets open, be it `[` or `f([{`, indents the next ones by two spaces. The
/// line that closes the last of them moves back, even as `1)`. One like `}, {` changes nothing.
#[derive(Default)]
struct Margin {
    /// The number of open brackets.
    depth: isize,
    /// For each level of indentation, the depth at which it ends.
    levels: Vec<isize>,
}

impl Margin {
    /// Moves past a line, and returns its indentation in spaces.
    fn advance(&mut self, line: &[Token]) -> usize {
        let before = self.depth;
        // What follows an aligned `=` has no effect, even with a heredoc: `a = 1 } : <<E⏎${`.
        let counted = line.iter().take(aligned_equals(line).unwrap_or(line.len()));
        // In `<<E⏎${f(⏎1)}`, the opening brackets are overlooked, but the closing ones count.
        self.depth += balance(counted.take_while(|token| token.kind != TokenKind::OpenHeredoc));
        while self.levels.pop_if(|end| *end >= self.depth).is_some() {}
        let spaces = 2 * self.levels.len();
        if self.depth > before {
            self.levels.push(before);
        }
        match line {
            [only] if only.kind == TokenKind::LineBreak => 0,
            _ => spaces,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Column {
    Margin,
    Equals,
    Comment,
}

/// A place in the draft where spaces are inserted.
struct TabStop {
    column: Column,
    line: usize,
    offset: usize,
    /// The width of the text since the previous stop on the line.
    width: usize,
    padding: usize,
}

/// The text without indentation and alignment, and its stops in order.
#[derive(Default)]
struct Draft {
    text: String,
    stops: Vec<TabStop>,
}

impl Draft {
    /// Appends the tokens of line number `line`, with tab stops for its indentation, its aligned
    /// `=` and its aligned comment.
    ///
    /// A stop replaces the space before its token, so those for `=` and comments start with a
    /// padding of 1. `Some(index) < equals.max(comment)` is false if the line has neither.
    fn add_line(&mut self, line: usize, indentation: usize, tokens: &[Token]) {
        let equals = aligned_equals(tokens);
        let comment = aligned_comment(tokens);
        let mut width = 0;
        for (index, (has_space, token)) in spaced(tokens).enumerate() {
            let stop = match Some(index) {
                Some(0) => Some((Column::Margin, indentation)),
                at if at == equals => Some((Column::Equals, 1)),
                at if at == comment => Some((Column::Comment, 1)),
                _ => None,
            };
            if let Some((column, padding)) = stop {
                self.stops.push(TabStop {
                    column,
                    line,
                    offset: self.text.len(),
                    width,
                    padding,
                });
                width = 0;
            } else if has_space {
                self.text.push(' ');
                width += 1;
            }
            self.text.push_str(&token.text);
            // `é`, `中` and `😀` are each as wide as `a`. Only text before a stop is measured.
            if Some(index) < equals.max(comment) {
                width += token.text.graphemes(true).count();
            }
        }
    }

    /// Lines up a column over consecutive lines that have it, whatever their indentation:
    ///
    /// ```text
    /// a   = 100 # one
    /// bcd = 2   # two
    /// ```
    fn align(&mut self, column: Column) {
        let mut found = Vec::new();
        let mut position = 0;
        for stop in &mut self.stops {
            if stop.column == Column::Margin {
                position = 0;
            }
            position += stop.width + stop.padding;
            if stop.column == column {
                found.push((position, stop));
            }
        }
        for run in found.chunk_by_mut(|(_, above), (_, below)| above.line + 1 == below.line) {
            let furthest = run
                .iter()
                .map(|(position, _)| *position)
                .fold(0, usize::max);
            for (position, stop) in run {
                stop.padding += furthest - *position;
            }
        }
    }

    /// Inserts the padding at each stop. Returns `None` if the result would be too large to parse.
    fn finish(self) -> Option<String> {
        let padding = self.stops.iter().map(|stop| stop.padding);
        let size = padding.fold(self.text.len(), usize::saturating_add);
        if size > SOURCE_BYTES {
            return None;
        }
        let mut result = String::with_capacity(size);
        let mut copied = 0;
        for stop in &self.stops {
            result.extend(self.text.get(copied..stop.offset));
            result.extend(repeat_n(' ', stop.padding));
            copied = stop.offset;
        }
        result.extend(self.text.get(copied..));
        Some(result)
    }
}

/// The first `=` is aligned if the brackets after it balance: `a = [1]`, but not `a = [` or `a = 1
/// }`.
fn aligned_equals(line: &[Token]) -> Option<usize> {
    let index = line
        .iter()
        .position(|token| token.kind == TokenKind::Equals)?;
    (balance(line.iter().skip(index)) == 0).then_some(index)
}

/// A comment is aligned if it is the last of several tokens: `a = 1 # c`. A line break after
/// `/* c */` is a token of its own, so that kind is only aligned at the very end of a file.
fn aligned_comment(line: &[Token]) -> Option<usize> {
    matches!(line, [_, .., last] if last.kind == TokenKind::Comment).then(|| line.len() - 1)
}
