//! `terraform_data` and the functions of the built-in provider.

use super::Project;

const VALUES: &str = r#"
terraform {
  required_providers {
    terraform = { source = "terraform.io/builtin/terraform" }
  }
}
resource "terraform_data" "typed" {
  input = { set = toset([10, 9]), list = tolist(["a"]), map = tomap({ a = true }), none = tostring(null) }
}
resource "terraform_data" "empty" {}
resource "terraform_data" "imported" {}
import {
  to = terraform_data.imported
  id = "any text"
}
output "typed" { value = terraform_data.typed.output }
output "empty" { value = [terraform_data.empty.input, terraform_data.empty.output, length(terraform_data.empty.id)] }
output "imported" { value = terraform_data.imported.id }
output "expression" { value = provider::terraform::encode_expr(terraform_data.typed.output) }
output "tfvars" { value = provider::terraform::encode_tfvars({ long_name = [1, { a = "$${b}" }], c = null }) }
output "decoded" { value = provider::terraform::decode_tfvars("a = [1, \"b\"]\nc = { d = 1 + 1 }") }
"#;

#[test]
fn values_and_their_types_are_those_of_terraform() {
    let Some(project) = Project::new(&[("main.tf", VALUES)]) else {
        return;
    };
    project.pravo("init").exits(0);
    project.prints("apply --auto-approve", &["1 imported, 2 added"]);
    project
        .pravo("state export-tfstate exported.tfstate")
        .exits(0);
    project.terraform("apply -auto-approve");
    assert_eq!(
        project.state("exported.tfstate")["outputs"],
        project.state("terraform.tfstate")["outputs"]
    );
}

#[test]
fn an_input_updates_and_a_trigger_replaces() {
    const MAIN: &str = r#"
resource "terraform_data" "a" {
  input            = sensitive("hunter2-first")
  triggers_replace = ["one"]
}
resource "terraform_data" "of_id" { triggers_replace = terraform_data.a.id }
resource "terraform_data" "of_output" { input = sensitive(terraform_data.a.output) }
"#;
    let Some(project) = Project::new(&[("main.tf", MAIN)]) else {
        return;
    };
    project.pravo("init").exits(0);
    for (old, new, summary) in [
        ("", "", "3 to add"),
        ("first", "second", "0 to add, 2 to change, 0 to destroy"),
        ("one", "two", "2 to add, 1 to change, 2 to destroy"),
    ] {
        project.edit("main.tf", old, new);
        let stdout = project.pravo("apply --auto-approve").exits(0).stdout;
        assert!(
            stdout.contains(summary) && !stdout.contains("hunter2"),
            "{stdout}"
        );
    }
}

#[test]
fn a_null_resource_moves_to_terraform_data() {
    let Some(project) = Project::new(&[(
        "main.tf",
        "resource \"null_resource\" \"a\" { triggers = { a = \"b\" } }\n",
    )]) else {
        return;
    };
    project.pravo("init").exits(0);
    project.pravo("apply --auto-approve").exits(0);
    let moved = "moved {\n  from = null_resource.a\n  to = terraform_data.a\n}\n";
    project.sandbox.write(
        "main.tf",
        format!(
            "{moved}resource \"terraform_data\" \"a\" {{ triggers_replace = {{ a = \"b\" }} }}\n"
        ),
    );
    project.prints("apply --auto-approve", &["0 added, 0 changed, 0 destroyed"]);
    project
        .pravo("state export-tfstate terraform.tfstate")
        .exits(0);
    project.terraform("plan -detailed-exitcode");
}
