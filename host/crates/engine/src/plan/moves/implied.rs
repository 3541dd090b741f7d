//! Moves that need no `$from`, because the type identifies its objects.
//!
//! Only the provider can tell which object a body describes. So the specification is first planned
//! as written. If one address then gains an object that another loses, the plan is discarded and
//! computed again with the record at the new address. That can make further identities known, so it
//! repeats until no more moves are found.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_model::front_end::Language;
use pravo_model::specification::Kind;
use pravo_model::{Address, Value};

use super::generated::{GeneratedValues, RecordMove};
use super::undone;
use crate::diagnostics::some_of;
use crate::objects::{ObjectDescription, ObjectName, ObjectSide, names};
use crate::plan::graph::canonical::KnownProviders;
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{Node, NodeId, NodeOutcome, VisitedNode};
use crate::plan::graph::recovery::{RecoveredRecord, recover};
use crate::providers::subject::Subject;
use crate::run::failure::state_diagnostic;
use crate::run::options::{Departures, PlanOptions};

/// The moves that earlier passes of one plan have found.
#[derive(Default)]
pub(crate) struct ImpliedMoves {
    /// From the new address of a record to the one at which it is stored.
    pub(crate) origins: HashMap<Address, Address>,
    /// The resources that were given the record of their object. They do not get another, so the
    /// passes come to an end.
    matched: HashSet<Address>,
    values: GeneratedValues,
}

impl ImpliedMoves {
    /// Adds the moves that a finished pass reveals. Returns the addresses whose records change.
    ///
    /// An empty result means that the moves are settled. Otherwise the plan starts over, and the
    /// caller must drop its cached reads of those addresses. All old entries of `origins` are
    /// removed before any is added, because records may swap their addresses.
    pub(crate) fn extend(
        &mut self,
        draft: &mut DraftPlan<'_>,
        providers: KnownProviders<'_>,
        options: &PlanOptions,
        language: Language,
    ) -> Result<Vec<Address>, Diagnostic> {
        let departures = &options.departures;
        let mut sources = self.find(draft, providers, departures)?;
        if sources.is_empty() && !departures.is_undo {
            sources = undone::find(draft).map_err(|error| state_diagnostic(&error))?;
        }
        let mut moves = with_displaced_records(&draft.graph, &sources);

        // Terraform would generate new values, so its projects get only a warning.
        if language == Language::Cue && !departures.is_undo {
            let values = self
                .values
                .follow(draft, providers.pool, &sources, &options.replace);
            moves.extend(values.map_err(|error| state_diagnostic(&error))?);
        }

        let graph = &draft.graph;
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
        self.matched
            .extend(sources.keys().map(|new| graph.node(*new).address.clone()));
        Ok(changed)
    }

    /// Matches the objects that resources gain with those that other resources lose, by their
    /// identities. Returns a map from the gaining node to the losing node.
    ///
    /// A resource that an earlier pass has matched is not matched again, which is what makes the
    /// passes end. Configured names are tried only if no identity matches at all.
    fn find(
        &self,
        draft: &mut DraftPlan<'_>,
        providers: KnownProviders<'_>,
        departures: &Departures,
    ) -> Result<HashMap<NodeId, NodeId>, Diagnostic> {
        let mut arriving: HashSet<NodeId> = draft
            .graph
            .iter()
            .filter(|(_, node)| {
                !self.matched.contains(&node.address) && node.visited().is_some_and(gains_object)
            })
            .map(|(id, _)| id)
            .collect();

        let mut sources = HashMap::new();
        for id in draft.graph.ids() {
            let node = draft.graph.node(id);
            if arriving.is_empty() || !loses_object(node, departures) {
                continue;
            }
            let (RecoveredRecord::Intact(Some(record)) | RecoveredRecord::Unverified(record)) =
                recover(
                    &node.address,
                    draft.prior.load(node)?,
                    draft.prior.intents_of(node),
                )
            else {
                continue;
            };
            // A provider that is no longer installed has no object in common with one that is.
            let Ok(subject) = Subject::of_record(providers.pool, &record) else {
                continue;
            };

            let read = node.visited().and_then(|old| subject.identity(&old.before));
            let mut object = draft.describe_record(providers, &subject, &record);
            object.name = read.map(ObjectName::Identity).or(object.name);
            let same = draft.objects.with_identity_of(&object, ObjectSide::Planned);
            let takers = same
                .filter_map(|new| draft.graph.find(&new.address))
                .filter(|new| arriving.remove(new));
            // Several takers are an error, which `finish` reports.
            if let Some(new) = takers.last()
                && new != id
            {
                sources.insert(new, id);
            }
        }

        if sources.is_empty() && !arriving.is_empty() {
            return across_defaults(draft, providers, &arriving);
        }
        Ok(sources)
    }
}

