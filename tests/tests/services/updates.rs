//! "No changes" is not said while an update is due.

use pravo_tests::support::root::Root;
use pravo_tests::support::services::Postgres;

/// Providers on the old SDK answer a failed update with the planned values.
#[test]
fn a_failed_update_is_tried_again() {
    let Some(postgres) = Postgres::start() else {
        return;
    };
    let declarations = format!(
        r#"$postgres: postgresql.#Provider & {{{}}}
        app: $postgres.#Resource.postgresql_role & {{name: "app", login: true, password: "old", roles: []}}"#,
        postgres.settings()
    );
    let Some(root) = Root::initialised(&["cyrilgdn/postgresql"], &declarations) else {
        return;
    };
    root.apply();
    root.edit(r#""old", roles: []"#, r#""new", roles: ["no_such_group"]"#);
    root.pravo("apply --auto-approve").exits(1);
    assert!(postgres.accepts("app", "old"));

    root.edit(r#"["no_such_group"]"#, "[]");
    root.apply();
    assert!(postgres.accepts("app", "new") && !postgres.accepts("app", "old"));
    root.assert_settled();
}
