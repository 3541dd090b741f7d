//! What only Terraform's binaries add to a plan: deferral, moves between types, identities,
//! attributes of any type.

use super::{APPLY, LOGGING, SETTLED, fixture, output, prints, rewrite};

#[test]
fn a_deferred_resource_and_its_dependents_wait_for_the_next_round() {
    let body = r#"
        first: $p.#Resource.trace_object & {name: "first"}
        late: $p.#Resource.trace_object & {name: "late", behavior: "defer"}
        user: $p.#Resource.trace_object & {name: late.id}
    "#;
    let Some(sandbox) = fixture("framework", LOGGING, body) else {
        return;
    };
    prints(
        sandbox
            .pravo("plan")
            .says(&["Warning: late is deferred by its provider"]),
        "Held back: late, user.",
    );
    sandbox.pravo("plan --out whole").exits(0);
    sandbox.pravo("show whole --markdown").exits(0).prints(&[
        "### Plan: 1 to add, 0 to change, 0 to destroy. 2 resources are held back.\n",
        "\nHeld back: `late`, `user`\n",
    ]);
    sandbox.pravo("plan --target late --out part").exits(0);
    sandbox
        .pravo("show part --markdown")
        .exits(0)
        .prints(&["### 1 resource is held back.\n"]);
    sandbox
        .pravo("show part --html")
        .exits(0)
        .prints(&["1 resource is held back"]);
    sandbox
        .pravo("plan --target late --detailed-exitcode")
        .exits(2);
    assert!(
        sandbox
            .pravo("apply --auto-approve --target late")
            .exits(1)
            .stdout
            .contains("0 added, 0 changed, 0 destroyed; 0 failed, 1 skipped")
    );
    let applied = sandbox.pravo(APPLY).exits(0).stdout;
    assert!(
        applied.split_once("Round 2").is_some_and(
            |(_, second)| second.contains("Plan: 2 to add") && second.contains("3 added")
        ),
        "{applied}"
    );
}

#[test]
fn a_record_moves_to_a_type_that_converts_it() {
    let old =
        "import sdk \"pravo.dev/providers/test/sdk\"\n$old: sdk.#Provider & {region: \"here\"}";
    let Some(sandbox) = fixture("framework", "", old) else {
        return;
    };
    sandbox.write("old.cue", sandbox.read("main.cue").unwrap());
    rewrite(
        &sandbox,
        r#"old: $old.#Resource.trace_object & {name: "a"}"#,
    );
    sandbox.pravo(APPLY).exits(0);
    let id = output(&sandbox, "old.id");
    rewrite(
        &sandbox,
        r#"new: $p.#Resource.trace_shapes & {$from: "old"}"#,
    );
    sandbox
        .pravo("plan")
        .exits(1)
        .says(&["Unable to Move Resource State"]);
    rewrite(
        &sandbox,
        r#"new: $p.#Resource.trace_object & {name: "b", $from: "old"}"#,
    );
    prints(sandbox.pravo(APPLY), "0 added, 1 changed, 0 destroyed");
    assert_eq!(output(&sandbox, "new.id"), id);
    prints(
        sandbox.pravo("state show new --json"),
        "providers/test/framework",
    );
    sandbox.pravo(SETTLED).exits(0);
}

#[test]
fn validate_checks_identities_and_asks_an_unconfigured_provider() {
    let Some(sandbox) = fixture(
        "sdk",
        "",
        r#"a: $p.#Resource.trace_object & {name: "a", $import: {}}"#,
    ) else {
        return;
    };
    sandbox
        .pravo("validate")
        .exits(1)
        .says(&["$import: the identity needs key"]);
    rewrite(
        &sandbox,
        r#"a: $p.#Resource.trace_shapes & {old: "a", text: "b"}"#,
    );
    sandbox
        .pravo("validate")
        .exits(1)
        .says(&["conflicts with text"]);
    rewrite(&sandbox, r#"a: $p.#Resource.trace_shapes & {old: "a"}"#);
    sandbox.pravo("validate").exits(0).says(&["Use text."]);
}

#[test]
fn an_attribute_of_any_type_is_shown_as_it_was_written() {
    let anything = r#"{"$serde_json::private::Number":"x","type":"string","value":[1]}"#;
    let Some(sandbox) = fixture(
        "framework",
        "",
        &format!("a: $p.#Resource.trace_shapes & {{anything: {anything}}}"),
    ) else {
        return;
    };
    sandbox.pravo(APPLY).exits(0);
    prints(
        sandbox.pravo("state show a --json"),
        &format!("\"anything\":{anything}"),
    );
    sandbox.pravo(SETTLED).exits(0);
}

#[test]
fn an_ignored_part_of_a_block_is_planned_once_it_is_no_longer_ignored() {
    let shapes = |zone, flag, ignored| {
        format!(
            r#"a: $p.#Resource.trace_shapes & {{settings: zone: "{zone}", flag: {flag}, $lifecycle: ignore_changes: [{ignored}]}}"#
        )
    };
    let Some(sandbox) = fixture("sdk", LOGGING, &shapes("a", true, "")) else {
        return;
    };
    sandbox.pravo(APPLY).exits(0);
    rewrite(&sandbox, &shapes("b", false, "\"settings.zone\""));
    prints(sandbox.pravo(APPLY), "0 added, 1 changed, 0 destroyed");
    rewrite(&sandbox, &shapes("b", false, ""));
    prints(sandbox.pravo(APPLY), "1 added, 0 changed, 1 destroyed");
}

#[test]
fn a_provider_may_find_an_object_due_though_the_read_shows_no_difference() {
    let Some(sandbox) = fixture(
        "framework",
        LOGGING,
        r#"a: $p.#Resource.trace_object & {name: "a", behavior: "expire"}"#,
    ) else {
        return;
    };
    sandbox.pravo(APPLY).exits(0);
    prints(sandbox.pravo(SETTLED), "planned 0 of 1");
    sandbox.write("out/expired", "");
    prints(
        sandbox.pravo("apply --auto-approve -refresh=all"),
        "1 added, 0 changed, 1 destroyed",
    );
}

#[test]
fn a_deprecation_is_one_warning() {
    for name in ["sdk", "framework"] {
        let Some(sandbox) = fixture(
            name,
            LOGGING,
            r#"a: $p.#Resource.trace_shapes & {old: "a"}"#,
        ) else {
            return;
        };
        let said = sandbox.pravo("plan").exits(0).says(&["Use text."]).stderr;
        assert_eq!(said.matches("Warning:").count(), 1, "{said}");
    }
}

#[test]
fn the_same_warning_for_many_resources_is_shown_once_and_stays_whole_in_json() {
    for name in ["sdk", "framework"] {
        let body = r#"a: [for _ in [0, 1, 2] {$p.#Resource.trace_shapes & {old: "a"}}]"#;
        let Some(sandbox) = fixture(name, LOGGING, body) else {
            return;
        };
        let json = sandbox.pravo("plan --json --out saved").exits(0).stdout;
        assert_eq!(json.matches("Use text.").count(), 3, "{json}");
        for line in ["plan", "show saved --markdown", "apply --auto-approve"] {
            let ran = sandbox.pravo(line).exits(0);
            let said = ran.stdout + &ran.stderr;
            assert_eq!(said.matches("Use text.").count(), 1, "{said}");
            let places = "This applies to a[0].old, a[1].old, a[2].old.";
            assert!(said.contains(places), "{said}");
        }
    }
}
