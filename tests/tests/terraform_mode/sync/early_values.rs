//! Variables and local values in the places where OpenTofu evaluates them before it has a state.

use pravo_tests::support::parts::Server;

use super::team::{Team, object};
use crate::terraform_mode::{APPLY, IS_CURRENT, bucket};

const CODE: &str = r#"
variable "stage" { type = string }
variable "release" { default = "1" }
locals { keys = { dev = "trial", prod = "live" } }
resource "terraform_data" "server" { input = var.release }
"#;

fn with_a_state_for_each_stage(moto: &Server) -> Option<Team> {
    let team = Team::using("tofu", CODE)?;
    let key = r#"key = "${local.keys[var.stage]}.tfstate""#;
    team.use_backend("s3", &format!("{}{key}", bucket(moto)));
    for stage in ["dev", "prod"] {
        let option = format!("-var stage={stage}");
        team.colleague(&format!("init -reconfigure {option}"))
            .exits(0);
        team.colleague(&format!("{APPLY} {option}")).exits(0);
    }
    Some(team)
}

#[test]
fn a_variable_chooses_the_backend_and_cannot_change_it_after_init() {
    let Some(moto) = Server::moto() else { return };
    let Some(team) = with_a_state_for_each_stage(&moto) else {
        return;
    };
    team.ours("init").exits(1).says(&["stage"]);
    team.ours("init -var stage=prod").exits(0);
    team.ours("plan -out=saved -var stage=prod -var release=2")
        .exits(0);
    team.ours("apply saved").exits(0).prints(&["1 changed"]);
    team.colleague(&format!("{IS_CURRENT} -var stage=prod -var release=2"))
        .exits(0);

    for command in ["plan", APPLY, "destroy -auto-approve", "state list"] {
        let refused = team.ours(&format!("{command} -var stage=dev")).exits(1);
        refused.says(&["key has changed"]);
    }
    team.ours("init -reconfigure -var stage=dev").exits(0);
    team.ours(&format!("{IS_CURRENT} -var stage=dev")).exits(0);
}

#[test]
fn a_variable_chooses_the_source_of_a_module() {
    let code = r#"
variable "flavour" {}
locals { folder = "./${var.flavour}" }
module "shop" { source = local.folder }
"#;
    let Some(team) = Team::using("tofu", code) else {
        return;
    };
    team.write("small/main.tf", &object("small"));
    team.write("large/main.tf", &object("large"));
    team.write("terraform.tfvars", "flavour = \"large\"");
    team.join();
    team.ours("state list")
        .prints(&["module.shop.terraform_data.large"]);
    team.colleague(IS_CURRENT).exits(0);
}

#[test]
fn a_variable_decides_whether_an_object_is_protected() {
    let code = r#"
variable "protected" { default = true }
resource "terraform_data" "database" {
  lifecycle { prevent_destroy = var.protected }
}
"#;
    let Some(team) = Team::using("tofu", code) else {
        return;
    };
    team.ours("init").exits(0);
    team.ours(APPLY).exits(0);
    team.ours("destroy -auto-approve")
        .exits(1)
        .says(&["prevent_destroy"]);
    team.ours("destroy -auto-approve -var protected=false")
        .exits(0)
        .prints(&["1 destroyed"]);
}
