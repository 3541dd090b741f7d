//! Creates a session and runs it.

use std::sync::Arc;

use pravo_diag::Diagnostic;
use ref_cast::{RefCastCustom, ref_cast_custom};

use crate::Node;
use crate::eval::Evaluator;
use crate::graph::{Flags, Graph, ROOT, Stop};
use crate::intern::Label;
use crate::limits::{LimitExceeded, Limits, Stats};
use crate::program::{PackageId, Program};

/// One evaluation.
#[derive(RefCastCustom)]
#[repr(transparent)]
pub struct Session {
    pub(super) eval: Evaluator,
}

/// How far a node is wanted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Want {
    /// Its value and its fields, but nothing below.
    Value,
    /// Everything below it too.
    Final,
    /// For a hosted node: everything below it that is part of its body. What only the template
    /// declares is evaluated when it is read.
    Body,
}

/// How a run ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Turn {
    /// There is nothing left to do.
    Done,
    /// Questions are open ([`Session::open_questions`]), and nothing can go on without answers.
    Stuck,
}

impl Session {
    /// A session over a program.
    pub fn new(program: Arc<Program>, limits: Limits) -> Self {
        Self {
            eval: Evaluator::new(program, limits),
        }
    }

    /// Allows a field of the host in every struct, even a closed one, and keeps patterns from
    /// applying to it. Call this before anything is evaluated.
    pub fn exempt_field(&mut self, name: &str) {
        let graph = &mut self.eval.graph;
        graph
            .exempt_fields
            .push(Label::regular(graph.scalars.texts.text(name)));
    }

    /// Sets up a session whose code checks the data in `file`. The code then cannot add to values
    /// that it derives from the data, and `&&` and `||` skip a right operand that may refer to a
    /// missing field.
    pub fn check_given_data(&mut self, file: pravo_diag::FileId) {
        self.eval.tracer.given.file = Some(file);
        self.eval.tracer.activate();
        self.eval.graph.checks_given_data = true;
    }

    /// The node of the main package.
    pub fn root(&self) -> Node {
        ROOT
    }

    /// The node that has the standalone expressions as its fields.
    pub fn asked(&mut self) -> Option<Node> {
        self.eval
            .program
            .asked
            .map(|index| self.eval.graph.package_root(PackageId(index)))
    }

    /// The program.
    pub fn program(&self) -> &Arc<Program> {
        &self.eval.program
    }

    /// Asks the next [`Self::run`] to evaluate a node as far as `want` says.
    pub fn want(&mut self, node: Node, want: Want) {
        match want {
            Want::Value => self.eval.schedule.want_value(self.eval.graph.deref(node)),
            Want::Final => {
                self.eval
                    .schedule
                    .want_final(&mut self.eval.graph, &self.eval.tracer, node)
            }
            Want::Body => self.eval.schedule.want_with(
                &mut self.eval.graph,
                &self.eval.tracer,
                node,
                Flags::BODY,
            ),
        }
    }

    /// From now on, [`Want::Final`] leaves out the fields of a mere reference to a valid, finished
    /// value. That suffices for finding errors and for exporting data.
    pub fn skip_copies(&mut self) {
        self.eval.graph.copies.get_or_insert_default();
    }

    /// Wants what [`Self::skip_copies`] has left out, and skips no more.
    pub fn want_copies(&mut self) {
        let eval = &mut self.eval;
        let copies = eval.graph.copies.take().unwrap_or_default();
        for copy in copies.into_nodes().rev() {
            eval.schedule
                .want_below(&mut eval.graph, &eval.tracer, copy);
        }
    }

    /// Wants a field of a hosted node with its answer, as others read it.
    pub fn want_answer(&mut self, node: Node) -> Result<(), LimitExceeded> {
        match self.eval.answered(node) {
            Ok(Some(shadow)) => {
                self.eval
                    .schedule
                    .want_final(&mut self.eval.graph, &self.eval.tracer, shadow)
            }
            Ok(None) => {
                self.eval
                    .schedule
                    .want_final(&mut self.eval.graph, &self.eval.tracer, node)
            }
            Err(Stop::Wait(_)) => self.eval.schedule.enqueue(&mut self.eval.graph, node),
            Err(Stop::Limit) => return self.eval.run(),
        }
        Ok(())
    }

    /// Evaluates until all wanted nodes are settled or wait for an answer.
    pub fn run(&mut self) -> Result<Turn, LimitExceeded> {
        self.eval.run()?;
        Ok(if self.eval.questions.any_open() {
            Turn::Stuck
        } else {
            Turn::Done
        })
    }

    /// Fails if a condition, a loop, a label or a default was decided on a value that has changed
    /// since. Call this before acting on the result. If it raises questions, answer them and call
    /// it again.
    pub fn check(&mut self) -> Result<(), Diagnostic> {
        self.eval.check_all()
    }

    /// Has [`Self::check`] also fail if such a value has become unknown. This is for a host that
    /// would only learn the value after it has started to act.
    pub fn refuse_unknown_changes(&mut self, refuses: bool) {
        self.eval.recheck.refuses_unknowns = refuses;
    }

    /// Like [`Self::check`], for a host that acts after each run. It costs only what has changed
    /// since its last call.
    pub fn check_news(&mut self) -> Result<(), Diagnostic> {
        self.eval.check_news()
    }

    /// An evaluator as the session that wraps it.
    #[ref_cast_custom]
    pub(crate) fn wrapping(eval: &mut Evaluator) -> &mut Self;

    pub(crate) fn graph(&self) -> &Graph {
        &self.eval.graph
    }

    pub(crate) fn evaluator(&mut self) -> &mut Evaluator {
        &mut self.eval
    }

    /// The operation counts so far.
    pub fn stats(&self) -> Stats {
        self.eval.budget.stats(&self.eval.graph)
    }

    /// Sets the memory that a running export holds, and checks the limits. The export passes 0 when
    /// it ends.
    pub(crate) fn hold(&mut self, bytes: usize, at: Node) -> Result<(), LimitExceeded> {
        let checked = self.eval.budget.hold(&self.eval.graph, bytes, at);
        checked.map_err(|_| self.eval.limit_error())
    }

    /// The length of the longest text that an export can pay for.
    pub(crate) fn room(&self) -> usize {
        self.eval.budget.room(&self.eval.graph)
    }

    /// Checks the nesting depth of an exported value.
    pub(crate) fn check_export_depth(
        &mut self,
        node: Node,
        depth: usize,
    ) -> Result<(), LimitExceeded> {
        let checked = self
            .eval
            .budget
            .check_export_depth(&self.eval.graph, node, depth);
        checked.map_err(|_| self.eval.limit_error())
    }

    /// The bytes that the values of a call may still take.
    pub(crate) fn available(&self) -> usize {
        self.eval.budget.available(&self.eval.graph)
    }
}
