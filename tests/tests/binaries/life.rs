//! Objects of both SDKs, from their creation to their deletion.

use super::*;

fn both(body: &str) -> impl Iterator<Item = Sandbox> {
    ["framework", "sdk"]
        .into_iter()
        .filter_map(|name| fixture(name, LOGGING, body))
}

fn object(fields: &str) -> String {
    format!("it: $p.#Resource.trace_object & {{{fields}}}\nout: it.output")
}

#[test]
fn create_update_replace_destroy() {
    for sandbox in both("") {
        for (fields, done) in [
            (
                r#"name: "a", behavior: "flood", secret_wo: "unstored""#,
                "1 added, 0 changed, 0 destroyed",
            ),
            (r#"name: "b""#, "0 added, 1 changed, 0 destroyed"),
            (
                r#"name: "c", replace_on: "x""#,
                "1 added, 0 changed, 1 destroyed",
            ),
        ] {
            rewrite(&sandbox, &object(fields));
            prints(sandbox.pravo(APPLY), done);
            sandbox.pravo(SETTLED).exits(0);
        }
        assert_eq!(output(&sandbox, "out"), r#""c""#);
        prints(sandbox.pravo("destroy --auto-approve"), "1 destroyed");
    }
}

#[test]
fn import_by_id_and_by_identity() {
    let body = r#"
a: $p.#Resource.trace_object & {name: "imported", $import: "one"}
b: $p.#Resource.trace_object & {name: "imported", $import: key: "two"}
ids: [a.id, b.id]"#;
    for sandbox in both(body) {
        sandbox.pravo("plan").exits(1).says(&["No such object"]);
        sandbox.write("out/log", "+ one\n+ two\n");
        prints(sandbox.pravo(APPLY), "2 imported");
        assert_eq!(output(&sandbox, "ids"), r#"["one","two"]"#);
        sandbox.pravo(SETTLED).exits(0);
    }
}

const SHAPES: &str = r#"
it: $p.#Resource.trace_shapes & {
	text:  "Text"
	ratio: 0.1
	list: ["e\u0301", "\u00e9"]
	set: ["f", "e\u0301"]
	map: "e\u0301": *"e\u0301" | string
	settings: {zone: "a", rule: [{port: 1}]}
	list_block: [{port: 2}, {port: 1, protocol: "udp"}]
	set_block: [{port: 2}, {port: 1}]
}
bare: $p.#Resource.trace_shapes & {}
"#;

#[test]
fn every_construct_of_the_framework_settles() {
    let more = r#"it: {
	big: 123456789012345678901234567890.5
	object: pair: ["a", 1]
	anything: {a: [1, "b", null], c: {d: true}}
	single_nested: port: 1
	list_nested: [{port: 1}]
	set_nested: [{port: 2}, {port: 1}]
	map_nested: a: port: 1
}"#;
    let Some(sandbox) = fixture("framework", LOGGING, &format!("{SHAPES}{more}")) else {
        return;
    };
    prints(sandbox.pravo(APPLY), "2 added");
    sandbox.pravo(SETTLED).exits(0);
    // Another configuration of the provider has everything planned again.
    sandbox.write("more.cue", "package demo\n$p: refuse: false");
    sandbox.pravo(SETTLED).exits(0);
}

#[test]
fn every_construct_of_the_old_sdk_settles() {
    let Some(sandbox) = fixture(
        "sdk",
        LOGGING,
        &format!("{SHAPES}it: ingress: [{{port: 1}}]"),
    ) else {
        return;
    };
    prints(sandbox.pravo(APPLY), "2 added");
    sandbox.write("more.cue", "package demo\n$p: refuse: false");
    sandbox.pravo(SETTLED).exits(0);
    sandbox.write("more.cue", "package demo\nit: map: \"e\\u0301\": \"other\"");
    prints(sandbox.pravo(APPLY), "1 added, 0 changed, 1 destroyed");
}

#[test]
fn the_timeouts_block_limits_an_apply() {
    let Some(sandbox) = fixture(
        "sdk",
        LOGGING,
        &object(r#"name: "a", behavior: "hang", timeouts: create: "10ms""#),
    ) else {
        return;
    };
    sandbox
        .pravo(APPLY)
        .exits(1)
        .says(&["Gave up: context deadline exceeded"]);
}

#[test]
fn functions_ephemerals_and_provider_meta() {
    let body = r#"
$p: provider_meta: module: "mine"
data:  $p.#Data.trace_log & {}
token: $p.#Ephemeral.trace_token & {}
it:    $p.#Resource.trace_object & {name: "a", secret_wo: token.value}
out: [data.module, ($p.#Function.join & {separator: "-", parts: ["a", "b"]}).result, ($p.#Function.join & {separator: "-", parts: []}).result]"#;
    let Some(sandbox) = fixture("framework", LOGGING, body) else {
        return;
    };
    sandbox.pravo(APPLY).exits(0);
    assert_eq!(output(&sandbox, "out"), r#"["mine","a-b",""]"#);
    let log = sandbox.read("out/log").unwrap();
    assert!(
        log.contains("secret short-lived")
            && log.matches("open").count() == log.matches("close").count(),
        "{log}"
    );
    assert!(
        !sandbox
            .pravo("state show it")
            .exits(0)
            .stdout
            .contains("short-lived")
    );
}
