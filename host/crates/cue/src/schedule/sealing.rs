//! A node is *sealed* when no further conjunct can reach it from its ancestors. Only then can it
//! settle.
//!
//! This is unrelated to a *closed* struct, which refuses fields.

use super::state::Schedule;
use super::{pending, reach};
use crate::Node;
use crate::graph::{Flags, Graph, NO_NODE, Phase, Task, Wait};
use crate::hosting::attributes;
use crate::intern::Label;

/// How many waiting comprehensions are searched for a name. Only generated code has more.
const NAMING_TASKS: usize = 128;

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

    /// Whether `a.b` still waits for `for k, v in input {a: (k): v}` when the unnamed fields of a node
    /// may settle. That gives the loop a chance to read its input first. A session that requires final
    /// values gets this order from `WaitGraph::safer_links`.
    pub(crate) fn holds_partly_named(&self, graph: &Graph, node: Node) -> bool {
        !graph.finality.is_required && !self.partly_named_may_settle.contains(&node)
    }

    /// Whether the field at a path waits for a task although the unnamed fields of its node may settle.
    pub(super) fn holds_back(&self, graph: &Graph, node: Node, task: Task, path: &[Label]) -> bool {
        pending::names(graph, task, path)
            || self.holds_partly_named(graph, node)
                && reach::of_task(graph, task, path).is_some_and(|reach| reach > 0)
    }

    fn is_held_back(&self, graph: &Graph, node: Node, path: &[Label]) -> bool {
        let mut tasks = graph.tasks_near(node, path).take(NAMING_TASKS);
        tasks.any(|task| self.holds_back(graph, node, *task, path))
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
                    && self.is_held_back(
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
