//! What a function of the standard packages can ask of the evaluation that calls it.

use std::sync::Arc;

use super::evaluator::{Evaluator, UnreadableMember};
use crate::builtin::{Demand, Failure, Function, Host, Openness};
use crate::graph::{BottomId, Datum, ErrorCode, Flags, FrameId, Operand, ROOT, Run, Scalar, spans};
use crate::program::{NULL_BY_DEFAULT, Presence};
use crate::rules::conflicting_defaults::why_not_concrete;
use crate::rules::{closedness, completion, errors, structs, undecided};
use crate::session::Session;
use crate::{Kinds, Node, Value};

/// How deep checks of encoded data may nest. Each level of real data is quoted once more, so it
/// stays far below this.
const NESTED_CHECKS: usize = 32;

/// The evaluator as a function of a standard package sees it.
pub(super) struct FunctionHost<'s> {
    pub eval: &'s mut Evaluator,

    /// The nodes of the arguments that need not be concrete.
    pub arguments: Vec<Option<Node>>,
    pub validates: bool,
    /// Whether a comparison has depended on an unknown.
    pub is_unknown: bool,
}

impl FunctionHost<'_> {
    /// Runs a function. If the function was interrupted because a value is not ready, its result is
    /// discarded and the wait is returned.
    pub(super) fn call(
        mut self,
        function: Function,
        arguments: &[Value],
    ) -> Run<Result<Value, Failure>> {
        self.eval.calls.is_cyclic = false;
        self.eval.calls.unreadable_member = None;
        let mut result = (function.code)(arguments, &mut self);
        if self.is_unknown {
            result = Ok(Value::Partial {
                kinds: function.result,
                unknown: true,
            });
        }
        self.eval.calls.interrupted.take().map_or(Ok(result), Err)
    }

    /// The node of the value that is checked, where there is one.
    fn subject(&self) -> Option<Node> {
        self.arguments.first().copied().flatten()
    }

    /// Whether the call has read given data, or checks a value that is made from given data.
    fn has_given_data(&self) -> bool {
        let Evaluator { graph, tracer, .. } = &*self.eval;
        let is_given = |node| tracer.traces.is_given(graph.node(node).trace);
        tracer.reads_given() || self.subject().is_some_and(is_given)
    }

    /// [`Host::accepts`] for data that the constraint must not complete.
    fn accepts_given(
        &mut self,
        constraint: Node,
        value: Value,
        demand: Demand,
    ) -> Result<(), Failure> {
        let value = self.eval.spelt_out(value).map_err(|stop| {
            self.eval.calls.interrupted = Some(stop);
            Failure::incomplete("an argument is not known yet")
        })?;

        let subject = self.subject();
        self.probe(constraint, value, true, |eval, probe| {
            let result = meets_demand(eval, probe, demand)?;
            if result.is_ok()
                && let Some(subject) = subject
                && let Some(rule) = eval.graph.node(constraint).conjuncts.first().copied()
                && let Some(cause) = undecided::cause(&eval.graph, &mut eval.tracer, probe)
            {
                undecided::note_skipped(&mut eval.graph, subject, rule.expr, cause);
            }
            Ok(result.map_err(|failure| {
                completion::missing_field(&eval.graph, &eval.tracer.given, probe)
                    .map_or(failure, |name| {
                        Failure::eval(format!("the field {name} is missing"))
                    })
            }))
        })
    }

    /// Unifies a constraint with a value on a separate node, and passes that node to `judge`. A
    /// call that has to wait reuses the node when it is retried. `is_given` marks the value as
    /// given data.
    fn probe<T>(
        &mut self,
        constraint: Node,
        value: Value,
        is_given: bool,
        judge: impl FnOnce(&mut Evaluator, Node) -> Run<Result<T, Failure>>,
    ) -> Result<T, Failure> {
        let eval = &mut *self.eval;
        if eval.calls.interrupted.is_some() {
            return Err(Failure::incomplete("a constraint is not known yet"));
        }

        let waiting = eval
            .calls
            .probes
            .get(&constraint)
            .into_iter()
            .flatten()
            .find(|(other, _)| *other == value)
            .map(|(_, probe)| *probe);
        let probe = waiting.unwrap_or_else(|| {
            let probe = eval
                .graph
                .new_anonymous(ROOT, [Datum::Node(constraint), Datum::Value(value.clone())]);
            if is_given {
                eval.tracer.note_derived(&eval.graph, probe);
            }
            probe
        });

        judge(eval, probe).unwrap_or_else(|stop| {
            eval.calls
                .probes
                .entry(constraint)
                .or_default()
                .push((value, probe));
            eval.calls.interrupted = Some(stop);
            Err(Failure::incomplete("a constraint is not known yet"))
        })
    }
}

