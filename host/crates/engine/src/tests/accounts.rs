//! Skipping depends on where a provider points, and not on how it has logged in.

use pravo_model::settings::{Connection, SettingClasses};

use super::bench::Bench;
use super::provider::{Fault, set};
use super::scripted::{address, of, thing, token};
use crate::migrate::rule;
use crate::{Refresh, restored_head};

const UNCONFIRMED: &str = "a b (2 read because the login changed and the account is not confirmed)";
const CLASSES: SettingClasses = SettingClasses {
    destination: "region REGION",
    login: "PROFILE",
    transport: "RETRY_*",
};

/// Two resources of a provider that can name its account.
pub(super) fn bench() -> Bench {
    let bench = Bench::new(["a", "b"].map(|name| (name, thing().with("name", name))));
    let mut world = bench.world.lock().unwrap();
    (world.has_locations, world.account) = (true, Some("111".into()));
    world.connection = Connection {
        classes: CLASSES,
        names_account: true,
        within_account: &["region"],
        ..Connection::default()
    };
    drop(world);
    bench
}

async fn applied() -> Bench {
    let mut bench = bench();
    bench.applied().await;
    bench
}

pub(super) fn select(bench: &Bench, name: &str, value: &str) {
    bench.world.lock().unwrap().selectors = vec![(name.into(), value.into())];
}

pub(super) fn answer(bench: &Bench, account: Option<&str>) {
    bench.world.lock().unwrap().account = account.map(str::to_owned);
}

async fn starts(bench: &mut Bench) -> usize {
    bench.world.lock().unwrap().started = 0;
    bench.plan().await.unwrap();
    bench.world.lock().unwrap().started
}

#[tokio::test]
async fn classed_settings_read_and_write_nothing() {
    let mut bench = applied().await;
    for name in ["PROFILE", "REGION", "RETRY_MODE"] {
        select(&bench, name, "other");
        assert_eq!(bench.explained().await, "");
        assert!(!bench.plan().await.unwrap().records_something());
    }
}

#[tokio::test]
async fn any_other_setting_reads_everything_and_is_named() {
    let mut bench = applied().await;
    select(&bench, "TAGS", "other");
    assert_eq!(bench.explained().await, "a b (2 read because TAGS changed)");
    bench.options.targets = vec![address("a")];
    bench.applied().await;
    bench.options.targets.clear();
    assert_eq!(bench.explained().await, "b (1 read because TAGS changed)");
    bench.applied().await;
    bench.world.lock().unwrap().hash = "newer".into();
    assert_eq!(
        bench.explained().await,
        "a b (2 read because the provider's version changed)"
    );
}

#[tokio::test]
async fn another_login_reads_everything_unless_the_account_is_confirmed() {
    for (then, now, can_ask) in [
        (None, Some("111"), true),
        (Some("111"), None, true),
        (None, None, false),
    ] {
        let mut bench = bench();
        bench.world.lock().unwrap().connection.names_account = can_ask;
        answer(&bench, then);
        bench.applied().await;
        answer(&bench, now);
        assert_eq!(bench.explained().await, "");
        assert_eq!(bench.warnings().await, [""; 0]);
        select(&bench, "PROFILE", "other");
        assert_eq!(bench.explained().await, UNCONFIRMED);
        bench.applied().await;
        assert_eq!(bench.explained().await, "");
    }
}

#[tokio::test]
async fn another_account_is_held_back_with_any_login() {
    let mut bench = applied().await;
    answer(&bench, Some("222"));
    assert_eq!(bench.planned().await[0], "Held back: a, b");
    select(&bench, "PROFILE", "other");
    assert_eq!(bench.planned().await[0], "Held back: a, b");
    assert_eq!(bench.explained().await, "");
}

#[tokio::test]
async fn an_ephemeral_login_is_opened_to_ask() {
    let mut bench = bench();
    bench.configure("$root", "region", "here");
    bench.script.set("t", token().on("$root"));
    bench.configure("$fake", "token", of("t", "value"));
    bench.applied().await;
    answer(&bench, Some("222"));
    assert_eq!(bench.planned().await[0], "Held back: a, b");
}

#[tokio::test]
async fn an_outage_warns_and_a_rejection_fails() {
    let mut bench = applied().await;
    for call in ["account", "configure"] {
        bench.fault(call, Fault::Reject);
        assert_eq!(
            bench.warnings().await,
            ["pravo could not confirm the account of $fake"]
        );
        assert_eq!(
            bench.planned().await,
            ["planned 0 of 2, 2 unchanged and skipped, 2 not read."]
        );
    }
    bench.world.lock().unwrap().connection.rejections = &["configure rejected"];
    assert_eq!(bench.planned().await, ["Error: configure rejected"]);
}

#[tokio::test]
async fn one_provider_starts_for_each_login() {
    let mut bench = bench();
    bench.configure("$west", "region", "west");
    bench.script.set("c", thing().on("$west"));
    bench.applied().await;
    assert_eq!(starts(&mut bench).await, 1);
    answer(&bench, Some("222"));
    let plan = bench.plan().await.unwrap().document;
    assert_eq!(plan.held_back, ["a", "b", "c"].map(address));
    assert!(
        plan.warnings
            .iter()
            .all(|one| !one.help.contains("also-at"))
    );
    bench.configure("$west", "token", "another token");
    assert_eq!(starts(&mut bench).await, 2);

    bench.options.refresh = Refresh::Off;
    assert_eq!(starts(&mut bench).await, 0);
    bench.options.refresh = Refresh::Aged;
    bench.world.lock().unwrap().connection.is_untrusted = true;
    assert_eq!(starts(&mut bench).await, 0);
}

