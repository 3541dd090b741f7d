//! Keeps each generated value with the objects that use it.
//!
//! A generated value, such as a password or a key, exists only in its record and has no identity.
//! But the record of an object lists the values that the object used, and its body shows the ones
//! that it uses now. So wherever an object goes, its values can follow.
//!
//! | Question | Module |
//! |---|---|
//! | Which objects used a value, and which use it now? | `usage` |
//! | Which instance of a `.tf` block did an object use? | `blocks` |
//! | Which record belongs to a user that has no identity? | `companions` |
//! | Where do the users of a value take it, and do they agree? | `links` |
//! | Where does a value go if no user says so? | `neighbours` |
//! | What if a value stays where it is, but has other users now? | `handover` |
//!
//! Each pass of a plan does only the first of these that has an effect, because the weaker evidence
//! counts only once all objects have found their records.

mod blocks;
mod companions;
mod handover;
mod links;
mod neighbours;
mod usage;

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::state::StateError;

use self::handover::HandoverVerdict;
use self::links::ValueLinks;
use self::neighbours::{GroupMove, Neighbours};
use self::usage::ValueUsage;
use super::displaced::{RecordMove, make_room, unused_address};
use super::identities::IdentityMatches;
use super::positions::is_positional;
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::NodeId;
use crate::providers::pool::ProviderPool;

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
    /// `matches` has the objects that this pass has found at other addresses.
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
        matches: &IdentityMatches,
        replaced: &[Address],
    ) -> Result<Vec<RecordMove>, StateError> {
        let Some(usage) = ValueUsage::find(draft, pool, matches, replaced)? else {
            return Ok(Vec::new());
        };
        let graph = usage.graph;

        let links = ValueLinks::find(&usage, &self.linked)?;
        if !links.moves.is_empty() || !matches.moves.is_empty() {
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

/// Where a record goes that must not stay with the body that has it now.
fn address_for_deletion(graph: &PlanGraph, record: NodeId) -> Address {
    let stored = graph.node(record).stored_address();
    if graph.find(stored).is_none() {
        stored.clone()
    } else {
        unused_address(graph, record)
    }
}
