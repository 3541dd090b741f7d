//! Bodies that depend on whole blocks, but use only some of their instances.

use pravo_model::front_end::{Expansion, Language};

use super::bench::Bench;
use super::scripted::{Struct, address, of, thing};

fn named(name: &str) -> Struct {
    thing().with("name", name)
}

fn policy(key: &str) -> Struct {
    named(&format!("policy-{key}"))
        .with("note", of(&format!("role.{key}"), "id"))
        .with_whole_block(&["role.a", "role.b"])
}

async fn applied() -> Bench {
    let mut bench = Bench::new([
        ("role.a", named("role-a")),
        ("role.b", named("role-b")),
        ("policy.a", policy("a")),
        ("policy.b", policy("b")),
    ]);
    bench.script.settings.language = Language::Terraform;
    bench.applied().await;
    bench
}

/// The addresses that a plan refreshes.
async fn refreshed(bench: &mut Bench) -> Vec<String> {
    bench.lines();
    bench.plan().await.unwrap();
    let lines = bench.lines();
    let addresses = lines
        .iter()
        .filter_map(|line| Some(line.split_once(": refreshing")?.0.to_owned()));
    let mut addresses = Vec::from_iter(addresses);
    addresses.sort();
    addresses
}

#[tokio::test]
async fn a_change_reaches_only_what_uses_its_instance() {
    let mut bench = applied().await;
    bench.script.set("role.a", named("edited"));
    assert_eq!(refreshed(&mut bench).await, ["policy.a", "role.a"]);
    bench.script.set("policy.b", policy("b").after("role.a"));
    assert_eq!(
        refreshed(&mut bench).await,
        ["policy.a", "policy.b", "role.a"]
    );
}

#[tokio::test]
async fn a_change_of_what_its_provider_reads_reaches_it() {
    let mut bench = applied().await;
    bench
        .script
        .instances
        .insert("$root".into(), Default::default());
    bench.script.set("login", named("login").on("$root"));
    bench.configure("$fake", "token", of("login", "id"));
    bench.applied().await;
    bench.script.set("login", named("edited").on("$root"));
    assert!(refreshed(&mut bench).await.contains(&"policy.b".to_owned()));
}

#[tokio::test]
async fn a_change_refreshes_only_the_instances_that_it_reads() {
    let mut bench = applied().await;
    bench
        .script
        .set("policy.b", policy("b").with("name", "edited"));
    assert_eq!(refreshed(&mut bench).await, ["policy.b", "role.b"]);
}

#[tokio::test]
async fn the_stored_dependencies_are_whole_blocks() {
    let edges = applied().await.edges();
    assert!(
        edges.contains(&"policy.a -> role.b".to_owned()),
        "{edges:?}"
    );
}

#[tokio::test]
async fn a_deletion_refreshes_what_has_dropped_its_instance() {
    let dropped = "app.x.extra[0]";
    let cases: [(&str, bool, &[&str]); 5] = [
        ("app.x.extra", false, &[dropped, "role.b"]),
        ("app", false, &[dropped, "role.b"]),
        ("app.y.extra", false, &[dropped]),
        ("renamed", false, &[dropped]),
        ("renamed", true, &[dropped, "role.b"]),
    ];
    for (block, may_have_moved, expected) in cases {
        let mut bench = applied().await;
        bench.script.set(dropped, named("extra"));
        bench.applied().await;
        bench.script.remove(dropped);
        bench.script.expansions.push(Expansion {
            block: address(block),
            may_have_moved,
            references: [address("role.b")].into_iter().collect(),
        });
        assert_eq!(refreshed(&mut bench).await, expected, "{block}");
    }
}
