//! Pattern constraints, `[string]: T`, and which labels a struct allows.

use std::sync::Arc;

use thin_vec::ThinVec;

use super::evaluator::Evaluator;
use crate::graph::timeline::TimelineSubject;
use crate::graph::{
    BottomId, Conjunct, Disjunct, ErrorCode, Flags, FrameId, InfoId, LabelMatcher, OccurrenceId,
    Pattern, Reason, Run, Scalar, StructInfo, Task, spans, state,
};
use crate::intern::Label;
use crate::program::{Declared, Expr, ExprId, Operator, Presence, Slot, TOP};
use crate::rules::{OccurrenceList, bounds, closedness, cycles};
use crate::schedule::pending;
use crate::{Kinds, Node};

impl Evaluator {
    /// Adds a pattern constraint to a node. A pattern that must be computed becomes a task.
    pub(super) fn unify_pattern(
        &mut self,
        node: Node,
        pattern: ExprId,
        slot: Slot,
        env: FrameId,
        info: InfoId,
    ) -> Run<()> {
        let matcher = match self.program.code.expr(pattern) {
            Expr::Kind(kinds) if !kinds.intersects(Kinds::STRING | Kinds::INT) => return Ok(()),
            Expr::Kind(kinds) => Some(LabelMatcher::Kinds(kinds)),
            Expr::Text(text) => Some(LabelMatcher::Text(text)),
            Expr::Bound {
                operator: operator @ (Operator::Match | Operator::NotMatch),
                operand,
            } => match self.program.code.expr(operand) {
                Expr::Text(text) => bounds::regex(&mut self.graph, &mut self.budget, text)
                    .map(|regex| LabelMatcher::Regex(regex, operator == Operator::Match)),
                _ => None,
            },
            _ => None,
        };

        let Some(matcher) = matcher else {
            self.graph.push_task(
                node,
                Task::Pattern {
                    pattern,
                    slot,
                    env,
                    info,
                },
            );
            return Ok(());
        };
        self.add_pattern(
            node,
            Pattern {
                matcher,
                slot,
                env,
                info,
            },
        )
    }

    /// Evaluates the expression in the brackets of a pattern, and adds the pattern to a node.
    pub(super) fn unify_computed_pattern(
        &mut self,
        node: Node,
        pattern: ExprId,
        mut slot: Slot,
        env: FrameId,
        info: InfoId,
    ) -> Run<()> {
        let target = self.inline_node(pattern, env, node);
        self.ensure(target)?;
        let target = self.graph.deref(target);
        let bottom = self.graph.node(target).bottom;
        if bottom != BottomId::NONE {
            self.graph.fail(node, bottom);
            return Ok(());
        }

        if self.graph.finality.tracks_skipped_code && self.graph.has(target, Flags::UNKNOWN) {
            self.tracer.read(&self.graph, target);
            self.skip_task(
                node,
                Task::Pattern {
                    pattern,
                    slot,
                    env,
                    info,
                },
                BottomId::NONE,
            );
            // A closed struct still has to allow the fields that may match.
            slot = Slot {
                value: TOP,
                framed: false,
            };
        }

        self.add_pattern(
            node,
            Pattern {
                matcher: LabelMatcher::Node(target),
                slot,
                env,
                info,
            },
        )
    }

    /// Adds a pattern to a node unless it is there already, and applies it to the existing fields.
    fn add_pattern(&mut self, node: Node, pattern: Pattern) -> Run<()> {
        let state = self.graph.state_mut(node);
        let same = |other: &Pattern| {
            other.slot == pattern.slot && other.env == pattern.env && other.info == pattern.info
        };
        if state.patterns.iter().any(same) {
            return Ok(());
        }

        state::push_lean(&mut state.patterns, pattern.clone());
        self.graph.timeline.note(node, subject(&pattern));
        for at in 0..self.graph.node(node).arcs.len() {
            let Some(arc) = self.graph.node(node).arcs.get(at).copied() else {
                break;
            };
            self.apply_pattern(node, &pattern, arc)?;
        }
        Ok(())
    }

