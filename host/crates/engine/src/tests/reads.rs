//! Which unchanged records are read before a change and after it.

use pravo_model::RefreshAge;
use pravo_model::front_end::{Expansion, Language};
use pravo_model::schema::Relation::{Alters, Identity, Inside, Overlaps};
use pravo_model::settings::Verify;

use super::bench::Bench;
use super::provider::{Fault, set};
use super::scripted::{address, of, thing};

/// `app` uses the id of `base`, and is about to be updated.
async fn with_bystanders(count: usize) -> Bench {
    let app = |name| thing().with("name", name).with("note", of("base", "id"));
    let mut bench = Bench::new([("base", thing().with("name", "base")), ("app", app("app"))]);
    bench.applied().await;
    for name in (0..count).map(|index| format!("other{index}")) {
        bench.script.set(&name, thing().with("name", name.as_str()));
    }
    bench.applied().await;
    bench.script.set("app", app("renamed"));
    bench.calls();
    bench
}

fn reads(bench: &Bench) -> Vec<String> {
    let mut reads = bench.calls();
    reads.retain(|call| call.starts_with("read"));
    reads.sort();
    reads
}

async fn reads_of_apply(bench: &mut Bench) -> usize {
    let plan = bench.plan().await.unwrap();
    bench.calls();
    assert!(bench.apply_plan(&plan).await.unwrap().is_complete());
    reads(bench).len()
}

#[tokio::test]
async fn an_input_is_refreshed_without_a_second_evaluation_unless_its_age_forbids_it() {
    let mut bench = with_bystanders(2).await;
    bench.purposes.lock().unwrap().clear();
    bench.planned().await;
    assert_eq!(reads(&bench), ["read app", "read base"]);
    assert_eq!(bench.purposes.lock().unwrap().len(), 1);
    bench.script.set(
        "base",
        thing()
            .with("name", "base")
            .meta(|meta| meta.refresh = Some(RefreshAge::Never)),
    );
    bench.planned().await;
    assert_eq!(reads(&bench), ["read app"]);
}

#[tokio::test]
async fn a_deletion_in_a_terraform_project_refreshes_what_may_have_caused_it() {
    let mut bench = with_bystanders(2).await;
    bench.applied().await;
    bench.script.settings.language = Language::Terraform;
    bench.script.remove("other0");
    bench.calls();
    bench.planned().await;
    assert_eq!(reads(&bench), ["read other0"]);
    bench.script.expansions.push(Expansion {
        block: address("other0"),
        may_have_moved: false,
        references: [address("base")].into_iter().collect(),
    });
    bench.planned().await;
    assert_eq!(reads(&bench), ["read base", "read other0"]);
}

#[tokio::test]
async fn self_contained_types_are_not_read() {
    let mut bench = with_bystanders(2).await;
    bench.world.lock().unwrap().features.self_contained = true;
    bench.applied().await;
    assert_eq!(reads(&bench), ["read app"]);
}

#[tokio::test]
async fn unrelated_records_are_read_only_on_request() {
    for (setting, expected) in [
        (None, 0),
        (Some(Verify::Related), 0),
        (Some(Verify::All), 601),
    ] {
        let mut bench = with_bystanders(600).await;
        bench.script.settings.verify = setting;
        assert_eq!(reads_of_apply(&mut bench).await, expected);
        assert!(
            bench
                .lines()
                .iter()
                .all(|line| !line.starts_with("Warning"))
        );
    }
}

/// `a` is about to be updated. `b` refers to it, and `c` to `b`.
async fn chain() -> Bench {
    let link = |name, other| thing().with("name", name).with("note", of(other, "id"));
    let mut bench = Bench::new([
        ("a", thing().with("name", "a")),
        ("b", link("b", "a")),
        ("c", link("c", "b")),
        ("d", link("d", "c")),
    ]);
    bench.applied().await;
    bench
        .script
        .set("a", thing().with("name", "a").with("note", "new"));
    bench
}

