//! Imports a later version of a state that is not synced. That is a pull which is never followed by
//! a push: the same [`Merge`] decides whose version stays.
//!
//! The two states may have been apart for long, so this also stops wherever the next plan would
//! destroy an object that either program may have moved or forgotten.

use std::collections::{BTreeMap, HashMap, HashSet};

use pravo_diag::{Diagnostic, SourceMap, Subcommand, message};
use pravo_engine::Engine;
use pravo_engine::migrate::{Conversions, Fate, ForeignProviders, ForeignRecord, Migration, rule};
use pravo_model::Address;
use pravo_model::specification::Kind;
use pravo_model::state::{Change, StateView};
use pravo_tfstate::Tfstate;
use pravo_tfstate::document::TfstateDocument;

use super::import_base;
use crate::sync::base::{self, AgreedDigests, Digest, SyncBase};
use crate::sync::merge::{
    EntryChange, Merge, Relation, Theirs, Winner, import_conflict, keep_ours,
};
use crate::{Error, Workspace};

type Changes<'a> = BTreeMap<Address, EntryChange<'a>>;

/// Terraform's state, and how it has come about.
pub(super) struct LaterImport<'a> {
    pub(super) tfstate: &'a Tfstate,
    /// The same state, without its data sources. A plan reads those again.
    pub(super) document: &'a TfstateDocument,
    pub(super) providers: &'a ForeignProviders,
    pub(super) relation: Relation,
}

impl LaterImport<'_> {
    /// Takes what Terraform has done since the last import, and returns that with the new base.
    /// Writes nothing.
    pub(super) async fn merge(
        &self,
        workspace: &Workspace,
        engine: &Engine<'_>,
    ) -> Result<(Migration, SyncBase), Error> {
        let view = &*workspace.view()?;
        let records = &base::records(view)?;
        let state = (self.tfstate, self.document);
        let stored = import_base::read(view, records, state, self.providers)?;
        let has_base = stored.is_some();
        let merge = Merge {
            base: &stored.unwrap_or_default(),
            document: self.document,
            records,
            interrupted: rule::interruptions(view)?,
            relation: self.relation,
        };
        let changes = merge.changes();

        // Only the entries that differ from the base have to be converted.
        let targets: HashMap<&Address, &Address> = changes
            .iter()
            .filter_map(|(address, change)| Some((change.after?.0, address)))
            .collect();
        let is_changed = |one: &ForeignRecord| {
            let address = one.places.first();
            one.kind == Kind::Resource
                && address.is_none_or(|address| targets.contains_key(address))
        };
        let conversions = engine
            .convert_some(view, &self.tfstate.records, self.providers, is_changed)
            .await
            .map_err(|failure| workspace.loaded.with_sources(failure))?;

        let doubts = Doubts {
            merge: &merge,
            changes: &changes,
            declared: &conversions.declared,
            has_base,
        };
        let conflicts = doubts.conflicts();
        if !conflicts.is_empty() {
            return Err(Error::new(conflicts, SourceMap::new()));
        }
        self.take_changes(&merge, &changes, &targets, conversions, view)
    }

    /// Builds the changes to pravo's state. `targets` has the address of the record for each entry
    /// that has changed.
    fn take_changes(
        &self,
        merge: &Merge<'_>,
        changes: &Changes<'_>,
        targets: &HashMap<&Address, &Address>,
        mut conversions: Conversions<'_>,
        view: &dyn StateView,
    ) -> Result<(Migration, SyncBase), Error> {
        let mut migration = conversions.migration;
        let mut next = SyncBase::of_import(self.document, [], view)?;
        let mut heads: BTreeMap<_, _> = view.heads()?.into_iter().collect();
        let mut edits = Vec::new();

        let arrived = arrivals(changes);
        for (address, change) in changes {
            if change.winner == Winner::Terraform
                && change.after.is_none()
                && let Some(record) = merge.records.get(address)
            {
                if !arrived.contains(&Digest::of_object(record)) {
                    migration.forgotten.push(address.clone());
                }
                heads.remove(address);
                edits.push(Change::Remove(address.clone()));
            }
        }

        let forgotten: HashSet<_> = migration.forgotten.iter().collect();
        for one in &self.tfstate.records {
            let name = one.name.as_str();
            let own_address = one.places.first();
            let fate = match (conversions.records.remove(name), own_address) {
                (Some(Err(refusal)), _) => refusal,
                (Some(Ok(mut record)), Some(own)) => {
                    record.address = targets.get(own).copied().unwrap_or(own).clone();
                    let address = record.address.clone();
                    let agreed = AgreedDigests::new(self.document.entries.get(own), &record);
                    next.entries
                        .insert(own.clone(), agreed.recorded_at(&address, own));
                    heads.remove(&address);
                    edits.push(Change::Put(record.into()));
                    Fate::Imported(address)
                }
                (None, Some(own)) if let Some(agreed) = merge.base.entries.get(own) => {
                    next.entries.insert(own.clone(), agreed.clone());
                    let address = agreed.record_address(own);

                    // Terraform records indirect dependencies too, so they outlast the resource in
                    // between.
                    if !forgotten.is_empty()
                        && let Some(head) = heads.get_mut(address)
                        && head.dependencies.iter().any(|to| forgotten.contains(to))
                        && let Some(foreign) = conversions.dependencies.get(name)
                    {
                        head.dependencies = head.dependencies.union(foreign);
                    }
                    Fate::Present(address.clone())
                }
                _ => Fate::Unplaced,
            };
            migration.fates.push(fate);
        }

        if edits.is_empty() {
            migration.locations = None;
        }
        edits.extend(rule::settled_deletions(view, &migration.forgotten)?);
        let kept = heads.into_iter();
        edits.extend(kept.map(|(address, head)| Change::Head(address, rule::unread(head).into())));
        edits.append(&mut migration.changes);
        migration.changes = edits;
        Ok((migration, next))
    }
}

