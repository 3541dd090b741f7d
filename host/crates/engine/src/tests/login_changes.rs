//! A provider that cannot name its account is used with a profile, and then with keys.

use super::bench::Bench;
use super::provider::set;
use super::scripted::{address, thing};
use crate::Refresh;

/// The resources `a` and `b`, which a laptop has applied. The next command runs in a pipeline.
async fn in_pipeline() -> Bench {
    let mut bench = Bench::new(["a", "b"].map(|name| (name, thing().with("name", name))));
    bench.world.lock().unwrap().has_locations = true;
    log_in(&bench, Some("laptop"));
    bench.applied().await;
    log_in(&bench, None);
    bench.calls();
    bench
}

fn log_in(bench: &Bench, profile: Option<&str>) {
    bench.world.lock().unwrap().profile = profile.map(str::to_owned);
}

fn add(bench: &mut Bench, name: &str) {
    bench.script.set(name, thing().with("name", name));
}

fn delete_by_hand(bench: &Bench, name: &str) {
    let objects = &mut bench.world.lock().unwrap().objects;
    objects.retain(|_, object| object.attribute("name").as_str() != Some(name));
}

fn change_by_hand(bench: &Bench, name: &str) {
    for object in bench.world.lock().unwrap().objects.values_mut() {
        if object.attribute("name").as_str() == Some(name) {
            *object = set(object, "password", "by hand".into());
        }
    }
}

/// Applies, and asserts that nothing is written and that the warning names the logins.
async fn assert_held_back(bench: &mut Bench) {
    let plan = bench.plan().await.unwrap();
    assert_eq!(plan.document.changes, []);
    let warning = &plan.document.warnings[0];
    assert!(
        warning
            .detail
            .starts_with("profile: \"laptop\" -> not set\nWith this login"),
        "{warning:?}"
    );
    bench.apply_plan(&plan).await.unwrap();
    assert_eq!(bench.writes(), [""; 0]);
    assert_eq!(bench.records(), ["a", "b"]);
}

#[tokio::test]
async fn two_logins_take_turns() {
    for refresh in [Refresh::Aged, Refresh::Off, Refresh::All] {
        let mut bench = in_pipeline().await;
        bench.options.refresh = refresh;
        add(&mut bench, "c");
        assert_eq!(bench.applied().await, "+1 ~0 -0 =0");

        log_in(&bench, Some("laptop"));
        let edited = thing().with("name", "c").with("note", "edited");
        bench.script.set("c", edited);
        bench.script.remove("b");
        assert_eq!(bench.applied().await, "+0 ~1 -1 =0");

        log_in(&bench, None);
        let resized = thing().with("name", "a").with("size", 2);
        bench.script.set("a", resized);
        assert_eq!(bench.applied().await, "+1 ~0 -1 =0");

        log_in(&bench, Some("colleague"));
        bench.options.destroy = true;
        assert_eq!(bench.applied().await, "+0 ~0 -2 =0");
    }
}

#[tokio::test]
async fn skipped_objects_are_read_once_for_a_new_login() {
    let mut bench = in_pipeline().await;
    add(&mut bench, "c");
    assert_eq!(
        bench.explained().await,
        "a b (2 read because the login changed and the account is not confirmed)"
    );
    bench.applied().await;
    add(&mut bench, "d");
    assert_eq!(bench.explained().await, "");
}

#[tokio::test]
async fn a_missing_object_holds_back_every_change() {
    for refresh in [Refresh::Aged, Refresh::Off] {
        for target in [None, Some("b"), Some("c")] {
            let mut bench = in_pipeline().await;
            delete_by_hand(&bench, "a");
            bench.script.remove("b");
            add(&mut bench, "c");
            bench.options.refresh = refresh;
            bench.options.targets = target.into_iter().map(address).collect();
            assert_held_back(&mut bench).await;
        }

        let mut bench = in_pipeline().await;
        delete_by_hand(&bench, "a");
        bench.options.refresh = refresh;
        bench.options.destroy = true;
        assert_held_back(&mut bench).await;

        // To the recorded login, the missing object is drift.
        log_in(&bench, Some("laptop"));
        bench.options.refresh = Refresh::All;
        bench.options.destroy = false;
        assert_eq!(bench.applied().await, "+1 ~0 -0 =0");
    }
}

#[tokio::test]
async fn a_targeted_plan_goes_on_if_the_other_objects_are_there() {
    let mut bench = in_pipeline().await;
    add(&mut bench, "c");
    bench.options.targets = vec![address("c")];
    assert_eq!(bench.applied().await, "+1 ~0 -0 =0");
    assert_eq!(bench.reads(), ["a", "b"]);
}

#[tokio::test]
async fn an_object_that_differs_is_repaired_only_next_to_one_that_is_as_recorded() {
    let mut bench = in_pipeline().await;
    bench.options.refresh = Refresh::All;
    change_by_hand(&bench, "a");
    assert_eq!(bench.planned().await[..2], ["a changed outside", "~ a"]);
    change_by_hand(&bench, "b");
    assert_held_back(&mut bench).await;
}

#[tokio::test]
async fn an_object_that_may_be_a_namesake_is_not_deleted() {
    let mut bench = in_pipeline().await;
    change_by_hand(&bench, "a");
    bench.options.destroy = true;
    assert_held_back(&mut bench).await;
}

#[tokio::test]
async fn the_objects_of_one_login_do_not_vouch_for_those_of_another() {
    let mut bench = in_pipeline().await;
    bench.configure("$other", "token", "a secret token");
    bench
        .script
        .set("c", thing().with("name", "c").on("$other"));
    bench.applied().await;

    change_by_hand(&bench, "c");
    log_in(&bench, Some("colleague"));
    add(&mut bench, "c");
    let plan = bench.plan().await.unwrap();
    assert!(plan.document.held_back.contains(&address("c")));
    assert_eq!(plan.document.changes, []);
}

#[tokio::test]
async fn a_saved_plan_needs_the_login_that_it_has_confirmed() {
    let mut bench = in_pipeline().await;
    bench.script.remove("b");
    add(&mut bench, "c");
    let saved = bench.plan().await.unwrap();
    log_in(&bench, Some("other"));
    let applied = bench.apply_plan(&saved).await.unwrap();
    assert!(!applied.errors.is_empty());
    assert_eq!(bench.writes(), [""; 0]);
}

#[tokio::test]
async fn drift_reads_with_another_login_and_takes_no_object_for_deleted() {
    let bench = in_pipeline().await;
    change_by_hand(&bench, "a");
    let view = bench.state.view();
    let report = bench.engine().drift(&view, None, "drift").await.unwrap();
    assert_eq!((report.read, report.errors.len()), (2, 0));

    delete_by_hand(&bench, "b");
    let report = bench.engine().drift(&view, None, "drift").await.unwrap();
    assert_eq!((report.read, report.errors.len()), (1, 1));
}
