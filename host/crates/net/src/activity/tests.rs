use pravo_model::capability::{HttpRequest, Phase};
use serde_json::{Value, json};

use super::events::{MAX_GROUPS, room};
use super::grants::MAX_LISTED;
use super::*;

pub(super) fn start(grants: Value) -> (Arc<Journal>, Arc<Recorder>) {
    let journal = Arc::new(Journal::new(&Environment::default()));
    let provider = Identity {
        package: "test/one".into(),
        hash: None,
        release: None,
        sandbox: Sandbox::Component,
    };
    let recorder = Source {
        journal: journal.clone(),
        provider,
    }
    .recorder(&Allow::default());
    recorder.set_grants(Arc::new(serde_json::from_value(grants).unwrap()));
    recorder.add_instances(Arc::new(Mutex::new(["$one".parse().unwrap()].into())));
    (journal, recorder)
}

fn record(recorder: &Recorder, kind: Kind, url: &str) {
    recorder.record(
        &Phase::Apply.into(),
        &Occurrence {
            kind,
            operation: "GET",
            target: Target::Address(url),
            outcome: "200",
        },
    );
}

/// The grants for requests of the form `METHOD HOST PATH`.
fn narrowest(grants: Value, requests: impl IntoIterator<Item = String>) -> Value {
    let (journal, recorder) = start(grants);
    let (grants, mut used) = (recorder.grants(), Used::default());
    for line in requests {
        let [method, host, path] = line.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{line}")
        };
        let request = HttpRequest {
            method,
            host: &host.parse().unwrap(),
            path,
            query: "",
            headers: &[],
            body: Some(&[]),
        };
        used.add_host(&grants, request.host);
        used.add_read(&grants, &request);
    }
    json!(journal.instances()["$one"].narrowest(&used))
}

#[test]
fn only_the_hosts_and_reads_that_were_needed_are_listed() {
    let token = json!({"bearer": {"env": "TOKEN"}});
    let grants = json!({
        "net": ["unused.example", {"host": "*.a.example", "credential": token}],
        "reads": ["POST /search", "POST /unused", "GET /harmless"],
    });
    let requests = [
        "GET x.a.example:443 /harmless",
        "POST x.a.example:443 /search",
    ]
    .map(String::from);
    assert_eq!(
        narrowest(grants, requests),
        json!({"net": [{"host": "x.a.example:443", "credential": token}], "reads": ["POST /search"]})
    );
}

#[test]
fn a_wildcard_stays_if_it_stands_for_many_hosts() {
    let grants = json!({"net": [{"host": "*.a.example", "credential": {"provider": {"service": "github"}}}]});
    let requests = (0..=MAX_LISTED).map(|i| format!("GET h{i}.a.example:443 /"));
    assert_eq!(
        narrowest(grants, requests),
        json!({"net": ["*.a.example"], "reads": []})
    );
}

#[test]
fn what_is_no_longer_granted_is_not_proposed() {
    let (journal, _recorder) = start(json!({"fs": [{"path": "out", "access": "write"}]}));
    let used = json!({"hosts": ["old.example:443"], "reads": ["POST /old"], "files": [
        {"path": "old", "access": "write"},
        {"path": "out/a", "access": "write"},
        {"path": "out/a/b", "access": "read"},
    ]});
    assert_eq!(
        json!(journal.instances()["$one"].narrowest(&serde_json::from_value(used).unwrap())),
        json!({"fs": [{"path": "out/a", "access": "write"}], "net": [], "reads": []})
    );
}

