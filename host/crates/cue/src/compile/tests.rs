//! What stands beside the main package: data, schemas and expressions.

use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap};

use super::{LoadedPackage, Loader, Main, build_main, without_asked};
use crate::export::{json, tree_of, values};
use crate::session::{Limits, Session, Want};
use crate::syntax::ast::{Expression, File};
use crate::syntax::{Options, parse_expression, parse_file};

struct Standard;

impl Loader for Standard {
    fn package(&mut self, path: &str, _: &mut SourceMap) -> Result<LoadedPackage, Box<Diagnostic>> {
        let standard = crate::packages::package(path).map(LoadedPackage::Standard);
        standard.ok_or_else(|| Box::new(Diagnostic::error("cue.import", "no such package")))
    }
}

#[derive(Default)]
struct Given<'t> {
    files: &'t [&'t str],
    data: &'t [&'t str],
    schemas: &'t [&'t str],
    expressions: &'t [&'t str],
}

/// The values that are asked for, or that of the package, as JSON; or what is wrong, and where.
fn evaluate(given: Given<'_>) -> String {
    let mut sources = SourceMap::new();
    let mut files = |texts: &[&str]| -> Vec<File> {
        let read = |text: &&str| {
            let file = sources.add("file", *text);
            parse_file(&sources, file, &Options::default()).file
        };
        texts.iter().map(read).collect()
    };
    let (own, data) = (files(given.files), files(given.data));
    let mut expressions = |texts: &[&str]| -> Vec<Expression> {
        let read = |text: &&str| {
            let file = sources.add("expression", *text);
            parse_expression(&sources, file, &Options::default()).expression
        };
        texts.iter().map(read).collect()
    };
    let (schemas, asked) = (expressions(given.schemas), expressions(given.expressions));
    let main = Main {
        path: "",
        files: &own,
        data: &data,
        schemas: &schemas,
        expressions: &asked,
    };
    let program = build_main(&main, &mut Standard, &mut sources);
    let told = |diagnostic: &Diagnostic| {
        let column = diagnostic
            .labels
            .first()
            .and_then(|label| sources.locate(label.span))
            .map_or(0, |(_, position)| position.column);
        format!("{} at {column}", without_asked(&diagnostic.summary))
    };
    if let Some(wrong) = program.diagnostics.first() {
        return told(wrong);
    }
    let mut session = Session::new(Arc::new(program), Limits::default());
    let (root, fields) = (session.root(), session.asked());
    session.want(root, Want::Final);
    fields
        .into_iter()
        .for_each(|fields| session.want(fields, Want::Final));
    session.run().unwrap();
    let nodes: Vec<_> = fields.map_or_else(
        || vec![root],
        |fields| {
            session
                .arcs(fields)
                .into_iter()
                .map(|arc| arc.node)
                .collect()
        },
    );
    let mut out = Vec::new();
    for node in nodes {
        if let Some(wrong) = session
            .errors(node)
            .first()
            .and_then(|(node, _)| session.error(*node))
        {
            return told(&wrong);
        }
        let tree = tree_of(&mut session, node, &sources).unwrap();
        out.push(values::concrete(&tree).map_or_else(
            |_| "open".to_owned(),
            |value| json::compact(&value).unwrap(),
        ));
    }
    out.join(" ")
}

#[test]
fn data_is_closed_by_what_the_package_embeds() {
    let schema = &["package s\n#C: {name: string}\n#C"];
    assert_eq!(
        evaluate(Given {
            files: schema,
            data: &["name: \"a\""],
            ..Given::default()
        }),
        r#"{"name":"a"}"#
    );
    assert_eq!(
        evaluate(Given {
            files: schema,
            data: &["name: \"a\", port: 1"],
            ..Given::default()
        }),
        "port: field not allowed at 12"
    );
    let list = &["package s\n#C: {name: string}\n[...#C]"];
    assert_eq!(
        evaluate(Given {
            files: list,
            data: &["[{name: \"a\", port: 1}]"],
            ..Given::default()
        }),
        "[0].port: field not allowed at 14"
    );
    let either = &["#A: {a: string}\n#B: {b: int}\n#A | #B"];
    assert_eq!(
        evaluate(Given {
            files: either,
            data: &["a: \"x\""],
            ..Given::default()
        }),
        r#"{"a":"x"}"#
    );
}

