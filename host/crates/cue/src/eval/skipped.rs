//! Makes the values unknown that skipped code might have changed, so that no default stands in for
//! them. If the code is incomplete, their traces name its error.

use pravo_diag::{Diagnostic, Span};

use super::evaluator::Evaluator;
use crate::graph::{BottomId, Conjunct, ErrorCode, Flags, FrameId, Reason, Task, TraceId, spans};
use crate::hosting::attributes;
use crate::intern::Label;
use crate::program::{ComprehensionId, Declared, NOWHERE};
use crate::rules::effects::{EffectId, SkippedCode};
use crate::rules::errors;
use crate::schedule::potential::{Member, MemberKey, PotentialScope, PotentialValue};
use crate::{Kinds, Node};

impl Evaluator {
    /// Notes that a conjunct is an unknown, which matters if it may have members.
    pub(super) fn skip_unknown(&mut self, node: Node, kinds: Kinds, conjunct: Conjunct) {
        self.note_unchecked(node, conjunct);
        if self.graph.finality.tracks_skipped_code
            && (kinds & self.graph.node(node).kinds).intersects(Kinds::STRUCT | Kinds::LIST)
        {
            let at = spans::of_expr(&self.graph, conjunct.expr);
            let trace = self
                .tracer
                .traces
                .union(self.tracer.reads(), self.graph.node(node).trace);
            let cause = SkippedCode {
                node,
                at,
                trace,
                error: BottomId::NONE,
                is_structural: false,
            };
            self.record_skipped(cause, vec![PotentialValue::of(conjunct)]);
        }
    }

    /// Notes that a comprehension depends on an unknown. Each iteration has its frame, and the
    /// number of clauses that it has passed.
    pub(super) fn skip_iterations(
        &mut self,
        node: Node,
        id: ComprehensionId,
        env: FrameId,
        iterations: &[(FrameId, usize)],
    ) {
        if !self.graph.finality.tracks_skipped_code {
            return;
        }
        let Some(comprehension) = self.program.code.comprehension(id) else {
            return;
        };

        let bodies = iterations.iter().map(|(frame, passed)| {
            PotentialValue::body(
                comprehension.value,
                &comprehension.clauses[*passed..],
                PotentialScope::Frame(*frame),
            )
        });
        let fallback = comprehension
            .fallback
            .map(|value| PotentialValue::Expr(value, PotentialScope::Frame(env)));
        let cause = self.structural_cause(node, comprehension.span, BottomId::NONE);
        self.record_skipped(cause, bodies.chain(fallback).collect());
    }

    /// Notes that a task has an incomplete error or, without one, that it depends on an unknown.
    pub(super) fn skip_task(&mut self, node: Node, task: Task, error: BottomId) {
        if !self.graph.finality.tracks_skipped_code {
            return;
        }

        let code = self.graph.code();
        let declaration =
            |declared| PotentialValue::Declaration(declared, PotentialScope::Frame(task.env()));
        let (at, value) = match task {
            Task::Conjunct(conjunct) | Task::List(conjunct) => {
                (code.span(conjunct.expr), PotentialValue::of(conjunct))
            }
            Task::Comprehension { id, .. } => (
                code.comprehension(id)
                    .map_or(NOWHERE, |lowered| lowered.span),
                declaration(Declared::Comprehension(id.0)),
            ),
            Task::Pattern { pattern, slot, .. } => (
                code.span(pattern),
                declaration(Declared::Pattern { pattern, slot }),
            ),
            Task::Dynamic { literal, index, .. } => match code.declaration(literal, index) {
                Some(declared @ Declared::Dynamic { label, .. }) => {
                    (code.span(*label), declaration(declared.clone()))
                }
                _ => return,
            },
        };

        // A list has noted which of its comprehensions is unknown.
        let open = self.graph.state(node).and_then(|state| state.open.last());
        let at = match (task, open) {
            (Task::List(_), Some((comprehension, _))) => *comprehension,
            _ => at,
        };
        let is_structural = !matches!(task, Task::Conjunct(_));
        let cause = SkippedCode {
            is_structural,
            ..self.structural_cause(node, at, error)
        };
        self.record_skipped(cause, vec![value]);
    }

    /// Records an error that no node has. Returns the trace for the values that it makes unknown.
    pub(super) fn record_failure(&mut self, node: Node, error: Diagnostic) -> TraceId {
        let reason = Reason::Failed(Box::new(error));
        let error = self.bottom(ErrorCode::Incomplete, node, reason, Vec::new());
        let trace = self.tracer.traces.of_failure(self.effects.causes.len());
        let cause = self.structural_cause(node, NOWHERE, error);
        self.effects.record(&mut self.graph, cause, Vec::new());
        trace
    }

