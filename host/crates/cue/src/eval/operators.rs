//! Unary and binary operators.

use super::evaluator::Evaluator;
use crate::check::Seen;
use crate::graph::{
    BottomId, Disjunct, ErrorCode, Flags, FrameId, OneOfMany, Operand, Phase, Reason, Run, Scalar,
    Stop, Target,
};
use crate::intern::Label;
use crate::program::{Expr, ExprId, Operator};
use crate::rules::{ScalarOperation, bounds, errors, undecided, unknowns};
use crate::schedule::pending;
use crate::{Kinds, Node, Number};

impl Evaluator {
    /// Evaluates `!operand`, `-operand` or `+operand`. `expr` is the whole expression.
    pub(super) fn unary(
        &mut self,
        expr: ExprId,
        operand: ExprId,
        env: FrameId,
        at: Node,
    ) -> Run<Operand> {
        let kind = self.program.code.expr(expr);
        let wanted = if matches!(kind, Expr::Not(_)) {
            Kinds::BOOL
        } else {
            Kinds::NUMBER
        };

        let scalar = match self.eval_as(wanted, operand, env, at)? {
            Operand::Scalar(scalar) => scalar,
            Operand::Unknown(kinds) => return Ok(Operand::Unknown(kinds)),
            Operand::Bottom(bottom) => return Ok(Operand::Bottom(bottom)),
            Operand::Node(node) if self.graph.node(node).kinds.intersects(wanted) => {
                return Ok(self.not_concrete(node, operand, at));
            }
            Operand::Node(node) => {
                let kinds = self.graph.node(node).kinds;
                let reason = Reason::Text(format!(
                    "invalid operation: operator needs {wanted}, found {kinds}"
                ));
                return Ok(Operand::Bottom(self.bottom_at(
                    ErrorCode::Eval,
                    at,
                    reason,
                    expr,
                )));
            }
        };

        Ok(match (kind, scalar) {
            (Expr::Not(_), Scalar::Bool(value)) => Operand::Scalar(Scalar::Bool(!value)),
            (Expr::Negate(_), scalar) if self.graph.scalars.number_of(scalar).is_some() => {
                let number = self
                    .graph
                    .scalars
                    .number_of(scalar)
                    .map_or(Number::NaN, |number| number.negate());
                Operand::Scalar(self.graph.scalars.number_scalar(number))
            }
            (Expr::Plus(_), scalar) if self.graph.scalars.number_of(scalar).is_some() => {
                Operand::Scalar(scalar)
            }
            (_, scalar) => {
                let reason = Reason::Text(format!(
                    "invalid operation on {}: operator needs {wanted}",
                    self.graph.scalars.display(scalar)
                ));
                Operand::Bottom(self.bottom_at(ErrorCode::Eval, at, reason, expr))
            }
        })
    }

    /// Evaluates `left operator right`. `expr` is the whole expression, for the position of errors.
    pub(super) fn binary(
        &mut self,
        expr: ExprId,
        operator: Operator,
        left: ExprId,
        right: ExprId,
        env: FrameId,
        at: Node,
    ) -> Run<Operand> {
        if matches!(operator, Operator::Equal | Operator::NotEqual) {
            let bottom = |id: ExprId| matches!(self.program.code.expr(id), Expr::Bottom);
            if bottom(right) {
                return self.compare_bottom(left, operator, env, at);
            }
            if bottom(left) {
                return self.compare_bottom(right, operator, env, at);
            }
        }

        let a = self.eval(left, env, at);
        if let Ok(Operand::Scalar(Scalar::Bool(value))) = a
            && (self.graph.checks_given_data
                || self.program.code.short_circuit.binary_search(&expr).is_ok())
            && ((operator == Operator::And && !value) || (operator == Operator::Or && value))
        {
            return Ok(Operand::Scalar(Scalar::Bool(value)));
        }
        if matches!(a, Err(Stop::Limit)) {
            return Err(Stop::Limit);
        }
        if let Ok(Operand::Bottom(bottom)) = a
            && self.graph.code_of(bottom) == ErrorCode::Structural
        {
            return Ok(Operand::Bottom(bottom));
        }

        // The right operand is evaluated even if the left one has to wait, so that both raise their
        // questions.
        let b = self.eval(right, env, at)?;
        let a = a?;

        // A final error takes precedence over an incomplete one, and any error over an unknown.
        match (a, b) {
            (Operand::Bottom(bottom), _) if self.graph.code_of(bottom).is_final() => {
                return Ok(Operand::Bottom(bottom));
            }
            (_, Operand::Bottom(bottom)) if self.graph.code_of(bottom).is_final() => {
                return Ok(Operand::Bottom(bottom));
            }
            _ if self.refuses_operands(operator, a, b) => {
                return Ok(self.invalid_operands(expr, operator, a, b, at));
            }
            (Operand::Bottom(bottom), _) | (_, Operand::Bottom(bottom)) => {
                return Ok(Operand::Bottom(bottom));
            }
            (Operand::Unknown(_), _) | (_, Operand::Unknown(_)) => {
                if matches!(operator, Operator::Equal | Operator::NotEqual)
                    && self.is_null_and_text([(a, left), (b, right)], env, at)?
                {
                    return Ok(Operand::Scalar(Scalar::Bool(operator != Operator::Equal)));
                }
                return Ok(self.binary_unknown(expr, operator, a, b, at));
            }
            _ => {}
        }

        match (a, b) {
            (Operand::Scalar(a), Operand::Scalar(b)) => {
                let operation = ScalarOperation {
                    graph: &mut self.graph,
                    budget: &mut self.budget,
                    at,
                    expr,
                };
                Ok(match operation.apply(operator, a, b)? {
                    Ok(scalar) => Operand::Scalar(scalar),
                    Err(reason) => {
                        Operand::Bottom(self.bottom_at(ErrorCode::Eval, at, reason, expr))
                    }
                })
            }
            _ => self.binary_nodes(expr, operator, (a, left), (b, right), at),
        }
    }

