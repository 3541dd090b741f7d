//! Terraform as an oracle: both tools apply the same random project after each of a series of
//! random edits, and must agree on the plans, the objects, the outputs and the dependencies.
//!
//! `PRAVO_DIFFERENTIAL_SEEDS=100..200` runs other seeds.

mod edits;
mod project;
mod tools;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use pravo_tests::support::parts;

use self::project::Project;
use self::tools::{Plan, Pravo, Terraform};

const STEPS: usize = 6;

fn seeds() -> Range<u64> {
    let Ok(range) = std::env::var("PRAVO_DIFFERENTIAL_SEEDS") else {
        return 0..4;
    };
    let (first, end) = range
        .split_once("..")
        .expect("PRAVO_DIFFERENTIAL_SEEDS is FIRST..END");
    first.parse().unwrap()..end.parse().unwrap()
}

fn assert_same(
    what: &str,
    pravo: &BTreeMap<String, String>,
    terraform: &BTreeMap<String, String>,
    history: &str,
) {
    let differing = BTreeSet::from_iter(
        pravo
            .keys()
            .chain(terraform.keys())
            .filter(|address| pravo.get(*address) != terraform.get(*address)),
    );
    let entry = |entries: &BTreeMap<String, String>, address| {
        entries
            .get(address)
            .map_or("nothing", String::as_str)
            .to_owned()
    };
    let lines = differing.iter().map(|address| {
        format!(
            "{address}\n  pravo: {}\n  terraform: {}\n",
            entry(pravo, *address),
            entry(terraform, *address)
        )
    });
    assert!(
        differing.is_empty(),
        "the {what} differ:\n{}{history}",
        lines.collect::<String>()
    );
}

/// A documented difference, after which the two go separate ways: Terraform also defers a read for
/// an object that is only deleted.
fn is_deferred_by_deletion(pravo: &Plan, terraform: &Plan) -> bool {
    let is_deferred = terraform
        .iter()
        .any(|(address, action)| action == "read" && !pravo.contains_key(address));
    is_deferred
        && terraform
            .values()
            .any(|action| action == "delete" || action == "forget")
}

/// Returns how many steps Terraform has accepted.
fn run(seed: u64) -> usize {
    let mut random = fastrand::Rng::with_seed(seed);
    let (mut terraform, mut pravo) = (Terraform::new(), Pravo::new());
    let (mut applied, mut history, mut accepted) =
        (Project::default(), format!("seed {seed}\n"), 0);
    for step in 0..STEPS {
        let mut project = applied.clone();
        if applied.is_empty() {
            project.populate(&mut random);
        } else {
            (0..random.usize(1..4)).for_each(|_| project.edit(&mut random));
        }
        let files = project.files();
        // Some edits contradict each other, such as moves that form a cycle.
        let Some(expected) = terraform.plan(&files) else {
            continue;
        };
        let changed = files
            .iter()
            .filter(|file| step == 0 || !applied.files().contains(file));
        history += &changed
            .map(|(name, text)| format!("--- step {step}, {name}\n{text}"))
            .collect::<String>();

        let found = pravo.plan(&files, &history);
        if is_deferred_by_deletion(&found, &expected) {
            break;
        }
        assert_same("plans", &found, &expected, &history);
        let (found, expected) = (pravo.apply(step, &history), terraform.apply(step));
        assert_same("objects", &found.objects, &expected.objects, &history);
        assert_eq!(
            found.outputs, expected.outputs,
            "the outputs differ (left: pravo)\n{history}"
        );
        let missing = Vec::from_iter(expected.dependencies.difference(&found.dependencies));
        assert!(
            missing.is_empty(),
            "pravo lacks the dependencies {missing:?}\n{history}"
        );
        (applied, accepted) = (project, accepted + 1);
    }
    accepted
}

#[test]
fn random_projects_are_planned_and_applied_as_by_terraform() {
    let Some(_) = parts::program("terraform") else {
        return;
    };
    let (accepted, total) = (seeds().map(run).sum::<usize>(), seeds().count() * STEPS);
    assert!(
        accepted * 2 > total,
        "Terraform accepts only {accepted} of {total} steps, so the generator tests too little"
    );
}
