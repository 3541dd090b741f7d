//! A binary that is no provider or misbehaves gives a clear error, and nothing is lost.

use std::os::unix::fs::PermissionsExt as _;

use pravo_tests::support::binaries::executable;

use super::*;

const INIT: &str = "init --approve --provider-dir mirror";

/// A root whose mirror has these bytes as its provider.
fn with_program(bytes: &[u8]) -> Sandbox {
    let sandbox = root("faulty", "");
    let file = executable(&sandbox.path().join("mirror"), "faulty");
    sandbox.write(file.to_str().unwrap(), bytes);
    std::fs::set_permissions(file, std::fs::Permissions::from_mode(0o755)).unwrap();
    sandbox
}

fn faulty() -> Sandbox {
    with_program(&std::fs::read(env!("CARGO_BIN_EXE_faulty-provider")).unwrap())
}

/// Fails with these texts. `--nocapture` shows the whole message.
#[track_caller]
fn fails(ran: Ran, texts: &[&str]) {
    let stderr = ran.exits(1).says(texts).stderr;
    assert!(
        !stderr.contains('\x1b') && stderr.len() < 8 << 10,
        "{stderr}"
    );
    println!("{stderr}");
}

#[test]
fn a_file_that_is_no_provider() {
    for (bytes, cause) in [
        (&b"<html>Not found</html>"[..], "it is not a program"),
        (b"MZ\x90\0\x03\0\0\0", "it is built for windows"),
        (
            b"#!/bin/sh\nexit 3\n",
            "it ended without a handshake (exit status: 3)",
        ),
        (b"#!/no/such/shell\n", "interpreter"),
    ] {
        let sandbox = with_program(bytes);
        fails(
            sandbox.pravo(INIT),
            &[
                "test/faulty 1.0.0",
                "terraform-provider-faulty_v1.0.0",
                cause,
            ],
        );
        assert_eq!(sandbox.read("pravo.lock"), None);
    }
}

#[test]
fn a_start_that_fails() {
    let sandbox = faulty();
    for (fault, cause) in [
        ("magic", "the magic cookie is wrong"),
        ("chatter", "Welcome!\" instead of a handshake"),
        ("endless-line", "instead of a handshake"),
        ("protocol-4", "plugin protocol 4"),
        ("no-socket", "connecting to it failed"),
        ("no-certificate", "TF_DISABLE_PLUGIN_TLS"),
        (
            "other-certificate",
            "its certificate does not match the one in its handshake",
        ),
        ("crash", "crashed in GetProviderSchema"),
        ("invalid-schema", "invalid schema: faulty_object: fault:"),
    ] {
        fails(
            run(sandbox.command(INIT).env("FAULTY_START", fault)),
            &["test/faulty", cause],
        );
    }
    fails(
        run(sandbox
            .command(INIT)
            .env("FAULTY_START", "slow")
            .env("PRAVO_PLUGIN_START_TIMEOUT", "100ms")),
        &["did not answer within 100ms"],
    );
    assert_eq!(sandbox.read("pravo.lock"), None);
    run(sandbox.command(INIT).env("FAULTY_START", "immortal")).exits(0);
}

/// Faults after which pravo cannot know what the provider did.
const BROKEN_ANSWERS: [(&str, &str); 6] = [
    ("crash", "panic: crashed on request"),
    ("huge", "more than the limit of 256 MiB"),
    ("cut", "returned an invalid response"),
    ("protobuf", "returned an invalid response"),
    ("msgpack", "cannot be decoded"),
    ("nothing", "neither a value nor an error"),
];

fn with_fault(sandbox: &Sandbox, fault: &str) {
    rewrite(
        sandbox,
        &format!(
            "good: $p.#Resource.faulty_object & {{}}\nbad: $p.#Resource.faulty_object & {{fault: \
             {fault:?}, $depends_on: [good]}}"
        ),
    );
}

#[test]
fn a_broken_answer_to_a_plan_or_a_read_changes_nothing() {
    let sandbox = faulty();
    sandbox.pravo(INIT).exits(0);
    for (fault, cause) in BROKEN_ANSWERS
        .into_iter()
        .chain([("contradiction", "contradicts the configuration")])
    {
        with_fault(&sandbox, &format!("plan {fault}"));
        fails(sandbox.pravo(APPLY), &["bad", "test/faulty", cause]);
    }
    with_fault(&sandbox, "read unknown");
    prints(sandbox.pravo(APPLY), "2 added");
    fails(sandbox.pravo(SETTLED), &["bad", "unknown"]);
    assert_eq!(sandbox.pravo("state list").stdout, "bad\ngood\n");
}

#[test]
fn a_broken_answer_to_a_create_is_remembered() {
    let sandbox = faulty();
    sandbox.pravo(INIT).exits(0);
    let create = |fault: &str, cause| {
        let _ = std::fs::remove_file(sandbox.path().join("pravo.state"));
        sandbox.pravo("state create").exits(0);
        with_fault(&sandbox, &format!("apply {fault}"));
        fails(sandbox.pravo(APPLY), &["bad", "test/faulty", cause]);
        prints(sandbox.pravo("state list"), "good\n");
        sandbox.pravo("plan")
    };
    for (fault, cause) in BROKEN_ANSWERS {
        create(fault, cause)
            .exits(1)
            .says(&["bad: ", "the object may exist"]);
    }
    for (fault, cause) in [("contradiction", "another"), ("unknown", "unknown")] {
        prints(create(fault, cause), "1 to add, 0 to change, 1 to destroy");
    }
}

#[test]
fn rare_but_valid_answers_work() {
    let sandbox = faulty();
    rewrite(
        &sandbox,
        "it: $p.#Resource.faulty_object & {fault: \"apply json\", group: text: \"a\", map: b: \
         text: \"c\"}",
    );
    for line in [INIT, APPLY, SETTLED] {
        run(sandbox.command(line).env("FAULTY_START", "optional-schema")).exits(0);
    }
}
