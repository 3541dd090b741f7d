//! Errors in definitions, which no resource has to read.

use super::{check_refused, no_answer, tell, unknown};

const STORE: &str = r#"
#Pet: $random.#Resource.random_pet
#Config: {name!: string, backups: *false | bool, archive?: days: int & <=365}
#Store: {
	#config: #Config
	site: #Pet & {prefix: #config.name}
	if #config.backups {backup: #Pet}
	if #config.archive != _|_ {archive: #Pet}
}
"#;

fn store(inputs: &str) -> String {
    format!("{STORE}shop: #Store & {{#config: {{name: \"shop\", {inputs}}}}}")
}

#[test]
fn an_invalid_input_of_a_module_is_refused() {
    let told = tell(&store("backups: true, archive: days: 30"), &no_answer);
    assert_eq!(
        told.addresses(),
        ["shop.archive", "shop.backup", "shop.site"]
    );

    for (inputs, expected) in [
        ("bakups: true", "shop.#config.bakups: field not allowed"),
        (r#"archive: days: "a month""#, "shop.#config.archive.days: "),
        ("archive: days: 400", "shop.#config.archive.days: "),
    ] {
        check_refused(&store(inputs), &no_answer, &[expected]);
    }
}

#[test]
fn an_error_is_found_wherever_its_definition_is() {
    for (code, path) in [
        ("#A: b: c: [1 & 2]", "#A.b.c"),
        ("_#A: 1 & 2", "_#A: "),
        ("#A: {b: *null | {c: int}, d: b.c}", "#A.d: "),
        ("#A: #B: _c: 1 & 2", "#A.#B._c: "),
        ("_a: [{#B: 1 & 2}]", ".#B: "),
        ("a: {1, #B: 1 & 2}", "a.#B: "),
        ("$settings: #B: 1 & 2", "$settings.#B: "),
        ("a: $random.#Resource.random_pet & {#B: 1 & 2}", "a.#B: "),
        ("$random: #B: 1 & 2", "$random.#B: "),
        (
            r#"#A: $random.#Resource.random_pet & {length: "long"}"#,
            "#A.length: ",
        ),
        ("a: $random.#Resource.random_pet, #B: c: a.id & 1", "#B.c: "),
    ] {
        check_refused(code, &no_answer, &[path]);
    }
}

#[test]
fn a_definition_may_be_incomplete() {
    let code = r#"
        #Label: {part: string, text: "shop-\(part)", if part == "" {empty: true}}
        #Each: {names: [...string], key!: string, for name in names {(name): key}, (key): 1}
        #Optional: {a?: 1 & 2, [=~"^x"]: 1 & 2}
        #Login: {pet: $random.#Resource.random_pet, url: "https://\(pet.id)"}
        #Types: $cloud.#Resource
        pet: $random.#Resource.random_pet
        #Greeting: "hello \(pet.id)"
    "#;
    let told = tell(code, &no_answer);
    assert_eq!(told.addresses(), ["pet"]);
    assert_eq!(told.warnings, [""; 0]);
}

#[test]
fn definitions_that_refer_to_each_other_are_checked_once() {
    let mut code = "pet: $random.#Resource.random_pet\n#Level0: name: string\n".to_owned();
    for level in 1..40 {
        let below = level - 1;
        code += &format!("#Level{level}: {{left: #Level{below}, right: #Level{below}}}\n");
    }
    assert_eq!(tell(&code, &unknown).addresses(), ["pet"]);
}
