//! Runs random histories in generated repositories that have stages and shared roots: edits, saved
//! plans, failures, undo, two runs at once, and moves and removals that are killed.
//! `PRAVO_ROOTS_SEEDS` sets the number of repositories.
//!
//! Four things must hold throughout:
//!
//! - No run writes to the state of another stage.
//! - No reader applies a value other than its publisher's current one.
//! - The saved plan of one root gets the same verdict alone and in a pattern.
//! - An object that moves between roots has exactly one owner, and no plan creates or destroys it.

mod repository;

use std::collections::BTreeMap;
use std::fs;
use std::process::Stdio;

use fastrand::Rng;
use pravo_tests::support::sandbox::Ran;

use self::repository::{GeneratedRepository, STAGES, Stage};
use super::kills::kill_after_writes;
use super::{APPLY, json_lines};

const DEFAULT_SEEDS: u64 = 4;

type Event = fn(&mut History);

/// Each history has every event once, in a random order.
const EVENTS: [Event; 10] = [
    History::move_spare,
    History::remove_root,
    History::release,
    History::fail,
    History::target,
    History::undo,
    History::compare_verdicts,
    History::compare_verdicts,
    History::deploy_two_stages,
    History::destroy_during_deploy,
];

struct History {
    repository: GeneratedRepository,
    random: Rng,
    /// How often each kind of run and each outcome has occurred.
    counts: BTreeMap<&'static str, usize>,
}

impl History {
    fn count(&mut self, what: &'static str) {
        *self.counts.entry(what).or_default() += 1;
    }

    /// A random root, and one of its stages. Publishers are more likely than the last root.
    fn choose_root(&mut self) -> (usize, Stage) {
        let roots = self.repository.roots.len();
        let index = self.random.usize(..roots).min(self.random.usize(1..roots));
        let stage = Some(STAGES[self.random.usize(..STAGES.len())]);
        (index, self.repository.roots[index].stage_for(stage))
    }

    fn edit(&mut self, index: usize) {
        self.repository.roots[index].release += 1;
        self.repository.write();
    }

    /// Runs `work` in `stage`, and checks that it leaves the other stages alone.
    fn within(&mut self, stage: Stage, work: impl FnOnce(&GeneratedRepository) -> Ran) -> Ran {
        let before = self.repository.files_of_other_stages(stage);
        let ran = work(&self.repository);
        let after = self.repository.files_of_other_stages(stage);

        let paths = before.keys().chain(after.keys());
        let changed: Vec<_> = paths
            .filter(|path| before.get(*path) != after.get(*path))
            .collect();
        assert!(
            changed.is_empty(),
            "a run in {stage:?} has changed {changed:?}: {ran:?}"
        );
        self.count("runs checked for their stage");
        ran
    }

    fn run_in_root(&mut self, index: usize, line: &str, stage: Stage) -> Ran {
        let line = format!("-C {} {line}", self.repository.roots[index].name);
        self.within(stage, |repository| repository.pravo(&line, stage))
    }

    /// Applies all roots of a stage, directly or through a saved plan.
    fn deploy(&mut self, stage: Stage) -> Ran {
        if self.random.bool() {
            return self.within(stage, |repository| repository.pravo_in_roots(APPLY, stage));
        }
        self.count("saved plans of roots");
        self.within(stage, |repository| {
            repository
                .pravo_in_roots("plan ./... --out all.plan", stage)
                .exits(0);
            repository.pravo("apply all.plan", None)
        })
    }

    /// Brings the shared roots and then `stage` up to date. Without a stage, that is all stages.
    fn settle(&mut self, stage: Stage) {
        let stages = STAGES
            .into_iter()
            .filter(|name| stage.is_none_or(|stage| stage == *name));
        for stage in [None].into_iter().chain(stages.map(Some)) {
            self.deploy(stage).exits(0);
            self.check_stage(stage);
        }
    }

    fn check_stage(&mut self, stage: Stage) {
        for index in 0..self.repository.roots.len() {
            if self.repository.roots[index].is_in(stage) {
                self.check_reader(index, stage);
            }
        }
    }

    /// Checks that a root which has just been applied uses what its publishers' records say.
    fn check_reader(&mut self, index: usize, stage: Stage) {
        let repository = &self.repository;
        let reader = &repository.roots[index];
        let mut expected = format!("{}{}", stage.unwrap_or("all"), reader.release);
        for (publisher, output) in &reader.inputs {
            let publisher = &repository.roots[*publisher];
            let outputs = repository.recorded_outputs(publisher, publisher.stage_for(stage));
            expected += &format!(
                "({})",
                outputs.get(output).map_or("nothing", String::as_str)
            );
        }

        let applied = repository.recorded_outputs(reader, stage).remove("early");
        assert_eq!(applied, Some(expected), "{} in {stage:?}", reader.name);
        for _ in 0..reader.inputs.len() {
            self.count("values checked against their publisher");
        }
    }

