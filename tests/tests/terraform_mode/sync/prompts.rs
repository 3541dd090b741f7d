//! The questions about variables that have no value, compared with Terraform's.

use super::team::Team;
use crate::terraform_mode::IS_CURRENT;

const PROMPT: &str = "Enter a value:";
const CODE: &str = r#"
variable "region" { description = "Where the shop runs." }
variable "passwords" {
  type      = list(string)
  sensitive = true
}
variable "token" { ephemeral = true }
variable "given" {}
variable "optional" { default = 1 }
resource "terraform_data" "shop" { input = [var.region, var.passwords, var.given] }
"#;
const ANSWERS: [&str; 3] = ["[\"tangerine\"]\n", " eu west \n", "plum\n"];

fn project() -> Option<Team> {
    let team = Team::with(CODE)?;
    team.write("terraform.tfvars", "given = 1");
    team.colleague("init").exits(0);
    team.ours("init").exits(0);
    Some(team)
}

/// The screen after a command that asks for the three variables.
fn answered(team: &Team, is_ours: bool, line: &str) -> String {
    let mut terminal = team.on_terminal(is_ours, line);
    for answer in ANSWERS {
        terminal.wait_for(PROMPT);
        terminal.press(answer);
    }
    terminal.finish().exits(0).stdout
}

#[test]
fn the_questions_and_the_values_are_terraforms() {
    let Some(team) = project() else { return };
    let ours = answered(&team, true, "apply -no-color -auto-approve");
    let theirs = answered(&team, false, "plan -no-color -detailed-exitcode");
    let questions = |screen: &str| {
        let lines = screen
            .lines()
            .filter(|line| line.starts_with("var.") || line.contains("shop runs"));
        Vec::from_iter(lines.map(|line| line.replace(" (ephemeral)", "")))
    };
    assert_eq!(questions(&ours), questions(&theirs));
    assert_eq!(questions(&ours).len(), 4);
    assert!(
        ours.contains("eu west") && !ours.contains("tangerine") && !ours.contains("plum"),
        "{ours}"
    );
    for line in [
        IS_CURRENT,
        "refresh",
        "plan -out=saved",
        "destroy -auto-approve",
    ] {
        answered(&team, true, line);
    }
}

#[test]
fn a_saved_plan_keeps_the_answers() {
    let Some(team) = project() else { return };
    answered(&team, true, "plan -out=saved");
    let applied = team
        .on_terminal(true, "apply -var token=plum saved")
        .finish();
    assert!(!applied.exits(0).stdout.contains(PROMPT));
    assert_eq!(
        team.resource("shop")["instances"][0]["attributes"]["input"]["value"][0],
        " eu west"
    );
}

#[test]
fn nothing_is_asked_without_input_or_without_need() {
    let Some(team) = project() else { return };
    for (line, code) in [
        ("plan -input=false", 1),
        ("plan < /dev/null", 1),
        ("validate", 0),
        ("output", 0),
    ] {
        let screen = team.on_terminal(true, line).finish().exits(code).stdout;
        assert!(!screen.contains(PROMPT), "{screen}");
    }
    for key in ["\x03", "\x04"] {
        let mut terminal = team.on_terminal(true, "apply -no-color -auto-approve");
        terminal.wait_for(PROMPT);
        terminal.press(key);
        terminal
            .finish()
            .exits(1)
            .prints(&["no value was entered for var.passwords"]);
    }
    assert_eq!(team.checkout.0.read("pravo.state"), None);
}
