//! How the operator carries out each piece of advice. They can look at the cloud, and never tell
//! pravo anything untrue.

use pravo_diag::Diagnostic;
use pravo_model::Address;

use crate::cloud::types::Type;
use crate::cloud::{Locator, Owner};
use crate::history::Options;
use crate::project::{Aim, Home, Id, Resource, address};
use crate::replay::Replay;
use crate::store::inventory::Entry;

impl Replay {
    /// Gives new resources the records of removed ones whose objects they are.
    pub fn add_moves(&mut self) {
        let inventory = &self.machine.inventory;
        for entry in &inventory.entries {
            let Some(old) = entry
                .current
                .as_ref()
                .filter(|_| self.project.claimant(&entry.address).is_none())
            else {
                continue;
            };
            let is_successor = |(_, new): &(Id, &Resource)| {
                inventory
                    .entries
                    .iter()
                    .all(|entry| entry.address != new.address)
                    && new.name == old.id
                    && self.place(self.project.home(new)).as_ref() == Some(&old.place)
            };
            let Some((id, _)) = self.project.present_resources().find(is_successor) else {
                continue;
            };
            self.advise("advice: add $from");
            self.project
                .resources
                .entry(id)
                .and_modify(|resource| resource.from = vec![entry.address.clone()]);
        }
    }

    /// A record cannot move to an address whose create is still in doubt.
    pub fn forget_retried(&mut self, retried: &[Address]) {
        for address in retried {
            let is_empty = |entry: &Entry| {
                entry.address == *address && entry.current.is_none() && entry.deposed.is_empty()
            };
            if self.machine.inventory.entries.iter().any(is_empty) && self.stray(address).is_none()
            {
                self.advise("advice: state rm");
                self.machine.remove_record(address.clone());
            }
        }
    }

    /// pravo does not promise to delete an object first if it has `create_before_destroy`, or
    /// belongs to another instance.
    pub fn choose_free_names(&mut self) {
        let is_taken = |(id, new): &(Id, &Resource)| {
            let wanted = self.place(self.project.home(new)).map(|place| Locator {
                place,
                id: new.name.clone(),
            });
            let is_another = |entry: &&Entry| {
                self.project
                    .claimant(&entry.address)
                    .is_none_or(|(claimant, _)| claimant != *id)
            };
            let mut holders = self
                .machine
                .inventory
                .entries
                .iter()
                .filter(is_another)
                .filter(|entry| wanted.is_some() && entry.current == wanted);
            let is_deposed = self
                .machine
                .inventory
                .entries
                .iter()
                .any(|entry| entry.deposed.iter().any(|old| Some(old) == wanted.as_ref()));
            is_deposed
                || holders.any(|entry| {
                    entry.create_before_destroy
                        || self.project.instance_at(&entry.instance) != new.instance
                        || self.instance_for(entry) != new.instance
                })
        };
        for id in self
            .project
            .present_resources()
            .filter(is_taken)
            .map(|(id, _)| id)
            .collect::<Vec<_>>()
        {
            self.advise("advice: choose a name that is free");
            self.project
                .resources
                .entry(id)
                .and_modify(|resource| resource.name += &format!("-{id}"));
        }
    }

    /// Gives a resource a name that no other resource has.
    pub fn rename_object(&mut self, address: &Address) {
        if let Some((id, _)) = self.project.claimant(address) {
            self.advise("advice: choose a name that is free");
            self.project
                .resources
                .entry(id)
                .and_modify(|resource| resource.name += &format!("-{id}"));
        }
    }

    /// Accepts the loss of the contents that a plan cannot replace.
    pub fn forget_lost_contents(&mut self, errors: &[Diagnostic]) {
        let lists = errors
            .iter()
            .filter(|error| error.code == "plan.contained")
            .filter_map(|error| error.summary.split_once(" would also delete "));
        let names = lists.flat_map(|(_, lost)| lost.split([',', ' ']));
        for name in names {
            let claimant = self.project.present_resources();
            let earlier: Vec<Address> = claimant
                .filter(|(_, resource)| resource.address.as_str() == name)
                .flat_map(|(_, resource)| resource.from.clone())
                .collect();
            let entries = self.machine.inventory.entries.iter();
            let recorded: Vec<Address> = entries
                .map(|entry| entry.address.clone())
                .filter(|address| address.as_str() == name || earlier.contains(address))
                .collect();
            for address in recorded {
                self.advise("advice: accept the loss with state rm");
                self.machine.remove_record(address);
            }
        }
    }

