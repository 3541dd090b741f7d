//! What values depend on.

use pravo_diag::Span;

use super::control::Session;
use crate::graph::{Conjunct, FollowedReference, NO_NODE, ReferenceId, TraceId, spans};
use crate::hosting::{NodeSet, QuestionSet, Trace};
use crate::intern::Label;
use crate::rules::{references, undecided};
use crate::{Node, QuestionId};

/// A reference that a node's conjuncts came through.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Origin {
    /// What it referred to.
    pub target: Node,
    /// Whether the node consists of this reference alone.
    pub bare: bool,
    /// The span of the reference.
    pub at: Span,
}

impl Session {
    /// What the value of a node depends on, without its fields.
    pub fn trace(&self, node: Node) -> Trace {
        self.eval
            .tracer
            .traces
            .get(self.eval.graph.node(self.eval.graph.deref(node)).trace)
    }

    /// What the existence of a hosted node depends on.
    pub fn presence_trace(&self, node: Node) -> Trace {
        self.eval.tracer.traces.get(
            self.eval
                .graph
                .state(self.eval.graph.deref(node))
                .map_or(TraceId::NONE, |state| state.presence),
        )
    }

    /// Whether a field is declared only under sensitive conditions, apart from the patterns that
    /// apply to it.
    pub fn has_secret_guard(&self, field: Node) -> bool {
        let graph = &self.eval.graph;
        let tracer = &self.eval.tracer;
        let data = graph.node(graph.deref(field));
        let patterns = graph
            .state(data.parent)
            .map_or(&[][..], |state| &state.patterns);
        let is_pattern = |expr| patterns.iter().any(|pattern| pattern.slot.value == expr);
        tracer.is_secret_trace(data.trace)
            && data
                .conjuncts
                .iter()
                .filter(|one| !is_pattern(one.expr))
                .all(|one| tracer.is_secret_trace(graph.info(one.info).trace))
    }

    /// What a node and everything below it depend on.
    #[cfg(test)]
    pub(crate) fn trace_all(&mut self, node: Node) -> Trace {
        let mut total = TraceId::NONE;
        let mut stack = vec![node];
        while let Some(node) = stack.pop() {
            let node = self.eval.graph.deref(node);
            let data = self.eval.graph.node(node);
            total = self.eval.tracer.traces.union(total, data.trace);
            stack.extend(data.arcs.iter().copied().filter(|arc| {
                let arc = self.eval.graph.node(*arc);
                arc.presence == crate::program::Presence::Member && !arc.label.is_definition()
            }));
        }
        self.eval.tracer.traces.get(total)
    }

    /// The questions whose unknown answers may still make a value fail, or `None` if it holds
    /// whatever they are. Needs [`Self::check_given_data`].
    pub fn undecided_by(&mut self, node: Node) -> Option<Vec<QuestionId>> {
        let cause = undecided::cause(&self.eval.graph, &mut self.eval.tracer, node)?;
        Some(self.questions(self.eval.tracer.traces.get(cause).asks))
    }

    /// Whether a node is sensitive, even if it still waits for an answer.
    pub fn is_sensitive(&self, node: Node) -> bool {
        let graph = &self.eval.graph;
        let declared = self.eval.tracer.declared_marks(graph, graph.deref(node));
        self.trace(node).marks.with(declared).sensitive
    }

    /// Whether the field `name` is free of the marks of the struct `parent`, although it may have
    /// marks of its own. A loop that tests a secret marks the struct, but has no part in a field
    /// that the code declares next to that loop.
    pub fn is_independent_field(&self, parent: Node, name: &str) -> bool {
        let graph = &self.eval.graph;
        let label = graph.scalars.texts.find(name).map(Label::regular);
        let Some(field) = label.and_then(|label| graph.find_arc(graph.deref(parent), label)) else {
            return false;
        };

        let is_written_in_place = |conjunct: &Conjunct| {
            let info = graph.info(conjunct.info);
            !conjunct.expr.is_datum() && info.via == NO_NODE && info.references == ReferenceId::NONE
        };
        let conjuncts = &graph.node(field).conjuncts;
        !conjuncts.is_empty()
            && conjuncts.iter().all(is_written_in_place)
            && !self.eval.report().may_come_from_marked_declaration(parent)
    }

    /// Whether a field is part of the given data, or of what is derived from it.
    pub fn is_given(&self, field: Node) -> bool {
        self.eval.tracer.given.has(&self.eval.graph, field)
    }

    /// The references that a node's conjuncts came through.
    pub fn origins(&self, node: Node) -> Vec<Origin> {
        let node = self.eval.graph.deref(node);
        self.eval.graph.state(node).map_or_else(Vec::new, |state| {
            state
                .origins
                .iter()
                .map(|FollowedReference { target, bare, expr }| Origin {
                    target: self.eval.graph.deref(*target),
                    bare: *bare,
                    at: spans::of_expr(&self.eval.graph, *expr),
                })
                .collect()
        })
    }

    /// Like [`Self::origins`], but a reference also counts as bare if a definition or a pattern
    /// constrains the field that it is passed in.
    pub fn passed_origins(&self, node: Node) -> Vec<Origin> {
        let graph = &self.eval.graph;
        let mut origins = self.origins(node);
        let mut holders = vec![graph.deref(node)];
        let followed = graph
            .state(graph.deref(node))
            .map_or(&[][..], |state| &state.origins);
        for (origin, FollowedReference { expr, .. }) in origins.iter_mut().zip(followed) {
            origin.bare |= holders
                .iter()
                .any(|holder| references::is_passed(graph, *holder, *expr));
            if origin.bare {
                holders.push(origin.target);
            }
        }
        origins
    }

    /// The nodes of a set, in the order of their numbers.
    pub fn nodes(&self, set: NodeSet) -> Vec<Node> {
        self.eval.tracer.traces.nodes(set)
    }

    /// The questions of a set, in the order of their numbers.
    pub fn questions(&self, set: QuestionSet) -> Vec<QuestionId> {
        self.eval.tracer.traces.questions(set)
    }

    /// All nodes of two sets.
    pub fn union(&mut self, one: NodeSet, other: NodeSet) -> NodeSet {
        self.eval.tracer.traces.node_union(one, other)
    }

    /// The nodes of the first set that are not in the second, or `None` if there are more than
    /// `most`. Shared subsets are not visited.
    pub fn difference(&self, one: NodeSet, other: NodeSet, most: usize) -> Option<Vec<Node>> {
        self.eval.tracer.traces.node_difference(one, other, most)
    }
}
