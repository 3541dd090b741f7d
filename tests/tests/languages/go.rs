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

/// The libraries that `tests/guests/go/attributes` uses besides the framework.
const FRAMEWORK_LIBRARIES: [&str; 2] = [
    "github.com/hashicorp/terraform-plugin-framework-jsontypes@v0.2.0",
    "github.com/hashicorp/terraform-plugin-framework-timeouts@v0.7.0",
];

#[test]
fn the_frameworks_attributes_work_and_a_failed_create_recovers() {
    let (Some(sandbox), Some(cards)) = (project(), Cards::start()) else {
        return;
    };
    let source = repository().join("tests/guests/go/attributes/card.go");
    sandbox.write("greeting/card.go", std::fs::read(source).unwrap());
    run(Command::new("go")
        .arg("get")
        .args(FRAMEWORK_LIBRARIES)
        .current_dir(sandbox.path().join("greeting")))
    .exits(0);
    edit(
        &sandbox,
        SETTINGS,
        "[needs]",
        "confirms_create = ['greeting_card']\n[needs]",
    );
    sandbox.pravo("provider build greeting").exits(0);

    let declare = |fields: &str| {
        let card = cards.card(&format!(r#"layout: "[ 1,2 ]", {fields}"#));
        sandbox.write("main.cue", card.replace("provider.wasm", COMPONENT));
    };

    // The user has chosen the identity, so only `confirms_create` gets this card recorded.
    declare(r#"name: "Ann", word: "slow", timeouts: create: "1s""#);
    sandbox.pravo("init --approve").exits(0);
    sandbox
        .pravo(APPLY)
        .exits(1)
        .says(&["The card is not ready after 1s"]);
    declare(r#"name: "Ann", word: "Hi""#);
    sandbox.pravo(APPLY).exits(0);
    assert_eq!(
        cards.all(),
        json!({"c2": {"id": "c2", "name": "Ann", "word": "Hi", "layout": [1, 2]}})
    );

    // The service reformats the layout, and never shows the secret again.
    declare(r#"name: "Ann", word: "Hello""#);
    sandbox.pravo(APPLY).exits(0);
    sandbox
        .pravo("plan --refresh=all --detailed-exitcode")
        .exits(0);
    prints(&sandbox, "output --raw card.secret", "issued-for-c2");
    sandbox.pravo("destroy --auto-approve").exits(0);

    // A card that is saved without its ID cannot be found again, so its create is not repeated.
    declare(r#"name: "Bob", word: "early""#);
    sandbox
        .pravo(APPLY)
        .exits(1)
        .says(&["The card has no ID yet", "the outcome for card is unknown"]);
    sandbox.pravo(APPLY).exits(1);
    assert_eq!(cards.all().as_object().unwrap().len(), 1);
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
