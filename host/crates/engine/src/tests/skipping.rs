//! Changes that the specification and the records do not show.

use pravo_model::RefreshAge;
use pravo_model::state::Timestamp;

use super::bench::Bench;
use super::provider::Fault;
use super::scripted::{look, of, thing};
use crate::Refresh;

#[tokio::test]
async fn a_changed_input_file_reaches_the_resource_that_reads_it() {
    let mut bench = Bench::new([
        (
            "reader",
            thing().with("name", "reader").with("note", "./chart"),
        ),
        ("b", thing().with("name", "b")),
    ]);
    bench.world.lock().unwrap().files = Some([1; 32]);
    bench.applied().await;
    assert_eq!(
        bench.planned().await,
        ["planned 0 of 2, 2 unchanged and skipped, 2 not read."]
    );
    bench.world.lock().unwrap().files = Some([2; 32]);
    assert_eq!(
        bench.planned().await,
        ["planned 1 of 2, 1 unchanged and skipped, 1 refreshed, 1 not read."]
    );

    bench.script.set(
        "reader",
        thing().with("name", "reader").with("note", "./other"),
    );
    let saved = bench.plan().await.unwrap();
    bench.calls();
    bench.apply_plan(&saved).await.unwrap();
    assert_eq!(
        bench.calls(),
        ["plan reader", "update reader"],
        "the files may have changed since the plan"
    );
}

#[tokio::test]
async fn a_type_that_was_seen_to_renew_is_read_by_every_plan() {
    let mut bench = Bench::new([("a", thing().with("name", "a"))]);
    bench.world.lock().unwrap().is_terraform = true;
    bench.applied().await;
    bench.options.refresh = Refresh::All;
    bench.applied().await;
    bench.options.refresh = Refresh::Aged;
    assert_eq!(
        bench.planned().await,
        ["planned 0 of 1, 1 unchanged and skipped, 1 not read."]
    );

    bench.fault("plan a", Fault::Renew);
    bench.options.refresh = Refresh::All;
    assert_eq!(bench.applied().await, "+0 ~1 -0 =0");
    bench.options.refresh = Refresh::Aged;
    assert_eq!(
        bench.planned().await,
        ["planned 0 of 1, 1 unchanged and skipped, 1 refreshed."]
    );
}

#[tokio::test]
async fn a_plan_says_when_unread_records_are_more_than_a_week_old() {
    const DAY: u64 = 24 * 60 * 60 * 1000;
    let mut bench = Bench::new([
        ("a", thing()),
        ("b", thing()),
        (
            "c",
            thing().meta(|meta| meta.refresh = Some(RefreshAge::Never)),
        ),
    ]);
    bench.applied().await;
    bench.now = Timestamp::now().0 + 6 * DAY;
    assert_eq!(bench.warnings().await, [""; 0]);
    bench.now += 2 * DAY;
    assert_eq!(
        bench.warnings().await,
        ["2 records have not been read for more than a week"]
    );
    bench.options.refresh = Refresh::All;
    bench.applied().await;
    bench.options.refresh = Refresh::Aged;
    assert_eq!(bench.warnings().await, [""; 0]);
}

#[tokio::test]
async fn a_failed_update_that_answers_with_its_plan_is_not_recorded_as_done() {
    let role = |password| thing().with("name", "role").with("password", password);
    let mut bench = Bench::new([("role", role("old"))]);
    bench.world.lock().unwrap().legacy = true;
    bench.applied().await;
    bench.script.set("role", role("new"));
    bench.fault("update role", Fault::Echo);
    assert!(!bench.apply().await.unwrap().is_complete());
    // A read does not reveal a password.
    bench.options.refresh = Refresh::Off;
    assert_eq!(bench.planned().await[0], "~ role");
}

#[tokio::test]
async fn a_data_source_that_fails_on_a_skipped_resource_suggests_reading_it() {
    let mut bench = Bench::new([
        ("token", thing()),
        ("secret", look().with("key", of("token", "id"))),
    ]);
    bench.applied().await;
    bench.fault("read-data id-1", Fault::Reject);
    assert!(
        bench.plan().await.unwrap_err().diagnostics[0]
            .help
            .ends_with("plan with -refresh=all")
    );
}