    /// Applies each reader of a root that is only partly applied. A reader may stop, but only
    /// without a change.
    fn apply_readers(&mut self, publisher: usize, stage: Stage) {
        for index in 0..self.repository.roots.len() {
            let reader = &self.repository.roots[index];
            if reader.inputs.iter().all(|(read, _)| *read != publisher) {
                continue;
            }
            let stage = reader.stage_for(stage.or(Some("prod")));
            let before = self.repository.recorded_outputs(reader, stage);

            let ran = self.run_in_root(index, "apply --auto-approve", stage);
            if ran.code == 0 {
                self.check_reader(index, stage);
                self.count("readers that went on after a partial run");
            } else {
                ran.says(&["outdated"]);
                let reader = &self.repository.roots[index];
                assert_eq!(self.repository.recorded_outputs(reader, stage), before);
                self.count("readers that stopped");
            }
        }
    }

    fn release(&mut self) {
        let (index, stage) = self.choose_root();
        self.edit(index);
        self.settle(stage);
    }

    fn fail(&mut self) {
        let (index, stage) = self.choose_root();
        self.edit(index);

        // A file in place of the gate's directory makes its creation fail.
        let gate = self.repository.gate(&self.repository.roots[index], stage);
        fs::write(&gate, "").expect("the file can be written");
        self.deploy(stage).exits(1);
        fs::remove_file(gate).expect("the file exists");
        self.count("failed applies");

        self.apply_readers(index, stage);
        self.settle(stage);
    }

    fn target(&mut self) {
        let (index, stage) = self.choose_root();
        self.edit(index);
        let first = self.repository.roots[index].first_resource();
        let apply = format!("apply --auto-approve --target {first}");
        self.run_in_root(index, &apply, stage).exits(0);
        self.count("targeted applies");

        self.apply_readers(index, stage);
        self.settle(stage);
    }

    fn undo(&mut self) {
        let (index, stage) = self.choose_root();
        self.edit(index);
        let applied = self.run_in_root(index, "apply --auto-approve --json", stage);
        let result = json_lines(&applied.exits(0))
            .pop()
            .expect("there is a result");
        let transaction = result["transaction"]
            .as_u64()
            .expect("it names its transaction");
        self.apply_readers(index, stage);

        let undo = format!("undo {transaction} --auto-approve");
        self.run_in_root(index, &undo, stage).exits(0);
        self.count("undos");
        self.apply_readers(index, stage);
        self.settle(stage);
    }

    /// Saves the plan of one root in both forms, lets something happen, and applies each form.
    fn compare_verdicts(&mut self) {
        let (index, stage) = self.choose_root();
        let name = self.repository.roots[index].name.clone();
        if self.random.u8(..4) > 0 {
            self.edit(index);
        }
        self.run_in_root(index, "plan --out ../alone.plan", stage)
            .exits(0);
        let plan = format!("plan {name}/... --out pattern.plan");
        self.repository.pravo(&plan, stage).exits(0);
        self.disturb(index, stage);

        let repository = &self.repository;
        let verdict = |line: &str| {
            repository.without_consequences(|| {
                let ran = repository.pravo(line, None);
                println!("{}", ran.stderr);
                (
                    ran.code,
                    repository.recorded_outputs(&repository.roots[index], stage),
                )
            })
        };
        let alone = verdict(&format!("-C {name} apply ../alone.plan"));
        assert_eq!(verdict("apply pattern.plan"), alone, "{name} in {stage:?}");
        self.count(if alone.0 == 0 {
            "plans valid in both forms"
        } else {
            "plans stale in both forms"
        });
        self.settle(None);
    }

    /// Does one of the things that may happen between the review of a root's plan and its apply.
    fn disturb(&mut self, index: usize, stage: Stage) {
        let publisher = self.repository.roots[index].inputs.first().copied();
        match (self.random.u8(..5), publisher) {
            (0, _) => self.edit(index),
            (1, _) => {
                // A colleague applies other code, and the job then checks out the reviewed code.
                self.edit(index);
                self.run_in_root(index, "apply --auto-approve", stage)
                    .exits(0);
                self.repository.roots[index].release -= 1;
                self.repository.write();
            }
            (2, Some((publisher, _))) => {
                self.edit(publisher);
                let stage = self.repository.roots[publisher].stage_for(stage);
                self.run_in_root(publisher, "apply --auto-approve", stage)
                    .exits(0);
            }
            _ => {
                let other = if stage == Some("dev") { "prod" } else { "dev" };
                self.deploy(Some(other)).exits(0);
            }
        }
    }

    /// Starts a deploy, and kills it at a random write, unless it ends before that.
    fn kill_deploy(&mut self, stage: &'static str, most_writes: usize) {
        let command = self.repository.command(APPLY, Some(stage));
        let writes = self.random.usize(1..=most_writes);
        if kill_after_writes(command, &self.repository.state_files(stage), writes) {
            self.count("killed deploys");
        }

        // A killed run leaves Terraform's lock on a synced state, as Terraform itself would.
        for file in self
            .repository
            .sandbox
            .files()
            .into_iter()
            .map(|(path, _)| path)
        {
            if file.to_string_lossy().ends_with(".lock.info") {
                fs::remove_file(file).expect("the file exists");
            }
        }
    }

