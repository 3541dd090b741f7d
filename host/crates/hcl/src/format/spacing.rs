//! Whether a space separates two tokens on a line.

use super::tokens::{Kind, Token};
use crate::syntax::number_length;

/// `before` is the token that precedes `left` on its line. The first rule that fits decides.
pub(super) fn has_space(before: Option<&Token>, left: &Token, right: &Token) -> bool {
    use Kind::*;

    let before = before.map(|token| token.kind);
    match (left.kind, right.kind) {
        (_, LineBreak) => false,
        // Templates, in which a space would become part of the value.
        (OpenQuote | OpenHeredoc | Text, _) | (_, Text | CloseQuote | CloseHeredoc) => false,
        (CloseSequence, OpenSequence) => false,
        // Calls and attributes.
        (Name, OpenParenthesis | DoubleColon) | (DoubleColon, Name) => false,
        (Dot, _) => before == Some(Number) && continues_number(right),
        (_, Dot | Comma | Ellipsis) => false,
        (Comma, _) => true,
        // `for x in [1]` has no index.
        (Name, _) if left.text == "in" && before == Some(Name) => true,
        (Name | Number, OpenBracket) => false,
        (closing, OpenBracket) if closing.nesting() < 0 => false,
        (Not, _) => false,
        (Minus, _) => !before.is_none_or(precedes_sign),
        // Only braces have spaces on their inside.
        (OpenBrace, CloseBrace) => false,
        (OpenBrace, _) | (_, CloseBrace) => true,
        (OpenSequence, OpenBrace) | (CloseBrace, CloseSequence) => true,
        (left, right) => left.nesting() <= 0 && right.nesting() >= 0,
    }
}

/// Whether a `-` after this is written as a sign. After `=>`, `${` or a keyword, Terraform writes
/// it as a subtraction.
fn precedes_sign(kind: Kind) -> bool {
    use Kind::*;

    matches!(
        kind,
        OpenBrace | OpenBracket | OpenParenthesis | Equals | Comma | Minus | Not | Operator
    )
}

/// Whether a token would merge with a number and a dot before it, as in `a.0. 1` and `a.0. e1`.
fn continues_number(token: &Token) -> bool {
    number_length(token.text.as_bytes()) > 0
}
