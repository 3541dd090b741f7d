//! Keeps the [`Timeline`](crate::graph::timeline::Timeline) and the clocks of nodes up to date, so
//! that [`crate::order`] need not depend on when answers arrive.

use std::cmp::Reverse;

use super::evaluator::Evaluator;
use crate::graph::timeline::{
    Declaration, TimelineContext, TimelineEvent, TimelineStart, TimelineSubject,
};
use crate::graph::{
    Clock, Conjunct, Datum, Flags, FrameId, Graph, Phase, Run, StepId, Task, Time, spans, versions,
};
use crate::hosting::attributes;
use crate::order::{self, sharing};
use crate::program::Presence;
use crate::schedule::{Clocks, sole_answers, sources, wakes};
use crate::{Node, QuestionId, Value};

impl Evaluator {
    /// Starts to record the timeline, unless it is running. Call this before the host answers or
    /// breaks a cycle.
    pub(crate) fn start_timeline(&mut self) {
        if self.graph.timeline.is_active {
            return;
        }
        let graph = &self.graph;
        let questions = &self.questions;
        let start = TimelineStart {
            nodes: graph.node_count(),
            sources: sources::of_questions(graph, &self.tracer, questions),
            sole_answers: sole_answers::find(graph, questions),
            wakes: wakes::predict(graph, questions),
        };
        self.graph.timeline.start(start);
    }

    /// Whether a node may be waiting for an answer, or for the work that the last one has started.
    pub(super) fn expects_answers(&self) -> bool {
        self.questions.any_open()
            || self.graph.timeline.is_active && self.schedule.has_woken_nodes()
    }

    /// Runs `work` in the timeline context that `context` computes. While the timeline is not
    /// active, `context` is not called.
    #[inline]
    pub(super) fn in_context<T>(
        &mut self,
        context: impl FnOnce(&mut Self) -> TimelineContext,
        work: impl FnOnce(&mut Self) -> T,
    ) -> T {
        let is_active = self.graph.timeline.is_active;
        if is_active {
            self.enter_context(context);
        }
        let result = work(self);
        if is_active {
            self.graph.timeline.leave();
        }
        result
    }

    /// Computes a context and enters it. This is not inlined, so that plain CUE does not pay for
    /// it.
    #[inline(never)]
    fn enter_context(&mut self, context: impl FnOnce(&mut Self) -> TimelineContext) {
        let context = context(self);
        self.graph.timeline.enter(context);
    }

