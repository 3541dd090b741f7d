//! The records whose objects may be deleted along with another, such as the contents of a database,
//! or another resource that is the same object.
//!
//! They are marked as unverified before the first deletion starts, and stay that way until they are
//! read, either by the next round or by the next plan if this apply fails or is killed.

use std::collections::HashSet;

use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::provider::Providers;
use pravo_model::specification::Kind;
use pravo_model::state::{Change, StateError, StateView, Status};

use crate::objects::mentions::{Directory, Names};
use crate::plan::{Content, Edges, dependents};
use crate::records::{Head, LastRead, Load, Record};

/// What the deletions of one plan may affect.
#[derive(Default)]
pub(super) struct Collateral {
    has_deletions: bool,
    /// The names of the objects that are deleted or affected.
    names: Names,
    affected: HashSet<Address>,
}

impl Collateral {
    /// Also returns the changes that mark the affected records. `state` already includes the plan's
    /// moves and findings.
    pub(super) fn find(
        content: &Content,
        state: &dyn StateView,
        providers: &dyn Providers,
    ) -> Result<(Self, Vec<Change>), StateError> {
        let with_action = |is_wanted: fn(Action) -> bool| {
            content
                .targets
                .iter()
                .filter(move |target| is_wanted(target.action))
                .map(|target| target.address.clone())
        };
        let deleted: Vec<Address> = with_action(|action| {
            matches!(action, Action::Delete | Action::DeleteDeposed) || action.is_replace()
        })
        .collect();
        if deleted.is_empty() {
            return Ok(Default::default());
        }
        // The object that is kept may turn out to be the same one that is deleted.
        let affected = with_action(|action| {
            matches!(action, Action::CreateThenDelete | Action::DeleteDeposed)
        })
        .collect();
        let mut collateral = Self {
            has_deletions: true,
            names: Names::default(),
            affected,
        };

        let records = state.load_all()?;
        let resources = || {
            records
                .iter()
                .filter(|record| record.head.kind == Kind::Resource)
        };
        let mut directory = Directory::default();
        resources().for_each(|record| directory.add_record(record, providers));
        content
            .targets
            .iter()
            .filter(|target| target.kind == Kind::Resource)
            .for_each(|target| {
                directory.add_planned(
                    &target.address,
                    &target.binding.package,
                    &target.type_name,
                    &target.after,
                    providers,
                )
            });
        let mut edges: Edges = records
            .iter()
            .map(|record| (record.address.clone(), record.head.dependencies.clone()))
            .collect();
        for target in &content.targets {
            let stored = edges.entry(target.address.clone()).or_default();
            *stored = stored.union(&target.dependencies);
        }
        collateral.spread(deleted, directory, &edges);
        // An interrupted create may have left an object whose names are not known. It could be
        // inside any other object, and could contain any other.
        let is_reached = |record: &Record| {
            record.object.is_none() && collateral.affected.contains(&record.address)
        };
        if resources().any(|record| record.head.status == Status::Uncertain || is_reached(record)) {
            collateral.affected.extend(edges.keys().cloned());
        }

        let unmarked = resources().filter(|record| {
            record.object.is_some()
                && !record.head.is_unverified()
                && collateral.affected.contains(&record.address)
        });
        let marks = unmarked
            .map(|record| {
                Change::Head(
                    record.address.clone(),
                    Head {
                        last_read: LastRead::Unverified,
                        ..record.head.clone()
                    }
                    .into(),
                )
            })
            .collect();
        Ok((collateral, marks))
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

    pub(super) fn has_deletions(&self) -> bool {
        self.has_deletions
    }

    /// Whether a record that is written while deletions are still to come has to be read
    /// afterwards.
    pub(super) fn affects(&self, record: &Record) -> bool {
        record.head.kind == Kind::Resource
            && (self.affected.contains(&record.address) || self.names.are_mentioned_by(record))
    }
}
