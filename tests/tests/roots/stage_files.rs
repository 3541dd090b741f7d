//! `--stage-file` gives each root its own variables for the stage.

use pravo_tests::support::sandbox::Sandbox;

use super::{APPLY, edit, final_statuses, write_cue};

const OPTION: &str = "--stage-file env/STAGE.tfvars";

const WEB: &str = r#"$settings: stages: ["dev", "prod"]
size: *0 | int @tag(size,type=int)
name: *"none" | string @tag(name)
$publish: {"size": size, "name": name}"#;

const DB: &str = r#"variable "size" {
  type    = number
  default = 0
}
variable "zones" { default = ["none"] }
resource "terraform_data" "main" { input = var.size }
output "size" { value = terraform_data.main.output }
output "zone" { value = var.zones[0] }
"#;

/// `web` lists its stages, `db` has them as workspaces, and `dns` is shared.
fn repository() -> Sandbox {
    let repository = Sandbox::new();
    write_cue(&repository, "web", &[], WEB);
    write_cue(&repository, "dns", &[], "zone: #Data");
    repository.write("db/main.tf", DB);
    repository.write("web/env/dev.tfvars", "# one\rsize = 1\r");
    repository.write(
        "web/env/prod.tfvars",
        "\u{feff}size = -3 # few\r\nname = \"a b\"\r\n",
    );
    repository.write("db/env/dev.tfvars", "size = 10\n");
    repository.write("db/env/prod.tfvars", "size = 30\nzones = [\"b\"]\n");
    repository.pravo("init ./... --approve").exits(0);
    for stage in ["dev", "prod"] {
        let create = format!("state create ./... --roots db --stage {stage}");
        repository.pravo(&create).exits(0);
    }
    repository
}

fn output(repository: &Sandbox, root: &str, stage: &str, name: &str) -> String {
    let line = format!("-C {root} output {name} --stage {stage}");
    repository.pravo(&line).exits(0).stdout.trim().to_owned()
}

#[test]
fn each_root_reads_its_own_file_and_the_plan_names_it() {
    let repository = repository();
    for stage in ["dev", "prod"] {
        let applied = repository.pravo(&format!("{APPLY} --stage {stage} {OPTION}"));
        let line = format!("Variables from env/{stage}.tfvars: db, web");
        applied.exits(0).prints(&[&line]);
    }

    assert_eq!(output(&repository, "web", "dev", "size"), "1");
    assert_eq!(output(&repository, "web", "prod", "size"), "-3");
    assert_eq!(output(&repository, "web", "prod", "name"), "\"a b\"");
    assert_eq!(output(&repository, "db", "dev", "size"), "10");
    assert_eq!(output(&repository, "db", "prod", "zone"), "\"b\"");

    for root in ["web", "db"] {
        let alone = repository.pravo(&format!("-C {root} plan --stage prod {OPTION}"));
        alone
            .exits(0)
            .prints(&["No changes"])
            .says(&["Variables from: env/prod.tfvars"]);
    }
}

#[test]
fn no_file_is_read_without_the_option_and_other_options_take_precedence() {
    let repository = repository();
    repository.pravo(&format!("{APPLY} --stage dev")).exits(0);
    assert_eq!(output(&repository, "web", "dev", "size"), "0");
    assert_eq!(output(&repository, "db", "dev", "size"), "0");

    let overridden = format!("{APPLY} --stage prod {OPTION} -t size=7 -var size=8");
    repository.pravo(&overridden).exits(0);
    assert_eq!(output(&repository, "web", "prod", "size"), "7");
    assert_eq!(output(&repository, "db", "prod", "size"), "8");
}

#[test]
fn a_saved_plan_has_the_same_values_with_and_without_the_option() {
    for (stage, option, name) in [("dev", OPTION, "\"none\""), ("prod", "", "\"a b\"")] {
        let repository = repository();
        let plan = format!("plan ./... --stage {stage} {OPTION} -var size=8 --out all.plan");
        repository.pravo(&plan).exits(0);
        let comment = repository.pravo("show all.plan --markdown").exits(0);
        comment.prints(&[&format!("Variables from `env/{stage}.tfvars`: `db`, `web`")]);

        repository
            .pravo(&format!("apply all.plan {option}"))
            .exits(0);
        assert_eq!(output(&repository, "web", stage, "name"), name);
        assert_eq!(output(&repository, "web", stage, "size"), "8");
        assert_eq!(output(&repository, "db", stage, "size"), "8");
    }
}

#[test]
fn a_missing_file_or_a_misspelt_name_does_not_go_unnoticed() {
    let repository = repository();
    let plan = format!("plan ./... --stage prod {OPTION}");
    edit(&repository, "db/env/prod.tfvars", "size", "sise");
    repository.pravo(&plan).exits(0).says(&["sise"]);
    edit(&repository, "web/env/prod.tfvars", "name", "nane");
    repository.pravo(&plan).exits(1).says(&["nane"]);

    std::fs::remove_file(repository.path().join("web/env/prod.tfvars")).unwrap();
    let missing = repository.pravo(&plan).exits(1);
    missing.says(&["this root has env/dev.tfvars, but no env/prod.tfvars"]);

    let other = repository.pravo("plan ./... --stage dev --stage-file evn/STAGE.tfvars");
    other
        .exits(0)
        .prints(&["No root has the file evn/dev.tfvars"]);
    let fixed = repository.pravo("plan ./... --stage dev --stage-file env/dev.tfvars");
    fixed.exits(1).says(&["the word STAGE"]);
}

#[test]
fn a_new_stage_goes_to_the_roots_with_stages_and_to_those_that_are_named() {
    let repository = repository();
    for root in ["mail", "queue"] {
        let code = "resource \"terraform_data\" \"main\" {}";
        repository.write(&format!("{root}/main.tf"), code);
    }
    let by_variable = r#"stage: *"dev" | string @tag(stage)
$settings: state: redb: path: "\(stage).state"
page: #Data"#;
    write_cue(&repository, "cdn", &[], by_variable);
    repository.pravo("init ./... --approve").exits(0);

    let created = repository.pravo("state create ./... --roots queue --stage preview");
    created
        .exits(0)
        .says(&["Left out (new, and in no stage yet): mail"]);
    let statuses = final_statuses(&repository, "plan ./... --stage preview", 0);
    assert_eq!(statuses, "cdn:changes db:changes queue:changes");
}
