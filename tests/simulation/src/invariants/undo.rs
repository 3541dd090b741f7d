//! An undo reverts what its transactions did to the cloud, and nothing else.

use std::collections::BTreeMap;

use pravo_model::Address;
use pravo_model::plan::{Action, ResourceChange};
use pravo_model::state::TransactionId;

use super::{Checked, Invariant, Violation, deletes};
use crate::cloud::types::Type;
use crate::cloud::{Locator, Object, Owner, have_same_settings};
use crate::known_failures::Evidence;
use crate::store::inventory::{Entry, Inventory};
use crate::world::World;

/// The cloud and the state just before a transaction.
#[derive(Clone)]
pub struct Checkpoint {
    pub inventory: Inventory,
    objects: BTreeMap<Locator, Object>,
    /// The length of [`World::written`].
    written: usize,
}

impl Checkpoint {
    pub fn new(world: &World, inventory: &Inventory) -> Self {
        let objects = world
            .cloud
            .objects
            .iter()
            .filter(|(_, object)| object.owner != Owner::Stranger);
        Self {
            inventory: inventory.clone(),
            objects: objects
                .map(|(locator, object)| (locator.clone(), object.clone()))
                .collect(),
            written: world.written.len(),
        }
    }

    pub fn transaction(&self) -> TransactionId {
        TransactionId(self.inventory.last_transaction.map_or(1, |last| last.0 + 1))
    }

    /// Checks a change that is meant to lead back here. `now` is the present state.
    pub fn check_change(&self, change: &ResourceChange, now: &Inventory, world: &World) -> Checked {
        let writes = change.action == Action::Update || deletes(change) && change.deposed.is_none();
        let Some(locator) = Locator::of(&change.before).filter(|_| writes) else {
            return Ok(());
        };
        let Some((earlier, current)) = self
            .objects
            .get(&locator)
            .zip(world.cloud.objects.get(&locator))
        else {
            return Ok(());
        };
        let was_written = self.written_since(world).contains(&locator);
        let address = &change.address;
        if deletes(change) && earlier.data == current.data && earlier.takeovers < current.takeovers
        {
            // No other provider can tell pravo that its create has found an object.
            // A second record was reported when it appeared.
            if current.kind != Type::Manifest || now.claims(&locator.id) > 1 {
                return Ok(());
            }
            let message = format!("the undo deletes {address}, which was only taken over");
            let is_result_recorded = now.names(&locator);
            return Err(Invariant::UndoRevertsItsTransactions
                .violated(message)
                .with(Evidence::DeletedTakeover { is_result_recorded }));
        }
        let leads_back = have_same_settings(&change.after, &earlier.value);
        let keeps_data = !deletes(change) || earlier.data != current.data;
        let message = match (was_written, keeps_data) {
            (false, _) => format!("the undo changes {address}, which pravo has not changed"),
            (true, false) => format!("the undo deletes {address}, whose data was there before"),
            (true, true) if leads_back || deletes(change) => return Ok(()),
            (true, true) => format!("the undo gives {address} other values than it had"),
        };
        let record = self
            .inventory
            .entries_of(&locator)
            .find(|entry| have_same_settings(&entry.value, &change.after));
        Err(Invariant::UndoRevertsItsTransactions
            .violated(message)
            .with(Evidence::WrongUndo {
                was_written,
                restores_earlier_record: record.is_some(),
                record_was_outdated: !leads_back,
                record_has_changed: record.is_some_and(|then| {
                    now.entries_of(&locator)
                        .any(|entry| entry.value != then.value)
                }),
            }))
    }

    /// Checks that the plan of an undo shows a record that it drops.
    pub fn check_forgotten(
        &self,
        address: &Address,
        shown: &[ResourceChange],
        now: &Inventory,
    ) -> Checked {
        if shown.iter().any(|change| change.address == *address) {
            return Ok(());
        }
        let mut entries = self.inventory.entries.iter().chain(&now.entries);
        let is_dependency =
            entries.any(|entry| entry.dependencies.iter().any(|used| used == address));
        Err(Invariant::NoLivingObjectIsForgotten
            .violated(format!("the undo forgets {address} without showing it"))
            .with(Evidence::HiddenForget { is_dependency }))
    }

    pub fn written_since<'w>(&self, world: &'w World) -> &'w [Locator] {
        &world.written[self.written..]
    }

    /// Checks an object that was written since, after an undo that was complete and has warned of
    /// nothing. `undone` is the state that the undo has started from.
    pub fn check_result(
        &self,
        locator: &Locator,
        shown: &[ResourceChange],
        undone: &Inventory,
        world: &World,
    ) -> Checked {
        let was_recorded = |earlier: &Object| {
            self.inventory
                .entries_of(locator)
                .any(|entry| have_same_settings(&entry.value, &earlier.value))
        };
        let is_reverted = match (self.objects.get(locator), world.cloud.objects.get(locator)) {
            // An undo does not finish what an interrupted run has left open.
            _ if self.inventory.has_intents => true,
            // An object that had been lost and was created again matches its earlier record.
            (None, Some(object)) => !object.is_from_pravo() || self.inventory.names(locator),
            (Some(earlier), Some(object)) if was_recorded(earlier) => {
                have_same_settings(&earlier.value, &object.value)
            }
            // Losses and outdated records have checks of their own.
            _ => true,
        };
        if is_reverted {
            return Ok(());
        }
        let violation = Invariant::UndoRevertsItsTransactions
            .violated(format!("the undo has not reverted {locator}"));
        let evidence = self.why_not_reverted(locator, shown, undone, world);
        Err(Violation {
            evidence,
            ..violation
        })
    }

    fn why_not_reverted(
        &self,
        locator: &Locator,
        shown: &[ResourceChange],
        undone: &Inventory,
        world: &World,
    ) -> Option<Evidence> {
        if is_used_by_undone_import(locator, shown, undone) {
            return Some(Evidence::UsedByUndoneImport);
        }
        let object = &world.cloud.objects[locator];
        let Some(earlier) = self.objects.get(locator) else {
            return matches!(object.owner, Owner::Requested(_))
                .then_some(Evidence::UncertainCreate);
        };
        let entry = undone.entries_of(locator).next()?;
        let is_skipped = shown.iter().all(|change| change.address != entry.address);
        let is_member = |other: &Entry| {
            other.kind == Type::Membership
                && other.value.attribute("parent").as_str() == Some(&locator.id)
        };
        is_skipped.then(|| Evidence::SkippedByUndo {
            was_replaced: earlier.data != object.data,
            is_change_recorded: !have_same_settings(&entry.value, &earlier.value),
            has_members: undone.entries.iter().any(is_member),
        })
    }
}

/// Whether an undo has no change for an object that an import, which it reverts, depends on.
pub fn is_used_by_undone_import(
    locator: &Locator,
    shown: &[ResourceChange],
    undone: &Inventory,
) -> bool {
    let action_of = |entry: &Entry| {
        shown
            .iter()
            .rfind(|change| change.address == entry.address)
            .map(|change| change.action)
    };
    let imports = undone
        .entries
        .iter()
        .filter(|entry| entry.kind == Type::Manifest && action_of(entry) == Some(Action::Forget));
    imports
        .flat_map(|import| import.dependencies.iter())
        .any(|used| {
            undone
                .entries_of(locator)
                .any(|entry| entry.address == *used && action_of(entry).is_none())
        })
}
