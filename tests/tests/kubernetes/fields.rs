//! Fields that controllers fill in, that the server defaults or keeps, and that people add.

use serde_json::{Value as Json, json};

use super::cluster::{APPLY, CHECK, Cluster, declare, resource, run, workload};
use super::secrets::assert_hidden;

fn manifest(api_version: &str, kind: &str, name: &str, mut fields: Json) -> Json {
    (
        fields["apiVersion"],
        fields["kind"],
        fields["metadata"]["name"],
    ) = (api_version.into(), kind.into(), name.into());
    fields
}

fn service(name: &str, mut spec: Json) -> Json {
    spec["ports"] = spec
        .get("ports")
        .cloned()
        .unwrap_or_else(|| json!([{"port": 80}]));
    manifest("v1", "Service", name, json!({"spec": spec}))
}

fn policy(name: &str, spec: &Json) -> Json {
    manifest(
        "networking.k8s.io/v1",
        "NetworkPolicy",
        name,
        json!({"spec": spec}),
    )
}

#[test]
fn aggregated_rules() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let role = |name, fields| manifest("rbac.authorization.k8s.io/v1", "ClusterRole", name, fields);
    let rules = json!([{"apiGroups": [""], "resources": ["pods"], "verbs": ["get"]}]);
    cluster.install(
        "create",
        &role(
            "aggregated-part",
            json!({"metadata": {"labels": {"part-of": "aggregated"}}, "rules": rules}),
        ),
    );
    let all = role(
        "aggregated",
        json!({"aggregationRule": {"clusterRoleSelectors": [{"matchLabels": {"part-of": "aggregated"}}]}, "rules": []}),
    );
    let project = cluster.project(&resource(&all, ""));
    run(&project, APPLY, 0, &[]);
    cluster.kubectl(
        "wait clusterrole/aggregated --for=jsonpath={.rules[0].resources[0]}=pods --timeout=5m",
    );
    run(&project, CHECK, 0, &[]);
    declare(
        &project,
        &resource(&all, r#"manifest: metadata: labels: new: "1""#),
    );
    run(&project, APPLY, 0, &["1 changed"]);
    run(&project, "state show a", 0, &["pods"]);
}

#[test]
fn placeholders_keep_what_was_filled_in() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let webhook = json!({
        "name": "a.example.net", "admissionReviewVersions": ["v1"], "sideEffects": "None",
        "clientConfig": {"caBundle": "", "service": {"namespace": "default", "name": "none"}},
    });
    let bundle =
        r#"{"webhooks":[{"name":"a.example.net","clientConfig":{"caBundle":"ZmlsbGVk"}}]}"#;
    let data = r#"{"data":{"tls.crt":"ZmlsbGVk"}}"#;
    for (api_version, kind, fields, patch, manager) in [
        (
            "admissionregistration.k8s.io/v1",
            "ValidatingWebhookConfiguration",
            json!({"webhooks": [webhook]}),
            bundle,
            "certgen",
        ),
        (
            "v1",
            "Secret",
            json!({"stringData": {"tls.crt": ""}}),
            data,
            "certgen",
        ),
        (
            "v1",
            "ServiceAccount",
            json!({"secrets": [], "imagePullSecrets": []}),
            r#"{"imagePullSecrets":[{"name":"ZmlsbGVk"}]}"#,
            "registry",
        ),
        (
            "v1",
            "ConfigMap",
            json!({"data": {"tls.crt": ""}}),
            data,
            "trust-operator",
        ),
    ] {
        let empty = manifest(api_version, kind, "placeholder", fields);
        let project = cluster.project(&resource(&empty, ""));
        run(&project, APPLY, 0, &[]);
        cluster.kubectl(&format!(
            "patch {kind} placeholder --field-manager={manager} -p {patch}"
        ));
        run(&project, "drift", 0, &[]);
        declare(
            &project,
            &resource(
                &empty,
                r#"force: true, manifest: metadata: labels: new: "1""#,
            ),
        );
        run(&project, APPLY, 0, &["1 changed"]);
        assert!(
            cluster
                .kubectl(&format!("get {kind} placeholder -o yaml"))
                .contains("ZmlsbGVk"),
            "{kind}"
        );
    }
}

