//! One attempt to settle a node: expand its conjuncts, run its tasks, decide its disjunctions,
//! check it.

use super::evaluator::Evaluator;
use super::stalls::Retried;
use crate::graph::{BottomId, Flags, NO_NODE, Phase, Run, Stop, Task, TraceId, Wait};
use crate::intern::Label;
use crate::program::ExprId;
use crate::rules::{closedness, completion, cycles, errors, structs, turns};
use crate::schedule::{pending, queue, sealing};
use crate::{Kinds, Node};

/// How often one attempt may start over because the node got a conjunct.
const MAXIMUM_ROUNDS: u64 = 10_000;

/// After this many passes over the tasks of a node, sorting them is likely to pay.
const UNSORTED_PASSES: usize = 8;

impl Evaluator {
    /// Makes one attempt to settle a node. [`Stop::Wait`] says what the node still needs.
    ///
    /// The attempt may be abandoned at any wait and started again, so each stage has to be safe to
    /// repeat. Disjunctions are decided and the final checks made only when no task is left and the
    /// node is sealed, which means that nothing outside can add a conjunct. A draft goes through
    /// those stages unsealed, to break a cycle, and then keeps waiting for its seal instead of
    /// settling.
    pub(super) fn advance(&mut self, node: Node) -> Run<()> {
        self.step(node, ExprId::NONE)?;
        self.graph.clear(node, Flags::PARKED);
        if let Some(state) = self.graph.node_mut(node).state.as_deref_mut() {
            state.clear_waits();
        }
        self.discard_draft(node);
        self.seal(node)?;

        // An element of a `@reference()` list only names a place, so it is not evaluated.
        let parent = self.graph.node(node).parent;
        if parent != NO_NODE
            && self.graph.has(parent, Flags::REFERENCE)
            && self.graph.node(node).label.is_index()
        {
            let outer = self.tracer.begin_reads();
            let pointed = self.settle_pointer(node);
            let read = self.tracer.end_reads(outer);
            pointed?;
            self.tracer.add_to(&mut self.graph, node, read);
            self.mark_settled(node);
            return Ok(());
        }

        // A stage that adds a conjunct starts the next round.
        for _ in 0..MAXIMUM_ROUNDS {
            self.expand(node)?;
            if self.is_plain_scalar(node) {
                self.mark_settled(node);
                return Ok(());
            }

            match self.run_tasks(node) {
                Err(Stop::Wait(_))
                    if pending::waits_for_itself(&self.graph, node) && self.decide_one(node)? =>
                {
                    continue;
                }
                Err(Stop::Wait(_)) if self.choose_early(node)? => continue,
                other => other?,
            }

            let is_draft = !self.seal_with_sources(node)?;
            if is_draft && !self.schedule.assumptions.is_draft(&self.graph, node) {
                return Err(Stop::Wait(Wait::Sealed(node)));
            }
            if pending::is_unfinished(&self.graph, node) {
                continue;
            }

            if self.choose(node)? {
                continue;
            }

            let is_answered =
                self.graph.node(node).forward == NO_NODE && self.ask_if_needed(node)?;
            if self.graph.node(node).forward != NO_NODE {
                // A fork has replaced the node, and settles in its stead.
                self.graph.node_mut(node).phase = Phase::Settled;
                return Ok(());
            }
            if is_answered {
                continue;
            }

            self.finish(node)?;
            let inputs = self.graph.timeline.context.inputs;
            self.schedule
                .clocks
                .advance(&self.graph, node, inputs, |clocks| &mut clocks.own);
            if pending::is_unfinished(&self.graph, node) {
                continue;
            }

            if is_draft {
                self.schedule.assumptions.drafted.insert(node);
                self.graph.state_mut(node).clear_waits();
                return Err(Stop::Wait(Wait::Sealed(node)));
            }
            self.mark_settled(node);
            return Ok(());
        }

        Err(self.budget.exceed(
            &self.graph,
            "rounds for one value",
            MAXIMUM_ROUNDS,
            node,
            ExprId::NONE,
        ))
    }

    /// Takes back the choice that a node has made as a draft.
    ///
    /// A draft is a node that was evaluated before it was sealed, so that a cycle could go on. It
    /// stops being readable as a draft in any case. Its disjunctions and forks are kept, so that it
    /// can choose again.
    pub(super) fn discard_draft(&mut self, node: Node) {
        let assumptions = &mut self.schedule.assumptions;
        if assumptions.drafted.is_empty()
            || !assumptions.drafted.remove(&node)
            || !self.graph.is_choosing(node)
        {
            return;
        }
        if sealing::can_settle(&self.graph, node) {
            assumptions.valid.remove(&node);
        }
        if let Some(default) = self.graph.default_node(node) {
            self.log.note_replaced(&self.graph, default);
        }
        let state = self.graph.state_mut(node);
        state.disjuncts.clear();
        state.leaves.clear();
    }

