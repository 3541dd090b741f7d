//! `&&` and `||`. Since Terraform 1.12, an operand that decides the result drops the errors of the
//! other, on either side, and null counts as false. The marks of both operands still count.

use std::mem::{replace, take};

use pravo_diag::Span;

use super::Evaluation;
use super::operators::{OPERAND, bool_or_unknown};
use crate::syntax::{Expression, Operator};
use crate::types::{Type, convert};
use crate::value::Value;

/// The truth of an operand, where null counts as false. `None` if the operand is unknown.
fn as_bool(operand: &Value) -> Option<bool> {
    operand.as_bool().or(operand.is_null().then_some(false))
}

impl Evaluation<'_> {
    /// Evaluates a chain of binary operators. Describing an error is costly, and a later operand of
    /// `&&` or `||` may drop it. So such a chain is first evaluated quietly, and again with
    /// descriptions only if it has failed.
    pub(super) fn operation(
        &mut self,
        first: &Expression,
        rest: &[(Operator, Expression)],
    ) -> Value {
        if !rest
            .iter()
            .any(|(operator, _)| matches!(operator, Operator::And | Operator::Or))
        {
            return self.apply_operators(first, rest);
        }

        let was_quiet = replace(&mut self.quiet, true);
        let had_failed = take(&mut self.failed);
        let mut value = self.apply_operators(first, rest);
        self.quiet = was_quiet;
        if self.failed && !self.quiet && self.error.is_none() {
            self.failed = false;
            value = self.apply_operators(first, rest);
        }
        self.failed |= had_failed;
        value
    }

    /// Evaluates `left || right` if `decisive` is true, and `left && right` if it is false: an
    /// operand that equals `decisive` decides the result. `span` is that of `left`, and on entry
    /// `self.failed` says whether `left` has failed.
    pub(super) fn logical_operation(
        &mut self,
        decisive: bool,
        left: &Value,
        span: Span,
        right: &Expression,
    ) -> Value {
        let left_failed = take(&mut self.failed);
        let first = self.bool_operand(left, span);
        if as_bool(&first) == Some(decisive) {
            self.failed = left_failed;
            return Value::from(decisive)
                .marked(first.marks() | self.evaluate_skipped_operand(right).marks());
        }

        // An operand has "failed" if its evaluation did, and is "invalid" if it is not a bool.
        let is_left_invalid = take(&mut self.failed);
        let second = self.evaluate(right);
        let right_failed = take(&mut self.failed);
        let second = self.bool_operand(&second, right.span);
        let is_invalid = is_left_invalid || self.failed;

        // One operand's failure is dropped if the other decides the result, or may yet do so.
        let result = as_bool(&second).filter(|second| *second == decisive || first.is_known());
        let is_overruled = if left_failed {
            !right_failed && result == Some(decisive)
        } else {
            // The left operand may yet turn out to be decisive.
            right_failed && !first.is_known() && result.is_none()
        };
        if is_overruled && !is_invalid && self.evaluator.follows_1_15() {
            if !self.quiet {
                self.error = None;
            }
        } else {
            self.failed = left_failed || right_failed || is_invalid;
        }

        // `||` accepts null only next to an operand that is, or may become, true.
        if decisive && result == Some(false) {
            self.convert_required(&first, Type::Bool, OPERAND, span);
            self.convert_required(&second, Type::Bool, OPERAND, right.span);
        }
        bool_or_unknown(result).marked(first.marks() | second.marks())
    }

    /// Converts an operand of `&&` or `||` to a bool, which may be unknown. Null is accepted only
    /// when following Terraform 1.15.
    fn bool_operand(&mut self, value: &Value, span: Span) -> Value {
        if value.is_null() && self.evaluator.follows_1_15() {
            value.clone()
        } else {
            self.convert_required(value, Type::Bool, OPERAND, span)
        }
    }

    /// Evaluates a right operand that cannot change the result, for its marks. Records a leniency
    /// if Terraform 1.11, which evaluates both sides, would have failed.
    fn evaluate_skipped_operand(&mut self, right: &Expression) -> Value {
        let skipped = self.attempt_skipped(right);
        let fails_in_1_11 = skipped.failed || skipped.leniency.is_some() || skipped.value.is_null();
        if fails_in_1_11 && !self.evaluator.follows_1_15()
            || convert(&skipped.value, &Type::Bool, self.budget()).is_err()
        {
            self.evaluator.leniency.set(Some(
                "it evaluates both sides of `&&` and `||`; use a conditional instead",
            ));
        }
        skipped.value
    }
}
