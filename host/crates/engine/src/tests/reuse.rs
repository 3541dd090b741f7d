//! Data sources that are answered from their records.

use std::time::Duration;

use pravo_model::RefreshAge;

use super::bench::Bench;
use super::scripted::{Struct, look, of, thing, token};
use crate::Refresh;

const HOUR: u64 = 3_600_000;
const NONE: [&str; 0] = [];

fn aged(key: &str, age: RefreshAge) -> Struct {
    look()
        .with("key", key)
        .meta(|meta| meta.refresh = Some(age))
}

fn hourly(key: &str) -> Struct {
    aged(key, RefreshAge::After(Duration::from_millis(HOUR)))
}

/// `user` reads the data source `seen`. `$plain` is a second provider instance.
fn reading(seen: Struct) -> Bench {
    let mut bench = Bench::new([
        ("seen", seen),
        ("user", thing().with("name", of("seen", "found"))),
    ]);
    bench
        .script
        .instances
        .insert("$plain".into(), Default::default());
    bench
}

fn pure() -> Bench {
    let bench = reading(look().with("key", "k"));
    bench.world.lock().unwrap().is_pure = true;
    bench
}

/// The keys of the data sources that a plan reads.
async fn reads(bench: &mut Bench) -> Vec<String> {
    bench.calls();
    bench.plan().await.unwrap();
    bench
        .calls()
        .iter()
        .filter_map(|call| Some(call.strip_prefix("read-data ")?.to_owned()))
        .collect()
}

fn change_results(bench: &Bench) {
    bench.world.lock().unwrap().generation = "!".into();
}

#[tokio::test]
async fn a_pure_data_source_starts_no_provider() {
    let mut bench = pure();
    bench.applied().await;
    bench.world.lock().unwrap().started = 0;
    bench.now += 10_000 * HOUR;
    assert_eq!(
        bench.planned().await,
        ["planned 0 of 2, 2 unchanged and skipped, 2 not read."]
    );
    assert_eq!(bench.world.lock().unwrap().started, 0);
}

#[tokio::test]
async fn a_pure_data_source_is_read_after_any_of_its_inputs_has_changed() {
    type Edit = fn(&mut Bench);
    let changes: [(&str, Edit); 7] = [
        ("an argument", |bench| {
            bench.script.set("seen", look().with("key", "other"))
        }),
        ("the instance", |bench| {
            bench
                .script
                .set("seen", look().with("key", "k").on("$plain"))
        }),
        ("a setting", |bench| {
            bench.configure("$fake", "region", "there")
        }),
        ("the version", |bench| {
            bench.world.lock().unwrap().hash = "newer".into()
        }),
        ("a variable", |bench| {
            bench.world.lock().unwrap().selectors = vec![("PROFILE".into(), "other".into())]
        }),
        ("-refresh=all", |bench| bench.options.refresh = Refresh::All),
        ("its refresh age", |bench| {
            bench.script.set("seen", aged("k", RefreshAge::Always))
        }),
    ];
    for (what, change) in changes {
        let mut bench = pure();
        bench.applied().await;
        change(&mut bench);
        assert_eq!(reads(&mut bench).await.len(), 1, "{what}");
    }
}

#[tokio::test]
async fn accepted_drift_causes_a_read_and_a_changing_dependency_only_if_impure() {
    let mut bench = pure();
    bench.script.set("pet", thing().with("name", "pet"));
    bench
        .script
        .set("seen", look().with("key", "k").after("pet"));
    bench.applied().await;
    assert_eq!(reads(&mut bench).await, NONE);
    change_results(&bench);
    assert_eq!(
        bench
            .engine()
            .drift(&bench.state.view(), Some(bench.state.writer()), "drift")
            .await
            .unwrap()
            .drift
            .len(),
        1
    );
    assert_eq!(reads(&mut bench).await, ["k"]);
    bench.applied().await;
    bench.script.set("pet", thing().with("name", "cat"));
    assert_eq!(bench.planned().await[..2], ["~ pet", "+0 ~1 -0 =0"]);
    bench.world.lock().unwrap().is_pure = false;
    assert_eq!(bench.planned().await[..2], ["~ pet", "<= seen"]);
}

#[tokio::test]
async fn ephemeral_values_are_in_no_fingerprint_so_only_credentials_may_have_them() {
    for (setting, expected) in [("token", NONE.as_slice()), ("region", &["k"])] {
        let mut bench = pure();
        bench.script.set("secret", token().on("$plain"));
        bench.configure("$fake", setting, of("secret", "value"));
        bench.applied().await;
        assert_eq!(reads(&mut bench).await, expected, "{setting}");
    }
}

