//! A resource whose type declares an identity keeps its object and its generated values under any
//! address.

use std::collections::BTreeMap;

use pravo_model::schema::Relation::Identity;
use pravo_model::specification::Move;
use proptest::prelude::*;

use super::bench::Bench;
use super::provider::Fault;
use super::scripted::{Expr, Struct, address, of, other, span, thing};

/// A bench on which the name of a `thing` is its identity, and can be updated in place. The `id` of
/// an `other` is generated.
fn bench() -> Bench {
    let bench = Bench::new([]);
    bench.declare(&[(Identity, "thing:{name}")]);
    bench.world.lock().unwrap().generates_others = true;
    bench
}

fn named(name: &str) -> Struct {
    thing().with("name", name)
}

fn declare<'a>(bench: &mut Bench, structs: impl IntoIterator<Item = (&'a str, Struct)>) {
    bench.script.structs.clear();
    for (address, body) in structs {
        bench.script.set(address, body);
    }
}

async fn deployed<'a>(structs: impl IntoIterator<Item = (&'a str, Struct)>) -> Bench {
    let mut bench = bench();
    declare(&mut bench, structs);
    bench.applied().await;
    bench
}

/// The changes and errors of a plan, without its counts.
async fn changes(bench: &mut Bench) -> Vec<String> {
    let mut lines = bench.planned().await;
    lines.retain(|line| !line.starts_with("planned ") && !line.contains(" ~"));
    lines
}

#[tokio::test]
async fn a_renamed_resource_moves_even_if_it_is_also_updated() {
    let mut bench = deployed([("old", named("a")), ("gone", named("b"))]).await;
    let updated = named("a").with("note", "edited");
    declare(&mut bench, [("new", updated), ("added", named("c"))]);
    assert_eq!(
        changes(&mut bench).await,
        ["+ added", "- gone", "~ new from old"]
    );
    assert_eq!(bench.warnings().await, [""; 0]);
    assert_eq!(bench.applied().await, "+1 ~1 -1 =0");
}

#[tokio::test]
async fn an_identity_may_read_another_renamed_resource() {
    let group = |name: &str| {
        let id = Box::new(of(&format!("{name}.mount"), "id"));
        thing().with("name", Expr::Text("in-".to_owned(), id))
    };
    let mut bench = deployed([("a.mount", named("m")), ("a.secret", group("a"))]).await;
    declare(
        &mut bench,
        [("b.mount", named("m")), ("b.secret", group("b"))],
    );
    assert_eq!(
        changes(&mut bench).await,
        ["= b.mount from a.mount", "= b.secret from a.secret"]
    );
}

#[tokio::test]
async fn protected_resources_may_swap_their_addresses_but_not_be_replaced() {
    let protected = |name, size: i64| {
        let body = named(name).with("size", size);
        body.meta(|meta| meta.prevent_destroy = true)
    };
    let mut bench = deployed([("x", protected("a", 1)), ("y", protected("b", 2))]).await;
    declare(
        &mut bench,
        [("x", protected("b", 2)), ("y", protected("a", 1))],
    );
    assert_eq!(changes(&mut bench).await, ["= x from y", "= y from x"]);

    bench.script.set("y", protected("a", 3));
    let refusal = bench.plan().await.unwrap_err().diagnostics.remove(0);
    assert_eq!(refusal.code, "plan.prevent_destroy");
}

#[tokio::test]
async fn a_destroy_honours_the_protection_of_a_renamed_resource() {
    let mut bench = deployed([("old", named("a"))]).await;
    bench.options.destroy = true;
    let protected = |name| named(name).meta(|meta| meta.prevent_destroy = true);
    declare(&mut bench, [("new", protected("a"))]);
    let refusal = bench.plan().await.unwrap_err().diagnostics.remove(0);
    assert_eq!(refusal.code, "plan.prevent_destroy");

    declare(&mut bench, [("new", protected("b"))]);
    assert_eq!(changes(&mut bench).await, ["- old"]);
}

#[tokio::test]
async fn a_new_element_does_not_get_the_object_of_a_removed_one() {
    let mut bench = deployed([("t[0]", named("a")), ("t[1]", named("b"))]).await;
    declare(&mut bench, [("t[0]", named("b")), ("t[1]", named("c"))]);
    assert_eq!(bench.applied().await, "+1 ~0 -1 =0");
}

