//! `try` and `can`. They catch only the errors that Terraform has too, because a fallback in place
//! of Terraform's value could destroy an object.

use pravo_diag::Span;

use super::{Attempt, Evaluation};
use crate::syntax::{Call, Expression};
use crate::types::Type;
use crate::value::Value;

impl Evaluation<'_> {
    /// Evaluates an argument of `try` or `can` without reporting its error.
    fn catch(&mut self, argument: &Expression) -> Attempt {
        let outer = self.evaluator.is_caught.replace(true);
        let attempt = self.attempt(argument);
        self.evaluator.is_caught.set(outer);
        attempt
    }

    /// Evaluates `try(…)`: the first argument that does not fail. If all fail, the last error is
    /// reported. A result with unknown parts might still fail later, so it becomes wholly unknown.
    ///
    /// A leniency is something that pravo has accepted although Terraform 1.11 fails there. The
    /// result would then depend on the version, so the later arguments are compared with it.
    pub(super) fn first_success(&mut self, call: &Call, span: Span) -> Value {
        let Some((last, others)) = call.arguments.split_last() else {
            return self.fail("hcl.call", "`try` needs an argument", span);
        };

        let mut rest = call.arguments.iter();
        let found = rest
            .by_ref()
            .take(others.len())
            .map(|argument| self.catch(argument))
            .find(|attempt| !attempt.failed);
        let value = match found {
            Some(found) => {
                if let Some(leniency) = found.leniency {
                    self.compare_with_fallback(&found.value, leniency, rest.as_slice());
                }
                found.value
            }
            None => self.evaluate_last_fallback(last, call.expands),
        };

        if value.is_wholly_known() {
            value
        } else {
            Value::untyped()
        }
    }

    /// Handles an argument of `try` that gave `value` but fails in Terraform 1.11, which would have
    /// gone on to the arguments in `rest`. Stops the evaluation if that gives a different value. If
    /// all of `rest` fail too, passes `leniency` on to an enclosing `try` or `can`.
    fn compare_with_fallback(
        &mut self,
        value: &Value,
        leniency: &'static str,
        rest: &[Expression],
    ) {
        let fallback = rest
            .iter()
            .map(|argument| self.catch(argument))
            .find(|attempt| !attempt.failed && attempt.leniency.is_none());
        match fallback {
            None => self.evaluator.leniency.set(Some(leniency)),
            Some(fallback)
                if self.budget().scan(value).is_ok()
                    && value.equals(&fallback.value) == Some(false) =>
            {
                self.refuse_ambiguity(leniency)
            }
            Some(_) => {}
        }
    }

    /// Stops the evaluation because versions of Terraform disagree about the result.
    fn refuse_ambiguity(&self, leniency: &str) {
        self.budget().refuse(format!("the result depends on the version of Terraform, because 1.11 catches an error here: {leniency}"));
    }

    /// Evaluates the last argument of `try`, whose error is reported. With `...`, the result is the
    /// argument's first element.
    fn evaluate_last_fallback(&mut self, last: &Expression, expands: bool) -> Value {
        match self
            .arguments(std::slice::from_ref(last), expands)
            .map(|values| values.into_iter().next())
        {
            Some(None) => self.fail("hcl.call", "`try` has no argument that succeeds", last.span),
            first => first.flatten().unwrap_or_else(Value::untyped),
        }
    }

    /// Evaluates `can(…)`. The result is unknown if the argument has unknown parts, which might
    /// still fail.
    ///
    /// If the argument succeeds only through a leniency, which is something that fails in Terraform
    /// 1.11, the evaluation stops, because the versions would give opposite answers.
    pub(super) fn succeeds(&mut self, call: &Call, span: Span) -> Value {
        let (value, failed) = match (call.arguments.as_slice(), call.expands) {
            ([argument], false) => {
                let attempt = self.catch(argument);
                if !attempt.failed
                    && let Some(leniency) = attempt.leniency
                {
                    self.refuse_ambiguity(leniency);
                }
                (attempt.value, attempt.failed)
            }
            (arguments, true) => match self.arguments(arguments, true).as_deref() {
                Some([value]) => (value.clone(), false),
                Some(_) => return self.fail("hcl.call", "`can` takes 1 argument", span),
                None => return Value::untyped(),
            },
            _ => return self.fail("hcl.call", "`can` takes 1 argument", span),
        };
        if failed || value.is_wholly_known() {
            (!failed).into()
        } else {
            Value::unknown(Type::Bool)
        }
    }
}
