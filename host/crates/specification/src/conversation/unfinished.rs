//! The nodes that the walk has to visit again, because they are not final.

use std::collections::BTreeSet;

use pravo_cue::session::Session;
use pravo_cue::{Map, Node};

use super::parked::scattered;
use crate::nodes;

pub(super) struct UnfinishedNodes<T> {
    /// The visit of each node, with the node itself and its ancestors.
    visits: Map<Node, (T, Vec<Node>)>,
    /// A triple for each unfinished node and each of its ancestors: the ancestor, the rank from
    /// [`scattered`], and the node. This order lets a range find all nodes below an ancestor.
    below: BTreeSet<(Node, u32, Node)>,
}

impl<T> Default for UnfinishedNodes<T> {
    fn default() -> Self {
        Self {
            visits: Map::default(),
            below: BTreeSet::new(),
        }
    }
}

impl<T> UnfinishedNodes<T> {
    pub(super) fn insert(&mut self, session: &mut Session, node: Node, visit: T) {
        session.follow(node);
        let ancestors: Vec<_> = nodes::ancestors(session, node).collect();
        self.below.extend(
            ancestors
                .iter()
                .map(|above| (*above, scattered(node.0), node)),
        );
        self.visits.insert(node, (visit, ancestors));
    }

    pub(super) fn remove(&mut self, node: Node) -> Option<T> {
        let (visit, ancestors) = self.visits.remove(&node)?;
        for above in ancestors {
            self.below.remove(&(above, scattered(node.0), node));
        }
        Some(visit)
    }

    /// Takes the unfinished nodes that the evaluator has worked on since the last call, outermost
    /// first.
    pub(super) fn progressed(&self, session: &mut Session) -> Vec<Node> {
        let mut all = session.take_progressed();
        all.sort_by_cached_key(|node| self.visits.get(node).map(|(_, ancestors)| ancestors.len()));
        all
    }

    pub(super) fn at_or_below(&self, node: Node) -> impl Iterator<Item = Node> {
        let all = self.below.range((node, 0, Node(0))..);
        all.take_while(move |(above, ..)| *above == node)
            .map(|(.., node)| *node)
    }

    pub(super) fn contains(&self, node: Node) -> bool {
        self.visits.contains_key(&node)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.visits.is_empty()
    }
}
