//! Finds the skipped objects that a change may affect, or that a change outside of pravo may have
//! affected.
//!
//! An entry of Terraform's does not show whether its object was updated or replaced, so it counts
//! as both.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use pravo_model::provider::Storage;
use pravo_model::schema::Relation;
use pravo_model::specification::Kind;
use pravo_model::state::TransactionId;
use pravo_model::{Address, Dependencies, Value};

use super::skipped::DecidedPass;
use crate::objects::effects::{touched_by_deletions, touched_by_update};
use crate::objects::{ObjectDescription, ObjectIndex, ObjectPlace, ObjectSide};
use crate::plan::checks::referrers::{AddressSet, held_name, names_of};
use crate::plan::data::mode::PlanMode;
use crate::plan::data::reads::Cause;
use crate::plan::data::scope::{EdgesByAddress, dependents};
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::{Node, NodeId, ReadStatus};
use crate::plan::resource::dispatch::Dispatcher;
use crate::plan::resource::reads::ReadRequest;
use crate::providers::subject::Subject;
use crate::records::foreign_changes::ForeignChanges;
use crate::records::{Handle, LoadRecords, Record};
use crate::run::failure::Failure;
use crate::run::options::Refresh;

/// Finds the unread objects that a colleague's `terraform apply` may have changed, although their
/// entries in Terraform's state have stayed the same.
pub(super) fn affected_by_terraform(
    pass: &DecidedPass<'_, '_>,
) -> Result<Vec<ReadRequest>, Failure> {
    let DecidedPass {
        draft, dispatcher, ..
    } = *pass;
    let rules = dispatcher.rules;
    let changes = ForeignChanges::read(draft.prior.view)?;
    if changes.is_empty() || rules.options.refresh == Refresh::Off {
        return Ok(Vec::new());
    }

    let unread = draft.graph.iter().filter(|(id, node)| {
        node.may_read
            && node.head.is_some()
            && node.reading != ReadStatus::Read
            && node.hold().is_none()
            && !pass.queued.contains(id)
            && !rules.mode.has_planned(&node.address)
    });
    let affected = affected_among(unread.collect(), draft, dispatcher, &changes)?;
    let ids = affected.into_iter().map(|(id, _)| id);
    Ok(ReadRequest::for_each(ids, Cause::Terraform))
}

/// Has the apply take Terraform's changes off the list, if [`affected_by_terraform`] has looked at
/// the whole specification.
pub(super) fn note_checked_changes(
    draft: &mut DraftPlan<'_>,
    dispatcher: &Dispatcher<'_>,
) -> Result<(), Failure> {
    let rules = dispatcher.rules;
    if matches!(rules.mode, PlanMode::Change)
        && dispatcher.scope.is_none()
        && rules.options.refresh != Refresh::Off
    {
        draft.content.checked_changes = ForeignChanges::read(draft.prior.view)?;
    }
    Ok(())
}

/// The `candidates` that Terraform's `changes` may have affected, through a declared relation, a
/// reference or a name. Returns all candidates if the changed objects are no longer known.
fn affected_among<'g>(
    candidates: Vec<(NodeId, &'g Node)>,
    draft: &DraftPlan<'_>,
    dispatcher: &Dispatcher<'_>,
    changes: &[ForeignChanges],
) -> Result<Vec<(NodeId, &'g Node)>, Failure> {
    let Some((_, first)) = candidates.first() else {
        return Ok(candidates);
    };
    let objects = ObjectDescriber {
        draft,
        dispatcher,
        instance: &first.address,
    };
    let Some((mut changed, gone)) = objects.changed_by(changes) else {
        return Ok(candidates);
    };
    changed.extend(gone.iter().cloned());
    let related = related(&objects.index()?, &changed);

    let written: HashSet<&Address> = changes.iter().flat_map(ForeignChanges::written).collect();
    let nodes = || draft.graph.iter().map(|(_, node)| node);
    let sources: Vec<_> = nodes()
        .filter(|node| written.contains(node.stored_address()))
        .collect();
    // A reference may pass through data sources, such as a policy document.
    let data = nodes().filter(|node| node.kind == Kind::Data);
    let edges: EdgesByAddress = data
        .map(|node| (node.address.clone(), node.references.clone()))
        .collect();
    let source_addresses: Vec<_> = sources.iter().map(|node| node.address.clone()).collect();
    let carriers = dependents(&source_addresses, &edges);
    let mut sources = AddressSet::of_nodes(
        nodes()
            .filter(|node| carriers.contains(&node.address))
            .chain(sources),
    );

    // No code refers to an object that is gone, but other objects may still hold its name.
    let gone: Vec<_> = gone.iter().filter(|old| old.is_in_service).collect();
    let names = names_of(&gone);
    let addresses = Dependencies::from_iter(gone.iter().map(|old| old.address.clone()));
    let mut affected = Vec::new();
    for (id, node) in candidates {
        if related.contains(node.stored_address())
            || sources.intersects(&node.references)
            || sources.intersects(&node.depends_on)
            || !names.is_empty()
                && held_name(draft, dispatcher, node, &addresses, &names)?.is_some()
        {
            affected.push((id, node));
        }
    }
    Ok(affected)
}

