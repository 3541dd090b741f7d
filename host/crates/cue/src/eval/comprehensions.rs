//! Comprehensions and computed labels.

use std::sync::Arc;

use super::evaluator::Evaluator;
use super::unknown_order::OrderReader;
use crate::check::{ComprehensionUse, Seen};
use crate::graph::{
    BottomId, Conjunct, ErrorCode, Flags, FrameId, Graph, Id, InfoId, NodeState, OneOfMany,
    Operand, Reason, Run, Scalar, Stop, Task, Wait, spans,
};
use crate::intern::Label;
use crate::order::iteration;
use crate::program::{
    ComprehensionId, Declared, Element, Expr, ExprId, ListId, LoweredClause, Presence, Slot,
    StructId,
};
use crate::rules::conflicting_defaults::why_not_concrete;
use crate::rules::{completion, cycles, embedding, errors};
use crate::{Kinds, Node};

/// The result of the clauses.
enum ClausesOutcome {
    /// The frame of each iteration.
    Frames(Vec<FrameId>),
    /// The result depends on an unknown. Each possible iteration has its frame, and the number of
    /// clauses that it has passed.
    Unknown(Vec<(FrameId, usize)>),
    Bottom(BottomId),
}

impl Evaluator {
    /// Runs the clauses of a comprehension, to find the frames that its body is evaluated in.
    ///
    /// A frame holds the variables of one iteration. A wait takes precedence over an error, and an
    /// error over an unknown. No body is unified here, so the clauses can run again from the start
    /// after a wait.
    fn clauses(&mut self, node: Node, id: ComprehensionId, env: FrameId) -> Run<ClausesOutcome> {
        let program = Arc::clone(&self.program);
        let Some(comprehension) = program.code.comprehension(id) else {
            return Ok(ClausesOutcome::Frames(Vec::new()));
        };

        // An iteration that stops does not stop the others, so that all their questions are raised
        // at once.
        let mut frames = vec![env];
        let mut unknown = Vec::new();
        let mut stop = OneOfMany::default();
        let mut bottom = None;
        for (passed, clause) in comprehension.clauses.iter().enumerate() {
            let mut next = Vec::new();
            for frame in frames {
                self.log.set_frame(frame);
                match self.clause(node, *clause, frame, &mut next) {
                    Ok(None) => {}
                    Ok(Some(Operand::Bottom(other))) => {
                        bottom = errors::worse(&self.graph, bottom, other);
                    }
                    Ok(Some(_)) => unknown.push((frame, passed)),
                    Err(Stop::Limit) => return Err(Stop::Limit),
                    Err(Stop::Wait(wait)) => stop.offer(wait, frame.index()),
                }
            }
            frames = next;
        }

        self.await_parts(stop)?;
        if let Some(bottom) = bottom {
            return Ok(ClausesOutcome::Bottom(bottom));
        }
        if !unknown.is_empty() {
            unknown.extend(
                frames
                    .into_iter()
                    .map(|frame| (frame, comprehension.clauses.len())),
            );
            return Ok(ClausesOutcome::Unknown(unknown));
        }

        Ok(ClausesOutcome::Frames(frames))
    }

    /// Runs one clause in one frame, and appends the frames for the following clause to `next`.
    /// Returns the error or unknown that stops the clause, if any.
    pub(super) fn clause(
        &mut self,
        node: Node,
        clause: LoweredClause,
        frame: FrameId,
        next: &mut Vec<FrameId>,
    ) -> Run<Option<Operand>> {
        match clause {
            LoweredClause::If(condition) => {
                match self.eval_as(Kinds::BOOL, condition, frame, node)? {
                    Operand::Scalar(Scalar::Bool(true)) => next.push(frame),
                    Operand::Scalar(Scalar::Bool(false)) => {}
                    Operand::Node(other) if self.graph.is_incomplete(other) => {
                        let kinds = self.graph.node(other).kinds;
                        let code = if kinds.intersects(Kinds::BOOL) {
                            ErrorCode::Incomplete
                        } else {
                            ErrorCode::Eval
                        };
                        return Ok(Some(Operand::Bottom(self.bottom_at(
                            code,
                            node,
                            why_not_concrete(&self.graph, other, kinds),
                            condition,
                        ))));
                    }
                    Operand::Scalar(_) | Operand::Node(_) => {
                        let reason = Reason::Text(
                            "the condition of an if clause must be true or false".into(),
                        );
                        return Ok(Some(Operand::Bottom(self.bottom_at(
                            ErrorCode::Eval,
                            node,
                            reason,
                            condition,
                        ))));
                    }
                    other => return Ok(Some(other)),
                }
            }

            LoweredClause::Let(value) => {
                let target = self.inline_node(value, frame, node);
                next.push(self.graph.alias_frame(frame, target, Label::NONE));
            }

            LoweredClause::Try(body) => {
                if self.succeeds(body, frame, node)? {
                    next.push(frame);
                }
            }

            LoweredClause::TryLet(value) => {
                if self.succeeds(value, frame, node)? {
                    let target = self.inline_node(value, frame, node);
                    next.push(self.graph.alias_frame(frame, target, Label::NONE));
                }
            }

            LoweredClause::For { source } => return self.for_clause(node, source, frame, next),
        }
        Ok(None)
    }

