//! Finds the function of a call and calls it.

use std::fmt::Display;

use pravo_cue_library::packages::element_kinds;

use super::caller::FunctionHost;
use super::evaluator::Evaluator;
use crate::builtin::{Failure, Function};
use crate::graph::{
    BottomId, Conjunct, Datum, ErrorCode, Flags, FrameId, Graph, Operand, Reason, Run, Validator,
    ValidatorCheck,
};
use crate::program::{Core, Expr, ExprId, FunctionId, Operands};
use crate::rules::errors;
use crate::{IntegerDivision, Kinds, Node, Value};

impl Evaluator {
    /// Evaluates a call whose result is used as an operand.
    pub(super) fn call(
        &mut self,
        expr: ExprId,
        operands: Operands,
        env: FrameId,
        at: Node,
    ) -> Run<Operand> {
        let function = self.function_operand(operands, env, at)?;
        match self.program.code.expr(function) {
            Expr::Core(core) => match core {
                Core::Len => self.len(expr, operands, env, at),
                Core::Div => self.divide(IntegerDivision::Div, expr, operands, env, at),
                Core::Mod => self.divide(IntegerDivision::Mod, expr, operands, env, at),
                Core::Quo => self.divide(IntegerDivision::Quo, expr, operands, env, at),
                Core::Rem => self.divide(IntegerDivision::Rem, expr, operands, env, at),

                // The other predeclared functions yield constraints, which need a node.
                _ => {
                    let node = self.inline_node(expr, env, at);
                    self.value_of(node)
                }
            },
            _ => match self.callee(function, expr, env, at)? {
                Ok((.., function)) if makes_validator(function, operands) => {
                    let node = self.inline_node(expr, env, at);
                    self.value_of(node)
                }
                Ok((_, package, function)) => {
                    self.call_function(expr, package, function, operands, env, at)
                }
                Err(evaluated) => Ok(evaluated),
            },
        }
    }

    /// The function operand of a call, looking through fields and `let`s that rename a predeclared
    /// function.
    fn function_operand(&mut self, operands: Operands, env: FrameId, at: Node) -> Run<ExprId> {
        let written = self.program.code.callee(operands);
        if !self.program.code.is_reference(written) {
            self.note_order_free_argument(written, operands);
            return Ok(written);
        }
        let Operand::Node(holder) = self.eval(written, env, at)? else {
            return Ok(written);
        };
        let held = self.graph.state(holder).and_then(|state| state.function);
        Ok(held
            .filter(|held| matches!(self.program.code.expr(*held), Expr::Core(_)))
            .unwrap_or(written))
    }

    /// Finds the function of a standard package that the expression `function` means. Returns its
    /// id, the path of its package and the function. The inner error is the result of the whole
    /// call.
    fn callee(
        &mut self,
        function: ExprId,
        call: ExprId,
        env: FrameId,
        at: Node,
    ) -> Run<Result<(FunctionId, &'static str, Function), Operand>> {
        let (index, other) = match self.program.code.expr(function) {
            Expr::Function(index) => (Some(FunctionId(index)), None),
            _ => match self.eval_as(Kinds::FUNCTION, function, env, at)? {
                Operand::Bottom(bottom) if errors::is_missing_in_package(&self.graph, bottom) => {
                    return Ok(Err(Operand::Bottom(errors::as_final(
                        &mut self.graph,
                        &self.tracer,
                        bottom,
                        at,
                    ))));
                }
                Operand::Bottom(bottom) if errors::is_undefined(&self.graph, bottom) => {
                    (None, None)
                }
                evaluated @ (Operand::Bottom(_) | Operand::Unknown(_)) => {
                    return Ok(Err(evaluated));
                }
                Operand::Scalar(_) => (None, None),
                Operand::Node(node) => (function_of(&self.graph, node), Some(node)),
            },
        };

        if let Some(index) = index {
            let found = self.program.code.function(index).copied();
            return Ok(match found {
                Some((package, function)) => Ok((index, package, function)),
                None => Err(Operand::Bottom(self.bottom_at(
                    ErrorCode::Eval,
                    at,
                    Reason::Compile,
                    call,
                ))),
            });
        }

        // The value is no function, but it may still become one.
        let open =
            other.is_some_and(|node| self.graph.node(node).kinds.intersects(Kinds::FUNCTION));
        let (code, text) = if open {
            (
                ErrorCode::Incomplete,
                "cannot call a value that is not concrete",
            )
        } else {
            (
                ErrorCode::Eval,
                "cannot call a value that is not a function",
            )
        };
        Ok(Err(Operand::Bottom(self.bottom_at(
            code,
            at,
            Reason::Text(text.into()),
            call,
        ))))
    }

