//! One root that manages objects in several services.

use pravo_tests::support::cluster::ApiServer;
use pravo_tests::support::root::Root;
use pravo_tests::support::services::{Postgres, Vault};

#[test]
fn objects_in_three_services_are_created_and_destroyed() {
    let (Some(vault), Some(postgres), Some(cluster)) =
        (Vault::start(), Postgres::start(), ApiServer::start())
    else {
        return;
    };
    let declarations = format!(
        r#"$vault: vault.#Provider & {{{}}}
        $postgres: postgresql.#Provider & {{{}}}
        $cluster: kubernetes.#Provider & {{{}}}
        role: $postgres.#Resource.postgresql_role & {{name: "app", login: true, password: "of-the-app"}}
        policy: $vault.#Resource.vault_policy & {{name: role.name, policy: "path \"app\" {{capabilities = [\"read\"]}}"}}
        map: $cluster.#Resource.kubernetes_config_map_v1 & {{metadata: name: "app", data: policy_name: policy.id}}"#,
        vault.settings(),
        postgres.settings(),
        cluster.settings()
    );
    let Some(root) = Root::initialised(
        &[
            "hashicorp/vault",
            "cyrilgdn/postgresql",
            "hashicorp/kubernetes",
        ],
        &declarations,
    ) else {
        return;
    };
    root.apply();
    assert!(postgres.accepts("app", "of-the-app") && !postgres.accepts("app", "another"));
    assert_eq!(vault.read("sys/policies/acl/app")["name"], "app");
    assert_eq!(
        cluster.kubectl("get configmap app -o jsonpath={.data.policy_name}"),
        "app"
    );
    root.assert_settled();

    root.pravo("destroy --auto-approve").exits(0);
    assert_eq!(
        postgres.sql("select count(*) from pg_roles where rolname = 'app'"),
        "0"
    );
    assert!(vault.read("sys/policies/acl/app").is_null());
    assert_eq!(cluster.kubectl("get configmap app --ignore-not-found"), "");
}
