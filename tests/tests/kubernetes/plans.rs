//! How plans show Kubernetes objects.

use pravo_tests::support::root::Root;
use serde_json::json;

use super::cluster::{APPLY, Cluster, DESTROY, declare, object, resource, run, workload};

fn deployment(name: &str, debug: &str) -> String {
    format!(
        r#"web: $k8s.#Resource.kubernetes_object & {{deletion: "Foreground", manifest: {{
            apiVersion: "apps/v1", kind: "Deployment", metadata: name: "{name}"
            spec: selector: matchLabels: app: "{name}"
            spec: template: metadata: labels: app: "{name}"
            spec: template: spec: volumes: [{{name: "scratch", emptyDir: {{}}}}]
            spec: template: spec: containers: [{{name: "frontend", image: "web:1", env: [{{name: "A", value: "1"}}, {{name: "DEBUG", value: "{debug}"}}]}}]
        }}}}"#
    )
}

#[test]
fn an_object_is_one_diff_that_names_what_changes() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let project = cluster.project(&deployment("reviewed", "off"));
    let created = run(&project, APPLY, 0, &["emptyDir = {}"]);
    assert_eq!(created.matches("\"web:1\"").count(), 1, "{created}");
    cluster.kubectl(
        r#"patch deployment reviewed --subresource=status -p {"status":{"collisionCount":1}}"#,
    );

    declare(&project, &deployment("reviewed", "on"));
    let expected = r#"  ~ resource "kubernetes_object" "web" {
        id       = "Deployment.apps/default/reviewed"
      ~ manifest.spec.template.spec.containers[name="frontend"].env[name="DEBUG"].value = "off" -> "on"
        # (1 unchanged attribute hidden)
    }
"#;
    run(&project, "plan", 0, &[expected]);
    run(&project, "plan --full", 0, &["~ object", "collisionCount"]);
    assert!(!run(&project, "why web", 0, &["DEBUG"]).contains("collisionCount"));

    cluster.kubectl("set image deployment/reviewed frontend=web:edge");
    let drift = run(
        &project,
        "drift",
        2,
        &[
            r#"~ manifest.spec.template.spec.containers[name="frontend"].image = "web:1" -> "web:edge""#,
        ],
    );
    assert!(
        drift.matches("web:edge").count() == 1 && !drift.contains("status"),
        "{drift}"
    );

    declare(&project, &deployment("reviewed", "off"));
    let deleted = run(
        &project,
        "plan --destroy",
        0,
        &[
            "Deployment.apps/default/reviewed",
            r#"- deletion = "Foreground""#,
        ],
    );
    assert!(
        !deleted
            .split("will be destroyed")
            .last()
            .unwrap()
            .contains("containers"),
        "{deleted}"
    );
    run(
        &project,
        "plan --destroy --summary",
        0,
        &["- delete  web (kubernetes_object, Deployment.apps/default/reviewed)"],
    );
    run(&project, DESTROY, 0, &[]);
}

#[test]
fn a_document_in_a_secret_is_not_compared() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let secret = |password: &str| {
        object(
            "Secret",
            "reviewed",
            &format!(r#"manifest: stringData: config: "user: a\npassword: {password}\n""#),
        )
    };
    let project = cluster.project(&format!("s: {}", secret("hunter1")));
    assert!(!run(&project, APPLY, 0, &[]).contains("hunter"));
    declare(&project, &format!("s: {}", secret("hunter2")));
    run(
        &project,
        "plan --out saved",
        0,
        &["~ manifest.stringData.config = (sensitive value)"],
    );
    for line in [
        "plan --full",
        "plan --summary",
        "show saved --markdown",
        "show saved --markdown --full",
    ] {
        let printed = run(&project, line, 0, &["stringData.config"]);
        assert!(
            !printed.contains("hunter") && !printed.contains("password"),
            "{printed}"
        );
    }
    run(&project, DESTROY, 0, &[]);
}

