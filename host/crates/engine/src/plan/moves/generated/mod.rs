//! Keeps each generated value with the objects that use it.
//!
//! A generated value, such as a password or a key, exists only in its record and has no identity.
//! But the record of an object lists the values that the object used, and its body shows the ones
//! that it uses now. So wherever an object goes, its values can follow.
//!
//! | Question | Module |
//! |---|---|
//! | Which objects used a value, and which use it now? | `usage` |
//! | Where do the users of a value take it, and do they agree? | `links` |
//! | Where does a value go if no user says so? | `neighbours` |
//! | What if a value stays where it is, but has other users now? | `handover` |
//!
//! Each pass of a plan does only the first of these that has an effect, because the weaker evidence
//! counts only once all objects have found their records.

mod handover;
mod links;
mod neighbours;
mod usage;

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::state::StateError;
use pravo_model::{Address, Segment};

use self::handover::HandoverVerdict;
use self::links::ValueLinks;
use self::neighbours::{GroupMove, Neighbours};
use self::usage::{ValueUsage, is_positional};
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::NodeId;
use crate::providers::pool::ProviderPool;

/// The field below its old address at which a value is deleted, if that address is still in use.
const FORMER: &str = "$former";

/// The record that `record` holds in this pass is offered at `address` in the next one.
pub(super) struct RecordMove {
    pub(super) record: NodeId,
    pub(super) address: Address,
}

/// What the earlier passes of one plan have done with generated values. An address receives a
/// record at most once for each kind of evidence, so the passes come to an end.
#[derive(Default)]
pub(super) struct GeneratedValues {
    /// The addresses to which a user has brought a value.
    linked: HashSet<Address>,
    /// The addresses to which a value has gone along with its group.
    accompanied: HashMap<Address, GroupMove>,
    /// The warnings about the values that were taken away from a new owner.
    warnings: Vec<Diagnostic>,
}

impl GeneratedValues {
    /// Finds the values that have to move. If there are none, this pass is the last one, and its
    /// report gets the errors and warnings.
    ///
    /// `sources` has the moves of objects that this pass has found, from the new node to the old.
    /// `replaced` are the addresses given to `--replace`.
    ///
    /// A generated value, such as a password, exists only in its record. The evidence is tried from
    /// the strongest to the weakest: where the objects that use a value have gone (`links`), where
    /// the other objects of its group have gone (`neighbours`), and whether a value that stays has
    /// other users now (`handover`). The first step that moves a record ends the call, and the plan
    /// starts over, because weaker evidence counts only once all objects have their records.
    /// `linked` and `accompanied` let each address receive a record only once, and a discarded
    /// record goes where no body claims it, so the passes end.
    pub(super) fn follow(
        &mut self,
        draft: &mut DraftPlan<'_>,
        pool: &ProviderPool,
        sources: &HashMap<NodeId, NodeId>,
        replaced: &[Address],
    ) -> Result<Vec<RecordMove>, StateError> {
        let Some(usage) = ValueUsage::find(&draft.graph, &draft.prior, pool, sources, replaced)?
        else {
            return Ok(Vec::new());
        };
        let graph = usage.graph;

        let links = ValueLinks::find(&usage, &self.linked)?;
        if !links.moves.is_empty() || !sources.is_empty() {
            let addresses = links.moves.keys().map(|new| &graph.node(*new).address);
            self.linked.extend(addresses.cloned());
            return Ok(make_room(graph, &links.moves));
        }

        let mut neighbours = Neighbours::new(&usage);
        let moves = self.accompany_groups(&usage, &links, &mut neighbours)?;
        if !moves.is_empty() {
            return Ok(make_room(graph, &moves));
        }

        let mut verdicts = self.verify_groups(&usage, &links, &neighbours);
        for (value, verdict) in handover::review(&usage, &neighbours, pool)? {
            if !links.disputed.contains(&value) {
                verdicts.entry(value).or_insert(verdict);
            }
        }

        let mut findings = Vec::new();
        let mut discarded = Vec::new();
        for (value, verdict) in verdicts {
            match verdict {
                HandoverVerdict::Report(finding) => findings.push(finding),
                HandoverVerdict::Regenerate(warning) => {
                    self.warnings.extend(warning);
                    discarded.push(value);
                }
            }
        }
        if !discarded.is_empty() {
            let moves = discarded.into_iter().map(|record| RecordMove {
                record,
                address: address_for_deletion(graph, record),
            });
            return Ok(moves.collect());
        }

        findings.extend(links.errors);
        findings.extend(self.warnings.iter().cloned());
        draft.report.add_findings(findings);
        Ok(Vec::new())
    }

