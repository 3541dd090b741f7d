//! Runs a property for a range of seeds.

use std::collections::BTreeMap;

/// Checks the first `count` seeds, or those in `PRAVO_EVALUATION_SEEDS=100..200`. Prints how often each
/// outcome occurred, and the shortest failure of each kind.
///
/// A property proves little if its seeds avoid the hard cases, so `minimums` says how many of the
/// first `count` seeds must reach each outcome. A range that lacks some of those seeds is exempt.
pub fn for_each_seed(
    count: u64,
    minimums: &[(&str, usize)],
    check: impl Fn(u64) -> Result<&'static str, String>,
) {
    let seeds = std::env::var("PRAVO_EVALUATION_SEEDS").map_or(0..count, |range| {
        let (start, end) = range.split_once("..").expect("a range such as 100..200");
        start.parse().unwrap()..end.parse().unwrap()
    });
    let has_default_seeds = seeds.start == 0 && seeds.end >= count;
    let mut outcomes: BTreeMap<&str, usize> = BTreeMap::new();
    let mut failures: BTreeMap<String, Vec<(u64, String)>> = BTreeMap::new();
    for seed in seeds {
        match check(seed) {
            Ok(outcome) => *outcomes.entry(outcome).or_default() += 1,
            Err(fault) => {
                let kind = fault
                    .lines()
                    .next()
                    .unwrap_or_default()
                    .replace(char::is_numeric, "");
                failures.entry(kind).or_default().push((seed, fault));
            }
        }
    }
    println!("{outcomes:?}");
    for all in failures.values() {
        let (seed, fault) = all.iter().min_by_key(|(_, fault)| fault.len()).unwrap();
        println!("{} seeds fail like seed {seed}: {fault}", all.len());
    }
    assert!(failures.is_empty(), "the property does not hold");
    if has_default_seeds {
        for (outcome, minimum) in minimums {
            let reached = outcomes.get(outcome).unwrap_or(&0);
            assert!(
                reached >= minimum,
                "only {reached} seeds end in {outcome:?}, but at least {minimum} must"
            );
        }
    }
}
