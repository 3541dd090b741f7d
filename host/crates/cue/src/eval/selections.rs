//! When a field that exists cannot be selected, because the value that it belongs to has an error.
//!
//! In `(c.t & {o: 1}).o`, the missing `c.t` might have said anything about `o`, so the selection is
//! incomplete too. Definitions, hidden fields and `let`s are often incomplete on purpose: their
//! fields can be selected unless what is missing could declare them.

use super::evaluator::Evaluator;
use crate::Node;
use crate::graph::{BottomId, ErrorCode, Flags, Phase, Task, spans};
use crate::program::ExprId;
use crate::rules::errors;
use crate::schedule::pending;

impl Evaluator {
    /// The error of selecting a field of `whole` for `reader`, if there is one.
    pub(super) fn error_of_selection(
        &self,
        whole: Node,
        field: Node,
        reader: Node,
    ) -> Option<BottomId> {
        let bottom = self.graph.node(whole).bottom;
        match self.graph.error_code(whole) {
            // As in `cue`, the closedness of a value that is not part of the output does not matter
            // to a selection.
            None if self.graph.has(whole, Flags::BINDING | Flags::TEMPLATE) => None,
            None => Some(self.graph.node(field).bottom)
                .filter(|own| *own != BottomId::NONE && errors::is_not_allowed(&self.graph, *own)),
            Some(code) if code.is_final() => Some(bottom),
            Some(_) if self.graph.is_at_or_below(reader, whole) => None,
            Some(_) if self.graph.has(whole, Flags::UNROOTED) => {
                self.lacks(whole, |_| true).then_some(bottom)
            }
            Some(_) if self.may_stay_incomplete(whole) => self
                .lacks(whole, |task| {
                    pending::may_declare(&self.graph, task, self.graph.node(field).label)
                })
                .then_some(bottom),
            Some(_) => Some(bottom),
        }
    }

    /// Whether a node is in a definition, a hidden field, a `let` or an operand.
    pub(super) fn may_stay_incomplete(&self, node: Node) -> bool {
        self.graph.has(node, Flags::TEMPLATE | Flags::BINDING)
            || self
                .graph
                .ancestors(node)
                .any(|at| self.graph.node(at).label.is_hidden())
    }

    /// Whether an incomplete value lacks a part for which `matters` holds, judging by the tasks
    /// that have failed in it. If only a validator is unsatisfied, it lacks no part.
    pub(super) fn lacks(&self, whole: Node, matters: impl Fn(Task) -> bool) -> bool {
        match self.memo.failed_tasks.get(&whole) {
            Some(tasks) => tasks.iter().copied().any(matters),
            None => {
                self.graph
                    .state(whole)
                    .is_none_or(|state| state.validators.is_empty())
                    || errors::is_disjunction(&self.graph, whole)
            }
        }
    }

    /// Whether an operand has a reference that an answer may leave unresolved. Nothing else would
    /// report that, so its readers wait.
    pub(super) fn awaits_reference(&self, whole: Node) -> bool {
        let is_reference = |task: &Task| matches!(task, Task::Conjunct(conjunct) if self.program.code.is_reference(conjunct.expr));
        self.graph.has(whole, Flags::UNROOTED)
            && !self.graph.has(whole, Flags::ON_STACK)
            && self.expects_answers()
            && self
                .graph
                .state(whole)
                .is_some_and(|state| state.tasks.iter().any(is_reference))
    }

    /// Remembers a selection from a value that is not settled and may still turn out to be
    /// incomplete.
    pub(super) fn check_selection_later(&mut self, whole: Node, field: Node, reader: Node) {
        let is_early = self.graph.node(whole).phase != Phase::Settled
            && !self.graph.has(whole, Flags::ON_STACK);
        if is_early
            && self.questions.any_open()
            && !self.reading.is_test
            && !self.graph.has(reader, Flags::FORKED)
        {
            self.memo
                .early_selections
                .entry(whole)
                .or_default()
                .push((field, reader));
            self.graph.count_heap(size_of::<(Node, Node)>());
        }
    }

    /// Reports a struct that has turned into a disjunction after an answer, if others have referred
    /// to its former fields meanwhile.
    pub(super) fn check_early_references(&mut self, whole: Node, disjunction: ExprId) {
        let graph = &self.graph;
        let is_outdated = |(field, reader): &(Node, Node)| {
            let state = graph.state(*field);
            graph.node(*field).scalar.is_none()
                && !graph.is_at_or_below(*reader, whole)
                && state
                    .is_some_and(|state| state.subscribers.iter().any(|(other, _)| other == reader))
        };
        if self
            .memo
            .early_selections
            .get(&whole)
            .is_some_and(|all| all.iter().any(is_outdated))
        {
            self.changes
                .note_changed(whole, spans::of_expr(graph, disjunction));
        }
    }

    /// Fails the early readers of a value that has settled as incomplete.
    pub(super) fn check_early_selections(&mut self, whole: Node) {
        let selections = self
            .memo
            .early_selections
            .remove(&whole)
            .unwrap_or_default();
        if self.graph.error_code(whole) != Some(ErrorCode::Incomplete) {
            return;
        }
        for (field, reader) in selections {
            if let Some(bottom) = self.error_of_selection(whole, field, reader) {
                self.graph
                    .fail(pending::field_around(&self.graph, reader), bottom);
            }
        }
    }
}
