//! Breaks deadlocks among parked nodes.
//!
//! Parked nodes and what they wait for form a graph. When the queue is empty, a strongly connected
//! component that waits for nothing outside itself, and so for no open question, is a deadlock. One
//! of its members is allowed to read an unfinished value. Nodes that merely wait for a deadlock are
//! left alone: they see the finished result.
//!
//! A search starts at nodes that were parked since the last one and ends at the first deadlock, so
//! its cost does not depend on how many other nodes are parked.

use thin_vec::ThinVec;

use super::state::Schedule;
use crate::graph::{Conjunct, Flags, Graph, NO_NODE, Task, Tasks, Wait, versions};
use crate::hosting::Questions;
use crate::program::{Expr, ExprId, Operator};
use crate::{Map, Node, QuestionId, Set};

/// The target of an edge in the wait-for graph.
#[derive(Clone, Copy, PartialEq)]
enum Awaited {
    Node(Node),
    Answer(QuestionId),
}

/// What a search knows of a node.
#[derive(Clone, Copy)]
enum Visit {
    /// Its component is not complete; it has this position among the open nodes.
    Open(usize),
    /// It waits for an answer, directly or not.
    NeedsAnswer,
    /// Nothing in its component can be released.
    Exhausted,
}

/// What a search for deadlocks works on. It evaluates nothing: it sets flags and queues one node.
struct Deadlocks<'s> {
    graph: &'s mut Graph,
    schedule: &'s mut Schedule,
    questions: &'s Questions,
}

