//! One run changes one stage, however that stage was chosen.

use pravo_tests::support::sandbox::{Ran, Sandbox, repository as checkout};
use serde_json::json;

use super::{
    APPLY, NETWORK, SHOP, addresses, edit, final_statuses, json_lines, remote_state, write_cue,
};

const STAGES: &str = r#"$settings: stages: ["dev", "prod"]"#;
const RESOURCE: &str = "resource \"terraform_data\" \"main\" { input = terraform.workspace }\n";

const PROD_POLICY: &str = r#"package policy
plan: _
stage: *"dev" | "prod" @tag(stage)
if stage == "prod" {freeze: error("prod is frozen")}
"#;

fn with_variable(repository: &Sandbox, (name, value): (&str, &str), line: &str) -> Ran {
    let output = repository.command(line).env(name, value).output();
    output.expect("pravo starts").into()
}

fn exists(repository: &Sandbox, file: &str) -> bool {
    repository.path().join(file).exists()
}

/// `app` is a project with the workspaces `dev` and `prod`, and `shared` one without workspaces.
fn app_and_shared() -> Sandbox {
    let repository = Sandbox::new();
    repository.write("app/main.tf", RESOURCE);
    repository.write("shared/main.tf", RESOURCE);
    repository.pravo("init ./... --approve").exits(0);
    repository.pravo("-C shared apply --auto-approve").exits(0);
    for stage in ["dev", "prod"] {
        let created = repository.pravo(&format!("state create ./... --roots app --stage {stage}"));
        created.exits(0).says(&["Left out (no stages): shared"]);
        let applied = repository.pravo(&format!("{APPLY} --stage {stage}"));
        applied.exits(0);
    }
    repository
}

#[test]
fn a_new_project_is_left_out_until_it_is_put_into_a_stage() {
    let repository = app_and_shared();
    repository.write("database/main.tf", RESOURCE);
    repository.pravo("init ./... --approve").exits(0);

    let applied = repository.pravo(&format!("{APPLY} --stage prod")).exits(0);
    applied.prints(&[
        "Left out (new, and in no stage yet): database",
        "pravo -C database state create --stage prod",
    ]);
    assert!(!exists(&repository, "database/pravo.state"));

    let create = "state create ./... --roots database --stage prod";
    repository.pravo(create).exits(0);
    for (selection, statuses) in [
        ("--stage prod", "app:unchanged database:applied"),
        ("--stage dev", "app:unchanged"),
        ("--no-stage", "shared:unchanged"),
    ] {
        let command = format!("{APPLY} {selection}");
        assert_eq!(final_statuses(&repository, &command, 0), statuses);
    }
    assert!(!exists(&repository, "shared/pravo.state@prod"));
}

#[test]
fn every_way_to_name_a_stage_selects_the_same_roots() {
    let repository = app_and_shared();
    write_cue(&repository, "web", &[], &format!("{STAGES}\npage: #Data"));
    write_cue(&repository, "lab", &[], "$settings: stages: [\"qa\"]");
    repository.pravo("init ./... --approve").exits(0);

    for (variable, option, source) in [
        ("PRAVO_STAGE", "", "PRAVO_STAGE"),
        ("TF_WORKSPACE", "", "TF_WORKSPACE"),
        ("PRAVO_TAG_STAGE", "", "PRAVO_TAG_STAGE"),
        ("UNUSED", "-t stage=prod", "-t stage"),
        ("UNUSED", "-t workspace=prod", "-t workspace"),
    ] {
        let ran = with_variable(
            &repository,
            (variable, "prod"),
            &format!("{APPLY} {option}"),
        );
        ran.exits(0).prints(&[
            &format!("Stage: prod ({source})\n"),
            "Left out (no stages): shared\nLeft out (other stages): lab\n",
        ]);
    }
    assert!(exists(&repository, "web/pravo.state@prod"));
    assert!(!exists(&repository, "shared/pravo.state@prod"));

    let shared = with_variable(
        &repository,
        ("TF_WORKSPACE", "prod"),
        "plan ./... --no-stage",
    );
    shared
        .exits(0)
        .prints(&["in 1 root", "Left out (in stages): app, lab, web"]);
    let both = repository.pravo("plan ./... --stage dev -t stage=prod");
    both.exits(1)
        .says(&["--stage names the stage \"dev\", but"]);
}

#[test]
fn a_project_with_an_empty_default_state_gets_no_stage_from_a_pattern() {
    let repository = Sandbox::new();
    for root in ["app", "dns"] {
        let code = "resource \"terraform_data\" \"one\" {}\n";
        repository.write(&format!("{root}/main.tf"), code);
    }
    repository.pravo("init ./... --approve").exits(0);
    repository.pravo("-C dns state create").exits(0);
    let create = "state create --roots app --roots dns --stage prod";
    repository.pravo(create).exits(0);

    let planned = |option| final_statuses(&repository, &format!("plan ./... {option}"), 0);
    assert_eq!(planned("--stage prod"), "app:changes");
    assert_eq!(planned("--no-stage"), "dns:changes");
}

