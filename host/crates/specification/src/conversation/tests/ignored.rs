//! References to attributes under `ignore_changes`.

use super::*;

/// A server whose object differs in its name, its tag `a`, the size of its second disk and its
/// zones, and has an extra tag.
fn server(ignored: &str) -> String {
    let body = r#"name: "new", any: "of \(name)", tags: {a: "new", b: "same"}, disks: [{size: 1}, {size: 3}], zones: ["z"], rule: [{port: 2}, {port: 1}]"#;
    format!(
        "box: $cloud.#Resource.cloud_server & {{{body}, $lifecycle: ignore_changes: \
         [{ignored}]}}\nfirst: box\n"
    )
}

fn object(question: &str) -> Answer {
    let disk = |size: i64| Value::object([("size", size.into()), ("device", "sda".into())]);
    let rule = |port: i64| Value::object([("port", port.into()), ("comment", "".into())]);
    match question {
        "box.name" => known("old"),
        "box.any" => known("of new"),
        "box.tags" => known(Value::object([
            ("a", Value::from("old")),
            ("b", "same".into()),
            ("c", "more".into()),
        ])),
        "box.disks" => known(Value::List(vec![disk(1), disk(2)])),
        "box.zones" => known(Value::List(vec!["y".into()])),
        "box.rule" => known(Value::List(vec![rule(1), rule(2)])),
        _ => known("computed"),
    }
}

fn reading(ignored: &str, expression: &str) -> String {
    format!(
        "reader: $cloud.#Resource.cloud_server & {{name: \"r\", any: {expression}}}\n{}",
        server(ignored)
    )
}

