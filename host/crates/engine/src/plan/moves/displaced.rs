//! Finds an address for a record that is in the way of another record, and that no resource wants.
//! The plan deletes its object there.

use std::collections::{BTreeMap, HashSet};

use pravo_model::front_end::Language;
use pravo_model::{Address, Segment};

use super::identities::identifies_objects;
use super::positions::ends_with_key;
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::node::{Node, NodeId};

/// How the last segment of an [`unused_address`] starts.
const FORMER: &str = "$former";

/// The record that `record` holds in this pass is offered at `address` in the next one.
pub(super) struct RecordMove {
    pub(super) record: NodeId,
    pub(super) address: Address,
}

/// Completes `moves`, which lead from the new node to the old, with a move for each record that
/// they displace.
pub(super) fn make_room(graph: &PlanGraph, moves: &BTreeMap<NodeId, NodeId>) -> Vec<RecordMove> {
    let mut all: Vec<RecordMove> = moves
        .iter()
        .map(|(&new, &record)| RecordMove {
            record,
            address: graph.node(new).address.clone(),
        })
        .collect();

    for record in displaced_records(graph, moves) {
        let chain = std::iter::successors(Some(record), |new| moves.get(new).copied());
        let address = match chain.last().map(|vacated| graph.node(vacated)) {
            Some(vacated) if gives_up_any_record(vacated) => vacated.address.clone(),
            _ => unused_address(graph, record),
        };
        all.push(RecordMove { record, address });
    }
    all
}

/// The nodes that receive a record through `moves` while their own record goes nowhere.
pub(super) fn displaced_records(
    graph: &PlanGraph,
    moves: &BTreeMap<NodeId, NodeId>,
) -> Vec<NodeId> {
    let leaving: HashSet<NodeId> = moves.values().copied().collect();
    let receivers = moves.keys().copied();
    receivers
        .filter(|new| graph.node(*new).head.is_some() && !leaving.contains(new))
        .collect()
}

/// Whether a foreign record at the address of `vacated` is sure to be deleted, like the last element
/// of a list that has become shorter.
///
/// Most bodies would take the record over instead: they would keep a password, or rename an object
/// with all its data. Only a type that identifies its objects always replaces them.
fn gives_up_any_record(vacated: &Node) -> bool {
    !vacated.is_declared && vacated.previous.is_none() || identifies_objects(vacated)
}

/// An address for a record that no body can claim. An apply stores its moves before the first step,
/// so the record stays out of reach of the new owner even if that apply fails.
pub(super) fn unused_address(graph: &PlanGraph, record: NodeId) -> Address {
    let node = graph.node(record);
    let (parent, mut name) = match node.language {
        Language::Cue => (node.stored_address().clone(), FORMER.to_owned()),
        Language::Terraform => block_and_former_key(node),
    };
    loop {
        let address = parent.below(&Segment::Field(name.clone()));
        if graph.find(&address).is_none() {
            return address;
        }
        name.push('_');
    }
}

/// The block of `node`, and a key for its former record. Terraform's state has no place for an
/// address below an instance, so the record becomes another instance of the same block.
fn block_and_former_key(node: &Node) -> (Address, String) {
    let mut segments = node.address.segments();
    let type_name = node.type_name.as_deref().unwrap_or_default();
    if !ends_with_key(&segments, type_name) {
        return (node.address.clone(), FORMER.to_owned());
    }

    let key = match segments.pop() {
        Some(Segment::Field(key)) => format!("{FORMER}_{key}"),
        Some(Segment::Index(index)) => format!("{FORMER}_{index}"),
        _ => FORMER.to_owned(),
    };
    let block = Address::from_segments(&segments).unwrap_or_else(|_| node.address.clone());
    (block, key)
}

/// Whether this is the address of a record that has had to make way for another one.
pub(crate) fn is_former(address: &Address) -> bool {
    matches!(address.segments().last(), Some(Segment::Field(name)) if name.starts_with(FORMER))
}
