//! Calls of functions, and `try` and `can`, which evaluate their own arguments.

use pravo_diag::{Diagnostic, Span, nearest};

use super::{Place, Run};
use crate::failure::Failure;
use crate::functions::{self, Function, Reach};
use crate::syntax::{Call, Expression, ExpressionKind};
use crate::types::Type;
use crate::value::{Marks, Value};

impl Run<'_> {
    pub(super) fn call(&mut self, call: &Call, span: Span) -> Value {
        if self.budget().scan_text(&call.name).is_err() {
            return Value::untyped();
        }
        let name = call.name.strip_prefix("core::").unwrap_or(&call.name);
        let function = functions::named(name);
        if let Some(reason) = self.prohibition(name, function, call) {
            return self.fail("hcl.call", format!("`{name}` {reason}"), call.name_span);
        }
        match name {
            "try" => return self.first_success(call, span),
            "can" => return self.succeeds(call, span),
            _ => {}
        }
        let Some(arguments) = self.arguments(&call.arguments, call.expands) else {
            return Value::untyped();
        };
        let marks: Marks = arguments.iter().map(Value::all_marks).collect();
        let result = match function {
            Some(function) => function.call(arguments, self.evaluator, span),
            None if arguments
                .iter()
                .any(|argument| self.budget().spend(argument.size()).is_err()) =>
            {
                return Value::untyped();
            }
            None => match self.scope.call(
                &call.name,
                &arguments
                    .iter()
                    .map(Value::wholly_unmarked)
                    .collect::<Vec<_>>(),
            ) {
                Some(result) => result
                    .map(|value| value.marked(marks))
                    .map_err(Failure::new),
                None => return self.report(|| no_such_function(call)),
            },
        };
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
            (Place::Constant, _) => Some("cannot be called here, because this must be a constant"),
            (Place::TemplateFile | Place::TemplateString, Some(Reach::Templates)) => {
                Some("cannot be called from a template")
            }
            (Place::TemplateString, Some(Reach::Files)) => {
                Some("cannot be called from the template of `templatestring`")
            }
            _ if name == "templatestring" && !call.arguments.first().is_none_or(is_reference) => {
                Some("needs a reference as its first argument")
            }
            _ => None,
        }
    }

    /// `None` if one of them fails, or if it is not known how many there are. The function is not
    /// called then.
    fn arguments(&mut self, expressions: &[Expression], expands: bool) -> Option<Vec<Value>> {
        let outer = std::mem::take(&mut self.failed);
        let arguments =
            Some(self.values(expressions)).filter(|_| !self.failed && !self.budget().is_stopped());
        self.failed |= outer;
        let mut arguments = arguments?;
        let Some(last) = arguments.pop_if(|_| expands) else {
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

    /// A result with unknown parts might still fail, so nothing is known about it. If all arguments
    /// fail, the last error is reported.
    fn first_success(&mut self, call: &Call, span: Span) -> Value {
        let Some((last, others)) = call.arguments.split_last() else {
            return self.fail("hcl.call", "`try` needs an argument", span);
        };
        let found = others
            .iter()
            .map(|argument| self.attempt(argument))
            .find(|(_, failed)| !failed)
            .map(|(value, _)| value);
        let value = found.unwrap_or_else(|| self.last_resort(last, call.expands));
        if value.is_wholly_known() {
            value
        } else {
            Value::untyped()
        }
    }

    fn last_resort(&mut self, last: &Expression, expands: bool) -> Value {
        match self
            .arguments(std::slice::from_ref(last), expands)
            .map(|values| values.into_iter().next())
        {
            Some(None) => self.fail("hcl.call", "`try` has no argument that succeeds", last.span),
            first => first.flatten().unwrap_or_else(Value::untyped),
        }
    }

    fn succeeds(&mut self, call: &Call, span: Span) -> Value {
        let (value, failed) = match (call.arguments.as_slice(), call.expands) {
            ([argument], false) => self.attempt(argument),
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

fn no_such_function(call: &Call) -> Diagnostic {
    let near = nearest(&call.name, functions::names().chain(["try", "can"]));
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
