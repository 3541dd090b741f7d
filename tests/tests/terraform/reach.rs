//! What a change reaches in a project.

use super::simple::{Project, call, data};

#[test]
fn a_change_reaches_instances_and_not_whole_blocks() {
    let main = [
        "variable \"team\" { default = \"old\" }\n".to_owned(),
        "locals { names = toset(formatlist(\"app%d\", range(30))) }\n".to_owned(),
        data(
            "role",
            "for_each = local.names\ninput = each.key == \"app0\" ? var.team : \"other\"",
        ),
        data(
            "policy",
            "for_each = local.names\ninput = terraform_data.role[each.key].id",
        ),
        call(
            "app",
            "for_each = terraform_data.role\nrole = each.value.id",
        ),
        data("list", "input = values(terraform_data.role)[*].id"),
    ];
    let module = "variable \"role\" {}\n".to_owned() + &data("user", "input = var.role");
    let project = Project::applied(&[("main.tf", &main.concat()), ("m/main.tf", &module)]);
    project
        .pravo("plan -var team=new")
        .exits(0)
        .prints(&["Graph: planned 4 of 91"]);
    assert_eq!(
        project.changes("-var team=new --target terraform_data.policy.app1"),
        ["update role.app0"]
    );
}

const KEY: &str = r#"
terraform {
  required_providers {
    tls = { source = "hashicorp/tls" }
  }
}
variable "tag" { default = "old" }
resource "tls_private_key" "key" { algorithm = "ED25519" }
resource "terraform_data" "gate" { input = var.tag }
data "tls_public_key" "public" {
  private_key_pem = tls_private_key.key.private_key_pem
  depends_on      = [terraform_data.gate]
  lifecycle {
    precondition {
      condition     = terraform_data.gate.output != "before"
      error_message = "not before"
    }
    postcondition {
      condition     = terraform_data.gate.output != "after"
      error_message = "not after"
    }
  }
}
resource "terraform_data" "user" { input = data.tls_public_key.public.id }
"#;

#[test]
fn a_pure_data_source_does_not_wait_but_its_conditions_do() {
    let project = Project::applied(&[("main.tf", KEY)]);
    assert_eq!(project.changes("-var tag=new"), ["update gate"]);
    for tag in ["before", "after"] {
        project
            .pravo(&format!("apply --auto-approve -var tag={tag}"))
            .exits(1)
            .says(&[&format!("not {tag}")]);
        project.apply();
    }
}
