//! Moves that need no `$from`, because the type declares what identifies its objects.
//!
//! Only the provider can tell which object a body describes. So the specification is first planned
//! as written. If one address then gains an object that another loses, the plan is discarded and
//! computed again with the record at the new address. That can make further identities known, so it
//! repeats until no more moves are found.

use std::collections::{BTreeMap, HashMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::plan::Action;

use super::displaced::{RecordMove, displaced_records, make_room};
use super::generated::GeneratedValues;
use super::identities::{self, identifies_objects};
use super::positions::is_positional;
use super::undone;
use crate::plan::graph::canonical::KnownProviders;
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::NodeId;
use crate::run::failure::state_diagnostic;
use crate::run::options::PlanOptions;

/// The moves that earlier passes of one plan have found.
#[derive(Default)]
pub(crate) struct ImpliedMoves {
    /// From the new address of a record to the one at which it is stored.
    pub(crate) origins: HashMap<Address, Address>,
    /// The resources that were given the record of their object. They do not get another, so the
    /// passes come to an end.
    matched: HashSet<Address>,
    /// The errors for the displaced records that the user may have meant to rename, by their stored
    /// addresses. An error applies only if no later pass finds a resource for its record.
    doubts: HashMap<Address, Diagnostic>,
    values: GeneratedValues,
}

impl ImpliedMoves {
    /// Adds the moves that a finished pass reveals. Returns the addresses whose records change.
    ///
    /// An empty result means that the moves are settled. Otherwise the plan starts over, and the
    /// caller must drop its cached reads of those addresses.
    pub(crate) fn extend(
        &mut self,
        draft: &mut DraftPlan<'_>,
        providers: KnownProviders<'_>,
        options: &PlanOptions,
    ) -> Result<Vec<Address>, Diagnostic> {
        let is_undo = options.departures.is_undo;
        let mut matches = identities::find(draft, providers, options, &self.matched)?;
        if matches.moves.is_empty() && !is_undo {
            matches.moves = undone::find(draft).map_err(|error| state_diagnostic(&error))?;
        }
        self.note_doubts(&draft.graph, &matches.moves);
        let mut moves = make_room(&draft.graph, &matches.moves);

        if !is_undo {
            let values = self
                .values
                .follow(draft, providers.pool, &matches, &options.replace);
            moves.extend(values.map_err(|error| state_diagnostic(&error))?);
        }
        if moves.is_empty() {
            self.refuse_doubtful_deletions(draft);
        }

        let graph = &draft.graph;
        let receivers = matches.moves.keys();
        self.matched
            .extend(receivers.map(|new| graph.node(*new).address.clone()));
        Ok(self.readdress(graph, moves))
    }

    /// Enters `moves` in `origins`, and returns the addresses at both ends. All old entries are
    /// removed before any is added, because records may swap their addresses.
    fn readdress(&mut self, graph: &PlanGraph, moves: Vec<RecordMove>) -> Vec<Address> {
        let mut changed = Vec::new();
        for RecordMove { record, address } in &moves {
            let old = &graph.node(*record).address;
            self.origins.remove(old);
            changed.extend([address.clone(), old.clone()]);
        }
        for RecordMove { record, address } in moves {
            let stored = graph.node(record).stored_address();
            if address != *stored {
                self.origins.insert(address, stored.clone());
            }
        }
        changed
    }

    /// Notes the resources that receive a record although their provider could instead rename their
    /// own object, as when a new version takes over the name of the old one. Either reading destroys
    /// one of the two objects. In a list there is no doubt, because nobody chooses a position.
    fn note_doubts(&mut self, graph: &PlanGraph, moves: &BTreeMap<NodeId, NodeId>) {
        for id in displaced_records(graph, moves) {
            let node = graph.node(id);
            if node.action() == Action::Update
                && !identifies_objects(node)
                && !is_positional(&node.address)
                && let Some(giver) = moves.get(&id)
            {
                let error = doubtful_rename(&node.address, &graph.node(*giver).address);
                self.doubts.insert(node.stored_address().clone(), error);
            }
        }
    }

    /// Reports the `doubts` about the records that the settled plan deletes.
    fn refuse_doubtful_deletions(&self, draft: &mut DraftPlan<'_>) {
        let nodes = draft.graph.iter().map(|(_, node)| node);
        let errors = nodes
            .filter(|node| node.action() == Action::Delete)
            .filter_map(|node| self.doubts.get(node.previous.as_ref()?));
        draft.report.errors.extend(errors.cloned());
    }
}

/// The error for a resource `taker` that has an object, and now asks for the name of the object that
/// `giver` gives up.
fn doubtful_rename(taker: &Address, giver: &Address) -> Diagnostic {
    Diagnostic::error(
        "plan.rename",
        format!("{taker} now describes the object of {giver}, but already has an object"),
    )
    .with_detail(format!(
        "pravo cannot tell whether to rename the object of {taker}, or to destroy it and keep the          object of {giver}."
    ))
    .with_path(taker.to_string())
    .with_help(format!(
        "to rename the object of {taker}, first apply the change to {giver} without this edit\n\
         to destroy it, first remove {taker} from the code and apply, and then rename {giver}"
    ))
}
