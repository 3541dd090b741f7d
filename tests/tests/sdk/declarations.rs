//! What a type's declaration gives to the CUE package and to the documentation.

use pravo_tests::support::guest;
use pravo_tests::support::sandbox::Sandbox;

use super::APPLY;
use super::failed_changes::with_object;

#[test]
fn choices_and_ranges_are_constraints_in_cue() {
    let sandbox = Sandbox::initialised(&with_object("hooks_key", r#"name: "a", uses: 18 / 2"#));
    sandbox.pravo("validate").exits(0);
    for (field, error) in [
        ("uses: 10", "invalid value 10 (out of bound <=9)"),
        (
            r#"fault: "none""#,
            r#""none" is not one of null, "error", "panic""#,
        ),
    ] {
        sandbox.write(
            "main.cue",
            with_object("hooks_key", &format!(r#"name: "a", {field}"#)),
        );
        sandbox.pravo("validate").exits(1).says(&[error]);
    }
}

#[test]
fn a_result_outside_the_range_can_be_read() {
    let reader = "b: $hooks.#Resource.hooks_disk & {size: a.uses + 3}\n";
    let sandbox = Sandbox::initialised(&(with_object("hooks_key", r#"name: "a""#) + reader));
    sandbox.pravo(APPLY).exits(0);
    sandbox
        .pravo("plan --refresh=all --detailed-exitcode")
        .exits(0);
    assert_eq!(sandbox.pravo("output b.size").exits(0).stdout, "3\n");
}

#[test]
fn the_user_sets_a_time_limit() {
    let key = |limit: &str| {
        with_object(
            "hooks_key",
            &format!(r#"name: "a", timeouts: create: "{limit}""#),
        )
    };
    let sandbox = Sandbox::initialised(&key("1h"));
    sandbox.pravo(APPLY).exits(0);
    assert_eq!(sandbox.pravo("output a.seconds").exits(0).stdout, "3600\n");

    sandbox.write("main.cue", key("2h"));
    sandbox.pravo(APPLY).exits(0).prints(&["1 changed"]);
    assert_eq!(
        sandbox
            .pravo("output --raw a.secret")
            .exits(0)
            .stdout
            .trim(),
        "issued"
    );
}

#[test]
fn the_documentation_has_an_example_that_works_and_the_form_of_the_id() {
    let sandbox = Sandbox::initialised(&super::root("", "size: 1"));
    let component = guest::component("hooks").display();
    let page = sandbox
        .pravo(&format!("provider docs {component} hooks_key"))
        .exits(0)
        .prints(&[
            r#"fault: string (optional, "error" or "panic")"#,
            "uses: number (optional, default 0, from 1 to 9)",
            r#"To import an object, add: $import: "keys/{name}""#,
        ])
        .stdout;

    let (_, example) = page.split_once("Example:\n\n").unwrap();
    let (example, _) = example.split_once("\n\n").unwrap();
    let import = r#"example: $import: "keys/deploy""#;
    sandbox.write(
        "example.cue",
        format!("package site\n{example}\n{import}\n"),
    );
    sandbox
        .pravo(APPLY)
        .exits(0)
        .prints(&["1 imported, 1 added, 0 changed"]);
}
