//! `pravo state import-tfstate` on states that are awkward in every way that real ones are.

use pravo_tests::support::binaries::mirror;
use pravo_tests::support::sandbox::{Ran, Sandbox};
use serde_json::{Value, json};

const HEAD: &str = r#"package demo
import rnd "pravo.dev/providers/hashicorp/random"
$random: rnd.#Provider
#Pet: $random.#Resource.random_pet
"#;

fn root(resources: &str) -> Sandbox {
    Sandbox::initialised(&format!("{HEAD}{resources}\n"))
}

fn with(mut object: Value, more: Value) -> Value {
    object
        .as_object_mut()
        .unwrap()
        .extend(more.as_object().unwrap().clone());
    object
}

fn pet(id: &str, more: Value) -> Value {
    with(
        json!({"schema_version": 0, "attributes": {"id": id, "keepers": null, "length": 2, "prefix": null, "separator": "-"}}),
        more,
    )
}

fn pets(name: &str, instances: &[Value]) -> Value {
    json!({"mode": "managed", "type": "random_pet", "name": name, "instances": instances})
}

/// A resource with one object, whose ID is its name.
fn single(name: &str, more: Value) -> Value {
    pets(name, &[pet(name, more)])
}

fn import(sandbox: &Sandbox, resources: &[Value]) -> Ran {
    sandbox.write(
        "terraform.tfstate",
        json!({"version": 4, "resources": resources}).to_string(),
    );
    sandbox.pravo("state import-tfstate terraform.tfstate")
}

#[track_caller]
fn prints(sandbox: &Sandbox, command: &str, texts: &[&str]) -> String {
    let stdout = sandbox.pravo(command).exits(0).stdout;
    assert!(
        texts.iter().all(|text| stdout.contains(text)),
        "not all of {texts:?} in:\n{stdout}"
    );
    stdout
}

#[test]
fn a_later_run_goes_on_where_the_first_stopped() {
    let sandbox = root("a: #Pet");
    let state = [
        single("a", json!({})),
        pets(
            "b",
            &[
                pet("b0", json!({"index_key": 0})),
                pet("b1", json!({"index_key": 1})),
            ],
        ),
    ];
    import(&sandbox, &state).exits(0).says(&[
        "random_pet.b[0] was left out",
        "random_pet.b[1] was left out",
        "1 imported, 0 imported before, 2 left",
    ]);
    sandbox.write(
        "main.cue",
        format!("{HEAD}moved: #Pet & {{$from: \"a\"}}\nb: [#Pet, #Pet]\n"),
    );
    import(&sandbox, &state)
        .exits(0)
        .says(&["2 imported, 1 imported before, 0 left"]);
    let log = prints(&sandbox, "state log", &[]);
    import(&sandbox, &state)
        .exits(0)
        .says(&["0 imported, 3 imported before, 0 left"]);
    assert_eq!(prints(&sandbox, "state log", &[]), log);
    prints(
        &sandbox,
        "apply --auto-approve",
        &["0 added, 0 changed, 0 destroyed"],
    );
    // A new resource at the old address does not get the object that has moved away.
    sandbox.write(
        "main.cue",
        format!("{HEAD}moved: #Pet\na: #Pet\nb: [#Pet, #Pet]\n"),
    );
    import(&sandbox, &state)
        .exits(0)
        .says(&["0 imported, 3 imported before"]);
}

#[test]
fn two_old_addresses_never_land_on_one() {
    let sandbox = root("a: b: #Pet");
    let state = [
        pets("a", &[pet("keyed", json!({"index_key": "b"}))]),
        with(single("b", json!({})), json!({"module": "module.a"})),
    ];
    import(&sandbox, &state).exits(1).says(&[
        "module.a.random_pet.b also matches a.b",
        "$from: \"random_pet.a.b\"",
        "0 imported",
    ]);
    sandbox.write(
        "more.cue",
        "package demo\nother: #Pet & {$from: \"random_pet.a.b\"}\n",
    );
    import(&sandbox, &state).exits(0);
    prints(&sandbox, "output other.id", &["keyed"]);
    prints(&sandbox, "plan", &["No changes."]);
}

#[test]
fn odd_objects_block_no_others() {
    let sandbox = root("taken: #Pet");
    sandbox.pravo("apply --auto-approve").exits(0);
    let own = prints(&sandbox, "output taken.id", &[]);
    sandbox.write(
        "more.cue",
        "package demo\nfor name in [\"good\", \"flat\", \"newer\", \"typed\", \"private\", \
         \"twice\"] {(name): #Pet}\n",
    );
    let state = [
        json!(7),
        single(
            "flat",
            json!({"attributes": null, "attributes_flat": {"id": "x"}}),
        ),
        single("newer", json!({"schema_version": 99})),
        single("typed", json!({"attributes": {"id": "x", "length": [1]}})),
        single("private", json!({"private": "!"})),
        single("key", json!({"index_key": -1})),
        single("twice", json!({})),
        single("twice", json!({})),
        single("taken", json!({})),
        single("good", json!({})),
    ];
    let left = [
        "resources[0]",
        "flat",
        "newer",
        "typed",
        "private",
        "key",
        "twice",
        "taken",
    ]
    .map(|name| format!("{name} was left out: "));
    import(&sandbox, &state)
        .exits(1)
        .says(&left.each_ref().map(String::as_str))
        .says(&["1 imported, 0 imported before, 8 left"]);
    assert_eq!(prints(&sandbox, "state list", &[]), "good\ntaken\n");
    assert_eq!(prints(&sandbox, "output taken.id", &[]), own);
}

