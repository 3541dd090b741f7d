//! Equality: of values for `==`, and of constraints for duplicate disjuncts.

use super::evaluator::Evaluator;
use crate::Node;
use crate::graph::{BottomId, Disjunct, ErrorCode, Flags, Operand, Reason, Run};
use crate::program::{ExprId, Presence};
use crate::rules::{branches, closedness, equality};

impl Evaluator {
    /// Whether two settled nodes have the same value and optional fields. As in `cue`, patterns and
    /// `...` are ignored.
    pub(crate) fn identical(&mut self, a: Node, b: Node) -> Run<bool> {
        stacker::maybe_grow(64 * 1024, 4 * 1024 * 1024, || self.identical_inside(a, b))
    }

    /// The body of [`Self::identical`], which makes sure that there is enough stack.
    fn identical_inside(&mut self, a: Node, b: Node) -> Run<bool> {
        let a = self.graph.deref(a);
        let b = self.graph.deref(b);
        if a == b {
            return Ok(true);
        }
        self.step(a, ExprId::NONE)?;

        // Required fields may not have been evaluated yet.
        for node in [a, b] {
            self.try_settle(node)?;
        }

        let a = self.graph.deref(a);
        let b = self.graph.deref(b);
        let x = self.graph.node(a);
        let y = self.graph.node(b);
        if x.kinds != y.kinds
            || x.arcs.len() != y.arcs.len()
            || (x.bottom != BottomId::NONE) != (y.bottom != BottomId::NONE)
        {
            return Ok(false);
        }
        match (x.scalar, y.scalar) {
            (None, None) => {}
            (Some(p), Some(q)) if self.graph.scalars.same(p, q) => {}
            _ => return Ok(false),
        }

        if closedness::has_requirements(&self.graph, a)
            != closedness::has_requirements(&self.graph, b)
            || !equality::same_optional_fields(&self.graph, a, b)
        {
            return Ok(false);
        }
        if !equality::same_constraints(&self.graph, a, b)
            || self.graph.list_length(a) != self.graph.list_length(b)
            || self.graph.is_open_list(a) != self.graph.is_open_list(b)
        {
            return Ok(false);
        }

        // The disjuncts may be in any order.
        let of = |node: Node| {
            self.graph
                .state(node)
                .map_or_else(Vec::new, |state| state.disjuncts.to_vec())
        };
        let left = of(a);
        let right = of(b);
        if left.len() != right.len() {
            return Ok(false);
        }
        for (value, default) in left {
            let mut found = false;
            for (other, other_default) in &right {
                found |= default == *other_default && self.same_value(value, *other)?;
            }
            if !found {
                return Ok(false);
            }
        }

        let arcs = self.graph.node(a).arcs.clone();
        for arc in arcs {
            let Some(other) = self.graph.find_arc(b, self.graph.node(arc).label) else {
                return Ok(false);
            };
            if self.graph.node(arc).presence != self.graph.node(other).presence
                || !self.identical(arc, other)?
            {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Whether two disjuncts are the same.
    pub(super) fn same_value(&mut self, a: Disjunct, b: Disjunct) -> Run<bool> {
        match (a, b) {
            (Disjunct::Node(a), Disjunct::Node(b)) => self.identical(a, b),
            (a, b) => Ok(branches::same_disjunct(&self.graph, a, b)),
        }
    }

    /// Whether two values are equal. Both must be fully concrete, even if they differ early.
    pub(super) fn equal_nodes(&mut self, a: Node, b: Node) -> Run<Result<bool, BottomId>> {
        let mut incomplete = BottomId::NONE;
        for node in [a, b] {
            let bottom = self.not_comparable(node)?;
            if self.graph.is_final(bottom) {
                return Ok(Err(bottom));
            }
            if incomplete == BottomId::NONE {
                incomplete = bottom;
            }
        }
        if incomplete != BottomId::NONE {
            return Ok(Err(incomplete));
        }

        let mut stack = vec![(a, b)];
        while let Some((a, b)) = stack.pop() {
            self.step(a, ExprId::NONE)?;
            match (self.value_of(a)?, self.value_of(b)?) {
                (Operand::Scalar(p), Operand::Scalar(q))
                    if self.graph.scalars.compare(p, q) == Some(std::cmp::Ordering::Equal) => {}
                (Operand::Node(p), Operand::Node(q)) => {
                    let p = self.graph.deref(p);
                    let q = self.graph.deref(q);
                    let left = self.graph.data_arcs(p);
                    let right = self.graph.data_arcs(q);
                    if self.graph.node(p).kinds != self.graph.node(q).kinds
                        || left.len() != right.len()
                    {
                        return Ok(Ok(false));
                    }
                    for arc in left {
                        match self.graph.find_arc(q, self.graph.node(arc).label) {
                            Some(other) => stack.push((arc, other)),
                            None => return Ok(Ok(false)),
                        }
                    }
                }
                _ => return Ok(Ok(false)),
            }
        }
        Ok(Ok(true))
    }

    /// The reason why a value cannot be compared: a final error in it, or else its first incomplete
    /// part. Returns `BottomId::NONE` if the value can be compared.
    pub(super) fn not_comparable(&mut self, node: Node) -> Run<BottomId> {
        let mut stack = vec![node];
        let mut incomplete = BottomId::NONE;
        while let Some(node) = stack.pop() {
            let found = match self.value_of(node)? {
                Operand::Scalar(_) | Operand::Unknown(_) => BottomId::NONE,
                Operand::Bottom(bottom) => bottom,
                Operand::Node(value) => {
                    let value = self.graph.deref(value);
                    stack.extend(self.graph.data_arcs(value));
                    let missing = self
                        .graph
                        .node(value)
                        .arcs
                        .iter()
                        .find(|arc| self.graph.node(**arc).presence == Presence::Required);
                    match missing.map(|arc| self.graph.node(*arc).label) {
                        Some(label) => self.bottom(
                            ErrorCode::Incomplete,
                            value,
                            Reason::RequiredMissing(label),
                            Vec::new(),
                        ),
                        None if self.graph.is_composite(value) => BottomId::NONE,
                        None => {
                            let kinds = self.graph.node(value).kinds;
                            self.bottom(
                                ErrorCode::Incomplete,
                                value,
                                Reason::NotConcrete(kinds),
                                Vec::new(),
                            )
                        }
                    }
                }
            };

            if self.graph.is_final(found) {
                return Ok(found);
            }
            if incomplete == BottomId::NONE {
                incomplete = found;
            }
        }
        Ok(incomplete)
    }

    /// Whether a struct or list has a part that is not known yet.
    pub(super) fn has_unknown_part(&mut self, evaluated: Operand) -> Run<bool> {
        let mut open = vec![evaluated];
        while let Some(evaluated) = open.pop() {
            match evaluated {
                Operand::Unknown(_) => return Ok(true),
                Operand::Node(node) if self.graph.has(node, Flags::OPEN_ENDED | Flags::UNKNOWN) => {
                    return Ok(true);
                }
                Operand::Node(node) => {
                    for arc in self.graph.data_arcs(node) {
                        open.push(self.value_of(arc)?);
                    }
                }
                Operand::Scalar(_) | Operand::Bottom(_) => {}
            }
        }
        Ok(false)
    }
}
