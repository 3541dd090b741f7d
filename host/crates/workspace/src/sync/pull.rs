//! Takes the entries and outputs that Terraform has changed, each as a whole.
//!
//! This needs no variables and no providers. It is a merge only if pravo has results that it has
//! not written, as after a kill.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use pravo_diag::SourceMap;
use pravo_engine::StoredOutputs;
use pravo_engine::migrate::rule;
use pravo_engine::migrate::{ForeignRecord, Mirror};
use pravo_model::Address;
use pravo_model::specification::Kind;
use pravo_model::state::{Annotation, AnnotationKey, Change, Record, StateView};
use pravo_terraform::memory::Remembered;
use pravo_terraform::tree::Tree;
use pravo_tfstate::document::{self, TfstateEntry};
use pravo_tfstate::{Tfstate, TfstateVersion, address, marker, outputs};

use super::base::{self, AgreedDigests, Digest, Records, digests};
use super::effects::{self, RunEffects};
use super::merge::{Merge, Relation, Winner};
use super::snapshot::TfstateSnapshot;
use crate::Error;
use crate::base::outdated_outputs::{OUTDATED_OUTPUTS, OutdatedOutputs};
use crate::loader::peer::PeerFinder;

/// What brings pravo's state up to date.
#[derive(Default)]
pub(crate) struct Pulled {
    pub(super) changes: Vec<Change>,
    pub(super) annotations: Vec<Annotation>,
    /// The resources that are new or have changed, with their addresses in both programs.
    pub(crate) imported: Vec<(String, Address)>,
    pub(crate) forgotten: Vec<Address>,
}

impl Pulled {
    pub(super) fn is_empty(&self) -> bool {
        self.changes.is_empty() && self.annotations.is_empty()
    }
}

