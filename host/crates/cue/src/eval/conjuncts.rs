//! Unifies a node with one conjunct: literals at once, everything else as a task.

use thin_vec::ThinVec;

use super::evaluator::Evaluator;
use crate::check::Seen;
use crate::graph::timeline::TimelineSubject;
use crate::graph::{
    BottomId, Clock, Conjunct, Datum, ErrorCode, Flags, Graph, Hosted, InfoId, NO_NODE,
    OccurrenceId, Operand, Phase, Reason, Run, Scalar, Target, Task, Term, TraceId,
};
use crate::hosting::attributes;
use crate::intern::Label;
use crate::program::{Expr, ExprId, Operands, StructId};
use crate::rules::{cycles, errors, opening, references};
use crate::{Kinds, Node};

/// How many earlier conjuncts of a node are searched for a repetition.
const RECENT_CONJUNCTS: usize = 8;

impl Evaluator {
    /// Unifies a node with its unprocessed conjuncts.
    ///
    /// Literals take effect at once, and anything that has to be computed only becomes a task.
    /// Unifying can append conjuncts or enter this function again, so `processed` is advanced first
    /// and the list is read anew each time.
    pub(super) fn expand(&mut self, node: Node) -> Run<()> {
        loop {
            let data = self.graph.node(node);
            let Some(conjunct) = data.conjuncts.get(data.processed as usize).copied() else {
                break;
            };
            self.graph.node_mut(node).processed += 1;
            if self.tracer.is_active() {
                // A field of a copied struct reads the field of the original.
                self.watched.note(
                    &self.graph,
                    self.graph.info(conjunct.info).via,
                    node,
                    NO_NODE,
                );
            } else if repeats_scalar(&self.graph, node, conjunct) {
                continue;
            }

            let context = |eval: &mut Self| {
                let fork = eval.graph.timeline.step_of(node, TimelineSubject::Fork);
                eval.conjunct_context(node, node, conjunct, fork)
            };
            self.in_context(context, |eval| eval.unify(node, conjunct))?;
        }

        if self
            .graph
            .state(node)
            .is_some_and(|state| !state.cyclic.is_empty())
        {
            self.unify_postponed(node)?;
        }
        if self.graph.node(node).phase == Phase::New {
            self.graph.node_mut(node).phase = Phase::Expanded;
        }
        Ok(())
    }

    /// Unifies a node with one conjunct.
    pub(super) fn unify(&mut self, node: Node, conjunct: Conjunct) -> Run<()> {
        self.budget.count_conjunct();
        self.step(node, conjunct.expr)?;
        let trace = self.graph.info(conjunct.info).trace;
        if trace != TraceId::NONE {
            self.tracer.add_to(&mut self.graph, node, trace);
        }
        self.tracer.note_conjunct(&mut self.graph, node, conjunct);
        cycles::note_conjunct(&mut self.graph, node, conjunct.info);

        match conjunct.expr.term() {
            Term::Expr => {}
            Term::Datum(_) => return self.unify_datum(node, conjunct),
            Term::File(literal) => {
                cycles::note_value(&mut self.graph, node, conjunct.info);
                return self.unify_struct(node, literal, conjunct);
            }
        }

        let expr = self.program.code.expr(conjunct.expr);
        if expr.is_literal()
            && !(self.graph.has(node, Flags::UNROOTED) && self.program.code.is_braces(expr))
        {
            cycles::note_value(&mut self.graph, node, conjunct.info);
        }
        if let Some(scalar) = Scalar::literal(expr) {
            return self.unify_scalar(node, scalar, conjunct.expr);
        }

        match expr {
            Expr::Bottom => {
                self.fail_at(ErrorCode::User, node, Reason::Explicit, conjunct.expr);
                Ok(())
            }
            Expr::Bad => {
                self.fail_at(ErrorCode::Eval, node, Reason::Compile, conjunct.expr);
                Ok(())
            }
            Expr::Kind(kinds) => {
                if kinds == Kinds::TOP {
                    self.graph.set(node, Flags::TOP);
                }
                self.unify_kinds(node, kinds, conjunct.expr)
            }
            Expr::Struct(_) | Expr::List(_) => self.unify_literal(node, conjunct),
            Expr::Unify(operands) => self.unify_conjunction(node, conjunct, operands),
            Expr::Disjunction(_) => self.unify_disjunction(node, conjunct),
            Expr::FrameLabel { up } => match self.graph.frame_label(conjunct.env, up) {
                Some(scalar) => self.unify_scalar(node, scalar, conjunct.expr),
                None => self.unify_kinds(node, Kinds::STRING, conjunct.expr),
            },
            _ => {
                // Anything else has to be computed, which may need to wait.
                let now = self.graph.timeline.now();
                if is_duplicate(&self.graph, node, conjunct, now) {
                    return Ok(());
                }
                self.graph.state_mut(node).seen.push(conjunct);
                self.graph.push_task(node, Task::Conjunct(conjunct));
                Ok(())
            }
        }
    }

