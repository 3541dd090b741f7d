//! A seeded simulation: the real engine and the real state store against a cloud in memory, under
//! random edits, failures and kills.
//!
//! A seed becomes a history (`generate`), which is played (`replay`) and checked (`invariants`). A
//! failing history is shrunk and printed with everything that pravo did in it. The same seed always
//! produces the same run.
//!
//! With `PRAVO_SIMULATION_STORE=model`, a much faster model of the state store replaces the real
//! one.
//!
//! ```sh
//! PRAVO_SIMULATION_SEEDS=100000 PRAVO_SIMULATION_FIRST_SEED=0 cargo test -p pravo-simulation -- --nocapture
//! ```

mod cloud;
mod describe;
mod history;
mod invariants;
mod project;
mod provider;
mod replay;
mod store;
mod world;

use std::collections::BTreeMap;
use std::io::Write as _;
use std::ops::Range;
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::time::{Duration, Instant};

use self::history::{generate, shrink};
use self::invariants::Invariant;
use self::replay::replay;
use self::store::Storage;
use self::world::Counts;

const DEFAULT_SEEDS: u64 = 300;

/// A run of the default size in which one of these never happens has stopped testing what it
/// should.
const MUST_HAPPEN: [&str; 14] = [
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
];

fn variable(name: &str) -> Option<u64> {
    std::env::var(name).ok().map(|text| {
        text.parse()
            .unwrap_or_else(|_| panic!("{name} must be a number"))
    })
}

fn seeds(by_default: u64) -> Range<u64> {
    let first = variable("PRAVO_SIMULATION_FIRST_SEED").unwrap_or(0);
    first..first + variable("PRAVO_SIMULATION_SEEDS").unwrap_or(by_default)
}

fn storage() -> Storage {
    match std::env::var("PRAVO_SIMULATION_STORE").as_deref() {
        Ok("model") => Storage::Model,
        Ok("real") | Err(_) => Storage::Real,
        Ok(_) => panic!("PRAVO_SIMULATION_STORE must be real or model"),
    }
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

/// Each of these deletes something while an interrupted create is in doubt, which few histories do.
#[test]
fn rare_histories_violate_no_invariant() {
    for seed in [36_284, 64_782, 88_169, 94_965, 97_865] {
        assert!(
            replay(&generate::history(seed), Storage::Real, false)
                .violation
                .is_none(),
            "seed {seed}"
        );
    }
}

#[test]
fn no_history_violates_an_invariant() {
    let seeds = seeds(DEFAULT_SEEDS);
    let (mut counts, mut failures, began) = (
        Counts::new(),
        BTreeMap::<Invariant, Vec<u64>>::new(),
        Instant::now(),
    );
    let (storage, watchdog) = (storage(), watchdog());
    for seed in seeds.clone() {
        watchdog.send(seed).expect("the watchdog runs");
        let report = replay(&generate::history(seed), storage, false);
        report
            .counts
            .into_iter()
            .for_each(|(event, count)| *counts.entry(event).or_default() += count);
        if let Some(violation) = report.violation {
            let failing = failures.entry(violation.invariant).or_default();
            if failing.is_empty() {
                explain(seed, storage, violation.invariant);
            }
            failing.push(seed);
        }
    }
    println!(
        "Seeds {seeds:?} on the {storage:?} store in {:.1?}:",
        began.elapsed()
    );
    counts
        .iter()
        .for_each(|(event, count)| println!("{count:>10} {event}"));
    for (invariant, seeds) in &failures {
        println!(
            "{invariant:?} is violated by {} seeds, starting with {:?}",
            seeds.len(),
            &seeds[..seeds.len().min(20)]
        );
    }
    assert!(failures.is_empty(), "invariants are violated");
    let missing: Vec<_> = MUST_HAPPEN
        .into_iter()
        .filter(|event| !counts.contains_key(event))
        .collect();
    assert!(
        seeds.end - seeds.start < DEFAULT_SEEDS || missing.is_empty(),
        "these never happened: {missing:?}"
    );
}

fn explain(seed: u64, storage: Storage, invariant: Invariant) {
    let history = shrink::shrink(generate::history(seed), storage, invariant);
    let report = replay(&history, storage, true);
    println!(
        "Seed {seed} violates {invariant:?}. To repeat it: PRAVO_SIMULATION_FIRST_SEED={seed} \
         PRAVO_SIMULATION_SEEDS=1"
    );
    println!(
        "Shrunk to {} steps (parallelism {}, account known: {}):",
        history.steps.len(),
        history.parallelism,
        history.tells_account
    );
    report.log.iter().for_each(|line| println!("  {line}"));
    println!(
        "=> {}\n",
        report.violation.map_or_else(
            || "it did not fail again".to_owned(),
            |violation| violation.message
        )
    );
}

#[test]
fn a_seed_gives_the_same_run_on_the_real_store_and_on_its_model() {
    for seed in seeds(DEFAULT_SEEDS / 5) {
        let [real, model] = [Storage::Real, Storage::Model].map(|storage| {
            replay(&generate::history(seed), storage, true)
                .log
                .join("\n")
        });
        assert!(
            real == model,
            "seed {seed} on the real store:\n{real}\n\nand on the model:\n{model}"
        );
    }
}
