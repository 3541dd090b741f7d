//! Reports syntax errors and recovers from them.

use pravo_diag::{Diagnostic, codes};

use super::Parser;
use crate::token::{Token, TokenKind};

/// The parser stops once it has more errors than this.
pub(super) const MAXIMUM_ERRORS: usize = 10;

/// An error and its byte range, before it becomes a [`Diagnostic`].
pub(super) struct SyntaxError {
    pub(super) start: u32,
    pub(super) end: u32,
    pub(super) message: String,
    pub(super) help: String,
}

impl<'a> Parser<'a> {
    pub(super) fn error(&mut self, start: u32, end: u32, message: impl Into<String>) {
        self.error_with_help(start, end, message, "");
    }

    /// Reports an error, unless it is likely a consequence of one on the same line.
    pub(super) fn error_with_help(
        &mut self,
        start: u32,
        end: u32,
        message: impl Into<String>,
        help: &str,
    ) {
        if self.gave_up {
            return;
        }
        let line = self.line(start);
        if self.last_error_line == Some(line) && !self.errors.is_empty() {
            return;
        }
        self.last_error_line = Some(line);
        self.errors.push(SyntaxError {
            start,
            end,
            message: message.into(),
            help: help.to_owned(),
        });
        if self.errors.len() > MAXIMUM_ERRORS {
            self.give_up();
        }
    }

    /// Stops parsing, by treating the rest of the input as the end of the file.
    pub(super) fn give_up(&mut self) {
        self.gave_up = true;
        self.peeked = None;
        self.token = Token {
            kind: TokenKind::EndOfFile,
            text: "".into(),
            ..self.token.clone()
        };
    }

    pub(super) fn error_expected(&mut self, what: &str) {
        self.error_expected_with(what, self.advice().unwrap_or_default());
    }

    fn error_expected_with(&mut self, what: &str, help: &str) {
        let found = match self.token.kind {
            _ if self.token.is_line_break() => "a line break".to_owned(),
            kind if kind.has_text() => format!("{} {}", kind.name(), shorten(&self.token.text)),
            kind => kind.name().to_owned(),
        };
        let start = self.token.start;
        let end = self.token.end;
        self.error_with_help(start, end, format!("expected {what}, found {found}"), help);
    }

    /// Skips to the next comma after an error. Stops at the same comma only a limited number of
    /// times, so that the parser makes progress.
    ///
    /// `synchronised` holds the offset of the last comma that it stopped at, and how often it has
    /// stopped there again. The comma is not consumed.
    pub(super) fn synchronise(&mut self) {
        loop {
            match self.token.kind {
                TokenKind::EndOfFile => return,
                TokenKind::Comma => {
                    let (at, count) = self.synchronised;
                    if at == self.token.start && count < 10 {
                        self.synchronised = (at, count + 1);
                        return;
                    }
                    if at < self.token.start {
                        self.synchronised = (self.token.start, 0);
                        return;
                    }
                }
                _ => {}
            }
            self.next();
        }
    }

    /// Takes all errors so far, in source order.
    pub(super) fn diagnostics(&mut self) -> Vec<Diagnostic> {
        self.take_lexical_errors();
        let mut errors = std::mem::take(&mut self.errors);
        errors.sort_by_key(|error| error.start);
        errors
            .into_iter()
            .map(|error| {
                Diagnostic::error(codes::CUE_SYNTAX, error.message)
                    .at(self.span(error.start, error.end), "")
                    .with_help(error.help)
            })
            .collect()
    }
}

/// Truncates `text` to 40 characters for a message.
fn shorten(text: &str) -> String {
    match text.char_indices().nth(40) {
        Some((end, _)) => format!("{}…", text.get(..end).unwrap_or("")),
        None => text.to_owned(),
    }
}
