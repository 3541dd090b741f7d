//! What sets `apply` apart from the other calls, and guests that wait.

use pravo_model::provider::{ApplyRequest, FailureKind};

use super::guest::{AREA, ZEROS, manifest, schema};
use super::*;
use crate::Limit;
use crate::net::tests::{Answer, Server};

fn guest() -> GuestText {
    GuestText::default().manifest(&manifest("{}").replace("0.1", "0.2"))
}

pub(super) fn empty() -> Value {
    Value::Map(pravo_model::value::Entries::default())
}

pub(super) async fn apply(provider: &Arc<dyn Provider>) -> Result<(), ProviderFailure> {
    let request = ApplyRequest {
        prior: Value::Null,
        planned: empty(),
        config: empty(),
        private: Vec::new(),
    };
    provider
        .apply("thing", &request, Arc::new(|_| ()))
        .await
        .map(drop)
}

/// A guest whose function `$send` sends one request and leaves the address of an empty result.
fn sending(method: &str, url: &str) -> GuestText {
    let record = [(0, 5000), (4, method.len()), (8, 5100), (12, url.len())];
    let record: String = record
        .iter()
        .map(|(at, value)| format!("(i32.store offset={at} (i32.const 4096) (i32.const {value}))"))
        .collect();
    guest().import("pravo:provider/http@0.2.0", "send", "$http (param i32 i32)").declare(&format!(
        r#"(data (i32.const 5000) "{method}") (data (i32.const 5100) "{url}")
        (func $send (result i32) {record} (call $http (i32.const 4096) (i32.const 4500)) (i32.const {ZEROS}))"#
    ))
}

#[tokio::test]
async fn only_apply_writes() {
    let server = Server::plain(&[Answer::status(200)]).await;
    let configure = format!(
        "(drop (call $send)) (i32.store (i32.const {AREA}) (i32.const 1)) (i32.store offset=4 \
         (i32.const {AREA}) (call $new (i32.const 7))) (i32.const {AREA})"
    );
    let calls = [
        "call-function",
        "[method]configured.read",
        "[method]configured.plan",
        "[method]configured.open",
        "[method]configured.apply",
    ];
    let guest = calls
        .into_iter()
        .fold(sending("POST", &server.url("/")), |guest, name| {
            guest.function(name, "(call $send)")
        });
    let provider = Bench::new(Limits::default()).provider(
        &guest.function("configure", &configure),
        &format!(r#"{{"net":[{}]}}"#, server.grant()),
    );
    provider.configure(&empty()).await.unwrap();
    // The second needs a further instance, which is configured within the call.
    let (first, second) = tokio::join!(apply(&provider), apply(&provider));
    for applied in [first, second] {
        assert!(applied.unwrap_err().message.ends_with("without a result"));
    }
    call(&provider).await.unwrap();
    provider.read("thing", &[]).await.unwrap();
    provider.plan("thing", &[]).await.unwrap();
    provider.open("thing", &empty()).await.unwrap();
    assert_eq!(server.requests().len(), 2);
}

#[tokio::test]
async fn a_create_without_an_answer_is_not_taken_for_undone() {
    let server = Server::plain(&[Answer::status(400), Answer::Cut(""), Answer::Endless]).await;
    // No object, and one diagnostic that is an error.
    let failing = "(drop (call $send)) (i32.store (i32.const 6100) (i32.const 1)) (i32.store (i32.const 6020) (i32.const 6100))
        (i32.store (i32.const 6024) (i32.const 1)) (i32.const 6000)";
    let guest = sending("POST", &server.url("/")).function("[method]configured.apply", failing);
    let provider = Bench::new(Limits::default())
        .provider(&guest, &format!(r#"{{"net":[{}]}}"#, server.grant()));
    provider.configure(&empty()).await.unwrap();
    apply(&provider).await.unwrap();
    for _ in 0..2 {
        assert_eq!(
            apply(&provider).await.unwrap_err().kind,
            FailureKind::TimedOut
        );
    }
}

#[test]
fn a_manifest_cannot_claim_what_is_not_its_own() {
    let refusal = |guest: GuestText| {
        crate::inspect(&guest.component(), &Limits::default())
            .unwrap_err()
            .to_string()
    };
    assert!(refusal(sending("GET", "").needs("{}")).contains("imports pravo:provider/http"));
    assert!(
        refusal(guest().needs(r#"{"net":[{"host":"a.b","credential":{"bearer":{"file":"x"}}}]}"#))
            .contains("only the operator")
    );
}

#[tokio::test]
async fn a_type_sets_the_time_of_its_apply_and_an_interrupt_ends_a_wait() {
    let mut schema = schema();
    schema.resources.get_mut("thing").unwrap().apply_seconds = Some(3);
    let sleep = format!("(drop (call $sleep (i64.const -1))) (i32.const {ZEROS})");
    let guest = guest()
        .schema(&rmp_serde::to_vec_named(&schema).unwrap())
        .import(
            "pravo:provider/wait@0.2.0",
            "sleep",
            "$sleep (param i64) (result i32)",
        );
    let provider = Bench::new(Limits::default().with(Limit::WallClock, 2_000)).provider(
        &guest
            .call(&sleep)
            .function("[method]configured.apply", &sleep),
        "{}",
    );
    provider.configure(&empty()).await.unwrap();
    let (applied, called) = tokio::join!(apply(&provider), call(&provider));
    assert!(
        applied.unwrap_err().message.contains("limit of 3s")
            && called.unwrap_err().message.contains("limit of 2s")
    );
    tokio::join!(apply(&provider), provider.stop()).0.unwrap();
}

#[tokio::test]
async fn without_the_clock_a_sleep_reaches_its_deadline_and_a_spin_is_refused() {
    let clock = "wasi:clocks/monotonic-clock@0.2.6";
    let waiting = |pause: &str| {
        let guest = guest()
            .world(
                "package wasi:clocks@0.2.6 { interface monotonic-clock { now: func() -> u64; } }",
                clock,
            )
            .import(clock, "now", "$now (result i64)")
            .import(
                "pravo:provider/wait@0.2.0",
                "sleep",
                "$sleep (param i64) (result i32)",
            )
            .call(&format!(
                "(loop {pause} (br_if 0 (i64.lt_u (call $now) (i64.const 5000000)))) (i32.const \
                 {ZEROS})"
            ));
        Bench::new(Limits::default()).provider(&guest, "{}")
    };
    call(&waiting("(drop (call $sleep (i64.const 1)))"))
        .await
        .unwrap();
    assert_eq!(
        call(&waiting("")).await.unwrap_err().message,
        "the provider test/guest failed to call f: it keeps waiting for the clock, for which it \
         has no permission; allow it with $allow: clock: true"
    );
}
