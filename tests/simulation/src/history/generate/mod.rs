//! Generates a history from a seed. This module has the choices that both kinds of history share.

mod extras;
mod operations;
mod providers;
pub mod synced;

use std::collections::BTreeMap;

use fastrand::Rng;
use pravo_engine::Refresh;
use pravo_model::Address;

use crate::cloud::{NAMES, object_name};
use crate::history::{Conditions, Fault, History, Options, Person, Step, Trouble};
use crate::project::edits::{Edit, Setting};
use crate::project::{Id, Link, Note, Project, address};
use crate::provider::schema::Profile;

/// Proposes an edit, which may turn out to be impossible.
type Proposal = fn(&mut Generator) -> Option<Edit>;

pub fn history(profile: Profile, seed: u64) -> History {
    extras::add(without_extras(profile, seed), seed)
}

pub fn without_extras(profile: Profile, seed: u64) -> History {
    match profile {
        Profile::Component => providers::history(seed),
        Profile::Terraform | Profile::Kubernetes => operations::history(profile, seed),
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
    /// Who has a saved plan, with the edit on their branch.
    saved: BTreeMap<Person, Option<Edit>>,
}

impl Generator {
    fn new(profile: Profile, seed: u64) -> Self {
        Self {
            rng: Rng::with_seed(seed),
            tells_account: true,
            project: Project::new(profile),
            steps: Vec::new(),
            undo: None,
            last_id: 0,
            saved: BTreeMap::new(),
        }
    }

    fn finish(mut self, parallelism: usize) -> History {
        let ending: &[Step] = match self.rng.u32(0..8) {
            0 => &[Step::TearDown],
            1 => &[Step::Converge, Step::RotateTokens, Step::TearDown],
            _ => &[Step::Converge],
        };
        self.steps.extend_from_slice(ending);
        History {
            profile: self.project.profile,
            parallelism,
            tells_account: self.tells_account,
            steps: self.steps,
        }
    }

    /// Each history leaves out some choices and favors others, which makes rare combinations
    /// likely.
    fn skew<T, const N: usize>(&mut self, choices: [(u32, T); N]) -> [(u32, T); N] {
        choices.map(|(weight, choice)| (weight * self.pick([0, 1, 1, 4]), choice))
    }

    fn pick_weighted<T: Copy>(&mut self, choices: &[(u32, T)]) -> T {
        let total: u32 = choices.iter().map(|(weight, _)| weight).sum();
        let mut ticket = self.rng.u32(0..total.max(1));
        for &(weight, choice) in choices {
            if ticket < weight {
                return choice;
            }
            ticket -= weight;
        }
        choices[0].1
    }

    fn save_plan(&mut self, person: Person, branch: Option<Edit>) {
        let options = self.options();
        self.saved.insert(person, branch.clone());
        self.steps.push(Step::SavePlan(person, branch, options));
    }

    fn apply_saved_plan(&mut self, person: Person) {
        let Some(branch) = self.saved.remove(&person) else {
            return;
        };
        if let Some(edit) = branch {
            self.project.edit(&edit);
        }
        let conditions = self.conditions(20);
        self.steps.push(Step::ApplySavedPlan(person, conditions));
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

    /// Removes a resource. Some of the protected ones only lose their key, and keep their code.
    fn remove(&mut self) -> Option<Edit> {
        let id = self.resource()?;
        if self.project.resources[&id].prevent_destroy && id % 2 == 0 {
            Some(Edit::DropKey(id))
        } else {
            Some(Edit::Remove(id))
        }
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
