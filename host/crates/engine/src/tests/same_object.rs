//! No replacement deletes the object that it has written, and no two resources take turns to
//! overwrite one object.

use pravo_model::plan::Reason;
use pravo_model::schema::Relation::{Contains, Identity, Keeps, Link};

use super::bench::Bench;
use super::provider::{Fault, IdScheme};
use super::scripted::{Expr, Struct, address, of, other, thing};
use crate::Plan;

/// A bench whose service stores a thing under its name, as its type declares.
fn named<'a>(structs: impl IntoIterator<Item = (&'a str, Struct)>) -> Bench {
    let bench = Bench::new(structs);
    bench.world.lock().unwrap().ids = IdScheme::Name;
    bench.declare(&[(Identity, "thing:{name}")]);
    bench
}

fn creating_first(name: impl Into<Expr>, size: i64) -> Struct {
    let body = thing().with("name", name).with("size", size);
    body.meta(|meta| meta.create_before_destroy = true)
}

fn noted(name: impl Into<Expr>, note: &str) -> Struct {
    thing().with("name", name).with("note", note)
}

/// A resource whose ID is `id-1` once it is applied, if it is the first to get one.
fn source() -> Struct {
    other().with("size", 1)
}

fn exists(bench: &Bench, name: &str) -> bool {
    bench.world.lock().unwrap().objects.contains_key(name)
}

#[tokio::test]
async fn a_replacement_that_keeps_its_identity_destroys_first() {
    let mut bench = named([("a", creating_first("x", 1))]);
    bench.applied().await;
    bench.script.set("a", creating_first("x", 2));
    assert_eq!(
        bench.warnings().await,
        ["a is destroyed first, despite create_before_destroy"]
    );
    bench.calls();
    bench.applied().await;
    assert_eq!(bench.writes(), ["delete x", "create x"]);

    bench.script.set("a", creating_first("y", 3));
    assert_eq!(bench.warnings().await, [""; 0]);
    bench.applied().await;
    assert_eq!(bench.writes(), ["create y", "delete x"]);
}

#[tokio::test]
async fn a_replacement_creates_first_if_its_deletion_keeps_the_object() {
    let mut bench = named([("a", creating_first("x", 1))]);
    bench.declare(&[(Keeps, "")]);
    bench.applied().await;
    bench.script.set("a", creating_first("x", 2));
    assert_eq!(bench.planned().await[0], "+/- a");
}

#[tokio::test]
async fn an_inherited_order_gives_way_too() {
    let base = |size| thing().with("name", "base").with("size", size);
    let mut bench = named([
        ("base", base(1)),
        ("user", creating_first("u1", 1).after("base")),
    ]);
    bench.applied().await;
    bench.script.set("base", base(2));
    bench
        .script
        .set("user", creating_first("u2", 2).after("base"));
    assert_eq!(bench.planned().await[..2], ["-/+ base", "+/- user"]);
    bench.applied().await;
    assert!(exists(&bench, "base") && bench.rounds().is_empty());
}

#[tokio::test]
async fn an_identity_that_only_the_apply_knows_saves_the_new_object() {
    let mut bench = named([("a", creating_first("id-1", 1))]);
    bench.applied().await;
    bench.script.set("source", source());
    bench.script.set("a", creating_first(of("source", "id"), 2));
    assert_eq!(bench.planned().await[0], "+/- a");
    bench.calls();
    bench.applied().await;
    assert_eq!(bench.writes(), ["create ?", "create id-1"]);
    assert!(bench.rounds().is_empty());
}

/// A replacement has created `green`, and has failed to delete `blue`.
async fn with_deposed_blue(mut bench: Bench) -> Bench {
    bench.script.set("a", creating_first("blue", 1));
    bench.applied().await;
    bench.script.set("a", creating_first("green", 2));
    bench.fault("delete blue", Fault::Reject);
    assert!(!bench.apply().await.unwrap().is_complete());
    bench.no_faults();
    bench.calls();
    bench
}

