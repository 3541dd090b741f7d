//! Which diagnostics the server reports, and when.

use pravo_tests::support::sandbox::Sandbox;
use serde_json::{Value, json};

use super::client::{Client, codes};
use super::{HEAD, MODULE};

const NONE: [&str; 0] = [];

/// The code, message and places of each diagnostic of `pravo validate --json` in `main.cue`.
fn validated(sandbox: &Sandbox, line: &str) -> Vec<Value> {
    let document: Value = serde_json::from_str(&sandbox.pravo(line).stdout).unwrap();
    let convert = |diagnostic: &Value| {
        let part = |name: &str, prefix: &str| {
            diagnostic[name]
                .as_str()
                .map(|text| format!("{prefix}{text}"))
        };
        let message: Vec<String> = [
            part("summary", ""),
            part("detail", ""),
            part("help", "help: "),
        ]
        .into_iter()
        .flatten()
        .collect();
        let places = diagnostic["places"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|place| place["file"] == "main.cue");
        let places = places.map(|place| json!({"line": place["line"].as_u64().unwrap() - 1, "character": place["column"].as_u64().unwrap() - 1}));
        json!([
            diagnostic["code"],
            message.join("\n"),
            Vec::from_iter(places)
        ])
    };
    document["diagnostics"]
        .as_array()
        .unwrap()
        .iter()
        .map(convert)
        .collect()
}

fn comparable(diagnostics: &[Value]) -> Vec<Value> {
    let convert = |diagnostic: &Value| {
        let related = diagnostic["relatedInformation"]
            .as_array()
            .into_iter()
            .flatten()
            .map(|related| &related["location"]);
        let places = std::iter::once(diagnostic)
            .chain(related)
            .map(|place| &place["range"]["start"]);
        json!([
            diagnostic["code"],
            diagnostic["message"],
            Vec::from_iter(places)
        ])
    };
    diagnostics.iter().map(convert).collect()
}

#[test]
fn errors_are_those_of_validate() {
    let sandbox = Sandbox::initialised(HEAD);
    let mut client = Client::start(&sandbox);
    for mistake in [
        "a: {",
        "a: pett.id",
        "pet: length: 3",
        "pet: lenght: 3",
        "pet: id: \"x\"",
        "pet: prefix: 1\nb: 1 & 2",
        "a: $random.#Resource.random_integer & {min: 1}",
        "a: $random.random_pet",
        "a: b: [{c: pet.length & 3}]",
        "a: b: pet.id + 1",
        "a: pet & {prefix: \"x\"}",
        "a: $random.#Resource.random_pet & {prefix: pet.id}\npet: prefix: a.id",
        "pet: $lifecycle: ignore_changes: [\"lenght\"]",
        "$settings: refrsh: \"never\"",
        "$settings: pravo: \">= 99\"",
        "size: 3, a: {size: *1 | int} & {size: size}",
        "token: \"a\" @sensitve()",
    ] {
        let text = format!("{HEAD}{mistake}\n");
        let reported = comparable(&client.set("main.cue", &text));
        sandbox.write("main.cue", &text);
        assert!(!reported.is_empty(), "{mistake}");
        assert_eq!(
            reported,
            validated(&sandbox, "validate --json"),
            "{mistake}"
        );
        sandbox.write("main.cue", HEAD);
    }
    assert_eq!(
        codes(&client.set("main.cue", &format!("{HEAD}$setting: 1\n"))),
        ["specification.settings"]
    );
    assert_eq!(codes(&client.set("main.cue", HEAD)), NONE);
}

