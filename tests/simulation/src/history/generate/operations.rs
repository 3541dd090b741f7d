//! Histories about running a project in one place: targets, imports, moves, rollbacks, changes by
//! hand, and two people who work at the same time.

use pravo_model::Address;

use super::{Generator, Proposal};
use crate::cloud::types::Type;
use crate::cloud::{ACCOUNTS, NAMES, REGIONS, object_name};
use crate::history::{History, Options, Person, Step};
use crate::project::edits::{Edit, Handover, Setting};
use crate::project::{Aim, Home, Id, Instance, Login, Password, Resource, address};
use crate::provider::schema::Profile;

/// The kinds of edits, with their weights.
pub(super) const EDITS: [(u32, Proposal); 12] = [
    (6, Generator::add_of_any_type),
    (5, Generator::remove),
    (1, |this| Some(Edit::Forget(this.resource()?))),
    (4, Generator::hand_over),
    (1, Generator::change_name),
    (4, |this| this.set(|this| Setting::Size(this.rng.i64(0..3)))),
    (7, |this| this.set(|this| Setting::Note(this.note()))),
    (1, |this| this.set(|this| Setting::Parent(this.parent()))),
    (1, |this| {
        this.set(|this| Setting::CreateBeforeDestroy(this.chance(80)))
    }),
    (1, |this| {
        this.set(|this| Setting::PreventDestroy(this.chance(70)))
    }),
    (1, |this| {
        this.set(|this| Setting::ReplaceTriggeredBy(this.resource()))
    }),
    (2, |this| this.undo.clone()),
];

type Edits = [(u32, Proposal)];

/// Adds a few steps that belong together.
type Task = fn(&mut Generator, &Edits);

/// What people do, with its weight.
const TASKS: [(u32, Task); 9] = [
    (6, Generator::change),
    (3, Generator::change_in_part),
    (3, Generator::change_and_undo),
    (3, Generator::work_on_branches),
    (1, Generator::lose_the_state),
    (2, |this, _| this.take_over()),
    (4, |this, _| this.set_password()),
    (1, |this, _| this.meddle()),
    (1, |this, _| this.steps.push(Step::Converge)),
];

pub fn history(profile: Profile, seed: u64) -> History {
    let mut generator = Generator::new(profile, seed);
    let (edits, tasks) = (generator.skew(EDITS), generator.skew(TASKS));
    let parallelism = generator.pick([1, 2, 10]);
    generator.start_project();
    for _ in 0..generator.rng.u32(3..=5) {
        generator.pick_weighted(&tasks)(&mut generator, &edits);
    }
    generator.finish(parallelism)
}

impl Generator {
    fn start_project(&mut self) {
        for _ in 0..self.pick([1, 1, 2]) {
            self.edit(Self::add_instance_at_home);
        }
        for _ in 0..self.rng.u32(3..=6) {
            self.edit(Self::add_of_any_type);
        }
        self.apply(Options::default());
    }

    fn apply(&mut self, options: Options) {
        let conditions = self.conditions(25);
        self.steps.push(Step::Apply(options, conditions));
    }

    pub(super) fn make_edits(&mut self, edits: &Edits, most: u32) {
        for _ in 0..self.rng.u32(1..=most) {
            let proposal = self.pick_weighted(edits);
            self.edit(proposal);
        }
    }

    fn change(&mut self, edits: &Edits) {
        self.make_edits(edits, 2);
        let options = self.options();
        self.apply(options);
    }

    /// The target may be a group, or an address that the edits have removed.
    fn change_in_part(&mut self, edits: &Edits) {
        let target = self
            .resource()
            .map(|id| self.project.resources[&id].clone());
        let is_group = self.project.profile == Profile::Terraform && self.chance(40);
        let target = target.map(|resource| {
            if is_group {
                address(resource.kind.name())
            } else {
                resource.address
            }
        });
        self.make_edits(edits, 4);
        self.apply(Options {
            target,
            ..Options::default()
        });
    }

