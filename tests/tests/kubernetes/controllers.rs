//! Waits and deletions that need the cluster's controllers.

use super::cluster::{APPLY, CHECK, Cluster, DESTROY, declare, finish, object, run, run_until};

fn workload(kind: &str, name: &str, fields: &str) -> String {
    format!(
        r#"a: $k8s.#Resource.kubernetes_object & {{{fields}, manifest: {{apiVersion: "apps/v1", kind: "{kind}", metadata: name: "{name}", spec: {{
            selector: matchLabels: app: "{name}"
            template: {{metadata: labels: app: "{name}", spec: containers: [{{name: "c", image: *"one" | string}}]}}
        }}}}}}"#
    )
}

/// Marks an app's only pod as ready, as the kubelet would, and returns its name.
fn start_pod(cluster: &Cluster, app: &str) -> String {
    let pod = cluster.kubectl(&format!("get pods -l app={app} -o name"));
    let ready = r#"{"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}}"#;
    cluster.kubectl(&format!("patch {pod} --subresource=status -p {ready}"));
    pod
}

#[test]
fn rollout_and_orphans() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let fields = r#"wait: rollout: true, deletion: "Orphan""#;
    let project = cluster.project(&format!(
        "{}, ready: a.object.status.readyReplicas",
        workload("Deployment", "rolled", fields)
    ));
    let applying = run_until(
        &project,
        "apply --auto-approve --json",
        "0 of 1 pods are available",
    );
    let pod = start_pod(cluster, "rolled");
    finish(applying);
    assert_eq!(run(&project, "output ready", 0, &[]).trim(), "1");
    run(&project, CHECK, 0, &[]);

    // The old pod is ready, and the new one never will be.
    let stuck = r#"manifest: spec: {progressDeadlineSeconds: 1, template: spec: containers: [{image: "two"}]}"#;
    declare(
        &project,
        &workload("Deployment", "rolled", &format!("{fields}, {stuck}")),
    );
    run(
        &project,
        APPLY,
        1,
        &["will not become ready", "timed out progressing"],
    );
    run(&project, DESTROY, 0, &[]);
    cluster.kubectl(&format!("get {pod}"));
    assert_eq!(
        cluster.kubectl("get replicasets -l app=rolled -o jsonpath={..ownerReferences}"),
        ""
    );
}

#[test]
fn foreground_deletion() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&workload(
        "StatefulSet",
        "held",
        r#"wait: rollout: true, deletion: "Foreground""#,
    ));
    let applying = run_until(
        &project,
        "apply --auto-approve --json",
        "0 of 1 pods are ready",
    );
    start_pod(cluster, "held");
    finish(applying);
    cluster.kubectl(r#"patch pod held-0 -p {"metadata":{"finalizers":["example.com/hold"]}}"#);
    let destroying = run_until(&project, DESTROY, "foregroundDeletion");
    cluster.kubectl(r#"patch pod held-0 --type=merge -p {"metadata":{"finalizers":null}}"#);
    finish(destroying);
    assert_eq!(
        cluster.kubectl("get statefulset/held pod/held-0 --ignore-not-found"),
        ""
    );
}

#[test]
fn namespace_deletion() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&format!("a: {}", object("Namespace", "stuck", "")));
    run(&project, APPLY, 0, &[]);
    cluster.kubectl("-n stuck create configmap theirs");
    cluster.kubectl(
        r#"-n stuck patch configmap theirs -p {"metadata":{"finalizers":["example.com/hold"]}}"#,
    );
    cluster.kubectl("delete namespace stuck --wait=false");
    run(
        &project,
        CHECK,
        2,
        &["Namespace/stuck is being deleted", "deletionTimestamp"],
    );
    let destroying = run_until(&project, DESTROY, "example.com/hold");
    cluster.kubectl(
        r#"-n stuck patch configmap theirs --type=merge -p {"metadata":{"finalizers":null}}"#,
    );
    finish(destroying);
}

#[test]
fn drift_during_a_wait() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&format!(
        "a: {}",
        object(
            "ConfigMap",
            "meanwhile",
            r#"manifest: data: a: "1", wait: fields: "data.done": "*""#
        )
    ));
    let applying = run_until(
        &project,
        "apply --auto-approve --json",
        "data.done is not set",
    );
    cluster.kubectl(r#"patch configmap meanwhile -p {"data":{"a":"theirs","done":"yes"}}"#);
    finish(applying);
    run(&project, "drift", 2, &["theirs"]);
}
