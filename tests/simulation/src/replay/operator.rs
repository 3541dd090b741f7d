//! An operator who wants to finish. They repeat a command, and between runs act on what pravo and
//! the provider have told them.

use std::collections::BTreeSet;

use pravo_diag::Diagnostic;
use pravo_engine::{Plan, Refresh};
use pravo_model::Address;
use pravo_model::plan::Action;

use crate::cloud::Refusal;
use crate::history::{Conditions, Options};
use crate::invariants::{Checked, Invariant};
use crate::project::{Link, Login, Resource, address};
use crate::provider::schema::Profile;
use crate::replay::{Pending, Replay, is_quiet};

/// How many runs the operator tries, including those that only end in advice.
const MAX_RUNS: u64 = 10;

impl Replay {
    pub fn converge(&mut self) -> Checked {
        self.persist(&Options::default())?;
        (self.drifted, self.pending) = (false, Pending::AtMostRotation);

        let is_done = self
            .plan(&Options::default(), &Conditions::default())?
            .as_ref()
            .is_ok_and(is_quiet);
        Invariant::AppliesConverge.require(is_done, || {
            "there are changes again after \"No changes\"".to_owned()
        })?;
        let reads_data = self
            .project
            .present_instances()
            .any(|(_, instance)| instance.login == Login::DataSource);
        let started = self.machine.world.lock().process.providers_started;
        let asks = self.machine.world.lock().tells_account;
        Invariant::NoChangesStartsNoProvider.require(started == 0 || reads_data || asks, || {
            "a plan without changes starts a provider that has nothing to tell".to_owned()
        })?;
        if self
            .project
            .present_instances()
            .any(|(_, instance)| instance.is_astray())
        {
            self.pending = Pending::Anything;
        }
        Ok(())
    }

    pub fn tear_down(&mut self) -> Checked {
        self.persist(&Options {
            destroy: true,
            ..Options::default()
        })?;
        self.pending = Pending::Anything;
        let world = self.machine.world.lock();
        let left = world
            .cloud
            .objects
            .iter()
            .find(|(_, object)| object.is_from_pravo());
        left.map_or(Ok(()), |(left, _)| {
            Err(Invariant::AppliesConverge
                .violated(format!("there is nothing to destroy, but {left} exists")))
        })
    }

    /// Runs a command until it has nothing to do.
    fn persist(&mut self, command: &Options) -> Checked {
        let (mut options, mut previous_actions) = (command.clone(), Vec::new());
        for pace in 0..MAX_RUNS {
            let refresh = if self.drifted {
                Refresh::All
            } else {
                Refresh::default()
            };
            let given = Options {
                refresh,
                ..std::mem::replace(&mut options, command.clone())
            };
            let plan = match self.plan(
                &given,
                &Conditions {
                    pace,
                    troubles: Vec::new(),
                },
            )? {
                Ok(plan) => plan,
                Err(failure) => {
                    options = given;
                    self.react_to_errors(&failure.diagnostics, &mut options);
                    if options.destroy != command.destroy {
                        self.persist(&Options::default())?;
                        options = command.clone();
                    }
                    continue;
                }
            };
            if !plan.is_empty() || plan.records_something() {
                let errors = self
                    .carry_out(&given, &plan)?
                    .result
                    .and_then(Result::ok)
                    .map(|applied| applied.errors);
                if errors
                    .iter()
                    .flatten()
                    .any(|error| error.code == "plan.location")
                {
                    self.point_back();
                }
            }
            self.project
                .resources
                .values_mut()
                .for_each(|resource| resource.import = None);
            if is_quiet(&plan) && (!self.drifted || refresh == Refresh::All) {
                return Ok(());
            }
            let actions: Vec<_> = plan
                .document
                .changes
                .iter()
                .map(|change| (change.address.clone(), change.action))
                .collect();
            self.react_to_plan(&plan, &given, actions == previous_actions, &mut options);
            previous_actions = actions;
        }
        Err(Invariant::AppliesConverge
            .violated(format!("there is still work after {MAX_RUNS} runs")))
    }

    pub fn advise(&self, advice: &'static str) {
        self.machine.world.lock().note(advice);
    }

    fn edit_all(&mut self, advice: &'static str, edit: fn(&mut Resource)) {
        self.advise(advice);
        self.project.resources.values_mut().for_each(edit);
    }

