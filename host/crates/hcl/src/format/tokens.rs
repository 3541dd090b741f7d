//! Splits a file into tokens, including the comments and line breaks that the parser skips.
//!
//! The parser has accepted the text, so nothing is checked here.

use std::borrow::Cow;

use crate::syntax::{leading_identifier, number_length};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TokenKind {
    Name,
    Number,
    /// One that starts with `#` or `//` includes its line break.
    Comment,
    LineBreak,
    OpenBrace,
    CloseBrace,
    OpenBracket,
    CloseBracket,
    OpenParenthesis,
    CloseParenthesis,
    OpenQuote,
    CloseQuote,
    /// `<<NAME` with its line break.
    OpenHeredoc,
    /// The last line of a heredoc, without its line break.
    CloseHeredoc,
    /// `${` or `%{`, with its `~`.
    OpenSequence,
    CloseSequence,
    /// The literal part of a template.
    Text,
    Equals,
    Arrow,
    Comma,
    Dot,
    Ellipsis,
    DoubleColon,
    Minus,
    Not,
    /// Any other operator, including `?` and `:`.
    Operator,
    /// The spaces and tabs at the very end of the file.
    TrailingSpace,
}

impl TokenKind {
    /// How many brackets of any kind this opens, or closes if it is negative.
    pub(super) fn nesting(self) -> isize {
        match self {
            Self::OpenBrace | Self::OpenBracket | Self::OpenParenthesis | Self::OpenSequence => 1,
            Self::CloseBrace
            | Self::CloseBracket
            | Self::CloseParenthesis
            | Self::CloseSequence => -1,
            _ => 0,
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Token<'t> {
    pub(super) kind: TokenKind,
    pub(super) text: Cow<'t, str>,
}

impl<'t> Token<'t> {
    pub(super) fn new(kind: TokenKind, text: impl Into<Cow<'t, str>>) -> Self {
        Self {
            kind,
            text: text.into(),
        }
    }

    /// The line breaks in a heredoc or in `/* */` do not count, so these are part of one long line.
    pub(super) fn ends_line(&self) -> bool {
        matches!(self.kind, TokenKind::LineBreak | TokenKind::Comment) && self.text.ends_with('\n')
    }
}

/// The tokens of a file, and the offset at which each starts.
#[derive(Default)]
pub(super) struct Tokens<'t> {
    pub(super) all: Vec<Token<'t>>,
    starts: Vec<usize>,
}

impl Tokens<'_> {
    /// The index of the first token that starts at or after an offset.
    pub(super) fn index_at(&self, offset: u32) -> usize {
        self.starts
            .partition_point(|start| *start < offset as usize)
    }
}

/// What has been opened and not closed yet.
#[derive(Clone, Copy)]
enum OpenConstruct<'t> {
    Braces,
    Sequence,
    Quotes,
    Heredoc { marker: &'t str },
}

/// Each symbol comes before those that it starts with.
const SYMBOLS: &[(&str, TokenKind)] = &[
    ("\n", TokenKind::LineBreak),
    ("\r\n", TokenKind::LineBreak),
    ("\"", TokenKind::OpenQuote),
    ("==", TokenKind::Operator),
    ("=>", TokenKind::Arrow),
    ("=", TokenKind::Equals),
    ("...", TokenKind::Ellipsis),
    (".", TokenKind::Dot),
    (",", TokenKind::Comma),
    ("{", TokenKind::OpenBrace),
    ("}", TokenKind::CloseBrace),
    ("[", TokenKind::OpenBracket),
    ("]", TokenKind::CloseBracket),
    ("(", TokenKind::OpenParenthesis),
    (")", TokenKind::CloseParenthesis),
    ("~}", TokenKind::CloseSequence),
    ("::", TokenKind::DoubleColon),
    ("!=", TokenKind::Operator),
    ("!", TokenKind::Not),
    ("-", TokenKind::Minus),
    ("<=", TokenKind::Operator),
    (">=", TokenKind::Operator),
    ("&&", TokenKind::Operator),
    ("||", TokenKind::Operator),
];

