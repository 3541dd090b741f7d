//! Indents lines, and aligns the `=` and the comments of consecutive lines.

use unicode_segmentation::UnicodeSegmentation as _;

use super::spacing::has_space;
use super::tokens::{Kind, Token};
use crate::limits::SOURCE_BYTES;

const INDENT: usize = 2;

struct Line<'a> {
    tokens: &'a [Token<'a>],
    /// The number of spaces before each token.
    spaces: Vec<usize>,
    /// The index of the first `=`, if the brackets after it are balanced on this line.
    equals: Option<usize>,
    /// The index of a comment that follows code and ends the line.
    comment: Option<usize>,
}

/// The text of the tokens, unless it would exceed the size of a source file. Alignment can make it
/// much larger than the original.
pub(super) fn write(tokens: &[Token]) -> Option<String> {
    // Terraform keeps white space at the very end of a file, with a space for each tab.
    let (tokens, trailing) = match tokens.split_last() {
        Some((last, others)) if last.kind == Kind::TrailingSpace => (others, last.text.len()),
        _ => (tokens, 0),
    };
    let mut indentation = Indentation::default();
    let mut lines: Vec<Line> = tokens
        .split_inclusive(Token::ends_line)
        .map(|tokens| Line::new(tokens, &mut indentation))
        .collect();
    align(&mut lines, |line| line.equals);
    align(&mut lines, |line| line.comment);

    let pieces = lines
        .iter()
        .flat_map(|line| line.spaces.iter().zip(line.tokens))
        .map(|(spaces, token)| (*spaces, &*token.text))
        .chain([(trailing, "")]);
    let mut text = String::new();
    for (spaces, piece) in pieces {
        if text.len() + spaces + piece.len() > SOURCE_BYTES {
            return None;
        }
        text.extend(std::iter::repeat_n(' ', spaces));
        text.push_str(piece);
    }
    Some(text)
}

impl<'a> Line<'a> {
    fn new(tokens: &'a [Token<'a>], indentation: &mut Indentation) -> Self {
        let equals = tokens
            .iter()
            .enumerate()
            .skip(1)
            .find(|(_, token)| token.kind == Kind::Equals)
            .map(|(index, _)| index)
            .filter(|index| nesting(tokens.iter().skip(*index)) == 0);
        let comment = match tokens {
            [_, .., last] if last.kind == Kind::Comment => Some(tokens.len() - 1),
            _ => None,
        };
        // An aligned value is balanced. Terraform does not count the brackets from a heredoc on.
        let counted = tokens
            .iter()
            .take(equals.unwrap_or(tokens.len()))
            .take_while(|token| token.kind != Kind::OpenHeredoc);
        let level = indentation.level_of_next_line(nesting(counted));
        let is_blank = matches!(tokens, [only] if only.kind == Kind::LineBreak);

        let mut spaces = vec![if is_blank { 0 } else { level * INDENT }];
        let mut before = None;
        for (left, right) in tokens.iter().zip(tokens.iter().skip(1)) {
            spaces.push(has_space(before, left, right).into());
            before = Some(left);
        }
        Self {
            tokens,
            spaces,
            equals,
            comment,
        }
    }

    /// The width of the first tokens. Like Terraform, this counts a wide character as one column.
    fn width(&self, count: usize) -> usize {
        let tokens = self.spaces.iter().zip(self.tokens).take(count);
        tokens
            .map(|(spaces, token)| spaces + token.text.graphemes(true).count())
            .sum()
    }
}

fn nesting<'a>(tokens: impl Iterator<Item = &'a Token<'a>>) -> isize {
    tokens.map(|token| token.kind.nesting()).sum()
}

/// A line adds one level, however many brackets it opens. The level ends when all are closed.
#[derive(Default)]
struct Indentation {
    /// The number of open brackets of each level.
    levels: Vec<usize>,
}

impl Indentation {
    fn level_of_next_line(&mut self, nesting: isize) -> usize {
        let mut brackets = nesting.unsigned_abs();
        if nesting > 0 {
            self.levels.push(brackets);
            return self.levels.len() - 1;
        }
        while let Some(open) = self.levels.pop_if(|open| *open <= brackets) {
            brackets -= open;
        }
        if let Some(open) = self.levels.last_mut() {
            *open -= brackets;
        }
        self.levels.len()
    }
}

/// Moves the tokens that `index` selects into one column, in each run of lines that have one.
fn align(lines: &mut [Line], index: fn(&Line) -> Option<usize>) {
    for run in lines.split_mut(|line| index(line).is_none()) {
        let widths: Vec<usize> = run
            .iter()
            .map(|line| line.width(index(line).unwrap_or_default()))
            .collect();
        let widest = widths.iter().copied().max().unwrap_or_default();
        for (line, width) in run.iter_mut().zip(widths) {
            if let Some(spaces) = index(line).and_then(|index| line.spaces.get_mut(index)) {
                *spaces = widest - width + 1;
            }
        }
    }
}
