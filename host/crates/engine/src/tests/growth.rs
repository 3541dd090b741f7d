//! The work of each command grows no faster than the specification, in the real evaluator and
//! engine.
//!
//! Allocations serve as the count of operations, since nearly every step makes some. A loop that
//! makes none shows only in `tests/bench/matrix.py`.

use pravo_model::front_end::{Conversation, Purpose};

use super::allocations::counted;
use super::bench::Bench;
use super::stepwise::Stepwise;
use super::whole::Whole;
use crate::*;

const SMALL: usize = 25;
const FACTOR: usize = 8;
/// Allows for sorting and for trees.
const MOST_GROWTH: f64 = 1.15 * FACTOR as f64;

const COMMANDS: [&str; 6] = [
    "validate",
    "plan",
    "apply",
    "plan without changes",
    "output",
    "plan of a destroy",
];

/// In a shape, `EACH` is a comprehension clause that counts `i` up to the size.
fn bench(shape: &str, size: usize) -> Bench {
    let text = shape
        .replace("EACH", &format!("for i in list.Range(0, {size}, 1)"))
        .replace("THING", "$fake.#Resource.thing");
    let whole = Whole::new(&format!(
        "_imports: strings.Join([], \"\")\nfirst: $fake.#Resource.thing\n{text}"
    ));
    let mut bench = Bench::new([]);
    bench.front_end = Some(Box::new(move |purpose: &Purpose| {
        Ok(Box::new(Stepwise::new(whole.start(purpose)?)) as Box<dyn Conversation>)
    }));
    bench
}

/// The allocations of each of the [`COMMANDS`].
async fn costs(mut bench: Bench) -> [u64; 6] {
    let (valid, validate) = counted(
        bench
            .engine()
            .evaluation(&bench.state.view(), Known::Nothing, Wanted::All)
            .validate(),
    )
    .await;
    valid.unwrap();
    let (planned, plan) = counted(bench.plan()).await;
    let (applied, apply) = counted(bench.apply_plan(&planned.unwrap())).await;
    assert!(applied.unwrap().is_complete());
    let (planned, unchanged) = counted(bench.plan()).await;
    assert!(planned.unwrap().document.changes.is_empty());
    let (value, output) = counted(
        bench
            .engine()
            .evaluation(&bench.state.view(), Known::Records, Wanted::All)
            .output(None),
    )
    .await;
    assert!(value.unwrap().value.is_wholly_known());
    bench.options.destroy = true;
    let (planned, destroy) = counted(bench.plan()).await;
    assert!(planned.unwrap().document.summary.destroy > 0);
    [validate, plan, apply, unchanged, output, destroy]
}

async fn check(shape: &str) {
    let [one, small, large] = [
        costs(bench(shape, 1)).await,
        costs(bench(shape, 1 + SMALL)).await,
        costs(bench(shape, 1 + FACTOR * SMALL)).await,
    ];
    let growths = (0..COMMANDS.len())
        .map(|at| {
            (
                COMMANDS[at],
                (large[at] - one[at]) as f64 / (small[at] - one[at]) as f64,
            )
        })
        .collect::<Vec<_>>();
    assert!(
        growths.iter().all(|(_, growth)| *growth <= MOST_GROWTH),
        "{FACTOR} times the size: {growths:.1?}"
    );
}

#[tokio::test]
async fn a_wide_struct() {
    check(r#"all: {EACH {"t\(i)": THING}}"#).await;
}

#[tokio::test]
async fn a_list_of_modules() {
    check(
        "#Module: {$own: fake.#Provider, a: $own.#Resource.thing, b: $own.#Resource.thing & \
         {name: a.id}}\nall: [EACH {#Module}]",
    )
    .await;
}

#[tokio::test]
async fn one_that_reads_all() {
    check(r#"all: {EACH {"t\(i)": THING}}, last: THING & {name: strings.Join([for one in all {one.id}], "")}"#).await;
}

#[tokio::test]
async fn a_chain() {
    check(r#"all: {t0: THING, EACH {"t\(i+1)": THING & {note: all["t\(i)"].id}}}"#).await;
}

#[tokio::test]
async fn provider_instances_that_read_resources() {
    check(r#"all: {EACH {"t\(i)": {a: $fake.#Data.look & {key: "a"}, $own: fake.#Provider & {region: a.found}, b: $own.#Resource.thing}}}"#).await;
}

#[tokio::test]
async fn groups_that_data_sources_decide() {
    let group = r#"{a: $fake.#Data.look & {key: "a"}, b: {base: THING, if a.found != "" {c: THING}}, d: THING & {$depends_on: [b]}}"#;
    check(&format!(r#"all: {{EACH {{"t\(i)": {group}}}}}"#)).await;
}

#[tokio::test]
async fn ignored_attributes_that_are_read() {
    check(r#"all: {EACH {"t\(i)": {a: THING & {name: "a", $lifecycle: ignore_changes: ["name"]}, b: THING & {name: a.name}}}}"#).await;
}
