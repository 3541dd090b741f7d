//! A plan under construction.

use pravo_diag::Diagnostic;
use pravo_model::front_end::Language;
use pravo_model::state::{IntentAction, StateError, StateView};

use super::canonical::CanonicalInstances;
use super::dependencies::PlanGraph;
use super::node::{HoldReason, NodeId, NodeOutcome};
use super::prior::PriorState;
use super::recovery::uncertain;
use super::report::PlanReport;
use crate::objects::ObjectIndex;
use crate::plan::data::plan::Content;
use crate::records::Record;
use crate::records::fingerprint::FingerprintMatch;

/// A plan under construction: the state that it starts from, and everything that is decided so far.
pub(crate) struct DraftPlan<'a> {
    pub(crate) prior: PriorState<'a>,
    pub(crate) graph: PlanGraph,
    /// So far, only what the apply writes before its first step.
    pub(crate) content: Content,
    pub(crate) report: PlanReport,
    pub(crate) objects: ObjectIndex,
    pub(crate) canonical: CanonicalInstances,
}

impl<'a> DraftPlan<'a> {
    pub(crate) fn new(state: &'a dyn StateView) -> Result<Self, StateError> {
        let prior = PriorState::read(state)?;
        Ok(Self {
            graph: PlanGraph::with_capacity(prior.unclaimed.len()),
            prior,
            content: Content::default(),
            report: PlanReport::default(),
            objects: ObjectIndex::default(),
            canonical: CanonicalInstances::default(),
        })
    }

    /// Loads the record of a node, and makes the plan depend on that record.
    pub(crate) fn load(&mut self, id: NodeId) -> Result<Option<Record>, Diagnostic> {
        self.prior.load(self.graph.node(id))
    }

    /// Settles a node whose record nothing has reached, and notes whether its head has to be
    /// written again.
    ///
    /// The head is the part of a record with its fingerprint and its dependencies. It is rewritten
    /// if the fingerprint has an earlier format or the dependencies have changed, although the
    /// object needs no change.
    pub(crate) fn unchanged(&mut self, id: NodeId) -> NodeOutcome {
        let node = self.graph.node_mut(id);
        match (node.matched, &node.head) {
            // Nothing was read with this login, so the record keeps its own.
            (FingerprintMatch::OtherLogin, Some(head)) => node.fingerprint = head.fingerprint,
            (FingerprintMatch::EarlierFormat, _) => node.head_changed = true,
            _ => {}
        }
        // A move renames the stored edges to its record, although the body may now mean the
        // address.
        node.head_changed |= node.head.as_ref().is_some_and(|head| {
            head.dependencies != node.edges || self.prior.has_moved_any(&head.dependencies)
        });
        NodeOutcome::Recorded
    }

    /// Holds back a node whose create was interrupted. If an intent is still open, the apply stores
    /// the uncertain `record` in its place.
    pub(crate) fn block_uncertain(
        &mut self,
        id: NodeId,
        record: Record,
        language: Language,
    ) -> NodeOutcome {
        self.report
            .blocked
            .push(uncertain(&record.address, language));
        if !self.prior.intents_of(self.graph.node(id)).is_empty() {
            self.content.puts.push(record);
        }
        NodeOutcome::Blocked(HoldReason::Uncertain)
    }

    /// Has the apply close the intents that a killed run left for a node.
    pub(crate) fn close_intents(&mut self, id: NodeId) {
        let intents = self
            .prior
            .intents_of(self.graph.node(id))
            .iter()
            .filter(|intent| intent.action != IntentAction::DeleteDeposed);
        self.content
            .closes
            .extend(intents.map(|intent| (intent.address.clone(), intent.deposed.clone())));
    }
}
