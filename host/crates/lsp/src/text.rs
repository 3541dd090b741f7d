//! Converts between the protocol's positions and byte offsets.

use std::ops::Range;
use std::sync::Arc;

use gen_lsp_types::{self as lsp, Position};

const BOM: char = '\u{feff}';

/// What a position's column counts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Encoding {
    Utf8,
    #[default]
    Utf16,
}

impl Encoding {
    fn width(self, character: char) -> usize {
        match self {
            Self::Utf8 => character.len_utf8(),
            Self::Utf16 => character.len_utf16(),
        }
    }
}

/// The text of a file. As in the loader, offsets do not count a byte order mark.
#[derive(Clone, Debug)]
pub(crate) struct Text {
    content: Arc<str>,
    line_starts: Arc<[usize]>,
    /// The offset of each character that has more bytes than columns, and the sum of these
    /// differences so far.
    surpluses: Arc<[(usize, usize)]>,
    encoding: Encoding,
    /// The columns that a byte order mark takes in the editor's first line.
    bom_width: usize,
}

impl Text {
    pub(crate) fn new(text: &str, encoding: Encoding) -> Self {
        let (content, bom_width) = text
            .strip_prefix(BOM)
            .map_or((text, 0), |rest| (rest, encoding.width(BOM)));
        let bytes = content.as_bytes();
        let ends_line = |(index, byte): &(usize, &u8)| {
            **byte == b'\n' || **byte == b'\r' && bytes.get(index + 1) != Some(&b'\n')
        };
        let line_starts = std::iter::once(0)
            .chain(
                bytes
                    .iter()
                    .enumerate()
                    .filter(ends_line)
                    .map(|(index, _)| index + 1),
            )
            .collect();
        let surpluses = content
            .char_indices()
            .map(|(offset, character)| (offset, character.len_utf8() - encoding.width(character)))
            .filter(|(_, surplus)| *surplus > 0)
            .scan(0, |sum, (offset, surplus)| {
                *sum += surplus;
                Some((offset, *sum))
            })
            .collect();
        Self {
            surpluses,
            content: content.into(),
            line_starts,
            encoding,
            bom_width,
        }
    }

    pub(crate) fn content(&self) -> &Arc<str> {
        &self.content
    }

    /// The byte offset of a position. A position beyond its line, or beyond the text, stands for
    /// the end of the line or the text.
    pub(crate) fn offset(&self, position: Position) -> usize {
        let Some(&start) = self.line_starts.get(position.line as usize) else {
            return self.content.len();
        };
        let mut left =
            (position.character as usize).saturating_sub(self.indent(position.line as usize));
        let line = self
            .content
            .get(start..)
            .unwrap_or_default()
            .chars()
            .take_while(|character| !matches!(character, '\n' | '\r'));
        let before = line.take_while(|character| {
            left.checked_sub(self.encoding.width(*character))
                .map(|rest| left = rest)
                .is_some()
        });
        start + before.map(char::len_utf8).sum::<usize>()
    }

    /// The line and column of a byte offset, which is first rounded down to a character boundary.
    pub(crate) fn position(&self, offset: usize) -> Position {
        let offset = self.content.floor_char_boundary(offset);
        let line = self
            .line_starts
            .partition_point(|start| *start <= offset)
            .saturating_sub(1);
        let start = self.line_starts.get(line).copied().unwrap_or_default();
        let column = self.indent(line) + self.width_before(offset) - self.width_before(start);
        Position {
            line: line as u32,
            character: column as u32,
        }
    }

    /// The columns of all the text before an offset.
    fn width_before(&self, offset: usize) -> usize {
        let count = self.surpluses.partition_point(|(at, _)| *at < offset);
        let last = count
            .checked_sub(1)
            .and_then(|last| self.surpluses.get(last));
        offset - last.map_or(0, |(_, sum)| *sum)
    }

    pub(crate) fn range(&self, range: Range<usize>) -> lsp::Range {
        lsp::Range {
            start: self.position(range.start),
            end: self.position(range.end.max(range.start)),
        }
    }