impl Host for FunctionHost<'_> {
    /// Checks `value` against `constraint` on a separate node. A check that is already running, or
    /// too many nested checks, fail as a structural cycle. Given data, which the host has handed
    /// over for checking, must not be completed by the constraint.
    fn accepts(&mut self, constraint: Node, value: &Value, demand: Demand) -> Result<(), Failure> {
        let check = (
            self.eval
                .graph
                .node(constraint)
                .conjuncts
                .first()
                .map(|conjunct| conjunct.expr),
            value.clone(),
        );

        let running = &self.eval.calls.accepting;
        if running.len() >= NESTED_CHECKS || running.contains(&check) {
            self.eval.calls.is_cyclic = true;
            return Err(Failure::eval(
                "structural cycle: the constraint contains this call",
            ));
        }

        self.eval.calls.accepting.push(check);
        let result = if demand != Demand::Consistent && self.has_given_data() {
            self.accepts_given(constraint, value.clone(), demand)
        } else {
            self.probe(constraint, value.clone(), false, |eval, probe| {
                meets_demand(eval, probe, demand)
            })
        };
        self.eval.calls.accepting.pop();
        result
    }

    fn openness(&mut self, argument: usize) -> Openness {
        let Some(node) = self.arguments.get(argument).copied().flatten() else {
            return Openness::default();
        };
        let node = self.eval.graph.deref(node);
        if let Some(list) = self
            .eval
            .graph
            .state(node)
            .and_then(|state| state.list.as_ref())
        {
            return Openness {
                open: list.length.is_none(),
                constraints: 0,
            };
        }

        // A label that only an open struct would allow.
        let fresh = self.eval.graph.scalars.texts.regular("\u{0}");
        let constraints = structs::missing_fields(&self.eval.graph, node);
        let has_patterns = self
            .eval
            .graph
            .state(node)
            .is_some_and(|state| !state.patterns.is_empty());
        // A definition counts as closed even if all it has is a validator.
        let is_defined = closedness::is_from_definition(&self.eval.graph, node)
            && !closedness::has_ellipsis(&self.eval.graph, node);
        Openness {
            open: has_patterns || !is_defined && !self.eval.is_closed_to(node, fresh),
            constraints,
        }
    }

    fn read(&mut self, handle: Node) -> Result<Value, Failure> {
        read_one_level(self.eval, handle).unwrap_or_else(|stop| {
            self.eval.calls.interrupted = Some(stop);
            Err(Failure::incomplete("an argument is not known yet"))
        })
    }

    fn read_wrapped(&mut self, handle: Node) -> Option<Value> {
        let value = self
            .eval
            .member(handle, |eval| eval.data_tree(handle, true));
        value.map_err(|stop| self.eval.interrupt(stop)).ok()?.ok()
    }

    fn peek(&self, wrapper: Node) -> Option<Value> {
        self.eval.wrapped(wrapper).map(|(_, value)| value.clone())
    }

    fn rewrap(&mut self, wrapper: Node, value: Value) -> Option<Value> {
        self.eval.rewrap(wrapper, value)
    }

    fn reveal(&mut self) {
        self.eval.tracer.reveal_reads();
    }

    fn validates(&self) -> bool {
        self.validates
    }

    fn alike(&mut self, a: Node, b: Node) -> bool {
        self.eval.identical(a, b).unwrap_or(false)
    }

    // A cached node, so that every fork that repeats the call sees the same disjunction.
    fn null_by_default(&mut self) -> Value {
        Value::Handle(self.eval.inline_node(NULL_BY_DEFAULT, FrameId::NONE, ROOT))
    }

    fn less(&mut self, comparator: Node, x: &Value, y: &Value) -> Result<bool, Failure> {
        if self.eval.graph.is_incomplete(comparator) {
            return Err(Failure::Incomplete("the comparator is not concrete".into()));
        }
        let pair = Value::Struct(vec![
            (Arc::from("x"), x.clone()),
            (Arc::from("y"), y.clone()),
        ]);
        let is_less = self.probe(comparator, pair, false, is_less)?;
        self.is_unknown |= is_less.is_none();
        is_less.ok_or_else(|| Failure::incomplete("the order is not known yet"))
    }

    fn session(&mut self) -> Option<&mut Session> {
        Some(Session::wrapping(self.eval))
    }

    fn budget(&self) -> usize {
        self.eval.budget.available(&self.eval.graph)
    }

    fn work(&mut self, bytes: usize) -> Result<(), Failure> {
        self.eval.budget.charge(bytes);
        if self.eval.budget.is_out_of_steps() {
            Err(Failure::Limit("steps".into()))
        } else {
            Ok(())
        }
    }
}

