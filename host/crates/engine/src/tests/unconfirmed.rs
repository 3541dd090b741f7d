//! What a failed or killed update may have changed, and no read shows, is sent again.

use pravo_model::front_end::ReplaceTrigger;
use pravo_model::plan::Reason;
use pravo_model::specification::IgnoreChanges;
use pravo_model::{Path, Value};

use super::bench::Bench;
use super::provider::Fault;
use super::scripted::{Struct, address, thing};

fn user(password: &str) -> Struct {
    thing().with("name", "user").with("password", password)
}

/// Applies `old`, fails to apply `new` because of `fault`, and goes back to `old` in the code.
async fn reverted(bench: &mut Bench, old: Struct, new: Struct, fault: Fault) {
    bench.script.set("user", old.clone());
    bench.applied().await;
    bench.script.set("user", new);
    bench.fault("update user", fault);
    assert!(!bench.apply().await.unwrap().is_complete());
    bench.no_faults();
    bench.script.set("user", old);
    bench.calls();
}

async fn with_unconfirmed_password(fault: Fault) -> Bench {
    let mut bench = Bench::new([]);
    bench.world.lock().unwrap().unreadable = vec!["password"];
    reverted(&mut bench, user("old"), user("new"), fault).await;
    bench
}

fn in_service(bench: &Bench, attribute: &str) -> Value {
    let world = bench.world.lock().unwrap();
    world.objects["id-1"].attribute(attribute).clone()
}

async fn assert_settled(bench: &mut Bench) {
    let plan = bench.plan().await.unwrap();
    assert!(plan.is_empty());
    assert_eq!(plan.document.graph.planned, 0);
}

#[tokio::test]
async fn a_reverted_password_is_sent_once() {
    for is_terraform in [false, true] {
        for fault in [Fault::Partial, Fault::Crash, Fault::Reject, Fault::Echo] {
            let mut bench = Bench::new([]);
            bench.world.lock().unwrap().is_terraform = is_terraform;
            bench.world.lock().unwrap().unreadable = vec!["password"];
            reverted(&mut bench, user("old"), user("new"), fault.clone()).await;

            assert_eq!(bench.applied().await, "+0 ~1 -0 =0", "{fault:?}");
            assert_eq!(in_service(&bench, "password"), "old".into());
            assert_settled(&mut bench).await;
        }
    }
}

#[tokio::test]
async fn the_plan_shows_the_attribute_and_the_reason() {
    let mut bench = with_unconfirmed_password(Fault::Crash).await;
    let plan = bench.plan().await.unwrap();
    let change = &plan.document.changes[0];
    assert_eq!(change.reason, Reason::Unconfirmed);
    assert_eq!(*change.before.attribute("password"), Value::Null);
    assert_eq!(*change.after.attribute("password"), "old".into());
}

#[tokio::test]
async fn a_password_that_the_failed_update_has_returned_is_sent_without_a_revert() {
    let mut bench = with_unconfirmed_password(Fault::Echo).await;
    bench.script.set("user", user("new"));
    assert_eq!(bench.applied().await, "+0 ~1 -0 =0");
    assert_eq!(in_service(&bench, "password"), "new".into());
    assert_settled(&mut bench).await;
}

#[tokio::test]
async fn a_password_that_was_never_set_before_is_removed_again() {
    let mut bench = Bench::new([]);
    bench.world.lock().unwrap().unreadable = vec!["password"];
    let without = thing().with("name", "user");
    reverted(&mut bench, without, user("new"), Fault::Crash).await;
    assert_eq!(bench.applied().await, "+0 ~1 -0 =0");
    assert_eq!(in_service(&bench, "password"), Value::Null);
}

#[tokio::test]
async fn a_readable_attribute_is_only_read() {
    let mut bench = Bench::new([]);
    reverted(&mut bench, user("old"), user("new"), Fault::Reject).await;
    assert_eq!(bench.applied().await, "+0 ~0 -0 =0");
    assert_settled(&mut bench).await;

    // The password cannot be read, but this update has not touched it.
    let mut bench = Bench::new([]);
    bench.world.lock().unwrap().unreadable = vec!["password"];
    let noted = user("old").with("note", "changed");
    reverted(&mut bench, user("old"), noted, Fault::Reject).await;
    assert_eq!(bench.applied().await, "+0 ~0 -0 =0");
}

#[tokio::test]
async fn the_version_of_a_write_only_value_is_sent_again_unless_it_can_be_read() {
    let versioned = |version: &str| user("same").with("secret", version).with("note", version);
    for (unreadable, expected) in [(vec!["note"], "+0 ~1 -0 =0"), (vec![], "+0 ~0 -0 =0")] {
        let mut bench = Bench::new([]);
        bench.world.lock().unwrap().unreadable = unreadable;
        reverted(&mut bench, versioned("1"), versioned("2"), Fault::Reject).await;
        assert_eq!(bench.applied().await, expected);
        assert_settled(&mut bench).await;
    }
}

#[tokio::test]
async fn the_doubt_outlasts_other_applies_a_second_failure_and_a_move() {
    let mut bench = with_unconfirmed_password(Fault::Crash).await;
    bench.script.set("other", thing().with("name", "other"));
    bench.options.targets = vec![address("other")];
    assert_eq!(bench.applied().await, "+1 ~0 -0 =0");
    bench.options.targets.clear();

    bench.fault("update user", Fault::Reject);
    bench.apply().await.unwrap();
    bench.no_faults();
    let stored = bench.state.view().records["user"].object.clone().unwrap();
    assert!(String::from_utf8_lossy(&stored.attributes).contains(r#""password":"old""#));

    bench.script.remove("user");
    bench
        .script
        .set("moved", super::moves::from("user", false, user("old")));
    assert_eq!(bench.applied().await, "+0 ~1 -0 =0");
    assert_eq!(in_service(&bench, "password"), "old".into());
}

#[tokio::test]
async fn an_ignored_password_is_left_alone() {
    let mut bench = with_unconfirmed_password(Fault::Crash).await;
    let ignored = IgnoreChanges::Names(vec!["password".to_owned()]);
    bench.script.set(
        "user",
        user("old").meta(|meta| meta.ignore_changes = ignored),
    );
    assert_eq!(bench.warnings().await, [""; 0]);
    assert_eq!(bench.applied().await, "+0 ~0 -0 =0");
}

#[tokio::test]
async fn nothing_is_replaced_to_send_a_password_again() {
    let mut bench = with_unconfirmed_password(Fault::Crash).await;
    bench.world.lock().unwrap().immutable = vec!["password"];
    assert_eq!(
        bench.warnings().await,
        ["user: an update of password did not finish, and cannot be repeated"]
    );
    assert_eq!(bench.applied().await, "+0 ~0 -0 =0");
    assert_settled(&mut bench).await;

    let mut bench = Bench::new([("app", thing().with("name", "app").after("user"))]);
    bench.world.lock().unwrap().unreadable = vec!["password"];
    let trigger = ReplaceTrigger::new(address("app"), address("user"), Path::root());
    bench.script.triggers = vec![trigger];
    bench.script.set("user", user("old"));
    bench.applied().await;
    bench.options.targets = vec![address("user")];
    reverted(&mut bench, user("old"), user("new"), Fault::Reject).await;
    bench.options.targets.clear();
    assert_eq!(bench.applied().await, "+0 ~1 -0 =0");
}
