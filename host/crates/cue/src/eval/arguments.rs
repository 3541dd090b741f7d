//! Evaluates the arguments of functions of the standard packages.

use std::sync::Arc;

use super::evaluator::Evaluator;
use crate::builtin::{Function, Parameter};
use crate::graph::{
    BottomId, ErrorCode, Flags, FrameId, Graph, NoValue, OneOfMany, Operand, Reason, Run, Stop,
    StructInfo, Target,
};
use crate::hosting::{Tracer, attributes, owners};
use crate::intern::Label;
use crate::program::{ExprId, Operands, Presence};
use crate::rules::conflicting_defaults::why_not_concrete;
use crate::rules::{errors, unknowns};
use crate::{Kinds, Node, Value};

/// What a function does with the parts of a list or struct that need not be concrete.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ElementUse {
    /// It reads them.
    Read,
    /// It hands them on as they are.
    Kept,
    /// It inspects them, which takes defaults, and passes the result through.
    Decided,
}

impl ElementUse {
    fn of(function: Function, parameter: Parameter) -> Self {
        match (
            function.result == Kinds::LIST,
            parameter.kinds == Kinds::TOP,
        ) {
            (false, _) => Self::Read,
            (true, false) => Self::Kept,
            (true, true) => Self::Decided,
        }
    }
}

impl Evaluator {
    /// Evaluates one argument of a call.
    pub(super) fn argument(
        &mut self,
        wanted: Kinds,
        expr: ExprId,
        env: FrameId,
        at: Node,
    ) -> Run<Operand> {
        Ok(match self.eval_as(wanted, expr, env, at)? {
            Operand::Bottom(bottom) => {
                Operand::Bottom(errors::of_argument(&mut self.graph, bottom))
            }
            value => value,
        })
    }

    /// Evaluates the arguments of a call, of which the first belongs to the parameter at index
    /// `from`. The inner error is the result of the whole call: an error, or an unknown.
    ///
    /// `from` is 1 for a validator, whose first parameter is the value that it checks later, and
    /// otherwise 0. Operand 0 is the function itself. An unknown argument does not end the loop, so
    /// that an error in a later argument is still reported.
    pub(super) fn arguments(
        &mut self,
        function: Function,
        from: usize,
        operands: Operands,
        env: FrameId,
        at: Node,
    ) -> Run<Result<Vec<Value>, Operand>> {
        let mut out = Vec::new();
        let mut unknown = false;
        for index in 1..operands.count {
            let operand = self.program.code.operand(operands, index);
            let Some(parameter) = function.parameters.get(index as usize - 1 + from) else {
                break;
            };

            // A constraint is passed as a handle, because it need not be concrete.
            if parameter.constraint {
                match self.resolve(operand, env, at)? {
                    Target::Node(..) | Target::Scalar(_) => {}
                    // A function with nothing but handles reads them itself, unknown or not.
                    Target::Unknown(..)
                        if function.parameters.iter().all(|one| one.constraint)
                            && function.parameters.len() > 1 => {}
                    Target::Bottom(bottom) => return Ok(Err(Operand::Bottom(bottom))),
                    Target::Unknown(..) => {
                        unknown = true;
                        continue;
                    }
                }
                // An inline node, because it is the reference to a definition that closes it.
                let target = self.inline_node(operand, env, at);
                self.ensure(target)?;
                out.push(Value::Handle(self.graph.deref(target)));
                continue;
            }

            let value = match self.argument(parameter.kinds, operand, env, at)? {
                Operand::Scalar(scalar) => self.graph.scalars.value(scalar),
                Operand::Unknown(_) => {
                    unknown = true;
                    continue;
                }
                Operand::Bottom(bottom) => return Ok(Err(Operand::Bottom(bottom))),
                Operand::Node(node) => {
                    if !self.graph.node(node).kinds.intersects(parameter.kinds) {
                        return Ok(Err(self.wrong_kind(
                            operand,
                            parameter.kinds,
                            self.graph.node(node).kinds,
                            at,
                        )));
                    }
                    let value = if parameter.loose {
                        self.loose_tree(node, ElementUse::of(function, *parameter))?
                    } else {
                        self.value_tree(node)?
                    };
                    match value {
                        Ok(_) if self.shows_unknown_order(function, node) => {
                            unknown = true;
                            continue;
                        }
                        Ok(value) => value,
                        Err(NoValue::Unknown) => {
                            unknown = true;
                            continue;
                        }
                        Err(NoValue::Bottom(bottom)) => {
                            return Ok(Err(Operand::Bottom(errors::of_argument(
                                &mut self.graph,
                                bottom,
                            ))));
                        }
                        Err(NoValue::Open(kinds)) => {
                            return Ok(Err(Operand::Bottom(self.bottom_at(
                                ErrorCode::Incomplete,
                                at,
                                why_not_concrete(&self.graph, node, kinds),
                                operand,
                            ))));
                        }
                    }
                }
            };

            if !value.kinds().intersects(parameter.kinds) {
                return Ok(Err(self.wrong_kind(
                    operand,
                    parameter.kinds,
                    value.kinds(),
                    at,
                )));
            }
            out.push(value);
        }

        if unknown {
            return Ok(Err(Operand::Unknown(function.result)));
        }
        Ok(Ok(out))
    }

