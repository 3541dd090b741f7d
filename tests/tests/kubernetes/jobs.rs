//! Jobs that delete themselves, and Helm's hooks.

use std::process::Stdio;
use std::time::Duration;

use pravo_tests::support::sandbox::{Ran, Sandbox};

use super::cluster::{
    APPLY, CHECK, Cluster, DESTROY, declare, declare_in, object, project_at, run,
};
use super::contents::await_output;
use super::proxy::{Fault, Proxy};

const WAIT: &str = r#"wait: condition: "Complete""#;

pub(super) const FORBIDDEN: Fault = Fault::Answer(
    403,
    "application/json",
    r#"{"kind":"Status","code":403,"message":"forbidden"}"#,
);

fn job(name: &str, fields: &str) -> String {
    format!(
        r#"a: $k8s.#Resource.kubernetes_object & {{manifest: {{apiVersion: "batch/v1", kind: "Job", metadata: name: "{name}", spec: {{
            ttlSecondsAfterFinished: *0 | int, backoffLimit: 0
            template: spec: {{restartPolicy: "Never", containers: [{{name: "c", image: *"one" | string}}]}}
        }}}}, {fields}}}"#
    )
}

fn exists(cluster: &Cluster, name: &str) -> bool {
    !cluster
        .kubectl(&format!("get job {name} --ignore-not-found -o name"))
        .is_empty()
}

/// Ends a Job's Pod as the kubelet would, or deletes the Job if there is no phase. Returns when the
/// Job is gone.
fn end(cluster: &Cluster, name: &str, phase: Option<&str>) {
    let pod = await_output(
        cluster,
        &format!("get pods -l job-name={name} -o name"),
        "pod/",
    );
    cluster.kubectl(&match phase {
        Some(phase) => format!(
            r#"patch {pod} --subresource=status --type=merge -p {{"status":{{"phase":"{phase}"}}}}"#
        ),
        None => format!("delete job {name}"),
    });
    let is_gone = |_| {
        std::thread::sleep(Duration::from_millis(200));
        !exists(cluster, name)
    };
    assert!((0..600).any(is_gone), "{name} still exists");
}

/// Applies a Job that ends and disappears between two polls. Requests that contain any of the
/// `forbidden` words are refused.
fn apply_unseen(
    cluster: &Cluster,
    name: &'static str,
    phase: Option<&str>,
    forbidden: &'static [&str],
) -> (Ran, Sandbox, Proxy) {
    let proxy = Proxy::start(cluster);
    let project = project_at(&proxy.kubeconfig(), &job(name, WAIT));
    proxy.fail(move |line| {
        (line.starts_with("GET") && line.contains(&format!("/jobs/{name}")))
            .then_some(Fault::Answer(503, "text/plain", ""))
    });
    let applying = project
        .command(APPLY)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("pravo starts");
    end(cluster, name, phase);
    proxy.fail(|line| {
        forbidden
            .iter()
            .any(|words| line.contains(words))
            .then_some(FORBIDDEN)
    });
    (
        applying.wait_with_output().expect("it ends").into(),
        project,
        proxy,
    )
}

#[test]
fn success_is_remembered() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let (applied, project, _proxy) =
        apply_unseen(cluster, "migrate", Some("Succeeded"), &["/events"]);
    applied.exits(0);
    run(&project, CHECK, 0, &[]);
    run(&project, "drift", 0, &[]);

    declare(
        &project,
        &job("migrate", &format!(r#"{WAIT}, timeout: "1m""#)),
    );
    run(&project, APPLY, 0, &["1 changed"]);
    assert!(!exists(cluster, "migrate"));
    run(&project, CHECK, 0, &[]);

    declare(
        &project,
        &job(
            "migrate",
            r#"wait: {}, manifest: spec: template: spec: containers: [{image: "two"}]"#,
        ),
    );
    run(&project, APPLY, 0, &[]);
    assert_eq!(
        cluster.kubectl("get job migrate -o jsonpath={..image}"),
        "two"
    );
    end(cluster, "migrate", Some("Succeeded"));
    run(
        &project,
        "apply --auto-approve --replace a",
        0,
        &["1 added"],
    );
    end(cluster, "migrate", Some("Succeeded"));
    declare(&project, "");
    run(&project, APPLY, 0, &["1 destroyed"]);
}

#[test]
fn success_while_it_is_being_deleted() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&job(
        "lingering",
        &format!(r#"{WAIT}, manifest: metadata: finalizers: ["example.com/hold"]"#),
    ));
    let applying = project
        .command(APPLY)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("pravo starts");
    let pod = await_output(cluster, "get pods -l job-name=lingering -o name", "pod/");
    cluster.kubectl(&format!(
        r#"patch {pod} --subresource=status --type=merge -p {{"status":{{"phase":"Succeeded"}}}}"#
    ));
    Ran::from(applying.wait_with_output().expect("it ends")).exits(0);
    await_output(
        cluster,
        "get job lingering -o jsonpath={.metadata}",
        "deletionTimestamp",
    );
    assert!(!run(&project, CHECK, 0, &[]).contains("Warning"));
}

