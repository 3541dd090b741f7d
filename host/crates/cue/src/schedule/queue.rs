//! Wanting, queueing, parking and waking nodes.

use super::sealing;
use super::state::Schedule;
use crate::graph::{Flags, Graph, Phase, SkippedFields, Wait};
use crate::hosting::{Questions, Tracer, attributes};
use crate::{Node, Set};

impl Schedule {
    /// Wants a node and everything below it settled.
    pub(crate) fn want_final(&mut self, graph: &mut Graph, tracer: &Tracer, node: Node) {
        self.want_with(graph, tracer, node, Flags::FINAL);
    }

    /// Requests the evaluation of a node. `FINAL` or `BODY` selects which descendants are evaluated
    /// too.
    pub(crate) fn want_with(
        &mut self,
        graph: &mut Graph,
        tracer: &Tracer,
        node: Node,
        flags: Flags,
    ) {
        let node = graph.deref(node);
        if graph.node(node).flags & flags == flags {
            return;
        }
        graph.set(node, flags);
        if graph.node(node).phase == Phase::Settled {
            count_host_copies(graph, tracer, node);
            self.want_below(graph, tracer, node);
        } else {
            self.wanted.push(node);
        }
    }

    /// Passes the demand for a node on to its arcs.
    pub(crate) fn want_below(&mut self, graph: &mut Graph, tracer: &Tracer, node: Node) {
        let flags = graph.node(node).flags;
        if !flags.intersects(Flags::FINAL | Flags::BODY) || graph.node(node).arcs.is_empty() {
            return;
        }
        // A host may answer differently for a copy.
        let skipped = if tracer.is_active() {
            SkippedFields::Nothing
        } else {
            graph.skip_copy(node)
        };
        for at in (0..graph.node(node).arcs.len()).rev() {
            let Some(arc) = graph.node(node).arcs.get(at).copied() else {
                continue;
            };
            if skipped.covers(graph, arc) {
                continue;
            }
            if flags.contains(Flags::FINAL) || !attributes::is_only_declared(graph, arc) {
                self.want_final(graph, tracer, arc);
            }
        }
    }

    /// Whether a reader no longer has to wait for `wait`.
    pub(crate) fn has_ended(&self, graph: &Graph, questions: &Questions, wait: Wait) -> bool {
        match wait {
            Wait::Settled(node) => {
                let node = graph.deref(node);
                let data = graph.node(node);
                data.phase == Phase::Settled
                    || data.scalar.is_some()
                    || data.flags.contains(Flags::FROZEN)
            }
            Wait::Sealed(node) => sealing::can_settle(graph, node),
            Wait::Field(node, label) => {
                let node = graph.deref(node);
                match graph.field(node, label) {
                    _ if !graph.is_choosing(node) && graph.has_disjuncts(node) => true,
                    Some(_) => !graph.is_choosing(node) || graph.has(node, Flags::FROZEN),
                    None => self.stays_absent(graph, node, label),
                }
            }
            Wait::Answer(question) => !questions.is_open(question),
        }
    }

    /// Whether any of the waits of a node has ended.
    pub(crate) fn is_ready(&self, graph: &Graph, questions: &Questions, node: Node) -> bool {
        graph.state(node).is_none_or(|state| {
            state
                .waits
                .iter()
                .any(|wait| self.has_ended(graph, questions, *wait))
        })
    }

    /// Sets a node aside until `wait`, or another of its waits, ends.
    pub(crate) fn park(
        &mut self,
        graph: &mut Graph,
        questions: &mut Questions,
        node: Node,
        wait: Wait,
    ) {
        graph.state_mut(node).add_wait(wait);
        if !graph.has(node, Flags::PARKED) {
            graph.set(node, Flags::PARKED);
            self.parked.add(node);
        }
        register_waits(graph, questions, node);
    }

    /// Puts a node on the queue.
    pub(crate) fn enqueue(&mut self, graph: &mut Graph, node: Node) {
        if !graph.has(node, Flags::QUEUED) {
            graph.set(node, Flags::QUEUED);
            self.queue.push(node);
        }
    }

    /// Queues the nodes that wait for `node`.
    #[inline]
    pub(crate) fn wake(&mut self, graph: &mut Graph, node: Node) {
        if graph
            .state(node)
            .is_some_and(|state| !state.waiters.is_empty())
        {
            self.enqueue_waiters(graph, node);
        }
    }

    /// Queues those waiters of an unsettled node that can go on, such as the fields that only a
    /// task which has now finished could change.
    pub(super) fn wake_ready(&mut self, graph: &mut Graph, questions: &Questions, node: Node) {
        if graph
            .state(node)
            .is_none_or(|state| state.waiters.is_empty())
        {
            return;
        }
        let mut waiters = std::mem::take(&mut graph.state_mut(node).waiters);
        let mut seen = Set::default();
        waiters.retain(|waiter| {
            if !graph.has(*waiter, Flags::PARKED) || !seen.insert(*waiter) {
                return false;
            }
            let is_ready = *waiter != node && self.is_ready(graph, questions, *waiter);
            if is_ready {
                self.enqueue(graph, *waiter);
            }
            !is_ready
        });
        graph.state_mut(node).waiters = waiters;
    }

    fn enqueue_waiters(&mut self, graph: &mut Graph, node: Node) {
        for waiter in std::mem::take(&mut graph.state_mut(node).waiters) {
            self.enqueue(graph, waiter);
        }
    }

    /// Wants a node settled, but nothing below it.
    pub(crate) fn want_value(&mut self, node: Node) {
        self.wanted.push(node);
    }

    /// Ends an attempt of the main loop. The arcs of a node that did not settle are still wanted.
    pub(crate) fn end_attempt(&mut self, graph: &mut Graph, tracer: &Tracer, node: Node) {
        let node = graph.deref(node);
        if graph.node(node).phase != Phase::Settled {
            self.want_below(graph, tracer, node);
            self.parked.add(node);
        }
    }

    /// Queues a parked node again, whether or not a wait has ended.
    pub(crate) fn retry(&mut self, graph: &mut Graph, node: Node) {
        graph.clear(node, Flags::PARKED);
        self.enqueue(graph, node);
    }
}

/// Counts the memory for the copies that a host makes of a wanted scalar.
pub(crate) fn count_host_copies(graph: &mut Graph, tracer: &Tracer, node: Node) {
    const COPIES: usize = 4;
    if tracer.is_active()
        && let Some(scalar) = graph.node(node).scalar
    {
        graph.count_heap(COPIES * graph.scalars.size(scalar));
    }
}

/// Registers a parked node with each node and question that it waits for, so that they wake it.
pub(crate) fn register_waits(graph: &mut Graph, questions: &mut Questions, node: Node) {
    for wait in graph.state_mut(node).waits.clone() {
        if let Wait::Answer(question) = wait {
            questions.add_waiter(question, node);
        }
        for holder in sealing::holders(graph, wait) {
            add_waiter(graph, holder, node);
        }
    }
}

fn add_waiter(graph: &mut Graph, node: Node, waiter: Node) {
    let state = graph.state_mut(node);
    if state.waiters.last() != Some(&waiter) {
        state.waiters.push(waiter);
    }
}