#[tokio::test]
async fn a_deposed_object_that_is_in_use_again_stays_with_its_contents() {
    let bench = named([("inner", thing().with("name", "blue/inner"))]);
    let mut bench = with_deposed_blue(bench).await;
    bench.declare(&[(Contains, "thing:{name}/")]);
    bench.script.set("a", creating_first("blue", 3));
    bench.applied().await;
    assert_eq!(bench.writes(), ["create blue", "delete green"]);
    assert!(exists(&bench, "blue") && exists(&bench, "blue/inner"));
}

#[tokio::test(start_paused = true)]
async fn a_deposed_object_is_deleted_before_another_resource_creates_it() {
    let mut bench = with_deposed_blue(named([])).await;
    bench.script.set("b", thing().with("name", "blue"));
    bench.fault("delete blue", Fault::Slow);
    bench.applied().await;
    assert_eq!(bench.writes(), ["delete blue", "create blue"]);
    assert!(exists(&bench, "blue") && bench.rounds().is_empty());
}

#[tokio::test]
async fn a_deposed_object_that_another_resource_has_taken_is_only_dropped() {
    let mut bench = with_deposed_blue(named([])).await;
    bench.script.set("b", thing().with("name", "blue"));
    bench.options.targets = vec![address("b")];
    bench.applied().await;
    bench.options.targets.clear();
    bench.calls();
    bench.applied().await;
    assert_eq!(bench.writes(), [""; 0]);
    assert!(bench.plan().await.unwrap().is_empty());
}

#[tokio::test]
async fn without_declarations_an_equal_id_counts_only_if_it_leads_to_the_new_object() {
    for (ids, name, expected) in [
        (IdScheme::Name, "x", &["create x"][..]),
        (IdScheme::Constant, "x", &["create x"]),
        (IdScheme::Constant, "y", &["create y", "delete x"]),
        (IdScheme::Generated, "x", &["create x", "delete x"]),
    ] {
        let mut bench = Bench::new([("a", creating_first("x", 1))]);
        bench.world.lock().unwrap().ids = ids;
        bench.applied().await;
        bench.script.set("a", creating_first(name, 2));
        bench.calls();
        bench.applied().await;
        assert_eq!(bench.writes(), expected, "{ids:?}");
        assert_eq!(bench.world.lock().unwrap().objects.len(), 1);
    }
}

#[tokio::test]
async fn a_new_resource_may_share_an_object_only_with_the_same_values_or_an_import() {
    for is_applied in [false, true] {
        let mut bench = named([("a", noted("x", "one"))]);
        if is_applied {
            bench.applied().await;
        }
        bench.script.set("b", noted("x", "two"));
        assert_eq!(
            bench.planned().await,
            ["Error: b would overwrite the object of a"]
        );
        bench.script.set("b", noted("x", "one"));
        assert_eq!(bench.warnings().await, [""; 0]);
    }

    let mut bench = named([("a", noted("x", "one"))]);
    bench.applied().await;
    let importing = noted("x", "two").meta(|meta| meta.import = Some("x".into()));
    bench.script.set("b", importing);
    assert_eq!(bench.planned().await[0], "~ b import x");
}

#[tokio::test]
async fn different_requests_to_one_object_are_no_overwrite() {
    let mut bench = Bench::new([("a", noted("x", "one")), ("b", noted("x", "two"))]);
    bench.declare(&[(Link, "thing:{name}"), (Keeps, "")]);
    assert_eq!(bench.warnings().await, [""; 0]);
}

#[tokio::test]
async fn write_only_values_are_not_taken_to_agree() {
    let with_secret = |secret| thing().with("name", "x").with("secret", secret);
    let mut bench = named([("a", with_secret("one")), ("b", with_secret("two"))]);
    assert_eq!(
        bench.planned().await,
        ["Error: b would overwrite the object of a"]
    );
}

