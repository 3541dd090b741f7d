//! Execution of templates.

use std::borrow::Cow;

use super::functions::{MaybeValue, builtin, error, is_true};
use super::print;
use super::tree::{Node, Operand, Pipeline, Templates};
use crate::Value;
use crate::builtin::Failure;
use crate::packages::arguments::Result;

/// How many nodes an execution may visit.
const MAXIMUM_STEPS: usize = 2_000_000;

/// How deep templates may call each other.
const MAXIMUM_DEPTH: usize = 1_000;

/// The control flow after executing a node.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Flow {
    Next,
    Break,
    Continue,
}

/// Executes the main template, and counts its steps.
pub(super) fn execute(
    templates: &Templates,
    data: &Value,
    budget: usize,
    steps: &mut usize,
) -> Result<String> {
    let mut state = Executor {
        templates,
        out: String::new(),
        variables: Vec::new(),
        steps: 0,
        depth: 0,
        budget,
    };
    let dot = Some(Cow::Borrowed(data));
    let ended = state.call("", dot);
    *steps = state.steps;
    ended.map(|()| state.out)
}

/// A running template. Its methods take `dot`, the value that `.` currently stands for.
struct Executor<'d> {
    templates: &'d Templates,
    out: String,
    variables: Vec<(&'d str, MaybeValue<'d>)>,
    steps: usize,
    depth: usize,
    budget: usize,
}

impl<'d> Executor<'d> {
    /// Executes the template `name`, with `dot` as both `.` and `$`.
    fn call(&mut self, name: &str, dot: MaybeValue<'d>) -> Result<()> {
        let nodes = self
            .templates
            .get(name)
            .ok_or_else(|| error(format!("template {name:?} not defined")))?;
        if self.depth >= MAXIMUM_DEPTH {
            return Err(error(format!(
                "exceeded maximum template depth ({MAXIMUM_DEPTH})"
            )));
        }
        self.depth += 1;
        // The caller's variables are out of scope.
        let outer_variables = std::mem::replace(&mut self.variables, vec![("", dot.clone())]);
        stacker::maybe_grow(128 * 1024, 4 * 1024 * 1024, || self.nodes(nodes, &dot))?;
        self.variables = outer_variables;
        self.depth -= 1;
        Ok(())
    }

    /// Executes nodes in order, until one of them breaks or continues a loop.
    fn nodes(&mut self, nodes: &'d [Node], dot: &MaybeValue<'d>) -> Result<Flow> {
        for node in nodes {
            self.count_step()?;
            if self.out.len() > self.budget {
                return Err(Failure::Limit("the template writes too much".to_owned()));
            }
            let flow = stacker::maybe_grow(128 * 1024, 4 * 1024 * 1024, || self.node(node, dot))?;
            if flow != Flow::Next {
                return Ok(flow);
            }
        }
        Ok(Flow::Next)
    }

    fn count_step(&mut self) -> Result<()> {
        self.steps += 1;
        if self.steps > MAXIMUM_STEPS {
            return Err(error(format!(
                "the execution takes more than {MAXIMUM_STEPS} steps"
            )));
        }
        Ok(())
    }

    fn node(&mut self, node: &'d Node, dot: &MaybeValue<'d>) -> Result<Flow> {
        match node {
            Node::Text(text) => self.out.push_str(text),
            Node::Action(pipeline) => {
                let value = self.pipeline(pipeline, dot)?;
                if pipeline.variables.is_empty() {
                    match value {
                        Some(value) => print::value(&mut self.out, &value),
                        None => self.out.push_str("<no value>"),
                    }
                }
            }
            Node::If(pipeline, body, otherwise) => {
                return self.conditional(pipeline, body, otherwise, dot, false);
            }
            Node::With(pipeline, body, otherwise) => {
                return self.conditional(pipeline, body, otherwise, dot, true);
            }
            Node::Range(pipeline, body, otherwise) => {
                return self.range(pipeline, body, otherwise, dot);
            }
            Node::Template(name, pipeline) => {
                let dot = match pipeline {
                    Some(pipeline) => self.pipeline(pipeline, dot)?,
                    None => None,
                };
                self.call(name, dot)?;
            }
            Node::Break => return Ok(Flow::Break),
            Node::Continue => return Ok(Flow::Continue),
        }
        Ok(Flow::Next)
    }

