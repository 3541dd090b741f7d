//! `import`, `taint` and `-refresh-only`, which change records but no objects.

use super::{Pending, Replay};
use crate::history::{Conditions, Options};
use crate::invariants::Checked;
use crate::project::Id;
use crate::world::Process;

impl Replay {
    pub fn import(&mut self, id: Id, conditions: &Conditions) -> Checked {
        let Some(resource) = self.project.resources.get(&id) else {
            return Ok(());
        };
        let address = resource.address.clone();
        let has_record = self
            .machine
            .inventory
            .entries
            .iter()
            .any(|entry| entry.address == address);
        let Some(created) = (!has_record).then(|| self.try_to_create(id)).flatten() else {
            return Ok(());
        };
        self.count("import commands");
        self.pending = Pending::Anything;
        let options = Options {
            import: Some((address, created.id)),
            ..Options::default()
        };
        self.apply(&options, conditions)
    }

    pub fn taint(&mut self, id: Id) {
        let resource = self.project.resources.get(&id);
        if resource.is_some_and(|resource| self.machine.taint(&resource.address)) {
            self.count("tainted objects");
            self.pending = Pending::Anything;
        }
    }

    pub fn refresh_only(&mut self, conditions: &Conditions) -> Checked {
        if self.machine.inventory.last_transaction.is_none() {
            return Ok(());
        }
        self.correct_undetectable_aims();
        self.machine.world.lock().process = Process::new(&conditions.troubles, conditions.pace);
        if self.machine.accept_drift(&self.project)? {
            self.count("accepted refreshes");
            // From now on, an ordinary plan has to show what differs from the specification.
            self.drifted &= self.machine.inventory.has_intents;
        }
        Ok(())
    }
}
