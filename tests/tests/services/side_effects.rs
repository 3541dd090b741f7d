//! What happens to an object through another resource, or behind a restored state, is noticed.

use pravo_tests::support::root::Root;
use pravo_tests::support::services::Postgres;

fn applied(declarations: &str) -> Option<(Postgres, Root)> {
    let postgres = Postgres::start()?;
    let declarations = format!(
        r#"$p: postgresql.#Provider & {{{}}}
        app: $p.#Resource.postgresql_role & {{name: "app", connection_limit: 5}}
        {declarations}"#,
        postgres.settings()
    );
    postgres.sql("create table orders (id int)");
    let root = Root::initialised(&["cyrilgdn/postgresql"], &declarations)?;
    root.apply();
    Some((postgres, root))
}

#[test]
fn a_grant_that_went_with_an_overlapping_one_comes_back() {
    let grant = r#"_grant: {
        database: "postgres", role: app.name, schema: "public"
        object_type: "table", privileges: ["SELECT"]
    }"#;
    let broad = "broad: $p.#Resource.postgresql_grant & _grant";
    let narrow = r#"narrow: $p.#Resource.postgresql_grant & _grant & {objects: ["orders"]}"#;
    let Some((postgres, root)) = applied(&format!("{grant}\n{broad}")) else {
        return;
    };
    root.edit(broad, &format!("{broad}\n{narrow}"));
    root.apply();
    root.edit(broad, "");
    root.apply();
    root.apply();
    assert_eq!(
        postgres
            .sql("select has_table_privilege('app', 'orders', 'select')")
            .trim(),
        "t"
    );
}

#[test]
fn a_membership_that_an_update_has_revoked_is_planned_again() {
    let member = r#"member: $p.#Resource.postgresql_grant_role & {role: app.name, grant_role: "pg_monitor"}"#;
    let Some((_postgres, root)) = applied(member) else {
        return;
    };
    root.edit("limit: 5", "limit: 6");
    root.apply();
    root.pravo("plan --detailed-exitcode").exits(2);
}

#[test]
fn an_object_is_not_both_imported_and_destroyed() {
    let Some((_postgres, root)) = applied("") else {
        return;
    };
    root.edit("app: ", "moved: $import: \"app\"\nmoved: ");
    root.pravo("plan")
        .exits(1)
        .says(&["moved imports the object that app would delete"]);
}

#[test]
fn restored_records_are_read() {
    let Some((_postgres, root)) = applied("") else {
        return;
    };
    root.pravo("state backup monday").exits(0);
    root.edit("limit: 5", "limit: 6");
    root.apply();
    root.edit(
        "limit: 6}",
        "limit: 5}\n$settings: state: redb: path: \"restored.state\"",
    );
    root.pravo("state restore monday").exits(0);
    root.pravo("plan --detailed-exitcode").exits(2);
}

#[test]
fn an_object_with_two_records_survives_the_removal_of_one_and_an_undo() {
    let schema = r#"a: $p.#Resource.postgresql_schema & {name: "sales"}"#;
    let Some((postgres, root)) = applied(schema) else {
        return;
    };
    root.edit("a: $p", "b: $p");
    root.pravo("apply --auto-approve --target b").exits(0);
    root.pravo("plan")
        .exits(1)
        .says(&["deleting a would delete the object of b"]);
    root.pravo("state rm a").exits(0);
    root.pravo("undo 2 --auto-approve").exits(0);
    assert_eq!(
        postgres
            .sql("select count(*) from pg_namespace where nspname = 'sales'")
            .trim(),
        "1"
    );
}

#[test]
fn an_undo_supplies_write_only_attributes() {
    let Some((postgres, root)) =
        applied(r#"app: {login: true, password_wo: "s3cr3t-xyz", password_wo_version: "1"}"#)
    else {
        return;
    };
    root.edit("limit: 5", "limit: 6");
    root.apply();
    root.pravo("undo 2 --auto-approve").exits(0);
    assert!(postgres.accepts("app", "s3cr3t-xyz"));
}

#[test]
fn a_deposed_object_that_is_already_gone_is_dropped() {
    let grant = r#"grant: $p.#Resource.postgresql_grant & {
        database: "postgres", role: app.name, object_type: "database", privileges: ["CONNECT"]
        $lifecycle: create_before_destroy: true
    }"#;
    let Some((_postgres, root)) = applied(grant) else {
        return;
    };
    root.edit(r#"name: "app""#, r#"name: "shop""#);
    root.apply();
    root.assert_settled();
}

#[test]
fn a_copy_cannot_take_the_name_of_a_protected_object() {
    let Some((_postgres, root)) = applied("app: $lifecycle: prevent_destroy: true") else {
        return;
    };
    root.edit(
        "app: $p",
        "copy: $p.#Resource.postgresql_role & {name: \"app\"}\napp: $p",
    );
    root.pravo("plan")
        .exits(1)
        .says(&["creating copy would overwrite the object of app"]);
}
