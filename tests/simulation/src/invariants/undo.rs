//! An undo reverts what its transactions did to the cloud, and nothing else.

use std::collections::BTreeMap;

use pravo_model::Address;
use pravo_model::Value;
use pravo_model::plan::{Action, ResourceChange};
use pravo_model::state::TransactionId;

use super::{Checked, Invariant, deletes};
use crate::cloud::types::Type;
use crate::cloud::{Locator, Object, Owner, SETTINGS, have_same_settings};
use crate::store::inventory::Inventory;
use crate::world::World;

/// The cloud and the state just before a transaction.
#[derive(Clone)]
pub struct Checkpoint {
    pub inventory: Inventory,
    objects: BTreeMap<Locator, Object>,
    /// The length of [`World::written`].
    written: usize,
    /// The length of [`World::attempted`].
    attempted: usize,
    changes_by_hand: usize,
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
            attempted: world.attempted.len(),
            changes_by_hand: world.changes_by_hand,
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
        let was_written = self.written_since(world).contains(&locator)
            || self
                .attempts(&locator, world)
                .any(|attempt| attempt.action != Action::Delete);
        let address = &change.address;
        if deletes(change) && earlier.data == current.data && earlier.takeovers < current.takeovers
        {
            // No other provider can tell pravo that its create has found an object.
            // A second record was reported when it appeared.
            if current.kind != Type::Manifest || now.claims(&locator.id) > 1 {
                return Ok(());
            }
            let message = format!("the undo deletes {address}, which was only taken over");

            return Err(Invariant::UndoRevertsItsTransactions.violated(message));
        }
        // A value either stays as it is, or goes back to what it was before a plan changed it.
        let leads_back = SETTINGS.into_iter().all(|name| {
            let planned = change.after.attribute(name);
            planned == current.value.attribute(name)
                || self.was_changed_from(&locator, name, planned, world)
                || earlier.data != current.data
        });
        let keeps_data = !deletes(change) || earlier.data != current.data;
        let message = match (was_written, keeps_data) {
            (false, _) => format!("the undo changes {address}, which pravo has not changed"),
            (true, false) => format!("the undo deletes {address}, whose data was there before"),
            (true, true) if leads_back || deletes(change) => return Ok(()),
            (true, true) => format!("the undo gives {address} other values than it had"),
        };

        Err(Invariant::UndoRevertsItsTransactions.violated(message))
    }

    fn attempts<'w>(
        &self,
        locator: &Locator,
        world: &'w World,
    ) -> impl Iterator<Item = &'w ResourceChange> {
        world.attempted[self.attempted..]
            .iter()
            .filter(move |change| Locator::of(&change.before).as_ref() == Some(locator))
    }

    /// Whether a plan has shown a change of an attribute from this value.
    fn was_changed_from(
        &self,
        locator: &Locator,
        name: &str,
        value: &Value,
        world: &World,
    ) -> bool {
        self.attempts(locator, world).any(|change| {
            change.before.attribute(name) == value && change.after.attribute(name) != value
        })
    }

    pub fn written_since<'w>(&self, world: &'w World) -> &'w [Locator] {
        &world.written[self.written..]
    }

    /// Checks an object that was written since, after an undo that was complete and has warned of
    /// nothing.
    pub fn check_result(&self, locator: &Locator, world: &World) -> Checked {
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
            // What somebody has changed by hand since is meant to stay.
            (Some(earlier), Some(object))
                if was_recorded(earlier) && earlier.data == object.data =>
            {
                have_same_settings(&earlier.value, &object.value)
                    || world.changes_by_hand > self.changes_by_hand
            }
            // Losses and outdated records have checks of their own.
            _ => true,
        };
        Invariant::UndoRevertsItsTransactions.require(is_reverted, || {
            format!("the undo has not reverted {locator}")
        })
    }
}

/// Checks that the plan of an undo shows a record that it drops.
pub fn check_forgotten(address: &Address, shown: &[ResourceChange]) -> Checked {
    Invariant::NoLivingObjectIsForgotten.require(
        shown.iter().any(|change| change.address == *address),
        || format!("the undo forgets {address} without showing it"),
    )
}

/// Checks that the plan of an undo leaves an excluded address alone.
pub fn check_excluded(address: &Address, shown: &[ResourceChange]) -> Checked {
    Invariant::PlansObeyTheirLimits.require(
        shown
            .iter()
            .all(|change| change.address != *address || change.action == Action::NoOp),
        || format!("the undo changes {address} in spite of --exclude"),
    )
}
