//! Replaces outdated spellings of labels, types and interpolations.
//!
//! The tree says where they are. Each becomes an edit of a range of tokens, and no two overlap.

use std::collections::HashMap;
use std::ops::Range;
use std::sync::LazyLock;

use pravo_diag::Span;
use regex::Regex;

use super::tokens::{Token, TokenKind, Tokens};
use crate::syntax::{Attribute, Block, Body, ExpressionKind};

/// Where a body is. Only a `variable` block at the top of a file has a type.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum BodyPosition {
    File,
    Variable,
    Elsewhere,
}

impl BodyPosition {
    pub(super) fn inside(self, block: &Block) -> Self {
        match (self, &*block.kind.text) {
            (Self::File, "variable") => Self::Variable,
            _ => Self::Elsewhere,
        }
    }

    pub(super) fn has_type_in(self, attribute: &Attribute) -> bool {
        self == Self::Variable && &*attribute.name.text == "type"
    }
}

struct TokenEdit<'t> {
    old: Range<usize>,
    new: Vec<Token<'t>>,
}

/// The tokens of a file in the current spelling.
pub(super) fn apply<'t>(body: &Body, tokens: &Tokens<'t>) -> Vec<Token<'t>> {
    let mut edits = find_edits(body, tokens);
    let mut result = Vec::with_capacity(tokens.all.len());
    let mut index = 0;
    while let Some(token) = tokens.all.get(index) {
        if let Some(edit) = edits.remove(&index) {
            result.extend(edit.new);
            index = edit.old.end;
        } else {
            result.push(token.clone());
            index += 1;
        }
    }
    result
}

/// The edits of a file, by the index of the first token that each replaces.
fn find_edits<'t>(body: &Body, tokens: &Tokens<'t>) -> HashMap<usize, TokenEdit<'t>> {
    let mut edits = HashMap::new();
    let mut pending = vec![(body.clone(), BodyPosition::File)];
    while let Some((body, place)) = pending.pop() {
        // In the native syntax, this only fails if labels are counted.
        let content = body.content(|_| None).unwrap_or_default();
        let attributes = content.attributes.iter();
        let blocks = content.blocks.iter();
        let values = attributes.filter_map(|attribute| edit_value(attribute, place, tokens));
        let labels = blocks
            .clone()
            .filter_map(|block| edit_labels(block, tokens));
        edits.extend(values.chain(labels).map(|edit| (edit.old.start, edit)));
        pending.extend(blocks.map(|block| (block.body.clone(), place.inside(block))));
    }
    edits
}

/// Returns the edit for a block's labels, if it has any. Labels are quoted, and comments before
/// them go: `b /* c */ x {}` becomes `b "x" {}`.
fn edit_labels<'t>(block: &Block, tokens: &Tokens<'t>) -> Option<TokenEdit<'t>> {
    let end = block.labels.last()?.span.end;
    let quoted = block.labels.iter().flat_map(|label| {
        [
            Token::new(TokenKind::OpenQuote, "\""),
            Token::new(TokenKind::Text, escaped(&label.text)),
            Token::new(TokenKind::CloseQuote, "\""),
        ]
    });
    Some(TokenEdit {
        old: tokens.index_at(block.kind.span.end)..tokens.index_at(end),
        new: quoted.collect(),
    })
}

/// Escapes a label for writing in quotes. Only syntax and invisible characters are escaped, so
/// `\u0041\u00A0` becomes `A\u00a0`.
fn escaped(label: &str) -> String {
    let mut text = String::new();
    for c in label.chars() {
        match c {
            '"' | '\\' | '\n' | '\r' | '\t' => text.extend(c.escape_default()),
            ' '..='~' => text.push(c),
            _ if is_visible(c) => text.push(c),
            ..='\u{ffff}' => text.push_str(&format!("\\u{:04x}", u32::from(c))),
            _ => text.push_str(&format!("\\U{:08x}", u32::from(c))),
        }
    }
    text.replace("${", "$${").replace("%{", "%%{")
}

/// Whether a character of a label is written without an escape. Terraform also escapes what is
/// newer than Unicode 15.0, such as `\u2ffc`.
fn is_visible(c: char) -> bool {
    static VISIBLE: LazyLock<Option<Regex>> =
        LazyLock::new(|| Regex::new(r"[\p{Age=15.0}--\p{Other}--\p{Separator}]").ok());
    VISIBLE
        .as_ref()
        .is_some_and(|visible| visible.is_match(c.encode_utf8(&mut [0; 4])))
}

