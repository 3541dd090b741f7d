//! The command line and the exit codes.

use super::*;

const TWO: &str = r#"
variable "text" { default = "a" }
resource "terraform_data" "a" {
  count = 2
  input = var.text
}
output "text" { value = var.text }
"#;

#[test]
fn the_lines_that_tools_send_are_accepted() {
    let checkout = Checkout::with(TWO);
    for line in [
        "init -upgrade=false",
        "init -backend=true -get=true -no-color -input=false",
        "workspace show",
        "plan -refresh -out plan.bin",
        "-chdir=. plan -parallelism=10 -lock=true -lock-timeout=0s",
        "apply -refresh=true plan.bin",
        IS_CURRENT,
    ] {
        checkout.ok(line);
    }
    checkout
        .linked("-version")
        .prints(&["Terraform v1.15.5\n", "This is pravo"]);
    checkout
        .shell("PRAVO_AS_TERRAFORM=1 pravo plan")
        .prints(&[NO_CHANGES]);
    checkout
        .0
        .pravo("plan")
        .prints(&["The specification matches the state."]);
    checkout
        .shell("TF_CLI_ARGS_plan='-var text=b' bin/terraform plan -detailed-exitcode")
        .exits(2);
    checkout
        .shell("TF_CLI_ARGS_plan=-destroy bin/terraform plan -destroy=false")
        .prints(&[NO_CHANGES]);

    checkout.0.write(".terraform-version", "1.17.0");
    checkout
        .linked("version -json")
        .prints(&["1.17.0", "format_version"]);
}

#[test]
fn anything_else_is_refused_and_changes_nothing() {
    let checkout = Checkout::with(TWO);
    checkout.ok("init");
    checkout.ok(APPLY);
    for (line, reason) in [
        ("login", "use Terraform itself"),
        ("plan -json", "show -json FILE"),
        ("plan -policies rules", "cannot enforce Terraform Policy"),
        ("apply -policies=rules", "cannot enforce Terraform Policy"),
        (
            "state mv -dry-run terraform_data.a terraform_data.b",
            "does not support -dry-run",
        ),
        (
            "destroy -auto-approve -refresh-only",
            "does not support -refresh-only",
        ),
        (
            "apply -auto-approve -refresh-only -destroy",
            "does not support -destroy",
        ),
        ("destroy -auto-approve=false", "Use -auto-approve"),
        ("destroy -auto-approve=no", "must be true or false"),
        ("destroy -auto-approve other", "unexpected argument"),
        ("plan -parallelism=0", "from 1 to 1000"),
        ("force-unlock -force 1", "is not locked"),
    ] {
        checkout.refuses(line, reason);
    }
    checkout
        .shell("PRAVO_APPROVALS=. bin/terraform output")
        .exits(1)
        .says(&["run pravo plan instead"]);
    checkout
        .shell("TG_DEPENDENCY_FETCH_OUTPUT_FROM_STATE=true bin/terraform plan")
        .exits(1)
        .says(&["outdated outputs"]);
    checkout.ok(IS_CURRENT);
    checkout.0.write("tofu", "mine");
    checkout
        .0
        .pravo("link tofu")
        .exits(1)
        .says(&["already exists"]);
}

#[test]
fn records_are_tainted_removed_and_imported() {
    let checkout = Checkout::with(TWO);
    checkout.ok("init");
    checkout.ok(APPLY);
    checkout.ok("taint 'terraform_data.a[1]'");
    checkout
        .linked("plan")
        .prints(&["Plan: 1 to add, 0 to change, 1 to destroy."]);
    checkout.ok("untaint 'terraform_data.a[1]'");
    checkout.ok("taint -allow-missing terraform_data.b");
    checkout.ok(IS_CURRENT);
    checkout.ok("state mv 'terraform_data.a[1]' terraform_data.b");
    checkout.ok("state rm terraform_data.b");
    checkout
        .linked("import 'terraform_data.a[1]' id")
        .exits(0)
        .prints(&["Plan: 1 to import, 0 to add, 0 to change"]);
}

#[test]
fn plans_refresh_and_a_refresh_changes_no_object() {
    let checkout = Checkout::with(TWO);
    checkout.0.write(
        "file.tf",
        "resource \"local_file\" \"f\" {\nfilename = \"out/f\"\ncontent = \"a\"\n}",
    );
    checkout
        .shell("PRAVO_INIT_APPROVE=true bin/terraform init")
        .exits(0);
    checkout.ok(APPLY);
    checkout.0.write("more.tf", "output \"more\" { value = 1 }");
    checkout.ok("apply -refresh-only -auto-approve");
    checkout.shell("rm out/f").exits(0);
    checkout.linked(IS_CURRENT).exits(2);
    checkout.ok("plan -refresh-only");
    checkout
        .linked("plan -refresh-only -detailed-exitcode")
        .exits(2);
    checkout.refuses("apply -refresh-only", "not approved");
    checkout.ok("plan -refresh=false -detailed-exitcode");
    checkout.ok("apply -refresh-only -auto-approve");
    checkout
        .linked("plan -refresh=false -detailed-exitcode")
        .exits(2);
    assert_eq!(checkout.0.read("out/f"), None);
}

