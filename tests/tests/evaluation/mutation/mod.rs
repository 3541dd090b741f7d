//! Checks that no resource vanishes silently after a small mistake in an applied program.
//!
//! A slip is such a mistake, for example a misspelt name, and a mutant is the program with one
//! slip. Each seed gives one mutant. Its plan must be refused, delete nothing, or explain every
//! deletion with a reason that leads to the slip. `trail` defines which reasons do.

mod programs;
mod slips;
mod teams;
mod trail;

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::process::Command;

use pravo_tests::support::parts;
use pravo_tests::support::sandbox::{Ran, Sandbox};
use serde_json::Value;

use self::programs::Program;
use self::slips::{Slip, SlipKind};
use self::trail::{Lead, SlipTrail};

/// This many consecutive seeds share one program, which is applied only once.
const MUTANTS_PER_PROGRAM: u64 = 10;

/// What becomes of a mutant. If a plan has several changes, the greatest of their outcomes counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Outcome {
    RefusedLikeCueVet,
    Refused,
    NoDeletion,
    /// An attribute has changed, and the plan shows it as the cause of a replacement.
    OnlyReplacements,
    /// Every deletion leads to the slip. This is the weakest of their leads.
    Explained(Lead),
    /// The slip is in a package clause, and the plan deletes nothing. Unlike `cue vet`, releases of
    /// pravo accept a root without a package, and a sole package that is not named as its
    /// directory.
    ToleratedPackageClause,
    Unexplained,
    AcceptedAgainstCueVet,
    Crashed,
}

impl Outcome {
    fn is_failure(self) -> bool {
        matches!(
            self,
            Self::Unexplained | Self::AcceptedAgainstCueVet | Self::Crashed
        )
    }
}

/// An outcome, and the output that shows it.
struct Verdict {
    outcome: Outcome,
    evidence: String,
}

/// How many mutants of each kind have had each outcome.
#[derive(Default)]
struct Tally(BTreeMap<Outcome, BTreeMap<SlipKind, usize>>);

#[test]
fn a_slip_is_refused_or_harmless_or_explained() {
    check_mutants(0..160, None);
}

#[test]
fn no_slip_that_cue_vet_refuses_is_accepted() {
    let Some(cue) = parts::program("cue") else {
        return;
    };
    check_mutants(0..600, Some(&cue));
}

/// Checks the default seeds, or those in `PRAVO_MUTATION_SEEDS=0..2000`.
fn check_mutants(default_seeds: Range<u64>, cue: Option<&Path>) {
    let seeds = std::env::var("PRAVO_MUTATION_SEEDS").map_or(default_seeds.clone(), |range| {
        let (start, end) = range.split_once("..").expect("a range such as 0..2000");
        start.parse().unwrap()..end.parse().unwrap()
    });
    let all_seeds: Vec<u64> = seeds.clone().collect();

    let mut tally = Tally::default();
    for batch in all_seeds.chunk_by(|a, b| a / MUTANTS_PER_PROGRAM == b / MUTANTS_PER_PROGRAM) {
        let program = programs::program(batch[0] / MUTANTS_PER_PROGRAM);
        let root = AppliedRoot::new(&program, cue);
        for &seed in batch {
            let slip = slips::choose(&program, seed);
            let Verdict { outcome, evidence } = root.try_slip(&slip);
            if outcome.is_failure() {
                println!("Seed {seed}, in {}: {outcome:?}", program.name);
                println!("{slip}\n{evidence}\n{}", program.listing());
            }
            tally.add(outcome, slip.kind);
        }
    }

    tally.print();
    let failures = tally.count(Outcome::is_failure);
    assert_eq!(failures, 0, "some mutants have failed; see above");

    // The test proves little if hardly any slip gets as far as deleting something.
    if seeds == default_seeds {
        let explained = tally.count(|outcome| matches!(outcome, Outcome::Explained(_)));
        assert!(explained * 16 >= all_seeds.len(), "{explained} delete");

        let refused_by_cue = tally.count(|outcome| outcome == Outcome::RefusedLikeCueVet);
        assert!(cue.is_none() || refused_by_cue * 4 >= all_seeds.len());
    }
}

/// A directory in which a program has been applied. Mutants are only planned, so they all meet the
/// same state.
struct AppliedRoot<'a> {
    program: &'a Program,
    sandbox: Sandbox,
    cue: Option<&'a Path>,
}