#[test]
fn other_empty_values_still_drift() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    for (empty, patch, manager) in [
        (
            policy("denied", &json!({"podSelector": {}, "ingress": []})),
            r#"{"spec":{"ingress":[{}]}}"#,
            "some-operator",
        ),
        (
            manifest("v1", "ConfigMap", "denied", json!({"data": {"admins": ""}})),
            r#"{"data":{"admins":"me"}}"#,
            "colleague",
        ),
    ] {
        let project = cluster.project(&resource(&empty, ""));
        run(&project, APPLY, 0, &[]);
        cluster.kubectl(&format!(
            "patch {} denied --field-manager={manager} -p {patch}",
            empty["kind"].as_str().expect("it has a kind")
        ));
        run(&project, CHECK, 1, &[&format!("conflict with {manager:?}")]);
    }
}

#[test]
fn a_new_strategy_removes_the_defaults_of_the_old_one() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    for (kind, field, strategy) in [
        ("Deployment", "strategy", "Recreate"),
        ("StatefulSet", "updateStrategy", "OnDelete"),
        ("DaemonSet", "updateStrategy", "OnDelete"),
    ] {
        let mut manifest = workload(kind, "strategy", json!({}));
        let project = cluster.project(&resource(&manifest, ""));
        run(&project, APPLY, 0, &[]);
        manifest["spec"][field] = json!({"type": strategy});

        // The rest of the manifest is still checked.
        declare(
            &project,
            &resource(&manifest, "manifest: spec: minReadySeconds: -1"),
        );
        run(&project, "plan", 1, &["spec.minReadySeconds"]);
        declare(&project, &resource(&manifest, ""));
        run(&project, APPLY, 0, &["0 added, 1 changed, 0 destroyed"]);
        assert_eq!(
            cluster.kubectl(&format!(
                "get {kind} strategy -o jsonpath={{.spec.{field}.type}}"
            )),
            strategy
        );
        run(&project, CHECK, 0, &[]);
    }
}

#[test]
fn a_service_changes_its_type_in_place() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&resource(
        &service("retyped", json!({"sessionAffinity": "ClientIP"})),
        "",
    ));
    run(&project, APPLY, 0, &[]);
    for spec in [
        json!({"type": "LoadBalancer", "externalTrafficPolicy": "Local"}),
        json!({"type": "NodePort"}),
        json!({"type": "ClusterIP"}),
        json!({"type": "ExternalName", "externalName": "example.net"}),
        json!({"type": "NodePort"}),
    ] {
        declare(&project, &resource(&service("retyped", spec), ""));
        assert!(!run(&project, APPLY, 0, &["0 added, 1 changed, 0 destroyed"]).contains("Warning"));
    }
}

#[test]
fn removed_fields_that_the_server_keeps() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let deployment = workload("Deployment", "account", json!({}));
    let project = cluster.project(&resource(
        &deployment,
        r#"manifest: spec: {replicas: 1, template: spec: serviceAccountName: "admin"}"#,
    ));
    run(&project, APPLY, 0, &[]);
    declare(&project, &resource(&deployment, ""));
    assert!(!run(&project, APPLY, 0, &["1 changed"]).contains("Warning"));
    assert_eq!(
        cluster
            .kubectl("get deployment account -o jsonpath={..serviceAccountName}{..serviceAccount}"),
        ""
    );
    run(&project, CHECK, 0, &[]);

    let project = cluster.project(&resource(
        &service("kept", json!({"clusterIP": "None"})),
        "",
    ));
    run(&project, APPLY, 0, &[]);
    declare(
        &project,
        &resource(&service("kept", json!({"type": "ClusterIP"})), ""),
    );
    run(
        &project,
        APPLY,
        0,
        &["forces replacement", "1 added, 0 changed, 1 destroyed"],
    );
    declare(
        &project,
        &resource(
            &service(
                "kept",
                json!({"type": "NodePort", "ports": [{"port": 80, "nodePort": 30017}]}),
            ),
            "",
        ),
    );
    run(&project, APPLY, 0, &[]);
    declare(
        &project,
        &resource(&service("kept", json!({"type": "NodePort"})), ""),
    );
    run(
        &project,
        APPLY,
        0,
        &[r#"The server keeps their values: .spec.ports[port=80,protocol="TCP"].nodePort"#],
    );
}

