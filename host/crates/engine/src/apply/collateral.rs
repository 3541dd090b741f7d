//! The records whose objects may be deleted along with another, such as the contents of a database,
//! or another resource that is the same object.
//!
//! They are marked as unverified before the first deletion starts, and stay that way until they are
//! read, either by the next round or by the next plan if this apply fails or is killed.

use std::collections::HashSet;

use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::provider::{Providers, Storage};
use pravo_model::specification::Kind;
use pravo_model::state::Status;

use crate::objects::mentions::{Directory, Names};
use crate::plan::{Content, Edges, dependents};
use crate::records::Record;

/// What the deletions of one plan may affect.
#[derive(Default)]
pub(super) struct Collateral {
    /// The names of the objects that are deleted or affected.
    names: Names,
    pub(super) affected: HashSet<Address>,
}

impl Collateral {
    /// `records` already include the plan's moves and findings.
    pub(super) fn find(content: &Content, records: &[Record], providers: &dyn Providers) -> Self {
        let is_real = |record: &&Record| {
            record.head.kind == Kind::Resource
                && providers.storage(&record.binding.package, &record.type_name) != Storage::State
        };
        let real: HashSet<_> = records
            .iter()
            .filter(is_real)
            .map(|record| &record.address)
            .collect();
        let deletions = content
            .targets
            .iter()
            .filter(|target| target.deletes() && real.contains(&target.address));
        let deleted = Vec::from_iter(deletions.clone().map(|target| target.address.clone()));
        if deleted.is_empty() {
            return Self::default();
        }
        let mut collateral = Self::around(deleted, content, records, providers);
        collateral
            .affected
            .extend(content.basis.at_risk.iter().cloned());
        // The object that is kept may turn out to be the same one that is deleted.
        let kept = deletions.filter(|target| {
            matches!(
                target.action,
                Action::CreateThenDelete | Action::DeleteDeposed
            )
        });
        collateral
            .affected
            .extend(kept.map(|target| target.address.clone()));
        // An interrupted create may have left an object whose names are not known. It could be
        // inside any other object, and could contain any other.
        let is_unknown = |record: &Record| {
            record.head.status == Status::Uncertain
                || record.object.is_none() && collateral.affected.contains(&record.address)
        };
        if records.iter().any(is_unknown) {
            let planned = content.targets.iter().map(|target| &target.address);
            collateral
                .affected
                .extend(real.into_iter().chain(planned).cloned());
        }
        for record in records.iter().filter(|record| !is_real(record)) {
            collateral.affected.remove(&record.address);
        }
        collateral
    }

    /// Whatever depends on these addresses or mentions their objects, directly or not.
    pub(super) fn around(
        start: Vec<Address>,
        content: &Content,
        records: &[Record],
        providers: &dyn Providers,
    ) -> Self {
        let (mut directory, mut edges) = (Directory::default(), Edges::new());
        for record in records {
            if record.head.kind == Kind::Resource {
                directory.add_record(record, providers);
            }
            edges.insert(record.address.clone(), record.head.dependencies.clone());
        }
        for target in &content.targets {
            if target.kind == Kind::Resource {
                directory.add_planned(
                    &target.address,
                    &target.binding.package,
                    &target.type_name,
                    &target.after,
                    providers,
                );
            }
            let stored = edges.entry(target.address.clone()).or_default();
            *stored = stored.union(&target.dependencies);
        }
        let mut collateral = Self::default();
        collateral.spread(start, directory, &edges);
        collateral
    }

    /// Alternates between following names and dependencies, since an object that is deleted with
    /// another also loses its own contents.
    fn spread(&mut self, mut going: Vec<Address>, mut directory: Directory<'_>, edges: &Edges) {
        while !going.is_empty() {
            let mut next = 0;
            while let Some(address) = going.get(next) {
                let namesakes = directory.take(address, &mut self.names);
                going.extend(
                    namesakes
                        .into_iter()
                        .filter(|namesake| self.affected.insert(namesake.clone())),
                );
                next += 1;
            }
            going = dependents(&going, edges)
                .into_iter()
                .filter(|dependent| self.affected.insert(dependent.clone()))
                .collect();
        }
    }

    /// Whether a record that is written while deletions are still to come has to be read
    /// afterwards.
    pub(super) fn affects(&self, record: &Record) -> bool {
        record.head.kind == Kind::Resource
            && (self.affected.contains(&record.address) || self.names.are_mentioned_by(record))
    }
}
