//! Short names for the types of an instance.

use super::*;

#[test]
fn the_types_of_an_instance_may_have_any_name() {
    let declarations = [
        ("let R = $other.#Resource", "R.random_pet"),
        ("_R: $other.#Resource", "_R.random_pet"),
        ("#R: $other.#Resource", "#R.random_pet"),
        ("R: $other.#Resource", "R.random_pet"),
        ("_short: {R: $other.#Resource}", "_short.R.random_pet"),
        (
            "let P = $other\nlet Q = P.#Resource\n_R: Q",
            r#"_R["random_pet"]"#,
        ),
        ("let Pet = $other.#Resource.random_pet", "Pet"),
        ("#Pet: $other.#Resource.random_pet", "#Pet"),
        ("let R = $other.#Resource\nlet Pet = R.random_pet", "Pet"),
        (
            "_R: $other.#Resource\n#Pet: _R.random_pet & {length: 1}",
            "#Pet",
        ),
    ];
    for (declaration, pet) in declarations {
        let text = format!(
            "a: {pet} & {{length: 1}}\nb: {pet} & {{prefix: a.id}}\nc: {pet}\n$other: \
             rnd.#Provider\n{declaration}"
        );
        let told = tell(&text, &|_| known("fox"));
        assert_eq!(told.addresses(), ["a", "b", "c"], "{declaration}");
        assert_eq!(
            (told.asked.as_slice(), told.edges("b").as_str()),
            (&["a.id".to_owned()][..], "a | "),
            "{declaration}"
        );
        assert!(
            told.bodies
                .values()
                .all(|body| &*body.type_name == "random_pet"
                    && body.instance == told.instances["$other"].id),
            "{declaration}"
        );
        let all = output(&text, None, &|_| known(Value::Null)).unwrap().value;
        assert_eq!(
            all.as_map().unwrap().keys().cloned().collect::<Vec<_>>(),
            ["a", "b", "c"],
            "{declaration}"
        );
    }
}

#[test]
fn every_kind_of_type_may_have_a_short_name() {
    let text = r#"
        let D = $cloud.#Data
        _E: $cloud.#Ephemeral
        #F: $cloud.#Function
        image: D.cloud_image & {name: (#F.join & {left: "a", right: "b"}).result}
        token: _E.cloud_token
        #Site: {$own: rnd.#Provider, let R = $own.#Resource, pet: R.random_pet}
        site: #Site"#;
    let told = tell(text, &|_| known("ab"));
    assert_eq!(told.addresses(), ["image", "site.pet", "token"]);
    assert_eq!(told.body("image").config.attribute("name"), &"ab".into());
    assert_eq!(
        told.body("site.pet").instance,
        told.instances["site.$own"].id
    );
}

#[test]
fn a_resource_behind_an_unknown_guard_is_found_by_its_short_name() {
    for pet in ["R.random_pet", "Pet & {length: 1}"] {
        let text = format!(
            "let R = $random.#Resource\nlet Pet = R.random_pet\na: Pet\nif a.id != \"\" {{b: \
             {pet}}}"
        );
        check_refused(
            &text,
            &unknown,
            &["whether b exists must be known when planning"],
        );
    }
}

#[test]
fn a_hidden_field_with_one_type_is_a_resource() {
    let text = "_pet: $random.#Resource.random_pet\n";
    assert_eq!(tell(text, &no_answer).addresses(), ["_pet"]);
    check_refused(
        &format!("{text}a: _pet & {{length: 1}}"),
        &no_answer,
        &["a copies _pet; make it a definition"],
    );
}

#[test]
fn a_short_name_for_two_instances_is_refused() {
    let text =
        "$other: rnd.#Provider\nlet R = $other.#Resource & $random.#Resource\npet: R.random_pet";
    check_refused(text, &unknown, &["pet has two provider instances"]);
}
