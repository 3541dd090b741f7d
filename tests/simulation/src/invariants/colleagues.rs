//! A saved plan that is accepted neither undoes nor damages what other runs have done since.

use pravo_engine::Plan;
use pravo_model::Address;
use pravo_model::plan::Action;

use super::{Checked, Invariant, deletes};
use crate::cloud::{Cloud, Locator, have_same_settings};
use crate::store::inventory::{Entry, Inventory};

/// The work of the runs between a plan and its apply.
pub struct OtherRuns<'a> {
    pub before: &'a Inventory,
    pub after: Inventory,
    pub written: Vec<Locator>,
}

impl OtherRuns<'_> {
    /// `now` is the state after the apply of `plan`.
    pub fn check(&self, plan: &Plan, now: &Inventory, cloud: &Cloud) -> Checked {
        self.check_objects(plan)?;
        let entries = self.before.entries.iter().chain(&self.after.entries);
        entries
            .map(|entry| &entry.address)
            .try_for_each(|address| self.check_record(address, plan, now, cloud))
    }

    fn check_objects(&self, plan: &Plan) -> Checked {
        for change in &plan.document.changes {
            let (address, writes) = (
                &change.address,
                change.action == Action::Update || deletes(change),
            );
            let Some(locator) = Locator::of(&change.before).filter(|_| writes) else {
                continue;
            };
            // A second record of one object was reported when it appeared.
            let is_shared = [self.before, &self.after]
                .iter()
                .any(|state| state.entries_of(&locator).count() > 1);
            Invariant::OtherRunsAreRespected.require(
                is_shared || !self.written.contains(&locator),
                || {
                    format!(
                        "{address} is written, although another run has written {locator} since"
                    )
                },
            )?;
            let stored = change.previous.as_ref().unwrap_or(address);
            let dependent = self.after.entries.iter().find(|entry| {
                let was_written = entry
                    .current
                    .as_ref()
                    .is_some_and(|own| self.written.contains(own));
                was_written && entry.dependencies.contains(stored)
            });
            if let Some(dependent) =
                dependent.filter(|_| deletes(change) && change.deposed.is_none())
            {
                let message = format!(
                    "{address} is deleted, although {} was applied on top of it",
                    dependent.address
                );
                return Err(Invariant::OtherRunsAreRespected.violated(message));
            }
        }
        Ok(())
    }

    /// A record that they have changed stays as it is, unless the apply has read its object again.
    fn check_record(
        &self,
        address: &Address,
        plan: &Plan,
        now: &Inventory,
        cloud: &Cloud,
    ) -> Checked {
        let [before, theirs, now] = [self.before, &self.after, now]
            .map(|state| state.entries.iter().find(|entry| entry.address == *address));
        let contents =
            |entry: Option<&Entry>| entry.map(|entry| (entry.value.clone(), entry.deposed.clone()));
        let is_planned =
            plan.document.changes.iter().any(|change| {
                change.address == *address || change.previous.as_ref() == Some(address)
            });
        if is_planned || contents(before) == contents(theirs) || contents(now) == contents(theirs) {
            return Ok(());
        }
        let object = theirs.and_then(|theirs| cloud.objects.get(theirs.current.as_ref()?));
        let is_current = match (now, object) {
            (Some(now), Some(object)) => have_same_settings(&now.value, &object.value),
            (now, object) => now.is_none() && object.is_none(),
        };
        Invariant::OtherRunsAreRespected.require(is_current, || {
            format!("the record of {address}, which another run has written, is set back")
        })
    }
}
