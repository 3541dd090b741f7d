//! What the provider of cards has to do in every language that has an SDK.

use pravo_tests::support::guest;

use super::*;

pub fn test_provider(sandbox: &Sandbox, arguments: &str) -> Ran {
    let mut command = sandbox.command(&format!("provider test {arguments}"));
    guest::outside_of_cargo(&mut command);
    run(&mut command)
}

/// `project` is the directory with the provider's source code.
pub fn holds(sandbox: &Sandbox, cards: &Cards, project: &str) {
    let recorded = Cards::start().unwrap();
    for (path, text) in [
        ("main.cue", recorded.card(r#"name: "Ann""#)),
        ("imports/card/id", "card.id\r\n".to_owned()),
        (
            "updates/1/main.cue",
            recorded.card(r#"name: "Ann", word: "Hi""#),
        ),
    ] {
        sandbox.write(&format!("{project}/scenarios/one/{path}"), text);
    }
    let notes = test_provider(sandbox, &format!("{project} --record"))
        .exits(0)
        .stderr;
    assert!(!notes.contains("cannot tell"), "{notes}");
    drop(recorded);
    assert!(
        sandbox
            .read(&format!(
                "{project}/scenarios/one/imports/card/import.jsonl"
            ))
            .unwrap()
            .contains("/cards/c1")
    );
    let printed = test_provider(sandbox, &format!("{project} --faults"))
        .exits(0)
        .stdout;
    let component = printed
        .lines()
        .find_map(|line| line.strip_prefix("component "))
        .unwrap();
    sandbox.write(
        "provider.wasm",
        std::fs::read(sandbox.path().join(component)).unwrap(),
    );
    test_provider(sandbox, &format!("{project} --from provider.wasm"))
        .exits(0)
        .prints(&["nothing new to approve", "one from 0.1.0: ok"]);

    served::holds(&sandbox.path().join("provider.wasm"));
    manages_cards(sandbox, cards);
    sandbox.pravo("destroy --auto-approve").exits(0);
    for (name, second_error, left) in [("taken", "409", 0), ("unlucky", "the object may exist", 1)]
    {
        sandbox.write("main.cue", cards.card(&format!("name: {name:?}")));
        sandbox.pravo(APPLY).exits(1);
        sandbox.pravo(APPLY).exits(1).says(&[second_error]);
        assert_eq!(cards.all().as_object().unwrap().len(), left);
    }
}
