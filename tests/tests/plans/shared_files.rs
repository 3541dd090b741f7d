//! Two resources that write one file.

use super::{APPLY, Root};

const KEPT: &str = r#"kept: #File & {filename: "same.txt", content: "text"}"#;

fn with_twin(content: &str) -> String {
    format!("{KEPT}\ntwin: #File & {{filename: \"./same.txt\", content: \"{content}\"}}")
}

#[test]
fn two_writers_of_a_file_have_to_agree() {
    let refusal = "kept and twin write the same file";
    let root = Root::new(&with_twin("other"));
    root.prints(1, APPLY, refusal);
    assert_eq!(root.0.read("same.txt"), None);

    root.set(&with_twin("text")).run(APPLY);
    root.set(&with_twin("other")).prints(1, APPLY, refusal);
    assert_eq!(root.0.read("same.txt").as_deref(), Some("text"));
}

#[test]
fn a_file_outlasts_the_removal_of_one_of_its_writers() {
    let root = Root::new(&with_twin("text"));
    root.run(APPLY);
    root.set(KEPT).prints(
        0,
        "plan --out saved.plan",
        "it goes with another object that this plan deletes",
    );
    root.prints(0, "apply saved.plan", "1 added, 0 changed, 2 destroyed");
    assert_eq!(root.0.read("same.txt").as_deref(), Some("text"));
}
