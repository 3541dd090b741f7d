//! New tables and new workspaces in the `pg` backend.

use std::process::Command;

use pravo_state::{Logins, TerraformBackend, TerraformLock};
use pravo_tests::support::parts::program;
use pravo_tests::support::sandbox::{Ran, Sandbox};
use pravo_tests::support::services::Postgres;
use pravo_workspace::Environment;
use serde_json::{Value as Json, json};

const EMPTY: &str = r#"{"version": 4, "terraform_version": "1.0.0", "serial": 1, "lineage": "l"}"#;

fn url(server: &Postgres, role: &str) -> String {
    format!(
        "postgres://{role}:test@127.0.0.1:{}/postgres?sslmode=disable",
        server.port
    )
}

fn open(settings: &Json, workspace: &str) -> (TerraformBackend, TerraformLock) {
    let environment = Environment::from_iter([("HOME", "/nowhere")]);
    let backend = TerraformBackend::new(
        "pg",
        settings.as_object().unwrap(),
        workspace,
        &Logins::default(),
        &environment,
    )
    .unwrap();
    let lock = backend
        .lock_for(pravo_state::LockHolder::SharedState("id"), &environment)
        .unwrap();
    (backend, lock)
}

#[test]
fn a_new_backend_is_created_and_locked_from_the_start() {
    let Some(server) = Postgres::start() else {
        return;
    };
    for name in ["terraform", "tofu"] {
        let Some(tool) = program(name) else { return };
        let (sandbox, url) = (Sandbox::new(), url(&server, "pravo"));
        sandbox.write("main.tf", "terraform {\nbackend \"pg\" {}\n}\n");
        let theirs = |line: &str| {
            let mut command = Command::new(&tool);
            command.args(line.split(' ')).current_dir(sandbox.path());
            command.envs([
                ("CHECKPOINT_DISABLE", "1"),
                ("PG_CONN_STR", &url),
                ("PG_SCHEMA_NAME", name),
            ]);
            Ran::from(command.output().unwrap())
        };
        let settings = json!({"conn_str": url, "schema_name": name});
        let [lock, rival, other] =
            ["default", "default", "other"].map(|workspace| open(&settings, workspace).1);
        lock.take().unwrap();
        theirs("init").exits(0);
        theirs("plan").exits(1).says(&["workspace creation"]);
        rival.take().unwrap_err();
        other.take().unwrap();
        other.release().unwrap();

        assert!(lock.replace_state(None, EMPTY.to_owned()).unwrap());
        theirs("plan").exits(1).says(&["already locked"]);
        theirs("workspace new dev").exits(0);
        lock.release().unwrap();
        rival.take().unwrap();
        rival.release().unwrap();
    }
}

#[test]
fn a_role_that_may_not_create_tables_is_told_what_it_needs() {
    let Some(server) = Postgres::start() else {
        return;
    };
    server.sql("create role ci login password 'test'");
    let (backend, lock) = open(
        &json!({"conn_str": url(&server, "ci"), "skip_table_creation": true}),
        "dev",
    );
    assert!(
        lock.take()
            .unwrap_err()
            .message
            .contains("skip_table_creation is set")
    );
    let (_, first) = open(&json!({"conn_str": url(&server, "pravo")}), "default");
    first.take().unwrap();
    first.release().unwrap();
    assert!(
        lock.take()
            .unwrap_err()
            .help
            .contains("USAGE on the schema")
    );
    server.sql(
        "grant usage on schema terraform_remote_state to ci; grant usage on global_states_id_seq to ci;
         grant select, insert, update, delete on terraform_remote_state.states to ci",
    );
    lock.take().unwrap();
    assert!(lock.replace_state(None, EMPTY.to_owned()).unwrap());

    let set_owner = || backend.set_owner("owner".to_owned());
    let keep_copy = || lock.keep_copy(".copy".to_owned(), EMPTY.to_owned());
    for refusal in [set_owner().unwrap_err(), keep_copy().unwrap_err()] {
        server.sql(refusal.help.split_once("run: ").unwrap().1);
    }
    set_owner().unwrap();
    keep_copy().unwrap();

    lock.replace_copy(".copy".to_owned(), "edited".to_owned())
        .unwrap();
    assert_eq!(
        lock.copies(".co").unwrap(),
        [(".copy".to_owned(), "edited".to_owned())]
    );
    assert_eq!(lock.copies(".other").unwrap(), []);
}

#[test]
fn only_the_workspaces_own_rows_are_deleted() {
    let Some(server) = Postgres::start() else {
        return;
    };
    let settings = json!({"conn_str": url(&server, "pravo")});
    let [(kept, _), (deleted, lock)] = ["kept", "deleted"].map(|workspace| {
        let (backend, lock) = open(&settings, workspace);
        lock.take().unwrap();
        lock.delete_state().unwrap();
        assert!(lock.replace_state(None, EMPTY.to_owned()).unwrap());
        backend.set_owner("owner".to_owned()).unwrap();
        (backend, lock)
    });
    lock.delete_state().unwrap();
    assert_eq!(kept.workspaces().unwrap(), ["kept"]);
    assert!(kept.owner().unwrap().is_some() && deleted.owner().unwrap().is_none());
}
