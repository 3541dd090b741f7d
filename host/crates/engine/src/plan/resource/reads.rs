//! What a plan has to read in addition to what its edits reach, and why.
//!
//! [`PlanRules::decide`](super::decide::PlanRules::decide) judges a resource by its own body and
//! record. Every other reason to read an object goes through [`RequiredReads`], which outlives the
//! passes of a plan. An answer to the front end cannot be taken back, so `RequiredReads` also knows
//! when a pass has learned something too late and has to start over. The plan's explanation comes
//! from the same value.

use std::collections::{HashMap, HashSet};

use pravo_model::Address;

use crate::plan::data::reads::Cause;
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::ephemerals::NeededEphemerals;
use crate::plan::graph::node::{NodeId, ReadStatus};
use crate::records::location::LocationMismatch;

/// A check's finding that a resource should have been read.
#[derive(Clone, Copy)]
pub(crate) struct ReadRequest {
    pub(crate) node: NodeId,
    pub(crate) cause: Cause,
}

impl ReadRequest {
    /// One request for each node, all with the same cause.
    pub(crate) fn for_each(nodes: impl IntoIterator<Item = NodeId>, cause: Cause) -> Vec<Self> {
        nodes.into_iter().map(|node| Self { node, cause }).collect()
    }
}

/// Everything that the passes of one plan have learned about what to read. It only grows, so the
/// passes come to an end.
#[derive(Default)]
pub(crate) struct RequiredReads {
    /// The resources and data sources that are read regardless of their fingerprints and ages.
    required: HashSet<Address>,
    /// The resources whose fingerprints are from another login, and do not count because nothing
    /// confirms that both logins lead to the same account.
    unconfirmed_logins: HashSet<Address>,
    /// The data sources that are read only during the apply, because they wait for a deletion.
    deferred: HashSet<Address>,
    /// The provider instances that are in another account than Terraform's records. Their objects
    /// are held back instead of being read.
    other_accounts: HashMap<Address, LocationMismatch>,
    /// The resources that are replaced, because their objects go with one that the plan deletes.
    cascading: HashSet<Address>,
    pub(crate) ephemerals: NeededEphemerals,
    /// The first reason that was found for each read. It never decides whether that read happens.
    causes: HashMap<Address, Cause>,
    /// Whether the current pass has decided an address without something that is known by now.
    is_pass_outdated: bool,
}

impl RequiredReads {
    /// Keeps what was learned, for a pass that has not decided anything yet.
    pub(crate) fn for_next_pass(mut self) -> Self {
        self.is_pass_outdated = false;
        self.ephemerals.grew = false;
        self
    }

    /// Whether the current pass has given an answer that it should not have.
    pub(crate) fn needs_new_pass(&self) -> bool {
        self.is_pass_outdated || self.ephemerals.grew
    }

    /// Chooses how to fulfil the requests of a check, after every node has been decided. Returns
    /// the nodes that can be read at the end of this pass. The others need a new pass.
    ///
    /// A skipped resource is normally just read and compared with its record. A read that has to
    /// find out where the object is needs a full visit, and so a new pass.
    pub(crate) fn request(&mut self, graph: &PlanGraph, requests: Vec<ReadRequest>) -> Vec<NodeId> {
        let mut to_read_now = Vec::new();
        for request in requests {
            let node = graph.node(request.node);
            if node.reading == ReadStatus::Skipped && !needs_location(request.cause) {
                self.note_cause(&node.address, request.cause);
                to_read_now.push(request.node);
            } else {
                self.require_in_new_pass(&node.address, request.cause);
            }
        }
        to_read_now
    }

    /// Requires a read of an address that the current pass has yet to decide.
    pub(crate) fn require(&mut self, address: &Address, cause: Cause) {
        self.note_cause(address, cause);
        self.required.insert(address.clone());
    }

    /// Requires a read of an address that the current pass has already decided, and so a new pass
    /// unless the read was required before.
    pub(crate) fn require_in_new_pass(&mut self, address: &Address, cause: Cause) {
        self.note_cause(address, cause);
        self.is_pass_outdated |= self.required.insert(address.clone());
    }

    pub(crate) fn is_required(&self, address: &Address) -> bool {
        self.required.contains(address)
    }

    /// Has a new pass treat a resource as edited, because its fingerprint is from another login.
    pub(crate) fn distrust_login(&mut self, address: &Address) {
        self.note_cause(address, Cause::Login);
        self.is_pass_outdated |= self.unconfirmed_logins.insert(address.clone());
    }

    pub(crate) fn distrusts_login(&self, address: &Address) -> bool {
        self.unconfirmed_logins.contains(address)
    }

    /// Leaves the read of a data source to the apply. `was_answered` is whether the current pass
    /// has already used its result.
    pub(crate) fn defer(&mut self, address: Address, was_answered: bool) {
        let is_new = self.deferred.insert(address);
        self.is_pass_outdated |= is_new && was_answered;
    }

    pub(crate) fn is_deferred(&self, address: &Address) -> bool {
        self.deferred.contains(address)
    }

    /// Has a new pass replace a resource, because its object goes with one that the plan deletes.
    pub(crate) fn replace_in_new_pass(&mut self, address: Address) {
        self.is_pass_outdated |= self.cascading.insert(address);
    }

    pub(crate) fn is_cascading(&self, address: &Address) -> bool {
        self.cascading.contains(address)
    }

    /// Notes that a provider instance is in another account than its records. Returns whether that
    /// was not known yet.
    pub(crate) fn add_other_account(
        &mut self,
        instance: Address,
        mismatch: LocationMismatch,
    ) -> bool {
        self.other_accounts.insert(instance, mismatch).is_none()
    }

    pub(crate) fn other_account(&self, instance: &Address) -> Option<&LocationMismatch> {
        self.other_accounts.get(instance)
    }

    /// Notes why an address is read, unless an earlier reason is known.
    pub(crate) fn note_cause(&mut self, address: &Address, cause: Cause) {
        self.causes.entry(address.clone()).or_insert(cause);
    }

    /// Whether an address was chosen as the sample of its provider instance.
    pub(crate) fn is_sample(&self, address: &Address) -> bool {
        self.cause(address) == Some(Cause::Sample)
    }

    pub(crate) fn cause(&self, address: &Address) -> Option<Cause> {
        self.causes.get(address).copied()
    }
}

/// Whether the purpose of a read is to find out where the object is. The checks that compare
/// locations only know those of the resources that a pass has visited, so comparing the object
/// with its record at the end of the pass would not be enough.
fn needs_location(cause: Cause) -> bool {
    matches!(
        cause,
        Cause::Related | Cause::MissingSample | Cause::OtherAccount
    )
}