#[test]
fn a_changed_block_of_a_terraform_provider_is_named() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let declarations = format!(
        r#"$k: kubernetes.#Provider & {{{}}}
        web: $k.#Resource.kubernetes_deployment_v1 & {{
            metadata: name: "reviewed-blocks", wait_for_rollout: false
            spec: selector: match_labels: app: "reviewed-blocks"
            spec: template: metadata: labels: app: "reviewed-blocks"
            spec: template: spec: container: [{{name: "frontend", image: "web:1", env: [{{name: "A", value: "1"}}, {{name: "DEBUG", value: "off"}}]}}]
        }}"#,
        cluster.settings()
    );
    let Some(root) = Root::initialised(&["hashicorp/kubernetes"], &declarations) else {
        return;
    };
    let created = root.pravo(APPLY).exits(0).stdout;
    assert!(
        !created.contains("= null") && !created.contains("= []"),
        "{created}"
    );
    root.edit("\"off\"", "\"on\"");
    let plan = root.pravo("plan").exits(0).stdout;
    assert!(plan.contains(r#"~ spec[0].template[0].spec[0].container[name="frontend"].env[name="DEBUG"].value = "off" -> "on""#), "{plan}");
    root.pravo(DESTROY).exits(0);
}

#[test]
fn a_takeover_shows_what_changes_in_the_object() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let manifest = |env| {
        workload(
            "Deployment",
            "shown-takeover",
            json!({"env": env, "resources": {"limits": {"cpu": 1}}}),
        )
    };
    let kept = json!({"name": "IP", "valueFrom": {"fieldRef": {"fieldPath": "status.hostIP"}}});
    cluster.install(
        "create --field-manager=helm",
        &manifest(json!([kept, {"name": "DEBUG", "value": "1"}])),
    );
    // The controller's first write must not fall between the import and the dry run.
    cluster.kubectl("wait deployment/shown-takeover --for=jsonpath={.status.observedGeneration}=1");
    let mut new = manifest(json!([kept]));
    new["metadata"]["labels"] = json!(null);
    new["spec"]["replicas"] = json!(1);
    new["spec"]["template"]["spec"]["hostNetwork"] = json!(false);
    let changes = [
        r#"~ object.spec.template.spec.containers[name="web"].env = ["#,
        r#"- { name = "DEBUG", value = "1" },"#,
    ];
    let plan = run(
        &cluster.project(&resource(&new, "")),
        "plan --adopt",
        0,
        &changes,
    );
    for noise in [
        "manifest",
        "null",
        "cpu",
        "replicas",
        "hostNetwork",
        "generation",
        "known after apply",
    ] {
        assert!(!plan.contains(noise), "{noise}: {plan}");
    }
}

#[test]
fn a_takeover_hides_a_sensitive_number() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let manifest = workload("Deployment", "shown-number", json!({}));
    cluster.install("apply", &manifest);
    let secret = resource(&manifest, "manifest: spec: minReadySeconds: pin");
    let project = cluster.project(&format!(
        "pin: int @tag(pin,type=int) @sensitive()\n{secret}"
    ));
    let plan = run(
        &project,
        "plan --adopt -t pin=73",
        0,
        &["spec.minReadySeconds = (sensitive value)"],
    );
    assert!(!plan.contains("= 73"), "{plan}");
}

#[test]
fn imports_are_brief_and_folded() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let item = |i| json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": format!("brief-{i}")}, "data": {"a": "1"}});
    let list = json!({"apiVersion": "v1", "kind": "List", "metadata": {"name": "brief"}, "items": (10..38).map(item).collect::<Vec<_>>()});
    cluster.install("apply", &list);
    let declaration = |i| {
        let name = format!("brief-{i}");
        format!(
            "ConfigMap: {name:?}: {}\n",
            object(
                "ConfigMap",
                &name,
                &format!(r#"manifest: data: a: "{}""#, if i < 15 { 2 } else { 1 })
            )
        )
    };
    let project = cluster.project(&(10..38).map(declaration).collect::<String>());
    let expected = [
        "  # ConfigMap.\"brief-34\" will be imported from ConfigMap/default/brief-34\n  # 3 more \
         resources will be imported; --full lists them\n\n",
        "  # 5 resources will be imported and updated in-place: object.data.a\n    \
         ConfigMap.\"brief-10\", ",
        "  ~ object.data.a = \"1\" -> \"2\"\n",
    ];
    run(&project, "plan --adopt --out saved", 0, &expected);
    let summary = [
        "import  ConfigMap.\"brief-37\" (kubernetes_object, in default)\n",
        "update  5 resources (imported): object.data.a\n",
    ];
    run(&project, "show saved --summary", 0, &summary);
    assert_eq!(
        run(&project, "show saved --full", 0, &[])
            .matches("will be imported\n")
            .count(),
        28
    );
}