    /// Runs a `for` clause in one frame, and appends a frame for each member of `source` to `next`.
    /// Returns the error or unknown that stops the clause, if any.
    fn for_clause(
        &mut self,
        node: Node,
        source: ExprId,
        frame: FrameId,
        next: &mut Vec<FrameId>,
    ) -> Run<Option<Operand>> {
        let over = match self.eval_as(Kinds::LIST | Kinds::STRUCT, source, frame, node)? {
            Operand::Node(over) => over,
            Operand::Unknown(kinds) => return Ok(Some(Operand::Unknown(kinds))),
            Operand::Bottom(bottom) => return Ok(Some(Operand::Bottom(bottom))),
            Operand::Scalar(scalar) => {
                let reason = Reason::Text(format!(
                    "cannot range over {}: it must be a list or a struct",
                    self.graph.scalars.display(scalar)
                ));
                return Ok(Some(Operand::Bottom(self.bottom_at(
                    ErrorCode::Eval,
                    node,
                    reason,
                    source,
                ))));
            }
        };

        self.ensure_arcs(over)?;
        let over = self.graph.deref(over);
        if self.graph.node(over).bottom != BottomId::NONE {
            return Ok(Some(Operand::Bottom(self.graph.node(over).bottom)));
        }
        if self.graph.has(over, Flags::OPEN_ENDED) {
            return Ok(Some(Operand::Unknown(Kinds::TOP)));
        }

        let kinds = self.graph.node(over).kinds;
        // Braces that hold only comprehensions are an empty struct to these.
        let is_own_struct =
            over == node && kinds == Kinds::TOP && !self.graph.node(over).structs.is_empty();
        if !self.graph.is_composite(over) && !is_own_struct {
            let code = if kinds.intersects(Kinds::STRUCT | Kinds::LIST) {
                ErrorCode::Incomplete
            } else {
                ErrorCode::Eval
            };
            let reason = Reason::Text(format!(
                "cannot range over a value of type {kinds}: it must be a list or a struct"
            ));
            return Ok(Some(Operand::Bottom(
                self.bottom_at(code, node, reason, source),
            )));
        }

        if !self.is_evaluated(over) {
            let unknown = |state: &NodeState| {
                let length = state.list.as_ref().and_then(|list| list.length);
                length.is_none() && state.tasks.iter().any(|task| matches!(task, Task::List(_)))
            };
            if kinds == Kinds::LIST
                && self.graph.state(over).is_some_and(unknown)
                && !(over == node && maps_itself(&self.graph, node))
            {
                let reason =
                    Reason::Text("cannot range over a list that is still being built".into());
                return Ok(Some(Operand::Bottom(self.bottom_at(
                    ErrorCode::Incomplete,
                    node,
                    reason,
                    source,
                ))));
            }
            self.graph.set(over, Flags::ITERATED);
        }

        // Iteration follows insertion order; only output is sorted.
        let arcs = if kinds == Kinds::LIST {
            self.order.arcs(&self.graph, over)
        } else {
            iteration::arcs(&self.graph, over)
        };
        let unknown_order = self.unknown_order(over, OrderReader::Loop);
        for arc in arcs {
            let data = self.graph.node(arc);
            let label = data.label;
            if data.presence == Presence::Optional || !(label.is_regular() || label.is_index()) {
                continue;
            }
            if data.presence == Presence::Required {
                let bottom = self.bottom_at(
                    ErrorCode::Incomplete,
                    node,
                    Reason::RequiredMissing(label),
                    source,
                );
                self.note_absent(over, source, bottom);
                return Ok(Some(Operand::Bottom(bottom)));
            }

            self.step(node, source)?;
            let iteration = self.graph.alias_frame(frame, arc, label);
            self.tracer.note_iteration(&self.graph, over, iteration);
            if let Some(cause) = unknown_order {
                self.unknown_orders.iterations.insert(iteration, cause);
            }
            next.push(iteration);
        }
        Ok(None)
    }

