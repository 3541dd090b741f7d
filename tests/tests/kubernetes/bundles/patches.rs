//! Changing and constraining the objects of a bundle in CUE.

use serde_json::{Value as Json, json};

use super::{BUNDLE, EMBED, config_map, declare, fails, keys, plain, project, resources, stream};
use crate::kubernetes::cluster::{APPLY, CHECK, Cluster, DESTROY, run};
use crate::kubernetes::secrets::assert_hidden;

const WEB: &str = "apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  replicas: 7
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1}}
  tolerations: [{key: a}, {key: b}]
  containers:
  - {name: web, image: one, args: [a]}
  - {name: proxy, image: two}
";

#[track_caller]
fn patched_spec(changes: &str) -> Json {
    resources(&plain(&format!("{EMBED}\napp: {{{changes}}}"), WEB))["Deployment"]["web"]["manifest"]
        ["spec"]
        .take()
}

#[test]
fn a_patch_changes_only_what_it_names() {
    let proxy = json!({"name": "proxy", "image": "two"});
    let cases = [
        ("patch", "replicas: 2", "replicas", json!(2)),
        ("patch", "paused: true", "paused", json!(true)),
        ("resources", "paused: true", "paused", json!(true)),
        (
            "patch",
            "strategy: rollingUpdate: maxSurge: \"5%\"",
            "strategy",
            json!({"type": "RollingUpdate", "rollingUpdate": {"maxSurge": "5%"}}),
        ),
        ("patch", "strategy: null", "strategy", Json::Null),
        ("patch", "tolerations: []", "tolerations", json!([])),
        (
            "patch",
            "tolerations: [{key: \"c\"}]",
            "tolerations",
            json!([{"key": "c"}]),
        ),
        (
            "patch",
            "tolerations: \"1\": key: \"c\"",
            "tolerations",
            json!([{"key": "a"}, {"key": "c"}]),
        ),
        (
            "patch",
            "containers: web: {image: \"new\", args: $append: [\"b\"]}",
            "containers",
            json!([{"name": "web", "image": "new", "args": ["a", "b"]}, proxy]),
        ),
        (
            "patch",
            "containers: [=~\"^w\"]: image: \"new\"",
            "containers",
            json!([{"name": "web", "image": "new", "args": ["a"]}, proxy]),
        ),
        ("remove", "replicas: false", "replicas", json!(7)),
        (
            "remove",
            "strategy: rollingUpdate: true",
            "strategy",
            json!({"type": "RollingUpdate"}),
        ),
        (
            "remove",
            "strategy: [=~\"^roll\"]: true",
            "strategy",
            json!({"type": "RollingUpdate"}),
        ),
        (
            "remove",
            "containers: web: true",
            "containers",
            json!([proxy]),
        ),
        (
            "remove",
            "containers: [_]: image: true",
            "containers",
            json!([{"name": "web", "args": ["a"]}, {"name": "proxy"}]),
        ),
    ];
    let original = patched_spec("");
    for (field, change, name, value) in cases {
        let mut expected = original.clone();
        expected[name] = value;
        let within = if field == "resources" {
            "manifest: spec"
        } else {
            "spec"
        };
        assert_eq!(
            patched_spec(&format!("{field}: Deployment: web: {within}: {change}")),
            expected,
            "{field}: {change}"
        );
    }
    let replaced = patched_spec(
        "remove: Deployment: web: spec: strategy: true, patch: [_]: [_]: spec: strategy: type: \
         \"Recreate\"",
    );
    assert_eq!(replaced["strategy"], json!({"type": "Recreate"}));
}

#[test]
fn objects_can_be_left_out() {
    let yaml = stream(&[WEB.to_owned(), config_map("a"), config_map("b")]);
    assert_eq!(
        keys(&plain(
            &format!(
                "{EMBED}\napp: exclude: {{Deployment: [_]: true, ConfigMap: {{a: true, b: \
                 false}}}}"
            ),
            yaml
        )),
        ["ConfigMap b"]
    );
}

