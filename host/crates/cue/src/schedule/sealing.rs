//! A node is *sealed* when no further conjunct can reach it from its ancestors. Only then can it
//! settle.
//!
//! This is unrelated to a *closed* struct, which refuses fields.

use super::pending;
use super::state::Schedule;
use crate::Node;
use crate::graph::{Flags, Graph, NO_NODE, Phase, Wait};
use crate::intern::Label;

impl Schedule {
    /// Whether nothing can be added to a node from outside any more.
    #[inline]
    pub(crate) fn is_sealed(&self, graph: &Graph, node: Node) -> bool {
        graph.node(graph.node(node).parent).phase == Phase::Settled
            || self.is_sealed_except(graph, node, &mut Vec::new())
    }

    /// Nodes in `seen` are in a cycle of references and count as sealed.
    fn is_sealed_except(&self, graph: &Graph, start: Node, seen: &mut Vec<Node>) -> bool {
        let mut node = start;
        loop {
            let data = graph.node(node);
            if data.flags.contains(Flags::FORCE_SEALED) || data.parent == NO_NODE {
                return true;
            }
            let parent = graph.node(data.parent);
            if parent.phase == Phase::Settled {
                return true;
            }
            if parent.phase == Phase::New || (parent.processed as usize) < parent.conjuncts.len() {
                return false;
            }
            let assumes = |assumption| {
                graph.has(data.parent, assumption)
                    && (!self.unwinding || graph.has(data.parent, Flags::ON_STACK))
            };
            if assumes(Flags::ASSUME_UNNAMED) {
                if !assumes(Flags::ASSUME_SEALED)
                    && pending::declares_by_name(
                        graph,
                        data.parent,
                        &graph.labels_below(data.parent, start),
                    )
                {
                    return false;
                }
            } else if let Some(state) = &parent.state {
                if !state.disjunctions.is_empty() {
                    return false;
                }
                if !state.sources.is_empty() && !seen.contains(&data.parent) {
                    if seen.len() > 200 {
                        return false;
                    }
                    seen.push(data.parent);
                    if state
                        .sources
                        .iter()
                        .any(|source| !self.is_sealed_except(graph, *source, seen))
                    {
                        return false;
                    }
                }
                if !state.tasks.is_empty()
                    && pending::may_affect(
                        graph,
                        data.parent,
                        &graph.labels_below(data.parent, start),
                    )
                {
                    return false;
                }
            }
            node = data.parent;
        }
    }

    /// Whether a node cannot get a field of this label any more, although it is not settled.
    pub(crate) fn never_gains(&self, graph: &Graph, node: Node, label: Label) -> bool {
        let data = graph.node(node);
        if data.phase == Phase::New
            || (data.processed as usize) < data.conjuncts.len()
            || !self.is_sealed(graph, node)
        {
            return false;
        }
        let Some(state) = &data.state else {
            return true;
        };
        state.disjunctions.is_empty()
            && state.cyclic.is_empty()
            && !state
                .waits
                .iter()
                .any(|wait| matches!(wait, Wait::Answer(_)))
            && state
                .sources
                .iter()
                .all(|source| self.is_sealed(graph, *source))
            && !pending::may_affect(graph, node, &[label])
    }
}
