//! The TypeScript SDK: its own tests, the template, and what only the real component can show.

use super::*;

const COMPONENT: &str = "greeting/build/provider.wasm";

fn project() -> Option<(Sandbox, Cards)> {
    program("npm")?;
    let sandbox = Sandbox::new();
    sandbox
        .pravo("provider new example/greeting --language typescript")
        .exits(0);
    Some((sandbox, Cards::start()?))
}

fn component(sandbox: &Sandbox) -> Vec<u8> {
    std::fs::read(sandbox.path().join(COMPONENT)).unwrap()
}

#[test]
fn the_tests_of_the_sdk_pass() {
    let Some(npm) = program("npm") else { return };
    let (sandbox, sdk) = (Sandbox::new(), repository().join("sdk/typescript"));
    let sources =
        ["package", "tests", "package.json", "package-lock.json"].map(|name| sdk.join(name));
    run(Command::new("cp")
        .arg("-R")
        .args(sources)
        .arg(sandbox.path()))
    .exits(0);
    run(Command::new(&npm)
        .args(["ci", "--ignore-scripts", "--no-audit", "--omit=dev"])
        .current_dir(sandbox.path()))
    .exits(0);
    let tested = run(Command::new(&npm).arg("test").current_dir(sandbox.path()))
        .exits(0)
        .stdout;
    assert!(
        tested.contains("✔ only null from read means that the object is gone"),
        "{tested}"
    );
}

#[test]
fn the_template_is_tested_published_and_manages_cards() {
    let Some((sandbox, cards)) = project() else {
        return;
    };
    let page = std::fs::read_to_string(repository().join("sdk/typescript/README.md")).unwrap();
    for path in ["greeting/src/provider.ts", "greeting/test/provider.test.ts"] {
        assert!(
            page.contains(&format!("```ts\n{}```", sandbox.read(path).unwrap())),
            "the page does not show {path}"
        );
    }
    prints(
        &sandbox,
        "provider test greeting",
        "✔ a card is created, changed and deleted",
    );
    let tested = component(&sandbox);
    assert!(
        !String::from_utf8_lossy(&tested)
            .contains(sandbox.path().file_name().unwrap().to_str().unwrap()),
        "it contains a local path"
    );
    std::fs::remove_dir_all(sandbox.path().join("greeting/build")).unwrap();
    std::fs::rename(
        sandbox.path().join("greeting"),
        sandbox.path().join("elsewhere"),
    )
    .unwrap();
    sandbox
        .pravo("provider publish elsewhere --to providers")
        .exits(0);
    assert!(
        std::fs::read(
            sandbox
                .path()
                .join("providers/example/greeting/0.1.0/provider.wasm")
        )
        .unwrap()
            == tested,
        "a second build differs"
    );
    prints(&sandbox, "provider update-sdk elsewhere", "up to date");

    sandbox.write("provider.wasm", &tested);
    documents_cards(&sandbox);
    contract::holds(&sandbox, &cards, "elsewhere");
}

#[test]
fn mistakes_fail_the_build() {
    let Some((sandbox, _)) = project() else {
        return;
    };
    let source = "greeting/src/provider.ts";
    for (path, from, to, message) in [
        (
            "greeting/package.json",
            "\"needs\"",
            "\"need\"",
            "unknown field `need`",
        ),
        (
            source,
            "await http.delete(",
            "await Buffer.from(",
            "Cannot find name 'Buffer'",
        ),
        (
            source,
            "export default",
            "await 1;\nexport default",
            "Top-level await is not available",
        ),
        (
            source,
            "const card:",
            "Math.random();\nconst card:",
            "only be used during an operation",
        ),
        (
            source,
            "default: \"https://api.example.com\"",
            "replace: true, default: \"\"",
            "provider.endpoint: replace, keepPrior",
        ),
    ] {
        let original = sandbox.read(path).unwrap();
        edit(&sandbox, path, from, to);
        let Ran { stdout, stderr, .. } = sandbox.pravo("provider build greeting").exits(1);
        assert!(
            stdout.contains(message) || stderr.contains(message),
            "{stdout}{stderr}"
        );
        sandbox.write(path, original);
    }
    assert!(!sandbox.path().join(COMPONENT).exists());
}

