//! A run of Terraform may affect objects whose entries stay the same.

use super::team::{STATE, Team, object};
use crate::terraform_mode::APPLY;

/// How many records a plan does not read.
fn skipped(team: &Team) -> usize {
    let plan = team.checkout.0.pravo("plan").exits(0).stdout;
    plan.split_once(" record").map_or(0, |(before, _)| {
        before.rsplit(' ').next().unwrap().parse().unwrap()
    })
}

#[test]
fn plans_read_everything_until_an_apply_has_stored_that() {
    let pet = "resource \"random_pet\" \"bystander\" {}\n";
    let Some(team) = Team::with(&(object("a") + &object("b") + pet)) else {
        return;
    };
    let pravo = |line| team.checkout.0.pravo(line).exits(0);
    team.join();
    assert_eq!(skipped(&team), 3);
    team.ours("plan -out=saved -replace=terraform_data.b")
        .exits(0);
    team.colleague(&format!("{APPLY} -replace=terraform_data.a"))
        .exits(0);
    for (command, read_since) in [
        ("plan", 0),
        ("state import-tfstate", 0),
        ("apply saved", 1),
        ("apply --auto-approve --refresh=false", 1),
        ("apply --auto-approve --target terraform_data.a", 2),
    ] {
        pravo(command);
        assert_eq!(skipped(&team), read_since, "after {command}");
    }
    pravo("apply --auto-approve");
    assert_eq!(skipped(&team), 3);

    // A replacement with the same attributes changes only the serial.
    team.replace(STATE, "\"serial\": ", "\"serial\": 1");
    assert_eq!(skipped(&team), 0);
    pravo("apply --auto-approve");
    assert_eq!(skipped(&team), 3);
}
