//! The lock file tells every checkout that the project syncs.

use super::SYNC;
use super::team::{Team, object};
use crate::terraform_mode::{APPLY, IS_CURRENT};

const LOCK: &str = "pravo.lock";
const DEV: &str = "init -backend-config=path=dev";

fn project() -> Option<Team> {
    let team = Team::with(&object("db"))?;
    team.use_backend("local", "");
    Some(team)
}

/// Applies a new stage in a fresh checkout, and returns whether Terraform has its state.
fn job_syncs(team: &Team) -> bool {
    let job = project().unwrap();
    job.write(LOCK, &team.read(LOCK));
    for line in ["init -upgrade -backend-config=path=prod", APPLY] {
        job.ours_without_the_variable(line).exits(0);
    }
    assert_eq!(job.read(LOCK), team.read(LOCK));
    job.checkout.0.read("prod").is_some()
}

#[test]
fn a_job_without_the_variable_follows_the_committed_choice() {
    let Some(team) = project() else { return };
    team.ours(DEV).exits(0);
    team.ours(APPLY).exits(0);
    team.checkout.0.pravo("init --prune").exits(0);
    assert!(job_syncs(&team));

    team.checkout.0.pravo(&format!("{SYNC} --off")).exits(0);
    team.ours_without_the_variable(DEV).exits(0);
    assert!(team.read(LOCK).contains("format = 1"));
    assert!(!job_syncs(&team));

    team.checkout
        .0
        .pravo(SYNC)
        .exits(0)
        .says(&["Commit pravo.lock"]);
    assert!(job_syncs(&team));
}

#[test]
fn init_moves_an_earlier_releases_choice_to_the_lock_file() {
    let Some(team) = project() else { return };
    let file = include_str!("../../../fixtures/format-1.terraform-init")
        .replace("../shop.tfstate", "dev")
        .replace("\"block\"", "\"sync\":true,\"block\"");
    team.write(".terraform/terraform.tfstate", &file);
    team.ours_without_the_variable("init").exits(0);
    assert!(job_syncs(&team));
}

#[test]
fn the_first_advice_is_to_sync() {
    let Some(team) = Team::with(&object("db")) else {
        return;
    };
    team.colleague(APPLY).exits(0);
    for ran in [
        team.checkout.0.pravo("plan"),
        team.ours_without_the_variable("plan"),
    ] {
        let said = ran.exits(1).stderr;
        let first = said.lines().find(|line| line.contains("help:"));
        assert!(first.unwrap().contains("PRAVO_SYNC_TFSTATE=true"), "{said}");
    }
    team.checkout
        .shell("PRAVO_SYNC_TFSTATE=true pravo init")
        .exits(0);
    team.checkout.0.pravo(IS_CURRENT).exits(0);
}
