//! Importing into a project, and exporting from it.

use std::os::unix::fs::PermissionsExt as _;

use serde_json::json;

use super::Project;

const MAIN: &str = r#"
variable "nothing" {
  type    = string
  default = null
}
resource "terraform_data" "first" {
  input            = { set = toset(["eu", "a.b"]), map = tomap({ x = 1 }), list = tolist([]), secret = sensitive("s") }
  triggers_replace = tolist(["one"])
  lifecycle { create_before_destroy = true }
}
resource "terraform_data" "typed_null" { input = var.nothing }
resource "terraform_data" "counted" {
  count = 2
  input = values(module.site)[count.index].id
}
module "site" {
  source   = "./site"
  for_each = toset(["eu", "a.b"])
  parent   = terraform_data.first.id
}
output "set" { value = terraform_data.first.output.set }
output "ids" { value = tolist(terraform_data.counted[*].id) }
output "none" { value = null }
output "secret" {
  value     = terraform_data.first.input.secret
  sensitive = true
}
"#;

const SITE: &str = r#"
variable "parent" {}
resource "terraform_data" "page" { input = var.parent }
output "id" { value = terraform_data.page.id }
"#;

fn applied(main: &str) -> Option<Project> {
    let project = Project::new(&[("main.tf", main), ("site/main.tf", SITE)])?;
    project.terraform("init");
    project.terraform("apply -auto-approve");
    project.pravo("init").exits(0);
    Some(project)
}

fn summary(project: &Project) -> String {
    project
        .terraform("plan")
        .stdout
        .lines()
        .find(|line| line.starts_with("Plan: "))
        .unwrap()
        .to_owned()
}