    /// Runs a comprehension of a struct, and unifies the struct with the body of each iteration.
    ///
    /// Everything that can wait must come before the first body is unified, because a task that
    /// waits is run again from its start. If a clause is unknown, no iteration is unified, not even
    /// a known one, and the struct becomes open-ended.
    pub(super) fn run_comprehension(
        &mut self,
        node: Node,
        id: ComprehensionId,
        env: FrameId,
        info: InfoId,
    ) -> Run<()> {
        let program = Arc::clone(&self.program);
        let Some(comprehension) = program.code.comprehension(id) else {
            return Ok(());
        };

        let outcome = self.clauses(node, id, env)?;
        self.await_rivals(node, id)?;
        // A secret condition marks the fields that it adds. A secret `for` source also gives
        // labels, so it marks the whole struct.
        let is_loop = |clause: &LoweredClause| matches!(clause, LoweredClause::For { .. });
        if !matches!(outcome, ClausesOutcome::Bottom(_))
            && !comprehension.clauses.iter().any(is_loop)
        {
            self.tracer.marks_become_guards();
        }

        let rule = ComprehensionUse { node, id, env };
        match outcome {
            ClausesOutcome::Unknown(iterations) => {
                self.log.iterations.record(rule, iterations.iter().copied());
                self.skip_iterations(node, id, env, &iterations);
                self.graph.set(node, Flags::OPEN_ENDED);
                cycles::note_value(&mut self.graph, node, info);
                self.tracer.note_open(&mut self.graph, node, id);
                Ok(())
            }

            ClausesOutcome::Bottom(bottom) => {
                self.graph.fail(node, bottom);
                Ok(())
            }

            ClausesOutcome::Frames(frames) => {
                let complete = |frame: &FrameId| (*frame, comprehension.clauses.len());
                self.log
                    .iterations
                    .record(rule, frames.iter().map(complete));
                completion::note_loop(&self.graph, &mut self.tracer, node, id, env);
                let info = self.tracer.guarded(&mut self.graph, info);

                if frames.is_empty() && !comprehension.clauses.is_empty() {
                    return match comprehension.fallback {
                        Some(fallback) => self.unify(
                            node,
                            Conjunct {
                                expr: fallback,
                                env,
                                info,
                            },
                        ),
                        None => Ok(()),
                    };
                }

                self.record(node, Seen::Body(comprehension.value));
                // Each iteration is a separate embedding, so a definition in one does not disallow
                // the fields of another.
                let embeds = frames.len() > 1
                    && self.program.code.possible_kinds(comprehension.value) != Kinds::STRUCT;
                for frame in frames {
                    let info = if embeds {
                        embedding::embedded_info(&mut self.graph, info, true)
                    } else {
                        info
                    };
                    self.unify(
                        node,
                        Conjunct {
                            expr: comprehension.value,
                            env: frame,
                            info,
                        },
                    )?;
                }
                Ok(())
            }
        }
    }

    /// Unifies a list literal with comprehensions.
    pub(super) fn unify_computed_list(&mut self, node: Node, conjunct: Conjunct) -> Run<()> {
        let Expr::List(list) = self.program.code.expr(conjunct.expr) else {
            return Ok(());
        };
        let program = Arc::clone(&self.program);
        let Some(elements) = program.code.list(ListId(list)) else {
            return Ok(());
        };

        let mut out: Vec<(Slot, FrameId)> = Vec::new();
        let mut rest = None;
        let mut stop = None;
        let mut unknown = false;

        // Collect all elements before adding any, since a later comprehension may have to wait.
        for element in elements {
            match element {
                Element::Value(slot) => out.push((*slot, conjunct.env)),
                Element::Rest(value) => {
                    rest = Some(value.map(|expr| Conjunct { expr, ..conjunct }))
                }
                Element::Comprehension(id) => {
                    let Some(comprehension) = program.code.comprehension(ComprehensionId(*id))
                    else {
                        continue;
                    };
                    match self.clauses(node, ComprehensionId(*id), conjunct.env) {
                        Err(Stop::Limit) => return Err(Stop::Limit),
                        Err(other) => stop = stop.or(Some(other)),
                        Ok(ClausesOutcome::Unknown(_)) => {
                            unknown = true;
                            self.tracer
                                .note_open(&mut self.graph, node, ComprehensionId(*id));
                        }
                        Ok(ClausesOutcome::Bottom(bottom)) => {
                            self.graph.fail(node, bottom);
                            return Ok(());
                        }
                        Ok(ClausesOutcome::Frames(frames)) => {
                            if let Some(cause) = self.unknown_order_of_elements(
                                conjunct.expr,
                                comprehension.value,
                                &frames,
                            ) {
                                unknown = true;
                                self.tracer.add_read(cause);
                                self.tracer
                                    .note_open(&mut self.graph, node, ComprehensionId(*id));
                            }

                            if frames.is_empty()
                                && let Some(fallback) = comprehension.fallback
                            {
                                out.push((
                                    Slot {
                                        value: fallback,
                                        framed: false,
                                    },
                                    conjunct.env,
                                ));
                            }
                            out.extend(frames.into_iter().map(|frame| {
                                (
                                    Slot {
                                        value: comprehension.value,
                                        framed: false,
                                    },
                                    frame,
                                )
                            }));
                        }
                    }
                }
            }
        }

        if let Some(stop) = stop {
            if matches!(stop, Stop::Wait(Wait::Settled(own) | Wait::Field(own, _)) if own == node) {
                self.unify_leading_elements(node, conjunct, elements)?;
            }
            return Err(stop);
        }

        if unknown {
            self.graph.set(node, Flags::OPEN_ENDED | Flags::UNKNOWN);
            self.skip_task(node, Task::List(conjunct), BottomId::NONE);
            return Ok(());
        }

        let info = self.tracer.guarded(&mut self.graph, conjunct.info);
        let count = out.len() as u32;
        for (index, (slot, env)) in out.into_iter().enumerate() {
            self.element(node, index as u32, |eval, arc| {
                eval.add_slot(arc, slot, env, info, node, false)
            })?;
        }
        self.constrain_length(node, count, rest, conjunct.expr)
    }

