//! `$lifecycle.replace_triggered_by`.

use super::*;

const SOURCES: &str = r#"
pet: $random.#Resource.random_pet & {length: 2, _toy: $random.#Resource.random_pet}
box: $cloud.#Resource.cloud_server & {name: pet.id, tags: a: pet.id, rule: [{port: 1}]}
old: $old.#Resource.old_server & {boot: size: 1}
image: $cloud.#Data.cloud_image & {name: "i"}
token: $cloud.#Ephemeral.cloud_token
web: {a: $random.#Resource.random_pet, b: pet, c: $cloud.#Data.cloud_image & {name: "c"}}
images: [image]
first: box
name: box.name
plain: "text"
#Pet: $random.#Resource.random_pet
"#;

fn triggered_by(list: &str) -> String {
    format!(
        "{SOURCES}r: $random.#Resource.random_pet & {{$lifecycle: replace_triggered_by: {list}}}"
    )
}

#[test]
fn resources_groups_and_attributes_are_reported() {
    let cases: [(&str, &[&str]); 12] = [
        ("[]", &[]),
        ("[pet, pet]", &["pet"]),
        ("[pet._toy]", &["pet._toy"]),
        ("[web]", &["pet", "pet._toy", "web.a"]),
        ("[first, first.id]", &["box", "box.id"]),
        (
            "[pet.length, pet.prefix, pet.$object.id]",
            &["pet.id", "pet.length", "pet.prefix"],
        ),
        ("[box.name, name]", &["box.name"]),
        (
            r#"[box.tags.a, box.tags["b"], box.disks[1].device]"#,
            &["box.disks[1].device", "box.tags.a", "box.tags.b"],
        ),
        ("[box.rule[0].port]", &["box.rule"]),
        ("[old.boot.device]", &["old.boot[0].device"]),
        (
            "[for source in [pet, box] {source.id}]",
            &["box.id", "pet.id"],
        ),
        ("[for source in [pet] {source}]", &["pet"]),
    ];
    for (list, expected) in cases {
        let told = tell(&triggered_by(list), &unknown);
        assert_eq!(
            told.replace_triggers,
            Vec::from_iter(expected.iter().map(|source| format!("r by {source}"))),
            "{list}"
        );
        assert_eq!(told.asked, ["pet.id"], "{list}");
    }
}

#[test]
fn a_source_is_a_dependency_that_is_not_read() {
    assert_eq!(
        tell(&triggered_by("[pet.id, box], $depends_on: [old]"), &unknown).edges("r"),
        " | box old pet"
    );
    let through_let = format!(
        "let words = pet.length\nlet other = box\n{}",
        triggered_by("[words, other]")
    );
    assert_eq!(
        tell(&through_let, &unknown).replace_triggers,
        ["r by box", "r by pet.length"]
    );
}

#[test]
fn an_index_may_wait_for_an_answer() {
    assert_eq!(
        tell(&triggered_by("[box.tags[pet.id]]"), &|_| known("fox")).replace_triggers,
        ["r by box.tags.fox"]
    );
}

#[test]
fn anything_else_is_refused() {
    let cases = [
        (
            r#"["pet"]"#,
            "has an element that does not refer to a resource",
        ),
        (
            "[plain]",
            "has an element that does not refer to a resource",
        ),
        ("[#Pet]", "has an element that does not refer to a resource"),
        (
            r#"["\(pet.id)"]"#,
            "has an element that does not refer to a resource",
        ),
        (
            "[image.id]",
            "refers to image.id, but image is a data source",
        ),
        ("[token]", "refers to token, but token is ephemeral"),
        (
            "[images]",
            "refers to a group that has no other managed resource",
        ),
        (
            "[r]",
            "refers to r, but a resource cannot trigger its own replacement",
        ),
        (
            "[r.id]",
            "refers to r.id, but a resource cannot trigger its own replacement",
        ),
        (
            "[old.boot.sise]",
            "refers to old.boot.sise, but the type old_server has no attribute boot.sise",
        ),
        (
            "[box.secret]",
            "refers to box.secret, which is write-only, so a plan cannot detect changes to it",
        ),
        (
            r#"[if pet.id != "" {pet}]"#,
            "must be known when planning, but it depends on pet.id, which is known only after the \
             apply",
        ),
    ];
    for (list, expected) in cases {
        check_refused(
            &triggered_by(list),
            &unknown,
            &[
                &format!("r: $lifecycle.replace_triggered_by {expected}\n"),
                "main.cue:25:",
            ],
        );
    }
    check_refused(
        &triggered_by("[pet.lenght]"),
        &unknown,
        &["undefined field: lenght", "did you mean \"length\"?"],
    );
}