#[test]
fn a_schema_takes_the_place_of_the_package() {
    let files = &["#C: {name: string}\nother: 1"];
    let with = |schema: &str, data: &str| {
        evaluate(Given {
            files,
            data: &[data],
            schemas: &[schema],
            ..Given::default()
        })
    };
    assert_eq!(with("#C", "name: \"a\""), r#"{"name":"a"}"#);
    assert_eq!(with("#C", "port: 1"), "port: field not allowed at 1");
    assert_eq!(with("#D", "port: 1"), "reference \"#D\" not found at 1");
}

#[test]
fn expressions_see_the_fields_of_the_value() {
    let ask = |files: &[&str], data: &[&str], expressions: &[&str]| {
        evaluate(Given {
            files,
            data,
            expressions,
            ..Given::default()
        })
    };
    assert_eq!(
        ask(&["a: 1\nb: a + 1"], &[], &["b", "{c: a}"]),
        r#"2 {"c":1}"#
    );
    assert_eq!(
        ask(&["package p\nlet x = 1\na: x"], &[], &["x"]),
        "reference \"x\" not found at 1"
    );
    assert_eq!(ask(&["#A: {port: 80}\n#A"], &[], &["port + 1"]), "81");
    assert_eq!(ask(&[], &["\"a\": {b: 1}"], &["a.b"]), "1");
    assert_eq!(
        ask(&["a: \"x\""], &[], &["strings.ToUpper(a)", "time.Second"]),
        r#""X" 1000000000"#
    );
    assert_eq!(
        ask(&["a: 1"], &[], &["1 + a.b"]),
        "invalid operand a (found int, want list or struct) at 5"
    );
}

#[test]
fn files_without_a_package_clause_see_the_package() {
    assert_eq!(
        evaluate(Given {
            files: &["package l\nn: 1", "m: n"],
            ..Given::default()
        }),
        r#"{"m":1,"n":1}"#
    );
    assert_eq!(
        evaluate(Given {
            files: &["n: 1", "m: n"],
            ..Given::default()
        }),
        "m: reference \"n\" not found at 4"
    );
}

#[test]
fn labels_in_single_quotation_marks_are_labels() {
    assert_eq!(
        evaluate(Given {
            files: &["{'name': 1, \"y\": 2}"],
            ..Given::default()
        }),
        r#"{"name":1,"y":2}"#
    );
}

#[test]
fn a_name_that_means_nothing_comes_with_advice() {
    for (text, expected) in [
        ("a: True", "did you mean \"true\"?"),
        ("port: 1, a: prot", "did you mean \"port\"?"),
        (
            "\"p\": 1, a: p",
            "a quoted label cannot be referenced: write p: without quotes, or give the field an \
             alias, X=\"p\":",
        ),
        (
            "import foo \"strings\"\na: strings.ToUpper(\"a\")",
            "the package is imported under the name foo",
        ),
        (
            "a: string = \"x\"",
            "mark a default with *, and write it next to the type: `*1 | int`",
        ),
    ] {
        let mut sources = SourceMap::new();
        let file = sources.add("file", text);
        let parsed = parse_file(&sources, file, &Options::default());
        let main = Main {
            files: &[parsed.file],
            ..Main::default()
        };
        let diagnostics = build_main(&main, &mut Standard, &mut sources).diagnostics;
        assert_eq!(
            diagnostics
                .iter()
                .map(|diagnostic| diagnostic.help.as_str())
                .collect::<Vec<_>>(),
            [expected],
            "{text}"
        );
    }
}

#[test]
fn a_name_is_a_field_or_an_alias_in_its_whole_scope() {
    let wrong = |source: &str| {
        evaluate(Given {
            files: &[source],
            ..Given::default()
        })
        .contains("cannot have both")
    };
    for source in [
        "let a = 1, a: 2, b: a",
        "let a = 1, b: {a: 2}, c: a",
        "a: 1, b: {let a = 2, c: a}",
        "a: 1, b: c: a={d: a.e, e: 1}",
        "a: 1, b: {[a=string]: {n: a}}",
        "X=\"f\": 1, b: {X: 2}, c: X",
        "b: {[X=string]: {X: 1}}",
        "let a = 1, b: [for a in [1] {a}], c: a",
    ] {
        assert!(wrong(source), "{source}");
    }
    for source in [
        "let a = 1, b: {let a = 2, c: a}, d: a",
        "let a = 1, b: {\"a\": 2}, c: a",
        "a: 1, b: [for a in [1] {a: a}]",
        "a: 1, b: [for x in [1] let a = x {a: a}]",
        "a: {let x = 1, b: x}, c: {x: 2}",
        "k: \"x\", C=\"\\(k)\": {d: 1}, e: C.d",
    ] {
        assert!(!wrong(source), "{source}");
    }
}
