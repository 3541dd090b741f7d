//! Neither a hover nor a diagnostic shows a secret.

use pravo_tests::support::sandbox::Sandbox;
use serde_json::Value;

use super::client::{Client, codes};
use super::{HEAD, MODULE};

const FIELDS: &str = r#"given:       string @tag(given) @sensitive()
environment: *"default" | string @tag(environment)
source:      "hunter2-plain"
manifest:    _ @embed(file=secret.yaml)
marked: {inner: "hunter2-marked"} @sensitive()
derived: [strings.ToUpper(given), strings.ToUpper(environment), strings.ToUpper(marked.inner)]
keyed: {(given): 1}
file: $local.#Resource.local_sensitive_file & {filename: "visible.txt", content: source}
copy: file.content
$settings: state: postgres: {name: "demo", url: "postgres://app:hunter2-url@localhost/db"}
all: [manifest, marked, derived, keyed, file, "a \(source)"]
"#;

#[test]
fn secrets_are_not_shown() {
    let sandbox = Sandbox::initialised(HEAD);
    sandbox.write("cue.mod/module.cue", MODULE);
    sandbox.write(
        "secret.yaml",
        "apiVersion: v1\nkind: Secret\nmetadata: {name: db}\nstringData: {password: \
         hunter2-embedded}\n",
    );
    let text = format!(
        "@extern(embed)\n{}{FIELDS}",
        HEAD.replace("import (\n", "import (\n\t\"strings\"\n")
    );
    let mut client = Client::with(
        &sandbox,
        sandbox
            .command("lsp -t given=hunter2-given")
            .env("PRAVO_TAG_environment", "hunter2-environment"),
    );
    let check = |shown: &str| assert!(!shown.to_lowercase().contains("hunter2"), "{shown}");

    // A tag in the environment makes the server ignore the settings, so they are looked at without
    // one.
    let mut without_tag =
        Client::with(&sandbox, &mut sandbox.command("lsp -t given=hunter2-given"));
    for client in [&mut client, &mut without_tag] {
        assert_eq!(client.set("main.cue", &text), [Value::Null; 0]);
        let shown = client.hover("main.cue", "file:");
        assert!(
            shown.contains("\"visible.txt\"") && shown.contains("content: (sensitive value)"),
            "{shown}"
        );
        assert!(shown.contains("id: (known after apply)"), "{shown}");
        for (offset, _) in text.match_indices([':', '.', ',']) {
            check(&client.ask("hover", "main.cue", offset - 1).to_string());
            check(&client.ask("completion", "main.cue", offset + 1).to_string());
        }
    }
    assert!(
        client
            .hover("main.cue", "environment:")
            .contains("(known after apply)")
    );
    for mistake in [
        "given: \"other\"",
        "derived: [\"a\", _, _]",
        "file: content: \"other\"",
        "manifest: stringData: password: 1",
        "environment: 1",
    ] {
        let reported = client.set("main.cue", &format!("{text}{mistake}\n"));
        assert!(!reported.is_empty(), "{mistake}");
        check(&Value::from(reported).to_string());
    }
}

#[test]
fn a_link_does_not_lead_out_of_the_project() {
    let (sandbox, outside) = (Sandbox::new(), Sandbox::new());
    outside.write("key", "hunter2");
    sandbox.write("cue.mod/module.cue", MODULE);
    std::os::unix::fs::symlink(outside.path().join("key"), sandbox.path().join("key")).unwrap();
    let reported = Client::start(&sandbox).set(
        "main.cue",
        "@extern(embed)\npackage demo\nkey: 1 @embed(file=key,type=text)\n",
    );
    assert_eq!(codes(&reported), ["cue.embed"]);
}

#[test]
fn secrets_without_a_mark_are_not_shown() {
    let text = "package demo\nimport \"pravo.dev/modules/net\"\nn: net.#Module & {$source: \
                \"./net\", $inputs: key: \"hunter\" + \"2\"}\n";
    let sandbox = Sandbox::with(text);
    sandbox.write("net/main.tf", "variable \"key\" {\n  ephemeral = true\n}\n");
    sandbox.pravo("init").exits(0);
    let mut client = Client::start(&sandbox);
    assert_eq!(client.set("main.cue", text), [Value::Null; 0]);
    assert!(
        client
            .hover("main.cue", "$inputs")
            .contains("key: (sensitive value)")
    );
    for field in ["$vault: token", "secret: data_json_wo"] {
        let reported = Value::from(client.set(
            "main.cue",
            &format!("{text}{field}: \"hunter\" + \"3\"\n{field}: =~\"^s\"\n"),
        ))
        .to_string();
        assert!(
            reported.contains("may quote a secret") && !reported.contains("hunter3"),
            "{reported}"
        );
    }
}
