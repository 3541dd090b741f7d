//! A later state of Terraform's wins, whole and without a command.

use pravo_tests::support::parts::{Server, service_provider_directory};
use pravo_tests::support::services::Postgres;
use serde_json::json;

use super::team::{STATE, Team, object};
use crate::terraform_mode::{APPLY, IS_CURRENT};

#[test]
fn an_object_is_deleted_through_the_provider_that_a_colleague_moved_it_to() {
    let code = r#"
terraform {
  required_providers {
    postgresql = { source = "cyrilgdn/postgresql" }
  }
}
"#;
    let Some((team, mirror)) = Team::with(code).zip(service_provider_directory()) else {
        return;
    };
    let Some((old, new)) = Postgres::start().zip(Postgres::start()) else {
        return;
    };
    team.use_mirror(&mirror);
    for (alias, port) in [("old", old.port), ("new", new.port)] {
        let provider = format!(
            r#"
provider "postgresql" {{
  alias    = "{alias}"
  host     = "127.0.0.1"
  port     = {port}
  username = "pravo"
  password = "test"
  sslmode  = "disable"
}}
"#
        );
        team.write(&format!("{alias}.tf"), &provider);
    }
    team.write(
        "role.tf",
        "resource \"postgresql_role\" \"app\" {\nprovider = postgresql.old\nname = \"app\"\n}",
    );
    team.join();
    let count = "select count(*) from pg_roles where rolname = 'app'";

    team.replace("role.tf", "postgresql.old", "postgresql.new");
    team.colleague(APPLY).exits(0);
    assert_eq!([old.sql(count), new.sql(count)], ["1", "1"]);
    team.remove("role.tf");
    team.ours(APPLY).exits(0);
    assert_eq!([old.sql(count), new.sql(count)], ["1", "0"]);
}

#[test]
fn a_deposed_object_that_a_colleague_destroyed_does_not_come_back() {
    let code = r#"
resource "local_file" "release" {
  filename = "blue"
  content  = "live"
  lifecycle { create_before_destroy = true }
}
resource "terraform_data" "switch" {
  triggers_replace = local_file.release.filename
  provisioner "local-exec" { command = "test ! -e broken" }
}
resource "terraform_data" "other" {}
"#;
    let Some(team) = Team::with(code) else { return };
    team.join();
    team.replace("main.tf", "blue", "green");
    team.write("broken", "");
    team.colleague(APPLY).exits(1);
    team.remove("broken");
    // A command that writes makes pravo record the deposed object.
    team.ours("taint terraform_data.other").exits(0);
    assert!(team.read(STATE).contains("\"deposed\""));

    team.colleague(APPLY).exits(0);
    team.replace("main.tf", "green", "blue");
    team.colleague(APPLY).exits(0);
    team.ours("taint terraform_data.other").exits(0);
    assert!(!team.read(STATE).contains("\"deposed\""));
    team.colleague(APPLY).exits(0);
    assert_eq!(team.read("blue"), "live");
}

#[test]
fn a_colleagues_marks_and_dependencies_stay() {
    let code = r#"
resource "terraform_data" "network" {}
resource "terraform_data" "other" {}
resource "terraform_data" "server" { depends_on = [] }
output "token" {
  value     = "swordfish"
  sensitive = false
}
"#;
    let Some(team) = Team::with(code) else { return };
    team.join();
    team.replace("main.tf", "[]", "[terraform_data.network]");
    team.replace("main.tf", "false", "true");
    team.colleague(APPLY).exits(0);

    let ours = team.ours("output").exits(0).prints(&["token"]).stdout;
    assert!(!ours.contains("swordfish"), "{ours}");
    team.ours("taint terraform_data.other").exits(0);
    team.colleague("output").prints(&["token = <sensitive>"]);
    assert_eq!(
        team.resource("server")["instances"][0]["dependencies"],
        json!(["terraform_data.network"])
    );
}

#[test]
fn a_workspace_that_a_colleague_deleted_is_gone_and_can_start_afresh() {
    let Some(moto) = Server::moto() else { return };
    let Some(team) = Team::in_bucket(&moto, &object("site")) else {
        return;
    };
    team.join();
    for line in ["workspace new preview", APPLY, "workspace select default"] {
        team.ours(line).exits(0);
    }
    for line in [
        "workspace select preview",
        "destroy -auto-approve",
        "workspace select default",
        "workspace delete preview",
    ] {
        team.colleague(line).exits(0);
    }
    assert_eq!(
        team.ours("workspace list").exits(0).stdout.trim(),
        "* default"
    );

    team.colleague("workspace new preview").exits(0);
    team.colleague(APPLY).exits(0);
    team.ours("workspace select preview").exits(0);

    // A bucket does not show whether the objects of the earlier state were destroyed or lost.
    team.ours(IS_CURRENT)
        .exits(1)
        .says(&["another lineage", "init -migrate-state"]);
    team.ours("init -migrate-state -force-copy").exits(0);
    team.ours(IS_CURRENT).exits(0);
}

#[test]
fn a_pipeline_sees_a_colleagues_apply() {
    let code = r#"
resource "terraform_data" "db" { input = "one" }
output "host" { value = terraform_data.db.output }
"#;
    let Some(moto) = Server::moto() else { return };
    let Some(team) = Team::in_bucket(&moto, code) else {
        return;
    };
    team.join();
    team.replace("main.tf", "one", "two");
    team.colleague(APPLY).exits(0);

    team.ours("init").exits(0);
    assert_eq!(team.ours("output -raw host").exits(0).stdout, "two");
    team.ours(IS_CURRENT).exits(0);
}

#[test]
fn the_log_names_no_author_for_a_colleagues_apply_that_pravo_has_only_read() {
    let Some(team) = Team::with(&object("first")) else {
        return;
    };
    team.join();
    team.write("more.tf", &object("second"));
    team.colleague(APPLY).exits(0);

    let log = team.checkout.0.pravo("state log").exits(0).stdout;
    let newest = log.lines().next().expect("the log has entries");
    assert!(newest.contains("terraform_data.second"), "{log}");
    assert!(!newest.contains('@'), "{log}");
}
