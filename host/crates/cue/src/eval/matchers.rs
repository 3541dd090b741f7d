//! `matchN` and `matchIf`: validators that try a value against other constraints.
//!
//! Each constraint is unified with a copy of the value's data on a separate node, the *probe*. A
//! recursive constraint ends because its data gets smaller. Recursion that no data justifies is a
//! structural cycle.

use std::sync::Arc;

use super::arguments::ElementUse;
use super::evaluator::Evaluator;
use crate::graph::{
    BottomId, Conjunct, Datum, ErrorCode, Flags, Graph, Operand, Reason, Run, Scalar, TraceId,
    Validator, ValidatorCheck,
};
use crate::program::{Core, ExprId, Operands, Presence};
use crate::rules::{cycles, errors, structs, undecided};
use crate::{Kinds, Node, Value};

/// How often a validator may run within itself on data that is no smaller, as when a schema for
/// negation is applied twice.
const REENTRIES: usize = 2;

/// Why a value does not satisfy a validator.
type Mismatch = (ErrorCode, Reason);

/// The result of a validator.
enum MatchVerdict {
    Satisfied,
    Undecided(TraceId),
    Violated(Mismatch),
}

/// The result of unifying a value with a constraint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Unification {
    Valid,
    /// A required field is missing, or something cannot be computed yet.
    Incomplete,
    /// It depends on unknown data. Only a session that checks given data tells this from `Valid`.
    Undecided(TraceId),
    /// The constraint contains itself where the value has no data.
    Cyclic,
    Invalid(BottomId),
}

impl Evaluator {
    /// Adds `matchN` or `matchIf` to a node as a validator. With `has_value_argument`, the first
    /// argument is the value to check instead, and the node gets the verdict as a boolean.
    pub(super) fn unify_match(
        &mut self,
        node: Node,
        conjunct: Conjunct,
        core: Core,
        operands: Operands,
        has_value_argument: bool,
    ) -> Run<()> {
        let mut nodes = Vec::new();
        let first_argument = if has_value_argument { 2 } else { 1 };
        for index in first_argument..operands.count {
            let target = self.inline_node(
                self.program.code.operand(operands, index),
                conjunct.env,
                node,
            );
            self.ensure(target)?;
            nodes.push(self.graph.deref(target));
        }

        if let Some(bottom) = nodes
            .iter()
            .find_map(|argument| error_of_argument(&self.graph, core, *argument))
        {
            self.graph.fail(node, bottom);
            return Ok(());
        }
        if let (Core::MatchN, Some(kinds)) =
            (core, nodes.last().map(|list| self.graph.kinds(*list)))
            && !kinds.intersects(Kinds::LIST)
        {
            self.fail_at(
                ErrorCode::Eval,
                node,
                Reason::WrongType {
                    found: kinds,
                    wanted: Kinds::LIST,
                },
                conjunct.expr,
            );
            return Ok(());
        }

        let opens = Some(self.graph.info(conjunct.info).occurrence);
        let validator = Validator {
            opens,
            expr: conjunct.expr,
            env: conjunct.env,
            check: ValidatorCheck::Match(core, nodes.into()),
        };
        if has_value_argument {
            let value =
                self.inline_node(self.program.code.operand(operands, 1), conjunct.env, node);
            self.ensure(value)?;
            let result = match self.check_match(&validator, value)? {
                MatchVerdict::Satisfied => Operand::Scalar(Scalar::Bool(true)),
                MatchVerdict::Violated(_) => Operand::Scalar(Scalar::Bool(false)),
                MatchVerdict::Undecided(cause) => {
                    self.tracer.add_read(cause);
                    Operand::Unknown(Kinds::BOOL)
                }
            };
            return self.unify_operand(node, result, conjunct);
        }

        cycles::note_value(&mut self.graph, node, conjunct.info);
        self.graph.has_matchers = true;
        self.graph.state_mut(node).validators.push(validator);
        Ok(())
    }

