//! A deletion uses the settings that its plan shows, and never deletes an object that is to be
//! kept.

use super::cluster::{APPLY, CHECK, Cluster, DESTROY, declare, object, run};

/// Creates a ConfigMap that the garbage collector deletes along with `owner`.
fn give_dependent(cluster: &Cluster, owner: &str, name: &str) {
    let uid = cluster.kubectl(&format!(
        "get configmap {owner} -o jsonpath={{.metadata.uid}}"
    ));
    let reference =
        format!(r#"{{"apiVersion":"v1","kind":"ConfigMap","name":"{owner}","uid":"{uid}"}}"#);
    cluster.kubectl(&format!("create configmap {name}"));
    cluster.kubectl(&format!(
        r#"patch configmap {name} -p {{"metadata":{{"ownerReferences":[{reference}]}}}}"#
    ));
}

#[track_caller]
fn assert_orphaned(cluster: &Cluster, name: &str) {
    assert_eq!(
        cluster.kubectl(&format!(
            "get configmap {name} -o jsonpath={{.metadata.ownerReferences}}"
        )),
        ""
    );
}

#[test]
fn a_replacement_and_a_destroy_use_the_current_settings() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let map = |value: &str, fields: &str| {
        format!(
            "a: {}",
            object(
                "ConfigMap",
                "owner",
                &format!("manifest: {{immutable: true, data: a: {value:?}}}, {fields}")
            )
        )
    };
    let project = cluster.project(&map("1", ""));
    run(&project, APPLY, 0, &[]);
    give_dependent(cluster, "owner", "outlives-replacement");
    declare(&project, &map("2", r#"deletion: "Orphan""#));
    run(&project, "plan --out saved", 0, &[]);
    run(
        &project,
        "apply saved",
        0,
        &["1 added, 0 changed, 1 destroyed"],
    );
    assert_orphaned(cluster, "outlives-replacement");
    give_dependent(cluster, "owner", "outlives-undo");
    run(
        &project,
        "undo 2 --auto-approve",
        0,
        &["1 added, 0 changed, 1 destroyed"],
    );
    assert_orphaned(cluster, "outlives-undo");
    declare(&project, &map("1", "keep: true"));
    run(
        &project,
        "undo 1 --auto-approve",
        1,
        &["without the setting keep"],
    );

    declare(&project, &map("1", ""));
    run(&project, APPLY, 0, &["1 changed"]);
    give_dependent(cluster, "owner", "outlives-destroy");
    declare(&project, &map("3", r#"deletion: "Orphan""#));
    run(
        &project,
        "destroy --auto-approve",
        0,
        &["Orphan", "1 destroyed"],
    );
    assert_orphaned(cluster, "outlives-destroy");
}

#[test]
fn a_kept_object_is_never_deleted() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let annotated = r#"manifest: metadata: annotations: "helm.sh/resource-policy": "keep""#;
    let project = cluster.project(&format!(
        "a: {}, b: {}",
        object("ConfigMap", "kept-a", "keep: true"),
        object("ConfigMap", "kept-b", annotated)
    ));
    run(&project, APPLY, 0, &[]);
    run(
        &project,
        "plan --replace a",
        1,
        &["a must be replaced, but its object is marked to be kept"],
    );

    declare(
        &project,
        &format!("a: {}", object("ConfigMap", "kept-c", "keep: true")),
    );
    let shown = [
        "ConfigMap/default/kept-a is marked to be kept",
        "will no longer be managed",
        "1 added, 0 changed, 0 destroyed",
    ];
    run(&project, APPLY, 0, &shown);
    run(&project, CHECK, 0, &[]);

    // This is another object, so the absence of `keep` says nothing about the recorded one.
    declare(
        &project,
        &format!("a: {}", object("ConfigMap", "kept-d", "")),
    );
    run(&project, DESTROY, 0, &[r#""destroyed":0"#]);
    assert_eq!(run(&project, "state list", 0, &[]).trim(), "");
    cluster.kubectl("get configmap kept-a kept-b kept-c");
}

#[test]
fn a_namespace_is_not_deleted_around_an_object_that_stays() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let space = format!("space: {}", object("Namespace", "shelter", ""));
    let map = |fields: &str| {
        format!(
            "{space}, a: {}",
            object(
                "ConfigMap",
                "a",
                &format!(r#"manifest: metadata: namespace: "shelter", {fields}"#)
            )
        )
    };
    let project = cluster.project(&map(""));
    run(&project, APPLY, 0, &[]);
    declare(&project, &map("keep: true"));
    run(
        &project,
        DESTROY,
        1,
        &["deleting space would also delete a"],
    );
    declare(&project, r#"$forget: ["a"]"#);
    run(&project, "plan", 1, &["deleting space would also delete a"]);
}

#[test]
fn an_unrelated_successor_does_not_decide_about_a_kept_object() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let [kept, other] = [("slot-kept", "keep: true"), ("slot-other", "")]
        .map(|(name, fields)| object("ConfigMap", name, fields));
    let project = cluster.project(&format!("maps: [{kept}, {other}]"));
    run(&project, APPLY, 0, &[]);
    declare(
        &project,
        &format!(
            "maps: [{other}, {}]",
            object("ConfigMap", "slot-new", "keep: false")
        ),
    );
    run(
        &project,
        APPLY,
        0,
        &[
            "slot-kept is marked to be kept",
            "1 added, 0 changed, 0 destroyed",
        ],
    );
    cluster.kubectl("get configmap slot-kept");
}

#[test]
fn an_annotation_on_the_live_object_keeps_it() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let second = format!("b: {}", object("ConfigMap", "annotated-b", ""));
    let project = cluster.project(&format!(
        "a: {}, {second}",
        object("ConfigMap", "annotated-a", "")
    ));
    run(&project, APPLY, 0, &[]);
    cluster.kubectl("annotate configmap annotated-a annotated-b helm.sh/resource-policy=keep");
    declare(&project, &second);
    run(
        &project,
        "apply --auto-approve -refresh=false",
        0,
        &["annotated-a was left in place"],
    );
    run(
        &project,
        "destroy --auto-approve",
        0,
        &["will no longer be managed"],
    );
    cluster.kubectl("get configmap annotated-a annotated-b");
}

#[test]
fn a_saved_plan_says_what_else_it_deletes() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&format!("a: {}", object("ConfigMap", "reviewed", "")));
    run(&project, APPLY, 0, &[]);
    give_dependent(cluster, "reviewed", "bystander");
    run(&project, "plan --destroy --out saved", 0, &[]);
    for line in [
        "show saved",
        "show saved --summary",
        "show saved --markdown",
        "show saved --json",
        "apply saved",
    ] {
        run(&project, line, 0, &["bystander"]);
    }
}
