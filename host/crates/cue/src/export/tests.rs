//! Values as text.

use super::tree::{Class, Constraint, Content, Field, Tree};
use super::{cue, json, values, yaml};
use crate::syntax::ast::{Constraint as Mark, UnaryOperator};
use crate::{Kinds, Value};

fn scalar(value: Value) -> Tree {
    Tree::of(Content::Scalar(value))
}

fn field(name: &str, value: Tree) -> Field {
    Field {
        name: name.into(),
        is_name_secret: false,
        class: Class::of(name),
        foreign: false,
        constraint: None,
        value,
        attributes: Vec::new(),
    }
}

fn structure(fields: Vec<Field>) -> Tree {
    Tree {
        fields,
        ..Tree::of(Content::Struct)
    }
}

fn bound(operator: UnaryOperator, value: i64) -> Constraint {
    Constraint::Bound {
        operator,
        operand: Box::new(scalar(Value::integer(value))),
    }
}

fn sample() -> Tree {
    let list = Content::List {
        elements: vec![
            scalar(Value::integer(1)),
            structure(vec![field("x", scalar(Value::Bool(true)))]),
        ],
        rest: None,
    };
    structure(vec![
        field("a", scalar(Value::string("text"))),
        field(
            "b-c",
            structure(vec![
                field("n", scalar(Value::Null)),
                field("lines", scalar(Value::string("x\ny\n"))),
            ]),
        ),
        field("list", Tree::of(list)),
        field("_hidden", scalar(Value::integer(2))),
        field("empty", structure(Vec::new())),
    ])
}

#[test]
fn cue_is_laid_out() {
    assert_eq!(
        cue::evaluated(&sample(), cue::Options::default(), &[]),
        "a: \"text\"\n\"b-c\": {\n    n: null\n    lines: \"\"\"\n        x\n        y\n\n        \
         \"\"\"\n}\nlist: [1, {\n    x: true\n}]\nempty: {}\n"
    );
    assert!(cue::evaluated(&sample(), cue::Options { all: true }, &[]).contains("_hidden: 2\n"));
}

#[test]
fn constraints_are_named() {
    use UnaryOperator as U;
    for (kinds, constraints, expected) in [
        (
            Kinds::INT,
            vec![bound(U::GreaterOrEqual, 0), bound(U::LessOrEqual, 255)],
            "uint8",
        ),
        (
            Kinds::INT,
            vec![bound(U::GreaterOrEqual, 0), bound(U::LessOrEqual, 9)],
            "uint & <=9",
        ),
        (Kinds::INT, vec![bound(U::Greater, 3)], "int & >3"),
        (
            Kinds::NUMBER,
            vec![bound(U::Greater, 3), bound(U::Less, 9)],
            ">3 & <9",
        ),
    ] {
        let tree = structure(vec![field(
            "a",
            Tree::of(Content::Constraints { kinds, constraints }),
        )]);
        assert_eq!(
            cue::evaluated(&tree, cue::Options::default(), &[]),
            format!("a: {expected}\n")
        );
    }
    let mut optional = field(
        "a",
        Tree::of(Content::Kinds(Kinds(Kinds::INT.0 | Kinds::STRING.0))),
    );
    optional.constraint = Some(Mark::Optional);
    assert_eq!(
        cue::evaluated(&structure(vec![optional]), cue::Options { all: true }, &[]),
        "a?: (int | string)\n"
    );
}

#[test]
fn json_and_yaml() {
    let value = values::concrete(&sample()).expect("a concrete value");
    assert_eq!(
        json::compact(&value).expect("JSON"),
        r#"{"a":"text","b-c":{"n":null,"lines":"x\ny\n"},"list":[1,{"x":true}],"empty":{}}"#
    );
    assert_eq!(
        yaml::document(&value).expect("YAML"),
        "a: text\nb-c:\n  \"n\": null\n  lines: |\n    x\n    y\nlist:\n  - 1\n  - x: \
         true\nempty: {}\n"
    );
    assert!(
        values::concrete(&structure(vec![field(
            "a",
            Tree::of(Content::Kinds(Kinds::INT))
        )]))
        .is_err()
    );
}

#[test]
fn strings_that_yaml_would_take_for_something_else_are_quoted() {
    for (text, expected) in [
        ("plain text", "plain text\n"),
        ("", "\"\"\n"),
        ("yes", "\"yes\"\n"),
        ("12", "\"12\"\n"),
        ("1e3", "\"1e3\"\n"),
        ("2020-01-02", "\"2020-01-02\"\n"),
        ("# no comment", "'# no comment'\n"),
        ("a: b", "'a: b'\n"),
        ("it's: x", "'it''s: x'\n"),
        ("tab\t", "\"tab\\t\"\n"),
        ("a\nb", "|-\n  a\n  b\n"),
        ("a\n\n", "|+\n  a\n\n"),
        ("a \nb", "\"a \\nb\"\n"),
    ] {
        assert_eq!(
            yaml::document(&Value::string(text)).expect("YAML"),
            expected,
            "{text:?}"
        );
    }
}

