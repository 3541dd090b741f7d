//! Evaluates the forks of a disjunction.

use thin_vec::ThinVec;

use super::evaluator::Evaluator;
use crate::check::Seen;
use crate::graph::{
    BottomId, CycleType, DefaultMode, ErrorCode, Flags, Leaf, OneOfMany, Reason, Run, Stop, spans,
    versions,
};
use crate::intern::Label;
use crate::program::{ExprId, Presence};
use crate::rules::{FEW, defaults, equality, errors, references};
use crate::schedule::sealing;
use crate::{Map, Node};

/// How many levels of fields are hashed to find duplicates in a large disjunction.
const DIGEST_DEPTH: u32 = 4;

/// A fork of fewer choices than this is not searched for conflicts before it is forked again. The
/// search would cost more than it saves.
const UNCHECKED_CHOICES: usize = 3;

/// How many levels below its fields such a search goes.
const CONFLICT_DEPTH: u32 = 4;

impl Evaluator {
    /// Evaluates the forks of a node and keeps those that do not fail. Incomplete forks are dropped
    /// too: the node is sealed, so nothing can complete them. Returns whether the node has changed
    /// and needs another round.
    ///
    /// A fork is a copy of the node with one branch chosen, and a leaf is a value that survives. A
    /// fork with unfinished parts makes the node wait. Only if a cycle was broken by assuming the
    /// node to be valid does such a fork count as surviving, and that assumption is recorded for
    /// `crate::check`.
    pub(super) fn evaluate_forks(&mut self, node: Node) -> Run<bool> {
        let Some(forks) = self.graph.state(node).and_then(|state| state.forks.clone()) else {
            return Ok(false);
        };
        if let Some(case) = self.only_case(node, &forks.live)? {
            self.tracer
                .add_to(&mut self.graph, case, self.tracer.reads());
            return self.conclude(node, defaults::leaves_of(&self.graph, case));
        }

        let mut leaves: Vec<Leaf> = Vec::new();
        let mut by_digest: Map<u64, Vec<usize>> = Map::default();
        let mut known = Vec::new();
        let mut failed = Vec::new();
        // A struct or a list can be chosen before all of it is known, but no other value can.
        let mut unfinished = OneOfMany::default();
        let mut is_needed = false;
        let mut assumed = Vec::new();
        for fork in &forks.live {
            let before = unfinished.all.len();
            let has_failed = self.look_for_errors(*fork, false, &mut unfinished)?;
            let is_finished = unfinished.all.len() == before;
            if !is_finished {
                let fork = self.graph.deref(*fork);
                is_needed |= !self.is_evaluated(fork) && !self.has_only_declarations_left(fork);
                if is_needed || !self.schedule.assumptions.valid.contains(&node) {
                    continue;
                }
            }

            // The reads of a branch decided whether it survives.
            let read = self.graph.node(self.graph.deref(*fork)).trace;
            self.tracer.add_to(&mut self.graph, node, read);
            let bottom = if has_failed {
                self.graph.final_error_in(*fork)
            } else {
                errors::in_members(&self.graph, *fork)
            };
            if bottom != BottomId::NONE {
                failed.push(bottom);
                continue;
            }

            self.effects.inherit_from_fork(&mut self.graph, node, *fork);
            for mut leaf in defaults::leaves_of(&self.graph, *fork) {
                defaults::unite_keys(&self.graph, &mut leaf, &mut known);
                if !is_finished || self.schedule.assumptions.valid.contains(fork) {
                    // It cannot be compared with the others yet.
                    assumed.push(leaf);
                    continue;
                }
                let digest = if forks.live.len() > FEW {
                    equality::digest(&self.graph, leaf.value, DIGEST_DEPTH)
                } else {
                    0
                };
                self.add_leaf(&mut leaves, by_digest.entry(digest).or_default(), leaf)?;
            }
        }

        if is_needed {
            self.await_parts(unfinished)?;
        } else {
            self.await_errors(node, unfinished)?;
        }
        if self.withhold_choice(node, &forks, !failed.is_empty())? {
            return Ok(false);
        }

        if !assumed.is_empty()
            && sealing::can_settle(&self.graph, node)
            && versions::canonical(&self.graph, node) == node
        {
            self.record(node, Seen::Valid);
        }
        leaves.extend(assumed);

        if leaves.is_empty() {
            let spans = vec![spans::of_expr(&self.graph, forks.disjunction.0)];
            let code = errors::disjunction_code(&self.graph, &failed);
            let bottom = self.bottom(code, node, Reason::Disjunction(failed), spans);
            self.graph.fail(node, bottom);
            let state = self.graph.state_mut(node);
            state.disjunctions.clear();
            state.forks = None;
            return Ok(true);
        }

        for bottom in failed {
            self.note_swallowed(bottom);
        }
        // In `*("a" & x) | "b"`, an unknown `x` may rule out the default.
        let is_provisional = |fork: &Node| {
            let data = self.graph.node(self.graph.deref(*fork));
            (data.scalar.is_some() || self.may_pass_on_default(*fork))
                && data.bottom == BottomId::NONE
                && data.flags.contains(Flags::UNKNOWN)
        };
        if self.graph.finality.tracks_skipped_code
            && leaves.len() > 1
            && forks.live.iter().any(is_provisional)
        {
            self.graph.set(node, Flags::UNKNOWN);
        }

        // The surviving disjuncts supersede an incomplete error of the node.
        if self.graph.error_code(node) == Some(ErrorCode::Incomplete) {
            self.graph.node_mut(node).bottom = BottomId::NONE;
        }
        self.conclude(node, leaves)
    }

