//! Parses a file that is being edited.
//!
//! The parser's own recovery is not enough: an unfinished line swallows the next one, an open brace
//! swallows the rest of the file, and it gives up after ten errors. So a file with errors is parsed
//! again, with what is missing inserted and with hopeless lines blanked.

use std::ops::Range;
use std::sync::Arc;

use pravo_cue::Set;
use pravo_cue::syntax::lexer::Lexer;
use pravo_cue::syntax::token::TokenKind;
use pravo_cue::syntax::{Parsed, any_version, ast};
use pravo_diag::SourceMap;

/// The parser gives up when it has more errors than this.
const TOLERATED_ERRORS: usize = 10;
/// How often lines are blanked. Each round removes more than [`TOLERATED_ERRORS`] of them.
const MAXIMUM_ROUNDS: usize = 20;

pub(super) struct Repaired {
    pub(super) file: ast::File,
    pub(super) insertions: Insertions,
    pub(super) has_errors: bool,
}

/// The ranges of the repaired text that were inserted, in order, each with its offset in the
/// original.
#[derive(Default)]
pub(super) struct Insertions(Vec<(Range<usize>, usize)>);

impl Insertions {
    /// Converts an offset in the repaired text.
    pub(super) fn original(&self, offset: usize) -> usize {
        let before = self
            .0
            .partition_point(|(inserted, _)| inserted.start <= offset);
        match before.checked_sub(1).and_then(|last| self.0.get(last)) {
            Some((inserted, original)) => original + offset.saturating_sub(inserted.end),
            None => offset,
        }
    }
}

/// Parses a text, and repairs it first if it has errors. The line at `cursor` is never blanked.
///
/// Missing pieces are inserted once. Lines with errors are then blanked only until the parser no
/// longer gives up, so the result may still have errors.
pub(super) fn parse(text: &Arc<str>, cursor: Option<usize>) -> Repaired {
    let Parsed { file, diagnostics } = parse_text(text.clone());
    if diagnostics.is_empty() {
        return Repaired {
            file,
            insertions: Insertions::default(),
            has_errors: false,
        };
    }
    drop(file);
    let (mut text, insertions) = insert(text, missing(text, cursor));
    let mut parsed = parse_text(text.as_str().into());
    for _ in 0..MAXIMUM_ROUNDS {
        if parsed.diagnostics.len() <= TOLERATED_ERRORS {
            break;
        }
        for label in parsed
            .diagnostics
            .iter()
            .filter_map(|diagnostic| diagnostic.labels.first())
        {
            let line = line_around(&text, label.span.start as usize);
            if !cursor.is_some_and(|cursor| {
                (insertions.original(line.start)..=insertions.original(line.end)).contains(&cursor)
            }) {
                blank(&mut text, line);
            }
        }
        parsed = parse_text(text.as_str().into());
    }
    Repaired {
        file: parsed.file,
        insertions,
        has_errors: true,
    }
}

/// Parses a text as it is. Syntax of the wrong language version is left for the checks to report.
pub(crate) fn parse_text(text: Arc<str>) -> Parsed {
    let mut sources = SourceMap::new();
    let id = sources.add("", text);
    any_version::parse_file(&sources, id)
}

pub(super) struct Token {
    pub(super) kind: TokenKind,
    pub(super) range: Range<usize>,
}

/// The tokens of a text, without inserted commas. Each piece of an interpolation is a token, and
/// all but the first start with `)`.
pub(super) fn tokens(text: &str) -> impl Iterator<Item = Token> {
    let mut lexer = Lexer::new(text);
    // For each open parenthesis, whether it starts an interpolation.
    let mut parentheses = Vec::new();
    std::iter::from_fn(move || {
        let mut token = lexer.token();
        while token.is_line_break() {
            token = lexer.token();
        }
        if token.kind == TokenKind::RightParenthesis && parentheses.pop() == Some(true) {
            token = lexer.resume_interpolation();
        }
        if matches!(
            token.kind,
            TokenKind::LeftParenthesis | TokenKind::Interpolation
        ) {
            parentheses.push(token.kind == TokenKind::Interpolation);
        }
        (token.kind != TokenKind::EndOfFile).then_some(Token {
            kind: token.kind,
            range: token.start as usize..token.end as usize,
        })
    })
}

/// Whether a string token ends with a quotation mark of its own.
pub(super) fn is_terminated(literal: &str) -> bool {
    literal.len() > 1 && literal.trim_end_matches('#').ends_with(['"', '\''])
}

fn line_around(text: &str, offset: usize) -> Range<usize> {
    let (before, after) = text.split_at_checked(offset).unwrap_or((text, ""));
    before.rfind('\n').map_or(0, |at| at + 1)
        ..before.len() + after.find('\n').unwrap_or(after.len())
}

