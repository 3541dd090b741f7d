//! Calls of functions.

use pravo_diag::{Diagnostic, Span, nearest};

use super::{Evaluation, EvaluationContext};
use crate::failure::Failure;
use crate::functions::{self, Function, FunctionReach};
use crate::syntax::{Call, Expression, ExpressionKind};
use crate::value::{Marks, Value};

/// The functions of OpenTofu that pravo lacks.
const OPENTOFU_FUNCTIONS: &[&str] = &[
    "assumeequal",
    "assumelistlength",
    "assumelistlengthmax",
    "assumelistlengthmin",
    "assumemaplength",
    "assumemaplengthmax",
    "assumemaplengthmin",
    "assumenotnull",
    "assumesetlength",
    "assumesetlengthmax",
    "assumesetlengthmin",
    "assumestringprefix",
    "base64gunzip",
    "urldecode",
];

impl Evaluation<'_> {
    /// Evaluates a call of a built-in function, or of a function that the scope provides.
    ///
    /// Built-in functions take precedence, and handle their arguments' marks themselves. The result
    /// of any other function gets the marks of all arguments here. A failure that is `unsupported`
    /// stops the evaluation, so that `try` cannot hide it.
    pub(super) fn call(&mut self, call: &Call, span: Span) -> Value {
        if self.budget().scan_text(&call.name).is_err() {
            return Value::untyped();
        }

        let name = call.name.strip_prefix("core::").unwrap_or(&call.name);
        let function = functions::named(name);
        if let Some(reason) = self.prohibition(name, function, call) {
            // OpenTofu lets a template call another, so `try` must not catch this error.
            if self.place != EvaluationContext::Constant && self.place != EvaluationContext::Module
            {
                self.budget().refuse(format!("`{name}` {reason}"));
            }
            return self.fail("hcl.call", format!("`{name}` {reason}"), call.name_span);
        }

        // These functions take their arguments unevaluated.
        match name {
            "try" => return self.first_success(call, span),
            "can" => return self.succeeds(call, span),
            "convert" => return self.conversion(call, span),
            _ => {}
        }

        let Some(arguments) = self.arguments(&call.arguments, call.expands) else {
            return Value::untyped();
        };
        let marks: Marks = arguments.iter().map(Value::all_marks).collect();

        let result = match function {
            // The arguments may be the same as before even if they were found in another way.
            Some(function) if self.place == EvaluationContext::Module => {
                self.evaluator.reusing(call.site, &arguments, || {
                    function.call(&arguments, self.evaluator, span)
                })
            }
            Some(function) => function.call(&arguments, self.evaluator, span),
            None if arguments
                .iter()
                .any(|argument| self.budget().spend(argument.size()).is_err()) =>
            {
                return Value::untyped();
            }
            None if self.place != EvaluationContext::Module && name.starts_with("provider::") => {
                Err(Failure::unsupported(
                    "a template cannot call a provider's function; pass its result as a variable",
                ))
            }
            None => match self.scope.call(&call.name, &arguments) {
                Some(result) => {
                    // A provider's functions are pure, but the answer may not have arrived.
                    if !result.as_ref().is_ok_and(|value| value.is_known()) {
                        self.evaluator.note_outside_call();
                    }
                    result
                        .map(|value| value.marked(marks))
                        .map_err(Failure::new)
                }
                None if OPENTOFU_FUNCTIONS.contains(&name) => Err(Failure::unsupported(
                    "it is not supported, because only OpenTofu has it",
                )),
                None if self.evaluator.may_hide_function() => Err(Failure::unsupported(
                    "pravo has no such function, but the newer version that the root follows \
                     may have it",
                )),
                None => return self.report(|| no_such_function(call)),
            },
        };

        // Point at the faulty argument. An index past the end comes from a last argument that `...`
        // has expanded.
        result.unwrap_or_else(|failure| {
            let culprit = failure
                .argument
                .and_then(|index| call.arguments.get(index).or(call.arguments.last()));
            let subject = if culprit.is_some() {
                format!("invalid argument for `{name}`")
            } else {
                format!("`{name}` failed")
            };
            self.fail_with(
                "hcl.call",
                &subject,
                failure,
                marks,
                culprit.map_or(span, |argument| argument.span),
            )
        })
    }

    /// Returns the reason why this call is not allowed in the present context, if there is one. The
    /// reason is worded to follow the function's name.
    fn prohibition(
        &self,
        name: &str,
        function: Option<&Function>,
        call: &Call,
    ) -> Option<&'static str> {
        let is_reference = |argument: &Expression| {
            matches!(
                argument.kind,
                ExpressionKind::Variable(_) | ExpressionKind::Traversal(..)
            )
        };
        match (self.place, function.map(Function::reach)) {
            (EvaluationContext::Constant, _) => {
                Some("cannot be called here, because this must be a constant")
            }
            (
                EvaluationContext::TemplateFile | EvaluationContext::TemplateString,
                Some(FunctionReach::Templates | FunctionReach::TemplateFiles),
            ) => Some("cannot be called from a template"),
            (EvaluationContext::TemplateString, Some(FunctionReach::Files)) => {
                Some("cannot be called from the template of `templatestring`")
            }
            _ if name == "templatestring" && !call.arguments.first().is_none_or(is_reference) => {
                Some("needs a reference as its first argument")
            }
            _ => None,
        }
    }

    /// Evaluates the arguments of a call. If `expands` is set, the last one is followed by `...`
    /// and is replaced with its elements. Returns `None` if an argument fails or their number is
    /// unknown, in which case the function must not be called.
    pub(super) fn arguments(
        &mut self,
        expressions: &[Expression],
        expands: bool,
    ) -> Option<Vec<Value>> {
        let outer = std::mem::take(&mut self.failed);
        let mut arguments = self.evaluate_all(expressions);
        let is_complete = !self.failed && !self.budget().is_stopped();
        self.failed |= outer;
        if !is_complete {
            return None;
        }
        if !expands {
            return Some(arguments);
        }

        let Some(last) = arguments.pop() else {
            return Some(arguments);
        };
        if last.is_null() || !(last.ty().is_sequence() || last.is_untyped()) {
            self.fail(
                "hcl.call",
                format!(
                    "`...` needs a list, a set or a tuple, not {}",
                    last.describe()
                ),
                expressions.last()?.span,
            );
        }
        let elements = last.as_sequence()?;
        self.budget().spend(elements.len()).ok()?;
        arguments.extend(
            elements
                .iter()
                .map(|element| element.clone().marked(last.marks())),
        );
        Some(arguments)
    }
}

fn no_such_function(call: &Call) -> Diagnostic {
    let near = nearest(
        &call.name,
        functions::names().chain(["try", "can", "convert"]),
    );
    Diagnostic::error(
        "hcl.function",
        format!("there is no function `{}`", call.name),
    )
    .at(call.name_span, "")
    .with_help(
        near.map(|near| format!("did you mean `{near}`?"))
            .unwrap_or_default(),
    )
}
