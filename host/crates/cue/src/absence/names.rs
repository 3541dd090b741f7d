//! Matches the name of a missing field against a computed label whose parts are not all known.

use crate::graph::FrameId;
use crate::program::ExprId;

/// How many ways to split a name are tried.
const ATTEMPTS: usize = 256;

/// A part of a computed label such as `"web-\(name)"`.
#[derive(Clone, Debug)]
pub(super) enum LabelPiece {
    Text(String),
    /// An expression without a value, such as the key of an element that does not exist.
    Unknown(ExprId, FrameId),
}

/// The text that an unknown piece would need in order to give the name.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct NeededText {
    pub expr: ExprId,
    pub env: FrameId,
    pub text: String,
}

/// Finds texts for the unknown pieces so that all pieces together spell `name`. Returns `None` if
/// it finds none within a fixed number of attempts.
pub(super) fn solve(pieces: &[LabelPiece], name: &str) -> Option<Vec<NeededText>> {
    let mut attempts = ATTEMPTS;
    solve_within(pieces, name, &mut attempts)
}

fn solve_within(
    pieces: &[LabelPiece],
    name: &str,
    attempts: &mut usize,
) -> Option<Vec<NeededText>> {
    *attempts = attempts.checked_sub(1)?;
    let (expr, env, rest) = match pieces {
        [] => return name.is_empty().then(Vec::new),
        [LabelPiece::Text(text), rest @ ..] => {
            return solve_within(rest, name.strip_prefix(text.as_str())?, attempts);
        }
        [LabelPiece::Unknown(expr, env), rest @ ..] => (*expr, *env, rest),
    };

    // The unknown piece can end wherever the next piece can start.
    let ends: Vec<usize> = match rest.first() {
        None => vec![name.len()],
        // Occurrences of the next piece may overlap, like those of `00` in `1000`.
        Some(LabelPiece::Text(next)) => (0..=name.len())
            .filter(|&at| {
                name.get(at..)
                    .is_some_and(|rest| rest.starts_with(next.as_str()))
            })
            .collect(),
        Some(LabelPiece::Unknown(..)) => name.char_indices().skip(1).map(|(at, _)| at).collect(),
    };
    ends.into_iter().find_map(|end| {
        let (text, after) = name.split_at_checked(end)?;
        let mut needed = solve_within(rest, after, attempts)?;
        let text = text.to_owned();
        needed.insert(0, NeededText { expr, env, text });
        Some(needed)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each `*` in the pattern is an unknown piece.
    fn solved(pattern: &str, name: &str) -> Option<Vec<String>> {
        let piece = |text: &str| match text {
            "*" => LabelPiece::Unknown(ExprId::NONE, FrameId::NONE),
            text => LabelPiece::Text(text.to_owned()),
        };
        let pieces: Vec<LabelPiece> = pattern.split(' ').map(piece).collect();
        let needed = solve(&pieces, name)?;
        Some(needed.into_iter().map(|one| one.text).collect())
    }

    #[test]
    fn unknown_pieces_take_what_the_known_ones_leave() {
        assert_eq!(solved("web- *", "web-eu-1"), Some(vec!["eu-1".into()]));
        assert_eq!(solved("* -db", "a-db-db"), Some(vec!["a-db".into()]));
        assert_eq!(solved("* - *", "é-b"), Some(vec!["é".into(), "b".into()]));
        assert_eq!(solved("* 00", "1000"), Some(vec!["10".into()]));
        assert_eq!(solved("web- *", "db-eu"), None);
    }

    #[test]
    fn many_unknown_pieces_take_bounded_work() {
        let pattern = format!("{}x", "* ".repeat(30));
        assert_eq!(solved(&pattern, &"a".repeat(200)), None);
    }
}
