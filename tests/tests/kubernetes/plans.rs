//! How plans show Kubernetes objects.

use pravo_tests::support::root::Root;

use super::cluster::{APPLY, Cluster, DESTROY, declare, object, run};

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
    let Some(cluster) = &Cluster::shared() else { return };
    let project = cluster.project(&deployment("reviewed", "off"));
    let created = run(&project, APPLY, 0, &["emptyDir = {}"]);
    assert_eq!(created.matches("\"web:1\"").count(), 1, "{created}");
    cluster.kubectl(r#"patch deployment reviewed --subresource=status -p {"status":{"collisionCount":1}}"#);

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
    let drift = run(&project, "drift", 2, &[r#"~ manifest.spec.template.spec.containers[name="frontend"].image = "web:1" -> "web:edge""#]);
    assert!(drift.matches("web:edge").count() == 1 && !drift.contains("status"), "{drift}");

    declare(&project, &deployment("reviewed", "off"));
    let deleted = run(&project, "plan --destroy", 0, &["Deployment.apps/default/reviewed", r#"- deletion = "Foreground""#]);
    assert!(!deleted.split("will be destroyed").last().unwrap().contains("containers"), "{deleted}");
    run(&project, "plan --destroy --summary", 0, &["- delete  web (kubernetes_object, Deployment.apps/default/reviewed)"]);
    run(&project, DESTROY, 0, &[]);
}

#[test]
fn a_document_in_a_secret_is_not_compared() {
    let Some(cluster) = &Cluster::shared() else { return };
    let secret = |password: &str| object("Secret", "reviewed", &format!(r#"manifest: stringData: config: "user: a\npassword: {password}\n""#));
    let project = cluster.project(&format!("s: {}", secret("hunter1")));
    assert!(!run(&project, APPLY, 0, &[]).contains("hunter"));
    declare(&project, &format!("s: {}", secret("hunter2")));
    run(&project, "plan --out saved", 0, &["~ manifest.stringData.config = (sensitive value)"]);
    for line in ["plan --full", "plan --summary", "show saved --markdown", "show saved --markdown --full"] {
        let printed = run(&project, line, 0, &["stringData.config"]);
        assert!(!printed.contains("hunter") && !printed.contains("password"), "{printed}");
    }
    run(&project, DESTROY, 0, &[]);
}

#[test]
fn a_changed_block_of_a_terraform_provider_is_named() {
    let Some(cluster) = &Cluster::shared() else { return };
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
    let Some(root) = Root::initialised(&["hashicorp/kubernetes"], &declarations) else { return };
    let created = root.pravo(APPLY).exits(0).stdout;
    assert!(!created.contains("= null") && !created.contains("= []"), "{created}");
    root.edit("\"off\"", "\"on\"");
    let plan = root.pravo("plan").exits(0).stdout;
    assert!(plan.contains(r#"~ spec[0].template[0].spec[0].container[name="frontend"].env[name="DEBUG"].value = "off" -> "on""#), "{plan}");
    root.pravo(DESTROY).exits(0);
}
