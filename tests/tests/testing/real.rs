//! Tests with real and recorded providers. The real objects are files.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpListener;
use std::process::{Child, Stdio};
use std::time::Duration;

use pravo_tests::support::guest::component;
use pravo_tests::support::root::Root;
use pravo_tests::support::sandbox::Sandbox;
use pravo_tests::support::services::Vault;
use pravo_tests::support::signal;
use serde_json::json;

use super::root;

const NOTE: &str = r#"note: $local.#Resource.local_file & {filename: "note.txt", content: "a", $lifecycle: prevent_destroy: true}"#;

fn assert_clean(root: &Root) {
    assert_eq!(root.read("note.txt"), None);
    assert_eq!(
        root.path().join(".pravo/tests").read_dir().unwrap().count(),
        0
    );
}

#[test]
fn everything_is_destroyed_after_a_failure_whatever_protects_it() {
    let root = root(
        &["local"],
        &format!("{NOTE}\n$settings: policies: [\"keep.cue\"]"),
    );
    root.write(
        "keep.cue",
        "package keep\nimport \"pravo.dev/policy\"\nplan: policy.#Plan & {summary: destroy: 0}",
    );
    root.write(
        "a_test.cue",
        r#"tests: [_]: providers: "real"
        tests: fails: steps: [{command: "apply", expect: values: note: content: "b"}]
        tests: forgets: steps: [{command: "apply"}, {
            command: "apply"
            files: "main.cue": "package demo\n$forget: [\"note\"]"
            expect: actions: note: "forget"
        }]"#,
    );
    root.pravo("test --real")
        .exits(1)
        .prints(&["FAIL a_test.cue: fails", "ok   a_test.cue: forgets"]);
    assert_clean(&root);
}

