//! Terragrunt, Conftest and terraform-exec, with pravo in Terraform's place.

use pravo_tests::support::parts::program;
use pravo_tests::support::sandbox::repository;

use super::*;

const UNIT: &str = r#"
variable "names" { type = list(string) }
resource "terraform_data" "a" { input = var.names }
output "names" { value = terraform_data.a.output }
"#;

const OPT_OUT: &str = "TG_NO_DEPENDENCY_FETCH_OUTPUT_FROM_STATE=true";

#[test]
fn terragrunt_runs_three_units_in_order() {
    let (Some(_), Some(moto)) = (program("terragrunt"), Server::moto()) else {
        return;
    };
    let checkout = Checkout::new();
    checkout.0.write("module/main.tf", UNIT);
    checkout.0.write(
        "bin/wrapper",
        "#!/bin/sh\n\"${0%/*}/terraform\" \"$@\"\nexit $?\n",
    );
    checkout.shell("chmod +x bin/wrapper").exits(0);
    checkout.0.write(
        "root.hcl",
        format!(
            r#"
terraform {{ source = "../module" }}
remote_state {{
  backend = "s3"
  generate = {{ path = "backend.tf", if_exists = "overwrite" }}
  config = {{
    key = "${{path_relative_to_include()}}/state"
    {}
  }}
}}"#,
            bucket(&moto)
        ),
    );
    let unit = |name: &str, body: &str| {
        checkout.0.write(
            &format!("{name}/terragrunt.hcl"),
            format!("include {{ path = \"../root.hcl\" }}\n{body}"),
        )
    };
    unit("net", r#"inputs = { names = ["net"] }"#);
    for (name, before) in [("db", "net"), ("app", "db")] {
        unit(
            name,
            &format!(
                r#"
dependency "before" {{ config_path = "../{before}" }}
inputs = {{ names = concat(dependency.before.outputs.names, ["{name}"]) }}"#
            ),
        );
    }
    let with_variables = |variables: &str, line: &str| {
        checkout.shell(&format!(
            "AWS_ENDPOINT_URL={} AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=test \
             TG_TF_PATH=$PWD/bin/wrapper TG_NON_INTERACTIVE=true {variables} terragrunt run {line}",
            moto.url()
        ))
    };
    let terragrunt = |line: &str| with_variables(OPT_OUT, line);
    terragrunt("--all apply").exits(0);
    checkout.shell("rm -r */.terragrunt-cache").exits(0);
    terragrunt("--working-dir app -- output -json names")
        .exits(0)
        .prints(&[r#"["net","db","app"]"#]);
    let plans = terragrunt("--all -- plan -detailed-exitcode").exits(0);
    assert_eq!(plans.stdout.matches(NO_CHANGES).count(), 3);

    // Newer versions read the states of dependencies without being told to.
    let flag = "--no-dependency-fetch-output-from-state";
    for (variables, option) in [
        ("", ""),
        ("", "--dependency-fetch-output-from-state=false"),
        (OPT_OUT, &format!("{flag}=false")),
    ] {
        with_variables(variables, &format!("--working-dir net {option} -- plan"))
            .exits(1)
            .says(&["outdated outputs", OPT_OUT]);
    }
    with_variables("", &format!("--working-dir net {flag} -- plan")).exits(0);

    let destroyed = terragrunt("--all destroy").exits(0);
    assert_eq!(
        destroyed.stdout.matches("Resources: 1 destroyed").count(),
        3
    );
}

#[test]
fn a_unit_is_recognised_even_if_terragrunt_is_not_among_the_callers() {
    let checkout = Checkout::new();
    checkout
        .0
        .write("main.tf", r#"resource "terraform_data" "a" {}"#);
    checkout.linked("init").exits(0);
    checkout.0.write("terragrunt.hcl", "");
    checkout
        .linked("apply -auto-approve")
        .exits(1)
        .says(&["outdated outputs"]);
    checkout
        .shell(&format!("{OPT_OUT} bin/terraform apply -auto-approve"))
        .exits(0);
}

#[test]
fn conftest_sees_a_deletion() {
    if program("conftest").is_none() {
        return;
    }
    let checkout = Checkout::with(r#"resource "terraform_data" "db" {}"#);
    checkout.0.write(
        "policy/keep.rego",
        r#"package main
deny contains change.address if {
  some change in input.resource_changes
  "delete" in change.change.actions
}"#,
    );
    let check = |options: &str| {
        checkout.ok(&format!("plan -out=plan.bin {options}"));
        checkout.ok("show -json plan.bin > plan.json");
        checkout.shell("conftest test plan.json")
    };
    checkout.ok("init");
    check("").exits(0);
    checkout.ok("apply plan.bin");
    checkout.linked("plan").prints(&["Refreshing state..."]);
    check("-destroy").exits(1).prints(&["terraform_data.db"]);
    checkout.0.write(
        "main.tf",
        r#"
resource "terraform_data" "main" { count = 1 }
moved {
  from = terraform_data.db
  to   = terraform_data.main[0]
}"#,
    );
    check("-destroy")
        .exits(1)
        .prints(&["terraform_data.main[0]"]);
}

#[test]
fn terraform_exec_drives_a_project() {
    if program("go").is_none() {
        return;
    }
    let checkout = Checkout::with(UNIT);
    checkout.0.write("terraform.tfvars", r#"names = ["a"]"#);
    let source = repository().join("tests/tfexec");
    checkout
        .shell(&format!(
            "CGO_ENABLED=0 go -C '{}' run . \"$PWD\"",
            source.display()
        ))
        .exits(0)
        .prints(&[
            "version 1.15.5\n",
            "valid true\n",
            "changes true\n",
            "terraform_data.a [create]\n",
            "output [a]\n",
            "tainted true\n",
            "workspaces [default dev] dev\n",
            "changes false\n",
        ]);
}

#[test]
fn the_interrupt_that_terragrunt_repeats_cancels_nothing() {
    let checkout = Checkout::with(
        r#"
resource "terraform_data" "slow" {
  provisioner "local-exec" { command = "echo started; sleep 20" }
}"#,
    );
    checkout
        .shell("PRAVO_INIT_APPROVE=true bin/terraform init")
        .exits(0);

    // A terminal signals pravo directly, and Terragrunt does so again after its fixed delay.
    let script = "bin/terraform apply -auto-approve > log &
        until grep -q ': started' log; do kill -0 $! || exit 9; sleep 0.1; done
        kill -INT $!; sleep 15; kill -INT $!; wait $!";
    checkout
        .shell(script)
        .exits(0)
        .says(&["Ignoring this interrupt"]);
    checkout.ok(IS_CURRENT);
}
