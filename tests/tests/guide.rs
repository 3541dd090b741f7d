//! "Writing a provider": the page shows the crate that `pravo provider new` makes, which is tested,
//! built and run.

use pravo_tests::support::guest;
use pravo_tests::support::sandbox::{Ran, Sandbox, repository};

/// The text of the first block of a language.
fn block<'p>(page: &'p str, language: &str) -> &'p str {
    let (_, rest) = page
        .split_once(&format!("\n```{language}\n"))
        .unwrap_or_else(|| panic!("the page has no block of {language}"));
    rest.split_once("```").expect("the block ends").0
}

#[test]
fn the_guide_builds_a_provider() {
    let page = std::fs::read_to_string(repository().join("docs/extending/writing-a-provider.md"))
        .expect("the page can be read");
    let sandbox = Sandbox::with(block(&page, "cue"));
    sandbox.pravo("provider new example/greeting").exits(0);
    assert_eq!(
        sandbox.read("greeting/src/lib.rs").as_deref(),
        Some(block(&page, "rust")),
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
        tested.contains("a_card_is_written_and_removed ... ok")
            && tested.contains("needs fs write on cards"),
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
    let init = sandbox.pravo("init --approve").exits(0).stdout;
    assert!(
        init.contains("example/greeting 0.1.0") && init.contains("needs fs write on cards"),
        "{init}"
    );
    sandbox.pravo("apply --auto-approve").exits(0);
    let card = || {
        std::fs::read_to_string(sandbox.path().join("cards/Ann.card")).expect("the card is there")
    };
    assert_eq!(card(), "Hello, Ann!\n");
    sandbox.write(
        "main.cue",
        block(&page, "cue").replace("name: \"Ann\"", "name: \"Ann\", word: \"Good day\""),
    );
    let plan = sandbox.pravo("plan").exits(0).stdout;
    assert!(
        plan.contains("  # card (greeting_card) will be updated in-place\n"),
        "{plan}"
    );
    sandbox.pravo("apply --auto-approve").exits(0);
    assert_eq!(card(), "Good day, Ann!\n");
    sandbox.pravo("destroy --auto-approve").exits(0);
    assert!(!sandbox.path().join("cards/Ann.card").exists());
}
