//! An object is recognised under another type, ID or address.

use pravo_tests::support::cluster::ApiServer;
use pravo_tests::support::parts::Server;
use pravo_tests::support::root::Root;
use pravo_tests::support::services::Vault;

fn write_kubeconfig(root: &Root, cluster: &ApiServer) {
    let kubeconfig = serde_json::json!({
        "current-context": "c",
        "contexts": [{"name": "c", "context": {"cluster": "c", "user": "u"}}],
        "clusters": [{"name": "c", "cluster": {"server": cluster.url(), "insecure-skip-tls-verify": true}}],
        "users": [{"name": "u", "user": {"token": cluster.token("admin")}}],
    });
    root.write("kubeconfig", kubeconfig.to_string());
}

#[test]
fn an_object_is_not_adopted_through_one_provider_and_deleted_through_another() {
    const BEFORE: &str = r#"before: $old.#Resource.kubectl_manifest & {
        yaml_body: "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: app, namespace: default}\n"
    }"#;
    const AFTER: &str = r#"after: $new.#Resource.kubernetes_object & {
        manifest: {apiVersion: "v1", kind: "ConfigMap", metadata: name: "app"}
    }"#;
    let (Some(cluster), Some(root)) = (ApiServer::start(), Root::new()) else {
        return;
    };
    write_kubeconfig(&root, &cluster);
    let declarations = format!(
        r#"$old: kubectl.#Provider & {{load_config_file: false, {}}}
        $new: kubernetes.#Provider & {{kubeconfig: "kubeconfig"}}
        {BEFORE}"#,
        cluster.settings()
    );
    root.declare(&["hashicorp/kubectl", "pravo/kubernetes"], &declarations);
    root.pravo("init --approve").exits(0);
    root.apply();
    root.edit(BEFORE, AFTER);
    root.pravo("apply --auto-approve --adopt")
        .exits(1)
        .says(&["after imports the object that before would delete"]);
}

#[test]
fn hashicorps_manifests_have_identities_and_contents() {
    const NAMESPACE: &str = r#"shop: $p.#Resource.kubernetes_manifest & {
        manifest: {apiVersion: "v1", kind: "Namespace", metadata: name: "shop"}
    }"#;
    const MAP: &str = r#"map: $p.#Resource.kubernetes_config_map_v1 & {
        metadata: {name: "app", namespace: "shop"}, $lifecycle: prevent_destroy: true
    }"#;
    let Some(cluster) = ApiServer::start() else {
        return;
    };
    let declare = |resources: &[&str]| {
        format!(
            "$p: kubernetes.#Provider & {{{}}}\n{}",
            cluster.settings(),
            resources.join("\n")
        )
    };
    let providers = ["hashicorp/kubernetes"];
    let Some(root) = Root::initialised(
        &providers,
        &declare(&[NAMESPACE, MAP, "map: $depends_on: [shop]"]),
    ) else {
        return;
    };
    root.apply();
    let assert_refused = |resources: &[&str], why: &str| {
        root.declare(&providers, &declare(resources));
        root.pravo("plan").exits(1).says(&[why]);
    };
    assert_refused(&[MAP], "deleting shop would also delete map");
    let import =
        r#"new: $p.#Resource.kubernetes_namespace_v1 & {metadata: name: "shop", $import: "shop"}"#;
    assert_refused(&[import], "new imports the object that shop would delete");
    root.declare(&providers, &declare(&[NAMESPACE]));
    root.pravo("plan --out saved").exits(0);
    cluster.kubectl("annotate -n shop configmap app pravo.dev/owner=pravo-other");
    assert_refused(&[NAMESPACE], "another root has adopted");
    root.pravo("apply saved")
        .exits(1)
        .says(&["another root has adopted"]);
    assert_refused(
        &[NAMESPACE, MAP, r#"map: data: a: "1""#],
        "would be updated",
    );

    let gone = r#"gone: $p.#Resource.kubernetes_manifest & {
        manifest: {apiVersion: "v1", kind: "ConfigMap", metadata: {name: "gone", namespace: "shop"}}
    }"#;
    root.pravo("state rm map").exits(0);
    root.pravo("plan --destroy")
        .exits(0)
        .says(&["even objects of other roots"]);
    root.declare(&providers, &declare(&[NAMESPACE, gone]));
    root.apply();
    cluster.kubectl("delete -n shop configmap gone");
    root.pravo("plan --refresh=all")
        .exits(0)
        .prints(&["1 to add"]);
}

