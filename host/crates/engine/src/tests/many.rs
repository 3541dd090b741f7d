//! Dependencies that are large enough for a junction behave just like small ones.

use pravo_model::specification::Move;

use super::bench::{Bench, counts};
use super::provider::Fault;
use super::scripted::{Expr, Struct, address, of, span, thing, token};

const MANY: usize = 20;

fn name(index: usize) -> String {
    format!("m{index:02}")
}

fn all() -> Expr {
    Expr::Joined((0..MANY).map(|index| of(&name(index), "id")).collect())
}

fn reader(name: &str) -> Struct {
    thing().with("name", name).with("note", all())
}

/// Twenty resources that two others read, and one that nothing reads.
fn many() -> Bench {
    let mut bench = Bench::new([
        ("r", reader("r")),
        ("s", reader("s")),
        ("x", thing().with("name", "x")),
    ]);
    (0..MANY).for_each(|index| {
        bench.script.set(
            &name(index),
            thing().with("name", name(index)).with("size", 1),
        )
    });
    bench
}

#[tokio::test]
async fn a_plan_without_changes_reads_and_writes_nothing() {
    let mut bench = many();
    assert_eq!(bench.applied().await, "+23 ~0 -0 =0");
    assert_eq!(bench.edges().len(), 2 * MANY);
    let plan = bench.plan().await.unwrap();
    assert_eq!(
        plan.document.graph.to_string(),
        "planned 0 of 23, 23 unchanged and skipped, 23 not read."
    );
    assert!(!plan.records_something());
}

#[tokio::test]
async fn one_that_changes_reaches_its_readers() {
    let mut bench = many();
    bench.applied().await;
    bench
        .script
        .set("m07", thing().with("name", "other").with("size", 1));
    assert_eq!(
        bench.planned().await,
        [
            "~ m07",
            "+0 ~1 -0 =0",
            "planned 3 of 23, 20 unchanged and skipped, 3 refreshed, 20 not read."
        ]
    );
}

#[tokio::test]
async fn a_failure_skips_the_readers() {
    let mut bench = many();
    bench.fault("create m07", Fault::Reject);
    let applied = bench.apply().await.unwrap();
    assert_eq!(
        (counts(&applied).as_str(), applied.skipped),
        ("+20 ~0 -0 =0", vec![address("r"), address("s")])
    );
    bench.no_faults();
    assert_eq!(bench.applied().await, "+3 ~0 -0 =0");
}

#[tokio::test]
async fn targets_and_excludes_go_along() {
    let mut bench = many();
    bench.options.targets = vec![address("r")];
    assert_eq!(bench.plan().await.unwrap().document.summary.add, 21);
    bench.options.targets.clear();
    bench.options.excludes = vec![address("m07")];
    assert_eq!(bench.plan().await.unwrap().document.summary.add, 20);
    bench.options.excludes.clear();
    bench.applied().await;
    bench.options.destroy = true;
    bench.options.targets = vec![address("m07")];
    assert_eq!(
        bench.planned().await[..4],
        ["- m07", "- r", "- s", "+0 ~0 -3 =0"]
    );
    bench.options.targets = vec![address("r")];
    assert_eq!(bench.planned().await[..2], ["- r", "+0 ~0 -1 =0"]);
    bench.options.targets.clear();
    bench.options.excludes = vec![address("s")];
    assert_eq!(bench.planned().await[..3], ["- r", "- x", "+0 ~0 -2 =0"]);
}

#[tokio::test]
async fn readers_are_deleted_first() {
    let mut bench = many();
    bench.applied().await;
    bench.options.destroy = true;
    bench.lines();
    assert_eq!(bench.applied().await, "+0 ~0 -23 =0");
    let lines = bench.lines();
    let at = |text: &str| {
        lines
            .iter()
            .position(|line| line.starts_with(text))
            .unwrap()
    };
    let last = at("r: Delete complete").max(at("s: Delete complete"));
    assert!(
        (0..MANY).all(|index| at(&format!("{}: Delete...", name(index))) > last),
        "{lines:?}"
    );
}

#[tokio::test]
async fn replacements_keep_their_order() {
    let mut bench = many();
    bench.applied().await;
    for index in 0..MANY {
        bench.script.set(
            &name(index),
            thing().with("name", name(index)).with("size", 2),
        );
    }
    assert_eq!(
        bench.planned().await[MANY..MANY + 3],
        ["~ r", "~ s", "+20 ~2 -20 =0"]
    );
    assert_eq!(bench.applied().await, "+20 ~2 -20 =0");
    // `create_before_destroy` spreads from a reader to everything that it reads.
    for index in 0..MANY {
        bench.script.set(
            &name(index),
            thing().with("name", name(index)).with("size", 3),
        );
    }
    bench.script.set(
        "r",
        reader("r")
            .with("size", 1)
            .meta(|meta| meta.create_before_destroy = true),
    );
    let planned = bench.planned().await;
    assert_eq!(
        (planned[0].as_str(), planned[MANY].as_str()),
        ("+/- m00", "+/- r")
    );
    assert_eq!(bench.applied().await, "+21 ~1 -21 =0");
    assert_eq!(bench.world.lock().unwrap().objects.len(), 23);
}

