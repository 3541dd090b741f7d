//! Validators: `strings.MinRunes(3)`, and when a node's validators are checked.

use super::arguments::ElementUse;
use super::caller::FunctionHost;
use super::evaluator::Evaluator;
use crate::builtin::{Failure, Function};
use crate::graph::{
    BottomId, Conjunct, Datum, ErrorCode, Flags, NoValue, Operand, Reason, Run, Scalar, Validator,
    ValidatorCheck, spans,
};
use crate::program::{FunctionId, Operands};
use crate::rules::{cycles, errors, undecided};
use crate::{Node, Value};

impl Evaluator {
    /// Evaluates the arguments of a validator such as `strings.MinRunes(3)`, and adds it to a node.
    /// An unknown argument makes the node unknown.
    pub(super) fn unify_validator(
        &mut self,
        node: Node,
        conjunct: Conjunct,
        index: FunctionId,
        function: Function,
        operands: Operands,
    ) -> Run<()> {
        match self.arguments(function, 1, operands, conjunct.env, node)? {
            Ok(arguments) => self.add_validator(node, conjunct, index, function, arguments),
            Err(Operand::Unknown(_)) => {
                self.note_unknown_value(node, conjunct.expr);
                undecided::note_skipped(&mut self.graph, node, conjunct.expr, self.tracer.reads());
                self.graph.set(node, Flags::UNKNOWN);
                Ok(())
            }
            Err(evaluated) => self.unify_operand(node, evaluated, conjunct),
        }
    }

    /// Adds a validator with its evaluated arguments to a node, unless the node has an equal one.
    /// The validator runs when the node settles.
    pub(super) fn add_validator(
        &mut self,
        node: Node,
        conjunct: Conjunct,
        index: FunctionId,
        function: Function,
        arguments: Vec<Value>,
    ) -> Run<()> {
        cycles::note_value(&mut self.graph, node, conjunct.info);
        if let Some(parameter) = function.parameters.first()
            && !parameter.constraint
        {
            self.unify_kinds(node, parameter.kinds, conjunct.expr)?;
        }

        for index_of_other in 0..self
            .graph
            .state(node)
            .map_or(0, |state| state.validators.len())
        {
            let Some(other) = self
                .graph
                .state(node)
                .and_then(|state| state.validators.get(index_of_other))
                .cloned()
            else {
                break;
            };
            if self.same_validator(&other, conjunct, index, &arguments)? {
                return Ok(());
            }
        }

        self.graph.state_mut(node).validators.push(Validator {
            opens: None,
            expr: conjunct.expr,
            env: conjunct.env,
            check: ValidatorCheck::Call(index, arguments.into()),
        });
        Ok(())
    }

