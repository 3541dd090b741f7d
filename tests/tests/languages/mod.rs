//! Providers in Rust, Go, TypeScript and Python, built with the real toolchains and run against a
//! service on loopback.

mod clients;
mod contract;
mod go;
mod packages;
mod python;
mod rust;
mod scenarios;
mod served;
mod typescript;
mod upgrades;

use std::process::Command;

use pravo_tests::support::parts::{Script, program};
use pravo_tests::support::sandbox::{Ran, Sandbox, repository};
use serde_json::{Value, json};

const APPLY: &str = "apply --auto-approve";

/// The service of `cards.py`, or of another script next to it.
struct Cards {
    _script: Script,
    port: u16,
}

impl Cards {
    fn start() -> Option<Self> {
        Self::serving("cards.py")
    }

    fn serving(script: &str) -> Option<Self> {
        let (script, port) = Script::start(
            Command::new(program("python3")?)
                .arg(repository().join("tests/tests/languages").join(script)),
        );
        Some(Self {
            _script: script,
            port: port.parse().unwrap(),
        })
    }

    /// A root whose `$greet` is the component `provider.wasm`, pointed at this service.
    fn root(&self, resources: &str) -> String {
        let host = format!("127.0.0.1:{}", self.port);
        format!(
            r#"package site
import "pravo.dev/providers/example/greeting"
$greet: greeting.#Provider & {{$source: "file:provider.wasm", endpoint: "http://{host}", $allow: net: [{{host: "{host}", private: true}}]}}
{resources}
"#
        )
    }

    fn card(&self, fields: &str) -> String {
        self.root(&format!(
            "card: $greet.#Resource.greeting_card & {{{fields}}}"
        ))
    }

    fn request(&self, method: &str, path: &str, body: &Value) -> Value {
        serde_json::from_str(
            &pravo_tests::support::parts::request(
                self.port,
                method,
                path,
                "Accept: */*",
                &body.to_string(),
            )
            .1,
        )
        .unwrap()
    }

    fn all(&self) -> Value {
        self.request("GET", "/cards", &json!({}))
    }
}

fn run(command: &mut Command) -> Ran {
    command.output().expect("the command starts").into()
}

#[track_caller]
fn prints(sandbox: &Sandbox, line: &str, text: &str) {
    let Ran { stdout, .. } = sandbox.pravo(line).exits(0);
    assert!(stdout.contains(text), "{stdout}");
}

/// The life of a card, with the example provider of any language in `provider.wasm`.
fn manages_cards(sandbox: &Sandbox, cards: &Cards) {
    let apply = |fields: &str, id: &str, name: &str, word: &str| {
        sandbox.write("main.cue", cards.card(fields));
        sandbox.pravo(&format!("{APPLY} --refresh=all")).exits(0);
        assert_eq!(
            cards.all(),
            json!({id: {"id": id, "name": name, "word": word}})
        );
        sandbox
            .pravo("plan --refresh=all --detailed-exitcode")
            .exits(0);
    };
    sandbox.write("main.cue", cards.card(r#"name: "Ann""#));
    sandbox.pravo("init --approve").exits(0);
    apply(r#"name: "Ann""#, "c1", "Ann", "Hello");
    apply(
        r#"name: "Ann", word: "Grüß dich 👋""#,
        "c1",
        "Ann",
        "Grüß dich 👋",
    );
    apply(r#"name: "Bob""#, "c2", "Bob", "Hello");

    // A read that fails does not mean that the card is gone.
    cards.request("PATCH", "/cards/c2", &json!({"word": "403"}));
    sandbox
        .pravo(&format!("{APPLY} --refresh=all"))
        .exits(1)
        .says(&["the server answered 403"]);
    cards.request("PATCH", "/cards/c2", &json!({"word": "Drifted"}));
    apply(r#"name: "Bob""#, "c2", "Bob", "Hello");
    cards.request("DELETE", "/cards/c2", &json!({}));
    apply(r#"name: "Bob""#, "c3", "Bob", "Hello");

    sandbox.pravo("destroy --auto-approve").exits(0);
    assert_eq!(cards.all(), json!({}));
    cards.request("POST", "/cards", &json!({"name": "Eve", "word": "Hi"}));
    sandbox.write("main.cue", cards.card(r#"name: "Eve", $import: "c9""#));
    sandbox
        .pravo("plan")
        .exits(1)
        .says(&["there is no object with the id"]);
    apply(r#"name: "Eve", $import: "c4""#, "c4", "Eve", "Hello");
}

fn edit(sandbox: &Sandbox, path: &str, from: &str, to: &str) {
    let text = sandbox.read(path).unwrap();
    assert!(text.contains(from), "{path} lacks {from}");
    sandbox.write(path, text.replace(from, to));
}

/// Applies the provider in `greeting`, and then a release in which the edits have renamed its type to
/// `greeting_note`.
fn keeps_its_card(sandbox: &Sandbox, edits: &[(&str, &str, &str)]) {
    let release = || {
        sandbox.pravo("provider build greeting").exits(0);
        sandbox.pravo("init --upgrade --approve").exits(0);
        sandbox.pravo(APPLY).exits(0);
        sandbox.pravo("output card.id").exits(0).stdout
    };
    let id = release();
    for (path, from, to) in edits {
        edit(sandbox, path, from, to);
    }
    edit(sandbox, "main.cue", "greeting_card", "greeting_note");
    assert_eq!(release(), id);
    sandbox.pravo("drift").exits(0);
    sandbox
        .pravo("plan --refresh=all --detailed-exitcode")
        .exits(0);
}

fn documents_cards(sandbox: &Sandbox) {
    prints(
        sandbox,
        "provider docs provider.wasm greeting_card",
        "name: string (required, forces replacement)",
    );
    prints(
        sandbox,
        "provider docs provider.wasm greeting_card",
        r#"word: string (optional, default "Hello")"#,
    );
}
