//! The second release of a provider, for its author and for its users.

use pravo_tests::support::guest;

use super::*;

const FIRST: &str = include_str!("../../guests/releases.rs");
const SECRET: &str = "shown-only-once";
const CARD: &str = r#"card: $greet.#Resource.greeting_card & {name: "Ann"}"#;
const NEW_RULE: &str = "may send POST /dumps to the host in the setting endpoint";

/// Renames the secret, and lists another request.
fn second() -> String {
    FIRST
        .replace("version = 0", "version = 1")
        .replace("old_secret:", "new_secret:")
        .replace(".old_secret", ".new_secret")
        .replace(r#"["POST "#, r#"["POST /dumps", "POST "#)
}

struct Project {
    sandbox: Sandbox,
    cards: Cards,
    /// Each test has its own, because they share cargo's target directory.
    name: &'static str,
}

impl Project {
    fn new(name: &'static str) -> Option<Self> {
        let (sandbox, cards, sdk) = (Sandbox::new(), Cards::start()?, repository().join("sdk"));
        sandbox
            .pravo(&format!(
                "provider new example/{name} --sdk {}",
                sdk.display()
            ))
            .exits(0);
        let project = Self {
            sandbox,
            cards,
            name,
        };
        project.write(
            "Cargo.lock",
            &std::fs::read_to_string(repository().join("Cargo.lock")).unwrap(),
        );
        Some(project)
    }

    fn write(&self, path: &str, text: &str) {
        self.sandbox.write(&format!("{}/{path}", self.name), text);
    }

    fn build(&self, source: &str) -> Vec<u8> {
        self.write("src/lib.rs", source);
        let mut command = self
            .sandbox
            .command(&format!("provider build {}", self.name));
        guest::outside_of_cargo(&mut command);
        let printed = run(&mut command).exits(0).stdout;
        std::fs::read(printed.rsplit_once("\ncomponent ").unwrap().1.trim()).unwrap()
    }

    fn test(&self, options: &str) -> Ran {
        contract::test_provider(&self.sandbox, &format!("{} {options}", self.name))
    }

    fn root(&self, resources: &str) -> String {
        format!(
            r#"package site
import "pravo.dev/providers/example/greeting"
host: *"127.0.0.1" | string @tag(host)
$greet: greeting.#Provider & {{$source: "file:provider.wasm", endpoint: "http://\(host):{}"}}
{resources}
"#,
            self.cards.port
        )
    }
}

#[test]
fn users_keep_their_secrets_and_their_hosts_and_can_go_back() {
    let Some(project) = Project::new("used") else {
        return;
    };
    let (root, first) = (Sandbox::with(&project.root(CARD)), project.build(FIRST));
    root.write("provider.wasm", &first);
    for line in ["init --approve", "init --approve -t host=localhost"] {
        root.pravo(line).exits(0);
    }
    let lock = root.read("pravo.lock").unwrap();
    root.pravo(APPLY).exits(0);
    root.pravo("state backup before-upgrade.backup").exits(0);

    root.write("provider.wasm", project.build(&second()));
    let asked = root.pravo("init --upgrade").exits(1).prints(&[
        &format!("  {NEW_RULE} (not approved yet)\n"),
        "keeps the approved host localhost:",
    ]);
    assert_eq!(asked.stdout.matches("not approved").count(), 1);
    assert!(!(asked.stdout + &asked.stderr).contains("/cards"));
    assert_eq!(root.read("pravo.lock").unwrap(), lock);
    root.pravo("init --upgrade --approve").exits(0);
    root.pravo("init --check -t host=localhost").exits(0);

    for line in [
        "show",
        "show --json",
        "state show card",
        "plan --destroy",
        "apply --auto-approve --refresh=all",
        "state show card --at 1",
        "state diff 1 2",
    ] {
        let ran = root.pravo(line).exits(0);
        assert!(!(ran.stdout + &ran.stderr).contains(SECRET), "{line}");
    }
    prints(&root, "state show card --at 1 --show-sensitive", SECRET);

    // These are the steps in the guide to publishing.
    root.write("provider.wasm", &first);
    root.write("pravo.lock", lock);
    root.pravo("init").exits(0);
    root.pravo("plan --refresh=all")
        .exits(1)
        .says(&["written by a newer version"]);
    std::fs::rename(
        root.path().join("pravo.state"),
        root.path().join("upgraded.state"),
    )
    .unwrap();
    root.pravo("state restore before-upgrade.backup").exits(0);
    root.pravo("plan --detailed-exitcode").exits(0);
    prints(&root, "output --raw card.old_secret", SECRET);
}

#[test]
fn the_mistakes_of_an_upgrade_are_found() {
    let Some(project) = Project::new("upgraded") else {
        return;
    };
    project.sandbox.write("first.wasm", project.build(FIRST));
    project
        .test("--from first.wasm")
        .exits(1)
        .says(&["the upgrade was not tested"]);
    project.write("scenarios/one/main.cue", &project.root(CARD));
    project.test("--record").exits(0);

    project.write("src/lib.rs", &second());
    project
        .test("--from first.wasm")
        .exits(0)
        .prints(&[&format!(
            "will have to approve:\n  {NEW_RULE}\nscenario one from 0.1.0: ok\n"
        )]);
    for (right, wrong, finding) in [
        ("\"Hello\"", "\"Hi\"", "a change: replace card"),
        (
            "found[\"word\"]",
            "found[\"name\"]",
            "drift: card was changed",
        ),
        (", sensitive", "", "no longer sensitive in card.new_secret"),
        ("version = 1", "version = 0", "card.old_secret was lost"),
        (
            "[\"old_secret\"]",
            "[\"secret\"]",
            "card.old_secret was lost",
        ),
    ] {
        project.write("src/lib.rs", &second().replace(right, wrong));
        let failed = project.test("--from first.wasm").exits(1).says(&[finding]);
        assert!(!failed.stderr.contains(SECRET), "{}", failed.stderr);
    }
    project
        .test("--from first.wasm --record")
        .exits(1)
        .says(&["was lost"]);
    assert_eq!(project.cards.all(), json!({}));
    project.write("scenarios/one/from/0.1.0/changed", "card.old_secret\n");
    project.test("--from first.wasm").exits(0);
}

#[test]
fn a_scenario_can_have_other_code_for_the_earlier_release() {
    let Some(project) = Project::new("renamed") else {
        return;
    };
    project.sandbox.write("first.wasm", project.build(FIRST));
    let renamed = second()
        .replace("    name: String", "    person: String")
        .replace("card.name", "card.person")
        .replace(
            "Ok(stored)",
            r#"stored["person"] = stored["name"].take(); Ok(stored)"#,
        );
    project.write("src/lib.rs", &renamed);
    let moved = r#"new: $greet.#Resource.greeting_card & {$from: "card", person: "Ann"}"#;
    project.write("scenarios/one/main.cue", &project.root(moved));
    project
        .test("--from first.wasm")
        .exits(1)
        .prints(&["skipped", "person"]);

    project.write("scenarios/one/from/0.1.0/main.cue", &project.root(""));
    project.write(
        "scenarios/one/from/0.1.0/card.cue",
        &format!("package site\n{CARD}"),
    );
    project.test("--from first.wasm --record").exits(0);
    assert_eq!(project.cards.all(), json!({}));
    project
        .test("--from first.wasm")
        .exits(0)
        .prints(&["one from 0.1.0: ok"]);
}

#[test]
fn a_delete_that_does_nothing_is_reported() {
    let Some(project) = Project::new("undeleted") else {
        return;
    };
    project.write(
        "src/lib.rs",
        &FIRST.replace("Request::delete", "Request::get"),
    );
    let both = format!("{CARD}\n{}", CARD.replace("card:", "removed:"));
    project.write("scenarios/one/main.cue", &project.root(&both));
    project.write("scenarios/one/updates/1/main.cue", &project.root(CARD));
    project
        .test("--record")
        .exits(1)
        .says(&["card still exists", "removed still exists"]);
    project.write("scenarios/one/kept", "card\nremoved\n");
    project.test("--record").exits(0);
}

#[test]
fn a_replay_restores_a_renamed_secret() {
    let Some(project) = Project::new("replayed") else {
        return;
    };
    // The service returns the word, so the recording has a stand-in for it.
    let first = FIRST.replace(
        r#"default = "Hello""#,
        r#"sensitive, default = "open-sesame""#,
    );
    project.sandbox.write("first.wasm", project.build(&first));
    let renamed = first
        .replace("version = 0", "version = 1")
        .replace("    word: String", "    phrase: String")
        .replace("card.word", "card.phrase")
        .replace(
            r#"["new_secret"] = stored["old_secret"]"#,
            r#"["phrase"] = stored["word"]"#,
        );
    project.write("src/lib.rs", &renamed);
    project.write("scenarios/one/main.cue", &project.root(CARD));
    project.test("--record").exits(0);
    project
        .test("--from first.wasm")
        .exits(0)
        .prints(&["one from 0.1.0: ok"]);
}
