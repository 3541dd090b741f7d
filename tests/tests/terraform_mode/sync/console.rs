//! `console`, compared with Terraform's.

use super::team::Team;
use crate::terraform_mode::APPLY;

const MAIN: &str = r#"
terraform {
  required_providers {
    terraform = { source = "terraform.io/builtin/terraform" }
  }
}
variable "name" { default = "one" }
variable "size" { type = number }
variable "password" {
  default   = "tangerine"
  sensitive = true
}
variable "token" {
  default   = "brief"
  ephemeral = true
}
locals {
  zones = toset(["b", "a"])
  id    = "${var.name}-${random_pet.name.id}"
}
resource "random_pet" "name" {}
resource "random_password" "login" { length = 12 }
resource "terraform_data" "secret" { input = var.password }
resource "terraform_data" "counted" {
  count = var.size
  input = count.index
}
resource "terraform_data" "zone" {
  for_each = local.zones
  input    = tolist([each.key])
}
resource "terraform_data" "none" { count = 0 }
data "tls_public_key" "unused" {
  count           = 0
  private_key_pem = ""
}
module "child" {
  source     = "./child"
  for_each   = local.zones
  name       = var.name
  depends_on = [terraform_data.secret]
}
"#;
const CHILD: &str = r#"
variable "name" {}
resource "terraform_data" "this" { input = var.name }
output "stored" { value = terraform_data.this.output }
output "given" { value = var.name }
output "secret" {
  value     = "hidden"
  sensitive = true
}
"#;

fn project() -> Option<Team> {
    let team = Team::with(MAIN)?;
    team.write("child/main.tf", CHILD);
    team.colleague("init").exits(0);
    team.ours("init").exits(0);
    Some(team)
}

#[track_caller]
fn assert_agree(team: &Team, options: &str, inputs: &[&str]) {
    for input in inputs {
        team.write("input", &format!("{input}\n"));
        let line = format!("console -no-color {options} < input");
        let (theirs, ours) = (team.colleague(&line), team.ours(&line));
        let (expected, found) = ((theirs.code, theirs.stdout), (ours.code, ours.stdout));
        assert_eq!(found, expected, "{input}\n{}{}", theirs.stderr, ours.stderr);
    }
}

#[test]
fn piped_expressions_have_terraforms_results() {
    let Some(team) = project() else { return };
    assert_agree(
        &team,
        "-var size=2",
        &["[local.id, random_pet.name.id, terraform_data.zone, module.child]"],
    );
    team.colleague(&format!("{APPLY} -var size=2")).exits(0);
    assert_agree(
        &team,
        "",
        &[
            "[var.name, var.size, local.zones, local.id, path.module, terraform.workspace]",
            "[random_pet.name, terraform_data.counted, terraform_data.zone, terraform_data.none]",
            // Terraform 1.15.5 crashes on the whole object, which has a deprecated attribute.
            "[random_password.login.result, random_password.login.keepers, random_password.login.id]",
            "[terraform_data.secret.input, var.password, { a = var.token }]",
            "[nonsensitive(random_password.login.result), \"a${var.password}\", module.child]",
            r#"[cidrsubnet("10.0.0.0/16", 8, 2), 1 / 4, 1e30, "a\nb\n", "\t\"é", null, tomap({})]"#,
            r#"[tostring(null), true ? null : [1], join("(", ["a", "b"]), file("child/main.tf")]"#,
            "[length(uuid()), length(timestamp()), provider::terraform::encode_expr([1])]",
            "type({ a = [1, local.zones], b = tomap({ c = { d = null } }), e = [], f = {} })",
            "type(var.password)",
            "1\n2\n\n3",
            "1\nexit\n3",
            "1\nvar.undeclared\n3",
            "[1,",
            "[type(1)]",
            "$terraform",
        ],
    );
    // Resources come from the state, and everything else from the code.
    assert_agree(
        &team,
        "-var name=two -var size=3",
        &["[terraform_data.counted, module.child, local.id]"],
    );
}

#[test]
fn a_terminal_shows_every_result_and_completes_names() {
    // The editor turns on bracketed paste whenever it starts to read an entry.
    const READY: &str = "\x1b[?2004h";
    let Some(team) = project() else { return };
    team.ours(&format!("{APPLY} -var size=2")).exits(0);
    let mut terminal = team.on_terminal(true, "console > values");
    for keys in [
        "upper(\rvar.na\t)\r",
        "var.undeclared\r",
        "terraform_data.cou\t[1].outp\t\r",
        "join(\"(\", [var.password])\r",
        "exit\r",
    ] {
        terminal.wait_for(READY);
        terminal.wait_for("> ");
        terminal.press(keys);
    }
    terminal
        .finish()
        .exits(0)
        .prints(&["declares no variable `undeclared`"]);
    assert_eq!(team.read("values"), "\"ONE\"\n1\n(sensitive value)\n");
}

#[test]
fn pravos_own_console_takes_hcl_and_cue() {
    let Some(team) = project() else { return };
    team.write("outputs.tf", "output \"name\" { value = var.name }");
    team.ours(&format!("{APPLY} -var size=1")).exits(0);
    let console = |options: &str, input: &str| {
        team.write("input", input);
        team.checkout
            .shell(&format!("pravo console {options} < input"))
    };
    let entries = "\"${var.name}!\"\nupper(\nvar.name)\nstrings.ToTitle($terraform.name)\nterraform_data.secret.output\n";
    assert_eq!(
        console("", entries).exits(0).stdout,
        "\"one!\"\n\"ONE\"\n\"One\"\n(sensitive value)\n"
    );
    assert_eq!(
        console("--show-sensitive", "var.password").exits(0).stdout,
        "\"tangerine\"\n"
    );
    console("", "var.nme")
        .exits(1)
        .says(&["did you mean `name`?"]);
    let failed = console("", "tonumber(var.password)").exits(1);
    assert!(!failed.stderr.contains("tangerine"), "{}", failed.stderr);
}
