//! A secret leaves the history when its attribute becomes write-only, or its record moves to
//! another root.

use std::fs;

use pravo_tests::support::guest::component;
use pravo_tests::support::sandbox::{Ran, Sandbox};

const PURGED: &str = "Purged the earlier values of";

const PROVIDER: &str = r#"package demo
import "pravo.dev/providers/test/trace"
$trace: trace.#Provider & {$source: "file:trace.wasm"}
#Object: $trace.#Resource.trace_object & {name: "object"}
"#;

fn root(sandbox: &Sandbox, directory: &str) {
    sandbox.write(&format!("{directory}/provider.cue"), PROVIDER);
    sandbox.write(
        &format!("{directory}/trace.wasm"),
        fs::read(component("trace")).unwrap(),
    );
    sandbox
        .pravo(&format!("-C {directory} init --approve"))
        .exits(0);
}

fn new_root() -> Sandbox {
    let sandbox = Sandbox::new();
    root(&sandbox, ".");
    sandbox
}

fn apply(sandbox: &Sandbox, code: &str) -> Ran {
    sandbox.write("main.cue", format!("package demo\n{code}"));
    sandbox.pravo("apply --auto-approve")
}

/// The names of the files other than code that contain `text`.
fn files_with(sandbox: &Sandbox, text: &str) -> Vec<String> {
    let mut names = Vec::new();
    for (path, bytes) in sandbox.files() {
        let name = path
            .strip_prefix(sandbox.path())
            .unwrap()
            .display()
            .to_string();
        let is_code = [".cue", ".tf", ".wasm"]
            .iter()
            .any(|end| name.ends_with(end));
        if !is_code && String::from_utf8_lossy(&bytes).contains(text) {
            names.push(name);
        }
    }
    names
}

#[test]
fn an_attribute_that_becomes_write_only_loses_its_values_and_others_keep_theirs() {
    let sandbox = new_root();
    for step in ["one", "two"] {
        let code = format!(
            r#"old: #Object & {{secret: "hunter-{step}", input: "input-{step}"}}
other: #Object & {{secret: "lantern-{step}"}}"#
        );
        apply(&sandbox, &code).exits(0);
    }
    let code = r#"db: #Object & {$from: "old", secret_wo: "hunter-two", input: "input-two"}
other: #Object & {secret: "lantern-three"}"#;
    apply(&sandbox, code).exits(0).says(&[PURGED, "db.secret"]);

    assert_eq!(files_with(&sandbox, "hunter"), [""; 0]);
    let at_first = |name| sandbox.pravo(&format!("state show {name} --at 1 --show-sensitive"));
    at_first("db").exits(0).prints(&["input-one", "purged"]);
    at_first("other").exits(0).prints(&["lantern-one"]);
    assert!(!apply(&sandbox, code).exits(0).stderr.contains(PURGED));

    sandbox
        .pravo("undo 3 --auto-approve")
        .exits(1)
        .says(&["a secret was purged", "--exclude 'db'"]);
    sandbox.pravo("undo 3 --auto-approve --exclude db").exits(0);
    sandbox
        .pravo("state show other --show-sensitive")
        .prints(&["lantern-two"]);
}

#[test]
fn a_secret_that_is_only_removed_can_be_brought_back() {
    for kept in ["", r#"secret_wo: "unrelated""#] {
        let sandbox = new_root();
        apply(
            &sandbox,
            &format!(r#"db: #Object & {{secret: "hunter-one", {kept}}}"#),
        )
        .exits(0);
        let removed = apply(&sandbox, &format!("db: #Object & {{{kept}}}")).exits(0);
        assert!(!removed.stderr.contains(PURGED));
        sandbox.pravo("undo 2 --auto-approve").exits(0);
        sandbox
            .pravo("state show db --show-sensitive")
            .prints(&["hunter-one"]);
    }
}

#[test]
fn a_change_that_has_failed_is_purged_once_a_saved_plan_completes_it() {
    let sandbox = new_root();
    apply(&sandbox, r#"db: #Object & {secret: "hunter-one"}"#).exits(0);
    let failing =
        r#"db: #Object & {secret_wo: "hunter-one", behavior: "error", behavior_on: "update"}"#;
    assert!(!apply(&sandbox, failing).exits(1).stderr.contains(PURGED));

    sandbox.write(
        "main.cue",
        "package demo\ndb: #Object & {secret_wo: \"hunter-one\"}",
    );
    sandbox.pravo("plan --out saved").exits(0);
    sandbox.pravo("apply saved").exits(0).says(&[PURGED]);
    assert_eq!(files_with(&sandbox, "hunter"), [""; 0]);
}

#[test]
fn the_copies_of_terraforms_state_lose_the_value_too() {
    let code = |attribute: &str| {
        format!(
            r#"terraform {{
  required_providers {{
    trace = {{ source = "test/trace" }}
  }}
}}
resource "trace_object" "db" {{
  name = "db"
  {attribute} = "hunter-one"
}}
resource "trace_object" "other" {{
  name   = "other"
  secret = "lantern-one"
}}"#
        )
    };
    let sandbox = Sandbox::with("package demo\n$terraform: $source: trace: \"file:trace.wasm\"");
    sandbox.write("trace.wasm", fs::read(component("trace")).unwrap());
    sandbox.write("main.tf", code("secret"));
    for line in [
        "init --approve",
        "apply --auto-approve",
        "state export-tfstate terraform.tfstate",
        "state import-tfstate --no-plan",
        "state sync-tfstate",
    ] {
        sandbox.pravo(line).exits(0);
    }
    let copies = files_with(&sandbox, "hunter");
    assert!(
        copies.iter().any(|name| name.contains(".pravo-serial-")),
        "{copies:?}"
    );

    sandbox.write("main.tf", code("secret_wo"));
    sandbox
        .pravo("apply --auto-approve")
        .exits(0)
        .says(&[PURGED]);
    assert_eq!(files_with(&sandbox, "hunter"), [""; 0]);
    assert_eq!(files_with(&sandbox, "lantern"), copies);
    sandbox.pravo("plan --detailed-exitcode").exits(0);
}

#[test]
fn a_record_that_moves_to_another_root_leaves_no_secret_behind() {
    let sandbox = Sandbox::new();
    root(&sandbox, "from");
    root(&sandbox, "to");
    for step in ["one", "two"] {
        let code = format!(
            r#"package demo
db: #Object & {{secret: "hunter-{step}", input: "hunter-marked" @sensitive(), replace_on: "open"}}
other: #Object & {{secret: "lantern-{step}"}}"#
        );
        sandbox.write("from/main.cue", code);
        sandbox.pravo("-C from apply --auto-approve").exits(0);
    }
    sandbox
        .pravo("-C from state mv db db --to-root ../to")
        .exits(0)
        .says(&[PURGED]);
    assert_eq!(files_with(&sandbox, "hunter"), ["to/pravo.state"]);
    sandbox
        .pravo("-C from state show db --at 1")
        .exits(0)
        .prints(&["open"]);

    // The undo needs no purged value, because it leaves the record in the other root.
    sandbox
        .pravo("-C from undo 2 --auto-approve")
        .says(&["its record has moved between roots"]);
    sandbox
        .pravo("-C from state show other --show-sensitive")
        .prints(&["lantern-one"]);
}
