//! pravo reads each object once before it trusts Terraform's record.

use pravo_model::Value;
use proptest::prelude::*;

use super::accounts::answer;
use super::bench::Bench;
use super::provider::{Fault, set};
use super::scripted::{address, of, token};
use super::synced::{apply_without_first_reads, delete, first_day, named};
use crate::Refresh;

const NAMES: [&str; 4] = ["a", "b", "c", "d"];

/// Terraform has applied [`NAMES`]. The first of them is the sample.
async fn four_objects() -> Bench {
    first_day(NAMES.map(|name| (name, named(name).with("note", "narrow")))).await
}

fn set_in_service(bench: &Bench, name: &str, attribute: &str, value: &str) {
    let objects = &mut bench.world.lock().unwrap().objects;
    let is_named = |object: &&mut Value| object.attribute("name").as_str() == Some(name);
    let object = objects.values_mut().find(is_named).unwrap();
    *object = set(object, attribute, value.into());
}

/// Terraform's record has the new note, but the object has kept the old one.
fn fail_update(bench: &Bench, name: &str) {
    set_in_service(bench, name, "note", "wide");
}

async fn never_read(bench: &mut Bench) -> usize {
    bench.plan().await.unwrap().never_read()
}

fn warnings_of_apply(bench: &Bench) -> Vec<String> {
    let mut lines = bench.lines();
    lines.retain(|line| line.starts_with("Warning"));
    lines
}

#[tokio::test]
async fn an_apply_reads_what_plans_only_count_and_repairs_a_failed_update() {
    let mut bench = four_objects().await;
    fail_update(&bench, "c");
    assert_eq!(never_read(&mut bench).await, 3);

    bench.is_applied_at_once = true;
    assert_eq!(
        bench.explained().await,
        "a b c d (4 read because pravo has never read them before)"
    );
    assert_eq!(bench.applied().await, "+0 ~1 -0 =0");
    assert_eq!(bench.explained().await, "");
    assert_eq!(never_read(&mut bench).await, 0);
}

#[tokio::test]
async fn the_apply_of_a_saved_plan_leaves_what_it_finds_to_the_next_plan() {
    let mut bench = four_objects().await;
    fail_update(&bench, "c");
    delete(&bench, |name| name == "d");
    bench.calls();

    assert_eq!(bench.applied().await, "+0 ~0 -0 =0");
    assert_eq!(bench.reads(), NAMES);
    assert_eq!(
        warnings_of_apply(&bench),
        ["Warning: Terraform's state is outdated for c, d"]
    );

    assert_eq!(
        bench.planned().await[..4],
        ["c changed outside", "d deleted outside", "~ c", "+ d"]
    );
    assert_eq!(bench.applied().await, "+1 ~1 -0 =0");
    assert_eq!(bench.explained().await, "");
    assert!(!bench.plan().await.unwrap().records_something());
}

#[tokio::test]
async fn a_difference_that_needs_no_change_is_stored_without_a_warning() {
    let mut bench = first_day([("c", named("c"))]).await;
    set_in_service(&bench, "c", "note", "filled in by the service");
    bench.applied().await;
    assert_eq!(warnings_of_apply(&bench), [""; 0]);
    assert_eq!(bench.explained().await, "");

    bench.options.refresh = Refresh::All;
    assert!(bench.plan().await.unwrap().document.drift.is_empty());
}

#[tokio::test]
async fn a_partial_apply_or_one_without_a_refresh_leaves_the_reads_to_a_later_one() {
    for is_applied_at_once in [false, true] {
        let mut bench = four_objects().await;
        bench.is_applied_at_once = is_applied_at_once;
        fail_update(&bench, "c");
        bench.calls();

        bench.options.targets = vec![address("a"), address("c")];
        bench.applied().await;
        bench.options.targets.clear();
        bench.options.refresh = Refresh::Off;
        bench.applied().await;
        assert_eq!(bench.reads(), ["a"]);

        bench.options.refresh = Refresh::Aged;
        bench.applied().await;
        bench.applied().await;
        assert_eq!(bench.writes(), ["update c"]);
    }
}

#[tokio::test]
async fn an_update_counts_as_read_only_if_its_plan_has_read_the_object() {
    for (refresh, stays_unread) in [(Refresh::Off, true), (Refresh::Aged, false)] {
        let mut bench = four_objects().await;
        bench.script.set("c", named("c").with("note", "edited"));
        bench.options.refresh = refresh;
        bench.applied().await;

        bench.options.refresh = Refresh::Aged;
        let unread = bench.plan().await.unwrap().content.never_read.addresses;
        assert_eq!(unread.contains(&address("c")), stays_unread);
    }
}

