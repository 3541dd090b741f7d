//! What the history holds can be brought back, and a state that went back in time is not trusted.

use std::process::{Command, Stdio};
use std::time::Duration;

use pravo_tests::support::gateway::Mode;
use pravo_tests::support::sandbox::{Ran, Sandbox, binary, environment, repository};
use pravo_tests::support::services::Postgres;

const APPLY: &str = "apply --auto-approve";
const SETTLED: &str = "plan --detailed-exitcode";
const HEAD: &str = r#"package demo
import "pravo.dev/providers/hashicorp/local"
import "pravo.dev/providers/hashicorp/random"
$local: local.#Provider
$random: random.#Provider
"#;
const KEY: &str = r#"resource "tls_private_key" "ca" { algorithm = "ED25519" }"#;
/// Its provisioner runs until the file `go` exists.
const SERVER: &str = r#"resource "terraform_data" "server" {
  provisioner "local-exec" { command = "touch started; until [ -e go ]; do sleep 0.1; done" }
}"#;

fn file(name: &str, content: &str) -> String {
    format!(
        "{name}: $local.#Resource.local_file & {{filename: \"{name}.txt\", content: {content}}}\n"
    )
}

fn declare(sandbox: &Sandbox, code: &str) {
    sandbox.write("main.cue", format!("{HEAD}{code}"));
}

fn apply(sandbox: &Sandbox, code: &str) {
    declare(sandbox, code);
    sandbox.pravo(APPLY).exits(0);
}

fn project(code: &str) -> Sandbox {
    let sandbox = Sandbox::new();
    sandbox.write("main.tf", code);
    sandbox.pravo("init --approve").exits(0);
    sandbox
}

fn state(sandbox: &Sandbox) -> Vec<u8> {
    std::fs::read(sandbox.path().join("pravo.state")).unwrap()
}

fn fingerprint(sandbox: &Sandbox) -> String {
    let shown = sandbox
        .pravo("state show tls_private_key.ca")
        .exits(0)
        .stdout;
    shown
        .lines()
        .find(|line| line.contains("SHA256:"))
        .unwrap()
        .to_owned()
}

/// Applies [`SERVER`], and does something while its provisioner runs.
fn apply_while(sandbox: &Sandbox, meanwhile: impl FnOnce()) -> Ran {
    let mut apply = sandbox
        .command(APPLY)
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    while sandbox.read("started").is_none() && apply.try_wait().unwrap().is_none() {
        std::thread::sleep(Duration::from_millis(20));
    }
    meanwhile();
    sandbox.write("go", "");
    apply.wait_with_output().unwrap().into()
}

#[test]
fn undo_restores_a_password_and_can_itself_be_undone() {
    let code = |length: u8| {
        format!(
            "db: $random.#Resource.random_password & {{length: {length}, special: false}}\n{}",
            file("a", "db.result")
        )
    };
    let sandbox = Sandbox::initialised(HEAD);
    let passwords = [24, 32].map(|length| {
        apply(&sandbox, &code(length));
        sandbox.read("a.txt").unwrap()
    });
    for (transaction, length, password) in [(2, 24, &passwords[0]), (3, 32, &passwords[1])] {
        let undone = sandbox
            .pravo(&format!("undo {transaction} --auto-approve"))
            .exits(0)
            .prints(&["db (random_password) will be restored from the history"]);
        assert!(
            !passwords
                .iter()
                .any(|secret| undone.stdout.contains(secret))
        );
        declare(&sandbox, &code(length));
        sandbox.pravo(SETTLED).exits(0);
        assert_eq!(sandbox.read("a.txt").as_ref(), Some(password));
    }
    declare(
        &sandbox,
        &(code(32) + "db: $lifecycle: prevent_destroy: true"),
    );
    sandbox
        .pravo("undo 2 --dry-run")
        .exits(1)
        .says(&["prevent_destroy is set on db"]);
}