    /// Moves the values that no user has claimed along with the objects next to them.
    ///
    /// A group is a struct around the value, all of whose objects have moved to another struct.
    /// Returns the moves from the new node to the old one. Each destination is noted in
    /// `accompanied`, and never receives a second record this way.
    fn accompany_groups(
        &mut self,
        usage: &ValueUsage<'_>,
        links: &ValueLinks,
        neighbours: &mut Neighbours<'_>,
    ) -> Result<BTreeMap<NodeId, NodeId>, StateError> {
        let mut candidates = Vec::new();
        for &record in &usage.records {
            if !links.claimed.contains(&record)
                && let Some((new, group)) = neighbours.destination_of(record)
            {
                candidates.push((record, new, group));
            }
        }

        // An element that has moved within a renamed list is better evidence than the list.
        candidates.sort_by_cached_key(|(_, _, group)| Reverse(group.new.segments().len()));

        let mut moves = BTreeMap::new();
        for (record, new, group) in candidates {
            let address = &usage.graph.node(new).address;
            if new != record
                && !links.claimed.contains(&new)
                && !self.accompanied.contains_key(address)
                && usage.may_move(record, new)?
            {
                self.accompanied.insert(address.clone(), group);
                moves.insert(new, record);
            }
        }
        Ok(moves)
    }

    /// Decides about the values that have gone with a group which turns out to have another owner.
    ///
    /// This cannot be checked before the move, because the name of an object may contain the value.
    fn verify_groups(
        &self,
        usage: &ValueUsage<'_>,
        links: &ValueLinks,
        neighbours: &Neighbours<'_>,
    ) -> BTreeMap<NodeId, HandoverVerdict> {
        let mut verdicts = BTreeMap::new();
        for &value in &usage.records {
            let node = usage.graph.node(value);
            let Some(group) = self.accompanied.get(&node.address) else {
                continue;
            };
            if links.claimed.contains(&value) || !neighbours.has_new_owner(value, group) {
                continue;
            }

            // The objects of a list's element have moved for certain, and may need the value.
            let verdict = if is_positional(&group.new) {
                let reason = format!(
                    "Some objects of {} move to {}, but others are replaced by new ones.",
                    group.old, group.new
                );
                HandoverVerdict::Report(links::undecided(usage.graph, value, &[value], reason))
            } else {
                HandoverVerdict::Regenerate(None)
            };
            verdicts.insert(value, verdict);
        }
        verdicts
    }
}

/// Completes `moves`, which lead from the new node to the old, with a move for each record that is
/// in the way and that nothing wants. The plan then deletes that record.
fn make_room(graph: &PlanGraph, moves: &BTreeMap<NodeId, NodeId>) -> Vec<RecordMove> {
    let leaving: HashSet<NodeId> = moves.values().copied().collect();
    let mut all = Vec::new();
    for (&new, &record) in moves {
        all.push(RecordMove {
            record,
            address: graph.node(new).address.clone(),
        });
        if graph.node(new).head.is_none() || leaving.contains(&new) {
            continue;
        }

        // Like the objects of a list that has become shorter, the displaced record takes the
        // address that the chain of moves has vacated, unless the code still has a value there.
        let chain = std::iter::successors(Some(new), |new| moves.get(new).copied());
        let address = match chain.last().map(|vacated| graph.node(vacated)) {
            Some(vacated) if !vacated.is_declared && vacated.previous.is_none() => {
                vacated.address.clone()
            }
            _ => unused_address(graph, new),
        };
        all.push(RecordMove {
            record: new,
            address,
        });
    }
    all
}

/// Where a record goes that must not stay with the body that has it now.
fn address_for_deletion(graph: &PlanGraph, record: NodeId) -> Address {
    let stored = graph.node(record).stored_address();
    if graph.find(stored).is_none() {
        stored.clone()
    } else {
        unused_address(graph, record)
    }
}

/// Whether this is the address of a value that has had to make way for another owner's.
pub(crate) fn is_former(address: &Address) -> bool {
    matches!(address.segments().last(), Some(Segment::Field(name)) if name == FORMER)
}

/// An address for a record that no body can claim. An apply stores its moves before the first step,
/// so the value stays out of reach of the new owner even if that apply fails.
fn unused_address(graph: &PlanGraph, record: NodeId) -> Address {
    let former = Segment::Field(FORMER.to_owned());
    let mut address = graph.node(record).stored_address().below(&former);
    while graph.find(&address).is_some() {
        address = address.below(&former);
    }
    address
}
