//! Undoing a takeover restores the objects and gives them up.

use serde_json::{Value as Json, json};

use super::cluster::{APPLY, Cluster, declare, object, resource, run, workload};

const ADOPT: &str = "apply --auto-approve --adopt";

fn config_map(address: &str, name: &str, mode: &str) -> String {
    format!(
        "{address}: {}\n",
        object(
            "ConfigMap",
            name,
            &format!("manifest: data: mode: {mode:?}")
        )
    )
}

#[test]
fn adopted_objects_are_restored_and_created_ones_deleted() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster
        .kubectl("create configmap back-changed --from-literal=mode=old --from-literal=dropped=1");
    cluster.kubectl("create configmap back-later --from-literal=mode=old");
    cluster.kubectl("create configmap back-same --from-literal=mode=old");
    let others =
        config_map("same", "back-same", "old") + &config_map("created", "back-created", "new");
    let project = cluster.project(
        &(config_map("changed", "back-changed", "new")
            + &config_map("later", "back-later", "old")
            + &others),
    );
    run(&project, ADOPT, 0, &["3 imported, 1 added, 1 changed"]);
    declare(
        &project,
        &(config_map("renamed", "back-changed", "newer")
            + &config_map("later", "back-later", "new")
            + &others),
    );
    run(&project, APPLY, 0, &["0 added, 2 changed, 0 destroyed"]);

    run(
        &project,
        "undo 1 --auto-approve",
        0,
        &[
            "renamed (kubernetes_object) will no longer be managed",
            "0 added, 2 changed, 1 destroyed",
        ],
    );
    let data = cluster.kubectl(
        "get configmap back-changed back-later back-same back-created --ignore-not-found -o \
         jsonpath={..data}",
    );
    assert_eq!(
        data,
        r#"{"dropped":"1","mode":"old"} {"mode":"old"} {"mode":"old"}"#
    );
    assert_eq!(run(&project, "state list", 0, &[]).trim(), "");

    // The record was dropped, not destroyed, so undoing the undo must not create the object.
    run(
        &project,
        "undo 3 --dry-run",
        0,
        &["1 to add", "3 to import"],
    );
}

#[test]
fn the_installer_can_upgrade_again() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let deployment = |container: Json| workload("Deployment", "back-installer", container);
    cluster.install(
        "apply",
        &deployment(json!({"env": [{"name": "MODE", "value": "1"}]})),
    );
    let template = || cluster.kubectl("get deployment back-installer -o jsonpath={.spec.template}");
    let before = template();
    let project = cluster.project(&resource(
        &deployment(json!({"image": "web:2"})),
        r#"$import: "Deployment/default/back-installer""#,
    ));
    run(&project, APPLY, 0, &["1 imported, 0 added, 1 changed"]);
    let printed = run(&project, "undo 1 --auto-approve", 0, &["1 changed"]);
    assert!(
        !printed.contains("apiVersion"),
        "the forgotten manifest is not printed: {printed}"
    );
    assert_eq!(template(), before);
    cluster.install("apply", &deployment(json!({"image": "web:3"})));
    assert!(template().contains("web:3"));
}

#[test]
fn a_secret_is_restored_unless_it_was_purged() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let secret = |name: &str| {
        object(
            "Secret",
            name,
            r#"manifest: stringData: password: "second-password""#,
        )
    };
    cluster.kubectl("create secret generic back-kept --from-literal=password=first-password");
    cluster.kubectl("create secret generic back-purged --from-literal=password=leaked-password");
    let project = cluster.project(&format!(
        "kept: {}\npurged: {}",
        secret("back-kept"),
        secret("back-purged")
    ));
    run(&project, ADOPT, 0, &["2 imported, 0 added, 2 changed"]);
    project.write("leaked", "leaked-password");
    run(
        &project,
        "state prune --purge leaked",
        0,
        &["Purged the secret from the history of purged."],
    );

    let printed = run(
        &project,
        "undo 1 --auto-approve",
        0,
        &[
            "the import of purged is undone, but the objects stay as they are now",
            "1 changed",
        ],
    );
    let (first, second) = ("Zmlyc3QtcGFzc3dvcmQ=", "c2Vjb25kLXBhc3N3b3Jk");
    assert!(
        [first, second, "-password"]
            .iter()
            .all(|secret| !printed.contains(secret)),
        "{printed}"
    );
    assert_eq!(
        cluster.kubectl("get secret back-kept back-purged -o jsonpath={..password}"),
        format!("{first} {second}")
    );
}

