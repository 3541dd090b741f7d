//! Decides the whitespace between tokens.
//!
//! Kept true here: the formatter's pending whitespace request is merged with the source's
//! whitespace just before the next token. A source line break is preserved unless the request
//! forbids it; consecutive blank lines collapse to one.

use super::columns::Columns;
use crate::ast::{Comment, CommentGroup, Literal, LiteralKind, Place, Space};
use crate::literal::multi_line_indent;

bitflags::bitflags! {
    /// The whitespace and separators requested before the next token.
    #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
    pub(super) struct Whitespace: u32 {
        /// A space.
        const BLANK = 1;
        /// A tab stop.
        const STOP = 1 << 1;
        /// Suppresses `BLANK` and `STOP`.
        const NO_BLANK = 1 << 2;
        /// The source's whitespace is ignored, so it cannot override this request.
        const NO_OVERRIDE = 1 << 3;
        const COMMA = 1 << 4;
        /// Drops a requested `COMMA` unless a line break follows.
        const TRAILING_COMMA = 1 << 5;
        /// A comma only where no line break follows.
        const DECLARATION_COMMA = 1 << 6;
        const NEWLINE = 1 << 7;
        /// A line break that ends column alignment.
        const FORM_FEED = 1 << 8;
        /// A blank line.
        const SECTION = 1 << 9;
        /// Opens an indentation level, which takes effect at the next line break.
        const INDENT = 1 << 10;
        /// Closes the innermost indentation level.
        const UNINDENT = 1 << 11;
        /// Marks an open indentation level that has taken effect.
        const INDENTED = 1 << 12;
        const BREAKS = Self::NEWLINE.bits() | Self::FORM_FEED.bits() | Self::SECTION.bits();
    }
}

/// The class of the previous token, for spacing decisions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum LastToken {
    Nothing,
    Integer,
    /// An operator or bracket.
    Operator(&'static str),
    Other,
}

/// Writes tokens with the whitespace between them.
pub(super) struct Printer {
    columns: Columns,
    pub(super) requested: Whitespace,
    indents: Vec<Whitespace>,
    pub(super) indent: usize,
    column: usize,
    /// How many line breaks were written.
    pub(super) line: usize,
    pub(super) last: LastToken,
    written: bool,
    space_before: bool,
    /// Whether a brace was opened on this line.
    pub(super) brace_on_line: bool,
    /// Whether a comment was written last.
    pub(super) in_comment: bool,
    /// The nesting depth of single-line interpolations, in which source line breaks are ignored.
    pub(super) single_line_depth: usize,
    /// Whether to skip layout and separate all tokens by single spaces, for comparing token
    /// streams.
    pub(super) tokens_only: bool,
}

/// Whether two tokens would lex differently without a space between them.
fn needs_space_between(last: LastToken, next: &str) -> bool {
    match last {
        LastToken::Integer => next == ".",
        LastToken::Operator(last) => matches!(
            (last, next.as_bytes().first()),
            ("+", Some(b'+'))
                | ("-", Some(b'-'))
                | ("/", Some(b'/' | b'*'))
                | ("<", Some(b'-' | b'='))
                | (">", Some(b'='))
                | ("!", Some(b'=' | b'~'))
                | ("=", Some(b'=' | b'~'))
                | ("&", Some(b'&'))
                | ("|", Some(b'|'))
        ),
        LastToken::Nothing | LastToken::Other => false,
    }
}

impl Printer {
    pub(super) fn new() -> Self {
        Self {
            columns: Columns::new(),
            // Drop whitespace at the start of the file.
            requested: Whitespace::NO_OVERRIDE,
            indents: Vec::new(),
            indent: 0,
            column: 1,
            line: 0,
            last: LastToken::Nothing,
            written: false,
            space_before: false,
            brace_on_line: false,
            in_comment: false,
            single_line_depth: 0,
            tokens_only: false,
        }
    }

    pub(super) fn finish(mut self) -> String {
        self.requested = Whitespace::NEWLINE;
        self.write_text("");
        self.columns.finish()
    }

    /// Adds to the whitespace requested before the next token.
    pub(super) fn request(&mut self, whitespace: Whitespace) {
        self.requested |= whitespace;
    }

