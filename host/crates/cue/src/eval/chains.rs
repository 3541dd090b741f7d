//! Shortcuts through long chains of references.
//!
//! A reference brings in the conjuncts of its target, which may be references again. In a fold that
//! hands a value on a thousand times, each link would follow the whole chain. So a node that has
//! followed some references jumps to the end of the chain, or takes its scalar.

use super::evaluator::Evaluator;
use crate::graph::{BottomId, Flags, Phase, Run, Scalar, Stop, Target};
use crate::schedule::sealing;
use crate::{Kinds, Node, Set};

/// How many references a node follows before it takes shortcuts. Messages and field order use
/// these.
const REFERENCES_BEFORE_SHORTCUT: usize = 8;

impl Evaluator {
    /// Replaces the target of a reference by the end of its chain, or by the scalar there, if the
    /// chain is long.
    pub(super) fn shortcut(&mut self, node: Node, target: Target) -> Run<Target> {
        let Target::Node(link, definition) = target else {
            return Ok(target);
        };
        if self.graph.has(node, Flags::FORKED)
            || self
                .graph
                .state(node)
                .is_none_or(|state| state.origins.len() < REFERENCES_BEFORE_SHORTCUT)
        {
            return Ok(target);
        }

        // Tracing needs every link to find aliases and dependencies.
        let end = if !self.tracer.is_active() {
            self.chain_end(link)?
        } else {
            link
        };

        if self.graph.node(node).kinds.intersects(Kinds::SCALAR)
            && !self.graph.has_structure(node)
            && let Some(scalar) = self.final_scalar(end)?
        {
            self.note_read(end);
            return Ok(Target::Scalar(scalar));
        }
        Ok(Target::Node(end, definition))
    }

    /// The first node of the chain that is not just a reference. Cached for every link.
    fn chain_end(&mut self, start: Node) -> Run<Node> {
        let mut links = Set::default();
        let mut end = self.graph.deref(start);
        while let Some(next) = self.next_link(end)? {
            if !links.insert(end) {
                return Ok(start);
            }
            end = self.graph.deref(next);
        }
        self.memo
            .chain_ends
            .extend(links.into_iter().map(|link| (link, end)));
        Ok(end)
    }

    /// The target of a link in a chain, if the link is sealed and is only a reference to something
    /// other than a definition.
    fn next_link(&mut self, link: Node) -> Run<Option<Node>> {
        if let Some(end) = self.memo.chain_ends.get(&link) {
            return Ok(Some(*end));
        }
        let [only] = *self.graph.node(link).conjuncts.as_slice() else {
            return Ok(None);
        };
        // Operands are not skipped: they can create links forever, which only cycle detection
        // stops.
        if !self.program.code.is_reference(only.expr)
            || self.graph.has(link, Flags::UNROOTED)
            || !sealing::is_sealed(&self.graph, link)
        {
            return Ok(None);
        }

        match self.resolve(only.expr, only.env, link) {
            Ok(Target::Node(next, false)) => Ok(Some(next)),
            Ok(_) | Err(Stop::Wait(_)) => Ok(None),
            Err(Stop::Limit) => Err(Stop::Limit),
        }
    }

    /// The value of a field, if it settles to a scalar without fields.
    fn final_scalar(&mut self, node: Node) -> Run<Option<Scalar>> {
        if self.graph.has(node, Flags::UNROOTED) {
            return Ok(None);
        }
        self.try_settle(node)?;
        let node = self.graph.deref(node);
        let data = self.graph.node(node);
        let is_final = data.phase == Phase::Settled
            && data.bottom == BottomId::NONE
            && !self.graph.has(node, Flags::UNKNOWN)
            && !self.graph.has_structure(node);
        if !is_final {
            return Ok(None);
        }
        if data.scalar.is_some() {
            self.tracer.read(&self.graph, node);
        }
        Ok(data.scalar)
    }
}
