//! Ends cycles of waiting between comprehensions and the fields that they read.
//!
//! A comprehension often reads a field that it could also change. Plain evaluation lets such fields
//! settle once nothing else can go on, and mends them if a conjunct does arrive. A host cannot mend what
//! it has acted on, so if it requires final values, they wait for as long as an answer may change them.

use std::collections::BTreeSet;

use super::evaluator::Evaluator;
use crate::graph::{Flags, Phase, Run, Stop, Task, Wait, versions};
use crate::hosting::attributes;
use crate::schedule::{Extent, WaitGraph};
use crate::{Node, QuestionId, Set};

/// What to do about a node whose tasks wait for its own fields.
pub(super) enum Remedy {
    /// Run the tasks again.
    Retry,
    Wait,
    LetFieldsSettle,
}

/// The nodes that were given another try, each with what it was waiting for.
pub(super) type Retried = Set<(Node, Option<Wait>)>;

impl Evaluator {
    pub(crate) fn wait_graph(&self, waits: impl IntoIterator<Item = Wait>) -> WaitGraph<'_> {
        WaitGraph::new(
            &self.graph,
            &self.schedule,
            &self.questions,
            Extent::All,
            waits,
        )
    }

    /// Some of the open questions that have to be answered before these waits can end. The list is
    /// empty only if there are none.
    pub(crate) fn awaited_questions(&self, waits: &[Wait]) -> Vec<QuestionId> {
        let search = |extent| {
            let all = waits.iter().copied();
            let found = WaitGraph::new(&self.graph, &self.schedule, &self.questions, extent, all);
            Some(Vec::from_iter(found.open_questions())).filter(|questions| !questions.is_empty())
        };
        if !self.questions.any_open() {
            return Vec::new();
        }
        search(Extent::Sample)
            .or_else(|| search(Extent::All))
            .unwrap_or_default()
    }

    /// Chooses the remedy that assumes least.
    pub(super) fn remedy(&mut self, node: Node, retried: &mut Retried) -> Run<Remedy> {
        let (graph, finality) = (&self.graph, &self.graph.finality);
        if !finality.is_required {
            let waits = self.wait_graph([Wait::Settled(node)]);
            let (nodes, runnable) = (waits.nodes().collect(), waits.runnable);
            let has_run = self.catch_up(nodes, runnable, retried)?;
            return Ok(if has_run {
                Remedy::Retry
            } else {
                Remedy::LetFieldsSettle
            });
        }
        let tasks = graph.state(node).into_iter().flat_map(|state| &state.tasks);
        let waits = self.wait_graph(tasks.filter_map(|task| finality.wait_of(node, *task)));
        let nodes = Vec::from_iter(waits.nodes());
        let awaits_answer = waits.open_questions().next().is_some();
        let can_go_on = waits.busy.iter().any(|other| *other != node)
            || waits
                .runnable
                .iter()
                .any(|other| graph.has(*other, Flags::QUEUED))
            || !nodes.contains(&node);
        let may_defer = can_go_on && !finality.deadlocked.contains(&node);
        // Asking for an attribute is harmless, since the host answers only once it has the body.
        let attributes = Vec::from_iter(waits.waits().filter_map(|wait| match wait {
            Wait::Sealed(field) if self.is_computed(field) && !waits.is_named(field) => Some(field),
            _ => None,
        }));
        let safer = if awaits_answer || may_defer {
            Vec::new()
        } else {
            waits.safer_links()
        };
        let deferred = nodes
            .iter()
            .filter(|other| !awaits_answer && finality.deferred.contains(other));
        let runnable = waits.runnable.iter().chain(deferred).copied().collect();

        if self.catch_up(nodes, runnable, retried)? {
            return Ok(Remedy::Retry);
        }
        if awaits_answer {
            self.withdraw_assumptions(node);
        }
        if awaits_answer || may_defer {
            self.graph.finality.deferred.insert(node);
            return Ok(Remedy::Wait);
        }
        retried.clear();
        if self.release(attributes) || self.release(safer) {
            return Ok(Remedy::Retry);
        }
        self.graph.finality.deferred.remove(&node);
        Ok(Remedy::LetFieldsSettle)
    }

    /// Works on the `awaited` nodes, innermost first, if some of them no longer have to wait. Returns
    /// whether there were any.
    fn catch_up(
        &mut self,
        awaited: Vec<Node>,
        mut runnable: Vec<Node>,
        retried: &mut Retried,
    ) -> Run<bool> {
        runnable.retain(|node| {
            !self.graph.has(*node, Flags::ON_STACK) && self.is_new_try(*node, retried)
        });
        if runnable.is_empty() {
            return Ok(false);
        }
        for node in runnable {
            self.graph.clear(node, Flags::PARKED);
        }
        for node in awaited.into_iter().rev() {
            self.try_settle(node)?;
        }
        Ok(true)
    }

    fn is_computed(&self, field: Node) -> bool {
        attributes::is_only_declared(&self.graph, field)
            && !attributes::askable(&self.graph, &self.tracer, field).is_empty()
    }

    fn is_new_try(&self, node: Node, retried: &mut Retried) -> bool {
        let wait = self.graph.state(node).and_then(|state| state.waits.last());
        retried.insert((node, wait.copied()))
    }

    /// Runs a task and notes what it waits for. If that is an answer, fields that were allowed to
    /// settle for its sake have to wait again.
    pub(super) fn run_tracked(&mut self, node: Node, task: Task) -> Run<()> {
        if !self.graph.finality.is_required {
            return self.run_task(node, task);
        }
        if !matches!(task, Task::Conjunct(_))
            && let Some(wait) = self.graph.finality.wait_of(node, task)
            && self.is_unanswered(wait)
            && (matches!(wait, Wait::Answer(_)) || !self.graph.has(node, Flags::ASSUME_UNNAMED))
        {
            return Err(Stop::Wait(wait));
        }
        self.graph.finality.running.push((node, task));
        let result = self.run_task(node, task);
        self.graph.finality.running.pop();
        let Err(Stop::Wait(mut wait)) = result else {
            return result;
        };
        if self.graph.has(node, Flags::ASSUME_UNNAMED)
            && let [question, ..] = self.awaited_questions(&[wait])[..]
        {
            wait = Wait::Answer(question);
            self.withdraw_assumptions(node);
        }
        self.graph.finality.set_wait(node, task, wait);
        Err(Stop::Wait(wait))
    }

    /// Whether a wait is for an open question, or for a node that has nothing to show before that.
    fn is_unanswered(&self, wait: Wait) -> bool {
        let question = match wait {
            Wait::Answer(question) => Some(question),
            Wait::Settled(node) if !self.graph.has_structure(node) => {
                self.graph.sole_question(node)
            }
            _ => None,
        };
        question.is_some_and(|question| self.questions.is_open(question))
    }

    /// Undoes `Schedule::let_fields_settle`. The structs and lists that have settled since are opened
    /// again. Other values were really read, so they stay, and must not change.
    pub(super) fn withdraw_assumptions(&mut self, node: Node) {
        if !self.graph.finality.is_required || !self.graph.has(node, Flags::ASSUME_UNNAMED) {
            return;
        }
        let mut stack = vec![node];
        while let Some(parent) = stack.pop() {
            self.graph.clear(
                parent,
                Flags::ASSUME_UNNAMED | Flags::ASSUME_SEALED | Flags::FROZEN,
            );
            for arc in self.graph.node(parent).arcs.clone() {
                let arc = self.graph.deref(arc);
                if !self.graph.has_structure(arc) || self.graph.default_of(arc).is_some() {
                    continue;
                }
                if self.graph.node(arc).phase == Phase::Settled
                    && !self.schedule.is_sealed(&self.graph, arc)
                {
                    self.graph.node_mut(arc).phase = Phase::Expanded;
                    self.schedule.enqueue(&mut self.graph, arc);
                }
                if !self.graph.seals_fields(arc) {
                    stack.push(arc);
                }
            }
        }
    }

    /// Lets nodes settle whatever may still reach them. Returns whether that is new for any.
    fn release(&mut self, nodes: Vec<Node>) -> bool {
        let before = self.graph.finality.released.len();
        let mut around = BTreeSet::new();
        for node in nodes {
            let canonical = versions::canonical(&self.graph, node);
            self.graph.finality.released.insert(canonical);
            around.extend(self.graph.ancestors(node));
        }
        for node in around {
            self.schedule
                .wake_ready(&mut self.graph, &self.questions, node);
        }
        self.graph.finality.released.len() > before
    }

    /// Acts on a [`WaitGraph`] that includes what the host waits for. Its `nodes` first get another
    /// try, since one that waits for a whole struct may be content with the fields that have arrived.
    /// Returns whether anything can go on.
    pub(crate) fn break_cycles(&mut self, mut nodes: Vec<Node>, weakest: Vec<Node>) -> bool {
        let answers = self.questions.answered().len();
        let (then, mut retried) = std::mem::take(&mut self.memo.retried);
        if then != answers {
            retried.clear();
        }
        nodes.retain(|node| self.is_new_try(*node, &mut retried));
        for node in &nodes {
            self.graph.clear(*node, Flags::PARKED);
            self.schedule.enqueue(&mut self.graph, *node);
        }
        let has_released = nodes.is_empty() && self.release(weakest);
        if !has_released {
            self.memo.retried = (answers, retried);
        }
        has_released || !nodes.is_empty()
    }
}
