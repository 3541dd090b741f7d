//! Imports a later version of a state that has been imported before.
//!
//! This is a three-way merge with the [`Baseline`]. What only one program has changed stays as that
//! program left it. Where the states disagree about which object belongs at an address, or where a
//! wrong guess would let the next plan destroy an object, the user has to decide.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::sync::Arc;

use futures::StreamExt as _;
use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::Address;
use pravo_model::specification::Kind;
use pravo_model::state::{Change, StateView, Status};

use super::baseline::{Baseline, Entry};
use super::edges::Edges;
use super::object_key::{Digest, ObjectKey};
use super::placement::Placement;
use super::{Fate, ForeignProviders, ForeignRecord, Migration, PARALLELISM, convert};
use crate::engine::Engine;
use crate::providers::pool::Pool;
use crate::records::{LastRead, Load as _, Record};
use crate::run::failure::Failure;

impl Engine<'_> {
    /// Merges what the other program has done since the last import. Writes nothing.
    ///
    /// If the state `was_exported`, that program may also have let go of objects that pravo
    /// created.
    #[doc(hidden)]
    pub async fn catch_up(
        &self,
        state: &dyn StateView,
        foreign: &[ForeignRecord],
        providers: &ForeignProviders,
        was_exported: bool,
    ) -> Result<Migration, Failure> {
        let pool = Pool::new(Arc::clone(&self.providers));
        let placement =
            Placement::find(self.front_end, &pool, state, foreign, Some(providers)).await?;
        let (baseline, mut edges) = (Baseline::read(state)?, Edges::new(&placement));
        let mut merge = Merge::new(state, &placement, baseline.as_ref())?;

        let mut fates = vec![Fate::Unplaced; foreign.len()];
        let mut changed = Vec::new();
        for (one, fate) in foreign.iter().zip(&mut fates) {
            if let Some(entry) = baseline
                .as_ref()
                .and_then(|baseline| baseline.unchanged(one))
            {
                merge.next.entries.insert(one.name.clone(), entry.clone());
                *fate = Fate::Present(entry.address.clone());
            } else if one.kind == Kind::Resource {
                changed.push((one, fate));
            }
        }
        let conversions: Vec<_> = changed
            .iter()
            .map(|(one, _)| convert(&pool, &placement, one))
            .collect();
        let converted: Vec<_> = futures::stream::iter(conversions)
            .buffered(PARALLELISM)
            .collect()
            .await;

        let (mut added, mut diagnostics) = (Vec::new(), Vec::new());
        for ((one, fate), converted) in changed.into_iter().zip(converted) {
            let (_, mut record, warnings) = match converted {
                Ok(converted) => converted,
                Err(refusal) => {
                    *fate = refusal;
                    continue;
                }
            };
            diagnostics.extend(warnings);
            edges.add(one, &mut record.head.dependencies);
            match merge.same_in_baseline(one, &record) {
                Some(entry) => *fate = merge.update(one, record, &entry.address),
                None => added.push((one, record, fate)),
            }
        }
        // A move or a replacement is a removal and an addition, so the removals make room first.
        merge.remove_departed();
        for (one, record, fate) in added {
            *fate = merge.add(one, record);
        }
        merge.check_undeclared(was_exported);
        if was_exported {
            merge.distrust_own();
        }

        let mut migration = merge.finish()?;
        if !migration.changes.is_empty() {
            migration.locations = placement.locations(&pool, state)?;
        }
        migration.changes.extend(placement.changed_instances(&pool));
        Ok(Migration {
            fates,
            diagnostics,
            sources: placement.sources.clone(),
            ..migration
        })
    }
}