/// Computes the changes that bring pravo's state `view` up to date with Terraform's, and updates
/// the snapshot's base to match. Nothing is stored.
///
/// `tree` is the project's code, if it can be read. If `may_plan` is set, the records must be fit
/// for a plan, and not only for reading.
pub(super) fn pull(
    snapshot: &mut TfstateSnapshot,
    view: &dyn StateView,
    tree: Option<&Tree>,
    peers: &PeerFinder<'_>,
    may_plan: bool,
) -> Result<Pulled, Error> {
    let mut pulled = Pulled::default();
    let records = base::records(view)?;
    let taken = merge(snapshot, &records, view)?;
    let outputs = snapshot.base.outputs.clone();
    pulled.annotations.extend(pull_outputs(snapshot, view)?);

    // Terraform evaluates the outputs whenever it writes its state, and drops pravo's marks there.
    if view.annotation(OUTDATED_OUTPUTS)?.is_some()
        && super::SyncSetting::read(view)?.is_some()
        && snapshot.is_new_from_terraform(view)?
    {
        let cleared = OutdatedOutputs::default().annotation();
        pulled.annotations.push(cleared);
    }

    // Even if all entries are the same, Terraform may have replaced an object.
    let has_run = !snapshot.is_unrecorded_write(view)?
        && (!taken.is_empty() || snapshot.origin != TfstateVersion::read(view)?);
    if taken.is_empty() && snapshot.is_new_from_terraform(view)? {
        pulled
            .annotations
            .extend(memory_annotation(snapshot, None, view, tree, peers)?);
    }
    // A saved plan is stale after any change of the serial, so pravo's state has to show each.
    if snapshot.has_local_history && snapshot.origin != TfstateVersion::read(view)? {
        let origin = snapshot.origin.as_ref();
        let origin = origin.and_then(|origin| serde_json::to_vec(origin).ok());
        pulled
            .annotations
            .push(AnnotationKey::TerraformState.set(origin));
    }
    if taken.is_empty() && !has_run {
        return Ok(pulled);
    }
    let effects = if has_run {
        effects::of_run(
            snapshot,
            view,
            &records,
            &taken,
            outputs != snapshot.base.outputs,
        )?
    } else {
        RunEffects::Known(None)
    };

    // Replace or remove the record at each address whose entry is taken.
    let tfstate = snapshot.tfstate()?;
    let foreign: HashMap<_, _> = tfstate
        .records
        .iter()
        .filter_map(|one| Some((one.places.first()?, one)))
        .collect();
    let mut mirror = Mirror::new(&tfstate.records);
    let mut instances = HashSet::new();
    let earlier_addresses: HashMap<Digest, &Address> = taken
        .iter()
        .filter_map(|address| Some((Digest::of_object(records.get(address)?), address)))
        .collect();
    for address in &taken {
        let Some(entry) = snapshot.document.entries.get(address) else {
            snapshot.base.entries.remove(address);
            if let Some(record) = records.get(address) {
                pulled.changes.push(Change::Remove(address.clone()));
                if record.head.kind == Kind::Resource {
                    pulled.forgotten.push(address.clone());
                }
            }
            continue;
        };
        let mut record = entry_to_record(
            &mut mirror,
            address,
            entry,
            foreign.get(address).copied(),
            tree,
            may_plan,
        )
        .map_err(|why| snapshot.unusable(&format!("{}: {why}", entry.name())))?;
        if entry.is_managed() {
            if effects == RunEffects::FirstImport {
                record.head = rule::assumed(record.head);
            }
            instances.insert(record.instance.clone());
            pulled.imported.push((entry.name(), address.clone()));
        }
        snapshot
            .base
            .entries
            .insert(address.clone(), AgreedDigests::new(Some(entry), &record));

        // Terraform knows nothing of the work that pravo has left unfinished on an object, and may
        // have moved that object.
        let object = Digest::of_object(&record);
        let earlier = match records.get(address) {
            Some(old) if Digest::of_object(old) == object => Some(address),
            _ => earlier_addresses.get(&object).copied(),
        };
        if let Some(earlier) = earlier
            && let Some(stored) = view.record(earlier)?
        {
            pravo_engine::keep_unfinished_work(&stored, &mut record)?;
        }
        pulled.changes.push(Change::Put(record.into()));
    }

    // An entry names the blocks that it depends on, so it stays the same when one of them grows.
    let added = taken
        .iter()
        .filter(|address| !records.contains_key(*address));
    let grown: HashSet<_> = added
        .filter_map(|address| Some(&foreign.get(address)?.block))
        .collect();
    for (address, record) in records
        .iter()
        .filter(|(address, _)| !taken.contains(*address))
    {
        let mut head = record.head.clone();
        if effects == RunEffects::Unknown {
            head = rule::unread(head);
        }
        if let Some(one) = foreign.get(address)
            && one
                .objects
                .iter()
                .flat_map(|objects| &objects.dependencies)
                .any(|block| grown.contains(block))
        {
            head.dependencies = mirror.dependencies(one);
            head.fingerprint = None;
        }
        if head != record.head {
            pulled
                .changes
                .push(Change::Head(address.clone(), head.into()));
        }
    }

    // Terraform may have used other settings than those that pravo has stored.
    let outdated = view
        .instances()?
        .into_iter()
        .filter(|(address, _)| instances.contains(address));
    pulled
        .changes
        .extend(outdated.map(|(address, _)| Change::RemoveInstance(address)));
    let settled = rule::settled_deletions(view, &pulled.forgotten)?;
    pulled.changes.extend(settled);
    if let RunEffects::Known(list) = effects {
        pulled.annotations.extend(list);
    }
    if !taken.is_empty() {
        pulled.annotations.extend(memory_annotation(
            snapshot,
            Some(&tfstate),
            view,
            tree,
            peers,
        )?);
    }
    Ok(pulled)
}

/// Returns the addresses at which Terraform's version is taken, and fails if there is a conflict.
///
/// Where pravo's version stays, the base is set so that the record counts as unwritten, which makes
/// the next push write it.
fn merge(
    snapshot: &mut TfstateSnapshot,
    records: &Records,
    view: &dyn StateView,
) -> Result<BTreeSet<Address>, Error> {
    let relation = if snapshot.is_unrecorded_write(view)? {
        Relation::OwnWrite
    } else {
        Relation::Synced
    };
    let document = &snapshot.document;
    let merge = Merge {
        base: &snapshot.base,
        document,
        records,
        interrupted: rule::interruptions(view)?,
        relation,
    };

    let mut base = snapshot.base.clone();
    let mut taken = BTreeSet::new();
    let mut conflicts = BTreeMap::new();
    for (address, change) in merge.changes() {
        match (change.winner, change.after) {
            (Winner::Terraform, _) => _ = taken.insert(address),
            (Winner::Pravo, Some((_, entry))) => {
                _ = base.entries.insert(address, AgreedDigests::outdated(entry));
            }
            (Winner::Pravo, None) => _ = base.entries.remove(&address),
            (Winner::Conflict, _) => {
                let conflict = merge.conflict(&address, Some(&change));
                conflicts.insert(address, conflict);
            }
        }
    }

    // If either program has moved an object, it would have two records, and a plan would destroy
    // one.
    let entries = taken
        .iter()
        .filter_map(|address| document.entries.get(address));
    let objects: HashSet<_> = entries
        .filter(|entry| entry.is_managed())
        .map(Digest::of_entry_object)
        .collect();
    let own = base
        .unwritten(records)
        .filter(|address| !taken.contains(*address))
        .filter_map(|address| records.get(address));
    for record in own {
        if record.head.kind == Kind::Resource && objects.contains(&Digest::of_object(record)) {
            let conflict = merge.conflict(&record.address, None);
            conflicts.insert(record.address.clone(), conflict);
        }
    }

    if !conflicts.is_empty() {
        return Err(Error::new(
            conflicts.into_values().collect(),
            SourceMap::new(),
        ));
    }
    snapshot.base = base;
    Ok(taken)
}

