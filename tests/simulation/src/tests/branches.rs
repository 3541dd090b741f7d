//! Saved plans of random branches do no harm that their merge would not do.

use super::{seeds_or, storage};
use crate::branches::History;
use crate::world::Counts;

const DEFAULT_SEEDS: u64 = 100;

#[tokio::test]
async fn branches_agree_with_their_merge() {
    let (seeds, mut counts, mut failures) = (seeds_or(DEFAULT_SEEDS), Counts::new(), Vec::new());
    for seed in seeds.clone() {
        let history = History::new(seed);
        if let Err(violation) = Box::pin(history.play(storage(), &mut counts)).await {
            println!("Seed {seed}: {violation:?}\n  {history:?}");
            failures.push(seed);
        }
    }
    println!("Seeds {seeds:?}: {counts:#?}");
    assert!(
        failures.is_empty(),
        "these seeds violate invariants: {failures:?}"
    );
    for event in [
        "pairs of unrelated additions and updates",
        "replacements applied after other changes",
        "saved plans applied after other changes",
        "saved plans of reverted commits",
        "saved plans refused",
        "rollbacks",
    ] {
        let is_short = seeds.end - seeds.start < DEFAULT_SEEDS;
        assert!(
            is_short || counts.contains_key(event),
            "no history has {event}"
        );
    }
}
