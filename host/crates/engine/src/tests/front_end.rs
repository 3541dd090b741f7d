//! Which conversations a run starts, and what for.

use std::sync::{Arc, Mutex};

use pravo_model::front_end::{Conversation, Purpose};
use pravo_model::specification::Demand;

use super::bench::Bench;
use super::scripted::{Scripted, address, of, thing};
use crate::EvaluatedAhead;

fn chain() -> Bench {
    Bench::new([
        ("a", thing().with("name", "a")),
        ("b", thing().with("name", of("a", "id"))),
    ])
}

async fn purposes(bench: &mut Bench) -> Vec<Purpose> {
    bench.applied().await;
    let mut purposes = std::mem::take(&mut *bench.purposes.lock().unwrap());
    let (planned_at, last) = (purposes[0].planned_at, purposes.len() - 1);
    for (index, purpose) in purposes.iter_mut().enumerate() {
        assert!(
            planned_at.is_some() && purpose.planned_at.take() == planned_at,
            "all have the time of the plan"
        );
        assert_eq!(std::mem::take(&mut purpose.is_apply), index == last);
    }
    purposes
}

#[tokio::test]
async fn only_the_conversations_whose_bodies_are_applied_are_for_provisioning() {
    let (mut bench, apply) = (chain(), Purpose::provision(Demand::Meta));
    bench.options.targets = vec![address("a")];
    let limited = |mut purpose: Purpose| {
        purpose.selected = Some(Arc::new([address("a")].into()));
        purpose
    };
    let part = Demand::Part {
        targets: vec![address("a")],
        excludes: Vec::new(),
    };
    assert_eq!(
        purposes(&mut bench).await,
        [
            Purpose::inspect(part.clone()),
            limited(Purpose::provision(part)),
            limited(apply.clone())
        ]
    );
    bench.options.targets.clear();
    assert_eq!(
        purposes(&mut bench).await,
        [Purpose::provision(Demand::All), apply]
    );
    bench.options.destroy = true;
    assert_eq!(
        purposes(&mut bench).await,
        [
            Purpose::inspect(Demand::Meta),
            Purpose::inspect(Demand::Meta)
        ]
    );
}

#[tokio::test]
async fn an_apply_continues_the_conversation_that_was_started_ahead() {
    let mut bench = chain();
    let (plan, script, threads) = (
        bench.plan().await.unwrap(),
        bench.script.clone(),
        Arc::new(Mutex::new(Vec::new())),
    );
    let log = Arc::clone(&threads);
    let front_end = move |purpose: &Purpose| {
        log.lock().unwrap().push((
            purpose.demand.clone(),
            std::thread::current().name() == Some("evaluation"),
        ));
        Ok(Box::new(Scripted::new(script.clone())) as Box<dyn Conversation>)
    };
    bench.front_end = Some(Box::new(EvaluatedAhead::new(front_end, &plan, 1 << 20)));
    // A conversation for another purpose must not use it up.
    assert_eq!(bench.plan().await.unwrap().document.summary.add, 2);
    assert_eq!(bench.apply_plan(&plan).await.unwrap().transaction.added, 2);
    let threads = threads.lock().unwrap();
    assert!(
        threads.len() == 2
            && threads.contains(&(Demand::All, false))
            && threads.contains(&(Demand::Meta, true)),
        "{threads:?}"
    );
}

#[tokio::test]
async fn publishing_from_a_specification_without_outputs_is_an_error() {
    let bench = chain();
    let failure = bench
        .engine()
        .plan(&bench.state.view(), bench.options.clone())
        .publishing(true, None)
        .run()
        .await
        .unwrap_err();
    assert_eq!(failure.diagnostics[0].code, "specification.output");
}