#[test]
fn mistakes_are_errors() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = project(cluster, "", WEB);
    let cases: [(&str, &[&str]); 12] = [
        (
            "patch: Deployment: wbe: spec: replicas: 1",
            &[
                "app.patch.Deployment.wbe: the bundle has no such object",
                "did you mean \"web\"?",
                "main.cue:8:",
            ],
        ),
        (
            "patch: Service: web: {}",
            &[
                "app.patch.Service: the bundle has no such kind",
                "main.cue:8:",
            ],
        ),
        (
            "exclude: Deployment: wbe: true",
            &["app.exclude.Deployment.wbe: the bundle has no such object"],
        ),
        (
            "resources: Deployment: wbe: force: true",
            &["app.resources.Deployment.wbe: the bundle has no such object"],
        ),
        (
            "pacth: Deployment: web: {}",
            &["app.pacth: field not allowed"],
        ),
        (
            "patch: Deployment: web: spec: containers: wbe: image: \"a\"",
            &[
                "spec.containers: patch names \"wbe\", but the list",
                "main.cue:8:",
            ],
        ),
        (
            "remove: Deployment: web: spec: replica: true",
            &[
                "manifest.spec: remove names \"replica\", which",
                "main.cue:8:",
            ],
        ),
        (
            "remove: Deployment: web: spec: replicas: count: true",
            &["spec.replicas: remove names a part of this value"],
        ),
        (
            "remove: Deployment: web: spec: replicas: \"yes\"",
            &["remove must have true or false for \"replicas\""],
        ),
        (
            "resources: [_]: [_]: manifest: spec: replicas: <=5",
            &["invalid value 7", "app.yaml:5:13", "main.cue:8:"],
        ),
        (
            "resources: [_]: [_]: manifest: spec: replicas: <=5, patch: [_]: [_]: spec: paused: \
             true",
            &["invalid value 7", "app.yaml:5:13"],
        ),
        (
            "resources: Deployment: web: manifest: spec: replicas: 2",
            &["conflicting values", "app.yaml:5:13", "to override"],
        ),
    ];
    for (changes, words) in cases {
        declare(&project, &format!("{BUNDLE}\napp: {{{changes}}}"));
        let printed = fails(&project, "validate", words);
        assert!(!printed.contains("pravo.dev/bundle"), "{printed}");
    }
}

#[test]
fn patches_use_unknown_and_sensitive_values() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let with_data = |name| {
        format!(
            "{}data: {{uid: none, key: none, own: kept}}\n",
            config_map(name)
        )
    };
    let changes = r#"app: {
        patch: ConfigMap: "bundle-reader": data: {uid: resources.ConfigMap."bundle-source".object.metadata.uid, key: "hunter2" @sensitive()}
        resources: ConfigMap: "bundle-source": $lifecycle: prevent_destroy: false
        resources: ConfigMap: "bundle-reader": {force: true, wait: fields: "data.own": "kept"}
    }
    uid: app.resources.ConfigMap."bundle-source".object.metadata.uid"#;
    let project = project(
        cluster,
        &format!("{BUNDLE}\n{changes}"),
        &stream(&[with_data("bundle-reader"), with_data("bundle-source")]),
    );
    assert_hidden(&run(
        &project,
        APPLY,
        0,
        &[
            "(known after apply)",
            "ConfigMap/default/bundle-reader",
            "2 added",
        ],
    ));
    let uid = cluster.kubectl("get configmap bundle-source -o jsonpath={.metadata.uid}");
    assert_eq!(
        cluster.kubectl("get configmap bundle-reader -o jsonpath={.data}"),
        format!(r#"{{"key":"hunter2","own":"kept","uid":"{uid}"}}"#)
    );
    run(&project, "output uid", 0, &[&uid]);
    run(&project, CHECK, 0, &[]);
    run(&project, DESTROY, 0, &[]);
}