    /// Checks that a call has between `low` and `high` arguments. Returns the error if it does not.
    pub(super) fn argument_count(
        &mut self,
        expr: ExprId,
        operands: Operands,
        name: &dyn Display,
        low: u32,
        high: u32,
        at: Node,
    ) -> Option<BottomId> {
        let count = operands.count - 1;
        if count >= low && count <= high {
            return None;
        }
        let problem = if count < low {
            "not enough"
        } else {
            "too many"
        };
        let reason = Reason::Text(format!(
            "{problem} arguments in call to {name} (have {count}, want {low})"
        ));
        Some(self.bottom_at(ErrorCode::Eval, at, reason, expr))
    }

    /// Unifies a node with the result of a call, or with the validator that the call makes.
    pub(super) fn unify_call(
        &mut self,
        node: Node,
        conjunct: Conjunct,
        operands: Operands,
    ) -> Run<()> {
        let function = self.function_operand(operands, conjunct.env, node)?;
        match self.program.code.expr(function) {
            Expr::Core(
                core @ (Core::Close
                | Core::CloseAll
                | Core::And
                | Core::Or
                | Core::Error
                | Core::MatchN
                | Core::MatchIf),
            ) => self.unify_predeclared(node, conjunct, core, operands),

            Expr::Core(_) => {
                let evaluated = self.call(conjunct.expr, operands, conjunct.env, node)?;
                self.unify_operand(node, evaluated, conjunct)
            }

            _ => match self.callee(function, conjunct.expr, conjunct.env, node)? {
                Ok((index, _, function)) if makes_validator(function, operands) => {
                    self.unify_validator(node, conjunct, index, function, operands)
                }
                Ok((_, package, function)) => {
                    let evaluated = self.call_function(
                        conjunct.expr,
                        package,
                        function,
                        operands,
                        conjunct.env,
                        node,
                    )?;
                    self.unify_operand(node, evaluated, conjunct)
                }
                Err(evaluated) => self.unify_operand(node, evaluated, conjunct),
            },
        }
    }

    /// A function that is not called: a validator if it has one parameter, otherwise a function
    /// value.
    pub(super) fn unify_function(&mut self, node: Node, conjunct: Conjunct) -> Run<()> {
        if let Expr::Function(index) = self.program.code.expr(conjunct.expr) {
            let index = FunctionId(index);
            let found = self.program.code.function(index).copied();
            if let Some((_, function)) = found
                && function.validator
                && function
                    .parameters
                    .iter()
                    .filter(|parameter| !parameter.optional)
                    .count()
                    == 1
            {
                return self.add_validator(node, conjunct, index, function, Vec::new());
            }
        }

        self.unify_kinds(node, Kinds::FUNCTION, conjunct.expr)?;
        let before = *self
            .graph
            .state_mut(node)
            .function
            .get_or_insert(conjunct.expr);
        if self.program.code.expr(before) != self.program.code.expr(conjunct.expr) {
            self.fail_at(
                ErrorCode::Eval,
                node,
                Reason::Text("two different functions".into()),
                conjunct.expr,
            );
        }
        Ok(())
    }

    /// Calls a function of a standard package. What the call reads is recorded separately, so that
    /// a function can reveal only its own arguments.
    ///
    /// The marks of wrapped members (unknown or secret parts that the function only moves around)
    /// are withheld from the call, since the wrappers carry them into the result. An error or an
    /// unknown has no wrappers, and so gets those marks itself.
    fn call_function(
        &mut self,
        expr: ExprId,
        package: &str,
        function: Function,
        operands: Operands,
        env: FrameId,
        at: Node,
    ) -> Run<Operand> {
        let outer = self.tracer.begin_reads();
        let withheld = std::mem::take(&mut self.calls.members.withheld);
        let result = self.run_function(expr, package, function, operands, env, at);
        let withheld = std::mem::replace(&mut self.calls.members.withheld, withheld);
        if !matches!(result, Ok(Operand::Node(_) | Operand::Scalar(_))) {
            self.tracer.add_read(withheld);
        }
        let read = self.tracer.end_reads(outer);
        self.tracer.add_read(read);
        result
    }

