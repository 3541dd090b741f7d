//! What a saved recording holds, and whether it can be replayed.
//!
//! Secrets are global to the process, so each test has its own.

use std::path::{Path, PathBuf};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;
use pravo_secrets::Secrets;
use serde_json::{Value as Json, json};

use super::*;

fn request(method: &str, path: &str, body: &str) -> RecordedRequest {
    let url = format!("http://127.0.0.1{path}");
    serde_json::from_value(json!({"method": method, "url": url, "body": body})).unwrap()
}

fn record(cassette: &Cassette, request: RecordedRequest, headers: &[(&str, &str)], body: &str) {
    let CassetteMode::Recording(position) = cassette.mode else {
        panic!("the cassette is playing");
    };
    let response = json!({"response": {"status": 200, "headers": headers, "body": body}});
    let outcome = serde_json::from_value(response).unwrap();
    cassette.session.append(position, request, outcome);
}

fn play(cassette: &Cassette, request: &RecordedRequest) -> Response {
    let CassetteMode::Playing(playback) = &cassette.mode else {
        panic!("the cassette is recording");
    };
    let outcome = cassette.play(playback, request, false).unwrap();
    outcome.into_response().unwrap()
}

fn member(response: &Response, name: &str) -> String {
    let body: Json = serde_json::from_slice(&response.body).unwrap();
    body[name].as_str().unwrap().to_owned()
}

fn reveal(secret: &str) {
    Secrets::default().add(&secret.into());
}

fn text_of(file: &Path) -> String {
    std::fs::read_to_string(file).unwrap()
}

fn files(directory: &tempfile::TempDir) -> [PathBuf; 2] {
    ["first", "second"].map(|name| directory.path().join(name))
}

