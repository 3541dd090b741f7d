//! Warns if a plan deletes a generated value in one group, and generates one with the same name and
//! configuration in another. Nothing proves that this is a rename.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use pravo_diag::{Diagnostic, codes};
use pravo_model::front_end::{Language, Remedy};
use pravo_model::plan::Action;
use pravo_model::provider::Storage;
use pravo_model::{Address, Segment};

use super::renames::{ApparentRename, known};
use crate::diagnostics::some_of;
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::node::VisitedNode;
use crate::plan::moves::groups::{RenamedGroups, generates};

/// How many moves the warning spells out.
const MOST_LISTED: usize = 10;
/// How many namesakes a new value is compared with. This keeps the search linear.
const MOST_COMPARED: usize = 64;

/// The warning about deleted generated values that look like new ones under another name, with the
/// moves that would keep them. `None` if there are no such pairs.
pub(crate) fn warning(
    graph: &PlanGraph,
    renames: &[ApparentRename],
    language: Language,
) -> Option<Diagnostic> {
    // A record that has moved before its deletion was in the way of another owner's value.
    let deleted: Vec<&VisitedNode> = graph
        .iter()
        .filter(|(_, node)| node.previous.is_none())
        .filter_map(|(_, node)| node.visited())
        .filter(|old| {
            old.action == Action::Delete
                && old.subject.storage() == Storage::State
                && !old.subject.is_disposable()
        })
        .collect();
    if deleted.is_empty() {
        return None;
    }

    let moved = graph
        .iter()
        .filter_map(|(_, node)| Some((node.previous.as_ref()?, &node.address)));
    let mut moves: Vec<_> = moved
        .chain(renames.iter().map(|rename| (&rename.old, &rename.new)))
        .collect();
    let pairs = pair_with_deleted(graph, &deleted, &RenamedGroups::new(graph, &moves));
    let (new, old) = pairs.first_key_value()?;

    moves.extend(pairs.iter().map(|(new, old)| (*old, *new)));
    let groups = RenamedGroups::new(graph, &moves);
    let remedies: BTreeSet<_> = pairs
        .iter()
        .map(|(&new, &old)| {
            if language == Language::Terraform {
                return format!("moved {{\n  from = {old}\n  to   = {new}\n}}");
            }
            let (old, new) = groups.around(new).next().unwrap_or((old, new));
            format!("{} to {new}", language.spell(Remedy::MoveFrom(old)))
        })
        .collect();

    let more = if remedies.len() > MOST_LISTED {
        "\nand likewise for the others"
    } else {
        ""
    };
    let listed = remedies
        .into_iter()
        .take(MOST_LISTED)
        .collect::<Vec<_>>()
        .join("\n");
    let lost = some_of(&pairs.values().copied().cloned().collect::<Vec<_>>());
    let warning = Diagnostic::warning(
        codes::PLAN_REGENERATED,
        format!("{new} looks like {old} under a new name, but gets a new value"),
    )
    .with_detail(format!("The plan discards what was generated for {lost}."))
    .with_help(format!("if this is a rename, add\n{listed}{more}"));
    Some(warning.with_path(new.to_string()))
}

/// Pairs new generated values with `deleted` ones, and returns the old address for each new
/// address. The old value comes from a group that seems to be renamed, or else has equal attributes
/// and the longest ending of its address in common.
fn pair_with_deleted<'g>(
    graph: &'g PlanGraph,
    deleted: &[&'g VisitedNode],
    groups: &RenamedGroups,
) -> BTreeMap<&'g Address, &'g Address> {
    let mut by_ending = HashMap::<_, BTreeMap<&Address, &VisitedNode>>::new();
    for &old in deleted {
        for ending in endings(old) {
            by_ending
                .entry(ending)
                .or_default()
                .insert(old.subject.address(), old);
        }
    }

    // The strongest evidence is tried first, since each deleted value can be paired only once.
    let mut attempts = Vec::new();
    for new in graph.iter().filter_map(|(_, node)| generates(node)) {
        let origin = groups.origin(new.subject.address());
        attempts.extend(endings(new).map(|ending| (origin.clone(), ending, new)));
    }
    attempts.sort_by_key(|(origin, (_, segments), new)| {
        (
            origin.is_none(),
            usize::MAX - segments.len(),
            new.subject.address().clone(),
        )
    });

    let mut pairs = BTreeMap::new();
    for (origin, ending, new) in attempts {
        let address = new.subject.address();
        if pairs.contains_key(address) {
            continue;
        }
        let Some(namesakes) = by_ending.get(&ending) else {
            continue;
        };

        let is_equal = |old: &&VisitedNode| {
            known(&new.after).all(|(name, value)| old.before.attribute(name) == value)
        };
        let found = origin
            .and_then(|origin| namesakes.get(&origin).copied())
            .or_else(|| {
                namesakes
                    .values()
                    .copied()
                    .take(MOST_COMPARED)
                    .find(is_equal)
            });
        let Some(old) = found else { continue };

        pairs.insert(address, old.subject.address());
        for ending in endings(old) {
            by_ending
                .entry(ending)
                .or_default()
                .remove(old.subject.address());
        }
    }
    pairs
}

/// Each suffix of a resource's address, the longest first, together with its type.
fn endings(change: &VisitedNode) -> impl Iterator<Item = (&str, Vec<Segment>)> {
    let segments = change.subject.address().segments();
    (0..segments.len()).map(move |start| {
        (
            &*change.subject.type_name,
            segments.iter().skip(start).cloned().collect(),
        )
    })
}
