//! Evaluates expressions as operands.

use std::borrow::Cow;
use std::io::Write as _;
use std::sync::Arc;

use super::evaluator::Evaluator;
use crate::check::{ReadSummary, Seen};
use crate::graph::{
    BottomId, Datum, Disjunct, ErrorCode, Flags, FrameId, NO_NODE, Operand, Reason, Run, Scalar,
    Stop, Target,
};
use crate::intern::Label;
use crate::program::{Expr, ExprId, Operands};
use crate::rules::conflicting_defaults::why_not_concrete;
use crate::rules::{errors, unknowns};
use crate::schedule::pending;
use crate::{Kinds, Node};

/// The bytes that are reserved for the result of an interpolation.
const TYPICAL_TEXT: usize = 64;

impl Evaluator {
    /// The value of an operand, with defaults taken. An ambiguous disjunction is incomplete.
    pub(super) fn eval(&mut self, expr: ExprId, env: FrameId, at: Node) -> Run<Operand> {
        match self.eval_open(expr, env, at)? {
            Operand::Node(node) if self.graph.is_undecided(node) => {
                Ok(self.not_concrete(node, expr, at))
            }
            evaluated => Ok(evaluated),
        }
    }

    /// Like [`Self::eval`], but an ambiguous disjunction is returned as a node.
    pub(super) fn eval_open(&mut self, expr: ExprId, env: FrameId, at: Node) -> Run<Operand> {
        self.step(at, expr)?;
        if let Some(scalar) = Scalar::literal(self.program.code.expr(expr)) {
            return Ok(Operand::Scalar(scalar));
        }
        self.budget.enter_expression(&self.graph, at, expr)?;
        let evaluated = stacker::maybe_grow(64 * 1024, 4 * 1024 * 1024, || {
            self.eval_inner(expr, env, at)
        });
        self.budget.leave_expression();
        evaluated
    }

    /// Evaluates an operand that is not a scalar literal. [`Self::eval_open`] has counted the step
    /// and checked the depth.
    fn eval_inner(&mut self, expr: ExprId, env: FrameId, at: Node) -> Run<Operand> {
        match self.program.code.expr(expr) {
            Expr::FrameLabel { up } => Ok(self
                .graph
                .frame_label(env, up)
                .map_or(Operand::Unknown(Kinds::STRING), Operand::Scalar)),
            Expr::Bottom => Ok(Operand::Bottom(self.bottom_at(
                ErrorCode::User,
                at,
                Reason::Explicit,
                expr,
            ))),
            Expr::Bad => Ok(Operand::Bottom(self.bottom_at(
                ErrorCode::Eval,
                at,
                Reason::Compile,
                expr,
            ))),

            Expr::Interpolation { pieces, bytes } => self.interpolate(expr, pieces, bytes, env, at),
            Expr::Not(operand) | Expr::Negate(operand) | Expr::Plus(operand) => {
                self.unary(expr, operand, env, at)
            }
            Expr::Binary {
                operator,
                left,
                right,
            } => self.binary(expr, operator, left, right, env, at),
            Expr::Slice(operands) => self.slice(expr, operands, env, at),
            Expr::Call(operands) => match self.call(expr, operands, env, at)? {
                Operand::Node(node) => self.value_of(node),
                other => Ok(other),
            },
            Expr::Open(inner) => self.eval(inner, env, at),

            _ => match self.resolve(expr, env, at)? {
                Target::Node(node, _) => self.value_of(node),
                Target::Scalar(scalar) => Ok(Operand::Scalar(scalar)),
                Target::Unknown(kinds, _) => Ok(Operand::Unknown(kinds)),
                Target::Bottom(bottom) => Ok(Operand::Bottom(bottom)),
            },
        }
    }

    /// Evaluates a node for a reader. Returns the node with its value, which includes the host's
    /// answer.
    pub(super) fn read_answered(&mut self, node: Node) -> Run<Node> {
        let mut node = self.graph.deref(node);
        self.note_read(node);
        self.ensure(node)?;
        node = self.graph.deref(node);
        if let Some(answered) = self.answered(node)? {
            node = self.graph.deref(answered);
            self.ensure(node)?;
            node = self.graph.deref(node);
        }
        self.tracer.read(&self.graph, node);
        self.note_operand(node);
        Ok(node)
    }

