//! A rejected dry run leads to a replacement, to a step that waits for another one, or to an error.

use super::cluster::{APPLY, CHECK, Cluster, declare, object, run};

#[test]
fn immutable_fields() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project("");
    project.write("immutable.cue", include_str!("immutable.cue"));
    run(&project, APPLY, 0, &["14 added"]);
    run(
        &project,
        "plan -t n=999 --target o.address",
        1,
        &["10.0.0.1999"],
    );
    run(
        &project,
        "apply --auto-approve -t n=1",
        0,
        &["14 added, 0 changed, 14 destroyed"],
    );
}

#[test]
fn data_is_not_replaced() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let claim = |size: &str, more: &str| {
        let spec = format!(
            r#"manifest: spec: {{accessModes: ["ReadWriteOnce"], resources: requests: storage: "{size}"}}"#
        );
        format!(
            "a: {}, {more}",
            object("PersistentVolumeClaim", "data", &spec)
        )
    };
    let beside = format!("d: {}", object("ConfigMap", "beside", ""));
    let project = cluster.project(&claim("1Gi", &beside));
    run(&project, APPLY, 0, &[]);
    let late = r#"$k8s.#Data.kubernetes_object & {api_version: "v1", kind: "Namespace", name: "default", $depends_on: [b]}"#;
    let unknown = format!(
        "b: {}, c: {late}, {beside}, [\"a\" | \"d\"]: manifest: metadata: namespace: \
         c.object.metadata.name",
        object("ConfigMap", "data", "")
    );
    declare(&project, &claim("1Gi", &unknown));
    run(
        &project,
        APPLY,
        0,
        &["a part of it is not known yet", "2 changed, 0 destroyed"],
    );
    declare(&project, &claim("2Gi", &unknown));
    run(
        &project,
        APPLY,
        1,
        &["would delete what the object holds", "--replace"],
    );
    run(
        &project,
        "apply --auto-approve --replace a",
        0,
        &["1 added, 0 changed, 1 destroyed"],
    );
}

#[test]
fn admission() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let pod = object(
        "Pod",
        "late",
        r#"manifest: spec: {serviceAccountName: "late", containers: [{name: "c", image: "i"}]}"#,
    );
    let old = r#"manifest: spec: nodeSelector: "beta.kubernetes.io/os": "linux""#;
    let all = format!(
        "a: {}, b: {pod}, b: {old}, c: {}",
        object("ConfigMap", "guarded", ""),
        object("ServiceAccount", "late", "")
    );
    let project = cluster.project(&all);
    run(
        &project,
        APPLY,
        0,
        &[
            "its ServiceAccount does not exist yet",
            "Warning: ",
            "deprecated",
            "3 added",
        ],
    );

    cluster
        .directory
        .write("policy.yaml", include_str!("policy.yaml"));
    cluster.kubectl("apply -f policy.yaml");
    let is_refused = || {
        !cluster
            .kubectl_command("label configmap guarded a=b --dry-run=server")
            .output()
            .expect("it starts")
            .status
            .success()
    };
    assert!(
        (0..1000).any(|_| is_refused()),
        "the policy never came into force"
    );
    declare(&project, &format!(r#"{all}, a: manifest: data: a: "1""#));
    run(
        &project,
        "plan",
        1,
        &["denied request: this map is immutable"],
    );
}

/// A definition with these versions and further properties, and an object of its last version that
/// does not refer to it.
fn gadget(versions: &[&str], properties: &str, spec: &str) -> String {
    format!(
        r#"_rule: "x-kubernetes-validations"
        _versions: {versions:?}
        _spec: {{type: "object", properties: {{
            zone: {{type: "string", (_rule): [{{rule: "self == oldSelf"}}]}}
            tag: {{type: "string", (_rule): [{{rule: "self != 'latest'", message: "must be an immutable tag"}}]}}
            {properties}
        }}}}
        a: $k8s.#Resource.kubernetes_object & {{manifest: {{
            apiVersion: "example.org/\(_versions[len(_versions)-1])", kind: "Gadget", metadata: name: "a", spec: {{{spec}}}
        }}}}
        z: $k8s.#Resource.kubernetes_object & {{manifest: {{
            apiVersion: "apiextensions.k8s.io/v1", kind: "CustomResourceDefinition", metadata: name: "gadgets.example.org"
            spec: {{group: "example.org", scope: "Cluster", names: {{kind: "Gadget", plural: "gadgets"}}}}
            spec: versions: [for i, v in _versions {{
                name: v, served: i == len(_versions)-1, storage: served, schema: openAPIV3Schema: {{type: "object", properties: spec: _spec}}
            }}]
        }}}}"#
    )
}

#[test]
fn definitions() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project("");
    let size = r#"size: type: "integer""#;
    for (versions, properties, spec, code, words) in [
        (&["v1"][..], "", r#"zone: "a""#, 0, &["2 added"][..]),
        (
            &["v1"],
            "",
            r#"zone: "a", size: 1"#,
            1,
            &[
                "Error: Cannot plan Gadget.example.org/a",
                ".spec.size: field not declared",
            ],
        ),
        (
            &["v1"],
            size,
            r#"zone: "a", size: 1"#,
            0,
            &["its definition has to change first", "2 changed"],
        ),
        (
            &["v1", "v2"],
            size,
            r#"zone: "a", size: 2"#,
            0,
            &["2 changed, 0 destroyed"],
        ),
        (
            &["v1", "v2"],
            size,
            r#"zone: "a", tag: "latest""#,
            1,
            &["refuses a new object too"],
        ),
        (
            &["v1", "v2"],
            size,
            r#"zone: "b", size: 2"#,
            1,
            &["operator of a custom resource", "--replace"],
        ),
    ] {
        declare(&project, &gadget(versions, properties, spec));
        assert!(!run(&project, APPLY, code, words).contains("Warning"));
    }
    run(
        &project,
        "apply --auto-approve --replace a",
        0,
        &["1 added, 0 changed, 1 destroyed"],
    );
    run(&project, CHECK, 0, &[]);

    // The server drops the field without changing the object's version.
    declare(
        &project,
        &gadget(&["v1", "v2"], "", r#"zone: "b", size: 2"#),
    );
    run(&project, APPLY, 0, &[]);
    assert!((0..100).any(|_| {
        cluster
            .kubectl("get gadgets.v2.example.org a -o jsonpath={.spec.size}")
            .is_empty()
    }));
    run(&project, CHECK, 1, &[".spec.size"]);
}
