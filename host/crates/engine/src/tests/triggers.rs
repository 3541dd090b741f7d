//! `replace_triggered_by`.

use pravo_model::Path;
use pravo_model::front_end::ReplaceTrigger;

use super::bench::Bench;
use super::provider::Fault;
use super::scripted::{address, thing};

async fn triggered_by(attribute: Path) -> Bench {
    let server = thing()
        .with("name", "server")
        .after("config")
        .meta(|meta| meta.create_before_destroy = true);
    let mut bench = Bench::new([
        ("config", thing().with("name", "config")),
        ("server", server),
    ]);
    bench.script.triggers = vec![ReplaceTrigger::new(
        address("server"),
        address("config"),
        attribute,
    )];
    assert_eq!(bench.applied().await, "+2 ~0 -0 =0");
    bench.script.set(
        "config",
        thing().with("name", "config").with("note", "changed"),
    );
    bench
}

#[tokio::test]
async fn a_change_of_the_source_replaces_the_resource_once() {
    for attribute in [Path::root(), Path::attribute("note")] {
        let mut bench = triggered_by(attribute).await;
        assert_eq!(bench.planned().await[..2], ["~ config", "+/- server"]);
        assert_eq!(bench.applied().await, "+1 ~1 -1 =0");
        assert_eq!(
            bench.planned().await,
            ["planned 0 of 2, 2 unchanged and skipped, 2 not read."]
        );
    }
}

#[tokio::test]
async fn a_change_of_another_attribute_does_not() {
    assert_eq!(
        triggered_by(Path::attribute("size")).await.applied().await,
        "+0 ~1 -0 =0"
    );
}

#[tokio::test]
async fn the_replacement_is_due_once_the_source_has_changed_and_not_before() {
    let mut bench = triggered_by(Path::root()).await;
    bench.fault("create server", Fault::Reject);
    bench.apply().await.unwrap();
    assert_eq!(bench.planned().await[0], "+/- server");

    let mut bench = triggered_by(Path::root()).await;
    bench.options.targets = vec![address("config")];
    bench.applied().await;
    bench.options.targets.clear();
    assert_eq!(bench.applied().await, "+1 ~0 -1 =0", "it was only put off");

    let mut bench = triggered_by(Path::root()).await;
    bench.fault("update config", Fault::Reject);
    bench.apply().await.unwrap();
    bench.script.set("config", thing().with("name", "config"));
    assert_eq!(bench.applied().await, "+0 ~0 -0 =0");
}

#[tokio::test]
async fn an_update_that_is_killed_or_fails_after_its_effect_still_fires() {
    for fault in [Fault::Crash, Fault::Partial] {
        let mut bench = triggered_by(Path::root()).await;
        bench.fault("update config", fault.clone());
        bench.apply().await.unwrap();
        bench.no_faults();
        assert_eq!(bench.applied().await, "+1 ~0 -1 =0", "{fault:?}");
        assert_eq!(bench.applied().await, "+0 ~0 -0 =0");
    }
}

#[tokio::test]
async fn a_replacement_that_is_killed_still_fires_and_a_rejected_one_does_not() {
    let resized = || thing().with("name", "config").with("size", 2);
    let mut bench = triggered_by(Path::root()).await;
    bench.script.set("config", resized());
    bench.fault("create config", Fault::Crash);
    bench.apply().await.unwrap();
    bench.no_faults();
    bench.options.retry = vec![address("config")];
    assert!(bench.planned().await.contains(&"+/- server".to_owned()));

    let mut bench = triggered_by(Path::root()).await;
    bench.script.set("config", resized());
    bench.fault("create config", Fault::Reject);
    bench.apply().await.unwrap();
    bench.script.set("config", thing().with("name", "config"));
    assert_eq!(bench.applied().await, "+0 ~0 -0 =0");
}