    fn react_to_errors(&mut self, errors: &[Diagnostic], options: &mut Options) {
        for code in errors
            .iter()
            .map(|error| &*error.code)
            .collect::<BTreeSet<&str>>()
        {
            match code {
                "plan.prevent_destroy" => {
                    self.project.protected_without_body.clear();
                    self.edit_all("advice: lift prevent_destroy", |resource| {
                        resource.prevent_destroy = false
                    })
                }
                "move.refused" | "move.struct" | "move.absent" => {
                    self.edit_all("advice: remove $from", |resource| resource.from.clear())
                }
                "provider.instance" => self.configure_instances(options),
                "import.absent" => {
                    self.edit_all("advice: remove $import", |resource| resource.import = None);
                    self.point_back();
                }
                "configure.rejected" => {
                    self.forget_vanished_clusters();
                    self.replace_vanished_keys(options);
                }
                "plan.duplicate" => {
                    self.edit_all("advice: remove $import", |resource| resource.import = None)
                }
                "plan.forget" | "plan.contained" if !self.project.forgotten.is_empty() => {
                    self.advise("advice: delete instead of forgetting");
                    self.project.forgotten.clear();
                }
                "plan.unapplied_move" => {
                    self.advise("advice: apply before destroying");
                    options.destroy = false;
                }
                "plan.rejected" | "state.unconfirmed" if !options.adopt => {
                    self.advise("advice: --adopt");
                    options.adopt = true;
                }
                "plan.rejected" => {
                    subjects(errors, code).for_each(|address| self.adopt_at_new_address(&address))
                }
                "plan.contained" if self.machine.world.lock().profile != Profile::Kubernetes => {
                    self.forget_lost_contents(errors)
                }
                "plan.overwrite" => {
                    subjects(errors, code).for_each(|address| self.rename_object(&address))
                }
                "plan.contained" => {
                    subjects(errors, code).for_each(|address| self.delete_namespace(&address))
                }
                "import.replaced" => {
                    self.advise("advice: import one object at a time, with --replace");
                    options.replace = subjects(errors, code).next();
                    let later: Vec<_> = subjects(errors, code).skip(1).collect();
                    // The replacement waits for its parent, so that has to be imported too.
                    let parent = options
                        .replace
                        .as_ref()
                        .and_then(|address| self.project.claimant(address)?.1.parent)
                        .map(|(id, _)| id);
                    for (id, resource) in &mut self.project.resources {
                        let is_needed = Some(*id) == parent && !later.contains(&resource.address);
                        if !is_needed && Some(&resource.address) != options.replace.as_ref() {
                            resource.import = None;
                        }
                    }
                }
                "plan.shared" => {
                    self.advise("advice: forget the second record");
                    subjects(errors, code).for_each(|address| self.machine.remove_record(address))
                }
                "plan.address" => options.relocate.clear(),
                _ => {}
            }
        }
    }

    /// `given` is the command line that the plan was made with. The operator is stuck if the run
    /// before had the same plan.
    fn react_to_plan(
        &mut self,
        plan: &Plan,
        given: &Options,
        is_stuck: bool,
        options: &mut Options,
    ) {
        let refusals = std::mem::take(&mut self.machine.world.lock().process.refusals);
        let creates_first = plan
            .document
            .changes
            .iter()
            .any(|change| change.action == Action::CreateThenDelete);
        if refusals.contains(&Refusal::NoSuchParent) && (creates_first || is_stuck) {
            self.edit_all(
                "advice: refer to the parent instead of naming it",
                |resource| {
                    resource
                        .parent
                        .iter_mut()
                        .filter(|(_, link)| *link == Link::Literal)
                        .for_each(|(_, link)| *link = Link::Name);
                },
            );
        }

        if refusals.contains(&Refusal::AlreadyExists) {
            self.edit_all("advice: destroy first, as the name is taken", |resource| {
                resource.create_before_destroy = false
            });
            if warnings(plan, "plan.rename").next().is_some() {
                self.forget_retried(&given.retry);
                self.add_moves();
            }
            self.choose_free_names();
            self.import_existing();
        }
        if warnings(plan, "plan.location").next().is_some() {
            let named = warnings(plan, "plan.location").map(|warning| address(&warning.path));
            return self.settle_locations(
                given.relocate.iter().cloned().chain(named).collect(),
                options,
            );
        }
        for uncertain in plan
            .blocked
            .iter()
            .filter(|blocked| blocked.code == "state.uncertain")
        {
            options.relocate.clone_from(&given.relocate);
            self.settle_uncertain(address(&uncertain.path), options);
        }
    }
}

fn warnings<'a>(plan: &'a Plan, code: &'a str) -> impl Iterator<Item = &'a Diagnostic> {
    plan.document
        .warnings
        .iter()
        .filter(move |warning| warning.code == code)
}

/// The addresses that the errors with a code are about.
fn subjects(errors: &[Diagnostic], code: &str) -> impl Iterator<Item = Address> {
    errors
        .iter()
        .filter(move |error| error.code == code)
        .map(|error| address(&error.path))
}
