//! What pending and skipped code does to meta fields, aliases, marks and dependencies. The properties
//! in `tests/tests/evaluation` cover plain values.

use super::*;

const START: &str = "#Pet: $random.#Resource.random_pet\nseed: #Pet\n";

fn with(text: &str, answers: Answers<'_>) -> Transcript {
    tell(&format!("{START}{text}"), answers)
}

fn yes(_: &str) -> Answer {
    known("yes")
}

#[test]
fn a_condition_around_a_group_can_give_it_meta_fields() {
    let told = with(
        r#"other: #Pet, g: h: pet: #Pet, if seed.id == "yes" {g: {$depends_on: [other], $from: "old"}}"#,
        &yes,
    );
    assert_eq!(told.edges("g.h.pet"), " | other");
    assert_eq!(
        told.body("g.h.pet")
            .meta
            .from
            .as_ref()
            .unwrap()
            .from
            .as_str(),
        "old.h.pet"
    );
    assert_eq!(told.groups, ["g from old"]);
}

#[test]
fn a_dependent_of_a_group_waits_for_all_its_members() {
    let text = r#"g: a: #Pet, last: #Pet & {$depends_on: [g]}, if seed.id == "yes" {g: b: #Pet}"#;
    assert_eq!(with(text, &yes).edges("last"), " | g.a g.b");
}

#[test]
fn a_scalar_of_an_unfinished_resource_is_a_dependency() {
    let text = r#"a: #Pet & {length: 2}, b: #Pet & {length: a.length}, if seed.id == "yes" {a: prefix: "p"}"#;
    let told = with(text, &yes);
    assert_eq!(told.edges("b"), "a | ");
}

#[test]
fn a_nested_resource_can_decide_the_attributes_of_its_owner() {
    let text = r#"a: #Pet & {_in: #Pet}, if a._in.id == "yes" {a: {prefix: "p", _late: #Pet}}"#;
    let told = with(text, &yes);
    assert_eq!(told.addresses(), ["a", "a._in", "a._late", "seed"]);
    assert_eq!(told.body("a").config.attribute("prefix"), &"p".into());
}

#[test]
fn a_late_reference_or_disjunction_creates_no_second_object() {
    for (text, expected) in [
        (
            r#"#App: net: pet: #Pet, main: pet: #Pet, app: #App, if seed.id == "yes" {app: net: main}"#,
            "main.pet seed",
        ),
        (
            r#"g: pet: #Pet, if seed.id == "yes" {g: *{a: 1} | {b: 2}}"#,
            "g.pet seed",
        ),
        (
            r#"pet: #Pet, if seed.id == "yes" {pet: *{length: 1} | {length: 2}}"#,
            "pet seed",
        ),
    ] {
        let told = with(text, &yes);
        assert_eq!(told.addresses().join(" "), expected, "{text}");
        assert_eq!(
            told.order.len(),
            told.bodies.len() + told.instances.len(),
            "{text}"
        );
    }
}

