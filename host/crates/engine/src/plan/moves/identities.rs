//! Matches the objects that some resources gain with those that other resources lose.
//!
//! [`crate::objects`] says whether two objects are the same. This module says which resources may
//! exchange them: what the code states with `$from`, `$forget` or `$import` takes precedence.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_model::plan::Action;
use pravo_model::specification::Kind;
use pravo_model::{Address, Value};

use super::declared::is_placed;
use crate::diagnostics::some_of;
use crate::objects::{ObjectDescription, ObjectIndex, ObjectName, ObjectSide, names};
use crate::plan::graph::canonical::KnownProviders;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{Node, NodeId, NodeOutcome, VisitedNode};
use crate::plan::graph::recovery::{RecoveredRecord, recover};
use crate::providers::subject::Subject;
use crate::records::LoadRecords;
use crate::run::failure::state_diagnostic;
use crate::run::options::PlanOptions;

/// What the identities in one pass show. Both maps lead from the node that has the body of an object
/// to the node that has its record.
#[derive(Default)]
pub(super) struct IdentityMatches {
    /// The records that have to move.
    pub(super) moves: BTreeMap<NodeId, NodeId>,
    /// The objects that have been deleted by hand, and are created again. Their records need not
    /// move, but they still own their generated values.
    pub(super) recreated: BTreeMap<NodeId, NodeId>,
}

/// Finds the records whose objects the specification now has at other addresses.
///
/// The resources at the `settled` addresses have got their records in an earlier pass, and are not
/// matched again. Configured names are tried only if no identity matches at all.
pub(super) fn find(
    draft: &mut DraftPlan<'_>,
    providers: KnownProviders<'_>,
    options: &PlanOptions,
    settled: &HashSet<Address>,
) -> Result<IdentityMatches, Diagnostic> {
    let mut arriving: HashSet<NodeId> = draft
        .graph
        .iter()
        .filter(|(_, node)| gains_object(draft, node, options) && !settled.contains(&node.address))
        .map(|(id, _)| id)
        .collect();

    let mut matches = IdentityMatches::default();
    for id in draft.graph.ids() {
        if arriving.is_empty() {
            return Ok(matches);
        }
        let node = draft.graph.node(id);
        let found = if loses_object(draft, node, options) {
            &mut matches.moves
        } else if has_vanished(node) {
            &mut matches.recreated
        } else {
            continue;
        };
        let may_be_own = has_vanished(node);
        let Some(object) = recorded_object(draft, providers, id)? else {
            continue;
        };

        // If several resources ask for the object, the checks of the finished plan report that.
        let taker = same_of_type(&draft.objects, &object)
            .filter_map(|new| draft.graph.find(&new.address))
            .filter(|new| (may_be_own || *new != id) && arriving.remove(new))
            .last();
        found.extend(taker.map(|new| (new, id)));
    }

    if matches.moves.is_empty() && !arriving.is_empty() {
        matches.moves = across_defaults(draft, providers, &arriving)?;
    }
    Ok(matches)
}

/// The planned objects in `index` that are known to be `object`, and that have its type, so that its
/// record fits them. An object may be returned twice.
pub(super) fn same_of_type<'i>(
    index: &'i ObjectIndex,
    object: &'i ObjectDescription,
) -> impl Iterator<Item = &'i ObjectDescription> {
    let by_key = index.same(object).into_iter().map(|(other, _)| other);
    let candidates = index.with_identity_of(object, ObjectSide::Planned);
    candidates.chain(by_key).filter(move |other| {
        other.side == ObjectSide::Planned
            && other.binding.package == object.binding.package
            && other.family.type_name == object.family.type_name
            && object.can_move_to(other)
    })
}

