//! Documents of small schemas: what `cue` gives for the same.

use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap};

use crate::Value;
use crate::compile::{LoadedPackage, Loader, build};
use crate::session::{Code, Limits, Session, Want};
use crate::syntax::{Options, parse_file};

struct Standard;

impl Loader for Standard {
    fn package(&mut self, path: &str, _: &mut SourceMap) -> Result<LoadedPackage, Box<Diagnostic>> {
        Ok(LoadedPackage::Standard(
            crate::packages::package(path).expect("a standard package"),
        ))
    }
}

/// The field `out` of a file, or the code of its error.
fn evaluated(text: &str) -> Result<String, Code> {
    let mut sources = SourceMap::new();
    let file = sources.add("schema.cue", text);
    let parsed = parse_file(&sources, file, &Options::default());
    let program = build("", &[parsed.file], &mut Standard, &mut sources);
    assert!(
        !program.diagnostics.iter().any(Diagnostic::is_error),
        "{:?}",
        program.diagnostics
    );
    let mut session = Session::new(Arc::new(program), Limits::default());
    let root = session.root();
    session.want(root, Want::Final);
    session.run().expect("no limit is met");
    let out = session.member(root, "out").expect("a field out");
    match (session.error_code(out), session.scalar(out)) {
        (Some(code), _) => Err(code),
        (None, Some(Value::String(text))) => Ok(text.to_string()),
        other => panic!("{other:?}"),
    }
}