#[test]
fn existing_objects_are_never_taken_over() {
    let root = root(
        &["local", "random"],
        &format!(
            "{NOTE}\nnumber: $random.#Resource.random_integer & {{min: 1, max: 9, $import: \
             \"5,1,9\"}}"
        ),
    );
    root.write("note.txt", "precious");
    root.write("a_test.cue", r#"tests: a: {providers: "real", steps: [{command: "apply", error: contains: "take over"}]}"#);
    root.pravo("test --real").exits(1).prints(&[
        "has not created: it already exists",
        "has not created: it is imported",
    ]);
    assert_eq!(root.read("note.txt").as_deref(), Some("precious"));
}

#[test]
fn names_that_may_collide_need_a_promise() {
    let stages =
        "stage: *\"prod\" | string @tag(stage)\n$settings: state: redb: path: \"\\(stage).state\"";
    let root = root(
        &["local", "random"],
        &format!("{stages}\npet: $random.#Resource.random_pet"),
    );
    root.pravo("apply --auto-approve").exits(0);
    root.write(
        "a_test.cue",
        r#"tests: [_]: {providers: "real", steps: [{command: "apply"}]}
        tests: deployed: {}
        tests: promised: {unique_names: true, files: tests.unknown.files}
        tests: own: tags: stage: "test"
        tests: unknown: {tags: stage: "test", files: "b.cue": "package demo\nnote: $local.#Resource.local_file & {filename: pet.id, content: \"a\"}"}"#,
    );
    root.pravo("test --real")
        .exits(1)
        .prints(&[
            "the name of its file is not known",
            "ok   a_test.cue: deployed",
        ])
        .prints(&["ok   a_test.cue: promised", "ok   a_test.cue: own"]);
}

#[test]
fn a_secret_of_another_stage_of_terraform_or_of_nobody_is_left_alone() {
    let Some(vault) = Vault::start() else { return };
    let declarations = format!(
        r#"$vault: vault.#Provider & {{{}}}
        stage: *"dev" | string @tag(stage)
        $settings: state: redb: path: "\(stage).state"
        _name: *"shared" | string @tag(name)
        let V = $vault.#Resource
        readers: V.vault_policy & {{name: stage, policy: "path \"a\" {{capabilities = []}}"}}
        key: V.vault_kv_secret_v2 & {{mount: "secret", name: _name, data_json: "{{\"a\":\"\(stage)\"}}"}}"#,
        vault.settings()
    );
    let Some(root) = Root::initialised(&["hashicorp/vault"], &declarations) else {
        return;
    };
    root.pravo("apply --auto-approve -t stage=prod").exits(0);
    vault.write("secret/data/manual", &json!({"data": {"a": "b"}}));
    let old = json!({"id": "secret/data/old", "mount": "secret", "name": "old"});
    let resource = json!({
        "mode": "managed",
        "type": "vault_kv_secret_v2",
        "name": "old",
        "instances": [{"schema_version": 0, "attributes": old}],
    });
    root.write(
        "terraform.tfstate",
        json!({"version": 4, "resources": [resource]}).to_string(),
    );
    root.write(
        "a_test.cue",
        r#"tests: [N=_]: {providers: "real", unique_names: true, tags: {stage: "ci", name: N}}
        tests: [_]: steps: [{command: "apply"}]
        tests: {shared: {}, old: {}, manual: {}, own: {}}"#,
    );
    root.pravo("test --real").exits(1).prints(&[
        "it matches key in the state prod.state",
        "it matches vault_kv_secret_v2.old in Terraform's state",
        "one with its name already exists",
        "ok   a_test.cue: own",
    ]);
    root.pravo("drift -t stage=prod").exits(0);
}

#[test]
fn creating_a_name_on_one_server_gives_no_right_to_it_on_another() {
    let (Some(first), Some(second)) = (Vault::start(), Vault::start()) else {
        return;
    };
    let declarations = format!(
        r#"$first: vault.#Provider & {{{}}}
        $second: vault.#Provider & {{{}}}
        _secret: {{mount: "secret", data_json: "{{\"a\":\"test\"}}"}}
        own: $first.#Resource.vault_kv_secret_v2 & _secret & {{name: "db"}}
        copy: $second.#Resource.vault_kv_secret_v2 & _secret & {{name: own.name}}"#,
        first.settings(),
        second.settings()
    );
    let Some(root) = Root::initialised(&["hashicorp/vault"], &declarations) else {
        return;
    };
    second.write("secret/data/db", &json!({"data": {"a": "precious"}}));
    root.write(
        "a_test.cue",
        r#"tests: a: {providers: "real", steps: [{command: "apply"}]}"#,
    );
    let tested = root
        .pravo("test --real")
        .exits(1)
        .prints(&["copy would take over"]);
    assert!(!(tested.stdout + &tested.stderr).contains("precious"));
    assert_eq!(second.read("secret/data/db")["data"]["a"], "precious");
}

#[test]
fn a_state_that_cannot_be_read_needs_a_promise() {
    let root = root(&["local"], NOTE);
    root.write("prod.state", "damaged");
    root.write(
        "a_test.cue",
        r#"tests: [_]: {providers: "real", steps: [{command: "apply"}]}
        tests: {plain: {}, promised: unique_names: true}"#,
    );
    root.pravo("test --real").exits(1).prints(&[
        "cannot read the state prod.state",
        "ok   a_test.cue: promised",
    ]);
    assert_clean(&root);
}

#[test]
fn a_clean_up_skips_what_has_been_deployed_since() {
    let (root, mut child) = started();
    child.kill().unwrap();
    child.wait().unwrap();
    root.pravo("apply --auto-approve --target note").exits(0);
    root.pravo("test --clean-up").exits(0).prints(&[
        "note is skipped, because it matches note in the state pravo.state",
        "will be destroyed",
    ]);
    assert_eq!(root.read("note.txt").as_deref(), Some("a"));
}

/// Starts a test that would take a minute, and waits until it has created the note.
fn started() -> (Root, Child) {
    let waits = r#"for i in [0, 1, 2, 3, 4, 5] for j in [0, 1, 2, 3, 4, 5, 6, 7, 8, 9] {
        waits: "\(i)\(j)": $time.#Resource.time_sleep & {create_duration: "1s", $depends_on: [note]}
    }"#;
    let root = root(
        &["local", "time"],
        &format!("{NOTE}\n$settings: parallelism: 1\n{waits}"),
    );
    root.write(
        "a_test.cue",
        r#"tests: a: {providers: "real", steps: [{command: "apply"}]}"#,
    );
    let mut child = root
        .command("test --real")
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let is_waiting = || {
        let runs = root
            .path()
            .join(".pravo/tests")
            .read_dir()
            .into_iter()
            .flatten()
            .flatten();
        runs.filter_map(|run| std::fs::read_to_string(run.path().join("state.calls")).ok())
            .any(|calls| calls.contains("wait"))
    };
    while root.read("note.txt").is_none() || cfg!(target_os = "linux") && !is_waiting() {
        assert_eq!(child.try_wait().unwrap(), None);
        std::thread::sleep(Duration::from_millis(20));
    }
    (root, child)
}

