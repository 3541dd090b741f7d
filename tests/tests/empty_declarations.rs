//! Code that `cue` accepts, but that would silently declare no resources, is refused.

use pravo_tests::support::sandbox::Sandbox;

const MAIN: &str = r#"package demo
import "pravo.dev/providers/hashicorp/random"
$random: random.#Provider
#Pet: $random.#Resource.random_pet
_teams: [string]: length: *2 | int
pets: {for name, team in _teams {(name): #Pet & {length: team.length}}}
"#;

const ENABLED: &str = "@extern(embed)\npackage demo\n";

fn root() -> Sandbox {
    let sandbox = Sandbox::initialised(MAIN);
    sandbox.pravo("mod init example.com/demo").exits(0);
    sandbox.write("teams.yaml", "search: {}\n");
    sandbox
}

#[track_caller]
fn assert_refused(sandbox: &Sandbox, expected: &[&str]) {
    for command in ["validate", "plan"] {
        sandbox.pravo(command).exits(1).says(expected);
    }
}

#[test]
fn an_embed_that_has_no_effect_is_refused() {
    let sandbox = root();
    let not_enabled = "its file does not start with @extern(embed)";
    let misplaced = "it does not follow the value of an ordinary field";
    for (head, code, why) in [
        (
            "package demo\n",
            "_teams: _ @embed(file=teams.yaml)",
            not_enabled,
        ),
        (
            "package demo\n@extern(embed)\n",
            "_teams: _ @embed(file=teams.yaml)",
            not_enabled,
        ),
        (ENABLED, "_teams: _\n@embed(file=teams.yaml)", misplaced),
        (ENABLED, "_teams: {\n@embed(file=teams.yaml)\n}", misplaced),
        (
            ENABLED,
            "_teams: _ @emebd(file=teams.yaml)",
            "did you mean @embed?",
        ),
    ] {
        sandbox.write("more.cue", format!("{head}{code}\n"));
        assert_refused(&sandbox, &[why, "more.cue"]);
        sandbox.pravo("eval -e _teams").exits(0);
    }

    sandbox.write(
        "more.cue",
        format!("{ENABLED}_teams: _ @embed(file=teams.yaml)\n"),
    );
    sandbox.pravo("plan").exits(0).prints(&["1 to add"]);
}

#[test]
fn an_empty_data_file_is_refused() {
    let sandbox = root();
    for (name, empty, deliberate) in [
        ("teams.yaml", "", "{}"),
        ("teams.yaml", "# search: {}\n", "{}"),
        ("teams.toml", "\n", "# No teams."),
    ] {
        sandbox.write(
            "more.cue",
            format!("{ENABLED}_teams: _ @embed(file={name})\n"),
        );
        sandbox.write(name, empty);
        assert_refused(&sandbox, &[&format!("\"{name}\" contains no value")]);

        sandbox.write(name, deliberate);
        sandbox.pravo("plan").exits(0);
    }

    sandbox.write("parts/a.yaml", "");
    sandbox.write(
        "more.cue",
        format!("{ENABLED}_teams: _ @embed(glob=parts/*.yaml)\n"),
    );
    assert_refused(&sandbox, &["\"parts/a.yaml\" contains no value"]);
}

#[test]
fn an_embed_is_checked_only_in_the_files_of_the_specification() {
    let sandbox = root();
    let ignored = "teams: {} @embed(file=teams.yaml)\n";
    sandbox.write("off.cue", format!("@if(never)\npackage demo\n{ignored}"));
    sandbox.write("lib/lib.cue", format!("package lib\n{ignored}"));
    sandbox.write("empty.txt", "");
    sandbox.write(
        "more.cue",
        format!(
            "{ENABLED}// @embed(file=a)\n_text: \"@embed(file=a)\" @docs(file=a)\n\
             _empty: _ @embed(file=empty.txt,type=text)\n\
             _none: _ @embed(glob=none/*.yaml,allowEmptyGlob)\n"
        ),
    );
    sandbox.pravo("plan").exits(0);

    sandbox.write(
        "more.cue",
        "package demo\nimport \"example.com/demo/lib\"\n_teams: lib.teams\n",
    );
    assert_refused(&sandbox, &["@embed has no effect", "lib.cue"]);
}

#[test]
fn a_struct_or_a_list_is_refused_as_an_operand() {
    let sandbox = root();
    for (code, advice) in [
        ("a: #Pet && {length: 3}", "use & to combine"),
        ("a: {length: 3} && #Pet", "use & to combine"),
        ("a: #Pet + {length: 3}", "use & to combine"),
        ("a: #Pet || {length: 3}", "use & to combine"),
        ("_long: length: 3\na: #Pet && _long", "use & to combine"),
        ("_sizes: {}\na: #Pet && _sizes.long", "use & to combine"),
        (
            "a: [string]: #Pet && {length: 3}\na: b: {}",
            "use & to combine",
        ),
        (
            "#A: {name: string, pet: #Pet}\na: #A && {name: \"a\"}",
            "use & to combine",
        ),
        ("a: [#Pet] + [#Pet]", "use list.Concat"),
    ] {
        sandbox.write("more.cue", format!("package demo\n{code}\n"));
        assert_refused(&sandbox, &["invalid operands", advice, "more.cue"]);
    }

    // In a variant, it is reported like any other mistake that rules the variant out.
    let variant = "package demo\na: *(#Pet && {length: 3}) | null\n";
    sandbox.write("more.cue", variant);
    sandbox
        .pravo("validate")
        .says(&["invalid operands", "so this variant cannot be chosen"]);

    let correct = "package demo\n_a: b: 1\nif _a == {b: 1} && _a != null {a: #Pet}\n";
    sandbox.write("more.cue", correct);
    sandbox.pravo("plan").exits(0).prints(&["1 to add"]);
}
