//! A deletion takes none of the project's other objects with it unannounced.

use super::cluster::{APPLY, Cluster, declare, object, run};

#[test]
fn a_saved_plan_does_not_delete_what_was_added_to_its_namespace() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let space = format!("space: {}\n", object("Namespace", "filled-later", ""));
    let project = cluster.project(&space);
    run(&project, APPLY, 0, &[]);
    declare(&project, "");
    run(&project, "plan --out saved", 0, &[]);
    let late = object(
        "ConfigMap",
        "late",
        r#"manifest: metadata: namespace: "filled-later""#,
    );
    declare(&project, &format!("{space}late: {late}"));
    run(&project, APPLY, 0, &[]);
    declare(&project, "");
    run(&project, "apply saved", 1, &["late has been applied since"]);
}

#[test]
fn an_account_is_not_replaced_without_its_token() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let token = r#"manifest: type: "kubernetes.io/service-account-token"
        manifest: metadata: annotations: "kubernetes.io/service-account.name": "bearer""#;
    let project = cluster.project(&format!(
        "account: {}\ntoken: {}",
        object("ServiceAccount", "bearer", ""),
        object("Secret", "bearer", token)
    ));
    run(&project, APPLY, 0, &[]);
    // This cluster lacks the token controller, which would do that.
    let uid = cluster.kubectl("get serviceaccount bearer -o jsonpath={.metadata.uid}");
    cluster.kubectl(&format!(
        "annotate secret bearer kubernetes.io/service-account.uid={uid}"
    ));
    run(
        &project,
        "plan --replace account",
        1,
        &["deleting account would also delete token"],
    );
    run(
        &project,
        "plan --replace account --replace token",
        0,
        &["2 to destroy"],
    );
}
