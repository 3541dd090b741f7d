//! The plans of a component after edits of its files, failed creates and upgrades.
//! `served::same_plans` compares them with OpenTofu's.

use pravo_tests::support::guest;
use pravo_tests::support::sandbox::{Ran, Sandbox};

const APPLY: &str = "apply --auto-approve";
const PLAN: &str = "plan --detailed-exitcode";
const INDEX: &str = r#"resource "search_index" "a" {
    name = "books"
    note = "ours"
    fields = [{ name = "title" }]
}"#;

/// Release 1 or 2 of `guests/search`.
pub(crate) fn release(number: u8) -> Vec<u8> {
    const MARK: &[u8] = b"search release ";
    let mut bytes = std::fs::read(guest::component("search")).unwrap();
    let start = bytes.windows(MARK.len()).position(|text| text == MARK);
    bytes[start.unwrap() + MARK.len()] = b'0' + number;
    bytes
}

pub(crate) fn install(sandbox: &Sandbox, number: u8) {
    sandbox.write("search.wasm", release(number));
    sandbox.pravo("init --upgrade --approve").exits(0);
}

/// A Terraform project with the first release.
pub(crate) fn project(code: &str) -> Sandbox {
    let sandbox =
        Sandbox::with("package site\n$terraform: $source: search: \"file:search.wasm\"\n");
    sandbox.write(
        "versions.tf",
        "terraform {\nrequired_providers {\nsearch = { source = \"test/search\" }\n}\n}\n",
    );
    sandbox.write("main.tf", code);
    sandbox.write("site/a", "first");
    install(&sandbox, 1);
    sandbox
}

fn page(name: &str, file: &str) -> String {
    format!("resource \"search_page\" \"{name}\" {{ file = {file} }}\n")
}

#[track_caller]
fn assert_skipped(sandbox: &Sandbox) {
    sandbox.pravo(PLAN).exits(0).prints(&["planned 0 of"]);
}