    /// The root and the ID of each object `spare` in a stage.
    fn spares(&self, stage: &'static str) -> Vec<(String, String)> {
        let mut found = Vec::new();
        for root in self.repository.roots.iter().filter(|root| root.has_stages) {
            let show = format!(
                "-C {} state show {} --json",
                root.name,
                root.spare_address()
            );
            let shown = self.repository.pravo(&show, Some(stage));
            if shown.code == 0 {
                let id = json_lines(&shown).remove(0)["record"]["values"]["id"].to_string();
                found.push((root.name.clone(), id));
            }
        }
        found
    }

    /// Moves the resource `spare` between the last two roots, which always have stages.
    fn move_spare(&mut self) {
        let [.., target, source] = self.repository.roots.as_mut_slice() else {
            unreachable!("there are several roots");
        };
        target.setting = Some(format!(
            "$settings: moved_from: [{{root: \"../{}\", from: {:?}, to: {:?}}}]",
            source.name,
            source.spare_address(),
            target.spare_address()
        ));
        target.has_spare = true;
        source.has_spare = false;
        let target = target.name.clone();
        self.repository.write();

        for stage in STAGES {
            let (_, id) = self.spares(stage).remove(0);
            self.kill_deploy(stage, 6);
            let between = self.repository.pravo("plan ./...", Some(stage)).exits(0);
            assert!(!between.stdout.contains("spare will be"), "{between:?}");

            self.deploy(Some(stage)).exits(0);
            assert_eq!(self.spares(stage), [(target.clone(), id)]);
            self.count("moves between roots");
        }
    }

    /// Removes the last root, which nobody reads, and then brings it back.
    fn remove_root(&mut self) {
        let last = self.repository.roots.len() - 1;
        let removed = "$settings: removed: \"destroy\"";
        self.repository.roots[last].setting = Some(removed.to_owned());
        self.repository.write();

        let stage = "dev";
        self.kill_deploy(stage, 6);
        self.deploy(Some(stage)).exits(0);
        assert_eq!(
            self.run_in_root(last, "state list", Some(stage))
                .exits(0)
                .stdout,
            ""
        );
        self.count("removed roots");

        self.repository.roots[last].setting = None;
        self.repository.write();
        self.settle(None);
    }

    fn at_once(&mut self, runs: [(&str, Stage); 2]) -> [Ran; 2] {
        let children = runs.map(|(line, stage)| {
            let mut command = self.repository.command(line, stage);
            command.stdout(Stdio::piped()).stderr(Stdio::piped());
            command.spawn().expect("pravo can be started")
        });
        self.count("pairs of runs at once");
        children.map(|child| child.wait_with_output().expect("pravo ends").into())
    }

    /// Neither deploy waits for a lock, because they have no root in common.
    fn deploy_two_stages(&mut self) {
        let last = self.repository.roots.len() - 1;
        self.edit(last);
        let deploys = self.at_once(STAGES.map(|stage| (APPLY, Some(stage))));
        for (ran, stage) in deploys.into_iter().zip(STAGES) {
            ran.exits(0);
            self.check_stage(Some(stage));
        }
    }

    /// Whichever run goes first, no root may be left without the roots that it reads.
    fn destroy_during_deploy(&mut self) {
        let stage = Some("dev");
        let destroy = "destroy ./... --auto-approve --wait 5m";
        self.within(stage, |repository| repository.pravo(destroy, stage))
            .exits(0);
        let deploy = format!("{APPLY} --wait 5m");
        let [_, destroyed] = self.at_once([(&deploy, stage), (destroy, stage)]);
        destroyed.exits(0);

        for index in 0..self.repository.roots.len() {
            let root = &self.repository.roots[index];
            if root.is_in(stage) && !self.repository.recorded_outputs(root, stage).is_empty() {
                self.check_reader(index, stage);
            }
        }
        self.settle(stage);
    }
}

#[test]
fn runs_stay_in_their_stage_and_readers_get_current_values() {
    let seeds = std::env::var("PRAVO_ROOTS_SEEDS");
    let seeds = seeds.map_or(DEFAULT_SEEDS, |count| {
        count.parse().expect("it is a number")
    });
    let mut counts = BTreeMap::new();

    for seed in 0..seeds {
        println!("seed {seed}");
        let mut random = Rng::with_seed(seed);
        let mut events = EVENTS;
        random.shuffle(&mut events);
        let mut history = History {
            repository: GeneratedRepository::new(&mut random),
            random,
            counts,
        };

        history.settle(None);
        for event in events {
            event(&mut history);
        }
        counts = history.counts;
    }

    println!("{counts:#?}");
    for outcome in [
        "readers that went on after a partial run",
        "plans valid in both forms",
        "plans stale in both forms",
    ] {
        assert!(counts.contains_key(outcome), "no {outcome} in {counts:?}");
    }
}
