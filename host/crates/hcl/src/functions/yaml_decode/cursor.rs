//! A position in a YAML text, and the scalars that can start there.

use crate::failure::{Failure, Result, fail};

#[derive(Clone, Copy)]
pub(super) struct Cursor<'t> {
    pub(super) rest: &'t str,
    pub(super) line: usize,
    pub(super) column: usize,
}

pub(super) fn is_blank(c: char) -> bool {
    matches!(c, ' ' | '\t')
}

fn is_break(c: char) -> bool {
    matches!(c, '\n' | '\r' | '\u{85}' | '\u{2028}' | '\u{2029}')
}

/// A single line feed becomes a space, and the first of several is dropped.
fn folded(breaks: &str) -> &str {
    match breaks.strip_prefix('\n') {
        Some("") => " ",
        others => others.unwrap_or(breaks),
    }
}

impl<'t> Cursor<'t> {
    pub(super) fn peek(&self) -> Option<char> {
        self.rest.chars().next()
    }

    /// Whether white space or the end follows after this many characters.
    pub(super) fn is_gap_at(&self, offset: usize) -> bool {
        self.rest
            .chars()
            .nth(offset)
            .is_none_or(|c| is_blank(c) || is_break(c))
    }

    /// Whether the cursor is at a `---` or `...` that starts or ends a document.
    pub(super) fn is_at_marker(&self) -> bool {
        self.column == 0
            && (self.rest.starts_with("---") || self.rest.starts_with("..."))
            && self.is_gap_at(3)
    }

