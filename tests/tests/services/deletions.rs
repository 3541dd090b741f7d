//! A deletion can take other objects with it, and pravo notices.

use pravo_tests::support::root::Root;
use pravo_tests::support::services::Vault;
use serde_json::json;

#[test]
fn a_replaced_mount_gets_its_secret_back() {
    let Some(vault) = Vault::start() else { return };
    let declarations = format!(
        r#"$vault: vault.#Provider & {{{}}}
        mount: $vault.#Resource.vault_mount & {{path: "shop", type: "kv"}}
        secret: $vault.#Resource.vault_kv_secret & {{path: "\(mount.path)/app", data_json: "{{\"a\":\"b\"}}"}}"#,
        vault.settings()
    );
    let Some(root) = Root::initialised(&["hashicorp/vault"], &declarations) else {
        return;
    };
    root.apply();
    let accessor = || vault.read("sys/mounts/shop")["accessor"].take();
    let before = accessor();
    root.pravo("apply --auto-approve --replace mount").exits(0);
    assert_ne!(accessor(), before);
    assert_eq!(vault.read("shop/app"), json!({"a": "b"}));
    root.assert_settled();
}

#[test]
fn a_rename_without_from_loses_no_object() {
    let Some(vault) = Vault::start() else { return };
    let declarations = format!(
        r#"$vault: vault.#Provider & {{{}}}
        rules: {{for i in [1, 2, 3, 4, 5, 6, 7, 8] {{
            "n\(i)": $vault.#Resource.vault_policy & {{name: "team-\(i)", policy: "path \"x\" {{capabilities = [\"read\"]}}"}}
        }}}}"#,
        vault.settings()
    );
    let Some(root) = Root::initialised(&["hashicorp/vault"], &declarations) else {
        return;
    };
    root.apply();
    let all = vault.read("sys/policies/acl?list=true");
    assert_eq!(all.to_string().matches("team-").count(), 8);
    // One new name sorts before the old one, and one after it.
    for (old, new) in [("rules:", "acls:"), ("acls:", "grants:")] {
        root.edit(old, new);
        root.apply().prints(&["0 added, 0 changed, 0 destroyed"]);
        assert_eq!(vault.read("sys/policies/acl?list=true"), all);
    }
    root.assert_settled();
}