/// The moves in `sources`, and one for each record that they displace.
///
/// A resource may receive a record while its own is not wanted anywhere. That one takes the address
/// which the chain of moves has vacated, and is deleted or replaced there.
fn with_displaced_records(graph: &PlanGraph, sources: &HashMap<NodeId, NodeId>) -> Vec<RecordMove> {
    let givers: HashSet<NodeId> = sources.values().copied().collect();
    let mut moves = Vec::new();
    for (id, node) in graph.iter() {
        let Some(&record) = sources.get(&id) else {
            continue;
        };
        moves.push(RecordMove {
            record,
            address: node.address.clone(),
        });

        if node.head.is_some() && !givers.contains(&id) {
            let chain = std::iter::successors(Some(id), |new| sources.get(new).copied());
            moves.extend(chain.last().map(|vacated| RecordMove {
                record: id,
                address: graph.node(vacated).address.clone(),
            }));
        }
    }
    moves
}

/// Matches new and deleted objects by their configured names, and returns a map from the gaining
/// node to the losing node. Fails if several deleted objects match.
///
/// An object whose configuration does not say where it is stays where it was created, but a new one
/// goes to the provider's current default. So after a rename, the same configuration can have
/// another identity.
fn across_defaults(
    draft: &DraftPlan<'_>,
    providers: KnownProviders<'_>,
    arriving: &HashSet<NodeId>,
) -> Result<HashMap<NodeId, NodeId>, Diagnostic> {
    let key = |object: &ObjectDescription, visited: &VisitedNode, value: &Value| {
        let name = object.configured.clone();
        let name = name.filter(|name| !name.is_empty() && !object.is_partly_named())?;
        let mut qualifiers = names::qualifiers(visited.subject.features(), value);
        qualifiers.retain(|(_, text)| !text.is_empty());
        let (kind, _) = object.primary_identity()?.split_once('/')?;
        // Instances that are configured differently, such as those of two tenants, have their own
        // slots.
        let slot = providers.instances.slot_for_record(
            providers.pool,
            &visited.instance_address,
            &object.binding,
        )?;
        Some((
            Arc::as_ptr(&slot),
            object.family.clone(),
            kind.to_owned(),
            name,
            qualifiers,
        ))
    };

    let mut leaving = HashMap::<_, Vec<Address>>::new();
    for (object, old) in draft.graph.changes(draft.objects.all(ObjectSide::Prior)) {
        if gives_up_object(old)
            && let Some(key) = key(object, old, &old.before)
        {
            leaving.entry(key).or_default().push(object.address.clone());
        }
    }

    let mut sources = HashMap::new();
    for (object, new) in draft.created() {
        let address = &object.address;
        let Some(id) = draft.graph.find(address).filter(|id| arriving.contains(id)) else {
            continue;
        };
        match key(object, new, &new.after)
            .and_then(|key| leaving.remove(&key))
            .as_deref()
        {
            None => {}
            Some([old]) => {
                if let Some(old) = draft.graph.find(old)
                    && old != id
                {
                    sources.insert(id, old);
                }
            }
            Some(several) => {
                let summary = format!("{address} may be the object of any of {}", some_of(several));
                return Err(Diagnostic::error("plan.duplicate", summary)
                    .with_path(address.to_string())
                    .with_help("configure where its object is, instead of relying on the provider's default"));
            }
        }
    }
    Ok(sources)
}

/// Whether a resource deletes or releases its object, without getting one of the same identity.
fn gives_up_object(old: &VisitedNode) -> bool {
    (old.deletes() || old.keeps_object) && !old.keeps_identity()
}

/// Whether a resource imports or creates an identified object that it did not have before.
fn gains_object(new: &VisitedNode) -> bool {
    new.subject.features().identifies_objects
        && (new.import.is_some() || new.creates() && !new.keeps_identity())
}

/// Whether the object of a node's record is free to move to another address.
fn loses_object(node: &Node, departures: &Departures) -> bool {
    match &node.outcome {
        Some(NodeOutcome::Visited(old)) => gives_up_object(old),
        // It was removed from the specification, but is outside the targets.
        Some(NodeOutcome::Recorded) => {
            !node.is_declared
                && node.kind == Kind::Resource
                && !departures.keep.contains(&node.address)
        }
        _ => false,
    }
}