#[tokio::test]
async fn a_plan_stops_if_a_resource_may_take_over_either_a_name_or_an_object() {
    let mut bench = deployed([("blue", named("app")), ("green", named("next"))]).await;
    declare(&mut bench, [("green", named("app"))]);
    let refusal = bench.plan().await.unwrap_err().diagnostics.remove(0);
    assert_eq!(refusal.code, "plan.rename");

    // This follows the advice, and ends with an ordinary rename in place.
    bench.script.set("green", named("next"));
    assert_eq!(bench.applied().await, "+0 ~0 -1 =0");
    bench.script.set("green", named("app"));
    assert_eq!(bench.applied().await, "+0 ~1 -0 =0");
}

#[tokio::test]
async fn replace_starts_afresh_under_either_address() {
    for replaced in ["old", "new"] {
        let mut bench = deployed([("old", named("a"))]).await;
        declare(&mut bench, [("new", named("a"))]);
        bench.options.replace = vec![address(replaced)];
        assert_eq!(bench.applied().await, "+1 ~0 -1 =0");
    }
}

#[tokio::test]
async fn what_the_code_states_takes_precedence() {
    let mut bench = deployed([("old", named("a"))]).await;
    let moved = named("b").meta(|meta| {
        meta.from = Some(Move {
            from: address("old"),
            group: false,
            instance: None,
            span: span(),
        });
    });
    declare(&mut bench, [("moved", moved), ("new", named("a"))]);
    assert_eq!(changes(&mut bench).await, ["~ moved from old", "+ new"]);

    declare(&mut bench, [("new", named("a"))]);
    bench.options.departures.forget = vec![(address("old"), None)];
    assert_eq!(changes(&mut bench).await, ["+ new", ". old"]);
}

#[tokio::test]
async fn another_login_proves_nothing() {
    let mut bench = bench();
    bench.world.lock().unwrap().has_locations = true;
    bench.configure("$second", "region", "here");
    bench.configure("$second", "token", "of another account");
    declare(&mut bench, [("old", named("a"))]);
    bench.applied().await;

    declare(&mut bench, [("new", named("a").on("$second"))]);
    assert_eq!(changes(&mut bench).await, ["+ new", "- old"]);
}

#[tokio::test]
async fn a_target_moves_a_record_but_does_not_delete_a_renamed_object() {
    let mut bench = deployed([("old", named("a")), ("gone", named("b"))]).await;
    declare(&mut bench, [("new", named("a"))]);

    bench.options.targets = vec![address("old")];
    let refusal =
        "Error: the object of old has moved to new, which --target or --exclude leaves out";
    assert_eq!(changes(&mut bench).await, [refusal]);
    bench.options.targets = vec![address("gone")];
    assert_eq!(changes(&mut bench).await, ["- gone"]);
    bench.options.targets = vec![address("new")];
    assert_eq!(changes(&mut bench).await, ["= new from old"]);
}

#[tokio::test]
async fn a_user_with_a_new_name_keeps_a_password_that_is_not_in_a_list() {
    let user = |name, size: i64| {
        let body = named(name).with("size", size);
        body.with("password", of("login", "id"))
    };
    let mut bench = deployed([("login", other()), ("user", user("a", 1))]).await;
    for address in ["user", "successor"] {
        declare(
            &mut bench,
            [("login", other()), (address, user(address, 2))],
        );
        assert_eq!(bench.warnings().await, [""; 0]);
        assert_eq!(bench.applied().await, "+1 ~0 -1 =0");
    }
}

/// How `.tf` files declare a password and a secret for each tenant.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Blocks {
    Count,
    ForEach,
    /// Only the passwords have a `count`.
    CountedPasswords,
    /// Both are in a module that has a `count`.
    Modules,
    /// The passwords go to a write-only attribute.
    WriteOnly,
    /// An object without an identity has the password, and reads the tenant's secret.
    Companion,
}

fn declare_tenants(bench: &mut Bench, blocks: Blocks, tenants: &[&str]) {
    let at = |block: &str, index: usize| match blocks {
        Blocks::ForEach => format!("{block}.{}", tenants[index]),
        Blocks::CountedPasswords if block != "other.login" => format!("{block}.{}", tenants[index]),
        Blocks::Modules => format!("tenant[{index}].{block}"),
        _ => format!("{block}[{index}]"),
    };
    let logins: Vec<String> = (0..tenants.len()).map(|i| at("other.login", i)).collect();
    let logins: Vec<&str> = logins.iter().map(String::as_str).collect();

    bench.script.structs.clear();
    for (index, name) in tenants.iter().enumerate() {
        // Another size makes the provider replace the object.
        let size = i64::from(name.as_bytes()[0]);
        let secret = named(name).with("size", size).in_block();
        let secret_address = at("thing.secret", index);
        let (address, user, attribute) = match blocks {
            Blocks::WriteOnly => (secret_address, secret, "secret"),
            Blocks::Companion => {
                let version = thing().with("note", of(&secret_address, "name"));
                bench.script.set(&secret_address, secret);
                (at("thing.version", index), version, "password")
            }
            _ => (secret_address, secret, "password"),
        };
        let user = user.with(attribute, of(logins[index], "id"));
        bench.script.set(&address, user.with_whole_block(&logins));
        bench.script.set(logins[index], other().in_block());
    }
}