impl<'a> AppliedRoot<'a> {
    fn new(program: &'a Program, cue: Option<&'a Path>) -> Self {
        let root = Self {
            program,
            sandbox: Sandbox::new(),
            cue,
        };
        for (name, text) in &program.files {
            root.sandbox.write(name, text);
        }

        let succeed = |ran: Ran| {
            let name = &program.name;
            assert_eq!(ran.code, 0, "{name}: {}\n{}", ran.stderr, program.listing());
        };
        succeed(root.pravo("init --approve"));
        succeed(root.pravo("apply --auto-approve"));
        if let Some(cue) = cue {
            succeed(root.sandbox.pravo("mod gen"));
            succeed(root.vet(cue));
        }
        root
    }

    fn pravo(&self, line: &str) -> Ran {
        self.sandbox.pravo(&format!("{line} {}", self.program.tags))
    }

    fn vet(&self, cue: &Path) -> Ran {
        let mut command = Command::new(cue);
        command
            .args(["vet", "-c=false", "."])
            .args(self.program.tags.split_whitespace())
            .current_dir(self.sandbox.path())
            .env("CUE_REGISTRY", "none")
            .env("CUE_CACHE_DIR", self.sandbox.path().join(".cache"));
        command.output().unwrap().into()
    }

    fn try_slip(&self, slip: &Slip) -> Verdict {
        let original = &self.program.files[&slip.file];
        self.sandbox.write(&slip.file, slip.applied_to(original));
        let verdict = self.judge(slip);
        self.sandbox.write(&slip.file, original);
        verdict
    }

    fn judge(&self, slip: &Slip) -> Verdict {
        let plan = self.pravo("plan --json");
        let document = serde_json::from_str::<Value>(&plan.stdout);
        let (0 | 1, Ok(document)) = (plan.code, document) else {
            return Verdict {
                outcome: Outcome::Crashed,
                evidence: plan.stderr,
            };
        };

        let vetted = self.cue.map(|cue| self.vet(cue));
        if let Some(refusal) = vetted.filter(|vetted| vetted.code != 0) {
            let validated = self.pravo("validate");
            let outcome = if plan.code == 1 && validated.code == 1 {
                Outcome::RefusedLikeCueVet
            } else if self.is_harmless_package_clause(slip, &document) {
                Outcome::ToleratedPackageClause
            } else {
                Outcome::AcceptedAgainstCueVet
            };
            let evidence = format!(
                "plan exits with {}, and validate with {}. cue vet says:\n{}",
                plan.code, validated.code, refusal.stderr
            );
            return Verdict { outcome, evidence };
        }

        if plan.code == 1 {
            return Verdict {
                outcome: Outcome::Refused,
                evidence: plan.stderr,
            };
        }
        judge_deletions(&document, &SlipTrail::new(self.program, slip))
    }

    fn is_harmless_package_clause(&self, slip: &Slip, plan: &Value) -> bool {
        let mut lines = self.program.files[&slip.file].lines();
        let slipped = lines.nth(slip.line - 1).unwrap();
        slipped.starts_with("package ") && plan["summary"]["destroy"] == 0
    }
}

fn judge_deletions(plan: &Value, trail: &SlipTrail) -> Verdict {
    let mut outcome = Outcome::NoDeletion;
    let mut evidence = String::new();
    for change in plan["changes"].as_array().unwrap() {
        let action = change["action"].as_str().unwrap();
        if action != "delete" {
            if action == "replace" {
                outcome = outcome.max(Outcome::OnlyReplacements);
            }
            continue;
        }

        let address = change["address"].as_str().unwrap();
        let steps = trail::steps_of(plan, change);
        match trail.lead(address, &steps) {
            Some(lead) => outcome = outcome.max(Outcome::Explained(lead)),
            None if outcome == Outcome::Unexplained => {}
            None => {
                outcome = Outcome::Unexplained;
                evidence = format!("{address} is deleted\n");
                evidence.extend(steps.iter().map(|step| format!("{step}\n")));
            }
        }
    }
    Verdict { outcome, evidence }
}

impl Tally {
    fn add(&mut self, outcome: Outcome, kind: SlipKind) {
        *self.0.entry(outcome).or_default().entry(kind).or_default() += 1;
    }

    fn count(&self, is_wanted: impl Fn(Outcome) -> bool) -> usize {
        self.0
            .iter()
            .filter(|(outcome, _)| is_wanted(**outcome))
            .flat_map(|(_, by_kind)| by_kind.values())
            .sum()
    }

    fn print(&self) {
        for (outcome, by_kind) in &self.0 {
            let total: usize = by_kind.values().sum();
            println!("{total:>6} {outcome:?}: {by_kind:?}");
        }
    }
}