    /// Whether a validator is there already: the same call, or the same function with equal
    /// arguments.
    fn same_validator(
        &mut self,
        other: &Validator,
        conjunct: Conjunct,
        function: FunctionId,
        arguments: &[Value],
    ) -> Run<bool> {
        if other.expr == conjunct.expr && other.env == conjunct.env {
            return Ok(true);
        }
        let ValidatorCheck::Call(known, known_arguments) = &other.check else {
            return Ok(false);
        };
        if !self.program.code.same_function(*known, function)
            || known_arguments.len() != arguments.len()
        {
            return Ok(false);
        }
        for (old, new) in known_arguments.iter().zip(arguments) {
            let equal = match (old, new) {
                (Value::Handle(a), Value::Handle(b)) => self.identical(*a, *b)?,
                _ => old == new,
            };
            if !equal {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether a validator accepts a scalar.
    pub(super) fn validates(&mut self, validator: &Validator, scalar: Scalar, at: Node) -> bool {
        let ValidatorCheck::Call(function, arguments) = &validator.check else {
            let probe = self.graph.new_anonymous(at, [Datum::Scalar(scalar)]);
            return !matches!(self.check_match_once(validator, probe), Ok(Some(_)));
        };
        let value = self.graph.scalars.value(scalar);
        !matches!(
            self.run_validator(*function, value, arguments, at),
            Ok(Some(Failure::Eval(_)))
        )
    }

    /// Calls a validator with `value` as its first argument and `rest` after that. Returns the
    /// failure, if it refuses the value.
    fn run_validator(
        &mut self,
        function: FunctionId,
        value: Value,
        rest: &[Value],
        at: Node,
    ) -> Run<Option<Failure>> {
        let Some((_, function)) = self.program.code.function(function).copied() else {
            return Ok(None);
        };
        let mut arguments = vec![value];
        arguments.extend_from_slice(rest);
        match (FunctionHost {
            eval: self,
            arguments: vec![Some(at)],
            validates: true,
            is_unknown: false,
        })
        .call(function, &arguments)?
        {
            Ok(Value::Bool(false)) => Ok(Some(Failure::Eval(String::new()))),
            Ok(_) => Ok(None),
            Err(failure) => Ok(Some(failure)),
        }
    }

    /// Runs the validators of a node that has its value.
    pub(super) fn check_validators(&mut self, node: Node) -> Run<()> {
        let validators = match self.graph.state(node) {
            Some(state) if !state.validators.is_empty() => state.validators.clone(),
            _ => return Ok(()),
        };
        if self.graph.node(node).bottom != BottomId::NONE {
            return Ok(());
        }

        for validator in validators {
            let ValidatorCheck::Call(function, arguments) = &validator.check else {
                if self.graph.node(node).scalar.is_none() && !self.graph.is_composite(node) {
                    continue;
                }
                if let Some((code, reason)) = self.check_match_once(&validator, node)?
                    && !errors::has_failed_field(&self.graph, node)
                {
                    self.fail_at(code, node, reason, validator.expr);
                }
                continue;
            };

            let value = match self.graph.node(node).scalar {
                Some(scalar) => self.graph.scalars.value(scalar),
                None if self.graph.is_composite(node) => {
                    match self.loose_tree(node, ElementUse::Read)? {
                        Ok(value) => value,
                        Err(NoValue::Unknown) if self.graph.checks_given_data => {
                            let cause = undecided::unknowns_in(&self.graph, &mut self.tracer, node);
                            undecided::note_skipped(&mut self.graph, node, validator.expr, cause);
                            continue;
                        }
                        Err(_) => continue,
                    }
                }
                None => continue,
            };

            self.budget.charge(value.size());
            if let Some(failure) = self.run_validator(*function, value, arguments, node)? {
                let (code, text) = match failure {
                    Failure::Eval(text) => (self.calls.failure_code(), text),
                    Failure::Incomplete(text) => (ErrorCode::Incomplete, text),
                    Failure::Limit(_) => {
                        return Err(self.budget.exceeded_in_call(
                            &self.graph,
                            node,
                            validator.expr,
                        ));
                    }
                };

                let name = match self.program.code.function(*function).copied() {
                    Some((package, function)) => format!(
                        "{package}.{}{}",
                        function.name,
                        self.arguments_text(arguments)
                    ),
                    None => String::new(),
                };
                let why = if text.is_empty() {
                    text
                } else {
                    format!(": {text}")
                };
                let reason = Reason::Text(format!(
                    "invalid value {} (does not satisfy {name}){why}",
                    self.report()
                        .culprit_text(errors::node_culprit(&self.graph, node))
                ));
                let spans = spans::of_conflict(&self.graph, node, validator.expr);
                let bottom = self.bottom(code, node, reason, spans);
                self.graph.fail(node, bottom);
            }
        }
        Ok(())
    }

    /// The arguments of a validator in parentheses, where it has some.
    fn arguments_text(&mut self, arguments: &[Value]) -> String {
        let text = |eval: &mut Self, value: &Value| {
            eval.graph
                .scalars
                .value_scalar(value)
                .map_or_else(|| "_".into(), |scalar| eval.graph.scalars.display(scalar))
        };
        let texts: Vec<String> = arguments.iter().map(|value| text(self, value)).collect();
        if texts.is_empty() {
            String::new()
        } else {
            format!("({})", texts.join(", "))
        }
    }
}
