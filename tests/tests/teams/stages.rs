//! Stages: how one is chosen, where its state is, and what keeps two of them apart.

use pravo_tests::support::parts::Server;
use pravo_tests::support::sandbox::{Ran, Sandbox};
use serde_json::{Value, json};

const ROOT: &str = r#"package demo
import "pravo.dev/providers/hashicorp/random"
$random: random.#Provider
stage: string @tag(stage)
pet: $random.#Resource.random_pet & {prefix: stage}
$publish: name: pet.prefix
"#;
const LIST: &str = r#"stages: ["dev", "prod"]"#;
const WITH_DEFAULT: &str = r#"stages: ["dev", "prod"], default_stage: "dev""#;
const APPLY: &str = "apply --auto-approve";

fn checkout(settings: &str) -> Sandbox {
    let sandbox = Sandbox::with(ROOT);
    configure(&sandbox, settings);
    sandbox.pravo("init --approve").exits(0);
    sandbox
}

fn configure(sandbox: &Sandbox, settings: &str) {
    sandbox.write(
        "settings.cue",
        format!("package demo\n$settings: {{{settings}}}\n"),
    );
}

fn run_with(sandbox: &Sandbox, variables: &[(&str, &str)], line: &str) -> Ran {
    let mut command = sandbox.command(line);
    command.envs(variables.iter().copied());
    command.output().expect("it starts").into()
}

fn apply(sandbox: &Sandbox, options: &str) {
    let ran = sandbox.pravo(&format!("{APPLY} {options}")).exits(0);
    assert!(!ran.stderr.contains("Warning"), "{}", ran.stderr);
}

#[track_caller]
fn assert_unchanged(sandbox: &Sandbox, options: &str) {
    let ran = sandbox.pravo(&format!("plan --detailed-exitcode {options}"));
    assert!(!ran.stderr.contains("Warning"), "{}", ran.stderr);
    ran.exits(0);
}

/// Makes the directory look like a fresh checkout, which has not seen any state.
fn forget_states(sandbox: &Sandbox) {
    std::fs::remove_file(sandbox.path().join(".pravo/known-states.json")).unwrap();
}

fn exists(sandbox: &Sandbox, file: &str) -> bool {
    sandbox.path().join(file).exists()
}

#[test]
fn each_stage_has_its_own_state_and_no_choice_is_remembered() {
    let sandbox = checkout(WITH_DEFAULT);
    apply(&sandbox, "");
    sandbox
        .pravo("plan --stage prod")
        .exits(0)
        .prints(&["Stage: prod\nState: pravo.state@prod\n\n", "1 to add"]);
    apply(&sandbox, "--stage prod");
    assert!(exists(&sandbox, "pravo.state@dev") && !exists(&sandbox, "pravo.state"));

    let name = |variables: &[(&str, &str)], options: &str| {
        let line = format!("output --raw name {options}");
        run_with(&sandbox, variables, &line).exits(0).stdout
    };
    assert_eq!(name(&[], "").trim(), "dev");
    for options in ["--stage prod", "-t stage=prod", "-t prod"] {
        assert_eq!(name(&[("PRAVO_STAGE", "dev")], options).trim(), "prod");
    }
    for variable in ["PRAVO_STAGE", "PRAVO_TAG_STAGE"] {
        assert_eq!(name(&[(variable, "prod")], "").trim(), "prod");
    }
    sandbox.pravo("destroy --auto-approve").exits(0);
    assert_unchanged(&sandbox, "--stage prod");
}

#[test]
fn an_unclear_choice_is_an_error_in_every_command() {
    let sandbox = checkout(LIST);
    let before = sandbox.files();
    for command in [APPLY, "plan", "output", "state list", "show", "drift"] {
        for (options, error) in [
            ("", "no stage is chosen"),
            ("--stage prodd", "did you mean \"prod\"?"),
            ("-t stage=qa", "lists dev, prod"),
            ("--stage prod -t dev", "but -t dev names \"dev\""),
        ] {
            let line = format!("{command} {options}");
            sandbox.pravo(&line).exits(1).says(&[error]);
        }
    }
    for command in ["init", "validate", "eval", "stages"] {
        run_with(&sandbox, &[("PRAVO_STAGE", "prodd")], command)
            .exits(1)
            .says(&["PRAVO_STAGE names the stage \"prodd\""]);
    }
    let both = [("PRAVO_STAGE", "dev"), ("PRAVO_TAG_STAGE", "prod")];
    run_with(&sandbox, &both, "plan")
        .exits(1)
        .says(&["remove one of the two"]);
    assert!(sandbox.files() == before);
}

