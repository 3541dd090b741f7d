//! What a deposed object depended on is not deleted before it.

use super::bench::Bench;
use super::provider::Fault;
use super::scripted::{Struct, address, look, of, thing};
use crate::Plan;

fn server(size: i64, network: &str) -> Struct {
    thing()
        .with("name", "server")
        .with("size", size)
        .after(network)
        .meta(|meta| meta.create_before_destroy = true)
}

/// The server is about to move from the network `old` to `new`.
async fn moving() -> Bench {
    let mut bench = Bench::new([
        ("old", thing().with("name", "old")),
        ("new", thing().with("name", "new")),
        ("server", server(1, "old")),
    ]);
    bench.applied().await;
    bench.script.set("server", server(2, "new"));
    bench
}

/// Runs an apply in which the old server cannot be deleted, and returns its deletions.
async fn fail(bench: &mut Bench) -> Vec<String> {
    bench.calls();
    bench.fault("delete server", Fault::Reject);
    assert!(!bench.apply().await.unwrap().is_complete());
    bench.no_faults();
    let mut writes = bench.writes();
    writes.retain(|call| call.starts_with("delete"));
    writes
}

#[tokio::test]
async fn every_failed_deletion_holds_back_the_former_dependency() {
    let mut bench = moving().await;
    bench.script.remove("old");
    for _ in 0..3 {
        assert_eq!(fail(&mut bench).await, ["delete server"]);
    }
    bench.applied().await;
    assert_eq!(bench.writes(), ["delete server", "delete old"]);
    assert_eq!(bench.edges(), ["server -> new"]);
}

#[tokio::test]
async fn the_edge_outlasts_updates_and_reaches_a_later_removal() {
    let mut bench = moving().await;
    fail(&mut bench).await;
    bench
        .script
        .set("server", server(2, "new").with("note", "changed"));
    fail(&mut bench).await;
    bench.script.remove("old");
    assert_eq!(fail(&mut bench).await, ["delete server"]);
    bench.options.destroy = true;
    assert!(!fail(&mut bench).await.contains(&"delete old".to_owned()));
}

#[tokio::test]
async fn the_edge_leads_through_a_data_source_that_is_gone() {
    let mut bench = Bench::new([
        ("old", thing().with("name", "old")),
        ("new", thing().with("name", "new")),
        ("found", look().with("key", of("old", "id"))),
        ("server", server(1, "found")),
    ]);
    bench.applied().await;
    bench.script.set("server", server(2, "new"));
    bench.script.remove("found");
    bench.script.remove("old");
    for _ in 0..2 {
        assert_eq!(fail(&mut bench).await, ["delete server"]);
    }
}

#[tokio::test]
async fn a_finished_replacement_keeps_no_former_edge() {
    let mut bench = moving().await;
    bench.applied().await;
    assert_eq!(bench.edges(), ["server -> new"]);
}

#[tokio::test]
async fn a_former_edge_closes_no_cycle() {
    let reversed = || thing().with("name", "old").after("server");
    for is_reversed_at_once in [true, false] {
        let mut bench = moving().await;
        if !is_reversed_at_once {
            fail(&mut bench).await;
        }
        bench.script.set("old", reversed());
        fail(&mut bench).await;
        assert_eq!(bench.edges(), ["old -> server", "server -> new"]);
        bench.options.destroy = true;
        assert_eq!(bench.applied().await, "+0 ~0 -4 =0");
    }
}

#[test]
fn a_plan_of_format_2_has_the_former_dependencies() {
    let file = include_bytes!("../../../../../tests/fixtures/format-2-deposed.plan");
    let targets = Plan::decode(file).unwrap().content.targets;
    assert_eq!(targets[0].former_dependencies, [address("old")]);
}