struct Merge<'a> {
    baseline: Option<&'a Baseline>,
    /// The baseline after this import.
    next: Baseline,
    /// pravo's resources, with the changes so far.
    records: BTreeMap<Address, Record>,
    /// The addresses whose records the next plan keeps, there or after a move.
    declared: HashSet<&'a Address>,
    /// The addresses with a change whose outcome is not known.
    unsettled: BTreeSet<Address>,
    /// The addresses whose records have been written or removed.
    written: BTreeSet<Address>,
    /// The objects whose records have been removed, with their addresses.
    removed: Vec<(Address, Digest)>,
    /// The objects that have left their address in both states.
    left_both: HashSet<&'a Digest>,
    /// The addresses that the other program has vacated, where pravo seems to have another object.
    vacated: HashSet<&'a Address>,
    /// The objects that have been added or updated.
    added: HashSet<Digest>,
    conflicts: Vec<Diagnostic>,
}

impl<'a> Merge<'a> {
    fn new(
        state: &dyn StateView,
        placement: &'a Placement<'_>,
        baseline: Option<&'a Baseline>,
    ) -> Result<Self, Failure> {
        let records: BTreeMap<_, _> = state
            .load_all()?
            .into_iter()
            .filter(|record| record.head.kind == Kind::Resource)
            .map(|record| (record.address.clone(), record))
            .collect();
        let uncertain = records
            .values()
            .filter(|record| record.head.status == Status::Uncertain)
            .map(|record| record.address.clone());
        let interrupted = state.intents()?.into_iter().map(|intent| intent.address);
        Ok(Self {
            baseline,
            next: Baseline::empty(state)?,
            declared: placement
                .bodies
                .values()
                .flat_map(|body| placement.earlier_addresses(body).chain([&body.address]))
                .collect(),
            unsettled: uncertain.chain(interrupted).collect(),
            records,
            written: BTreeSet::new(),
            removed: Vec::new(),
            left_both: HashSet::new(),
            vacated: HashSet::new(),
            added: HashSet::new(),
            conflicts: Vec::new(),
        })
    }

