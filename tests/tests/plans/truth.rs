//! "No changes" and "valid" are true.

use super::{APPLY, Root};

#[test]
fn a_change_that_is_no_longer_ignored_is_planned() {
    let root = Root::new(r#"f: #File & {filename: "a", content: "one"}"#);
    root.run(APPLY);
    root.set(
        r#"f: #File & {filename: "a", content: "two", $lifecycle: ignore_changes: ["content"]}"#,
    )
    .prints(0, APPLY, "No changes.");
    root.run("apply -refresh=all");
    root.prints(0, "plan", "planned 0 of 1");
    root.set(r#"f: #File & {filename: "a", content: "two"}"#)
        .prints(0, "plan", r#""one" -> "two""#);
}

#[test]
fn one_key_of_a_map_can_be_ignored() {
    let pet = |keepers| {
        format!(
            r#"pet: #Pet & {{keepers: {{{keepers}}}, $lifecycle: ignore_changes: ["keepers.a"]}}"#
        )
    };
    let root = Root::new(&pet(r#"a: "1", b: "1""#));
    root.run(APPLY);
    root.set(&pet(r#"b: "1""#)).prints(0, "plan", "No changes.");
    root.set(&pet(r#"a: "1", b: "2""#))
        .prints(0, "plan", "must be replaced");
    root.set(r#"pet: #Pet & {$lifecycle: ignore_changes: ["length.a"]}"#)
        .prints(1, "plan", "there is no attribute \"length.a\"");
}

#[test]
fn an_imported_object_that_differs_is_planned() {
    let root = Root::new("key: #Password & {length: 20}");
    root.run("import key too-short --auto-approve");
    root.prints(0, "plan", "9 -> 20");
}

#[test]
fn validate_refuses_what_a_plan_refuses_at_once() {
    let root = Root::new(r#"pet: #Pet, f: #File & {filename: pet.id, content: pet.id}"#);
    root.prints(0, "validate", "The specification is valid.");
    for resources in [
        r#"f: #File & {filename: "a", content: "x", file_permission: "0888"}"#,
        r#"f: #File & {filename: "a", content: "x", source: "b"}"#,
        r#"f: $local.#Resources.local_file & {filename: "a"}"#,
    ] {
        assert_eq!(
            root.set(resources).exits(1, "validate"),
            root.exits(1, "plan")
        );
    }
}

#[test]
fn a_file_that_keeps_its_name_survives_create_before_destroy() {
    let file = |name, content| {
        format!(
            r#"f: #File & {{filename: {name}, content: "{content}", $lifecycle: create_before_destroy: true}}"#
        )
    };
    let root = Root::new(&file("\"1\"", "one"));
    root.run(APPLY);
    root.set(&file("\"1\"", "two")).prints(
        0,
        APPLY,
        "Warning: f is destroyed first, despite create_before_destroy",
    );
    assert_eq!(root.0.read("1").unwrap(), "two");
    root.set(&format!(
        "n: $random.#Resource.random_integer & {{min: 1, max: 1}}\n{}",
        file("n.id", "three")
    ));
    root.prints(0, APPLY, "the previous object is not destroyed");
    assert_eq!(root.0.read("1").unwrap(), "three");
    root.prints(0, "plan", "No changes.");
}

#[test]
fn any_map_key_is_stored() {
    let root = Root::new(r#"pet: #Pet & {keepers: "$serde_json::private::Number": "x"}"#);
    root.run(APPLY);
    root.prints(0, "plan -refresh=all", "No changes.");
    root.prints(0, "show --json", r#"{"$serde_json::private::Number":"x"}"#);
}

#[test]
fn a_setting_lets_every_plan_read_everything() {
    let root =
        Root::new(r#"$settings: refresh_all: true, f: #File & {filename: "a", content: "x"}"#);
    root.run(APPLY);
    root.0.write("a", "edited");
    root.prints(0, "plan", "outside of pravo");
    root.prints(0, "plan -refresh=true", "1 refreshed");
}
