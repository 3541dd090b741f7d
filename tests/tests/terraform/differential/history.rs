//! One seeded history. It prints its files and commands, so a failure shows how to repeat it.

use fastrand::Rng;

use super::compare::{self, Verdict};
use super::directory::Entries;
use super::peer::{Answers, Peer};
use super::pravo::Pravo;
use super::program::Program;
use super::project::{Project, Providers};
use super::recording::Recording;
use super::tally::{Event, Tally};
use super::targets::Targets;

const STEPS: usize = 6;

/// The providers that the history of a seed uses.
pub fn providers(seed: u64) -> Providers {
    match seed % 4 {
        0 => Providers::Bundled,
        1 => Providers::Original,
        _ => Providers::Builtin,
    }
}

/// Returns the answers of the real program, or the recorded ones that were not asked for.
pub fn run(program: Program, seed: u64, answers: Answers<'_>, tally: &mut Tally) -> Recording {
    println!("=== {program:?}, seed {seed}");
    tally.add(Event::History);
    let project = Project {
        providers: providers(seed),
        ..Project::default()
    };
    let mut history = History {
        random: Rng::with_seed(seed),
        peer: Peer::new(program, answers, seed, project.files()),
        pravo: Some(Pravo::default()),
        project,
        objects: Entries::new(),
        answers,
        tally,
    };
    (0..STEPS).for_each(|step| history.step(step));
    history.peer.recording
}

struct History<'a> {
    random: Rng,
    peer: Peer,
    /// `None` if the next step starts with an import of the peer's state.
    pravo: Option<Pravo>,
    /// What the peer has last applied, and the objects that it has since.
    project: Project,
    objects: Entries,
    answers: Answers<'a>,
    tally: &'a mut Tally,
}

impl History<'_> {
    fn step(&mut self, step: usize) {
        println!("== step {step}");
        self.tally.add(Event::Step);
        self.change_outside();
        let project = self.edited();
        let (files, targets) = (project.files(), self.targets(&project));
        // Some edits contradict each other, such as moves that form a cycle.
        let expected = match self.peer.plan(&files, &targets) {
            Ok(plan) => plan,
            Err(errors) => return self.refused(&errors),
        };
        let old_files = self.project.files();
        for (name, text) in files
            .iter()
            .filter(|file| self.project.is_empty() || !old_files.contains(file))
        {
            print!("--- {name}\n{text}");
        }
        self.tally.add_features(&project, &self.project);
        self.project = project;
        if !expected.outputs.is_empty() {
            self.tally.add(Event::ChangedOutput);
        }
        if !targets.is_empty() {
            self.tally.add(Event::Target);
        }

        let imports = self.pravo.is_none();
        let mut pravo = self.pravo.take().unwrap_or_default();
        if self.peer.program == Program::OpenTofu {
            pravo.directory.sandbox.write(".opentofu-version", "1.11");
        }
        pravo.prepare(self.answers, &files);
        if imports {
            self.tally.add(Event::Import);
            pravo.import(&self.peer.directory);
        }
        let found = pravo.plan(&targets);
        let order = self.peer.order();
        let outcome = self.peer.apply(&expected);
        let result = self.peer.applied(step);
        self.objects.clone_from(&result.objects);
        let documents = [found.json.clone(), expected.json.clone()];
        if compare::plans(found, expected, &self.project, &targets) == Verdict::KnownDifference {
            self.tally.add(Event::KnownDifference);
            return;
        }
        if let Err(errors) = outcome {
            return self.refused(&errors);
        }
        for _ in 0..pravo.order().assert_keeps_as_much_as(&order) {
            self.tally.add(Event::KeptAfterFailure);
        }

        if imports && self.random.u8(0..3) == 0 {
            self.tally.add(Event::CatchUp);
            pravo.import(&self.peer.directory);
        } else if self.random.bool() {
            pravo.run("apply plan");
        } else {
            pravo.run(&format!("apply --auto-approve{targets}"));
        }
        if !targets.is_empty() {
            pravo.drop_postponed_replacements();
        }
        let found = pravo.applied(step);
        compare::results(&found, &result);
        // With targets, the peer's unselected objects depend on the new instances of a block too,
        // and pravo may refuse to export an object whose block is gone.
        if targets.is_empty() {
            compare::dependencies(&found, &result);
            compare::output_types(&pravo.export(), &self.peer.state());
            if self.peer.program == Program::Terraform {
                compare::json("show -json plan", documents);
                for line in ["show -json", "output -json"] {
                    compare::json(line, [pravo.view(line), self.peer.view(line)]);
                }
            }
        }
        self.tally.add(Event::Agreement);
        self.pravo = (self.random.u8(0..5) > 0).then_some(pravo);
    }

    fn refused(&mut self, errors: &str) {
        println!("The peer refuses this step: {}", errors.trim());
        self.tally.add(Event::RefusedByPeer);
    }

    fn edited(&mut self) -> Project {
        let mut project = self.project.clone();
        if project.is_empty() {
            project.populate(&mut self.random);
        } else {
            (0..self.random.usize(2..6)).for_each(|_| project.edit(&mut self.random));
        }
        project
    }

    /// Sometimes overwrites or removes the same file for both tools.
    fn change_outside(&mut self) {
        let chosen = self.random.choice(self.peer.directory.files().into_keys());
        let Some(name) = chosen.filter(|_| self.random.bool()) else {
            return;
        };
        let text = self.random.bool().then_some("changed outside");
        println!("{name} becomes {text:?}");
        self.peer.directory.set_file(&name, text);
        if let Some(pravo) = &self.pravo {
            pravo.directory.set_file(&name, text);
        }
        self.tally.add(Event::OutsideChange);
    }

    fn targets(&mut self, edited: &Project) -> Targets {
        match self.random.u8(0..3) {
            0 => Targets::random(edited, &self.project, &self.objects, &mut self.random),
            _ => Targets::default(),
        }
    }
}
