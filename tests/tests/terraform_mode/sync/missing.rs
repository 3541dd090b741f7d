//! pravo's records never stand in for a Terraform state that is gone.

use pravo_tests::support::parts::Server;
use pravo_tests::support::services::Postgres;

use super::SYNC;
use super::team::{STATE, Team, object};
use crate::terraform_mode::{APPLY, IS_CURRENT, MIGRATE};

const CODE: &str = r#"
resource "terraform_data" "db" { input = "original" }
output "host" { value = terraform_data.db.output }
"#;
const CREATE: &str = "state create";
const REFUSAL: [&str; 3] = ["is missing or empty", SYNC, CREATE];

#[test]
fn no_command_answers_from_the_records_of_a_copied_root() {
    let Some(team) = Team::with(CODE) else { return };
    team.join();
    team.checkout
        .shell("rm -r terraform.tfstate* .terraform")
        .exits(0);
    team.ours("init").exits(0);
    for line in [
        "plan",
        APPLY,
        "output",
        "show",
        "state list",
        "state pull",
        "state show terraform_data.db",
        "state rm terraform_data.db",
    ] {
        team.ours(line).exits(1).says(&REFUSAL);
        team.checkout.0.pravo(line).exits(1).says(&REFUSAL);
    }
    for line in ["refresh", "show -json", MIGRATE] {
        team.ours(line).exits(1).says(&REFUSAL);
    }
    for line in ["drift", "state graph", "state export-tfstate exported"] {
        team.checkout.0.pravo(line).exits(1).says(&REFUSAL);
    }
    team.checkout.0.pravo("state log").exits(0);
    team.ours("force-unlock -force 1").says(&["is not locked"]);
    team.checkout.shell("test ! -s terraform.tfstate").exits(0);

    team.write(
        "reader/main.tf",
        r#"data "terraform_remote_state" "db" {
          backend = "local"
          config  = { path = "../terraform.tfstate" }
        }"#,
    );
    team.checkout.shell("git init -q").exits(0);
    team.ours("-chdir=reader init").exits(0);
    team.ours("-chdir=reader plan")
        .exits(1)
        .says(&["there is no Terraform state"]);
}

fn is_written_again_or_given_up(team: &Team, lose: impl Fn()) {
    const VARIABLES: &str = "ports = [443]";
    team.write(
        "firewall.tf",
        r#"variable "ports" { type = list(number) }
        resource "terraform_data" "firewall" { triggers_replace = var.ports }"#,
    );
    team.write("terraform.tfvars", "ports = [80]");
    team.join();
    team.write("terraform.tfvars", VARIABLES);
    team.ours(APPLY).exits(0);
    team.ours(CREATE).exits(1).says(&["already a state"]);
    for (command, plan_code) in [(SYNC, 0), (CREATE, 2)] {
        lose();
        team.ours(APPLY).exits(1).says(&REFUSAL);
        team.remove("terraform.tfvars");
        team.ours(command).exits(0);
        team.write("terraform.tfvars", VARIABLES);
        team.colleague(IS_CURRENT).exits(plan_code);
    }
    assert_eq!(team.ours("output -json").exits(0).stdout.trim(), "{}");
    team.ours(APPLY)
        .exits(0)
        .prints(&["2 added, 0 changed, 0 destroyed"]);
    team.colleague(IS_CURRENT).exits(0);
}

fn push_an_empty_state(team: &Team) {
    let lineage = team.colleague("state pull | cksum").exits(0).stdout;
    let state = serde_json::json!({"version": 4, "serial": 1, "lineage": lineage.trim()});
    team.write("empty", &state.to_string());
    team.colleague("state push -force empty").exits(0);
}

#[test]
fn a_deleted_file() {
    let Some(team) = Team::with(CODE) else { return };
    is_written_again_or_given_up(&team, || team.remove(STATE));
}

#[test]
fn a_state_that_is_written_again_keeps_its_version() {
    let Some(team) = Team::with(CODE) else { return };
    team.join();
    let edit =
        r#"sed -i 's/"terraform_version": ".*"/"terraform_version": "1.9.8"/' terraform.tfstate"#;
    team.checkout.shell(edit).exits(0);
    team.ours(SYNC).exits(0);
    team.remove(STATE);
    team.ours(SYNC).exits(0);
    team.checkout
        .shell("cat terraform.tfstate")
        .prints(&["\"1.9.8+pravo."]);
}

#[test]
fn a_deleted_key() {
    let Some(moto) = Server::moto() else { return };
    let Some(team) = Team::in_bucket(&moto, CODE) else {
        return;
    };
    let login = format!(
        "Authorization: {}",
        pravo_tests::support::moto::placeholder("us-east-1/s3")
    );
    is_written_again_or_given_up(&team, || {
        assert_eq!(moto.request("DELETE", "/states/state", &login, "").0, 204);
    });
}

#[test]
fn an_empty_state_in_a_database() {
    let Some((postgres, team)) = Postgres::start().zip(Team::with(CODE)) else {
        return;
    };
    team.use_backend("pg", &super::files::connection(&postgres));
    is_written_again_or_given_up(&team, || push_an_empty_state(&team));
}

#[test]
fn the_outputs_of_a_root_without_objects_go_with_its_state() {
    let Some(team) = Team::with("output \"stage\" { value = 1 }") else {
        return;
    };
    team.join();
    team.remove(STATE);
    assert_eq!(team.ours("output -json").exits(0).stdout.trim(), "{}");
    team.ours(APPLY).exits(0);
    team.colleague(IS_CURRENT).exits(0);
}

#[test]
fn a_named_workspace_refuses_another_state() {
    let Some(team) = Team::with(&object("foreign")) else {
        return;
    };
    team.join();
    team.write("main.tf", CODE);
    team.ours("workspace new prod").exits(0);
    team.ours(APPLY).exits(0);
    team.colleague("workspace select prod").exits(0);

    push_an_empty_state(&team);
    team.ours("plan").exits(1).says(&REFUSAL);
    team.ours(SYNC).exits(0);
    team.colleague(IS_CURRENT).exits(0);

    team.colleague("state push -force terraform.tfstate")
        .exits(0);
    for line in ["plan", APPLY] {
        team.ours(line)
            .exits(1)
            .says(&["has been replaced by one with another lineage"]);
    }
    team.ours(MIGRATE).exits(0);
    team.ours(APPLY).exits(0);
}

#[test]
fn a_local_workspace_that_was_deleted_and_created_again_is_followed() {
    const WARNING: &str = "lacks objects that pravo has recorded";
    let Some(team) = Team::with(CODE) else { return };
    team.join();
    team.ours("workspace new preview").exits(0);
    team.ours(APPLY).exits(0);
    for line in [
        "workspace select preview",
        "destroy -auto-approve",
        "workspace select default",
        "workspace delete preview",
        "workspace new preview",
        APPLY,
    ] {
        team.colleague(line).exits(0);
    }
    for (line, warnings) in [(IS_CURRENT, 1), (APPLY, 1), (IS_CURRENT, 0)] {
        let said = team.ours(line).exits(0).stderr;
        assert_eq!(said.matches(WARNING).count(), warnings, "{line}: {said}");
    }
}