#[tokio::test]
async fn an_update_does_not_take_the_identity_of_another_object() {
    let mut bench = named([("a", noted("x", "one")), ("b", noted("y", "two"))]);
    bench.applied().await;
    bench.script.set("b", noted("x", "two"));
    assert_eq!(
        bench.planned().await,
        ["Error: b would overwrite the object of a"]
    );

    // Two resources that swap their identities keep their objects.
    bench.script.set("a", noted("y", "one"));
    assert_eq!(bench.planned().await[..2], ["~ a from b", "~ b from a"]);
}

#[tokio::test]
async fn two_resources_with_one_object_change_only_together() {
    for relation in [Identity, Link] {
        let mut bench = Bench::new([("a", noted("x", "one")), ("b", noted("x", "one"))]);
        bench.declare(&[(relation, "thing:{name}")]);
        bench.applied().await;
        bench.script.set("a", noted("x", "two"));
        assert_eq!(
            bench.planned().await,
            ["Error: updating a would overwrite the object of b"]
        );
        bench.script.set("b", noted("x", "two"));
        assert_eq!(bench.applied().await, "+0 ~2 -0 =0");
    }
}

#[tokio::test]
async fn the_apply_refuses_an_overwrite_that_the_plan_could_not_see() {
    for (note, is_refused) in [("one", false), ("two", true)] {
        let mut bench = Bench::new([("a", noted("id-2", "one"))]);
        bench.declare(&[(Identity, "thing:{name}")]);
        bench.applied().await;
        bench.script.set("source", source());
        bench.script.set("b", noted(of("source", "id"), note));
        let applied = bench.apply().await.unwrap();
        let codes: Vec<&str> = applied.errors.iter().map(|error| &*error.code).collect();
        assert_eq!(codes == ["plan.overwrite"], is_refused, "{codes:?}");
        assert_eq!(bench.records().contains(&"b".to_owned()), !is_refused);
    }
}

#[tokio::test]
async fn a_replacement_does_not_delete_the_object_that_it_shares() {
    let sized = |name| thing().with("name", name).with("size", 1);
    let mut bench = named([("a", sized("x")), ("b", sized("x"))]);
    bench.applied().await;
    bench.options.replace = vec![address("a")];
    bench.applied().await;
    assert!(exists(&bench, "x") && bench.rounds().is_empty());

    bench.script.set("a", sized("y"));
    assert_eq!(
        bench.planned().await,
        ["Error: deleting a would delete the object of b, which has the same ID or path"]
    );
}

#[tokio::test]
async fn a_link_that_another_resource_deletes_is_replaced() {
    let mut bench = Bench::new([("a", noted("x", "one")), ("b", noted("x", "one"))]);
    bench.world.lock().unwrap().ids = IdScheme::Name;
    bench.declare(&[(Link, "thing:{name}")]);
    bench.applied().await;
    bench.script.remove("a");
    assert_eq!(bench.planned().await[..2], ["- a", "-/+ b"]);
    bench.applied().await;
    assert!(exists(&bench, "x") && bench.rounds().is_empty());
}

#[tokio::test]
async fn different_logins_prove_nothing_without_a_confirmed_account() {
    let refused = "Error: b would overwrite the object of a";
    for (token, account, expected) in [
        ("first", None, refused),
        ("second", None, "+ b"),
        ("second", Some("shared"), refused),
    ] {
        let mut bench = named([("a", noted("x", "one"))]);
        bench.world.lock().unwrap().has_locations = true;
        bench.world.lock().unwrap().account = account.map(str::to_owned);
        bench.configure("$fake", "token", "first");
        bench.configure("$other", "region", "here");
        bench.configure("$other", "token", token);
        bench.applied().await;
        bench.script.set("b", noted("x", "two").on("$other"));
        assert_eq!(bench.planned().await[0], expected, "{token} {account:?}");
    }
}

#[test]
fn a_plan_of_format_2_has_the_reason_for_a_lost_object() {
    let file = include_bytes!("../../../../../tests/fixtures/format-2-cascade.plan");
    let changes = Plan::decode(file).unwrap().document.changes;
    assert_eq!(changes[0].address, address("kept"));
    assert_eq!(changes[0].reason, Reason::Cascade);
}
