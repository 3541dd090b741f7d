//! A component in the units of Terragrunt, which runs OpenTofu in a copy of each.

use pravo_tests::support::parts::program;

use super::*;
use crate::registries::thing;

const ROOT: &str = r#"
terraform { source = "${get_parent_terragrunt_dir()}/module" }
generate "providers" {
  path      = "providers.tf"
  if_exists = "overwrite"
  contents  = <<END
terraform {
  required_providers { thing = { source = "providers.example.test/acme/thing" } }
}
END
}"#;

/// The directory `live`, with the units `a` and `b` and one component file for both.
fn tree() -> Option<Project> {
    let (mut project, _) = Project::new("tofu", "acme/thing").zip(program("terragrunt"))?;
    let sandbox = &project.sandbox;
    project.variables = vec![(
        "HOME".to_owned(),
        sandbox.path().join("home").display().to_string(),
    )];
    sandbox.write("live/root.hcl", ROOT);
    sandbox.write(
        "live/module/main.tf",
        "resource \"null_resource\" \"a\" { provider = thing }",
    );
    sandbox.write("live/thing.wasm", thing("1.0.0", r#"{"random": true}"#));
    for unit in ["a", "b"] {
        sandbox.write(
            &format!("live/{unit}/terragrunt.hcl"),
            "include \"root\" { path = find_in_parent_folders(\"root.hcl\") }",
        );
    }
    Some(project)
}

/// Installs and applies, plans in a colleague's checkout, and upgrades there.
fn use_and_upgrade(project: &Project, install: &str, prepare_colleague: &str) {
    let apply = format!("cd live; {install}; terragrunt run --all apply");
    project.shell(&apply).exits(0).prints(&["1 added"]);
    let clone = "mv live clone; rm -rf home clone/.pravo clone/*/.pravo clone/*/.terragrunt-cache; cd clone";
    let plan = "terragrunt run --all -- init -lockfile=readonly; terragrunt run --all plan";
    project
        .shell(&format!("{clone}; {prepare_colleague}; {plan}"))
        .exits(0)
        .prints(&["1 to add"]);
    project
        .sandbox
        .write("clone/thing.wasm", thing("1.1.0", r#"{"random": true}"#));
    project
        .shell(&format!("cd clone; {install}; {plan}"))
        .exits(0)
        .prints(&["acme/thing v1.1.0"]);
}

#[test]
fn each_unit_can_have_its_own_installation_of_one_file() {
    if let Some(project) = tree() {
        let install =
            "for unit in a b; do pravo -C $unit provider install ../thing.wasm --approve; done";
        use_and_upgrade(&project, install, "true");
    }
}

#[test]
fn a_tree_can_share_one_installation() {
    if let Some(project) = tree() {
        let install = "pravo provider install --mirror ~/.terraform.d/plugins";
        use_and_upgrade(
            &project,
            &format!("{install} thing.wasm --approve"),
            install,
        );
    }
}

#[test]
fn a_relative_grant_reaches_the_unit_and_a_refusal_has_a_portable_command() {
    let Some((project, _)) = Project::new("tofu", "test/probe").zip(program("terragrunt")) else {
        return;
    };
    project.declare(
        r#"variable "unit" {}
resource "probe_job" "a" {
  steps = formatlist("%s ${var.unit}/%s", ["read", "read", "read", "write", "write"], ["app.conf", "a.tfvars", "../shared/a", "terragrunt.hcl", "pravo.lock"])
}
output "results" { value = join(",", probe_job.a.results) }"#,
    );
    project.sandbox.write(
        "unit/terragrunt.hcl",
        "inputs = { unit = get_terragrunt_dir() }",
    );
    let script = format!(
        "export HOME=$PWD/home; mv main.tf unit; cd unit; printf text | tee app.conf a.tfvars; \
         pravo provider install {:?} --approve; terragrunt run --tf-forward-stdout -- apply -auto-approve -no-color",
        guest::component("probe")
    );
    let advice = |path| {
        format!(
            r#"--allow 'fs: [{{path: ".", access: "write"}}, {{path: "{path}", access: "read"}}]'"#
        )
    };
    project.shell(&script).exits(0).prints(&[
        "text,failed,failed,failed,failed",
        &advice("a.tfvars"),
        &advice("../shared"),
    ]);
}