    /// Gives an arc a pattern's value, if it matches.
    pub(super) fn apply_pattern(&mut self, node: Node, pattern: &Pattern, arc: Node) -> Run<()> {
        let label = self.graph.node(arc).label;
        if (closedness::is_restricted(&self.graph, label) || label.is_index())
            && self.matches(&pattern.matcher, label)
        {
            let info = cycles::optional_info(&mut self.graph, pattern.info);
            self.in_context(
                |eval| eval.constraint_context(node, subject(pattern), arc),
                |eval| eval.add_slot(arc, pattern.slot, pattern.env, info, node, false),
            )?;
        }
        Ok(())
    }

    /// Whether some pattern of a node applies to a field of this label.
    pub(super) fn has_pattern_for(&mut self, node: Node, label: Label) -> bool {
        let patterns = self
            .graph
            .state(node)
            .map_or_else(ThinVec::new, |state| state.patterns.clone());
        closedness::is_restricted(&self.graph, label)
            && patterns
                .iter()
                .any(|pattern| self.matches(&pattern.matcher, label))
    }

    /// Whether a pattern covers a regular label or an index.
    pub(crate) fn matches(&mut self, matcher: &LabelMatcher, label: Label) -> bool {
        if label.is_index() {
            return match matcher {
                LabelMatcher::Kinds(kinds) => kinds.intersects(Kinds::INT),
                LabelMatcher::Node(node) => self.admits(*node, Scalar::Int(i64::from(label.id()))),
                LabelMatcher::Text(_) | LabelMatcher::Regex(..) => false,
            };
        }

        let text = label.text();
        match matcher {
            LabelMatcher::Kinds(kinds) => kinds.intersects(Kinds::STRING),
            LabelMatcher::Text(other) => *other == text,
            LabelMatcher::Regex(pattern, positive) => {
                let text = Arc::clone(self.graph.scalars.texts.get(text));
                self.budget.charge(pattern.effort(text.len()));
                pattern.regex.is_match(&text) == *positive
            }
            LabelMatcher::Node(node) => self.admits(*node, Scalar::Text(text)),
        }
    }

    /// Whether a settled node admits a scalar.
    pub(crate) fn admits(&mut self, node: Node, scalar: Scalar) -> bool {
        let node = self.graph.deref(node);
        let data = self.graph.node(node);
        if data.bottom != BottomId::NONE || !data.kinds.intersects(self.graph.scalars.kind(scalar))
        {
            return false;
        }
        if let Some(own) = data.scalar {
            return self.graph.scalars.same(own, scalar);
        }

        let Some(state) = self.graph.state(node) else {
            return true;
        };
        let bounds = state.bounds.clone();
        let validators = state.validators.clone();
        let disjuncts = state.disjuncts.clone();
        if bounds
            .into_iter()
            .any(|bound| !bounds::satisfies(&mut self.graph, &mut self.budget, scalar, bound))
        {
            return false;
        }
        if !validators
            .iter()
            .all(|validator| self.validates(validator, scalar, node))
        {
            return false;
        }
        disjuncts.is_empty()
            || disjuncts.iter().any(|(disjunct, _)| match disjunct {
                Disjunct::Scalar(other) => self.graph.scalars.same(*other, scalar),
                Disjunct::Kinds(kinds) => kinds.intersects(self.graph.scalars.kind(scalar)),
                Disjunct::Node(other) => self.admits(*other, scalar),
            })
    }

    /// Whether the node is closed and refuses a label. Inherited requirements do not count.
    pub(super) fn is_closed_to(&mut self, node: Node, label: Label) -> bool {
        if !closedness::has_requirements(&self.graph, node)
            || !closedness::is_restricted(&self.graph, label)
        {
            return false;
        }

        let evidence = self.evidence_for(node, label);
        match self
            .graph
            .state(node)
            .filter(|state| !state.requirements.is_empty())
        {
            Some(state) => state.requirements.iter().any(|requirement| {
                !evidence.iter().any(|evidence| {
                    self.graph
                        .occurrences
                        .accepts_evidence(*requirement, *evidence)
                }) && !closedness::is_inherited(&self.graph, *requirement, node)
            }),
            // Inside a definition, only a node with a struct literal is closed, and no operand.
            None => {
                evidence.is_empty()
                    && !self.graph.node(node).structs.is_empty()
                    && !self.graph.has(node, Flags::UNROOTED)
            }
        }
    }

