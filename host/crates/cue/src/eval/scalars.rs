//! Unifies a node with scalars, kinds and data.

use super::evaluator::Evaluator;
use crate::graph::{
    Conjunct, Culprit, Datum, ErrorCode, Flags, FrameId, Reason, Run, Scalar, TraceId, spans,
};
use crate::intern::Label;
use crate::program::{ExprId, Presence};
use crate::rules::{bounds, closedness, cycles, errors};
use crate::{Kinds, Node, Value};

impl Evaluator {
    /// Unifies a node with a scalar.
    pub(super) fn unify_scalar(&mut self, node: Node, scalar: Scalar, expr: ExprId) -> Run<()> {
        if self.graph.timeline.is_active {
            let now = self.graph.timeline.now();
            self.schedule.clocks.note_scalar(&self.graph, node, now);
        }
        if let Some(old) = self.graph.node(node).scalar {
            if !self.graph.scalars.same(old, scalar) {
                let reason = Reason::Conflict(Culprit::Scalar(old), Culprit::Scalar(scalar));
                let spans = spans::of_conflict(&self.graph, node, expr);
                let bottom = self.bottom(ErrorCode::Eval, node, reason, spans);
                self.graph.fail(node, bottom);
            }
            return Ok(());
        }

        let kind = self.graph.scalars.kind(scalar);
        self.unify_kinds(node, kind, expr)?;
        if !self.graph.is_final(self.graph.node(node).bottom) {
            self.graph.node_mut(node).scalar = Some(scalar);
            if self
                .graph
                .state(node)
                .is_some_and(|state| !state.bounds.is_empty())
            {
                bounds::check(&mut self.graph, &self.tracer, &mut self.budget, node);
            }
            self.schedule.wake(&mut self.graph, node);
        }
        Ok(())
    }

    /// Narrows the kinds of a node.
    #[inline]
    pub(crate) fn unify_kinds(&mut self, node: Node, kinds: Kinds, expr: ExprId) -> Run<()> {
        let old = self.graph.node(node).kinds;
        let new = old & kinds;
        if new.is_empty() && !old.is_empty() {
            self.fail_kinds(node, kinds, expr);
        } else {
            self.graph.node_mut(node).kinds = new;
        }
        Ok(())
    }

    /// Fails a node because it has none of the `kinds` of `expr`.
    #[cold]
    fn fail_kinds(&mut self, node: Node, kinds: Kinds, expr: ExprId) {
        let reason = Reason::Conflict(
            errors::node_culprit(&self.graph, node),
            errors::expr_culprit(&self.graph, expr, kinds),
        );
        let spans = spans::of_conflict(&self.graph, node, expr);
        let bottom = self.bottom(ErrorCode::Eval, node, reason, spans);
        self.graph.fail(node, bottom);
    }

    /// Unifies a node with a value.
    pub(super) fn unify_value(&mut self, node: Node, value: &Value, conjunct: Conjunct) -> Run<()> {
        match value {
            Value::List(elements) => {
                cycles::note_value(&mut self.graph, node, conjunct.info);
                self.unify_kinds(node, Kinds::LIST, conjunct.expr)?;
                for (index, element) in elements.iter().enumerate() {
                    self.element(node, index as u32, |eval, arc| {
                        eval.add_value(arc, element, conjunct, node)
                    })?;
                }
                self.constrain_length(node, elements.len() as u32, None, conjunct.expr)
            }

            Value::Struct(fields) => {
                self.graph.set(node, Flags::STRUCT);
                if self.graph.info(conjunct.info).trace == TraceId::NONE {
                    self.graph.set(node, Flags::DATA);
                    closedness::require(&mut self.graph, node, conjunct.info);
                }
                cycles::note_value(&mut self.graph, node, conjunct.info);
                self.unify_kinds(node, Kinds::STRUCT, conjunct.expr)?;
                for (label, field) in fields {
                    let label = Label::regular(self.graph.scalars.texts.text(label));
                    self.arc(node, label, Presence::Member, |eval, arc| {
                        eval.add_value(arc, field, conjunct, node)
                    })?;
                }
                Ok(())
            }

            Value::Partial {
                kinds,
                unknown: true,
            } => self.unify_unknown(node, *kinds, conjunct),
            Value::Partial { kinds, .. } => self.unify_kinds(node, *kinds, conjunct.expr),

            Value::Handle(target) => {
                let outer = self.tracer.begin_reads();
                let unified = self.unify_reference(node, *target, conjunct, false);
                let read = self.tracer.end_reads(outer);
                self.tracer.add_to(&mut self.graph, node, read);
                unified
            }
            scalar => match self.graph.scalars.value_scalar(scalar) {
                Some(scalar) => {
                    cycles::note_value(&mut self.graph, node, conjunct.info);
                    self.unify_scalar(node, scalar, conjunct.expr)
                }
                None => Ok(()),
            },
        }
    }

    /// Adds a field or an element of the data in `conjunct` to its arc.
    fn add_value(&mut self, arc: Node, value: &Value, conjunct: Conjunct, parent: Node) -> Run<()> {
        let datum = match self.graph.scalars.value_scalar(value) {
            Some(scalar) => Datum::Scalar(scalar),
            None => Datum::Value(value.clone()),
        };
        let expr = self.graph.push_datum(datum);
        self.tracer.note_part(conjunct.expr, expr);
        let info = self.child_info(conjunct.info, arc, parent, false);
        self.add_conjunct(
            arc,
            Conjunct {
                expr,
                env: FrameId::NONE,
                info,
            },
        )
    }
}
