//! A saved plan ends with every object in place, although its replacements reuse their names.

use pravo_tests::support::root::Root;
use pravo_tests::support::services::Vault;
use serde_json::json;

/// Applies `resources` next to a mount, and edits the release that they are replaced for.
fn released(resources: &str) -> Option<(Vault, Root)> {
    let (vault, mut root) = Vault::start().zip(Root::new())?;
    root.set("VAULT_ADDR", &vault.url())
        .set("VAULT_TOKEN", "root");
    let code = format!(
        r#"resource "terraform_data" "release" {{ input = "one" }}
        resource "vault_mount" "shop" {{
          path = "shop"
          type = "kv"
        }}
        {resources}"#
    );
    root.write("main.tf", &code);
    root.pravo("init --approve").exits(0);
    root.apply();
    root.write("main.tf", code.replace(r#""one""#, r#""two""#));
    Some((vault, root))
}

const CREATES_FIRST: &str = "lifecycle {
  create_before_destroy = true
  replace_triggered_by  = [terraform_data.release]
}";

#[test]
fn a_replacement_keeps_the_object_that_it_has_written() {
    // The secret declares its identity. The scope has only an ID, which is its name. The ID of the
    // policies is that of their entity, and so names neither the old nor the new one.
    let Some((vault, root)) = released(&format!(
        r#"resource "vault_kv_secret" "login" {{
          path      = "${{vault_mount.shop.path}}/login"
          data_json = jsonencode({{ value = "precious" }})
          {CREATES_FIRST}
        }}
        resource "vault_identity_oidc_scope" "groups" {{
          name        = "groups"
          description = terraform_data.release.input
          {CREATES_FIRST}
        }}
        resource "vault_identity_entity" "app" {{
          name              = "app"
          external_policies = true
        }}
        resource "vault_identity_entity_policies" "app" {{
          entity_id = vault_identity_entity.app.id
          policies  = [terraform_data.release.input]
          exclusive = false
          {CREATES_FIRST}
        }}"#
    )) else {
        return;
    };
    root.pravo("plan --out saved").exits(0);
    root.pravo("apply saved").exits(0);
    assert_eq!(vault.read("shop/login"), json!({"value": "precious"}));
    let scope = vault.read("identity/oidc/scope/groups");
    assert_eq!(scope["description"], "two");
    let entity = vault.read("identity/entity/name/app");
    assert_eq!(entity["policies"], json!(["two"]));
}

#[test]
fn the_contents_of_a_replaced_mount_are_counted_and_come_back() {
    let Some((vault, root)) = released(
        r#"resource "vault_kv_secret" "login" {
          path       = "shop/login"
          data_json  = jsonencode({ value = "precious" })
          depends_on = [vault_mount.shop]
        }"#,
    ) else {
        return;
    };
    root.pravo("plan --replace vault_mount.shop --target vault_mount.shop")
        .exits(1)
        .says(&["deleting vault_mount.shop would also delete vault_kv_secret.login"]);
    root.pravo("plan --replace vault_mount.shop --out saved")
        .exits(0)
        .prints(&["2 to add, 1 to change, 2 to destroy"]);
    root.pravo("apply saved").exits(0);
    assert_eq!(vault.read("shop/login"), json!({"value": "precious"}));
}
