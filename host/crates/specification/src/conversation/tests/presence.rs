//! Whether a resource exists, and what must be known to decide that.

use super::*;

#[test]
fn what_is_not_complete_is_refused_where_a_resource_could_stand() {
    let pet = "$random.#Resource.random_pet & {length: 1}";
    for (text, expected) in [
        (format!("on: bool\nif on {{x: {pet}}}"), "on"),
        (
            format!("c: names: [\"a\"]\nfor n in c.name {{(n): {pet}}}"),
            "name",
        ),
        (format!("c: {{}}\nx: {pet} & c.pett"), "pett"),
        (
            "x: rnd.#Resource.random_pet & {length: 1}".to_owned(),
            "#Resource",
        ),
        (
            "x: $random.#Resources.random_pet & {length: 1}".to_owned(),
            "#Resources",
        ),
        (
            "x: {$random.#Resources.random_pet, length: 1}".to_owned(),
            "#Resources",
        ),
        (
            "x: [{length: 1} & ($random.#Resources.random_pet)]".to_owned(),
            "#Resources",
        ),
        (
            "let pet = $random.#Resources.random_pet\nx: pet & {length: 1}".to_owned(),
            "#Resources",
        ),
        (
            "#Pet: $random.#Resources.random_pet & {length: 1}\nx: #Pet & {length: 1}".to_owned(),
            "#Resources",
        ),
    ] {
        check_refused(&text, &no_answer, &[expected, "main.cue:"]);
    }
    for text in [
        "r: string\nx: \"\\(r)-a\"",
        "_t: {r: string, m: {}, if r == \"a\" {n: 1}, o: m.n}",
        "r: string\nx: {if r == \"a\" {n: 1}}",
        "r: string\nif r == \"a\" {n: 1}",
        "m: {}\nx: \"\\(m.n)-a\"",
    ] {
        assert!(
            tell(&format!("{text}\npet: {pet}"), &no_answer)
                .bodies
                .contains_key("pet"),
            "{text}"
        );
    }
}

#[test]
fn presence_must_be_known() {
    let text = "other: $random.#Resource.random_pet & {length: 1}\n\nif other.id != \"x\" \
                {\n\tnote: $local.#Resource.local_file & {filename: \"other.txt\", content: \
                \"\"}\n}";
    check_refused(text, &unknown, &["other.id", "note", "main.cue:15:"]);
    assert_eq!(tell(text, &|_| known("y")).addresses(), ["note", "other"]);
    assert_eq!(tell(text, &|_| known("x")).addresses(), ["other"]);
    let plain = "other: $random.#Resource.random_pet & {length: 1}\nif other.id != \"x\" \
                 {greeting: \"hi\"}";
    assert_eq!(tell(plain, &unknown).addresses(), ["other"]);
    let inside = "other: $random.#Resource.random_pet & {length: 1}\npet: \
                  $random.#Resource.random_pet & {if other.id == \"x\" {length: 3}}";
    assert_eq!(
        tell(inside, &unknown)
            .body("pet")
            .config
            .attribute("length"),
        &Value::Unknown
    );
    let computed =
        "other: $random.#Resource.random_pet\npet: $random.#Resource.random_pet & {(other.id): 3}";
    check_refused(
        computed,
        &unknown,
        &["attributes of pet", "other.id", "main.cue:14:"],
    );
}

#[test]
fn what_is_not_planned_may_be_undecided() {
    let text = "other: $random.#Resource.random_pet & {length: 1}\nfiles: \"\\(other.id)\": \
                $local.#Resource.local_file & {filename: \"x\"}\nif other.id != \"x\" {note: \
                $local.#Resource.local_file & {filename: \"y\"}}";
    let told = |demand: Demand| {
        let mut specification = open_for(text, &Purpose::provision(demand)).unwrap();
        drive(&mut *specification, &unknown).map(|told| told.addresses().join(" "))
    };
    let part = |targets: &[&str], excludes: &[&str]| {
        let addresses = |names: &[&str]| names.iter().map(|name| name.parse().unwrap()).collect();
        told(Demand::Part {
            targets: addresses(targets),
            excludes: addresses(excludes),
        })
    };
    for fine in [
        told(Demand::Meta),
        told(Demand::Nothing),
        part(&["other"], &[]),
        part(&[], &["files", "note"]),
    ] {
        assert_eq!(fine.as_deref(), Ok("other"));
    }
    for (refused, name) in [
        (part(&["note"], &[]), "note"),
        (part(&["other", "files"], &[]), "a resource in files"),
        (part(&[], &["files"]), "note"),
    ] {
        let error = refused.unwrap_err();
        assert!(
            error.contains(&format!("whether {name} exists must be known"))
                && error.matches("Error: ").count() == 1,
            "{error}"
        );
    }
}