    /// Records for [`crate::check`] that the running node has read the value of `node`. A concrete
    /// scalar needs no record, unless it belongs to one of several variants.
    pub(super) fn record_value(&mut self, node: Node) {
        // A summary counts the members, which is not worth it without a reader.
        if self.reading.node == NO_NODE {
            return;
        }
        if self.graph.node(node).scalar.is_none() || self.graph.has(node, Flags::FORKED) {
            self.record(node, Seen::Value(ReadSummary::of(&self.graph, node)));
        }
    }

    /// The value of a node, resolved to its default.
    ///
    /// `Operand::Node` stands for a struct, a list or a value that is not concrete. It can also be
    /// an unfinished node that is read to break a deadlock, so callers that need all fields must
    /// call `ensure_arcs`.
    pub(super) fn value_of(&mut self, node: Node) -> Run<Operand> {
        let node = self.read_answered(node)?;
        if !self.effects.is_empty() && !self.is_evaluated(node) && self.graph.is_composite(node) {
            self.apply_effects(node);
            self.tracer.read(&self.graph, node);
        }

        if self.is_evaluated(node)
            || self.graph.is_composite(node)
            || self.graph.node(node).scalar.is_some()
        {
            self.record_value(node);
        }

        let data = self.graph.node(node);
        if data.bottom != BottomId::NONE {
            return Ok(Operand::Bottom(data.bottom));
        }
        if let Some(scalar) = data.scalar {
            return Ok(Operand::Scalar(scalar));
        }
        if !self.is_evaluated(node) {
            if pending::is_undetermined(&self.graph, node) {
                // With `_`, it has a value, just not a concrete one.
                let code = if data.flags.contains(Flags::TOP) {
                    ErrorCode::Incomplete
                } else {
                    ErrorCode::Cycle
                };
                let bottom = self.bottom(code, node, Reason::Cycle, Vec::new());
                return Ok(Operand::Bottom(bottom));
            }
            return Ok(Operand::Node(node));
        }

        if data.flags.contains(Flags::UNKNOWN) && !self.graph.is_composite(node) {
            return Ok(Operand::Unknown(data.kinds));
        }
        match self.graph.default_of(node) {
            Some(Disjunct::Scalar(scalar)) => Ok(Operand::Scalar(scalar)),
            Some(Disjunct::Node(default)) if default != node => self.value_of(default),
            _ => Ok(Operand::Node(node)),
        }
    }

    /// The incomplete error for an operand `expr` whose node is not concrete.
    pub(super) fn not_concrete(&mut self, node: Node, expr: ExprId, at: Node) -> Operand {
        let kinds = self.graph.node(node).kinds;
        let reason = why_not_concrete(&self.graph, node, kinds);
        Operand::Bottom(self.bottom_at(ErrorCode::Incomplete, at, reason, expr))
    }