    /// Whether an operand is a struct, or both are lists. Only `==` and `!=` accept those.
    ///
    /// `cue` calls the result merely incomplete as long as any member is. In a specification,
    /// `TYPE && {…}` would then be valid and declare nothing, so it is an error there.
    fn refuses_operands(&self, operator: Operator, a: Operand, b: Operand) -> bool {
        if !self.graph.finality.tracks_skipped_code
            || matches!(operator, Operator::Equal | Operator::NotEqual)
        {
            return false;
        }
        let is = |operand: Operand, kind: Kinds| {
            matches!(operand, Operand::Node(_)) && self.graph.kinds_of(operand) == kind
        };
        is(a, Kinds::STRUCT) || is(b, Kinds::STRUCT) || (is(a, Kinds::LIST) && is(b, Kinds::LIST))
    }

    /// The error for operands whose kinds do not suit the operator.
    fn invalid_operands(
        &mut self,
        expr: ExprId,
        operator: Operator,
        a: Operand,
        b: Operand,
        at: Node,
    ) -> Operand {
        let reason = Reason::Operands(operator, self.graph.kinds_of(a), self.graph.kinds_of(b));
        Operand::Bottom(self.bottom_at(ErrorCode::Eval, at, reason, expr))
    }

    /// An operation with an operand that is not known yet.
    fn binary_unknown(
        &mut self,
        expr: ExprId,
        operator: Operator,
        a: Operand,
        b: Operand,
        at: Node,
    ) -> Operand {
        let left = self.graph.kinds_of(a);
        let right = self.graph.kinds_of(b);
        let kinds = unknowns::result_kinds(operator, left, right);
        let reason = match (operator, b) {
            _ if kinds.is_empty() => Reason::Operands(
                operator,
                unknowns::without_null(left),
                unknowns::without_null(right),
            ),
            (Operator::Divide, Operand::Scalar(Scalar::Int(0))) => {
                Reason::Text("division by zero".into())
            }
            (Operator::Match | Operator::NotMatch, Operand::Scalar(Scalar::Text(pattern)))
                if bounds::regex(&mut self.graph, &mut self.budget, pattern).is_none() =>
            {
                Reason::Text(self.graph.scalars.invalid_pattern(Scalar::Text(pattern)))
            }
            _ => return Operand::Unknown(kinds),
        };
        Operand::Bottom(self.bottom_at(ErrorCode::Eval, at, reason, expr))
    }