#[test]
fn presence_below_an_attribute_makes_it_unknown() {
    let text = "pet: $random.#Resource.random_pet & {length: 1}\ns: $cloud.#Resource.cloud_server \
                & {name: \"s\", tags: \"\\(pet.id)\": \"x\", disks: [if pet.id == \"x\" {size: \
                1}], zones: [\"b\", \"a\", \"b\"]}";
    let body = tell(text, &unknown).body("s").config.clone();
    assert_eq!(
        (body.attribute("tags"), body.attribute("disks")),
        (&Value::Unknown, &Value::Unknown)
    );
    assert_eq!(
        body.attribute("zones"),
        &Value::List(vec!["a".into(), "b".into()])
    );
    let body = tell(text, &|_| known("x")).body("s").config.clone();
    assert_eq!(
        body.attribute("tags"),
        &Value::object([("x", "x")].map(|(key, value)| (key, Value::from(value))))
    );
}

#[test]
fn addresses_and_presence_are_no_secrets() {
    let secret =
        "f: $local.#Resource.local_sensitive_file & {filename: \"f\", content: \"hunter2\"}\n";
    check_refused(
        &format!("{secret}g: \"\\(f.content)\": $random.#Resource.random_pet & {{length: 1}}"),
        &unknown,
        &["depends on a sensitive value", "main.cue:14:"],
    );
    assert!(
        !refused(
            &format!("{secret}g: \"\\(f.content)\": $random.#Resource.random_pet & {{length: 1}}"),
            &unknown
        )
        .split("main.cue")
        .next()
        .unwrap()
        .contains("hunter2")
    );
    check_refused(
        &format!(
            "{secret}if f.content != \"\" {{g: $random.#Resource.random_pet & {{length: 1}}}}"
        ),
        &unknown,
        &["depends on a sensitive value"],
    );
    let guarded = tell(
        "pet: $random.#Resource.random_pet & {length: 2}\nif pet.length > 1 {g: \
         $random.#Resource.random_pet & {length: 1}}",
        &no_answer,
    );
    assert_eq!(guarded.edges("g"), "pet | ");
}

#[test]
fn a_label_that_is_not_known_is_no_address() {
    let pet = "pet: $random.#Resource.random_pet & {length: 1}\n";
    let more = [
        "g: \"\\(pet.id)\": $random.#Resource.random_pet & {length: 1}",
        "(pet.id): a: $random.#Resource.random_pet & {length: 1}",
    ];
    for text in more {
        check_refused(
            &format!("{pet}{text}"),
            &unknown,
            &[
                "exists must be known when planning",
                "pet.id",
                "main.cue:14:",
            ],
        );
    }
    let told = tell(
        &format!("{pet}\"\\(pet.id)\": \"plain\"\nx: $random.#Resource.random_pet & {{length: 2}}"),
        &unknown,
    );
    assert_eq!(told.addresses(), ["pet", "x"]);
}

#[test]
fn an_unknown_guard_in_a_list_of_resources_is_refused() {
    let text = "pet: $random.#Resource.random_pet & {length: 1}\nq: [for i in [1, 2] if pet.id == \
                \"x\" {$random.#Resource.random_pet}]";
    check_refused(
        text,
        &unknown,
        &["whether a resource in q exists must be known", "pet.id"],
    );
    assert_eq!(
        tell(text, &|_| known("x")).addresses(),
        ["pet", "q[0]", "q[1]"]
    );
}

#[test]
fn an_unknown_guard_in_a_provider_makes_what_it_may_set_unknown() {
    let text = "pet: $random.#Resource.random_pet\n$cloud: {token: \"t\", if pet.id != \"\" \
                {region: \"r\"}}";
    let config = |region| Value::object([("region", region), ("token", "t".into())]);
    let instance = &tell(text, &unknown).instances["$cloud"];
    assert_eq!(instance.config, config(Value::Unknown));
    assert_eq!(
        Vec::from_iter(instance.dependencies.iter().map(|address| address.as_str())),
        ["pet"]
    );
    assert_eq!(
        tell(text, &|_| known("x")).instances["$cloud"].config,
        config("r".into())
    );
}
