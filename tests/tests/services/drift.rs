//! Right after an apply there is no drift, and later only what somebody changed.

use pravo_tests::support::cluster::ApiServer;
use pravo_tests::support::root::Root;
use pravo_tests::support::services::{Postgres, Vault};
use serde_json::{Value, json};

/// The attributes that differ, as `address.name`. `drift` and the plan must agree on them.
#[track_caller]
fn drifted(root: &Root) -> Vec<String> {
    let [found, planned] = ["drift --json", "plan --json -refresh=all"]
        .map(|line| serde_json::from_str::<Value>(&root.pravo(line).stdout).unwrap());
    assert_eq!(found["drift"], planned["drift"]);
    let differences = found["drift"].as_array().unwrap().iter().flat_map(|entry| {
        let changed = entry["after"]
            .as_object()
            .unwrap()
            .iter()
            .filter(|(name, value)| entry["before"][name] != **value);
        changed.map(|(name, _)| format!("{}.{name}", entry["address"].as_str().unwrap()))
    });
    differences.collect()
}

#[test]
fn vault() {
    let Some(vault) = Vault::start() else { return };
    let declarations = format!(
        r#"$vault: vault.#Provider & {{{}}}
        let V = $vault.#Resource
        store: V.vault_mount & {{path: "apps", type: "kv", options: version: "2"}}
        secret: V.vault_kv_secret_v2 & {{mount: store.path, name: "web", data_json: "{{ \"b\": \"2\", \"a\": \"1\" }}"}}
        reader: V.vault_policy & {{name: "reader", policy: "path \"apps/*\" {{capabilities = [\"read\"]}}"}}
        login: V.vault_auth_backend & {{type: "approle"}}
        role: V.vault_approle_auth_backend_role & {{backend: login.path, role_name: "web", token_policies: [reader.name]}}
        person: V.vault_identity_entity & {{name: "ada"}}
        team: V.vault_identity_group & {{name: "team", external_member_entity_ids: true, external_policies: true}}
        members: V.vault_identity_group_member_entity_ids & {{group_id: team.id, member_entity_ids: [person.id]}}
        rights: V.vault_identity_group_policies & {{group_id: team.id, policies: [reader.name]}}"#,
        vault.settings()
    );
    let Some(root) = Root::initialised(&["hashicorp/vault"], &declarations) else {
        return;
    };
    root.apply();
    root.pravo("drift").exits(0);
    vault.write(
        "auth/approle/role/web",
        &json!({"token_policies": ["reader", "admin"]}),
    );
    assert_eq!(drifted(&root), ["role.token_policies"]);
}

#[test]
fn postgresql() {
    let Some(postgres) = Postgres::start() else {
        return;
    };
    let declarations = format!(
        r#"$postgres: postgresql.#Provider & {{{}}}
        let P = $postgres.#Resource
        app: P.postgresql_role & {{name: "app", login: true, password: "of-the-app", $lifecycle: ignore_changes: ["roles"]}}
        readers: P.postgresql_role & {{name: "readers"}}
        member: P.postgresql_grant_role & {{role: app.name, grant_role: readers.name}}
        shop: P.postgresql_database & {{name: "shop", owner: app.name}}
        sales: P.postgresql_schema & {{name: "sales", database: shop.name}}
        usage: P.postgresql_grant & {{database: shop.name, role: readers.name, schema: sales.name, object_type: "schema", privileges: ["USAGE"]}}"#,
        postgres.settings()
    );
    let Some(root) = Root::initialised(&["cyrilgdn/postgresql"], &declarations) else {
        return;
    };
    root.apply();
    root.pravo("drift").exits(0);

    // A second resource that contradicts the body of the role does not get into its record.
    root.edit(
        "usage:",
        "clash: P.postgresql_grant_role & {role: readers.name, grant_role: \"pg_monitor\"}\nusage:",
    );
    postgres.sql("alter role app createdb");
    root.apply();
    assert_eq!(drifted(&root), ["app.create_database", "readers.roles"]);

    // Undo leaves the role alone. Restoring its memberships would also revoke one that pravo does
    // not manage.
    root.edit(
        "usage:",
        "signals: P.postgresql_grant_role & {role: app.name, grant_role: \
         \"pg_signal_backend\"}\nusage:",
    );
    root.apply();
    postgres.sql("grant pg_read_all_stats to app");
    let undone = root.pravo("undo 3 --auto-approve").exits(0).stdout;
    assert!(
        undone.contains("0 added, 0 changed, 1 destroyed"),
        "{undone}"
    );
    assert_eq!(
        postgres.sql("select pg_has_role('app', 'pg_read_all_stats', 'member')"),
        "t"
    );
}

#[test]
fn kubernetes() {
    let Some(cluster) = ApiServer::with_controllers("deployment,replicaset") else {
        return;
    };
    let declarations = format!(
        r#"$cluster: kubernetes.#Provider & {{{}}}
        let K = $cluster.#Resource
        space: K.kubernetes_namespace_v1 & {{metadata: name: "shop"}}
        map: K.kubernetes_config_map_v1 & {{metadata: {{name: "web", namespace: space.id}}, data: colour: "blue"}}
        service: K.kubernetes_service_v1 & {{metadata: {{name: "web", namespace: space.id}}, spec: port: [{{port: 80}}]}}
        web: K.kubernetes_deployment_v1 & {{
            metadata: {{name: "web", namespace: space.id}}
            wait_for_rollout: false
            spec: selector: match_labels: app: "web"
            spec: template: {{metadata: labels: app: "web", spec: container: [{{name: "web", image: "web:1"}}]}}
        }}"#,
        cluster.settings()
    );
    let Some(root) = Root::initialised(&["hashicorp/kubernetes"], &declarations) else {
        return;
    };
    root.apply();
    // The provider does not show annotations of this domain, so only the resource version changes.
    cluster.kubectl("annotate -n shop service web example.kubernetes.io/seen=yes");
    root.pravo("drift").exits(0);
    cluster.kubectl(r#"patch -n shop configmap web -p {"data":{"colour":"red"}}"#);
    assert_eq!(drifted(&root), ["map.data"]);
}
