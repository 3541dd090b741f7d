//! Copies of secrets in attributes that the provider sets.

use pravo_model::{Path, Value};

use super::bench::Bench;
use super::scripted::thing;
use crate::*;

/// Whether a plan hides the note of the only object after the provider has set it.
async fn hides_note(bench: &mut Bench, note: &str) -> bool {
    if let Some(Value::Map(entries)) = bench.world.lock().unwrap().objects.get_mut("id-1") {
        entries.insert("note".into(), note.into());
    }
    bench.options.refresh = Refresh::All;
    let plan = bench.plan().await.unwrap();
    let [drift] = plan.document.drift.as_slice() else {
        panic!("{:?}", plan.document.drift)
    };
    drift.sensitive.contains(&Path::attribute("note"))
}

#[tokio::test]
async fn a_part_of_a_sensitive_text_is_hidden_and_its_host_is_not() {
    let mut bench = Bench::new([(
        "a",
        thing().with("name", "a").with(
            "password",
            "postgres://app:correct-horse@db.example.com/orders",
        ),
    )]);
    bench.applied().await;
    assert!(hides_note(&mut bench, r#"{"password":"correct-horse"}"#).await);
    assert!(!hides_note(&mut bench, "db.example.com").await);
}

#[tokio::test]
async fn a_secret_of_the_provider_is_hidden() {
    let mut bench = Bench::new([("a", thing().with("name", "a"))]);
    bench.script.instances.insert(
        "$fake".into(),
        [("token".to_owned(), "correct-horse".into())].into(),
    );
    bench.applied().await;
    assert!(hides_note(&mut bench, "https://example.com/?access=correct-horse").await);
    assert!(!hides_note(&mut bench, "https://example.com/").await);
}
