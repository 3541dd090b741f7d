//! Bounds: `>x`, `=~x`, `!=x`, also on structs and lists.

use super::evaluator::Evaluator;
use crate::graph::{
    Bound, Conjunct, ErrorCode, Flags, Operand, Reason, Run, Stop, Validator, ValidatorCheck,
};
use crate::limits::LimitExceeded;
use crate::program::{Expr, ExprId, Operator};
use crate::rules::bounds;
use crate::schedule::deadlocks;
use crate::{Kinds, Node};

impl Evaluator {
    /// Adds a bound.
    fn unify_bound(&mut self, node: Node, bound: Bound) -> Run<()> {
        let kinds = match (bound.operator, self.graph.scalars.kind(bound.value)) {
            (Operator::Match | Operator::NotMatch, _) => Kinds::STRING | Kinds::BYTES,
            (Operator::NotEqual, Kinds::NULL) => Kinds(Kinds::TOP.0 & !Kinds::NULL.0),
            (_, Kinds::INT | Kinds::FLOAT) => Kinds::NUMBER,
            (_, kind) => kind,
        };
        self.unify_kinds(node, kinds, bound.expr)?;

        let state = self.graph.state_mut(node);
        if !state
            .bounds
            .iter()
            .any(|other| other.expr == bound.expr && other.value == bound.value)
        {
            state.bounds.push(bound);
            bounds::simplify(&mut self.graph, &mut self.budget, node);
        }
        bounds::check(&mut self.graph, &self.tracer, &mut self.budget, node);
        Ok(())
    }

    /// Evaluates the operand of a bound such as `>x`, and adds the bound to a node.
    pub(super) fn unify_computed_bound(
        &mut self,
        node: Node,
        conjunct: Conjunct,
        operator: Operator,
        operand: ExprId,
    ) -> Run<()> {
        let equality = matches!(operator, Operator::Equal | Operator::NotEqual);
        let wanted = match operator {
            Operator::Equal | Operator::NotEqual => Kinds::TOP,
            Operator::Match | Operator::NotMatch => Kinds::STRING,
            _ => Kinds::NUMBER | Kinds::STRING | Kinds::BYTES,
        };

        match self.eval_as(wanted, operand, conjunct.env, node)? {
            Operand::Scalar(value) => {
                match bounds::invalid_operand(&mut self.graph, &mut self.budget, operator, value) {
                    Some(reason) => {
                        self.fail_at(ErrorCode::Eval, node, reason, conjunct.expr);
                        Ok(())
                    }
                    None => self.unify_bound(
                        node,
                        Bound {
                            operator,
                            value,
                            expr: conjunct.expr,
                        },
                    ),
                }
            }

            Operand::Unknown(kinds) => {
                self.note_unknown_value(node, operand);
                self.graph.set(node, Flags::UNKNOWN);
                let kinds = if kinds.intersects(Kinds::NUMBER) {
                    kinds | Kinds::NUMBER
                } else {
                    kinds
                };
                if operator == Operator::NotEqual {
                    Ok(())
                } else {
                    self.unify_kinds(node, kinds, conjunct.expr)
                }
            }

            Operand::Bottom(bottom) => {
                self.graph.fail(node, bottom);
                Ok(())
            }

            Operand::Node(target) if equality && self.graph.is_composite(target) => {
                self.unify_equality(node, conjunct, operator, target)
            }
            Operand::Node(target) => {
                // A type that is written as the operand never becomes concrete.
                let is_type = matches!(self.program.code.expr(operand), Expr::Kind(kinds) if kinds != Kinds::TOP);
                let evaluated = if is_type || self.graph.is_composite(target) {
                    let reason = Reason::Text(format!(
                        "invalid operand for bound {}: {}",
                        operator.text(),
                        self.graph.node(target).kinds
                    ));
                    Operand::Bottom(self.bottom_at(ErrorCode::Eval, node, reason, conjunct.expr))
                } else {
                    self.not_concrete(target, operand, node)
                };
                self.unify_operand(node, evaluated, conjunct)
            }
        }
    }

    /// Fails the nodes that violate a postponed bound.
    pub(super) fn check_postponed(&mut self) -> Result<(), LimitExceeded> {
        for (node, conjunct) in self.schedule.take_postponed() {
            match self.satisfies_postponed(node, conjunct) {
                Ok(true) => {}
                Ok(false) | Err(Stop::Wait(_)) => {
                    self.fail_at(ErrorCode::Cycle, node, Reason::Cycle, conjunct.expr);
                }
                Err(Stop::Limit) => return Err(self.limit_error()),
            }
        }
        Ok(())
    }

    /// Whether a node satisfies a bound that was postponed to break a cycle. Both the operand and
    /// the node have to be scalars by now.
    fn satisfies_postponed(&mut self, node: Node, conjunct: Conjunct) -> Run<bool> {
        let Some((operator, operand)) = deadlocks::bound_of(&self.graph, conjunct) else {
            return Ok(true);
        };
        let (Operand::Scalar(value), Operand::Scalar(scalar)) = (
            self.eval(operand, conjunct.env, node)?,
            self.value_of(node)?,
        ) else {
            return Ok(false);
        };
        Ok(
            bounds::invalid_operand(&mut self.graph, &mut self.budget, operator, value).is_none()
                && bounds::satisfies(
                    &mut self.graph,
                    &mut self.budget,
                    scalar,
                    Bound {
                        operator,
                        value,
                        expr: conjunct.expr,
                    },
                ),
        )
    }

    /// Adds `==x` or `!=x` for a struct or list, as a validator.
    fn unify_equality(
        &mut self,
        node: Node,
        conjunct: Conjunct,
        operator: Operator,
        target: Node,
    ) -> Run<()> {
        self.unify_kinds(node, self.graph.node(target).kinds, conjunct.expr)?;

        let state = self.graph.state_mut(node);
        if !state
            .validators
            .iter()
            .any(|other| (other.expr, other.env) == (conjunct.expr, conjunct.env))
        {
            state.validators.push(Validator {
                opens: None,
                expr: conjunct.expr,
                env: conjunct.env,
                check: ValidatorCheck::Equality(operator, target),
            });
        }
        Ok(())
    }

    /// Checks `value` against `==target` or `!=target`. Returns the code and the message of the
    /// error, if there is one.
    pub(super) fn check_equality(
        &mut self,
        value: Node,
        target: Node,
        operator: Operator,
    ) -> Run<Option<(ErrorCode, String)>> {
        if self.tracer.is_active() && self.has_unknown_part(Operand::Node(target))? {
            return Ok(None);
        }
        Ok(match self.equal_nodes(value, target)? {
            Ok(equal) if equal != (operator == Operator::Equal) => Some((
                ErrorCode::Eval,
                format!(
                    "invalid value: out of bound {}{}",
                    operator.text(),
                    self.graph.node(target).kinds
                ),
            )),
            Err(bottom) if !self.graph.is_final(bottom) => Some((
                ErrorCode::Incomplete,
                format!(
                    "cannot check {}{}: a part is not concrete",
                    operator.text(),
                    self.graph.node(target).kinds
                ),
            )),
            Ok(_) | Err(_) => None,
        })
    }
}
