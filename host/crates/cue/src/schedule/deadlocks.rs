//! Breaks deadlocks among parked nodes.
//!
//! Parked nodes and what they wait for form a graph. When the queue is empty, a strongly connected
//! component that waits for nothing outside itself, and so for no open question, is a deadlock. If
//! it has no [`super::weakest_links`], one of its members is allowed to read an unfinished value.
//! Nodes that merely wait for a deadlock are left alone: they see the finished result.
//!
//! A search starts at nodes that were parked since the last one and ends at the first deadlock, so
//! its cost does not depend on how many other nodes are parked.

use thin_vec::ThinVec;

use super::state::Schedule;
use super::wait_graph::{WaitGraph, WaitGraphExtent};
use super::{queue, sealing};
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
enum VisitState {
    /// The node's component is not complete. The number is its position among the open nodes.
    Open(usize),
    /// It waits for an answer, directly or not.
    NeedsAnswer,
    /// Nothing in its component can be released.
    Exhausted,
}

/// What a search for deadlocks works on. It evaluates nothing: it sets flags and queues one node.
struct DeadlockSearch<'s> {
    graph: &'s mut Graph,
    schedule: &'s mut Schedule,
    questions: &'s mut Questions,
}

impl DeadlockSearch<'_> {
    /// Breaks one deadlock. Returns whether there was one.
    ///
    /// The search starts from nodes that were parked since the last call. If those lead to no
    /// deadlock and no question is open, all parked nodes are searched again, provided that
    /// something has changed since they last were.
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
            if self.questions.any_open() || !std::mem::take(&mut self.schedule.parked.changed) {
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

    /// Breaks the first deadlock that `start` leads to, and returns whether there was one. This is
    /// the path-based algorithm for strongly connected components, which completes a component only
    /// after all components that it leads to.
    fn release_from(&mut self, start: Node, visits: &mut Map<Node, VisitState>) -> bool {
        // `open` holds the nodes of incomplete components, `roots` the position at which each of
        // these components starts, and `path` the edges that the search has yet to follow.
        let mut open = vec![start];
        let mut roots = vec![0];
        let mut path = vec![(0, waiting_on(self.graph, start).into_iter())];
        visits.insert(start, VisitState::Open(0));

        while let Some((position, edges)) = path.last_mut() {
            self.graph.count_visits(1);
            let visit = match edges.next() {
                Some(Awaited::Node(next)) if self.is_parked(next) => {
                    *visits.entry(next).or_insert_with(|| {
                        path.push((open.len(), waiting_on(self.graph, next).into_iter()));
                        roots.push(open.len());
                        open.push(next);
                        VisitState::Open(open.len() - 1)
                    })
                }
                Some(Awaited::Answer(question)) if self.questions.is_open(question) => {
                    VisitState::NeedsAnswer
                }
                Some(_) => continue,
                None => {
                    if let Some(root) = roots.pop_if(|root| root == position) {
                        if self.release(&open[root..]) {
                            self.schedule.parked.candidates.extend(open);
                            return true;
                        }
                        visits.extend(open.drain(root..).map(|node| (node, VisitState::Exhausted)));
                    }
                    path.pop();
                    continue;
                }
            };

            match visit {
                VisitState::Open(earlier) => {
                    roots.truncate(roots.partition_point(|root| *root <= earlier))
                }
                VisitState::Exhausted => {}
                VisitState::NeedsAnswer => {
                    visits.extend(open.into_iter().map(|node| (node, VisitState::NeedsAnswer)));
                    return false;
                }
            }
        }
        false
    }

    /// Lets some member of a deadlock go on, or makes one wait for an answer that the deadlock
    /// still needs. Returns false if neither is possible.
    ///
    /// `members` are parked nodes that wait only for each other. The remedies must stay in this
    /// order, from a plain retry to reading an unfinished value, because the later ones assume more
    /// and can make the evaluation fail. Each retry is allowed once per node and wait, so that the
    /// search ends.
    fn release(&mut self, members: &[Node]) -> bool {
        let mut members = members.to_vec();
        self.schedule.parked.sort_oldest_first(&mut members);
        if let Some(node) = members
            .iter()
            .copied()
            .find(|node| self.missed_its_wake(*node))
        {
            self.schedule.enqueue(self.graph, node);
            return true;
        }

        // A closer look at single tasks may show work that can go on, or a link that can be cut.
        let waits = WaitGraph::new(
            self.graph,
            self.schedule,
            self.questions,
            WaitGraphExtent::Parts,
        )
        .of_waits(members.iter().copied().map(Wait::Settled));
        let cycles = waits.cycles();
        let questions = Vec::from_iter(waits.open_questions());
        let mut runnable = waits.runnable;
        runnable.retain(|attempt| self.schedule.parked.retried.insert(*attempt));
        for (node, _) in &runnable {
            self.schedule.retry(self.graph, *node);
        }
        if !runnable.is_empty() || self.schedule.break_cycles(self.graph, &cycles) {
            return true;
        }

        let mut inner = cycles
            .iter()
            .map(|cycle| cycle.members.iter().map(|(node, _)| *node).collect());
        if inner.any(|nodes| self.read_unfinished(nodes)) {
            return true;
        }

        let Some((question, node)) = questions.get(questions.len() / 2).zip(members.first()) else {
            return self.read_unfinished(members);
        };
        self.graph
            .state_mut(*node)
            .add_wait(Wait::Answer(*question));
        queue::register_waits(self.graph, self.questions, *node);
        true
    }

    /// Lets one member read an unfinished value. Remedies that assume less are tried first, each on
    /// the oldest member first.
    fn read_unfinished(&mut self, mut members: Vec<Node>) -> bool {
        self.schedule.parked.sort_oldest_first(&mut members);
        let remedies: [fn(&mut Self, Node) -> bool; 5] = [
            // `a: {x: 1, [or(names)]: int}, names: [for k, _ in a {k}]`
            |search, node| search.end_wait(node, Self::has_all_fields),
            // `a: {kind: *"x" | string, *{kind: "x"} | table[kind]}`
            |search, node| {
                search
                    .graph
                    .state(node)
                    .is_none_or(|state| state.tasks.is_empty())
                    && search.end_wait(node, |_, wait| matches!(wait, Wait::Sealed(_)))
            },
            // `min: *1 | int, min: <max, max: >min`
            Self::postpone_bounds,
            // In `c: *1 | d, d: c + 1`, the second branch fails in any order of evaluation.
            |search, node| search.waits_for_its_choice(node) && search.end_wait(node, |_, _| true),
            // `a: b + 1, b: a - 1`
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
                && self.schedule.parked.retried.insert((node, Some(wait)))
        })
    }

    /// Whether all that an awaited node has left to compute is patterns, which add no fields.
    fn has_all_fields(&self, wait: Wait) -> bool {
        let Wait::Settled(node) = wait else {
            return false;
        };
        let node = self.graph.deref(node);
        let is_pattern = |task: &Task| matches!(task, Task::Pattern { .. });
        self.graph.state(node).is_some_and(|state| {
            !state.tasks.is_empty()
                && state.tasks.iter().all(is_pattern)
                && state.disjunctions.is_empty()
        }) && sealing::is_sealed(self.graph, node)
    }

    /// Ends the first eligible wait of a node by accepting the awaited node as it is. Returns
    /// whether there was one.
    fn end_wait(&mut self, node: Node, is_eligible: fn(&Self, Wait) -> bool) -> bool {
        self.waits(node)
            .into_iter()
            .any(|wait| is_eligible(self, wait) && self.force(wait))
    }

    /// Ends a wait by accepting the awaited node as it is. Returns false if that was done before,
    /// and for a wait for an answer.
    fn force(&mut self, wait: Wait) -> bool {
        let graph = &mut *self.graph;
        match wait {
            Wait::Settled(node) => graph.set_once(graph.deref(node), Flags::FROZEN),
            Wait::Field(node, label) => {
                let node = graph.deref(node);
                self.schedule.assumptions.absent.insert((node, label))
                    | graph.set_once(node, Flags::FROZEN)
            }
            Wait::Sealed(node) => {
                let node = versions::canonical(graph, node);
                graph.finality.released.insert(node)
            }
            Wait::Answer(_) => false,
        }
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
    /// The next node to attempt: queued nodes, then wanted ones, then the members of deadlocks.
    pub(crate) fn next_node(
        &mut self,
        graph: &mut Graph,
        questions: &mut Questions,
    ) -> Option<Node> {
        while let Some(node) = self.progressed.pop_first() {
            self.wake_ready(graph, questions, node);
        }
        let mut search = DeadlockSearch {
            graph,
            schedule: self,
            questions,
        };
        while search.schedule.queue.is_empty()
            && search.schedule.wanted.is_empty()
            && search.break_one()
        {}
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
        out.extend(
            sealing::holders(graph, *wait)
                .into_iter()
                .map(Awaited::Node),
        );
        if let Wait::Answer(question) = wait {
            out.push(Awaited::Answer(*question));
        }
    }
    out
}

/// The operator and the operand of a conjunct that is a bound, such as `<max`.
pub(crate) fn bound_of(graph: &Graph, conjunct: Conjunct) -> Option<(Operator, ExprId)> {
    if let Expr::Bound { operator, operand } = graph.code().expr(conjunct.expr) {
        Some((operator, operand))
    } else {
        None
    }
}
