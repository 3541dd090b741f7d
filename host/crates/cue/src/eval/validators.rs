//! Validators: `strings.MinRunes(3)`, `matchN`, `== {…}`.

use super::arguments::ElementUse;
use super::caller::Caller;
use super::evaluator::Evaluator;
use crate::builtin::{Failure, Function};
use crate::graph::{BottomId, Check, Conjunct, Datum, ErrorCode, Flags, Operand, Reason, Run, Scalar, Validator, spans};
use crate::program::{Core, ExprId, FunctionId, Operands};
use crate::rules::{cycles, errors};
use crate::{Node, Value};

/// The result of unifying a value with a constraint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Unification {
    Valid,
    /// A required field is missing.
    MissingRequired,
    Invalid,
}

impl Evaluator {
    /// `matchN` and `matchIf`: validators over constraints.
    pub(super) fn unify_match(&mut self, node: Node, conjunct: Conjunct, core: Core, operands: Operands, full: bool) -> Run<()> {
        let skip = u32::from(full);
        let mut nodes = Vec::new();
        for index in 1 + skip..operands.count {
            let operand = self.program.code.operand(operands, index);
            let target = self.inline_node(operand, conjunct.env, node);
            self.ensure(target)?;
            nodes.push(self.graph.deref(target));
        }
        let validator = Validator {
            opens: Some(self.graph.info(conjunct.info).occurrence),
            expr: conjunct.expr,
            env: conjunct.env,
            check: Check::Match(core, nodes.into()),
        };
        if full {
            let operand = self.program.code.operand(operands, 1);
            let value = self.inline_node(operand, conjunct.env, node);
            self.ensure(value)?;
            let result = self.check_match(&validator, value)?;
            return self.unify_scalar(node, Scalar::Bool(result.is_none()), conjunct.expr);
        }
        cycles::note_value(&mut self.graph, node, conjunct.info);
        self.graph.state_mut(node).validators.push(validator);
        Ok(())
    }

    pub(super) fn unify_validator(&mut self, node: Node, conjunct: Conjunct, index: FunctionId, function: Function, operands: Operands) -> Run<()> {
        match self.arguments(function, 1, operands, conjunct.env, node)? {
            Ok(arguments) => self.add_validator(node, conjunct, index, function, arguments),
            Err(Operand::Unknown(_)) => {
                self.graph.set(node, Flags::UNKNOWN);
                Ok(())
            }
            Err(val) => self.unify_operand(node, val, conjunct),
        }
    }

    pub(super) fn add_validator(&mut self, node: Node, conjunct: Conjunct, index: FunctionId, function: Function, arguments: Vec<Value>) -> Run<()> {
        cycles::note_value(&mut self.graph, node, conjunct.info);
        if let Some(parameter) = function.parameters.first()
            && !parameter.constraint
        {
            self.unify_kinds(node, parameter.kinds, conjunct.expr)?;
        }
        for index_of_other in 0..self.graph.state(node).map_or(0, |state| state.validators.len()) {
            let Some(other) = self.graph.state(node).and_then(|state| state.validators.get(index_of_other)).cloned() else { break };
            if self.same_validator(&other, conjunct, function, &arguments)? {
                return Ok(());
            }
        }
        self.graph.state_mut(node).validators.push(Validator {
            opens: None,
            expr: conjunct.expr,
            env: conjunct.env,
            check: Check::Call(index, arguments.into()),
        });
        Ok(())
    }

