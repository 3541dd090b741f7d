//! Histories that are written by hand.

use crate::cloud::types::Type;
use crate::cloud::{ACCOUNTS, REGIONS};
use crate::history::{Conditions, History, Options, Step, Trouble};
use crate::log::Detail;
use crate::project::edits::{Edit, Setting};
use crate::project::{Aim, Home, Id, Instance, Link, Login, Resource, address};
use crate::provider::schema::Profile;
use crate::replay::replay;
use crate::store::Storage;

const INSTANCE: Id = 0;

pub struct Script {
    history: History,
    last_id: Id,
}

impl Script {
    pub fn new(profile: Profile) -> Self {
        let steps = vec![Step::Edit(Edit::AddInstance(
            INSTANCE,
            instance(Login::Literal),
        ))];
        Self {
            history: History {
                profile,
                parallelism: 1,
                tells_account: true,
                steps,
            },
            last_id: INSTANCE,
        }
    }

    /// Makes the provider one that cannot ask which account it is in.
    pub fn without_account(mut self) -> Self {
        self.history.tells_account = false;
        self
    }

    pub fn step(&mut self, step: Step) {
        self.history.steps.push(step);
    }

    pub fn edit(&mut self, edit: Edit) {
        self.step(Step::Edit(edit));
    }

    pub fn set(&mut self, id: Id, setting: Setting) {
        self.edit(Edit::Set(id, setting));
    }

    pub fn add_instance(&mut self, login: Login) -> Id {
        self.last_id += 1;
        self.edit(Edit::AddInstance(self.last_id, instance(login)));
        self.last_id
    }

    pub fn add(&mut self, kind: Type, name: &str) -> Id {
        self.add_with(kind, name, |_| ())
    }

    pub fn add_inside(&mut self, parent: Id, kind: Type, name: &str) -> Id {
        self.add_with(kind, name, |new| new.parent = Some((parent, Link::Name)))
    }

    pub fn add_with(&mut self, kind: Type, name: &str, adjust: impl FnOnce(&mut Resource)) -> Id {
        let object = format!("{}-{name}", kind.name());
        let mut resource = Resource::new(address(name), kind, INSTANCE, object);
        adjust(&mut resource);
        self.last_id += 1;
        self.edit(Edit::Add(self.last_id, Box::new(resource)));
        self.last_id
    }

    pub fn apply(&mut self) {
        self.step(Step::Apply(Options::default(), Conditions::default()));
    }

    pub fn apply_with(&mut self, trouble: Trouble) {
        let conditions = Conditions {
            pace: 0,
            troubles: vec![trouble],
        };
        self.step(Step::Apply(Options::default(), conditions));
    }

    pub fn apply_target(&mut self, target: &str) {
        let options = Options {
            target: Some(address(target)),
            ..Options::default()
        };
        self.step(Step::Apply(options, Conditions::default()));
    }

    pub fn undo(&mut self) {
        self.step(Step::Undo(1, Conditions::default()));
    }

    /// Asserts that the history violates no invariant, and that a line of its log starts with
    /// `line`.
    #[track_caller]
    pub fn assert_shows(self, line: &str) {
        let log = self.log();
        let is_shown = log.lines().any(|logged| logged.trim().starts_with(line));
        assert!(is_shown, "{line:?} is missing\n{log}");
    }

    #[track_caller]
    pub fn assert_lacks(self, text: &str) {
        let log = self.log();
        assert!(!log.contains(text), "{text:?} is there\n{log}");
    }

    /// Asserts that the history violates no invariant, and returns its log.
    #[track_caller]
    pub fn log(self) -> String {
        let report = replay(&self.history, Storage::Real, Detail::Summary);
        let log = report.log.join("\n");
        assert_eq!(report.violation, None, "\n{log}");
        log
    }
}

fn instance(login: Login) -> Instance {
    Instance {
        home: Home::Region(REGIONS[0], ACCOUNTS[0]),
        login,
        aim: Aim::Home,
        present: true,
    }
}
