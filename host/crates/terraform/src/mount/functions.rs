//! Calls of `provider::NAME::FUNCTION`, which the engine answers.

use std::collections::HashMap;

use pravo_diag::{Diagnostic, Span, codes};
use pravo_hcl::types::Type;
use pravo_hcl::value::Value;
use pravo_model::schema::{FunctionSchema, Parameter};
use pravo_model::specification::{Answer, CallSite, QuestionKind};
use pravo_model::{self as model, Path};

use super::compatibility::refused;
use super::evaluation::ModuleScope;
use super::graph::NodeId;
use super::{Mount, OpenQuestion, Turn};
use crate::values::{MarkedPaths, from_model, hcl_type, to_model};

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Call {
    package: String,
    function: String,
    arguments: Vec<model::Value>,
}

/// The answers to calls of provider functions, and the nodes that wait for an answer.
#[derive(Default)]
pub(super) struct FunctionCalls {
    answers: HashMap<Call, Answer>,
    waiters: HashMap<Call, Vec<NodeId>>,
}

impl FunctionCalls {
    /// Returns the nodes that have waited for the answer.
    pub(super) fn answer(&mut self, call: Call, answer: Answer) -> Vec<NodeId> {
        let waiters = self.waiters.remove(&call).unwrap_or_default();
        self.answers.insert(call, answer);
        waiters
    }
}

impl ModuleScope<'_> {
    /// Calls `provider::NAME::FUNCTION`. Returns `None` if `name` is no such function. The result
    /// is unknown until the engine has answered.
    pub(super) fn provider_function(
        &self,
        name: &str,
        arguments: &[Value],
    ) -> Option<Result<Value, String>> {
        let (provider, function) = name.strip_prefix("provider::")?.split_once("::")?;
        let module = &self.module().tree.module;
        let help = || format!("add `{provider}` to the `required_providers` of this module");
        let Some(required) = module.required_providers.get(provider) else {
            return Some(Err(help()));
        };
        if !module.declared_providers.contains(provider) {
            let what = format!("the functions of `{provider}`, a provider that is only implied");
            let warning = refused(&what, required.span, &help());
            let mut warnings = self.calls.warnings.borrow_mut();
            if !warnings.contains(&warning) {
                warnings.push(warning);
            }
        }

        let schema = self.mount.setup.schemas.get(&required.package)?;
        let signature = schema.functions.get(function)?;
        let is_variadic = schema
            .terraform
            .as_ref()
            .is_some_and(|features| features.variadic.contains(function));
        let call = |arguments| Call {
            package: required.package.clone(),
            function: function.to_owned(),
            arguments,
        };

        self.calls
            .secrets
            .borrow_mut()
            .extend(arguments.iter().flat_map(secret_parts));
        let arguments: Vec<_> = arguments.iter().map(Value::wholly_unmarked).collect();
        let arguments = self.typed_arguments(signature, is_variadic, &arguments, required.span);
        Some(arguments.map(|arguments| self.result(call(arguments), hcl_type(&signature.result))))
    }

    /// Converts the `given` arguments to the types of a function's parameters. The surplus
    /// arguments of a variadic function become one tuple.
    fn typed_arguments(
        &self,
        signature: &FunctionSchema,
        is_variadic: bool,
        given: &[Value],
        at: Span,
    ) -> Result<Vec<model::Value>, String> {
        let fixed = if is_variadic {
            signature.parameters.len().saturating_sub(1)
        } else {
            signature.parameters.len()
        };
        let Some((first, rest)) = given
            .split_at_checked(fixed)
            .filter(|(_, rest)| is_variadic || rest.is_empty())
        else {
            return Err(format!(
                "it takes {}{fixed} arguments, not {}",
                if is_variadic { "at least " } else { "" },
                given.len()
            ));
        };

        let typed = |(parameter, argument): (&Parameter, Value)| {
            let Parameter {
                name,
                kind,
                allow_null,
                ..
            } = parameter;
            if argument.is_null() && !allow_null {
                return Err(format!("`{name}` must not be null"));
            }
            let converted = self
                .evaluator
                .convert(&argument, &hcl_type(kind), at)
                .map_err(|error| {
                    if error.code == codes::HCL_LIMIT {
                        self.calls.limit.set(Some(error));
                    }
                    format!("`{name}` must be of the type {kind}")
                })?;
            let converted = if *kind == model::Type::Dynamic {
                in_order(&converted)
            } else {
                converted
            };
            to_model(&converted, &mut Path::root(), &mut MarkedPaths::default()).map_err(|_| {
                let reason = format!("a number in `{name}` is out of range");
                self.calls.limit.set(Some(
                    Diagnostic::error(codes::HCL_LIMIT, &reason)
                        .at(at, "in a function of this provider"),
                ));
                reason
            })
        };

        signature
            .parameters
            .iter()
            .zip(first.iter().cloned().chain([Value::tuple(rest.to_vec())]))
            .map(typed)
            .collect()
    }

    /// The engine's answer to `call`, or an unknown value of type `ty`. A call without an answer is
    /// logged as unanswered if its arguments are known.
    fn result(&self, call: Call, ty: Type) -> Value {
        match self.mount.calls.answers.get(&call) {
            Some(Answer::Known { value, .. }) => {
                return from_model(value, &ty, &[]);
            }
            Some(Answer::Failed) => self.calls.has_failed.set(true),
            None if call.arguments.iter().all(model::Value::is_wholly_known) => {
                self.calls.unanswered.borrow_mut().push(call)
            }
            Some(Answer::Unknown { .. }) | None => {}
        }
        Value::unknown(ty)
    }
}

/// The outermost parts of an argument that have a mark.
fn secret_parts(value: &Value) -> Vec<model::Value> {
    if value.marks().any() {
        to_model(value, &mut Path::root(), &mut MarkedPaths::default())
            .into_iter()
            .collect()
    } else if value.all_marks().any() {
        value
            .items()
            .flat_map(|(_, part)| secret_parts(part))
            .collect()
    } else {
        Vec::new()
    }
}

/// Turns sets into tuples. A dynamic value loses its type, and the model sorts sets differently.
fn in_order(value: &Value) -> Value {
    match (value.as_sequence(), value.as_mapping()) {
        (Some(elements), _) => Value::tuple(elements.iter().map(in_order).collect()),
        (_, Some(entries)) => Value::object(
            entries
                .iter()
                .map(|(name, entry)| (name.clone(), in_order(entry)))
                .collect(),
        ),
        _ => value.clone(),
    }
}

impl Mount {
    /// Makes a node wait for the answers to `calls`, and asks the engine for those that no other
    /// node waits for yet.
    pub(super) fn await_calls(&mut self, id: NodeId, calls: Vec<Call>, turn: &mut Turn<'_>) {
        for call in calls {
            self.graph.hold(id);
            let waiters = self.calls.waiters.entry(call.clone()).or_default();
            waiters.push(id);
            if waiters.len() == 1 {
                let (path, span) = self.describe(id);
                let Call {
                    package,
                    function,
                    arguments,
                } = call.clone();
                let question = QuestionKind::Call {
                    binding: self.binding(&package, None),
                    function,
                    arguments,
                    at: CallSite { path, span },
                };
                self.ask(question, OpenQuestion::Call(call), turn);
            }
        }
    }
}