#[test]
fn nothing_is_started_opened_or_written() {
    let settings = r#"$settings: {
	state: encryption: keys: [{command: ["touch", "ran"]}]
	roots: network: redb: path: "missing.state"
}
$roots: network: name: string
$time: time.#Provider
year: ($time.#Function.rfc3339_parse & {timestamp: "not a time"}).result.year
pet: prefix: "\($roots.network.name)-\(year)"
file: $local.#Resource.local_file & {filename: "a", content: "a", file_permission: "not valid"}
"#;
    let text = HEAD.replace(
        "import (\n",
        "import (\n\t\"pravo.dev/providers/hashicorp/time\"\n",
    );
    let sandbox = Sandbox::initialised(&format!("{text}$time: time.#Provider\n"));
    let before = sandbox.files();
    let mut client = Client::with(
        &sandbox,
        sandbox
            .command("lsp")
            .env("PRAVO_CACHE_DIR", sandbox.path().join("cache")),
    );
    assert_eq!(
        client.set("main.cue", &format!("{text}{settings}")),
        [Value::Null; 0]
    );
    assert!(
        client
            .hover("main.cue", "prefix")
            .contains("(known after apply)")
    );
    assert_eq!(sandbox.files(), before);
}

#[test]
fn a_root_works_as_soon_as_it_is_initialised() {
    let sandbox = Sandbox::with(HEAD);
    let mut client = Client::start(&sandbox);
    let text = format!("{HEAD}a: pet.idd\n");
    let reported = client.set("main.cue", &text);
    assert_eq!(
        (codes(&reported), &reported[0]["range"]["start"]["line"]),
        (vec!["init.needed"], &json!(3))
    );
    assert_eq!(
        client.ask("definition", "main.cue", text.rfind("pet").unwrap())[0]["range"]["start"]["line"],
        10
    );
    sandbox.pravo("init --approve").exits(0);
    client.notify(
        "workspace/didChangeWatchedFiles",
        json!({"changes": [{"uri": client.uri("pravo.lock"), "type": 1}]}),
    );
    client.expect("main.cue", &["cue.eval"]);

    assert_eq!(
        codes(&client.set("main.cue", &format!("{HEAD}$random: $version: \"< 1\"\n"))),
        ["init.needed"]
    );
}

