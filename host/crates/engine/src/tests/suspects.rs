//! What an apply reads for a provider that declares nothing, and what follows from a difference.

use pravo_model::schema::Relation;

use super::bench::Bench;
use super::provider::{Fault, set};
use super::scripted::{Struct, of, other, thing};
use crate::Refresh;

fn named(name: &str) -> Struct {
    thing().with("name", name)
}

async fn applied<'a>(structs: impl IntoIterator<Item = (&'a str, Struct)>) -> Bench {
    let mut bench = Bench::new(structs);
    bench.world.lock().unwrap().is_terraform = true;
    bench.applied().await;
    bench
}

/// The reads of an apply, which must neither warn nor need another round.
async fn quiet_reads(bench: &mut Bench) -> Vec<String> {
    let plan = bench.plan().await.unwrap();
    bench.calls();
    assert!(bench.apply_plan(&plan).await.unwrap().is_complete());
    assert!(!bench.lines().concat().contains("Warning"));
    assert_eq!(bench.rounds(), [""; 0]);
    let mut reads = bench.calls();
    reads.retain(|call| call.starts_with("read"));
    reads.sort();
    reads
}

async fn changes(bench: &mut Bench) -> Vec<String> {
    let mut lines = bench.planned().await;
    lines.truncate(lines.len() - 2);
    lines
}

#[tokio::test]
async fn what_was_written_is_read_once_unless_the_provider_declares_relations() {
    let mut bench = applied([("a", named("a")), ("b", named("b"))]).await;
    bench.script.set("a", named("A"));
    bench.script.set("c", named("c"));
    assert_eq!(quiet_reads(&mut bench).await, ["read A", "read c"]);
    bench.planned().await;
    assert_eq!(bench.calls(), [""; 0]);

    bench.declare(&[(Relation::Identity, "thing:{id}")]);
    bench.script.set("d", other().with("name", "d"));
    assert_eq!(quiet_reads(&mut bench).await, [""; 0]);
}

#[tokio::test]
async fn an_incomplete_write_is_repaired_by_the_next_apply() {
    let mut bench = applied([]).await;
    // The provider overwrites the note of the object that a password names, here its own.
    bench.script.set(
        "a",
        named("a").with("note", "ours").with("password", "id-1"),
    );
    assert_eq!(quiet_reads(&mut bench).await, ["read a"]);
    assert_eq!(changes(&mut bench).await, ["~ a"]);
}

#[tokio::test]
async fn a_read_that_fails_is_left_to_the_next_plan_that_reads() {
    let mut bench = applied([]).await;
    bench.script.set("a", named("a"));
    bench.fault("read a", Fault::Reject);
    assert_eq!(quiet_reads(&mut bench).await, ["read a"]);
    bench.options.refresh = Refresh::Off;
    assert_eq!(bench.applied().await, "+0 ~0 -0 =0");
    bench.no_faults();
    bench.options.refresh = Refresh::Aged;
    assert_eq!(bench.applied().await, "+0 ~0 -0 =0");
    assert_eq!(bench.calls(), ["read a", "plan a"]);
    bench.planned().await;
    assert_eq!(bench.calls(), [""; 0]);
}

#[tokio::test]
async fn a_deletion_reads_the_objects_of_its_type_that_refer_to_the_same_instance() {
    let of_client = |body: Struct, client| {
        body.with("note", of(client, "id"))
            .with_whole_block(&["client[0]", "client[1]"])
    };
    let mut bench = applied([
        ("client[0]", named("web")),
        ("client[1]", named("api")),
        ("going", of_client(named("role"), "client[0]")),
        // The provider deletes this one too.
        ("sibling", of_client(named("role/b"), "client[0]")),
        ("elsewhere", of_client(named("elsewhere"), "client[1]")),
        (
            "unlike",
            of_client(other().with("name", "unlike"), "client[0]"),
        ),
        // Its replacement causes a further round, which must leave the sibling alone.
        ("base", named("base")),
        ("user", named("user").after("base")),
    ])
    .await;
    bench.script.remove("going");
    bench.script.set(
        "base",
        named("base").with("size", pravo_model::Value::integer(2)),
    );
    assert_eq!(
        quiet_reads(&mut bench).await,
        ["read base", "read role/b", "read user"]
    );
    assert!(bench.records().contains(&"sibling".to_owned()));
    assert_eq!(changes(&mut bench).await, ["+ sibling"]);
}

#[tokio::test]
async fn an_older_object_that_depends_on_a_new_one_is_read_for_any_provider() {
    let mut bench = Bench::new([("old", named("old")), ("apart", named("apart"))]);
    bench.applied().await;
    bench.script.set("new", named("new"));
    bench.script.set("old", named("old").after("new"));
    assert_eq!(quiet_reads(&mut bench).await, ["read old"]);
}

#[tokio::test]
async fn what_a_failed_update_has_done_is_not_from_outside() {
    for fault in [Fault::Reject, Fault::Echo] {
        let mut bench = applied([("a", named("a"))]).await;
        bench.script.set("a", named("A").with("note", "new"));
        bench.fault("update a", fault);
        assert!(!bench.apply().await.unwrap().is_complete());
        for object in bench.world.lock().unwrap().objects.values_mut() {
            *object = set(object, "note", "new".into());
        }
        assert_eq!(changes(&mut bench).await, ["~ a"]);
    }
}

#[tokio::test]
async fn a_side_effect_is_drift_until_it_is_repaired() {
    let user = named("user")
        .with("note", "ours")
        .with("secret", of("base", "id"));
    let mut bench = applied([("base", named("base")), ("user", user)]).await;
    bench
        .script
        .set("base", named("base").with("password", "id-2"));
    for expected in [1, 0] {
        assert_eq!(bench.applied().await, "+0 ~1 -0 =0");
        let report = bench.engine().drift(&bench.state.view(), None, "").await;
        assert_eq!(report.unwrap().drift.len(), expected);
    }
}