    /// Executes an `if`, or a `with`, whose body gets the pipeline's value as its dot.
    fn conditional(
        &mut self,
        pipeline: &'d Pipeline,
        body: &'d [Node],
        otherwise: &'d [Node],
        dot: &MaybeValue<'d>,
        with: bool,
    ) -> Result<Flow> {
        let outer_variables = self.variables.len();
        let value = self.pipeline(pipeline, dot)?;
        let flow = if !is_true(&value) {
            self.nodes(otherwise, dot)?
        } else if with {
            self.nodes(body, &value)?
        } else {
            self.nodes(body, dot)?
        };
        self.variables.truncate(outer_variables);
        Ok(flow)
    }

    /// Executes `body` for each element of the pipeline's value, or `otherwise` if there is none.
    ///
    /// The pipeline declares the loop's variables, and each iteration overwrites them. Variables
    /// that the body declares are dropped after each iteration. A `break` or `continue` in
    /// `otherwise` belongs to an enclosing loop, and is passed on.
    fn range(
        &mut self,
        pipeline: &'d Pipeline,
        body: &'d [Node],
        otherwise: &'d [Node],
        dot: &MaybeValue<'d>,
    ) -> Result<Flow> {
        let outer_variables = self.variables.len();
        let value = self.pipeline(pipeline, dot)?;
        let mut ran = false;
        for (index, element) in elements(value, pipeline.variables.len() > 1)? {
            ran = true;
            self.count_step()?;
            let inner = self.variables.len();
            match pipeline.variables.as_slice() {
                [only] => self.bind(only, element.clone(), pipeline.assigns, outer_variables)?,
                [first, second] => {
                    self.bind(
                        first,
                        index.map(Cow::Owned),
                        pipeline.assigns,
                        outer_variables,
                    )?;
                    self.bind(second, element.clone(), pipeline.assigns, outer_variables)?;
                }
                _ => {}
            }
            let flow = self.nodes(body, &element)?;
            self.variables.truncate(inner);
            if flow == Flow::Break {
                break;
            }
        }

        let flow = if ran {
            Flow::Next
        } else {
            self.nodes(otherwise, dot)?
        };
        self.variables.truncate(outer_variables);
        Ok(flow)
    }

    /// Sets an existing variable. Unless `assigns` is set, only variables from index `from` on are
    /// considered.
    fn bind(
        &mut self,
        name: &'d str,
        value: MaybeValue<'d>,
        assigns: bool,
        from: usize,
    ) -> Result<()> {
        let declared = self
            .variables
            .iter_mut()
            .skip(if assigns { 0 } else { from })
            .rev()
            .find(|(own, _)| *own == name);
        let slot = declared.ok_or_else(|| error(format!("undefined variable: ${name}")))?;
        slot.1 = value.filter(|value| **value != Value::Null);
        Ok(())
    }