/// The ID of each tenant's secret, and the generated value that the code gives that tenant.
fn belongings(bench: &Bench, blocks: Blocks, tenants: &[&str]) -> BTreeMap<String, [String; 2]> {
    let view = bench.state.view();
    let id_at = |address: String| {
        let object = view.records[&address].object.as_ref().unwrap();
        let attributes: serde_json::Value = serde_json::from_slice(&object.attributes).unwrap();
        attributes["id"].to_string()
    };
    let world = bench.world.lock().unwrap();
    let entries = tenants.iter().enumerate().map(|(index, name)| {
        let mut objects = world.objects.iter();
        let secret = objects.find(|(_, one)| one.attribute("name").as_str() == Some(name));
        let login = match blocks {
            Blocks::ForEach => format!("other.login.{name}"),
            Blocks::Modules => format!("tenant[{index}].other.login"),
            _ => format!("other.login[{index}]"),
        };
        (name.to_string(), [secret.unwrap().0.clone(), id_at(login)])
    });
    entries.collect()
}

/// Applies each version of the list, and checks that a tenant who stays keeps all that is theirs,
/// and that a new tenant gets nothing that another has had.
async fn check_tenants(versions: Vec<(Blocks, Vec<&str>, bool)>) {
    let mut bench = bench();
    // The IDs have to be as distinctive as passwords.
    bench.world.lock().unwrap().next = 100_000;
    let mut before: BTreeMap<String, [String; 2]> = BTreeMap::new();
    for (blocks, mut tenants, fails_first) in versions {
        // If nobody stayed, the tenants might only have been given new names.
        tenants.insert(tenants.len() / 2, "stays");
        declare_tenants(&mut bench, blocks, &tenants);
        if fails_first {
            bench.fault("delete ?", Fault::Reject);
            bench.apply().await.unwrap();
            bench.no_faults();
        }
        bench.applied().await;
        assert!(bench.plan().await.unwrap().is_empty());

        let after = belongings(&bench, blocks, &tenants);
        for (name, own) in &after {
            match before.get(name) {
                Some(earlier) => assert_eq!(own, earlier, "of {name}"),
                None => assert!(before.values().flatten().all(|old| !own.contains(old))),
            }
        }
        before = after;
    }
}

#[tokio::test]
async fn the_password_of_a_user_without_an_identity_follows_the_object_that_the_user_reads() {
    let version = |tenants: &[&'static str]| (Blocks::Companion, tenants.to_vec(), false);
    let versions = [&["a", "b", "c"][..], &["b", "c"], &["c", "d", "b", "a"]];
    check_tenants(versions.map(version).into()).await;
}

#[tokio::test]
async fn new_names_for_all_tenants_keep_their_passwords_with_a_warning() {
    let mut bench = bench();
    declare_tenants(&mut bench, Blocks::Count, &["a"]);
    bench.applied().await;
    declare_tenants(&mut bench, Blocks::Count, &["b"]);
    assert_eq!(
        bench.warnings().await,
        ["the generated value of other.login[0] passes to another object"]
    );
    assert_eq!(bench.applied().await, "+1 ~0 -1 =0");
}

fn tenants() -> impl Strategy<Value = Vec<&'static str>> {
    prop::sample::subsequence(vec!["a", "b", "c", "d", "e"], 0..5).prop_shuffle()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(60))]

    #[test]
    fn no_tenant_of_a_block_gets_what_belongs_to_another(
        layouts in prop::sample::select(vec![
            &[Blocks::Count, Blocks::ForEach, Blocks::Modules][..],
            &[Blocks::WriteOnly],
            &[Blocks::CountedPasswords],
        ]),
        versions in prop::collection::vec((0..3_usize, tenants(), prop::bool::weighted(0.2)), 2..5),
    ) {
        let versions = versions.into_iter().map(|(layout, tenants, fails_first)| {
            (layouts[layout % layouts.len()], tenants, fails_first)
        });
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        runtime.block_on(check_tenants(versions.collect()));
    }
}
