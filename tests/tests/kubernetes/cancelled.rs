//! Applies that end while they are waiting: after a timeout, an interrupt or a kill.

use std::time::Duration;

use pravo_tests::support::sandbox::Sandbox;
use pravo_tests::support::signal;
use serde_json::json;

use super::cluster::{
    APPLY, CHECK, Cluster, declare, declare_in, object, project_at, resource, run, run_until,
    workload,
};
use super::jobs::{FORBIDDEN, apply_with_pod, end_pod};
use super::proxy::Proxy;

const APPLY_JSON: &str = "apply --auto-approve --json";
const STALLS: &str = r#"wait: rollout: true, timeout: "1s""#;
const TIMED_OUT: &str = "Timed out after 1s waiting for Deployment";
const COMPLETE: &str = r#"wait: condition: "Complete""#;

fn deployment(name: &str, image: &str, fields: &str) -> String {
    let manifest = workload("Deployment", name, json!({"image": image}));
    resource(&manifest, fields)
}

fn image_of(cluster: &Cluster, name: &str) -> String {
    cluster.kubectl(&format!("get deployment {name} -o jsonpath={{..image}}"))
}

#[test]
fn the_undo_of_a_failed_release_waits() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let name = "undone-release";
    let project = cluster.project("");
    for image in ["web:1", "web:2"] {
        declare(&project, &deployment(name, image, STALLS));
        run(&project, APPLY, 1, &[TIMED_OUT]);
    }
    run(&project, "state show a", 0, &["rollout"]);

    let printed = run(&project, "undo 2 --auto-approve", 1, &[TIMED_OUT]);
    assert!(!printed.contains("cannot be fully undone"), "{printed}");
    assert_eq!(image_of(cluster, name), "web:1");

    declare(&project, &deployment(name, "web:1", STALLS));
    let again = ["was not ready when its last apply ended", "1 to change"];
    run(&project, "plan", 0, &again);
    declare(&project, &deployment(name, "web:1", ""));
    run(&project, APPLY, 0, &["1 changed"]);
    run(&project, CHECK, 0, &[]);
}

/// Release 0.6.0 left such a record after a failed wait: it has no `wait`, although the code does.
#[test]
fn an_undo_takes_a_wait_that_the_record_lacks_from_the_code() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let name = "unrecorded-wait";
    let project = cluster.project("");
    for image in ["web:1", "web:2"] {
        declare(&project, &deployment(name, image, ""));
        run(&project, APPLY, 0, &[]);
    }

    declare(&project, &deployment(name, "web:2", STALLS));
    let printed = run(&project, "undo 2 --auto-approve", 1, &[TIMED_OUT]);
    assert!(!printed.contains("cannot be fully undone"), "{printed}");
    assert_eq!(image_of(cluster, name), "web:1");
}

/// Such a wait may ask for something that only the undone change provides.
#[test]
fn an_undo_removes_a_wait_that_the_change_has_added() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let map = |fields| format!("a: {}", object("ConfigMap", "added-wait", fields));
    let project = cluster.project(&map(""));
    run(&project, APPLY, 0, &[]);
    let fields = r#"manifest: data: new: "1", wait: fields: "data.new": "1", timeout: "1s""#;
    declare(&project, &map(fields));
    run(&project, APPLY, 0, &[]);
    run(&project, "undo 2 --auto-approve", 0, &["1 changed"]);
}

#[test]
fn the_apply_after_a_killed_update_waits() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let name = "killed-update";
    let map = |version: &str| {
        let fields = format!("manifest: data: version: {version:?}");
        format!("a: {}", object("ConfigMap", name, &fields))
    };
    let awaited = |version| format!("{}\na: wait: fields: \"data.up\": \"yes\"", map(version));
    let set_up = |up: &str| {
        cluster.kubectl(&format!(
            r#"patch configmap {name} -p {{"data":{{"up":"{up}"}}}}"#
        ))
    };
    let project = cluster.project(&map("1"));
    run(&project, APPLY, 0, &[]);
    set_up("yes");
    declare(&project, &awaited("1"));
    run(&project, APPLY, 0, &[]);

    // An object that stops being ready after its apply is no reason for a change.
    set_up("no");
    run(&project, CHECK, 0, &[]);

    declare(&project, &awaited("2"));
    let mut killed = run_until(&project, APPLY_JSON, "data.up is");
    killed.kill().and_then(|()| killed.wait()).expect("it ends");
    run(&project, "plan", 0, &["was not ready", "1 to change"]);
    set_up("yes");
    run(&project, APPLY, 0, &[]);
    run(&project, CHECK, 0, &[]);
}

#[derive(Clone, Copy)]
enum Cancel {
    Stop,
    Kill,
}

/// A migration that deletes itself, and a ConfigMap that depends on it.
struct Release<'a> {
    cluster: &'a Cluster,
    namespace: &'a str,
    project: Sandbox,
    proxy: Proxy,
}

impl<'a> Release<'a> {
    fn new(cluster: &'a Cluster, namespace: &'a str) -> Self {
        cluster.kubectl(&format!("create namespace {namespace}"));
        let proxy = Proxy::start(cluster);
        Self {
            cluster,
            namespace,
            project: project_at(&proxy.kubeconfig(), ""),
            proxy,
        }
    }