    /// Whether a fork has disjunctions of its own, whose default may become that of its choice.
    fn may_pass_on_default(&self, fork: Node) -> bool {
        self.graph.state(fork).is_some_and(|state| {
            let branch = state.choices.last();
            state.leaves.len() > 1 && branch.is_some_and(|branch| branch.mode != DefaultMode::Not)
        })
    }

    /// For a recursive call such as `#F & {in: x}`, returns the fork that accepts the arguments, if
    /// exactly one does. Its other fields are left unevaluated, as in a call without cases, so that
    /// the recursion goes only as deep as its result is read.
    fn only_case(&mut self, call: Node, forks: &[Node]) -> Run<Option<Node>> {
        if !self.graph.has(call, Flags::BINDING)
            || !self.graph.has(call, Flags::CYCLIC)
            || self.graph.has(call, Flags::CYCLIC_ANCESTOR)
        {
            return Ok(None);
        }

        let is_argument = |arc: &&Node| {
            self.graph
                .node(**arc)
                .conjuncts
                .iter()
                .any(|conjunct| self.graph.info(conjunct.info).cycle != CycleType::Cyclic)
        };
        let arguments: Vec<Label> = self
            .graph
            .node(call)
            .arcs
            .iter()
            .filter(is_argument)
            .map(|arc| self.graph.node(*arc).label)
            .collect();

        let mut accepting = None;
        for &fork in forks {
            if self.accepts_arguments(fork, &arguments)? && accepting.replace(fork).is_some() {
                return Ok(None);
            }
        }
        Ok(accepting)
    }

    /// Whether neither a fork nor any of its fields with these labels has failed.
    fn accepts_arguments(&mut self, fork: Node, arguments: &[Label]) -> Run<bool> {
        self.ensure_arcs(fork)?;
        for label in arguments {
            let Some(argument) = self.graph.field(fork, *label) else {
                continue;
            };
            let is_refused = self.has_final_error(argument)?;
            self.tracer.read(&self.graph, argument);
            if is_refused {
                return Ok(false);
            }
        }
        Ok(self.graph.error_code(fork).is_none())
    }

    /// A conflict among the fields that a fork has so far. No further branch can undo it, and each
    /// undecided disjunction would otherwise double the number of forks that fail of it.
    pub(super) fn early_conflict(&mut self, fork: Node) -> Run<Option<BottomId>> {
        if self
            .graph
            .state(fork)
            .is_none_or(|state| state.choices.len() < UNCHECKED_CHOICES)
        {
            return Ok(None);
        }

        let mut open = vec![(fork, 0)];
        while let Some((node, depth)) = open.pop() {
            for arc in self.graph.node(node).arcs.clone() {
                if self.graph.node(arc).presence == Presence::Optional {
                    continue;
                }
                self.try_settle(arc)?;
                let arc = self.graph.deref(arc);
                let bottom = self.graph.node(arc).bottom;
                if errors::is_conflict(&self.graph, bottom) {
                    return Ok(Some(bottom));
                }
                if depth < CONFLICT_DEPTH {
                    open.push((arc, depth + 1));
                }
            }
        }
        Ok(None)
    }

    /// Whether a fork is a struct that only waits for its conditions, loops and computed labels.
    fn has_only_declarations_left(&self, fork: Node) -> bool {
        let mut tasks = self.graph.tasks_near(fork, &[]).peekable();
        self.graph.is_struct(fork)
            && !self.graph.is_choosing(fork)
            && tasks.peek().is_some()
            && tasks.all(|task| task.is_declaration())
    }