/// Replaces a line with spaces, apart from the brackets that pair with those on other lines.
///
/// The line must keep its length in bytes, so that offsets still map back to the original text.
fn blank(text: &mut String, line: Range<usize>) {
    let Some(old) = text.get(line.clone()) else {
        return;
    };
    let mut kept: Vec<Token> = Vec::new();
    for token in tokens(old).filter(|token| closer(token.kind).is_some() || is_closer(token.kind)) {
        if kept
            .pop_if(|open| closer(open.kind).is_some_and(|(kind, _)| kind == token.kind))
            .is_none()
        {
            kept.push(token);
        }
    }
    let mut new = String::with_capacity(old.len());
    for token in kept {
        new.push_str(&" ".repeat(token.range.start - new.len()));
        new.push_str(old.get(token.range).unwrap_or_default());
    }
    new.push_str(&" ".repeat(old.len() - new.len()));
    text.replace_range(line, &new);
}

fn closer(opener: TokenKind) -> Option<(TokenKind, &'static str)> {
    match opener {
        TokenKind::LeftBrace => Some((TokenKind::RightBrace, "}")),
        TokenKind::LeftBracket => Some((TokenKind::RightBracket, "]")),
        TokenKind::LeftParenthesis => Some((TokenKind::RightParenthesis, ")")),
        _ => None,
    }
}

fn is_closer(kind: TokenKind) -> bool {
    matches!(
        kind,
        TokenKind::RightBrace | TokenKind::RightBracket | TokenKind::RightParenthesis
    )
}

/// Inserts each piece at its offset, and records how to map offsets back to the original text.
fn insert(text: &str, missing: Vec<(usize, &str)>) -> (String, Insertions) {
    let mut repaired = String::with_capacity(text.len());
    let mut insertions = Vec::new();
    let mut copied = 0;
    for (offset, piece) in missing {
        repaired.push_str(text.get(copied..offset).unwrap_or_default());
        copied = copied.max(offset);
        insertions.push((repaired.len()..repaired.len() + piece.len(), copied));
        repaired.push_str(piece);
    }
    repaired.push_str(text.get(copied..).unwrap_or_default());
    (repaired, Insertions(insertions))
}

/// The pieces that would complete unfinished brackets, strings, operands and clauses, each with the
/// offset at which to insert it, in order.
fn missing(text: &str, cursor: Option<usize>) -> Vec<(usize, &'static str)> {
    let tokens: Vec<Token> = tokens(text)
        .filter(|token| token.kind != TokenKind::Comment)
        .collect();
    let count = |is_counted: fn(TokenKind) -> bool| {
        tokens.iter().filter(|token| is_counted(token.kind)).count()
    };
    let unclosed = count(|kind| closer(kind).is_some()).saturating_sub(count(is_closer));

    let mut scan = RepairScan {
        unclosed,
        paired: paired(text, &tokens),
        open: Vec::new(),
        missing: Vec::new(),
        indent: 0,
        last: Token {
            kind: TokenKind::Comma,
            range: 0..0,
        },
        has_clause: false,
    };

    for token in tokens {
        if let Some(indent) = indentation(text, scan.last.range.end..token.range.start) {
            // An editor may not have indented the cursor's line yet.
            scan.start_line(
                token.kind,
                if cursor == Some(token.range.start) {
                    indent.max(scan.indent + 1)
                } else {
                    indent
                },
            );
        }
        let written = text.get(token.range.clone()).unwrap_or_default();
        scan.token(token, written);
    }

    scan.start_line(TokenKind::EndOfFile, 0);
    while !scan.open.is_empty() {
        scan.close();
    }
    scan.missing
}

/// The offsets of the brackets that are closed on a line with the same indentation, however the
/// lines between them are indented.
fn paired(text: &str, tokens: &[Token]) -> Set<usize> {
    let mut paired = Set::default();
    let mut open = Vec::new();
    let mut indent = 0;
    let mut end = 0;
    for token in tokens {
        indent = indentation(text, end..token.range.start).unwrap_or(indent);
        end = token.range.end;
        if let Some((closer, _)) = closer(token.kind) {
            open.push((closer, indent, token.range.start));
        } else if let Some((_, opened, offset)) = open.pop_if(|(closer, ..)| *closer == token.kind)
            && opened == indent
        {
            paired.insert(offset);
        }
    }
    paired
}

/// The indentation of the token after a gap, if it starts a line.
fn indentation(text: &str, gap: Range<usize>) -> Option<usize> {
    Some(text.get(gap)?.rsplit_once('\n')?.1.len())
}

struct OpenBracket {
    kind: TokenKind,
    /// The indentation of its line.
    indent: usize,
    is_paired: bool,
}

impl OpenBracket {
    fn is_closed_by(&self, kind: TokenKind) -> bool {
        closer(self.kind).is_some_and(|(closer, _)| closer == kind)
    }
}