    /// Evaluates an interpolation to a string, or to bytes if `bytes` is set.
    fn interpolate(
        &mut self,
        expr: ExprId,
        pieces: Operands,
        bytes: bool,
        env: FrameId,
        at: Node,
    ) -> Run<Operand> {
        let mut out: Vec<u8> = Vec::with_capacity(TYPICAL_TEXT);
        let printable = Kinds::BOOL | Kinds::NUMBER | Kinds::STRING | Kinds::BYTES;
        let mut unknown = false;
        let mut bottom = None;
        let mut stop = None;

        // All pieces are evaluated even if one has to wait, so that their questions are raised at
        // once.
        for index in 0..pieces.count {
            let piece = self.program.code.operand(pieces, index);
            match self.eval_as(printable, piece, env, at) {
                Err(Stop::Limit) => return Err(Stop::Limit),
                Err(other) => stop = stop.or(Some(other)),
                Ok(Operand::Unknown(_)) => unknown = true,
                Ok(Operand::Bottom(other)) => bottom = errors::worse(&self.graph, bottom, other),
                Ok(Operand::Node(node)) => {
                    let evaluated = if !self.graph.kinds(node).intersects(printable) {
                        let reason = Reason::Text(format!(
                            "invalid interpolation: cannot use a value of type {} here",
                            self.graph.node(node).kinds
                        ));
                        Operand::Bottom(self.bottom_at(ErrorCode::Eval, at, reason, piece))
                    } else {
                        self.not_concrete(node, piece, at)
                    };
                    if let Operand::Bottom(other) = evaluated {
                        bottom = errors::worse(&self.graph, bottom, other);
                    }
                }

                Ok(Operand::Scalar(scalar)) => {
                    self.budget.check_size(
                        &self.graph,
                        out.len().saturating_add(self.graph.scalars.size(scalar)),
                        at,
                        expr,
                    )?;
                    self.budget.charge_scalar(&self.graph, scalar);
                    match scalar {
                        Scalar::Text(text) => {
                            out.extend_from_slice(self.graph.scalars.texts.get(text).as_bytes())
                        }
                        Scalar::Bytes(data) if bytes => {
                            out.extend_from_slice(self.graph.scalars.bytes_of(data))
                        }
                        Scalar::Bytes(data) => {
                            push_as_text(&mut out, self.graph.scalars.bytes_of(data))
                        }
                        Scalar::Int(value) => {
                            let _ = write!(out, "{value}");
                        }
                        Scalar::Bool(value) => {
                            out.extend_from_slice(if value { b"true" } else { b"false" })
                        }
                        Scalar::Null => {
                            let reason =
                                Reason::Text("invalid interpolation: cannot use null here".into());
                            let other = self.bottom_at(ErrorCode::Eval, at, reason, piece);
                            bottom = errors::worse(&self.graph, bottom, other);
                        }
                        Scalar::Number(_) => {
                            out.extend(
                                self.graph
                                    .scalars
                                    .number_of(scalar)
                                    .into_iter()
                                    .flat_map(|number| number.in_text().into_bytes()),
                            );
                        }
                    }
                }
            }
        }

        // A wait takes precedence over an error, and an error over an unknown.
        if let Some(stop) = stop {
            return Err(stop);
        }
        if let Some(bottom) = bottom {
            return Ok(Operand::Bottom(bottom));
        }
        if unknown {
            return Ok(Operand::Unknown(if bytes {
                Kinds::BYTES
            } else {
                Kinds::STRING
            }));
        }

        self.budget.reserve(&self.graph, out.len(), at, expr)?;
        Ok(Operand::Scalar(if bytes {
            self.graph.scalars.bytes_scalar(Arc::from(out))
        } else {
            Scalar::Text(self.graph.scalars.texts.text(
                &str::from_utf8(&out).map_or_else(|_| String::from_utf8_lossy(&out), Cow::Borrowed),
            ))
        }))
    }