/// Returns the edit that updates a variable's type or unwraps an interpolation, if either applies.
/// Only a whole value is rewritten: `a = "${x}"`, but not `a = ["${x}"]`.
fn edit_value<'t>(
    attribute: &Attribute,
    place: BodyPosition,
    tokens: &Tokens<'t>,
) -> Option<TokenEdit<'t>> {
    let Span { start, end, .. } = attribute.value.span;
    let old = tokens.index_at(start)..tokens.index_at(end);
    let value = tokens.all.get(old.clone())?;
    let new = match (&attribute.value.kind, value) {
        _ if place.has_type_in(attribute) => current_type(value)?,
        (ExpressionKind::Interpolation(_), [_, open, inside @ .., close, _])
            if (open.kind, close.kind) == (TokenKind::OpenSequence, TokenKind::CloseSequence) =>
        {
            let bare = bare_value(inside)?;
            can_stand_alone(&bare, tokens.all.get(old.end..)?).then_some(bare)?
        }
        _ => return None,
    };
    Some(TokenEdit { old, new })
}

/// The element type that an outdated collection type implies. `list` means `list(any)`, and
/// `"list"` means `list(string)`. There is no such rule for `"set"`.
pub(super) fn implied_element(name: &str, is_quoted: bool) -> Option<&'static str> {
    match (name, is_quoted) {
        ("list" | "map" | "set", false) => Some("any"),
        ("list" | "map", true) => Some("string"),
        _ => None,
    }
}

/// Returns the current spelling of a variable's type, or `None` to leave it as it is. A collection
/// gains its element type, and `"string"` loses its quotes. `"number"` keeps them.
fn current_type<'t>(value: &[Token<'t>]) -> Option<Vec<Token<'t>>> {
    let name = match value {
        [name] => name,
        [quote, name, _] if quote.kind == TokenKind::OpenQuote => name,
        _ => return None,
    };
    let mut result = vec![Token::new(TokenKind::Name, name.text.clone())];
    if name.text != "string" {
        let element = implied_element(&name.text, name.kind == TokenKind::Text)?;
        result.extend(parenthesized(&[Token::new(TokenKind::Name, element)]));
    }
    Some(result)
}

/// What Terraform makes of the inside of `"${…}"`, unless it leaves the quotes.
fn bare_value<'t>(inside: &[Token<'t>]) -> Option<Vec<Token<'t>>> {
    if has_heredoc_template(inside) {
        return None;
    }
    // Line breaks at either end go: `"${⏎x⏎}"` becomes `x`.
    let stays = |token: &Token| token.kind != TokenKind::LineBreak;
    let value = inside.get(inside.iter().position(stays)?..=inside.iter().rposition(stays)?)?;
    // Any other calls for parentheses, as in `([⏎1])`, unless both ends have one: `(⏎1) + (2)`.
    Some(match (value.first()?.kind, value.last()?.kind) {
        (TokenKind::OpenParenthesis, TokenKind::CloseParenthesis) => value.to_vec(),
        _ if value.iter().all(stays) => value.to_vec(),
        _ => parenthesized(value),
    })
}

/// Whether a heredoc outside of quotes has `${` or `%{` in it, as in `f(<<E⏎${x}⏎E⏎)`.
fn has_heredoc_template(tokens: &[Token]) -> bool {
    let quoting = |kind| {
        isize::from(kind == TokenKind::OpenQuote) - isize::from(kind == TokenKind::CloseQuote)
    };
    outermost(tokens, quoting).any(|token| token.kind == TokenKind::OpenSequence)
}

/// Whether a value can be parsed without `"${…}"` around it, which Terraform does not check.
fn can_stand_alone(value: &[Token], following: &[Token]) -> bool {
    // The marker of a heredoc needs a line to itself, which rules out `E)` and `E # c`.
    let successors = value.iter().chain(following).skip(1).map(|next| next.kind);
    let heredocs_end = value
        .iter()
        .zip(successors.chain([TokenKind::TrailingSpace]))
        .all(|(token, next)| token.kind != TokenKind::CloseHeredoc || next == TokenKind::LineBreak);

    // Outside of brackets, the end of a line ends the attribute. That cuts off the rest of
    // `x + # c⏎y`, and the brace of `b { a = x # c⏎}`.
    let rest_of_line = following.iter().take_while(|token| !token.ends_line());
    let is_whole = outermost(value, TokenKind::nesting)
        .chain(rest_of_line)
        .skip_while(|token| !token.ends_line())
        .all(|token| matches!(token.kind, TokenKind::Comment | TokenKind::TrailingSpace));

    heredocs_end && is_whole
}

/// The tokens before which nothing is open, given how much each kind opens or closes.
fn outermost<'t>(
    tokens: &'t [Token<'t>],
    nesting: fn(TokenKind) -> isize,
) -> impl Iterator<Item = &'t Token<'t>> {
    let mut depth = 0;
    tokens.iter().filter(move |token| {
        let is_outside = depth == 0;
        depth += nesting(token.kind);
        is_outside
    })
}

fn parenthesized<'t>(tokens: &[Token<'t>]) -> Vec<Token<'t>> {
    let open = Token::new(TokenKind::OpenParenthesis, "(");
    let close = Token::new(TokenKind::CloseParenthesis, ")");
    [&[open], tokens, &[close]].concat()
}
