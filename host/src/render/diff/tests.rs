//! Tests of diffs.

use super::*;
use pravo_model::{Path, PathStep};
use serde_json::{Value as Json, json};

fn diff(before: &Value, after: &Value) -> String {
    diff_marked(before, after, &[], &[])
}

fn tree(before: &Value, after: &Value, hidden: &[Path], forces: &[Path], style: DiffStyle) -> Diff {
    Diff::between(
        Body {
            before,
            after,
            hidden: &Marks::new(hidden),
            forces: &Marks::new(forces),
        },
        style,
    )
}

fn text(diff: &Diff) -> String {
    let mut out = String::from("\n");
    write_lines(&mut out, &diff.lines(2), Paint::plain());
    out
}

fn diff_marked(before: &Value, after: &Value, hidden: &[Path], forces: &[Path]) -> String {
    text(&tree(before, after, hidden, forces, DiffStyle::Brief))
}

fn value(json: Json) -> Value {
    match json {
        Json::Null => Value::Null,
        Json::Bool(truth) => truth.into(),
        Json::Number(number) => Value::Number(number.to_string().parse().unwrap()),
        Json::String(text) => text.into(),
        Json::Array(elements) => Value::List(elements.into_iter().map(value).collect()),
        Json::Object(members) => Value::object(
            members
                .into_iter()
                .map(|(name, member)| (name, value(member))),
        ),
    }
}

/// The diff of an attribute `a`.
fn change(before: impl Into<Json>, after: impl Into<Json>) -> String {
    diff(
        &value(json!({"a": before.into()})),
        &value(json!({"a": after.into()})),
    )
}

fn path(steps: &str) -> Path {
    Path(
        steps
            .split('.')
            .map(|step| {
                step.parse()
                    .map_or_else(|_| PathStep::Attribute(step.into()), PathStep::Index)
            })
            .collect(),
    )
}

fn keepers(entries: &[(&str, &str)]) -> Value {
    Value::object(
        entries
            .iter()
            .map(|(name, value)| (*name, Value::from(*value))),
    )
}