#[test]
fn a_run_that_names_no_stage_never_mixes_stages() {
    let repository = app_and_shared();
    let web = format!("{STAGES}\n$settings: default_stage: \"dev\"\npage: #Data");
    write_cue(&repository, "web", &[], &web);
    repository.pravo("init ./... --approve").exits(0);

    let unselected = repository.pravo(APPLY).exits(1);
    unselected.says(&["app: no stage is chosen", "dev, prod", "--no-stage"]);
    repository.write("app/.terraform/environment", "prod");
    for command in [APPLY, "plan ./...", "drift ./..."] {
        repository
            .pravo(command)
            .exits(1)
            .says(&["different stages"]);
    }
    assert!(!exists(&repository, "web/pravo.state@dev"));

    repository.write("app/.terraform/environment", "dev");
    assert_eq!(
        final_statuses(&repository, APPLY, 0),
        "app:unchanged web:applied"
    );
}

#[test]
fn a_state_that_is_named_after_the_variable_follows_the_stage_of_the_run() {
    let repository = app_and_shared();
    let mail = r#"stage: *"dev" | "prod" @tag(stage)
$settings: state: redb: path: "\(stage).state"
relay: #Data"#;
    write_cue(&repository, "mail", &[], mail);
    repository.pravo("init ./... --approve").exits(0);

    for (selection, statuses) in [
        ("--stage prod", "app:unchanged"),
        ("-t stage=prod", "app:unchanged mail:applied"),
        ("--stage prod", "app:unchanged mail:unchanged"),
    ] {
        let command = format!("{APPLY} {selection}");
        assert_eq!(final_statuses(&repository, &command, 0), statuses);
    }
    assert!(!exists(&repository, "mail/dev.state"));
}

#[test]
fn the_plan_says_when_a_shared_root_has_to_go_first() {
    let repository = Sandbox::new();
    write_cue(&repository, "network", &[], NETWORK);
    write_cue(
        &repository,
        "shop",
        &["network"],
        &format!("{STAGES}\n{SHOP}"),
    );
    repository.pravo("init ./... --approve").exits(0);

    let advice = ["network has to go first", "pravo apply ./... --no-stage"];
    let plan = "plan ./... --stage prod";
    repository.pravo(plan).exits(1).prints(&advice);
    repository.pravo(&format!("{APPLY} --no-stage")).exits(0);

    // A new output matters only once it is read.
    edit(&repository, "network/main.cue", "zone:", "region: 1, zone:");
    let planned = repository.pravo(plan).exits(0);
    assert!(!planned.stdout.contains("go first"), "{}", planned.stdout);
    edit(
        &repository,
        "shop/main.cue",
        "network.subnet",
        "network.region",
    );
    repository.pravo(plan).exits(1).prints(&advice);
}

#[test]
fn a_saved_plan_names_its_stage_and_reads_the_roots_that_it_leaves_out() {
    let repository = app_and_shared();
    repository.write("shared/out.tf", "output \"zone\" { value = \"north\" }");
    let reader = "output \"zone\" { value = data.terraform_remote_state.shared.outputs.zone }";
    repository.write("app/out.tf", remote_state("shared") + reader);
    let save = "plan ./... --stage prod --out all.plan";
    repository
        .pravo(save)
        .exits(1)
        .prints(&["shared has to go first"]);
    repository.pravo(&format!("{APPLY} --no-stage")).exits(0);
    repository.pravo(save).exits(0);

    let shown = repository.pravo("show all.plan --markdown").exits(0);
    shown.prints(&[
        "Stage: `prod` (`--stage`)",
        "Left out (no stages): `shared`",
    ]);
    let refused = repository.pravo("apply all.plan --stage dev").exits(1);
    refused.says(&["the plan is for the"]);
    // What `terraform workspace select` has left in a root counts no more than with `--stage`.
    repository.write("app/.terraform/environment", "dev");
    repository.pravo("apply all.plan").exits(0);
    let output = repository.pravo("-C app output zone --stage prod");
    output.exits(0).prints(&["north"]);
}

fn copy_fixture(repository: &Sandbox, name: &str) {
    let fixture = checkout().join("tests/fixtures/plan").join(name);
    repository.write(
        "all.plan",
        std::fs::read(fixture).expect("the fixture exists"),
    );
}

#[test]
fn the_stage_in_a_stored_plan_is_read() {
    let repository = Sandbox::new();
    copy_fixture(&repository, "format-1-roots-stage.plan");
    let documents = json_lines(&repository.pravo("show all.plan --json").exits(0));
    assert_eq!(documents[0]["stage"], "prod");
    assert_eq!(
        documents[0]["left_out"],
        json!([{"root": "dns", "reason": "no_stages", "needed_by": []}])
    );
}

#[test]
fn an_older_plan_that_changes_a_stage_and_a_shared_root_is_shown_but_not_applied() {
    let repository = Sandbox::new();
    write_cue(&repository, "dns", &[], "zone: #Data");
    write_cue(
        &repository,
        "shop",
        &[],
        &format!("{STAGES}\nserver: #Data"),
    );
    repository.pravo("init ./... --approve").exits(0);
    copy_fixture(&repository, "format-1-roots-mixed.plan");

    assert_eq!(
        final_statuses(&repository, "show all.plan", 0),
        "dns:changes shop:changes"
    );
    let refused = repository.pravo("apply all.plan").exits(1);
    refused.says(&["also changes roots without stages", "--no-stage"]);
    assert_eq!(addresses(&repository, "dns"), "");
}