#[test]
fn a_key_of_a_sensitive_map_is_masked_if_the_provider_has_sent_it() {
    let directory = tempfile::tempdir().unwrap();
    let [file, _] = files(&directory);
    let keys = ["yak7", "tenant-okapi", "issued_by_service"];
    let table = pravo_model::Value::object(keys.map(|key| (key, true.into())));
    let put = || request("PUT", "/tables/tenant-okapi", r#"{"yak7": 1}"#);
    let body = r#"{"yak7": "first", "issued_by_service": "second"}"#;

    let session = RecordingSession::of_test();
    record(&session.record(&file), put(), &[], body);
    Secrets::default().add_parts(&table, &[pravo_model::Path::root()], &[]);
    session.save().unwrap();
    let text = text_of(&file);
    assert!(!text.contains("yak7") && !text.contains("okapi"), "{text}");

    let replay = RecordingSession::of_test().play(Recording::read(&file).unwrap());
    let response = play(&replay, &put());
    assert_eq!(member(&response, "yak7"), "first");
    assert_eq!(member(&response, "issued_by_service"), "second");
}

#[test]
fn an_issued_secret_is_masked_in_every_spelling_and_in_later_steps() {
    let directory = tempfile::tempdir().unwrap();
    let [first, second] = files(&directory);
    let secret = "Zebra/ü+Quartz 1";
    let login = |secret: &str| BASE64_STANDARD.encode(format!("me:{secret}"));

    let session = RecordingSession::of_test();
    record(
        &session.record(&first),
        request("POST", "/keys", ""),
        &[("x-key", secret)],
        r#"{"key": "Zebra\/\u00fc+Quartz 1"}"#,
    );
    assert!(!first.exists());
    reveal(secret);
    let later = request("PUT", "/keys/Zebra%2f%C3%BC%2BQuartz%201", &login(secret));
    record(&session.record(&second), later, &[], "{}");
    session.save().unwrap();
    for text in [text_of(&first), text_of(&second)] {
        assert!(!text.contains("Quartz") && !text.contains(&login(secret)));
    }

    let replay = RecordingSession::of_test();
    let cassette = replay.play(Recording::read(&first).unwrap());
    let response = play(&cassette, &request("POST", "/keys", ""));
    let key = member(&response, "key");
    assert_eq!(response.header("x-key"), Some(key.as_str()));
    let cassette = replay.play(Recording::read(&second).unwrap());
    play(
        &cassette,
        &request("PUT", &format!("/keys/{key}"), &login(&key)),
    );
}

#[test]
fn a_secret_that_the_provider_sends_before_it_reports_it_is_replayed() {
    let directory = tempfile::tempdir().unwrap();
    let [file, _] = files(&directory);
    let body = r#"{"key":"derived-by-the-provider"}"#;
    let session = RecordingSession::of_test();
    record(
        &session.record(&file),
        request("POST", "/", body),
        &[],
        body,
    );
    reveal("derived-by-the-provider");
    session.save().unwrap();
    assert!(!text_of(&file).contains("derived"));

    let cassette = RecordingSession::of_test().play(Recording::read(&file).unwrap());
    let response = play(&cassette, &request("POST", "/", body));
    assert_eq!(response.body, body.as_bytes());
}

#[test]
fn recording_the_same_exchanges_again_changes_no_file() {
    let directory = tempfile::tempdir().unwrap();
    let [file, _] = files(&directory);
    let record_run = |run: u32, paths: [&str; 2], state: &str| {
        let session = RecordingSession::of_test();
        let cassette = session.record(&file);
        for path in paths {
            let secret = format!("issued-in-run-{run}{path}");
            let run = run.to_string();
            let body = json!({"key": secret, "state": state}).to_string();
            let headers = [("date", run.as_str()), ("x-request-id", run.as_str())];
            record(&cassette, request("POST", path, ""), &headers, &body);
            reveal(&secret);
        }
        session.save().unwrap();
        text_of(&file)
    };

    let first = record_run(1, ["/a", "/b"], "on");
    assert!(!first.contains("date"));
    assert_eq!(record_run(2, ["/b", "/a"], "on"), first);
    assert_ne!(record_run(3, ["/a", "/b"], "off"), first);
}

#[test]
fn separate_commands_are_replayed_with_one_state() {
    let directory = tempfile::tempdir().unwrap();
    let [first, second] = files(&directory);
    let secret = "issued-to-one-command";
    let body = json!({"key": secret}).to_string();

    let apply = RecordingSession::of_command();
    record(&apply.record(&first), request("POST", "/", ""), &[], &body);
    reveal(secret);
    apply.save().unwrap();
    let plan = RecordingSession::of_command();
    let cassette = plan.record(&second);
    reveal(secret);
    let read = |key: &str| request("GET", &format!("/{key}"), "");
    record(&cassette, read(secret), &[], &body);
    plan.save().unwrap();

    let cassette = RecordingSession::of_command().play(Recording::read(&first).unwrap());
    let key = member(&play(&cassette, &request("POST", "/", "")), "key");
    assert_ne!(key, secret);
    let cassette = RecordingSession::of_command().play(Recording::read(&second).unwrap());
    reveal(&key);
    assert_eq!(member(&play(&cassette, &read(&key)), "key"), key);
}

#[test]
fn after_a_failure_what_is_named_like_a_secret_is_masked() {
    let directory = tempfile::tempdir().unwrap();
    let [file, _] = files(&directory);
    let session = RecordingSession::of_command();
    let body = r#"{"name": "stays-visible", "secret": "never-reported-1"}"#;
    record(&session.record(&file), request("POST", "/", ""), &[], body);
    session.note_failure();
    session.save().unwrap();
    let text = text_of(&file);
    assert!(text.contains("stays-visible") && !text.contains("never-reported"));
}

#[test]
fn a_recording_with_surrogates_is_played_back() {
    let fixture = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../../../tests/fixtures/recording-1-surrogates.jsonl"
    );
    let cassette = RecordingSession::of_test().play(Recording::read(fixture.as_ref()).unwrap());
    let key = member(&play(&cassette, &request("POST", "/keys", "")), "key");
    play(&cassette, &request("DELETE", &format!("/keys/{key}"), ""));
}
