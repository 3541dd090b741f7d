//! Notes what each task waits for, and acts when the tasks of a struct wait for its own fields.
//! [`crate::schedule`] has the model.

use super::evaluator::Evaluator;
use crate::graph::{
    ErrorCode, Flags, NO_NODE, OneOfMany, Reader, Reason, Run, Stop, Task, TaskCode, Wait, spans,
};
use crate::program::ComprehensionId;
use crate::rules::{conditionals, turns};
use crate::schedule::{Cycle, Risk, WaitGraph, WaitGraphExtent};
use crate::{Node, QuestionId, Set};

/// The nodes that were given another try, each with what it was waiting for.
pub(super) type Retried = Set<(Node, Option<Wait>)>;

/// For how many rounds the tasks of a cycle get only the assumptions that they are known to need.
/// A function that reads a long list would take one round for each element.
const EXACT_ROUNDS: usize = 4;

impl Evaluator {
    pub(crate) fn wait_graph(&self, extent: WaitGraphExtent) -> WaitGraph<'_> {
        WaitGraph::new(&self.graph, &self.schedule, &self.questions, extent)
    }

    /// Some of the open questions that have to be answered before these waits can end.
    pub(crate) fn awaited_questions(&self, waits: &[Wait]) -> Vec<QuestionId> {
        let search = |extent| {
            let found = self.wait_graph(extent).of_waits(waits.iter().copied());
            let questions: Vec<QuestionId> = found.open_questions().collect();
            if questions.is_empty() {
                None
            } else {
                Some(questions)
            }
        };
        if !self.questions.any_open() {
            return Vec::new();
        }
        search(WaitGraphExtent::Sample)
            .or_else(|| search(WaitGraphExtent::Tasks))
            .unwrap_or_default()
    }

    /// The node that is being settled, with the code of its running task if there is one.
    pub(super) fn reader(&self) -> Reader {
        let running = self.graph.finality.running.last();
        let own = running.filter(|(node, _)| *node == self.reading.node);
        (self.reading.node, own.map(|(_, task)| task.code()))
    }

    /// Waits if some parts of a value are unfinished.
    pub(super) fn await_parts(&mut self, parts: OneOfMany) -> Run<()> {
        let Some(wait) = parts.chosen() else {
            return Ok(());
        };
        if parts.all.len() > 1 {
            let key = (self.reader(), wait);
            self.graph.finality.parts.insert(key, parts.all);
        }
        Err(Stop::Wait(wait))
    }

    /// Like [`Self::await_parts`], for a reader that only looks for errors in a node.
    pub(super) fn await_errors(&mut self, node: Node, parts: OneOfMany) -> Run<()> {
        let valid = &self.schedule.assumptions.valid;
        let Some(wait) = parts.chosen() else {
            return Ok(());
        };
        if valid.contains(&node) {
            return Ok(());
        }
        let key = (self.reader(), wait);
        self.graph.finality.searches.insert(key, (node, parts.all));
        Err(Stop::Wait(wait))
    }

    /// Holds a comprehension back while another that can change its input waits for an answer.
    pub(super) fn await_rivals(&mut self, node: Node, id: ComprehensionId) -> Run<()> {
        let assumptions = &self.schedule.assumptions;
        if assumptions.drafted.is_empty()
            || !self.questions.any_open()
            || assumptions.rivals.released.contains(&(node, id))
        {
            return Ok(());
        }

        let waits = self
            .schedule
            .waits_of_rivals(&self.graph, id, self.log.pending_of(node));
        let mut questions = self.awaited_questions(&waits);
        questions.retain(|question| self.questions.is_overtaken(*question));
        let Some(question) = questions.get(questions.len() / 2) else {
            return Ok(());
        };
        self.schedule.assumptions.rivals.held.push((node, id));
        Err(Stop::Wait(Wait::Answer(*question)))
    }

    /// Works on whatever can end the waits of a node's tasks, or of `only` some. If nothing can,
    /// breaks their cycles. Returns whether the tasks should run again.
    ///
    /// A stall is a struct whose tasks all wait, some for its own fields. `only` of `None` means
    /// all tasks. `retried` must be kept between calls: each node gets one more try per wait, and
    /// cycles are broken only when no such try is left.
    pub(super) fn end_stall(
        &mut self,
        node: Node,
        only: Option<&Set<TaskCode>>,
        retried: &mut Retried,
    ) -> Run<bool> {
        let build = |extent| {
            let tasks = self
                .graph
                .state(node)
                .into_iter()
                .flat_map(|own| &own.tasks);
            let codes = tasks.map(|task| task.code());
            self.wait_graph(extent).of_stalled(
                node,
                codes.filter(|code| only.is_none_or(|only| only.contains(code))),
            )
        };

        // While any task needs an answer, the smaller graph is enough, because nothing is assumed.
        let mut waits = self
            .questions
            .any_open()
            .then(|| build(WaitGraphExtent::Tasks))
            .filter(|waits| waits.open_questions().next().is_some())
            .unwrap_or_else(|| build(WaitGraphExtent::Parts));

        waits.runnable.retain(|attempt| retried.insert(*attempt));
        if waits.runnable.is_empty() {
            let cycles = waits.cycles();
            return Ok(self.schedule.break_cycles(&mut self.graph, &cycles));
        }

        // In `if twice > 2 {…}, twice: 2 * size`, `twice` is still parked when `size` is sealed.
        let awaited: Vec<_> = waits.nodes().collect();
        for (runnable, _) in waits.runnable {
            self.graph.clear(runnable, Flags::PARKED);
        }
        for innermost in awaited.into_iter().rev() {
            self.try_settle(innermost)?;
        }
        Ok(true)
    }

    /// Runs the tasks of broken cycles until one has finished, so that the others then run in the
    /// order in which they are written. Returns whether a task has finished.
    ///
    /// The scheduler lists those tasks in `assumptions.first` when it breaks a cycle. A round in
    /// which none finishes may break a further cycle, whose tasks join the next round. The tasks
    /// are sorted only once, and not when they resume after an answer, because their order decides
    /// the order of fields.
    pub(super) fn run_broken_cycles(&mut self, node: Node, retried: &mut Retried) -> Run<bool> {
        let mut tasks = Set::default();
        let assumptions = &mut self.schedule.assumptions;
        let is_resumed = assumptions.first.contains_key(&node)
            && assumptions.rivals.suspended.remove(&node).is_some();
        for round in 0.. {
            tasks.extend(
                self.schedule
                    .assumptions
                    .first
                    .remove(&node)
                    .unwrap_or_default(),
            );
            if tasks.is_empty() {
                break;
            }

            self.refuse_circular_tests(node, &tasks);
            if round == 0 && !is_resumed {
                if tasks.len() > 1 && self.questions.answered().len() > 1 {
                    turns::sort_guarded(&mut self.graph, &self.tracer, node, &tasks);
                }
                turns::sort_by_input(&mut self.graph, node);
                turns::join_tests(&self.graph, node, &mut tasks);
            }

            let risk = if round < EXACT_ROUNDS {
                Risk::Unrelated
            } else {
                Risk::Coincidence
            };
            let outer = self
                .schedule
                .assumptions
                .accepted
                .replace((risk, Set::default()));
            let progress = self.run_pass(node, |task| tasks.contains(&task.code()));
            self.schedule.assumptions.accepted = outer;
            let progress = progress?;

            let is_over = progress || !self.end_stall(node, Some(&tasks), retried)?;
            self.graph.state_mut(node).clear_waits();
            if is_over {
                if !progress {
                    self.suspend_cycle(node, tasks);
                }
                return Ok(progress);
            }
        }
        Ok(false)
    }

    /// If the tasks of a broken cycle wait for an answer that might already have arrived, they
    /// later go on as if it had: in the same order, and before the others.
    fn suspend_cycle(&mut self, node: Node, tasks: Set<TaskCode>) {
        let answers = self.questions.answered().len();
        if tasks.len() < 2 || answers == 0 || !self.questions.any_open() {
            return;
        }

        let waits = self
            .wait_graph(WaitGraphExtent::Parts)
            .of_stalled(node, tasks.iter().copied());
        let is_late = waits
            .open_questions()
            .any(|one| self.questions.is_overtaken(one));
        if is_late {
            self.schedule
                .assumptions
                .rivals
                .suspended
                .insert(node, (answers, tasks));
        }
    }

    /// Lets the tasks that [`Self::suspend_cycle`] has put aside run first again, once another
    /// answer has arrived.
    #[inline]
    pub(super) fn resume_cycle(&mut self, node: Node) {
        let assumptions = &mut self.schedule.assumptions;
        if !assumptions.rivals.suspended.is_empty()
            && let Some((answers, tasks)) = assumptions.rivals.suspended.get(&node)
            && *answers < self.questions.answered().len()
            && self.graph.tasks_near(node, &[]).next().is_some()
        {
            assumptions.first.entry(node).or_default().extend(tasks);
        }
    }

    /// Fails a node for each conditional in a cycle that tests for the field of another, and
    /// removes that task. See [`conditionals::circular_field`].
    fn refuse_circular_tests(&mut self, node: Node, cycle: &Set<TaskCode>) {
        let all = self
            .graph
            .tasks_near(node, &[])
            .filter(|task| cycle.contains(&task.code()));
        let circular = all.filter_map(|task| {
            Some((
                *task,
                conditionals::circular_field(&self.graph, node, *task)?,
            ))
        });
        let circular: Vec<_> = circular.collect();
        for (task, label) in circular {
            let at = vec![spans::of_task(&self.graph, task.code())];
            let error = self.bottom(
                ErrorCode::Cycle,
                node,
                Reason::MayChange(label, NO_NODE),
                at,
            );
            self.graph.fail(node, error);
            self.graph.take_last_incomplete();
            self.skip_task(node, task, error);
            self.graph.remove_task(node, task, 0);
        }
    }

    /// Runs a task and notes what it waits for.
    pub(super) fn run_tracked(&mut self, node: Node, task: Task) -> Run<()> {
        // There is no point in running a declaration again while its answer is missing.
        if !matches!(task, Task::Conjunct(_))
            && let Some(wait) = self.graph.finality.wait_of(node, task)
        {
            let is_released = matches!(task, Task::Comprehension { id, .. }
                if self.schedule.assumptions.rivals.released.contains(&(node, id)));
            if self.is_unanswered(wait) && !is_released {
                return Err(Stop::Wait(wait));
            }
            self.graph
                .finality
                .parts
                .remove(&((node, Some(task.code())), wait));
        }

        self.graph.finality.running.push((node, task));
        let result = self.in_context(
            |eval| eval.task_context(node, task),
            |eval| {
                eval.run_task(node, task)?;
                if eval.graph.timeline.is_active {
                    eval.note_finished(node, task);
                }
                Ok(())
            },
        );
        self.graph.finality.running.pop();

        if let Err(Stop::Wait(wait)) = result {
            self.graph.finality.set_wait(node, task, wait);
            self.graph.timeline.note_waiting(node, task);
        }
        result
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

    /// Acts on a [`WaitGraph`] that includes what the host waits for. Its `nodes` first get another
    /// try, since one that waits for a whole struct may be content with the fields that have
    /// arrived. Returns whether anything can go on.
    pub(crate) fn break_cycles(&mut self, mut nodes: Vec<Node>, cycles: &[Cycle]) -> bool {
        if self.schedule.release_rivals(&mut self.graph) {
            return true;
        }

        let answers = self.questions.answered().len();
        let (then, mut retried) = std::mem::take(&mut self.memo.retried);
        if then != answers {
            retried.clear();
        }
        nodes.retain(|node| {
            let wait = self.graph.state(*node).and_then(|state| state.waits.last());
            retried.insert((*node, wait.copied()))
        });
        for node in &nodes {
            self.schedule.retry(&mut self.graph, *node);
        }

        let has_released = nodes.is_empty() && self.schedule.break_cycles(&mut self.graph, cycles);
        if !has_released {
            self.memo.retried = (answers, retried);
        }
        has_released || !nodes.is_empty()
    }
}
