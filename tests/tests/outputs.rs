//! What `output` and `console` show of the resources in a CUE root.

use pravo_tests::support::sandbox::{Ran, Sandbox};

const PETS: &str = r#"
package p
import "pravo.dev/providers/hashicorp/random"
$random: random.#Provider
release: *"v1" | string @tag(release)
pet: $random.#Resource.random_pet & {prefix: release, length: 2}
keys: main: $random.#Resource.random_password & {length: 20, special: false}
alias: pet
url: "https://\(pet.prefix)"
"#;

fn applied() -> Sandbox {
    let root = Sandbox::initialised(PETS);
    root.pravo("apply --auto-approve -t release=v2").exits(0);
    root
}

#[test]
fn a_value_that_was_never_applied_comes_with_a_warning() {
    let root = applied();
    for path in ["pet.prefix", "alias.prefix", "pet", "url", "--json"] {
        root.pravo(&format!("output {path}"))
            .exits(0)
            .says(&["differs from the state in pet.prefix\n"]);
    }
    for path in ["pet.id", "pet.length", "keys", "-t release=v2"] {
        assert_eq!(root.pravo(&format!("output {path}")).exits(0).stderr, "");
    }
}

#[test]
fn the_console_shows_computed_attributes_but_no_secret() {
    let root = applied();
    let console = |expression: &str| {
        root.write("input", expression);
        let input = std::fs::File::open(root.path().join("input")).unwrap();
        Ran::from(root.command("console").stdin(input).output().unwrap())
            .exits(0)
            .stdout
    };
    let id = root.pravo("output --raw pet.id").exits(0).stdout;
    for expression in ["pet", "alias", "[pet]", "{a: b: pet}"] {
        assert!(console(expression).contains(&id), "{expression}");
    }
    assert_eq!(console("keys"), root.pravo("output keys").stdout);
}

const PUBLISHING: &str = r#"
package p
import "pravo.dev/providers/hashicorp/random"
$random: random.#Provider
release: string @tag(release)
pet: $random.#Resource.random_pet & {prefix: release}
key: $random.#Resource.random_password & {length: 20, special: false}
$publish: {url: "https://\(pet.prefix)", password: key.result}
"#;

#[test]
fn without_a_path_the_outputs_are_printed() {
    let root = Sandbox::initialised(PUBLISHING);
    root.pravo("output -t release=v1")
        .exits(0)
        .prints(&["\"https://v1\""]);
    root.pravo("apply --auto-approve -t release=v1").exits(0);

    // Without the variable, the outputs come from the state.
    for line in ["output -t release=v1", "output"] {
        assert_eq!(
            root.pravo(line).exits(0).stdout,
            "password = (sensitive value)\nurl      = \"https://v1\"\n"
        );
    }

    let secret = root.pravo("output --raw password").exits(0).stdout;
    let all = root
        .pravo("output --all -t release=v1")
        .exits(0)
        .prints(&["separator", "\"https://v1\""]);
    assert!(!all.stdout.contains(&secret), "{}", all.stdout);
}

#[test]
fn json_has_the_fields_and_the_outputs() {
    let root = Sandbox::initialised(PUBLISHING);
    root.pravo("apply --auto-approve -t release=v1").exits(0);
    root.write("more.cue", "package p\n$publish: release: 7\n");

    let ran = root
        .pravo("output --json -t release=v1")
        .exits(0)
        .says(&["the output \"release\" is not listed"]);
    let document: serde_json::Value = serde_json::from_str(&ran.stdout).unwrap();
    assert_eq!(document["pet"]["prefix"], "v1");
    assert_eq!(document["release"], "v1");
    assert_eq!(document["url"], "https://v1");
    assert_eq!(document["password"], "(sensitive value)");
}

#[test]
fn a_root_whose_outputs_are_switched_off_prints_its_fields() {
    let root = Sandbox::initialised("package p\non: false\nif on {$publish: a: 1}\n");
    assert_eq!(root.pravo("output").exits(0).stdout, "on = false\n");
    assert_eq!(
        root.pravo("output --json").exits(0).stdout,
        "{\"on\":false}\n"
    );
}

#[test]
fn a_terraform_project_prints_both_kinds_of_outputs() {
    let root = Sandbox::new();
    root.write("main.tf", "output \"my-name\" { value = 1 }\n");
    root.write(
        "main.cue",
        "package p\n$terraform: {}\n$publish: other: 2\n",
    );
    root.pravo("init").exits(0);
    root.pravo("apply --auto-approve").exits(0);
    root.pravo("output").exits(0).prints(&["my-name", "other"]);
    assert_eq!(root.pravo("output my-name").exits(0).stdout, "1\n");

    root.write("more.cue", "package p\nplain: 3\n");
    let ran = root.pravo("output").exits(0).prints(&["my-name", "other"]);
    assert!(!ran.stdout.contains("plain"), "{}", ran.stdout);
}
