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
