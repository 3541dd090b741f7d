//! Evaluates single expressions again once an evaluation has ended, for [`crate::absence`].
//!
//! No task is running then, so nothing can wait. What would need another answer of the host has no
//! result.

use super::evaluator::Evaluator;
use crate::Node;
use crate::graph::{BottomId, Conjunct, FrameId, Operand, ROOT, Run, Stop, Target};
use crate::hosting::Trace;
use crate::program::{ExprId, LoweredClause};
use crate::rules::{Branch, errors, forks};

/// The result of a probe, and what was read to get it.
pub(crate) struct ProbeResult<T> {
    pub result: Option<T>,
    pub read: Trace,
}

impl Evaluator {
    /// Runs `evaluate` and collects what it reads. If it would have to wait, the probe has no
    /// result.
    fn probe<T>(&mut self, evaluate: impl FnOnce(&mut Self) -> Run<T>) -> Run<ProbeResult<T>> {
        let outer = self.tracer.begin_reads();
        let outcome = evaluate(self);
        let read = self.tracer.end_reads(outer);

        let result = match outcome {
            Ok(result) => Some(result),
            Err(Stop::Wait(_)) => None,
            Err(Stop::Limit) => return Err(Stop::Limit),
        };
        let read = self.tracer.traces.get(read);
        Ok(ProbeResult { result, read })
    }

    pub(crate) fn probe_expression(
        &mut self,
        expr: ExprId,
        env: FrameId,
    ) -> Run<ProbeResult<Operand>> {
        self.probe(|eval| eval.eval(expr, env, ROOT))
    }

    pub(crate) fn probe_reference(
        &mut self,
        expr: ExprId,
        env: FrameId,
    ) -> Run<ProbeResult<Target>> {
        self.probe(|eval| eval.testing(|eval| eval.resolve(expr, env, ROOT)))
    }

    pub(crate) fn probe_node(&mut self, node: Node) -> Run<ProbeResult<Operand>> {
        self.probe(|eval| eval.value_of(node))
    }

    /// The frames in which the next clause runs, or `None` if the clause is unknown or fails.
    pub(crate) fn probe_clause(
        &mut self,
        node: Node,
        clause: LoweredClause,
        frame: FrameId,
    ) -> Run<Option<Vec<FrameId>>> {
        let mut next = Vec::new();
        let probe = self.probe(|eval| eval.clause(node, clause, frame, &mut next))?;
        Ok(matches!(probe.result, Some(None)).then_some(next))
    }

    /// Tries one branch of a disjunction that a node has already decided. Returns the error that
    /// rules the branch out, if there is one.
    pub(crate) fn probe_branch(
        &mut self,
        node: Node,
        disjunction: Conjunct,
        branch: Branch,
    ) -> Run<Option<BottomId>> {
        forks::create(
            &mut self.graph,
            &mut self.budget,
            node,
            disjunction,
            &[branch],
        );
        let forks = self.graph.state(node).and_then(|own| own.forks.as_ref());
        let Some(fork) = forks.and_then(|forks| forks.live.first().copied()) else {
            return Ok(None);
        };

        // If the fork has to wait, let the scheduler settle the parts that it waits for, and then
        // evaluate the fork again.
        if self
            .probe(|eval| eval.evaluate_below(fork))?
            .result
            .is_none()
        {
            self.run().map_err(|_| Stop::Limit)?;
            self.probe(|eval| eval.evaluate_below(fork))?;
        }
        self.graph.state_mut(node).forks = None;

        let found = [
            self.graph.final_error_in(fork),
            errors::in_members(&self.graph, fork),
        ];
        Ok(found.into_iter().find(|error| *error != BottomId::NONE))
    }
}