#[test]
fn a_creation_shows_what_is_set() {
    let after = Value::object([
        ("content", Value::Unknown),
        ("filename", Value::from("note.txt")),
        ("mode", Value::Null),
        ("tags", keepers(&[("a", "1"), ("b-c", "2")])),
        (
            "list",
            Value::List(vec![Value::integer(1), Value::List(vec![])]),
        ),
    ]);
    assert_eq!(
        diff(&Value::Null, &after),
        "
  + content  = (known after apply)
  + filename = \"note.txt\"
  + list     = [1, []]
  + tags     = { a = \"1\", \"b-c\" = \"2\" }
"
    );
}

#[test]
fn an_update_hides_what_stays() {
    let before = Value::object([
        ("id", Value::from("x")),
        ("length", Value::integer(2)),
        ("prefix", Value::from("p")),
        ("sep", Value::from("-")),
    ]);
    let after = Value::object([
        ("id", Value::from("x")),
        ("length", Value::integer(3)),
        ("prefix", Value::Null),
        ("sep", Value::from("-")),
    ]);
    assert_eq!(
        diff(&before, &after),
        "
    id     = \"x\"
  ~ length = 2 -> 3
  - prefix = \"p\" -> null
    # (1 unchanged attribute hidden)
"
    );
}

#[test]
fn a_replacement_says_what_forces_it() {
    let before = Value::object([
        ("id", Value::from("x")),
        ("length", Value::integer(2)),
        ("keepers", keepers(&[("a", "1"), ("b", "2")])),
    ]);
    let after = Value::object([
        ("id", Value::Unknown),
        ("length", Value::integer(3)),
        ("keepers", keepers(&[("a", "1"), ("b", "3")])),
    ]);
    assert_eq!(
        diff_marked(
            &before,
            &after,
            &[],
            &[Path::attribute("length"), Path::attribute("keepers")]
        ),
        "
  ~ id      = \"x\" -> (known after apply)
  ~ keepers.b = \"2\" -> \"3\" # forces replacement
  ~ length  = 2 -> 3 # forces replacement
"
    );
}

#[test]
fn what_comes_or_goes_may_force_a_replacement() {
    let with = Value::object([("keepers", keepers(&[("a", "1")]))]);
    let without = Value::object([("keepers", Value::Null)]);
    let shown = |before, after| diff_marked(before, after, &[], &[Path::attribute("keepers")]);
    assert_eq!(
        shown(&without, &with),
        "\n  + keepers = { a = \"1\" } # forces replacement\n"
    );
    assert_eq!(
        shown(&with, &without),
        "\n  - keepers = { a = \"1\" } -> null # forces replacement\n"
    );
}

#[test]
fn what_is_sensitive_is_never_written() {
    let secret = Path(vec![
        PathStep::Attribute("m".into()),
        PathStep::Key("k".into()),
    ]);
    let before = Value::object([
        ("m", keepers(&[("k", "old"), ("o", "1")])),
        ("s", keepers(&[("x", "top")])),
    ]);
    let after = Value::object([
        ("m", keepers(&[("k", "new"), ("o", "1")])),
        ("s", Value::Unknown),
    ]);
    let hidden = [secret, Path::attribute("s")];
    let text = diff_marked(&before, &after, &hidden, &[]);
    assert_eq!(
        text,
        "
  ~ m.k = (sensitive value)
  ~ s = (sensitive value)
"
    );
    for text in [
        diff_marked(&before, &Value::Null, &hidden, &[]),
        diff_marked(&Value::Null, &after, &hidden, &[]),
    ] {
        assert!(
            !text.contains("old") && !text.contains("new") && !text.contains("top"),
            "{text}"
        );
    }
}

#[test]
fn lists_show_the_shortest_way() {
    let texts = |texts: &[&str]| {
        Value::object([(
            "l",
            Value::List(texts.iter().map(|text| Value::from(*text)).collect()),
        )])
    };
    assert_eq!(
        diff(&texts(&["a", "b", "c"]), &texts(&["a", "x", "c", "d"])),
        "
  ~ l = [
        \"a\",
      - \"b\",
      + \"x\",
        \"c\",
      + \"d\",
    ]
"
    );
}

#[test]
fn lists_show_where_a_change_is() {
    let numbers = |numbers: &[i64]| {
        Value::object([(
            "l",
            Value::List(
                numbers
                    .iter()
                    .map(|number| Value::integer(*number))
                    .collect(),
            ),
        )])
    };
    assert_eq!(
        diff(
            &numbers(&[1, 2, 3, 4, 5, 6, 7, 8, 9]),
            &numbers(&[1, 2, 0, 3, 4, 5, 6, 7, 0, 8, 9])
        ),
        "
  ~ l = [
        # (1 unchanged element hidden)
        2,
      + 0,
        3,
        # (3 unchanged elements hidden)
        7,
      + 0,
        8,
        # (1 unchanged element hidden)
    ]
"
    );
}

#[test]
fn structs_in_lists_are_compared_by_member() {
    let list = |weight: i64| {
        Value::object([(
            "rules",
            Value::List(vec![Value::object([
                ("weight", Value::integer(weight)),
                ("host", Value::from("h")),
            ])]),
        )])
    };
    assert_eq!(
        diff(&list(1), &list(2)),
        "
  ~ rules[host=\"h\"].weight = 1 -> 2
"
    );
}

#[test]
fn texts_are_compared_line_by_line() {
    let text = |text: &str| Value::object([("content", Value::from(text))]);
    assert_eq!(
        diff(&text("one\ntwo\n"), &text("one\nthree\n")),
        "
  ~ content = <<-EOT
        one
      - two
      + three
    EOT
"
    );
    assert_eq!(
        diff(&text("one\n"), &text("one")),
        "\n  ~ content = \"one\\n\" -> \"one\"\n"
    );
    assert_eq!(
        diff(&Value::Null, &text("one\ntwo\n")),
        "
  + content = <<-EOT
        one
        two
    EOT
"
    );
}

#[test]
fn of_a_long_text_the_lines_next_to_a_change_are_shown() {
    let text = |changed: &str| {
        let lines = (0..20).map(|line| {
            if line == 10 {
                changed.to_owned()
            } else {
                line.to_string()
            }
        });
        Value::object([(
            "content",
            Value::from(lines.collect::<Vec<_>>().join("\n").as_str()),
        )])
    };
    assert_eq!(
        diff(&text("old"), &text("new")),
        "
  ~ content = <<-EOT
        # (8 unchanged lines hidden)
        8
        9
      - old
      + new
        11
        12
        # (7 unchanged lines hidden)
    EOT
"
    );
}

#[test]
fn a_change_of_kind_shows_both() {
    let before = Value::object([("a", Value::from("x")), ("b", keepers(&[("k", "v")]))]);
    let after = Value::object([("a", keepers(&[("k", "v")])), ("b", Value::Unknown)]);
    assert_eq!(
        diff(&before, &after),
        "
  ~ a = \"x\" -> { k = \"v\" }
  ~ b = { k = \"v\" } -> (known after apply)
"
    );
}

#[test]
fn depth_is_bounded() {
    let mut value = Value::from("x");
    for _ in 0..500 {
        value = Value::List(vec![value]);
    }
    let text = diff(&Value::Null, &Value::object([("a", value)]));
    assert!(text.contains("[…]"));
}

#[test]
fn new_objects_omit_empty_attributes_but_not_empty_blocks_or_map_keys() {
    let new = value(
        json!({"list": [], "map": {}, "text": "", "tags": {"a": ""}, "rule": {"allow": {}, "ids": [], "note": "", "ttl": null, "n": 0}}),
    );
    assert_eq!(
        diff(&Value::Null, &new),
        "\n  + rule = { allow = {}, n = 0 }\n  + tags = { a = \"\" }\n"
    );
    assert!(
        text(&tree(&Value::Null, &new, &[], &[], DiffStyle::Schemaless))
            .contains(r#"{ allow = {}, ids = [], n = 0, note = "", ttl = null }"#)
    );
    assert!(text(&tree(&Value::Null, &new, &[], &[], DiffStyle::Full)).contains("+ list = []"));
}

#[test]
fn null_and_an_empty_string_always_differ_in_a_struct() {
    let shown = change(json!({"e": null, "n": 1}), json!({"e": "", "n": 2}));
    assert!(shown.contains(r#"~ e = null -> """#), "{shown}");
}

#[test]
fn strings_in_a_list_are_compared_by_line() {
    let shown = change(["other\ntext\n", "same\nold\nend\n"], ["same\nnew\nend\n"]);
    assert!(
        shown.contains("- old") && shown.contains("+ new"),
        "{shown}"
    );
    assert_eq!(shown.matches("same").count(), 1, "{shown}");
}

#[test]
fn a_summary_names_no_parts_of_a_value_that_becomes_unknown() {
    let policy = json!({"Statement": "x".repeat(100), "Version": "1"}).to_string();
    let [before, after] =
        [policy.into(), Value::Unknown].map(|side| Value::object([("policy", side)]));
    assert_eq!(
        tree(&before, &after, &[], &[], DiffStyle::Brief).changed_paths(),
        "policy"
    );
}

#[test]
fn null_and_an_empty_string_differ_in_a_block_only_if_nothing_else_does() {
    assert_eq!(
        change(
            json!([{"n": 1, "note": ""}]),
            json!([{"n": 2, "note": null}])
        ),
        "\n  ~ a[0].n = 1 -> 2\n"
    );
    assert_eq!(
        change(json!([{"note": ""}]), json!([{"note": null}])),
        "\n  ~ a[0].note = \"\" -> null\n"
    );
    assert_eq!(
        change(json!({"n": 1, "note": ""}), json!({"n": 1, "note": null})),
        "\n  ~ a.note = \"\" -> null\n"
    );
    assert!(
        change(
            json!({"n": 1, "allowed": null}),
            json!({"n": 2, "allowed": []})
        )
        .contains("~ allowed = null -> []")
    );
}

#[test]
fn elements_are_matched_by_name() {
    let variable = |name: &str, value: &str| json!({"name": name, "value": value});
    assert_eq!(
        change(
            [variable("A", "1"), variable("DEBUG", "off")],
            [
                variable("NEW", "1"),
                variable("A", "1"),
                variable("DEBUG", "on")
            ]
        ),
        r#"
  ~ a = [
      + { name = "NEW", value = "1" },
        { name = "A", value = "1" },
      ~ [name="DEBUG"].value = "off" -> "on"
    ]
"#
    );
    let moved = change(
        [variable("A", "1"), variable("B", "2"), variable("C", "3")],
        [variable("C", "4"), variable("A", "1"), variable("B", "2")],
    );
    assert!(
        moved.contains(
            "~ [name=\"C\"] = (moved from index 2 to 0)\n      ~ [name=\"C\"].value = \"3\" -> \
             \"4\"\n"
        ),
        "{moved}"
    );
}

#[test]
fn a_repeated_name_gives_way_to_another_member() {
    let mounts = |read_only: bool| json!([{"name": "v", "mountPath": "/a"}, {"name": "v", "mountPath": "/b", "readOnly": read_only}]);
    assert_eq!(
        change(mounts(true), mounts(false)),
        "\n  ~ a[mountPath=\"/b\"].readOnly = true -> false\n"
    );
}

#[test]
fn an_element_without_a_name_is_shown_with_its_other_members() {
    let rules = |verb: &str| json!([{"resources": ["pods"], "verbs": ["get"]}, {"resources": ["secrets"], "verbs": [verb]}]);
    assert_eq!(
        change(rules("get"), rules("*")),
        r#"
  ~ a[1] = {
        resources = ["secrets"]
      ~ verbs     = [
          - "get",
          + "*",
        ]
    }
"#
    );
}

#[test]
fn a_secret_stays_hidden_when_its_element_shifts_and_never_names_it() {
    let before = value(
        json!({"a": [{"name": "db", "password": "hunter1"}, {"key": "hunter2", "n": 1, "m": 1}]}),
    );
    let after = value(
        json!({"a": [{"name": "x"}, {"name": "y"}, {"name": "db", "password": "hunter1"}, {"key": "hunter2", "n": 2, "m": 1}]}),
    );
    for style in [DiffStyle::Brief, DiffStyle::Full] {
        let text = text(&tree(
            &before,
            &after,
            &[path("a.0.password"), path("a.1.key")],
            &[],
            style,
        ));
        assert!(
            !text.contains("hunter") && text.contains("n = 1 -> 2"),
            "{text}"
        );
    }
    let [before, after] =
        ["hunter1", "hunter2"].map(|secret| value(json!({"a": json!({secret: 1}).to_string()})));
    assert_eq!(
        diff_marked(&before, &after, &[path("a")], &[]),
        "\n  ~ a = (sensitive value)\n"
    );
}

#[test]
fn json_is_compared_by_structure() {
    let old = r#"{"Version": "1", "Statement": [{"Sid": "Read", "Action": ["a", "b", "c"]}]}"#;
    assert_eq!(
        change(
            old,
            r#"{"Statement":[{"Action":["a","b","c","d"],"Sid":"Read"}],"Version":"1"}"#
        ),
        r#"
  ~ a = json.Marshal({
      ~ Statement[Sid="Read"].Action = [
            # (2 unchanged elements hidden)
            "c",
          + "d",
        ]
    })
"#
    );
    assert_eq!(
        change(Json::Null, r#"{"b":null,"a":[1.0]}"#),
        "\n  + a = json.Marshal({ a = [1.0], b = null })\n"
    );
}

#[test]
fn yaml_is_compared_by_structure() {
    let old = "# jobs\njobs:\n- name: a\n  every: 5\n- name: b\n  every: 5\nlevel: info\n";
    let new =
        "# jobs\nlevel: 'info'\njobs:\n    - name: a\n      every: 5\n    - {every: 10, name: b}\n";
    assert_eq!(
        change(old, new),
        "\n  ~ a = yaml.Marshal({\n      ~ jobs[name=\"b\"].every = 5 -> 10\n    })\n"
    );
    assert!(
        change(
            "name: a\nn: 1\n---\nname: b\n",
            "name: a\nn: 2\n---\nname: b\n"
        )
        .contains("yaml.MarshalStream([\n      ~ [name=\"a\"].n = 1 -> 2")
    );
}

#[test]
fn parsing_hides_no_difference() {
    for (old, new, shown) in [
        (
            r#"{"a":1,"b":2}"#,
            r#"{"b": 2, "a": 1}"#,
            "only whitespace, quoting or key order changes",
        ),
        (r#"{"a":1,"b":1}"#, r#"{"a":1.0,"b":2}"#, "a = 1 -> 1.0"),
        (
            r#"{"a":1,"b":1}"#,
            r#"{"a":0,"a":1,"b":2}"#,
            r#"\"a\":0,\"a\":1"#,
        ),
        ("a: 1\nb: 1\n", "a: 1 # why\nb: 2\n", "+ a: 1 # why"),
        (
            "# x\na: 1\nb: 1\n",
            "a: 1\n# x\nb: 1\n",
            "+ a: 1\n        # x",
        ),
        ("a: 1\nb: 1\n", "a: 0\na: 1\nb: 2\n", "+ a: 0"),
        ("a: 1\nb: 1\n", "a: &x 1\nb: *x\n", "+ b: *x"),
        ("a: x\nb: 1\n", "a: !Ref x\nb: 2\n", "+ a: !Ref x"),
        ("a: no\nb: 1\n", "a: 'no'\nb: 2\n", "a = no -> \"no\""),
        ("a: 0755\nb: 1\n", "a: 755\nb: 2\n", "a = 0755 -> 755"),
        ("on: 1\nb: 1\n", "'on': 1\nb: 2\n", "+ 'on': 1"),
        ("one\ntwo\n", "one\ntwo", "+ two # (no newline at the end)"),
        (
            "one\ntwo\n",
            "one \ntwo\n",
            "+ one  # (trailing whitespace)",
        ),
        ("one\ntwo\n", "one\r\ntwo\r\n", "+ one # (ends with CRLF)"),
    ] {
        let text = change(old, new);
        assert!(text.contains(shown), "{old:?} to {new:?}: {text}");
    }
    let [old, new] = ["[1]", "[ 1 ]"].map(|text| value(json!({"a": text})));
    assert_eq!(
        text(&tree(&old, &new, &[], &[], DiffStyle::Full)),
        "\n  ~ a = \"[1]\" -> \"[ 1 ]\"\n"
    );
}

#[test]
fn parsing_is_bounded() {
    let aliases: String = (1..40)
        .map(|level| format!("a{level}: &a{level} [*a{0}, *a{0}]\n", level - 1))
        .collect();
    let deep = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
    for text in [
        format!("a0: &a0 x\n{aliases}"),
        format!("{}x\n\n", "- ".repeat(100_000)),
        deep,
        format!("[{}1]", "1,".repeat(3 << 20)),
    ] {
        assert!(embedded::parse(&text, 0).is_none());
    }
}

#[test]
fn a_long_line_shows_the_part_that_changes() {
    let line = |word: &str| format!("{}{word}{}", "é".repeat(500), "ü".repeat(500));
    let part = |word: &str| format!("…\"{}{word}{}\"…", "é".repeat(15), "ü".repeat(15));
    assert_eq!(
        change(line("à"), line("á!")),
        format!(
            "\n  ~ a = {} -> {} # (970 unchanged characters hidden)\n",
            part("à"),
            part("á!")
        )
    );
}

#[test]
fn a_fold_counts_removals_and_keeps_what_forces_a_replacement() {
    let side = |count: usize, text: &str| {
        Value::object([(
            "m",
            Value::object((0..count).map(|key| (format!("k{key:03}"), Value::from(text)))),
        )])
    };
    let mut diff = tree(
        &side(900, "old"),
        &side(500, "new"),
        &[],
        &[path("m.k499")],
        DiffStyle::Brief,
    );
    diff.fold(100);
    let text = text(&diff);
    assert!(
        text.contains("~ k499 = \"old\" -> \"new\" # forces replacement"),
        "{text}"
    );
    assert!(
        text.contains("# (801 lines hidden: 499 changed, 302 removed; --full shows them)"),
        "{text}"
    );
}

#[test]
fn a_summary_names_the_first_changes() {
    let side = |n: i64| {
        value(json!({"a": n, "b": {"c": [n], "d": [{"name": "x", "e": n, "f": n}]}, "g": n}))
    };
    assert_eq!(
        tree(&side(1), &side(2), &[], &[], DiffStyle::Brief).changed_paths(),
        r#"a, b.c, b.d[name="x"].e and 2 more"#
    );
}

#[test]
fn a_fold_keeps_the_short_parts() {
    let mut diff = tree(
        &Value::Null,
        &value(json!({"a": {"long": (0..5000).collect::<Vec<_>>(), "privileged": true}})),
        &[],
        &[],
        DiffStyle::Brief,
    );
    diff.fold(100);
    let text = text(&diff);
    assert!(
        text.lines().count() < 110
            && text.contains("# (4905 lines hidden; --full shows them)")
            && text.contains("+ privileged = true"),
        "{text}"
    );
}
