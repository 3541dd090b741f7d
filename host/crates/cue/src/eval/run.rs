//! The main loop, and evaluation on demand.

use super::evaluator::{CurrentReader, Evaluator};
use crate::Node;
use crate::graph::{Flags, FrameId, NO_NODE, Operand, Phase, Run, Stop, Wait};
use crate::limits::LimitExceeded;
use crate::program::ExprId;
use crate::rules::errors;
use crate::schedule::{Clocks, pending, queue};

impl Evaluator {
    /// Settles a node. `Err` says what it waits for; it is tried again when that has happened.
    pub(crate) fn ensure(&mut self, node: Node) -> Run<()> {
        let node = self.graph.deref(node);
        if !self.graph.has(node, Flags::FROZEN) {
            match self.attempt(node) {
                Err(Stop::Wait(_)) if self.read_draft(node)? => {}
                result => result?,
            }
        }
        self.read_clock(node, Clocks::value);
        Ok(())
    }

    /// Whether the running task may read an unsettled node as a draft. Makes it one if that is
    /// within the accepted risk.
    ///
    /// A draft is a node that is evaluated although it is not sealed, which means that a waiting
    /// task may still add to it. Only the readers for which a cycle was broken may use it. A node
    /// that waits for anything besides its seal does not become a draft here.
    fn read_draft(&mut self, node: Node) -> Run<bool> {
        let node = self.graph.deref(node);
        let reader = self.reader();
        let assumptions = &mut self.schedule.assumptions;
        let seal = Wait::Sealed(node);
        if assumptions.can_read(&self.graph, node, reader) {
            return Ok(true);
        }

        let needs_only_seal = self
            .graph
            .state(node)
            .is_some_and(|own| own.waits[..] == [seal]);
        if !needs_only_seal || !assumptions.accepts(&self.graph, seal) {
            return Ok(false);
        }

        assumptions.add_draft(&self.graph, node, &[reader]);
        if !assumptions.drafted.contains(&node) {
            self.schedule.retry(&mut self.graph, node);
            if let Err(Stop::Limit) = self.attempt(node) {
                return Err(Stop::Limit);
            }
        }
        Ok(self.is_evaluated(self.graph.deref(node)))
    }

    /// Whether a node is settled or a complete draft.
    pub(super) fn is_evaluated(&self, node: Node) -> bool {
        self.graph.node(node).phase == Phase::Settled
            || self.schedule.assumptions.drafted.contains(&node)
    }

    /// Advances a node unless it is settled, running, still waiting or too deep; then wakes its
    /// waiters or parks it.
    ///
    /// `Ok` means that the node is settled or at least has its scalar; readers of fields need
    /// `ensure_arcs`. A parked node is one that is set aside until one of its waits ends. The state
    /// of the outer reader is saved around `advance`, and must be restored on every path.
    fn attempt(&mut self, node: Node) -> Run<()> {
        let data = self.graph.node(node);
        if data.phase == Phase::Settled {
            return Ok(());
        }

        // A scalar can be read before its node settles.
        let scalar_or_wait = |eval: &Self| {
            if eval.graph.node(node).scalar.is_some() {
                Ok(())
            } else {
                Err(Stop::Wait(Wait::Settled(node)))
            }
        };
        if data.flags.contains(Flags::ON_STACK) {
            // While a disjunction is being decided, the node's scalar must not influence the
            // decision.
            let choosing = data
                .state
                .as_ref()
                .is_some_and(|state| !state.disjunctions.is_empty());
            return if choosing {
                Err(Stop::Wait(Wait::Settled(node)))
            } else {
                scalar_or_wait(self)
            };
        }

        if data.flags.contains(Flags::PARKED)
            && !self.schedule.is_ready(&self.graph, &self.questions, node)
            && !self.schedule.assumptions.is_worth_retrying(node)
        {
            return scalar_or_wait(self);
        }

        // The stack is too deep, so the main loop has to take the node on.
        if !self.schedule.descend() {
            self.schedule.enqueue(&mut self.graph, node);
            return scalar_or_wait(self);
        }

        self.graph.set(node, Flags::ON_STACK);
        let outer = self.tracer.begin_reads();
        let reading = std::mem::replace(
            &mut self.reading,
            CurrentReader {
                node,
                is_test: false,
            },
        );
        let pending = self.pending_work(node);
        let log = self.log.begin(None);
        let result = stacker::maybe_grow(128 * 1024, 4 * 1024 * 1024, || {
            self.untimed(|eval| eval.advance(node))
        });
        self.log.end(log, result.is_ok());
        self.reading = reading;
        self.tracer.end_reads(outer);
        self.graph.clear(node, Flags::ON_STACK);
        self.schedule.ascend();
        self.changes.note_progress(node);

        match result {
            Ok(()) => {
                self.schedule.wake(&mut self.graph, node);
                self.graph.trim_state(node);
                // The fork that replaced it may not be settled yet.
                if self.graph.node(node).forward == NO_NODE {
                    Ok(())
                } else {
                    self.ensure(node)
                }
            }
            Err(Stop::Limit) => Err(Stop::Limit),
            Err(Stop::Wait(wait)) => {
                self.budget.count_parking();
                self.schedule
                    .park(&mut self.graph, &mut self.questions, node, wait);
                if pending.is_some() && pending != self.pending_work(node) {
                    self.schedule.progressed.insert(node);
                }
                scalar_or_wait(self)
            }
        }
    }

