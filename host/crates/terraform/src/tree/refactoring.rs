//! Checks a module's `moved` and `removed` blocks against each other and against what is declared.

use std::collections::HashMap;

use pravo_diag::{Diagnostic, Span};

use super::Tree;
use crate::config::{AddressPart, MoveEndpoint, Moved, Repetition};

pub(super) fn check(tree: &Tree) -> impl Iterator<Item = Diagnostic> {
    let moves = &tree.module.moves;
    let removals = &tree.module.removals;
    let unmoved = moves
        .iter()
        .filter(|moved| is_still_declared(tree, moved))
        .map(|moved| {
            invalid(
                moved.span,
                "what this `moved` block moves away is still declared",
            )
            .with_help("rename its block to the address in `to`")
        });
    let unremoved = removals
        .iter()
        .filter(|removed| tree.declares(removed.from.iter().map(|(part, _)| part)))
        .map(|removed| {
            invalid(
                removed.span,
                "what this `removed` block names is still declared",
            )
            .with_help("remove one of the two blocks")
        });
    let forks = conflicts(
        moves,
        |moved| (&moved.from, &moved.to),
        "two `moved` blocks move the same object to different addresses",
    );
    let joins = conflicts(
        moves,
        |moved| (&moved.to, &moved.from),
        "two `moved` blocks move different objects to the same address",
    );
    unmoved.chain(unremoved).chain(forks).chain(joins)
}

fn invalid(span: Span, summary: &str) -> Diagnostic {
    Diagnostic::error("terraform.move", summary).at(span, "")
}

/// Whether what a `moved` block moves away certainly still exists. Whether an instance with a key
/// exists is known only in a plan, and the engine refuses the move then.
fn is_still_declared(mut tree: &Tree, moved: &Moved) -> bool {
    for (position, (part, key)) in (1..).zip(&moved.from) {
        let repetition = match part {
            AddressPart::Call(name) => tree
                .module
                .calls
                .get(name)
                .zip(tree.children.get(name))
                .map(|(call, child)| {
                    tree = child;
                    &call.repetition
                }),
            AddressPart::Resource(name) => tree
                .module
                .resources
                .get(name)
                .map(|resource| &resource.repetition),
        };
        let is_whole = position == moved.from.len() && moved.moves_all_instances();
        if key.is_some()
            || !repetition
                .is_some_and(|repetition| is_whole || matches!(repetition, Repetition::Single))
        {
            return false;
        }
    }
    true
}

/// The errors for blocks that agree in the first of their addresses, but not in the second.
fn conflicts(
    moves: &[Moved],
    addresses: fn(&Moved) -> (&MoveEndpoint, &MoveEndpoint),
    summary: &'static str,
) -> impl Iterator<Item = Diagnostic> {
    let mut seen = HashMap::new();
    moves.iter().filter_map(move |moved| {
        let first = *seen
            .entry((addresses(moved).0, moved.moves_all_instances()))
            .or_insert(moved);
        (addresses(first).1 != addresses(moved).1)
            .then(|| invalid(moved.span, summary).at(first.span, "the other"))
    })
}