/// Finds the records without a location that may be related to a change through another provider
/// instance. Only locations relate the objects of two instances, for example to refuse a deletion
/// that takes another object with it.
pub(super) fn related_to_changes(pass: &DecidedPass<'_, '_>) -> Result<Vec<ReadRequest>, Failure> {
    let DecidedPass {
        draft, dispatcher, ..
    } = *pass;
    let mut candidates: Vec<_> = draft
        .graph
        .iter()
        .filter(|(_, node)| node.is_assumed())
        .collect();
    let Some(&(_, first)) = candidates.first() else {
        return Ok(Vec::new());
    };
    let objects = ObjectDescriber {
        draft,
        dispatcher,
        instance: &first.address,
    };

    let mut changed = Vec::new();
    let mut instances = HashSet::new();
    for (_, node) in draft.graph.iter() {
        let change = node
            .visited()
            .filter(|change| change.subject.has_declarations());
        if let Some(change) = change.filter(|change| node.has_action() || change.import.is_some()) {
            instances.insert(&change.instance_address);
            for value in [&change.before, &change.after]
                .into_iter()
                .filter(|one| !one.is_null())
            {
                changed.push(objects.describe(
                    &change.subject,
                    &change.instance_address,
                    value,
                    &change.handle,
                ));
            }
        }
    }

    candidates.retain(|(_, node)| {
        instances
            .iter()
            .any(|instance| node.instance.as_ref() != Some(*instance))
    });
    if candidates.is_empty() {
        return Ok(Vec::new());
    }
    let related = related(&objects.index()?, &changed);
    candidates.retain(|(_, node)| related.contains(node.stored_address()));
    let ids = candidates.into_iter().map(|(id, _)| id);
    Ok(ReadRequest::for_each(ids, Cause::Related))
}

/// Finds out whether a missing object has gone with its container, such as a namespace. One more
/// object in there is read, and the container with all its contents if that one is gone too.
///
/// Containers and contents are matched by their keys within one provider instance. Nothing more is
/// read for a container as soon as one of its contents has been found.
pub(super) fn in_missing_containers(
    pass: &DecidedPass<'_, '_>,
) -> Result<Vec<ReadRequest>, Failure> {
    let DecidedPass {
        draft, dispatcher, ..
    } = *pass;
    let nodes = || draft.graph.iter().map(|(_, node)| node);
    let is_gone = |node: &Node| {
        node.head.is_some()
            && node.reading == ReadStatus::Read
            && node
                .visited()
                .is_some_and(|one| one.before.is_null() && one.subject.has_declarations())
    };
    let is_skipped = |node: &Node| node.reading == ReadStatus::Skipped && node.may_read;
    let Some(first) = nodes().find(|node| is_gone(node)) else {
        return Ok(Vec::new());
    };
    if !dispatcher.rules.mode.is_first_round() || !nodes().any(is_skipped) {
        return Ok(Vec::new());
    }
    let objects = ObjectDescriber {
        draft,
        dispatcher,
        instance: &first.address,
    };
    let index = objects.index()?;
    let by_address: HashMap<_, _> = nodes().map(|node| (node.stored_address(), node)).collect();
    // The contents of each container, and the container itself.
    let mut groups = BTreeMap::<_, (Vec<&Node>, Vec<&Node>)>::new();
    for object in index.all(ObjectSide::Prior) {
        let Some(node) = by_address.get(&object.address) else {
            continue;
        };
        for key in object.keys.get(Relation::Inside) {
            let (contents, _) = groups.entry((&node.instance, key)).or_default();
            contents.push(node);
        }
        for key in object.keys.get(Relation::Identity) {
            let (_, container) = groups.entry((&node.instance, key)).or_default();
            container.push(node);
        }
    }

    let mut to_read = Vec::new();
    for (contents, container) in groups.values() {
        let read: Vec<_> = contents
            .iter()
            .filter(|node| node.reading == ReadStatus::Read)
            .collect();
        if read.is_empty() || !read.iter().all(|node| is_gone(node)) {
            continue;
        }

        // A single missing object may be a coincidence, so only one more is read then.
        let count = if read.len() == 1 { 1 } else { usize::MAX };
        let skipped = contents
            .iter()
            .chain(container)
            .filter(|node| is_skipped(node));
        for node in skipped.take(count) {
            to_read.extend(draft.graph.find(&node.address));
        }
    }
    Ok(ReadRequest::for_each(to_read, Cause::Related))
}