    /// Unifies a node with each operand of `&`.
    fn unify_conjunction(&mut self, node: Node, conjunct: Conjunct, operands: Operands) -> Run<()> {
        let info = opening::conjunction_info(&mut self.graph, conjunct.info);
        for index in 0..operands.count {
            let expr = self.program.code.operand(operands, index);
            self.unify(
                node,
                Conjunct {
                    expr,
                    info,
                    ..conjunct
                },
            )?;
        }
        Ok(())
    }

    /// Unifies a node with a struct or list literal.
    #[inline(never)]
    fn unify_literal(&mut self, node: Node, conjunct: Conjunct) -> Run<()> {
        match self.program.code.expr(conjunct.expr) {
            Expr::Struct(literal) => self.unify_struct(node, StructId(literal), conjunct),
            Expr::List(_) => {
                // A list is unified once per occurrence, since each definition needs evidence for
                // the fields of the elements. Occurrences that accept each other's evidence count
                // as one.
                let occurrence = self.graph.info(conjunct.info).occurrence;
                let is_equivalent = |other: OccurrenceId| {
                    other == occurrence
                        || (self.graph.occurrences.would_accept(occurrence, other)
                            && self.graph.occurrences.would_accept(other, occurrence))
                };
                let mut seen = self
                    .graph
                    .state(node)
                    .into_iter()
                    .flat_map(|state| &state.seen);
                if !seen.any(|Conjunct { expr, env, info }| {
                    (*expr, *env) == (conjunct.expr, conjunct.env)
                        && is_equivalent(self.graph.info(*info).occurrence)
                }) {
                    self.graph.state_mut(node).seen.push(conjunct);
                    self.unify_kinds(node, Kinds::LIST, conjunct.expr)?;
                    self.unify_list(node, conjunct)?;
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Unifies a node with a value that was made during evaluation.
    #[inline(never)]
    fn unify_datum(&mut self, node: Node, conjunct: Conjunct) -> Run<()> {
        let Some(datum) = self.graph.datum_of(conjunct.expr).cloned() else {
            return Ok(());
        };
        match datum {
            Datum::Scalar(scalar) => {
                cycles::note_value(&mut self.graph, node, conjunct.info);
                self.unify_scalar(node, scalar, conjunct.expr)
            }
            Datum::Value(value) => self.unify_value(node, &value, conjunct),
            Datum::Or(..) => self.unify_disjunction(node, conjunct),
            Datum::Node(target) => self.unify_reference(node, target, conjunct, false),
            Datum::List(elements) => self.unify_elements(node, &elements, conjunct),
            Datum::Unknown(kinds) => self.unify_unknown(node, kinds, conjunct),
            Datum::Bottom(bottom) => {
                self.graph.fail(node, bottom);
                Ok(())
            }
        }
    }

    /// Unifies a node with an unknown of these kinds.
    pub(super) fn unify_unknown(
        &mut self,
        node: Node,
        kinds: Kinds,
        conjunct: Conjunct,
    ) -> Run<()> {
        self.note_unknown(node, conjunct);
        self.note_unknown_value(node, conjunct.expr);
        self.graph.set(node, Flags::UNKNOWN);
        self.unify_kinds(node, kinds, conjunct.expr)?;
        self.skip_unknown(node, kinds, conjunct);
        Ok(())
    }

    /// Adds a conjunct to a node, and to the nodes that referred to it before it was sealed.
    pub(crate) fn add_conjunct(&mut self, node: Node, conjunct: Conjunct) -> Run<()> {
        let node = self.graph.deref(node);
        if self.graph.has_conjunct(node, conjunct) {
            return Ok(());
        }

        self.changes.note_conjunct(&self.graph, node, conjunct.expr);
        self.note_conjunct(node, conjunct);
        let data = self.graph.node_mut(node);
        data.conjuncts.push(conjunct);
        let parent = data.parent;
        let is_new = data.phase == Phase::New;

        if is_new
            && self.tracer.is_active()
            && self.graph.has(parent, Flags::BODY)
            && self.graph.node(parent).phase == Phase::Settled
            && !attributes::is_only_declared(&self.graph, node)
        {
            self.schedule
                .want_final(&mut self.graph, &self.tracer, node);
        }

        cycles::note_conjunct(&mut self.graph, node, conjunct.info);
        if is_new && self.graph.state(node).is_none() {
            return Ok(());
        }
        self.pass_on(node, conjunct)
    }

    /// Gives a new conjunct of a node to everything that has used the node without it: its
    /// subscribers, its forks, and the node itself if it is already expanded.
    #[inline(never)]
    fn pass_on(&mut self, node: Node, conjunct: Conjunct) -> Run<()> {
        if self
            .graph
            .state(node)
            .is_some_and(|state| !state.subscribers.is_empty())
        {
            self.pass_to_subscribers(node, conjunct)?;
        }

        // A choice that has settled is not made again, so its default has to stay valid.
        if self.graph.default_node(node).is_some() && !self.graph.is_choosing(node) {
            self.record(node, Seen::Valid);
        }

        if let Some(state) = self.graph.state(node) {
            for fork in state.variants() {
                self.add_conjunct(fork, conjunct)?;
            }
        }

        if self.graph.node(node).phase != Phase::New {
            self.reopen(node)?;
        }
        Ok(())
    }

    /// Gives a new conjunct of a node to the nodes that referred to it before it was sealed.
    fn pass_to_subscribers(&mut self, node: Node, conjunct: Conjunct) -> Run<()> {
        for (subscriber, info) in self
            .graph
            .state(node)
            .map_or_else(ThinVec::new, |state| state.subscribers.clone())
        {
            if cycles::is_back_flow(&self.graph, conjunct, node, subscriber) {
                continue;
            }

            let mapped = references::rebase(
                &mut self.graph,
                &mut self.tracer,
                conjunct,
                info,
                subscriber,
            );
            let context = |eval: &mut Self| {
                let reference = eval
                    .graph
                    .timeline
                    .step_of(subscriber, TimelineSubject::Subscription(info));
                eval.conjunct_context(eval.graph.deref(subscriber), node, conjunct, reference)
            };
            self.in_context(context, |eval| eval.unify_late(subscriber, mapped))?;
        }
        Ok(())
    }

    /// Unifies a conjunct with a node that may be settled already.
    ///
    /// Unlike `add_conjunct`, this does not store the conjunct in the node. It is for a conjunct
    /// that the target of one of the node's references has got after that reference was followed.
    fn unify_late(&mut self, node: Node, conjunct: Conjunct) -> Run<()> {
        let node = self.graph.deref(node);
        self.changes.note_conjunct(&self.graph, node, conjunct.expr);
        let info = self.graph.info(conjunct.info);
        if info.hosted == Hosted::Askable {
            attributes::note_askable(&mut self.graph, node, info);
        }
        self.unify(node, conjunct)?;
        if self.graph.node(node).phase != Phase::New {
            self.reopen(node)?;
        }
        Ok(())
    }

    /// Expands a node again after it has got a conjunct. Unless it is running, it also gets another
    /// attempt.
    fn reopen(&mut self, node: Node) -> Run<()> {
        self.log.note_change(node, Label::NONE);
        self.discard_draft(node);
        if self.graph.has(node, Flags::ON_STACK) {
            return self.expand(node);
        }
        if self.graph.node(node).phase == Phase::Settled {
            self.graph.node_mut(node).phase = Phase::Expanded;
        }
        self.expand(node)?;
        // Its new tasks need not wait for what the others do.
        self.schedule.retry(&mut self.graph, node);
        Ok(())
    }

    /// Computes an expression and unifies the node with the result.
    pub(super) fn unify_computed(&mut self, node: Node, conjunct: Conjunct) -> Run<()> {
        let expr = self.program.code.expr(conjunct.expr);
        if self.program.code.is_reference(conjunct.expr) {
            let target = self.resolve(conjunct.expr, conjunct.env, node)?;
            return match self.shortcut(node, target)? {
                Target::Node(target, definition) => {
                    self.unify_reference(node, target, conjunct, definition)
                }
                Target::Scalar(scalar) => self.unify_scalar(node, scalar, conjunct.expr),
                Target::Unknown(kinds, _) => self.unify_unknown(node, kinds, conjunct),
                Target::Bottom(bottom) => {
                    self.graph.fail(node, bottom);
                    Ok(())
                }
            };
        }

        if !matches!(expr, Expr::Try(_) | Expr::Open(_) | Expr::Call(_)) {
            cycles::note_value(&mut self.graph, node, conjunct.info);
        }
        match expr {
            Expr::Bound { operator, operand } => {
                self.unify_computed_bound(node, conjunct, operator, operand)
            }
            Expr::Open(inner) => self.unify_open(node, conjunct, inner),
            Expr::Call(operands) => self.unify_call(node, conjunct, operands),
            Expr::Core(_) | Expr::Function(_) => self.unify_function(node, conjunct),
            _ => {
                let evaluated = self.eval(conjunct.expr, conjunct.env, node)?;
                self.unify_operand(node, evaluated, conjunct)
            }
        }
    }

    /// Unifies a node with `inner...`.
    fn unify_open(&mut self, node: Node, conjunct: Conjunct, inner: ExprId) -> Run<()> {
        match self.resolve(inner, conjunct.env, node)? {
            Target::Node(target, definition) => {
                if self.graph.has(target, Flags::INLINE) {
                    if !self.program.code.is_reference(inner) {
                        self.memo.opened.insert(target);
                    }
                    // Opening a value does not undo what it has refused.
                    self.try_settle(target)?;
                    let refused = errors::disallowed_field(&self.graph, self.graph.deref(target));
                    if refused != BottomId::NONE {
                        self.graph.fail(node, refused);
                    }
                }
                self.unify_reference(node, target, conjunct, definition)
            }
            Target::Scalar(scalar) => self.unify_scalar(node, scalar, conjunct.expr),
            Target::Unknown(..) => self.unify_unknown(node, Kinds::TOP, conjunct),
            Target::Bottom(bottom) => {
                self.graph.fail(node, bottom);
                Ok(())
            }
        }
    }

    /// Unifies a node with the evaluated value of a conjunct.
    pub(super) fn unify_operand(
        &mut self,
        node: Node,
        evaluated: Operand,
        conjunct: Conjunct,
    ) -> Run<()> {
        match evaluated {
            Operand::Scalar(scalar) => self.unify_scalar(node, scalar, conjunct.expr),
            Operand::Node(target) => self.unify_reference(node, target, conjunct, false),
            Operand::Unknown(kinds) => {
                cycles::note_value(&mut self.graph, node, conjunct.info);
                self.unify_unknown(node, kinds, conjunct)
            }
            Operand::Bottom(bottom) => {
                self.graph.fail(node, bottom);
                Ok(())
            }
        }
    }

    /// Unifies postponed cyclic references once the node has a conjunct that is not cyclic.
    #[cold]
    fn unify_postponed(&mut self, node: Node) -> Run<()> {
        let waiting = |eval: &Self| {
            eval.graph
                .state(node)
                .is_some_and(|state| !state.cyclic.is_empty())
        };
        while waiting(self) && self.graph.has(node, Flags::ACYCLIC_VALUE) {
            for conjunct in std::mem::take(&mut self.graph.state_mut(node).cyclic) {
                let state = self.graph.state_mut(node);
                state
                    .seen
                    .retain(|seen| (seen.expr, seen.env) != (conjunct.expr, conjunct.env));
                self.unify(node, conjunct)?;
            }
        }
        Ok(())
    }
}

/// Whether a node already has this conjunct, from the same occurrence and branch. An earlier
/// conjunct that needs other answers than those of `now` does not count, because either may come
/// first.
fn is_duplicate(graph: &Graph, node: Node, conjunct: Conjunct, now: Clock) -> bool {
    let place = |info: InfoId| (graph.info(info).occurrence, graph.info(info).within);
    let same = |Conjunct { expr, env, info }: &Conjunct| {
        (*expr, *env) == (conjunct.expr, conjunct.env) && place(*info) == place(conjunct.info)
    };
    let seen = graph.state(node).map_or(&[][..], |state| &state.seen);
    graph.count_visits(seen.len() / 4);

    let is_rival = |other: &Conjunct| {
        *other != conjunct
            && graph
                .timeline
                .races(node, TimelineSubject::Task(Task::Conjunct(*other)), now)
    };
    seen.iter().any(|other| same(other) && !is_rival(other))
}

/// Whether the conjunct that a node has just taken is a constraint on a scalar that it has already.
/// A definition that is used twice declares each field twice, which matters only for closedness.
fn repeats_scalar(graph: &Graph, node: Node, conjunct: Conjunct) -> bool {
    let code = graph.code();
    let data = graph.node(node);
    let place = |info: InfoId| (graph.info(info).cycle, graph.info(info).within);
    let same = |other: &Conjunct| {
        (other.expr, other.env) == (conjunct.expr, conjunct.env)
            && place(other.info) == place(conjunct.info)
    };
    let earlier = data.conjuncts.iter().take(data.processed as usize - 1);
    earlier.rev().take(RECENT_CONJUNCTS).any(same)
        && !code
            .possible_kinds(conjunct.expr)
            .intersects(Kinds::STRUCT | Kinds::LIST)
}