#[test]
fn events_are_evidence_too() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let (applied, project, _proxy) =
        apply_unseen(cluster, "unwatched", Some("Succeeded"), &["watch="]);
    applied.exits(0);
    run(&project, CHECK, 0, &[]);
}

#[test]
fn absence_is_not_success() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    for (name, phase, forbidden, words) in [
        ("failing", Some("Failed"), &[][..], "Failed is True"),
        ("cancelled", None, &[], "deleted before it was ready"),
        (
            "failing-unwatched",
            Some("Failed"),
            &["watch=", "/events"],
            "could not find out whether it succeeded",
        ),
    ] {
        let (applied, project, _proxy) = apply_unseen(cluster, name, phase, forbidden);
        applied.exits(1).says(&[words]);
        run(&project, "plan", 0, &["1 to add, 0 to change"]);
    }
}

#[test]
fn without_a_wait() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&job("unattended", "wait: {}"));
    run(&project, APPLY, 0, &[]);
    end(cluster, "unattended", Some("Succeeded"));
    run(&project, CHECK, 0, &[]);
    declare(&project, &job("unattended", WAIT));
    run(&project, APPLY, 0, &["0 added, 1 changed"]);
    assert!(!exists(cluster, "unattended"));

    // The cluster would not have removed this one yet.
    let project = cluster.project(&job(
        "early",
        "wait: {}, manifest: spec: ttlSecondsAfterFinished: 3600",
    ));
    run(&project, APPLY, 0, &[]);
    end(cluster, "early", None);
    run(&project, CHECK, 2, &["1 to add"]);
}

#[test]
fn a_job_that_deletes_itself_is_awaited_by_default() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let namespace = "awaited-by-default";
    cluster.kubectl(&format!("create namespace {namespace}"));
    let project = cluster.project("");
    declare_in(&project, namespace, &job("migrate", ""));
    apply_with_pod(cluster, &project, namespace, "Failed")
        .exits(1)
        .says(&["Failed is True"]);
    cluster.kubectl(&format!(
        "wait -n {namespace} --for=delete job/migrate --timeout=60s"
    ));
    apply_with_pod(cluster, &project, namespace, "Succeeded").exits(0);
    run(&project, CHECK, 0, &[]);

    // A suspended Job would never finish.
    let suspended = cluster.project(&job("suspended", "manifest: spec: suspend: true"));
    run(&suspended, APPLY, 0, &["1 added"]);
}

#[test]
fn hooks() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let hook = |hooks: &str| {
        format!(
            "a: {}",
            object(
                "ConfigMap",
                "hook",
                &format!(r#"manifest: metadata: annotations: "helm.sh/hook": {hooks:?}"#)
            )
        )
    };
    let project = cluster.project("");
    for hooks in ["pre-delete", "post-rollback, Test", "test-success"] {
        declare(&project, &hook(hooks));
        run(
            &project,
            APPLY,
            1,
            &[
                "Error: ConfigMap/hook is a Helm hook",
                "helm template --no-hooks",
            ],
        );
    }
    assert_eq!(cluster.kubectl("get configmap hook --ignore-not-found"), "");
    for (hooks, result) in [
        ("pre-install,pre-delete", "1 added"),
        ("pre-delete", "1 changed"),
    ] {
        declare(&project, &hook(hooks));
        run(
            &project,
            APPLY,
            0,
            &[
                "Warning: ConfigMap/hook is a Helm hook",
                "as an ordinary object",
                result,
            ],
        );
    }
    assert!(!run(&project, DESTROY, 0, &[]).contains("Helm hook"));
}

