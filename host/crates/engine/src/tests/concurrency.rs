//! Which changes may exceed the parallelism.

use super::bench::Bench;
use super::provider::Fault;
use super::scripted::thing;

const OBJECTS: usize = 60;

/// The most calls at once when all objects are created, updated and deleted.
async fn most_at_once(concurrency: Option<usize>, has_independent_writes: bool) -> Vec<usize> {
    let names: Vec<String> = (0..OBJECTS).map(|index| format!("r{index}")).collect();
    let mut bench = Bench::new([]);
    {
        let mut world = bench.world.lock().unwrap();
        world.concurrency = concurrency;
        world.has_independent_writes = has_independent_writes;
    }

    let mut most = Vec::new();
    for operation in ["create", "update", "delete"] {
        for name in &names {
            bench.fault(&format!("{operation} {name}"), Fault::Slow);
            let body = thing().with("name", name.as_str());
            bench.script.set(name, body.with("note", operation));
        }
        bench.options.destroy = operation == "delete";
        bench.applied().await;
        most.push(std::mem::take(
            &mut bench.world.lock().unwrap().most_slow_applies,
        ));
    }
    most
}

#[tokio::test(start_paused = true)]
async fn independent_writes_follow_the_service_and_deletions_never_do() {
    assert_eq!(most_at_once(Some(25), true).await, [25, 25, 10]);
}

#[tokio::test(start_paused = true)]
async fn other_types_and_unseen_services_keep_the_parallelism() {
    assert_eq!(most_at_once(Some(25), false).await, [10; 3]);
    assert_eq!(most_at_once(None, true).await, [10; 3]);
    assert_eq!(most_at_once(Some(2), true).await, [10; 3]);
}
