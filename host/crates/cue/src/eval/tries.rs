//! `try`: a body that applies only if every reference marked with `?` in it resolves.
//!
//! The body is evaluated on a node of its own, the attempt. A marked reference that finds no field
//! records its node; the attempt fails if it contains such a node outside of a nested `try`. Other
//! errors surface when the body is unified.

use super::evaluator::Evaluator;
use crate::Node;
use crate::graph::{Flags, FrameId, Graph, Reason, Run, Target, versions};
use crate::program::ExprId;

impl Evaluator {
    /// Resolves a reference marked with `?`.
    pub(super) fn resolve_tried(&mut self, inner: ExprId, env: FrameId, at: Node) -> Run<Target> {
        let target = self.testing(|eval| eval.resolve(inner, env, at))?;
        if let Target::Bottom(bottom) = target
            && let Some(data) = self.graph.bottom_data(bottom)
            && !data.code.is_final()
            && matches!(
                data.reason,
                Reason::Undefined(..) | Reason::OptionalReference(_)
            )
            && !self.memo.missed.contains(&at)
        {
            self.memo.missed.push(at);
        }
        Ok(target)
    }

    /// Whether the body of a `try` succeeds in a frame.
    pub(super) fn succeeds(&mut self, body: ExprId, frame: FrameId, node: Node) -> Run<bool> {
        let attempt = self.inline_node(body, frame, node);
        self.graph.set(attempt, Flags::ATTEMPT);
        self.evaluate_below(attempt)?;
        Ok(!self
            .memo
            .missed
            .iter()
            .any(|missed| missed_in(&self.graph, *missed, attempt)))
    }
}

/// Whether a node lies in an attempt, and in no attempt inside it.
fn missed_in(graph: &Graph, missed: Node, attempt: Node) -> bool {
    let mut enclosing = graph
        .ancestors(missed)
        .map(|at| versions::canonical(graph, at));
    enclosing.find(|at| *at == attempt || graph.has(*at, Flags::ATTEMPT)) == Some(attempt)
}
