//! Text from a provider or a value cannot command a CI runner, or pass for pravo's own.

use serde_json::Value as Json;

use super::{APPLY, Root};

const COMMANDS: &str = "text\n::notice::a\n \t::add-mask::b\nsee ##[warning]c\nsee ###VSO[task.setvariable variable=d]1\n::1 localhost";

/// A resource of the definition `kind`, with any text as its input.
fn resource(name: &str, kind: &str, input: &str) -> String {
    format!("{name}: {kind} & {{input: {}}}\n", Json::from(input))
}

#[track_caller]
fn assert_harmless(output: &str) {
    for line in output.to_lowercase().split(['\n', '\r']) {
        let command = line.trim_start().strip_prefix("::");
        let is_obeyed = command.is_some_and(|command| command.contains("::"))
            || line.contains("##[")
            || line.contains("##vso[");
        assert!(!is_obeyed, "{line}");
    }
}

#[test]
fn no_output_for_people_has_a_command_for_a_runner() {
    let echo = resource("a", "#Echo", COMMANDS);
    let root = Root::with_guests(&format!("{echo}$publish: text: a.input"));
    let lines = [
        "plan --out saved",
        "plan --full",
        "show saved --markdown",
        APPLY,
        "show",
        "state show a",
        "output",
        "output a.output",
    ];
    for line in lines {
        let output = root.run(line);
        assert_harmless(&output);
        assert!(
            output.contains(r"see ##\u005bwarning]c"),
            "{line}: {output}"
        );
        assert!(output.contains(" ::1 localhost"), "{line}: {output}");
    }

    root.set(&resource("b", "#Warner", COMMANDS));
    let ran = root.0.pravo("plan --log debug").exits(0);
    assert_harmless(
        &ran.says(&[r"  │ see ##\u005bwarning]c", "checking text"])
            .stderr,
    );

    // An error quotes both a value and a line of the code.
    root.set(r####"b: "##vso[task.complete]" & 1"####);
    assert_harmless(&root.exits(1, "plan"));
}

#[test]
fn data_for_programs_is_exact() {
    let root = Root::with_guests(&resource("a", "#Echo", COMMANDS));
    let stdout = |line| root.0.pravo(line).exits(0).stdout;
    root.run("plan --out saved");
    for line in ["plan --json", "show saved --json"] {
        assert!(stdout(line).contains("see ##[warning]c"), "{line}");
    }
    root.run(APPLY);

    assert_eq!(stdout("output --raw a.output"), COMMANDS);
    assert_eq!(
        stdout("output --json a.output").trim_end(),
        Json::from(COMMANDS).to_string()
    );
    root.0
        .write("data/value.json", Json::from(COMMANDS).to_string());
    for line in ["show --json", "eval data/value.json"] {
        assert!(stdout(line).contains("see ##[warning]c"), "{line}");
    }
}

#[test]
fn a_warning_cannot_hide_a_deletion_from_the_question() {
    let root = Root::with_guests("database: #Echo");
    root.run(APPLY);
    let forged = "Plan: 0 to add, 2 to change, 0 to destroy.";
    let detail = format!("text{}{forged}", "\n".repeat(200));
    root.set(&resource("a", "#Warner", &detail));

    let ran = root.0.pravo("apply").exits(1);
    let ran = ran.says(&[&format!("\n  │ text\n  │\n  │ {forged}\n")]);
    let (_, after_warning) = ran.stderr.split_once(forged).unwrap();
    let expected = [
        "State: pravo.state",
        "1 warning",
        "1 to destroy",
        "delete  database",
        "Do you want",
    ];
    let positions = expected.map(|text| after_warning.find(text).unwrap());
    assert!(positions.is_sorted(), "{after_warning}");
}

#[test]
fn the_lines_of_a_provider_are_limited() {
    let lines: String = (0..1_000).map(|index| format!("line {index}\n")).collect();
    let warners: String = (10..40)
        .map(|index| {
            resource(
                &format!("a{index}"),
                "#Warner",
                &format!("{lines}end {index}"),
            )
        })
        .collect();
    let root = Root::with_guests(&warners);

    let ran = root.0.pravo("plan").exits(0).says(&[
        "  │ line 23\n  (965 lines hidden; --json shows everything)\n  │ line 989\n",
        "Not shown: 23 more warnings from providers.",
    ]);
    assert!(ran.stderr.lines().count() < 350);
    root.0
        .pravo("plan --json")
        .exits(0)
        .prints(&["end 39", "line 500"]);

    // One long line would fill the screen as well.
    root.set(&resource("a", "#Warner", &"long ".repeat(10_000)));
    assert!(root.0.pravo("plan").exits(0).stderr.len() < 3_000);
}