#[tokio::test]
async fn records_that_an_earlier_release_has_trusted_are_read() {
    let mut bench = four_objects().await;
    fail_update(&bench, "c");
    apply_without_first_reads(&mut bench).await;
    assert_eq!(never_read(&mut bench).await, 3);

    bench.applied().await;
    assert_eq!(bench.applied().await, "+0 ~1 -0 =0");
}

#[tokio::test]
async fn a_failed_first_read_is_repeated_by_the_next_apply() {
    let mut bench = four_objects().await;
    bench.fault("read c", Fault::Reject);
    bench.applied().await;
    assert_eq!(
        warnings_of_apply(&bench),
        ["Warning: pravo could not read c for the first time"]
    );
    assert_eq!(never_read(&mut bench).await, 1);

    bench.no_faults();
    bench.applied().await;
    assert_eq!(never_read(&mut bench).await, 0);
}

#[tokio::test]
async fn a_saved_plan_reads_no_namesakes_in_another_account() {
    let mut bench = four_objects().await;
    let plan = bench.plan().await.unwrap();
    answer(&bench, Some("222"));
    bench.calls();
    bench.apply_plan(&plan).await.unwrap();
    assert_eq!(bench.reads(), [""; 0]);

    answer(&bench, Some("111"));
    assert_eq!(never_read(&mut bench).await, 3);
}

#[tokio::test]
async fn a_saved_plan_opens_the_login_for_its_first_reads() {
    let mut bench = four_objects().await;
    bench.world.lock().unwrap().connection.names_account = false;
    bench.script.set("login", token().on("$second"));
    bench.configure("$fake", "token", of("login", "value"));
    apply_without_first_reads(&mut bench).await;
    assert_eq!(never_read(&mut bench).await, 3);

    bench.applied().await;
    assert_eq!(never_read(&mut bench).await, 0);
}

#[tokio::test]
async fn a_sample_that_reveals_a_change_has_the_rest_of_its_instance_read() {
    let narrow = |name| named(name).with("note", "narrow");
    let mut bench = first_day([
        ("a", narrow("a")),
        ("c", narrow("c")),
        ("x", narrow("x").on("$second")),
        ("y", narrow("y").on("$second")),
    ])
    .await;
    fail_update(&bench, "a");
    fail_update(&bench, "c");
    assert_eq!(
        bench.explained().await,
        "a b c x (2 read because nothing else confirms the account) \
         (2 read because Terraform's state was outdated for another object)"
    );
    assert_eq!(bench.plan().await.unwrap().document.summary.change, 2);
}

#[tokio::test]
async fn an_edited_object_tests_the_shortcut_in_place_of_a_sample() {
    let mut bench = four_objects().await;
    let edited = named("d").with("note", "narrow").with("password", "new");
    bench.script.set("d", edited);
    assert_eq!(bench.explained().await, "d");

    fail_update(&bench, "d");
    assert_eq!(
        bench.explained().await,
        "a b c d (3 read because Terraform's state was outdated for another object)"
    );
}

#[tokio::test]
async fn a_sample_whose_drift_needs_no_change_has_nothing_else_read() {
    let mut bench = first_day([]).await;
    set_in_service(&bench, "a", "note", "filled in by the service");
    assert_eq!(
        bench.explained().await,
        "a (1 read because nothing else confirms the account)"
    );
}

/// Leaves each object as it is, with a failed update, deleted or edited. After the first apply, a
/// plan that skips must have the changes of one that reads everything.
async fn play(fates: [u8; 4], is_applied_at_once: bool) {
    let mut bench = four_objects().await;
    for (name, fate) in NAMES.into_iter().zip(fates) {
        match fate {
            0 => fail_update(&bench, name),
            1 => delete(&bench, |other| other == name),
            2 => bench.script.set(name, named(name).with("note", "edited")),
            _ => {}
        }
    }
    bench.is_applied_at_once = is_applied_at_once;
    bench.applied().await;
    bench.is_applied_at_once = false;

    let skipping = bench.plan().await.unwrap();
    bench.options.refresh = Refresh::All;
    let complete = bench.plan().await.unwrap();
    assert_eq!(skipping.document.changes, complete.document.changes);
    assert_eq!(skipping.never_read(), 0);
    assert!(complete.is_empty() || !is_applied_at_once);
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::with_cases(64) })]

    #[test]
    fn after_the_first_apply_skipping_hides_no_change(
        fates in prop::array::uniform4(0..5_u8),
        is_applied_at_once: bool,
    ) {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
        runtime.unwrap().block_on(play(fates, is_applied_at_once));
    }
}
