//! What an update or a replacement loses besides the object: replicas, their claims, and the fields
//! of others.

use super::cluster::{APPLY, CHECK, Cluster, DESTROY, declare, object, run};

pub(super) fn stateful_set(name: &str, when_scaled: &str, size: &str, fields: &str) -> String {
    let spec = format!(
        r#"manifest: spec: {{
            selector: matchLabels: app: "{name}"
            template: {{metadata: labels: app: "{name}", spec: containers: [{{name: "c", image: "c"}}]}}
            persistentVolumeClaimRetentionPolicy: whenScaled: "{when_scaled}"
            volumeClaimTemplates: [{{metadata: name: "data", spec: {{accessModes: ["ReadWriteOnce"], resources: requests: storage: "{size}"}}}}]
        }}, {fields}"#
    );
    format!(
        "a: {}",
        object("StatefulSet", name, &spec).replacen("v1", "apps/v1", 1)
    )
}

#[test]
fn an_update_names_the_claims_that_it_deletes() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let set = |when_scaled, fields| stateful_set("shrinking", when_scaled, "1Gi", fields);
    let project = cluster.project(&set("Delete", "manifest: spec: replicas: 3"));
    run(&project, APPLY, 0, &[]);
    for (when_scaled, fields, code, words) in [
        (
            "Delete",
            "manifest: spec: replicas: 2",
            0,
            [
                "also deletes PersistentVolumeClaims",
                "applies to data-shrinking-2.",
            ],
        ),
        (
            "Delete",
            "manifest: spec: {replicas: 3, ordinals: start: 1}",
            0,
            [
                "also deletes PersistentVolumeClaims",
                "applies to data-shrinking-0.",
            ],
        ),
        ("Delete", "", 0, ["keeps its 3 replicas", "1 to change"]),
    ] {
        declare(&project, &set(when_scaled, fields));
        run(&project, "plan", code, &words);
    }
    declare(&project, &set("Retain", "manifest: spec: replicas: 2"));
    assert!(!run(&project, "plan", 0, &[]).contains("Warning"));
}

fn deployment(name: &str, image: &str, fields: &str) -> String {
    let spec = format!(
        r#"manifest: spec: {{
            selector: matchLabels: app: "{name}"
            template: {{metadata: labels: app: "{name}", spec: containers: [{{name: "c", image: "{image}"}}]}}
        }}, {fields}"#
    );
    let resource = object("Deployment", name, &spec).replacen("v1", "apps/v1", 1);
    format!("a: {resource}")
}

fn replicas(cluster: &Cluster, name: &str) -> String {
    cluster.kubectl(&format!(
        "get deployment {name} -o jsonpath={{.spec.replicas}}"
    ))
}

#[test]
fn replicas_that_are_left_out_stay_as_they_are() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let name = "left-to-scaler";
    let project = cluster.project(&deployment(name, "one", "manifest: spec: replicas: 4"));
    run(&project, APPLY, 0, &[]);
    declare(&project, &deployment(name, "one", ""));
    run(&project, "plan --out saved", 0, &["keeps its 4 replicas"]);
    run(&project, "apply saved", 0, &["1 changed"]);
    assert_eq!(replicas(cluster, name), "4");

    // The number survives further updates, and an autoscaler's changes are no drift.
    declare(&project, &deployment(name, "two", ""));
    assert!(!run(&project, APPLY, 0, &["1 changed"]).contains("Warning"));
    assert_eq!(replicas(cluster, name), "4");
    declare(
        &project,
        &deployment(name, "two", "manifest: spec: replicas: 3"),
    );
    run(&project, APPLY, 0, &["1 changed"]);
    declare(&project, &deployment(name, "two", ""));
    run(&project, APPLY, 0, &["1 changed"]);
    cluster.kubectl(&format!("scale deployment {name} --replicas=2"));
    run(&project, CHECK, 0, &[]);
    declare(&project, &deployment(name, "three", ""));
    assert!(!run(&project, &format!("{APPLY} --refresh=false"), 0, &[]).contains("Warning"));
    assert_eq!(replicas(cluster, name), "2");
    run(&project, DESTROY, 0, &[]);
}