/// Describes the object of the record at the node `id`, as it was read if the plan has read it.
/// This does not make the plan depend on the record.
fn recorded_object(
    draft: &mut DraftPlan<'_>,
    providers: KnownProviders<'_>,
    id: NodeId,
) -> Result<Option<ObjectDescription>, Diagnostic> {
    let node = draft.graph.node(id);
    let is_retyped = node
        .visited()
        .is_some_and(|old| old.replaces_type.is_some());
    if !is_retyped && let Some(read) = draft.objects.get(&node.address, ObjectSide::Prior) {
        return Ok(Some(read.clone()));
    }

    let stored = draft.prior.view.load(node.stored_address());
    let stored = stored.map_err(|error| state_diagnostic(&error))?;
    let (RecoveredRecord::Intact(Some(record)) | RecoveredRecord::Unverified(record)) =
        recover(&node.address, stored, draft.prior.intents_of(node))
    else {
        return Ok(None);
    };
    // A provider that is no longer installed has no object in common with one that is.
    let Ok(subject) = Subject::of_record(providers.pool, &record) else {
        return Ok(None);
    };

    let read = node.visited().and_then(|old| subject.identity(&old.before));
    let mut object = draft.describe_record(providers, &subject, &record);
    object.name = read.map(ObjectName::Identity).or(object.name);
    Ok(Some(object))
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
) -> Result<BTreeMap<NodeId, NodeId>, Diagnostic> {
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
        if (old.deletes() || old.keeps_object)
            && !old.keeps_identity()
            && let Some(key) = key(object, old, &old.before)
        {
            leaving.entry(key).or_default().push(object.address.clone());
        }
    }

    let mut sources = BTreeMap::new();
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

/// Whether the type of a visited node declares that its identity, rather than its address, says
/// which object a resource manages. Not even `$from` or `$import` overrules such an identity.
pub(super) fn identifies_objects(node: &Node) -> bool {
    node.visited()
        .is_some_and(|visited| visited.subject.features().identifies_objects)
}

/// Whether a resource gets an identified object that it did not have before.
fn gains_object(draft: &DraftPlan<'_>, node: &Node, options: &PlanOptions) -> bool {
    let Some(new) = node.visited() else {
        return false;
    };
    let is_new = new.creates() && !new.keeps_identity();
    if identifies_objects(node) {
        return is_new || new.import.is_some();
    }

    let planned = draft.objects.get(&node.address, ObjectSide::Planned);
    planned.is_some_and(ObjectDescription::is_identified)
        && (is_new || renames_in_place(draft, node, options))
        && new.import.is_none()
        && !is_placed(&draft.prior, node)
}

/// Whether the object of a node's record is free to move to another address.
pub(super) fn loses_object(draft: &DraftPlan<'_>, node: &Node, options: &PlanOptions) -> bool {
    // With the address that has left the code, `--replace` can only mean that its object is to go.
    if node.kind != Kind::Resource || !node.is_declared && options.replace.contains(&node.address) {
        return false;
    }
    let old = match &node.outcome {
        Some(NodeOutcome::Visited(old)) => old,
        // It was removed from the specification, but is outside the targets.
        Some(NodeOutcome::Recorded) => {
            return !node.is_declared
                && !options.departures.keep.contains(&node.address)
                && !options.departures.forgets(&node.address);
        }
        _ => return false,
    };

    let is_given_up = (old.deletes() || old.keeps_object) && !old.keeps_identity();
    if identifies_objects(node) {
        return is_given_up;
    }
    (is_given_up || renames_in_place(draft, node, options))
        && old.import.is_none()
        && !is_placed(&draft.prior, node)
}

/// Whether an update gives an object another name. Some providers do that without a replacement, so
/// this is also how an element of a list looks once the list has shifted.
///
/// An undo takes each object back to its own earlier name, so there an update means what it says.
fn renames_in_place(draft: &DraftPlan<'_>, node: &Node, options: &PlanOptions) -> bool {
    if node.action() != Action::Update || options.departures.is_undo {
        return false;
    }
    let old = draft.objects.get(&node.address, ObjectSide::Prior);
    let new = draft.objects.get(&node.address, ObjectSide::Planned);
    // An ID that the service has chosen survives the update, so all names have to be compared.
    old.zip(new).is_some_and(|(old, new)| {
        old.is_identified() && (!old.is_same_object(new) || old.keys.names().ne(new.keys.names()))
    })
}

/// Whether a resource has a record, but a read has not found its object.
fn has_vanished(node: &Node) -> bool {
    node.kind == Kind::Resource
        && node.head.is_some()
        && node.visited().is_some_and(|old| old.before.is_null())
}
