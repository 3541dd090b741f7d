//! Terraform and OpenTofu as oracles: pravo and a peer apply the same random project after each of
//! a series of random edits, and must agree on the plans, the objects, the outputs and the
//! dependencies. Some steps have targets, follow a change made outside, or start with an import of
//! the peer's state. What pravo prints in Terraform's JSON is compared with Terraform's. If
//! any one step failed, pravo must destroy nothing that the peer would keep.
//!
//! Most histories replay the peer's recorded answers, and one for each peer runs the real program.
//! `PRAVO_DIFFERENTIAL_SEEDS=100..200` runs the real ones with other seeds, and
//! `PRAVO_DIFFERENTIAL_RECORD=1` renews the recordings.

mod compare;
mod directory;
mod edits;
mod history;
pub mod json;
mod order;
mod peer;
mod pravo;
mod program;
mod project;
mod recording;
mod tally;
mod targets;
mod text;

use std::ops::Range;

use pravo_tests::support::parts;

use self::peer::Answers;
use self::program::Program;
use self::project::Providers;
use self::tally::{Event, Tally};

/// What the default seeds of each test must cover.
const FEATURES: [Event; 9] = [
    Event::Target,
    Event::ChangedOutput,
    Event::OverrideFile,
    Event::IgnoreChanges,
    Event::Moved,
    Event::Removed,
    Event::OutsideChange,
    Event::Import,
    Event::CatchUp,
];

fn requested_seeds() -> Option<Vec<u64>> {
    let range = std::env::var("PRAVO_DIFFERENTIAL_SEEDS").ok()?;
    let (first, end) = range
        .split_once("..")
        .expect("PRAVO_DIFFERENTIAL_SEEDS is FIRST..END");
    Some((first.parse().unwrap()..end.parse().unwrap()).collect())
}

fn agrees_with(program: Program, default_seeds: &[u64]) {
    let Some(originals) = parts::program(program.name()).and(parts::original_provider_directory())
    else {
        return;
    };
    let (requested, mut tally) = (requested_seeds(), Tally::default());
    for seed in requested.as_deref().unwrap_or(default_seeds) {
        history::run(program, *seed, Answers::Live(&originals), &mut tally);
    }
    println!("{program:?}: {tally:?}");
    if requested.is_none() {
        assert_coverage(&tally);
    }
}

/// Replays the histories of these seeds, except those that need Terraform's own providers.
fn replay(program: Program, seeds: Range<u64>) -> Tally {
    let mut tally = Tally::default();
    for seed in seeds.filter(|seed| history::providers(*seed) != Providers::Original) {
        if std::env::var_os("PRAVO_DIFFERENTIAL_RECORD").is_some() {
            let originals = parts::original_provider_directory().expect("`.ci/parts` has run");
            history::run(program, seed, Answers::Live(&originals), &mut tally).save(program, seed);
        } else {
            history::run(program, seed, Answers::Recorded, &mut tally).assert_exhausted();
        }
    }
    println!("{program:?}: {tally:?}");
    tally
}

fn agrees_with_recordings(program: Program, seeds: Range<u64>) {
    let tally = replay(program, seeds);
    assert_coverage(&tally);
    assert!(tally.get(Event::KeptAfterFailure) > 0);
}

fn assert_coverage(tally: &Tally) {
    for feature in FEATURES {
        assert!(tally.get(feature) > 0, "no default seed has {feature:?}");
    }
    assert!(
        tally.get(Event::Agreement) * 2 > tally.get(Event::Step),
        "the default seeds compare too few steps"
    );
}

#[test]
fn recorded_histories_agree_with_terraform() {
    assert!(replay(Program::Terraform, 0..7).get(Event::Agreement) > 0);
}

#[test]
fn remaining_recorded_histories_agree_with_terraform() {
    agrees_with_recordings(Program::Terraform, 7..35);
}

#[test]
fn recorded_histories_agree_with_opentofu() {
    assert!(replay(Program::OpenTofu, 35..42).get(Event::Agreement) > 0);
}

#[test]
fn remaining_recorded_histories_agree_with_opentofu() {
    agrees_with_recordings(Program::OpenTofu, 42..69);
}

#[test]
fn random_projects_are_planned_and_applied_as_by_terraform() {
    agrees_with(Program::Terraform, &[80]);
}

#[test]
fn random_projects_are_planned_and_applied_as_by_opentofu() {
    agrees_with(Program::OpenTofu, &[77]);
}
