//! Cases that are hard to provoke with a real server. The rest run against one, in
//! `tests/tests/kubernetes`.

use pravo_sdk::http::{Cluster, ErrorCode, Response};
use pravo_sdk::testing::{Lab, Script, with_cluster};
use pravo_sdk::{Json as _, Value};
use serde_json::{Value as Json, json};

use crate::api::Api;
use crate::error::Result;
use crate::kind::Kind;
use crate::ready::{NotReady, WaitConditions};
use crate::refusal::Status;

const SERVER: &str = "https://cluster.example";
const MAPS: &str = "/api/v1/namespaces/default/configmaps";

fn value(json: &Json) -> Value {
    Value::from_json(json).unwrap()
}

fn ok(json: &Json) -> Response {
    Response::new(200).with_json(json)
}

fn status(code: u16) -> Response {
    Response::new(code).with_json(&json!({"kind": "Status", "code": code, "message": "no"}))
}

fn item(name: usize) -> Json {
    json!({"metadata": {"namespace": "default", "name": name.to_string()}})
}

fn page(names: std::ops::Range<usize>, token: &str) -> Response {
    ok(&json!({"metadata": {"continue": token}, "items": names.map(item).collect::<Json>()}))
}

fn kind() -> Kind {
    Kind {
        api_version: "v1".into(),
        kind: "ConfigMap".into(),
        plural: "configmaps".into(),
        namespaced: true,
        has_status: false,
        has_scale: false,
    }
}

/// Whether each of the ConfigMaps `0..count` exists.
fn read(count: usize, script: &Script) -> Vec<Result<bool>> {
    let api = Api::new(SERVER.into(), "default".into(), "pravo".into());
    let targets: Vec<_> = (0..count)
        .map(|name| api.target(kind(), None, &name.to_string()))
        .collect();
    let found = script
        .run(|| Ok(api.get_all(&targets.iter().collect::<Vec<_>>())))
        .unwrap();
    found
        .into_iter()
        .map(|found| found.map(|object| object.is_some()))
        .collect()
}

#[test]
fn a_list_shrinks_its_pages_and_begins_anew() {
    let list = |limit: usize, token: &str| format!("GET {MAPS}?limit={limit}&continue={token}");
    let script = Script::new()
        .fail(&list(500, ""), ErrorCode::TooLarge)
        .answer(&list(63, ""), page(0..63, "a"))
        .answer(&list(63, "a"), status(410))
        .answer(&list(63, ""), page(1..64, "b"))
        .answer(&list(63, "b"), page(64..100, ""))
        .answer(&format!("GET {MAPS}/0"), status(404));
    assert!(
        read(100, &script)
            .into_iter()
            .enumerate()
            .all(|(name, exists)| exists.unwrap() == (name > 0))
    );
}

#[test]
fn who_may_not_list_reads_one_by_one() {
    let script = [MAPS, "/api/v1/configmaps"]
        .iter()
        .fold(Script::new(), |script, path| {
            script.answer(&format!("GET {path}?limit=500&continue="), status(403))
        });
    let script = (0..8).fold(script, |script, name| {
        script.answer(&format!("GET {MAPS}/{name}"), ok(&item(name)))
    });
    assert!(read(8, &script).into_iter().all(Result::unwrap));
}

#[test]
fn only_the_api_server_can_say_that_an_object_is_gone() {
    let html = |code| Response::new(code).with_body("<html>Sign in</html>");
    for response in [
        html(404),
        Response::new(404).with_body("404 page not found"),
        html(200),
        ok(&json!([])),
        Response::new(404).with_json(&json!({"code": 404, "message": "no route"})),
        status(500),
    ] {
        assert!(read(1, &Script::new().answer(&format!("GET {MAPS}/0"), response))[0].is_err());
    }
}

