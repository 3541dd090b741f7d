//! `pravo init` and `pravo provider docs`, on components and on Terraform's binaries.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use pravo_tests::support::binaries::{executable, mirror};
use pravo_tests::support::sandbox::{Ran, Sandbox};

const INIT: &str = "init --approve --provider-dir mirror";

fn root(package: &str, body: &str) -> Sandbox {
    Sandbox::with(&format!(
        "package demo\n\nimport p \"pravo.dev/providers/{package}\"\n\n$p: p.#Provider\n{body}\n"
    ))
}

/// A root with a mirror of its own, in which `test/framework` is this program.
fn with_program(program: &[u8], body: &str) -> Sandbox {
    let sandbox = root("test/framework", body);
    let path = executable(&sandbox.path().join("mirror"), "framework");
    sandbox.write(path.to_str().unwrap(), program);
    fs::set_permissions(path, fs::Permissions::from_mode(0o755)).unwrap();
    sandbox
}

fn with_fixture(body: &str) -> Option<Sandbox> {
    let mirror = mirror()?;
    let sandbox = root("test/framework", body);
    let path = executable(&sandbox.path().join("mirror"), "framework");
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::os::unix::fs::symlink(executable(mirror, "framework"), path).unwrap();
    Some(sandbox)
}

#[test]
fn check_installs_and_never_writes_the_lock_file() {
    let sandbox = root("hashicorp/random", "");
    sandbox
        .pravo("init --check")
        .exits(1)
        .says(&["there is no pravo.lock", "hashicorp/random is not locked"]);
    assert_eq!(sandbox.read("pravo.lock"), None);
    sandbox.pravo("init").exits(0);
    let lock = sandbox.read("pravo.lock").unwrap().replace('\n', "\r\n");
    sandbox.write("pravo.lock", &lock);
    fs::remove_dir_all(sandbox.path().join(".pravo")).unwrap();
    sandbox.pravo("init --check").exits(0);
    sandbox.pravo("plan").exits(0);
    sandbox.write(
        "main.cue",
        sandbox.read("main.cue").unwrap() + "$p: $allow: env: [\"TOKEN\"]\n",
    );
    sandbox
        .pravo("init --check")
        .exits(1)
        .says(&["out of date", "may read the environment variable TOKEN"]);
    assert_eq!(sandbox.read("pravo.lock"), Some(lock));
    assert!(
        sandbox
            .pravo("init --approve")
            .exits(0)
            .stdout
            .contains("may read the environment variable TOKEN (approved)")
    );
}

#[test]
fn a_program_that_is_no_provider_is_not_locked() {
    for program in [
        &b"#!/bin/sh\necho hello\n"[..],
        b"#!/bin/sh\necho '1|4|unix|none|netrpc|'\n",
        b"\xcf\xfa\xed\xfe\x0c\0\0\x01",
        b"",
    ] {
        let sandbox = with_program(program, "");
        sandbox
            .pravo("init --provider-dir mirror")
            .exits(1)
            .says(&["Nothing was approved"]);
        sandbox
            .pravo(INIT)
            .exits(1)
            .says(&["terraform-provider-framework_v1.0.0"]);
        assert!(
            !sandbox.path().join("pravo.lock").exists() && !sandbox.path().join(".pravo").exists()
        );
    }
}

#[test]
fn a_binary_is_hashed_only_after_it_has_changed() {
    let Some(sandbox) = with_fixture("a: $p.#Resource.trace_object & {name: \"a\"}") else {
        return;
    };
    let logged = |line: &str| {
        Ran::from(
            sandbox
                .command(line)
                .env("PRAVO_LOG", "pravo_registry=debug")
                .output()
                .unwrap(),
        )
    };
    let hashings = |ran: Ran| ran.stderr.matches("hashing a provider package").count();
    sandbox.pravo(INIT).exits(0);
    sandbox.pravo("apply --auto-approve").exits(0);
    assert_eq!(
        ["init --check", "plan -refresh=all"].map(|line| hashings(logged(line).exits(0))),
        [0, 0]
    );
    fs::write(
        executable(&sandbox.path().join("mirror"), "framework").with_file_name("added"),
        "",
    )
    .unwrap();
    assert_eq!(hashings(logged("plan").exits(0)), 0);
    assert_eq!(
        hashings(
            logged("plan -refresh=all")
                .exits(1)
                .says(&["is not the package that pravo.lock pins"])
        ),
        1
    );
}

