//! Optional attributes that the body does not set, and `$object`.

use super::*;

const BOX: &str = r#"
box: $cloud.#Resource.cloud_server & {name: "box", disks: [{size: 1}, {size: 2}], rule: [{port: 2}, {port: 1}]}
old: $old.#Resource.old_server & {boot: size: 1}
pet: $random.#Resource.random_pet
token: $cloud.#Ephemeral.cloud_token
first: pet
"#;

fn defaults(question: &str) -> Answer {
    let rule = |port: i64, comment: &str| {
        Value::object([("port", port.into()), ("comment", comment.into())])
    };
    match question {
        "pet.prefix" | "old.boot[0].key" | "token.name" => known("d"),
        "box.disks[1].labels" | "box.tags" => known(Value::object([("k", Value::from("d"))])),
        "box.rule" => known(Value::List(vec![rule(1, "other"), rule(2, "d")])),
        _ => known(Value::Null),
    }
}

fn read(expression: &str, answers: Answers<'_>) -> Result<Value, String> {
    output(&format!("{BOX}x: {expression}"), Some("x"), answers).map(|output| output.value)
}

#[test]
fn a_default_is_read_wherever_it_stands() {
    let expressions = [
        "pet.prefix",
        r#"pet["prefix"]"#,
        r#""\(pet.prefix)""#,
        "first.prefix",
        "token.name & string",
        "old.boot.key",
        "{let boot = old.boot, key: boot.key}.key",
        "box.tags.k",
        "box.disks[1].labels.k",
        "box.rule[0].comment",
        "[for disk in box.disks if disk.size == 2 {disk.labels.k}][0]",
        r#"pet.prefix & (*"d" | string)"#,
        "pet.$object.prefix",
    ];
    for expression in expressions {
        assert_eq!(read(expression, &defaults), Ok("d".into()), "{expression}");
    }
    for path in [
        "pet.prefix",
        "first.prefix",
        "old.boot.key",
        "box.tags.k",
        "pet.$object.prefix",
    ] {
        assert_eq!(
            output(BOX, Some(path), &defaults).map(|output| output.value),
            Ok("d".into()),
            "{path}"
        );
    }
}

#[test]
fn a_body_depends_on_the_default_that_it_reads() {
    let text = format!(
        "{BOX}other: $old.#Resource.old_server & {{boot: {{size: 1, key: old.boot.key}}, id: \
         \"\\(pet.prefix)\"}}"
    );
    let told = tell(&text, &defaults);
    assert_eq!(told.edges("other"), "old pet | ");
    assert_eq!(
        told.body("other")
            .config
            .attribute("boot")
            .as_list()
            .unwrap()[0]
            .attribute("key"),
        &"d".into()
    );
    assert_eq!(
        told.body("pet").config,
        Value::object::<&str>([]),
        "the default is no part of the body"
    );
    assert_eq!(
        tell(&text, &unknown).body("other").config.attribute("id"),
        &Value::Unknown
    );
}

#[test]
fn a_map_or_a_block_of_the_object_is_taken_whole() {
    let (map, list) = (
        Value::object([("k", Value::from("d"))]),
        Value::List(vec!["z".into()]),
    );
    let boot = Value::List(vec![Value::object([
        ("size", 9.into()),
        ("key", "k".into()),
        ("device", Value::Null),
        ("backup", Value::List(vec![])),
    ])]);
    let server = r#"$cloud.#Resource.cloud_server & {name: "r"}"#;
    let cases = [
        (server, "tags", "image.labels", &map),
        (server, "tags", "box.tags", &map),
        (server, "tags", "box.tags & {[string]: string}", &map),
        (server, "any", "box.$object.tags & {k: string}", &map),
        (server, "tags", "box.$object.tags", &map),
        (server, "zones", "box.zones", &list),
        (server, "zones", "box.$object.zones", &list),
        (
            "$old.#Resource.old_server",
            "boot",
            "old.$object.boot",
            &boot,
        ),
    ];
    for (reader, attribute, expression, value) in cases {
        let text = format!(
            "{BOX}image: $cloud.#Data.cloud_image & {{name: \"i\"}}\nreader: {reader} & \
             {{{attribute}: {expression}}}"
        );
        let read = |answers: Answers<'_>| {
            tell(&text, answers)
                .body("reader")
                .config
                .attribute(attribute)
                .clone()
        };
        assert_eq!(read(&|_| known(value.clone())), *value, "{expression}");
        assert_eq!(read(&unknown), Value::Unknown, "{expression}");
    }
}