#[test]
fn an_unknown_condition_affects_only_what_it_declares() {
    let text = r#"
        sizes: {a: *1 | int, b: *1 | int, c: 3}
        for name in ["a", "c"] if seed.id == "yes" {sizes: (name): 3}
        for name, size in sizes {pets: (name): #Pet & {length: size}}"#;
    let told = with(text, &unknown);
    let lengths = ["pets.a", "pets.b", "pets.c"]
        .map(|pet| told.body(pet).config.attribute("length").is_unknown());
    assert_eq!(lengths, [true, false, false]);
    assert_eq!(told.edges("pets.a"), "seed | ");
    assert_eq!(told.edges("pets.b"), " | ");
}

#[test]
fn unknown_data_leaves_the_literals_of_resources_alone() {
    let text = r#"
        image: $cloud.#Data.cloud_image & {name: "i"}
        #App: {name: *"a" | string, pet: #Pet & {prefix: name, keepers: k: "v"}}
        app: #App & {for k, v in image.labels {(k): v}}"#;
    let config = with(text, &unknown).body("app.pet").config.clone();
    assert!(config.attribute("prefix").is_unknown());
    assert!(config.attribute("keepers").is_wholly_known() && config.attribute("length").is_null());
}

#[test]
fn a_provider_instance_waits_for_a_condition_around_it() {
    let text = r#"$cloud: region: *"here" | string, if seed.id == "yes" {$cloud: region: "there"}"#;
    let config = |answers| with(text, answers).instances["$cloud"].config.clone();
    assert_eq!(config(&yes), Value::object([("region", "there".into())]));
    assert_eq!(
        config(&unknown),
        Value::object([("region", Value::Unknown)])
    );
}

#[test]
fn settings_do_not_wait_for_a_loop_with_computed_labels() {
    let text = r#"
        stage: *"dev" | string
        workers: *3 | int
        for name in [seed.id] {(name): #Pet}
        if stage == "dev" {$settings: parallelism: workers}"#;
    assert_eq!(
        open(&format!("{START}{text}"))
            .unwrap()
            .settings()
            .parallelism,
        3
    );
    assert_eq!(with(text, &yes).addresses(), ["seed", "yes"]);
}

#[test]
fn a_value_that_changes_after_it_was_used_fails_the_run() {
    for (text, answer) in [
        (r#"if seed.id == "yes" {seed: length: 3}"#, "yes"),
        (
            r#"size: *1 | int, seed: length: size, if seed.id == "yes" {size: 3}"#,
            "yes",
        ),
        ("(seed.id): prefix: \"p\"", "seed"),
        ("(seed.id): parallelism: 1", "$settings"),
    ] {
        check_refused(
            &format!("{START}{text}"),
            &|_| known(answer),
            &["changed after it was used"],
        );
        assert_eq!(with(text, &|_| known("no")).addresses(), ["seed"]);
    }
}

#[test]
fn resources_are_found_behind_names_patterns_and_unknown_choices() {
    for text in [
        r#"let R = _S, _S: $random.#Resource, if seed.id == "" {a: R.random_pet}"#,
        r#"web: {let P = #Pet, #Toy: P, if seed.id == "" {a: b: #Toy}}"#,
        r#"g: [=~"^p"]: #Pet, if seed.id == "" {g: pet: {}}"#,
        r#"g: [...#Pet], if seed.id == "" {g: [{}]}"#,
        r#"a: {length: 1}, if seed.id == "" {a: #Pet}"#,
        r#"#Kinds: {a: pet: #Pet, b: {}}, x: #Kinds[seed.id]"#,
        r#"x: [if seed.id == "" {#Pet}, null][0]"#,
        r#"x: *null | #Pet, if seed.id == "" {x: length: 1}"#,
        r#"a: #Pet, if seed.id == "" {a: $lifecycle: prevent_destroy: true}"#,
    ] {
        check_refused(
            &format!("{START}{text}"),
            &unknown,
            &["must be known when planning", "depends on seed.id"],
        );
    }
    for text in [
        r#"g: [=~"^p"]: #Pet, if seed.id == "" {g: other: {}}"#,
        r#"#Sizes: small: 1, if seed.id == "" {size: #Sizes.small, alias: seed}"#,
        r#"#N: {n?: #N}, if seed.id == "" {n: #N}"#,
    ] {
        assert_eq!(with(text, &unknown).addresses(), ["seed"], "{text}");
    }
}

#[test]
fn incomplete_code_is_an_error_wherever_its_effect_is_read() {
    let template = r#"c: {}, _t: {size: *1 | int, twice: 2 * size, fixed: 4, if c.typo {size: 2}}"#;
    for reader in [
        "seed: length: _t.twice",
        "if _t.twice > 2 {seed: length: 1}",
        "$cloud: region: \"\\(_t.twice)\"",
    ] {
        check_refused(
            &format!("{START}{template}\n{reader}"),
            &no_answer,
            &["undefined field"],
        );
    }
    assert!(
        with(&format!("{template}\nseed: length: _t.fixed"), &no_answer)
            .warnings
            .is_empty()
    );
    assert_eq!(
        with("c: {}, if c.typo {note: 1}", &no_answer)
            .warnings
            .len(),
        1
    );
    let swallowed = r#"c: {}, name: "\(c.typo)", if name != _|_ {seed: prefix: name}"#;
    check_refused(
        &format!("{START}{swallowed}"),
        &no_answer,
        &["undefined field"],
    );
}

#[test]
fn a_secret_keeps_its_mark_while_a_loop_could_still_reach_it() {
    for (secret, reader) in [
        (r#"token: "t" @sensitive()"#, "token"),
        (r#"token: "t" @sensitive()"#, r#""\(token)""#),
        (
            r#"keys: [string]: string @sensitive(), keys: a: "t""#,
            r#""\(keys.a)""#,
        ),
        (r#"login: {a: "t"} @sensitive()"#, r#""\(login.a)""#),
        (
            r#"f: $local.#Resource.local_sensitive_file & {filename: "f", content: "t"}"#,
            r#""\(f.content)""#,
        ),
    ] {
        let text = format!(
            "{secret}\n_user: #Pet & {{prefix: {reader}}}\nfor name in [seed.id] {{(name): #Pet}}"
        );
        assert_eq!(with(&text, &yes).body("_user").sensitive.len(), 1, "{text}");
    }
}

#[test]
fn an_unknown_secret_in_a_condition_marks_only_what_it_may_set() {
    let text = r#"
        key: $random.#Resource.random_password & {length: 8}
        a: #Pet & {length: 1, if key.result == "" {prefix: "p"}}"#;
    let secret = |_: &str| Answer::Unknown {
        sensitive: true,
        ephemeral: false,
    };
    assert_eq!(
        with(text, &secret).body("a").sensitive,
        [pravo_model::Path::attribute("prefix")]
    );
}

#[test]
fn a_secret_condition_that_adds_a_member_to_a_pattern_gets_a_warning() {
    let text = r#"s: "x" @sensitive(), g: [string]: pet: #Pet, if s == "x" {g: a: pet: length: 1}"#;
    assert_eq!(
        with(text, &no_answer).warnings,
        ["the existence of a random_pet depends on a sensitive value"]
    );
    assert!(
        with(&format!("{text}, g: a: {{}}"), &no_answer)
            .warnings
            .is_empty()
    );
}

#[test]
fn a_sensitive_attribute_says_that_it_is_incomplete() {
    let text =
        r#"s: string, f: $local.#Resource.local_sensitive_file & {filename: "f", content: "\(s)"}"#;
    check_refused(text, &no_answer, &["f.content: incomplete value string"]);
}

#[test]
fn a_loop_with_computed_labels_does_not_let_a_condition_overtake_another_loop() {
    let text = r#"
        if s.n == 2 {y: #Pet}
        for k in l {(k): #Pet}
        for k, v in m {s: (k): v}
        s: n: *1 | int, m: n: 2, l: ["a"]"#;
    assert_eq!(with(text, &no_answer).addresses(), ["a", "seed", "y"]);
}