    /// A summary of a node's remaining work that changes when the node makes progress. Returns
    /// `None` if no other node waits for it.
    fn pending_work(&self, node: Node) -> Option<(usize, usize, u32)> {
        let state = self
            .graph
            .state(node)
            .filter(|state| !state.waiters.is_empty())?;
        let data = self.graph.node(node);
        Some((state.tasks.len(), data.structs.len(), data.processed))
    }

    /// Like [`Self::ensure`], for readers of fields: a known scalar is not enough.
    pub(crate) fn ensure_arcs(&mut self, node: Node) -> Run<()> {
        self.ensure(node)?;
        let node = self.graph.deref(node);
        let data = self.graph.node(node);
        if data.phase == Phase::Settled
            || data.flags.contains(Flags::FROZEN)
            || self.read_draft(node)?
        {
            self.read_clock(node, Clocks::members);
            return Ok(());
        }
        Err(Stop::Wait(Wait::Settled(node)))
    }

    /// Evaluates until all wanted nodes are settled or wait for an answer.
    pub(crate) fn run(&mut self) -> Result<(), LimitExceeded> {
        while let Some(node) = self
            .schedule
            .next_node(&mut self.graph, &mut self.questions)
        {
            let result = self.attempt(self.graph.deref(node));
            // It may have been woken in vain. While questions are open, no search for deadlocks
            // would come back to it.
            if self.graph.has(node, Flags::PARKED) {
                queue::register_waits(&mut self.graph, &mut self.questions, node);
            }
            self.schedule
                .end_attempt(&mut self.graph, &self.tracer, node);
            if let Err(Stop::Limit) = result {
                return Err(self.limit_error());
            }
        }

        self.changes.end_run(&self.graph);
        if self.questions.any_open() {
            return Ok(());
        }
        self.check_assumed()?;
        self.check_postponed()?;
        self.measure_tables();
        self.budget
            .check_memory(&self.graph)
            .map_err(|_| self.limit_error())
    }

    /// The error for the limit that has stopped the evaluation.
    pub(crate) fn limit_error(&self) -> LimitExceeded {
        self.budget
            .limit_error(&self.graph, |node| self.report().path(node))
    }

    /// Settles one node as far as it goes without questions; for tools that look at single values.
    pub(crate) fn settle_now(&mut self, node: Node) -> Result<(), LimitExceeded> {
        self.schedule.enqueue(&mut self.graph, node);
        self.run()
    }

    /// Fails the nodes that assumed a field to be absent which is now present.
    fn check_assumed(&mut self) -> Result<(), LimitExceeded> {
        for assumed in self.schedule.take_assumed() {
            let outer = self.tracer.begin_reads();
            let now =
                self.testing(|eval| eval.presence_of(assumed.operand, assumed.env, assumed.at));
            self.tracer.end_reads(outer);
            match now {
                Ok(true) => {
                    let bottom = errors::as_cycle(&mut self.graph, &self.tracer, assumed.bottom);
                    self.graph
                        .fail(pending::field_around(&self.graph, assumed.at), bottom);
                }
                Ok(false) | Err(Stop::Wait(_)) => {}
                Err(Stop::Limit) => return Err(self.limit_error()),
            }
        }
        Ok(())
    }

    /// Whether an operand has a value that is neither an error, nor unknown, nor incomplete.
    fn presence_of(&mut self, operand: ExprId, env: FrameId, at: Node) -> Run<bool> {
        Ok(match self.eval(operand, env, at)? {
            Operand::Bottom(_) | Operand::Unknown(_) => false,
            Operand::Node(node) => !self.graph.is_incomplete(node),
            Operand::Scalar(_) => true,
        })
    }

    /// Like [`Self::ensure`], for a caller that goes on if the node has to wait.
    pub(super) fn try_settle(&mut self, node: Node) -> Run<()> {
        if self.graph.node(self.graph.deref(node)).phase == Phase::Settled {
            return Ok(());
        }
        match self.untimed(|eval| eval.ensure(node)) {
            Err(Stop::Wait(_)) => Ok(()),
            result => result,
        }
    }
}