#[test]
fn undo_restores_a_key_however_it_was_lost() {
    for mistakes in [
        &["state rm tls_private_key.ca"][..],
        &["state rm tls_private_key.ca", APPLY],
        &["apply --auto-approve --replace tls_private_key.ca"],
        &["destroy --auto-approve"],
    ] {
        let sandbox = project(KEY);
        sandbox.pravo(APPLY).exits(0);
        let first = fingerprint(&sandbox);
        for mistake in mistakes {
            sandbox.pravo(mistake).exits(0);
        }
        sandbox.pravo("undo 2 --auto-approve").exits(0);
        assert_eq!(fingerprint(&sandbox), first, "{mistakes:?}");
        sandbox.pravo(SETTLED).exits(0);
        let again = sandbox
            .pravo("undo 2 --dry-run")
            .exits(0)
            .prints(&["nothing that can be undone"]);
        assert!(
            !again.stderr.contains("cannot be fully undone"),
            "{}",
            again.stderr
        );
    }
}

#[test]
fn undo_uses_the_stored_instances_that_the_code_has_lost() {
    let code = format!(
        "{KEY}\nresource \"local_file\" \"a\" {{\nfilename = \"a.txt\"\ncontent = tls_private_key.ca.public_key_pem\n}}"
    );
    let sandbox = project(&code);
    sandbox.pravo(APPLY).exits(0);
    let first = (fingerprint(&sandbox), sandbox.read("a.txt"));
    sandbox.write("main.tf", "");
    sandbox.pravo(APPLY).exits(0);
    sandbox.pravo("undo 2 --auto-approve").exits(0);
    assert_eq!((fingerprint(&sandbox), sandbox.read("a.txt")), first);
    sandbox.pravo(SETTLED).exits(2);
    sandbox.write("main.tf", code);
    sandbox.pravo(SETTLED).exits(0);
}

