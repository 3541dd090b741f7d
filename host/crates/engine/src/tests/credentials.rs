//! The credentials of providers are current, and are not stored.

use super::bench::Bench;
use super::provider::Fault;
use super::scripted::{look, of, thing, token};

const REFUSED: &str = "Error: a cannot be deleted through the provider instance $fake: it was \
                       removed from the specification, and the state lacks part of its \
                       configuration, such as its credentials";

/// An instance that logs in with what a data source reads; the token is rotated after the apply.
async fn rotated() -> Bench {
    let mut bench = Bench::new([
        ("login", look().with("key", "k").on("$plain")),
        ("a", thing().with("name", "a")),
        ("b", thing().with("name", "b")),
    ]);
    bench
        .script
        .instances
        .insert("$plain".into(), Default::default());
    bench.configure("$fake", "token", of("login", "found"));
    bench.applied().await;
    let mut world = bench.world.lock().unwrap();
    world.generation = " 2".into();
    world.configured.clear();
    drop(world);
    bench
}

fn tokens(bench: &Bench) -> Vec<String> {
    let mut tokens: Vec<_> = bench
        .world
        .lock()
        .unwrap()
        .configured
        .iter()
        .filter_map(|config| config.attribute("token").as_str().map(str::to_owned))
        .collect();
    tokens.dedup();
    tokens
}

#[tokio::test]
async fn a_removal_and_a_destroy_use_the_current_credential() {
    for destroy in [false, true] {
        let mut bench = rotated().await;
        bench.script.remove("b");
        bench.options.destroy = destroy;
        assert_eq!(
            bench.applied().await,
            if destroy {
                "+0 ~0 -2 =0"
            } else {
                "+0 ~0 -1 =0"
            }
        );
        assert_eq!(tokens(&bench), ["found k 2"]);
    }
}

#[tokio::test]
async fn drift_uses_the_current_credential() {
    let bench = rotated().await;
    assert_eq!(
        bench
            .engine()
            .drift(&bench.state.view(), None, "drift")
            .await
            .unwrap()
            .read,
        3
    );
    assert_eq!(tokens(&bench), ["found k 2"]);
}

#[tokio::test]
async fn a_destroy_whose_credential_cannot_be_read_deletes_nothing() {
    let mut bench = rotated().await;
    bench.fault("read-data k", Fault::Reject);
    bench.options.destroy = true;
    let errors = bench.planned().await;
    assert_eq!(
        errors[0],
        "Error: a cannot be deleted through the provider instance $fake: its configuration is not \
         known"
    );
    assert_eq!(errors.last().unwrap(), "Error: read-data rejected");
}

async fn with_token(is_encrypted: bool) -> Bench {
    let mut bench = Bench::new([("a", thing().with("name", "a"))]);
    bench.state.0.lock().unwrap().is_encrypted = is_encrypted;
    bench.configure("$fake", "token", "correct horse");
    bench.applied().await;
    bench
}

#[tokio::test]
async fn an_instance_with_a_credential_has_to_outlive_its_resources() {
    let mut bench = with_token(false).await;
    assert!(
        !bench.state.view().instances["$fake"]
            .config
            .contains("horse")
    );
    bench.script.remove("a");
    let instances = std::mem::take(&mut bench.script.instances);
    assert_eq!(bench.planned().await, [REFUSED]);
    bench.script.instances = instances;
    assert_eq!(bench.applied().await, "+0 ~0 -1 =0");
}

#[tokio::test]
async fn an_encrypted_state_keeps_credentials_but_no_ephemerals() {
    let mut bench = with_token(true).await;
    let kept = bench.script.clone();
    bench.script = Default::default();
    assert_eq!(bench.planned().await[0], "- a");

    bench.script = kept;
    bench.script.set("t", token().on("$plain"));
    bench
        .script
        .instances
        .insert("$plain".into(), Default::default());
    bench.configure("$fake", "region", of("t", "value"));
    bench.applied().await;
    bench.script = Default::default();
    assert_eq!(bench.planned().await, [REFUSED]);
}

#[tokio::test]
async fn a_credential_that_was_stored_in_plain_is_removed_and_not_forgotten() {
    let mut bench = with_token(true).await;
    bench.state.0.lock().unwrap().is_encrypted = false;
    for _ in 0..2 {
        assert_eq!(
            bench.warnings().await,
            ["the unencrypted state contains credentials for $fake"]
        );
        bench.applied().await;
        assert!(
            !bench.state.view().instances["$fake"]
                .config
                .contains("horse")
        );
    }
    bench.state.0.lock().unwrap().is_encrypted = true;
    assert_eq!(bench.warnings().await, [""; 0]);
}

#[tokio::test]
async fn a_resource_is_replaced_through_its_renamed_instance() {
    let mut bench = with_token(false).await;
    let config = bench.script.instances.remove("$fake").unwrap();
    bench.script.instances.insert("$renamed".into(), config);
    bench.script.set(
        "a",
        thing().with("name", "a").with("size", 2).on("$renamed"),
    );
    assert_eq!(bench.applied().await, "+1 ~0 -1 =0");
}
