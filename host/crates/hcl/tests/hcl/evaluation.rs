//! What the recordings cannot show: messages, the host, and the scope.

use std::collections::BTreeSet;

use pravo_diag::{FileId, Style, render};
use pravo_hcl::eval::Evaluator;
use pravo_hcl::limits::Limits;
use pravo_hcl::syntax::parse_expression;

use crate::support::{World, data};

fn rendered(text: &str) -> String {
    let world = World::default();
    let error = world.evaluate(text).unwrap_err();
    render(&error, &world.sources.borrow(), Style::default())
}

#[test]
fn an_error_shows_file_line_and_caret() {
    let expected = r#"
Error: the object has no attribute "nme"
  --> main.tf:2:15
2 |   { name = 1 }.nme,
  |               ^^^^
  help: did you mean "name"?
"#;
    assert_eq!(rendered("[\n  { name = 1 }.nme,\n]"), expected.trim_start());
}

#[test]
fn an_error_in_a_template_shows_the_template_and_the_call() {
    let text = rendered("templatefile(\"files/greet.tftpl\", { name = [] })");
    let places: Vec<&str> = text
        .lines()
        .filter_map(|line| line.strip_prefix("  --> "))
        .collect();
    assert_eq!(places, ["files/greet.tftpl:1:7", "main.tf:1:1"]);
}

#[test]
fn messages_say_what_is_wrong() {
    for (text, message) in [
        ("uper(1)", "there is no function `uper`"),
        ("upper()", "`upper` failed: it takes 1 argument, not 0"),
        (
            "join(\",\", [\"a\", {}])",
            "invalid argument for `join`: element 1: expected a string, found an object",
        ),
        (
            "1 + \"a\"",
            "the operand is not valid: \"a\" is not a number",
        ),
        (
            "[1][2]",
            "the index is out of range: it is 2, and the length is 1",
        ),
        (
            "try([][0], null.a)",
            "cannot read the attribute `a` of null",
        ),
        (
            "provider::test::first()",
            "`provider::test::first` failed: there is none",
        ),
    ] {
        assert_eq!(
            World::default().evaluate(text).unwrap_err().summary,
            message
        );
    }
}

#[test]
fn no_message_reveals_a_secret() {
    for usage in [
        "tonumber(S)",
        "S + 1",
        "S ? 1 : 2",
        "{}[S]",
        "{ (S) = 1 }.hunter",
        "[for x in sensitive([nonsensitive(S)]) : {}[x]]",
        "[for x in sensitive([nonsensitive(S)]) : -x]",
        "sensitive([{ (nonsensitive(S)) = 1 }])[*].hunter",
        "{ for x in [S, S] : x => 1 }",
        "true ? [S] : toset([1])",
        "file(S)",
        "regex(\"(${S}\", \"\")",
        "[for t in [\"$${-x}\"] : templatestring(t, { x = S })]",
        "[for t in [\"$${${S}}\"] : templatestring(t, {})]",
    ] {
        let error = World::default()
            .evaluate(&usage.replace('S', "sensitive(\"hunter2\")"))
            .unwrap_err();
        assert!(
            !format!("{error:?}").contains("hunter2"),
            "{usage}: {error:?}"
        );
    }
}

#[test]
fn time_and_randomness_are_known_in_an_apply() {
    let world = World {
        is_applying: true,
        ..World::default()
    };
    let text = |expression| {
        world
            .evaluate(expression)
            .unwrap()
            .as_str()
            .unwrap()
            .to_owned()
    };
    assert_eq!(text("timestamp()"), "2027-01-15T08:00:00Z");
    assert_eq!(text("uuid()"), "ffffffff-ffff-4fff-bfff-ffffffffffff");
    assert!(text("bcrypt(\"a\", 4)").starts_with("$2a$04$"));
    assert_eq!(
        text("\"${pathexpand(\"~/a\")} ${abspath(\"b\")}\""),
        "/home/user/a /project/b"
    );
}

#[test]
fn a_refused_file_is_not_caught() {
    for text in [
        "try(file(\"../a\"), 1)",
        "can(fileexists(\"/a\"))",
        "true ? [] : fileset(\"files\", \"../../*\")",
    ] {
        assert_eq!(
            World::default().evaluate(text).unwrap_err().code,
            "hcl.refused",
            "{text}"
        );
    }
}

#[test]
fn a_function_of_the_scope_gets_the_marks_of_its_arguments() {
    assert!(
        World::default()
            .evaluate("provider::test::first(1, [sensitive(2)])")
            .unwrap()
            .marks()
            .sensitive
    );
}

#[test]
fn a_constant_has_no_references_and_no_calls() {
    let world = World::default();
    let constant = |text| {
        Evaluator::new(&world, Limits::default())
            .constant(&parse_expression(FileId(0), text).unwrap())
    };
    assert!(constant("[for x in [1] : x + 1]").is_ok());
    assert_eq!(
        [constant("path.module"), constant("upper(1)")].map(|result| result.unwrap_err().code),
        ["hcl.reference", "hcl.call"]
    );
}

/// Each of Terraform's functions has a group of recorded cases, except the three that share the
/// topic `marks`.
#[test]
fn all_functions_are_there() {
    let cases = std::fs::read_to_string(data().join("expressions.jsonl")).unwrap();
    let groups: BTreeSet<&str> = cases
        .lines()
        .filter_map(|line| line.split('"').nth(3)?.rsplit_once('-'))
        .map(|(group, _)| group)
        .collect();
    let exists = |name: &&&str| {
        World::default()
            .evaluate(&format!("{name}()"))
            .map_or_else(|error| error.code == "hcl.call", |_| true)
    };
    assert_eq!(
        groups
            .iter()
            .chain(&["issensitive", "nonsensitive", "sensitive"])
            .filter(exists)
            .count(),
        119
    );
}
