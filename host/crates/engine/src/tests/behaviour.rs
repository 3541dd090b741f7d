//! The features that a type may state, and that otherwise depend on its volatile attributes.

use pravo_model::schema::ResourceFeatures;
use pravo_model::state::Status;

use super::bench::Bench;
use super::provider::Fault;
use super::scripted::thing;

/// `features` is in the form that components contain.
fn bench(volatile: Option<&str>, features: &str) -> Bench {
    let bench = Bench::new([("a", thing().with("name", "a"))]);
    let mut world = bench.world.lock().unwrap();
    world.volatile.extend(volatile.map(Into::into));
    world.features = serde_json::from_str::<ResourceFeatures>(features).unwrap();
    drop(world);
    bench
}

#[tokio::test]
async fn a_type_chooses_whether_a_failed_create_is_tainted() {
    for (volatile, features, expected) in [
        (None, "{}", Status::Tainted),
        (Some("id"), "{}", Status::Ready),
        (None, r#"{"taints_failed_create": false}"#, Status::Ready),
        (
            Some("id"),
            r#"{"taints_failed_create": true}"#,
            Status::Tainted,
        ),
    ] {
        let mut bench = bench(volatile, features);
        bench.fault("create a", Fault::Partial);
        assert!(!bench.apply().await.unwrap().is_complete());
        let status = bench.state.view().records["a"].head.status;
        assert_eq!(status, expected, "{volatile:?} {features}");
    }
}

#[tokio::test]
async fn a_requested_replacement_skips_the_update_only_if_that_is_a_dry_run() {
    for (volatile, features, expected) in [
        (None, "{}", 2),
        (Some("id"), "{}", 1),
        (None, r#"{"plans_by_dry_run": true}"#, 1),
        (Some("id"), r#"{"plans_by_dry_run": false}"#, 2),
    ] {
        let mut bench = bench(volatile, features);
        bench.applied().await;
        bench.calls();
        bench.options.replace = vec!["a".parse().unwrap()];
        assert_eq!(bench.planned().await[0], "-/+ a");
        let calls = bench.calls();
        let plans = calls.iter().filter(|call| call.starts_with("plan "));
        assert_eq!(plans.count(), expected, "{volatile:?} {features}");
    }
}
