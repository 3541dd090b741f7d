//! A policy that cannot work does not pass. The unit tests of `specification` have more forms of rules.

use pravo_tests::support::sandbox::Sandbox;

const PROVIDERS: &str = r#"package p
import "pravo.dev/providers/hashicorp/random"
$random: random.#Provider
#Pet: $random.#Resource.random_pet
"#;

const STAGE: &str = r#"stage: *"dev" | "prod" @tag(stage)"#;
const GUARD: &str = r#"if stage == "prod" {kept: error("\(stage) is frozen")}"#;
const REFUSAL: &[&str] = &["prod is frozen"];

/// An initialised root whose code can use `#Pet`.
pub(crate) fn root(code: &str) -> Sandbox {
    let sandbox = Sandbox::new();
    sandbox.write("providers.cue", PROVIDERS);
    sandbox.pravo("init --approve").exits(0);
    sandbox.write("main.cue", format!("package p\n{code}"));
    sandbox
}

fn write_policy(sandbox: &Sandbox, lines: &[&str]) {
    sandbox.write(
        "policy/p.cue",
        format!("package policy\n{}", lines.join("\n")),
    );
}

#[test]
fn every_command_passes_its_tags_on() {
    let sandbox = root(
        "stage: *\"dev\" | \"prod\" @tag(stage,short=prod)\nname: *\"a\" | _ @tag(name)\ndb: #Pet",
    );
    write_policy(&sandbox, &[STAGE, GUARD]);
    sandbox
        .pravo("apply --auto-approve --policy policy -t name=b")
        .exits(0);
    sandbox
        .pravo("plan --destroy -t stage=prod --out saved")
        .exits(0);
    for command in [
        "plan -t prod",
        "apply --auto-approve -t stage=prod",
        "destroy --auto-approve -t stage=prod",
        "undo 1 --auto-approve -t stage=prod",
        "apply saved",
    ] {
        for policy in ["policy", "policy/p.cue"] {
            sandbox
                .pravo(&format!("{command} --policy {policy}"))
                .exits(1)
                .says(REFUSAL);
        }
    }
}

#[test]
fn a_policy_can_have_tags_of_its_own() {
    let sandbox = root("db: #Pet");
    write_policy(&sandbox, &[STAGE, GUARD]);
    sandbox
        .pravo("plan --policy policy -t stage=prod")
        .exits(1)
        .says(REFUSAL);
    sandbox
        .pravo("plan --policy policy -t other=1")
        .exits(1)
        .says(&["no field has @tag(other)"]);
    sandbox.pravo("plan -t stage=prod --out saved").exits(1);
    sandbox
        .pravo("plan --policy policy -t stage=dev --out saved")
        .exits(0);
    sandbox.pravo("apply saved").exits(0);
    sandbox.write(
        "main_test.cue",
        r#"package p
tests: frozen: {
	tags: stage: "prod"
	policies: ["policy"]
	steps: [{command: "plan", error: code: "policy.violation"}]
}"#,
    );
    sandbox.pravo("test").exits(0);
    sandbox.write("more.cue", "package p\n$settings: policies: [\"policy\"]");
    sandbox.pravo("validate -t stage=prod").exits(0);
    sandbox.pravo("plan -t stage=prod").exits(1).says(REFUSAL);
}

#[test]
fn tags_select_the_files_of_a_policy() {
    let sandbox = root("db: #Pet");
    sandbox.write(
        "policy/p.cue",
        format!("@if(prod)\npackage policy\nstage: \"prod\"\n{GUARD}"),
    );
    for policy in ["policy", "policy/p.cue"] {
        sandbox.pravo(&format!("plan --policy {policy}")).exits(0);
        sandbox
            .pravo(&format!("plan --policy {policy} -t prod"))
            .exits(1)
            .says(REFUSAL);
    }
}

#[test]
fn a_deferred_rule_has_the_tags() {
    let sandbox = root(&format!(
        "{STAGE}\na: #Pet & {{prefix: \"prod\"}}\nb: #Pet & {{prefix: a.id}}"
    ));
    write_policy(
        &sandbox,
        &[
            STAGE,
            r#"plan: resources: b: after: prefix: !~"^\(stage)" @defer()"#,
        ],
    );
    sandbox
        .pravo("apply --auto-approve --policy policy -t stage=prod")
        .exits(1)
        .says(&["has stopped b"]);
}

#[test]
fn an_unset_or_misspelt_tag_is_reported() {
    let sandbox = root(&format!("{STAGE}\ndb: #Pet & {{prefix: stage}}"));
    write_policy(
        &sandbox,
        &[
            "stage: string @tag(stgae)",
            "plan: resources: db: after: prefix: stage",
        ],
    );
    sandbox
        .pravo("plan --policy policy -t stage=prod")
        .exits(1)
        .says(&[
            "the rule needs the variable stgae",
            "did you mean @tag(stage)?",
        ]);
}

#[test]
fn a_tag_that_the_root_marks_stays_hidden() {
    let sandbox = root(
        "#Secret: string @sensitive()\nword: #Secret @tag(word)\ndb: #Pet & {keepers: a: \"b\"}",
    );
    for rule in [
        r#"word: "other""#,
        r#"no: error("it is \(word)")"#,
        "size: int @tag(word,type=int)",
        "plan: resources: db: after: keepers: a: word",
        "plan: resources: db: after: keepers: (word): _",
    ] {
        write_policy(&sandbox, &["word: string @tag(word)", rule]);
        for form in ["", " --json"] {
            let ran = sandbox
                .pravo(&format!("plan --policy policy -t word=lantern{form}"))
                .exits(1);
            let shown = ran.stdout + &ran.stderr;
            assert!(
                shown.contains("(sensitive value)") && !shown.contains("lantern"),
                "{shown}"
            );
        }
    }
}

#[test]
fn neither_a_rule_nor_a_test_completes_a_document() {
    let sandbox = root("");
    write_policy(
        &sandbox,
        &[r#"import "encoding/json"
plan: resources: access: {
	after:    _
	document: json.Unmarshal(after.prefix) & {Statement: [...{Condition: secure: true}]}
}"#],
    );
    sandbox.write(
        "main_test.cue",
        r#"package p
import "encoding/json"
tests: secure: steps: [{
	command: "plan"
	expect: values: access: prefix: json.Validate({Statement: [{Condition: secure: true}]})
}]"#,
    );
    for (statement, code) in [(r#"{"Condition": {"secure": true}}"#, 0), ("{}", 1)] {
        let document = format!(r#"{{"Statement": [{statement}]}}"#);
        sandbox.write(
            "main.cue",
            format!("package p\naccess: #Pet & {{prefix: {document:?}}}"),
        );
        sandbox.pravo("plan --policy policy").exits(code);
        sandbox.pravo("test").exits(code);
    }
}

#[test]
fn a_rule_against_destroy_is_refused() {
    let sandbox = root("db: #Pet");
    write_policy(
        &sandbox,
        &[r#"plan: resources: [string]: action: !="destroy""#],
    );
    sandbox.pravo("plan --policy policy").exits(1).says(&[
        "\"destroy\" is not an action",
        "policy/p.cue:2",
        "did you mean \"delete\"?",
    ]);
}