#[tokio::test]
async fn fingerprints_without_classes_match_and_are_renewed() {
    let mut bench = bench();
    select(&bench, "PROFILE", "own");
    bench.world.lock().unwrap().connection.classes = SettingClasses::NONE;
    bench.applied().await;
    bench.world.lock().unwrap().connection.classes = CLASSES;
    assert_eq!(bench.explained().await, "");
    bench.applied().await;
    select(&bench, "PROFILE", "other");
    assert_eq!(bench.explained().await, "");
}

#[tokio::test]
async fn a_repair_that_another_login_has_not_finished_is_planned_again() {
    let mut bench = bench();
    bench.script.set("b", thing().with("name", "b").after("a"));
    bench.applied().await;
    for object in bench.world.lock().unwrap().objects.values_mut() {
        *object = set(object, "password", "by hand".into());
    }
    select(&bench, "PROFILE", "other");
    bench.options.refresh = Refresh::All;
    bench.fault("update a", Fault::Reject);
    bench.apply().await.unwrap();
    bench.options.refresh = Refresh::Aged;
    assert_eq!(bench.planned().await[..2], ["~ a", "~ b"]);
}

#[tokio::test(start_paused = true)]
async fn a_login_that_never_ends_warns_after_a_minute() {
    let mut bench = applied().await;
    bench.fault("configure", Fault::Hang);
    let start = tokio::time::Instant::now();
    let plan = bench.plan().await.unwrap();
    assert_eq!(start.elapsed().as_secs(), 60);
    assert!(plan.is_empty() && plan.document.held_back.is_empty());
    assert_eq!(
        plan.document.warnings[0].detail,
        "The provider did not log in within 60 seconds."
    );
}

#[tokio::test]
async fn an_older_state_is_read_once_with_another_login() {
    let mut bench = bench();
    bench.world.lock().unwrap().connection.classes = SettingClasses::NONE;
    bench.applied().await;
    bench.state.0.lock().unwrap().annotations.clear();
    bench.world.lock().unwrap().connection.classes = CLASSES;
    select(&bench, "PROFILE", "other");
    assert_eq!(
        bench.explained().await,
        "a b (2 read because the login, settings or code changed since an older pravo applied)"
    );
    bench.applied().await;
    select(&bench, "PROFILE", "third");
    assert_eq!(bench.explained().await, "");
}

#[tokio::test]
async fn reads_of_imported_and_restored_records_are_explained() {
    let mut bench = applied().await;
    let marks = [rule::unread, restored_head];
    for (record, mark) in bench
        .state
        .0
        .lock()
        .unwrap()
        .records
        .values_mut()
        .zip(marks)
    {
        record.head = mark(record.head.clone());
    }
    assert_eq!(
        bench.explained().await,
        "a b (1 read because no apply has recorded a read yet) \
         (1 read because a restore or an earlier apply left records unchecked)"
    );
}

/// Two roots of one command, after a plan of the first has confirmed its account.
async fn second_root(has_login_of_any_root: bool) -> Bench {
    let mut roots = [applied().await, applied().await];
    let accounts = crate::ConfirmedAccounts::default();
    for root in &mut roots {
        root.accounts = Some(accounts.clone());
        root.world.lock().unwrap().connection.has_login_of_any_root = has_login_of_any_root;
    }
    let [mut first, second] = roots;
    assert_eq!(starts(&mut first).await, 1);
    second
}

#[tokio::test]
async fn an_unchanged_root_relies_on_another_only_for_the_same_login() {
    assert_eq!(starts(&mut second_root(true).await).await, 0);
    assert_eq!(starts(&mut second_root(false).await).await, 1);

    let mut other_login = second_root(true).await;
    let settings = other_login.script.instances.get_mut("$fake").unwrap();
    settings.insert("token".to_owned(), "another".into());
    assert_eq!(starts(&mut other_login).await, 1);
}

#[tokio::test]
async fn a_root_with_a_change_asks_for_its_own_account() {
    let mut root = second_root(true).await;
    answer(&root, Some("222"));
    root.script.set("c", thing().with("name", "c"));
    let plan = root.plan().await.unwrap();
    assert!(plan.document.held_back.contains(&address("a")));
}

#[tokio::test]
async fn warming_up_configures_nothing_and_starts_only_what_will_be_needed() {
    let mut bench = applied().await;
    let unchanged = bench.plan().await.unwrap();
    bench.script.set("c", thing().with("name", "c"));
    let changed = bench.plan().await.unwrap();
    bench.world.lock().unwrap().configured.clear();

    for (names_account, saved, expected) in [
        (true, None, 1),
        (false, None, 0),
        (true, Some(&unchanged), 0),
        (false, Some(&changed), 1),
    ] {
        bench.world.lock().unwrap().connection.names_account = names_account;
        bench.engine().warm_up(saved).await;
        let mut world = bench.world.lock().unwrap();
        assert_eq!(std::mem::take(&mut world.warmed_up).len(), expected);
        assert_eq!(world.configured, []);
    }
}

#[tokio::test(start_paused = true)]
async fn roots_that_start_together_wait_for_one_answer() {
    let mut roots = [applied().await, applied().await];
    let accounts = crate::ConfirmedAccounts::default();
    for root in &mut roots {
        root.accounts = Some(accounts.clone());
        root.world.lock().unwrap().connection.has_login_of_any_root = true;
        root.fault("configure", Fault::Slow);
    }
    let [first, second] = &mut roots;
    let (of_first, of_second) = tokio::join!(starts(first), starts(second));
    assert_eq!(of_first + of_second, 1);
}