    /// Unifies the elements in front of the first comprehension of a list, which that comprehension
    /// may read.
    fn unify_leading_elements(
        &mut self,
        node: Node,
        list: Conjunct,
        elements: &[Element],
    ) -> Run<()> {
        for (index, element) in (0..).zip(elements) {
            let Element::Value(slot) = element else { break };
            self.element(node, index, |eval, arc| {
                eval.add_slot(arc, *slot, list.env, list.info, node, false)
            })?;
        }
        Ok(())
    }

    /// Evaluates the computed label of the declaration at `index` in a struct literal, and adds the
    /// field to a node.
    pub(super) fn unify_dynamic(
        &mut self,
        node: Node,
        literal: StructId,
        index: u32,
        env: FrameId,
        info: InfoId,
    ) -> Run<()> {
        let program = Arc::clone(&self.program);
        let Some(Declared::Dynamic {
            label,
            presence,
            slot,
            attributes,
        }) = program.code.declaration(literal, index)
        else {
            return Ok(());
        };

        let label = *label;
        let presence = *presence;
        let text = match self.eval_as(Kinds::STRING, label, env, node)? {
            Operand::Scalar(Scalar::Text(text)) => text,
            Operand::Unknown(_) => {
                self.graph.set(node, Flags::OPEN_ENDED);
                let span = spans::of_expr(&self.graph, label);
                self.tracer.note_open_at(&mut self.graph, node, span);
                self.skip_task(
                    node,
                    Task::Dynamic {
                        literal,
                        index,
                        env,
                        info,
                    },
                    BottomId::NONE,
                );
                return Ok(());
            }
            Operand::Bottom(bottom) => {
                self.graph.fail(node, bottom);
                return Ok(());
            }
            Operand::Node(other) if self.graph.is_incomplete(other) => {
                let kinds = self.graph.node(other).kinds;
                self.fail_at(
                    ErrorCode::Incomplete,
                    node,
                    why_not_concrete(&self.graph, other, kinds),
                    label,
                );
                return Ok(());
            }
            _ => {
                let reason = Reason::Text("a computed label must be a string".into());
                self.fail_at(ErrorCode::Eval, node, reason, label);
                return Ok(());
            }
        };

        let arc_label = Label::regular(text);
        if presence == Presence::Member
            && self.graph.has(node, Flags::ITERATED)
            && self.graph.find_arc(node, arc_label).is_none()
        {
            let text = format!(
                "adding field {} is not allowed: the fields have already been iterated over",
                self.graph.scalars.texts.get(text)
            );
            self.fail_at(ErrorCode::Eval, node, Reason::AddedLate(text), label);
            return Ok(());
        }

        let info = self.tracer.guarded(&mut self.graph, info);
        let arc = self.arc(node, arc_label, presence, |eval, arc| {
            eval.tracer.mark_label(&mut eval.graph, arc, env);
            eval.add_slot(arc, *slot, env, info, node, presence == Presence::Member)
        })?;
        self.record(arc, Seen::Body(slot.value));
        let parts = (label, slot.value);
        completion::note_field(&self.graph, &mut self.tracer, arc, literal, parts, env);
        if let Some(attributes) = attributes {
            self.graph.add_attributes(arc, attributes);
        }
        Ok(())
    }
}

/// Whether a list is open and empty, and only comprehensions could add to it. If these go over the
/// list itself, it stays empty.
fn maps_itself(graph: &Graph, node: Node) -> bool {
    let is_one_comprehension = |task: &Task| match task {
        Task::List(list) => {
            matches!(graph.code().expr(list.expr), Expr::List(id) if graph.code().list(ListId(id)).is_some_and(|list| list.len() == 1))
        }
        _ => false,
    };
    graph.is_open_list(node)
        && graph.list_length(node) == 0
        && graph
            .state(node)
            .is_some_and(|state| matches!(&*state.tasks, [only] if is_one_comprehension(only)))
}