#[test]
fn a_protected_object_stops_the_destroy_of_the_whole_stage() {
    let repository = Sandbox::new();
    let protection = "lifecycle { prevent_destroy = true }";
    for (root, body) in [("app", ""), ("db", protection)] {
        let code = format!("resource \"terraform_data\" \"main\" {{\n{body}\n}}\n");
        repository.write(&format!("{root}/main.tf"), code);
    }
    repository.pravo("init ./... --approve").exits(0);
    let create = "state create --roots app --roots db --stage qa";
    repository.pravo(create).exits(0);
    repository
        .pravo("apply ./... --stage qa --auto-approve")
        .exits(0);

    let destroy = "destroy ./... --stage qa --auto-approve";
    let statuses = super::final_statuses(&repository, destroy, 1);
    assert_eq!(statuses, "db:failed app:skipped");
    let listed = repository.pravo("-C app state list --stage qa");
    listed.exits(0).prints(&["terraform_data.main"]);
}

#[test]
fn shared_roots_are_destroyed_only_by_name() {
    let repository = app_and_shared();
    let refused = repository.pravo("destroy ./... --no-stage --auto-approve");
    let advised = "destroy --roots shared --no-stage";
    refused.exits(1).says(&[advised]);
    repository
        .pravo(&format!("{advised} --auto-approve"))
        .exits(0);
}

#[test]
fn the_heading_the_code_and_the_policies_get_the_workspace_as_their_stage() {
    let repository = app_and_shared();
    repository.write("policy.cue", PROD_POLICY);
    let in_app = "-C app plan --policy ../policy.cue";
    for command in [in_app, "plan ./... --policy policy.cue"] {
        repository.pravo(&format!("{command} --stage dev")).exits(0);
        for variable in ["PRAVO_STAGE", "TF_WORKSPACE"] {
            let refused = with_variable(&repository, (variable, "prod"), command);
            refused.exits(1).says(&["prod is frozen"]);
        }
    }
    let other = repository.pravo(&format!("{in_app} --stage prod -t stage=dev"));
    other.exits(1).says(&["the variable stage names \"dev\""]);
    repository
        .pravo("-C shared plan --policy ../policy.cue")
        .exits(0);

    let code = "package app\n$terraform: {}\n_stage: *\"dev\" | string @tag(stage)\n\
                $publish: name: _stage";
    repository.write("app/main.cue", code);
    repository.write("app/.terraform/environment", "prod");
    let planned = repository.pravo("-C app plan --out saved").exits(0);
    planned.prints(&["Stage: prod\nState: pravo.state@prod\n", "\"prod\""]);
    repository.pravo("-C app apply saved").exits(0);
}

#[test]
fn the_workspace_default_is_not_started_by_accident() {
    let repository = app_and_shared();
    let apply = "-C app apply --auto-approve";

    // A fresh checkout remembers no state.
    std::fs::remove_dir_all(repository.path().join("app/.pravo")).expect("it exists");
    let refused = repository.pravo(apply).exits(1);
    refused.says(&["objects are in dev, prod", "pravo -C app state create"]);
    repository.pravo("-C app plan --stage default").exits(0);

    repository.pravo("-C app state create").exits(0);
    assert_eq!(final_statuses(&repository, APPLY, 0), "app:applied");
}

#[test]
fn the_question_of_an_undo_names_the_stage_and_the_state() {
    let repository = app_and_shared();
    let declined = repository.pravo("-C app undo 2 --stage prod").exits(1);
    declined.says(&["Stage: prod\nState: pravo.state@prod\n"]);
}

#[test]
fn init_and_validate_cover_the_roots_of_all_stages() {
    let repository = Sandbox::new();
    write_cue(&repository, "dns", &[], "zone: #Data");
    write_cue(&repository, "lab", &[], "$settings: stages: [\"qa\"]");
    let backend = "terraform {\n  backend \"local\" { path = \"../app.tfstate\" }\n}\n";
    repository.write("app/main.tf", format!("{backend}{RESOURCE}"));
    repository.write(
        "app/stages.cue",
        format!("package app\n$terraform: {{}}\n{STAGES}"),
    );

    for command in ["init ./... --approve", "init ./... --check --stage dev"] {
        let ran = with_variable(&repository, ("PRAVO_SYNC_TFSTATE", "true"), command);
        ran.exits(0)
            .prints(&["app   init", "dns   init", "lab   init"]);
    }
    let validated = repository.pravo("validate ./... --stage dev").exits(0);
    validated.prints(&["Checking app\nChecking dns\nChecking lab\n"]);
    let misspelt = repository.pravo("validate ./... --stage dve").exits(1);
    misspelt.says(&["no root has the stage dve"]);
    repository.pravo(&format!("{APPLY} --stage dev")).exits(0);
}
