//! Code that would have no effect is an error.

use super::root;

const PET: &str = "pet: $random.#Resource.random_pet & {prefix: \"a\"}";

#[test]
fn an_expectation_cannot_refer_only_to_itself() {
    let root = root(&["random"], PET);
    let run = |fields: &str| {
        let step = format!("{{command: \"plan\", expect: values: pet: {fields}}}");
        root.write(
            "a_test.cue",
            format!("for prefix in [\"a\"] {{tests: (prefix): steps: [{step}]}}"),
        );
        root.pravo("test")
    };
    for value in [
        "prefix",
        "string & =~prefix",
        r#""\(prefix)""#,
        "pet.prefix",
    ] {
        run(&format!("prefix: {value}"))
            .exits(1)
            .prints(&["refers only to itself"]);
    }
    run("\"prefix\": prefix").exits(0);
}

#[test]
fn a_file_is_not_left_out_for_lack_of_a_package_clause() {
    let root = root(&["random"], PET);
    root.write(
        "cue.mod/module.cue",
        "module: \"x.y/z\"\nlanguage: version: \"v0.12.0\"",
    );
    root.write("uses.cue", "package demo\nimport \"x.y/z/lib\"\nall: lib.a");
    root.write("lib/a.cue", "package lib\na: 1");
    for name in ["more.cue", "lib/more.cue"] {
        root.write(name, "b: 1");
        root.pravo("plan")
            .exits(1)
            .says(&[&format!("{name} has no package clause")]);
        root.write(name, "@ignore()\nb: 1");
    }
    root.pravo("plan").exits(0);
}

#[test]
fn only_what_has_records_can_move() {
    let root = root(&["random"], PET);
    for place in [
        "$random:",
        "$settings:",
        "pet: $lifecycle:",
        "e: $random.#Ephemeral.random_password & {length: 8}\ne:",
    ] {
        root.write("more.cue", format!("package demo\n{place} $from: \"old\""));
        root.pravo("plan").exits(1).says(&["$from"]);
    }
}
