//! Scans string literals and validates their escapes and indentation.

use super::Lexer;
use crate::ast::Space;
use crate::token::{Token, TokenKind};

/// The delimiter and state of the string being scanned.
#[derive(Clone, Debug)]
pub(super) struct OpenString {
    mark: u8,
    marks: usize,
    hashes: usize,
    start: usize,
    /// The whitespace that all lines of a multi-line string share so far.
    indent: Option<String>,
}

impl<'a> Lexer<'a> {
    /// Consumes up to `limit` repetitions of `byte`, and returns their number.
    fn eat_repeated(&mut self, byte: u8, limit: usize) -> usize {
        let start = self.at;
        while self.at - start < limit && self.eat(byte) {}
        self.at - start
    }

    /// Scans a string from its opening quote, with `hashes` `#` signs already consumed. Also
    /// returns whether a newline after it inserts a comma.
    pub(super) fn string(&mut self, hashes: usize) -> (TokenKind, bool) {
        let kind = self.string_kind(hashes);
        (kind, kind == TokenKind::String)
    }

    /// Scans the opening quotation marks and the rest of the string. Two marks followed by all the
    /// hashes are an empty string, and in a raw string three are one quotation mark, as in `#"""#`.
    /// Any other three open a multi-line string.
    fn string_kind(&mut self, hashes: usize) -> TokenKind {
        let start = self.at - hashes;
        let mark = self.byte().unwrap_or(b'"');
        let mut quote = OpenString {
            mark,
            marks: 1,
            hashes,
            start,
            indent: None,
        };
        match self.eat_repeated(mark, 3) {
            // `""`, or a raw string that starts with a quotation mark.
            2 if self.eat_repeated(b'#', hashes) == hashes => TokenKind::String,
            3 if hashes > 0 && self.eat_repeated(b'#', hashes) == hashes => TokenKind::String,
            3 => {
                quote.marks = 3;
                if self.byte() == Some(b'\r') {
                    self.at += 1;
                }
                if !self.eat(b'\n') {
                    self.error(
                        start,
                        self.at,
                        "a multi-line string must begin on the line after its opening quotation \
                         marks",
                    );
                    return TokenKind::String;
                }
                self.string_body(quote, true)
            }
            _ => self.string_body(quote, false),
        }
    }

