//! Finds the nodes that wait for a single answer before the host has given any.
//!
//! If no struct needs that answer together with another, these nodes do the same whenever it
//! arrives. They keep the order in which they get their parts. Released versions use that order,
//! and logical time can only approximate it.

use crate::graph::Graph;
use crate::hosting::Questions;
use crate::{Map, Node, QuestionId, Set};

/// Maps each node that waits for a single answer to the question.
pub(crate) fn find(graph: &Graph, questions: &Questions) -> Map<Node, QuestionId> {
    let waiters = |node| graph.state(node).map_or(&[][..], |state| &state.waiters);
    // `None` stands for several questions.
    let mut awaited: Map<Node, Option<QuestionId>> = Map::default();
    let mut excluded = Set::default();
    for (id, question) in questions.iter() {
        let mut open = question.waiters.clone();
        while let Some(node) = open.pop() {
            match awaited.get(&node) {
                None => awaited.insert(node, Some(id)),
                Some(Some(other)) if *other != id => awaited.insert(node, None),
                Some(_) => continue,
            };
            // A plan has to break this cycle before it can answer, but an apply does not.
            if waiters(node)
                .iter()
                .any(|waiter| graph.is_at_or_below(*waiter, question.owner))
            {
                excluded.insert(id);
            }
            open.extend(waiters(node));
        }
    }

    // Exclude the answers that some struct needs together with another.
    let is_shared =
        |node: &Node| awaited.get(node) == Some(&None) && !graph.node(*node).structs.is_empty();
    let sole = awaited
        .iter()
        .filter_map(|(node, id)| Some((*node, (*id)?)));
    for (node, id) in sole.clone() {
        if waiters(node).iter().any(is_shared) {
            excluded.insert(id);
        }
    }
    sole.filter(|(_, id)| !excluded.contains(id)).collect()
}