impl Deadlocks<'_> {
    /// Breaks one deadlock. Returns whether there was one.
    pub(super) fn break_one(&mut self) -> bool {
        let mut visits = Map::default();
        loop {
            while let Some(start) = self.schedule.parked.next_candidate() {
                if self.is_parked(start)
                    && !visits.contains_key(&start)
                    && self.release_from(start, &mut visits)
                {
                    self.schedule.parked.changed = true;
                    return true;
                }
            }
            if self.questions.any_open()
                || !self.schedule.wanted.is_empty()
                || !std::mem::take(&mut self.schedule.parked.changed)
            {
                return false;
            }
            self.reconsider_parked();
        }
    }

    fn is_parked(&self, node: Node) -> bool {
        self.graph.has(node, Flags::PARKED) && self.graph.node(node).forward == NO_NODE
    }

    /// Makes every parked node a candidate: without open questions, none may stay parked.
    fn reconsider_parked(&mut self) {
        self.schedule.parked.since = std::mem::take(&mut self.schedule.parked.since)
            .into_iter()
            .filter(|(node, _)| self.is_parked(*node))
            .collect();
        let mut all: Vec<Node> = self.schedule.parked.since.keys().copied().collect();
        self.schedule.parked.sort_oldest_first(&mut all);
        self.schedule.parked.fresh = all;
    }

    /// Breaks the first deadlock that a node leads to. This is the path-based algorithm for
    /// strongly connected components, which completes a component only after all that it leads to.
    fn release_from(&mut self, start: Node, visits: &mut Map<Node, Visit>) -> bool {
        let (mut open, mut roots) = (vec![start], vec![0]);
        let mut path = vec![(0, waiting_on(self.graph, start).into_iter())];
        visits.insert(start, Visit::Open(0));
        while let Some((position, edges)) = path.last_mut() {
            self.graph.count_visits(1);
            let visit = match edges.next() {
                Some(Awaited::Node(next)) if self.is_parked(next) => {
                    *visits.entry(next).or_insert_with(|| {
                        path.push((open.len(), waiting_on(self.graph, next).into_iter()));
                        roots.push(open.len());
                        open.push(next);
                        Visit::Open(open.len() - 1)
                    })
                }
                Some(Awaited::Answer(question)) if self.questions.is_open(question) => {
                    Visit::NeedsAnswer
                }
                Some(_) => continue,
                None => {
                    if let Some(root) = roots.pop_if(|root| root == position) {
                        if self.release(&open[root..]) {
                            self.schedule.parked.candidates.extend(open);
                            return true;
                        }
                        visits.extend(open.drain(root..).map(|node| (node, Visit::Exhausted)));
                    }
                    path.pop();
                    continue;
                }
            };
            match visit {
                Visit::Open(earlier) => {
                    roots.truncate(roots.partition_point(|root| *root <= earlier))
                }
                Visit::Exhausted => {}
                Visit::NeedsAnswer => {
                    visits.extend(open.into_iter().map(|node| (node, Visit::NeedsAnswer)));
                    return false;
                }
            }
        }
        false
    }

    /// Releases one member of a deadlock. Remedies that assume less are tried first, each on the
    /// oldest member first.
    fn release(&mut self, members: &[Node]) -> bool {
        let mut members = members.to_vec();
        self.schedule.parked.sort_oldest_first(&mut members);
        let remedies: [fn(&mut Self, Node) -> bool; 7] = [
            Self::missed_its_wake,
            Self::stop_deferring,
            |search, node| {
                search.end_wait(node, |search, wait| matches!(wait, Wait::Settled(other) if search.has_all_fields(search.graph.deref(other))))
            },
            |search, node| {
                search
                    .graph
                    .state(node)
                    .is_none_or(|state| state.tasks.is_empty())
                    && search.end_wait(node, |_, wait| matches!(wait, Wait::Sealed(_)))
            },
            Self::postpone_bounds,
            // A branch that depends on the result of its own disjunction fails in any order of
            // evaluation.
            |search, node| search.waits_for_its_choice(node) && search.end_wait(node, |_, _| true),
            |search, node| search.end_wait(node, |_, _| true),
        ];
        let released = remedies
            .into_iter()
            .find_map(|remedy| members.iter().copied().find(|node| remedy(self, *node)));
        released
            .inspect(|node| self.schedule.enqueue(self.graph, *node))
            .is_some()
    }

    fn waits(&self, node: Node) -> ThinVec<Wait> {
        self.graph
            .state(node)
            .map_or_else(ThinVec::new, |state| state.waits.clone())
    }

    /// Whether a wait has ended without waking the node. True once for each wait.
    fn missed_its_wake(&mut self, node: Node) -> bool {
        self.waits(node).into_iter().any(|wait| {
            self.schedule.has_ended(self.graph, self.questions, wait)
                && self.schedule.parked.retried.insert((node, wait))
        })
    }

    /// Has a node let its fields settle, if it has put that off.
    fn stop_deferring(&mut self, node: Node) -> bool {
        let has_deferred = self.graph.finality.deferred.remove(&node);
        if has_deferred {
            self.graph.finality.deadlocked.insert(node);
            self.graph.clear(node, Flags::PARKED);
        }
        has_deferred
    }

    /// Whether all that a node has left to compute is patterns, which add no fields.
    fn has_all_fields(&self, node: Node) -> bool {
        let is_pattern = |task: &Task| matches!(task, Task::Pattern { .. });
        self.graph.state(node).is_some_and(|state| {
            !state.tasks.is_empty()
                && state.tasks.iter().all(is_pattern)
                && state.disjunctions.is_empty()
        }) && self.schedule.is_sealed(self.graph, node)
    }

    /// Ends the first eligible wait of a node by accepting the awaited node as it is. Returns
    /// whether there was one.
    fn end_wait(&mut self, node: Node, is_eligible: fn(&Self, Wait) -> bool) -> bool {
        for wait in self.waits(node) {
            let (other, flag) = match wait {
                Wait::Settled(other) => (self.graph.deref(other), Flags::FROZEN),
                Wait::Sealed(other) => (other, Flags::FORCE_SEALED),
                Wait::Answer(_) => continue,
            };
            if !self.graph.has(other, flag) && is_eligible(self, wait) {
                self.graph.set(other, flag);
                return true;
            }
        }
        false
    }

    /// Whether a node in a fork waits, transitively, for the choice among the forks. Paths through
    /// structs and lists do not count, since their fields can be read early.
    fn waits_for_its_choice(&self, node: Node) -> bool {
        if !self.graph.has(node, Flags::FORKED) {
            return false;
        }
        let fork = versions::innermost_fork(self.graph, node);
        if fork == NO_NODE {
            return false;
        }
        let choice = [fork, versions::canonical(self.graph, fork)];
        let mut seen = Set::default();
        let mut open = vec![node];
        while let Some(at) = open.pop() {
            for other in waiting_on(self.graph, at) {
                let Awaited::Node(other) = other else {
                    continue;
                };
                if self.graph.has_structure(other) || !seen.insert(other) {
                    continue;
                }
                if choice.contains(&other) {
                    return true;
                }
                open.push(other);
            }
        }
        false
    }

    /// Postpones the bounds of a node that has a default and no other task, since their operands
    /// wait for it. Returns whether it did.
    fn postpone_bounds(&mut self, node: Node) -> bool {
        let Some(state) = self
            .graph
            .state(node)
            .filter(|state| !state.tasks.is_empty())
        else {
            return false;
        };
        let bound = |task: &Task| match task {
            Task::Conjunct(conjunct) => bound_of(self.graph, *conjunct).map(|_| (node, *conjunct)),
            _ => None,
        };
        let has_default = state
            .disjunctions
            .iter()
            .any(|disjunction| self.graph.code().marks_default(disjunction.expr));
        let Some(bounds) = state
            .tasks
            .iter()
            .map(bound)
            .collect::<Option<Vec<_>>>()
            .filter(|_| has_default)
        else {
            return false;
        };
        self.schedule.postponed.extend(bounds);
        let state = self.graph.state_mut(node);
        state.tasks = Tasks::default();
        state.clear_waits();
        self.graph.clear(node, Flags::PARKED);
        true
    }
}