    /// Whether a validator is there already: the same call, or the same function with equal arguments.
    fn same_validator(&mut self, other: &Validator, conjunct: Conjunct, function: Function, arguments: &[Value]) -> Run<bool> {
        if other.expr == conjunct.expr && other.env == conjunct.env {
            return Ok(true);
        }
        let Check::Call(known, known_arguments) = &other.check else { return Ok(false) };
        let known = self.program.code.function(*known);
        let same = known.is_some_and(|(_, known)| std::ptr::fn_addr_eq(known.code, function.code));
        if !same || known_arguments.len() != arguments.len() {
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
        let Check::Call(function, arguments) = &validator.check else {
            let probe = self.graph.new_anonymous(at, [Datum::Scalar(scalar)]);
            return !matches!(self.check_match_once(validator, probe), Ok(Some(_)));
        };
        let value = self.graph.scalars.value(scalar);
        !matches!(self.run_validator(*function, value, arguments, at), Ok(Some(Failure::Eval(_))))
    }

    fn run_validator(&mut self, function: FunctionId, value: Value, rest: &[Value], at: Node) -> Run<Option<Failure>> {
        let Some((_, function)) = self.program.code.function(function).copied() else { return Ok(None) };
        let mut arguments = vec![value];
        arguments.extend_from_slice(rest);
        let result = (function.code)(&arguments, &mut Caller { eval: self, arguments: vec![Some(at)], validates: true });
        self.calls.interrupted.take().map_or(Ok(()), Err)?;
        match result {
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
            let Check::Call(function, arguments) = &validator.check else {
                if self.graph.node(node).scalar.is_none() && !self.graph.is_composite(node) {
                    continue;
                }
                if let Some((code, text)) = self.check_match_once(&validator, node)?
                    && !errors::has_failed_field(&self.graph, node)
                {
                    self.fail_at(code, node, Reason::Text(text), validator.expr);
                }
                continue;
            };
            let value = match self.graph.node(node).scalar {
                Some(scalar) => self.graph.scalars.value(scalar),
                None if self.graph.is_composite(node) => match self.loose_tree(node, ElementUse::Read)? {
                    Ok(value) => value,
                    Err(_) => continue,
                },
                None => continue,
            };
            self.budget.charge(value.size());
            if let Some(failure) = self.run_validator(*function, value, arguments, node)? {
                let (code, text) = match failure {
                    Failure::Eval(text) => (ErrorCode::Eval, text),
                    Failure::Incomplete(text) => (ErrorCode::Incomplete, text),
                    Failure::Limit(_) => return Err(self.budget.exceeded_in_call(&self.graph, node, validator.expr)),
                };
                let name = match self.program.code.function(*function).copied() {
                    Some((package, function)) => format!("{package}.{}{}", function.name, self.arguments_text(arguments)),
                    None => String::new(),
                };
                let why = if text.is_empty() { text } else { format!(": {text}") };
                let reason = Reason::Text(format!(
                    "invalid value {} (does not satisfy {name}){why}",
                    self.report().culprit_text(errors::node_culprit(&self.graph, node))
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
            eval.graph.scalars.value_scalar(value).map_or_else(|| "_".into(), |scalar| eval.graph.scalars.display(scalar))
        };
        let texts: Vec<String> = arguments.iter().map(|value| text(self, value)).collect();
        if texts.is_empty() { String::new() } else { format!("({})", texts.join(", ")) }
    }

    /// Whether a value can be unified with a constraint without an error.
    fn unification(&mut self, constraint: Node, value: Node, data: ExprId) -> Run<Unification> {
        let probe = self.graph.new_anonymous(value, [Datum::Node(constraint)]);
        self.graph.node_mut(probe).conjuncts.push(Conjunct::bare(data));
        self.ensure(probe)?;
        if self.has_final_error(probe)? {
            return Ok(Unification::Invalid);
        }
        Ok(if errors::lacks_required(&self.graph, probe) { Unification::MissingRequired } else { Unification::Valid })
    }

    /// A value as `matchN` and `matchIf` see it: with defaults taken and without constraints.
    fn as_data(&mut self, value: Node) -> Run<ExprId> {
        let datum = match self.loose_tree(value, ElementUse::Read)? {
            Ok(data) => Datum::Value(data),
            Err(_) => Datum::Node(value),
        };
        Ok(self.graph.push_datum(datum))
    }

    /// The error of a `matchN`, `matchIf` or equality for a value, if it fails.
    fn check_match(&mut self, validator: &Validator, value: Node) -> Run<Option<(ErrorCode, String)>> {
        let (core, nodes) = match &validator.check {
            Check::Match(core, nodes) => (core, nodes),
            Check::Equality(operator, target) => return self.check_equality(value, *target, *operator),
            Check::Call(..) => return Ok(None),
        };
        match (core, &**nodes) {
            (Core::MatchN, [count, list]) => {
                let list = self.graph.deref(*list);
                let elements: Vec<Node> = self.graph.node(list).arcs.iter().copied().filter(|arc| self.graph.node(*arc).label.is_index()).collect();
                let total = elements.len();
                let (mut matched, mut open) = (0, 0);
                let data = self.as_data(value)?;
                for element in elements {
                    match self.unification(element, value, data)? {
                        Unification::Valid => matched += 1,
                        Unification::MissingRequired => open += 1,
                        Unification::Invalid => {}
                    }
                }
                if self.admits(*count, Scalar::Int(matched)) {
                    return Ok(None);
                }
                let later = (1..=open).any(|more| self.admits(*count, Scalar::Int(matched + more)));
                let code = if later { ErrorCode::Incomplete } else { ErrorCode::Eval };
                Ok(Some((code, format!("invalid value: {matched} of {total} constraints of matchN match"))))
            }
            (Core::MatchIf, [condition, then, otherwise]) => {
                let data = self.as_data(value)?;
                let (branch, name) = match self.unification(*condition, value, data)? {
                    Unification::Valid => (*then, "then"),
                    Unification::MissingRequired | Unification::Invalid => (*otherwise, "else"),
                };
                let code = match self.unification(branch, value, data)? {
                    Unification::Valid => return Ok(None),
                    Unification::MissingRequired => ErrorCode::Incomplete,
                    Unification::Invalid => ErrorCode::Eval,
                };
                Ok(Some((code, format!("invalid value: it does not satisfy the {name} part of matchIf"))))
            }
            _ => Ok(None),
        }
    }

    /// Like [`Self::check_match`], but a recursive constraint is entered again only for smaller data, so that it ends.
    fn check_match_once(&mut self, validator: &Validator, value: Node) -> Run<Option<(ErrorCode, String)>> {
        let size = self.loose_tree(value, ElementUse::Read)?.map_or(0, |data| data.size());
        if self.calls.checking.iter().any(|(expr, outer)| *expr == validator.expr && *outer <= size) {
            return Ok(None);
        }
        self.calls.checking.push((validator.expr, size));
        let checked = self.check_match(validator, value);
        self.calls.checking.pop();
        checked
    }
}