#[test]
fn the_component_keeps_values_and_objects() {
    let Some((sandbox, cards)) = project() else {
        return;
    };
    sandbox.write(
        "greeting/src/provider.ts",
        std::fs::read(repository().join("sdk/typescript/tests/probe.ts")).unwrap(),
    );
    edit(
        &sandbox,
        "greeting/package.json",
        r#""net":"#,
        r#""random": true, "env": ["PROBE"], "net":"#,
    );
    let built = sandbox.pravo("provider build greeting").exits(0);
    assert!(!built.stderr.contains("update-sdk"), "{}", built.stderr);
    sandbox.write("provider.wasm", component(&sandbox));
    sandbox.write("main.cue", cards.root(""));
    sandbox.pravo("init --approve").exits(0);

    promises_timers_and_randomness_work(&sandbox, &cards);
    values_are_exact_or_refused(&sandbox, &cards);
    the_built_in_attributes_work(&sandbox, &cards);
    a_failed_create_keeps_its_object(&sandbox, &cards);
}

fn output(sandbox: &Sandbox) -> Value {
    serde_json::from_str(&sandbox.pravo("output result --json").exits(0).stdout).unwrap()
}

fn promises_timers_and_randomness_work(sandbox: &Sandbox, cards: &Cards) {
    sandbox.write(
        "main.cue",
        cards.root("runtime: $greet.#Data.runtime\nresult: runtime.results"),
    );
    let draw = || {
        run(sandbox.command(APPLY).env("PROBE", "visible")).exits(0);
        let mut results: Vec<String> = serde_json::from_value(output(sandbox)).unwrap();
        let random = results.pop().unwrap();
        assert_eq!(
            results,
            [
                "microtask,1,timer,2",
                "200,status,denied",
                "fast",
                "any",
                "true",
                "visible",
                "true,true,5,true"
            ]
        );
        assert!(
            regex::Regex::new(r"^\w{8}-\w{4}-4\w{3}-[89ab]\w{3}-\w{12} [\d.e-]+$")
                .unwrap()
                .is_match(&random),
            "{random}"
        );
        random
    };
    let (first, second) = (draw(), draw());
    assert!(
        first
            .split(' ')
            .zip(second.split(' '))
            .all(|(first, second)| first != second),
        "{first} {second}"
    );
}

