//! `tests/guests/python`, which implements the component protocol without an SDK.

use pravo_tests::support::parts::python_environment;
use pravo_tests::support::sandbox::environment;

use super::*;

#[test]
fn the_example_is_built_and_manages_cards() {
    let (Some(python), Some(cards)) = (python_environment(), Cards::start()) else {
        return;
    };
    let sandbox = Sandbox::new();
    run(Command::new("cp")
        .arg("-R")
        .arg(repository().join("tests/guests/python"))
        .arg(sandbox.path()))
    .exits(0);
    let mut build = Command::new("sh");
    build
        .args(["-c", r#"PATH="$VIRTUAL_ENV/bin:$PATH" python/build.sh"#])
        .current_dir(sandbox.path());
    let built = run(build.envs(environment()).env("VIRTUAL_ENV", python))
        .exits(0)
        .stdout;
    assert!(
        built.ends_with("build/provider.wasm is the provider example/greeting 0.1.0.\n"),
        "{built}"
    );
    std::fs::rename(
        sandbox.path().join("python/build/provider.wasm"),
        sandbox.path().join("provider.wasm"),
    )
    .unwrap();

    documents_cards(&sandbox);
    manages_cards(&sandbox, &cards);
    sandbox.write("main.cue", cards.card(r#"name: """#));
    sandbox
        .pravo("validate")
        .exits(1)
        .says(&["The name is empty", "card.name"]);
}

#[test]
fn a_manifest_is_attached_only_to_a_provider() {
    let sandbox = Sandbox::new();
    sandbox.write("empty.wasm", wat::parse_str("(component)").unwrap());
    sandbox.write(
        "manifest.json",
        "\u{feff}{\"world\": \"0.2\",\r\n\"name\": \"acme/dns\", \"version\": \"1.0.0\"}",
    );
    let before = sandbox.files();
    sandbox
        .pravo("provider attach-manifest empty.wasm manifest.json")
        .exits(1)
        .says(&["pravo:provider/provider"]);
    sandbox
        .pravo("provider attach-manifest manifest.json manifest.json")
        .exits(1)
        .says(&["it is not WebAssembly"]);
    sandbox
        .pravo("provider wit .")
        .exits(1)
        .says(&["cannot create"]);
    assert_eq!(sandbox.files(), before);
}
