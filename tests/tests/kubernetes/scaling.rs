//! What an update or a replacement loses besides the object: replicas, their claims, and the fields
//! of others.

use super::cluster::{APPLY, Cluster, declare, object, run};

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
        (
            "Delete",
            "",
            1,
            ["from 3 replicas to 1", "data-shrinking-1, data-shrinking-2"],
        ),
        ("Retain", "", 0, ["from 3 replicas to 1", "1 to change"]),
    ] {
        declare(&project, &set(when_scaled, fields));
        run(&project, "plan", code, &words);
    }
    declare(&project, &set("Retain", "manifest: spec: replicas: 2"));
    assert!(!run(&project, "plan", 0, &[]).contains("Warning"));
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
    run(
        &project,
        "plan",
        0,
        &[
            "from 3 replicas to 1",
            "drops fields that others have set",
            "HOTFIX",
        ],
    );
    declare(&project, &set("2Gi", r#"deletion: "Orphan""#));
    run(
        &project,
        "plan",
        1,
        &["from 3 replicas to 1", "would adopt the old Pods"],
    );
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
