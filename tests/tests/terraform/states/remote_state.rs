//! `terraform_remote_state`

use pravo_tests::support::moto::placeholder;
use pravo_tests::support::parts::Server;
use pravo_tests::support::sandbox::Sandbox;
use serde_json::json;

use super::Project;

const NETWORK: &str = r#"
output "zones" { value = toset(["b", "a"]) }
output "stage" { value = terraform.workspace }
output "key" {
  value     = "hunter2-hunter2"
  sensitive = true
}
"#;

const READER: &str = r#"
data "terraform_remote_state" "network" {
  backend   = "local"
  workspace = "dev"
  config    = { workspace_dir = "network/terraform.tfstate.d" }
  defaults  = { stage = "none", extra = toset(["c"]) }
}
locals { network = data.terraform_remote_state.network.outputs }
resource "terraform_data" "zone" {
  for_each = local.network.zones
  input    = local.network.stage
}
resource "terraform_data" "extra" {
  for_each = local.network.extra
  input    = local.network.key
}
"#;

#[test]
fn outputs_keep_their_types_and_their_secrets() {
    let Some(project) = Project::new(&[("main.tf", READER), ("network/main.tf", NETWORK)]) else {
        return;
    };
    project.pravo("init").exits(0);
    project.pravo("plan").exits(1).says(&[
        "there is no Terraform state at network/terraform.tfstate.d/dev/terraform.tfstate",
    ]);
    project.terraform("-chdir=network workspace new dev");
    project.terraform("-chdir=network apply -auto-approve");
    project.prints(
        "plan",
        &[
            "terraform_data.zone.b",
            "terraform_data.extra.c",
            "\"dev\"",
            "3 to add",
        ],
    );
    for line in [
        "apply --auto-approve",
        "state show data.terraform_remote_state.network",
    ] {
        let ran = project.pravo(line).exits(0);
        assert!(
            !format!("{}{}", ran.stdout, ran.stderr).contains("hunter2"),
            "{}",
            ran.stdout
        );
    }
    project.prints("plan", &["No changes"]);
    project
        .pravo("state export-tfstate terraform.tfstate")
        .exits(0);
    project.terraform("plan -detailed-exitcode");
}

#[test]
fn an_imported_remote_state_keeps_its_types() {
    let Some(project) = Project::new(&[("main.tf", READER), ("network/main.tf", NETWORK)]) else {
        return;
    };
    for line in [
        "-chdir=network workspace new dev",
        "-chdir=network apply -auto-approve",
        "apply -auto-approve",
    ] {
        project.terraform(line);
    }
    project.pravo("init").exits(0);
    project
        .pravo("state import-tfstate")
        .exits(0)
        .says(&["3 imported"]);
    project.prints("plan", &["No changes"]);
}

#[test]
fn a_root_in_the_settings_is_a_backend() {
    let main = "data \"terraform_remote_state\" \"n\" {\n  backend = \"pravo\"\n  config = { root = \"network\" }\n}\n\
        output \"cidr\" { value = data.terraform_remote_state.n.outputs.cidr }\n";
    let settings = "package app\n$terraform: {}\n$settings: roots: network: redb: path: \
                    \"network/pravo.state\"\n";
    let network = "package network\n$publish: cidr: \"10.0.0.0/16\"\n";
    let Some(project) = Project::new(&[
        ("main.tf", main),
        ("settings.cue", settings),
        ("network/main.cue", network),
    ]) else {
        return;
    };
    for line in [
        "-C network init",
        "-C network apply --auto-approve",
        "init",
        "apply --auto-approve",
    ] {
        project.pravo(line).exits(0);
    }
    project.prints("output $terraform.cidr", &["10.0.0.0/16"]);
    project.edit("main.tf", "\"network\"", "\"other\"");
    project
        .pravo("plan")
        .exits(1)
        .says(&["$settings.roots has no root \"other\""]);
}

#[test]
fn a_pull_request_reads_only_what_has_been_applied() {
    let Some(moto) = Server::moto() else { return };
    let s3 = |path: &str, body: &str| {
        moto.request(
            "PUT",
            path,
            &format!(
                "Authorization: {}\r\nContent-Type: text/plain",
                placeholder("us-east-1/s3")
            ),
            body,
        )
    };
    let tfstate =
        json!({"version": 4, "outputs": {"a": {"value": "b", "type": "string"}}}).to_string();
    [
        ("/states", ""),
        ("/states/approved", &tfstate),
        ("/states/other", &tfstate),
    ]
    .into_iter()
    .for_each(|(path, body)| _ = s3(path, body));
    let config = json!({"bucket": "states", "key": "approved", "region": "us-east-1", "access_key": "test", "secret_key": "hunter2", "endpoints": {"s3": moto.url()}});
    let main = format!(
        "data \"terraform_remote_state\" \"n\" {{\n  backend = \"s3\"\n  config = {config}\n}}\n"
    );
    let (target, outside) = (Sandbox::new(), Sandbox::new());
    let settings = format!(
        "package app\n$terraform: {{}}\n$settings: state: redb: path: {:?}\n",
        outside.path().join("pravo.state")
    );
    let files = [("main.tf", main.as_str()), ("settings.cue", &settings)];
    let Some(mut project) = Project::new(&files) else {
        return;
    };
    files
        .iter()
        .for_each(|(name, text)| target.write(name, text));
    target.pravo("init").exits(0);
    project.pravo("init").exits(0);

    project.variables.extend([
        ("PRAVO_APPROVALS", target.path().display().to_string()),
        ("HOME", outside.path().display().to_string()),
    ]);
    let refusal = "a remote state is read only with settings that have been applied before";
    project.pravo("plan").exits(1).says(&[refusal]);
    target.pravo("apply --auto-approve").exits(0);
    let shown = target
        .pravo("state show data.terraform_remote_state.n")
        .exits(0)
        .stdout;
    assert!(
        shown.contains("approved") && !shown.contains("hunter2"),
        "{shown}"
    );
    project.prints("plan", &["No changes"]);
    project.edit("main.tf", "approved", "other");
    project.pravo("plan").exits(1).says(&[refusal]);
    outside.write("terraform.tfstate", &tfstate);
    let local = json!({"path": outside.path().join("terraform.tfstate")});
    project.sandbox.write(
        "main.tf",
        main.replacen("\"s3\"", "\"local\"", 1)
            .replace(&config.to_string(), &local.to_string()),
    );
    project
        .pravo("plan")
        .exits(1)
        .says(&["cannot read", "checkout"]);
}