#[test]
fn everything_is_destroyed_after_an_interrupt() {
    let (root, child) = started();
    assert!(signal::send("INT", child.id()));
    let output = child.wait_with_output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(
        output.status.code() == Some(1) && text.contains("it was interrupted"),
        "{text}"
    );
    assert_clean(&root);
}

#[test]
fn a_kill_is_cleaned_up_without_the_test_or_its_specification() {
    let (root, mut child) = started();
    root.pravo("test --clean-up")
        .exits(0)
        .prints(&["There is nothing to clean up."]);
    child.kill().unwrap();
    child.wait().unwrap();
    root.pravo("test")
        .says(&["Warning: an earlier test may have left real objects: a_test.cue: a"]);
    root.pravo("test --real")
        .exits(1)
        .says(&["Error: an earlier test may have left real objects"]);
    std::fs::remove_file(root.path().join("a_test.cue")).unwrap();
    root.write("main.cue", "broken {");
    root.pravo("test --clean-up")
        .exits(0)
        .prints(&["Cleaned up a_test.cue: a"]);
    assert_clean(&root);
}

#[test]
fn a_recording_is_replayed_without_its_server() {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let root = root(
        &["http"],
        &format!(
            r#"$http: $allow: net: [{{host: "{address}", private: true}}]
            path: *"a" | string @tag(path)
            page: $http.#Data.http & {{url: "http://{address}/\(path)"}}"#
        ),
    );
    root.write("a_test.cue", r#"tests: a: {providers: "recorded", steps: [{command: "plan", expect: values: page: response_body: "hello"}]}"#);
    root.pravo("test")
        .exits(1)
        .prints(&["there is no recording"]);
    let server = std::thread::spawn(move || {
        let (mut stream, _) = listener.accept().unwrap();
        BufReader::new(&stream)
            .lines()
            .map_while(Result::ok)
            .take_while(|line| !line.is_empty())
            .for_each(drop);
        stream
            .write_all(
                b"HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 5\r\n\r\nhello",
            )
            .unwrap();
    });
    root.pravo("test --record")
        .exits(0)
        .says(&["the recordings in recordings/ can contain secrets"]);
    server.join().unwrap();
    root.pravo("test").exits(0);
    root.edit("*\"a\"", "*\"b\"");
    root.pravo("test")
        .exits(1)
        .prints(&["the recording has no request"]);
}

#[test]
fn nothing_is_created_after_a_failed_clean_up() {
    let root = Sandbox::with(
        r#"package demo
        import "pravo.dev/providers/test/trace"
        $trace: trace.#Provider & {$source: "file:trace.wasm"}
        stuck: $trace.#Resource.trace_object & {name: "stuck", behavior: "error", behavior_on: "delete"}"#,
    );
    root.write("trace.wasm", std::fs::read(component("trace")).unwrap());
    root.pravo("init --approve").exits(0);
    root.write(
        "a_test.cue",
        r#"tests: [_]: providers: "real"
        tests: first: steps: [{command: "apply"}]
        tests: second: steps: [{command: "apply"}]"#,
    );
    root.pravo("test --real").exits(1).prints(&[
        "the clean-up failed",
        "skip a_test.cue: second (an earlier clean-up has failed)",
    ]);
}