    /// Notes that a conjunct is left out because of the failure in a trace.
    pub(super) fn skip_for(&mut self, node: Node, conjunct: Conjunct, trace: TraceId) {
        let at = spans::of_expr(&self.graph, conjunct.expr);
        let cause = SkippedCode {
            trace,
            ..self.structural_cause(node, at, BottomId::NONE)
        };
        self.record_skipped(cause, vec![PotentialValue::of(conjunct)]);
    }

    /// The cause for skipped code at `at` that shapes a struct or list. It has the reads of the
    /// running task.
    pub(crate) fn structural_cause(&self, node: Node, at: Span, error: BottomId) -> SkippedCode {
        SkippedCode {
            node,
            at,
            trace: self.tracer.reads(),
            error,
            is_structural: true,
        }
    }

    /// Records the `values` that skipped code might have added. If the code is incomplete, its
    /// trace names that failure.
    fn record_skipped(&mut self, mut cause: SkippedCode, values: Vec<PotentialValue>) {
        let traces = &mut self.tracer.traces;
        cause.trace = if cause.error == BottomId::NONE {
            traces.with_guard_marks(cause.trace)
        } else {
            traces.of_failure(self.effects.causes.len())
        };
        self.effects.record(&mut self.graph, cause, values);
    }

    /// Notes that an error has decided a test for existence or a disjunction.
    pub(super) fn note_swallowed(&mut self, bottom: BottomId) {
        if !self.effects.is_empty()
            && let Some(error) = self
                .graph
                .bottom_data(bottom)
                .filter(|error| !error.code.is_final())
        {
            self.effects.swallowed.extend(error.spans.first());
        }
    }

    /// Applies the effects of skipped code to a node that is about to settle. A value that the code
    /// might have changed becomes unknown, and a struct or list that it might have added to becomes
    /// open-ended.
    ///
    /// Code is skipped if it depends on an unknown or is incomplete, and an effect is a value that
    /// it might have unified with the node. A scalar is left alone, since more conjuncts cannot
    /// change it. A struct stops being open-ended if the skipped code turns out to have no member
    /// to add.
    pub(super) fn apply_effects(&mut self, node: Node) {
        self.effects.inherit(&mut self.graph, node, node);
        let data = self.graph.node(node);
        if data.scalar.is_some() {
            return;
        }
        if data.bottom != BottomId::NONE {
            if !self.graph.is_final(data.bottom) && errors::is_disjunction(&self.graph, node) {
                let values = data
                    .conjuncts
                    .iter()
                    .copied()
                    .map(PotentialValue::of)
                    .collect();
                let at = spans::of_node(&self.graph, node).unwrap_or(NOWHERE);
                self.record_skipped(self.structural_cause(node, at, data.bottom), values);
            }
            return;
        }

        let is_choice = self
            .graph
            .state(node)
            .is_some_and(|state| !state.disjuncts.is_empty());
        if is_choice && !self.leave_undecided(node) {
            return;
        }

        let effects = self.effects.of(node).to_vec();
        if effects.is_empty() || attributes::is_only_declared(&self.graph, node) {
            return;
        }
        if !self.graph.is_composite(node) {
            self.graph.set(node, Flags::UNKNOWN);
            return self.depend_on(node, &effects);
        }

        let added: Vec<_> = self
            .possible_members(node)
            .iter()
            .map(|member| member.value)
            .collect();
        if let Some(first) = added.first() {
            let SkippedCode { at, trace, .. } = self.effects.cause_of(*first);
            if self.graph.node(node).kinds == Kinds::LIST {
                self.graph.set(node, Flags::UNKNOWN);
            }
            if !self.graph.has(node, Flags::OPEN_ENDED) {
                self.graph.set(node, Flags::OPEN_ENDED);
                let at = if at == NOWHERE {
                    spans::of_node(&self.graph, node).unwrap_or(at)
                } else {
                    at
                };
                self.graph.state_mut(node).open.push((at, trace));
            }
            self.depend_on(node, &added);
        } else if self.graph.is_struct(node) && self.graph.has(node, Flags::OPEN_ENDED) {
            self.graph.clear(node, Flags::OPEN_ENDED);
            self.graph.state_mut(node).open.clear();
        }
    }

    /// The union of the traces of the causes of some effects.
    fn trace_of(&mut self, effects: &[EffectId]) -> TraceId {
        let traces = effects.iter().map(|id| self.effects.cause_of(*id).trace);
        traces.fold(TraceId::NONE, |all, trace| {
            self.tracer.traces.union(all, trace)
        })
    }

    /// Adds the traces of some effects to the trace of a node.
    fn depend_on(&mut self, node: Node, effects: &[EffectId]) {
        let trace = self.trace_of(effects);
        self.tracer.add_to(&mut self.graph, node, trace);
    }