    /// Whether a node is a scalar that is made of literals and has nothing left to decide, ask or
    /// check. Most nodes are.
    fn is_plain_scalar(&self, node: Node) -> bool {
        let data = self.graph.node(node);
        data.state.is_none()
            && data.scalar.is_some()
            && data.forward == NO_NODE
            && !data.flags.contains(Flags::CYCLIC)
            && !self.tracer.is_active()
            && self.effects.is_empty()
            && sealing::is_sealed(&self.graph, node)
    }

    /// Marks a node as settled, frees the state that only its evaluation needed, and queues the
    /// fields that are wanted with it.
    fn mark_settled(&mut self, node: Node) {
        // A failed node is marked too, since its message may contain the value.
        self.tracer.mark_attributes(&mut self.graph, node);
        self.graph.node_mut(node).phase = Phase::Settled;
        self.changes.note_settled(node);
        self.log.note_change(node, Label::NONE);

        if !self.memo.early_selections.is_empty() {
            self.check_early_selections(node);
        }
        if let Some(state) = self.graph.node_mut(node).state.as_deref_mut() {
            state.settled();
        }

        if self
            .graph
            .node(node)
            .flags
            .intersects(Flags::FINAL | Flags::BODY)
        {
            queue::count_host_copies(&mut self.graph, &self.tracer, node);
        }
        self.schedule
            .want_below(&mut self.graph, &self.tracer, node);
    }

    /// Runs the tasks of a node until all are done. If none can go on, returns what they wait for.
    ///
    /// A task is code that has to compute something before it can add conjuncts. The order in which
    /// tasks finish decides the order in which loops visit fields, so the order of the passes must
    /// not change. The tasks of a cycle that was just broken run before all others.
    fn run_tasks(&mut self, node: Node) -> Run<()> {
        let has_tasks = |eval: &Self| {
            eval.graph
                .state(node)
                .is_some_and(|state| !state.tasks.is_empty())
        };
        self.resume_cycle(node);

        let mut passes = 0;
        let mut retried = Retried::default();
        while has_tasks(self) {
            // References run before comprehensions and computed labels.
            let mut progress = !self.schedule.assumptions.first.is_empty()
                && self.run_broken_cycles(node, &mut retried)?;
            progress |= self.run_pass(node, |task| !task.is_second())?;
            progress |= has_tasks(self) && self.ask_for_members(node)?;
            progress |= has_tasks(self) && self.run_pass(node, Task::is_second)?;
            let Some(state) = self
                .graph
                .state(node)
                .filter(|state| !state.tasks.is_empty())
            else {
                break;
            };

            if progress || self.schedule.assumptions.first.contains_key(&node) {
                self.graph.state_mut(node).forget_many_waits();
                passes += 1;
                if passes == UNSORTED_PASSES {
                    turns::sort(&mut self.graph, node);
                }
                continue;
            }

            // No task can go on. If the declarations only wait for fields of this node, waiting
            // would not help.
            let wait = state.waits.last().copied().unwrap_or(Wait::Settled(node));
            let is_stalled = state.tasks.iter().all(|task| task.is_declaration())
                && pending::waits_below(&self.graph, node);
            if !is_stalled || !self.end_stall(node, None, &mut retried)? {
                return Err(Stop::Wait(wait));
            }
            self.graph.state_mut(node).clear_waits();
        }
        Ok(())
    }

