//! The state of an evaluation.

use std::sync::Arc;

use pravo_diag::Span;

use super::members::WrappedMembers;
use super::missing::MissingInputs;
use super::recheck::Recheck;
use super::stalls::Retried;
use super::unknown_choices::UnknownParts;
use super::unknown_order::UnknownOrders;
use crate::builtin::Failure;
use crate::check::{ReadLog, Seen};
use crate::graph::{
    BottomId, ErrorCode, FrameId, Graph, MAP_ENTRY, NO_NODE, Reason, Run, Stop, Task, TraceId,
};
use crate::hosting::{HostChanges, Questions, Tracer, WatchedReads};
use crate::intern::Label;
use crate::limits::{Budget, Limits};
use crate::order::FieldOrder;
use crate::program::{ExprId, LetId, PackageId, Program};
use crate::report::ErrorReporter;
use crate::rules::effects::Effects;
use crate::rules::errors;
use crate::schedule::Schedule;
use crate::suggest::Suggestions;
use crate::{Map, Node, Value};

/// Owns the state of an evaluation. Functions of lower layers borrow only the parts that they need.
pub(crate) struct Evaluator {
    pub program: Arc<Program>,
    pub graph: Graph,
    pub schedule: Schedule,
    pub budget: Budget,
    pub order: FieldOrder,
    pub questions: Questions,
    pub tracer: Tracer,
    pub missing: MissingInputs,
    pub watched: WatchedReads,
    pub changes: HostChanges,
    pub effects: Effects,
    pub log: ReadLog,
    pub recheck: Recheck,
    pub(super) reading: CurrentReader,
    pub(super) memo: EvaluationCache,
    pub(super) calls: RunningCalls,
    pub(super) unknown_orders: UnknownOrders,
    suggestions: Suggestions,
}

/// Who reads, and what for.
#[derive(Clone, Copy)]
pub(super) struct CurrentReader {
    /// The node that is being settled.
    pub node: Node,
    /// Whether it evaluates the operand of a test for presence.
    pub is_test: bool,
}

/// Cached results for retried tasks and for forks.
#[derive(Default)]
pub(super) struct EvaluationCache {
    pub lets: Map<(LetId, FrameId), Node>,
    /// The nodes of operands, by expression, frame and fork.
    pub inline: Map<(ExprId, FrameId, Node), Node>,
    /// Those that are the operands of `...`.
    pub opened: crate::Set<Node>,
    /// The disjunction that a call of `or` made, and what it read.
    pub or_calls: Map<(ExprId, FrameId), (ExprId, TraceId)>,
    /// The probes of `matchN` and `matchIf` that had to wait, each with its data, by constraint and
    /// value.
    pub waiting_probes: Map<(Node, Node), (ExprId, Node)>,
    /// The interpolation or the wrapped member that makes a node unknown.
    pub unknowns: Map<Node, (ExprId, FrameId)>,
    /// What each unknown node was unified with.
    pub unknown_parts: Map<Node, UnknownParts>,
    /// Where a chain of references leads.
    pub chain_ends: Map<Node, Node>,
    /// Where a reference marked with `?` found nothing.
    pub missed: Vec<Node>,
    /// The nodes for optional fields that a hosted node does not set, by struct and label.
    pub stand_ins: Map<(Node, Label), Node>,
    /// The tasks that left a node incomplete and might have added to its fields.
    pub failed_tasks: Map<Node, Vec<Task>>,
    /// The tasks that a choice has left to its forks.
    pub forked_tasks: Map<Node, Vec<Task>>,
    /// What was tried again to end a cycle through the host, and after how many answers.
    pub retried: (usize, Retried),
    /// The fields that were selected from a struct while it waited for an answer, each with its
    /// reader.
    pub early_selections: Map<Node, Vec<(Node, Node)>>,
}

/// The functions and validators that are running.
#[derive(Default)]
pub(super) struct RunningCalls {
    /// Each running `matchN`, `matchIf` or `==x`, with the size of its data if all of that is
    /// known.
    pub checking: Vec<(ExprId, Option<usize>)>,
    /// Each constraint that encoded data is being checked against, with that data.
    pub accepting: Vec<(Option<ExprId>, Value)>,
    /// The nodes that interrupted calls reuse, by constraint and value.
    pub probes: Map<Node, Vec<(Value, Node)>>,
    /// Why the running function cannot go on.
    pub interrupted: Option<Stop>,
    /// Whether the running function was given a constraint that contains its own call.
    pub is_cyclic: bool,
    /// The last member of an argument that the running function could not read.
    pub unreadable_member: Option<UnreadableMember>,
    pub members: WrappedMembers,
}

