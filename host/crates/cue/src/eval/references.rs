//! Unifies a node with the target of a reference, by adding the conjuncts of that target.

use thin_vec::ThinVec;

use super::evaluator::Evaluator;
use crate::check::Seen;
use crate::graph::timeline::TimelineSubject;
use crate::graph::{
    BottomId, Closing, Conjunct, ConjunctInfo, Flags, Hosted, InfoId, NO_NODE, Operand, Phase, Run,
    StepId, Stop, Wait,
};
use crate::hosting::attributes;
use crate::program::{Expr, ExprId};
use crate::rules::{CycleVerdict, cycles, embedding, references};
use crate::schedule::sealing;
use crate::{Kinds, Node};

impl Evaluator {
    /// Unifies a node with the conjuncts of a reference's target. `definition` says whether the
    /// path to the target names a definition, which closes the node.
    ///
    /// No value is copied: each conjunct of the target is unified again in `node`. If the target
    /// can still get conjuncts, the node subscribes to it and cannot settle before the target is
    /// sealed. The checks that wait for the target must stay ahead of the cycle detection and the
    /// subscription, because a task that waits runs again from its start.
    pub(super) fn unify_reference(
        &mut self,
        node: Node,
        target: Node,
        conjunct: Conjunct,
        definition: bool,
    ) -> Run<()> {
        let target = self.graph.deref(target);
        if target == node {
            return Ok(());
        }
        if self.tracer.is_active() {
            self.watched.note(
                &self.graph,
                target,
                node,
                self.graph.info(conjunct.info).via,
            );
        }

        // Only a task can wait for the result, and data is unified without one.
        if !conjunct.expr.is_datum()
            && let Some(result) = self.result_of_call(target)?
        {
            references::note_origin(&mut self.graph, node, target, conjunct);
            self.tracer.read(&self.graph, target);
            return match result {
                Operand::Scalar(scalar) => self.unify_scalar(node, scalar, conjunct.expr),
                _ => {
                    if let Some(call) = self.graph.node(target).conjuncts.first().copied() {
                        self.note_unknown_value(node, call.expr);
                    }
                    self.graph.set(node, Flags::UNKNOWN);
                    self.unify_kinds(node, self.graph.node(target).kinds, conjunct.expr)
                }
            };
        }

        if !conjunct.expr.is_datum() && self.awaits_value(target)? {
            return Err(Stop::Wait(Wait::Sealed(target)));
        }

        let info = self.graph.info(conjunct.info);
        let mut info =
            match cycles::detect(&mut self.graph, &self.tracer, node, target, conjunct, info) {
                CycleVerdict::Unify(info) => info,
                CycleVerdict::Same | CycleVerdict::Postponed => return Ok(()),
            };

        // Work out the occurrence that the copied conjuncts belong to, for closedness.
        info.occurrence =
            embedding::of_reference(&mut self.graph, node, target, conjunct, info.occurrence);
        if embedding::is_opened(&self.graph, conjunct) {
            info.occurrence = self
                .graph
                .occurrences
                .push(info.occurrence, false, Closing::Opened);
        }
        if definition && !embedding::is_closed_once(&self.graph, target, node) {
            info.occurrence =
                embedding::definition_occurrence(&mut self.graph, info.occurrence, target, node);
        }

        let walked = !self.graph.has(target, Flags::TEMPLATE);
        if walked {
            info.via = target;
            self.read_marks(target);
        }
        let base = self.graph.push_info(info);
        references::note_origin(&mut self.graph, node, target, conjunct);
        let mut occurrences = Vec::new();
        self.effects.inherit(&mut self.graph, node, target);

        // A target that can still get conjuncts has to pass them on later.
        let subscribes = !sealing::is_sealed(&self.graph, target) || self.graph.is_released(target);
        let timeline = &mut self.graph.timeline;
        let reference = if subscribes || timeline.is_active {
            timeline.next()
        } else {
            StepId::NONE
        };
        if subscribes {
            timeline.assign(node, TimelineSubject::Subscription(base), reference);
            self.graph.state_mut(target).subscribers.push((node, base));
            self.graph.state_mut(node).sources.push(target);
        } else if self.graph.node(target).conjuncts.len() > 1
            && references::is_pure_alias(&self.graph, node, target, conjunct)
        {
            occurrences = embedding::copy_occurrences(&mut self.graph, target, info.occurrence);
        }

        let mut index = 0;
        while let Some(other) = self.graph.node(target).conjuncts.get(index).copied() {
            if self.is_early_answer(target, other, reference) {
                index += 1;
                continue;
            }
            let base = occurrences.get(index).map_or(base, |&occurrence| {
                self.graph.push_info(ConjunctInfo { occurrence, ..info })
            });
            let mapped = references::rebase(&mut self.graph, &mut self.tracer, other, base, node);
            let info = self.graph.info(mapped.info);
            if info.hosted == Hosted::Askable {
                attributes::note_askable(&mut self.graph, node, info);
            }
            self.in_context(
                |eval| eval.conjunct_context(node, target, other, reference),
                |eval| eval.unify(node, mapped),
            )?;
            index += 1;
        }

        let copied = if subscribes { usize::MAX } else { index };
        self.log.record(node, target, Seen::Conjuncts(copied));
        for info in self
            .graph
            .state(target)
            .map_or_else(ThinVec::new, |state| state.askable.clone())
        {
            attributes::note_askable(&mut self.graph, node, info);
        }
        if self.graph.node(target).flags.contains(Flags::REFERENCE) {
            self.graph.set(node, Flags::REFERENCE);
        }
        Ok(())
    }