    /// Moves on within the line.
    pub(super) fn take(&mut self, bytes: usize) -> &'t str {
        let (taken, rest) = self.rest.split_at_checked(bytes).unwrap_or((self.rest, ""));
        self.rest = rest;
        self.column += taken.chars().count();
        taken
    }

    pub(super) fn take_while(&mut self, wanted: impl Fn(char) -> bool) -> &'t str {
        self.take(self.rest.find(|c| !wanted(c)).unwrap_or(self.rest.len()))
    }

    fn take_char(&mut self) -> Option<char> {
        let c = self.peek()?;
        self.take(c.len_utf8());
        Some(c)
    }

    pub(super) fn eat(&mut self, wanted: char) -> bool {
        self.peek() == Some(wanted) && self.take_char().is_some()
    }

    /// Consumes a line break, if there is one. Returns it as `\n`, except for U+2028 and U+2029.
    pub(super) fn line_break(&mut self) -> Option<char> {
        let found = self.peek().filter(|c| is_break(*c))?;
        self.take(if self.rest.starts_with("\r\n") {
            2
        } else {
            found.len_utf8()
        });
        self.line += 1;
        self.column = 0;
        Some(if found < '\u{2028}' { '\n' } else { found })
    }

    pub(super) fn skip_comment(&mut self) {
        if self.eat('#') {
            self.take_while(|c| !is_break(c));
        }
    }

    pub(super) fn finish_line(&mut self) -> Result<()> {
        self.take_while(is_blank);
        self.skip_comment();
        if self.line_break().is_none() && !self.rest.is_empty() {
            return fail("expected the end of the line");
        }
        Ok(())
    }

    /// Skips white space. Returns the blanks in the present line, and the line breaks. A tab before
    /// column `margin` of a later line is an error.
    fn gap(&mut self, margin: usize) -> Result<(&'t str, String)> {
        let blanks = self.take_while(is_blank);
        let mut breaks = String::new();
        while let Some(found) = self.line_break() {
            breaks.push(found);
            if self
                .take_while(is_blank)
                .find('\t')
                .is_some_and(|column| column < margin)
            {
                return fail("a tab cannot indent");
            }
        }
        Ok((blanks, breaks))
    }

    /// A scalar without quotes, and whether a line break follows it. `margin` is the first column
    /// that is inside the enclosing block.
    pub(super) fn plain(&mut self, margin: usize, in_flow: bool) -> Result<(String, bool)> {
        let mut text = String::new();
        let mut blanks = "";
        let mut breaks = String::new();
        loop {
            let mut word = String::new();
            while !(self.is_gap_at(0)
                || self.rest.starts_with(':') && self.is_gap_at(1)
                || in_flow && self.rest.starts_with([',', '?', '[', ']', '{', '}']))
            {
                word.extend(self.take_char());
            }
            if word.is_empty() {
                break;
            }
            text.extend([
                if breaks.is_empty() {
                    blanks
                } else {
                    folded(&breaks)
                },
                &word,
            ]);
            (blanks, breaks) = self.gap(margin)?;
            if self.is_at_marker() || self.rest.starts_with('#') || !in_flow && self.column < margin
            {
                break;
            }
        }
        Ok((text, !breaks.is_empty()))
    }

    /// Reads a scalar in single or double quotes, starting at the opening quote.
    pub(super) fn quoted(&mut self) -> Result<String> {
        let quote = self.take_char();
        let mut text = String::new();
        loop {
            let (blanks, breaks) = self.gap(0)?;
            text += if breaks.is_empty() {
                blanks
            } else {
                folded(&breaks)
            };
            if self.is_at_marker() || self.rest.is_empty() {
                return fail("a quote is not closed");
            }
            match (self.take_char(), quote) {
                (Some('\''), Some('\'')) if self.eat('\'') => text.push('\''),
                (Some('\\'), Some('"')) if self.line_break().is_some() => text += &self.gap(0)?.1,
                (Some('\\'), Some('"')) => text.push(
                    self.escape()
                        .ok_or_else(|| Failure::new("an escape is not valid"))?,
                ),
                (end, _) if end == quote => return Ok(text),
                (other, _) => text.extend(other),
            }
        }
    }

    /// Reads what follows a backslash in double quotes. Returns `None` if the escape is invalid.
    fn escape(&mut self) -> Option<char> {
        let kind = self.take_char()?;
        let mut code = |digits| {
            (0..digits)
                .try_fold(0, |code, _| {
                    Some(code << 4 | self.take_char()?.to_digit(16)?)
                })
                .and_then(char::from_u32)
        };
        match kind {
            ' ' | '\t' | '"' | '\'' | '\\' => Some(kind),
            'x' => code(2),
            'u' => code(4),
            'U' => code(8),
            _ => "\0\x07\x08\t\n\x0b\x0c\r\x1b\u{85}\u{a0}\u{2028}\u{2029}"
                .chars()
                .nth("0abtnvfreN_LP".find(kind)?),
        }
    }

    /// Reads a scalar that starts with `|` or `>`. `margin` is the first column that is inside the
    /// enclosing block.
    pub(super) fn block(&mut self, margin: usize) -> Result<String> {
        let folds = self.take_char() == Some('>');

        // The header may say what happens to final line breaks, and how far the text is indented.
        let mut chomping = None;
        let mut indent = None;
        loop {
            match self.peek() {
                Some(sign @ ('+' | '-')) if chomping.is_none() => chomping = Some(sign),
                Some(digit @ '1'..='9') if indent.is_none() => {
                    indent = digit
                        .to_digit(10)
                        .map(|more| margin.saturating_sub(1) + more as usize);
                }
                _ => break,
            }
            self.take(1);
        }
        self.finish_line()?;

        // Unless the header gives the indentation, the first line with text decides it.
        let mut text = String::new();
        let mut breaks = String::new();
        let widest = self.empty_lines(indent.unwrap_or(usize::MAX), &mut breaks)?;
        let indent = indent.unwrap_or(widest.max(margin).max(1));
        let mut was_prose = false;
        while self.column == indent && !self.rest.is_empty() {
            let is_prose = folds && !self.rest.starts_with(is_blank);
            text += if was_prose && is_prose {
                folded(&breaks)
            } else {
                &breaks
            };
            text += self.take_while(|c| !is_break(c));
            was_prose = is_prose;
            breaks = self.line_break().into_iter().collect();
            self.empty_lines(indent, &mut breaks)?;
        }

        // `+` keeps all final line breaks and `-` none. The default keeps one.
        match chomping {
            Some('+') => text += &breaks,
            None if !text.is_empty() => text.extend(breaks.chars().next()),
            _ => {}
        }
        Ok(text)
    }

    /// Skips empty lines, adding their line breaks to `breaks`, and then up to `indent` spaces of
    /// the next line. Returns the highest column on the way.
    fn empty_lines(&mut self, indent: usize, breaks: &mut String) -> Result<usize> {
        let mut widest = 0;
        loop {
            while self.column < indent && self.eat(' ') {}
            if self.column < indent && self.eat('\t') {
                return fail("a tab cannot indent");
            }
            widest = widest.max(self.column);
            match self.line_break() {
                Some(found) => breaks.push(found),
                None => return Ok(widest),
            }
        }
    }
}
