//! What a scenario can expect, what its recordings hold, and what a failed run leaves behind.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::*;

/// The provider of keys, with its service.
struct Project {
    sandbox: Sandbox,
    service: Cards,
    /// Each test has its own, because they share cargo's target directory.
    name: &'static str,
}

impl Project {
    fn new(name: &'static str) -> Option<Self> {
        let project = Self {
            sandbox: Sandbox::new(),
            service: Cards::serving("keys.py")?,
            name,
        };
        let sdk = repository().join("sdk");
        let new = format!("provider new example/{name} --sdk {}", sdk.display());
        project.sandbox.pravo(&new).exits(0);
        let lock = std::fs::read(repository().join("Cargo.lock")).unwrap();
        project.sandbox.write(&format!("{name}/Cargo.lock"), lock);
        let source = include_str!("../../guests/keys.rs");
        project.sandbox.write(&format!("{name}/src/lib.rs"), source);
        Some(project)
    }

    /// Writes a file of the only scenario.
    fn write(&self, path: &str, text: &str) {
        let path = format!("{}/scenarios/one/{path}", self.name);
        self.sandbox.write(&path, text);
    }

    fn declare(&self, path: &str, resources: &str) {
        self.write(path, &self.service.root(resources));
    }

    fn test(&self, options: &str) -> Ran {
        contract::test_provider(&self.sandbox, &format!("{} {options}", self.name))
    }

    fn recordings(&self) -> BTreeMap<PathBuf, String> {
        let files = self.sandbox.files().into_iter();
        files
            .filter(|(path, _)| path.extension().is_some_and(|kind| kind == "jsonl"))
            .map(|(path, bytes)| (path, String::from_utf8(bytes).unwrap()))
            .collect()
    }

    /// The IDs of the keys that the service has.
    fn keys(&self) -> Vec<String> {
        let keys = self.service.request("GET", "/keys", &json!({}));
        keys.as_object().unwrap().keys().cloned().collect()
    }
}

fn key(name: &str, note: &str) -> String {
    format!("{name}: $greet.#Resource.greeting_key & {{name: \"{name}\", note: \"{note}\"}}\n")
}

