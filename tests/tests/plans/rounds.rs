//! Further rounds of an apply.

use std::io::Write as _;
use std::process::Stdio;

use pravo_tests::support::sandbox::Ran;

use super::{APPLY, Root};

/// A key that can only be planned once the first round has replaced `pet`, because its provider
/// is configured from that.
fn two_rounds() -> Root {
    let code = |length: u8, algorithm: &str| {
        format!(
            r#"import "pravo.dev/providers/hashicorp/tls"
            pet: #Pet & {{"length": {length}}}
            $tls: tls.#Provider & {{proxy: [{{from_env: pet.id == ""}}]}}
            key: $tls.#Resource.tls_private_key & {{"algorithm": "{algorithm}"}}"#
        )
    };
    let root = Root::new(&code(1, "ED25519"));
    root.run("init");
    root.run(APPLY);
    root.set(&code(2, "ECDSA"));
    root
}

fn answering(root: &Root, answers: &str) -> Ran {
    let mut child = root
        .0
        .command("apply")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    child
        .stdin
        .take()
        .unwrap()
        .write_all(answers.as_bytes())
        .unwrap();
    child.wait_with_output().unwrap().into()
}

#[test]
fn a_further_round_is_shown_and_asked_about() {
    let root = two_rounds();
    let ran = answering(&root, "yes\nyes\n").exits(0);
    let outline: Vec<&str> = ran
        .stdout
        .lines()
        .filter(|line| {
            ["  #", "Plan", "Round", "Apply"]
                .iter()
                .any(|start| line.starts_with(start))
        })
        .collect();
    let expected = [
        "  # pet (random_pet) must be replaced",
        "Plan: 1 to add, 0 to change, 1 to destroy.",
        "Round 2 follows from the changes so far:",
        "  # key (tls_private_key) must be replaced",
        "Plan: 1 to add, 0 to change, 1 to destroy.",
        "Apply complete! Resources: 2 added, 0 changed, 2 destroyed. [txn 2]",
    ];
    assert_eq!(outline, expected);
    root.prints(0, "plan", "No changes.");
}

#[test]
fn a_declined_round_is_left_to_the_next_apply() {
    let root = two_rounds();
    assert!(
        answering(&root, "yes\nno\n")
            .exits(1)
            .stdout
            .contains("Apply incomplete!")
    );
    root.prints(0, APPLY, "1 added, 0 changed, 1 destroyed");
}

#[test]
fn a_saved_plan_does_no_more_than_it_showed() {
    let root = two_rounds();
    root.run("plan --out saved.plan");
    root.prints(
        1,
        "apply saved.plan --auto-approve",
        "Round 2 is not part of the saved plan",
    );
    root.prints(
        2,
        "plan --detailed-exitcode",
        "key (tls_private_key) must be replaced",
    );
}

#[test]
fn each_round_is_a_document_among_the_events() {
    let ran = two_rounds().0.pravo("apply --auto-approve --json").exits(0);
    let documents = ran
        .stdout
        .lines()
        .map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
    let outline: Vec<String> = documents
        .filter(|line| line["type"] != "event")
        .map(|line| format!("{} {}", line["type"], line["round"]))
        .collect();
    assert_eq!(
        outline,
        [r#""plan" null"#, r#""plan" 2"#, r#""summary" null"#]
    );
}