    /// Checks a value against a `matchN`, `matchIf` or equality, unless that would never end.
    /// Returns the mismatch, if there is one.
    pub(super) fn check_match_once(
        &mut self,
        validator: &Validator,
        value: Node,
    ) -> Run<Option<Mismatch>> {
        let size = self
            .loose_tree(value, ElementUse::Read)?
            .ok()
            .map(|data| data.size());
        let outer = || {
            self.calls
                .checking
                .iter()
                .filter(|(expr, _)| *expr == validator.expr)
                .map(|(_, outer)| *outer)
        };

        // A recursion over data with unknown parts is checked when they are known.
        if size.is_none() && outer().next().is_some() {
            if self.graph.checks_given_data {
                let cause = undecided::unknowns_in(&self.graph, &mut self.tracer, value);
                undecided::note_skipped(&mut self.graph, value, validator.expr, cause);
            }
            return Ok(None);
        }

        // A recursion whose data does not get smaller would never end.
        if outer()
            .filter(|outer| outer.is_some() && *outer <= size)
            .count()
            > REENTRIES
        {
            return Ok(matches!(validator.check, ValidatorCheck::Match(..))
                .then_some((ErrorCode::Structural, Reason::Structural)));
        }

        self.calls.checking.push((validator.expr, size));
        let checked = self.check_match(validator, value);
        self.calls.checking.pop();
        Ok(match checked? {
            MatchVerdict::Satisfied => None,
            MatchVerdict::Violated(mismatch) => Some(mismatch),
            MatchVerdict::Undecided(cause) => {
                undecided::note_skipped(&mut self.graph, value, validator.expr, cause);
                None
            }
        })
    }

    /// Runs a `matchN`, `matchIf` or equality on a value.
    fn check_match(&mut self, validator: &Validator, value: Node) -> Run<MatchVerdict> {
        match &validator.check {
            ValidatorCheck::Match(core, arguments) => match (core, &**arguments) {
                (Core::MatchN, [count, list]) => self.check_match_n(*count, *list, value),
                (Core::MatchIf, [condition, then, otherwise]) => {
                    self.check_match_if(*condition, *then, *otherwise, value)
                }
                _ => Ok(MatchVerdict::Satisfied),
            },
            ValidatorCheck::Equality(operator, target) => Ok(self
                .check_equality(value, *target, *operator)?
                .map_or(MatchVerdict::Satisfied, |(code, text)| {
                    MatchVerdict::Violated((code, Reason::Text(text)))
                })),
            ValidatorCheck::Call(..) => Ok(MatchVerdict::Satisfied),
        }
    }

    /// Checks `matchN(count, list)`: the number of constraints in `list` that the value satisfies
    /// must be one that `count` admits.
    fn check_match_n(&mut self, count: Node, list: Node, value: Node) -> Run<MatchVerdict> {
        let list = self.graph.deref(list);
        let constraints = self
            .graph
            .data_arcs(self.graph.default_node(list).unwrap_or(list));
        let mut matched = 0;
        let mut open = 0;
        let mut undecided = 0;
        let mut cause = TraceId::NONE;
        let data = self.as_data(value)?;
        for constraint in &constraints {
            match self.try_constraint(*constraint, value, data)? {
                Unification::Valid => matched += 1,
                Unification::Incomplete => open += 1,
                Unification::Undecided(unknowns) => {
                    undecided += 1;
                    cause = self.tracer.traces.union(cause, unknowns);
                }
                Unification::Cyclic | Unification::Invalid(_) => {}
            }
        }

        // The verdict is undecided if the constraints that depend on unknowns could change it.
        let holds = self.admits(count, Scalar::Int(matched));
        if (1..=undecided).any(|more| self.admits(count, Scalar::Int(matched + more)) != holds) {
            return Ok(MatchVerdict::Undecided(cause));
        }
        if holds {
            return Ok(MatchVerdict::Satisfied);
        }

        // The error is only incomplete if more constraints may still come to match.
        let later = (1..=open).any(|more| self.admits(count, Scalar::Int(matched + more)));
        let code = if later {
            ErrorCode::Incomplete
        } else {
            ErrorCode::Eval
        };
        Ok(MatchVerdict::Violated((
            code,
            Reason::Text(format!(
                "invalid value: {matched} of {} constraints of matchN match",
                constraints.len()
            )),
        )))
    }