    /// Evaluates commands in order, passing each result to the next, and stores the final value in
    /// the pipeline's variables.
    ///
    /// In `value`, the outer `None` means that no command has run yet, so there is nothing to pass
    /// on. `Some(None)` is a result without a value, which still becomes the next command's last
    /// argument.
    fn pipeline(&mut self, pipeline: &'d Pipeline, dot: &MaybeValue<'d>) -> Result<MaybeValue<'d>> {
        let mut value: Option<MaybeValue<'d>> = None;
        for command in &pipeline.commands {
            let result = self.command(command, dot, value.take())?;
            // A null result counts as no value.
            value = Some(result.filter(|value| **value != Value::Null));
        }
        let value = value.flatten();
        for name in &pipeline.variables {
            if pipeline.assigns {
                self.bind(name, value.clone(), true, 0)?;
            } else {
                self.variables.push((name, value.clone()));
            }
        }
        Ok(value)
    }

    /// Evaluates one stage of a pipeline. `piped` is the result of the previous stage, if any.
    fn command(
        &mut self,
        operands: &'d [Operand],
        dot: &MaybeValue<'d>,
        piped: Option<MaybeValue<'d>>,
    ) -> Result<MaybeValue<'d>> {
        let Some((first, others)) = operands.split_first() else {
            return Ok(None);
        };
        if let Operand::Function(name) = first {
            return self.function(name, others, dot, piped);
        }
        if !others.is_empty() || piped.is_some() {
            return Err(error(
                "can't give an argument to a value that is not a function",
            ));
        }
        if matches!(first, Operand::Nil) {
            return Err(error("nil is not a command"));
        }
        self.operand(first, dot)
    }

    fn operand(&mut self, operand: &'d Operand, dot: &MaybeValue<'d>) -> Result<MaybeValue<'d>> {
        match operand {
            Operand::Dot => Ok(dot.clone()),
            Operand::Nil => Ok(Some(Cow::Owned(Value::Null))),
            Operand::Constant(value) => Ok(Some(Cow::Borrowed(value))),
            Operand::Function(name) => self.function(name, &[], dot, None),
            Operand::Field(names) => fields(dot.clone(), names),
            Operand::Variable(name, names) => {
                let found = self.variables.iter().rev().find(|(own, _)| own == name);
                let value = found
                    .map(|(_, value)| value.clone())
                    .ok_or_else(|| error(format!("undefined variable: ${name}")))?;
                fields(value, names)
            }
            Operand::Pipeline(pipeline, names) => fields(self.pipeline(pipeline, dot)?, names),
            Operand::Call(name, names) => fields(self.function(name, &[], dot, None)?, names),
        }
    }

    /// Calls a predefined function. The previous stage's result, `piped`, is the final argument.
    ///
    /// `piped` is `None` in the first stage, and `Some(None)` if the previous stage had no value. A
    /// missing value is passed as null. `literals` skips the first operand, which is the format of
    /// `printf`.
    fn function(
        &mut self,
        name: &str,
        operands: &'d [Operand],
        dot: &MaybeValue<'d>,
        piped: Option<MaybeValue<'d>>,
    ) -> Result<MaybeValue<'d>> {
        if name == "and" || name == "or" {
            return self.short_circuit(name == "or", operands, dot, piped);
        }

        let mut arguments = Vec::new();
        let literals: Vec<bool> = operands
            .iter()
            .skip(1)
            .map(|operand| matches!(operand, Operand::Constant(_)))
            .collect();
        for operand in operands {
            let value = self.operand(operand, dot)?;
            arguments.push(value.unwrap_or(Cow::Owned(Value::Null)));
        }
        arguments.extend(piped.map(|piped| piped.unwrap_or(Cow::Owned(Value::Null))));
        let arguments: Vec<&Value> = arguments.iter().map(|argument| &**argument).collect();

        let result = builtin(name, &arguments, &literals, self.budget)?;
        if let Value::String(text) = &result
            && text.len() > self.budget
        {
            return Err(Failure::Limit("the template writes too much".to_owned()));
        }
        Ok(Some(Cow::Owned(result)))
    }

    /// Evaluates `or`, or else `and`: returns the first argument that decides the result, or the
    /// last.
    fn short_circuit(
        &mut self,
        or: bool,
        operands: &'d [Operand],
        dot: &MaybeValue<'d>,
        piped: Option<MaybeValue<'d>>,
    ) -> Result<MaybeValue<'d>> {
        if operands.is_empty() && piped.is_none() {
            return Err(error("`and` and `or` need an argument"));
        }
        let mut value = None;
        for operand in operands {
            value = self.operand(operand, dot)?;
            if is_true(&value) == or {
                return Ok(value);
            }
        }
        Ok(piped.unwrap_or(value))
    }
}