#[test]
fn deposed_and_tainted_objects_are_cleaned_up_by_the_next_apply() {
    let sandbox = root("a: #Pet\nb: #Pet\nc: #Pet");
    let both = pets(
        "a",
        &[
            pet("new", json!({})),
            pet("old", json!({"deposed": "00c0ffee"})),
        ],
    );
    let state = [
        both,
        single("b", json!({"status": "tainted"})),
        single("c", json!({"deposed": "12345678"})),
    ];
    import(&sandbox, &state).exits(0);
    prints(
        &sandbox,
        "apply --auto-approve",
        &[
            "(deposed 00c0ffee)",
            "(deposed 12345678)",
            "2 added, 0 changed, 3 destroyed",
        ],
    );
    prints(&sandbox, "output a.id", &["new"]);
    import(&sandbox, &state)
        .exits(0)
        .says(&["0 imported, 3 imported before"]);
}

#[test]
fn a_sensitive_path_hides_just_its_value() {
    let sandbox = root("a: #Pet & {keepers: {open: \"visible\", closed: \"hunter2\"}}");
    let path = json!([{"type": "get_attr", "value": "keepers"}, {"type": "index", "value": {"value": "closed", "type": "string"}}]);
    let attributes = json!({"id": "a", "keepers": {"open": "visible", "closed": "hunter2"}, "length": 2, "separator": "-"});
    import(
        &sandbox,
        &[single(
            "a",
            json!({"attributes": attributes, "sensitive_attributes": [path]}),
        )],
    )
    .exits(0);
    assert!(!prints(&sandbox, "state show a", &["visible"]).contains("hunter2"));
    prints(&sandbox, "plan", &["No changes."]);
}

#[test]
fn dependencies_come_along_unless_the_specification_reverses_them() {
    let sandbox = root("m: \"${x}\": a: #Pet\nb: #Pet\nc: #Pet\nd: #Pet & {$depends_on: [c]}");
    let state = [
        with(
            single("a", json!({})),
            json!({"module": "module.m[\"$${x}\"]"}),
        ),
        single(
            "b",
            json!({"dependencies": ["module.m.random_pet.a", "random_pet.gone"]}),
        ),
        single("c", json!({"dependencies": ["random_pet.d"]})),
        single("d", json!({})),
    ];
    import(&sandbox, &state).exits(0);
    assert_eq!(
        prints(&sandbox, "state graph", &[]),
        "b -> m.\"${x}\".a\nd -> c\n"
    );
    prints(&sandbox, "plan", &["No changes."]);
}

#[test]
fn resources_that_exist_because_of_others_are_found_in_one_run() {
    let sandbox = root("a: #Pet\nb: (a.id): #Pet");
    let local =
        "package demo\nimport loc \"pravo.dev/providers/hashicorp/local\"\n$local: loc.#Provider\n";
    sandbox.write(
        "data.cue",
        format!(
            "{local}name: $local.#Data.local_file & {{filename: \"name\"}}\nc: (name.content): \
             #Pet\n"
        ),
    );
    sandbox.write("name", "x");
    sandbox.pravo("init").exits(0);
    let data = json!({"mode": "data", "type": "local_file", "name": "name", "instances": [{"attributes": {"filename": "name", "content": "x"}}]});
    let state = [
        data,
        single("a", json!({})),
        single("b", json!({"index_key": "a"})),
        single("c", json!({"index_key": "x"})),
    ];
    import(&sandbox, &state)
        .exits(0)
        .says(&["3 imported, 0 imported before, 0 left"]);
    prints(&sandbox, "plan", &["No changes."]);
}

#[test]
fn the_encodings_of_powershell_are_read() {
    let text = format!(
        "\u{feff}{:#}",
        json!({"version": 4, "resources": [single("a", json!({"index_key": "ü"}))]})
    )
    .replace('\n', "\r\n");
    let utf16 =
        |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
    let sandbox = root("a: \"ü\": #Pet");
    for contents in [
        text.clone().into_bytes(),
        utf16(u16::to_le_bytes),
        utf16(u16::to_be_bytes),
    ] {
        sandbox.write("pulled", contents);
        sandbox
            .pravo("state import-tfstate pulled")
            .exits(0)
            .says(&["1 imported,"]);
        sandbox.pravo("state rm a.\"ü\"").exits(0);
    }
}

#[test]
fn private_bytes_and_the_identity_reach_the_provider() {
    let Some(mirror) = mirror() else { return };
    let sandbox = Sandbox::with(
        "package demo\nimport p \"pravo.dev/providers/test/framework\"\n$p: p.#Provider\na: \
         $p.#Resource.trace_object & {name: \"a\"}\n",
    );
    Ran::from(
        sandbox
            .command("init --approve --provider-dir")
            .arg(mirror)
            .output()
            .unwrap(),
    )
    .exits(0);
    // The provider reads an object only if both hold its ID.
    let whole = json!({
        "attributes": {"id": "x", "name": "a", "output": "a", "watched": ""},
        "private": "eyJpZCI6IkluZ2kifQ==", "identity_schema_version": 1, "identity": {"key": "x"},
    });
    let older = json!({"identity_schema_version": 0, "identity": {"old_key": "x"}});
    for (change, code) in [
        (json!({}), 0),
        (older, 0),
        (json!({"private": null}), 1),
        (json!({"identity": {"key": "y"}}), 1),
    ] {
        import(
            &sandbox,
            &[with(
                pets("a", &[with(whole.clone(), change)]),
                json!({"type": "trace_object"}),
            )],
        )
        .exits(0);
        sandbox.pravo("plan --detailed-exitcode").exits(code);
        sandbox.pravo("state rm a").exits(0);
    }
}
