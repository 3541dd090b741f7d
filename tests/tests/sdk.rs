//! The SDK's hooks in the real sandbox, and what its macros refuse to compile.

mod common_crates;
mod declarations;
mod failed_changes;

use std::process::Command;

use pravo_tests::support::guest;
use pravo_tests::support::sandbox::{Ran, Sandbox, repository};

const APPLY: &str = "apply --auto-approve";

fn root(account: &str, disk: &str) -> String {
    let component = guest::component("hooks").display();
    format!(
        r#"package site
import "pravo.dev/providers/test/hooks"
$hooks: hooks.#Provider & {{$source: "file:{component}", quota: 10, {account}}}
disk: $hooks.#Resource.hooks_disk & {{{disk}}}
"#
    )
}

#[test]
fn a_check_with_the_configuration_runs_in_the_plan() {
    let sandbox = Sandbox::initialised(&root("", "size: 11"));
    sandbox.pravo("validate").exits(0);
    sandbox
        .pravo("plan")
        .exits(1)
        .says(&["Too large", "The quota is 10.", "size: 11"]);
}

#[test]
fn the_plan_hook_runs_beside_unknowns_that_it_does_not_read() {
    let other = r#"other: $hooks.#Resource.hooks_disk & {size: 3, zone: disk.steps, tags: ["a", disk.steps]}"#;
    let sandbox = Sandbox::initialised(&(root("", "size: 1") + other));
    let Ran { stdout, stderr, .. } = sandbox.pravo(APPLY).exits(0);
    assert!(
        stdout.contains("+ left  = 7") && stderr.is_empty(),
        "{stdout}{stderr}"
    );
}

#[test]
fn private_data_passes_through_every_step() {
    let sandbox = Sandbox::initialised(&root("", "size: 1"));
    sandbox.pravo(APPLY).exits(0);
    sandbox.write("main.cue", root("", "size: 2"));
    sandbox.pravo("plan --out saved").exits(0);
    sandbox.pravo("apply saved").exits(0);
    sandbox.pravo("destroy --auto-approve").exits(0).says(&[
        "The data will be lost",
        "/plan/create/read/plan/update/read/plan_delete/delete",
    ]);
}