#[test]
fn without_a_default_the_attribute_is_absent() {
    assert!(
        read("box.zones", &defaults)
            .unwrap_err()
            .contains("x: cannot reference optional field: zones")
    );
    assert!(
        read("box.$from", &no_answer)
            .unwrap_err()
            .contains("x: cannot reference optional field: $from")
    );
    assert_eq!(read("box.$object.zones", &defaults), Ok(Value::Null));
    let text = "pet: $random.#Resource.random_pet\nother: $random.#Resource.random_pet & {prefix: \
                pet.prefix}";
    check_refused(
        text,
        &|_| known(Value::Null),
        &[
            "other.prefix: cannot reference optional field: prefix",
            "main.cue:14:48",
        ],
    );
}

#[test]
fn a_test_for_an_attribute_is_about_the_body() {
    let expressions = [
        r#"*pet.prefix | "unset""#,
        r#"*"\(pet.prefix)!" | "unset""#,
        r#"*box.tags.k | "unset""#,
        r#"[if pet.prefix != _|_ {pet.prefix}, "unset"][0]"#,
        r#"[if box.tags.k == _|_ {"unset"}][0]"#,
        r#"[if len(old.boot.key) != _|_ {"set"}, "unset"][0]"#,
    ];
    for expression in expressions {
        assert_eq!(
            read(expression, &no_answer),
            Ok("unset".into()),
            "{expression}"
        );
    }
    for expression in [r#"*v | "unset""#, r#"[if v != _|_ {v}, "unset"][0]"#] {
        for answers in [&defaults as Answers<'_>, &unknown] {
            assert_eq!(
                read(&format!("{expression}\nlet v = pet.prefix"), answers),
                Ok("unset".into()),
                "{expression}"
            );
        }
    }
    let own = "pet: $random.#Resource.random_pet & {keepers: k: *pet.prefix | \"unset\", if \
               pet.prefix != _|_ {length: 3}}";
    assert_eq!(
        tell(own, &no_answer).body("pet").config,
        Value::object([("keepers", Value::object([("k", Value::from("unset"))]))])
    );
    assert_eq!(
        read(r#"*pet.$object.prefix | "unset""#, &defaults),
        Ok("d".into())
    );
}

#[test]
fn the_object_is_read_whatever_the_body_sets() {
    let boot = Value::List(vec![Value::object([("size", Value::from(9))])]);
    assert_eq!(
        read("box.$object.name", &|_| known("real")),
        Ok("real".into())
    );
    assert_eq!(
        read("old.$object.boot.size", &|_| known(boot.clone())),
        Ok(9.into())
    );
    assert_eq!(
        read("{let o = first.$object, id: o.id}.id", &|_| known("fox")),
        Ok("fox".into())
    );
    assert!(
        read("box.$object.nmae", &no_answer)
            .unwrap_err()
            .contains("did you mean \"name\"?")
    );
    check_refused(
        "pet: $random.#Resource.random_pet & {$object: id: \"x\"}",
        &unknown,
        &["pet: $object is not a valid meta field here"],
    );
    check_refused(
        "pet: $random.#Resource.random_pet & {prefix: pet.$object.id}",
        &unknown,
        &["cycle: pet -> pet"],
    );
}

#[test]
fn a_secret_default_is_sensitive() {
    let text = "f: $local.#Resource.local_sensitive_file & {filename: \"f\"}\nx: [f.content, \
                f.$object.content, f.filename]";
    let marks = output(text, Some("x"), &|_| known("secret"))
        .unwrap()
        .sensitive;
    assert_eq!(
        Vec::from_iter(marks.iter().map(ToString::to_string)),
        ["[0]", "[1]"]
    );
}
