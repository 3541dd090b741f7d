//! What pipelines run besides a plan and an apply, and what they copy from the output.

use serde_json::{Value as Json, json};

use super::*;

const ONE: &str = r#"resource "terraform_data" "a" {}"#;

fn applied(main: &str) -> Checkout {
    let checkout = Checkout::with(main);
    checkout.ok("init");
    checkout.ok(APPLY);
    checkout
}

#[test]
fn validation_needs_no_backend_and_no_workspace() {
    for backend in [
        "cloud {\norganization = \"acme\"\nworkspaces { tags = [\"network\"] }\n}",
        "backend \"remote\" {\nworkspaces { prefix = \"network-\" }\n}",
        "backend \"s3\" {}",
    ] {
        let checkout = Checkout::with(&format!("terraform {{\n{backend}\n}}\n{ONE}"));
        for line in ["get", "init -backend=false", "validate", "validate -json"] {
            checkout.ok(line);
        }
    }
}

#[test]
fn a_module_with_configuration_aliases_is_valid_but_cannot_be_planned() {
    let checkout = Checkout::with(
        r#"
terraform {
  required_providers {
    random = { source = "hashicorp/random", configuration_aliases = [random.replica] }
  }
}
resource "random_pet" "a" { provider = random.replica }"#,
    );
    checkout.ok("init -backend=false");
    checkout.ok("validate");
    checkout.refuses(
        "plan",
        "needs a configuration for the provider random.replica",
    );
}

#[test]
fn a_dry_run_removes_nothing_and_a_concise_plan_lists_no_reads() {
    let checkout = applied(ONE);
    assert_eq!(
        checkout.ok("state rm -dry-run terraform_data.a"),
        "Would remove terraform_data.a\n"
    );
    checkout.refuses(
        "state rm -dry-run terraform_data.b",
        "no object at terraform_data.b",
    );
    assert_eq!(checkout.ok("state list"), "terraform_data.a\n");
    assert!(checkout.ok("plan").contains("Refreshing state"));
    let concise = checkout.ok("plan -concise");
    let start =
        format!("Graph: planned 0 of 1, 1 unchanged and skipped, 1 refreshed.\n\n{NO_CHANGES}");
    assert!(concise.starts_with(&start), "{concise}");
    checkout.ok("providers lock -platform=darwin_arm64");
}

#[test]
fn a_plan_has_the_same_json_after_it_was_applied() {
    let resource = |name: &str, input: &str| {
        format!("resource \"terraform_data\" \"{name}\" {{ input = \"{input}\" }}\n")
    };
    let outputs = |value: &str| {
        format!("output \"changed\" {{ value = \"{value}\" }}\noutput \"same\" {{ value = 1 }}\n")
    };
    let before = ["kept", "changed", "removed", "old"].map(|name| resource(name, name));
    let checkout = applied(&(before.concat() + &outputs("before")));
    let after = [
        ("kept", "kept"),
        ("changed", "other"),
        ("added", "added"),
        ("new", "old"),
    ];
    let moved = "moved {\nfrom = terraform_data.old\nto = terraform_data.new\n}\noutput \"new\" { value = 2 }\n";
    let main =
        after.map(|(name, input)| resource(name, input)).concat() + &outputs("after") + moved;
    checkout.0.write("main.tf", &main);
    checkout.ok("plan -out=saved");
    let show = || serde_json::from_str::<Json>(&checkout.ok("show -json saved")).unwrap();
    let planned = show();
    assert_eq!(
        planned["output_changes"]["changed"]["before"],
        json!("before")
    );
    checkout.ok("apply saved");
    assert_eq!(show(), planned);
    checkout.refuses("apply saved", "already applied");
    checkout.0.write("main.tf", main + ONE);
    checkout.refuses("show -json saved", "main.tf changed");
}

#[test]
fn the_addresses_in_a_plan_work_in_moved_blocks_and_targets() {
    let database = r#"resource "terraform_data" "db" { for_each = toset(["eu.1"]) }"#;
    let checkout = applied(database);
    checkout.0.write("stage/main.tf", database);
    checkout.0.write(
        "main.tf",
        "module \"stage\" {\nfor_each = toset([\"prod\"])\nsource = \"./stage\"\n}",
    );
    let (old, new) = (
        r#"terraform_data.db["eu.1"]"#,
        r#"module.stage["prod"].terraform_data.db["eu.1"]"#,
    );
    checkout.linked("plan -out=saved").exits(0).prints(&[
        &format!("# {old} will be destroyed\n"),
        &format!("# {new} will be created\n  + resource \"terraform_data\" \"db\" {{"),
    ]);
    checkout
        .linked("show saved")
        .prints(&[&format!("# {old} will be destroyed"), new]);
    checkout
        .linked(&format!("plan '-target={new}'"))
        .prints(&["1 to add, 0 to change, 0 to destroy"])
        .says(&["Note: -target or -exclude"]);
    checkout.0.write(
        "moved.tf",
        format!("moved {{\nfrom = {old}\nto = {new}\n}}"),
    );
    checkout
        .linked(APPLY)
        .exits(0)
        .prints(&[&format!("# {old} has moved to {new}")]);
    checkout
        .linked("destroy -auto-approve")
        .prints(&[&format!("{new}: Destroying")]);
}

#[test]
fn advice_names_terraforms_commands() {
    let checkout = Checkout::with(r#"resource "random_pet" "a" {}"#);
    checkout.refuses("plan", "terraform init");
}

#[test]
fn validation_covers_the_values_that_nothing_uses() {
    let call = |argument| format!("module \"m\" {{\nsource = \"./m\"\n{argument}\n}}");
    for (root, module) in [
        ("locals { x = terraform_data.a.nope }".to_owned(), ""),
        (call("x = terraform_data.a.nope"), r#"variable "x" {}"#),
        (call(""), r#"output "x" { value = terraform_data.a.nope }"#),
    ] {
        let checkout = Checkout::with(&format!("{ONE}\n{root}"));
        checkout.0.write("m/main.tf", format!("{ONE}\n{module}"));
        checkout.ok("init -backend=false");
        checkout.refuses("validate", "has no attribute");
    }
}

#[test]
fn a_script_that_looks_like_a_command_for_a_runner_keeps_its_value() {
    let checkout = applied(
        r#"
resource "terraform_data" "a" { input = "set -e\necho $${x##[0-9]}\n" }
output "plain" { value = "set -e\necho\n" }
output "script" { value = terraform_data.a.input }"#,
    );
    let quoted = r#""set -e\necho ${x##\u005b0-9]}\n""#;
    assert_eq!(
        checkout.ok("output"),
        format!("plain = <<EOT\nset -e\necho\n\nEOT\nscript = {quoted}\n")
    );
    assert!(checkout.ok("state show terraform_data.a").contains(quoted));
    assert_eq!(
        checkout.ok("output -raw script"),
        "set -e\necho ${x##[0-9]}\n"
    );
}

#[test]
fn the_program_behind_the_wrapper_of_a_setup_action_can_be_replaced() {
    let checkout = Checkout::new();
    for (name, product) in [("terraform-bin", "Terraform v"), ("tofu-bin", "OpenTofu v")] {
        let script = format!("ln -s \"$(command -v pravo)\" {name} && ./{name} version");
        checkout.shell(&script).exits(0).prints(&[product]);
    }
}
