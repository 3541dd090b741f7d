//! Providers in Rust. The host treats an error, a panic and a limit alike when they end a create.

use pravo_tests::support::guest;
use pravo_tests::support::sandbox::Sandbox;
use serde_json::json;

use super::{APPLY, Cards, contract, packages, prints, repository};

/// Fails to create a card in each of the three ways.
fn failed_creates(cards: &Cards, path: &str, fields: &str) -> Sandbox {
    let (component, host) = (
        guest::component("hooks").display(),
        format!("127.0.0.1:{}", cards.port),
    );
    let sandbox = Sandbox::initialised(&format!(
        r#"package site
import "pravo.dev/providers/test/hooks"
$hooks: hooks.#Provider & {{$source: "file:{component}", quota: 1, $allow: net: [{{host: "{host}", private: true}}]}}
cards: [for how in ["error", "panic", "limit"] {{
    $hooks.#Resource.hooks_card & {{url: "http://{host}/{path}", fault: how, {fields}}}
}}]
"#
    ));
    let errors = sandbox.pravo(APPLY).exits(1).stderr;
    assert_eq!(errors.matches("Error: ").count(), 3, "{errors}");
    let has_panic = |line: &str| {
        line.starts_with("Error: ") && line.contains("card.rs:") && line.contains(": as requested")
    };
    assert!(errors.lines().any(has_panic), "{errors}");
    sandbox
}

#[test]
fn nothing_exists_if_the_service_has_refused() {
    let Some(cards) = Cards::start() else {
        return;
    };
    prints(&failed_creates(&cards, "elsewhere", ""), "plan", "3 to add");
}

#[test]
fn a_create_is_not_repeated_once_the_service_has_accepted_it() {
    let Some(cards) = Cards::start() else {
        return;
    };
    failed_creates(&cards, "cards", "")
        .pravo(APPLY)
        .exits(1)
        .says(&["the object may exist"]);
    assert_eq!(cards.all().as_object().unwrap().len(), 3);
}

#[test]
fn a_partial_object_is_recorded() {
    let Some(cards) = Cards::start() else {
        return;
    };
    let sandbox = failed_creates(&cards, "cards", "saves: true");
    prints(&sandbox, "plan", "3 to destroy");
    sandbox.pravo("destroy --auto-approve").exits(0);
    assert_eq!(cards.all(), json!({}));
}

#[test]
fn the_contract_holds_and_a_careless_provider_is_reported() {
    let Some(cards) = Cards::start() else {
        return;
    };
    let sandbox = packages::rust_project();
    let source = include_str!("../../guests/cards.rs");
    sandbox.write(
        "cards/Cargo.lock",
        std::fs::read(repository().join("Cargo.lock")).unwrap(),
    );
    sandbox.write("cards/src/lib.rs", source);
    contract::holds(&sandbox, &cards, "cards");

    sandbox.write("cards/src/lib.rs", source.replace("!= 404", "== 200"));
    contract::test_provider(&sandbox, "cards --faults")
        .exits(1)
        .says(&[
            "takes the failure for a deleted",
            "without a successful DELETE",
        ]);
}
