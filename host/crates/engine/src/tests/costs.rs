//! The provider calls and commits of everyday jobs, at two sizes.

use std::collections::BTreeMap;

use super::bench::Bench;
use super::scripted::{of, thing};

/// Chains in which each resource reads the ID of the one before, as in `chains.py`.
fn chains(count: usize, length: usize) -> Bench {
    let mut bench = Bench::new([]);
    for index in 0..count * length {
        let body = match index % length {
            0 => thing().with("name", format!("n{index}")),
            _ => thing().with("name", of(&format!("r{:04}", index - 1), "id")),
        };
        bench.script.set(&format!("r{index:04}"), body);
    }
    bench
}

/// Applies the script, and returns the calls by their kinds, and the number of commits.
async fn cost(bench: &mut Bench) -> (String, u64) {
    let before = bench.state.view().commits;
    bench.applied().await;
    let mut calls = BTreeMap::<String, usize>::new();
    for call in bench.calls() {
        *calls
            .entry(call.split(' ').next().unwrap().to_owned())
            .or_default() += 1;
    }
    let validations = std::mem::take(&mut bench.world.lock().unwrap().validations);
    let calls = calls
        .iter()
        .map(|(kind, count)| format!("{count} {kind}, "));
    let calls = format!("{}{validations} validate", String::from_iter(calls));
    (calls, bench.state.view().commits - before)
}

#[tokio::test(start_paused = true)]
async fn a_chain_takes_one_commit_for_each_step() {
    for length in [10, 100] {
        let mut bench = chains(1, length);
        // The plan asks about the first link and about one of the others, which look alike.
        let calls = format!("{length} create, {0} plan, {0} validate", length + 1);
        // The others are the ledger and the last result.
        assert_eq!(cost(&mut bench).await, (calls, length as u64 + 2));

        bench.options.destroy = true;
        let calls = format!("{length} delete, {length} read, 0 validate");
        assert_eq!(cost(&mut bench).await, (calls, length as u64 + 2));
    }
}

#[tokio::test(start_paused = true)]
async fn a_small_change_costs_the_same_among_many() {
    for count in [10, 100] {
        let mut bench = chains(count, 1);
        cost(&mut bench).await;
        assert_eq!(cost(&mut bench).await, ("0 validate".to_owned(), 0));

        bench.script.set("r0003", thing().with("name", "new"));
        let calls = "1 plan, 1 read, 1 update, 1 validate".to_owned();
        assert_eq!(cost(&mut bench).await, (calls, 3));

        bench.script.remove("r0003");
        assert_eq!(
            cost(&mut bench).await,
            ("1 delete, 1 read, 0 validate".to_owned(), 3)
        );
    }
}

#[tokio::test(start_paused = true)]
async fn no_step_begins_if_the_result_before_it_cannot_be_written() {
    let mut bench = chains(1, 3);
    bench.state.0.lock().unwrap().full_after = Some(2);
    let applied = bench.apply().await.unwrap();
    assert_eq!(bench.writes().len(), 1);
    assert_eq!(applied.transaction.added, 0);
    assert!(
        applied
            .errors
            .iter()
            .any(|error| error.code == "state.lost")
    );
    assert!(bench.lines().iter().all(|line| !line.contains("complete")));
}