    /// Resumes scanning a string after the closing parenthesis of an interpolation.
    pub fn resume_interpolation(&mut self) -> Token<'a> {
        let start = self.at.saturating_sub(1);
        let kind = match self.quotes.pop() {
            Some(quote) => self.string_body(quote, false),
            None => TokenKind::String,
        };
        self.insert_comma = kind == TokenKind::String;
        let text = self.slice(start, self.at, kind);
        Token {
            kind,
            start: start as u32,
            end: self.at as u32,
            space: Space::None,
            after_comma: false,
            text,
        }
    }

    /// Scans a string's contents, and consumes its closing delimiter or the `\(` of an
    /// interpolation. In the latter case, `quote` is saved for [`Self::resume_interpolation`].
    /// `at_line_start` is true only after the line break that opens a multi-line string.
    ///
    /// Each round consumes one character, after skipping plain text. `closes` only looks ahead, and
    /// `escape` consumes the rest of an escape, but not the `(` of an interpolation. Spaces, tabs
    /// and carriage returns keep `line_start`. Any other character records the line's indentation
    /// and clears `line_start`, and must still reach the check for a backslash.
    fn string_body(&mut self, mut quote: OpenString, at_line_start: bool) -> TokenKind {
        let multi_line = quote.marks == 3;

        // `line_start` is set while only indentation has been seen on the line. Only there can a
        // multi-line string close.
        let mut line_start = at_line_start.then_some(self.at);
        loop {
            if line_start.is_none() {
                self.skip_bytes(|byte| byte != quote.mark && !matches!(byte, b'\\' | b'\n'));
            }
            let byte = match self.byte() {
                Some(byte) if multi_line || byte != b'\n' => byte,
                _ => {
                    self.error(quote.start, self.at, "this string is not terminated");
                    return TokenKind::String;
                }
            };

            if (!multi_line || line_start.is_some()) && self.closes(&quote) {
                self.check_indent(&quote, line_start);
                self.at += quote.marks + quote.hashes;
                return TokenKind::String;
            }

            let at = self.at;
            self.advance();
            match (byte, line_start) {
                (b'\r', _) if multi_line => continue,
                (b'\n', _) => {
                    if let Some(start) = line_start.filter(|start| *start < at) {
                        self.note_indent(&mut quote, start, at);
                    }
                    line_start = Some(self.at);
                    continue;
                }
                (b' ' | b'\t', Some(_)) => {}
                (_, Some(start)) => {
                    if multi_line {
                        self.note_indent(&mut quote, start, at);
                    }
                    line_start = None;
                }
                _ => {}
            }

            if byte == b'\\' && self.escape(&quote) {
                self.at += 1;
                self.quotes.push(quote);
                return TokenKind::Interpolation;
            }
        }
    }

    /// Whether the closing delimiter of `quote` comes next.
    fn closes(&self, quote: &OpenString) -> bool {
        let rest = self.text.as_bytes().get(self.at..).unwrap_or(&[]);
        let (Some(marks), Some(hashes)) = (
            rest.get(..quote.marks),
            rest.get(quote.marks..quote.marks + quote.hashes),
        ) else {
            return false;
        };
        marks.iter().all(|byte| *byte == quote.mark) && hashes.iter().all(|byte| *byte == b'#')
    }

    /// Shortens the string's shared indentation to what it has in common with the text at
    /// `start..end`.
    fn note_indent(&self, quote: &mut OpenString, start: usize, end: usize) {
        let white = self
            .text
            .get(start..end)
            .unwrap_or("")
            .trim_end_matches('\r');
        quote.indent = Some(match &quote.indent {
            None => white.to_owned(),
            Some(indent) => {
                let shared = indent
                    .bytes()
                    .zip(white.bytes())
                    .take_while(|(a, b)| a == b)
                    .count();
                white.get(..shared).unwrap_or("").to_owned()
            }
        });
    }

    /// Reports an error unless all lines start with the indentation of the closing quotes, which
    /// come next.
    fn check_indent(&mut self, quote: &OpenString, line_start: Option<usize>) {
        let (Some(indent), Some(start)) = (&quote.indent, line_start) else {
            return;
        };
        if !indent.starts_with(self.text.get(start..self.at).unwrap_or("")) {
            let end = self.at + quote.marks;
            let message = "a line of this multi-line string does not start with the white space \
                           that precedes the closing quotation marks";
            self.error(quote.start, end, message);
        }
    }

    /// Scans the escape after a `\`. Returns true for an interpolation, leaving its `(` unconsumed.
    fn escape(&mut self, quote: &OpenString) -> bool {
        let start = self.at - 1;
        if self.eat_repeated(b'#', quote.hashes) < quote.hashes {
            return false;
        }

        // A numeric escape has a number of digits in some base, after `skip` letters.
        let bytes = quote.mark == b'\'';
        let (digits, base, skip) = match self.byte() {
            Some(b'(') => return true,
            Some(b'a' | b'b' | b'f' | b'n' | b'r' | b't' | b'v' | b'\\' | b'/') => {
                self.at += 1;
                return false;
            }
            Some(byte) if byte == quote.mark => {
                self.at += 1;
                return false;
            }
            Some(b'0'..=b'7') if bytes => (3, 8, 0),
            Some(b'x') if bytes => (2, 16, 1),
            Some(b'u') => (4, 16, 1),
            Some(b'U') => (8, 16, 1),
            Some(b'0'..=b'7' | b'x') => {
                self.error(
                    start,
                    self.at + 1,
                    "octal and hexadecimal escapes are allowed in bytes ('…') only; use \\u",
                );
                return false;
            }
            _ => {
                self.error(
                    start,
                    self.at,
                    "unknown escape sequence; write \\\\ for a backslash",
                );
                return false;
            }
        };

        self.at += skip;
        let mut value: u32 = 0;
        for _ in 0..digits {
            let Some(digit) = self.byte().and_then(|byte| char::from(byte).to_digit(base)) else {
                self.error(
                    start,
                    self.at,
                    format!("this escape sequence needs {digits} digits"),
                );
                return false;
            };
            value = value.wrapping_mul(base).wrapping_add(digit);
            self.at += 1;
        }
        if value > if base == 8 { 255 } else { 0x0010_ffff } {
            self.error(
                start,
                self.at,
                "this escape sequence is not a Unicode code point",
            );
        }
        false
    }
}