    /// Applies an operator where an operand is a struct, a list or not concrete. Only `==` and `!=`
    /// can have a result. Each operand comes with its expression.
    fn binary_nodes(
        &mut self,
        expr: ExprId,
        operator: Operator,
        (a, left): (Operand, ExprId),
        (b, right): (Operand, ExprId),
        at: Node,
    ) -> Run<Operand> {
        let composite = |evaluated: Operand| matches!(evaluated, Operand::Node(node) if self.graph.is_composite(node));
        let concrete =
            |evaluated: Operand| matches!(evaluated, Operand::Scalar(_)) || composite(evaluated);

        if matches!(operator, Operator::Equal | Operator::NotEqual) && concrete(a) && concrete(b) {
            let equal = match (a, b) {
                (Operand::Node(_), Operand::Node(_))
                    if self.tracer.is_active()
                        && (self.has_unknown_part(a)? || self.has_unknown_part(b)?) =>
                {
                    return Ok(Operand::Unknown(Kinds::BOOL));
                }
                (Operand::Node(x), Operand::Node(y)) => match self.equal_nodes(x, y)? {
                    Ok(equal) => equal,
                    Err(bottom) => return Ok(Operand::Bottom(bottom)),
                },
                (Operand::Node(node), _) | (_, Operand::Node(node)) => {
                    match self.not_comparable(node)? {
                        BottomId::NONE => false,
                        bottom => return Ok(Operand::Bottom(bottom)),
                    }
                }
                _ => false,
            };
            return Ok(Operand::Scalar(Scalar::Bool(
                equal == (operator == Operator::Equal),
            )));
        }

        // An operand that is not concrete makes the result incomplete, whatever its kinds are.
        for (evaluated, operand) in [(a, left), (b, right)] {
            let Operand::Node(node) = evaluated else {
                continue;
            };
            if !self.graph.is_composite(node) {
                return Ok(self.not_concrete(node, operand, at));
            }
            let bottom = self.not_comparable(node)?;
            if bottom != BottomId::NONE {
                return Ok(Operand::Bottom(bottom));
            }
        }
        Ok(self.invalid_operands(expr, operator, a, b, at))
    }

    /// Evaluates `operand == _|_` or `operand != _|_`, which test whether the operand is an error.
    ///
    /// An absent or incomplete value counts as an error too. The result is unknown if an answer or
    /// a missing input decides the test. A field that a waiting task may still add is either
    /// assumed to be absent, which is verified when evaluation ends, or reported as a cycle.
    fn compare_bottom(
        &mut self,
        operand: ExprId,
        operator: Operator,
        env: FrameId,
        at: Node,
    ) -> Run<Operand> {
        let evaluated = match self.program.code.expr(operand) {
            Expr::Bottom => return Ok(Operand::Scalar(Scalar::Bool(operator == Operator::Equal))),
            _ if self.program.code.is_reference(operand) => {
                match self.testing(|eval| eval.resolve(operand, env, at))? {
                    Target::Node(node, _) if self.names_unset_field(node)? => {
                        return Ok(Operand::Scalar(Scalar::Bool(operator == Operator::Equal)));
                    }
                    Target::Bottom(bottom) => Operand::Bottom(bottom),
                    Target::Scalar(scalar) => Operand::Scalar(scalar),
                    Target::Unknown(kinds, _) => Operand::Unknown(kinds),
                    Target::Node(node, _) => Operand::Node(node),
                }
            }
            other => match self.testing(|eval| eval.eval_open(operand, env, at))? {
                Operand::Scalar(_) if matches!(other, Expr::Unify(_)) => {
                    Operand::Node(self.inline_node(operand, env, at))
                }
                evaluated @ Operand::Unknown(_) => self
                    .tested_text(operand, env, at)
                    .map_or(evaluated, Operand::Node),
                evaluated => evaluated,
            },
        };

        // A missing input, or a member whose code is incomplete, must not pass for an absent value.
        let is_error = match evaluated {
            Operand::Node(node) => self.is_error(node)?,
            other => other,
        };
        if self.tests_missing_input(evaluated, operand)? {
            return Ok(Operand::Unknown(Kinds::BOOL));
        }
        if matches!(is_error, Operand::Bottom(_))
            && let Some(refusal) = self.refuse_false_absence(evaluated, operand, env, at)?
        {
            return Ok(refusal);
        }

        let is_error = match is_error {
            Operand::Bottom(bottom) if pending::may_change(&self.graph, bottom) => {
                if !pending::may_assume_absent(&self.graph, bottom, operator, at) {
                    return Ok(Operand::Bottom(errors::as_cycle(
                        &mut self.graph,
                        &self.tracer,
                        bottom,
                    )));
                }
                self.schedule.assume_absent(at, operand, env, bottom);
                true
            }
            Operand::Bottom(bottom) => {
                self.note_swallowed(bottom);
                true
            }
            Operand::Unknown(_) => return Ok(Operand::Unknown(Kinds::BOOL)),
            Operand::Scalar(_) | Operand::Node(_) => self.selects_from_error(operand, env, at)?,
        };
        Ok(Operand::Scalar(Scalar::Bool(
            is_error == (operator == Operator::Equal),
        )))
    }