/// Splits a file that the parser has accepted into tokens.
pub(super) fn split(text: &str) -> Tokens<'_> {
    let mut tokens = Tokens::default();
    let mut open = Vec::new();
    let mut rest = text.strip_prefix('\u{feff}').unwrap_or(text);
    while !rest.is_empty() {
        let (kind, length) = match open.last() {
            Some(OpenConstruct::Quotes) => in_quotes(rest),
            Some(OpenConstruct::Heredoc { marker }) => {
                let last = tokens.all.last();
                let starts_line = last.is_some_and(|last| last.text.ends_with('\n'));
                in_heredoc(rest, starts_line.then_some(*marker))
            }
            inside => match rest.trim_start_matches([' ', '\t']) {
                "" => (TokenKind::TrailingSpace, rest.len()),
                code => {
                    rest = code;
                    match (in_code(code), inside) {
                        ((TokenKind::CloseBrace, _), Some(OpenConstruct::Sequence)) => {
                            (TokenKind::CloseSequence, 1)
                        }
                        (token, _) => token,
                    }
                }
            },
        };

        // Taking at least one character ensures progress, whatever the text is.
        let (token, after) = rest.split_at(rest.ceil_char_boundary(length.max(1)));
        match kind {
            TokenKind::OpenBrace => open.push(OpenConstruct::Braces),
            TokenKind::OpenSequence => open.push(OpenConstruct::Sequence),
            TokenKind::OpenQuote => open.push(OpenConstruct::Quotes),
            TokenKind::OpenHeredoc => open.push(OpenConstruct::Heredoc {
                marker: leading_identifier(token.trim_start_matches(['<', '-'])),
            }),
            TokenKind::CloseBrace
            | TokenKind::CloseSequence
            | TokenKind::CloseQuote
            | TokenKind::CloseHeredoc => {
                open.pop();
            }
            _ => {}
        }

        tokens.starts.push(text.len() - rest.len());
        tokens.all.push(Token::new(kind, token));
        rest = after;
    }
    tokens
}

/// The kind and the length of the first token, outside of templates.
fn in_code(text: &str) -> (TokenKind, usize) {
    match text.as_bytes() {
        [b'#', ..] | [b'/', b'/', ..] => (TokenKind::Comment, line_length(text)),
        [b'/', b'*', ..] => {
            let inside = text.get(2..).and_then(|inside| inside.find("*/"));
            (TokenKind::Comment, inside.map_or(text.len(), |end| end + 4))
        }
        [b'<', b'<', ..] => (TokenKind::OpenHeredoc, line_length(text)),
        digits @ [b'0'..=b'9', ..] => (TokenKind::Number, number_length(digits)),
        _ => match leading_identifier(text) {
            "" => SYMBOLS
                .iter()
                .find(|(symbol, _)| text.starts_with(symbol))
                .map_or((TokenKind::Operator, 1), |(symbol, kind)| {
                    (*kind, symbol.len())
                }),
            name => (TokenKind::Name, name.len()),
        },
    }
}

/// The kind and the length of the first token, inside a quoted string.
fn in_quotes(text: &str) -> (TokenKind, usize) {
    if text.starts_with('"') {
        (TokenKind::CloseQuote, 1)
    } else {
        in_template(text, true)
    }
}

/// The kind and the length of the first token, inside a heredoc. `marker` is given at the start of
/// a line, which is where the heredoc can end.
fn in_heredoc(text: &str, marker: Option<&str>) -> (TokenKind, usize) {
    match marker.and_then(|marker| text.lines().next().filter(|line| line.trim() == marker)) {
        Some(line) => (TokenKind::CloseHeredoc, line.len()),
        None => in_template(text, false),
    }
}

/// The start of a sequence, or the text up to the next one, the closing quote or the next line.
fn in_template(text: &str, is_quoted: bool) -> (TokenKind, usize) {
    let mut length = 0;
    loop {
        length += match text.as_bytes().get(length..).unwrap_or_default() {
            [b'$' | b'%', b'{', b'~', ..] if length == 0 => return (TokenKind::OpenSequence, 3),
            [b'$' | b'%', b'{', ..] if length == 0 => return (TokenKind::OpenSequence, 2),
            [b'$' | b'%', b'{', ..] | [] => return (TokenKind::Text, length),
            [b'"', ..] if is_quoted => return (TokenKind::Text, length),
            [b'\n', ..] => return (TokenKind::Text, length + 1),
            [b'$', b'$', b'{', ..] | [b'%', b'%', b'{', ..] => 3,
            [b'\\', _, ..] if is_quoted => 2,
            _ => 1,
        };
    }
}

/// The length of the first line, with its line break.
fn line_length(text: &str) -> usize {
    text.find('\n').map_or(text.len(), |end| end + 1)
}
