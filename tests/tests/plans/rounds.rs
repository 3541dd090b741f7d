//! Further rounds of an apply.

use std::io::Write as _;
use std::process::Stdio;

use pravo_tests::support::sandbox::Ran;

use super::{APPLY, Root};

const KEPT: &str = r#"kept: #File & {filename: "same.txt", content: "text"}"#;

/// Two resources are one file, and one of them is removed.
fn twins() -> Root {
    let root = Root::new(&format!(
        "{KEPT}\n{}",
        r#"twin: #File & {filename: "./same.txt", content: "text", $depends_on: [kept]}"#
    ));
    root.run(APPLY);
    root.set(KEPT);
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
    let root = twins();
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
        "  # twin (local_file) will be destroyed",
        "Plan: 0 to add, 0 to change, 1 to destroy.",
        "Round 2 follows from the changes so far:",
        "  # kept (local_file) will be created",
        "Plan: 1 to add, 0 to change, 0 to destroy.",
        "Apply complete! Resources: 1 added, 0 changed, 1 destroyed. [txn 2]",
    ];
    assert_eq!(outline, expected);
    assert!(
        ran.stderr
            .contains("Warning: an earlier change has removed kept"),
        "{}",
        ran.stderr
    );
    assert_eq!(root.0.read("same.txt").as_deref(), Some("text"));
}

#[test]
fn a_declined_round_is_left_to_the_next_apply() {
    let root = twins();
    assert!(
        answering(&root, "yes\nno\n")
            .exits(1)
            .stdout
            .contains("Apply incomplete!")
    );
    assert_eq!(root.0.read("same.txt"), None);
    root.prints(0, APPLY, "1 added, 0 changed, 0 destroyed");
}

#[test]
fn a_saved_plan_does_no_more_than_it_showed() {
    let root = twins();
    root.run("plan --out saved.plan");
    root.prints(
        1,
        "apply saved.plan --auto-approve",
        "Round 2 is not part of the saved plan",
    );
    assert_eq!(root.0.read("same.txt"), None);
    root.prints(
        2,
        "plan --detailed-exitcode",
        "kept (local_file) will be created",
    );
}

#[test]
fn each_round_is_a_document_among_the_events() {
    let ran = twins().0.pravo("apply --auto-approve --json").exits(0);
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