/// Converts an entry to a record. `foreign` is the same entry as the importer has decoded it.
fn entry_to_record(
    mirror: &mut Mirror<'_>,
    address: &Address,
    entry: &TfstateEntry,
    foreign: Option<&ForeignRecord>,
    tree: Option<&Tree>,
    may_plan: bool,
) -> Result<Record, String> {
    let foreign = foreign.ok_or("it is malformed")?;
    // OpenTofu names a provider with `for_each` in each object. That can be read, but not planned.
    let name = match (entry.provider(), entry.objects.first()) {
        ("", Some(object)) if !may_plan => document::text(object, "provider"),
        (shared, _) => shared,
    };
    let provider = address::provider(name, tree)
        .ok_or("pravo does not understand the address of its provider")?;
    Ok(mirror.record(
        address.clone(),
        foreign,
        foreign.objects.as_ref()?,
        provider,
    ))
}

/// Takes the outputs that Terraform has added, changed or removed, and updates the base. Returns
/// the annotation that stores them, unless nothing has changed.
///
/// Changes are measured against the base, so an output that only pravo has changed keeps its stored
/// value. If pravo has no stored outputs and Terraform's state has entries, an annotation is
/// returned even without a change.
fn pull_outputs(
    snapshot: &mut TfstateSnapshot,
    view: &dyn StateView,
) -> Result<Option<Annotation>, Error> {
    let stored = StoredOutputs::read(view)?;
    let theirs = &snapshot.document.outputs;
    let now = digests(&outputs::normalised(theirs));
    let before = std::mem::replace(&mut snapshot.base.outputs, now.clone());
    // Entries that pravo has written itself, as in `state mv`, say nothing about outputs.
    let version = snapshot.document.version();
    let has_nothing_to_tell = snapshot.document.entries.is_empty()
        || (now.is_empty() && marker::unmarked(version) != version);
    if now == before && (stored.is_some() || has_nothing_to_tell) {
        return Ok(None);
    }
    let mut stored = stored.unwrap_or_default();
    stored
        .0
        .retain(|name, _| now.contains_key(name.as_str()) || !before.contains_key(name.as_str()));
    for (name, output) in theirs
        .iter()
        .filter(|(name, _)| now.get(*name) != before.get(*name))
    {
        let malformed = || snapshot.unusable(&format!("its output {name:?} is malformed"));
        stored
            .0
            .insert(name.into(), outputs::of_json(output).ok_or_else(malformed)?);
    }
    stored.annotation().map(Some).map_err(Error::of)
}

/// The annotation that updates the evaluation's memory with the program that has written the
/// snapshot, and with `objects` if entries were taken. `None` if nothing changes.
///
/// The memory is what the evaluation of Terraform's code keeps between runs. Its peer is the
/// release of Terraform or OpenTofu whose behaviour pravo follows.
fn memory_annotation(
    snapshot: &TfstateSnapshot,
    objects: Option<&Tfstate>,
    view: &dyn StateView,
    tree: Option<&Tree>,
    peers: &PeerFinder<'_>,
) -> Result<Option<Annotation>, Error> {
    const KEY: AnnotationKey = AnnotationKey::EvaluationMemory;
    let stored: Option<Remembered> = KEY.read_json(view)?;
    let document = &snapshot.document;
    let earlier = stored.as_ref().map(Remembered::peer);
    let providers = document.entries.values().map(TfstateEntry::provider);
    let writer = peers.writer(document.version(), providers, tree, earlier);
    let mut remembered = stored.unwrap_or_else(|| Remembered::following(peers.peer_of_new_state()));
    match (objects, writer) {
        (Some(tfstate), _) => remembered = tfstate.remembered(remembered, writer),
        (None, Some(peer)) if writer != earlier => remembered.follow(peer),
        (None, _) => return Ok(None),
    }
    Ok(KEY.update(view, serde_json::to_vec(&remembered).ok())?)
}