    /// The character that a position is in the middle of, if it is.
    fn split_by(&self, position: Position) -> Option<char> {
        let offset = self.offset(position);
        let character = self.content.get(offset..)?.chars().next()?;
        (self.encoding.width(character) > 1 && self.position(offset).character < position.character)
            .then_some(character)
    }

    /// Whether [`Text::edited`] gives the columns that the editor has after an edit.
    pub(crate) fn can_follow(&self, range: lsp::Range) -> bool {
        let splits_bytes =
            |position| self.encoding == Encoding::Utf8 && self.split_by(position).is_some();
        self.offset(range.start) <= self.offset(range.end)
            && !splits_bytes(range.start)
            && !splits_bytes(range.end)
    }

    /// Returns the text after an edit. What remains of a character that it splits becomes U+FFFD.
    ///
    /// A byte order mark is not part of `content`, so it is put back unless the edit replaces the
    /// start of the editor's first line, where the mark is.
    pub(crate) fn edited(&self, range: lsp::Range, new: &str) -> Self {
        let start = self.offset(range.start);
        let mut text = self.content.to_string();
        let first = self.split_by(range.start);
        let last = self.split_by(range.end);
        let end = self.offset(range.end) + last.map_or(0, char::len_utf8);
        let remainder = |split: Option<char>| split.map_or("", |_| "\u{fffd}");
        text.replace_range(
            start..end.max(start),
            &[remainder(first), new, remainder(last)].concat(),
        );
        let origin = Position::default();
        if self.bom_width > 0 && (range.start != origin || range.end == origin) {
            text.insert(0, BOM);
        }
        Self::new(&text, self.encoding)
    }

    /// The line break that new lines should have.
    pub(crate) fn line_break(&self) -> &'static str {
        if self
            .content
            .split_inclusive('\n')
            .next()
            .is_some_and(|line| line.ends_with("\r\n"))
        {
            "\r\n"
        } else {
            "\n"
        }
    }

    fn indent(&self, line: usize) -> usize {
        if line == 0 { self.bom_width } else { 0 }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(line: u32, character: u32) -> Position {
        Position { line, character }
    }

    #[test]
    fn columns_follow_the_encoding() {
        for (encoding, first, second) in [(Encoding::Utf16, 2, 3), (Encoding::Utf8, 4, 6)] {
            let text = Text::new("\u{feff}ab\r\né😀x\ry", encoding);
            for (offset, position) in [(1, at(0, first)), (10, at(1, second)), (12, at(2, 0))] {
                assert_eq!(
                    (text.position(offset), text.offset(position)),
                    (position, offset)
                );
            }
        }
    }

    /// Reading the line again for each position would take 60 billion steps.
    #[test]
    fn every_position_in_a_long_line_is_found() {
        const COUNT: u32 = 200_000;
        let content = format!("é\n{}", "aé😀".repeat(COUNT as usize));
        let text = Text::new(content.as_str(), Encoding::Utf16);
        for index in 0..=COUNT {
            assert_eq!(text.position(3 + 7 * index as usize), at(1, 4 * index));
        }
    }

    #[test]
    fn positions_that_do_not_exist_are_clamped() {
        let text = Text::new("a\r\n😀", Encoding::Utf16);
        assert_eq!(
            [at(0, 9), at(1, 1), at(7, 0)].map(|position| text.offset(position)),
            [1, 3, 7]
        );
        assert_eq!(
            [5, 99].map(|offset| text.position(offset)),
            [at(1, 0), at(1, 2)]
        );
    }

    #[test]
    fn an_edit_keeps_the_byte_order_mark_unless_it_covers_it() {
        let text = Text::new("\u{feff}ab", Encoding::Utf16);
        let edit = |start, end| {
            text.edited(
                lsp::Range {
                    start: at(0, start),
                    end: at(0, end),
                },
                "x",
            )
        };
        assert_eq!(
            (&**edit(1, 2).content(), edit(1, 2).position(0)),
            ("xb", at(0, 1))
        );
        assert_eq!(
            (&**edit(0, 2).content(), edit(0, 2).position(0)),
            ("xb", at(0, 0))
        );
    }
}
