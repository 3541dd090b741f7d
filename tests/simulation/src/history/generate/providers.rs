//! Histories about provider instances: their locations, their credentials, and the resources that
//! they are configured from.
//!
//! Some seeds are kept as regression tests, so the sequence of random choices must stay as it is.

use super::{Generator, Proposal};
use crate::cloud::types::Type;
use crate::cloud::{ACCOUNTS, NAMES, REGIONS, object_name};
use crate::history::{History, Options, Person, Step};
use crate::project::edits::{Edit, Handover, Setting};
use crate::project::{Aim, Home, Instance, Login, Resource, address};
use crate::provider::schema::Profile;

/// The kinds of edits, with their weights.
const EDITS: [(u32, Proposal); 16] = [
    (4, Generator::add),
    (3, Generator::remove),
    (4, Generator::rename),
    (2, Generator::change_name),
    (4, |this| this.set(|this| Setting::Size(this.rng.i64(0..3)))),
    (3, |this| this.set(|this| Setting::Note(this.note()))),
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
    (2, |this| {
        Some(Edit::Set(
            this.resource()?,
            Setting::Instance(this.instance()?),
        ))
    }),
    (1, Generator::add_instance),
    (1, |this| Some(Edit::RemoveInstance(this.instance()?))),
    (1, |this| {
        Some(Edit::RenameInstance {
            from: this.instance()?,
            to: this.fresh_id(),
        })
    }),
    (3, Generator::point),
    (4, |this| this.undo.clone()),
];

pub fn history(seed: u64) -> History {
    let mut generator = Generator::new(Profile::Component, seed);
    let edits = generator.skew(EDITS);
    let parallelism = generator.pick([1, 2, 10]);
    generator.tells_account = generator.rng.u32(0..4) > 0;
    generator.set_up();
    for _ in 0..generator.rng.u32(4..=8) {
        let proposal = generator.pick_weighted(&edits);
        generator.edit(proposal);
        generator.follow_up();
    }
    generator.finish(parallelism)
}

impl Generator {
    fn set_up(&mut self) {
        for _ in 0..self.rng.u32(1..=3) {
            self.edit(Self::add_instance);
        }
        for _ in 0..self.rng.u32(2..=5) {
            self.edit(Self::add);
        }
        let conditions = self.conditions(15);
        self.steps.push(Step::Apply(Options::default(), conditions));
    }

    /// What happens between two edits.
    fn follow_up(&mut self) {
        let step = match self.rng.u32(0..100) {
            0..42 => Step::Apply(self.options(), self.conditions(55)),
            42..48 => return self.save_plan(Person::Alice, None),
            48..52 => Step::Converge,
            52..56 => Step::RotateTokens,
            56..58 => return self.rotate_alone(),
            58..60 => Step::Drift {
                position: self.rng.usize(0..8),
                deletes: self.rng.bool(),
            },
            _ if !self.saved.is_empty() && self.chance(70) => {
                return self.apply_saved_plan(Person::Alice);
            }
            _ => return,
        };
        self.steps.push(step);
    }

    /// Rotates credentials while nothing else is pending.
    fn rotate_alone(&mut self) {
        self.steps.push(Step::Converge);
        let key = self
            .project
            .present_resources()
            .find(|(_, resource)| resource.kind == Type::Key);
        let replacement = key
            .map(|(id, key)| Edit::Set(id, Setting::Size(key.size + 1)))
            .filter(|edit| self.project.edit(edit));
        let conditions = self.conditions(0);
        self.steps.extend([
            replacement.map_or(Step::RotateTokens, Step::Edit),
            Step::Apply(Options::default(), conditions),
        ]);
    }

    fn add(&mut self) -> Option<Edit> {
        let parent = self.parent();
        let common = if parent.is_some() {
            Type::Entry
        } else {
            Type::Database
        };
        let kind = self.pick([
            common,
            common,
            Type::Database,
            Type::Entry,
            Type::File,
            Type::Network,
        ]);
        let beside_parent = parent
            .map(|(parent, _)| self.project.resources[&parent].instance)
            .filter(|_| self.chance(80));
        let mut resource = Resource::new(
            self.address(),
            kind,
            beside_parent.or(self.instance())?,
            object_name(kind, self.rng.u32(0..NAMES)),
        );
        (
            resource.note,
            resource.parent,
            resource.create_before_destroy,
        ) = (self.note(), parent, self.chance(20));
        resource.replace_triggered_by = self.resource().filter(|_| self.chance(8));
        Some(Edit::Add(self.fresh_id(), Box::new(resource)))
    }

    /// Keys and clusters get addresses of their own, so that one never turns into a resource that
    /// depends on it.
    fn rename(&mut self) -> Option<Edit> {
        let resource = self.resource()?;
        let kind = self.project.resources[&resource].kind;
        let to = if kind.configures_providers() {
            address(&format!("{}{}", kind.name(), self.fresh_id()))
        } else {
            self.address()
        };
        Some(Edit::Rename {
            resource,
            to,
            handover: if self.rng.bool() {
                Handover::Move
            } else {
                Handover::None
            },
        })
    }

    fn add_instance(&mut self) -> Option<Edit> {
        let home = match self.rng.u32(0..10) {
            0..5 => Home::Region(REGIONS[0], ACCOUNTS[0]),
            5..8 => Home::Region(self.pick(REGIONS), self.pick(ACCOUNTS)),
            _ => Home::Cluster(self.fresh_id()),
        };
        let key = Login::Key(self.fresh_id());
        let login = self.pick([
            Login::Profile,
            Login::Profile,
            Login::Literal,
            Login::DataSource,
            Login::Ephemeral,
            key,
            key,
        ]);
        // If the provider cannot name the account, nothing can distinguish the tokens of two
        // accounts.
        let home = match home {
            Home::Region(region, _) if !self.tells_account && login != Login::Profile => {
                Home::Region(region, ACCOUNTS[0])
            }
            home => home,
        };
        Some(Edit::AddInstance(
            self.fresh_id(),
            Instance {
                home,
                login,
                aim: Aim::Home,
                present: true,
            },
        ))
    }

    fn point(&mut self) -> Option<Edit> {
        let id = self.instance()?;
        let aim = self.pick([
            Aim::Home,
            Aim::HomeByAnotherEndpoint,
            Aim::HomeByAnotherProfile,
            Aim::WrongRegion,
            Aim::WrongAccount,
        ]);
        (self.tells_account
            || !Instance {
                aim,
                ..self.project.instances[&id]
            }
            .is_astray_by_token())
        .then_some(Edit::Point(id, aim))
    }
}