    /// An instance that is still there may read something that does not exist yet. Only an apply
    /// can create that.
    pub fn configure_instances(&mut self, options: &mut Options) {
        let needed = self
            .machine
            .inventory
            .entries
            .iter()
            .map(|entry| self.project.instance_at(&entry.instance));
        let missing: Vec<Id> = needed
            .filter(|id| !self.project.instances[id].present)
            .collect();
        if missing.is_empty() {
            self.advise("advice: apply before destroying");
            options.destroy = false;
        }
        for id in missing {
            self.advise("advice: keep the instance until its resources are gone");
            self.project
                .instances
                .entry(id)
                .and_modify(|instance| instance.present = true);
        }
    }

    /// The object that an interrupted create left behind, if any.
    fn stray(&self, address: &Address) -> Option<Locator> {
        let id = self.project.claimant(address).map(|(id, _)| id);
        let is_meant = |asked: &Address| {
            asked == address || id.is_some() && self.project.claimant(asked).map(|(id, _)| id) == id
        };
        let world = self.machine.world.lock();
        let stray = world.cloud.objects.iter().find(
            |(_, object)| matches!(&object.owner, Owner::Requested(asked) if is_meant(asked)),
        );
        stray.map(|(locator, _)| locator.clone())
    }

    pub fn settle_uncertain(&mut self, address: Address, options: &mut Options) {
        let claimant = self.project.claimant(&address).filter(|_| !options.destroy);
        let adoption = claimant
            .zip(self.stray(&address))
            .filter(|((_, resource), stray)| {
                self.machine.world.lock().cloud.objects[stray].kind == resource.kind
                    && self.place(self.project.home(resource)).as_ref() == Some(&stray.place)
            });
        let Some(((id, _), stray)) = adoption else {
            return self.retry(address, options);
        };
        self.advise("advice: $import");
        self.project
            .resources
            .entry(id)
            .and_modify(|resource| resource.import = Some(stray.id));
    }

    /// Deletes by hand whatever an interrupted create left behind, and tells pravo that there is no
    /// object.
    fn retry(&mut self, address: Address, options: &mut Options) {
        self.advise("advice: --retry");
        if let Some(stray) = self.stray(&address) {
            self.drifted |= !self.machine.world.lock().cloud.delete(&stray).is_empty();
        }
        options.retry.push(address);
    }

    fn place(&self, home: Home) -> Option<String> {
        self.machine.inventory.place(&self.project, home)
    }

    /// The instance that pravo would use for a record.
    fn instance_for(&self, entry: &Entry) -> Id {
        self.project.claimant(&entry.address).map_or_else(
            || self.project.instance_at(&entry.instance),
            |(_, resource)| resource.instance,
        )
    }

    /// Reverts whatever points to a different place, or else confirms that the place of the named
    /// instances is the same.
    pub fn settle_locations(&mut self, named: Vec<Address>, options: &mut Options) {
        let has_left = named
            .iter()
            .any(|instance| !self.project.instances[&self.project.instance_at(instance)].present);
        if self.point_back() || self.recreate_moved_resources() {
            return;
        }
        if has_left {
            return self.configure_instances(options);
        }
        options.relocate = named;
        self.advise("advice: --relocate");
        self.give_up_old_clusters();
    }

    /// An object cannot move to another place, so its resource gets a new address: the old object
    /// is deleted, and a new one is created.
    fn recreate_moved_resources(&mut self) -> bool {
        let home = |id: Id| self.project.instances[&id].home;
        let has_moved = |entry: &&Entry| {
            home(self.project.instance_at(&entry.instance)) != home(self.instance_for(entry))
        };
        let moved = self
            .machine
            .inventory
            .entries
            .iter()
            .filter(has_moved)
            .filter_map(|entry| self.project.claimant(&entry.address));
        let moved: Vec<Id> = moved.map(|(id, _)| id).collect();
        for id in &moved {
            self.advise("advice: a new address for a resource in a new place");
            self.give_new_address(*id);
        }
        !moved.is_empty()
    }

    fn give_new_address(&mut self, id: Id) {
        self.project.resources.entry(id).and_modify(|resource| {
            resource.address = address(&format!("{}_{id}", resource.address));
            resource.from.clear();
        });
    }

    /// A resource that has an object cannot adopt another.
    pub fn adopt_at_new_address(&mut self, address: &Address) {
        if let Some((id, _)) = self.project.claimant(address) {
            self.advise("advice: a new address for an existing object");
            self.give_new_address(id);
        }
    }

