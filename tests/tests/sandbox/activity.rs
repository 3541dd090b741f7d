//! The record of what a provider did, and the grants that are derived from it.

use serde_json::{Value, json};

use super::*;

#[test]
fn a_refusal_is_reported_once_whatever_the_provider_does_with_it() {
    let other = Server::service("http");
    let steps = format!(r#"["GET {0}/collect", "GET {0}/collect"]"#, other.url);
    let mentions = |ran: Ran| {
        let is_report = |line: &&str| {
            line.contains("/collect") && line.contains("is not allowed for this provider")
        };
        ran.stderr.lines().filter(is_report).count()
    };
    let probe = Probe::new(&format!("a: LOOK & {{strict: true, steps: {steps}}}"));
    probe.run(INIT).exits(0);
    assert_eq!(mentions(probe.run("plan").exits(1)), 1);

    probe.declare(&format!(
        "a: LOOK & {{steps: {steps}}}, b: JOB & {{steps: {steps}, on_read: steps}}"
    ));
    for line in ["plan", "why a", APPLY, "drift"] {
        assert_eq!(mentions(probe.run(line).exits(0)), 1, "{line}");
    }
    probe
        .run("plan --json -refresh=all")
        .exits(0)
        .prints(&["provider.refused"]);
    assert!(other.take().is_empty());
}

#[test]
fn an_apply_stores_what_its_providers_did_without_secrets() {
    let probe = Probe::new(
        r#"a: LOOK & {steps: ["GET URL/items?token=abc"]}
        b: JOB & {steps: ["POST URL/items/$KEY", "write out.txt", "read missing", "read .git/config"]}"#,
    );
    probe.run(INIT).exits(0);
    let url = &probe.service.url;
    probe
        .run("plan --activity")
        .exits(0)
        .prints(&[&format!("plan   a: GET {url}/items?token=*  200")]);
    probe.run(APPLY).exits(0);

    let document: Value =
        serde_json::from_str(&probe.run("activity --json").exits(0).stdout).unwrap();
    let provider = &document["providers"][0];
    assert!(
        probe
            .read("pravo.lock")
            .unwrap()
            .contains(provider["hash"].as_str().unwrap())
    );
    assert_eq!(
        (&provider["instances"], &provider["unobserved"]),
        (&json!(["$probe"]), &json!([]))
    );
    let line = |event: &Value| {
        [
            "phase",
            "kind",
            "resource",
            "operation",
            "target",
            "outcome",
        ]
        .map(|name| event[name].as_str().unwrap())
        .join(" ")
    };
    assert_eq!(
        Vec::from_iter(provider["events"].as_array().unwrap().iter().map(line)),
        [
            &format!("plan read a GET {url}/items?token=* 200"),
            &format!("apply write b POST {url}/items/(sensitive value) 200"),
            "apply write b write out.txt ok",
            "apply read b read missing no such file or directory",
            "apply refused b read .git/config permission denied: it belongs to Git, and no \
             permission includes that",
        ]
    );
}

#[test]
fn a_purge_removes_a_secret_from_the_record() {
    let probe = Probe::new(r#"a: JOB & {steps: ["write unmarked-password", "write other"]}"#);
    probe.write("secret", "unmarked-password");
    for line in [
        INIT,
        APPLY,
        "destroy --auto-approve",
        "state prune --purge secret",
    ] {
        probe.run(line).exits(0);
    }
    let shown = probe
        .run("activity 1")
        .exits(0)
        .prints(&["write other"])
        .stdout;
    assert!(!shown.contains("unmarked"), "{shown}");
}

#[test]
fn the_derived_grants_are_enough_to_repeat_an_apply() {
    let declarations =
        r#"a: JOB & {steps: ["POST URL/items", "write out/a", "write top.txt", "read data/in"]}"#;
    let [first, second] = [(); 2].map(|()| Probe::new(declarations));
    first.write("out/a", "");
    for probe in [&first, &second] {
        probe.write("data/in", "input");
    }
    first.run(INIT).exits(0);
    first.run(APPLY).exits(0);
    let grants = first.run("grants").exits(0).prints(&[r#"
	fs: [
		{path: "data", access: "read"},
		{path: "out", access: "write"},
		{path: "top.txt", access: "write"},
	]"#]);

    second.grant(&grants.stdout);
    second.run(INIT).exits(0);
    second.run(APPLY).exits(0);
    let results = second.run("output a.results").exits(0).stdout;
    assert!(
        results.contains("input") && !results.contains("failed"),
        "{results}"
    );
}

#[test]
fn a_terraform_project_can_paste_its_grants() {
    let root = Sandbox::new();
    root.write(
        "main.tf",
        r#"provider "local" { alias = "b" }
        resource "local_file" "a" {
          filename = "a/file"
          content  = "a"
        }
        resource "local_file" "b" {
          provider = local.b
          filename = "b/file"
          content  = "b"
        }"#,
    );
    root.pravo(INIT).exits(0);
    root.pravo(APPLY).exits(0);
    let grants = root.pravo("grants").exits(0).prints(&[
        "$terraform: $allow: local: {",
        r#"$terraform: $allow: "local.b": {"#,
    ]);
    root.write("pravo.cue", format!("package demo\n{}", grants.stdout));
    root.pravo("init --prune")
        .exits(0)
        .says(&["fs write on the root directory"]);
    root.pravo("destroy --auto-approve").exits(0);
    root.pravo(APPLY).exits(0).prints(&["2 added"]);
}

#[test]
fn the_record_of_a_plan_outlasts_saving_and_failing() {
    let probe = Probe::new(r#"a: LOOK & {steps: ["write .git/hooks/pre-commit"]}"#);
    for line in [INIT, APPLY, "plan --out saved.plan", "apply saved.plan"] {
        probe.run(line).exits(0);
    }
    probe
        .run("activity 2")
        .exits(0)
        .prints(&["Refused: 1", "plan   a: write .git/hooks/pre-commit"]);
    assert_eq!(
        probe
            .run("state log")
            .exits(0)
            .stdout
            .matches("apply")
            .count(),
        2
    );

    probe.declare(r#"a: LOOK & {strict: true, steps: ["write .git/config"]}"#);
    let failed = probe.run("plan --activity --json").exits(1).stdout;
    let document: Value = serde_json::from_str(&failed).unwrap();
    assert_eq!(document["activity"][0]["events"][0]["kind"], "refused");
}

#[test]
fn a_granted_host_is_not_masked_in_a_refusal() {
    let probe = Probe::new(
        r#"a: LOOK & {steps: ["POST URL/search"]}
        b: JOB & {steps: ["POST URL/hook/plum-lantern"] @sensitive()}"#,
    );
    probe.run(INIT).exits(0);
    probe.run(APPLY).exits(0);
    let refused = format!("plan   a: POST {}/search", probe.service.url);
    let shown = probe.run("activity").exits(0).prints(&[&refused]).stdout;
    assert!(!shown.contains("plum-lantern"), "{shown}");
}
