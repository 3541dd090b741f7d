//! Arithmetic and comparisons.

use std::cmp::Ordering;

use pravo_diag::Span;

use super::Evaluation;
use crate::failure::Result;
use crate::number::Number;
use crate::syntax::{Expression, Operator};
use crate::types::Type;
use crate::value::Value;

pub(super) const OPERAND: &str = "the operand";

pub(super) fn bool_or_unknown(known: Option<bool>) -> Value {
    known.map_or_else(|| Value::unknown_not_null(Type::Bool), Value::from)
}

impl Evaluation<'_> {
    pub(super) fn negate(&mut self, operand: &Expression) -> Value {
        let operand = self.evaluate_as(operand, Type::Number, OPERAND);
        operand
            .as_number()
            .map_or_else(
                || Value::unknown_not_null(Type::Number),
                |number| number.negated().into(),
            )
            .marked(operand.marks())
    }

    pub(super) fn not(&mut self, operand: &Expression) -> Value {
        let operand = self.evaluate_as(operand, Type::Bool, OPERAND);
        bool_or_unknown(operand.as_bool().map(|value| !value)).marked(operand.marks())
    }

    /// Evaluates `first`, and applies each operator with its right operand from left to right.
    pub(super) fn apply_operators(
        &mut self,
        first: &Expression,
        rest: &[(Operator, Expression)],
    ) -> Value {
        let mut left = self.evaluate(first);
        let mut span = first.span;
        for (operator, right) in rest {
            left = match operator {
                Operator::Or => self.logical_operation(true, &left, span, right),
                Operator::And => self.logical_operation(false, &left, span, right),
                Operator::Equal => self.equality(true, &left, right),
                Operator::NotEqual => self.equality(false, &left, right),
                Operator::Less => self.comparison(Ordering::is_lt, &left, span, right),
                Operator::LessOrEqual => self.comparison(Ordering::is_le, &left, span, right),
                Operator::Greater => self.comparison(Ordering::is_gt, &left, span, right),
                Operator::GreaterOrEqual => self.comparison(Ordering::is_ge, &left, span, right),
                Operator::Add => self.arithmetic(Number::add, &left, span, right),
                Operator::Subtract => self.arithmetic(Number::subtract, &left, span, right),
                Operator::Multiply => self.arithmetic(Number::multiply, &left, span, right),
                Operator::Divide => self.arithmetic(Number::divide, &left, span, right),
                Operator::Remainder => self.arithmetic(Number::remainder, &left, span, right),
            };
            span = span.to(right.span);
        }
        left
    }

    /// Evaluates `left == right` if `wanted` is true, and `left != right` otherwise.
    fn equality(&mut self, wanted: bool, left: &Value, right: &Expression) -> Value {
        let right = self.evaluate(right);
        let is_paid = left.is_null()
            || right.is_null()
            || self
                .budget()
                .scan(left)
                .and_then(|()| self.budget().scan(&right))
                .is_ok();
        let is_equal = if is_paid { left.equals(&right) } else { None };
        bool_or_unknown(is_equal.map(|equal| equal == wanted))
            .marked(left.all_marks() | right.all_marks())
    }

    /// Converts `left`, which is at `span`, to a number, and evaluates `right` as one.
    fn number_operands(&mut self, left: &Value, span: Span, right: &Expression) -> (Value, Value) {
        (
            self.convert_required(left, Type::Number, OPERAND, span),
            self.evaluate_as(right, Type::Number, OPERAND),
        )
    }

    /// Evaluates `<`, `<=`, `>` or `>=`, for which `holds` tests the ordering. Unknown numbers can
    /// be compared if their bounds do not overlap.
    fn comparison(
        &mut self,
        holds: fn(Ordering) -> bool,
        left: &Value,
        span: Span,
        right: &Expression,
    ) -> Value {
        let (left, right) = self.number_operands(left, span, right);
        let order = match (left.as_number(), right.as_number()) {
            (Some(left), Some(right)) => Some(left.compare(right)),
            _ if left.bounds().is_below(&right.bounds()) => Some(Ordering::Less),
            _ => right
                .bounds()
                .is_below(&left.bounds())
                .then_some(Ordering::Greater),
        };
        bool_or_unknown(order.map(holds)).marked(left.marks() | right.marks())
    }

    /// Applies `compute` to `left`, which is at `span`, and `right`. The result is an unknown
    /// number if an operand is unknown or the operation fails.
    fn arithmetic(
        &mut self,
        compute: fn(&Number, &Number) -> Result<Number>,
        left: &Value,
        span: Span,
        right: &Expression,
    ) -> Value {
        let whole = span.to(right.span);
        let (left, right) = self.number_operands(left, span, right);
        let marks = left.marks() | right.marks();
        let result = left.as_number().zip(right.as_number()).map(|(a, b)| {
            self.budget()
                .spend(left.size() + right.size())
                .and_then(|()| compute(a, b))
        });
        match result {
            Some(Ok(number)) => return Value::from(number).marked(marks),
            Some(Err(failure)) => drop(self.fail_with(
                "hcl.arithmetic",
                "this cannot be computed",
                failure,
                marks,
                whole,
            )),
            None => {}
        }
        Value::unknown_not_null(Type::Number).marked(marks)
    }
}