    /// Fails an optional field that its struct does not allow. That is no error of the struct, but
    /// the field can never be set.
    pub(crate) fn refuse_if_closed(&mut self, field: Node) {
        let node = self.graph.node(field).parent;
        let label = self.graph.node(field).label;
        // As in `cue`, a struct that is only a constraint is not checked.
        let is_present = self
            .graph
            .ancestors(node)
            .all(|at| self.graph.node(at).presence != Presence::Optional);
        if is_present && !self.allows(node, label) {
            let spans = spans::of_node(&self.graph, field).into_iter().collect();
            let bottom = self.bottom(
                ErrorCode::Eval,
                field,
                Reason::NotAllowed(label, node),
                spans,
            );
            self.graph.fail(self.graph.deref(field), bottom);
        }
    }

    /// Whether a field of this label may be added.
    pub(crate) fn allows(&mut self, node: Node, label: Label) -> bool {
        let node = self.graph.deref(node);
        if !closedness::is_restricted(&self.graph, label) {
            return true;
        }

        let evidence = self.evidence_for(node, label);
        let requirements = self
            .graph
            .state(node)
            .map_or_else(ThinVec::new, |state| state.requirements.clone());
        if requirements.is_empty() && self.graph.is_definition(node) {
            return !evidence.is_empty();
        }
        requirements.iter().all(|requirement| {
            evidence.iter().any(|evidence| {
                self.graph
                    .occurrences
                    .accepts_evidence(*requirement, *evidence)
            })
        })
    }

    /// The occurrences that allow a field of this label.
    fn evidence_for(&mut self, node: Node, label: Label) -> OccurrenceList {
        let mut evidence = closedness::open_evidence(&self.graph, node);
        let structs = self.graph.node(node).structs.clone();
        for StructInfo { literal, info, .. } in structs {
            let declared = self.program.code.struct_literal(literal).is_some_and(|structure| {
                structure.constraints.binary_search_by_key(&label, |(other, _)| *other).is_ok()
                    || structure.declarations.iter().any(|declared| matches!(declared, Declared::Field(field) if field.label == label))
            });
            if declared {
                evidence.push(self.graph.info(info).occurrence);
            }
        }

        if let Some(arc) = self.graph.find_arc(node, label) {
            let conjuncts = self.graph.node(arc).conjuncts.clone();
            evidence.extend(
                conjuncts
                    .iter()
                    .map(|conjunct| self.graph.info(conjunct.info).occurrence),
            );
        }

        if label.is_regular() {
            for at in 0..self
                .graph
                .state(node)
                .map_or(0, |state| state.patterns.len())
            {
                let Some(pattern) = self
                    .graph
                    .state(node)
                    .and_then(|state| state.patterns.get(at))
                    .cloned()
                else {
                    break;
                };
                if self.matches(&pattern.matcher, label) {
                    evidence.push(self.graph.info(pattern.info).occurrence);
                }
            }
        }
        evidence
    }

    /// Whether `closed`, referred to from an occurrence, would disallow a field of `node`.
    pub(super) fn disallows_fields_of(
        &mut self,
        closed: Node,
        node: Node,
        occurrence: OccurrenceId,
    ) -> bool {
        if self.graph.has(closed, Flags::EMBEDS) && self.graph.node(closed).structs.is_empty() {
            return false;
        }

        let mut labels = Vec::new();
        for arc in &self.graph.node(node).arcs {
            let data = self.graph.node(*arc);
            if data.presence != Presence::Member
                || !closedness::is_restricted(&self.graph, data.label)
            {
                continue;
            }
            let backed = |conjunct: &Conjunct| {
                self.graph
                    .occurrences
                    .would_accept(occurrence, self.graph.info(conjunct.info).occurrence)
            };
            if !data.conjuncts.iter().any(backed) {
                labels.push(data.label);
            }
        }

        labels.into_iter().any(|label| {
            !self.allows(closed, label) && !pending::may_allow(&self.graph, closed, label)
        })
    }
}

/// The identity of a pattern in the timeline.
fn subject(pattern: &Pattern) -> TimelineSubject {
    TimelineSubject::Constraint(Conjunct {
        expr: pattern.slot.value,
        env: pattern.env,
        info: pattern.info,
    })
}
