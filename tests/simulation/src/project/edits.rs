//! The edits that an operator makes to a project.

use std::mem::replace;

use pravo_model::Address;

use crate::cloud::types::Type;
use crate::project::{
    Aim, Home, Id, Instance, Link, Login, Note, Password, Project, Resource, address,
};
use crate::provider::schema::Profile;

#[derive(Clone, Debug, PartialEq)]
pub enum Edit {
    Add(Id, Box<Resource>),
    Set(Id, Setting),
    Rename {
        resource: Id,
        to: Address,
        handover: Handover,
    },
    /// Whatever referred to the resource stops doing so, or goes too if it cannot stand alone.
    Remove(Id),
    /// Likewise, but its object is to stay.
    Forget(Id),
    /// Like `Remove`, but its code stays, as if a loop had lost its key.
    DropKey(Id),
    AddInstance(Id, Instance),
    /// Its resources go with it.
    RemoveInstance(Id),
    RenameInstance {
        from: Id,
        to: Id,
    },
    Point(Id, Aim),
}

/// How a renamed resource asks for the object of its old address.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Handover {
    None,
    /// With `$from` or a `moved` block.
    Move,
    Import,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Setting {
    Password(Password),
    Name(String),
    Size(i64),
    Note(Note),
    Parent(Option<(Id, Link)>),
    Instance(Id),
    CreateBeforeDestroy(bool),
    PreventDestroy(bool),
    ReplaceTriggeredBy(Option<Id>),
}

impl Project {
    /// Makes an edit, unless it is not possible in this project. That keeps a history meaningful
    /// when the shrinker drops some of its steps.
    pub fn edit(&mut self, edit: &Edit) -> bool {
        let mut edited = self.clone();
        let is_possible = edited.try_edit(edit).is_some() && edited.is_valid();
        if is_possible {
            *self = edited;
        }
        is_possible
    }

    /// The edit that reverts another one. `self` is the project before both.
    pub fn inverse(&self, edit: &Edit) -> Option<Edit> {
        Some(match edit {
            Edit::Add(id, _) => Edit::Remove(*id),
            Edit::Remove(id) | Edit::Forget(id) | Edit::DropKey(id) => {
                Edit::Add(*id, Box::new(self.resources.get(id)?.clone()))
            }
            Edit::Set(id, setting) => {
                Edit::Set(*id, self.resources.get(id)?.clone().set(setting.clone())?)
            }
            Edit::Rename {
                resource, handover, ..
            } => Edit::Rename {
                resource: *resource,
                to: self.resources.get(resource)?.address.clone(),
                handover: *handover,
            },
            Edit::Point(id, _) => Edit::Point(*id, self.instances.get(id)?.aim),
            Edit::AddInstance(..) | Edit::RemoveInstance(_) | Edit::RenameInstance { .. } => {
                return None;
            }
        })
    }

    fn try_edit(&mut self, edit: &Edit) -> Option<()> {
        match edit {
            Edit::Add(id, resource) => {
                self.release(&resource.address);
                self.forgotten
                    .retain(|address| !resource.from.contains(address));
                self.resources.insert(*id, (**resource).clone());
            }
            Edit::Set(id, setting) => {
                _ = self
                    .resources
                    .get_mut(id)?
                    .set(setting.clone())
                    .filter(|old| old != setting)?
            }
            Edit::Rename {
                resource,
                to,
                handover,
            } => self.rename(*resource, to, *handover)?,
            Edit::Forget(id) => {
                let resource = self.resources.get(id)?;
                self.forgotten
                    .extend(resource.from.iter().chain([&resource.address]).cloned());
                self.remove(*id)?;
            }
            Edit::DropKey(id) => {
                let resource = self.resources.get(id)?;
                if resource.prevent_destroy {
                    self.protected_without_body.insert(resource.address.clone());
                }
                self.remove(*id)?;
            }
            Edit::Remove(id) => self.remove(*id)?,
            Edit::AddInstance(id, instance) => self.add_instance(*id, *instance)?,
            Edit::RemoveInstance(id) => {
                self.instances
                    .get_mut(id)
                    .filter(|instance| instance.present && *id != self.root)?
                    .retire();
                let own: Vec<Id> = self
                    .resources
                    .iter()
                    .filter(|(_, resource)| resource.instance == *id)
                    .map(|(id, _)| *id)
                    .collect();
                own.into_iter()
                    .try_for_each(|resource| self.remove(resource))?;
            }
            Edit::RenameInstance { from, to } => self.rename_instance(*from, *to)?,
            Edit::Point(id, aim) => {
                self.instances
                    .get_mut(id)
                    .filter(|instance| instance.can_aim(*aim))?
                    .aim = *aim
            }
        }
        Some(())
    }