/// Walks through the tokens of a file, and collects the pieces that are missing.
struct RepairScan {
    paired: Set<usize>,
    /// How many more brackets the file opens than it closes. Only that many are closed because of
    /// the indentation.
    unclosed: usize,
    /// The open brackets and single-line interpolations.
    open: Vec<OpenBracket>,
    missing: Vec<(usize, &'static str)>,
    indent: usize,
    last: Token,
    /// Whether a comprehension has started and has no body yet.
    has_clause: bool,
}

impl RepairScan {
    fn append(&mut self, piece: &'static str) {
        self.missing.push((self.last.range.end, piece));
    }

    fn enter(&mut self, token: &Token) {
        self.open.push(OpenBracket {
            kind: token.kind,
            indent: self.indent,
            is_paired: self.paired.contains(&token.range.start),
        });
    }

    /// Inserts the end of the innermost open bracket or interpolation.
    fn close(&mut self) {
        let Some(OpenBracket { kind, .. }) = self.open.pop() else {
            return;
        };
        self.finish_clause();
        self.append(closer(kind).map_or(")\"", |(_, text)| text));
        if kind != TokenKind::Interpolation {
            self.unclosed = self.unclosed.saturating_sub(1);
        }
    }

    /// Inserts `_` if the last token needs an operand after it.
    fn finish_operand(&mut self) {
        if matches!(
            self.last.kind,
            TokenKind::Period | TokenKind::Colon | TokenKind::Bind | TokenKind::In
        ) || self.last.kind.binary().is_some()
        {
            self.append(" _");
            self.last.kind = TokenKind::Identifier;
        }
    }

    /// Inserts an empty body if a comprehension is waiting for one.
    fn finish_clause(&mut self) {
        if std::mem::take(&mut self.has_clause) {
            self.append(" {}");
        }
    }

    /// Finishes whatever the indentation of a new line shows to have ended. `first` is the kind of
    /// the line's first token.
    ///
    /// A bracket has ended if the line is indented less than the bracket's own line, or equally
    /// without closing it. That guess is made only while the file has more opening than closing
    /// brackets, and never for a bracket that [`paired`] has matched.
    fn start_line(&mut self, first: TokenKind, indent: usize) {
        if indent <= self.indent || self.last.kind == TokenKind::Period {
            self.finish_operand();
        }
        while self
            .open
            .last()
            .is_some_and(|open| open.kind == TokenKind::Interpolation)
        {
            self.close();
        }
        if indent <= self.indent
            && !matches!(
                first,
                TokenKind::For | TokenKind::If | TokenKind::Let | TokenKind::LeftBrace
            )
        {
            self.finish_clause();
        }
        let has_ended = |open: &OpenBracket| {
            !open.is_paired
                && (indent < open.indent || indent == open.indent && !open.is_closed_by(first))
        };
        while self.unclosed > 0 && self.open.last().is_some_and(has_ended) {
            self.close();
        }
        self.indent = indent;
    }

    /// Tracks the bracket, string or clause that a token starts or ends. `written` is the token's
    /// text.
    fn token(&mut self, token: Token, written: &str) {
        let in_interpolation = self
            .open
            .last()
            .is_some_and(|open| open.kind == TokenKind::Interpolation);
        let is_resumed = matches!(token.kind, TokenKind::String | TokenKind::Interpolation)
            && written.starts_with(')');
        if is_resumed || is_closer(token.kind) || token.kind == TokenKind::Comma {
            self.finish_operand();
        }
        if is_resumed && in_interpolation {
            self.open.pop();
        }
        match token.kind {
            TokenKind::For | TokenKind::If => self.has_clause = true,
            TokenKind::Colon if matches!(self.last.kind, TokenKind::For | TokenKind::If) => {
                self.has_clause = false
            }
            TokenKind::LeftBrace | TokenKind::LeftBracket | TokenKind::LeftParenthesis => {
                if token.kind == TokenKind::LeftBrace {
                    self.has_clause = false;
                }
                self.enter(&token);
            }
            TokenKind::Interpolation if !written.contains('\n') => self.enter(&token),
            TokenKind::RightBrace | TokenKind::RightBracket | TokenKind::RightParenthesis => {
                self.closed_by(token.kind)
            }
            // In `"\(a"`, the last quotation mark was meant to end the string.
            TokenKind::String if !is_resumed && in_interpolation && !is_terminated(written) => {
                self.finish_operand();
                self.append(")");
                self.open.pop();
            }
            TokenKind::String if !is_terminated(written) => {
                let end = if written.ends_with('\r') {
                    token.range.end - 1
                } else {
                    token.range.end
                };
                self.missing.push((end, "\""));
            }
            _ => {}
        }
        self.last = token;
    }

    /// Handles a closing bracket, after closing any unclosed brackets inside the one that it
    /// matches.
    fn closed_by(&mut self, kind: TokenKind) {
        while self.unclosed > 0
            && self
                .open
                .last()
                .is_some_and(|open| !open.is_closed_by(kind))
        {
            self.close();
        }
        if kind == TokenKind::RightBrace {
            self.finish_clause();
        }
        self.open.pop_if(|open| open.is_closed_by(kind));
    }
}