    /// Merges the next token's source whitespace with the pending request and writes the result.
    ///
    /// Nothing is written if the source's whitespace is unknown or overridden, and the request then
    /// waits for the token. After a comment, a line break is forced, or the token would become part
    /// of the comment.
    pub(super) fn space(&mut self, space: Space) {
        let space = if self.single_line_depth > 0 && space >= Space::Newline {
            Space::Unset
        } else {
            space
        };
        if space == Space::Unset
            || self.requested.intersects(Whitespace::NO_OVERRIDE)
            || self.tokens_only
        {
            return;
        }
        let mut requested = match space {
            Space::None => self.requested.difference(Whitespace::BREAKS),
            Space::Blank => self.requested.difference(Whitespace::BREAKS) | Whitespace::BLANK,
            Space::Newline => self.requested | Whitespace::NEWLINE,
            Space::Section => self.requested | Whitespace::SECTION,
            Space::Unset | Space::Elided => self.requested,
        };
        if self.in_comment {
            requested |= Whitespace::NEWLINE;
        }
        self.write_whitespace(requested);
        self.requested = Whitespace::empty();
    }

    pub(super) fn place(&mut self, place: Place) {
        self.space(place.space);
    }

    /// Writes an operator or bracket.
    pub(super) fn operator(&mut self, text: &'static str) {
        if needs_space_between(self.last, text) && !self.space_before {
            self.requested |= Whitespace::BLANK;
        }
        self.last = LastToken::Operator(text);
        self.write_text(text);
    }

    /// Writes a keyword with a space on each side.
    pub(super) fn keyword(&mut self, text: &str) {
        if self.last != LastToken::Nothing && !self.space_before {
            self.requested |= Whitespace::BLANK;
        }
        self.last = LastToken::Other;
        self.write_text(text);
        self.requested = Whitespace::BLANK;
    }

    /// Writes `text` unchanged, without requesting spaces around it.
    pub(super) fn word(&mut self, text: &str) {
        self.last = LastToken::Other;
        self.write_text(text);
    }

    /// Writes a literal, normalising numbers and the indentation of multi-line strings.
    ///
    /// A multi-line string is indented one level deeper than its line. From six levels on, it keeps
    /// the indentation that it has.
    pub(super) fn literal(&mut self, literal: &Literal) {
        let text = match literal.kind {
            LiteralKind::String if self.indent < 6 => indented(&literal.text, self.indent + 1),
            LiteralKind::Integer | LiteralKind::Float => number(&literal.text),
            _ => literal.text.clone(),
        };
        self.last = if literal.kind == LiteralKind::Integer {
            LastToken::Integer
        } else {
            LastToken::Other
        };
        self.write_text(&text);
    }

    /// Writes the requested whitespace, and then `text`.
    fn write_text(&mut self, text: &str) {
        self.write_whitespace(self.requested);
        self.requested = Whitespace::empty();
        self.in_comment = false;
        if text.is_empty() {
            return;
        }
        self.space_before = false;
        self.written = true;
        self.columns.text(text);
        self.column = match text.rfind('\n') {
            Some(at) => text.len() - at,
            None => self.column + text.len(),
        };
    }

    /// Writes a group of comments, one to a line. A comment that follows code on its line is
    /// aligned.
    pub(super) fn comments(&mut self, group: &CommentGroup) {
        self.comment_space(group);
        if group.doc && self.written {
            self.request(Whitespace::NEWLINE);
        }
        let mut space = group.space;
        for comment in &group.comments {
            if self.column > 1 {
                self.request(Whitespace::STOP);
            }
            self.space(space);
            // Each further comment of the group starts a new line.
            space = if space == Space::Unset {
                space
            } else {
                Space::Newline
            };
            self.comment(comment);
            if group.doc {
                self.request(Whitespace::NO_OVERRIDE);
            }
        }
    }

    /// If `group` belongs on the current line, cancels the requested line breaks before it.
    fn comment_space(&mut self, group: &CommentGroup) {
        let space = if group.line {
            Space::Blank
        } else {
            group.space
        };
        match space {
            Space::Unset | Space::Newline | Space::Section => return,
            Space::Blank | Space::Elided => self.requested |= Whitespace::BLANK,
            Space::None => {}
        }
        self.requested = self
            .requested
            .difference(Whitespace::BREAKS)
            .difference(Whitespace::DECLARATION_COMMA);
    }

