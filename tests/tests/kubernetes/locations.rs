//! A cluster is identified by its namespace `kube-system`.

use super::cluster::{APPLY, CHECK, Cluster, DESTROY, declare, object, project_at, run};
use super::proxy::{Fault, Proxy};

const JSON: &str = "application/json";

#[test]
fn another_cluster_at_the_same_address_drops_no_record() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let proxy = Proxy::start(cluster);
    let project = project_at(
        &proxy.kubeconfig(),
        &format!("a: {}", object("ConfigMap", "located", "")),
    );
    run(&project, APPLY, 0, &[]);
    proxy.fail(|line| match line {
        _ if line.contains("/kube-system ") => {
            Some(Fault::Answer(200, JSON, r#"{"metadata":{"uid":"other"}}"#))
        }
        _ if line.contains("/located") => Some(Fault::Answer(
            404,
            JSON,
            r#"{"kind":"Status","code":404,"message":"no"}"#,
        )),
        _ => None,
    });
    run(&project, DESTROY, 1, &["different location"]);

    // A user who may not ask is not locked out.
    let forbidden = Fault::Answer(403, JSON, r#"{"kind":"Status","code":403,"message":"no"}"#);
    proxy.fail(move |line| line.contains("/kube-system ").then_some(forbidden));
    run(&project, DESTROY, 0, &[r#""destroyed":1"#]);
}

#[test]
fn an_object_that_is_gone_at_the_same_address_is_drift_if_no_identity_is_recorded() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    // This user can learn neither the identity nor the authority, like an earlier release.
    cluster.kubectl("-n kube-public create role unidentified --verb=* --resource=configmaps");
    cluster
        .kubectl("-n kube-public create rolebinding unidentified --role=unidentified --user=guest");
    let kubeconfig = format!(
        "current-context: a\ncontexts: [{{name: a, context: {{cluster: a, user: a}}}}]\n\
         clusters: [{{name: a, cluster: {{server: {:?}, insecure-skip-tls-verify: true}}}}]\n\
         users: [{{name: a, user: {{token: {}, as: guest}}}}]",
        cluster.url(),
        cluster.token("admin")
    );
    let map = object(
        "ConfigMap",
        "unidentified",
        r#"manifest: metadata: namespace: "kube-public""#,
    );
    let project = project_at(&kubeconfig, &format!("a: {map}"));
    run(&project, APPLY, 0, &[]);
    cluster.kubectl("-n kube-public delete configmap unidentified");
    project.write("cluster.yaml", cluster.kubeconfig());
    run(&project, "init --approve", 0, &[]);
    let printed = run(&project, APPLY, 0, &["1 added"]);
    assert!(!printed.contains("different location"), "{printed}");
    run(&project, DESTROY, 0, &[r#""destroyed":1"#]);
}

#[test]
fn only_deletions_need_a_new_address_to_be_confirmed() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let map = |fields| format!("a: {}", object("ConfigMap", "tunnelled", fields));
    let project = cluster.project(&map(""));
    run(&project, APPLY, 0, &[]);
    let tunnel = Proxy::start(cluster);
    project.write("cluster.yaml", tunnel.kubeconfig());
    run(&project, "init --approve", 0, &[]);
    run(&project, CHECK, 0, &[]);
    declare(&project, &map(r#"manifest: data: a: "1""#));
    run(&project, APPLY, 0, &["1 changed"]);

    let words = ["so would a copy", "--relocate"];
    run(&project, "apply --auto-approve --replace a", 1, &words);
    run(&project, DESTROY, 1, &words);
    cluster.kubectl("delete configmap tunnelled");
    run(&project, CHECK, 2, &words);
    run(
        &project,
        "apply --auto-approve --relocate $k8s",
        0,
        &["1 added"],
    );
    run(&project, DESTROY, 0, &[r#""destroyed":1"#]);
}

#[test]
fn a_confirmed_tunnel_deletes_and_the_first_address_stays_valid() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let map = object("ConfigMap", "two-addresses", "");
    let project = cluster.project(&format!("a: {map}"));
    run(&project, APPLY, 0, &[]);
    let tunnel = Proxy::start(cluster);
    project.write("cluster.yaml", tunnel.kubeconfig());
    run(&project, "init --approve", 0, &[]);
    run(&project, DESTROY, 1, &["--also-at"]);
    run(&project, "apply --auto-approve --also-at $k8s", 0, &[]);
    run(
        &project,
        "apply --auto-approve --replace a",
        0,
        &["1 added"],
    );

    project.write("cluster.yaml", cluster.kubeconfig());
    run(&project, "init --approve", 0, &[]);
    run(&project, DESTROY, 0, &[r#""destroyed":1"#]);
}
