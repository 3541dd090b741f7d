//! The tests, and the variables that choose their histories.

mod branches;
mod deletions;
mod determinism;
mod failed_commits;
mod interrupts;
mod random;
mod regressions;
mod renames;
mod same_object;
mod script;
mod unfinished;

use std::ops::Range;

use crate::provider::schema::Profile;
use crate::store::Storage;

fn default_seeds(profile: Profile) -> u64 {
    match profile {
        Profile::Component => 300,
        Profile::Terraform | Profile::Kubernetes => 50,
    }
}

fn number(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok()?;
    Some(
        text.parse()
            .unwrap_or_else(|_| panic!("{name} must be a number")),
    )
}

fn seeds(profile: Profile) -> Range<u64> {
    seeds_or(default_seeds(profile))
}

fn seeds_or(default: u64) -> Range<u64> {
    let first = number("PRAVO_SIMULATION_FIRST_SEED").unwrap_or(0);
    first..first + number("PRAVO_SIMULATION_SEEDS").unwrap_or(default)
}

/// The first of every so many seeds, for the tests that are too slow for all of them.
fn sample(every: usize) -> impl Iterator<Item = (Profile, u64)> {
    Profile::ALL.into_iter().flat_map(move |profile| {
        seeds(profile)
            .step_by(every)
            .map(move |seed| (profile, seed))
    })
}

fn storage() -> Storage {
    match std::env::var("PRAVO_SIMULATION_STORE").as_deref() {
        Ok("model") => Storage::Model,
        Ok("real") | Err(_) => Storage::Real,
        Ok(_) => panic!("PRAVO_SIMULATION_STORE must be real or model"),
    }
}