#[test]
fn an_undo_honours_the_protection_of_a_renamed_resource() {
    let (Some(cluster), Some(root)) = (ApiServer::start(), Root::new()) else {
        return;
    };
    write_kubeconfig(&root, &cluster);
    let declarations = r#"$p: kubernetes.#Provider & {kubeconfig: "kubeconfig"}
        old: $p.#Resource.kubernetes_object & {
            manifest: {apiVersion: "v1", kind: "Secret", metadata: name: "db"}
            $lifecycle: prevent_destroy: true
        }"#;
    root.declare(&["pravo/kubernetes"], declarations);
    root.pravo("init --approve").exits(0);
    root.apply();
    root.edit("old:", "new:");
    root.pravo("undo 1 --dry-run")
        .exits(1)
        .says(&["prevent_destroy"]);
    root.apply();
    root.pravo("undo 2 --auto-approve").exits(0);
    root.pravo("undo 1 --dry-run")
        .exits(1)
        .says(&["prevent_destroy"]);
}

#[test]
fn an_attachment_is_recognised_by_what_it_connects() {
    let Some(moto) = Server::moto() else { return };
    pravo_tests::support::moto::create_role(&moto, "app");
    let declarations = r#"$p: aws.#Provider & {region: "us-east-1", access_key: "test", secret_key: "test"}
        rule: $p.#Resource.aws_iam_policy & {policy: """
            {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Action": "*", "Resource": "*"}]}
            """}
        first: $p.#Resource.aws_iam_role_policy_attachment & {
            role: "app", policy_arn: rule.arn, $lifecycle: prevent_destroy: true
        }"#;
    let Some(root) = Root::with_moto(&moto, &["hashicorp/aws"], declarations) else {
        return;
    };
    root.apply();
    root.edit("first:", "second:");
    root.pravo("apply --auto-approve --target second")
        .exits(0)
        .prints(&["first has moved to second"]);
    root.pravo("plan --detailed-exitcode").exits(0);
}

#[test]
fn a_secret_is_neither_overwritten_by_a_copy_nor_mislabelled_by_an_undo() {
    let Some(vault) = Vault::start() else { return };
    let declarations = format!(
        r#"$p: vault.#Provider & {{{}}}
        db: $p.#Resource.vault_kv_secret_v2 & {{
            mount: "secret", name: "db", $lifecycle: prevent_destroy: true
            data_json_wo: "{{\"key\": \"v\(data_json_wo_version)\"}}", data_json_wo_version: 1
        }}"#,
        vault.settings()
    );
    let Some(root) = Root::initialised(&["hashicorp/vault"], &declarations) else {
        return;
    };
    root.apply();
    root.edit("version: 1", "version: 2");
    root.apply();
    let undone = root.pravo("undo 2 --auto-approve").exits(0);
    assert!((undone.stdout + &undone.stderr).contains("data_json_wo is write-only"));
    root.edit("version: 2", "version: 1");
    root.apply();
    assert_eq!(vault.read("secret/data/db")["data"]["key"], "v1");

    let copy = r#"copy: $p.#Resource.vault_generic_secret & {path: "secret/db", data_json: "{}"}"#;
    root.edit("db: $p", &format!("{copy}\ndb: $p"));
    root.pravo("plan")
        .exits(1)
        .says(&["creating copy would overwrite the object of db"]);
}