#[test]
fn added_fields_are_drift_on_request() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let deployment = workload("Deployment", "watched", json!({}));
    let project = cluster.project(&resource(&deployment, ""));
    run(&project, APPLY, 0, &[]);
    let containers =
        r#"[{"name":"web","securityContext":{"runAsUser":0}},{"name":"side","image":"x"}]"#;
    cluster.kubectl(&format!(r#"patch deployment watched -p {{"spec":{{"template":{{"spec":{{"containers":{containers}}}}}}}}}"#));
    cluster.kubectl("label deployment watched allowed=1 --field-manager=inventory");
    cluster.kubectl("scale deployment watched --replicas=0");
    cluster.kubectl("rollout restart deployment watched");
    run(&project, "drift", 0, &[]);

    let detecting = |fields| {
        format!(
            r#"$k8s: {{detect_added_fields: true, ignore_managers: ["inventory"]}}, {}"#,
            resource(&deployment, fields)
        )
    };
    declare(&project, &detecting(""));
    run(&project, "drift", 2, &["runAsUser", "side"]);
    run(
        &project,
        CHECK,
        1,
        &[
            r#"2 conflicts with "kubectl-patch""#,
            r#"containers[name="side"]"#,
            "securityContext.runAsUser",
        ],
    );
    run(
        &project,
        "apply --auto-approve --refresh=all --force-conflicts",
        0,
        &["1 changed"],
    );
    let fields = "{..image},{..runAsUser},{.spec.replicas},{.metadata.labels.allowed}";
    assert_eq!(
        cluster.kubectl(&format!("get deployment watched -o jsonpath={fields}")),
        "web:1,,0,1"
    );
    run(&project, CHECK, 0, &[]);

    // An addition can be accepted, and one resource can opt out.
    cluster.kubectl("label deployment watched accepted=1");
    declare(
        &project,
        &detecting(r#"manifest: metadata: labels: accepted: "1""#),
    );
    run(&project, "apply --auto-approve --refresh=all", 0, &[]);
    run(&project, "drift", 0, &[]);
    declare(
        &project,
        &detecting(r#"manifest: metadata: labels: accepted: "1", detect_added_fields: false"#),
    );
    run(&project, APPLY, 0, &[]);
    cluster.kubectl("label deployment watched unnoticed=1");
    run(&project, "drift", 0, &[]);
}

#[test]
fn added_rules_and_keys_are_removed_with_force() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    for (manifest, patch, added) in [
        (
            policy("opened", &json!({"podSelector": {}})),
            r#"{"spec":{"ingress":[{}]}}"#,
            "ingress",
        ),
        (
            manifest(
                "v1",
                "Secret",
                "opened",
                json!({"stringData": {"own": "hunter1"}}),
            ),
            r#"{"stringData":{"extra":"hunter2"}}"#,
            "extra",
        ),
    ] {
        let kind = manifest["kind"].as_str().expect("it has a kind");
        let project = cluster.project(&resource(
            &manifest,
            "detect_added_fields: true, force: true",
        ));
        run(&project, APPLY, 0, &[]);
        cluster.kubectl(&format!("patch {kind} opened -p {patch}"));
        assert_hidden(&run(&project, "drift", 2, &[added]));
        assert_hidden(&run(
            &project,
            "apply --auto-approve --refresh=all",
            0,
            &["1 changed"],
        ));
        assert!(
            !cluster
                .kubectl(&format!("get {kind} opened -o yaml"))
                .contains(added),
            "{kind}"
        );
        run(&project, CHECK, 0, &[]);
    }
}