    /// Checks `matchIf(condition, then, otherwise)` on a value.
    fn check_match_if(
        &mut self,
        condition: Node,
        then: Node,
        otherwise: Node,
        value: Node,
    ) -> Run<MatchVerdict> {
        let data = self.as_data(value)?;
        let (branch, name) = match self.try_constraint(condition, value, data)? {
            Unification::Valid => (then, "then"),
            Unification::Undecided(cause) => return Ok(MatchVerdict::Undecided(cause)),
            _ => (otherwise, "else"),
        };
        let code = match self.try_constraint(branch, value, data)? {
            Unification::Valid => return Ok(MatchVerdict::Satisfied),
            Unification::Undecided(cause) => return Ok(MatchVerdict::Undecided(cause)),
            Unification::Incomplete => ErrorCode::Incomplete,
            Unification::Cyclic => ErrorCode::Structural,
            Unification::Invalid(bottom) => self.graph.code_of(bottom),
        };
        Ok(MatchVerdict::Violated((
            code,
            Reason::Text(format!(
                "invalid value: it does not satisfy the {name} part of matchIf"
            )),
        )))
    }

    /// A value as `matchN` and `matchIf` see it: with defaults taken and without constraints.
    fn as_data(&mut self, value: Node) -> Run<ExprId> {
        let datum = match self.loose_tree(value, ElementUse::Read)? {
            Ok(data) if self.graph.checks_given_data => Datum::Value(self.spelt_out(data)?),
            Ok(data) => Datum::Value(data),
            Err(_) if self.graph.checks_given_data && self.has_known_shape(value) => {
                Datum::Value(self.partly_known(value)?)
            }
            Err(_) => Datum::Node(value),
        };
        Ok(self.graph.push_datum(datum))
    }

    /// Replaces the handles of structs and lists by their data, so that nothing can be added to it.
    pub(super) fn spelt_out(&mut self, mut value: Value) -> Run<Value> {
        let mut open = vec![&mut value];
        while let Some(part) = open.pop() {
            match part {
                Value::Handle(node) => *part = self.partly_known(*node)?,
                Value::List(elements) => open.extend(elements),
                Value::Struct(fields) => open.extend(fields.iter_mut().map(|(_, field)| field)),
                _ => {}
            }
        }
        Ok(value)
    }

    /// Whether a node is a struct or list whose set of members depends on no unknown.
    fn has_known_shape(&self, node: Node) -> bool {
        let node = self.graph.deref(node);
        self.graph.is_composite(node) && !self.graph.has(node, Flags::UNKNOWN | Flags::OPEN_ENDED)
    }

    /// The data of a value, with a handle for each unknown part.
    fn partly_known(&mut self, node: Node) -> Run<Value> {
        let node = self.graph.deref(node);
        self.ensure(node)?;

        // A host that answers no questions writes `_` for an unknown.
        let is_blank = |one: &Conjunct| {
            self.program.code.is_top(one.expr)
                && self.tracer.given.is_written(&self.graph, one.expr)
        };
        if self.graph.node(node).conjuncts.iter().any(is_blank) {
            return Ok(Value::Partial {
                kinds: Kinds::TOP,
                unknown: true,
            });
        }
        if !self.has_known_shape(node) {
            return Ok(self.value_tree(node)?.unwrap_or(Value::Handle(node)));
        }

        let mut members = Vec::new();
        for arc in self.graph.data_arcs(node) {
            let value =
                stacker::maybe_grow(128 * 1024, 4 * 1024 * 1024, || self.partly_known(arc))?;
            members.push((self.graph.node(arc).label, value));
        }

        if self.graph.kinds(node) == Kinds::LIST {
            members.sort_by_key(|(label, _)| label.id());
            return Ok(Value::List(
                members.into_iter().map(|(_, value)| value).collect(),
            ));
        }
        let texts = &self.graph.scalars.texts;
        let fields = members
            .into_iter()
            .map(|(label, value)| (Arc::clone(texts.get(label.text())), value));
        Ok(Value::Struct(fields.collect()))
    }