#[test]
fn a_create_whose_answer_was_lost_finds_its_object() {
    let live = json!({"metadata": {"name": "a", "uid": "first", "annotations": {"pravo.dev/owner": "me of project test"}}});
    let patch = format!("PATCH {MAPS}/a?fieldManager=me&force=false");
    let script = Script::new()
        .answer("GET /api/v1", ok(&json!({"resources": [{"name": "configmaps", "kind": "ConfigMap", "namespaced": true}]})))
        .answer(&format!("{patch}&dryRun=All"), ok(&json!({"metadata": {"name": "a", "uid": "dry"}})))
        .fail(&patch, ErrorCode::Lost)
        .answer(&patch, status(409))
        .answer(&format!("GET {MAPS}/a"), ok(&live))
        .answer(&patch, ok(&live));
    let create = || {
        let lab = Lab::with_reads(
            crate::provider(),
            &value(&json!({"field_manager": "me"})),
            &[&format!("{patch}&dryRun=All")],
        )?;
        lab.create("kubernetes_object", &value(&json!({"manifest": {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a"}}})))
    };
    let made = with_cluster(
        Cluster {
            server: SERVER.into(),
            namespace: None,
        },
        || script.run(create),
    )
    .unwrap();
    assert_eq!(
        crate::manifest::text_at(&made, &["object", "metadata", "uid"]),
        Some("first")
    );
}

#[test]
fn drift_follows_how_the_server_merges() {
    let keyed = json!({r#"k:{"port":53,"protocol":"TCP"}"#: {"f:to": {}}});
    let port = |protocol: &str, to: u8| json!({"port": 53, "protocol": protocol, "to": to});
    // The manifest, the earlier answer, the object now, its field set, and the manifest with the
    // drift.
    for case in [
        json!([{"cpu": "1000m"}, {"cpu": "1"}, {"cpu": "1", "theirs": 1}, {"f:cpu": {}}, {"cpu": "1000m"}]),
        json!([{"a": 1, "b": 1}, {"a": 1, "b": 1}, {"a": 2}, {"f:a": {}}, {"a": 2}]),
        json!([{"a": 1}, {"a": 1}, {"a": 1, "b": 2}, {}, {"a": 1, "b": 2}]),
        json!([["a"], ["a"], ["a", "b"], {}, ["a", "b"]]),
        json!([["a", "b"], ["a", "b"], ["c", "a"], {"v:\"a\"": {}}, ["a"]]),
        json!([[{"port": 53, "to": 1}], [port("TCP", 1)], [port("UDP", 3), port("TCP", 2)], keyed, [{"port": 53, "to": 2}]]),
        json!([
            [port("TCP", 1), port("UDP", 1)],
            [port("TCP", 1), port("UDP", 1)],
            [port("UDP", 1), port("TCP", 1)],
            keyed,
            [port("UDP", 1), port("TCP", 1)]
        ]),
        json!([{"emptyDir": {}}, {"emptyDir": {}}, {"hostPath": {}}, {"f:hostPath": {}}, {}]),
        json!([{"a": [], "b": {}}, {"a": ["theirs"], "b": {"theirs": 1}}, {"c": 1}, {"f:c": {}}, {"a": [], "b": {}}]),
        json!([null, 1, 5, {}, null]),
    ] {
        let spec = |at: usize| value(&json!({"spec": case[at]}));
        let live = json!({"spec": case[2], "metadata": {"managedFields": [{"fieldsV1": {"f:spec": case[3]}}]}});
        assert_eq!(
            crate::drift::observe(&spec(0), &spec(1), live, &kind())
                .unwrap()
                .0,
            spec(4),
            "{case}"
        );
    }
}

#[test]
fn only_immutable_fields_lead_to_a_replacement() {
    let replaces = |messages: &[&str]| {
        let causes: Json = messages.iter().map(|message| json!({"field": "spec", "reason": "FieldValueInvalid", "message": message})).collect();
        serde_json::from_value::<Status>(
            json!({"code": 422, "message": "", "details": {"causes": causes}}),
        )
        .unwrap()
        .immutable_fields()
        .is_some()
    };
    assert!(replaces(&[r#"Invalid value: "a": field is immutable"#]));
    assert!(!replaces(&[
        r#"Invalid value: "immutable!": must be a label"#
    ]));
    assert!(!replaces(&[
        r#"Invalid value: {"app":"immutable"}: `selector` does not match template `labels`"#
    ]));
    assert!(!replaces(&["field is immutable", "Required value"]) && !replaces(&[]));
}

#[test]
fn waits_end_when_the_current_generation_is_ready() {
    let state = |wait: &Json, kind: &str, status: Json| {
        let object = json!({"kind": kind, "metadata": {"generation": 2}, "spec": {"replicas": 2}, "status": status});
        match WaitConditions::from_json(wait).unwrap().check(&object) {
            Ok(()) => "ready".to_owned(),
            Err(NotReady::Pending(state)) => state,
            Err(NotReady::Failed(_)) => "failed".to_owned(),
        }
    };
    let (rollout, complete) = (json!({"rollout": true}), json!({"condition": "Complete"}));
    let pods = |seen: u8, all: u8, up: u8| json!({"observedGeneration": seen, "replicas": all, "updatedReplicas": 2, "availableReplicas": up, "readyReplicas": up});
    let condition = |name: &str, seen: u8| json!({"conditions": [{"type": name, "status": "True", "observedGeneration": seen}]});
    assert_eq!(
        state(&rollout, "Deployment", pods(1, 2, 2)),
        "its controller has not seen the change"
    );
    assert_eq!(
        state(&rollout, "Deployment", pods(2, 3, 2)),
        "2 of 3 pods are updated"
    );
    assert_eq!(state(&rollout, "Deployment", pods(2, 2, 2)), "ready");
    assert_eq!(
        state(&rollout, "StatefulSet", pods(2, 2, 1)),
        "1 of 2 pods are ready"
    );
    assert_eq!(
        state(
            &rollout,
            "DaemonSet",
            json!({"observedGeneration": 2, "desiredNumberScheduled": 3})
        ),
        "0 of 3 pods are updated"
    );
    assert_eq!(
        state(&complete, "Job", condition("Complete", 1)),
        "its controller has not seen the change"
    );
    assert_eq!(state(&complete, "Job", condition("Complete", 2)), "ready");
    assert_eq!(state(&complete, "Job", condition("Failed", 2)), "failed");
    assert_eq!(
        state(
            &json!({"fields": {"status.ports[*]": "443"}}),
            "Thing",
            json!({"ports": [80, 443]})
        ),
        "ready"
    );
    assert_eq!(
        state(
            &json!({"fields": {"status.ports[0]": "80"}}),
            "Thing",
            json!({"ports": [80]})
        ),
        "ready"
    );
}

#[test]
fn a_mark_names_the_project_whatever_the_field_manager() {
    use crate::mark::{adoption_mark, for_project, manager_of, owner_of};
    assert_eq!(
        for_project(Some("1"), None),
        ("pravo-1".to_owned(), "pravo-1".to_owned())
    );
    let (manager, owner) = for_project(Some("1"), Some("platform".to_owned()));
    assert_ne!(owner, for_project(Some("2"), Some(manager.clone())).1);
    // The last one is from an earlier release.
    for owner in [&owner, &manager] {
        let adopted = adoption_mark(&json!({"metadata": {"resourceVersion": "7"}}), owner);
        assert_eq!(
            (owner_of(&adopted), manager_of(&adopted)),
            (owner.as_str(), "platform")
        );
    }
}
