//! "Writing a provider": the page shows the crate that `pravo provider new` makes, which is tested,
//! built and run.

use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use pravo_tests::support::guest;
use pravo_tests::support::parts::{program, request};
use pravo_tests::support::sandbox::{Ran, Sandbox, repository};
use pravo_tests::support::served::Project;
use serde_json::{Value, json};

const APPLY: &str = "apply --auto-approve";
const TOKEN: &str = "example-token";

/// The project's `service.py`, on a free port.
struct Service {
    process: Child,
    port: u16,
}

impl Service {
    fn start(python: &Path, sandbox: &Sandbox) -> Self {
        let process = Command::new(python)
            .args(["greeting/service.py", "0"])
            .current_dir(sandbox.path())
            .stdout(Stdio::piped())
            .spawn()
            .expect("the service starts");
        let mut service = Self { process, port: 0 };
        let mut line = String::new();
        BufReader::new(service.process.stdout.as_mut().expect("it is piped"))
            .read_line(&mut line)
            .expect("its output can be read");
        let (_, port) = line.trim().rsplit_once(':').expect("it prints its URL");
        service.port = port.parse().expect("the URL ends with a port");
        service
    }

    fn ask(&self, method: &str, path: &str, body: &Value) -> Value {
        let header = format!("Authorization: Bearer {TOKEN}");
        let answer = request(self.port, method, path, &header, &body.to_string()).1;
        serde_json::from_str(&answer).expect("the service answers with JSON")
    }

    fn cards(&self) -> Value {
        self.ask("GET", "/cards", &json!({}))
    }
}

impl Drop for Service {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// The text of the first block of a language.
fn block<'p>(page: &'p str, language: &str) -> &'p str {
    let (_, rest) = page
        .split_once(&format!("\n```{language}\n"))
        .unwrap_or_else(|| panic!("the page has no block of {language}"));
    rest.split_once("```").expect("the block ends").0
}

#[test]
fn the_guide_builds_a_provider() {
    let Some(python) = program("python3") else {
        return;
    };
    let page = std::fs::read_to_string(repository().join("docs/extending/writing-a-provider.md"))
        .expect("the page can be read");
    let sandbox = Sandbox::new();
    sandbox.pravo("provider new example/greeting").exits(0);
    // The page leaves out the unit tests at the end of the file.
    let source = sandbox.read("greeting/src/lib.rs").unwrap();
    let (without_tests, _) = source.split_once("\n#[cfg(test)]").unwrap();
    assert_eq!(
        without_tests,
        block(&page, "rust"),
        "the page shows another source"
    );

    sandbox.write(
        "greeting/Cargo.lock",
        std::fs::read(repository().join("Cargo.lock")).expect("the lock file can be read"),
    );
    let mut test = sandbox.command("provider test greeting");
    guest::outside_of_cargo(&mut test);
    let tested = Ran::from(test.output().expect("pravo can be started"))
        .exits(0)
        .stdout;
    assert!(
        tested.contains("a_card_is_created_and_deleted ... ok")
            && tested.contains("a_name_that_is_taken_is_explained ... ok")
            && tested.contains("with a bearer token from the environment variable GREETING_TOKEN"),
        "{tested}"
    );
    let component = tested
        .lines()
        .find_map(|line| line.strip_prefix("component "))
        .expect("the component is named");
    let bytes = std::fs::read(component).expect("the component is there");
    let text = String::from_utf8_lossy(&bytes);
    for path in [
        sandbox.path().display().to_string(),
        repository().display().to_string(),
        "/registry/src/".to_owned(),
    ] {
        assert!(
            !text.contains(&path),
            "the component contains the path {path}"
        );
    }
    sandbox.write("greeting.wasm", &bytes);
    assert_eq!(
        sandbox
            .pravo("provider update-sdk greeting")
            .exits(0)
            .stdout,
        "pravo-sdk/ is up to date.\n"
    );
    let docs = sandbox
        .pravo("provider docs greeting.wasm greeting_card")
        .exits(0)
        .stdout;
    assert!(
        docs.contains("name: string (required, forces replacement)")
            && docs.contains(r#"word: string (optional, default "Hello")"#),
        "{docs}"
    );
    manages_cards(&page, &sandbox, &Service::start(&python, &sandbox));
    serves_cards(&page, &sandbox, &Service::start(&python, &sandbox));
}

/// Follows "Use it from Terraform or OpenTofu", with the component's file.
fn serves_cards(page: &str, sandbox: &Sandbox, service: &Service) {
    let Some(mut project) = Project::new("tofu", "example/greeting") else {
        return;
    };
    let port = format!(":{}", service.port);
    project
        .sandbox
        .write("main.tf", block(page, "hcl").replace(":8080", &port));
    project
        .variables
        .push(("GREETING_TOKEN".to_owned(), TOKEN.to_owned()));
    let setting = format!("endpoint=http://127.0.0.1{port}");
    project.install(
        &sandbox.path().join("greeting.wasm"),
        &["--setting", &setting],
    );
    project.run("apply -auto-approve").exits(0);
    assert_eq!(service.cards()[0]["name"], "Ann");
}

/// Follows "Use it", and also imports a card.
fn manages_cards(page: &str, sandbox: &Sandbox, service: &Service) {
    assert!(page.contains(&format!("export GREETING_TOKEN={TOKEN}\n")));
    let root = block(page, "cue").replace(":8080", &format!(":{}", service.port));
    let declare = |fields: &str| sandbox.write("main.cue", root.replace(r#"name: "Ann""#, fields));
    let pravo = |line: &str| {
        let output = sandbox.command(line).env("GREETING_TOKEN", TOKEN).output();
        Ran::from(output.expect("pravo can be started"))
    };
    let only = |id: &str, name: &str, word: &str| json!([{"id": id, "name": name, "word": word}]);

    sandbox.write("main.cue", &root);
    pravo("init --approve")
        .exits(0)
        .prints(&["example/greeting 0.1.0"]);
    pravo(APPLY).exits(0);
    assert_eq!(service.cards(), only("c1", "Ann", "Hello"));

    declare(r#"name: "Ann", word: "Good day""#);
    pravo(APPLY).exits(0);
    assert_eq!(service.cards(), only("c1", "Ann", "Good day"));

    declare(r#"name: "Bob""#);
    pravo(APPLY).exits(0);
    assert_eq!(service.cards(), only("c2", "Bob", "Hello"));

    service.ask("DELETE", "/cards/c2", &json!({}));
    pravo("plan --refresh=all").exits(0).prints(&["1 to add"]);
    pravo("destroy --auto-approve").exits(0);

    service.ask("POST", "/cards", &json!({"name": "Eve", "word": "Hi"}));
    declare(r#"name: "Eve""#);
    pravo(APPLY)
        .exits(1)
        .says(&["The name is taken", "Eve already has a card"]);
    declare(r#"name: "Eve", $import: "c3""#);
    pravo(APPLY).exits(0);
    assert_eq!(service.cards(), only("c3", "Eve", "Hello"));

    declare(r#"name: "Eve""#);
    pravo("destroy --auto-approve").exits(0);
    assert_eq!(service.cards(), json!([]));
}