    /// Unifies a constraint with `data`, the data of `value`, on a separate node, and judges the
    /// result.
    fn try_constraint(&mut self, constraint: Node, value: Node, data: ExprId) -> Run<Unification> {
        let waiting = self
            .memo
            .waiting_probes
            .get(&(constraint, value))
            .filter(|(old, _)| is_same_data(&self.graph, *old, data));
        let probe = waiting.map(|(_, probe)| *probe).unwrap_or_else(|| {
            let probe = self.graph.new_anonymous(value, [Datum::Node(constraint)]);
            self.graph
                .node_mut(probe)
                .conjuncts
                .push(Conjunct::bare(data));
            self.tracer.note_derived(&self.graph, probe);
            probe
        });

        // A deadlock is broken in this probe. A new one would run into it again.
        self.judge_probe(probe, constraint).inspect_err(|_| {
            self.memo
                .waiting_probes
                .insert((constraint, value), (data, probe));
        })
    }

    /// Evaluates a probe with everything below it, and classifies the outcome.
    fn judge_probe(&mut self, probe: Node, constraint: Node) -> Run<Unification> {
        self.ensure(probe)?;
        if self.has_final_error(probe)? {
            return Ok(Unification::Invalid(self.graph.final_error_in(probe)));
        }

        let mut result = Unification::Valid;
        let mut open = vec![probe];
        while let Some(node) = open.pop() {
            let node = self.graph.deref(node);
            if self.recurs_without_data(node, constraint)? {
                return Ok(Unification::Cyclic);
            }
            if self.graph.checks_given_data && self.graph.has(node, Flags::UNKNOWN) {
                continue;
            }

            let data = self.graph.node(node);
            let is_given = || {
                data.conjuncts
                    .iter()
                    .any(|conjunct| conjunct.expr.is_datum())
            };
            let is_assumed = self.graph.checks_given_data && data.label.is_regular() && !is_given();
            if is_assumed || data.bottom != BottomId::NONE || data.presence == Presence::Required {
                result = Unification::Incomplete;
            }
            let counts = |arc: &&Node| {
                self.graph.node(**arc).presence != Presence::Optional
                    && !self.graph.node(**arc).label.is_definition()
            };
            open.extend(data.arcs.iter().filter(counts));
        }

        if result == Unification::Valid
            && self.graph.checks_given_data
            && let Some(cause) = undecided::cause(&self.graph, &mut self.tracer, probe)
        {
            return Ok(Unification::Undecided(cause));
        }
        Ok(result)
    }

    /// Whether a constraint has come round to a regular field that has a running validator and no
    /// concrete value.
    ///
    /// `rounds` is how often one of the field's validators is already running further up the stack.
    /// Recursion on real data ends when the data does, so only a field that stays incomplete counts
    /// as a cycle.
    fn recurs_without_data(&mut self, field: Node, constraint: Node) -> Run<bool> {
        let Some(state) = self.graph.state(field) else {
            return Ok(false);
        };
        let running = |validator: &Validator| {
            self.calls
                .checking
                .iter()
                .filter(|(expr, _)| *expr == validator.expr)
                .count()
        };
        let rounds = state.validators.iter().map(running).max().unwrap_or(0);
        let is_all_known = self.calls.checking.iter().all(|(_, size)| size.is_some());
        let data = self.graph.node(field);
        if rounds == 0
            || !is_all_known
            || data.presence != Presence::Member
            || !self.graph.is_incomplete(field)
        {
            return Ok(false);
        }

        if data
            .conjuncts
            .iter()
            .any(|conjunct| conjunct.expr.is_datum())
        {
            return Ok(rounds > 1 && structs::declares_member(&self.graph, data.parent, data.label));
        }
        self.try_settle(constraint)?;
        Ok(rounds > 1 || self.graph.has(constraint, Flags::CYCLIC))
    }
}

/// Whether a value gave the same data twice.
fn is_same_data(graph: &Graph, old: ExprId, new: ExprId) -> bool {
    match (graph.datum_of(old), graph.datum_of(new)) {
        (Some(Datum::Value(old)), Some(Datum::Value(new))) => old == new,
        (Some(Datum::Node(old)), Some(Datum::Node(new))) => old == new,
        _ => false,
    }
}

/// The error that makes an argument useless. A constraint of `matchIf` may be an error on purpose,
/// or lack only what the data supplies.
fn error_of_argument(graph: &Graph, core: Core, argument: Node) -> Option<BottomId> {
    let code = graph.error_code(argument)?;
    let is_usable = core == Core::MatchIf
        && (code.is_final()
            || graph.has_structure(argument)
            || errors::is_disjunction(graph, argument));
    (!is_usable).then(|| graph.node(argument).bottom)
}