#[tokio::test]
async fn the_check_goes_further_only_from_an_object_that_has_changed() {
    for (meddles, expected) in [(false, &["read b"][..]), (true, &["read b", "read c"])] {
        let mut bench = chain().await;
        let plan = bench.plan().await.unwrap();
        if meddles {
            change(&bench, "b", "note", "other");
        }
        bench.calls();
        bench.apply_plan(&plan).await.unwrap();
        assert_eq!(reads(&bench), expected);
    }
}

#[tokio::test]
async fn a_kill_after_any_commit_leaves_the_pending_reads_to_the_next_plan() {
    for commits in 0..8 {
        let mut bench = chain().await;
        let plan = bench.plan().await.unwrap();
        change(&bench, "b", "note", "other");
        let before = bench.state.view().commits;
        bench.state.0.lock().unwrap().full_after = Some(before + commits);
        let _ = bench.apply_plan(&plan).await;
        bench.state.0.lock().unwrap().full_after = None;
        assert!(
            bench.planned().await.contains(&"~ b".to_owned()),
            "after {commits} commits"
        );
    }
}

fn change(bench: &Bench, name: &str, attribute: &str, text: &str) {
    let objects = &mut bench.world.lock().unwrap().objects;
    let mut named = objects
        .values_mut()
        .filter(|object| object.attribute("name").as_str() == Some(name));
    let object = named.next().unwrap();
    *object = set(object, attribute, text.into());
}

#[tokio::test]
async fn an_update_reads_what_is_declared_to_be_inside_or_to_overlap_or_to_be_altered() {
    for (relation, expected) in [
        ((Inside, "thing:{note}"), &["read inner"][..]),
        ((Overlaps, "size:{size}"), &["read peer"]),
        ((Alters, "thing:{note}"), &["read outer", "read outer"]),
    ] {
        let changing = |password| {
            thing()
                .with("name", "it")
                .with("note", "outer")
                .with("size", 1)
                .with("password", password)
        };
        let mut bench = Bench::new([
            ("it", changing("old-secret")),
            ("inner", thing().with("name", "inner").with("note", "it")),
            ("peer", thing().with("name", "peer").with("size", 1)),
            ("outer", thing().with("name", "outer")),
        ]);
        bench.declare(&[(Identity, "thing:{name}"), relation]);
        bench.applied().await;
        bench.script.set("it", changing("new-secret"));
        let plan = bench.plan().await.unwrap();
        bench.calls();
        bench.apply_plan(&plan).await.unwrap();
        assert_eq!(reads(&bench), expected);
        bench.planned().await;
        assert_eq!(reads(&bench), [""; 0], "no mark is left");
    }
}

#[tokio::test]
async fn what_the_check_finds_is_reported_and_left_to_the_next_plan() {
    let mut bench = with_bystanders(2).await;
    bench.script.settings.verify = Some(Verify::All);
    bench.world.lock().unwrap().objects.retain(|_, object| {
        if object.attribute("name").as_str() == Some("other0") {
            *object = set(object, "name", "changed".into());
        }
        object.attribute("name").as_str() != Some("other1")
    });
    assert_eq!(bench.applied().await, "+0 ~1 -0 =0");
    assert_eq!(
        bench.lines().last().unwrap(),
        "Warning: the check after the apply found other1 missing, and other0 changed"
    );
    assert_eq!(bench.planned().await[..2], ["~ other0", "+ other1"]);
}

#[tokio::test]
async fn a_check_that_fails_is_made_up_for_by_the_next_plan() {
    let mut bench = with_bystanders(2).await;
    bench.script.settings.verify = Some(Verify::All);
    bench.fault("read other0", Fault::Reject);
    bench.applied().await;
    bench.no_faults();
    bench.calls();
    bench.planned().await;
    assert_eq!(reads(&bench), ["read other0"]);
}

#[tokio::test]
async fn a_plan_of_format_2_names_its_referrers_unless_it_is_older() {
    let mut bench = chain().await;
    let mut plan = bench.plan().await.unwrap();
    let file = include_bytes!("../../../../../tests/fixtures/format-2-referrers.plan");
    let stored = crate::Plan::decode(file).unwrap().content.referrers;
    assert!(stored.is_some() && stored == plan.content.referrers.take());
    bench.calls();
    bench.apply_plan(&plan).await.unwrap();
    assert_eq!(reads(&bench), ["read b"]);
}
