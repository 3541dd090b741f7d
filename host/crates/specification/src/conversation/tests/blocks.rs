//! Nested blocks of Terraform providers, in both directions.

use super::*;

fn server(body: &str) -> String {
    format!("s: $old.#Resource.old_server & {{{body}}}\n")
}

fn disk(size: i64, key: impl Into<Value>, device: impl Into<Value>) -> Value {
    Value::object([
        ("size", size.into()),
        ("key", key.into()),
        ("device", device.into()),
        ("backup", Value::List(vec![])),
    ])
}

/// Evaluates an expression, giving this answer to the single question that it may ask.
fn read(body: &str, expression: &str, question: &str, answer: Value) -> Result<Value, String> {
    let answers = |asked: &str| {
        if asked == question {
            known(answer.clone())
        } else {
            no_answer(asked)
        }
    };
    output(
        &format!("{}x: {expression}", server(body)),
        Some("x"),
        &answers,
    )
    .map(|output| output.value)
}

#[test]
fn a_struct_reaches_the_provider_as_a_list_of_one() {
    let told = tell(
        &(server("boot: size: 1, swap: size: 2") + "$old: role: name: \"a\""),
        &no_answer,
    );
    let one = |size| Value::List(vec![disk(size, Value::Null, Value::Null)]);
    assert_eq!(
        told.body("s").config,
        Value::object([("boot", one(1)), ("swap", one(2))])
    );
    assert_eq!(
        told.instances["$old"].config.attribute("role"),
        &Value::List(vec![Value::object([("name", "a".into())])])
    );
}

#[test]
fn a_provider_takes_one_block_as_a_struct_or_a_list_and_a_switch_for_a_string() {
    let secret = |_: &str| Answer::Known {
        value: "a".into(),
        sensitive: true,
        ephemeral: true,
    };
    for role in ["name: p.result", "[{name: p.result}]"] {
        let told = tell(
            &format!(
                "$old: {{insecure: true, role: {role}}}\np: $random.#Ephemeral.random_password & \
                 {{length: 9}}"
            ),
            &secret,
        );
        let roles = Value::List(vec![Value::object([("name", "a".into())])]);
        assert_eq!(
            told.instances["$old"].config,
            Value::object([("insecure", "true".into()), ("role", roles)])
        );
        assert_eq!(
            told.instances["$old"].ephemeral[0].to_string(),
            "role[0].name"
        );
    }
    check_refused(
        "$old: role: nmae: \"a\"",
        &no_answer,
        &["nmae", "did you mean \"name\"?"],
    );
}

#[test]
fn blocks_that_are_not_set_are_absent() {
    for body in ["", "boot: null, disk: null"] {
        assert_eq!(
            tell(&server(body), &no_answer).body("s").config,
            Value::Map(Default::default()),
            "{body}"
        );
    }
}

#[test]
fn a_block_that_is_not_set_can_be_read() {
    let one = Value::List(vec![disk(8, "", "sda")]);
    assert_eq!(
        read("", "s.boot.device", "s.boot", one.clone()),
        Ok("sda".into())
    );
    assert_eq!(
        read("", "s.boot.backup", "s.boot", one.clone()),
        Ok(Value::Null)
    );
    assert_eq!(read("", "s.disk[0].size", "s.disk", one), Ok(8.into()));
    assert_eq!(
        read("", "s.boot", "s.boot", Value::List(vec![])),
        Ok(Value::Null)
    );
    assert_eq!(
        read("", "s.boot.device", "s.boot", Value::Unknown),
        Ok(Value::Unknown)
    );
    assert_eq!(
        read("", "s.disk[0].device", "s.disk", Value::Unknown),
        Ok(Value::Unknown)
    );
}

#[test]
fn a_block_that_is_read_can_be_given_to_another_resource() {
    let text = server("")
        + "_boot: s.boot\nt: $old.#Resource.old_server & {swap: s.boot, disk: [{size: \
           _boot.size}]}";
    let told = tell(&text, &|_| {
        known(Value::List(vec![disk(8, "k", Value::Null)]))
    });
    assert_eq!(told.asked, ["s.boot"]);
    assert_eq!(
        told.body("t").config.attribute("swap"),
        &Value::List(vec![disk(8, "k", Value::Null)])
    );
    assert_eq!(
        told.body("t").config.attribute("disk"),
        &Value::List(vec![disk(8, Value::Null, Value::Null)])
    );
    assert_eq!(
        tell(&text, &unknown).body("t").config.attribute("swap"),
        &Value::Unknown
    );
}