#[test]
fn a_value_that_the_object_does_not_have_is_refused() {
    let cases = [
        (r#""name""#, "box.name", "name"),
        (r#""*""#, r#""to \(first.name)""#, "name"),
        (r#""name""#, r#"*box.name | "d""#, "name"),
        (r#""name""#, r#"[if box.name == "new" {1}]"#, "name"),
        (r#""name""#, "{_server: box, name: _server.name}", "name"),
        (
            r#""name""#,
            "[for key, value in box if key == \"name\" {value}]",
            "name",
        ),
        (r#""tags.a""#, "box.tags.a", "tags.a"),
        (r#""tags.a""#, "box.tags", "tags.a"),
        (
            r#""tags.a""#,
            r#"box.tags == {a: "new", b: "same"}"#,
            "tags.a",
        ),
        (r#""tags.c""#, "len(box.tags)", "tags"),
        (r#""tags.c""#, r#"*box.tags.c | "d""#, "tags"),
        (r#""disks[1].size""#, "box.disks[1].size", "disks[1].size"),
        (
            r#""disks.size""#,
            "[for disk in box.disks {disk.size}]",
            "disks[1].size",
        ),
        (r#""zones""#, "box.zones[0]", "zones[0]"),
    ];
    for (ignored, expression, path) in cases {
        let summary = format!(
            "box.{path} is referenced, but because of ignore_changes the object has a different \
             value"
        );
        check_refused(
            &reading(ignored, expression),
            &object,
            &[
                &summary,
                "main.cue:13:",
                &format!("use box.$object.{path} to get the object's actual value"),
            ],
        );
    }
}

#[test]
fn what_the_object_has_too_is_read() {
    let cases = [
        (r#""*""#, "box.tags.b", Value::from("same")),
        (r#""*""#, "box.any", "of new".into()),
        (r#""*""#, "box.disks[0].size", 1.into()),
        (r#""*""#, "box.rule[0].port", 2.into()),
        (r#""*""#, "box.id", "computed".into()),
        (r#""*""#, "box.$object.name", "old".into()),
        (r#""tags.a""#, "len(box.tags)", 2.into()),
        (r#""tags.a""#, "box.name", "new".into()),
        (
            r#""name""#,
            "{let server = box, b: server.tags.b}.b",
            "same".into(),
        ),
        (r#""name""#, "_server.tags.b, _server: box", "same".into()),
        (
            r#""name""#,
            "1, $depends_on: [box.name], $lifecycle: replace_triggered_by: [box.name]",
            1.into(),
        ),
    ];
    for (ignored, expression, expected) in cases {
        assert_eq!(
            tell(&reading(ignored, expression), &object)
                .body("reader")
                .config
                .attribute("any"),
            &expected,
            "{expression}"
        );
    }
}

#[test]
fn only_what_is_both_ignored_and_read_is_asked_for() {
    assert_eq!(tell(&server(r#""*""#), &no_answer).addresses(), ["box"]);
    assert_eq!(
        tell(&reading(r#""tags""#, "box.name"), &no_answer).edges("reader"),
        "box | "
    );
    assert_eq!(
        tell(&reading(r#""tags""#, "box.tags.b"), &object).asked,
        ["box.tags"]
    );
}

#[test]
fn a_reader_is_emitted_after_the_check() {
    let told = tell(&reading(r#""name""#, "box.name"), &unknown);
    assert_eq!(told.order[told.order.len() - 2..], ["box", "reader"]);
    assert_eq!(
        told.body("reader").config.attribute("any"),
        &"new".into(),
        "without an object the body is all there is"
    );
    let pet = |name: &str, other: &str| {
        format!(
            "{name}: $random.#Resource.random_pet & {{length: 1, keepers: k: \
             \"\\({other}.length)\", $lifecycle: ignore_changes: [\"length\"]}}\n"
        )
    };
    check_refused(
        &(pet("a", "b") + &pet("b", "a")),
        &unknown,
        &["cycle: a -> b -> a"],
    );
}

#[test]
fn an_unknown_value_may_differ() {
    let text = r#"
        pet: $random.#Resource.random_pet
        a: $random.#Resource.random_pet & {prefix: pet.id, $lifecycle: ignore_changes: ["prefix"]}
        b: $random.#Resource.random_pet & {prefix: a.prefix}"#;
    let exists = |question: &str| {
        if question == "a.prefix" {
            known("old")
        } else {
            unknown(question)
        }
    };
    check_refused(
        text,
        &exists,
        &[
            "a.prefix is referenced, but because of ignore_changes the object may have a \
             different value",
        ],
    );
    assert_eq!(
        tell(text, &unknown).body("b").config.attribute("prefix"),
        &Value::Unknown
    );
}

#[test]
fn a_block_is_named_with_or_without_its_index() {
    let boot = Value::List(vec![Value::object([
        ("size", Value::from(9)),
        ("key", "k".into()),
    ])]);
    for ignored in ["boot", "boot.size", "boot[0].size"] {
        let text = format!(
            "s: $old.#Resource.old_server & {{boot: {{size: 1, key: \"k\"}}, $lifecycle: \
             ignore_changes: [\"{ignored}\"]}}\n"
        );
        check_refused(
            &format!("{text}x: s.boot.size"),
            &|_| known(boot.clone()),
            &[
                "s.boot.size is referenced, but because of ignore_changes the object has a \
                 different value",
            ],
        );
        assert_eq!(
            output(&format!("{text}x: s.boot.key"), Some("x"), &|_| known(
                boot.clone()
            ))
            .unwrap()
            .value,
            "k".into()
        );
    }
}

#[test]
fn an_output_shows_the_object() {
    let text = server(r#""name", "tags.a", "tags.c", "disks.size""#);
    let shown = |path| output(&text, path, &object).unwrap().value;
    for (path, expected) in [
        ("box.name", Value::from("old")),
        ("first.name", "old".into()),
        ("box.tags.c", "more".into()),
        ("box.disks[1].size", 2.into()),
    ] {
        assert_eq!(shown(Some(path)), expected, "{path}");
    }
    assert_eq!(
        shown(None)
            .attribute("first")
            .attribute("tags")
            .attribute("a"),
        &"old".into()
    );
    assert!(
        output(&format!("{text}x: box.name"), Some("x"), &object)
            .unwrap_err()
            .contains("box.name is referenced, but")
    );

    let secret = |_: &str| Answer::Known {
        value: "old".into(),
        sensitive: true,
        ephemeral: false,
    };
    let hidden = output(&server(r#""name""#), Some("box.name"), &secret).unwrap();
    assert_eq!(
        hidden,
        Output {
            value: "old".into(),
            sensitive: vec![pravo_model::Path::root()]
        }
    );
}
