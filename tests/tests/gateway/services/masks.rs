//! Objects and settings that contain the credential that pravo logs in with.

use pravo_tests::support::gateway::Mode;
use pravo_tests::support::root::Root;
use pravo_tests::support::services::Vault;
use serde_json::json;

const TOKEN: &str = "the-token-of-the-pipeline";
const DISCLOSED: &str = "passes the credential that pravo logs in with";

fn start() -> Option<(Vault, Root)> {
    let (vault, root) = (Vault::start()?, Root::behind_gateway(Mode::Seccomp)?);
    vault.write("auth/token/create", &json!({"id": TOKEN}));
    root.home.write(".vault-token", TOKEN);
    Some((vault, root))
}

fn declare(root: &Root, vault: &Vault, settings: &str, objects: &str) {
    let instance = format!(
        "$vault: vault.#Provider & {{address: {:?}, $allow: gateway: true, {settings}}}",
        vault.url()
    );
    root.declare(&["hashicorp/vault"], &format!("{instance}\n{objects}"));
}

#[test]
fn a_project_can_store_its_own_token() {
    let Some((vault, root)) = start() else { return };
    let secret = |name| {
        format!(
            r#"{name}: $vault.#Resource.vault_kv_secret_v2 & {{mount: "secret", name: "{name}", data_json: "{{\"t\":\"{TOKEN}\"}}"}}"#
        )
    };
    declare(
        &root,
        &vault,
        "",
        &["first", "second"].map(secret).join("\n"),
    );
    root.pravo("init --approve").exits(0);
    root.pravo("apply --auto-approve")
        .exits(0)
        .says(&[DISCLOSED]);
    assert_eq!(
        root.pravo("plan --detailed-exitcode --refresh=all")
            .exits(0)
            .stderr
            .matches(DISCLOSED)
            .count(),
        1
    );
    root.pravo("destroy --auto-approve").exits(0);
    assert!(vault.read("secret/data/first").is_null());
}

#[test]
fn a_mask_is_not_recorded_and_its_object_can_be_destroyed() {
    let Some((vault, root)) = start() else { return };
    // The provider reads this object back with a field that the specification does not have.
    vault.write(
        "auth/token/roles/app",
        &json!({"allowed_policies": [TOKEN]}),
    );
    let role = r#"role: $vault.#Resource.vault_generic_endpoint & {path: "auth/token/roles/app", data_json: "{\"orphan\":true}"}"#;
    declare(&root, &vault, "", role);
    root.pravo("init --approve").exits(0);
    root.pravo("apply --auto-approve").exits(1).says(&[
        "returned a masked credential in data_json",
        "A response contained the credential",
    ]);
    root.pravo("apply --auto-approve --refresh=all")
        .exits(0)
        .says(&["pravo keeps the recorded value"]);
    let shown = root
        .pravo("state show role --show-sensitive")
        .exits(0)
        .stdout;
    assert!(
        shown.contains("orphan") && !shown.contains("PRAVOPLACEHOLDER"),
        "{shown}"
    );
    root.pravo("destroy --auto-approve").exits(0);
    assert!(vault.read("auth/token/roles/app").is_null());
}

#[test]
fn a_setting_with_a_copy_of_the_credential_is_refused() {
    let Some((vault, mut root)) = start() else {
        return;
    };
    let policy = r#"policy: $vault.#Resource.vault_policy & {name: "app", policy: "path \"app\" {capabilities = [\"read\"]}"}"#;
    let host = vault.url().replace("http://", "");
    let credential = r#"header: {name: "X-Vault-Token", value: env: "PIPELINE"}"#;
    let grant = format!(
        r#"$allow: net: [{{host: "{host}", private: true, plain_http: true, credential: {credential}}}]"#
    );
    root.set("PIPELINE", TOKEN);
    for (allow, origin) in [("", ".vault-token"), (&*grant, "PIPELINE")] {
        declare(
            &root,
            &vault,
            &format!(r#"namespace: "team/{TOKEN}", {allow}"#),
            policy,
        );
        root.pravo("init --approve");
        root.pravo("plan")
            .exits(1)
            .says(&["the setting namespace contains the credential from", origin]);
    }
}

#[test]
fn an_object_whose_configuration_has_the_token_is_imported_unmasked() {
    let Some((vault, root)) = start() else { return };
    vault.write(
        "sys/policies/acl/app",
        &json!({"policy": format!("# {TOKEN}")}),
    );
    let policy = format!(
        r##"app: $vault.#Resource.vault_policy & {{name: "app", policy: "# {TOKEN}", $import: "app"}}"##
    );
    declare(&root, &vault, "", &policy);
    root.pravo("init --approve").exits(0);
    root.apply().prints(&["0 added, 0 changed, 0 destroyed"]);
}