fn values_are_exact_or_refused(sandbox: &Sandbox, cards: &Cards) {
    let write = |fields: &str| {
        sandbox.write(
            "main.cue",
            cards.root(&format!(
                "e: $greet.#Resource.echo & {{{fields}}}\nresult: e.seen"
            )),
        )
    };
    write(
        r#"text: "\ufeff😀", numbers: [0.1, -0.375, 1.0e-7, 4294967296, -9007199254740991], large: 123456789012345678901234567890
        flags: [true, false], tags: {"__proto__": "x", "é": ""}, secret: "hush", rules: [{port: 22}]"#,
    );
    sandbox.pravo(APPLY).exits(0);
    assert_eq!(
        output(sandbox),
        "0.1,-0.375,1e-7,4294967296,-9007199254740991 123456789012345678901234567890 3 4"
    );
    sandbox
        .pravo("plan --refresh=all --detailed-exitcode")
        .exits(0);
    for number in ["9007199254740993", "0.10000000000000000001"] {
        write(&format!("numbers: [{number}]"));
        sandbox
            .pravo("plan")
            .exits(1)
            .says(&["numbers[0] must be a number that JavaScript can hold without rounding"]);
    }
    let known_later = |rule: &str| {
        let resources = format!(
            "other: $greet.#Resource.echo\ne: $greet.#Resource.echo & {{text: other.seen, rules: \
             [{rule}]}}"
        );
        sandbox.write("main.cue", cards.root(&resources));
    };
    known_later("{port: len(other.seen)}");
    prints(sandbox, "plan", "# e (echo) must be replaced");
    known_later(r#"{port: 22, protocol: "udp"}"#);
    prints(sandbox, APPLY, "# e (echo) will be updated in-place");
}

fn the_built_in_attributes_work(sandbox: &Sandbox, cards: &Cards) {
    let declare = |fields: &str| {
        let card = format!("card: $greet.#Resource.styled & {{{fields}}}");
        sandbox.write("main.cue", cards.root(&card));
    };

    declare(r#"word: "Hi", layout: "[ 1.50 ]", timeouts: create: "1h30m""#);
    sandbox.pravo(APPLY).exits(0);
    prints(sandbox, "output card.limit", "5400000");
    declare(r#"word: "Hi", layout: "[15e-1]", timeouts: create: "1h30m""#);
    sandbox
        .pravo("plan --refresh=all --detailed-exitcode")
        .exits(0);

    // Only the provider's `update` raises the revision, and a new time limit does not reach it.
    declare(r#"word: "Hi", layout: "[1.5]", timeouts: delete: "5m""#);
    sandbox.pravo(APPLY).exits(0);
    prints(sandbox, "output card.revision", "1");
    declare(r#"word: "Hello", layout: "[1.5]""#);
    sandbox.pravo(APPLY).exits(0);
    prints(sandbox, "output card.revision", "2");
    prints(sandbox, "output --raw card.secret", "issued-for-c");

    declare(r#"word: "crash", layout: "[1.5]""#);
    sandbox.pravo(APPLY).exits(1).says(&["stack"]);
    prints(sandbox, "show", "revision = 3");
    sandbox.pravo("destroy --auto-approve").exits(0);
}

fn a_failed_create_keeps_its_object(sandbox: &Sandbox, cards: &Cards) {
    let create = |fault: &str| {
        sandbox.write(
            "main.cue",
            cards.root(&format!(
                "f: $greet.#Resource.faulty & {{fault: \"{fault}\"}}"
            )),
        );
        sandbox.pravo(APPLY).exits(1)
    };
    for (fault, message) in [
        ("slow", "Timed out after 0.1s waiting for the card"),
        ("stuck", "never settles"),
        ("overflow", "stack"),
        ("overtaken", "Error: overtaken"),
        ("unawaited", "answered 404"),
    ] {
        create(fault).says(&[message]);
        assert_eq!(cards.all().as_object().unwrap().len(), 1);
        sandbox.pravo("destroy --auto-approve").exits(0);
        assert_eq!(cards.all(), json!({}));
    }
    for (fault, message) in [
        ("bug", "a bug before the ID was saved"),
        ("lookup", "answered 404"),
    ] {
        create(fault).says(&[message, "the outcome for f is unknown"]);
        sandbox
            .pravo("plan")
            .exits(1)
            .says(&["or failed halfway, so the object may exist"]);
        sandbox.pravo("state rm f").exits(0);
    }
}

/// The service leaves the new attribute out of the old card.
#[test]
fn a_release_renames_its_type_and_adds_a_default() {
    let Some((sandbox, cards)) = project() else {
        return;
    };
    sandbox.write(
        "main.cue",
        cards
            .card(r#"name: "Ann""#)
            .replace("provider.wasm", COMPONENT),
    );
    let source = "greeting/src/provider.ts";
    keeps_its_card(
        &sandbox,
        &[
            (source, "greeting_card: card", "greeting_note: card"),
            (
                source,
                "  import:",
                r#"formerNames: ["greeting_card"], import:"#,
            ),
            (
                source,
                "  word: optional",
                r#"paper: optional(t.string, { default: "plain", replace: true }), word: optional"#,
            ),
        ],
    );
}