    /// Converts a list or struct to a value, with handles for the parts that are not concrete or
    /// that must keep their constraints.
    pub(super) fn loose_tree(
        &mut self,
        node: Node,
        parts: ElementUse,
    ) -> Run<Result<Value, NoValue>> {
        let node = self.graph.deref(node);
        if !self.graph.is_composite(node) || self.graph.has(node, Flags::OPEN_ENDED) {
            return self.value_tree(node);
        }

        let list = self.graph.node(node).kinds == Kinds::LIST;
        let mut out = Vec::new();
        let mut stop = OneOfMany::default();
        let wraps = parts != ElementUse::Read && self.tracer.is_active();
        for arc in self.ordered_arcs(node)? {
            let label = self.graph.node(arc).label;
            if self.graph.node(arc).presence != Presence::Member
                || !(label.is_index() || label.is_regular())
            {
                continue;
            }

            let read = |eval: &mut Self| eval.loose_part(arc, list, parts, wraps);
            let value = if wraps {
                self.member(arc, read)
            } else {
                read(self)
            };
            match value {
                Ok(Ok(value)) => out.push((label, value)),
                // Going on raises all questions at once.
                Err(Stop::Wait(wait)) if wraps => stop.offer(wait, arc.0),
                other => return other,
            }
        }

        self.await_parts(stop)?;
        if list {
            out.sort_by_key(|(label, _)| label.id());
            return Ok(Ok(Value::List(
                out.into_iter().map(|(_, value)| value).collect(),
            )));
        }
        let fields = out.into_iter().map(|(label, value)| {
            (
                Arc::clone(self.graph.scalars.texts.get(label.text())),
                value,
            )
        });
        Ok(Ok(Value::Struct(fields.collect())))
    }

    /// Converts one member for [`Self::loose_tree`]. With `wraps`, its unknown and marked parts go
    /// through [`Self::member`].
    ///
    /// A part that is merely incomplete is passed as a handle to its node. A final error is
    /// returned, and so is an unknown, unless `wraps` is set and the part is a struct that is more
    /// than data. `is_element` says that the part belongs to a list.
    fn loose_part(
        &mut self,
        part: Node,
        is_element: bool,
        parts: ElementUse,
        wraps: bool,
    ) -> Run<Result<Value, NoValue>> {
        self.ensure(part)?;
        let nested_list = if is_element {
            decided_list(&self.graph, part)
        } else {
            None
        };
        let value = match nested_list {
            Some(nested) => stacker::maybe_grow(128 * 1024, 4 * 1024 * 1024, || {
                self.tracer.read(&self.graph, self.graph.deref(part));
                self.tracer.read(&self.graph, nested);
                self.loose_tree(nested, parts)
            })?,
            None => self.data_tree(part, wraps)?,
        };

        if matches!((&value, parts), (Err(_), ElementUse::Read))
            && self.tests_missing_input(Operand::Node(part), ExprId::NONE)?
        {
            return Ok(Err(NoValue::Unknown));
        }

        let graph = &self.graph;
        let tracer = &self.tracer;
        Ok(match value {
            Ok(value) => Ok(passed_through(graph, tracer, part, value, parts)),
            Err(NoValue::Bottom(bottom)) if graph.code_of(bottom).is_final() => value,
            // A struct that may get more fields still has the others.
            Err(NoValue::Unknown)
                if !(wraps && graph.is_struct(part) && is_more_than_data(graph, tracer, part)) =>
            {
                value
            }
            Err(_) => Ok(Value::Handle(graph.deref(part))),
        })
    }

    /// The error for an argument whose kinds the parameter does not accept.
    fn wrong_kind(&mut self, operand: ExprId, wanted: Kinds, found: Kinds, at: Node) -> Operand {
        let reason = Reason::Text(format!(
            "cannot use a value of type {found} as {wanted} in this argument"
        ));
        Operand::Bottom(self.bottom_at(ErrorCode::Eval, at, reason, operand))
    }

