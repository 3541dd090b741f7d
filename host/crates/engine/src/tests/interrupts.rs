//! What the first and the second interrupt do to an apply.

use std::time::Duration;

use pravo_model::state::Status;

use super::bench::{Bench, counts};
use super::provider::{CancelledResult, Fault};
use super::scripted::{address, thing};
use crate::{Applied, Interrupt};

/// `b` comes after `a`, whose create has the fault.
fn bench_with(fault: Fault) -> Bench {
    let bench = Bench::new([
        ("a", thing().with("name", "a")),
        ("b", thing().with("name", "b").after("a")),
    ]);
    bench.fault("create a", fault);
    bench
}

/// Applies with an interrupt every ten seconds, and leaves the bench ready for an undisturbed run.
async fn apply_with_interrupts(bench: &mut Bench, count: usize) -> Applied {
    let plan = bench.plan().await.unwrap();
    let interrupt = bench.interrupt.clone();
    tokio::spawn(async move {
        for _ in 0..count {
            tokio::time::sleep(Duration::from_secs(10)).await;
            interrupt.raise();
        }
    });
    let applied = bench.apply_plan(&plan).await.unwrap();
    assert!(applied.interrupted);

    bench.interrupt = Interrupt::new();
    bench.no_faults();
    applied
}

fn object_count(bench: &Bench) -> usize {
    bench.world.lock().unwrap().objects.len()
}

#[tokio::test(start_paused = true)]
async fn the_first_interrupt_lets_a_create_finish_and_starts_nothing_new() {
    let mut bench = bench_with(Fault::LateAnswer(CancelledResult::Nothing));
    bench.script.settings.parallelism = 1;
    bench.script.set("c", thing().with("name", "c"));

    let applied = apply_with_interrupts(&mut bench, 1).await;
    assert_eq!(counts(&applied), "+1 ~0 -0 =0");
    assert_eq!(applied.errors, []);
    assert_eq!(applied.skipped, [address("b"), address("c")]);
    assert!(
        bench
            .lines()
            .contains(&"stopping, waiting for [a]".to_owned())
    );
    assert!(!bench.calls().contains(&"stop ".to_owned()));
    assert!(bench.state.view().intents.is_empty());

    assert_eq!(bench.applied().await, "+2 ~0 -0 =0");
    assert_eq!(object_count(&bench), 3);
}

#[tokio::test(start_paused = true)]
async fn an_interrupt_before_the_first_step_changes_nothing() {
    let mut bench = bench_with(Fault::Slow);
    let plan = bench.plan().await.unwrap();
    bench.interrupt.raise();

    let applied = bench.apply_plan(&plan).await.unwrap();
    assert!(applied.interrupted);
    assert_eq!(applied.errors, []);
    assert_eq!(applied.skipped, [address("a"), address("b")]);
    assert_eq!(object_count(&bench), 0);
}

#[tokio::test(start_paused = true)]
async fn a_cancelled_create_keeps_its_intent_unless_it_names_its_object() {
    for result in [CancelledResult::Nothing, CancelledResult::Plan] {
        let mut bench = bench_with(Fault::LateAnswer(result));
        let applied = apply_with_interrupts(&mut bench, 2).await;
        assert_eq!(applied.failed, [address("a")]);
        assert_eq!(
            applied.errors.last().unwrap().summary,
            "a: its create was cancelled, so the object may exist"
        );

        let plan = bench.plan().await.unwrap();
        assert_eq!(plan.blocked[0].code, "state.uncertain");
        bench.apply_plan(&plan).await.unwrap();
        assert_eq!(object_count(&bench), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn a_cancelled_create_that_names_its_object_is_replaced() {
    let mut bench = bench_with(Fault::LateAnswer(CancelledResult::Object));
    apply_with_interrupts(&mut bench, 2).await;
    assert_eq!(bench.state.view().records["a"].head.status, Status::Tainted);

    assert_eq!(bench.applied().await, "+2 ~0 -1 =0");
    assert_eq!(object_count(&bench), 2);
}

#[tokio::test(start_paused = true)]
async fn a_provider_that_ignores_the_second_interrupt_is_abandoned() {
    let mut bench = bench_with(Fault::Hang);
    let applied = apply_with_interrupts(&mut bench, 2).await;
    assert_eq!(
        applied.errors[0].summary,
        "a: interrupted before the provider responded; run pravo plan to see its status"
    );
    assert_eq!(bench.state.view().intents.len(), 1);
}
