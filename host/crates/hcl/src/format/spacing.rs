//! Decides where a line has spaces.
//!
//! Each token has a role, which gives it a left and a right edge. Where two edges meet, the
//! stronger one decides whether there is a space.

use super::tokens::{Token, TokenKind};
use crate::syntax::number_length;

/// What one side of a token asks for, from the weakest to the strongest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Edge {
    /// A space, unless the neighbour objects: `a + b`.
    Loose,
    /// No space, unless the neighbour is padded: `[a]`.
    Snug,
    /// A space, even next to a bracket: `[a, ]`.
    Padded,
    /// Never a space: `a.b`.
    Glued,
}

/// The tokens of a line, each with whether a space comes before it.
pub(super) fn spaced<'l, 't>(line: &'l [Token<'t>]) -> impl Iterator<Item = (bool, &'l Token<'t>)> {
    let mut previous = None;
    let mut previous_edge = Edge::Glued;
    line.iter().enumerate().map(move |(index, token)| {
        let (left, right) = edges(previous, token, line.get(index + 1));
        let has_space = matches!(left.max(previous_edge), Edge::Loose | Edge::Padded);
        previous = Some(token.kind);
        previous_edge = right;
        (has_space, token)
    })
}

/// The table of roles: the left and the right edge of a token, given its neighbours on the line.
fn edges(previous: Option<TokenKind>, token: &Token, next: Option<&Token>) -> (Edge, Edge) {
    use Edge::*;
    use TokenKind::*;

    match (previous, token.kind) {
        // A call: `f(x)`. Keywords look the same: `if(x)`.
        (Some(Name), OpenParenthesis) => (Glued, Snug),
        // An index: `a[0]` and `f()[0]`, but `"a" [0]` and `a.* [0]`.
        (Some(Name | Number | CloseBrace | CloseBracket | CloseParenthesis), OpenBracket) => {
            (Snug, Snug)
        }
        // Other brackets: `a + (b)` and `a = [b]`.
        (_, OpenParenthesis | OpenBracket) => (Loose, Snug),
        (_, CloseParenthesis | CloseBracket) => (Snug, Loose),

        // Braces stand apart from those of a template: `"${ {} }"`.
        (Some(OpenSequence), OpenBrace) => (Padded, Loose),
        (Some(CloseBrace), CloseSequence) => (Padded, Glued),
        // Only empty braces close up: `{}`, but `{ a = 1 }`.
        (Some(OpenBrace), CloseBrace) => (Glued, Loose),
        (_, OpenBrace | CloseBrace) => (Loose, Loose),

        // Nothing is added to a template: `"a${b}c"`.
        (_, OpenQuote | OpenHeredoc) => (Loose, Glued),
        (_, CloseQuote | CloseHeredoc) => (Glued, Loose),
        (_, OpenSequence) => (Glued, Snug),
        (_, CloseSequence) => (Snug, Glued),
        (_, Text | LineBreak | TrailingSpace) => (Glued, Glued),

        // Steps close up: `a.b.0`. Unlike in Terraform, `1. e1` does not become another number.
        (Some(Number), Dot) if next.is_some_and(continues_number) => (Glued, Padded),
        (_, Dot) => (Glued, Glued),
        // So do the names in `provider::p::f`, but not a comment between them.
        (_, DoubleColon) => {
            let towards = |kind| if kind == Some(Name) { Glued } else { Loose };
            (towards(previous), towards(next.map(|next| next.kind)))
        }
        // `f(a, b...)`
        (_, Comma) => (Glued, Padded),
        (_, Ellipsis) => (Glued, Loose),

        // A subtraction: `a - 1`.
        (
            Some(Name | Number | CloseQuote | CloseBrace | CloseBracket | CloseParenthesis),
            Minus,
        ) => (Loose, Loose),
        // These signs are spaced like one: `k => - 1`, `"a${- 1}"` and `/* c */ - 1`.
        (Some(Arrow | OpenSequence | Comment), Minus) => (Loose, Loose),
        // A prefix: `!a`, `a * -1`, and any minus that starts a line.
        (_, Minus | Not) => (Loose, Snug),

        // What follows `in` is not an index: `for x in [1]`.
        (Some(Name), Name) if token.text == "in" => (Loose, Padded),
        (_, Name | Number | Comment | Equals | Arrow | Operator) => (Loose, Loose),
    }
}

/// Whether a token would be read as a fraction or an exponent if it came right after `1.`.
fn continues_number(token: &Token) -> bool {
    number_length(token.text.as_bytes()) > 0
}