    /// The nodes of the arguments that need not be concrete, for the function to inspect.
    ///
    /// The result has one entry for each argument, which is `None` unless the parameter is loose
    /// and the argument evaluates to a node. It is empty if the function returns a list or has no
    /// loose parameter.
    pub(super) fn argument_nodes(
        &mut self,
        function: Function,
        operands: Operands,
        env: FrameId,
        at: Node,
    ) -> Run<Vec<Option<Node>>> {
        let mut nodes = Vec::new();
        if function.result == Kinds::LIST || !function.parameters.iter().any(|one| one.loose) {
            return Ok(nodes);
        }
        for (index, parameter) in (1..operands.count).zip(function.parameters) {
            let operand = self.program.code.operand(operands, index);
            if parameter.loose
                && let Operand::Node(node) = self.eval(operand, env, at)?
            {
                nodes.push(Some(node));
            } else {
                nodes.push(None);
            }
        }
        Ok(nodes)
    }

    /// A value as a tree for a function: everything below is settled, questions are asked.
    pub(crate) fn value_tree(&mut self, node: Node) -> Run<Result<Value, NoValue>> {
        self.data_tree(node, false)
    }

    /// Like [`Self::value_tree`]. With `wraps`, the parts go through [`Self::member`].
    pub(super) fn data_tree(&mut self, node: Node, wraps: bool) -> Run<Result<Value, NoValue>> {
        stacker::maybe_grow(128 * 1024, 4 * 1024 * 1024, || {
            match self.value_of(node)? {
                Operand::Scalar(scalar) => Ok(Ok(self.graph.scalars.value(scalar))),
                Operand::Unknown(_) => Ok(Err(NoValue::Unknown)),
                Operand::Bottom(bottom) => Ok(Err(NoValue::Bottom(bottom))),
                Operand::Node(node) => self.value_tree_of_parts(node, wraps),
            }
        })
    }

    /// Like [`Self::value_tree`], for a node that is evaluated already.
    ///
    /// All members are visited even if one has to wait, so that their questions are raised
    /// together. A wait takes precedence over the inner error, which says why there is no value.
    fn value_tree_of_parts(&mut self, node: Node, wraps: bool) -> Run<Result<Value, NoValue>> {
        let node = self.graph.deref(node);
        if !self.graph.is_composite(node) {
            return Ok(Err(NoValue::Open(self.graph.node(node).kinds)));
        }
        if self.graph.has(node, Flags::OPEN_ENDED) {
            return Ok(Err(NoValue::Unknown));
        }

        let list = self.graph.node(node).kinds == Kinds::LIST;
        let mut fields = Vec::new();
        let mut unread = None;
        let mut stop = OneOfMany::default();
        for arc in self.ordered_arcs(node)? {
            let label = self.graph.node(arc).label;
            let presence = self.graph.node(arc).presence;
            if presence == Presence::Required && label.is_regular() {
                let bottom = self.bottom(
                    ErrorCode::Incomplete,
                    arc,
                    Reason::RequiredMissing(label),
                    Vec::new(),
                );
                unread = unread.or(Some(NoValue::Bottom(bottom)));
            }
            if presence != Presence::Member || !(label.is_index() || label.is_regular()) {
                continue;
            }

            let read = |eval: &mut Self| eval.data_tree(arc, wraps);
            let value = if wraps {
                self.member(arc, read)
            } else {
                read(self)
            };
            match value {
                Err(Stop::Limit) => return Err(Stop::Limit),
                Err(Stop::Wait(wait)) => stop.offer(wait, arc.0),
                Ok(Err(NoValue::Bottom(bottom)))
                    if self.graph.is_final(bottom) && !self.is_final_failure(&unread) =>
                {
                    unread = Some(NoValue::Bottom(bottom))
                }
                // An error outweighs an unknown: no answer can mend it.
                Ok(Err(other)) => {
                    unread = unread
                        .filter(|first| !matches!(first, NoValue::Unknown))
                        .or(Some(other))
                }
                Ok(Ok(value)) => fields.push((label, value)),
            }
        }

        self.await_parts(stop)?;
        if let Some(unread) = unread {
            return Ok(Err(unread));
        }

        if list {
            fields.sort_by_key(|(label, _)| label.id());
            return Ok(Ok(Value::List(
                fields.into_iter().map(|(_, value)| value).collect(),
            )));
        }
        let fields = fields.into_iter().map(|(label, value)| {
            (
                Arc::clone(self.graph.scalars.texts.get(label.text())),
                value,
            )
        });
        Ok(Ok(Value::Struct(fields.collect())))
    }