#[test]
fn a_package_is_one_file() {
    let mut sources = pravo_diag::SourceMap::new();
    let mut files = Vec::new();
    for text in [
        "package x\nimport \"strings\"\nlet y = \"q\"\na: {b: 1, c: strings.ToUpper(y)}\n",
        "package x\n// doc\nd: [1, 2]\na: b: int\nlet unused = 1\n",
    ] {
        let file = sources.add("x.cue", text);
        files.push(crate::syntax::parse_file(&sources, file, &Default::default()).file);
    }
    let tree = structure(Vec::new());
    assert_eq!(
        super::definition(&files, &tree, false),
        "package x\n\nimport \"strings\"\n\nlet y = \"q\"\n\n// doc\nd: [1, 2]\na: {\n\tb: \
         1\n\tc: strings.ToUpper(y)\n}\n"
    );
}

/// A file, and what it evaluates to.
fn read(text: &str) -> (Vec<crate::syntax::ast::File>, Tree) {
    let (files, mut session, sources) = evaluated(text);
    let root = session.root();
    (
        files,
        super::tree_of(&mut session, root, &sources).expect("within the limits"),
    )
}

fn evaluated(
    text: &str,
) -> (
    Vec<crate::syntax::ast::File>,
    crate::session::Session,
    pravo_diag::SourceMap,
) {
    let mut sources = pravo_diag::SourceMap::new();
    let file = sources.add("x.cue", text);
    let files = vec![crate::syntax::parse_file(&sources, file, &Default::default()).file];
    let program = crate::program::build("", &files, &mut NoPackages, &mut sources);
    assert!(program.diagnostics.is_empty(), "{:?}", program.diagnostics);
    let mut session =
        crate::session::Session::new(std::sync::Arc::new(program), Default::default());
    let root = session.root();
    session.want(root, crate::session::Want::Final);
    session.run().expect("within the limits");
    (files, session, sources)
}

/// A file as `cue def` writes it.
fn definition(text: &str) -> String {
    let (files, tree) = read(text);
    super::definition(&files, &tree, false)
}

struct NoPackages;

impl crate::program::Loader for NoPackages {
    fn package(
        &mut self,
        path: &str,
        _: &mut pravo_diag::SourceMap,
    ) -> Result<crate::program::LoadedPackage, Box<pravo_diag::Diagnostic>> {
        Err(Box::new(pravo_diag::Diagnostic::error("cue.import", path)))
    }
}

#[test]
fn computed_labels_count_behind_the_others_for_the_place_of_a_struct() {
    for (text, expected) in [
        (
            "k: \"key\"\n(k): 1\nif true {z: 1}\ns: 1\n",
            "k:   \"key\"\nkey: 1\ns:   1\nz:   1\n",
        ),
        (
            "k: \"key\"\nif true {z: 1}\ns: 1\n",
            "z: 1\nk: \"key\"\ns: 1\n",
        ),
    ] {
        let (files, tree) = read(text);
        assert_eq!(
            cue::evaluated(&tree, cue::Options::default(), &files),
            expected,
            "{text}"
        );
    }
}

#[test]
fn branches_that_are_left_have_their_fields_one_operand_after_the_other() {
    for (operands, expected) in [
        ("({z: 1} | {y: 1}) & {a: 1}", "za|ya"),
        ("{z: 1} & ({b: 1} | {c: 1})", "zb|zc"),
    ] {
        let text = cue::evaluated(
            &read(&format!("x: {operands}")).1,
            cue::Options::default(),
            &[],
        );
        let labels = |branch: &str| {
            branch
                .lines()
                .filter_map(|line| line.trim().strip_suffix(": 1"))
                .collect::<String>()
        };
        assert_eq!(
            text.split(" | ").map(labels).collect::<Vec<_>>().join("|"),
            expected,
            "{text}"
        );
    }
}

#[test]
fn texts_that_are_not_known_are_indented_by_their_place() {
    let (files, tree) = read("a: string\nx: b: \"\"\"\n\tis \\(a)\n\tc\n\t\"\"\"\n");
    let indent = " ".repeat(12);
    assert_eq!(
        cue::evaluated(&tree, cue::Options::default(), &files),
        format!(
            "a: string\nx: {{\n    b: \"\"\"\n{indent}is \\(a)\n{indent}c\n{indent}\"\"\"\n}}\n"
        )
    );
}

