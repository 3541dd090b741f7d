//! The history and the comment on a pull request name the releases of providers.

use super::*;

const NEEDS: &str = r#"{"env": ["DEPLOY_KEY"]}"#;

/// The numbers of the transactions that `state log` prints with these options.
fn logged(probe: &Probe, options: &str) -> Vec<String> {
    let log = probe.run(&format!("state log {options}")).exits(0).stdout;
    log.lines()
        .map(|line| line.split(' ').next().unwrap().to_owned())
        .collect()
}

#[test]
fn the_log_finds_the_applies_of_a_release_even_without_requests_or_changes() {
    let probe = Probe::new(r#"a: JOB & {steps: ["echo one"]}"#);
    for version in ["1.4.1", "1.4.2", "1.5.0"] {
        probe.release(version, NEEDS);
        probe.run("init --upgrade --approve").exits(0);
        probe.run("plan --out saved.plan").exits(0);
        probe.run("apply saved.plan").exits(0);
    }

    assert_eq!(logged(&probe, "--provider test/probe@1.4.2"), ["2"]);
    assert_eq!(logged(&probe, "--provider test/probe"), ["3", "2", "1"]);
    for spelling in [
        "probe@v1.4.2",
        "v1.4.2",
        "pravo.dev/providers/test/probe@1.4.2",
        "registry.terraform.io/test/probe@1.4.2",
        "terraform://registry.terraform.io/Test/probe@1.4.2",
        "file:probe.wasm@1.4.2",
    ] {
        let found = logged(&probe, &format!("--provider {spelling}"));
        assert_eq!(found, ["2"], "{spelling}");
    }
    for absent in ["test/other", "other/probe", "robe", "test/probe@1.4.3"] {
        assert_eq!(logged(&probe, &format!("--provider {absent}")), [""; 0]);
        for format in ["", " --json"] {
            probe
                .run(&format!("state log --provider {absent}{format}"))
                .exits(0)
                .says(&[
                    &format!("no provider matches {absent} in 3 transactions"),
                    "Providers that ran: test/probe@1.4.1, test/probe@1.4.2, test/probe@1.5.0",
                    "Transactions with no record of their providers: 0",
                ]);
        }
    }
    probe
        .run("state log --provider test/probe@1.4")
        .says(&["write a whole version"]);
    probe
        .run("state log --all")
        .exits(0)
        .prints(&["test/probe@1.4.2"]);
    probe
        .run("activity 2")
        .exits(0)
        .prints(&["$probe: test/probe 1.4.2", "Source: file:probe.wasm"]);
    for line in ["state log --json", "activity 2 --json"] {
        probe
            .run(line)
            .exits(0)
            .prints(&[r#""1.4.2""#, "file:probe.wasm"]);
    }
}

#[test]
fn the_log_has_the_release_of_an_apply_that_was_killed() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let host = listener.local_addr().unwrap();
    let probe = Probe::new(&format!(r#"a: JOB & {{steps: ["POST http://{host}/"]}}"#));
    probe.release(
        "1.4.2",
        &format!(r#"{{"net": [{{"host": "{host}", "private": true}}]}}"#),
    );
    probe.run(INIT).exits(0);

    let mut apply = probe
        .command(APPLY)
        .stdout(std::process::Stdio::null())
        .spawn()
        .unwrap();
    let _request = listener.accept().unwrap();
    apply.kill().unwrap();
    apply.wait().unwrap();
    assert_eq!(logged(&probe, "--provider test/probe@1.4.2"), ["1"]);
}

#[test]
fn a_comment_shows_a_new_release_although_the_plan_is_empty() {
    let probe = Probe::new(r#"a: JOB & {steps: ["echo one"]}"#);
    let comment = |variables: &[(&str, &str)]| {
        probe.run_with("plan --out saved.plan", variables).exits(0);
        probe
            .run("show saved.plan --markdown")
            .exits(0)
            .prints(&["No changes."])
    };
    probe.release("1.0.0", r#"{"clock": true}"#);
    probe.run(INIT).exits(0);
    probe.run(APPLY).exits(0);
    let unchanged = comment(&[]).prints(&["### No changes.\n"]);
    assert!(!unchanged.stdout.contains("test/probe"));
    probe.run("plan --target a --out part.plan").exits(0);
    probe
        .run("show part.plan --markdown")
        .prints(&["### No changes in the part that was planned.\n"]);
    let target = Sandbox::new();
    target.write("pravo.lock", probe.read("pravo.lock").unwrap());
    let approvals = target.path().join("pravo.lock");
    let pull_request = [("PRAVO_APPROVALS", approvals.to_str().unwrap())];

    // The target branch shows that the permission is not new, which the history cannot.
    probe.release("1.1.0", r#"{"clock": true}"#);
    probe.run("init --upgrade").exits(0);
    comment(&[]).prints(&[
        "`test/probe 1.0.0 → 1.1.0`",
        "### No changes to resources, but providers have changed.\n",
        "`test/probe has these permissions in all (without PRAVO_APPROVALS,",
        "`test/probe may read the clock`",
    ]);
    probe.run("plan ./... --out all.plan").exits(0);
    probe.run("show all.plan --markdown").exits(0).prints(&[
        "## No changes to resources, but providers have changed in 1 root.\n",
        "`test/probe 1.0.0 → 1.1.0`",
    ]);
    let compared = comment(&pull_request).prints(&[
        "`test/probe 1.0.0 → 1.1.0`",
        "`test/probe has no new permissions`",
    ]);
    assert!(!compared.stdout.contains("clock"));

    // A pull request may add a bundled provider, all of whose permissions are then new.
    let local = r#"package demo
        import "pravo.dev/providers/hashicorp/local"
        $local: local.#Provider"#;
    probe.write("local.cue", local);
    probe.run("init").exits(0);
    comment(&pull_request).prints(&[
        "`hashicorp/local has these new permissions:`\n- `hashicorp/local may read the root",
        "cannot write pravo's own files",
    ]);
    probe.write("local.cue", "package demo");

    // Other code under the same version is a change too.
    probe.release("1.0.0", "{}");
    probe.run("init --upgrade").exits(0);
    comment(&pull_request).prints(&["test/probe 1.0.0 (sha256:", ") → 1.0.0 (sha256:"]);
}
