//! Generates a history from a seed.

use fastrand::Rng;
use pravo_engine::Refresh;
use pravo_model::Address;

use crate::cloud::{ACCOUNTS, NAMES, REGIONS, object_name};
use crate::history::{Conditions, Fault, History, Options, Step, Trouble};
use crate::project::edits::{Edit, Setting};
use crate::project::{Aim, Home, Id, Instance, Link, Login, Note, Project, Resource, address};
use crate::provider::schema::Type;

/// Proposes an edit, which may turn out to be impossible.
type Proposal = fn(&mut Generator) -> Option<Edit>;

/// The kinds of edits, with their weights.
const EDITS: [(u32, Proposal); 16] = [
    (4, Generator::add),
    (3, |this| Some(Edit::Remove(this.resource()?))),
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
    let mut rng = Rng::with_seed(seed);
    // Each history leaves out some kinds of edits and favors others, which makes rare combinations
    // likely.
    let weights = EDITS.map(|(weight, _)| weight * [0, 1, 1, 4][rng.usize(0..4)]);
    let (parallelism, tells_account) = ([1, 2, 10][rng.usize(0..3)], rng.u32(0..4) > 0);
    let mut generator = Generator {
        rng,
        tells_account,
        project: Project::default(),
        steps: Vec::new(),
        undo: None,
        last_id: 0,
        has_saved_plan: false,
    };
    generator.set_up();
    for _ in 0..generator.rng.u32(4..=8) {
        generator.weighted_edit(&weights);
        generator.follow_up();
    }
    let ending: &[Step] = match generator.rng.u32(0..8) {
        0 => &[Step::TearDown],
        1 => &[Step::Converge, Step::RotateTokens, Step::TearDown],
        _ => &[Step::Converge],
    };
    generator.steps.extend_from_slice(ending);
    History {
        parallelism,
        tells_account,
        steps: generator.steps,
    }
}

struct Generator {
    rng: Rng,
    tells_account: bool,
    /// The project after the edits so far.
    project: Project,
    steps: Vec<Step>,
    /// Reverts the last edit.
    undo: Option<Edit>,
    last_id: Id,
    has_saved_plan: bool,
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

    fn weighted_edit(&mut self, weights: &[u32]) {
        let mut ticket = self.rng.u32(0..weights.iter().sum::<u32>().max(1));
        let chosen = weights.iter().position(|weight| {
            ticket
                .checked_sub(*weight)
                .map(|rest| ticket = rest)
                .is_none()
        });
        self.edit(EDITS[chosen.unwrap_or(0)].1);
    }

    fn edit(&mut self, propose: Proposal) {
        for _ in 0..20 {
            let Some(edit) = propose(self) else { continue };
            let undo = self.project.inverse(&edit);
            if self.project.edit(&edit) {
                self.undo = undo;
                return self.steps.push(Step::Edit(edit));
            }
        }
    }

    /// What happens between two edits.
    fn follow_up(&mut self) {
        let step = match self.rng.u32(0..100) {
            0..42 => Step::Apply(self.options(), self.conditions(55)),
            42..48 => Step::SavePlan(self.options()),
            48..52 => Step::Converge,
            52..56 => Step::RotateTokens,
            56..58 => return self.rotate_alone(),
            58..60 => Step::Drift {
                position: self.rng.usize(0..8),
                deletes: self.rng.bool(),
            },
            _ if self.has_saved_plan && self.chance(70) => {
                Step::ApplySavedPlan(self.conditions(20))
            }
            _ => return,
        };
        self.has_saved_plan = matches!(step, Step::SavePlan(_))
            || self.has_saved_plan && !matches!(step, Step::ApplySavedPlan(_));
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

    fn options(&mut self) -> Options {
        let mut options = Options {
            destroy: self.chance(8),
            ..Options::default()
        };
        let named = self
            .resource()
            .map(|id| self.project.resources[&id].address.clone());
        match self.rng.u32(0..100) {
            0..10 => options.target = named,
            10..18 => options.exclude = named,
            18..28 if !options.destroy => options.replace = named,
            28..32 => options.refresh = Refresh::All,
            _ => {}
        }
        options
    }

    fn conditions(&mut self, percent_troubled: u32) -> Conditions {
        let count = if self.chance(percent_troubled) {
            1 + usize::from(self.chance(20))
        } else {
            0
        };
        Conditions {
            pace: self.rng.u64(0..1000),
            troubles: (0..count).map(|_| self.trouble()).collect(),
        }
    }

    fn trouble(&mut self) -> Trouble {
        let latest = self.pick([8, 24]);
        let moment = self.rng.u32(1..=latest);
        match self.rng.u32(0..20) {
            0..7 => Trouble::Kill(moment),
            7..9 => Trouble::PowerCut(moment),
            9 => Trouble::Interrupt(moment),
            10 => Trouble::FailRead(self.rng.u32(1..5)),
            11..13 => Trouble::DeclineFurtherRounds,
            13..15 => Trouble::FailUpdates,
            _ => Trouble::FailWrite(self.pick([1, 1, 2, 2, 3, 4]), self.pick(Fault::ALL)),
        }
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
            with_from: self.rng.bool(),
        })
    }

    fn change_name(&mut self) -> Option<Edit> {
        let id = self.resource()?;
        Some(Edit::Set(
            id,
            Setting::Name(object_name(
                self.project.resources[&id].kind,
                self.rng.u32(0..NAMES),
            )),
        ))
    }

    fn set(&mut self, setting: fn(&mut Self) -> Setting) -> Option<Edit> {
        Some(Edit::Set(self.resource()?, setting(self)))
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

    fn note(&mut self) -> Note {
        self.resource()
            .filter(|_| self.chance(30))
            .map_or(Note::Text(self.rng.u8(0..3)), Note::IdOf)
    }

    fn parent(&mut self) -> Option<(Id, Link)> {
        let parents = self
            .project
            .present_resources()
            .filter(|(_, resource)| resource.kind.can_be_parent());
        let parent = self
            .rng
            .choice(parents.map(|(id, _)| id).collect::<Vec<_>>())
            .filter(|_| self.chance(75))?;
        Some((parent, self.pick([Link::Id, Link::Name, Link::Literal])))
    }

    /// Prefers older resources, since others depend on them.
    fn resource(&mut self) -> Option<Id> {
        let ids: Vec<Id> = self.project.present_resources().map(|(id, _)| id).collect();
        let (one, other) = (
            self.rng.choice(&ids).copied(),
            self.rng.choice(&ids).copied(),
        );
        if self.rng.bool() { one.min(other) } else { one }
    }

    fn instance(&mut self) -> Option<Id> {
        self.rng.choice(
            self.project
                .present_instances()
                .map(|(id, _)| id)
                .collect::<Vec<_>>(),
        )
    }

    /// There are few addresses, so that they are often used again.
    fn address(&mut self) -> Address {
        address(&self.rng.char('a'..='j').to_string())
    }

    fn fresh_id(&mut self) -> Id {
        self.last_id += 1;
        self.last_id
    }

    fn chance(&mut self, percent: u32) -> bool {
        self.rng.u32(0..100) < percent
    }

    fn pick<T: Copy, const N: usize>(&mut self, choices: [T; N]) -> T {
        choices[self.rng.usize(0..N)]
    }
}
