//! The order of kinds in an apply and in a teardown.

use super::cluster::{APPLY, Cluster, custom, declare, definition, finish, object, run, run_until};

fn deployment(name: &str, fields: &str) -> String {
    let spec = format!(
        r#"manifest: spec: {{selector: matchLabels: app: "{name}", template: {{metadata: labels: app: "{name}", spec: containers: [{{name: "c", image: "c"}}]}}}}"#
    );
    object("Deployment", name, &format!("{spec}, {fields}")).replacen("v1", "apps/v1", 1)
}

/// Checks that each resource is done before the next one starts.
#[track_caller]
fn assert_sequence(printed: &str, addresses: &[&str]) {
    let mut seen: Vec<&str> = printed
        .lines()
        .filter(|line| !line.contains("Refreshing"))
        .filter_map(|line| Some(line.split_once(": ")?.0))
        .collect();
    seen.retain(|address| addresses.contains(address));
    seen.dedup();
    assert_eq!(seen, addresses, "{printed}");
}

#[test]
fn kinds_are_applied_and_deleted_in_order() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let token = r#"manifest: {type: "kubernetes.io/service-account-token", metadata: annotations: "kubernetes.io/service-account.name": "robot"}"#;
    let resources = |revision: &str| {
        format!(
            r#"$k8s: namespace: "ordered", f: {}, e: {}, d: {}, c: {}, b: {}, a: {}
            [=~"^[a-d]$"]: manifest: metadata: labels: revision: "{revision}""#,
            object("Namespace", "ordered", ""),
            definition("Sorter"),
            object("ServiceAccount", "robot", ""),
            object("Secret", "robot", token),
            deployment("operator", ""),
            custom("Sorter", ""),
        )
    };
    let project = cluster.project(&resources("1"));
    assert_sequence(&run(&project, APPLY, 0, &[]), &["f", "d", "c", "b", "a"]);
    declare(&project, &resources("2"));
    assert_sequence(
        &run(&project, APPLY, 0, &["4 changed"]),
        &["d", "c", "b", "a"],
    );
    assert_sequence(
        &run(&project, "destroy --auto-approve", 0, &[]),
        &["a", "e", "b", "c", "d", "f"],
    );
}

#[test]
fn dependencies_take_precedence() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let (account, map) = (
        object("ServiceAccount", "last", "$depends_on: [b]"),
        object("ConfigMap", "first", ""),
    );
    let project = cluster.project(&format!(
        "a: {account}, b: {}, c: {map}",
        deployment("second", "")
    ));
    assert_sequence(&run(&project, APPLY, 0, &[]), &["c", "b", "a"]);
    assert_sequence(
        &run(&project, "destroy --auto-approve", 0, &[]),
        &["a", "b", "c"],
    );
}

#[test]
fn nothing_is_removed_after_a_failed_change() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&format!("old: {}", object("ConfigMap", "still-used", "")));
    run(&project, APPLY, 0, &[]);
    declare(
        &project,
        &format!("new: {}", object("ConfigMap", "snatched", "")),
    );
    run(&project, "plan --out saved", 0, &[]);
    cluster.kubectl("create configmap snatched");
    run(&project, "apply saved", 1, &["this root did not create it"]);
    cluster.kubectl("get configmap still-used");
}

#[test]
fn a_wait_does_not_hold_up_later_kinds() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let waiting = object("ConfigMap", "patient", r#"wait: fields: "data.done": "*""#);
    let project = cluster.project(&format!("a: {waiting}, b: {}", deployment("awaited", "")));
    let applying = run_until(&project, APPLY, "b: Creation complete");
    cluster.kubectl("wait --for=create configmap/patient");
    cluster.kubectl(r#"patch configmap patient -p {"data":{"done":"yes"}}"#);
    finish(applying);
}

#[test]
fn a_missing_prerequisite_is_reported_once() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let map = |name| {
        object(
            "ConfigMap",
            name,
            r#"manifest: metadata: namespace: "nowhere""#,
        )
    };
    let project = cluster.project(&format!(
        "a: {}, b: {}, c: {}",
        map("a"),
        map("b"),
        custom("Unheard", "")
    ));
    let printed = run(
        &project,
        "plan",
        0,
        &[
            "Namespace/nowhere does not exist",
            "needed by a, b",
            "the kind Unheard.example.net does not exist",
        ],
    );
    assert_eq!(printed.matches("Warning").count(), 2, "{printed}");
    project.write(
        "more.cue",
        format!(
            "package demo\nspace: {}, kind: {}",
            object("Namespace", "nowhere", ""),
            definition("Unheard")
        ),
    );
    assert!(!run(&project, "plan", 0, &[]).contains("Warning"));
}