#[track_caller]
fn assert_no_secret(text: &str) {
    assert!(!text.contains("Issued"), "{text}");
    assert!(!text.contains(r#"pin\": 9876"#), "{text}");
}

#[test]
fn a_recording_has_no_issued_secret_and_changes_only_with_its_exchanges() {
    let Some(project) = Project::new("masked") else {
        return;
    };
    let others = r#"
        master: $greet.#Data.greeting_master
        _session: $greet.#Ephemeral.greeting_session
        $user: greeting.#Provider & {
            $source: "file:provider.wasm", endpoint: $greet.endpoint
            login: _session.value
        }
        b: $user.#Resource.greeting_key & {name: "b"}
    "#;
    project.declare("main.cue", &(key("a", "first") + others));
    project.declare("updates/1/main.cue", &(key("a", "second") + others));
    project.test("--record").exits(0);
    let recorded = project.recordings();
    assert_eq!(recorded.len(), 5);
    for text in recorded.values() {
        assert_no_secret(text);
        assert!(!text.contains("\"date\""), "{text}");
    }

    project.test("--record").exits(0);
    assert_eq!(project.recordings(), recorded);
    let printed = project.test("").exits(0).stdout;
    let component = printed.rsplit_once("\ncomponent ").unwrap().1.trim();
    a_command_is_recorded_without_secrets(&project, &std::fs::read(component).unwrap());
}

fn a_command_is_recorded_without_secrets(project: &Project, component: &[u8]) {
    let root_with = |resources: &str| {
        let root = Sandbox::with(&project.service.root(resources));
        root.write("provider.wasm", component);
        root.pravo("init --approve").exits(0);
        root
    };

    // Only the checkpoint reports the secrets of a provider that crashes.
    let crashing = root_with(&key("c", "crash"));
    let mut apply = crashing.command(&format!("{APPLY} --log debug"));
    let log = run(apply.env("PRAVO_HTTP_RECORD", "recording"))
        .exits(1)
        .says(&["/activate/"]);
    assert_no_secret(&log.stderr);
    let recording = crashing.read("recording").unwrap();
    assert!(recording.contains("/activate/masked"), "{recording}");
    assert_no_secret(&recording);

    let recorded = root_with(&key("d", ""));
    let replayed = root_with(&key("d", ""));
    run(recorded
        .command(APPLY)
        .env("PRAVO_HTTP_RECORD", "recording"))
    .exits(0);
    assert_no_secret(&recorded.read("recording").unwrap());
    replayed.write("recording", recorded.read("recording").unwrap());
    run(replayed
        .command(APPLY)
        .env("PRAVO_HTTP_REPLAY", "recording"))
    .exits(0);
}

#[test]
fn a_scenario_expects_values_errors_and_updates() {
    let Some(project) = Project::new("expecting") else {
        return;
    };
    project.declare(
        "main.cue",
        r#"
        _name: *"a" | string @tag(name)
        _note: *"first" | string @tag(note)
        a: $greet.#Resource.greeting_key & {name: _name, note: _note}
        "#,
    );
    let expect_action = |action: &str| {
        let test = format!(
            r#"package site
            tests: edits: steps: [{{
                command: "apply"
                expect: values: a: id: "id-a"
            }}, {{
                command: "apply"
                tags: note: "second"
                expect: actions: a: "{action}"
                expect: values: a: secret: steps[0].result.values.a.secret
            }}, {{
                command: "plan"
                files: "more.cue": "package site\na: nmae: 1"
                error: contains: "nmae"
            }}, {{
                command: "apply"
                tags: name: "taken"
                error: contains: "409"
            }}]"#
        );
        project.write("main_test.cue", &test);
    };

    expect_action("update");
    project.test("--record").exits(0);
    assert_eq!(project.keys(), [""; 0]);
    project
        .test("--faults")
        .exits(0)
        .prints(&["scenario one: ok"]);

    expect_action("replace");
    let failed = project.test("").exits(1).says(&[
        "main_test.cue: edits",
        "step 2 (apply): the result is not as expected",
        "- expected: \"replace\"",
    ]);
    assert!(!failed.stderr.contains("--record"), "{}", failed.stderr);
}

#[test]
fn an_update_that_loses_a_computed_value_fails_unless_that_is_intended() {
    let Some(project) = Project::new("forgetful") else {
        return;
    };
    project.declare("main.cue", &key("a", "first"));
    project.declare("updates/1/main.cue", &key("a", "forget"));
    let failed = project.test("--record").exits(1).says(&[
        "an update loses computed values",
        "a.secret had a value",
        "one/updates/1/changed",
    ]);
    assert_no_secret(&failed.stderr);
    assert_eq!(project.keys(), [""; 0]);
    assert!(project.recordings().is_empty());

    project.write("updates/1/changed", "a.secret\n");
    project.test("--record").exits(0);
    project.write("updates/1/changed", "");
    project.test("").exits(1).says(&["a.secret had a value"]);
}

#[test]
fn a_failed_run_destroys_all_that_it_can_and_names_the_rest() {
    let Some(project) = Project::new("untidy") else {
        return;
    };
    // Both obstacles depend on a key that can be destroyed.
    let resources = r#"
        stuck: $greet.#Resource.greeting_key & {name: "on-\(base.id)", note: "stuck"}
        unlucky: $greet.#Resource.greeting_key & {name: "unlucky", note: stuck.id + other.id}
    "#;
    let resources = key("base", "") + &key("other", "") + resources;
    project.declare("main.cue", &resources);
    let failed = project.test("--record").exits(1).says(&[
        "not destroyed: stuck, unlucky",
        r#"stuck: greeting_key, id "id-on-id-base""#,
        "pravo test --clean-up --retry-all",
    ]);
    assert_no_secret(&failed.stderr);
    assert_eq!(project.keys(), ["id-on-id-base", "id-unlucky"]);

    // This follows the advice.
    let (_, rest) = failed.stderr.split_once("their state is in ").unwrap();
    let directory = rest.lines().next().unwrap();
    let service = &project.service;
    service.request("PATCH", "/keys/id-on-id-base", &json!({"note": ""}));
    service.request("DELETE", "/keys/id-unlucky", &json!({}));
    let clean_up = format!("-C {directory} test --clean-up --retry-all");
    project.sandbox.pravo(&clean_up).exits(0);
    assert_eq!(project.keys(), [""; 0]);
    std::fs::remove_dir_all(directory).unwrap();
}
