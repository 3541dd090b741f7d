//! Building providers in Go. The contract suite, `clients` and `network::go` test what the
//! components do.

use super::*;

const COMPONENT: &str = "greeting/build/provider.wasm";
const SETTINGS: &str = "greeting/pravo-provider.toml";

fn project() -> Option<Sandbox> {
    program("go")?;
    let sandbox = Sandbox::new();
    sandbox
        .pravo("provider new example/greeting --language go")
        .exits(0);
    Some(sandbox)
}

/// The first block of a language on the page about Go.
fn example(language: &str) -> String {
    let page = std::fs::read_to_string(repository().join("sdk/go/README.md")).unwrap();
    page.split_once(&format!("```{language}\n"))
        .and_then(|(_, rest)| rest.split_once("```"))
        .unwrap()
        .0
        .to_owned()
}

#[test]
fn the_tests_of_the_adapter_pass() {
    let Some(go) = program("go") else { return };
    run(Command::new(go)
        .args(["test", "-vet=off", "./..."])
        .current_dir(repository().join("sdk/go")))
    .exits(0);
}

#[test]
fn the_template_is_tested_published_and_applied() {
    let (Some(sandbox), Some(elsewhere), Some(cards)) = (project(), project(), Cards::start())
    else {
        return;
    };
    let sources = sandbox.files();
    prints(&sandbox, "provider test greeting", "ok  \texample/greeting");
    let (component, unchanged): (Vec<_>, Vec<_>) = sandbox
        .files()
        .into_iter()
        .partition(|(path, _)| path.ends_with(COMPONENT));
    assert!(unchanged == sources, "the build changed the project");

    elsewhere
        .pravo("provider publish greeting --to providers")
        .exits(0);
    let published = std::fs::read(
        elsewhere
            .path()
            .join("providers/example/greeting/0.1.0/provider.wasm"),
    )
    .unwrap();
    assert!(
        published == component[0].1,
        "another directory gave other bytes"
    );
    let text = String::from_utf8_lossy(&published);
    assert!(
        text.contains("crypto/tls.") && !text.contains("crypto/tls.(*clientHandshakeState)."),
        "the component contains TLS's handshake, which only slows its compilation"
    );
    for directory in run(Command::new("go").args(["env", "GOROOT", "GOMODCACHE"]))
        .stdout
        .lines()
    {
        assert!(
            !text.contains(&format!("{directory}/")),
            "the component contains the path {directory}"
        );
    }

    sandbox.write("main.cue", example("cue"));
    sandbox.pravo("init --approve").exits(0);
    prints(&sandbox, "plan", "\"Hello\"");
    std::fs::remove_file(sandbox.path().join("pravo.lock")).unwrap();
    contract::holds(&sandbox, &cards, "greeting");
}

#[test]
fn what_cannot_be_built_is_explained() {
    let Some(sandbox) = project() else { return };
    let refuses = |reasons: &[&str]| {
        drop(
            sandbox
                .pravo("provider build greeting")
                .exits(1)
                .says(reasons),
        )
    };
    std::fs::remove_file(sandbox.path().join(SETTINGS)).unwrap();
    refuses(&["there is no pravo-provider.toml", "version = \"1.0.0\""]);
    sandbox.write(SETTINGS, format!("main = \"absent\"\n{}", example("toml")));
    refuses(&["there is no package main for WebAssembly in ./absent"]);
    sandbox.write("greeting/absent/main.go", "package main\nfunc main() {}\n");
    refuses(&["this program does not serve a provider"]);

    sandbox.write(SETTINGS, example("toml"));
    sandbox.write(
        "greeting/native/native.go",
        "package native\nimport \"C\"\n",
    );
    sandbox.write(
        "greeting/uses.go",
        "package main\nimport _ \"example/greeting/native\"\n",
    );
    refuses(&["example/greeting/native", "such as cgo"]);
    assert!(sandbox.read(COMPONENT).is_none());
}

#[test]
fn a_release_renames_its_type_and_adds_a_default() {
    let (Some(sandbox), Some(cards)) = (project(), Cards::start()) else {
        return;
    };
    sandbox.write(
        "main.cue",
        cards
            .card(r#"name: "Ann""#)
            .replace("provider.wasm", COMPONENT),
    );
    keeps_its_card(
        &sandbox,
        &[
            (
                SETTINGS,
                "[needs]",
                "former_names.greeting_note = ['greeting_card']\n[needs]",
            ),
            ("greeting/card.go", "\"_card\"", "\"_note\""),
            (
                "greeting/card.go",
                "cardModel struct {",
                "cardModel struct {\nPaper types.String `tfsdk:\"paper\"`",
            ),
            (
                "greeting/card.go",
                "schema.Attribute{",
                r#"schema.Attribute{"paper": schema.StringAttribute{
                Optional: true, Computed: true, Default: stringdefault.StaticString("plain"),
                PlanModifiers: []planmodifier.String{stringplanmodifier.RequiresReplace()},
            },"#,
            ),
        ],
    );
}
