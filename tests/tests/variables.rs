//! The types of variables in CUE, and Terraform's options for setting them.

use pravo_tests::support::sandbox::Sandbox;

const TAGS: &str = r#"package demo

days:   *7 | int        @tag(days)
region: *"eu" | string @tag(region)
$publish: summary: "\(days + 1) \(region)"
"#;

/// The output `summary` after an apply with these options.
fn summary(root: &Sandbox, options: &str) -> String {
    let apply = format!("apply --auto-approve {options}");
    root.pravo(&apply).exits(0);
    root.pravo("output --raw summary").exits(0).stdout
}

#[test]
fn a_variable_takes_its_type_from_its_field() {
    for (field, text, expected) in [
        ("*7 | int", "3", "3"),
        ("int & >=1 & <=9", "3", "3"),
        ("*1 | 2 | 3", "3", "3"),
        ("*null | uint16", "3", "3"),
        (">=-1", "1.5", "1.5"),
        ("*0.5 | number", "2", "2"),
        ("*false | bool", "true", "true"),
        ("#Port", "80", "80"),
        ("int & <=4 | error(\"at most four\")", "3", "3"),
        // A field that accepts a string gets one, as in `cue`.
        ("*1 | int | string", "3", "\"3\""),
        ("*1 | \"3\"", "3", "\"3\""),
        ("_", "3", "\"3\""),
        ("float", "3", "\"3\""),
    ] {
        let hiding = if field == "float" {
            "float: string"
        } else {
            ""
        };
        let root = Sandbox::with(&format!(
            "package demo\n#Port: int & >0\n{hiding}\nvalue: {field} @tag(value)\n"
        ));
        let printed = root.pravo(&format!("eval -e value -t value={text}"));
        assert_eq!(printed.exits(0).stdout.trim(), expected, "{field}");
    }

    let root = Sandbox::initialised(TAGS);
    let refused = root.pravo("plan -t days=many").exits(1);
    refused.says(&["the variable days expects a value of type int, not \"many\""]);
}

#[test]
fn var_and_var_file_set_tags_and_the_later_one_wins() {
    let root = Sandbox::initialised(TAGS);
    root.write("prod.tfvars", "days = 30\nregion = \"us\"\n");
    assert_eq!(summary(&root, "-var days=1 -var days=2"), "3 eu");
    assert_eq!(summary(&root, "-var days=1 -var-file=prod.tfvars"), "31 us");
    assert_eq!(summary(&root, "-var-file prod.tfvars --var days=1"), "2 us");
    assert_eq!(summary(&root, "-t days=4 -var-file prod.tfvars"), "5 us");

    root.pravo("validate -var days=1").exits(0);
    root.pravo("plan --out saved -var days=9 -var region=ap")
        .exits(0);
    root.pravo("apply saved -var days=8").exits(1);
    root.pravo("apply saved").exits(0);
    assert_eq!(root.pravo("output --raw summary").stdout, "10 ap");

    let misspelt = root.pravo("plan -var dais=1").exits(1);
    misspelt.says(&["no field has @tag(dais)"]);
    let missing = root.pravo("plan -var-file absent.tfvars").exits(1);
    missing.says(&["absent.tfvars"]);
}

#[test]
fn roots_of_both_kinds_share_a_file_of_variables() {
    let repository = Sandbox::new();
    let settings = "$settings: state: redb: path: \"pravo.state\"\n";
    repository.write("cue/main.cue", format!("{TAGS}{settings}"));
    let project = "variable \"zones\" {}\noutput \"zones\" { value = length(var.zones) }\n";
    repository.write("hcl/main.tf", project);
    repository.write("all.tfvars", "days = 30\nzones = [\"a\", \"b\"]\n");
    repository.pravo("-C cue init").exits(0);
    repository.pravo("init ./... --approve").exits(0);

    let options = "-var-file all.tfvars -var region=us";
    repository
        .pravo("validate ./... -var-file all.tfvars")
        .exits(0);
    let applied = repository.pravo(&format!("apply ./... --auto-approve {options}"));
    assert!(!applied.exits(0).stderr.contains("Warning"));
    assert_eq!(
        repository.pravo("-C cue output --raw summary").stdout,
        "31 us"
    );
    assert_eq!(repository.pravo("-C hcl output --raw zones").stdout, "2");
}

#[test]
fn a_stage_is_not_chosen_for_only_some_roots() {
    let repository = Sandbox::new();
    let stages = "$settings: {stages: [\"dev\", \"prod\"], default_stage: \"dev\"}\n";
    repository.write(
        "app/main.cue",
        format!("{TAGS}{stages}stage: string @tag(stage)\n"),
    );
    repository.pravo("-C app init").exits(0);

    let refused = repository.pravo("plan ./... -var stage=prod").exits(1);
    refused.says(&["chooses the stage \"prod\" for only some roots", "--stage"]);
    repository
        .pravo("plan ./... --stage dev -var stage=dev")
        .exits(0);
}

#[test]
fn a_stage_in_a_variable_that_nothing_reads_is_refused() {
    let stages = "$settings: {stages: [\"dev\", \"prod\"], default_stage: \"dev\"}\n";
    let root = Sandbox::initialised(&format!("{TAGS}{stages}"));
    let plan = |line: &str, name: &str, value: &str| {
        let output = root.command(line).env(name, value).output().unwrap();
        pravo_tests::support::sandbox::Ran::from(output)
    };

    let refused = plan("plan", "PRAVO_TAG_ENV", "prod").exits(1);
    refused.says(&[
        "PRAVO_TAG_ENV is prod, but no field reads it",
        "PRAVO_STAGE=prod",
    ]);
    plan("plan --stage dev", "PRAVO_TAG_ENV", "prod").exits(0);
    plan("plan", "PRAVO_TAG_ENV", "dev").exits(0);
    plan("plan", "PRAVO_TAG_REGION", "prod").exits(0);
}