#[test]
fn a_binary_that_is_large_is_announced_while_it_is_hashed() {
    let Some(sandbox) = with_fixture("") else {
        return;
    };
    let padding = executable(&sandbox.path().join("mirror"), "framework").with_file_name("padding");
    fs::File::create(padding)
        .unwrap()
        .set_len(50_000_000)
        .unwrap();
    let init = sandbox.pravo(INIT).exits(0);
    assert_eq!(
        init.stderr.matches("Verifying test/framework (").count(),
        1,
        "{}",
        init.stderr
    );
}

#[test]
fn a_binary_stays_locked_while_the_state_needs_it() {
    let Some(sandbox) = with_fixture("a: $p.#Resource.trace_object & {name: \"a\"}") else {
        return;
    };
    sandbox.pravo(INIT).exits(0);
    sandbox.pravo("apply --auto-approve").exits(0);
    sandbox.write("main.cue", "package demo\n");
    sandbox.pravo("init --check").exits(0);
    assert!(
        sandbox
            .pravo("apply --auto-approve")
            .exits(0)
            .stdout
            .contains("1 destroyed")
    );
    sandbox
        .pravo("init --check")
        .exits(0)
        .says(&["test/framework is not used"]);
}

#[test]
fn a_binary_is_asked_for_its_schema_with_its_variables() {
    let body =
        r#"$p: $allow: env: ["HIDE_NAME"], a: $p.#Resource.trace_object & {name: "s3cret-name"}"#;
    let Some(sandbox) = with_fixture(body) else {
        return;
    };
    sandbox.pravo(INIT).exits(0);
    // Whether the plan shows the name, and how many schemas have been fetched so far.
    let plan = |name: &str, value: &str| {
        let ran = Ran::from(sandbox.command("plan").env(name, value).output().unwrap()).exits(0);
        (
            ran.stdout.contains("s3cret-name"),
            fs::read_dir(sandbox.path().join(".pravo/schemas"))
                .unwrap()
                .count(),
        )
    };
    assert_eq!(plan("UNRELATED", "true"), (true, 1));
    assert_eq!(plan("HIDE_NAME", "true"), (false, 2));
    assert_eq!(plan("HIDE_NAME", "false"), (true, 3));
    assert_eq!(plan("FRAMEWORK_HIDE", "true"), (false, 4));
    assert_eq!(plan("FRAMEWORK_TOKEN", "the-first-token"), (true, 5));
    assert_eq!(plan("FRAMEWORK_TOKEN", "the-second-token"), (true, 5));
}

#[test]
fn docs_show_a_binary_s_types() {
    let Some(sandbox) = with_fixture("") else {
        return;
    };
    sandbox.pravo(INIT).exits(0);
    for (command, expected) in [
        ("docs test/framework", "resources:\n  trace_object\n"),
        (
            "docs test/framework trace_object",
            "replace_on: string (optional, forces replacement)",
        ),
        (
            "docs test/framework trace_object",
            "$import: {…} with:\n  key: string (required)",
        ),
        ("docs test/framework join", "result: string"),
        ("inspect test/framework --json", "\"trace_shapes\":{"),
    ] {
        let stdout = sandbox
            .pravo(&format!("provider {command}"))
            .exits(0)
            .stdout;
        assert!(stdout.contains(expected), "no {expected:?} in:\n{stdout}");
    }
    sandbox
        .pravo("provider docs test/framework trace_objet")
        .exits(1)
        .says(&["did you mean trace_object?"]);
}

#[test]
fn another_version_of_a_bundled_provider_needs_a_source_and_not_an_upgrade() {
    let sandbox = root("hashicorp/tls", r#"$p: $version: "99.0.0""#);
    let refused = sandbox
        .pravo("init --upgrade")
        .exits(1)
        .says(&[r#"$source: "terraform://hashicorp/tls""#]);
    assert!(!refused.stderr.contains("--upgrade"), "{}", refused.stderr);
}