#[tokio::test]
async fn what_is_let_go_of_ends_after_its_readers_have_changed() {
    let mut bench = many();
    bench.applied().await;
    (0..MANY).for_each(|index| bench.script.remove(&name(index)));
    bench
        .script
        .set("r", thing().with("name", "r").with("note", "alone"));
    bench
        .script
        .set("s", thing().with("name", "s").with("note", "alone"));
    bench.lines();
    assert_eq!(bench.applied().await, "+0 ~2 -20 =0");
    let lines = bench.lines();
    let at = |text: &str| {
        lines
            .iter()
            .position(|line| line.starts_with(text))
            .unwrap()
    };
    assert!(
        at("m07: Delete...") > at("r: Update complete").max(at("s: Update complete")),
        "{lines:?}"
    );
}

#[tokio::test]
async fn one_that_moves_is_followed() {
    let mut bench = many();
    bench.applied().await;
    bench.script.remove("m07");
    let moved = Move {
        from: address("m07"),
        group: false,
        instance: None,
        span: span(),
    };
    bench.script.set(
        "n",
        thing()
            .with("name", "m07")
            .with("size", 1)
            .meta(|meta| meta.from = Some(moved)),
    );
    let all = (0..MANY).map(|index| {
        if index == 7 {
            of("n", "id")
        } else {
            of(&name(index), "id")
        }
    });
    let all = Expr::Joined(all.collect());
    for reader in ["r", "s"] {
        bench.script.set(
            reader,
            thing().with("name", reader).with("note", all.clone()),
        );
    }
    assert_eq!(
        bench.planned().await,
        [
            "= n from m07",
            "planned 0 of 23, 23 unchanged and skipped, 23 not read."
        ]
    );
    assert_eq!(bench.applied().await, "+0 ~0 -0 =0");
    assert!(bench.edges().contains(&"r -> n".to_owned()));
    assert!(!bench.plan().await.unwrap().records_something());
}

#[tokio::test]
async fn a_cycle_is_named_by_its_resources() {
    let mut bench = many();
    bench.script.set(
        "r",
        (0..MANY).fold(thing().with("name", "r"), |body, index| {
            body.after(&name(index))
        }),
    );
    bench.script.set("s", thing().with("name", "s"));
    bench
        .script
        .set("m07", thing().with("name", "m07").after("r"));
    assert_eq!(bench.planned().await, ["Error: cycle: m07 -> r -> m07"]);
}

#[tokio::test]
async fn a_plan_is_stale_once_another_depends_on_what_it_destroys() {
    let mut bench = many();
    bench.applied().await;
    bench.script.remove("r");
    bench.script.remove("s");
    bench.applied().await;
    (0..MANY).for_each(|index| bench.script.remove(&name(index)));
    let plan = bench.plan().await.unwrap();
    {
        let mut contents = bench.state.0.lock().unwrap();
        let record = contents.records.get_mut("x").unwrap();
        record.head.dependencies = (0..MANY).map(|index| address(&name(index))).collect();
    }
    let failure = bench.apply_plan(&plan).await.unwrap_err();
    assert!(
        failure.diagnostics[0]
            .summary
            .starts_with("the plan is stale: x depends on m"),
        "{:?}",
        failure.diagnostics
    );
}

#[tokio::test]
async fn ephemerals_among_many_stand_for_what_they_depend_on() {
    let mut bench = many();
    bench.script.set("t", token().with("key", of("x", "id")));
    let with_token = Expr::Joined(
        (0..MANY)
            .map(|index| of(&name(index), "id"))
            .chain([of("t", "value")])
            .collect(),
    );
    bench
        .script
        .set("r", thing().with("name", "r").with("secret", with_token));
    assert_eq!(bench.applied().await, "+23 ~0 -0 =0");
    let edges: Vec<String> = bench
        .edges()
        .into_iter()
        .filter(|edge| edge.starts_with("r -> "))
        .collect();
    assert_eq!(edges.len(), MANY + 1);
    assert!(edges.contains(&"r -> x".to_owned()));
}

#[tokio::test]
async fn each_wrong_name_in_a_long_list_to_replace_gets_its_own_error() {
    const GROUPS: usize = 300;
    let members = Vec::from_iter((0..GROUPS).map(|i| format!("g{i}.a")));
    let mut bench = Bench::new(members.iter().map(|name| (name.as_str(), thing())));
    let names = (0..2 * GROUPS).map(|i| format!("g{i}").parse().unwrap());
    bench.options.replace = names.collect();
    let errors = bench.plan().await.unwrap_err().diagnostics;
    for reason in ["is a group", "does not match"] {
        let given = errors.iter().filter(|error| error.summary.contains(reason));
        assert_eq!(given.count(), GROUPS, "{reason}");
    }
}