#[test]
fn a_saved_plan_does_not_lose_the_secrets_that_it_imports() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster.kubectl(
        "create secret generic back-saved --from-literal=changed=first \
         --from-literal=dropped=first",
    );
    cluster.kubectl("create configmap back-saved --from-literal=changed=first");
    let secret = object(
        "Secret",
        "back-saved",
        r#"manifest: stringData: changed: "second""#,
    );
    let marked = object(
        "ConfigMap",
        "back-saved",
        r#"manifest: data: changed: "second", sensitive: ["data.changed"]"#,
    );
    let project = cluster.project(&format!("secret: {secret}\nmarked: {marked}"));
    run(&project, "plan --adopt --out saved", 0, &[]);
    run(
        &project,
        "apply saved",
        0,
        &["2 imported, 0 added, 2 changed"],
    );
    let printed = run(&project, "undo 1 --auto-approve", 0, &["2 changed"]);
    assert!(
        !printed.contains("first") && !printed.contains("Zmlyc3Q="),
        "{printed}"
    );
    let data = cluster.kubectl("get secret/back-saved configmap/back-saved -o jsonpath={..data}");
    assert_eq!(
        data,
        r#"{"changed":"Zmlyc3Q=","dropped":"Zmlyc3Q="} {"changed":"first"}"#
    );
}

#[test]
fn an_object_that_a_create_only_found_is_never_deleted() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster.kubectl("create configmap back-twice --from-literal=mode=old");
    let project = cluster.project(&config_map("a", "back-twice", "new"));
    let mode = || cluster.kubectl("get configmap back-twice -o jsonpath={.data.mode}");
    for transaction in [1, 3] {
        run(&project, ADOPT, 0, &["1 imported, 0 added, 1 changed"]);
        run(
            &project,
            &format!("undo {transaction} --auto-approve"),
            0,
            &["1 changed, 0 destroyed"],
        );
        assert_eq!(mode(), "old");
    }
    run(
        &project,
        APPLY,
        0,
        &["ConfigMap/default/back-twice already exists", "1 added"],
    );
    declare(&project, &config_map("a", "back-twice", "newer"));
    run(&project, APPLY, 0, &["1 changed"]);
    run(
        &project,
        "undo 5 --auto-approve",
        0,
        &["the objects stay as they are now", "0 destroyed"],
    );
    assert_eq!(mode(), "newer");

    // Nor is it deleted to bring back the object that it replaced.
    declare(&project, &config_map("a", "back-other", "new"));
    run(&project, APPLY, 0, &["1 added"]);
    declare(&project, &config_map("a", "back-twice", "new"));
    run(&project, APPLY, 0, &["1 added, 0 changed, 1 destroyed"]);
    run(
        &project,
        "undo 9 --auto-approve",
        1,
        &["whose object was there before"],
    );
}

#[test]
fn overwritten_fields_and_deleted_objects_come_back() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let mut deployment = workload("Deployment", "back-scaled", json!({}));
    cluster.install("apply", &deployment);
    cluster.kubectl("scale deployment back-scaled --replicas=5");
    cluster.kubectl("create configmap back-deleted --from-literal=mode=old");
    deployment["spec"]["replicas"] = 6.into();
    let project = cluster.project(&format!(
        "{}\n{}",
        resource(&deployment, ""),
        config_map("deleted", "back-deleted", "old")
    ));
    run(
        &project,
        "apply --auto-approve --adopt --force-conflicts",
        0,
        &["2 imported, 0 added, 1 changed"],
    );
    declare(
        &project,
        &resource(&deployment, "").replacen("a:", "renamed:", 1),
    );
    run(&project, APPLY, 0, &["1 destroyed"]);

    let printed = run(
        &project,
        "undo 1 --auto-approve",
        0,
        &["1 added, 1 changed, 0 destroyed"],
    );
    assert_eq!(
        printed.matches("Warning").count(),
        2,
        "only the new object and the later transaction are worth a warning: {printed}"
    );
    assert_eq!(
        cluster.kubectl(
            "get deployment/back-scaled configmap/back-deleted -o \
             jsonpath={..spec.replicas},{..mode}"
        ),
        "5,old"
    );
    assert_eq!(run(&project, "state list", 0, &[]).trim(), "");
}

#[test]
fn a_value_that_became_sensitive_after_its_import_stays_hidden() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster.kubectl(
        "create configmap back-marked --from-literal=mode=old --from-literal=token=hunter1",
    );
    let marked = |mode: &str, more: &str| {
        format!(
            "a: {}",
            object(
                "ConfigMap",
                "back-marked",
                &format!(r#"manifest: data: {{mode: "{mode}", token: "hunter1"}}{more}"#)
            )
        )
    };
    let project = cluster.project(&marked("old", ""));
    run(&project, ADOPT, 0, &["1 imported"]);
    declare(&project, &marked("new", r#", sensitive: ["data.token"]"#));
    run(&project, APPLY, 0, &["1 changed"]);
    for form in ["--full", "--json"] {
        let printed = run(
            &project,
            &format!("undo 1 --dry-run {form}"),
            0,
            &["ConfigMap/default/back-marked"],
        );
        assert!(!printed.contains("hunter1"), "{printed}");
    }
}