    /// Does some work that the running task does not wait for.
    #[inline]
    pub(super) fn untimed<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        self.in_context(|_| TimelineContext::default(), work)
    }

    /// Notes that the running task has waited for a node, or would have with slower answers.
    /// `clock` selects which clock of the node that is.
    #[inline]
    pub(super) fn read_clock(
        &mut self,
        node: Node,
        clock: impl FnOnce(&mut Clocks, &Graph, Node) -> Clock,
    ) {
        if self.graph.timeline.is_active {
            let mut clock = clock(
                &mut self.schedule.clocks,
                &self.graph,
                self.graph.deref(node),
            );
            // Unrelated nodes are evaluated on demand, so their passes delay nothing.
            if clock.needs_answer()
                && !self
                    .graph
                    .is_at_or_below(self.reading.node, clock.time.node)
            {
                clock.time = clock.time.without_passes();
            }
            self.graph.timeline.read(clock);
        }
    }

    /// Notes that the running task needs a field to exist.
    #[inline]
    pub(super) fn read_presence(&mut self, field: Node) {
        self.read_clock(field, |clocks, graph, _| {
            let timeline = &graph.timeline;
            let context = graph.timeline.context;
            let known = timeline.join(context.inputs, timeline.clock(context.cause));
            let is_known = |one: &Declaration| {
                timeline.is_subset(timeline.clock(one.step).answers, known.answers)
            };
            let all = timeline.declarations(field);
            if all.is_empty() || all.iter().any(is_known) {
                return Clock::default();
            }

            // Nothing else can declare a field of plain data from one source.
            let whole = graph.node(field).parent;
            let clock = timeline.clock(all[0].step);
            let is_plain =
                all.len() == 1 && graph.seals_fields(whole) && graph.node(whole).structs.is_empty();
            if is_plain && clocks.settled(graph, whole).answers == clock.answers {
                clock
            } else {
                timeline.of_presence(field)
            }
        });
    }

    /// The context in which a task runs: its cause, its earliest time, and what it needs before it
    /// can start.
    pub(super) fn task_context(&self, node: Node, task: Task) -> TimelineContext {
        let graph = &self.graph;
        let span = spans::of_task(graph, task.code());
        let (round, wake) = graph.timeline.prediction(node, task);
        let start = Time {
            round,
            wake,
            position: (span.file.0, span.start),
            ..Time::at(graph, node, u32::from(task.is_second()))
        };
        let cause = graph.timeline.step_of(node, TimelineSubject::Task(task));
        TimelineContext::task(
            cause,
            start,
            self.schedule
                .clocks
                .runnable(graph, node, task, graph.timeline.clock(cause)),
        )
    }

    /// Whether a conjunct of a reference's target is a struct from the host that might not be there
    /// yet. The referring node asks for it too, so it gets those fields in the same way in either
    /// case.
    #[inline]
    pub(super) fn is_early_answer(
        &self,
        target: Node,
        conjunct: Conjunct,
        reference: StepId,
    ) -> bool {
        let graph = &self.graph;
        let timeline = &self.graph.timeline;
        timeline.is_active
            && matches!(
                graph.datum_of(conjunct.expr),
                Some(Datum::Value(Value::Struct(_)))
            )
            && timeline.is_own_answer(target, conjunct)
            && attributes::extends_stand_in(graph, target)
            && timeline.needs_more(
                timeline.clock(timeline.step_of(target, TimelineSubject::Conjunct(conjunct))),
                timeline.clock(reference),
            )
    }

    /// Updates the clocks of a node after one of its tasks has finished.
    pub(super) fn note_finished(&mut self, node: Node, task: Task) {
        let clock = self.graph.timeline.now();
        let graph = &self.graph;
        let clocks = &mut self.schedule.clocks;
        clocks.note_task(graph, node, task, clock);
        if clock.answers != graph.timeline.clock(graph.timeline.context.cause).answers {
            clocks.advance(graph, node, clock, |clocks| &mut clocks.waits);
        }
    }

    /// The context in which a node is unified with a conjunct of `source`, which is either the node
    /// itself or the target of a reference.
    ///
    /// `reference` is the step of the reference or fork that brings the conjunct, or `StepId::NONE`
    /// if there is none. A copy gets an event of its own only if the original conjunct follows from
    /// an answer. This also advances the node's own clock.
    pub(super) fn conjunct_context(
        &mut self,
        node: Node,
        source: Node,
        conjunct: Conjunct,
        reference: StepId,
    ) -> TimelineContext {
        let source = versions::canonical(&self.graph, source);
        let timeline = &mut self.graph.timeline;
        let original = timeline.step_of(source, TimelineSubject::Conjunct(conjunct));
        let step = if reference == StepId::NONE {
            original
        } else if timeline.is_late(original) {
            timeline.push_event(reference, TimelineEvent::Copy { original, to: node })
        } else {
            reference
        };
        let clock = timeline.clock(step);
        self.schedule
            .clocks
            .advance(&self.graph, node, clock, |clocks| &mut clocks.own);
        TimelineContext::after(step)
    }

    /// The context in which a constraint of a node is applied to one of its fields.
    pub(super) fn constraint_context(
        &mut self,
        node: Node,
        constraint: TimelineSubject,
        field: Node,
    ) -> TimelineContext {
        let timeline = &mut self.graph.timeline;
        let step = timeline.step_of(node, constraint);
        if timeline.declarations(field).is_empty() {
            return TimelineContext::after(step);
        }
        let is_first = matches!(constraint, TimelineSubject::Literal(..));
        TimelineContext::after(
            timeline.push_event(step, TimelineEvent::Constraint { field, is_first }),
        )
    }

    /// The context in which a node takes the only branch that is left.
    pub(super) fn choice_context(&mut self, node: Node, disjunction: Conjunct) -> TimelineContext {
        let cause = self
            .graph
            .timeline
            .step_of(node, TimelineSubject::Disjunction(disjunction));
        let inputs = self.schedule.clocks.settled(&self.graph, node);
        TimelineContext::task(
            cause,
            Time::at(&self.graph, node, Time::CHOICE_PASS),
            inputs,
        )
    }

    /// The context in which a node makes its forks, which start from the beginning.
    pub(super) fn fork_context(&mut self, node: Node) -> TimelineContext {
        let inputs = self.schedule.clocks.settled(&self.graph, node);
        TimelineContext::task(
            StepId::NONE,
            Time {
                level: Reverse(0),
                ..Time::at(&self.graph, node, 0)
            },
            inputs,
        )
    }

    /// The context in which a node takes the answer to a question about `attribute`. Also advances
    /// the node's clocks to that answer.
    pub(super) fn answer_context(
        &mut self,
        node: Node,
        attribute: Node,
        question: QuestionId,
    ) -> TimelineContext {
        let graph = &self.graph;
        let clocks = &mut self.schedule.clocks;
        let mut inputs = graph.timeline.of_answer(question);
        if !graph.has_structure(node) {
            inputs = graph.timeline.join(inputs, clocks.sealed(graph, node));
        }
        clocks.advance(graph, node, inputs, |clocks| &mut clocks.answers);
        let cause = graph
            .timeline
            .step_of(node, TimelineSubject::Attribute(attribute));
        clocks.advance(graph, node, graph.timeline.clock(cause), |clocks| {
            &mut clocks.questions
        });
        TimelineContext::task(
            cause,
            Time::at(&self.graph, node, Time::CHOICE_PASS),
            inputs,
        )
    }

    /// Decides the disjunctions of a node, and notes what that has waited for.
    pub(super) fn choose(&mut self, node: Node) -> Run<bool> {
        let is_timed = self.graph.timeline.is_active
            && self.graph.is_choosing(node)
            && self.graph.node(node).scalar.is_none();
        let has_changed = self.settle_disjunctions(node)?;
        if is_timed {
            let graph = &self.graph;
            let clocks = &mut self.schedule.clocks;
            let clock = graph
                .timeline
                .join(graph.timeline.context.inputs, clocks.settled(graph, node));
            clocks.advance(graph, node, clock, |clocks| &mut clocks.choice);
        }
        Ok(has_changed)
    }

    /// Whether a value needs an answer that the node which is being settled does not. A choice must
    /// not look at such a value just because that answer happens to be there.
    pub(super) fn may_be_outstanding(&mut self, value: Node) -> bool {
        let graph = &self.graph;
        let clocks = &mut self.schedule.clocks;
        let timeline = &graph.timeline;
        let node = self.reading.node;
        if !timeline.is_active || !graph.has_structure(node) {
            return false;
        }
        let needed = clocks.value(graph, graph.deref(value));
        needed.needs_answer() && {
            let declarations = graph
                .ancestors(node)
                .filter_map(|at| timeline.declarations(at).first());
            let known = declarations.fold(clocks.settled(graph, node), |all, one| {
                timeline.join(all, timeline.clock(one.step))
            });
            !timeline.is_subset(needed.answers, known.answers)
        }
    }

    /// Gives a new conjunct of a node its step, if the running work is late.
    #[inline]
    pub(super) fn note_conjunct(&mut self, node: Node, conjunct: Conjunct) {
        if self.graph.timeline.is_active {
            let node = versions::canonical(&self.graph, node);
            self.graph
                .timeline
                .note(node, TimelineSubject::Conjunct(conjunct));
        }
    }

    /// Gives an operand or a `let` its conjunct, with the step of the literal that it is written
    /// in.
    pub(super) fn bind(&mut self, node: Node, conjunct: Conjunct) {
        self.graph.node_mut(node).conjuncts.push(conjunct);
        let graph = &self.graph;
        if graph.timeline.is_active
            && let Some(step) =
                std::iter::successors(Some(conjunct.env), |at| Some(graph.frame(*at).up))
                    .take_while(|at| *at != FrameId::NONE)
                    .find_map(|at| graph.timeline.step_of_frame(at))
        {
            self.graph
                .timeline
                .assign(node, TimelineSubject::Conjunct(conjunct), step);
        }
    }

    /// The arcs of an argument in order. That order takes account of the struct that it is a copy
    /// of, and of which fields are answers, so those are evaluated first.
    pub(super) fn ordered_arcs(&mut self, node: Node) -> Run<Vec<Node>> {
        if !self.graph.timeline.is_active || !self.graph.is_struct(node) {
            return Ok(self.order.arcs(&self.graph, node));
        }

        let original = sharing::original(&self.graph, node)
            .filter(|original| !self.graph.has(*original, Flags::TEMPLATE | Flags::ON_STACK))
            .unwrap_or(node);
        if original != node
            && order::is_read_in_one_order(&self.graph, self.reading.node, node, original)
        {
            return Ok(self.order.arcs(&self.graph, node));
        }
        if original != node
            && self.graph.node(node).phase == Phase::Settled
            && self.graph.timeline.has_late_parts(node)
        {
            self.ensure_arcs(original)?;
        }

        if self.graph.has(node, Flags::DATA) {
            for arc in self.graph.node(original).arcs.clone() {
                let data = self.graph.node(arc);
                if data.label.is_regular() && data.presence == Presence::Member {
                    self.try_settle(arc)?;
                }
            }
        }
        Ok(self.order.arcs(&self.graph, node))
    }
}
