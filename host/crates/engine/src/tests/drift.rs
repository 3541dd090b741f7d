//! What does not count as drift: the effects of other resources, and of an upgrade of the provider.

use pravo_model::schema::Relation::{Alters, Identity};
use pravo_model::specification::IgnoreChanges;
use pravo_model::{Path, Value};

use super::bench::Bench;
use super::provider::{Fault, set};
use super::scripted::{look, of, thing};
use crate::Refresh;

/// A thing whose password is the id of another one overwrites that one's note.
async fn with_parent() -> Bench {
    let mut bench = Bench::new([("parent", thing().with("name", "parent"))]);
    bench.world.lock().unwrap().is_terraform = true;
    bench.declare(&[(Identity, "thing:{id}"), (Alters, "thing:{password}")]);
    bench.applied().await;
    (0..20).for_each(|index| {
        bench.script.set(
            &format!("other{index}"),
            thing().with("name", format!("other{index}")),
        )
    });
    bench.applied().await;
    for name in ["a", "b"] {
        bench.script.set(
            name,
            thing()
                .with("name", name)
                .with("password", of("parent", "id"))
                .after("other0"),
        );
    }
    // Otherwise the plan would refresh the parent, whose id the new resources use.
    bench.options.refresh = Refresh::Off;
    bench.calls();
    bench
}

fn tamper(bench: &Bench, name: &str, value: &str) {
    let mut world = bench.world.lock().unwrap();
    let parent = world.objects.get_mut("id-1").unwrap();
    *parent = set(parent, name, Value::from(value));
}

async fn drifted(bench: &mut Bench) -> Vec<String> {
    let found = bench
        .engine()
        .drift(&bench.state.view(), None, "drift")
        .await
        .unwrap()
        .drift;
    bench.options.refresh = Refresh::All;
    assert_eq!(bench.plan().await.unwrap().document.drift, found);
    let names = found.iter().flat_map(|drift| {
        drift
            .after
            .as_map()
            .unwrap()
            .iter()
            .filter(|(name, value)| drift.before.attribute(name) != *value)
    });
    names.map(|(name, _)| name.to_string()).collect()
}

#[tokio::test]
async fn only_an_object_that_steps_alter_is_read_and_only_twice() {
    let mut bench = with_parent().await;
    bench.applied().await;
    let reads: Vec<String> = bench
        .calls()
        .into_iter()
        .filter(|call| call.starts_with("read"))
        .collect();
    assert_eq!(reads, ["read parent", "read parent"]);
    bench.options.refresh = Refresh::Aged;
    assert_eq!(
        bench.planned().await,
        ["planned 0 of 23, 23 unchanged and skipped, 23 not read."]
    );
    assert!(drifted(&mut bench).await.is_empty());
}

#[tokio::test]
async fn earlier_drift_is_still_reported() {
    let mut bench = with_parent().await;
    tamper(&bench, "name", "renamed");
    bench.applied().await;
    assert_eq!(drifted(&mut bench).await, ["name"]);
}

#[tokio::test]
async fn a_failed_read_does_not_fail_the_apply() {
    let mut bench = with_parent().await;
    bench.fault("read parent", Fault::Reject);
    assert_eq!(bench.applied().await, "+2 ~0 -0 =0");
    bench.no_faults();
    assert_eq!(drifted(&mut bench).await, ["note"]);
}

#[tokio::test]
async fn an_attribute_that_an_upgrade_adds_is_not_drift_but_one_that_was_null_is() {
    let mut bench = with_parent().await;
    bench.world.lock().unwrap().upgrade();
    tamper(&bench, "region", "here");
    assert!(drifted(&mut bench).await.is_empty());
    tamper(&bench, "password", "theirs");
    assert_eq!(drifted(&mut bench).await, ["password"]);

    bench.applied().await;
    {
        let mut world = bench.world.lock().unwrap();
        let other = world
            .objects
            .values_mut()
            .find(|object| object.attribute("name").as_str() == Some("other1"))
            .unwrap();
        *other = set(other, "region", "there".into());
    }
    assert_eq!(
        drifted(&mut bench).await,
        ["region"],
        "after the apply, the attribute is no longer new"
    );
}

#[tokio::test]
async fn a_plan_hides_the_drift_of_an_ignored_attribute() {
    let ignoring = thing()
        .with("name", "a")
        .meta(|meta| meta.ignore_changes = IgnoreChanges::Names(vec!["note".into()]));
    let mut bench = Bench::new([("a", ignoring)]);
    bench.applied().await;
    tamper(&bench, "note", "secret");
    tamper(&bench, "name", "b");
    bench.options.refresh = Refresh::All;
    let plan = bench.plan().await.unwrap();
    let is_hidden = |name| {
        plan.document.drift[0]
            .sensitive
            .contains(&Path::attribute(name))
    };
    assert!(is_hidden("note") && !is_hidden("name"));
}

#[tokio::test]
async fn a_data_source_that_reads_files_changes_its_readers_but_is_not_drift() {
    for looks_at_files in [true, false] {
        let mut bench = Bench::new([
            ("file", look().with("key", "k")),
            (
                "a",
                thing().with("name", "a").with("note", of("file", "found")),
            ),
        ]);
        bench.world.lock().unwrap().looks_at_files = looks_at_files;
        bench.applied().await;
        bench.world.lock().unwrap().generation = "edited".into();
        let expected = usize::from(!looks_at_files);
        let view = bench.state.view();
        let report = bench.engine().drift(&view, None, "drift").await.unwrap();
        assert_eq!(report.drift.len(), expected);
        bench.options.refresh = Refresh::All;
        assert_eq!(bench.plan().await.unwrap().document.drift.len(), expected);
        assert_eq!(bench.applied().await, "+0 ~1 -0 =0");
    }
}
