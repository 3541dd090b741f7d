//! Jobs that delete themselves, and Helm's hooks.

use std::process::Stdio;
use std::time::Duration;

use pravo_tests::support::sandbox::{Ran, Sandbox};

use super::cluster::{APPLY, CHECK, Cluster, DESTROY, declare, object, project_at, run};
use super::contents::await_output;
use super::proxy::{Fault, Proxy};

const WAIT: &str = r#"wait: condition: "Complete""#;

const FORBIDDEN: Fault = Fault::Answer(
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
            r#"manifest: spec: template: spec: containers: [{image: "two"}]"#,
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
            &["watch="],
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
    let project = cluster.project(&job("unattended", ""));
    run(&project, APPLY, 0, &[]);
    end(cluster, "unattended", Some("Succeeded"));
    run(&project, CHECK, 0, &[]);
    declare(&project, &job("unattended", WAIT));
    run(
        &project,
        APPLY,
        1,
        &["did not see whether it succeeded", "--replace"],
    );
    assert!(!exists(cluster, "unattended"));

    // The cluster would not have removed this one yet.
    let project = cluster.project(&job(
        "early",
        "manifest: spec: ttlSecondsAfterFinished: 3600",
    ));
    run(&project, APPLY, 0, &[]);
    end(cluster, "early", None);
    run(&project, CHECK, 2, &["1 to add"]);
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
