//! Records of Terraform's that do not tell the truth about their objects.

use pravo_tests::support::parts::{Server, provider_directory, service_provider_directory};
use pravo_tests::support::services::Vault;
use serde_json::{Value, json};

use super::team::{STATE, Team};
use crate::terraform_mode::APPLY;

const PLAN: &str = "plan -minimal-refresh -detailed-exitcode";

const POLICIES: &str = r##"
variable "token" { default = "root" }
provider "vault" {
  address          = "URL"
  token            = var.token
  skip_child_token = true
}
resource "vault_policy" "team" {
  count  = 4
  name   = "team-${count.index}"
  policy = count.index == 2 ? "# wide" : "# other"
}
"##;

/// Only Terraform has applied. Its last apply has failed to narrow a policy, because the token may
/// only read, but the provider has stored the new text.
fn after_failed_update() -> Option<(Team, Vault)> {
    let mirror = service_provider_directory()?;
    let vault = Vault::start()?;
    let team = Team::with(&POLICIES.replace("URL", &vault.url()))?;
    team.use_mirror(&mirror);
    team.colleague("init").exits(0);
    team.colleague(APPLY).exits(0);

    let rules = r#"path "*" { capabilities = ["read"] }"#;
    vault.write("sys/policy/reader", &json!({ "policy": rules }));
    let token = json!({ "id": "reader", "policies": ["reader"] });
    vault.write("auth/token/create", &token);
    team.replace("main.tf", "wide", "narrow");
    team.colleague(&format!("{APPLY} -var=token=reader"))
        .exits(1)
        .says(&["permission denied"]);

    team.ours("init").exits(0);
    Some((team, vault))
}

fn policy(vault: &Vault) -> Value {
    vault.read("sys/policy/team-2")["rules"].take()
}

#[test]
fn the_first_apply_repeats_an_update_that_terraform_has_only_stored() {
    let Some((team, vault)) = after_failed_update() else {
        return;
    };
    team.ours(PLAN)
        .exits(0)
        .prints(&["pravo has never read 3 objects", "1 refreshed, 3 not read"]);

    team.ours(&format!("{APPLY} -minimal-refresh"))
        .exits(0)
        .prints(&[
            "4 read because pravo has never read them before",
            "1 changed",
        ]);
    assert_eq!(policy(&vault), "# narrow");

    let plan = team.ours(PLAN).exits(0).prints(&["4 not read"]);
    assert!(!plan.stdout.contains("never read"), "{}", plan.stdout);
}

#[test]
fn the_plan_after_a_saved_one_shows_an_update_that_terraform_has_only_stored() {
    let Some((team, vault)) = after_failed_update() else {
        return;
    };
    team.ours(&format!("{PLAN} -out=saved")).exits(0);
    team.ours("apply saved")
        .exits(0)
        .prints(&["also reads 3 objects that pravo has never read"])
        .says(&["Terraform's state is outdated for vault_policy.team[2]"]);
    assert_eq!(policy(&vault), "# wide");

    team.ours(PLAN)
        .exits(2)
        .prints(&["1 to change", "1 refreshed, 3 not read"]);
}

const LOG_GROUPS: &str = r#"
variable "defaults" { default = "owner tier" }
provider "aws" {
  region                  = "eu-west-1"
  access_key              = "test"
  secret_key              = "test"
  skip_metadata_api_check = true
  default_tags { tags = { for key in compact(split(" ", var.defaults)) : key => "shop" } }
  endpoints {
    ec2  = "URL"
    iam  = "URL"
    logs = "URL"
    sts  = "URL"
  }
}
# This record is the smallest and has no tags, so it is the sample.
resource "aws_cloudwatch_log_stream" "sample" {
  name           = "s"
  log_group_name = "shop-0"
  depends_on     = [aws_cloudwatch_log_group.all]
}
resource "aws_cloudwatch_log_group" "all" {
  count = 3
  name  = "shop-${count.index}"
}
"#;

#[test]
fn removing_default_tags_plans_every_tagged_object_although_the_sample_has_none() {
    let (Some(moto), Some(mirror)) = (Server::moto(), provider_directory()) else {
        return;
    };
    let code = LOG_GROUPS.replace("URL", &moto.url());
    let (Some(author), Some(team)) = (Team::with(&code), Team::with(&code)) else {
        return;
    };
    author.use_mirror(&mirror);
    team.use_mirror(&mirror);

    // Terraform needs much longer for this provider, so a state of pravo's stands in for its own.
    author.ours("init").exits(0);
    author.ours(APPLY).exits(0);
    let mut state = author.state();
    state["terraform_version"] = "1.11.4".into();
    team.write(STATE, &state.to_string());
    team.ours("init").exits(0);

    team.ours(PLAN)
        .exits(0)
        .prints(&["log_stream.sample: Refreshing", "1 refreshed, 3 not read"]);
    team.ours(&format!("{PLAN} -var=defaults="))
        .exits(2)
        .prints(&[
            "3 to change",
            "3 read because the state has other default tags than the provider",
        ]);
}