    /// Whether there is a final error at or below a node. Stops at the first.
    pub(super) fn has_final_error(&mut self, node: Node) -> Run<bool> {
        let mut unfinished = OneOfMany::default();
        let found = self.look_for_errors(node, false, &mut unfinished)?;
        self.await_parts(unfinished).map(|()| found)
    }

    /// Evaluates a node and its descendants without stopping at errors.
    pub(super) fn evaluate_below(&mut self, node: Node) -> Run<()> {
        let mut unfinished = OneOfMany::default();
        self.look_for_errors(node, true, &mut unfinished)?;
        self.await_parts(unfinished)
    }

    /// Evaluates a node and its descendants, and returns whether one has a final error. The search
    /// ends at the first error, unless `past_errors` is set. If it does not end early, the parts
    /// that have to wait are offered to `unfinished`.
    pub(super) fn look_for_errors(
        &mut self,
        node: Node,
        past_errors: bool,
        unfinished: &mut OneOfMany,
    ) -> Run<bool> {
        let mut found = false;
        let mut stack = vec![node];
        let mut waits = Vec::new();
        let before = self.graph.timeline.context;
        while let Some(node) = stack.pop() {
            self.step(node, ExprId::NONE)?;
            match self.ensure_arcs(node) {
                Ok(()) => {}
                Err(Stop::Limit) => return Err(Stop::Limit),
                Err(Stop::Wait(wait)) => {
                    let at = self.graph.deref(node);
                    if !self.graph.is_final(self.graph.node(at).bottom) {
                        if self.graph.has(at, Flags::ON_STACK) {
                            continue;
                        }
                        waits.push((wait, at));
                        // A search that will not wait has to see the conflicts that are there
                        // already.
                        if !self.schedule.assumptions.valid.contains(&self.reading.node) {
                            continue;
                        }
                    }
                }
            }

            let node = self.graph.deref(node);
            let data = self.graph.node(node);
            found |= self.graph.is_final(data.bottom);
            if found && !past_errors {
                // The error ends the search, whatever else is finished by then.
                self.graph.timeline.context = before;
                self.read_clock(node, |clocks, _, node| clocks.of(node).own);
                return Ok(true);
            }
            stack.extend(data.arcs.iter().rev().filter(|arc| {
                let arc = self.graph.node(**arc);
                arc.presence != Presence::Optional && !arc.flags.contains(Flags::ON_STACK)
            }));
        }

        for (wait, at) in waits {
            unfinished.offer(wait, at.0);
        }
        Ok(found)
    }

    /// Replaces a node by the chosen fork.
    ///
    /// From now on, `Graph::deref` leads from the node to the fork, and from each old field to the
    /// fork's field of the same label. The demand for the node and its subscribers (the nodes that
    /// referred to it before it was sealed) must move along, or they would miss the chosen branch.
    pub(super) fn forward(&mut self, node: Node, fork: Node) -> Run<()> {
        self.graph.node_mut(node).forward = fork;
        self.graph.node_mut(fork).presence = self.graph.node(node).presence;
        let wanted = self.graph.node(node).flags & (Flags::FINAL | Flags::BODY);
        if !wanted.is_empty() {
            self.schedule
                .want_with(&mut self.graph, &self.tracer, fork, wanted);
        }

        if let Some(state) = self
            .graph
            .state(node)
            .filter(|own| !own.subscribers.is_empty())
        {
            let subscribers = state.subscribers.clone();
            self.graph.state_mut(fork).subscribers.extend(subscribers);
        }

        // Nodes that refer to one of the old fields get the conjuncts of the new one.
        for arc in self.graph.node(node).arcs.clone() {
            let label = self.graph.node(arc).label;
            let Some(new) = self.graph.find_arc(fork, label) else {
                continue;
            };
            let subscribers = self
                .graph
                .state(arc)
                .map_or_else(ThinVec::new, |state| state.subscribers.clone());
            self.graph.node_mut(arc).forward = new;

            for (subscriber, info) in subscribers {
                // The fork and its fields have followed their own references.
                if self.graph.is_at_or_below(subscriber, node) {
                    continue;
                }
                for conjunct in self.graph.node(new).conjuncts.clone() {
                    let mapped = references::rebase(
                        &mut self.graph,
                        &mut self.tracer,
                        conjunct,
                        info,
                        subscriber,
                    );
                    self.add_conjunct(subscriber, mapped)?;
                }
            }
            self.schedule.wake(&mut self.graph, arc);
            self.changes.note_progress(arc);
        }
        Ok(())
    }
}