impl Schedule {
    /// The next node to attempt: queued nodes, then wanted ones. While a node lets its fields be
    /// read early, deadlocks are broken before wanted nodes start, so that only its dependencies
    /// see the unfinished fields.
    pub(crate) fn next_node(&mut self, graph: &mut Graph, questions: &Questions) -> Option<Node> {
        let is_due = self.queue.is_empty() && (self.urgent || self.wanted.is_empty());
        if is_due
            && !(Deadlocks {
                graph,
                schedule: self,
                questions,
            })
            .break_one()
        {
            self.urgent = false;
        }
        self.queue
            .pop()
            .inspect(|node| graph.clear(*node, Flags::QUEUED))
            .or_else(|| self.wanted.pop())
    }
}

/// The edges of the wait-for graph from a node.
fn waiting_on(graph: &Graph, node: Node) -> Vec<Awaited> {
    let mut out = Vec::new();
    let Some(state) = graph.state(node) else {
        return out;
    };
    if !graph.has(node, Flags::PARKED) {
        return out;
    }
    for wait in &state.waits {
        match wait {
            Wait::Settled(other) => out.push(Awaited::Node(graph.deref(*other))),
            Wait::Sealed(other) => {
                let mut at = graph.node(*other).parent;
                while at != NO_NODE && !graph.seals_fields(at) {
                    out.push(Awaited::Node(at));
                    at = graph.node(at).parent;
                }
                let sources = graph
                    .node(*other)
                    .state
                    .as_ref()
                    .map_or(&[][..], |state| &state.sources);
                out.extend(
                    sources
                        .iter()
                        .map(|source| Awaited::Node(graph.node(*source).parent))
                        .filter(|other| *other != Awaited::Node(NO_NODE)),
                );
            }
            Wait::Answer(question) => out.push(Awaited::Answer(*question)),
        }
    }
    out
}

/// The open questions that a node waits for, directly or by others.
pub(crate) fn waits_for(graph: &Graph, questions: &Questions, node: Node) -> Vec<QuestionId> {
    let mut seen = Set::default();
    let mut out = Vec::new();
    let mut stack = vec![graph.deref(node)];
    while let Some(node) = stack.pop() {
        if !seen.insert(node) {
            continue;
        }
        for other in waiting_on(graph, node) {
            match other {
                Awaited::Node(other) => stack.push(other),
                Awaited::Answer(question) if questions.is_open(question) => out.push(question),
                Awaited::Answer(_) => {}
            }
        }
    }
    out.sort_unstable();
    out.dedup();
    out
}

pub(crate) fn bound_of(graph: &Graph, conjunct: Conjunct) -> Option<(Operator, ExprId)> {
    if let Expr::Bound { operator, operand } = graph.code().expr(conjunct.expr) {
        Some((operator, operand))
    } else {
        None
    }
}