    fn rename(&mut self, id: Id, to: &Address, handover: Handover) -> Option<()> {
        self.release(to);
        let object_id = self.object_id(self.resources.get(&id)?);
        let resource = self
            .resources
            .get_mut(&id)
            .filter(|resource| resource.address != *to)?;
        let old = replace(&mut resource.address, to.clone());
        if handover != Handover::Move || self.profile != Profile::Terraform {
            resource.from.clear();
        }
        match handover {
            Handover::None => {}
            Handover::Move => resource.from.insert(0, old),
            Handover::Import => resource.import = Some(object_id?),
        }
        Some(())
    }

    /// An address that is used again can no longer be forgotten, or be the source of a move.
    fn release(&mut self, address: &Address) {
        self.resources
            .values_mut()
            .for_each(|resource| resource.from.retain(|from| from != address));
        self.forgotten.remove(address);
        self.protected_without_body.remove(address);
    }

    fn remove(&mut self, id: Id) -> Option<()> {
        self.resources
            .remove(&id)
            .filter(|resource| !resource.kind.configures_providers())?;
        let needs_it = |other: &Resource| {
            other.parent.is_some_and(|(parent, _)| parent == id)
                && (other.kind == Type::Manifest || !other.kind.fits_in(None))
        };
        while let Some((&content, _)) = self.resources.iter().find(|(_, other)| needs_it(other)) {
            self.remove(content)?;
        }
        for other in self.resources.values_mut() {
            if other.password == Password::CopyOf(id) {
                other.password = Password::Ignored;
            }
            other.parent.take_if(|(parent, _)| *parent == id);
            other.replace_triggered_by.take_if(|source| *source == id);
            if other.note == Note::IdOf(id) {
                other.note = Note::Text(0);
            }
        }
        Some(())
    }

    /// The first instance becomes the root, and must not need another.
    fn add_instance(&mut self, id: Id, instance: Instance) -> Option<()> {
        if self.instances.is_empty() {
            matches!(
                (instance.home, instance.login),
                (Home::Region(..), Login::Profile | Login::Literal)
            )
            .then_some(())?;
            self.root = id;
        }
        let cluster = if let Home::Cluster(cluster) = instance.home {
            Some((cluster, Type::Cluster))
        } else {
            None
        };
        let key = if let Login::Key(key) = instance.login {
            Some((key, Type::Key))
        } else {
            None
        };
        for (id, kind) in cluster.into_iter().chain(key) {
            self.resources.insert(
                id,
                Resource::new(
                    address(&format!("{}{id}", kind.name())),
                    kind,
                    self.root,
                    instance.account().to_owned(),
                ),
            );
        }
        self.instances.insert(id, instance);
        Some(())
    }

    fn rename_instance(&mut self, from: Id, to: Id) -> Option<()> {
        let old = self
            .instances
            .get_mut(&from)
            .filter(|instance| instance.present)?;
        let new = *old;
        old.retire();
        self.instances.insert(to, new);
        self.resources
            .values_mut()
            .filter(|resource| resource.instance == from)
            .for_each(|resource| resource.instance = to);
        if self.root == from {
            self.root = to;
        }
        Some(())
    }
}

impl Resource {
    /// Returns the previous setting.
    fn set(&mut self, setting: Setting) -> Option<Setting> {
        // An import would now name another object than the rest of the resource.
        if matches!(setting, Setting::Name(_) | Setting::Parent(_)) {
            self.import = None;
        }
        Some(match setting {
            Setting::Name(_) | Setting::Instance(_) if self.kind.configures_providers() => {
                return None;
            }
            Setting::Name(name) => Setting::Name(replace(&mut self.name, name)),
            Setting::Instance(instance) => Setting::Instance(replace(&mut self.instance, instance)),
            Setting::Size(size) => Setting::Size(replace(&mut self.size, size)),
            Setting::Note(note) => Setting::Note(replace(&mut self.note, note)),
            Setting::Parent(parent) => Setting::Parent(replace(&mut self.parent, parent)),
            Setting::CreateBeforeDestroy(on) => {
                Setting::CreateBeforeDestroy(replace(&mut self.create_before_destroy, on))
            }
            Setting::PreventDestroy(on) => {
                Setting::PreventDestroy(replace(&mut self.prevent_destroy, on))
            }
            Setting::Password(password) => Setting::Password(replace(&mut self.password, password)),
            Setting::ReplaceTriggeredBy(source) => {
                Setting::ReplaceTriggeredBy(replace(&mut self.replace_triggered_by, source))
            }
        })
    }
}

impl Instance {
    fn retire(&mut self) {
        self.present = false;
        if self.is_astray() {
            self.aim = Aim::Home;
        }
    }

    fn can_aim(&self, aim: Aim) -> bool {
        let is_regional = matches!(self.home, Home::Region(..));
        self.present
            && aim != self.aim
            && match aim {
                Aim::Home | Aim::WrongRegion => true,
                Aim::HomeByAnotherEndpoint => is_regional,
                Aim::HomeByAnotherProfile => self.login == Login::Profile,
                Aim::WrongAccount => is_regional && !matches!(self.login, Login::Key(_)),
            }
    }
}