    /// Runs each task of a node for which `is_due` holds once, and removes those that finish.
    /// Returns whether any task finished.
    ///
    /// A task that has to wait stays in its place, and its wait is added to the node; only an
    /// exceeded limit is returned as an error. Tasks that are added during the pass run in the same
    /// pass if they are due.
    pub(super) fn run_pass(&mut self, node: Node, is_due: impl Fn(Task) -> bool) -> Run<bool> {
        let mut progress = false;
        let mut index = 0;
        while let Some(task) = self
            .graph
            .state(node)
            .and_then(|state| state.tasks.get(index))
            .copied()
        {
            if !is_due(task) {
                index += 1;
                continue;
            }

            let outer = self.tracer.begin_reads();
            let running = self.schedule.set_running(task.info());
            let log = self.log.begin(Some(task.code()));
            let result = self.run_tracked(node, task);
            self.log.end(log, result.is_ok());
            self.schedule.set_running(running);
            let read = self.tracer.end_reads(outer);

            match result {
                Ok(()) => {
                    progress = true;

                    // A task that has left the node incomplete might have added fields.
                    if let Some((failed, error)) = self.graph.take_last_incomplete()
                        && failed == node
                    {
                        let may_add_fields = pending::may_add_fields(&self.graph, task);
                        if may_add_fields {
                            self.memo.failed_tasks.entry(node).or_default().push(task);
                        }
                        if may_add_fields || errors::is_undefined(&self.graph, error) {
                            self.skip_task(node, task, error);
                        }
                    }

                    let read = self.tracer.own_reads(&self.graph, task, read);
                    if read != TraceId::NONE {
                        self.tracer.add_to(&mut self.graph, node, read);
                    }
                    self.graph.remove_task(node, task, index);
                }
                Err(Stop::Limit) => return Err(Stop::Limit),
                Err(Stop::Wait(wait)) => {
                    self.graph.state_mut(node).add_wait(wait);
                    index += 1;
                }
            }
        }
        Ok(progress)
    }

    /// Runs one task of a node from its start.
    pub(super) fn run_task(&mut self, node: Node, task: Task) -> Run<()> {
        match task {
            Task::Conjunct(conjunct) => self.unify_computed(node, conjunct),
            Task::Comprehension { id, env, info } => self.run_comprehension(node, id, env, info),
            Task::Dynamic {
                literal,
                index,
                env,
                info,
            } => self.unify_dynamic(node, literal, index, env, info),
            Task::Pattern {
                pattern,
                slot,
                env,
                info,
            } => self.unify_computed_pattern(node, pattern, slot, env, info),
            Task::List(conjunct) => self.unify_computed_list(node, conjunct),
        }
    }

    /// Settles the parent if it can be, so that nothing can be added to a node any more.
    fn seal(&mut self, node: Node) -> Run<()> {
        if sealing::is_sealed(&self.graph, node) {
            return Ok(());
        }
        let parent = self.graph.node(node).parent;
        if parent != NO_NODE && !self.graph.has(parent, Flags::ON_STACK) {
            self.try_settle(parent)?;
        }
        Ok(())
    }

    /// Tries to seal a node and the targets of its references. Returns whether the node may settle.
    ///
    /// A node is sealed when no ancestor can add a conjunct to it. Its sources are the targets that
    /// were not yet sealed when it copied their conjuncts, and that may therefore still pass on
    /// more.
    fn seal_with_sources(&mut self, node: Node) -> Run<bool> {
        self.seal(node)?;
        let is_sealed = sealing::is_sealed(&self.graph, node);
        let sources = match self.graph.state(node) {
            Some(state) if !state.sources.is_empty() => state.sources.clone(),
            _ => return Ok(is_sealed),
        };
        if !is_sealed && !self.schedule.assumptions.is_draft(&self.graph, node) {
            return Ok(false);
        }

        for source in sources {
            self.seal(source)?;
            self.effects.inherit(&mut self.graph, node, source);
        }

        let can_settle = sealing::can_settle(&self.graph, node);
        // The fields of a released node still wait for what blocks their originals.
        if can_settle && !self.graph.is_released(node) {
            self.graph.state_mut(node).sources.clear();
        }
        Ok(can_settle)
    }

    /// Makes the checks that need the complete node: missing inputs, cycles, closedness and
    /// validators.
    fn finish(&mut self, node: Node) -> Run<()> {
        // Braces whose embeddings have yielded no kind are an empty struct.
        let data = self.graph.node(node);
        if data.kinds == Kinds::TOP
            && data.scalar.is_none()
            && data.flags.contains(Flags::EMBEDS)
            && !data.flags.contains(Flags::UNKNOWN)
            && data.bottom == BottomId::NONE
            && structs::defaults_to_struct(&self.graph, node)
        {
            self.graph.node_mut(node).kinds = Kinds::STRUCT;
        }
        if structs::is_validated_empty_struct(&self.graph, node) {
            self.graph.node_mut(node).kinds = Kinds::STRUCT;
            self.graph.set(node, Flags::STRUCT);
        }

        if self.graph.finality.tracks_skipped_code {
            self.apply_effects(node);
        }
        self.check_inputs(node)?;
        if self.graph.has(node, Flags::CYCLIC) {
            cycles::check(&mut self.graph, &self.tracer, node);
        }
        closedness::check(&mut self.graph, &self.tracer, node);
        completion::check(&mut self.graph, &self.tracer, node);
        self.check_validators(node)
    }
}