/// Evaluates a field chain such as `.a.b`.
pub(super) fn fields<'d>(value: MaybeValue<'d>, names: &[String]) -> Result<MaybeValue<'d>> {
    let mut value = value;
    for name in names {
        // A field of a missing value is missing too.
        let Some(receiver) = value else {
            return Ok(None);
        };
        let find = |fields: &[(std::sync::Arc<str>, Value)]| {
            fields.iter().position(|(own, _)| **own == **name)
        };
        value = match receiver {
            Cow::Borrowed(Value::Struct(fields)) => find(fields)
                .and_then(|at| fields.get(at))
                .map(|(_, value)| Cow::Borrowed(value)),
            Cow::Owned(Value::Struct(mut fields)) => {
                find(&fields).map(|at| Cow::Owned(fields.swap_remove(at).1))
            }
            other => {
                let what = if *other == Value::Null {
                    "nil pointer evaluating"
                } else {
                    "can't evaluate field"
                };
                return Err(error(format!("{what} {name} in {}", other.kinds())));
            }
        };
    }
    Ok(value)
}

/// The index or key of an iteration, if it has one, and its value.
type Element<'d> = (Option<Value>, MaybeValue<'d>);

/// The items of a `range`: list elements or bytes with their indexes, fields sorted by name, or
/// `0..n` for an integer. `pairs` means that the loop declares two variables, which an integer does
/// not allow.
pub(super) fn elements(
    value: MaybeValue<'_>,
    pairs: bool,
) -> Result<Box<dyn Iterator<Item = Element<'_>> + '_>> {
    let index = |at: usize| Some(Value::integer(at as i64));

    Ok(match value {
        None => Box::new(std::iter::empty()),
        Some(Cow::Borrowed(Value::List(elements))) => Box::new(
            elements
                .iter()
                .enumerate()
                .map(move |(at, element)| (index(at), Some(Cow::Borrowed(element)))),
        ),
        Some(Cow::Owned(Value::List(elements))) => Box::new(
            elements
                .into_iter()
                .enumerate()
                .map(move |(at, element)| (index(at), Some(Cow::Owned(element)))),
        ),
        Some(Cow::Borrowed(Value::Struct(fields))) => {
            let mut fields: Vec<_> = fields.iter().collect();
            fields.sort_by(|(a, _), (b, _)| a.cmp(b));
            Box::new(fields.into_iter().map(|(name, value)| {
                (
                    Some(Value::String(name.clone())),
                    Some(Cow::Borrowed(value)),
                )
            }))
        }
        Some(Cow::Owned(Value::Struct(mut fields))) => {
            fields.sort_by(|(a, _), (b, _)| a.cmp(b));
            Box::new(
                fields
                    .into_iter()
                    .map(|(name, value)| (Some(Value::String(name)), Some(Cow::Owned(value)))),
            )
        }
        Some(value) => match &*value {
            Value::Number(number) if number.is_integer() && !pairs => {
                let end = number.to_i64().unwrap_or(i64::MAX);
                Box::new((0..end).map(|at| (None, Some(Cow::Owned(Value::integer(at))))))
            }
            Value::Bytes(bytes) => {
                let bytes: Vec<u8> = bytes.to_vec();
                let byte = move |(at, byte): (usize, u8)| {
                    (index(at), Some(Cow::Owned(Value::integer(i64::from(byte)))))
                };
                Box::new(bytes.into_iter().enumerate().map(byte))
            }
            other => {
                return Err(error(format!(
                    "range can't iterate over a value of type {}",
                    other.kinds()
                )));
            }
        },
    })
}
