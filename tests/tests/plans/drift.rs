//! Only real changes are reported as drift.
//!
//! The tests with Terraform's providers are in `services::drift` and `aws`.

use serde_json::Value;

use super::{APPLY, Root};

#[test]
fn drift_and_the_plan_report_the_same_changes() {
    let root = Root::new(
        r#"pet: #Pet & {keepers: {}}
        kept: #File & {filename: "kept.json", content: "[1]"}
        edited: #File & {filename: "edited.json", content: "[1]"}"#,
    );
    root.run(APPLY);
    root.prints(0, "drift", "No drift. 3 records");

    // In a file, white space is content.
    root.0.write("edited.json", "[ 1 ]");
    let drift = |line, code| {
        serde_json::from_str::<Value>(&root.0.pravo(line).exits(code).stdout).unwrap()["drift"]
            .take()
    };
    let found = drift("drift --json", 2);
    assert_eq!(found, drift("plan --json -refresh=all", 0));
    assert_eq!(
        found
            .as_array()
            .unwrap()
            .iter()
            .map(|entry| &entry["address"])
            .collect::<Vec<_>>(),
        ["edited"]
    );
}

#[test]
fn drift_names_a_command_that_repairs_it() {
    let root = Root::new(r#"note: #File & {filename: "note.txt", content: "hello"}"#);
    root.run(APPLY);
    root.0.write("note.txt", "edited");

    let advice = root
        .0
        .pravo("drift")
        .exits(2)
        .says(&["pravo drift --accept"])
        .stderr;
    let (_, repair) = advice
        .lines()
        .find_map(|line| line.split_once("run: pravo "))
        .unwrap();
    root.run(&format!("{repair} --auto-approve"));
    assert_eq!(root.0.read("note.txt").unwrap(), "hello");
    assert!(!root.0.pravo("drift").exits(0).stderr.contains("run:"));
}