/// Finds everything that the user has to decide before the import.
struct Doubts<'a> {
    merge: &'a Merge<'a>,
    changes: &'a Changes<'a>,
    /// The addresses whose records the next plan keeps, there or after a move.
    declared: &'a HashSet<Address>,
    /// Without a base, nothing shows who has moved or forgotten an object.
    has_base: bool,
}

impl Doubts<'_> {
    fn conflicts(&self) -> Vec<Diagnostic> {
        // The objects that pravo no longer has where the base has them.
        let mut gone = HashMap::new();
        for (address, change) in self.changes {
            let object = self.merge.records.get(address).map(Digest::of_object);
            if let Some(before) = change.before
                && object.as_ref() != Some(&before.object)
            {
                gone.insert(&before.object, address);
            }
        }

        let about_entries =
            self.changes
                .iter()
                .filter_map(|(address, change)| match change.winner {
                    Winner::Conflict => Some(self.merge.conflict(address, Some(change))),
                    Winner::Terraform => self.doubt_about_entry(address, change, &gone),
                    Winner::Pravo => None,
                });
        about_entries
            .chain(self.doubts_about_records(&gone))
            .collect()
    }

    /// Refuses an entry that brings back an object which pravo has replaced, moved or forgotten.
    fn doubt_about_entry(
        &self,
        address: &Address,
        change: &EntryChange<'_>,
        gone: &HashMap<&Digest, &Address>,
    ) -> Option<Diagnostic> {
        let (_, entry) = change.after?;
        if change.theirs != Theirs::OtherObject {
            return None;
        }
        let name = entry.name();
        let from = gone.get(&Digest::of_entry_object(entry));

        if from.is_some_and(|from| self.merge.records.contains_key(*from)) {
            let why = format!("Terraform has an object at {name} that pravo has replaced");
            return Some(import_conflict(&why, keep_ours(&name)));
        }
        if !self.declared.contains(address) && (from.is_some() || !self.has_base) {
            return Some(import_conflict(
                &format!("{name} is not declared, and pravo may have moved or forgotten it"),
                message!("check the code and the variables; {}", keep_ours(&name)),
            ));
        }
        None
    }

    /// The next plan would destroy a record that nothing declares. This refuses that if Terraform
    /// may have moved or forgotten the object.
    fn doubts_about_records(&self, gone: &HashMap<&Digest, &Address>) -> Vec<Diagnostic> {
        let Merge { base, records, .. } = self.merge;
        let arrived = arrivals(self.changes);
        let agreed: HashSet<_> = base
            .entries
            .iter()
            .map(|(address, agreed)| agreed.record_address(address))
            .collect();

        let mut doubts = Vec::new();
        for (address, record) in *records {
            let change = self.changes.get(address);
            let is_terraforms = match change {
                Some(change) => change.after.is_some() || change.winner == Winner::Terraform,
                None => agreed.contains(address),
            };
            if record.head.kind != Kind::Resource
                || is_terraforms
                || self.declared.contains(address)
            {
                continue;
            }

            let object = Digest::of_object(record);
            let is_doubtful = self.merge.relation == Relation::Exported
                || !self.has_base
                || change.is_some()
                || gone.contains_key(&object)
                || arrived.contains(&object);
            if is_doubtful {
                doubts.push(import_conflict(
                    &format!(
                        "{address} is not declared, and Terraform may have moved or forgotten it"
                    ),
                    message!(
                        "check the variables; to forget it, run {}; to destroy it, keep its block \
                         until after the import",
                        Subcommand::StateRm.with_quoted(address)
                    ),
                ));
            }
        }
        doubts
    }
}

/// The objects in Terraform's entries that are new or have changed.
fn arrivals(changes: &Changes<'_>) -> HashSet<Digest> {
    let entries = changes.values().filter_map(|change| change.after);
    entries
        .map(|(_, entry)| Digest::of_entry_object(entry))
        .collect()
}