#[test]
fn an_update_shows_the_effect_of_the_manifest() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let manifest = |version: &str, container| {
        let mut manifest = workload("Deployment", "shown-effect", container);
        manifest["metadata"]["labels"] = json!({"chart": version, "version": version});
        manifest["spec"]["template"]["metadata"]["annotations"] = json!({"checksum": version});
        manifest
    };
    let mut old = manifest(
        "1",
        json!({"imagePullPolicy": "Never", "workingDir": "/", "resources": {"limits": {"cpu": "1"}}}),
    );
    old["spec"]["replicas"] = json!(3);
    let project = cluster.project(&resource(&old, ""));
    run(&project, APPLY, 0, &[]);

    let mut new = manifest(
        "2",
        json!({"args": null, "workingDir": null, "resources": {"limits": {"cpu": 1}}}),
    );
    new["metadata"]["namespace"] = json!("default");
    declare(&project, &resource(&new, ""));
    let plan = run(
        &project,
        "plan --out saved",
        0,
        &[
            "keeps its 3 replicas",
            "\"Never\" -> null # becomes \"IfNotPresent\"\n",
            "- workingDir",
        ],
    );
    // The warning about the replicas quotes the whole manifest.
    let (plan, _) = plan.split_once("Warning").expect("there is a warning");
    assert!(
        ["namespace", "args", "cpu"]
            .iter()
            .all(|noise| !plan.contains(noise))
            && plan.matches("becomes").count() == 1,
        "{plan}"
    );
    let summary = run(
        &project,
        "show saved --summary",
        0,
        &[": manifest.spec.replicas, ", ".workingDir and 3 more\n"],
    );
    assert!(!summary.contains("metadata"), "{summary}");

    new["metadata"]["namespace"] = json!("kube-public");
    new["spec"]["replicas"] = json!(3);
    declare(&project, &resource(&new, ""));
    run(
        &project,
        "plan",
        0,
        &["\"kube-public\" # forces replacement"],
    );
    run(&project, DESTROY, 0, &[]);
}

#[test]
fn conflicts_and_deletion_settings_are_shown() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    let settings = r#"deletion: "Orphan", manifest: data: a: "1""#;
    let project = cluster.project(&format!(
        "a: {}",
        object("ConfigMap", "shown-settings", settings)
    ));
    run(&project, APPLY, 0, &[]);
    cluster.kubectl(r#"patch configmap shown-settings -p {"data":{"a":"theirs"}}"#);
    let plan = run(
        &project,
        "apply --auto-approve --refresh=all --force-conflicts",
        0,
        &[],
    );
    let conflicts = plan
        .lines()
        .find(|line| line.trim_start().starts_with("+ conflicts"))
        .expect(&plan);
    assert!(
        conflicts.contains("kubectl-patch") && conflicts.contains(".data.a"),
        "{plan}"
    );

    declare(
        &project,
        &format!("a: {}", object("ConfigMap", "shown-settings-2", settings)),
    );
    let plan = run(&project, "plan", 0, &["must be replaced"]);
    assert!(
        plan.lines()
            .any(|line| line.split_whitespace().eq(["deletion", "=", "\"Orphan\""]))
            && !plan.contains("conflicts"),
        "{plan}"
    );
    run(&project, DESTROY, 0, &[]);
}

#[test]
fn an_update_without_a_difference_says_so() {
    let Some(cluster) = &Cluster::shared() else {
        return;
    };
    cluster.kubectl("create secret generic shown-same --from-literal=a=hunter");
    let project = cluster.project(&format!(
        "a: {}",
        object("Secret", "shown-same", r#"manifest: data: a: "aHVudGVy""#)
    ));
    run(
        &project,
        "plan --adopt",
        0,
        &[
            "will be updated in-place",
            "# (no field of the object changes)",
        ],
    );
    run(
        &project,
        "import a Secret/shown-same --auto-approve",
        0,
        &[],
    );
    run(
        &project,
        "plan",
        0,
        &[
            "will be updated in-place",
            "# (the manifest is unchanged, and is applied again)",
        ],
    );
}
