//! Renders the moves of records between roots.

use pravo_workspace::repository::{RootMove, RootReview};

use super::scope::Markup;
use super::text::{counted, plain_line};

/// What a move means for one of its two roots, such as `db moves to data as main`.
pub(super) fn sentence(root: &str, one: &RootMove, markup: Markup) -> String {
    let from = markup.code(one.from.as_str());
    let to = markup.code(one.to.as_str());
    let is_renamed = one.from != one.to;

    let mut text;
    if one.from_root == root {
        text = format!("{from} moves to {}", markup.code(&one.to_root));
        if is_renamed {
            text += &format!(" as {to}");
        }
    } else {
        text = format!("{to} moves here from {}", markup.code(&one.from_root));
        if is_renamed {
            text += &format!(", where it is {from}");
        }
    }
    if one.records > 1 {
        text += &format!(" ({})", counted(one.records, "record"));
    }
    text
}

/// A line for each move to or from a root.
pub(crate) fn text(root: &RootReview) -> String {
    let moves = root.moves.iter();
    moves
        .map(|one| format!("Move: {}\n", sentence(&root.name, one, Markup::Text)))
        .collect()
}

/// The same as a list in Markdown.
pub(super) fn markdown(root: &RootReview) -> String {
    let moves = root.moves.iter();
    moves
        .map(|one| format!("- {}\n", sentence(&root.name, one, Markup::Markdown)))
        .collect()
}

/// The remarks in a root's row of the table, such as `2 to move out`.
pub(super) fn remarks(root: &RootReview) -> Vec<String> {
    let mut arriving = 0;
    let mut leaving = 0;
    for one in &root.moves {
        if one.to_root == root.name {
            arriving += one.records;
        } else {
            leaving += one.records;
        }
    }

    let counts = [(arriving, "to move in"), (leaving, "to move out")].into_iter();
    counts
        .filter(|(count, _)| *count > 0)
        .map(|(count, words)| format!("{count} {words}"))
        .collect()
}

/// The line of an apply for a move that both states have.
pub(crate) fn made(one: &RootMove) -> String {
    plain_line(&format!(
        "Moved {} in {} to {} in {}.",
        one.from, one.from_root, one.to, one.to_root
    ))
}
