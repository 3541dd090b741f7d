//! pravo replaces only the entries that its run changed, and writes them as Terraform does.

use pravo_tests::support::parts::{Server, original_provider_directory};
use serde_json::json;

use super::team::{STATE, Team, object};
use crate::terraform_mode::{APPLY, IS_CURRENT};

#[test]
fn a_move_without_variables_leaves_other_objects_alone() {
    let code = r#"
variable "hosts" { type = list(string) }
resource "terraform_data" "bootstrap" { triggers_replace = var.hosts }
resource "terraform_data" "before" {}
"#;
    let hosts = r#"-var 'hosts=["a"]'"#;
    let Some(team) = Team::with(code) else { return };
    team.colleague(&format!("{APPLY} {hosts}")).exits(0);
    let bootstrap = team.resource("bootstrap");
    team.ours("init").exits(0);
    team.ours(&format!("{APPLY} {hosts}")).exits(0);

    team.replace("main.tf", "before", "after");
    team.ours("state mv terraform_data.before terraform_data.after")
        .exits(0);
    assert_eq!(team.resource("bootstrap"), bootstrap);
    team.colleague(&format!("{IS_CURRENT} {hosts}")).exits(0);
}

#[test]
fn an_edit_during_an_apply_does_not_lose_its_results() {
    let Some(moto) = Server::moto() else { return };
    let Some(team) = Team::in_bucket(&moto, &object("first")) else {
        return;
    };
    team.join();
    // The provisioner stands in for an editor that saves half a block.
    let code = r#"
resource "terraform_data" "database" {
  provisioner "local-exec" { command = "cp draft.txt draft.tf" }
}
"#;
    team.write("database.tf", code);
    team.write("draft.txt", r#"resource "terraform_data" "next" {"#);
    team.ours("init").exits(0);
    team.ours(APPLY).exits(0);
    team.remove("draft.tf");
    team.colleague(IS_CURRENT).exits(0);
}

#[test]
fn opentofu_can_show_the_state_after_our_apply() {
    let team = Team::using("tofu", r#"resource "null_resource" "one" {}"#);
    let Some((team, originals)) = team.zip(original_provider_directory()) else {
        return;
    };
    let source = originals.join("registry.terraform.io/hashicorp/null");
    let target = "mirror/registry.opentofu.org/hashicorp";
    let copy = format!(
        "mkdir -p {target} && cp -RL '{}' {target}",
        source.display()
    );
    team.checkout.shell(&copy).exits(0);
    team.use_mirror(&team.checkout.0.path().join("mirror"));
    team.join();

    team.write("two.tf", r#"resource "null_resource" "two" {}"#);
    team.ours(APPLY).exits(0);
    team.colleague("init").exits(0);
    team.colleague("show -json")
        .exits(0)
        .prints(&["null_resource.one", "null_resource.two"]);
    assert!(!team.read(STATE).contains("registry.terraform.io"));
}

#[test]
fn the_state_keeps_the_colleagues_version() {
    let Some(team) = Team::with(&object("first")) else {
        return;
    };
    team.colleague(APPLY).exits(0);
    let theirs = team.state();
    team.ours("init").exits(0);
    for name in ["second", "third"] {
        team.write("more.tf", &object(name));
        team.ours(APPLY).exits(0);
        assert!(team.read(STATE).contains(name));
        let ours = team.state();
        let version = ours["terraform_version"].as_str().unwrap();
        let release = version
            .rsplit_once("+pravo")
            .map_or(version, |(release, _)| release);
        assert_eq!(theirs["terraform_version"], release);
    }
}

#[test]
fn an_empty_apply_does_not_spoil_a_colleagues_saved_plan() {
    let Some(team) = Team::with(&object("first")) else {
        return;
    };
    team.join();
    team.write("more.tf", &object("second"));
    team.colleague(APPLY).exits(0);
    team.colleague("plan -replace=terraform_data.first -out=saved")
        .exits(0);

    let before = team.read(STATE);
    team.ours(APPLY).exits(0);
    assert_eq!(team.read(STATE), before);
    team.colleague("apply saved").exits(0);
}

#[test]
fn the_sensitive_paths_of_a_schema_are_kept_and_written() {
    let password = |name: &str| format!("resource \"random_password\" \"{name}\" {{ length = 8 }}");
    let Some(team) = Team::with(&password("theirs")) else {
        return;
    };
    team.join();
    team.write("more.tf", &password("ours"));
    team.ours(APPLY).exits(0);
    for name in ["theirs", "ours"] {
        let resource = team.resource(name);
        let paths = resource["instances"][0]["sensitive_attributes"].as_array();
        for attribute in ["bcrypt_hash", "result"] {
            let path = json!([{"type": "get_attr", "value": attribute}]);
            assert!(
                paths.is_some_and(|paths| paths.contains(&path)),
                "{resource}"
            );
        }
    }
}

#[test]
fn the_outputs_of_a_remote_state_are_kept_and_written() {
    let remote = |name: &str| {
        let body = "backend = \"local\"\nconfig = { path = \"network/terraform.tfstate\" }";
        format!("data \"terraform_remote_state\" \"{name}\" {{\n{body}\n}}\n")
    };
    let Some(team) = Team::with(&remote("theirs")) else {
        return;
    };
    team.write("network/main.tf", r#"output "zone" { value = "north" }"#);
    team.colleague(&format!("-chdir=network {APPLY}")).exits(0);
    team.join();
    team.write("more.tf", &[remote("ours"), object("server")].concat());
    team.ours(APPLY).exits(0);
    for name in ["theirs", "ours"] {
        team.write(
            "expression",
            &format!("data.terraform_remote_state.{name}.outputs.zone\n"),
        );
        team.colleague("console < expression")
            .exits(0)
            .prints(&["north"]);
    }
}

#[test]
fn unknown_fields_survive_in_the_file_and_in_untouched_entries() {
    let code = r#"
resource "terraform_data" "kept" {}
output "zone" { value = "north" }
"#;
    let Some(team) = Team::with(code) else { return };
    team.join();
    let mut theirs = team.state();
    theirs["serial"] = json!(theirs["serial"].as_u64().unwrap() + 1);
    for place in [
        "",
        "/outputs/zone",
        "/resources/0",
        "/resources/0/instances/0",
    ] {
        theirs.pointer_mut(place).unwrap()["from_a_later_version"] = json!({"place": place});
    }
    team.write(STATE, &theirs.to_string());

    team.write("more.tf", &object("added"));
    team.ours(APPLY).exits(0);
    let ours = team.state();
    assert_eq!(ours["from_a_later_version"], theirs["from_a_later_version"]);
    assert_eq!(ours["outputs"], theirs["outputs"]);
    assert_eq!(team.resource("kept"), theirs["resources"][0]);
    team.colleague(IS_CURRENT).exits(0);
}

#[test]
fn a_target_does_not_destroy_the_old_object_of_its_dependency() {
    let code = r#"
resource "terraform_data" "shared" {
  triggers_replace = "one"
  lifecycle { create_before_destroy = true }
}
resource "terraform_data" "web" { input = terraform_data.shared.id }
resource "terraform_data" "jobs" { input = terraform_data.shared.id }
"#;
    let Some(team) = Team::with(code) else { return };
    let objects = || {
        team.resource("shared")["instances"]
            .as_array()
            .unwrap()
            .len()
    };
    team.join();
    team.replace("main.tf", "one", "two");
    team.ours(&format!("{APPLY} -target=terraform_data.web"))
        .exits(0);
    assert_eq!(objects(), 2);
    team.ours(APPLY).exits(0);
    assert_eq!(objects(), 1);
    team.colleague(IS_CURRENT).exits(0);
}

#[test]
fn turning_syncing_off_warns_if_the_states_cannot_agree() {
    let Some(team) = Team::with(&object("first")) else {
        return;
    };
    team.join();
    let earlier = team.read(STATE);
    team.write("second.tf", &object("second"));
    team.ours(APPLY).exits(0);
    team.write(STATE, &earlier);
    let ran = team
        .ours_without_the_variable("state sync-tfstate -off")
        .exits(0);
    let output = ran.stdout + &ran.stderr;
    assert!(output.contains("the two states may differ"), "{output}");
}