#[test]
fn a_part_of_a_sensitive_answer_is_sensitive() {
    let text = server("") + "t: $old.#Resource.old_server & {boot: {size: 1, key: s.boot.key}}";
    let told = tell(&text, &|_| Answer::Known {
        value: Value::List(vec![disk(8, "k", "")]),
        sensitive: true,
        ephemeral: false,
    });
    assert_eq!(
        (
            told.body("t").sensitive[0].to_string().as_str(),
            told.edges("t").as_str()
        ),
        ("boot[0].key", "s | ")
    );
}

#[test]
fn computed_parts_of_a_struct_are_asked_by_the_path_of_the_provider() {
    assert_eq!(
        read(
            "boot: size: 1",
            "s.boot.device",
            "s.boot[0].device",
            "sda".into()
        ),
        Ok("sda".into())
    );
    assert_eq!(
        read(
            "swap: size: 1",
            "s.swap.device",
            "s.swap",
            Value::List(vec![disk(1, "", "sdb")])
        ),
        Ok("sdb".into())
    );
    let backup = Value::List(vec![Value::object([
        ("days", Value::Null),
        ("vault", "v".into()),
    ])]);
    assert_eq!(
        read(
            "boot: size: 1",
            "s.boot.backup.vault",
            "s.boot[0].backup",
            backup
        ),
        Ok("v".into())
    );
}

#[test]
fn an_element_of_a_set_is_found_by_what_is_configured() {
    let set = Value::set(vec![disk(1, "", "a"), disk(1, "k", "b"), disk(2, "", "c")]);
    let devices = read(
        "disk: [{size: 2}, {size: 1, key: \"k\"}, {size: 1}]",
        "[for d in s.disk {d.device}]",
        "s.disk",
        set,
    );
    assert_eq!(
        devices,
        Ok(Value::List(vec!["c".into(), "b".into(), "a".into()]))
    );
    let twins = Value::set(vec![disk(1, "", "a"), disk(1, "", "b")]);
    assert!(
        read("disk: [{size: 1}]", "s.disk[0].device", "s.disk", twins)
            .unwrap_err()
            .contains("several elements of the set match")
    );
}

#[test]
fn a_secret_in_a_struct_is_marked_by_the_path_of_the_provider() {
    let text = server("boot: {size: 1, key: p.result}, swap: {size: 1, key: p.result}")
        + "p: $random.#Resource.random_password & {length: 9}";
    let told = tell(&text, &|_| Answer::Known {
        value: "secret".into(),
        sensitive: true,
        ephemeral: false,
    });
    assert_eq!(
        told.body("s")
            .sensitive
            .iter()
            .map(ToString::to_string)
            .collect::<Vec<_>>(),
        ["boot[0].key", "swap"]
    );
    assert_eq!(told.edges("s"), "p | ");
}

#[test]
fn paths_of_the_provider_are_told_as_they_are_written() {
    let mut specification = open(&server(
        "boot: {size: 1, backup: days: 2}, disk: [{size: 3}]",
    ))
    .unwrap();
    drive(specification.as_mut(), &no_answer).unwrap();
    assert_eq!(
        specification
            .locator()
            .written_path("s.boot[0].backup[0].days")
            .unwrap(),
        "s.boot.backup.days"
    );
    assert_eq!(
        specification
            .locator()
            .written_path("s.disk[0].size")
            .unwrap(),
        "s.disk[0].size"
    );
}

#[test]
fn mistakes_within_blocks_are_named() {
    check_refused(
        &server("boot: {size: 1, kye: \"k\"}"),
        &no_answer,
        &["s.boot.kye", "did you mean \"key\"?"],
    );
    check_refused(
        &server("boot: key: \"k\""),
        &no_answer,
        &["s.boot.size: the attribute is required"],
    );
}

#[test]
fn a_block_in_the_wrong_form_names_the_right_one() {
    for (body, summary) in [
        ("boot: [{size: 1}]", "s.boot: the provider expects a struct"),
        (
            "boot: _list, _list: [{size: 1}]",
            "s.boot: the provider expects a struct",
        ),
        (
            "disk: {size: 1}",
            "s.disk: the provider expects a list of structs",
        ),
        (
            "disk: size: 1",
            "s.disk: the provider expects a list of structs",
        ),
        (
            "disk: [{size: 1, backup: [{days: 1}]}]",
            "s.disk[0].backup: the provider expects a struct",
        ),
        ("boot: siz: 1", "s.boot.siz: field not allowed"),
        (
            "boot: size: [1]",
            "s.boot.size: conflicting values list and number",
        ),
    ] {
        let mut specification = open(&server(body)).unwrap();
        let errors = specification.advance().unwrap_err();
        assert_eq!(
            crate::advise(&errors, specification.sources())[0].summary,
            summary
        );
    }
}
