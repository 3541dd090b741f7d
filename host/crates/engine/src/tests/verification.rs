//! Which unchanged records are read before a change and after it.

use pravo_model::RefreshAge;
use pravo_model::front_end::Language;
use pravo_model::settings::Verify;

use super::bench::Bench;
use super::provider::{Fault, set};
use super::scripted::{of, thing};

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
async fn all_other_records_are_read_up_to_a_limit() {
    for (bystanders, setting, expected) in [
        (499, None, 500),
        (500, None, 1),
        (500, Some(Verify::All), 501),
        (2, Some(Verify::Related), 1),
    ] {
        let mut bench = with_bystanders(bystanders).await;
        bench.script.settings.verify = setting;
        assert_eq!(reads_of_apply(&mut bench).await, expected);
        let warning = "Warning: 500 other records were not checked for side effects".to_owned();
        assert_eq!(
            bench.lines().contains(&warning),
            (bystanders, setting) == (500, None)
        );
    }
}

#[tokio::test]
async fn what_the_check_finds_is_reported_and_left_to_the_next_plan() {
    let mut bench = with_bystanders(2).await;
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
    bench.fault("read other0", Fault::Reject);
    bench.applied().await;
    bench.no_faults();
    bench.calls();
    bench.planned().await;
    assert_eq!(reads(&bench), ["read other0"]);
}