#[test]
fn a_project_goes_to_pravo_and_back_with_empty_plans() {
    let Some(project) = applied(MAIN) else { return };
    let original = project.state("terraform.tfstate");
    let source = format!(
        "Importing the Terraform state terraform.tfstate, serial {}.",
        original["serial"]
    );
    project
        .pravo("state import-tfstate")
        .exits(0)
        .says(&[&source, "6 imported"]);
    project.prints("plan", &["No changes"]);

    project.pravo("state export-tfstate same.tfstate").exits(0);
    let same = project.state("same.tfstate");
    assert_eq!(
        (&same["outputs"], &same["lineage"]),
        (&original["outputs"], &original["lineage"])
    );
    for (exported, written) in same["resources"]
        .as_array()
        .unwrap()
        .iter()
        .zip(original["resources"].as_array().unwrap())
    {
        // An export leaves out the fields that have their defaults.
        let mut written = written.clone();
        written["instances"]
            .as_array_mut()
            .unwrap()
            .iter_mut()
            .for_each(|instance| {
                instance.as_object_mut().unwrap().retain(|name, value| {
                    *value != json!([]) && (name != "identity_schema_version" || *value != 0)
                })
            });
        assert_eq!(*exported, written);
    }

    project.edit("main.tf", r#"tolist(["one"])"#, r#"toset([10, 9])"#);
    project.edit(
        "main.tf",
        r#"for_each = toset(["eu", "a.b"])"#,
        r#"for_each = toset(["eu", "0", "x"])"#,
    );
    project.pravo("apply --auto-approve").exits(0);
    project.prints("plan", &["No changes"]);
    project
        .pravo("state export-tfstate terraform.tfstate")
        .exits(1)
        .says(&["terraform.tfstate already exists"]);
    project
        .pravo("state export-tfstate --overwrite main.tf")
        .exits(1)
        .says(&["is not a Terraform state"]);
    project
        .pravo("state export-tfstate --overwrite same.tfstate")
        .exits(0)
        .says(&["7 exported"]);
    assert_eq!(
        project
            .sandbox
            .path()
            .join("same.tfstate")
            .metadata()
            .unwrap()
            .permissions()
            .mode()
            & 0o777,
        0o600
    );
    assert_eq!(project.state("terraform.tfstate"), original);
    project.terraform("state push same.tfstate");
    project.terraform("plan -detailed-exitcode");
}

#[test]
fn pending_moves_and_deletions_survive_both_ways() {
    const BEFORE: &str = r#"
resource "terraform_data" "old" { input = 2 }
resource "terraform_data" "gone" { input = terraform_data.old.id }
resource "terraform_data" "kept" {}
resource "terraform_data" "broken" {}
module "site" {
  source = "./site"
  count  = 1
  parent = 1
}
"#;
    const AFTER: &str = r#"
resource "terraform_data" "new" { input = 2 }
resource "terraform_data" "broken" {}
resource "terraform_data" "dependent" { count = terraform_data.new.output }
moved {
  from = terraform_data.old
  to   = terraform_data.new
}
removed {
  from = terraform_data.kept
  lifecycle { destroy = false }
}
"#;
    let Some(project) = applied(BEFORE) else {
        return;
    };
    project.terraform("taint terraform_data.broken");
    let mut edited = project.state("terraform.tfstate");
    let deposed = json!({"deposed": "0badcafe", "schema_version": 0, "attributes": {"id": "d"}});
    edited["resources"][0]["instances"]
        .as_array_mut()
        .unwrap()
        .push(deposed);
    project
        .sandbox
        .write("terraform.tfstate", edited.to_string());
    project.sandbox.write("main.tf", AFTER);
    let expected = summary(&project);
    assert_eq!(expected, "Plan: 3 to add, 0 to change, 4 to destroy.");

    project.pravo("state import-tfstate").exits(0).says(&[
        "does not declare these objects",
        "module.site[0].terraform_data.page",
        "5 imported",
    ]);
    project.prints(
        "plan",
        &["3 to add, 0 to change, 4 to destroy", "terraform_data.old"],
    );
    project
        .pravo("state export-tfstate --overwrite terraform.tfstate")
        .exits(0)
        .says(&["5 exported"]);
    assert_eq!(summary(&project), expected);
    project.pravo("state import-tfstate").exits(0);
    project.pravo("apply --auto-approve").exits(0);
    project
        .pravo("state export-tfstate --overwrite terraform.tfstate")
        .exits(0)
        .says(&["4 exported"]);
    project.terraform("plan -detailed-exitcode");
}

#[test]
fn a_project_is_imported_completely_or_not_at_all() {
    let Some(project) = applied("resource \"terraform_data\" \"a\" {}\n") else {
        return;
    };
    let mut edited = project.state("terraform.tfstate");
    let provider = r#"provider["registry.terraform.io/hashicorp/aws"].west"#;
    let foreign = json!({"mode": "managed", "type": "aws_vpc", "name": "v", "provider": provider, "instances": [{"attributes": {"id": "v"}}]});
    edited["resources"].as_array_mut().unwrap().push(foreign);
    project
        .sandbox
        .write("terraform.tfstate", edited.to_string());
    project.pravo("state import-tfstate").exits(1).says(&[
        "aws_vpc.v was left out",
        provider,
        "nothing was imported",
    ]);
    assert_eq!(project.sandbox.read("pravo.state"), None);
}

#[test]
fn cue_takes_an_object_only_by_its_full_address_and_keeps_it_from_terraform() {
    const CUE: &str = r#"package demo
import "pravo.dev/providers/hashicorp/random"
$terraform: {}
$random: random.#Provider
pet: $random.#Resource.random_pet
"#;
    let provider = r#"provider["registry.terraform.io/hashicorp/random"]"#;
    let instance = json!({"attributes": {"id": "calm-otter", "length": 2, "separator": "-"}});
    let pet = json!({"mode": "managed", "type": "random_pet", "name": "pet", "provider": provider, "instances": [instance]});
    let tfstate = json!({"version": 4, "resources": [pet]}).to_string();
    let Some(project) = Project::new(&[
        ("main.tf", "provider \"random\" {}\n"),
        ("main.cue", CUE),
        ("terraform.tfstate", &tfstate),
    ]) else {
        return;
    };
    project.pravo("init").exits(0);
    project
        .pravo("state import-tfstate")
        .exits(0)
        .says(&["does not declare these objects"]);
    project.prints("plan", &["1 to add, 0 to change, 1 to destroy"]);
    project.edit(
        "main.cue",
        "random_pet\n",
        "random_pet & {$from: \"random_pet.pet\"}\n",
    );
    project.prints("apply --auto-approve", &["0 added, 0 changed, 0 destroyed"]);
    project
        .pravo("state export-tfstate out.tfstate")
        .exits(1)
        .says(&["pet cannot be exported: it is declared in CUE"]);
    project
        .pravo("state export-tfstate out.tfstate --exclude pet")
        .exits(0)
        .says(&["0 exported"]);
}

#[test]
fn terraform_destroys_exported_objects_in_order_when_their_blocks_are_gone() {
    const CHAIN: &str = r#"
resource "terraform_data" "a" { input = "other.tfstate" }
data "terraform_remote_state" "between" {
  backend = "local"
  config  = { path = terraform_data.a.output }
}
module "site" {
  source = "./site"
  count  = 1
  parent = data.terraform_remote_state.between.outputs
}
resource "terraform_data" "z" { depends_on = [module.site] }
"#;
    let Some(project) = Project::new(&[
        ("main.tf", CHAIN),
        ("site/main.tf", SITE),
        ("other.tfstate", r#"{"version": 4}"#),
    ]) else {
        return;
    };
    for line in [
        "init",
        "apply --auto-approve",
        "state export-tfstate terraform.tfstate",
    ] {
        project.pravo(line).exits(0);
    }
    project.sandbox.write("main.tf", "");
    let stdout = project.terraform("apply -auto-approve -no-color").stdout;
    let steps = stdout
        .lines()
        .filter_map(|line| line.split_once(": Destr"))
        .map(|(address, _)| address);
    let order = [
        "terraform_data.z",
        "module.site[0].terraform_data.page",
        "terraform_data.a",
    ];
    assert_eq!(
        Vec::from_iter(steps),
        order.map(|address| [address; 2]).concat()
    );
}

#[test]
fn an_export_never_replaces_what_terraform_has_done_since() {
    let Some(project) = applied("resource \"terraform_data\" \"a\" { input = 1 }\n") else {
        return;
    };
    project.pravo("state import-tfstate").exits(0);
    project.sandbox.write(
        "empty.tfstate",
        json!({"version": 4, "lineage": "other", "serial": 99}).to_string(),
    );
    project.pravo("state import-tfstate empty.tfstate").exits(0);
    project.edit("main.tf", "input = 1", "count = 2");
    project.terraform("apply -auto-approve");
    project
        .pravo("state export-tfstate --overwrite terraform.tfstate")
        .exits(1)
        .says(&["Terraform has changed it since"]);
    project.terraform("apply -auto-approve -state=other.tfstate");
    project
        .pravo("state export-tfstate --overwrite other.tfstate")
        .exits(1)
        .says(&["it has another lineage"]);
}

#[test]
fn a_second_import_does_not_bring_back_what_pravo_has_let_go() {
    let Some(project) = applied(
        "resource \"terraform_data\" \"kept\" {}\nresource \"terraform_data\" \"gone\" {}\n",
    ) else {
        return;
    };
    project.pravo("state import-tfstate").exits(0);
    project.pravo("state rm terraform_data.gone").exits(0);
    project.edit("main.tf", "resource \"terraform_data\" \"gone\" {}", "");
    project
        .pravo("state import-tfstate")
        .exits(1)
        .says(&["pravo has already taken this state over"]);
    project.pravo("plan --detailed-exitcode").exits(0);
}