    fn same_in_baseline(&self, foreign: &ForeignRecord, record: &Record) -> Option<&'a Entry> {
        self.baseline?
            .entries
            .get(&foreign.name)
            .filter(|entry| entry.object.is_same_object(&ObjectKey::of(record)))
    }

    fn holds(&self, address: &Address, object: &ObjectKey) -> bool {
        self.records
            .get(address)
            .is_some_and(|ours| ObjectKey::of(ours).is_same_object(object))
    }

    /// Takes the other program's version of an object, unless pravo has replaced, destroyed or
    /// forgotten it. Either version may be the later one, so the next plan reads the object.
    fn update(&mut self, foreign: &ForeignRecord, theirs: Record, address: &Address) -> Fate {
        self.next.add(foreign, &theirs, address);
        let is_held = self.holds(address, &ObjectKey::of(&theirs));
        let Some(ours) = self.records.get_mut(address).filter(|_| is_held) else {
            return Fate::Present(address.clone());
        };
        self.added.insert(ObjectKey::of(&theirs).identity().clone());
        ours.deposed
            .retain(|old| theirs.deposed.iter().all(|other| other.key != old.key));
        ours.deposed.extend(theirs.deposed);
        ours.object = theirs.object;
        ours.head.status = theirs.head.status;
        ours.head.has_deposed = !ours.deposed.is_empty();
        ours.head.fingerprint = None;
        ours.head.last_read = LastRead::Never;
        self.written.insert(address.clone());
        Fate::Imported(address.clone())
    }

    /// Removes the records of the objects that are no longer at their address in the other state.
    fn remove_departed(&mut self) {
        for (
            name,
            Entry {
                address, object, ..
            },
        ) in self
            .baseline
            .into_iter()
            .flat_map(|baseline| &baseline.entries)
        {
            if self.next.entries.contains_key(name) {
                continue;
            }
            if self.holds(address, object) {
                self.records.remove(address);
                self.written.insert(address.clone());
                self.removed
                    .push((address.clone(), object.identity().clone()));
            } else {
                self.left_both.insert(object.identity());
                self.vacated.insert(address);
            }
        }
    }

    /// Adds an object that is new at its address in the other state.
    fn add(&mut self, foreign: &ForeignRecord, theirs: Record) -> Fate {
        let (address, object, name) = (
            theirs.address.clone(),
            ObjectKey::of(&theirs),
            &foreign.name,
        );
        if self.holds(&address, &object) {
            return self.update(foreign, theirs, &address);
        }

        if self.records.contains_key(&address) {
            self.conflict(
                format!("Terraform and pravo have different objects for {name}"),
                format!(
                    "to keep Terraform's, run pravo state rm '{address}'; to keep pravo's, run \
                     terraform state rm '{name}'. Neither destroys the other object"
                ),
            );
        } else if self.left_both.contains(object.identity()) {
            self.conflict(
                format!(
                    "Terraform has moved an object to {name} that pravo has replaced, destroyed \
                     or forgotten"
                ),
                format!("to go on with what pravo has, run terraform state rm '{name}'"),
            );
        } else if self.baseline.is_none() && !self.declared.contains(&address) {
            self.conflict(
                format!("{name} is not declared, and pravo may have moved or forgotten it"),
                format!(
                    "check the variables; if it is out of date, run terraform state rm '{name}'"
                ),
            );
        }
        self.next.add(foreign, &theirs, &address);
        self.added.insert(object.identity().clone());
        self.written.insert(address.clone());
        self.records.insert(address.clone(), theirs);
        Fate::Imported(address)
    }

    /// The next plan destroys what is not declared. That must not hit an object which the other
    /// program may have moved or let go.
    fn check_undeclared(&mut self, was_exported: bool) {
        let theirs = self.next.addresses();
        let doubtful: Vec<Address> = self
            .records
            .iter()
            .filter(|(address, _)| !self.declared.contains(address) && !theirs.contains(address))
            .filter(|(address, record)| {
                let object = ObjectKey::of(record);
                was_exported
                    || self.baseline.is_none()
                    || self.vacated.contains(address)
                    || self.left_both.contains(object.identity())
                    || self.added.contains(object.identity())
            })
            .map(|(address, _)| address.clone())
            .collect();
        for address in doubtful {
            self.conflict(
                format!("{address} is not declared, and Terraform may have moved or forgotten it"),
                format!(
                    "check the variables; to forget it, run pravo state rm '{address}'; to \
                     destroy it, keep its block until after the import"
                ),
            );
        }
    }

    /// Has the next plan read the objects that only pravo has. After an export, the other program may
    /// have destroyed them.
    fn distrust_own(&mut self) {
        let theirs = self.next.addresses();
        for (address, record) in &mut self.records {
            if !theirs.contains(address) && !self.unsettled.contains(address) {
                (record.head.fingerprint, record.head.last_read) = (None, LastRead::Never);
                self.written.insert(address.clone());
            }
        }
    }

    fn conflict(&mut self, summary: String, help: String) {
        let error = Diagnostic::error(
            "tfstate.conflict",
            format!("nothing was imported: {summary}"),
        );
        self.conflicts.push(error.with_help(help));
    }

    fn finish(mut self) -> Result<Migration, Failure> {
        for address in &self.written & &self.unsettled {
            self.conflict(
                format!("Terraform has changed {address}, where an apply of pravo was interrupted"),
                format!("check the object; pravo state rm '{address}' drops what pravo knows"),
            );
        }
        if !self.conflicts.is_empty() {
            return Err(Failure::new(self.conflicts, SourceMap::new()));
        }
        let forgotten = self
            .removed
            .into_iter()
            .filter(|(address, object)| {
                !self.records.contains_key(address) && !self.added.contains(object)
            })
            .map(|(address, _)| address)
            .collect();
        let change = |address| match self.records.remove(&address) {
            Some(record) => Change::Put(record.into()),
            None => Change::Remove(address),
        };
        Ok(Migration {
            changes: self.written.into_iter().map(change).collect(),
            forgotten,
            baseline: Some(self.next.annotation()),
            ..Migration::default()
        })
    }
}