#[tokio::test]
async fn only_its_own_refresh_age_spares_another_data_source() {
    let mut bench = reading(hourly("k"));
    bench.script.settings.refresh = RefreshAge::Never;
    bench.script.set("ageless", look().with("key", "ageless"));
    bench.applied().await;
    change_results(&bench);
    assert_eq!(reads(&mut bench).await, ["ageless"]);
    bench.script.remove("ageless");
    bench.applied().await;
    assert_eq!(
        bench.planned().await,
        ["planned 0 of 2, 2 unchanged and skipped, 1 within refresh age, 1 not read."]
    );
    bench.now += HOUR;
    assert_eq!(bench.applied().await, "+0 ~1 -0 =0");
    assert_eq!(
        reads(&mut bench).await,
        NONE,
        "the apply has recorded the time"
    );
}

#[tokio::test]
async fn no_change_is_based_on_a_recent_result() {
    let mut bench = reading(hourly("k"));
    bench
        .script
        .set("through", look().with("key", of("seen", "found")));
    bench
        .script
        .set("user", thing().with("name", of("through", "found")));
    bench.script.set("apart", thing().with("name", "apart"));
    bench.applied().await;

    bench.script.set("apart", thing().with("name", "renamed"));
    assert_eq!(
        reads(&mut bench).await,
        ["found k"],
        "this change does not depend on it"
    );
    bench.script.remove("apart");
    assert!(
        reads(&mut bench).await.contains(&"k".to_owned()),
        "a deletion may"
    );

    bench.script.set("apart", thing().with("name", "apart"));
    change_results(&bench);
    assert_eq!(bench.applied().await, "+0 ~1 -0 =0");
    let names: Vec<String> = bench
        .world
        .lock()
        .unwrap()
        .objects
        .values()
        .filter_map(|object| object.attribute("name").as_str().map(Into::into))
        .collect();
    assert!(
        names.contains(&"found found k!!".to_owned()),
        "both are current: {names:?}"
    );
}

#[tokio::test]
async fn a_result_that_never_expires_is_used_for_changes_too() {
    let mut bench = reading(aged("k", RefreshAge::Never));
    bench.applied().await;
    bench.script.set(
        "user",
        thing()
            .with("name", of("seen", "found"))
            .with("note", "new"),
    );
    assert_eq!(reads(&mut bench).await, NONE);
    bench.options.refresh = Refresh::All;
    assert_eq!(reads(&mut bench).await, ["k"]);
}

#[tokio::test]
async fn what_a_provider_is_configured_from_is_always_read() {
    let links = [
        (look().with("key", of("login", "found")), "found"),
        (token().with("key", of("login", "found")), "value"),
        (thing().with("name", of("login", "found")), "id"),
    ];
    for (link, attribute) in links {
        let mut bench = Bench::new([
            ("login", aged("k", RefreshAge::Never).on("$plain")),
            ("link", link.on("$plain")),
            ("a", thing().with("name", "a")),
        ]);
        bench
            .script
            .instances
            .insert("$plain".into(), Default::default());
        bench.world.lock().unwrap().is_pure = true;
        bench.applied().await;
        assert_eq!(reads(&mut bench).await, NONE, "{attribute}");
        bench.configure("$fake", "token", of("link", attribute));
        assert!(
            reads(&mut bench).await.contains(&"k".to_owned()),
            "{attribute}, before the state knows of the link"
        );
        bench.applied().await;
        assert!(
            reads(&mut bench).await.contains(&"k".to_owned()),
            "{attribute}"
        );
    }
}

#[tokio::test]
async fn a_provider_never_gets_a_recorded_credential() {
    let mut bench = Bench::new([
        ("login", hourly("k").on("$plain")),
        ("a", thing().with("name", "a")),
    ]);
    bench
        .script
        .instances
        .insert("$plain".into(), Default::default());
    bench.applied().await;
    change_results(&bench);
    bench.configure("$fake", "token", of("login", "found"));
    bench.script.set("a", thing().with("name", "b"));
    bench.applied().await;
    let configured = std::mem::take(&mut bench.world.lock().unwrap().configured);
    let mut tokens: Vec<_> = configured
        .iter()
        .filter_map(|config| config.attribute("token").as_str())
        .collect();
    tokens.dedup();
    assert_eq!(tokens, ["found k!"]);

    bench.purposes.lock().unwrap().clear();
    assert_eq!(reads(&mut bench).await, ["k"]);
    assert_eq!(
        bench.purposes.lock().unwrap().len(),
        1,
        "the state shows the link, so the plan does not start over"
    );
}

#[tokio::test]
async fn a_first_saved_plan_does_not_pair_its_results_with_the_location_of_the_apply() {
    let mut bench = pure();
    bench.script.remove("user");
    let plan = bench.plan().await.unwrap();
    bench.state.0.lock().unwrap().key += 1;
    bench.world.lock().unwrap().selectors = vec![("REGION".into(), "there".into())];
    assert!(bench.apply_plan(&plan).await.unwrap().is_complete());
    assert_eq!(reads(&mut bench).await, ["k"]);
    bench.applied().await;
    assert_eq!(reads(&mut bench).await, NONE);
}
