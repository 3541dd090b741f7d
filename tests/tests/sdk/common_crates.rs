//! A provider with Rust's usual crates, from `pravo provider new` to the real sandbox.

use pravo_tests::support::guest;
use pravo_tests::support::sandbox::{Ran, Sandbox, repository};

use crate::network::run;
use crate::network::servers::Server;

const APPLY: &str = "apply --auto-approve";
const LONG_NUMBER: &str = "123456789012345678901234567890.0123456789";
const SECRET: &str = "correct-horse-staple";

const DEPENDENCIES: &str = r#"
pravo-sdk = { path = "pravo-sdk/sdk", features = ["anyhow", "chrono", "http", "log", "tracing", "url", "uuid"] }
anyhow = "1"
chrono = { version = "0.4", default-features = false }
http = "1"
log = "0.4"
tracing = "0.1"
url = "2"
uuid = "1"
getrandom = "0.4"
"#;

/// Creates the project `crates`, which uses a copy of the SDK.
fn provider_project() -> Sandbox {
    let source = Sandbox::new();
    source.pravo("provider new example/crates").exits(0);
    let manifest = source.read("crates/Cargo.toml").unwrap();
    source.write(
        "crates/Cargo.toml",
        manifest.replace(r#"pravo-sdk = { path = "pravo-sdk/sdk" }"#, DEPENDENCIES),
    );
    source.write(
        "crates/Cargo.lock",
        std::fs::read(repository().join("Cargo.lock")).unwrap(),
    );
    source.write(
        "crates/src/lib.rs",
        include_str!("../../guests/common_crates.rs"),
    );
    source
}

fn provider_command(source: &Sandbox, line: &str) -> Ran {
    let mut command = source.command(line);
    guest::outside_of_cargo(&mut command);
    Ran::from(command.output().unwrap())
}

fn specification(allow: &str, fields: &str) -> String {
    format!(
        r#"package site
import "pravo.dev/providers/example/crates"
$crates: crates.#Provider & {{$source: "file:provider.wasm", {allow}}}
hook: $crates.#Resource.hook & {{{fields}}}
"#
    )
}

#[test]
fn a_provider_uses_common_crates() {
    let source = provider_project();
    let built = provider_command(&source, "provider build crates")
        .exits(0)
        .says(&["the component opens sockets of its own", "http module"]);
    let component = built
        .stdout
        .lines()
        .find_map(|line| line.strip_prefix("component "))
        .unwrap();
    let component = std::fs::read(component).unwrap();
    let root = |fields: &str| {
        let root = Sandbox::with(&specification("", fields));
        root.write("provider.wasm", &component);
        root.pravo("init --approve").exits(0);
        root
    };

    root(r#"url: "https://a.example", port: 65536"#)
        .pravo("validate")
        .exits(1)
        .says(&["out of bound <=65535", "port: 65536"]);
    values_keep_their_spelling(&root(
        r#"url: "HTTPS://A.example", expires: "2030-01-01T02:00:00+02:00", labels: {b: "2", a: "1"}"#,
    ));
    numbers_are_exact_without_features_of_serde_json(&root(&format!(
        r#"url: "https://a.example", action: "numbers", serial: {LONG_NUMBER}"#
    )));
    the_log_arrives(&root(&format!(
        r#"url: "https://a.example", secret: "{SECRET}""#
    )));
    for action in ["socket", "socket-panic"] {
        root(&format!(r#"url: "https://a.example", action: "{action}""#))
            .pravo(APPLY)
            .exits(1)
            .says(&["tried to open a socket of its own", "http module"]);
    }

    a_scenario_gets_advice_about_needs(&source);
    a_hash_map_is_replayed_in_any_order(&source);
}

/// The provider has no permission for randomness, which a `HashMap` must not need.
fn values_keep_their_spelling(root: &Sandbox) {
    root.pravo(APPLY).exits(0);
    root.pravo("plan --refresh=all --detailed-exitcode")
        .exits(0);
    root.pravo("output hook.expires")
        .exits(0)
        .prints(&["2030-01-01T02:00:00+02:00"]);
}

fn numbers_are_exact_without_features_of_serde_json(root: &Sandbox) {
    root.pravo(APPLY).exits(0);
    root.pravo("plan --refresh=all --detailed-exitcode")
        .exits(0);
    root.pravo("output hook.serial")
        .exits(0)
        .prints(&[LONG_NUMBER]);
}

fn the_log_arrives(root: &Sandbox) {
    let logged = root
        .pravo(&format!("{APPLY} --log provider=debug"))
        .exits(0)
        .says(&[
            "crates: from log: ",
            "create{port=443}: crates: from tracing: ",
            "attempt=2",
            "from stderr: ",
            "second line",
            "without an end",
        ]);
    assert!(!logged.stderr.contains(SECRET), "{}", logged.stderr);

    root.pravo("destroy --auto-approve").exits(0);
    assert_eq!(root.pravo(APPLY).exits(0).stderr, "");

    root.pravo("destroy --auto-approve").exits(0);
    let limited = run(
        root,
        &format!("{APPLY} --log provider=debug"),
        &[("PRAVO_LIMIT_LOG_RATE", "3")],
    )
    .exits(0)
    .says(&["from stderr: ", "log lines were dropped"]);
    assert!(
        !limited.stderr.contains("second line"),
        "{}",
        limited.stderr
    );
}

fn a_scenario_gets_advice_about_needs(source: &Sandbox) {
    for (action, needs) in [
        ("random", r#""random": true in the provider's needs"#),
        (
            "request",
            r#""net": ["api.invalid"] in the provider's needs"#,
        ),
    ] {
        let fields = format!(r#"url: "https://api.invalid", action: "{action}""#);
        source.write("crates/scenarios/one/main.cue", specification("", &fields));
        let tested = provider_command(source, "provider test crates --record")
            .exits(1)
            .says(&["the component opens sockets of its own", needs]);
        assert!(!tested.stderr.contains("$allow"), "{}", tested.stderr);
    }
}

fn a_hash_map_is_replayed_in_any_order(source: &Sandbox) {
    let server = Server::service("http");
    let allow = format!(
        r#"$allow: net: [{{host: "{}", private: true}}]"#,
        server.host
    );
    let declare = |value: &str| {
        let fields = format!(
            r#"url: "{}/home", action: "request", labels: {{a: "1", b: "{value}"}}"#,
            server.url
        );
        source.write(
            "crates/scenarios/one/main.cue",
            specification(&allow, &fields),
        );
    };
    declare("2");
    provider_command(source, "provider test crates --record").exits(0);
    assert_eq!(server.take().len(), 1);

    let file = "crates/scenarios/one/apply.jsonl";
    let recording = source.read(file).unwrap();
    let [one, other] = [
        r#"{\"a\":\"1\",\"b\":\"2\"}"#,
        r#"{\"b\":\"2\",\"a\":\"1\"}"#,
    ];
    let reordered = if recording.contains(one) {
        recording.replace(one, other)
    } else {
        recording.replace(other, one)
    };
    assert_ne!(reordered, recording);
    source.write(file, reordered);
    provider_command(source, "provider test crates").exits(0);

    declare("3");
    provider_command(source, "provider test crates")
        .exits(1)
        .says(&["the recording has no request to this URL with this body"]);
    assert!(server.take().is_empty());
}

/// The client is not among pravo's own dependencies, so cargo downloads it.
#[test]
fn the_published_client_in_the_reference_works() {
    let reference = std::fs::read_to_string(repository().join("sdk/README.md")).unwrap();
    let (_, section) = reference.split_once("### API clients").unwrap();
    let block = |language: &str| {
        let (_, rest) = section.split_once(&format!("```{language}\n")).unwrap();
        rest.split_once("```").unwrap().0
    };

    // The tests share a target directory, in which two crates of one name would have one component.
    let source = provider_project();
    let manifest = source.read("crates/Cargo.toml").unwrap();
    let renamed = manifest.replace(r#"name = "crates""#, r#"name = "client""#);
    source.write(
        "crates/Cargo.toml",
        renamed.replace(DEPENDENCIES, block("toml")),
    );
    let export = r#"
        fn provider() -> pravo_sdk::Provider { pravo_sdk::Provider::new("0.1.0").ephemeral::<Token>() }
        pravo_sdk::export_provider! { name: "example/crates", needs: "{}", provider: provider }
        #[test] fn example() { main().unwrap() }
    "#;
    source.write("crates/src/lib.rs", [block("rust,ignore"), export].concat());

    let mut command = source.command("provider test crates");
    guest::outside_of_cargo(&mut command);
    let tested = Ran::from(command.env_remove("CARGO_NET_OFFLINE").output().unwrap())
        .exits(0)
        .prints(&["example ... ok", "component "]);
    assert!(
        !tested.stderr.contains("opens sockets"),
        "{}",
        tested.stderr
    );
}
