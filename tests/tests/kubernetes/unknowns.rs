//! Dry runs of manifests that have unknown values.

use pravo_tests::support::sandbox::Sandbox;

use super::cluster::{APPLY, CHECK, Cluster, declare_in, object, run};

/// Declares `_text`, `_number` and `_labels`, which are unknown in the plan that has a new `seed`.
fn declare_with_seed(project: &Sandbox, namespace: &str, seed: u32, declarations: &str) {
    let data = format!(r#"manifest: data: a: "{seed}""#);
    let seed = object("ConfigMap", "seed", &data);
    let values = r#"_text: "v\(seed.object.metadata.resourceVersion)"
        _number: len(_text)
        _labels: [{team: "a"}][len(_text) - len(_text)]"#;
    declare_in(
        project,
        namespace,
        &format!("seed: {seed}\n{values}\n{declarations}"),
    );
}

fn deployment(name: &str, container: &str, spec: &str) -> String {
    format!(
        r#"web: $k8s.#Resource.kubernetes_object & {{manifest: {{
            apiVersion: "apps/v1", kind: "Deployment", metadata: name: {name}
            spec: selector: matchLabels: app: *"web" | string
            spec: template: metadata: {{labels: spec.selector.matchLabels, annotations: checksum: _text}}
            spec: template: spec: containers: [{{name: "web", image: *"web:1" | string, {container}}}]
            spec: {{{spec}}}
        }}}}"#
    )
}

#[test]
fn the_rest_is_checked() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let namespace = "unknown-rest";
    cluster.kubectl(&format!("create namespace {namespace}"));
    let project = cluster.project("");
    let web = r#""web""#;
    for seed in [1, 2] {
        for (container, spec, words) in [
            (r#"commands: ["serve"]"#, "", "commands: field not declared"),
            (
                "commands: [_text]",
                "replicas: _number",
                "commands: field not declared",
            ),
            (
                r#"imagePullPolicy: "Often""#,
                "replicas: _number",
                "Unsupported value",
            ),
            (
                r#"env: [{name: "A", value: _text}]"#,
                "replicas: -1",
                "spec.replicas",
            ),
            (
                r#"volumeMounts: [{name: "none", mountPath: "/a"}]"#,
                "",
                "Not found",
            ),
        ] {
            declare_with_seed(&project, namespace, seed, &deployment(web, container, spec));
            let printed = run(&project, APPLY, 1, &["Cannot plan Deployment", words]);
            assert!(
                !printed.contains("\"700") && !printed.contains("Apply complete"),
                "{printed}"
            );
        }
        declare_with_seed(&project, namespace, seed, &deployment(web, "", ""));
        run(
            &project,
            APPLY,
            0,
            &["the server has checked the rest", "0 destroyed"],
        );
        let stored = |path: &str| cluster.kubectl(&format!("get -n {namespace} {path}"));
        assert_eq!(
            stored("deployment web -o jsonpath={.spec.template.metadata.annotations.checksum}"),
            format!(
                "v{}",
                stored("configmap seed -o jsonpath={.metadata.resourceVersion}")
            )
        );
        run(&project, CHECK, 0, &[]);
    }

    let selector = deployment(web, "", r#"selector: matchLabels: app: "other""#);
    declare_with_seed(&project, namespace, 3, &selector);
    run(&project, APPLY, 0, &["1 added, 1 changed, 1 destroyed"]);
    declare_with_seed(
        &project,
        namespace,
        4,
        &deployment("_text", "commands: []", ""),
    );
    run(&project, "plan", 1, &["commands: field not declared"]);
}

#[test]
fn a_stand_in_causes_no_error() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let namespace = "unknown-blameless";
    cluster.kubectl(&format!("create namespace {namespace}"));
    let project = cluster.project("");
    let others = format!(
        "service: {}\nsecret: {}",
        object(
            "Service",
            "web",
            "manifest: metadata: labels: _labels, manifest: spec: ports: [{name: _text, port: _number}]"
        ),
        object(
            "Secret",
            "pull",
            r#"manifest: {type: "kubernetes.io/dockerconfigjson", stringData: ".dockerconfigjson": "{\"\(_text)\": 1}"}"#
        ),
    );
    let container = r#"image: _text, stdin: _number > 0, ports: [{containerPort: _number}]
        imagePullPolicy: ["Always"][_number - _number], env: [[{name: "A"}][_number - _number]]
        resources: {requests: cpu: "8", limits: cpu: "\(_number + 8)"}
        volumeMounts: [{name: "data", mountPath: "/a"}]"#;
    let spec = r#"replicas: _number - _number
        template: spec: volumes: [{name: ["data"][_number - _number], emptyDir: {}}]"#;
    let all = format!("{others}\n{}", deployment(r#""web""#, container, spec));
    for (seed, result) in [(1, "4 added"), (2, "0 destroyed")] {
        declare_with_seed(&project, namespace, seed, &all);
        assert!(!run(&project, APPLY, 0, &[result]).contains("Warning"));
        run(&project, CHECK, 0, &[]);
    }
}

#[test]
fn only_a_job_is_replaced_for_an_unknown() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let namespace = "unknown-job";
    cluster.kubectl(&format!("create namespace {namespace}"));
    let project = cluster.project("");
    let all = |container: &str, claim: &str| {
        let claim = format!(
            r#"manifest: spec: {{accessModes: ["ReadWriteOnce"], resources: requests: storage: "1Gi", {claim}}}"#
        );
        format!(
            r#"claim: {}
            job: $k8s.#Resource.kubernetes_object & {{manifest: {{
                apiVersion: "batch/v1", kind: "Job", metadata: name: "migrate"
                spec: template: spec: {{restartPolicy: "Never", containers: [{{name: "c", image: "i", {container}}}]}}
            }}}}"#,
            object("PersistentVolumeClaim", "data", &claim)
        )
    };
    declare_with_seed(&project, namespace, 1, &all("", ""));
    run(&project, APPLY, 0, &["3 added"]);
    let mode = r#"volumeMode: ["Filesystem"][_number - _number]"#;
    for seed in [2, 3] {
        declare_with_seed(&project, namespace, seed, &all("args: [_text]", mode));
        run(
            &project,
            APPLY,
            0,
            &[
                "job (kubernetes_object) must be replaced",
                "1 added",
                "1 destroyed",
            ],
        );
    }
    declare_with_seed(
        &project,
        namespace,
        4,
        &all("", "selector: matchLabels: a: _text"),
    );
    run(
        &project,
        "plan",
        0,
        &["claim (kubernetes_object) will be updated"],
    );
}
