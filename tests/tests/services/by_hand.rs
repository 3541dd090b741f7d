//! A value that was set by hand survives other changes, and their undo.

use pravo_tests::support::root::Root;
use pravo_tests::support::services::Vault;
use serde_json::json;

const SECRET: &str = r#"secret: $vault.#Resource.vault_kv_secret & {
    path: "\(mount.path)/db", data_json: "{\"key\":\"placeholder\"}"
    $lifecycle: ignore_changes: ["data_json"]
}"#;

/// A mount with a secret whose real value no plan has read.
fn rotated() -> Option<(Vault, Root)> {
    let vault = Vault::start()?;
    let declarations = format!(
        r#"$vault: vault.#Provider & {{{}}}
        mount: $vault.#Resource.vault_mount & {{path: "shop", type: "kv", description: "one"}}
        {SECRET}"#,
        vault.settings()
    );
    let root = Root::initialised(&["hashicorp/vault"], &declarations)?;
    root.apply();
    vault.write("shop/db", &json!({"key": "real"}));
    Some((vault, root))
}

#[test]
fn an_undo_restores_what_was_overwritten_and_leaves_what_was_only_read() {
    let Some((vault, root)) = rotated() else {
        return;
    };
    vault.write("sys/mounts/shop/tune", &json!({"description": "by hand"}));
    root.edit(r#""one""#, r#""two""#);
    root.apply();
    let undone = root.pravo("undo 2 --auto-approve").exits(0);
    assert!(!(undone.stdout + &undone.stderr).contains("Warning"));
    assert_eq!(vault.read("sys/mounts/shop")["description"], "by hand");
    assert_eq!(vault.read("shop/db"), json!({"key": "real"}));
}

#[test]
fn an_undo_brings_a_deleted_secret_back_with_its_last_value() {
    let Some((vault, root)) = rotated() else {
        return;
    };
    root.edit(SECRET, "");
    root.apply();
    root.pravo("undo 2 --auto-approve").exits(0);
    assert_eq!(vault.read("shop/db"), json!({"key": "real"}));
}

#[test]
fn a_copy_gets_the_current_value_and_a_protected_secret_keeps_its_mount() {
    let Some((vault, root)) = rotated() else {
        return;
    };
    let copy = r#"copy: $vault.#Resource.vault_kv_secret & {
        path: "shop/copy", data_json: "{\"key\":\"\(secret.data.key)\"}"
        $lifecycle: prevent_destroy: true
    }"#;
    root.edit(SECRET, &format!("{SECRET}\n{copy}"));
    root.apply();
    assert_eq!(vault.read("shop/copy"), json!({"key": "real"}));
    root.pravo("plan --replace mount")
        .exits(1)
        .says(&["deleting mount would also delete copy"]);
}

#[test]
fn an_authority_that_went_with_its_mount_is_created_again() {
    let Some((vault, root)) = rotated() else {
        return;
    };
    let authority = r#"pki: $vault.#Resource.vault_mount & {path: "pki", type: "pki"}
    ca: $vault.#Resource.vault_pki_secret_backend_root_cert & {
        backend: pki.path, type: "internal", common_name: "ca", key_type: "ec", key_bits: 256
    }"#;
    root.edit(SECRET, authority);
    root.apply();
    root.pravo("apply --auto-approve --replace pki").exits(0);
    assert_eq!(vault.request("GET", "pki/issuers?list=true", "").0, 200);
}

#[test]
fn a_secret_is_recognised_under_another_type() {
    let Some((_vault, root)) = rotated() else {
        return;
    };
    let generic = r#"generic: $vault.#Resource.vault_generic_secret & {
        path: "shop/db", data_json: "{\"key\":\"real\"}", $import: "shop/db"
    }"#;
    root.edit(SECRET, generic);
    root.pravo("plan")
        .exits(1)
        .says(&["generic imports the object that secret would delete"]);
    root.pravo("apply --auto-approve --target generic").exits(0);
    root.pravo("plan")
        .exits(1)
        .says(&["deleting secret would delete the object of generic"]);
}
