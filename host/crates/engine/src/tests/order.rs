//! Orderings that come from no direct edge: through data sources, and between objects with the same
//! identity.

use super::bench::Bench;
use super::provider::Fault;
use super::scripted::{Struct, look, of, thing};

fn named(name: &str, size: i64) -> Struct {
    thing().with("name", name).with("size", size)
}

fn creating_first(body: Struct) -> Struct {
    body.meta(|meta| meta.create_before_destroy = true)
}

/// The creations and deletions of an apply, which may fail.
async fn changes(bench: &mut Bench) -> Vec<String> {
    bench.calls();
    bench.apply().await.unwrap();
    bench
        .calls()
        .into_iter()
        .filter(|call| call.starts_with("create") || call.starts_with("delete"))
        .collect()
}

async fn chain() -> Bench {
    let mut bench = Bench::new([
        ("a", named("a", 1)),
        ("d", look().with("key", of("a", "id"))),
        ("e", look().with("key", of("d", "found"))),
        ("c", named("c", 1).after("e")),
    ]);
    bench.applied().await;
    bench
}

#[tokio::test]
async fn deletions_are_ordered_through_data_sources_also_after_a_failure() {
    let mut bench = chain().await;
    bench.script.structs.clear();
    bench.fault("delete c", Fault::Reject);
    assert_eq!(changes(&mut bench).await, ["delete c"]);
    assert_eq!(bench.records(), ["a", "c"]);
    bench.no_faults();
    assert_eq!(changes(&mut bench).await, ["delete c", "delete a"]);
}

#[tokio::test]
async fn replacements_and_a_destroy_are_ordered_through_data_sources() {
    let mut bench = chain().await;
    bench.script.set("a", named("a", 2));
    bench.script.set("c", named("c", 2).after("e"));
    assert_eq!(
        changes(&mut bench).await,
        ["delete c", "delete a", "create a", "create c"]
    );
    assert_eq!(bench.edges(), ["c -> e", "d -> a", "e -> d"]);
    bench.options.destroy = true;
    assert_eq!(changes(&mut bench).await, ["delete c", "delete a"]);
}

async fn identified_by_name<const N: usize>(structs: [(&str, Struct); N]) -> Bench {
    let mut bench = Bench::new(structs);
    bench.world.lock().unwrap().identity = vec!["name".into()];
    bench.applied().await;
    bench
}

#[tokio::test]
async fn one_identity_is_destroyed_first_even_below_a_replacement_that_creates_first() {
    let mut bench =
        identified_by_name([("a", named("a", 1)), ("b", named("b1", 1).after("a"))]).await;
    bench.script.set("a", named("a", 2));
    bench
        .script
        .set("b", creating_first(named("b2", 2).after("a")));
    assert_eq!(
        changes(&mut bench).await,
        ["delete a", "create a", "create b2", "delete b1"]
    );
}

#[tokio::test]
async fn an_identity_that_changes_its_address_is_destroyed_first() {
    let user = |of_whom| named("user", 1).with("note", of(of_whom, "id"));
    let mut bench = identified_by_name([("old", named("x", 1)), ("user", user("old"))]).await;
    bench.script.remove("old");
    bench.script.set("new", named("x", 1));
    bench.script.set("user", user("new"));
    // Otherwise, the record would move.
    bench.options.replace = vec![super::scripted::address("old")];
    assert_eq!(changes(&mut bench).await, ["delete x", "create x"]);
}

#[tokio::test]
async fn replacements_that_swap_their_identities_destroy_first() {
    let mut bench = identified_by_name([("a", named("x", 1)), ("b", named("y", 1))]).await;
    bench.script.set("a", creating_first(named("y", 2)));
    bench.script.set("b", creating_first(named("x", 2)));
    assert_eq!(
        changes(&mut bench).await,
        ["delete y", "delete x", "create y", "create x"]
    );
}

#[tokio::test]
async fn a_deletion_does_not_wait_for_an_update_that_waits_for_it() {
    let mut bench = Bench::new([
        ("base", thing().with("name", "base")),
        ("middle", thing().with("name", "middle").after("base")),
        (
            "user",
            thing()
                .with("name", "user")
                .with("note", of("middle", "id")),
        ),
    ]);
    bench.applied().await;
    bench.script.remove("middle");
    bench
        .script
        .set("base", thing().with("name", "base").with("size", 2));
    bench.script.set(
        "user",
        thing().with("name", "user").with("note", of("base", "id")),
    );
    bench.calls();
    bench.applied().await;
    assert_eq!(
        bench.writes(),
        ["delete middle", "delete base", "create base", "update user"]
    );
}