#[test]
fn an_edit_of_a_file_that_a_plan_has_read_is_applied() {
    let unknown = r#"resource "terraform_data" "path" { input = "site/a" }"#;
    for (code, edited) in [
        (page("a", r#""./site/a""#), "site/a"),
        (page("a", r#""site/missing""#), "site/missing"),
        (page("a", r#""site/""#), "site/a"),
        (page("a", r#""site/""#), "site/new"),
        (page("a", "terraform_data.path.output") + unknown, "site/a"),
        (page("a", r#""site/a""#).replace("page", "upload"), "site/a"),
    ] {
        let sandbox = project(&code);
        sandbox.pravo(APPLY).exits(0);
        assert_skipped(&sandbox);
        for text in ["second", "third"] {
            sandbox.write(edited, text);
            sandbox.pravo(APPLY).exits(0).prints(&[text, "1 changed"]);
            assert_skipped(&sandbox);
        }
    }
}

#[test]
fn an_edit_outlasts_a_targeted_apply_and_a_move() {
    let pages = |second| page("a", r#""site/a""#) + &page(second, r#""site/a""#);
    let sandbox = project(&pages("b"));
    sandbox.pravo(APPLY).exits(0);
    sandbox.write("site/a", "second");
    sandbox
        .pravo("apply --auto-approve --target search_page.a")
        .exits(0);
    sandbox
        .pravo("state mv search_page.b search_page.c")
        .exits(0);
    sandbox.write("main.tf", pages("c"));
    sandbox.pravo(APPLY).exits(0).prints(&["1 changed"]);

    sandbox.write(
        "main.tf",
        pages("d") + "moved {\nfrom = search_page.c\nto = search_page.d\n}",
    );
    sandbox.pravo(APPLY).exits(0);
    sandbox.write("site/unrelated", "");
    assert_skipped(&sandbox);
    sandbox.write("site/a", "third");
    sandbox.pravo(APPLY).exits(0).prints(&["2 changed"]);
}

#[test]
fn a_saved_plan_needs_the_same_files_but_not_the_same_checkout() {
    let sandbox = project(&page("a", r#""site/""#));
    sandbox.pravo(APPLY).exits(0);
    sandbox.write("site/a", "second");
    sandbox.pravo("plan --out saved").exits(0);
    let other = project(&page("a", r#""site/""#));
    for name in ["saved", "pravo.state"] {
        other.write(name, std::fs::read(sandbox.path().join(name)).unwrap());
    }
    other
        .pravo("apply saved")
        .exits(1)
        .says(&["the local files that search_page.a reads have changed"]);
    other.write("site/a", "second");
    other.pravo("apply saved").exits(0);
    assert_skipped(&other);
}

#[test]
fn a_resource_with_a_secret_path_is_always_planned() {
    let sandbox = project(&page("a", r#"sensitive("site/hunter2-hunter2")"#));
    sandbox.pravo(APPLY).exits(0);
    sandbox.pravo(PLAN).exits(0).prints(&["planned 1 of"]);
}

#[test]
fn a_resource_that_was_read_is_planned() {
    let sandbox = project(&page("a", "null"));
    sandbox.pravo(APPLY).exits(0);
    let mut plan = sandbox.command("plan --refresh=all --detailed-exitcode");
    Ran::from(plan.env("SEARCH_DRAFT", "newer").output().unwrap())
        .exits(2)
        .prints(&["newer"]);
}

#[test]
fn a_new_default_is_neither_drift_nor_a_replacement() {
    let sandbox = project(INDEX);
    sandbox.pravo(APPLY).exits(0);
    install(&sandbox, 2);
    sandbox.pravo("drift").exits(0);
    sandbox.pravo(PLAN).exits(0);
    sandbox.write(
        "main.tf",
        INDEX.replace("note", "engine = \"memory\"\nnote"),
    );
    sandbox.pravo(PLAN).exits(2).prints(&["1 to destroy"]);

    sandbox.write("main.tf", INDEX.replace("ours", "edited"));
    sandbox
        .pravo("apply --auto-approve --refresh=false")
        .exits(0)
        .prints(&["0 added, 1 changed, 0 destroyed"]);
    sandbox.pravo("drift").exits(0);
    sandbox.write("service/books", "by hand");
    sandbox.pravo("drift").exits(2);
}

/// In the second release, the type is `repeatable`.
fn name_taken(release: u8) -> Sandbox {
    let sandbox = project(INDEX);
    install(&sandbox, release);
    sandbox.write("service/books", "theirs");
    sandbox
        .pravo(APPLY)
        .exits(1)
        .says(&["The name is taken", "may have existed before"]);
    sandbox
}

#[test]
fn a_failed_create_does_not_get_an_existing_object_destroyed() {
    assert_their_index_survives(&name_taken(1));
    assert_their_index_survives(&name_taken(2));
}

fn assert_their_index_survives(sandbox: &Sandbox) {
    let renamed = INDEX.replace("books", "films");
    for (code, command) in [
        (INDEX, APPLY),
        (INDEX, "destroy --auto-approve"),
        (&renamed, APPLY),
        ("", APPLY),
    ] {
        sandbox.write("main.tf", code);
        sandbox
            .pravo(command)
            .exits(1)
            .says(&["an object with its identity exists"]);
    }
    sandbox.pravo("undo --auto-approve");
    sandbox.pravo("state rm search_index.a").exits(0);
    sandbox.write("main.tf", renamed);
    sandbox.pravo(APPLY).exits(0);
    assert_eq!(sandbox.read("service/books").unwrap(), "theirs");
}

#[test]
fn after_a_failed_create_the_object_is_adopted_or_created() {
    name_taken(1)
        .pravo("apply --auto-approve --adopt")
        .exits(0)
        .prints(&["1 changed, 0 destroyed"]);
    let sandbox = name_taken(1);
    std::fs::remove_file(sandbox.path().join("service/books")).unwrap();
    sandbox.pravo(APPLY).exits(0).prints(&["1 added"]);
}

#[test]
fn a_half_made_object_comes_with_the_command_that_replaces_it() {
    let advice = [
        "its create failed",
        "pravo apply --adopt --replace 'search_index.a'",
    ];
    for adopts_first in [false, true] {
        let sandbox = name_taken(1);
        sandbox.pravo(APPLY).exits(1).says(&advice);
        if adopts_first {
            sandbox
                .pravo("apply --auto-approve --adopt")
                .exits(0)
                .says(&advice)
                .prints(&["0 destroyed"]);
        }
        let replaced = sandbox
            .pravo("apply --auto-approve --adopt --replace search_index.a")
            .exits(0)
            .prints(&["1 added, 0 changed, 1 destroyed"]);
        assert!(
            !replaced.stderr.contains("--replace"),
            "{}",
            replaced.stderr
        );
    }
}

#[test]
fn an_empty_identity_is_never_recorded() {
    let careless = r#"resource "search_token" "a" { careless = true }"#;
    let sandbox = project(careless);
    sandbox
        .pravo(APPLY)
        .exits(1)
        .says(&["an empty identity", "It has to set id"]);
    for command in [APPLY, "destroy --auto-approve"] {
        sandbox
            .pravo(command)
            .exits(1)
            .says(&["a create was interrupted or failed halfway"]);
    }

    let sandbox = project(r#"resource "search_token" "a" {}"#);
    sandbox.pravo(APPLY).exits(0);
    sandbox.write("main.tf", careless);
    sandbox.pravo(APPLY).exits(1).says(&["an empty identity"]);
    sandbox.pravo("destroy --auto-approve").exits(0);
    assert_eq!(sandbox.read("service/token"), None);
}

#[track_caller]
fn assert_token_is_kept(sandbox: &Sandbox) {
    let Ran { stdout, .. } = sandbox.pravo(APPLY).exits(0);
    assert!(!stdout.contains("issued-once"), "{stdout}");
    assert_eq!(sandbox.read("service/token").unwrap(), "first");
    assert_skipped(sandbox);
}

#[test]
fn a_moved_block_leads_only_from_a_former_name() {
    let sandbox = project(r#"resource "search_token" "a" {}"#);
    sandbox.pravo(APPLY).exits(0);
    let moved = |to| {
        format!("resource \"{to}\" \"a\" {{}}\nmoved {{\nfrom = search_token.a\nto = {to}.a\n}}")
    };
    sandbox.write("main.tf", moved("search_page"));
    install(&sandbox, 2);
    sandbox
        .pravo(PLAN)
        .exits(1)
        .says(&["its record cannot move"]);
    sandbox.write("main.tf", r#"resource "search_access_token" "a" {}"#);
    sandbox
        .pravo(PLAN)
        .exits(1)
        .says(&["it is now called search_access_token"]);
    sandbox.write("main.tf", moved("search_access_token"));
    assert_token_is_kept(&sandbox);
    sandbox
        .pravo("state pull")
        .exits(0)
        .prints(&["issued-once"]);
}

#[test]
fn a_renamed_type_keeps_its_objects_in_cue() {
    let head = r#"package site
import "pravo.dev/providers/test/search"
$search: search.#Provider & {$source: "file:search.wasm"}"#;
    for (name, body) in [("a", ""), ("b", r#"$from: "a""#)] {
        let sandbox = Sandbox::with(&format!("{head}\na: $search.#Resource.search_token & {{}}"));
        install(&sandbox, 1);
        sandbox.pravo(APPLY).exits(0);
        sandbox.write(
            "main.cue",
            format!("{head}\n{name}: $search.#Resource.search_access_token & {{{body}}}"),
        );
        install(&sandbox, 2);
        assert_token_is_kept(&sandbox);
        sandbox.pravo("destroy --auto-approve").exits(0);
        assert_eq!(sandbox.read("service/token"), None);
    }
}

#[test]
fn output_drift_and_destroy_need_no_apply_after_a_rename() {
    let code = |body: &str| {
        format!(
            r#"package site
import "pravo.dev/providers/test/search"
$search: search.#Provider & {{$source: "file:search.wasm"}}
a: $search.#Resource.{body}"#
        )
    };
    let sandbox = Sandbox::with(&code("search_token & {}"));
    install(&sandbox, 1);
    sandbox.pravo(APPLY).exits(0);
    sandbox.write(
        "main.cue",
        code("search_access_token & {}\nlogin: a.secret"),
    );
    install(&sandbox, 2);
    sandbox.write("service/fail-upgrade", "");
    sandbox
        .pravo("output login --json --show-sensitive")
        .exits(1)
        .says(&["not known"]);
    sandbox
        .pravo("plan")
        .exits(1)
        .says(&["The upgrade has failed"]);
    std::fs::remove_file(sandbox.path().join("service/fail-upgrade")).unwrap();
    sandbox
        .pravo("output login --json --show-sensitive")
        .exits(0)
        .prints(&["issued-once"]);
    assert!(
        !sandbox
            .pravo("output")
            .exits(0)
            .stdout
            .contains("issued-once")
    );
    sandbox.pravo("drift").exits(0);
    sandbox.pravo("destroy --auto-approve").exits(0);
    assert_eq!(sandbox.read("service/token"), None);
}