/// The schemas of a struct of definitions that stands at `s`.
fn schemas(config: &str, definitions: &str) -> String {
    let imports = "import (\"encoding/openapi\", \"list\", \"strings\", \"time\")\n_used: \
                   [list.MaxItems, strings.MinRunes, time.Time]\n";
    let document = evaluated(&format!(
        "{imports}s: {{{definitions}}}\nout: openapi.MarshalSchema({{version: \"3.0.0\", info: \
         {{}}, {config}}}, s)"
    ));
    let document = document.unwrap_or_else(|code| panic!("{definitions}: {code:?}"));
    let schemas = document
        .strip_prefix(r#"{"openapi":"3.0.0","info":{},"paths":{},"components":{"schemas":"#);
    schemas
        .and_then(|rest| rest.strip_suffix("}}"))
        .expect("a document")
        .to_owned()
}

#[track_caller]
fn check(config: &str, cases: &[(&str, &str)]) {
    for (definitions, expected) in cases {
        assert_eq!(schemas(config, definitions), *expected, "{definitions}");
    }
}

#[test]
fn constraints_become_keywords() {
    check(
        "",
        &[
            (
                "#A: >=0 & <10 & int",
                r#"{"A":{"type":"integer","minimum":0,"maximum":10,"exclusiveMaximum":true}}"#,
            ),
            (
                "#A: int & !=5 & >3",
                r#"{"A":{"type":"integer","allOf":[{"exclusiveMinimum":true,"minimum":3},{"not":{"allOf":[{"minimum":5},{"maximum":5}]}}]}}"#,
            ),
            (
                "#A: =~\"a\" & =~\"b\"",
                r#"{"A":{"type":"string","allOf":[{"pattern":"a"},{"pattern":"b"}]}}"#,
            ),
            (
                "#A: strings.MinRunes(2) & strings.MaxRunes(5)",
                r#"{"A":{"type":"string","minLength":2,"maxLength":5}}"#,
            ),
            (
                "#A: int32, #B: float64, #C: bytes",
                r#"{"A":{"type":"integer","format":"int32"},"B":{"type":"number","format":"double"},"C":{"type":"string","format":"binary"}}"#,
            ),
            (
                "#A: time.Time, #B: time.Format(\"2006-01-02\")",
                r#"{"A":{"type":"string","format":"date-time"},"B":{"type":"string","format":"date"}}"#,
            ),
            (
                "#A: bool | *false, #B: \"x\" | \"y\" | *\"z\"",
                r#"{"A":{"type":"boolean","default":false},"B":{"type":"string","enum":["z","y","x"],"default":"z"}}"#,
            ),
            (
                "#A: int | null, #B: 1 | string",
                r#"{"A":{"type":"integer","nullable":true},"B":{"oneOf":[{"enum":[1]},{"type":"string"}]}}"#,
            ),
        ],
    );
}

#[test]
fn structs_and_lists_become_objects_and_arrays() {
    check(
        "",
        &[
            (
                "#A: {a: int, b?: string, c!: bool, _d: 1, #E: int}",
                r#"{"A":{"type":"object","required":["a","c"],"properties":{"a":{"type":"integer"},"b":{"type":"string"},"c":{"type":"boolean"}}},"A.E":{"type":"integer"}}"#,
            ),
            (
                "#A: [string]: int",
                r#"{"A":{"type":"object","additionalProperties":{"type":"integer"}}}"#,
            ),
            (
                "#A: [...int], #B: list.MaxItems(3)",
                r#"{"A":{"type":"array","items":{"type":"integer"}},"B":{"type":"array","maxItems":3}}"#,
            ),
            (
                "#A: [1, ...string]",
                r#"{"A":{"type":"array","minItems":1,"items":[{"type":"integer","enum":[1]}],"default":[1],"additionalItems":{"type":"string"}}}"#,
            ),
            (
                "#A: {a: int} | {a: number}",
                r#"{"A":{"type":"object","oneOf":[{"required":["a"],"properties":{"a":{"type":"integer"}}},{"allOf":[{"required":["a"],"properties":{"a":{"type":"number"}}},{"not":{"anyOf":[{"required":["a"],"properties":{"a":{"type":"integer"}}}]}}]}]}}"#,
            ),
        ],
    );
}

#[test]
fn references_are_named_by_their_paths() {
    check(
        "",
        &[
            (
                "#A: {b: #B, next?: #A}, #B: int & >0",
                r##"{"A":{"type":"object","required":["b"],"properties":{"b":{"$ref":"#/components/schemas/s.B"},"next":{"$ref":"#/components/schemas/s.A"}}},"B":{"type":"integer","minimum":0,"exclusiveMinimum":true},"s.A":{"type":"object","required":["b"],"properties":{"b":{"$ref":"#/components/schemas/s.B"},"next":{"$ref":"#/components/schemas/s.A"}}},"s.B":{"type":"integer","minimum":0,"exclusiveMinimum":true}}"##,
            ),
            (
                "#A: {x: int, ...}, #B: {#A, y: int}",
                r##"{"A":{"type":"object","required":["x"],"properties":{"x":{"type":"integer"}}},"B":{"type":"object","properties":{"y":{"type":"integer"}},"allOf":[{"$ref":"#/components/schemas/s.A"},{"required":["y"]}]},"s.A":{"type":"object","required":["x"],"properties":{"x":{"type":"integer"}}}}"##,
            ),
        ],
    );
    let unnamed = evaluated(
        "import \"encoding/openapi\"\nout: openapi.MarshalSchema({version: \"3.1.0\", info: {}}, \
         {#A: [#B], #B: <1})",
    );
    let schemas = r##"{"A":{"type":"array","items":[{"$ref":"#/components/schemas/B"}]},"B":{"type":"number","exclusiveMaximum":1}}"##;
    assert_eq!(
        unnamed,
        Ok(format!(
            r#"{{"openapi":"3.1.0","info":{{}},"paths":{{}},"components":{{"schemas":{schemas}}}}}"#
        ))
    );
}

#[test]
fn expanded_branches_share_their_properties() {
    check(
        "expandReferences: true",
        &[
            (
                "#A: {a: int, ...}, #B: #A & {b: int}",
                r#"{"A":{"type":"object","required":["a"],"properties":{"a":{"type":"integer"}},"additionalProperties":{}},"B":{"type":"object","required":["a","b"],"properties":{"a":{"type":"integer"},"b":{"type":"integer"}},"additionalProperties":{}}}"#,
            ),
            (
                "#A: {a: int, c: >5} | {a: string, c: <9}",
                r#"{"A":{"type":"object","properties":{"a":{},"c":{}},"oneOf":[{"required":["a","c"],"properties":{"c":{"minimum":5,"exclusiveMinimum":true}}},{"required":["a","c"],"properties":{"c":{"maximum":9,"exclusiveMaximum":true}}}]}}"#,
            ),
        ],
    );
}

#[test]
fn comments_describe() {
    let text = "import \"encoding/openapi\"\n// Pets.\ns: {\n\t// A pet.\n\t#Pet: {\n\t\t// Its \
                name.\n\t\tname: string\n\t}\n\t// Short.\n\t#Id: of: int\n\t$version: \
                \"v2\"\n}\nout: openapi.MarshalSchema({version: \"3.0.0\"}, s)";
    let id = r#""Id":{"type":"object","required":["of"],"properties":{"of":{"description":"Short.","type":"integer"}}}"#;
    let pet = r#""Pet":{"description":"A pet.","type":"object","required":["name"],"properties":{"name":{"description":"Its name.","type":"string"}}}"#;
    let info = r#"{"title":"Pets.","version":"v2"}"#;
    assert_eq!(
        evaluated(text),
        Ok(format!(
            r#"{{"openapi":"3.0.0","info":{info},"paths":{{}},"components":{{"schemas":{{{id},{pet}}}}}}}"#
        ))
    );
}

#[test]
fn what_has_no_document_says_whether_it_may_come() {
    for (call, code) in [
        ("{version: \"2.0\"}, {#A: int}", Code::Eval),
        ("\"3.0.0\", {#A: int}", Code::Eval),
        ("_, {#A: int}", Code::Incomplete),
        ("{info: {}}, {#A: int}", Code::Incomplete),
        ("{version: \"3.0.0\"}, {a: 1}", Code::Eval),
        ("{version: \"3.0.0\"}, _hidden", Code::Eval),
        (
            "{version: \"3.0.0\"}, {#A: \"\\(#B)\", #B: string}",
            Code::Incomplete,
        ),
        (
            "{version: \"3.0.0\", expandReferences: true}, {#A: {next?: #A}}",
            Code::Eval,
        ),
    ] {
        let text = format!(
            "import \"encoding/openapi\"\n_hidden: {{#A: #B, #B: int}}\nout: \
             openapi.MarshalSchema({call})"
        );
        assert_eq!(evaluated(&text), Err(code), "{call}");
    }
}