#[test]
fn commands_need_approval_and_follow_the_parallelism() {
    let checkout = Checkout::with(
        r#"
resource "terraform_data" "a" {
  count = 3
  provisioner "local-exec" { command = "mkdir busy && sleep 0.2 && rmdir busy" }
}"#,
    );
    checkout.refuses("init -input=false", "PRAVO_INIT_APPROVE=true");
    checkout
        .shell("PRAVO_INIT_APPROVE=true bin/terraform init")
        .exits(0)
        .prints(&["mkdir busy"]);
    checkout.ok("init -input=false");
    checkout.ok("apply -auto-approve -parallelism=1");
}

#[test]
fn also_at_is_passed_on() {
    let checkout = Checkout::with(TWO);
    checkout.ok("init");
    for line in ["plan -also-at=typo", "destroy -auto-approve -also-at typo"] {
        checkout.refuses(line, ": -also-at typo matches no provider instance");
    }
}

#[test]
fn minimal_refresh_lets_plans_skip() {
    let checkout = Checkout::with(TWO);
    checkout.ok("init");
    checkout.ok("apply -auto-approve -minimal-refresh");
    for (line, graph) in [
        (
            "bin/terraform plan -minimal-refresh -refresh=true",
            "2 not read.",
        ),
        (
            "PRAVO_REFRESH_ALL=true bin/terraform plan -minimal-refresh",
            "2 not read.",
        ),
        ("bin/terraform plan -minimal-refresh=false", "2 refreshed."),
        (
            "TF_CLI_ARGS_plan=-minimal-refresh bin/terraform plan -refresh=all",
            "2 refreshed.",
        ),
        (
            "PRAVO_REFRESH_ALL=false bin/terraform apply -refresh=all",
            "2 refreshed.",
        ),
    ] {
        checkout.shell(line).exits(0).prints(&[NO_CHANGES, graph]);
    }
    for command in ["plan -refresh=false", "apply -refresh-only", "refresh"] {
        let line = format!("bin/terraform {command} -minimal-refresh");
        checkout.shell(&line).exits(1).says(&["exclude each other"]);
    }
    checkout.ok("plan -destroy -minimal-refresh -out=saved");
    checkout.ok("apply -minimal-refresh saved");
}

#[test]
fn a_variable_lets_plans_skip() {
    let checkout = Checkout::with(TWO);
    checkout.ok("init");
    checkout.ok(APPLY);
    for (variable, graph) in [
        ("", "2 refreshed."),
        ("PRAVO_REFRESH_ALL=true", "2 refreshed."),
        ("PRAVO_REFRESH_ALL=false", "2 not read."),
    ] {
        let line = format!("{variable} bin/terraform plan -refresh=true");
        checkout.shell(&line).exits(0).prints(&[NO_CHANGES, graph]);
    }
    checkout
        .shell("PRAVO_REFRESH_ALL=sometimes bin/terraform plan")
        .exits(1)
        .says(&["PRAVO_REFRESH_ALL must be true or false"]);
}

#[test]
fn two_saved_plans_apply_although_both_have_read_everything() {
    let checkout = Checkout::with(
        r#"
variable "texts" {
  type    = list(string)
  default = ["old", "old"]
}
resource "terraform_data" "all" {
  count = 2
  input = var.texts[count.index]
}
output "texts" { value = terraform_data.all[*].output }
"#,
    );
    for line in [
        "init",
        APPLY,
        r#"plan -var 'texts=["new","old"]' -out first"#,
        r#"plan -var 'texts=["old","new"]' -out second"#,
        "apply first",
        "show -json second",
        "apply -lock-timeout=1m second",
        r#"plan -var 'texts=["new","new"]' -detailed-exitcode"#,
    ] {
        checkout.ok(line);
    }
}

#[test]
fn sharing_says_that_a_formerly_synced_state_is_already_in_the_backend() {
    let checkout = Checkout::with(
        "terraform {\nbackend \"local\" { path = \"shared.tfstate\" }\n}\n\
         resource \"terraform_data\" \"a\" {}",
    );
    let script =
        format!("export PRAVO_SYNC_TFSTATE=true && bin/terraform init && bin/terraform {APPLY}");
    checkout.shell(&script).exits(0);
    checkout.0.pravo("state sync-tfstate --off").exits(0);

    checkout.0.pravo("state share").exits(1).says(&[
        "pravo's state is already next to Terraform's in the backend",
        "pravo state retire-tfstate",
    ]);
    assert_eq!(checkout.0.read("state.cue"), None);

    // The advice works, and the state keeps its records.
    checkout.0.pravo("state retire-tfstate").exits(0);
    checkout.ok(IS_CURRENT);
}

#[test]
fn a_failed_apply_lists_terraforms_addresses() {
    let checkout = Checkout::with(
        r#"
        resource "local_file" "note" {
          for_each = toset(["a"])
          filename = "main.tf/${each.key}"
          content  = "x"
        }
        resource "terraform_data" "next" {
          for_each = toset(["b"])
          input    = local_file.note["a"].id
        }
        "#,
    );
    checkout
        .shell("PRAVO_INIT_APPROVE=true bin/terraform init")
        .exits(0);
    checkout.linked(APPLY).exits(1).prints(&[
        "failed: local_file.note[\"a\"]\n",
        "skipped: terraform_data.next[\"b\"]\n",
    ]);
}
