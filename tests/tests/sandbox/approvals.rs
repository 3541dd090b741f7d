//! Declining a need, and narrowing a lock file.

use super::*;

const SHOW_KEY: &str = r#"a: LOOK & {steps: ["echo $KEY"]}, b: JOB & {steps: a.results}"#;
const DECLINE: &str = "$allow: env: []";

#[test]
fn a_declined_need_comes_back_only_with_an_approval() {
    let probe = Probe::new(SHOW_KEY);
    probe.grant(DECLINE);
    probe
        .run(INIT)
        .exits(0)
        .prints(&["does not get what $allow replaces: env DEPLOY_KEY"]);
    assert!(!probe.run("plan").exits(0).stdout.contains(KEY));
    let target = Sandbox::new();
    target.write("pravo.lock", probe.read("pravo.lock").unwrap());
    let approvals = target.path().join("pravo.lock");
    let pull_request = [("PRAVO_APPROVALS", approvals.to_str().unwrap())];

    let second = r#"c: $two.#Data.probe_look & {steps: ["echo $KEY"]}"#;
    for (grant, declarations) in [
        ("", SHOW_KEY.to_owned()),
        (DECLINE, format!("$two: probe.#Provider, {second}")),
        (
            DECLINE,
            format!("#Base: probe.#Provider, $two: #Base, {second}"),
        ),
    ] {
        probe.write("pravo.lock", target.read("pravo.lock").unwrap());
        probe.grant(grant);
        probe.declare(&declarations);
        probe.run("plan").exits(1).says(&["env DEPLOY_KEY"]);
        probe
            .run("init --check")
            .exits(1)
            .says(&["may read the environment variable DEPLOY_KEY"]);
        probe
            .run_with("plan", &pull_request)
            .exits(1)
            .says(&["env DEPLOY_KEY"]);
        probe.run(INIT).exits(0);
        probe.run("plan").exits(0);
        probe
            .run_with("plan", &pull_request)
            .exits(1)
            .says(&["does not approve: env DEPLOY_KEY"]);
    }
}

#[test]
fn a_wider_lock_file_stays_valid_until_it_is_pruned() {
    let probe = Probe::new(SHOW_KEY);
    probe.write(
        "prod.cue",
        r#"@if(prod)
        package demo
        import "pravo.dev/providers/hashicorp/random"
        $random: random.#Provider
        $probe: $allow: clock: true"#,
    );
    probe.run("init --approve -t prod").exits(0);
    let wide = probe.read("pravo.lock");
    probe.grant(DECLINE);
    let unused = [
        "hashicorp/random is not used",
        "test/probe: env DEPLOY_KEY",
        "test/probe: clock",
    ];
    for line in ["init --check", "init"] {
        probe
            .run(line)
            .exits(0)
            .says(&unused)
            .says(&["pravo init --prune"]);
    }
    assert_eq!(probe.read("pravo.lock"), wide);
    assert!(!probe.run("plan -t prod").exits(0).stdout.contains(KEY));

    probe.run("init --prune").exits(0).says(&unused);
    assert_eq!(probe.run("init --check").exits(0).stderr, "");
    probe.grant("");
    probe.run("plan").exits(1).says(&["env DEPLOY_KEY"]);
}

#[test]
fn a_schema_is_requested_with_the_variables_that_an_instance_gets() {
    let probe = Probe::new(SHOW_KEY);
    let off = [("DEPLOY_KEY", "off")];
    probe.run(INIT).exits(0);
    probe.run("validate").exits(0);
    probe
        .run_with("validate", &off)
        .exits(1)
        .says(&["probe_look"]);
    probe.grant(DECLINE);
    probe.run_with("validate", &off).exits(0);
}
