//! Providers whose credentials come from the specification itself.

use pravo_tests::support::root::Root;
use pravo_tests::support::services::{Postgres, Vault};
use serde_json::json;

const POSTGRESQL: &str = "cyrilgdn/postgresql";
const ROLES: &str =
    "select string_agg(rolname, ' ' order by rolname) from pg_roles where rolname like 'team%'";

#[test]
fn a_role_and_what_it_creates_come_up_in_one_apply() {
    let Some(postgres) = Postgres::start() else {
        return;
    };
    let declarations = format!(
        r#"$random: random.#Provider
        $admin: postgresql.#Provider & {{{}}}
        $team: postgresql.#Provider & {{{}, username: lead.name, password: secret.result, superuser: false}}
        secret: $random.#Resource.random_password & {{length: 16, special: false}}
        lead: $admin.#Resource.postgresql_role & {{name: "team_lead", login: true, create_role: true, password: secret.result}}
        member: $team.#Resource.postgresql_role & {{name: "team_member"}}"#,
        postgres.settings(),
        postgres.server()
    );
    let Some(root) = Root::initialised(&[POSTGRESQL, "hashicorp/random"], &declarations) else {
        return;
    };
    let password = || root.pravo("output --raw secret.result").exits(0).stdout;
    let member = || postgres.sql("select oid from pg_roles where rolname = 'team_member'");
    root.apply();
    assert_eq!(postgres.sql(ROLES), "team_lead team_member");
    root.assert_settled();

    let before = (password(), member());
    root.pravo("apply --auto-approve --replace secret").exits(0);
    assert!(
        postgres.accepts("team_lead", &password()) && !postgres.accepts("team_lead", &before.0)
    );
    assert_eq!(member(), before.1);
    root.assert_settled();
    root.pravo("destroy --auto-approve").exits(0);
    assert_eq!(postgres.sql(ROLES), "");
}

#[test]
fn a_new_token_replaces_nothing_else() {
    let Some(vault) = Vault::start() else { return };
    let declarations = format!(
        r#"$root: vault.#Provider & {{{}, skip_child_token: true}}
        $team: vault.#Provider & {{address: {:?}, token: login.client_token, skip_child_token: true}}
        login: $root.#Resource.vault_token & {{policies: ["root"], ttl: "1h"}}
        pki: $team.#Resource.vault_mount & {{path: "pki", type: "pki"}}
        ca: $root.#Resource.vault_pki_secret_backend_root_cert & {{
            backend: pki.id, type: "internal", common_name: "ca", ttl: "86400", key_type: "ec", key_bits: 256
        }}"#,
        vault.settings(),
        vault.url()
    );
    let Some(root) = Root::initialised(&["hashicorp/vault"], &declarations) else {
        return;
    };
    let token = || {
        root.pravo("output --raw login.client_token")
            .exits(0)
            .stdout
    };
    root.apply();
    let before = (token(), vault.read("pki/cert/ca")["certificate"].take());
    assert!(
        before
            .1
            .as_str()
            .is_some_and(|pem| pem.contains("BEGIN CERTIFICATE"))
    );
    root.pravo("apply --auto-approve --replace login").exits(0);
    assert_ne!(token(), before.0);
    assert_eq!(vault.read("pki/cert/ca")["certificate"], before.1);
    root.assert_settled();
}

#[test]
fn the_password_of_a_provider_is_not_stored() {
    const PASSWORDS: [&str; 3] = ["given-by-a-tag", "written-in-the-file", "part-of-a-url"];
    let (Some(postgres), Some(vault), Some(mut root)) =
        (Postgres::start(), Vault::start(), Root::new())
    else {
        return;
    };
    postgres.sql(&format!(
        "create role admin superuser login password '{}'",
        PASSWORDS[0]
    ));
    vault.write("auth/token/create", &json!({"id": PASSWORDS[1]}));
    let declarations = format!(
        r#"_password: string @tag(password) @sensitive()
        $postgres: postgresql.#Provider & {{{}, username: "admin", password: _password}}
        $vault: vault.#Provider & {{address: {:?}, token: {:?}}}
        reader: $postgres.#Resource.postgresql_role & {{name: "team_reader"}}
        mount: $vault.#Resource.vault_mount & {{path: "shop", type: "kv"}}"#,
        postgres.server(),
        vault
            .url()
            .replace("://", &format!("://proxy:{}@", PASSWORDS[2])),
        PASSWORDS[1]
    );
    root.set("PRAVO_TAG_PASSWORD", PASSWORDS[0])
        .declare(&[POSTGRESQL, "hashicorp/vault"], &declarations);
    root.pravo("init --approve").exits(0);
    root.apply();
    assert_eq!(postgres.sql(ROLES), "team_reader");
    let stored = String::from_utf8_lossy(&std::fs::read(root.path().join("pravo.state")).unwrap())
        .into_owned()
        + &root.pravo("state pull").exits(0).stdout;
    assert!(stored.contains("team_reader"));
    assert_eq!(
        Vec::from_iter(
            PASSWORDS
                .into_iter()
                .filter(|password| stored.contains(password))
        ),
        [""; 0]
    );
    root.pravo("destroy --auto-approve").exits(0);
    assert_eq!(postgres.sql(ROLES), "");
}

#[test]
fn a_rotated_password_is_read_again() {
    let (Some(postgres), Some(vault)) = (Postgres::start(), Vault::start()) else {
        return;
    };
    let rotate = |password: &str| {
        postgres.sql(&format!("alter role admin password '{password}'"));
        vault.write(
            "secret/data/admin",
            &json!({"data": {"password": password}}),
        );
    };
    postgres.sql("create role admin superuser login");
    rotate("first");
    let writer = r#"writer: $postgres.#Resource.postgresql_role & {name: "team_writer"}"#;
    let declarations = format!(
        r#"$vault: vault.#Provider & {{{}}}
        login: $vault.#Data.vault_kv_secret_v2 & {{mount: "secret", name: "admin"}}
        $postgres: postgresql.#Provider & {{{}, username: "admin", password: login.data.password}}
        reader: $postgres.#Resource.postgresql_role & {{name: "team_reader"}}
        {writer}"#,
        vault.settings(),
        postgres.server()
    );
    let Some(root) = Root::initialised(&[POSTGRESQL, "hashicorp/vault"], &declarations) else {
        return;
    };
    root.apply();

    rotate("second");
    root.edit(writer, "");
    root.apply();
    assert_eq!(postgres.sql(ROLES), "team_reader");
    rotate("third");
    let drift = root.pravo("drift");
    assert!(
        drift.code != 1 && !drift.stdout.contains("reader"),
        "{drift:?}"
    );
    rotate("fourth");
    root.pravo("destroy --auto-approve").exits(0);
    assert_eq!(postgres.sql(ROLES), "");
}