    /// Evaluates `base[low:high]` for a list, a string or bytes.
    fn slice(&mut self, expr: ExprId, operands: Operands, env: FrameId, at: Node) -> Run<Operand> {
        let base = self.program.code.operand(operands, 0);
        let sliceable = Kinds::LIST | Kinds::STRING | Kinds::BYTES;
        let base = self.eval_as(sliceable, base, env, at)?;

        // An end that is left out has been lowered to `Expr::Bad`.
        let mut ends = [None, None];
        for (index, end) in ends.iter_mut().enumerate() {
            let operand = self.program.code.operand(operands, index as u32 + 1);
            if self.program.code.expr(operand) == Expr::Bad {
                continue;
            }
            *end = match self.eval_as(Kinds::INT, operand, env, at)? {
                Operand::Scalar(Scalar::Int(value)) => Some(value),
                Operand::Unknown(_) if matches!(base, Operand::Bottom(_)) => return Ok(base),
                Operand::Unknown(_) => return Ok(Operand::Unknown(self.graph.kinds_of(base))),
                Operand::Bottom(bottom) => return Ok(Operand::Bottom(bottom)),
                Operand::Node(node) if self.graph.kinds(node).intersects(Kinds::INT) => {
                    return Ok(self.not_concrete(node, operand, at));
                }
                _ => {
                    let reason = Reason::Text("slice index must be an integer".into());
                    return Ok(Operand::Bottom(self.bottom_at(
                        ErrorCode::Eval,
                        at,
                        reason,
                        operand,
                    )));
                }
            };
        }

        let length = match base {
            Operand::Unknown(kinds) => return Ok(Operand::Unknown(kinds)),
            Operand::Bottom(bottom) => return Ok(Operand::Bottom(bottom)),
            Operand::Scalar(Scalar::Text(text)) => self.graph.scalars.texts.get(text).len(),
            Operand::Scalar(Scalar::Bytes(bytes)) => self.graph.scalars.bytes_of(bytes).len(),
            Operand::Node(node) if self.graph.node(node).kinds == Kinds::LIST => {
                self.graph.list_length(node) as usize
            }
            Operand::Node(node) if self.graph.kinds(node).intersects(sliceable) => {
                return Ok(self.not_concrete(node, expr, at));
            }
            _ => {
                let reason = Reason::Text(
                    "cannot slice this value: it must be a list, string or bytes".into(),
                );
                return Ok(Operand::Bottom(self.bottom_at(
                    ErrorCode::Eval,
                    at,
                    reason,
                    expr,
                )));
            }
        };

        let low = ends[0].unwrap_or(0);
        let high = ends[1].unwrap_or(length as i64);
        let range = match (usize::try_from(low), usize::try_from(high)) {
            (Ok(low), Ok(high)) if low <= high && high <= length => low..high,
            _ => {
                let reason = Reason::Uncomputable(format!(
                    "slice bounds out of range [{low}:{high}] with length {length}"
                ));
                return Ok(Operand::Bottom(self.bottom_at(
                    ErrorCode::Eval,
                    at,
                    reason,
                    expr,
                )));
            }
        };

        match base {
            Operand::Scalar(Scalar::Bytes(bytes)) => {
                let part: Arc<[u8]> =
                    Arc::from(self.graph.scalars.bytes_of(bytes).get(range).unwrap_or(&[]));
                Ok(Operand::Scalar(self.graph.scalars.bytes_scalar(part)))
            }
            Operand::Scalar(Scalar::Text(text)) => {
                let part = String::from_utf8_lossy(
                    self.graph
                        .scalars
                        .texts
                        .get(text)
                        .as_bytes()
                        .get(range)
                        .unwrap_or(&[]),
                )
                .into_owned();
                Ok(Operand::Scalar(Scalar::Text(
                    self.graph.scalars.texts.text(&part),
                )))
            }
            Operand::Node(node) => {
                let elements: Vec<Node> = range
                    .filter_map(|index| self.graph.find_arc(node, Label::index(index)))
                    .collect();
                Ok(Operand::Node(self.list_of(&elements, at)?))
            }
            _ => Ok(base),
        }
    }

    /// A new list of nodes.
    fn list_of(&mut self, elements: &[Node], at: Node) -> Run<Node> {
        let list = self
            .graph
            .new_anonymous(at, [Datum::List(Arc::from(elements))]);
        self.ensure(list)?;
        Ok(list)
    }

    /// Evaluates an operand. An unknown is narrowed to the wanted kinds, and is an error if it has
    /// none of them.
    pub(super) fn eval_as(
        &mut self,
        wanted: Kinds,
        expr: ExprId,
        env: FrameId,
        at: Node,
    ) -> Run<Operand> {
        Ok(match self.eval(expr, env, at)? {
            Operand::Unknown(kinds) if kinds.intersects(wanted) => Operand::Unknown(kinds & wanted),
            Operand::Unknown(kinds) => Operand::Bottom(unknowns::wrong_type(
                &mut self.graph,
                &self.tracer,
                kinds,
                wanted,
                expr,
                at,
            )),
            known => known,
        })
    }
}

/// Appends bytes to a string. Each run of invalid UTF-8 becomes one replacement character.
fn push_as_text(out: &mut Vec<u8>, bytes: &[u8]) {
    for (index, chunk) in bytes.utf8_chunks().enumerate() {
        out.extend_from_slice(chunk.valid().as_bytes());
        if !chunk.invalid().is_empty() && (index == 0 || !chunk.valid().is_empty()) {
            out.extend_from_slice("\u{FFFD}".as_bytes());
        }
    }
}