    /// Whether the reason for a missing value is a final error.
    fn is_final_failure(&self, unread: &Option<NoValue>) -> bool {
        matches!(unread, Some(NoValue::Bottom(bottom)) if self.graph.is_final(*bottom))
    }

    /// Checks the elements of a list that is unknown or incomplete, in whole or in part. Returns an
    /// error if an element, or the declared type of the elements, has none of the `wanted` kinds.
    pub(super) fn wrong_element(
        &mut self,
        wanted: Kinds,
        list: ExprId,
        env: FrameId,
        at: Node,
    ) -> Run<Option<BottomId>> {
        let (declared, elements) = match self.resolve(list, env, at)? {
            Target::Node(node, _) => {
                let node = self.read_answered(node)?;
                (
                    attributes::declared_type(&self.graph, &self.tracer, node),
                    self.graph.data_arcs(node),
                )
            }
            Target::Unknown(_, declared) => (declared, Vec::new()),
            Target::Scalar(_) | Target::Bottom(_) => return Ok(None),
        };

        let declared = declared.and_then(|declared| {
            self.program
                .code
                .part_type(self.program.code.non_null_type(declared), Label::index(0))
        });
        let mut kinds = elements
            .iter()
            .map(|element| self.graph.kinds(*element))
            .chain(declared.map(|element| self.program.code.possible_kinds(element)));
        Ok(kinds.find(|kinds| !kinds.intersects(wanted)).map(|found| {
            unknowns::wrong_type(&mut self.graph, &self.tracer, found, wanted, list, at)
        }))
    }
}

/// The node, or its default, if that is a list whose elements are known.
fn decided_list(graph: &Graph, node: Node) -> Option<Node> {
    let node = graph.deref(node);
    let decided = graph.default_node(node).unwrap_or(node);
    (graph.node(decided).kinds == Kinds::LIST
        && graph.is_composite(decided)
        && graph.error_code(decided).is_none())
    .then_some(decided)
}

/// Whether a part has more to it than its data: defaults, closedness, hidden fields, optional
/// fields or patterns. A hosted part counts as data, so that it is read and not repeated. So does
/// one that refers to an attribute, unless a copy would lose fields.
fn is_more_than_data(graph: &Graph, tracer: &Tracer, part: Node) -> bool {
    let mut stack = vec![part];
    let mut more = false;
    let mut has_attribute = false;
    let mut loses_fields = false;
    while let Some(node) = stack.pop() {
        let node = graph.deref(node);
        if graph.has(node, Flags::HOSTED) {
            return false;
        }

        has_attribute |= graph
            .state(node)
            .is_some_and(|state| !state.asked.is_empty() || !state.askable.is_empty());
        loses_fields |= graph.has(node, Flags::OPEN_ENDED) && node == graph.deref(part);
        more |= graph.state(node).is_some_and(|state| {
            !state.disjuncts.is_empty()
                || !state.requirements.is_empty()
                || !state.patterns.is_empty()
        });
        let data = graph.node(node);
        more |= graph.is_open_list(node);
        loses_fields |= data
            .arcs
            .iter()
            .map(|arc| graph.node(*arc).label)
            .any(|label| label.is_hidden() || label.is_definition());
        more |= data
            .structs
            .iter()
            .filter_map(|StructInfo { literal, .. }| graph.code().struct_literal(*literal))
            .any(|literal| literal.open || !literal.constraints.is_empty());
        stack.extend(graph.node(node).arcs.iter().copied());
    }

    (loses_fields || more && !has_attribute)
        && (!tracer.is_active() || !owners::is_in_body(graph, graph.deref(part)))
}

/// An element for a function that passes it through: a handle if it is more than data.
fn passed_through(
    graph: &Graph,
    tracer: &Tracer,
    part: Node,
    value: Value,
    parts: ElementUse,
) -> Value {
    let part = graph.deref(part);
    let part = match parts {
        ElementUse::Read => return value,
        ElementUse::Decided if graph.default_of(part).is_some() => graph.default_node(part),
        ElementUse::Decided | ElementUse::Kept => Some(part),
    };
    match part {
        Some(part)
            if !matches!(value, Value::List(_)) && is_more_than_data(graph, tracer, part) =>
        {
            Value::Handle(part)
        }
        _ => value,
    }
}
