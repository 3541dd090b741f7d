//! A reference never passes on a value that `ignore_changes` keeps from the object.

use super::{APPLY, Root};

const REFUSAL: &str =
    "pet.length is referenced, but because of ignore_changes the object has a different value";

fn pet(length: u32) -> String {
    format!(r#"pet: #Pet & {{length: {length}, $lifecycle: ignore_changes: ["length"]}}"#)
}

#[test]
fn a_plan_that_skips_the_resource_refuses_too_and_a_destroy_does_not() {
    let root = Root::new(&pet(2));
    root.run(APPLY);
    root.set(&pet(3)).run(APPLY);
    root.prints(0, "plan", "planned 0 of 1");
    root.set(&format!(
        "{}\n{}",
        pet(3),
        r#"note: #File & {filename: "note", content: "\(pet.length)"}"#
    ));
    for line in ["plan", APPLY, "output note.content"] {
        root.prints(1, line, REFUSAL);
    }
    root.run("drift");
    root.prints(0, "destroy --auto-approve", "1 destroyed");
}

#[test]
fn a_reference_that_only_the_apply_finds_is_refused_before_its_reader_is_made() {
    let root = Root::new(&pet(2));
    root.run(APPLY);
    let note = r#"note: #File & {filename: "note", content: [if other.id != "" {"\(pet.length)"}, ""][0]}"#;
    root.set(&format!("{}\nother: #Pet\n{note}", pet(3)))
        .prints(1, APPLY, REFUSAL);
    assert_eq!(root.run("state list"), "other\npet\n");
}

#[test]
fn a_replacement_gives_the_object_the_value_that_is_written() {
    let resources = |length, prefix| {
        format!(
            "{} & {{prefix: \"{prefix}\"}}\nnote: #File & {{filename: \"note\", content: \
             \"\\(pet.length)\"}}",
            pet(length)
        )
    };
    let root = Root::new(&resources(2, "a"));
    root.run(APPLY);
    root.set(&resources(3, "b")).run(APPLY);
    assert_eq!(
        root.run("output --raw note.content"),
        root.run("output --raw pet.$object.length")
    );
}
