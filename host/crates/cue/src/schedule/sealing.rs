//! A node is *sealed* when no further conjunct can reach it from its ancestors. Only then can it
//! settle.
//!
//! This is unrelated to a *closed* struct, which refuses fields.

use super::pending;
use super::state::Schedule;
use crate::Node;
use crate::graph::{Flags, Graph, NO_NODE, Phase, Wait};
use crate::hosting::attributes;
use crate::intern::Label;

impl Schedule {
    /// Whether nothing can be added to a node from outside any more.
    #[inline]
    pub(crate) fn is_sealed(&self, graph: &Graph, node: Node) -> bool {
        graph.seals_fields(graph.node(node).parent)
            || self.is_sealed_except(graph, node, &mut Vec::new())
    }

    /// Whether an assumption of a node about its fields holds at present.
    pub(super) fn assumes(&self, graph: &Graph, node: Node, assumption: Flags) -> bool {
        graph.has(node, assumption) && (!self.unwinding || graph.has(node, Flags::ON_STACK))
    }

    /// Nodes in `seen` are in a cycle of references and count as sealed.
    fn is_sealed_except(&self, graph: &Graph, start: Node, seen: &mut Vec<Node>) -> bool {
        if graph.is_released(start) {
            return true;
        }
        let mut node = start;
        loop {
            let data = graph.node(node);
            if data.flags.contains(Flags::FORCE_SEALED) || data.parent == NO_NODE {
                return true;
            }
            let parent = graph.node(data.parent);
            if graph.seals_fields(data.parent) {
                return true;
            }
            if parent.phase == Phase::New
                || (parent.processed as usize) < parent.conjuncts.len()
                || attributes::awaits_members(graph, data.parent)
            {
                return false;
            }
            let assumes = |assumption| self.assumes(graph, data.parent, assumption);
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
            && !attributes::awaits_members(graph, node)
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
