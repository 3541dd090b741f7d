//! The options that OpenTofu has added to Terraform's commands.

use super::*;

const MAIN: &str = r##"
variable "release" { default = 1 }
variable "token" {
  default   = "correct-horse"
  sensitive = true
}
resource "terraform_data" "secret" { triggers_replace = "${var.token}-${var.release}" }
resource "terraform_data" "keyed" { for_each = toset(["a#b", "c"]) }
output "token" {
  value     = var.token
  sensitive = true
}
"##;

fn initialised() -> Checkout {
    let checkout = Checkout::with(MAIN);
    checkout.ok("init");
    checkout
}

#[test]
fn sensitive_values_are_shown_only_on_request() {
    let checkout = initialised();
    checkout.ok(APPLY);
    checkout.ok("plan -var release=2 -out saved");
    for (command, operand) in [
        ("plan", "-var release=2"),
        ("show", "-plan saved"),
        ("show", "-state"),
        ("output", ""),
        ("state show", "terraform_data.secret"),
    ] {
        let hidden = checkout.ok(&format!("{command} {operand}"));
        assert!(!hidden.contains("correct-horse"), "{hidden}");
        let shown = checkout.ok(&format!("{command} -show-sensitive {operand}"));
        assert!(shown.contains("correct-horse"), "{command}: {shown}");
    }
    assert_eq!(
        checkout.ok("show -json -plan=saved"),
        checkout.ok("show -json saved")
    );
    checkout.refuses("show -state -plan saved", "exclude each other");
}

#[test]
fn every_command_takes_variables() {
    let checkout = initialised();
    checkout.ok("workspace select -var=release=2 -or-create=true dev");
    assert_eq!(checkout.ok("workspace show"), "dev\n");
    checkout.ok(APPLY);
    for command in ["taint", "untaint", "state rm"] {
        checkout.ok(&format!("{command} -var release=2 terraform_data.secret"));
    }
}

#[test]
fn files_list_the_targets_and_the_exclusions() {
    let checkout = initialised();
    let addresses = "\u{feff}# a comment\r\n\r\n  terraform_data.keyed[\"a#b\"]  # another\r\n";
    checkout.0.write("addresses", addresses);
    checkout
        .linked("plan -target-file addresses")
        .prints(&[r#"keyed["a#b"]"#, "Plan: 1 to add"]);
    checkout
        .linked("plan -exclude-file=addresses")
        .prints(&["Plan: 2 to add"]);

    checkout.0.write("empty", "# nothing\n");
    checkout
        .linked("plan -exclude-file=empty")
        .prints(&["Plan: 3 to add"]);
    checkout.refuses(
        "apply -auto-approve -target-file=empty",
        "no address to target",
    );
    checkout.refuses("plan -target-file=missing", "cannot read missing");
}

#[test]
fn the_state_is_searched_for_an_id() {
    let checkout = initialised();
    checkout.ok(APPLY);
    let shown = checkout.ok("state show terraform_data.secret");
    let id_line = shown
        .lines()
        .find(|line| line.trim().starts_with("id "))
        .unwrap();
    let id = id_line.split('"').nth(1).unwrap();

    assert_eq!(
        checkout.ok(&format!("state list -id={id}")),
        "terraform_data.secret\n"
    );
    assert_eq!(
        checkout.ok(&format!("state list -id {id} terraform_data.keyed")),
        ""
    );
}