#[test]
fn a_flood_hides_neither_a_write_nor_a_refusal() {
    let (journal, recorder) = start(json!({}));
    for i in 0..2_000 {
        record(&recorder, Kind::Read, &format!("https://h{i}.invalid/"));
        record(
            &recorder,
            Kind::Write,
            &format!("https://flood.invalid/{i}"),
        );
        record(
            &recorder,
            Kind::Refused,
            &format!("https://flood.invalid/{i}"),
        );
    }
    record(&recorder, Kind::Write, "https://written.invalid/a");
    record(&recorder, Kind::Refused, "https://refused.invalid/a");

    let events = journal.report().providers.remove(0).events;
    for (kind, total) in [
        (Kind::Read, 2_000),
        (Kind::Write, 2_001),
        (Kind::Refused, 2_001),
    ] {
        let counts = Vec::from_iter(
            events
                .iter()
                .filter(|event| event.kind == kind)
                .map(|event| event.count),
        );
        assert!(counts.len() <= room(kind) + MAX_GROUPS + 1);
        assert_eq!(counts.iter().sum::<u64>(), total);
    }
    assert!(
        events
            .iter()
            .any(|event| event.target == "https://written.invalid/…")
    );
    assert_eq!(
        journal.new_refusals().pop().unwrap().event.target,
        "https://refused.invalid/…"
    );
    assert_eq!(journal.new_refusals(), []);
}

#[test]
fn a_secret_is_masked_even_if_it_becomes_known_later() {
    let (journal, recorder) = start(json!({"net": ["*.b.invalid"]}));
    let grants = recorder.grants();
    record(
        &recorder,
        Kind::Write,
        "https://zq7zq7zq7.b.invalid/zq7zq7zq7",
    );
    recorder.note(|used| used.add_host(&grants, &"zq7zq7zq7.b.invalid:443".parse().unwrap()));
    pravo_secrets::Secrets::default().add(&"zq7zq7zq7".into());
    let stored = json!(journal.report()).to_string();
    assert!(
        !stored.contains("zq7") && stored.contains("*.b.invalid"),
        "{stored}"
    );
}

#[test]
fn a_deletion_is_proposed_only_after_a_creation() {
    use pravo_model::Value as Object;
    use pravo_model::provider::{ApplyRequest, ObservedApply, Reply};

    let (journal, recorder) = start(json!({"net": ["a.example"]}));
    let (grants, host) = (recorder.grants(), "a.example:443".parse().unwrap());
    let apply = |prior, planned, method, path| {
        let request = ApplyRequest {
            prior,
            planned,
            config: Object::Null,
            private: Vec::new(),
        };
        let change = recorder.begin_change("card", &request).unwrap();
        let sent = HttpRequest {
            method,
            host: &host,
            path,
            query: "",
            headers: &[],
            body: Some(&[]),
        };
        recorder.note(|used| used.add_host(&grants, &host));
        recorder.note_request(&grants, &sent, false);
        let reply = Reply {
            value: None,
            diagnostics: Vec::new(),
        };
        change.finish(&ObservedApply {
            reply,
            doubt: None,
            crash: None,
            has_configured_identity: false,
            has_input_files: false,
        });
        let used = recorder.activity(&Masker::default()).used;
        journal.instances()["$one"].propose_requests(&used).unwrap()
    };
    let card = || Object::object([("name", Object::string("ann"))]);
    let rules = |proposal: &Proposal| json!(proposal.allow)["net"][0]["requests"].clone();

    let deleted = apply(card(), Object::Null, "DELETE", "/cards/ann");
    assert_eq!(rules(&deleted), json!([]));
    assert!(deleted.omitted_deletions.contains("card"));
    let created = apply(Object::Null, card(), "POST", "/cards");
    assert_eq!(rules(&created), json!(["DELETE /cards/*", "POST /cards"]));
    assert_eq!(created.unseen["card"], [Operation::Read, Operation::Update]);
}

#[test]
fn the_stored_kinds_of_requests_are_read_whole() {
    let text = include_str!("../../../../../tests/fixtures/activity-1-seen.json");
    let stored: Value = serde_json::from_str(text).unwrap();
    let used: Used = serde_json::from_str(text).unwrap();
    assert_eq!(json!(used)["seen"], stored["seen"]);
}

#[test]
fn the_stored_changes_are_read_whole() {
    let text = include_str!("../../../../../tests/fixtures/activity-1-changes.json");
    let seen: requests::Seen = serde_json::from_str(text).unwrap();
    assert_eq!(json!(seen), serde_json::from_str::<Value>(text).unwrap());
}
