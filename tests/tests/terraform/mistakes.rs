//! `validate`, `plan` and `test` find the mistakes that Terraform finds.

use pravo_tests::support::sandbox::{Ran, repository};
use serde::Deserialize;

use super::simple::Project;

/// A line of `verdicts.jsonl`, which `plant.py` has recorded with Terraform 1.15.5.
#[derive(Debug, Deserialize)]
struct Edit {
    file: String,
    line: usize,
    text: String,
    is_valid: bool,
}

/// Terraform refuses these only in a plan: `each` in a call without `for_each`, and a trigger that is a list.
const FOUND_EARLIER: [&str; 2] = [
    "`each` can be used only",
    "an entry of `replace_triggered_by` must",
];

fn terraform(project: &Project, line: &str) -> Ran {
    let mut command = project.command(line);
    command
        .env("PRAVO_AS_TERRAFORM", "1")
        .output()
        .unwrap()
        .into()
}

fn initialised(files: &[(&str, &str)]) -> Project {
    let project = Project::new(files);
    project.pravo("init --approve").exits(0);
    project
}

#[test]
fn planted_mistakes_get_terraforms_verdicts() {
    let directory = repository().join("tests/conformance/mistakes");
    let read = |name: &str| std::fs::read_to_string(directory.join(name)).unwrap();
    let project = Project::new(&[]);
    for file in [
        "main.tf",
        "certificate/main.tf",
        "service/main.tf",
        "tests/main.tftest.hcl",
        "tests/setup/main.tf",
    ] {
        project.write(file, read(&format!("project/{file}")));
    }
    project.pravo("init --approve").exits(0);

    let (mut wrong, mut caught) = (Vec::new(), 0);
    for line in read("verdicts.jsonl").lines() {
        let edit: Edit = serde_json::from_str(line).unwrap();
        let original = project.read(&edit.file).unwrap();
        let mut lines = Vec::from_iter(original.split('\n'));
        lines[edit.line - 1] = &edit.text;
        project.write(&edit.file, lines.join("\n"));
        let ran = terraform(&project, "validate");
        project.write(&edit.file, &original);
        caught += ran.code;
        if ran.code != i32::from(!edit.is_valid)
            && !FOUND_EARLIER.iter().any(|error| ran.stderr.contains(error))
        {
            wrong.push(format!("{edit:?}\n{}", ran.stderr));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(caught > 100);
}

fn with_key(expression: &str) -> String {
    format!(
        r#"resource "terraform_data" "key" {{ count = 1 }}
resource "terraform_data" "database" {{
  count            = 2
  triggers_replace = {expression}
}}"#
    )
}

#[test]
fn try_and_can_hide_no_mistake() {
    let project = Project::applied(&[("main.tf", &with_key("try(terraform_data.key[0].id, 1)"))]);
    for (expression, error) in [
        (
            "try(terraform_data.key[0].idd, 1)",
            "has no attribute `idd`",
        ),
        ("try(count.indx, 1)", "has only `index`"),
        ("try(terraform_data.key.id, 1)", "has `count`"),
        (
            "can(terraform_data.key[5].id.more)",
            "has neither attributes",
        ),
        (
            "count.index == 0 ? 0 : try(terraform_data.key[0].idd, 1)",
            "has no attribute `idd`",
        ),
    ] {
        project.write("main.tf", with_key(expression));
        project
            .pravo("apply --auto-approve")
            .exits(1)
            .says(&[error]);
    }
    project.pravo("destroy --auto-approve").exits(0);
}

#[test]
fn a_plan_warns_about_a_branch_that_it_does_not_take() {
    for mistake in [
        "terraform_data.key[0].idd",
        "try(terraform_data.key[0].idd, 1)",
    ] {
        let project = initialised(&[("main.tf", &with_key(&format!("true ? 0 : {mistake}")))]);
        project
            .pravo("plan")
            .exits(0)
            .says(&["Warning: ", "terraform_data has no attribute `idd`"]);
        project.pravo("validate").exits(1);
    }
}

#[test]
fn a_feature_that_is_off_fails_validate_and_tests_but_not_a_plan() {
    let module = r#"variable "paging" { default = false }
resource "terraform_data" "pager" {
  count = var.paging ? 1 : 0
  inptu = 1
}"#;
    let from_cue = "package demo\nimport \"pravo.dev/modules/alarms\"\none: alarms.#Module & {$source: \"./alarms\"}";
    for caller in [
        ("main.tf", r#"module "one" { source = "./alarms" }"#),
        ("main.cue", from_cue),
    ] {
        let project = initialised(&[caller, ("alarms/main.tf", module)]);
        project.pravo("plan").exits(0).says(&["Warning", "inptu"]);
        project.pravo("validate").exits(1).says(&["inptu"]);
        if caller.0 == "main.tf" {
            project.write("tests/a.tftest.hcl", r#"run "defaults" { command = plan }"#);
            let ran = terraform(&project, "test").exits(1);
            assert!((ran.stdout + &ran.stderr).contains("inptu"));
        }
    }
}

#[test]
fn a_directory_with_only_tests_is_tested_but_not_planned() {
    let module = r#"variable "disk" {
  type = object({ size = number })
  validation {
    condition     = var.disk.size > 0
    error_message = "The size must be positive."
  }
}"#;
    let test = r#"run "empty" {
  command = plan
  module { source = "./modules/disk" }
  variables { disk = { size = 0 } }
  expect_failures = [var.disk.size]
}"#;
    let project = Project::new(&[
        ("modules/disk/main.tf", module),
        ("tests/a.tftest.hcl", test),
    ]);
    for line in ["init", "validate", "test"] {
        terraform(&project, line).exits(0);
    }
    terraform(&project, "plan").exits(1);
    project.write("modules/disk/main.tf", module.replace("> 0", ">= 0"));
    terraform(&project, "test").exits(1);
}

#[test]
fn an_unknown_value_can_be_known_not_to_be_null() {
    let main = r#"resource "terraform_data" "a" { input = "x" }
module "m" {
  source   = "./m"
  id       = terraform_data.a.id
  required = terraform_data.a.output
}"#;
    let module = r#"variable "id" {}
variable "required" {
  type     = string
  nullable = false
}
resource "terraform_data" "b" { count = var.id != null && var.required != null ? 1 : 0 }"#;
    let test = "run \"plans\" { command = plan }\nrun \"applies\" {}";
    let project = initialised(&[
        ("main.tf", main),
        ("m/main.tf", module),
        ("tests/a.tftest.hcl", test),
    ]);
    terraform(&project, "test").exits(0);
}

#[test]
fn the_link_leaves_the_output_of_a_script_alone() {
    const SAID: &str = "--wait fails, so run pravo plan for terraform_data.a.k";
    let main = r#"resource "terraform_data" "a" {
  for_each = toset(["k"])
  provisioner "local-exec" { command = "sh deploy.sh" }
}"#;
    let script = format!("echo '{SAID}'\nexit 1\n");
    let project = initialised(&[("main.tf", main), ("deploy.sh", &script)]);
    terraform(&project, "apply -auto-approve")
        .exits(1)
        .prints(&[SAID])
        .says(&[SAID, r#"terraform_data.a["k"]"#]);
}

#[test]
fn a_mistake_that_terraform_passes_over_is_a_warning() {
    let main = r#"variable "names" { type = list(string) }
resource "tls_private_key" "key" { algorithm = "ED25519" }
resource "tls_cert_request" "web" {
  private_key_pem = tls_private_key.key.private_key_pem
  dynamic "subject" {
    for_each = var.names
    content { common_name = tls_private_key.key.idd }
  }
  subject { countri = "NL" }
}"#;
    initialised(&[("main.tf", main)])
        .pravo("validate")
        .exits(0)
        .says(&["`idd`", "`countri`"]);
}