#[test]
fn a_stopped_workload_starts_again_without_replicas() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&deployment("resumed", "one", "manifest: spec: replicas: 0"));
    run(&project, APPLY, 0, &[]);
    declare(&project, &deployment("resumed", "one", ""));
    run(&project, APPLY, 0, &["1 changed"]);
    assert_eq!(replicas(cluster, "resumed"), "1");
}

#[test]
fn an_adopted_workload_keeps_its_replicas() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let name = "adopted-six";
    cluster.kubectl(&format!("create deployment {name} --image=c --replicas=6"));
    let project = cluster.project(&deployment(name, "c", ""));
    run(
        &project,
        "apply --auto-approve --adopt",
        0,
        &["keeps its 6 replicas"],
    );
    assert_eq!(replicas(cluster, name), "6");
    cluster.kubectl(&format!("scale deployment {name} --replicas=2"));
    run(&project, CHECK, 0, &[]);
    run(&project, DESTROY, 0, &[]);
}

#[test]
fn a_forgotten_workload_keeps_its_replicas_when_it_is_declared_again() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let name = "declared-again";
    let project = cluster.project(&deployment(name, "one", "manifest: spec: replicas: 3"));
    run(&project, APPLY, 0, &[]);
    declare(&project, r#"$forget: ["a"]"#);
    run(&project, APPLY, 0, &[]);
    declare(&project, &deployment(name, "one", ""));
    run(&project, APPLY, 0, &[]);
    assert_eq!(replicas(cluster, name), "3");
    run(&project, DESTROY, 0, &[]);
}

#[test]
fn a_replacement_reports_what_others_have_set() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let set = |size, fields| stateful_set("scaled-by-others", "Retain", size, fields);
    let project = cluster.project(&set("1Gi", ""));
    run(&project, APPLY, 0, &[]);
    cluster.kubectl("scale statefulset scaled-by-others --replicas=3");
    cluster.kubectl("set env statefulset/scaled-by-others HOTFIX=1");
    declare(&project, &set("2Gi", ""));
    let refusal = ["from 3 replicas to 1", "Set spec.replicas"];
    run(&project, "plan", 1, &refusal);
    declare(&project, &set("2Gi", r#"deletion: "Orphan""#));
    run(&project, "plan", 1, &refusal);

    declare(&project, &set("2Gi", "manifest: spec: replicas: 3"));
    let lost = ["drops fields that others have set", "HOTFIX"];
    run(&project, "plan", 0, &lost);
    declare(
        &project,
        &set("2Gi", r#"deletion: "Orphan", manifest: spec: replicas: 3"#),
    );
    run(&project, "plan", 0, &["must be replaced"]);
}

#[test]
fn the_tokens_of_an_account_cannot_be_orphaned() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&format!(
        "a: {}",
        object("ServiceAccount", "orphaning", r#"deletion: "Orphan""#)
    ));
    run(&project, APPLY, 0, &[]);
    let uid = cluster.kubectl("get serviceaccount orphaning -o jsonpath={.metadata.uid}");
    let annotations = format!(
        r#"{{"kubernetes.io/service-account.name": "orphaning", "kubernetes.io/service-account.uid": "{uid}"}}"#
    );
    let token = format!(
        r#"manifest: {{type: "kubernetes.io/service-account-token", metadata: annotations: {annotations}}}"#
    );
    run(
        &cluster.project(&format!("a: {}", object("Secret", "their-token", &token))),
        APPLY,
        0,
        &[],
    );
    run(
        &project,
        "plan --destroy",
        1,
        &["another root: Secret/default/their-token", "keep: true"],
    );
}