    /// Evaluates the arguments, runs the function, and converts its result to an operand.
    fn run_function(
        &mut self,
        expr: ExprId,
        package: &str,
        function: Function,
        operands: Operands,
        env: FrameId,
        at: Node,
    ) -> Run<Operand> {
        let needed = function
            .parameters
            .iter()
            .filter(|parameter| !parameter.optional)
            .count() as u32;
        let name = format_args!("{package}.{}", function.name);
        if let Some(bottom) = self.argument_count(
            expr,
            operands,
            &name,
            needed,
            function.parameters.len() as u32,
            at,
        ) {
            return Ok(Operand::Bottom(bottom));
        }

        // Even if the result stays undecided, a list with elements of the wrong type is an error
        // already.
        let unless_mistyped = |eval: &mut Self, undecided| {
            let Some(wanted) = element_kinds(package, function.name) else {
                return Ok(undecided);
            };
            Ok(eval
                .wrong_element(wanted, eval.program.code.operand(operands, 1), env, at)?
                .map_or(undecided, Operand::Bottom))
        };
        let arguments = match self.arguments(function, 0, operands, env, at)? {
            Ok(arguments) => arguments,
            Err(Operand::Bottom(bottom)) if self.graph.is_final(bottom) => {
                return Ok(Operand::Bottom(bottom));
            }
            Err(undecided) => return unless_mistyped(self, undecided),
        };

        // A result is about as large as the arguments. Functions that can grow more check the
        // budget themselves.
        let size = arguments.iter().map(Value::size).sum();
        self.budget.charge(size);
        self.budget.reserve(&self.graph, size, at, expr)?;

        let nodes = self.argument_nodes(function, operands, env, at)?;
        match (FunctionHost {
            eval: self,
            arguments: nodes,
            validates: false,
            is_unknown: false,
        })
        .call(function, &arguments)?
        {
            Ok(Value::Partial {
                kinds,
                unknown: true,
            }) => unless_mistyped(self, Operand::Unknown(kinds)),
            Ok(value) => {
                let size = value.size();
                self.budget.charge(size);
                self.budget.reserve(&self.graph, size, at, expr)?;
                if let Some(scalar) = self.graph.scalars.value_scalar(&value) {
                    return Ok(Operand::Scalar(scalar));
                }

                let is_operand = passes_on_nodes(&value);
                let node = self.graph.new_anonymous(at, [Datum::Value(value)]);
                self.graph.clear(node, Flags::TEMPLATE);
                if self.tracer.reads_given() {
                    self.tracer.note_derived(&self.graph, node);
                }
                if is_operand {
                    self.graph.set(node, Flags::BINDING);
                }
                self.ensure(node)?;
                Ok(Operand::Node(node))
            }
            Err(failure) => self.failed_call(expr, &name, function.validator, failure, at),
        }
    }

    /// Converts the failure of a function to an error at its call, or to an exceeded limit.
    fn failed_call(
        &mut self,
        expr: ExprId,
        name: &dyn Display,
        is_validator: bool,
        failure: Failure,
        at: Node,
    ) -> Run<Operand> {
        // The message may quote any member.
        self.tracer.add_read(self.calls.members.withheld);
        let unreadable = self.calls.unreadable_member.take();
        let cause = unreadable.filter(|member| member.failure == failure);

        let (code, text) = match failure {
            Failure::Incomplete(text) => (ErrorCode::Incomplete, text),
            Failure::Eval(text) => (self.calls.failure_code(), text),
            Failure::Limit(_) => return Err(self.budget.exceeded_in_call(&self.graph, at, expr)),
        };
        let text = format!("error in call to {name}: {text}");
        let reason = if is_validator {
            Reason::Text(text)
        } else {
            Reason::Uncomputable(text)
        };
        let error = self.bottom_at(code, at, reason, expr);
        Ok(Operand::Bottom(match cause {
            Some(member) => errors::caused_by_member(&mut self.graph, error, member.error),
            None => error,
        }))
    }
}

/// Whether a result consists of parts of the arguments. A host has to look through it, as through
/// any operand.
fn passes_on_nodes(result: &Value) -> bool {
    let is_node = |value: &Value| matches!(value, Value::Handle(_));
    match result {
        Value::List(elements) => elements.iter().any(is_node),
        Value::Struct(fields) => fields.iter().any(|(_, field)| is_node(field)),
        other => is_node(other),
    }
}

/// Whether a call leaves out the first argument of a validator.
fn makes_validator(function: Function, operands: Operands) -> bool {
    function.validator
        && operands.count as usize == function.parameters.len()
        && function.parameters.last().is_none_or(|last| !last.optional)
}

/// The function that a node holds, including a validator without arguments.
fn function_of(graph: &Graph, node: Node) -> Option<FunctionId> {
    let state = graph.state(graph.deref(node))?;
    match (
        state.function.map(|function| graph.code().expr(function)),
        state.validators.as_slice(),
    ) {
        (Some(Expr::Function(index)), _) => Some(FunctionId(index)),
        (
            None,
            [
                Validator {
                    check: ValidatorCheck::Call(function, _),
                    expr,
                    ..
                },
            ],
        ) if matches!(graph.code().expr(*expr), Expr::Function(_)) => Some(*function),
        _ => None,
    }
}