    /// Imports the unmanaged databases whose names the project wants.
    pub fn import_existing(&mut self) {
        let unmanaged = self
            .machine
            .world
            .lock()
            .cloud
            .find(|_, object| object.owner == Owner::Operator && object.kind == Type::Database);
        for locator in unmanaged {
            let Some((id, _)) = self
                .project
                .present_resources()
                .find(|(_, resource)| resource.name == locator.id)
            else {
                continue;
            };
            self.advise("advice: import the object that is in the way");
            self.project
                .resources
                .entry(id)
                .and_modify(|resource| resource.import = Some(locator.id));
        }
    }

    /// pravo refuses to delete a namespace whose contents are to stay, so the operator does.
    pub fn delete_namespace(&mut self, address: &Address) {
        self.advise("advice: delete the namespace by hand");
        let claimant = self.project.claimant(address).map(|(_, resource)| resource);
        let recorded = self.machine.inventory.entries.iter().filter(|entry| {
            entry.address == *address
                || claimant.is_some_and(|resource| resource.from.contains(&entry.address))
        });
        let names: Vec<&str> = recorded
            .filter_map(|entry| entry.value.attribute("id").as_str())
            .chain(claimant.map(|resource| resource.name.as_str()))
            .collect();
        let cloud = &mut self.machine.world.lock().cloud;
        for namespace in cloud.find(|locator, _| names.contains(&locator.id.as_str())) {
            cloud.delete(&namespace);
        }
        self.drifted = true;
    }

    /// The contents of a cluster that has a successor are deleted with that cluster, so pravo need
    /// not delete them.
    fn give_up_old_clusters(&mut self) {
        let current: Vec<String> = self
            .project
            .instances
            .values()
            .filter_map(|instance| self.place(instance.home))
            .collect();
        let mut world = self.machine.world.lock();
        let recorded = self
            .machine
            .inventory
            .entries
            .iter()
            .flat_map(|entry| entry.current.iter().chain(&entry.deposed));
        world.former_clusters.extend(
            recorded
                .map(|locator| locator.place.clone())
                .filter(|place| !current.contains(place)),
        );
        let left_behind = world.cloud.objects.iter_mut().filter(|(locator, object)| {
            object.owner != Owner::Stranger && !current.contains(&locator.place)
        });
        left_behind.for_each(|(_, object)| object.owner = Owner::Nobody);
    }

    /// No provider can connect to a cluster that is gone, so the records of its contents are
    /// removed by hand.
    pub fn forget_vanished_clusters(&mut self) {
        let has_vanished =
            |locator: &Locator| !self.machine.world.lock().cloud.has_place(&locator.place);
        let lost = self
            .machine
            .inventory
            .entries
            .iter()
            .filter(|entry| entry.current.iter().chain(&entry.deposed).any(has_vanished));
        for address in lost.map(|entry| entry.address.clone()).collect::<Vec<_>>() {
            self.advise("advice: state rm");
            self.machine.remove_record(address);
        }
    }

    /// A run that was killed may have deleted a key and kept its record. Only an apply creates a
    /// new one.
    pub fn replace_vanished_keys(&mut self, options: &mut Options) {
        let mut keys = self
            .machine
            .inventory
            .entries
            .iter()
            .filter(|entry| entry.kind == Type::Key)
            .flat_map(|entry| &entry.current);
        if keys.any(|key| !self.machine.world.lock().cloud.objects.contains_key(key)) {
            self.advise("advice: apply before destroying");
            options.destroy = false;
        }
    }

    pub fn point_back(&mut self) -> bool {
        let astray: Vec<Id> = self
            .project
            .present_instances()
            .filter(|(_, instance)| instance.is_astray())
            .map(|(id, _)| id)
            .collect();
        astray
            .iter()
            .for_each(|id| self.point_home(*id, "advice: point the provider back"));
        !astray.is_empty()
    }

    fn point_home(&mut self, id: Id, reason: &'static str) {
        self.advise(reason);
        self.project
            .instances
            .entry(id)
            .and_modify(|instance| instance.aim = Aim::Home);
    }

    /// Without a record, pravo cannot know where an instance belongs. It could not detect such a
    /// mistake, so the operator does not make one.
    pub fn correct_undetectable_aims(&mut self) {
        let has_record = |id: Id| {
            self.machine
                .inventory
                .entries
                .iter()
                .any(|entry| entry.current.is_some() && self.instance_for(entry) == id)
        };
        let astray = self
            .project
            .present_instances()
            .filter(|(id, instance)| instance.is_astray() && !has_record(*id));
        for id in astray.map(|(id, _)| id).collect::<Vec<_>>() {
            self.point_home(id, "wrong aims taken back for lack of records");
        }
    }
}