    fn declare(&self, version: &str, wait: &str) {
        let pod =
            json!({"restartPolicy": "Never", "containers": [{"name": "c", "image": version}]});
        let spec =
            json!({"ttlSecondsAfterFinished": 0, "backoffLimit": 0, "template": {"spec": pod}});
        let job = json!({"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": "migrate"}, "spec": spec});
        let job = resource(&job, &format!(r#"{wait}, timeout: "1m""#));
        let fields = format!("$depends_on: [a], manifest: data: version: {version:?}");
        let release = object("ConfigMap", "release", &fields);
        declare_in(
            &self.project,
            self.namespace,
            &format!("{job}\nb: {release}"),
        );
    }

    /// Starts an apply, and ends it while it waits for the Job.
    fn cancel(&self, how: Cancel) {
        let mut applying = run_until(&self.project, APPLY_JSON, "waiting for Job");
        match how {
            Cancel::Kill => applying.kill().expect("it is running"),
            Cancel::Stop => {
                signal::send("TERM", applying.id());
                // Two signals at the same moment count as one.
                std::thread::sleep(Duration::from_millis(500));
                signal::send("TERM", applying.id());
            }
        }
        let ended = applying.wait_with_output().expect("it ends");
        assert!(!ended.status.success());
    }

    /// Waits until the Job is gone, and until the namespace has this many Events with a reason.
    fn await_end(&self, reason: &str, count: usize) {
        let namespace = self.namespace;
        self.cluster.kubectl(&format!(
            "wait -n {namespace} --for=delete job/migrate --timeout=120s"
        ));

        for _ in 0..600 {
            std::thread::sleep(Duration::from_millis(200));
            if self.count_events(reason) == count {
                return;
            }
        }
        panic!("no Event says {reason}");
    }

    fn count_events(&self, reason: &str) -> usize {
        let line = format!(
            "get events -n {} --field-selector reason={reason} -o name",
            self.namespace
        );
        self.cluster.kubectl(&line).lines().count()
    }

    fn forbid(&self, requests: &'static [&str]) {
        self.proxy.fail(move |line| {
            let is_forbidden = requests.iter().any(|words| line.contains(words));
            is_forbidden.then_some(FORBIDDEN)
        });
    }

    fn released_version(&self) -> String {
        self.cluster.kubectl(&format!(
            "get -n {} configmap release --ignore-not-found -o jsonpath={{.data.version}}",
            self.namespace
        ))
    }
}

/// The second release has the Events of the first one, which must not be taken for its own.
fn check_jobs_that_finish_unobserved(namespace: &str, how: Cancel) {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let release = Release::new(cluster, namespace);
    let project = &release.project;
    // The server remembers changes only for minutes, so the Events have to be enough.
    release.forbid(&["watch="]);

    release.declare("one", COMPLETE);
    release.cancel(how);
    end_pod(cluster, namespace, "Succeeded");
    release.await_end("Completed", 1);
    run(project, APPLY, 0, &["1 added"]);
    assert_eq!(release.released_version(), "one");
    run(project, CHECK, 0, &[]);

    release.declare("two", COMPLETE);
    release.cancel(how);
    end_pod(cluster, namespace, "Failed");
    release.await_end("BackoffLimitExceeded", 1);
    run(project, "plan", 0, &["1 to add"]);

    release.cancel(how);
    assert_eq!(release.released_version(), "one");
    end_pod(cluster, namespace, "Succeeded");
    release.await_end("Completed", 2);
    run(project, APPLY, 0, &["0 added"]);
    assert_eq!(release.released_version(), "two");
    run(project, CHECK, 0, &[]);
    assert_eq!(release.count_events("SuccessfulCreate"), 3);
}

#[test]
fn a_job_that_finishes_after_a_stop_runs_again_only_if_it_failed() {
    check_jobs_that_finish_unobserved("stopped-job", Cancel::Stop);
}

#[test]
fn a_job_that_finishes_after_a_kill_runs_again_only_if_it_failed() {
    check_jobs_that_finish_unobserved("killed-job", Cancel::Kill);
}

#[test]
fn a_job_without_a_trace_is_left_to_the_user() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let release = Release::new(cluster, "traceless-job");
    let project = &release.project;
    release.declare("one", r#"wait: fields: "status.succeeded": "1""#);
    release.cancel(Cancel::Stop);
    end_pod(cluster, release.namespace, "Succeeded");
    release.await_end("Completed", 1);

    release.forbid(&["watch=", "/events"]);
    let ways_out = [
        "did not see whether it succeeded",
        "--replace",
        "set wait: {}",
    ];
    run(project, APPLY, 1, &ways_out);
    assert_eq!(release.released_version(), "");

    release.forbid(&["watch="]);
    run(project, APPLY, 0, &["before pravo could check its wait"]);
    assert_eq!(release.released_version(), "one");
    assert_eq!(release.count_events("SuccessfulCreate"), 1);
}

#[test]
fn a_job_that_was_deleted_after_a_stop_runs_again() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let release = Release::new(cluster, "deleted-job");
    release.declare("one", COMPLETE);
    release.cancel(Cancel::Stop);
    cluster.kubectl("delete -n deleted-job job migrate --cascade=foreground");
    run(
        &release.project,
        "plan",
        0,
        &["was deleted before it was ready"],
    );
    apply_with_pod(cluster, &release.project, release.namespace, "Succeeded").exits(0);
    assert_eq!(release.released_version(), "one");
}
