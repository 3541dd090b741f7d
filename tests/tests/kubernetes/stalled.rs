//! What a failure says about its cause.

use serde_json::json;

use super::cluster::{APPLY, Cluster, declare, declare_in, object, resource, run, workload};
use super::contents::await_output;

#[test]
fn a_rollout_names_the_reasons_of_its_pods() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let namespace = "stalled";
    let without_lists = cluster.user_in(namespace, "get,create,patch");
    let project = cluster.project("");
    let mut manifest = workload("Deployment", "web", json!({}));
    manifest["spec"]["replicas"] = 3.into();
    declare_in(
        &project,
        namespace,
        &resource(&manifest, r#"wait: rollout: true, timeout: "1s""#),
    );
    run(&project, APPLY, 1, &["Timed out"]);
    await_output(
        cluster,
        "get -n stalled deployment web -o jsonpath={.status.replicas}",
        "3",
    );

    let container = |state, last| json!({"containerStatuses": [{"name": "web", "image": "web:1", "imageID": "", "ready": false, "restartCount": 1, "state": state, "lastState": last}]});
    let pulling = container(
        json!({"waiting": {"reason": "ImagePullBackOff", "message": "no such tag"}}),
        json!({}),
    );
    let crashing = container(
        json!({"waiting": {"reason": "CrashLoopBackOff"}}),
        json!({"terminated": {"reason": "OOMKilled", "exitCode": 137, "message": "its own words"}}),
    );
    let pods = cluster.kubectl("get -n stalled pods -o name");
    for (pod, status) in pods.lines().zip([&pulling, &pulling, &crashing]) {
        cluster
            .directory
            .write("stalled.json", json!({"status": status}).to_string());
        cluster.kubectl(&format!(
            "patch -n stalled {pod} --subresource=status --type=merge --patch-file=stalled.json"
        ));
    }
    let reasons = [
        "0 of 3 pods are available",
        "Pods web-",
        "ImagePullBackOff: no such tag",
        "CrashLoopBackOff; it last exited with code 137 (OOMKilled)",
    ];
    let printed = run(&project, APPLY, 1, &reasons);
    assert!(!printed.contains("its own words"), "{printed}");

    project.write("cluster.yaml", without_lists);
    let printed = run(&project, APPLY, 1, &["0 of 3 pods are available"]);
    assert!(
        !printed.contains("403") && !printed.contains("BackOff"),
        "{printed}"
    );
}

#[test]
fn claims_keep_their_size() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let namespace = "growing";
    cluster.kubectl(&format!("create namespace {namespace}"));
    let project = cluster.project("");
    let sized = |size: &str| {
        let mut manifest = workload("StatefulSet", "db", json!({}));
        let spec =
            json!({"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": size}}});
        manifest["spec"]["volumeClaimTemplates"] =
            json!([{"metadata": {"name": "data"}, "spec": spec}]);
        declare_in(&project, namespace, &resource(&manifest, ""));
    };
    sized("1Gi");
    run(&project, APPLY, 0, &[]);
    await_output(cluster, "get -n growing pvc -o name", "data-db-0");
    sized("2Gi");
    run(
        &project,
        "plan",
        0,
        &["keep their size", "not to data-db-0."],
    );
    sized("900Mi");
    assert!(!run(&project, "plan", 0, &["1 to destroy"]).contains("keep their size"));
}

#[test]
fn an_expired_login_is_reported_once() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project("");
    let maps = ["a", "b", "c"].map(|name| {
        format!(
            "{name}: {}",
            object("ConfigMap", &format!("expired-{name}"), "")
        )
    });
    declare(&project, &maps.join("\n"));
    project.write(
        "cluster.yaml",
        cluster
            .kubeconfig()
            .replace("token: admin", "token: expired"),
    );
    let printed = run(&project, "plan", 1, &["log in again", "This also affects"]);
    assert_eq!(printed.matches("Error").count(), 1, "{printed}");
}