/// Applies a project, and ends the new Pod of its Job in a phase.
pub(super) fn apply_with_pod(
    cluster: &Cluster,
    project: &Sandbox,
    namespace: &str,
    phase: &str,
) -> Ran {
    let applying = project
        .command(&format!("{APPLY} --refresh=all"))
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .expect("pravo starts");
    end_pod(cluster, namespace, phase);
    applying.wait_with_output().expect("it ends").into()
}

pub(super) fn end_pod(cluster: &Cluster, namespace: &str, phase: &str) {
    let pending = format!("get pods -n {namespace} --field-selector status.phase=Pending -o name");
    let pod = await_output(cluster, &pending, "pod/");
    cluster.kubectl(&format!(
        r#"patch {pod} -n {namespace} --subresource=status --type=merge -p {{"status":{{"phase":"{phase}"}}}}"#
    ));
}

#[test]
fn a_failed_job_runs_again_and_a_running_one_stays() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let namespace = "failed-job";
    cluster.kubectl(&format!("create namespace {namespace}"));
    let project = cluster.project("");
    let awaited = |timeout: &str| {
        let fields =
            format!("{WAIT}, timeout: {timeout:?}, manifest: spec: ttlSecondsAfterFinished: 3600");
        declare_in(&project, namespace, &job("migrate", &fields));
    };
    awaited("1s");
    run(&project, APPLY, 1, &["Timed out"]);
    run(
        &project,
        "plan",
        0,
        &["0 to add, 1 to change, 0 to destroy"],
    );

    // It fails while nobody is watching.
    end_pod(cluster, namespace, "Failed");
    cluster.kubectl(&format!(
        "wait -n {namespace} --for=condition=Failed job/migrate --timeout=60s"
    ));
    let replaced = [
        "has failed, so it is replaced",
        "backoff limit",
        "1 to add, 0 to change, 1 to destroy",
    ];
    run(&project, "plan --refresh=false", 0, &replaced);
    awaited("2m");
    apply_with_pod(cluster, &project, namespace, "Failed")
        .exits(1)
        .says(&["Pod migrate-"]);
    run(&project, "plan", 0, &replaced);
    apply_with_pod(cluster, &project, namespace, "Succeeded").exits(0);
    run(&project, CHECK, 0, &[]);
}

#[test]
fn a_rebuilt_namespace_needs_the_job_again() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let namespace = "rebuilt-job";
    cluster.kubectl(&format!("create namespace {namespace}"));
    let proxy = Proxy::start(cluster);
    let project = project_at(&proxy.kubeconfig(), "");
    declare_in(&project, namespace, &job("migrate", WAIT));
    let hide_namespace = || {
        proxy.fail(|line| {
            line.contains("/namespaces/rebuilt-job ")
                .then_some(FORBIDDEN)
        })
    };
    let migrate = || {
        apply_with_pod(cluster, &project, namespace, "Succeeded").exits(0);
        cluster.kubectl(&format!(
            "wait -n {namespace} --for=delete job/migrate --timeout=60s"
        ));
        run(&project, CHECK, 0, &[]);
    };

    // The record lacks the namespace's identity until a refresh may read it.
    hide_namespace();
    migrate();
    proxy.fail(|_| None);
    run(
        &project,
        "apply --auto-approve --refresh=all",
        0,
        &["0 added"],
    );

    cluster.kubectl(&format!("delete namespace {namespace}"));
    run(&project, CHECK, 2, &["1 to add"]);
    cluster.kubectl(&format!("create namespace {namespace}"));
    hide_namespace();
    run(&project, CHECK, 0, &[]);
    proxy.fail(|_| None);
    run(&project, CHECK, 2, &["1 to add"]);
    migrate();

    // Without the namespace, another cluster shows in its own identity.
    let other = r#"{"metadata":{"name":"kube-system","uid":"another"}}"#;
    proxy.fail(move |line| match line {
        _ if line.contains("/namespaces/kube-system ") => {
            Some(Fault::Answer(200, "application/json", other))
        }
        _ => line
            .contains("/namespaces/rebuilt-job ")
            .then_some(FORBIDDEN),
    });
    run(&project, "plan --relocate $k8s", 0, &["1 to add"]);
}