    fn change_and_undo(&mut self, edits: &Edits) {
        self.change(edits);
        let undo = Step::Undo(self.pick([1, 1, 1, 2, 3]), self.conditions(15));
        self.steps.push(undo);
    }

    fn work_on_branches(&mut self, edits: &Edits) {
        let mut people = [Person::Alice, Person::Bob];
        for person in people {
            let propose = self.pick_weighted(edits);
            let branch =
                (0..20).find_map(|_| propose(self).filter(|edit| self.project.clone().edit(edit)));
            self.save_plan(person, branch);
        }
        self.rng.shuffle(&mut people);
        for person in people {
            if self.chance(20) {
                self.change(edits);
            }
            self.apply_saved_plan(person);
        }
    }

    fn lose_the_state(&mut self, edits: &Edits) {
        let checkout = self.project.clone();
        self.steps.push(Step::BackUp);
        self.change(edits);
        self.steps.push(Step::Restore);
        (self.project, self.undo) = (checkout, None);
    }

    fn take_over(&mut self) {
        self.edit(Self::add_of_any_type);
        let imports = self.chance(60);
        self.steps.push(Step::CreateByHand {
            resource: self.last_id,
            imports,
        });
        self.apply(Options {
            adopt: !imports,
            ..Options::default()
        });
    }

    fn set_password(&mut self) {
        let resource = self.resource_with_password();
        self.steps.extend(resource.map(Step::SetPassword));
    }

    fn meddle(&mut self) {
        self.steps.push(Step::Drift {
            position: self.rng.usize(0..8),
            deletes: self.rng.bool(),
        });
    }

    fn add_instance_at_home(&mut self) -> Option<Edit> {
        let instance = Instance {
            home: Home::Region(REGIONS[0], ACCOUNTS[0]),
            login: self.pick([Login::Literal, Login::DataSource, Login::Ephemeral]),
            aim: Aim::Home,
            present: true,
        };
        Some(Edit::AddInstance(self.fresh_id(), instance))
    }

    pub(super) fn add_of_any_type(&mut self) -> Option<Edit> {
        use Type::*;
        let parent = self.parent();
        let kind = match parent.map(|(parent, _)| self.project.resources[&parent].kind) {
            _ if self.project.profile == Profile::Kubernetes => Manifest,
            Some(Role) => Membership,
            Some(_) => self.pick([Entry, Entry, Grant, Grant, Grant, Database, Network]),
            None => self.pick([Database, Database, Database, Role, Entry, Network]),
        };
        let name = object_name(kind, self.rng.u32(0..NAMES));
        let copy = self
            .resource_with_password()
            .map_or(Password::Ignored, Password::CopyOf);
        let resource = Resource {
            parent,
            note: self.note(),
            password: self.pick([Password::Unset, Password::Ignored, copy]),
            create_before_destroy: self.chance(10),
            prevent_destroy: self.chance(8),
            ..Resource::new(self.address_for(kind), kind, self.instance()?, name)
        };
        Some(Edit::Add(self.fresh_id(), Box::new(resource)))
    }

    fn hand_over(&mut self) -> Option<Edit> {
        let resource = self.resource()?;
        Some(Edit::Rename {
            resource,
            to: self.address_for(self.project.resources[&resource].kind),
            handover: self.pick([
                Handover::None,
                Handover::Move,
                Handover::Move,
                Handover::Import,
            ]),
        })
    }

    /// The address of a block starts with its type.
    fn address_for(&mut self, kind: Type) -> Address {
        let name = self.address();
        if self.project.profile == Profile::Terraform {
            address(&format!("{}.{name}", kind.name()))
        } else {
            name
        }
    }

    fn resource_with_password(&mut self) -> Option<Id> {
        let resources = self
            .project
            .present_resources()
            .filter(|(_, resource)| resource.password == Password::Ignored);
        self.rng.choice(Vec::from_iter(resources.map(|(id, _)| id)))
    }
}
