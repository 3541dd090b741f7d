use pravo_diag::{Style, render_all};
use pravo_files::Scope;

use super::*;
use crate::tree::TreeReader;

const DECLARED: &str = r#"
variable "untyped" { default = ["a"] }
variable "number" { type = number }
variable "any" { type = any }
variable "list" { type = list(string) }
variable "password" {
  type      = list(string)
  sensitive = true
}
variable "token" { ephemeral = true }
"#;

fn text(name: &str, text: &str) -> Source {
    Source::Text {
        origin: format!("-var {name}"),
        name: name.to_owned(),
        text: text.to_owned(),
    }
}

fn file(text: &str) -> Source {
    Source::File {
        path: "a.tfvars".to_owned(),
        text: text.into(),
        is_json: text.starts_with('{'),
    }
}

/// The variables, if they are valid, and the errors or warnings as they are shown.
fn read(given: &[Source]) -> (Option<Variables>, String) {
    let directory = tempfile::tempdir().unwrap();
    std::fs::write(directory.path().join("main.tf"), DECLARED).unwrap();
    let (root, scope, mut sources) = (
        directory.path().canonicalize().unwrap(),
        Scope::default(),
        SourceMap::new(),
    );
    let (inputs, warnings) = (&mut Vec::new(), &mut Vec::new());
    let tree = TreeReader {
        root: &root,
        scope: &scope,
        downloads: None,
        options: &Default::default(),
        sources: &mut sources,
        inputs,
        warnings,
    }
    .project()
    .unwrap();
    let result = Variables::read(&tree.module, given, &mut sources);
    let shown = render_all(
        result
            .as_ref()
            .map_or_else(|errors| errors, |variables| &variables.warnings),
        &sources,
        Style { color: false },
    );
    (result.ok(), shown)
}

fn value(given: &[Source]) -> String {
    let (variables, shown) = read(given);
    literal(
        &variables
            .expect(&shown)
            .values
            .values()
            .next()
            .unwrap()
            .value,
    )
}

#[test]
fn the_type_decides_whether_a_text_is_an_expression() {
    for (name, given, expected) in [
        ("untyped", r#"["a"]"#, r#""[\"a\"]""#),
        ("untyped", "", r#""""#),
        ("number", "1+1", r#""1+1""#),
        ("any", "1+1", "2"),
        ("any", "null", "null"),
        (
            "list",
            r#"["$${a}", {b = true}]"#,
            r#"["$${a}", {"b" = true}]"#,
        ),
    ] {
        assert_eq!(value(&[text(name, given)]), expected);
    }
    for invalid in ["", "word", r#"upper("a")"#] {
        assert!(read(&[text("any", invalid)]).0.is_none(), "{invalid}");
    }
}

#[test]
fn only_the_last_value_is_evaluated() {
    assert_eq!(
        value(&[text("any", "["), file("any = var.other"), text("any", "1")]),
        "1"
    );
    assert_eq!(
        value(&[
            file("any = {a = 1}"),
            file(r#"{"//": "comment", "any": {"b": "${c}"}}"#)
        ]),
        r#"{"b" = "$${c}"}"#
    );
}

#[test]
fn an_undeclared_name_is_an_error_only_on_the_command_line() {
    let (variables, shown) = read(&[text("lisst", "[]")]);
    assert!(
        variables.is_none() && shown.contains("did you mean `list`?"),
        "{shown}"
    );
    let (variables, shown) = read(&[file("lisst = []")]);
    assert!(
        variables.is_some()
            && shown.contains("a.tfvars sets `lisst`, which the root does not declare"),
        "{shown}"
    );
}

#[test]
fn secrets_are_not_quoted() {
    for given in [
        text("password", "hunter2"),
        text("password", "[\"hunter2"),
        file("password = hunter2"),
        file("password = \"hunter2"),
        file("token = \"hunter2\"\ntoken = \"hunter2\""),
        file("pasword = \"hunter2\""),
        file(r#"{"token": "hunter2", "other": 1}"#),
        file(r#"{"token": hunter2}"#),
    ] {
        let (_, shown) = read(&[given]);
        assert!(!shown.is_empty() && !shown.contains("hunter2"), "{shown}");
    }
}

#[test]
fn an_ephemeral_value_is_not_even_hashed() {
    let inputs = read(&[text("token", "a"), text("number", "1")])
        .0
        .unwrap()
        .inputs;
    assert_eq!(
        Vec::from_iter(inputs.iter().map(|input| input.name.as_str())),
        ["var.number"]
    );
}