/// The objects that may change if these are updated or deleted.
fn related(index: &ObjectIndex, changed: &[ObjectDescription]) -> BTreeSet<Address> {
    let mut found = touched_by_deletions(index, changed);
    for object in changed {
        found.extend(touched_by_update(index, object));
        found.extend(index.altered_by(object).map(|other| other.address.clone()));
    }
    found
}

/// Describes objects so that a missing location hides no relation between them.
struct ObjectDescriber<'a> {
    draft: &'a DraftPlan<'a>,
    dispatcher: &'a Dispatcher<'a>,
    /// Any address. It stands for all provider instances, since their accounts may be the same.
    instance: &'a Address,
}

impl ObjectDescriber<'_> {
    /// An object without a location is taken to be where its `instance` points.
    fn describe(
        &self,
        subject: &Subject,
        instance: &Address,
        value: &Value,
        handle: &Handle,
    ) -> ObjectDescription {
        let Dispatcher {
            pool, instances, ..
        } = self.dispatcher;
        let mut handle = handle.clone();
        if handle.location().is_none()
            && let Some(slot) = instances.slot_for_record(pool, instance, &subject.binding)
        {
            handle.relocate(pool.site(&slot).location());
        }
        let place = ObjectPlace::new(subject.package(), &handle);
        ObjectDescription::new(
            subject.address(),
            ObjectSide::Prior,
            subject,
            self.instance.clone(),
            value,
            place,
        )
    }

    /// Describes the current and deposed objects of a record, unless they exist only in the state.
    fn of_record(&self, subject: &Subject, record: &Record) -> Vec<ObjectDescription> {
        if subject.storage() == Storage::State {
            return Vec::new();
        }
        record
            .objects()
            .map(|object| {
                self.describe(
                    subject,
                    &record.instance,
                    &subject.restore(object),
                    &object.handle,
                )
            })
            .collect()
    }

    fn subject(&self, record: &Record) -> Option<Subject> {
        Subject::of_record(&self.dispatcher.pool, record).ok()
    }

    /// All recorded objects, by their stored addresses.
    fn index(&self) -> Result<ObjectIndex, Failure> {
        let mut index = ObjectIndex::default();
        for record in self.draft.prior.view.load_all()? {
            if record.head.kind == Kind::Resource
                && let Some(subject) = self.subject(&record)
            {
                for object in self.of_record(&subject, &record) {
                    index.add(object);
                }
            }
        }
        Ok(index)
    }

    /// The objects that Terraform has written, and those that it has deleted. `None` if one is no
    /// longer known, as after a move or when the history was pruned.
    fn changed_by(
        &self,
        imports: &[ForeignChanges],
    ) -> Option<(Vec<ObjectDescription>, Vec<ObjectDescription>)> {
        let state = self.draft.prior.view;
        let mut written = Vec::new();
        let mut gone = Vec::new();
        for import in imports {
            let earlier = |address| {
                let record = state.load_at(address, TransactionId(import.after)).ok()??;
                Some(self.of_record(&self.subject(&record)?, &record))
            };
            for address in &import.removed {
                gone.extend(earlier(address)?);
            }
            for address in import.written() {
                let Some(record) = state.load(address).ok()? else {
                    // The record may be missing only because a later import has removed it.
                    let was_removed_later = imports
                        .iter()
                        .any(|later| later.after > import.after && later.removed.contains(address));
                    if !was_removed_later {
                        return None;
                    }
                    if !import.added.contains(address) {
                        gone.extend(earlier(address)?);
                    }
                    continue;
                };

                let subject = self.subject(&record)?;
                written.extend(self.of_record(&subject, &record));
                // A remote history has to be downloaded, so it is used only where it can add
                // something.
                let names_others =
                    subject.declares(Relation::Alters) || subject.declares(Relation::Overlaps);
                if import.replaced.contains(address) && subject.storage() != Storage::State {
                    gone.extend(earlier(address)?);
                } else if import.updated.contains(address) && names_others {
                    written.extend(earlier(address)?);
                }
            }
        }
        Some((written, gone))
    }
}