#[test]
fn lets_of_the_same_name_are_numbered() {
    let (files, tree) = read("x: int\na: {let t = x + 1, b: t}\nc: {let t = x + 2, d: t, e: t}\n");
    assert_eq!(
        cue::evaluated(&tree, cue::Options::default(), &files),
        "x: int\na: {\n    let t = x + 1\n    b: t\n}\nc: {\n    let t_1 = x + 2\n    d: t_1\n    \
         e: t_1\n}\n"
    );
}

#[test]
fn references_that_would_mean_something_else_get_names() {
    for (text, expected) in [
        (
            "x: 1\ny: {\"x\": 2, z: x}\n",
            "x_9=x: 1\ny: {\n\tx: 2\n\tz: x_9\n}\n",
        ),
        (
            "#A: int\n#B: #A\nc: #B\nd: #B\n",
            "#A: int\n#B: #A\nc:  #B_9\nd:  #B_B\n\nlet #B_9 = #B\n\nlet #B_B = #B\n",
        ),
        (
            "f: b\nb: c\nc: {d: 1}\ne: b\n",
            "f: b_9\nb: c\nc: d: 1\ne: b\n\nlet b_9 = b\n",
        ),
        (
            "a: S={x: 1, y: S.x}\nb: a.x\n",
            "a: S_1={\n\tx: 1\n\ty: S_1.x\n}\nb: a_9.x\n\nlet a_9 = a\n",
        ),
        (
            "g: a: 1\n#W: {x: g, f: x.a}\n",
            "g: a: 1\n#W: {\n\tx: g\n\tf: x.a\n}\n",
        ),
        (
            "a: b\nb: c & int\nc: 5\n",
            "a: b\nb: c & {\n\tint\n}\nc: 5\n",
        ),
        (
            "@experiment(aliasv2)\na~(X): {n: 1, m: X.n}\nb~(Y): {\"b\": 2, c: Y.b}\n",
            "@experiment(aliasv2)\na: {\n\tn: 1\n\tm: a.n\n}\nb~(Y): {\n\tb: 2\n\tc: Y.b\n}\n",
        ),
    ] {
        assert_eq!(definition(text), expected, "{text}");
    }
}

#[test]
fn a_field_by_itself_brings_what_it_needs() {
    let text = "#Zip: =~\"^[0-9]+$\"\n#Address: {street: string, zip: #Zip}\n#User: {address?: #Address, zips: [...#Zip]}\n\
        #Pair: {a: #Address, b: #Address.street}\n#Node: {next?: #Node, v: int}\nlimit: 5\nbase: {x: int, y: limit}\n\
        let step = 2\nl: {n: <limit, m: base.x + 1, o: l.n, p: step}\nuser: #User & {zips: []}\n";
    let zip = "\n//cue:path: #Zip\nlet ZIP = {\n\t#x: =~\"^[0-9]+$\"\n}\n";
    let user = "\n_#def\n_#def: {\n\taddress?: {\n\t\tstreet: string\n\t\tzip:    \
                ZIP.#x\n\t}\n\tzips: [...ZIP.#x]\n}";
    let pair = "\n_#def\n_#def: {\n\ta: ADDRESS.#x\n\tb: ADDRESS.#x.street\n}\n\n//cue:path: \
                #Address\nlet ADDRESS = {\n\t#x: {\n\t\tstreet: string\n\t\tzip:    \
                ZIP.#x\n\t}\n}\n";
    for (expression, expected) in [
        (
            "#Address",
            Some("\n_#def\n_#def: {\n\tstreet: string\n\tzip:    =~\"^[0-9]+$\"\n}\n".to_owned()),
        ),
        ("#User", Some(format!("{user}\n{zip}"))),
        ("#Pair", Some(format!("{pair}{zip}"))),
        (
            "#Node",
            Some("\n_#def\n_#def: {\n\tnext?: _#def\n\tv:     int\n}\n".to_owned()),
        ),
        (
            "l",
            Some(
                "n: <5\nm: X + 1\no: n\np: step\n\n//cue:path: base.x\nlet X = int\nlet step = 2\n"
                    .to_owned(),
            ),
        ),
        ("l.n", Some("<5\n".to_owned())),
        ("user", Some(format!("{user} & {{\n\tzips: []\n}}\n{zip}"))),
        // What stands in another field is not all of it.
        ("user.zips", None),
        ("#User & {zips: []}", None),
    ] {
        let (files, tree) = read(text);
        let asked =
            crate::syntax::read_expression(&mut pravo_diag::SourceMap::new(), "asked", expression)
                .expect("an expression");
        assert_eq!(
            super::definition_at(&files, tree, &asked),
            expected,
            "{expression}"
        );
    }
}