    /// Makes a disjunction unknown if skipped code or an unknown field decides it. Returns whether
    /// it did.
    ///
    /// This clears the disjuncts, so that no reader takes a default that the real value might rule
    /// out. An effect that the default variant allows does not decide the choice.
    fn leave_undecided(&mut self, node: Node) -> bool {
        // The node that a fork belongs to decides among the branches of all its disjunctions.
        if self
            .graph
            .state(node)
            .is_some_and(|state| !state.choices.is_empty())
            || self.effects.is_empty() && self.questions.count() == 0
            || attributes::is_only_declared(&self.graph, node)
        {
            return false;
        }

        let mut deciding = self.effects.of(node).to_vec();
        if let Some(default) = self.graph.default_node(node) {
            deciding.retain(|id| !self.accepts(default, *id));
        }
        let trace = if self.graph.has(node, Flags::UNKNOWN) {
            Some(self.graph.node(node).trace)
        } else if deciding.is_empty() {
            self.unknown_discriminator(node)
        } else {
            Some(self.trace_of(&deciding))
        };
        let Some(trace) = trace else { return false };

        self.graph.set(node, Flags::UNKNOWN);
        let trace = self.tracer.traces.with_guard_marks(trace);
        self.tracer.add_to(&mut self.graph, node, trace);
        let state = self.graph.state_mut(node);
        state.disjuncts.clear();
        let decided = state.decided.clone();
        self.tracer.add_read(trace);

        // The branches that are no longer chosen count as skipped code themselves.
        for task in self.memo.forked_tasks.remove(&node).unwrap_or_default() {
            self.skip_task(node, task, BottomId::NONE);
        }
        for mark in decided {
            let disjunction = Conjunct {
                env: mark.env,
                ..Conjunct::bare(mark.expr)
            };
            self.skip_unknown(node, Kinds::TOP, disjunction);
        }
        true
    }

    /// Whether a branch is a struct that allows all fields of an effect.
    pub(super) fn accepts(&mut self, branch: Node, id: EffectId) -> bool {
        let expansion = self.effects.expand(&mut self.graph, id);
        self.graph.is_struct(branch)
            && expansion.kinds == Kinds::STRUCT
            && expansion.members.iter().all(|member| {
                member.is_constraint
                    || matches!(member.key, MemberKey::Label(label) if self.allows(branch, label))
            })
    }

    /// The fields or elements that skipped code might have added to a node. An attribute that only
    /// a template declares counts as missing.
    pub(crate) fn possible_members(&mut self, node: Node) -> Vec<Member<EffectId>> {
        let mut found = Vec::new();
        for id in self.effects.of(node).to_vec() {
            let expansion = self.effects.expand(&mut self.graph, id);
            for member in expansion
                .members
                .iter()
                .filter(|member| !member.is_constraint)
            {
                // Skipped code may be part of the definition that closes a struct, but data is not.
                let is_data = member.key == MemberKey::ANY_FIELD && !expansion.is_opaque;
                if self.lacks_member(node, member.key) && (!is_data || self.allows_more(node)) {
                    found.push(*member);
                }
            }
        }
        found
    }

    /// Whether a node has room for a member with this key that it does not have yet.
    fn lacks_member(&self, node: Node, key: MemberKey) -> bool {
        let graph = &self.graph;
        let kinds = self.graph.node(node).kinds;
        match key {
            MemberKey::Label(label) if label.is_index() => {
                self.lacks_member(node, MemberKey::Index)
            }
            MemberKey::Index => {
                let list = graph.state(node).and_then(|state| state.list.as_ref());
                kinds.intersects(Kinds::LIST) && list.is_none_or(|list| list.length.is_none())
            }
            _ if !kinds.intersects(Kinds::STRUCT) => false,
            MemberKey::Label(label) => graph
                .field(node, label)
                .is_none_or(|field| attributes::is_only_declared(graph, field)),
            MemberKey::Computed(_) => true,
        }
    }

    /// Whether a struct may allow a field that it does not have.
    fn allows_more(&mut self, node: Node) -> bool {
        let literals = self.graph.node(node).structs.iter();
        let mut declarations = literals.flat_map(|one| self.graph.code().declarations(one.literal));
        let declares_more = declarations.any(|declared| match declared {
            Declared::Field(field) => self.lacks_member(node, MemberKey::Label(field.label)),
            _ => true,
        });
        let unlikely = self.graph.scalars.texts.regular("\u{0}no such field");
        declares_more || self.allows(node, unlikely)
    }

    /// Whether a member that a node lacks is unknown, rather than absent.
    pub(super) fn is_unknown_member(&mut self, node: Node, label: Label) -> bool {
        if self.graph.has(node, Flags::UNKNOWN) {
            return true;
        }
        self.effects.inherit(&mut self.graph, node, node);
        if self.effects.of(node).is_empty() {
            return self.graph.has(node, Flags::OPEN_ENDED);
        }
        let mut effects = self.effects.for_member(&self.graph, node, label);
        effects.retain(|id| !self.effects.get(*id).is_constraint);
        let trace = self.trace_of(&effects);
        self.tracer.add_read(trace);
        !effects.is_empty()
    }
}