    /// Whether an operand selects from an inline value that has an error anywhere.
    fn selects_from_error(&mut self, operand: ExprId, env: FrameId, at: Node) -> Run<bool> {
        let (Expr::Select { base, .. } | Expr::Index { base, .. }) =
            self.program.code.expr(operand)
        else {
            return Ok(false);
        };
        if self.program.code.is_reference(base) {
            return self.selects_from_error(base, env, at);
        }
        let node = self.inline_node(base, env, at);
        self.has_final_error(node)
    }

    /// Judges a node as the operand of `== _|_`. Returns `Operand::Bottom` if the node or a field
    /// has an error, or if it is a scalar that is not concrete. The id in it may be
    /// `BottomId::NONE`. Returns an unknown if an answer decides the test.
    fn is_error(&mut self, node: Node) -> Run<Operand> {
        let node = match self.read_answered(node) {
            Err(Stop::Wait(wait))
                if self.graph.is_struct(node) && self.graph.error_code(node).is_none() =>
            {
                let node = self.graph.deref(node);
                let mut parts = OneOfMany::default();
                parts.offer(wait, node.0);
                self.await_errors(node, parts)?;
                self.record(node, Seen::Valid);
                self.tracer.read(&self.graph, node);
                return Ok(Operand::Node(node));
            }
            result => result?,
        };

        // In `x & "a"`, the scalar is there before the value that it may conflict with. A mere name
        // for a field need not wait, unless an answer can still arrive.
        let data = self.graph.node(node);
        let is_name =
            matches!(data.conjuncts[..], [only] if self.program.code.is_reference(only.expr));
        if data.flags.contains(Flags::BINDING)
            && (data.flags.contains(Flags::PARKED) || data.phase == Phase::Settled)
            && (!is_name || self.tracer.is_active())
        {
            self.ensure_arcs(node)?;
        }
        if !self.graph.has_structure(node) {
            self.record_value(node);
        }

        let data = self.graph.node(node);
        if data.bottom != BottomId::NONE {
            return Ok(Operand::Bottom(data.bottom));
        }
        match self.graph.default_of(node) {
            Some(Disjunct::Node(default)) => return self.is_error(default),
            Some(Disjunct::Kinds(kinds)) if !kinds.intersects(Kinds::STRUCT | Kinds::LIST) => {
                return Ok(Operand::Bottom(BottomId::NONE));
            }
            _ => {}
        }

        let composite = data.kinds.intersects(Kinds::STRUCT | Kinds::LIST);
        if data.phase != Phase::Settled
            && data.scalar.is_none()
            && data
                .state
                .as_ref()
                .is_some_and(|state| !state.tasks.is_empty())
        {
            return Ok(if composite {
                Operand::Node(node)
            } else {
                Operand::Bottom(BottomId::NONE)
            });
        }

        if data.flags.contains(Flags::UNKNOWN) && data.scalar.is_none() {
            return Ok(if self.is_sure_to_exist(node)? {
                self.unless_undecided(node)
            } else {
                Operand::Unknown(self.graph.kinds(node))
            });
        }

        if composite && !data.arcs.is_empty() && !data.flags.contains(Flags::ON_STACK) {
            let mut parts = OneOfMany::default();
            if self.look_for_errors(node, false, &mut parts)? {
                return Ok(Operand::Bottom(BottomId::NONE));
            }
            self.await_errors(node, parts)?;
            self.record(node, Seen::Valid);
            return Ok(self.unless_undecided(node));
        }

        let decided = data.scalar.is_some()
            || composite
            || data
                .state
                .as_ref()
                .is_some_and(|state| !state.disjuncts.is_empty());
        // If a field with a scalar fails later, that is reported there.
        let is_field = data.label != Label::NONE;
        if decided && (!is_field || self.graph.has_structure(node)) {
            self.record(node, Seen::Valid);
        }
        Ok(if decided {
            self.unless_undecided(node)
        } else {
            Operand::Bottom(BottomId::NONE)
        })
    }

    /// Returns a node without errors as an operand, or an unknown if a check in it is still
    /// undecided.
    fn unless_undecided(&mut self, node: Node) -> Operand {
        // A field of the data exists whatever the rules for it say, and those are reported there.
        let is_trial = self.graph.checks_given_data && self.graph.has(node, Flags::BINDING)
            || self.graph.finality.tracks_skipped_code && self.graph.has(node, Flags::INLINE);
        if is_trial && let Some(cause) = undecided::cause(&self.graph, &mut self.tracer, node) {
            self.tracer.add_read(cause);
            return Operand::Unknown(self.graph.kinds(node));
        }
        Operand::Node(node)
    }
}
