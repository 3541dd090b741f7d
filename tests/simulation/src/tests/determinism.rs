//! A seed fixes the run, so that a failure can be repeated and two commits can be compared.

use super::sample;
use crate::history::generate;
use crate::log::Detail;
use crate::provider::schema::Profile;
use crate::replay::replay;
use crate::store::Storage;

fn assert_same_run(profile: Profile, seed: u64, stores: [Storage; 2], detail: Detail) {
    let [one, other] =
        stores.map(|storage| replay(&generate::history(profile, seed), storage, detail).log);
    let common = one
        .iter()
        .zip(&other)
        .take_while(|(one, other)| one == other)
        .count();
    assert_eq!(
        one.get(common),
        other.get(common),
        "seed {seed} of {profile:?} differs after:\n{}",
        one[..common].join("\n")
    );
}

#[test]
fn two_runs_of_a_seed_are_equal() {
    for (profile, seed) in sample(45) {
        assert_same_run(profile, seed, [Storage::Model; 2], Detail::Transcript);
    }
}

/// The transcripts would differ, since the real store has a random key for its fingerprints.
#[test]
fn a_seed_gives_the_same_run_on_the_real_store_and_on_its_model() {
    for (profile, seed) in sample(5) {
        assert_same_run(
            profile,
            seed,
            [Storage::Real, Storage::Model],
            Detail::Summary,
        );
    }
}