#[test]
fn structs_stay_closed_their_labels_are_computed_and_conditions_stay_on_their_lines() {
    for (text, expected) in [
        (
            "#D: {a: int}\n#D & {a: 1}\n",
            "\n_#def\n_#def: {\n\t#D & {\n\t\ta: 1\n\t}\n\t#D: {\n\t\ta: int\n\t}\n}\n",
        ),
        (
            "#D: {a: int}\n#D\na: 1\n",
            "\n#D\n#D: {\n\ta: int\n}\na: 1\n",
        ),
        (
            "a: {b: \"x\", \"\\(b)y\": 1}\n",
            "a: {\n\tb:  \"x\"\n\txy: 1\n}\n",
        ),
        (
            "a: {b: 1, if true {c: 3}, d: 4}\n",
            "a: {\n\tb: 1, if true {\n\t\tc: 3\n\t}\n\td: 4\n}\n",
        ),
        (
            "a: {..., if true {c: 3}}\n",
            "a: {\n\tif true {\n\t\tc: 3\n\t}\n\t...\n}\n",
        ),
    ] {
        assert_eq!(definition(text), expected, "{text}");
    }
}

#[test]
fn clauses_and_comments_keep_their_lines() {
    let text = "a: 1\n\n// doc\nb: [\n\tfor x in c\n\tif x > a {\n\t\tx\n\t},\n]\n// close\nc: \
                [for x in d if x {x}]\nd: [...]\n";
    let mut sources = pravo_diag::SourceMap::new();
    let file = sources.add("x.cue", text);
    let files = [crate::syntax::parse_file(&sources, file, &Default::default()).file];
    assert_eq!(
        super::definition(&files, &structure(Vec::new()), false),
        "a: 1\n\n// doc\nb: [\n\tfor x in c\n\tif x > a {\n\t\tx\n\t}]\n// close\nc: [for x in d \
         if x {\n\tx\n}]\nd: [...]\n"
    );
}

#[test]
fn a_schema_keeps_element_types_patterns_and_ellipses() {
    for (text, expected) in [
        ("x: [...string]", "[...string]"),
        ("x: [...]", "[...]"),
        ("x: [1, ...int] & [...>0]", "[1, ...int & >0]"),
        ("x: null | [...[...bool]]", "null | [...[...bool]]"),
        ("x: m: [string]: int", "m: [string]: int"),
        ("x: #A, #A: {a: int, ...}", "_#def _#def: { a: int ... }"),
        ("x: #A & {...}, #A: a: int", "_#def _#def: { a: int }"),
        ("x: #A, #A: [...#A]", "[...#A]"),
    ] {
        let (_, mut session, sources) = evaluated(text);
        let x = session.member(session.root(), "x").expect("a field x");
        let schema = super::definition_of(
            &super::schema_of(&mut session, x, &sources).expect("within the limits"),
        );
        assert_eq!(
            schema.split_whitespace().collect::<Vec<_>>().join(" "),
            expected,
            "{text}"
        );
    }
}

#[test]
fn a_value_by_itself_keeps_what_may_be_added() {
    let mut optional = field("p", Tree::of(Content::Kinds(Kinds::INT)));
    optional.constraint = Some(Mark::Optional);
    let branches = vec![
        scalar(Value::integer(80)),
        Tree::of(Content::Kinds(Kinds::INT)),
    ];
    let port = field(
        "port",
        Tree::of(Content::Disjunction {
            branches,
            defaults: 1,
        }),
    );
    let tree = Tree {
        openness: super::tree::Openness::Closed,
        ..structure(vec![port, optional])
    };
    assert_eq!(
        super::definition_of(&tree),
        "\n_#def\n_#def: {\n\tport: *80 | int\n\tp?:   int\n}\n"
    );
    assert_eq!(super::definition_of(&scalar(Value::string("x"))), "\"x\"\n");
}

#[test]
fn definitions_keep_the_comments_of_comprehensions_and_the_order_of_imports() {
    let text = "import \"strings\"\nimport \"list\"\n// doc\nv: {w: 1}\n\n// why\nif v.w > 0 {a: \
                strings.Join(list.Repeat([\"x\"], 2), \"\")}\n";
    let mut sources = pravo_diag::SourceMap::new();
    let file = sources.add("x.cue", text);
    let files = [crate::syntax::parse_file(&sources, file, &Default::default()).file];
    assert_eq!(
        super::definition(&files, &structure(Vec::new()), false),
        "import (\n\t\"strings\"\n\t\"list\"\n)\n\n// doc\nv: w: 1\n\n// why\nif v.w > 0 {\n\ta: \
         strings.Join(list.Repeat([\"x\"], 2), \"\")\n}\n"
    );
}

#[test]
fn toml_keeps_a_number_beyond_its_floats_as_text() {
    for number in ["1e+400", "-1e-400"] {
        let value = crate::Value::Number(number.parse::<bigdecimal::BigDecimal>().unwrap().into());
        assert_eq!(
            super::toml::document(&crate::Value::Struct(vec![("x".into(), value)])),
            Ok(format!("x = '{number}'\n"))
        );
    }
}
