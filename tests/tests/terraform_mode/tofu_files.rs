//! OpenTofu's `.tofu` files, under each name of the program.

use pravo_tests::support::sandbox::Ran;

use super::{APPLY, Checkout, IS_CURRENT};

fn tofu(checkout: &Checkout, line: &str) -> Ran {
    checkout.shell(&format!("bin/tofu {line}"))
}

/// A project whose object has another input for each program.
fn with_twins() -> Checkout {
    let checkout = Checkout::with(
        "resource \"terraform_data\" \"a\" { input = local.name }\n\
         output \"name\" { value = terraform_data.a.output }",
    );
    checkout.0.write("name.tf", "locals { name = \"from tf\" }");
    checkout
        .0
        .write("name.tofu", "locals { name = \"from tofu\" }");
    checkout.0.pravo("link bin/tofu").exits(0);
    checkout.ok("init");
    checkout
}

#[test]
fn a_module_for_both_programs_can_be_called() {
    let checkout = Checkout::with("module \"store\" { source = \"./store\" }");
    for (name, text) in [
        ("versions.tf", "terraform { required_version = \">= 1.3\" }"),
        (
            "versions.tofu",
            "terraform { required_version = \">= 1.8\" }",
        ),
        ("main.tf", "resource \"terraform_data\" \"a\" {}"),
    ] {
        checkout.0.write(&format!("store/{name}"), text);
    }
    checkout.0.pravo("link bin/tofu").exits(0);
    checkout.ok("init");
    checkout.linked("plan").exits(0).prints(&["1 to add"]);
    tofu(&checkout, "plan").exits(0).prints(&["1 to add"]);
    checkout.0.pravo("plan").exits(0).prints(&["1 to add"]);
    tofu(&checkout, "version").prints(&["OpenTofu v1.11."]);
}

#[test]
fn a_state_keeps_its_files_until_the_others_are_confirmed() {
    let checkout = with_twins();
    tofu(&checkout, APPLY).exits(0);
    tofu(&checkout, "output -raw name").prints(&["from tofu"]);
    for line in ["plan", APPLY, "destroy -auto-approve"] {
        checkout.refuses(line, "would ignore the .tofu files");
    }
    checkout
        .0
        .pravo("plan")
        .exits(1)
        .says(&["PRAVO_TOFU_FILES=true"]);
    checkout
        .shell("PRAVO_TOFU_FILES=true pravo plan --detailed-exitcode")
        .exits(0);
    checkout
        .shell("PRAVO_TOFU_FILES=maybe pravo plan")
        .exits(1)
        .says(&["true or false"]);

    checkout
        .shell(&format!("PRAVO_TOFU_FILES=false bin/terraform {APPLY}"))
        .exits(0);
    checkout.ok(IS_CURRENT);
    checkout.linked("output -raw name").prints(&["from tf"]);
    tofu(&checkout, "plan")
        .exits(1)
        .says(&["would read the .tofu files"]);
}

#[test]
fn an_apply_without_changes_records_the_choice() {
    let checkout = with_twins();
    checkout
        .0
        .write("name.tofu", "locals { name = \"from tf\" }");
    checkout.ok(APPLY);
    checkout
        .shell(&format!("PRAVO_TOFU_FILES=true bin/tofu {APPLY}"))
        .exits(0);
    tofu(&checkout, IS_CURRENT).exits(0);
}

#[test]
fn a_saved_plan_is_for_one_set_of_files() {
    let checkout = with_twins();
    checkout.ok("plan -out saved");
    tofu(&checkout, "apply saved").exits(1).says(&["stale"]);
    checkout.ok("apply saved");
}
