//! What is certain about an unknown: whether it will have a value, and whether that can be null.

use super::evaluator::Evaluator;
use crate::graph::{Conjunct, Flags, FrameId, Operand, Run, Scalar, Target};
use crate::hosting::owners;
use crate::intern::Label;
use crate::program::{Expr, ExprId, Operator};
use crate::{Node, QuestionId, Set};

impl Evaluator {
    /// Remembers an interpolation or a wrapped member, if it is the first unknown of a node.
    pub(super) fn note_unknown(&mut self, node: Node, Conjunct { expr, env, .. }: Conjunct) {
        if !self.graph.has(node, Flags::UNKNOWN)
            && (self.pieces(expr).is_some() || self.calls.members.originals.contains_key(&expr))
        {
            self.memo.unknowns.insert(node, (expr, env));
        }
    }

    /// Forgets what [`Self::note_unknown`] has remembered for a node, if this further conjunct may
    /// turn out to conflict with it. That applies to another unknown, and to a choice of values.
    pub(super) fn note_unchecked(&mut self, node: Node, Conjunct { expr, env, .. }: Conjunct) {
        let code = &self.program.code;
        let kinds = self.graph.node(node).kinds;
        let takes_all = |one| matches!(code.expr(one), Expr::Kind(all) if all.contains(kinds));
        if self
            .memo
            .unknowns
            .get(&node)
            .is_some_and(|first| *first != (expr, env))
            && !matches!(code.expr(expr), Expr::Disjunction(all) if code.operand_ids(all).any(takes_all))
        {
            self.memo.unknowns.remove(&node);
        }
    }

    /// The operands of an interpolation or of `+`.
    fn pieces(&self, expr: ExprId) -> Option<Vec<ExprId>> {
        let code = &self.program.code;
        match code.expr(expr) {
            Expr::Interpolation { pieces, .. } => Some(code.operand_ids(pieces).collect()),
            Expr::Binary {
                operator: Operator::Add,
                left,
                right,
            } => Some(vec![left, right]),
            _ => None,
        }
    }

    /// A node for the unknown operand of a test against `_|_`, if the operand is an interpolation
    /// or a sum. Only those may be sure to exist.
    pub(super) fn tested_text(&mut self, expr: ExprId, env: FrameId, at: Node) -> Option<Node> {
        self.pieces(expr).map(|_| self.inline_node(expr, env, at))
    }

    /// Whether one operand is null, and the other an interpolated string that is not known yet.
    pub(super) fn is_null_and_text(
        &mut self,
        operands: [(Operand, ExprId); 2],
        env: FrameId,
        at: Node,
    ) -> Run<bool> {
        let ([(Operand::Scalar(Scalar::Null), _), (_, text)]
        | [(_, text), (Operand::Scalar(Scalar::Null), _)]) = operands
        else {
            return Ok(false);
        };
        let Target::Node(mut node, _) = self.resolve(text, env, at)? else {
            return Ok(false);
        };

        // Look through wrapped members for the interpolation itself.
        loop {
            node = self.read_answered(node)?;
            let Some((expr, _)) = self.memo.unknowns.get(&node) else {
                return Ok(false);
            };
            match self.calls.members.originals.get(expr) {
                Some(original) => node = *original,
                None => return Ok(!self.depends_on_failure(node)),
            }
        }
    }

    /// Whether a node's trace names a failure, such as incomplete code or a missing input.
    pub(super) fn depends_on_failure(&self, node: Node) -> bool {
        let traces = &self.tracer.traces;
        let asks = traces.get(self.graph.node(node).trace).asks;
        traces.failures(asks).next().is_some()
    }

    /// Whether an unknown node will have a value, provided that the evaluation succeeds at all.
    pub(super) fn is_sure_to_exist(&mut self, node: Node) -> Run<bool> {
        let mut open = vec![node];
        let mut seen = Set::default();
        while let Some(node) = open.pop() {
            let node = self.read_answered(node)?;
            if !seen.insert(node) {
                continue;
            }
            if !self.comes_from_attributes(node) {
                return Ok(false);
            }

            let source = self.memo.unknowns.get(&node).copied();
            // An error in a `let` or an operand is not reported, so the test may be meant to catch
            // it.
            let is_quiet = self.graph.has(node, Flags::BINDING | Flags::TEMPLATE);
            if is_quiet && !self.is_unconstrained(node, source.map(|(expr, _)| expr)) {
                return Ok(false);
            }
            if !is_quiet {
                continue;
            }
            let Some((expr, env)) = source else {
                continue;
            };

            open.extend(self.calls.members.originals.get(&expr));
            for piece in self.pieces(expr).unwrap_or_default() {
                match self.resolve(piece, env, node)? {
                    Target::Node(piece, _) => {
                        let is_known = matches!(self.value_of(piece)?, Operand::Scalar(_))
                            && !self.graph.has(self.graph.deref(piece), Flags::UNKNOWN);
                        if !is_known {
                            open.push(piece);
                        }
                    }
                    Target::Scalar(_) => {}
                    Target::Unknown(..) | Target::Bottom(_) => return Ok(false),
                }
            }
        }
        Ok(true)
    }

    /// Whether a node is unknown only because of attributes that every object has.
    fn comes_from_attributes(&self, node: Node) -> bool {
        let trace = self.graph.node(node).trace;
        let traces = &self.tracer.traces;
        let questions = traces.questions(traces.get(trace).asks);
        let is_attribute = |id: &QuestionId| {
            self.questions.get(*id).is_some_and(|question| {
                !question.is_optional
                    && owners::host_kind(&self.graph, question.owner) != Some("unknown")
            })
        };
        self.graph
            .state(node)
            .is_none_or(|state| state.open.is_empty())
            && !questions.is_empty()
            && questions.iter().all(is_attribute)
            && !traces.may_be_absent(trace)
    }

    /// Whether a node is an answer or the unknown `source`, with nothing that could refuse it.
    fn is_unconstrained(&self, node: Node, source: Option<ExprId>) -> bool {
        let data = self.graph.node(node);
        let state = self.graph.state(node);
        // In an operand, even a type may be the point of the test, unless the type is known.
        let is_plain = |expr| {
            matches!(self.program.code.expr(expr), Expr::Interpolation { .. })
                || data.conjuncts.iter().all(|one| one.expr == expr)
        };
        (source.is_some() || state.is_some_and(|state| !state.asked.is_empty()))
            && data.scalar.is_none()
            && state.is_none_or(|state| state.bounds.is_empty() && state.validators.is_empty())
            && (data.label != Label::NONE
                || source.is_some_and(is_plain)
                || state.is_some_and(|state| state.origins.iter().any(|one| one.bare)))
    }
}
