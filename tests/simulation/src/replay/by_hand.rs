//! What people do to the cloud without pravo.

use pravo_model::Value;

use super::{Pending, Replay};
use crate::cloud::types::Type;
use crate::cloud::{Locator, Owner, with};
use crate::project::{Id, Password};
use crate::provider::kubernetes;

impl Replay {
    pub fn drift(&mut self, position: usize, deletes: bool) {
        let mut world = self.machine.world.lock();
        let managed = world.cloud.objects.iter().filter(|(_, object)| {
            object.owner == Owner::Pravo && !object.kind.configures_providers()
        });
        let managed: Vec<Locator> = managed.map(|(locator, _)| locator.clone()).collect();
        let Some(locator) = managed.iter().cycle().nth(position) else {
            return;
        };
        world.count("outside changes");
        world.log(|| {
            format!(
                "  {locator} is {}",
                if deletes { "deleted" } else { "changed" }
            )
        });
        if deletes {
            world.cloud.delete(locator);
        } else {
            world
                .cloud
                .objects
                .entry(locator.clone())
                .and_modify(|object| object.value = with(&object.value, "note", "meddled"));
        }
        (self.drifted, self.pending) = (true, Pending::Anything);
    }

    pub fn set_password(&mut self, source: Id) {
        self.passwords_set += 1;
        let password = format!("password-{}", self.passwords_set);
        let mut world = self.machine.world.lock();
        for (id, resource) in self.project.present_resources() {
            if (id == source || resource.password == Password::CopyOf(source))
                && let Some(locator) = self.machine.inventory.locate(&self.project, id)
                && let Some(object) = world.cloud.objects.get_mut(&locator)
            {
                object.value = with(&object.value, "password", password.as_str());
                world.count("passwords set by hand");
                (self.drifted, self.pending) = (true, Pending::Anything);
            }
        }
    }

    pub fn create_by_hand(&mut self, id: Id, imports: bool) {
        let Some(created) = self.try_to_create(id) else {
            return;
        };
        self.count("objects created by hand");
        self.pending = Pending::Anything;
        self.project
            .resources
            .entry(id)
            .and_modify(|resource| resource.import = imports.then_some(created.id));
    }

    /// Creates nothing if the parent is missing or the name is taken.
    pub(super) fn try_to_create(&self, id: Id) -> Option<Locator> {
        let (project, inventory) = (&self.project, &self.machine.inventory);
        let resource = project.resources.get(&id)?;
        let mut value = with(
            &Value::object(inventory.specified(project, resource)),
            "password",
            "chosen by hand",
        );
        if resource.kind == Type::Manifest {
            value = with(&value, "kind", kubernetes::kind(resource.parent.is_some()));
        }
        let (place, parent) = (
            value.attribute("place").as_str()?,
            value.attribute("parent").as_str(),
        );
        let cloud = &mut self.machine.world.lock().cloud;
        let is_taken = resource.kind.id(parent, &resource.name).is_some_and(|id| {
            let locator = Locator {
                place: place.to_owned(),
                id,
            };
            cloud.objects.contains_key(&locator) || inventory.names(&locator)
        });
        if is_taken || parent.is_some() != resource.parent.is_some() {
            return None;
        }
        Locator::of(
            &cloud
                .create(place, resource.kind, &value, Owner::Operator)
                .ok()?,
        )
    }
}
