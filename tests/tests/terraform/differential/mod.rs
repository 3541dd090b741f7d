//! Terraform and OpenTofu as oracles: pravo and a peer apply the same random project after each of
//! a series of random edits, and must agree on the plans, the objects, the outputs and the
//! dependencies. Some steps have targets, follow a change made outside, or start with an import of
//! the peer's state. What pravo prints in Terraform's JSON is compared with Terraform's.
//!
//! `PRAVO_DIFFERENTIAL_SEEDS=100..200` runs other seeds.

mod compare;
mod directory;
mod edits;
mod history;
pub mod json;
mod peer;
mod pravo;
mod project;
mod tally;
mod targets;
mod text;

use pravo_tests::support::parts;

use self::peer::Program;
use self::tally::{Event, Tally};

/// What the default seeds of each peer must cover.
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
        history::run(program, *seed, &originals, &mut tally);
    }
    println!("{program:?}: {tally:?}");
    if requested.is_none() {
        for feature in FEATURES {
            assert!(tally.get(feature) > 0, "no default seed has {feature:?}");
        }
        assert!(
            tally.get(Event::Agreement) * 2 > tally.get(Event::Step),
            "the default seeds compare too few steps"
        );
    }
}

#[test]
fn random_projects_are_planned_and_applied_as_by_terraform() {
    agrees_with(Program::Terraform, &[80]);
}

#[test]
fn random_projects_are_planned_and_applied_as_by_opentofu() {
    agrees_with(Program::OpenTofu, &[77]);
}