#[test]
fn a_tag_that_is_not_set_hides_no_other_error() {
    let tagged = r#"stage: "dev" | "prod" @tag(stage)
sizes: {dev: 1, prod: 2}
$settings: state: redb: path: "\(stage).state"
a: $random.#Resource.random_pet & {prefix: stage, length: sizes[stage]}
if stage == "prod" {b: $random.#Resource.random_pet & {prefix: "x-\(stage)"}}
"#;
    let (sandbox, text) = (Sandbox::initialised(HEAD), format!("{HEAD}{tagged}"));
    let mut client = Client::with(&sandbox, &mut sandbox.command("lsp -t of_another_root=1"));
    let reported = client.set("main.cue", &text);
    assert_eq!(codes(&reported), ["lsp.tag"], "{reported:#?}");
    assert_eq!(
        codes(&client.set("main.cue", &format!("{text}pet: lenght: 1\n"))),
        ["cue.eval", "lsp.tag"]
    );
    client.set("main.cue", &text);
    client.notify(
        "workspace/didChangeConfiguration",
        json!({"settings": {"pravo": {"tags": ["stage=prod"]}}}),
    );
    client.expect("main.cue", &[]);
    assert!(client.hover("main.cue", "prefix").contains("\"x-prod\""));
}

#[test]
fn a_shared_package_uses_the_providers_of_a_root_and_refreshes_it() {
    let shared = "package pets\n\nimport \"pravo.dev/providers/hashicorp/random\"\n\n#Pet: \
                  {\n\t$random: random.#Provider\n\tsize: int\n}\n";
    let root = "package prod\n\nimport \"example.com/demo/pets\"\n\nweb: pets.#Pet & {size: 2}\n";
    let sandbox = Sandbox::new();
    sandbox.write("cue.mod/module.cue", MODULE);
    sandbox.write("pets/pets.cue", shared);
    sandbox.write("prod/main.cue", root);
    sandbox.pravo("-C prod init --approve").exits(0);
    let mut client = Client::start(&sandbox);
    assert_eq!(client.set("pets/pets.cue", shared), [Value::Null; 0]);
    assert_eq!(
        codes(&client.set("pets/pets.cue", &format!("{shared}a: 1 & 2\n"))),
        ["cue.eval"]
    );
    client.set("pets/pets.cue", shared);
    assert_eq!(client.set("prod/main.cue", root), [Value::Null; 0]);
    assert_eq!(
        client.ask("definition", "prod/main.cue", root.find("#Pet").unwrap())[0]["uri"],
        client.uri("pets/pets.cue")
    );

    client.set("pets/pets.cue", &shared.replace("size", "count"));
    client.expect("prod/main.cue", &["cue.eval"]);
    client.notify(
        "textDocument/didClose",
        json!({"textDocument": {"uri": client.uri("pets/pets.cue")}}),
    );
    client.expect("prod/main.cue", &[]);
}

#[test]
fn policies_and_tests_are_not_part_of_the_root() {
    let sandbox = Sandbox::initialised(HEAD);
    let mut client = Client::start(&sandbox);
    let policy = "package rules\n\nimport \"pravo.dev/policy\"\n\nplan: policy.#Plan\nplan: \
                  summary: destroy: 0\n";
    assert_eq!(client.set("rules.cue", policy), [Value::Null; 0]);
    assert_eq!(
        codes(&client.set("rules.cue", &policy.replace("destroy", "destory"))),
        ["cue.eval"]
    );
    assert_eq!(
        codes(&client.set("main_test.cue", "package demo\npet: length: elsewhere\n")),
        NONE
    );
    assert_eq!(
        codes(&client.set("main_test.cue", "package demo\npet: {\n")),
        ["cue.syntax"]
    );
    assert_eq!(codes(&client.set("main.cue", HEAD)), NONE);
}

#[test]
fn files_that_are_not_open_get_diagnostics_until_the_root_is_closed() {
    let sandbox = Sandbox::initialised(HEAD);
    let mut client = Client::start(&sandbox);
    client.set("main.cue", HEAD);
    sandbox.write(
        "other.cue",
        "\u{feff}package demo\r\nb: [\"😀\", nothing]\r\n",
    );
    client.notify(
        "textDocument/didSave",
        json!({"textDocument": {"uri": client.uri("main.cue")}}),
    );
    assert_eq!(
        client.expect("other.cue", &["cue.reference"])[0]["range"]["start"],
        json!({"line": 1, "character": 10})
    );
    client.notify(
        "textDocument/didClose",
        json!({"textDocument": {"uri": client.uri("main.cue")}}),
    );
    client.expect("other.cue", &[]);
}

#[test]
fn the_limits_of_the_evaluation_apply() {
    let sandbox = Sandbox::new();
    let mut client = Client::with(&sandbox, &mut sandbox.command("lsp --eval-steps 1000"));
    let text = "package demo\nimport \"list\"\na: [for i in list.Range(0, 5000, 1) {n: i + 1}]\n";
    assert_eq!(codes(&client.set("main.cue", text)), ["cue.limit"]);
}

#[test]
fn the_inputs_of_a_terraform_module_are_checked_and_completed() {
    let text = "package demo\n\nimport \"pravo.dev/modules/net\"\n\nn: net.#Module & \
                {\n\t$source: \"./net\"\n\t$inputs: {cidr: \"a\"}\n}\n";
    let sandbox = Sandbox::with(text);
    sandbox.write(
        "net/main.tf",
        "variable \"cidr\" {\n  type = string\n}\nvariable \"zones\" {\n  default = 1\n}\n",
    );
    let mut client = Client::start(&sandbox);
    assert_eq!(client.set("main.cue", text), [Value::Null; 0]);
    assert_eq!(
        codes(&client.set("main.cue", &text.replace("cidr", "cidrr"))),
        ["specification.input"; 2]
    );
    assert_eq!(
        client.ask("codeAction", "main.cue", text.find("cidr").unwrap())[0]["title"],
        "Change to cidr"
    );
    let items = client.ask("completion", "main.cue", text.find("cidr").unwrap());
    assert!(
        items
            .as_array()
            .unwrap()
            .iter()
            .any(|item| item["label"] == "zones"),
        "{items}"
    );
}
