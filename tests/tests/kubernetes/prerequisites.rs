//! An apply waits once for something that many objects need.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use pravo_tests::support::sandbox::Ran;

use super::cluster::{APPLY, Cluster, finish, object, project_at, run_until};
use super::proxy::{Fault, Proxy};

const WEBHOOK_DOWN: &str = r#"{"kind":"Status","code":500,"message":"Internal error occurred: failed calling webhook \"check.example.net\": refused"}"#;

#[test]
fn objects_share_a_wait() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let proxy = Proxy::start(cluster);
    let one = |fields: &str| {
        object(
            "ConfigMap",
            r"needy-\(i)",
            &format!(r#"timeout: "1s", {fields}"#),
        )
    };
    for (one, fault, needed) in [
        (
            one(r#"manifest: metadata: namespace: "nowhere""#),
            None,
            "the namespace nowhere",
        ),
        (
            one("").replacen("v1", "nowhere.example.net/v1", 1),
            None,
            "the kind ConfigMap in nowhere.example.net/v1",
        ),
        (
            one(""),
            Some(Fault::Answer(500, "application/json", WEBHOOK_DOWN)),
            "the webhook check.example.net",
        ),
    ] {
        let project = project_at(
            &proxy.kubeconfig(),
            &format!(
                r#"m: {{for i in {:?} {{"\(i)": {one}}}}}"#,
                Vec::from_iter(0..12)
            ),
        );
        let writes = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&writes);
        proxy.fail(move |line| {
            let is_write = line.starts_with("PATCH") && !line.contains("dryRun");
            counter.fetch_add(is_write.into(), Ordering::Relaxed);
            fault.filter(|_| is_write)
        });
        let applied = project
            .command(&format!("{APPLY} --json"))
            .env("PRAVO_LIMIT_INSTANCES", "2")
            .output()
            .expect("pravo starts");
        let printed = Ran::from(applied).exits(1).stdout;
        let timeouts = printed
            .lines()
            .filter(|line| {
                line.contains(r#""event":"failed""#) && line.contains("Timed out after 1s")
            })
            .count();
        assert!(
            (1..=2).contains(&timeouts)
                && printed.contains(&format!("already waited 1s for {needed}")),
            "{printed}"
        );
        // A wait makes at most seven attempts, and each request to a webhook that is down is
        // repeated once.
        assert!(writes.load(Ordering::Relaxed) <= 2 * (2 * 7 + 10));
    }
}

#[test]
fn a_namespace_that_appears() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&format!(
        "a: {}",
        object(
            "ConfigMap",
            "patient",
            r#"manifest: metadata: namespace: "belated""#
        )
    ));
    let applying = run_until(&project, "apply --auto-approve --json", "waiting for what");
    cluster.kubectl("create namespace belated");
    finish(applying);
}