/// A member of an argument that has an error, or is not concrete.
pub(super) struct UnreadableMember {
    pub error: BottomId,
    /// What the function was told. If the function fails with just this, the member is the cause.
    pub failure: Failure,
}

impl RunningCalls {
    /// The code of the final error that a function has returned.
    pub(super) fn failure_code(&self) -> ErrorCode {
        if self.is_cyclic {
            ErrorCode::Structural
        } else {
            ErrorCode::Eval
        }
    }
}

impl Evaluator {
    pub(crate) fn new(program: Arc<Program>, limits: Limits) -> Self {
        let mut graph = Graph::new(Arc::clone(&program));
        graph.package_root(PackageId::MAIN);
        Self {
            graph,
            schedule: Schedule::default(),
            budget: Budget::new(limits),
            order: FieldOrder::default(),
            questions: Questions::default(),
            tracer: Tracer::new(&program),
            missing: MissingInputs::default(),
            watched: WatchedReads::default(),
            changes: HostChanges::default(),
            effects: Effects::default(),
            log: ReadLog::default(),
            recheck: Recheck::default(),
            reading: CurrentReader {
                node: NO_NODE,
                is_test: false,
            },
            memo: EvaluationCache::default(),
            calls: RunningCalls::default(),
            unknown_orders: UnknownOrders::default(),
            suggestions: Suggestions::default(),
            program,
        }
    }

    /// Counts a step of the work on a node, and checks the limits.
    #[inline]
    pub(crate) fn step(&mut self, at: Node, expr: ExprId) -> Run<()> {
        if self.budget.count_step(&self.graph, at) {
            self.check_limits(at, expr)
        } else {
            Ok(())
        }
    }

    #[cold]
    fn check_limits(&mut self, at: Node, expr: ExprId) -> Run<()> {
        self.measure_tables();
        self.budget.check(&self.graph, at, expr)
    }

    /// Tells the budget the size of the tables that it cannot see.
    pub(super) fn measure_tables(&mut self) {
        let entries = self.memo.or_calls.len()
            + self.memo.lets.len()
            + self.memo.unknowns.len()
            + self.memo.unknown_parts.len()
            + self.unknown_orders.entries()
            + self.calls.members.originals.len() * 2
            + self.memo.inline.len()
            + self.memo.waiting_probes.len()
            + self.memo.failed_tasks.len()
            + self.memo.early_selections.len()
            + self.graph.finality.entries()
            + self.questions.count() as usize;
        self.budget
            .set_tables(entries * MAP_ENTRY + self.schedule.memory() + self.log.memory());
    }

    /// Notes why the running function cannot go on. It is called again when the wait has ended.
    pub(crate) fn interrupt(&mut self, stop: Stop) {
        self.calls.interrupted = Some(stop);
    }

    /// Records a read of the node that is being settled, for [`crate::check`].
    pub(super) fn record(&mut self, node: Node, seen: Seen) {
        if self.reading.node != NO_NODE {
            self.log.record(self.reading.node, node, seen);
        }
    }

    pub(crate) fn report(&self) -> ErrorReporter<'_> {
        ErrorReporter {
            graph: &self.graph,
            tracer: &self.tracer,
            suggestions: &self.suggestions,
        }
    }

    /// Creates an error. See [`errors::create`].
    pub(super) fn bottom(
        &mut self,
        code: ErrorCode,
        node: Node,
        reason: Reason,
        spans: Vec<Span>,
    ) -> BottomId {
        errors::create(&mut self.graph, &self.tracer, code, node, reason, spans)
    }

    /// Creates an error of the node `at`, with the position of `expr`.
    pub(super) fn bottom_at(
        &mut self,
        code: ErrorCode,
        at: Node,
        reason: Reason,
        expr: ExprId,
    ) -> BottomId {
        errors::create_at(&mut self.graph, &self.tracer, code, at, reason, expr)
    }

    /// Fails a node with an error at the position of `expr`.
    pub(super) fn fail_at(&mut self, code: ErrorCode, node: Node, reason: Reason, expr: ExprId) {
        errors::fail_at(&mut self.graph, &self.tracer, code, node, reason, expr)
    }
}