    /// Whether a field has no value yet, and an answer may give it one. A reference to it is
    /// followed later, because the field may also get a mark, or be replaced with the struct around
    /// it.
    fn awaits_value(&mut self, target: Node) -> Run<bool> {
        if !self.questions.any_open()
            || self.graph.has(target, Flags::TEMPLATE)
            || sealing::is_sealed(&self.graph, target)
        {
            return Ok(false);
        }
        self.try_settle(target)?;
        Ok(self.graph.node(target).scalar.is_none()
            && !self.graph.has_structure(target)
            && !self.awaited_questions(&[Wait::Sealed(target)]).is_empty())
    }

    /// The scalar or unknown of a field that is only a call. With a host, referrers share it, so
    /// that they do not each repeat the call after every answer.
    fn result_of_call(&mut self, target: Node) -> Run<Option<Operand>> {
        if !self.tracer.is_active() {
            return Ok(None);
        }

        let [only] = self.graph.node(target).conjuncts.as_slice() else {
            return Ok(None);
        };
        let is_call = matches!(self.program.code.expr(only.expr), Expr::Call(_));
        if !is_call
            || self
                .graph
                .node(target)
                .flags
                .intersects(Flags::TEMPLATE | Flags::ON_STACK | Flags::FROZEN)
        {
            return Ok(None);
        }

        match self.ensure(target) {
            Ok(()) => {}
            Err(Stop::Wait(_)) if !self.expects_answers() => return Ok(None),
            Err(stop) => return Err(stop),
        }

        let data = self.graph.node(target);
        if data.phase != Phase::Settled || data.forward != NO_NODE || data.bottom != BottomId::NONE
        {
            return Ok(None);
        }
        let is_unknown = data.flags.contains(Flags::UNKNOWN)
            && !data.kinds.intersects(Kinds::STRUCT | Kinds::LIST);
        Ok(data
            .scalar
            .map(Operand::Scalar)
            .or(is_unknown.then_some(Operand::Unknown(data.kinds))))
    }

    /// Derives the info of a field's conjunct from that of the enclosing literal.
    #[inline]
    pub(super) fn child_info(
        &mut self,
        info: InfoId,
        arc: Node,
        parent: Node,
        declared: bool,
    ) -> InfoId {
        let data = self.graph.info(info);
        if data.via == NO_NODE && data.hosted == Hosted::No && data.within == ExprId::NONE {
            return info;
        }
        self.derive_info(info, arc, parent, declared)
    }

    /// The slow path of [`Self::child_info`]. If the literal was copied from another struct, `via`
    /// moves on to the field of the same name there. A field of a hosted template becomes askable
    /// if it is `declared` as present.
    #[inline(never)]
    fn derive_info(&mut self, info: InfoId, arc: Node, parent: Node, declared: bool) -> InfoId {
        let data = self.graph.info(info);
        let mut child = ConjunctInfo {
            within: ExprId::NONE,
            ..data
        };
        if data.via != NO_NODE {
            let via = self.graph.deref(data.via);
            if via == parent {
                child.via = NO_NODE;
            } else {
                if self.graph.node(via).phase != Phase::Settled
                    && !self.graph.has(via, Flags::ON_STACK)
                    && self
                        .graph
                        .find_arc(via, self.graph.node(arc).label)
                        .is_none()
                {
                    // Only the original's arc is needed here, so its errors and waits are ignored.
                    let _ = self.untimed(|eval| eval.ensure_arcs(via));
                }
                let via = self.graph.deref(via);
                // An instance of a template is no copy, even if the template is reached through an
                // alias.
                child.via = self
                    .graph
                    .find_arc(via, self.graph.node(arc).label)
                    .filter(|via| !self.graph.has(*via, Flags::TEMPLATE))
                    .unwrap_or(NO_NODE);
            }
        }

        if self.graph.node(arc).label.is_definition() {
            child.hosted = Hosted::No;
            child.owner = NO_NODE;
        } else if data.hosted != Hosted::No {
            child.hosted = if declared {
                Hosted::Askable
            } else {
                Hosted::Inside
            };
        }

        if child == data {
            info
        } else {
            self.graph.push_info(child)
        }
    }
}