/// Whether the unification of a value and a constraint meets a demand.
fn meets_demand(eval: &mut Evaluator, probe: Node, demand: Demand) -> Run<Result<(), Failure>> {
    if eval.has_final_error(probe)? {
        return Ok(Err(Failure::Eval(
            eval.report().bottom_text(eval.graph.final_error_in(probe)),
        )));
    }
    Ok(match demand {
        Demand::Present if errors::lacks_required(&eval.graph, probe) => {
            Err(Failure::incomplete("a required field is missing"))
        }
        Demand::Concrete if errors::lacks_required(&eval.graph, probe) => {
            Err(Failure::eval("a required field is missing"))
        }
        Demand::Concrete if eval.value_tree(probe)?.is_err() => {
            Err(Failure::eval("a part of the value is not concrete"))
        }
        _ => Ok(()),
    })
}

/// The field `less` of a comparator that has its `x` and `y`, or `None` if it is unknown.
fn is_less(eval: &mut Evaluator, probe: Node) -> Run<Result<Option<bool>, Failure>> {
    eval.ensure_arcs(probe)?;
    let Some(less) = eval.graph.member(probe, "less") else {
        if eval.graph.has(probe, Flags::OPEN_ENDED) {
            return Ok(Ok(None));
        }
        return Ok(Err(Failure::eval("the comparator has no field less")));
    };
    // A secret may have decided that `less` keeps its default.
    eval.tracer.read(&eval.graph, eval.graph.deref(probe));
    Ok(match eval.value_of(less)? {
        Operand::Scalar(Scalar::Bool(value)) => Ok(Some(value)),
        Operand::Unknown(_) => Ok(None),
        Operand::Bottom(bottom) => Err(Failure::Eval(eval.report().bottom_text(bottom))),
        _ => Err(Failure::incomplete("the comparator's less is not concrete")),
    })
}

/// Remembers the `error` of the member that `failure` is about, and returns `failure`.
fn note_unreadable(eval: &mut Evaluator, error: BottomId, failure: Failure) -> Failure {
    eval.calls.unreadable_member = Some(UnreadableMember {
        error,
        failure: failure.clone(),
    });
    failure
}

/// Converts the top level of a node to a value, with a handle for each member. See [`Host::read`].
fn read_one_level(eval: &mut Evaluator, handle: Node) -> Run<Result<Value, Failure>> {
    let unknown = |kinds| {
        Ok(Ok(Value::Partial {
            kinds,
            unknown: true,
        }))
    };
    let node = match eval.value_of(handle)? {
        Operand::Scalar(scalar) => return Ok(Ok(eval.graph.scalars.value(scalar))),
        Operand::Unknown(kinds) => return unknown(kinds),
        Operand::Node(node) => eval.graph.deref(node),
        Operand::Bottom(bottom) => {
            let reason = eval.report().diagnostic(bottom).summary;
            let failure = if eval.graph.is_final(bottom) {
                Failure::Eval(reason.to_string())
            } else {
                Failure::Incomplete(reason.to_string())
            };
            return Ok(Err(note_unreadable(eval, bottom, failure)));
        }
    };

    let graph = &eval.graph;
    let kinds = eval.graph.kinds(node);
    if graph.has(node, Flags::OPEN_ENDED | Flags::UNKNOWN) {
        return unknown(kinds);
    }
    if !graph.is_composite(node) {
        let reason = why_not_concrete(graph, node, kinds);
        let places = spans::of_node(graph, handle).into_iter().collect();
        let error = eval.bottom(ErrorCode::Incomplete, handle, reason, places);
        let failure = Failure::incomplete(format!("a value is not concrete: {kinds}"));
        return Ok(Err(note_unreadable(eval, error, failure)));
    }

    if kinds == Kinds::LIST {
        let mut elements = graph.data_arcs(node);
        elements.sort_by_key(|element| graph.node(*element).label.id());
        return Ok(Ok(Value::List(
            elements.into_iter().map(Value::Handle).collect(),
        )));
    }

    let mut fields = Vec::new();
    for arc in eval.order.arcs(graph, node) {
        let data = graph.node(arc);
        if !data.label.is_regular() {
            continue;
        }
        let name = graph.scalars.texts.get(data.label.text());
        match data.presence {
            Presence::Member => fields.push((Arc::clone(name), Value::Handle(arc))),
            Presence::Required => {
                return Ok(Err(Failure::incomplete(format!(
                    "the required field {name} is missing"
                ))));
            }
            _ => {}
        }
    }
    Ok(Ok(Value::Struct(fields)))
}