#[test]
fn listed_objects_are_recognised_and_imported() {
    // An object that is only read is not managed.
    let users = r#"ann: $hooks.#Resource.hooks_user & {name: "ann"}
        reader: $hooks.#Data.hooks_user & {name: "bea"}"#;
    let sandbox = Sandbox::initialised(&(root("", "size: 1") + users));
    sandbox.pravo(APPLY).exits(0);
    let query = |options: &[&str]| {
        Ran::from(
            sandbox
                .command("query hooks_user")
                .args(options)
                .output()
                .unwrap(),
        )
    };
    assert_eq!(
        query(&["--limit", "2"]).exits(0).stdout,
        "ann  \"users/ann\"  managed as ann\nbea  \"users/bea\"\n"
    );
    assert_eq!(
        query(&["--filter", r#"prefix: "bo""#]).exits(0).stdout,
        "bob  \"users/bob\"\n"
    );
    query(&["--filter", r#"prefix: """#])
        .exits(1)
        .says(&["at least 1"]);
    query(&["--filter", "age: 1"])
        .exits(1)
        .says(&["the filter of hooks_user"]);
    sandbox
        .pravo("query hooks_disk")
        .exits(1)
        .says(&["a hooks_disk without an identity"]);

    let generated = query(&["--import"]).exits(0).stdout;
    assert!(!generated.contains("hunter2"), "{generated}");
    sandbox.write("users.cue", generated);
    let applied = sandbox.pravo(APPLY).exits(0).stdout;
    assert!(
        applied.contains("2 imported, 0 added, 0 changed"),
        "{applied}"
    );
    assert_eq!(query(&["--import"]).exits(0).stdout, "package site\n");
}

#[test]
fn a_refused_deletion_fails_the_plan() {
    let sandbox = Sandbox::initialised(&root("locked: true", "size: 1"));
    sandbox.pravo(APPLY).exits(0);
    sandbox
        .pravo("plan --destroy")
        .exits(1)
        .says(&["The account is locked"]);
    let replaced = root("locked: true", r#"size: 1, zone: "b""#);
    let (removed, _) = replaced.split_once("disk:").unwrap();
    for main in [removed, &replaced] {
        sandbox.write("main.cue", main);
        sandbox
            .pravo("plan")
            .exits(1)
            .says(&["The account is locked"]);
    }
}

#[test]
fn a_type_sets_the_time_limit_of_its_apply() {
    let sandbox = Sandbox::initialised(&root("", "size: 1, hangs: true"));
    let output = sandbox
        .command(APPLY)
        .env("PRAVO_LIMIT_WALL_CLOCK", "3s")
        .output()
        .unwrap();
    Ran::from(output).exits(1).says(&["wall-clock limit of 4s"]);
}

/// A derive, what follows it, and what the compiler says on that line.
const MISTAKES: &[(&str, &str, &str)] = &[
    (
        "Resource",
        "struct S { #[pravo(required, default = 1)] a: i64 }",
        "error: `required` and `default` are mutually exclusive",
    ),
    (
        "Resource",
        "struct S { #[pravo(optional, write_only, replace)] a: i64 }",
        "error: `write_only` and `replace` are mutually exclusive",
    ),
    (
        "Resource",
        "struct S { a: i64 }",
        "error: this attribute can never be set",
    ),
    (
        "Resource",
        "struct S { #[pravo(optional, secret)] a: i64 }",
        "error: unknown option: a field accepts",
    ),
    (
        "Resource",
        "struct S { #[pravo(flatten, optional)] a: Cell }",
        "error: `flatten` cannot be combined",
    ),
    (
        "Resource",
        "struct S { #[pravo(block, sensitive)] a: Cell }",
        "error: `block` and `sensitive` are mutually exclusive",
    ),
    (
        "Resource",
        "struct S { #[pravo(block)] a: String }",
        "a block must be a #[derive(Nested)] struct",
    ),
    (
        "Resource",
        "struct S { #[pravo(required)] a: Vec<Vec<Cell>> }",
        "options do not work in a collection of collections",
    ),
    (
        "Resource",
        "struct S { #[pravo(required)] a: char }",
        "`char` cannot be the type of an attribute",
    ),
    (
        "Resource",
        r#"struct S { #[pravo(optional, default = "x")] a: i64 }"#,
        "error[E0277]",
    ),
    (
        "Resource",
        r#"struct S { #[pravo(optional, validate = validators::matches("x"))] a: i64 }"#,
        "error[E0277]",
    ),
    (
        "Resource",
        "#[pravo(plan_reads(b))] struct S {}",
        "error: the struct has no such field",
    ),
    (
        "Resource",
        r#"#[pravo(timeout = "2d")] struct S {}"#,
        "error: the timeout must be between",
    ),
    (
        "Resource",
        "struct S { #[pravo(required, path)] a: String }",
        "error: `path` requires `identity`",
    ),
    (
        "Resource",
        "struct S { #[pravo(required, identity, equivalent = |a, b| a == b)] a: i64 }",
        "error: `identity` and `equivalent` are mutually exclusive",
    ),
    (
        "Newtype",
        "struct S(u8, u8);",
        "error: a newtype is a struct with one field",
    ),
    (
        "Clone",
        "struct S; fn f(e: std::char::ParseCharError) -> Result<()> { Err(e)? }",
        "and write `.or_error(",
    ),
    (
        "DataSource",
        "#[pravo(plans_delete)] struct S {}",
        "error: unknown option: a struct accepts",
    ),
    (
        "Nested",
        "struct S { #[pravo(computed, write_only)] a: i64 }",
        "error: `write_only` and `computed` are mutually exclusive",
    ),
    (
        "Nested",
        "struct S { #[pravo(block)] a: Cell }",
        "error: `block` can only be used on a top-level",
    ),
    (
        "Resource",
        "struct S { #[pravo(requried)] a: i64 }",
        "error: unknown option: a field accepts required",
    ),
    (
        "Resource",
        "struct S { #[pravo(optional, issued_once)] a: String }",
        "error: `issued_once` and `optional` are mutually exclusive",
    ),
    (
        "Resource",
        "#[pravo(user_timeouts)] struct S { #[pravo(optional)] timeouts: i64 }",
        "error: `user_timeouts` adds the attribute timeouts",
    ),
    (
        "DataSource",
        "struct S { #[pravo(required, replace)] a: i64 }",
        "has an effect only in a resource",
    ),
    (
        "Resource",
        "struct S { #[pravo(required, keep_prior)] a: i64 }",
        "has an effect only on a computed attribute",
    ),
];

#[test]
fn the_compiler_points_at_marks_that_cannot_work() {
    let sandbox = Sandbox::new();
    sandbox
        .pravo(&format!(
            "provider new example/mistakes --sdk {}",
            repository().join("sdk").display()
        ))
        .exits(0);
    sandbox.write(
        "mistakes/Cargo.lock",
        std::fs::read(repository().join("Cargo.lock")).unwrap(),
    );
    let lines = MISTAKES.iter().zip(1..).map(|((derive, rest, _), line)| {
        format!("mod m{line} {{ use crate::*; #[derive({derive})] {rest} }}\n")
    });
    let common =
        "use pravo_sdk::*; #[derive(Nested)] struct Cell { #[pravo(required, sensitive)] a: i64 }";
    sandbox.write("mistakes/src/lib.rs", lines.collect::<String>() + common);
    let mut cargo = Command::new(env!("CARGO"));
    guest::outside_of_cargo(&mut cargo);
    // As the guide's provider is built, so that the dependencies are compiled once.
    cargo
        .args(["test", "--lib", "--no-run", "--message-format=short"])
        .current_dir(sandbox.path().join("mistakes"));
    let said = Ran::from(cargo.output().unwrap()).exits(101).stderr;
    for ((_, code, message), line) in MISTAKES.iter().zip(1..) {
        assert!(
            said.lines()
                .any(|text| text.starts_with(&format!("src/lib.rs:{line}:"))
                    && text.contains(message)),
            "{code}\n{said}"
        );
    }
}

#[test]
fn a_terraform_project_uses_a_component() {
    let sandbox = Sandbox::new();
    sandbox.write(
        "main.tf",
        r#"terraform {
            required_providers {
              hooks = { source = "test/hooks" }
            }
        }
        provider "hooks" { quota = 10 }
        resource "hooks_disk" "a" { size = 1 }"#,
    );
    let component = guest::component("hooks").display();
    sandbox.write(
        "main.cue",
        format!("package site\n$terraform: $source: hooks: \"file:{component}\"\n"),
    );
    sandbox.pravo("init --approve").exits(0);
    sandbox.pravo(APPLY).exits(0).prints(&["1 added"]);
}

#[test]
fn control_characters_are_escaped_in_json_and_in_locations() {
    let zone = "zone: \"\u{9b}\u{202e}\"";
    let sandbox = Sandbox::initialised(&root("", &format!("size: 1, {zone}")));
    sandbox
        .pravo("plan --json")
        .exits(0)
        .prints(&[r"\u009b\u202e"]);
    sandbox.write("main.cue", root("", &format!("size: 11, {zone}")));
    sandbox.pravo("plan").exits(1).says(&[r"\u{9b}\u{202e}"]);
}