#[test]
fn a_root_without_stages_does_not_ignore_the_choice_of_one() {
    let sandbox = Sandbox::initialised(&ROOT.replace("string @", r#"*"dev" | string @"#));
    apply(&sandbox, "");
    let prod = [("PRAVO_STAGE", "prod")];
    for command in ["destroy --auto-approve", "state rm pet"] {
        run_with(&sandbox, &prod, command)
            .exits(1)
            .says(&["this root has no stages"]);
        sandbox
            .pravo(&format!("{command} --stage prod"))
            .exits(1)
            .says(&["this root has no stages"]);
    }
    run_with(&sandbox, &prod, "validate").exits(0);
    sandbox.pravo("stages").exits(0).says(&["has no stages"]);
    assert_unchanged(&sandbox, "");
}

#[test]
fn the_list_has_to_be_a_valid_literal() {
    let sandbox = checkout(LIST);
    for (settings, error) in [
        (r#"stages: [for s in ["a"] {s}]"#, "must be a literal"),
        (r#"if true {stages: ["a"]}"#, "must be a literal"),
        (
            r#"stages: ["a"], if true {default_stage: "a"}"#,
            "must be a literal",
        ),
        ("stages: []", "is empty"),
        (r#"stages: ["a", "a"]"#, "lists a twice"),
        (r#"stages: ["../a"]"#, "not a valid name"),
        (r#"stages: ["a"], default_stage: "b""#, "does not have"),
        (r#"default_stage: "a""#, "but no stages"),
    ] {
        configure(&sandbox, settings);
        sandbox.pravo("plan -t stage=a").exits(1).says(&[error]);
    }
}

#[test]
fn a_stage_selects_the_files_and_shorthands_with_its_name() {
    let sandbox = checkout(WITH_DEFAULT);
    sandbox.write(
        "prod.cue",
        "@if(prod)\npackage demo\nalarm: $random.#Resource.random_pet\n",
    );
    sandbox.write(
        "env.cue",
        "package demo\nenv: *\"dev\" | \"prod\" @tag(env,short=dev|prod)\n",
    );
    sandbox.pravo("plan").exits(0).prints(&["1 to add"]);
    apply(&sandbox, "-t prod");
    assert_unchanged(&sandbox, "--stage prod");
    sandbox
        .pravo("output --stage prod env")
        .exits(0)
        .prints(&["prod"]);
}

#[test]
fn a_state_refuses_another_stage() {
    let sandbox = checkout(LIST);
    apply(&sandbox, "--stage prod");
    let path = |name: &str| sandbox.path().join(name);
    std::fs::copy(path("pravo.state@prod"), path("pravo.state@dev")).unwrap();
    for command in [
        APPLY,
        "plan",
        "destroy --auto-approve",
        "undo 1 --auto-approve",
        "output",
        "state rm pet",
    ] {
        sandbox
            .pravo(&format!("{command} --stage dev"))
            .exits(1)
            .says(&["belongs to the stage prod, not to dev"]);
    }
}

#[test]
fn states_that_a_variable_has_chosen_are_adopted_in_place() {
    let state = r#"state: redb: path: "\(stage).state""#;
    let sandbox = Sandbox::initialised(&ROOT.replace("string @", r#"*"dev" | string @"#));
    configure(&sandbox, state);
    apply(&sandbox, "");
    apply(&sandbox, "-t stage=prod");

    let adopted = format!("{WITH_DEFAULT}, {state}, state: stage_suffix: false");
    configure(&sandbox, &adopted);
    assert_unchanged(&sandbox, "");
    assert_unchanged(&sandbox, "--stage prod");

    configure(&sandbox, &format!("{WITH_DEFAULT}, {state}"));
    forget_states(&sandbox);
    sandbox
        .pravo(&format!("{APPLY} --stage prod"))
        .exits(1)
        .says(&["/prod.state\n", "stage_suffix: false"]);

    // Even an apply without changes ties the state to its stage.
    configure(&sandbox, &adopted);
    apply(&sandbox, "--stage prod");
    configure(
        &sandbox,
        &adopted.replace(r"\(stage)", r#"\({dev: "prod"}[stage])"#),
    );
    sandbox
        .pravo("plan")
        .exits(1)
        .says(&["belongs to the stage prod"]);
}

#[test]
fn the_only_state_of_a_root_becomes_that_of_one_stage() {
    let sandbox = Sandbox::initialised(&ROOT.replace("string @", r#"*"prod" | string @"#));
    apply(&sandbox, "");
    for (state, error) in [
        ("", "but this root has one at"),
        ("stage_suffix: false", "all stages would share one state"),
    ] {
        configure(&sandbox, &format!("{LIST}, state: {{{state}}}"));
        sandbox.pravo("plan --stage dev").exits(1).says(&[error]);
    }

    configure(
        &sandbox,
        &format!(r#"{LIST}, state: stage_suffix: stage != "prod""#),
    );
    apply(&sandbox, "--stage dev");
    assert_unchanged(&sandbox, "--stage prod");
    assert!(!exists(&sandbox, "pravo.state@prod"));
}

#[test]
fn a_saved_plan_brings_its_stage() {
    let sandbox = checkout(WITH_DEFAULT);
    sandbox.pravo("plan --stage prod --out saved").exits(0);
    sandbox
        .pravo("show saved --markdown")
        .exits(0)
        .prints(&["Stage: `prod`. State: `pravo.state@prod`\n"]);
    let refusal = ["the plan is for the stage prod"];
    for options in ["--stage dev", "-t stage=dev"] {
        let line = format!("apply saved {options}");
        sandbox.pravo(&line).exits(1).says(&refusal);
    }
    run_with(&sandbox, &[("PRAVO_STAGE", "dev")], "apply saved")
        .exits(1)
        .says(&refusal);

    sandbox.pravo("apply saved").exits(0);
    assert_unchanged(&sandbox, "--stage prod");
    assert!(!exists(&sandbox, "pravo.state@dev"));
}

#[test]
fn roots_read_and_move_between_stages() {
    let network = checkout(LIST);
    apply(&network, "--stage prod");
    let shop = checkout(WITH_DEFAULT);
    let state = network.path().join("pravo.state");
    configure(
        &shop,
        &format!("{WITH_DEFAULT}, roots: net: {{redb: path: {state:?}, of_stage: stage}}"),
    );
    shop.write(
        "net.cue",
        "package demo\n$roots: net: name: string\nseen: $roots.net.name\n",
    );
    shop.pravo("output --stage prod seen")
        .exits(0)
        .prints(&["prod"]);
    shop.pravo("plan").exits(1).says(&["pravo.state@dev"]);
    shop.pravo("validate").exits(0).says(&["is not checked"]);

    apply(&shop, "--stage prod");
    let line = format!("state mv pet moved --to-root {}", network.path().display());
    run_with(&shop, &[("PRAVO_STAGE", "prod")], &line)
        .exits(1)
        .says(&["--to-stage NAME"]);
    shop.pravo(&format!("{line} --stage prod --to-stage prod"))
        .exits(0);
    network
        .pravo("state list --stage prod")
        .exits(0)
        .prints(&["moved"]);
}

#[test]
fn init_and_validate_cover_all_stages() {
    // Files outside the root, but in its Git repository, need an approval each.
    let repository = Sandbox::new();
    repository.write(".git/HEAD", "ref: refs/heads/main\n");
    repository.write(
        "root/main.cue",
        r#"package demo
import "pravo.dev/providers/hashicorp/local"
$settings: stages: ["dev", "prod"]
stage: string @tag(stage)
$local: local.#Provider
note: $local.#Resource.local_file & {filename: "../\(stage).txt", content: stage}
"#,
    );
    let pravo = |line: &str| repository.pravo(&format!("-C root {line}"));
    pravo("init --approve --stage dev").exits(0);
    pravo("init --check --stage dev").exits(0);
    pravo("init --check").exits(1).says(&["prod.txt"]);
    pravo("init --approve").exits(0);
    apply(&repository, "-C root --stage prod");
    assert_eq!(repository.read("prod.txt").as_deref(), Some("prod"));

    pravo("validate").exits(0);
    repository.write(
        "root/wrong.cue",
        "package demo\nif stage == \"prod\" {note: contents: 1}\n",
    );
    pravo("validate --stage dev").exits(0);
    pravo("validate").exits(1).says(&["in the stage prod"]);
}

#[test]
fn a_test_runs_in_its_own_stage_or_else_in_the_chosen_one() {
    let sandbox = checkout(LIST);
    sandbox.write(
        "stages_test.cue",
        r#"package demo
tests: own: {tags: stage: "dev", steps: [{command: "apply", expect: values: pet: prefix: "dev"}]}
tests: chosen: steps: [{command: "apply", expect: values: pet: prefix: "prod"}]
"#,
    );
    sandbox
        .pravo("test --stage prod")
        .exits(0)
        .prints(&["2 passed"]);
    sandbox
        .pravo("test")
        .exits(1)
        .prints(&["1 passed, 1 failed"]);
}

#[test]
fn the_stages_are_listed_and_completed() {
    let sandbox = checkout(WITH_DEFAULT);
    apply(&sandbox, "--stage prod");
    let listed = sandbox.pravo("stages --json").exits(0).stdout;
    let listed: Value = serde_json::from_str(&listed).unwrap();
    let facts = |index: usize| {
        let stage = &listed["stages"][index];
        json!([
            stage["name"],
            stage["selected"],
            stage["resources"],
            stage["last_apply"]["added"]
        ])
    };
    assert_eq!(facts(0), json!(["dev", true, 0, null]));
    assert_eq!(facts(1), json!(["prod", false, 1, 1]));

    sandbox.pravo("undo 1 --stage prod --auto-approve").exits(0);
    sandbox.pravo("stages").exits(0).prints(&["undo 1"]);

    sandbox.write("pravo.state@dev", "damaged");
    sandbox
        .pravo("stages -t stage=prod")
        .exits(0)
        .prints(&["cannot be read\n* prod ", " pravo.state@prod\n"])
        .says(&["cannot read the stage dev"]);

    let shell = [("PRAVO_COMPLETE", "fish")];
    let completed = run_with(&sandbox, &shell, "-- pravo plan --stage p").exits(0);
    assert_eq!(completed.stdout.trim(), "prod");
}

#[test]
fn in_tf_files_a_stage_is_a_workspace() {
    let sandbox = Sandbox::new();
    sandbox.write(
        "main.tf",
        "resource \"terraform_data\" \"a\" { input = terraform.workspace }\n\
         output \"name\" { value = terraform_data.a.output }\n",
    );
    sandbox.pravo("init").exits(0);
    sandbox
        .pravo(&format!("{APPLY} --stage prod"))
        .exits(1)
        .says(&["no such workspace", "pravo state create --stage prod"]);
    sandbox.pravo("state create --stage prod").exits(0);
    sandbox
        .pravo("plan --stage prod --out saved")
        .exits(0)
        .prints(&["Stage: prod\n"]);
    sandbox.pravo("apply saved --stage default").exits(1);
    sandbox.pravo("apply saved").exits(0);
    run_with(&sandbox, &[("TF_WORKSPACE", "prod")], "output name")
        .exits(0)
        .prints(&["prod"]);
    let both = [("TF_WORKSPACE", "default"), ("PRAVO_STAGE", "prod")];
    run_with(&sandbox, &both, "plan")
        .exits(1)
        .says(&["remove one of the two"]);
    sandbox
        .pravo("stages")
        .exits(0)
        .prints(&["* default", "  prod", "pravo.state@prod"]);

    // A list of stages keeps the states, and needs no command to add a workspace.
    sandbox.write(
        "stages.cue",
        "package demo\n$terraform: {}\n$settings: stages: [\"qa\", \"prod\"]\n",
    );
    assert_unchanged(&sandbox, "--stage prod");
    apply(&sandbox, "--stage qa");
    run_with(&sandbox, &[("TF_WORKSPACE", "qa")], "output name")
        .exits(0)
        .prints(&["qa"]);
    run_with(&sandbox, &[("TF_WORKSPACE", "other")], "plan").exits(1);
}

#[test]
fn a_pull_request_cannot_choose_another_stages_state() {
    let states = Sandbox::new();
    let state = format!("state: redb: path: {:?}", states.path().join("shop"));
    let settings = format!("{WITH_DEFAULT}, {state}");
    let target = checkout(&settings);
    let change = checkout(&settings);
    let approvals = [("PRAVO_APPROVALS", target.path().to_str().unwrap())];
    run_with(&change, &approvals, "plan --stage prod")
        .exits(0)
        .prints(&["shop@prod"]);

    configure(&change, &settings.replace(r#": "dev""#, r#": "prod""#));
    run_with(&change, &approvals, "plan")
        .exits(1)
        .says(&["$settings.state names a place outside the checkout"]);
}

#[test]
fn a_bucket_has_a_state_for_each_stage() {
    let Some(moto) = Server::moto() else { return };
    let request = |method, path| moto.request(method, path, "Content-Type: text/plain", "");
    assert_eq!(request("PUT", "/infra").0, 200);
    let sandbox = checkout(&format!(
        r#"{LIST}, state: s3: {{bucket: "infra", key: "shop", region: "us-east-1", endpoint: "{}"}}"#,
        moto.url()
    ));
    let login = [
        ("AWS_ACCESS_KEY_ID", "test"),
        ("AWS_SECRET_ACCESS_KEY", "test"),
        ("AWS_EC2_METADATA_DISABLED", "true"),
    ];
    for stage in ["dev", "prod"] {
        let ran = run_with(&sandbox, &login, &format!("{APPLY} --stage {stage}"));
        assert!(!ran.stderr.contains("Warning"), "{}", ran.stderr);
        ran.exits(0).prints(&["1 added, 0 changed, 0 destroyed"]);
    }
    run_with(&sandbox, &login, "stages")
        .exits(0)
        .prints(&["s3://infra/shop@dev", "s3://infra/shop@prod"]);
}

#[test]
fn a_plan_names_the_variables_that_differ_from_the_last_apply() {
    let sandbox = Sandbox::initialised(
        r#"package demo
import "pravo.dev/providers/hashicorp/random"
$random: random.#Provider
release: *1 | int @tag(release,type=int)
size: *"small" | "large" @tag(size,short=small|large)
words: *(release + 1) | int @tag(words,type=int)
_key: *"none" | string @tag(key) @sensitive()
pet: $random.#Resource.random_pet & {prefix: "\(size)\(release)", length: words}
"#,
    );
    let changed = |options: &str| {
        // Without `--replace`, a forgotten variable would stop the plan.
        let ran = sandbox
            .pravo(&format!("plan --replace pet {options}"))
            .exits(0);
        let output = ran.stdout + &ran.stderr;
        let line = output
            .lines()
            .find_map(|line| line.strip_prefix("Changed since the last apply: "));
        line.unwrap_or_default().to_owned()
    };
    assert_eq!(changed("-t release=7"), "");
    apply(
        &sandbox,
        "-t release=7 -t large -t words=2 -t key=hunter2hunter2",
    );
    assert_eq!(
        changed("-t release=7 -t size=large -t words=2 -t key=other"),
        ""
    );
    assert_eq!(
        changed(""),
        "release: 7 → 1 (default), size: large → small (default), words: 2 → (not set)"
    );
    let state = std::fs::read(sandbox.path().join("pravo.state")).unwrap();
    assert!(!state.windows(7).any(|bytes| bytes == b"hunter2"));

    sandbox.pravo("plan --replace pet --out saved").exits(0);
    sandbox.pravo("apply saved").exits(0);
    assert_eq!(changed("-t release=1"), "");
    assert_eq!(changed("-t release=2"), "release: 1 (default) → 2");
    sandbox.pravo("destroy --auto-approve").exits(0);
    assert_eq!(changed("-t release=2"), "");
}

#[test]
fn advice_repeats_the_given_stage() {
    let sandbox = checkout(WITH_DEFAULT);
    apply(&sandbox, "--stage prod");
    sandbox
        .pravo("plan --stage prod")
        .exits(0)
        .prints(&["run pravo drift --stage prod to compare"]);
    sandbox
        .pravo("state show nothing --stage prod")
        .exits(1)
        .says(&["pravo state list --stage prod shows"]);

    let project = Sandbox::new();
    project.write("main.tf", "resource \"terraform_data\" \"a\" {}\n");
    project.pravo("init").exits(0);
    project.write(".terraform/environment", "prod");
    let tfstate = json!({
        "version": 4, "terraform_version": "1.9.0", "serial": 1, "lineage": "one", "outputs": {},
        "resources": [{
            "mode": "managed", "type": "terraform_data", "name": "a",
            "provider": "provider[\"terraform.io/builtin/terraform\"]",
            "instances": [{"schema_version": 0, "attributes": {"id": "a"}}],
        }],
    });
    project.write("terraform.tfstate", tfstate.to_string());
    project
        .pravo("plan --stage default")
        .exits(1)
        .says(&["pravo state import-tfstate --stage default"]);
}

#[test]
fn an_empty_variable_does_not_choose_the_default_stage() {
    let empty = [("PRAVO_STAGE", "")];
    let sandbox = checkout(WITH_DEFAULT);
    for command in [APPLY, "plan", "output", "state list"] {
        run_with(&sandbox, &empty, command)
            .exits(1)
            .says(&["PRAVO_STAGE is set but empty"]);
    }
    run_with(&sandbox, &empty, "plan --stage prod").exits(0);

    let without_stages = Sandbox::initialised(ROOT);
    run_with(&without_stages, &empty, "plan -t stage=a").exits(0);
}

#[test]
fn an_apply_without_changes_says_how_to_repair_drift() {
    let sandbox = checkout(WITH_DEFAULT);
    apply(&sandbox, "");
    sandbox
        .pravo(APPLY)
        .exits(0)
        .prints(&["with the infrastructure. To repair drift, apply with -refresh=all.\n"]);
}

#[test]
fn a_stage_in_the_place_of_an_argument_gets_advice() {
    let sandbox = checkout(WITH_DEFAULT);
    for command in ["plan", "apply", "destroy", "show"] {
        sandbox
            .pravo(&format!("{command} prod"))
            .exits(1)
            .says(&["write --stage prod"]);
        let other = sandbox.pravo(&format!("{command} other")).exits(1);
        assert!(!other.stderr.contains("--stage"), "{}", other.stderr);
    }
    sandbox
        .pravo("workspace new qa")
        .exits(1)
        .says(&["pravo state create --stage qa"]);
}

#[test]
fn a_mistyped_output_gets_a_suggestion() {
    let sandbox = checkout(WITH_DEFAULT);
    sandbox.write(
        "sites.cue",
        r#"package demo
sites: "www.example.com": filename: "index.html"
logins: {"hunter.two": "x"} @sensitive()
"#,
    );
    apply(&sandbox, "");
    for (line, advice) in [
        ("output nmae", "did you mean name?"),
        (
            "output sites.www.example.com.filename",
            r#"did you mean 'sites."www.example.com".filename'?"#,
        ),
        ("output .name", "single quotes"),
        ("state show .name", "single quotes"),
    ] {
        sandbox.pravo(line).exits(1).says(&[advice]);
    }
    let secret = sandbox.pravo("output logins.hunter.twx").exits(1);
    assert!(!secret.stderr.contains("two"), "{}", secret.stderr);

    let project = Sandbox::new();
    project.write("main.tf", "output \"sites\" { value = { \"a.b\" = 1 } }\n");
    project.pravo("init").exits(0);
    project.pravo(APPLY).exits(0);
    project
        .pravo("output sites.a.b")
        .exits(1)
        .says(&[r#"did you mean 'sites."a.b"'?"#]);
}

#[test]
fn the_list_of_stages_mentions_a_state_from_before_them() {
    let state = r#"state: redb: path: "\(stage).state""#;
    let sandbox = Sandbox::initialised(&ROOT.replace("string @", r#"*"dev" | string @"#));
    configure(&sandbox, state);
    apply(&sandbox, "-t stage=prod");

    configure(&sandbox, &format!("{WITH_DEFAULT}, {state}"));
    let listed = sandbox
        .pravo("stages")
        .exits(0)
        .says(&["the stage prod has no state", "stage_suffix"]);
    assert!(!listed.stderr.contains("stage dev"), "{}", listed.stderr);
}

#[test]
fn a_renamed_stage_does_not_start_from_nothing() {
    let sandbox = checkout(LIST);
    apply(&sandbox, "--stage dev");
    apply(&sandbox, "--stage prod");
    configure(&sandbox, r#"stages: ["dev", "live", "qa"]"#);
    forget_states(&sandbox);
    sandbox
        .pravo("apply --auto-approve --stage live")
        .exits(1)
        .says(&[
            "still have resources: prod",
            "pravo state create --stage=live",
        ]);
    assert!(!exists(&sandbox, "pravo.state@live"));
    sandbox
        .pravo("stages")
        .exits(0)
        .says(&["the stage prod still has resources"]);
    assert_unchanged(&sandbox, "--stage dev");

    sandbox.pravo("state create --stage=live").exits(0);
    apply(&sandbox, "--stage live");

    // A stage that was destroyed may leave the list.
    configure(&sandbox, r#"stages: ["dev", "live", "prod"]"#);
    sandbox
        .pravo("destroy --auto-approve --stage prod")
        .exits(0);
    configure(&sandbox, r#"stages: ["dev", "live", "qa"]"#);
    apply(&sandbox, "--stage qa");
}
