//! Random histories violate no invariant.

use std::collections::BTreeMap;
use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::Duration;

use super::{default_seeds, seeds, storage};
use crate::history::{History, generate, shrink};
use crate::invariants::Invariant;
use crate::log::Detail;
use crate::provider::schema::Profile;
use crate::replay::replay;
use crate::store::Storage;
use crate::world::Counts;

#[test]
fn component_histories_violate_no_invariant() {
    run(
        Profile::Component,
        &[
            "\"No changes\" put to the test",
            "advice: $import",
            "advice: --relocate",
            "advice: --retry",
            "advice: keep the instance until its resources are gone",
            "advice: point the provider back",
            "applies with nothing but a rotation to do",
            "further rounds approved",
            "kills after a call",
            "kills after a commit",
            "kills before a call",
            "kills before a commit",
            "objects deleted by a cascade",
            "saved plans applied",
        ],
    );
}

/// The first tier runs this in place of the test above.
#[test]
fn a_sample_of_the_histories_of_components_violates_no_invariant() {
    for seed in seeds(Profile::Component).step_by(5) {
        let report = replay(
            &generate::history(Profile::Component, seed),
            storage(),
            Detail::None,
        );
        assert_eq!(report.violation, None, "seed {seed}");
    }
}

#[test]
fn terraform_histories_violate_no_invariant() {
    run(Profile::Terraform, &OPERATIONS);
}

#[test]
fn kubernetes_histories_violate_no_invariant() {
    run(Profile::Kubernetes, &OPERATIONS);
}

#[test]
fn synced_histories_violate_no_invariant() {
    let expected = [
        "applies with Terraform",
        "compared plans that skip",
        "first days",
        "side effects found while skipping",
    ];
    run_generated(
        "Synced",
        Profile::Terraform,
        generate::synced::history,
        &expected,
    );
}

const OPERATIONS: [&str; 16] = [
    "\"No changes\" put to the test",
    "accepted refreshes",
    "changes of mind",
    "crashes after a write",
    "harmless changes",
    "import commands",
    "objects created by hand",
    "passwords set by hand",
    "plans for unrelated objects",
    "restored backups",
    "saved plans applied",
    "saved plans applied after other changes",
    "saved plans refused",
    "tainted objects",
    "undos put to the test",
    "undos with --exclude",
];

/// Each of these deletes something while an interrupted create is in doubt, which few histories do.
#[test]
fn rare_histories_violate_no_invariant() {
    for seed in [36_284, 64_782, 88_169, 94_965, 97_865] {
        let history = generate::without_extras(Profile::Component, seed);
        let report = replay(&history, Storage::Real, Detail::None);
        assert_eq!(report.violation, None, "seed {seed}");
    }
}

/// Each of these has found a fault in moves, imports, saved plans or undo.
#[test]
fn histories_that_once_failed_violate_no_invariant() {
    for (profile, seeds) in [
        (
            Profile::Component,
            &[1609, 2434, 3328, 8663, 10_319, 22_361, 29_904, 33_734][..],
        ),
        (
            Profile::Terraform,
            &[400, 549, 1333, 2239, 2758, 3503, 9378, 21_098],
        ),
        (
            Profile::Kubernetes,
            &[598, 3503, 4083, 7074, 7675, 14_433, 16_892, 25_077, 31_353],
        ),
    ] {
        for &seed in seeds {
            let report = replay(
                &generate::without_extras(profile, seed),
                Storage::Model,
                Detail::None,
            );
            assert_eq!(report.violation, None, "seed {seed} of {profile:?}");
        }
    }
}

fn run(profile: Profile, expected: &[&str]) {
    let history = |seed| generate::history(profile, seed);
    run_generated(&format!("{profile:?}"), profile, history, expected);
}

/// A run of the default size in which one of the `expected` events never happens has stopped
/// testing what it should.
fn run_generated(
    name: &str,
    profile: Profile,
    history: impl Fn(u64) -> History,
    expected: &[&str],
) {
    let transcripts = std::env::var_os("PRAVO_SIMULATION_TRANSCRIPTS").map(PathBuf::from);
    let mut counts = Counts::new();

    let mut failures = BTreeMap::<Invariant, Vec<u64>>::new();
    let (seeds, watchdog) = (seeds(profile), watchdog());
    for seed in seeds.clone() {
        watchdog.send(seed).expect("the watchdog runs");
        // Only the model has a fixed key, and so the same fingerprints in every run.
        let (storage, detail) = match transcripts {
            Some(_) => (Storage::Model, Detail::Transcript),
            None => (storage(), Detail::None),
        };

        let report = replay(&history(seed), storage, detail);
        if let Some(directory) = &transcripts {
            write_transcript(directory, name, seed, &report.log);
        }
        for (event, count) in report.counts {
            *counts.entry(event).or_default() += count;
        }

        if let Some(violation) = report.violation {
            println!("Seed {seed} of {name}: {violation:?}");
            let failing = failures.entry(violation.invariant).or_default();
            if failing.is_empty() {
                explain(history(seed), seed, storage, violation.invariant);
            }
            failing.push(seed);
        }
    }

    println!("Seeds {seeds:?} of {name}:");
    for (event, count) in &counts {
        println!("{count:>10} {event}");
    }

    assert!(failures.is_empty(), "invariants are violated: {failures:?}");
    let missing: Vec<_> = expected
        .iter()
        .filter(|event| !counts.contains_key(*event))
        .collect();
    assert!(
        seeds.end - seeds.start < default_seeds(profile) || missing.is_empty(),
        "these never happened: {missing:?}"
    );
}

fn write_transcript(directory: &Path, name: &str, seed: u64, lines: &[String]) {
    let name = format!("{name}-{seed}.txt").to_lowercase();
    fs::create_dir_all(directory).expect("the directory can be created");
    fs::write(directory.join(name), lines.join("\n") + "\n")
        .expect("the transcript can be written");
}

fn explain(history: History, seed: u64, storage: Storage, invariant: Invariant) {
    let history = shrink::shrink(history, storage, invariant);
    let report = replay(&history, storage, Detail::Summary);
    println!("To repeat it: PRAVO_SIMULATION_FIRST_SEED={seed} PRAVO_SIMULATION_SEEDS=1");
    println!(
        "Shrunk to {} steps (parallelism {}, account known: {}):",
        history.steps.len(),
        history.parallelism,
        history.tells_account
    );
    report.log.iter().for_each(|line| println!("  {line}"));
    let message = report.violation.map(|violation| violation.message);
    println!(
        "=> {}\n",
        message.as_deref().unwrap_or("it did not fail again")
    );
}

/// Simulated time cannot detect a deadlock of threads. This ends the process if no seed is sent for
/// minutes, and names the last one.
fn watchdog() -> Sender<u64> {
    let (sender, seeds) = mpsc::channel();
    std::thread::spawn(move || {
        let mut last = 0;
        loop {
            match seeds.recv_timeout(Duration::from_secs(300)) {
                Ok(seed) => last = seed,
                Err(RecvTimeoutError::Disconnected) => return,
                Err(RecvTimeoutError::Timeout) => break,
            }
        }
        // The harness would never show what `eprintln!` writes.
        let _ = writeln!(std::io::stderr(), "seed {last} hangs");
        std::process::exit(1);
    });
    sender
}