#[test]
fn a_forgotten_record_is_read_when_it_returns_and_is_never_destroyed() {
    let sandbox = Sandbox::initialised(HEAD);
    apply(&sandbox, &file("a", r#""one""#));
    sandbox.pravo("state rm a").exits(0);
    sandbox.pravo("undo 2 --auto-approve").exits(0);
    sandbox.pravo(SETTLED).exits(0).prints(&["1 refreshed"]);
    sandbox
        .pravo("undo 3 --auto-approve")
        .exits(0)
        .prints(&["will not be destroyed"]);
    assert!(sandbox.read("a.txt").is_some());
}

#[test]
fn a_handover_stays() {
    let (sandbox, own) = (Sandbox::initialised(HEAD), file("a", r#""one""#));
    apply(&sandbox, &own);
    sandbox.pravo("state rm a").exits(0);
    apply(&sandbox, &own.replace("a:", "b:"));
    sandbox
        .pravo("undo 2 --auto-approve --exclude b")
        .exits(0)
        .says(&["its record was dropped"]);
    declare(&sandbox, &own);
    sandbox
        .pravo("undo 2 --auto-approve --exclude b")
        .exits(0)
        .says(&["b manages its object"]);
    assert_eq!(sandbox.pravo("state list").stdout, "b\n");
}

#[test]
fn a_backup_can_be_of_an_earlier_transaction() {
    let sandbox = project(&format!(
        "{KEY}\noutput \"id\" {{ value = tls_private_key.ca.id }}"
    ));
    sandbox.pravo(APPLY).exits(0);
    let first = sandbox.pravo("output id").exits(0).stdout;
    sandbox
        .pravo("apply --auto-approve --replace tls_private_key.ca")
        .exits(0);
    sandbox
        .pravo("state backup --at 3 earlier")
        .exits(1)
        .says(&["has no transaction 3"]);
    sandbox.pravo("state backup --at 1 earlier").exits(0);
    std::fs::remove_file(sandbox.path().join("pravo.state")).unwrap();
    sandbox.pravo("state restore earlier").exits(0);
    assert_eq!(sandbox.pravo("output id").exits(0).stdout, first);
    sandbox.pravo(SETTLED).exits(0);
}

#[test]
fn a_group_that_may_be_renamed_gets_the_move_to_write() {
    let group = |name: &str, length: u8| {
        format!("{name}: login: $random.#Resource.random_password & {{length: {length}}}")
    };
    let sandbox = Sandbox::initialised(HEAD);
    apply(&sandbox, &group("backend", 24));
    declare(&sandbox, &group("orders", 24));
    sandbox
        .pravo(SETTLED)
        .exits(2)
        .says(&[r#"$from: "backend" to orders"#]);
    declare(&sandbox, &group("orders", 32));
    assert!(!sandbox.pravo(SETTLED).exits(2).stderr.contains("Warning"));

    let call =
        |name: &str| format!("module \"{name}\" {{\nsource = \"./m\"\nfor_each = {{ eu = 1 }}\n}}");
    let sandbox = Sandbox::new();
    sandbox.write("m/main.tf", KEY);
    sandbox.write("main.tf", call("backend"));
    sandbox.pravo("init --approve").exits(0);
    sandbox.pravo(APPLY).exits(0);
    sandbox.write("main.tf", call("orders"));
    sandbox.pravo(SETTLED).exits(2).says(&[
        r#"from = module.backend["eu"].tls_private_key.ca"#,
        r#"to   = module.orders["eu"].tls_private_key.ca"#,
    ]);
}

#[test]
fn a_state_that_went_back_is_read_until_an_apply_has_stored_that() {
    let code = |content| file("a", content) + &file("b", content);
    let sandbox = Sandbox::initialised(HEAD);
    apply(&sandbox, &code(r#""one""#));
    let yesterday = state(&sandbox);
    apply(&sandbox, &code(r#""two""#));
    sandbox.write("pravo.state", yesterday);
    declare(&sandbox, &code(r#""one""#));
    sandbox
        .pravo("state backup nightly")
        .exits(0)
        .says(&["no longer has transaction 2"]);
    sandbox.pravo(SETTLED).exits(1);
    sandbox.pravo("state create").exits(0);
    sandbox.pravo(SETTLED).exits(2);
    sandbox.pravo("apply --auto-approve --target a").exits(0);

    // Even a checkout that knows nothing reads the other record.
    std::fs::remove_file(sandbox.path().join(".pravo/known-states.json")).unwrap();
    sandbox.pravo(APPLY).exits(0);
    assert_eq!(
        ["a.txt", "b.txt"].map(|name| sandbox.read(name).unwrap()),
        ["one"; 2]
    );
    sandbox.pravo("state prune --before 5").exits(0);
    assert!(
        !sandbox
            .pravo(SETTLED)
            .exits(0)
            .prints(&["2 not read"])
            .stderr
            .contains("Warning")
    );
}

#[test]
fn a_saved_plan_stays_stale_when_the_numbers_overtake_its_own() {
    let sandbox = Sandbox::initialised(HEAD);
    apply(&sandbox, "");
    let yesterday = state(&sandbox);
    apply(&sandbox, "");
    declare(&sandbox, &file("a", r#""one""#));
    sandbox.pravo("plan --out saved").exits(0);
    sandbox.write("pravo.state", yesterday);
    sandbox.pravo("state create").exits(0);
    apply(&sandbox, "");
    apply(&sandbox, "");
    declare(&sandbox, &file("a", r#""one""#));
    sandbox
        .pravo("apply saved")
        .exits(1)
        .says(&["an earlier version of itself"]);
}

#[test]
fn a_copy_from_the_middle_of_an_apply_is_noticed() {
    let (sandbox, mut copy) = (project(SERVER), Vec::new());
    apply_while(&sandbox, || copy = state(&sandbox)).exits(0);
    sandbox.write("pravo.state", copy);
    sandbox
        .pravo("plan")
        .exits(1)
        .says(&["transaction 1 of the state"]);
}

#[test]
fn an_apply_whose_file_is_overwritten_saves_its_results() {
    let sandbox = project(&format!("{KEY}\n{SERVER}"));
    sandbox
        .pravo("apply --auto-approve --target tls_private_key.ca")
        .exits(0);
    let copy = state(&sandbox);
    apply_while(&sandbox, || sandbox.write("pravo.state", &copy))
        .exits(1)
        .says(&["no longer has what this run wrote"]);
    assert!(state(&sandbox) == copy);
    sandbox.pravo("plan").says(&["are not in the state yet"]);
    sandbox.pravo("state recover").exits(0);
    sandbox.pravo(SETTLED).exits(0);
}

#[test]
fn unrecorded_results_of_format_2_are_recovered() {
    let sandbox = project("");
    for entry in std::fs::read_dir(repository().join("tests/fixtures/unrecorded-2")).unwrap() {
        let entry = entry.unwrap();
        sandbox.write(
            &format!("pravo.state.{}", entry.file_name().display()),
            std::fs::read(entry.path()).unwrap(),
        );
    }
    sandbox.pravo("state restore pravo.state.backup").exits(0);
    sandbox.pravo("state recover").exits(0);
    sandbox
        .pravo("state list")
        .exits(0)
        .prints(&["terraform_data.server"]);
}

/// A project with [`SERVER`], whose state is in a database.
fn in_database(server: &Postgres) -> Sandbox {
    server.sql("create role deploy login superuser password 'test'");
    let (sandbox, url) = (
        project(SERVER),
        format!("postgres://deploy:test@127.0.0.1:{}/postgres", server.port),
    );
    let settings =
        format!("lease: \"6s\", timeout: \"12s\", postgres: {{name: \"shop\", url: {url:?}}}");
    sandbox.write(
        "state.cue",
        format!("package infra\n$terraform: {{}}\n$settings: state: {{{settings}}}\n"),
    );
    sandbox
}

fn alter_role(server: &Postgres, change: &str) {
    server.sql(&format!("alter role deploy {change}"));
    server.sql(
        "select pg_terminate_backend(pid, 5000) from pg_stat_activity where usename = 'deploy'",
    );
}

#[test]
fn a_database_login_that_expires_does_not_condemn_a_finished_server() {
    let Some(server) = Postgres::start() else {
        return;
    };
    let sandbox = in_database(&server);
    apply_while(&sandbox, || alter_role(&server, "nologin")).exits(1);
    alter_role(&server, "login");
    sandbox.pravo("state recover --wait 1m").exits(0);
    sandbox.pravo(SETTLED).exits(0);
}

#[test]
fn a_database_that_is_briefly_read_only_is_an_outage() {
    let Some(server) = Postgres::start() else {
        return;
    };
    let sandbox = in_database(&server);
    let is_saved = || {
        std::fs::read_dir(sandbox.path()).unwrap().any(|entry| {
            entry
                .unwrap()
                .file_name()
                .to_string_lossy()
                .starts_with("pravo.state.unrecorded-")
        })
    };
    apply_while(&sandbox, || {
        alter_role(&server, "set default_transaction_read_only = on");
        sandbox.write("go", "");
        while !is_saved() {
            std::thread::sleep(Duration::from_millis(50));
        }
        alter_role(&server, "reset all");
    })
    .exits(0)
    .says(&["the database is read-only", "is available again"]);
    assert!(!is_saved());
}

#[test]
fn a_full_disk_loses_nothing_once_space_is_freed() {
    const SCRIPT: &str = r#"
        mkdir disk; mount -t tmpfs -o size=32m none disk; cp main.* disk; cd disk
        "$0" init --approve
        "$0" apply --auto-approve > ../log 2>&1 &
        await() { until "$@"; do kill -0 $! || { cat ../log; exit 1; }; sleep 0.1; done; }
        await test -e started
        head -c 33M /dev/zero > filler || touch go
        await grep -q 'Free some space: pravo waits' ../log
        rm filler; wait
        "$0" state recover
        "$0" plan --detailed-exitcode"#;
    let Some(()) = Mode::Namespace.require() else {
        return;
    };
    for encryption in [
        "",
        r#"$settings: state: encryption: keys: [{passphrase_env: "KEY"}]"#,
    ] {
        let sandbox = Sandbox::with(&format!("package infra\n$terraform: {{}}\n{encryption}"));
        sandbox.write(
            "main.tf",
            SERVER.replacen('\n', "\ninput = [for i in range(1000) : sha512(i)]\n", 1),
        );
        let mut command = Command::new("unshare");
        command
            .args(["-rm", "sh", "-ec", SCRIPT])
            .arg(binary())
            .current_dir(sandbox.path())
            .envs(environment())
            .env("KEY", "plum-lantern-orbit-saddle");
        Ran::from(command.output().unwrap()).exits(0);
    }
}
