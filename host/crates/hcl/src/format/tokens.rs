//! Splits a file into tokens, including the comments and line breaks that the parser skips.
//!
//! The parser has accepted the text, so nothing is checked here.

use std::borrow::Cow;

use crate::syntax::{leading_identifier, number_length};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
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

impl Kind {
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
    pub(super) kind: Kind,
    pub(super) text: Cow<'t, str>,
}

impl<'t> Token<'t> {
    pub(super) fn new(kind: Kind, text: impl Into<Cow<'t, str>>) -> Self {
        Self {
            kind,
            text: text.into(),
        }
    }

    /// The line breaks in a heredoc or in `/* */` do not count, so these are part of one long line.
    pub(super) fn ends_line(&self) -> bool {
        matches!(self.kind, Kind::LineBreak | Kind::Comment) && self.text.ends_with('\n')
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
enum Inside<'t> {
    Braces,
    Sequence,
    Quotes,
    Heredoc { marker: &'t str },
}

/// Each symbol comes before those that it starts with.
const SYMBOLS: &[(&str, Kind)] = &[
    ("\n", Kind::LineBreak),
    ("\r\n", Kind::LineBreak),
    ("\"", Kind::OpenQuote),
    ("==", Kind::Operator),
    ("=>", Kind::Arrow),
    ("=", Kind::Equals),
    ("...", Kind::Ellipsis),
    (".", Kind::Dot),
    (",", Kind::Comma),
    ("{", Kind::OpenBrace),
    ("}", Kind::CloseBrace),
    ("[", Kind::OpenBracket),
    ("]", Kind::CloseBracket),
    ("(", Kind::OpenParenthesis),
    (")", Kind::CloseParenthesis),
    ("~}", Kind::CloseSequence),
    ("::", Kind::DoubleColon),
    ("!=", Kind::Operator),
    ("!", Kind::Not),
    ("-", Kind::Minus),
    ("<=", Kind::Operator),
    (">=", Kind::Operator),
    ("&&", Kind::Operator),
    ("||", Kind::Operator),
];

pub(super) fn split(text: &str) -> Tokens<'_> {
    let mut tokens = Tokens::default();
    let mut open = Vec::new();
    let mut rest = text.strip_prefix('\u{feff}').unwrap_or(text);
    while !rest.is_empty() {
        let (kind, length) = match open.last() {
            Some(Inside::Quotes) => in_quotes(rest),
            Some(Inside::Heredoc { marker }) => {
                let last = tokens.all.last();
                let starts_line = last.is_some_and(|last| last.text.ends_with('\n'));
                in_heredoc(rest, starts_line.then_some(*marker))
            }
            inside => match rest.trim_start_matches([' ', '\t']) {
                "" => (Kind::TrailingSpace, rest.len()),
                code => {
                    rest = code;
                    match (in_code(code), inside) {
                        ((Kind::CloseBrace, _), Some(Inside::Sequence)) => (Kind::CloseSequence, 1),
                        (token, _) => token,
                    }
                }
            },
        };
        // Taking at least one character ensures progress, whatever the text is.
        let (token, after) = rest.split_at(rest.ceil_char_boundary(length.max(1)));
        match kind {
            Kind::OpenBrace => open.push(Inside::Braces),
            Kind::OpenSequence => open.push(Inside::Sequence),
            Kind::OpenQuote => open.push(Inside::Quotes),
            Kind::OpenHeredoc => open.push(Inside::Heredoc {
                marker: leading_identifier(token.trim_start_matches(['<', '-'])),
            }),
            Kind::CloseBrace | Kind::CloseSequence | Kind::CloseQuote | Kind::CloseHeredoc => {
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
fn in_code(text: &str) -> (Kind, usize) {
    match text.as_bytes() {
        [b'#', ..] | [b'/', b'/', ..] => (Kind::Comment, line_length(text)),
        [b'/', b'*', ..] => {
            let inside = text.get(2..).and_then(|inside| inside.find("*/"));
            (Kind::Comment, inside.map_or(text.len(), |end| end + 4))
        }
        [b'<', b'<', ..] => (Kind::OpenHeredoc, line_length(text)),
        digits @ [b'0'..=b'9', ..] => (Kind::Number, number_length(digits)),
        _ => match leading_identifier(text) {
            "" => SYMBOLS
                .iter()
                .find(|(symbol, _)| text.starts_with(symbol))
                .map_or((Kind::Operator, 1), |(symbol, kind)| (*kind, symbol.len())),
            name => (Kind::Name, name.len()),
        },
    }
}

fn in_quotes(text: &str) -> (Kind, usize) {
    if text.starts_with('"') {
        (Kind::CloseQuote, 1)
    } else {
        in_template(text, true)
    }
}

/// `marker` is given at the start of a line, which is where the heredoc can end.
fn in_heredoc(text: &str, marker: Option<&str>) -> (Kind, usize) {
    match marker.and_then(|marker| text.lines().next().filter(|line| line.trim() == marker)) {
        Some(line) => (Kind::CloseHeredoc, line.len()),
        None => in_template(text, false),
    }
}

/// The start of a sequence, or the text up to the next one, the closing quote or the next line.
fn in_template(text: &str, is_quoted: bool) -> (Kind, usize) {
    let mut length = 0;
    loop {
        length += match text.as_bytes().get(length..).unwrap_or_default() {
            [b'$' | b'%', b'{', b'~', ..] if length == 0 => return (Kind::OpenSequence, 3),
            [b'$' | b'%', b'{', ..] if length == 0 => return (Kind::OpenSequence, 2),
            [b'$' | b'%', b'{', ..] | [] => return (Kind::Text, length),
            [b'"', ..] if is_quoted => return (Kind::Text, length),
            [b'\n', ..] => return (Kind::Text, length + 1),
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
