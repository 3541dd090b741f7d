//! "No changes" is not said while an update is due.

use pravo_tests::support::cluster::ApiServer;
use pravo_tests::support::root::Root;
use pravo_tests::support::services::Postgres;

#[test]
fn an_edited_chart_upgrades_its_release() {
    let (Some(cluster), Some(root)) = (ApiServer::start(), Root::new()) else { return };
    let chart = |version: &str| {
        root.write("chart/Chart.yaml", format!("apiVersion: v2\nname: app\nversion: {version}\n"));
        root.write("chart/templates/map.yaml", format!("apiVersion: v1\nkind: ConfigMap\nmetadata: {{name: app}}\ndata: {{edition: v{version}}}\n"));
    };
    let declarations = format!(
        r#"$helm: helm.#Provider & {{kubernetes: {{{}}}, $allow: fs: [{{path: "chart", access: "read"}}]}}
        app: $helm.#Resource.helm_release & {{name: "app", chart: "./chart"}}"#,
        cluster.settings()
    );
    root.declare(&["hashicorp/helm"], &declarations);
    chart("0.1.0");
    root.pravo("init --approve").exits(0);
    root.apply();
    root.pravo("plan --detailed-exitcode").exits(0);
    assert!(!root.pravo("state pull").exits(0).stdout.contains(&cluster.token("admin")), "the state has the nested token");

    chart("0.2.0");
    root.pravo("plan --detailed-exitcode").exits(2);
    root.apply();
    assert_eq!(cluster.kubectl("get configmap app -o jsonpath={.data.edition}"), "v0.2.0");
    root.assert_settled();
}

/// Providers on the old SDK answer a failed update with the planned values.
#[test]
fn a_failed_update_is_tried_again() {
    let Some(postgres) = Postgres::start() else { return };
    let declarations = format!(
        r#"$postgres: postgresql.#Provider & {{{}}}
        app: $postgres.#Resource.postgresql_role & {{name: "app", login: true, password: "old", roles: []}}"#,
        postgres.settings()
    );
    let Some(root) = Root::initialised(&["cyrilgdn/postgresql"], &declarations) else { return };
    root.apply();
    root.edit(r#""old", roles: []"#, r#""new", roles: ["no_such_group"]"#);
    root.pravo("apply --auto-approve").exits(1);
    assert!(postgres.accepts("app", "old"));

    root.edit(r#"["no_such_group"]"#, "[]");
    root.apply();
    assert!(postgres.accepts("app", "new") && !postgres.accepts("app", "old"));
    root.assert_settled();
}