    fn comment(&mut self, comment: &Comment) {
        self.last = LastToken::Other;
        self.write_text(&comment.text);
        self.in_comment = true;
        self.request(Whitespace::NEWLINE);
    }

    /// Writes the comma and the whitespace that `whitespace` asks for, and updates the indentation.
    fn write_whitespace(&mut self, whitespace: Whitespace) {
        if self.tokens_only {
            if whitespace.intersects(Whitespace::COMMA | Whitespace::DECLARATION_COMMA)
                && !whitespace.intersects(Whitespace::TRAILING_COMMA)
            {
                self.write_byte(',');
            }
            return self.write_byte(' ');
        }

        if whitespace.intersects(Whitespace::COMMA)
            && (whitespace.intersects(Whitespace::BREAKS)
                || !whitespace.intersects(Whitespace::TRAILING_COMMA))
        {
            self.write_byte(',');
        }

        if whitespace.intersects(Whitespace::INDENT) {
            self.indents.push(whitespace);
        }
        if whitespace.intersects(Whitespace::UNINDENT) {
            self.unindent();
        }

        // Only the strongest of the requested separators is written.
        if whitespace.intersects(Whitespace::BREAKS) {
            let sections = whitespace.intersects(Whitespace::SECTION);
            self.apply_indent(whitespace);
            let form_feed = sections || whitespace.intersects(Whitespace::FORM_FEED);
            self.break_line(form_feed, if sections { 2 } else { 1 });
        } else if whitespace.intersects(Whitespace::DECLARATION_COMMA) {
            self.write_byte(',');
            self.write_byte(' ');
        } else if whitespace.intersects(Whitespace::NO_BLANK) {
            return;
        } else if whitespace.intersects(Whitespace::STOP) {
            self.columns.stop();
            self.column += 1;
        } else if whitespace.intersects(Whitespace::BLANK) {
            self.write_byte(' ');
        } else {
            return;
        }
        self.space_before = true;
    }

    fn write_byte(&mut self, byte: char) {
        self.columns.text(byte.encode_utf8(&mut [0; 4]));
        self.column += 1;
        self.written = true;
    }

    /// Writes `count` line breaks and the next line's indentation. `form_feed` ends column
    /// alignment.
    fn break_line(&mut self, form_feed: bool, count: usize) {
        for _ in 0..count {
            if form_feed {
                self.columns.section_break();
            } else {
                self.columns.line_break();
            }
        }
        self.written = true;
        self.line += count;
        self.brace_on_line = false;
        for _ in 0..self.indent {
            self.columns.tab();
        }
        self.column = 1 + self.indent;
    }

    /// Ends a level of indentation.
    pub(super) fn unindent(&mut self) {
        if self
            .indents
            .pop()
            .is_some_and(|whitespace| whitespace.intersects(Whitespace::INDENTED))
        {
            self.indent = self.indent.saturating_sub(1);
        }
    }

    /// Applies the innermost indentation level at its first line break.
    fn apply_indent(&mut self, whitespace: Whitespace) {
        if whitespace.intersects(Whitespace::UNINDENT) {
            return;
        }
        if let Some(last) = self.indents.last_mut()
            && !last.intersects(Whitespace::INDENTED)
            && last.intersects(Whitespace::INDENT)
        {
            *last |= Whitespace::INDENTED;
            self.indent += 1;
        }
    }
}

/// Re-indents a multi-line string to `tabs` tabs.
fn indented(text: &str, tabs: usize) -> String {
    let wanted = "\t".repeat(tabs);
    match multi_line_indent(text, text) {
        Some(indent) if indent != wanted => {
            text.replace(&format!("\n{indent}"), &format!("\n{wanted}"))
        }
        _ => text.to_owned(),
    }
}

/// Normalises a number literal: digits on both sides of the point, lower-case `e`.
fn number(text: &str) -> String {
    if text.starts_with("0x") || text.starts_with("0X") {
        return text.to_owned();
    }
    let mut out = text.replace('E', "e");
    if out.starts_with('.') {
        out.insert(0, '0');
    }
    if let Some(at) = out.find('.')
        && !out.as_bytes().get(at + 1).is_some_and(u8::is_ascii_digit)
    {
        out.insert(at + 1, '0');
    }
    out
}
