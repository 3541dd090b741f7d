//! What pravo records if a change fails after `partial`, by an error or by a panic.

use pravo_tests::support::sandbox::Sandbox;

use super::{APPLY, root};

const FAULTS: [&str; 2] = ["error", "panic"];

pub(super) fn with_object(type_name: &str, fields: &str) -> String {
    root("", "size: 1") + &format!("a: $hooks.#Resource.{type_name} & {{{fields}}}\n")
}

fn failing_key(fault: &str) -> String {
    with_object("hooks_key", &format!(r#"name: "a", fault: "{fault}""#))
}

#[test]
fn a_confirmed_create_is_replaced_although_the_user_has_named_it() {
    for fault in FAULTS {
        let sandbox = Sandbox::initialised(&failing_key(fault));
        sandbox.pravo(APPLY).exits(1).says(&["as requested"]);

        sandbox.write("main.cue", with_object("hooks_key", r#"name: "a""#));
        sandbox
            .pravo(APPLY)
            .exits(0)
            .prints(&["1 added, 0 changed, 1 destroyed"]);
    }
}

#[test]
fn a_secret_that_an_update_has_saved_is_recorded() {
    for fault in FAULTS {
        let sandbox = Sandbox::initialised(&with_object("hooks_key", r#"name: "a""#));
        sandbox.pravo(APPLY).exits(0);

        sandbox.write("main.cue", failing_key(fault));
        sandbox.pravo(APPLY).exits(1).says(&["as requested"]);
        sandbox
            .pravo("state show a --show-sensitive")
            .exits(0)
            .prints(&["issued and rotated"]);
    }
}

#[test]
fn an_object_that_was_saved_without_its_id_is_not_created_again() {
    for fault in FAULTS {
        let job = with_object("hooks_job", &format!(r#"fault: "{fault}""#));
        let sandbox = Sandbox::initialised(&job);
        sandbox.pravo(APPLY).exits(1).says(&["as requested"]);
        sandbox
            .pravo(APPLY)
            .exits(1)
            .says(&["the object may exist"]);
    }
}
