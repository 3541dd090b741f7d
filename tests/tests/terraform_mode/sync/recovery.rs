//! Killed runs, lost states, and the states that release 0.3 has synced.

use std::io::Read as _;

use super::team::{STATE, Team};
use crate::terraform_mode::{APPLY, IS_CURRENT, MIGRATE};

const CODE: &str = include_str!("../../../fixtures/synced/main.tf");
const SECOND: &str = "-var release=2";

fn released(store: &[u8]) -> Option<Team> {
    let (team, mut file) = (Team::with(CODE)?, Vec::new());
    flate2::read::GzDecoder::new(store)
        .read_to_end(&mut file)
        .unwrap();
    team.checkout.0.write("pravo.state", file);
    team.write(
        STATE,
        include_str!("../../../fixtures/synced/format-1.tfstate"),
    );
    team.write("begun", "");
    team.ours_without_the_variable("init").exits(0);
    Some(team)
}

/// Teams whose store has the second release, while Terraform's state has the first.
fn with_unwritten_results() -> Vec<Team> {
    let Some(team) = Team::with(CODE) else {
        return Vec::new();
    };
    team.join();
    team.write("begun", "");
    // The state is written through a file of this name.
    team.replace(
        "main.tf",
        "test -e begun ||",
        "test -e failed || { touch failed; mkdir terraform.tfstate.pravo-next; } ||",
    );
    team.ours("init").exits(0);
    team.ours(&format!("{APPLY} {SECOND}"))
        .exits(1)
        .says(&["is now out of date"]);
    team.checkout
        .shell("rmdir terraform.tfstate.pravo-next")
        .exits(0);
    let killed = released(include_bytes!(
        "../../../fixtures/synced/format-1-killed.state.gz"
    ));
    [team].into_iter().chain(killed).collect()
}

#[test]
fn a_released_store_opens_as_it_is() {
    let Some(team) = released(include_bytes!("../../../fixtures/synced/format-1.state.gz")) else {
        return;
    };
    let before = team.read(STATE);
    team.ours_without_the_variable(APPLY).exits(0);
    assert_eq!(team.read(STATE), before);
    team.colleague(&format!("{APPLY} {SECOND}")).exits(0);
    team.ours_without_the_variable(&format!("{IS_CURRENT} {SECOND}"))
        .exits(0);
}

#[test]
fn unwritten_results_count_as_a_change() {
    for team in with_unwritten_results() {
        let plan = format!("{IS_CURRENT} {SECOND}");
        let planned = team.ours(&format!("{plan} -out=saved")).exits(2).stdout;
        assert!(
            planned.contains("writes the results of an earlier run")
                && !planned.contains("No changes"),
            "{planned}"
        );
        team.ours("apply saved").exits(0);
        team.ours(&plan).exits(0);
        team.colleague(&plan).exits(0);
    }
}

#[test]
fn unwritten_results_are_merged_with_a_colleagues_other_changes() {
    for team in with_unwritten_results() {
        team.write("other.tf", r#"resource "terraform_data" "other" {}"#);
        team.colleague(&format!("{APPLY} -target=terraform_data.other"))
            .exits(0);
        let applied = team.ours(&format!("{APPLY} {SECOND}")).exits(0).stdout;
        for name in ["added[0]", "other", "updated", "removed[0]"] {
            assert!(
                !applied.contains(&format!("terraform_data.{name} will")),
                "{applied}"
            );
        }
        team.colleague(&format!("{IS_CURRENT} {SECOND}")).exits(0);
    }
}

#[test]
fn a_change_by_both_stops_pravo_until_one_version_is_removed() {
    // Its run was killed at a fixed point, before any write.
    for is_ours_removed in [true, false] {
        let Some(team) = released(include_bytes!(
            "../../../fixtures/synced/format-1-killed.state.gz"
        )) else {
            return;
        };
        team.colleague(&format!("{APPLY} {SECOND} -target=terraform_data.added"))
            .exits(0);
        let (theirs, apply) = (team.read(STATE), format!("{APPLY} {SECOND}"));
        for line in [&apply, MIGRATE, "output"] {
            team.ours(line)
                .exits(1)
                .says(&["both Terraform and pravo have changed terraform_data.added[0]"]);
        }
        assert_eq!(team.read(STATE), theirs);
        let remove = if is_ours_removed {
            Team::ours
        } else {
            Team::colleague
        };
        remove(&team, "state rm terraform_data.added").exits(0);
        team.ours(&apply).exits(0);
        let id = team.state()["resources"][0]["instances"][0]["attributes"]["id"].to_string();
        assert_eq!(theirs.contains(&id), is_ours_removed);
        team.colleague(&format!("{IS_CURRENT} {SECOND}")).exits(0);
    }
}

#[test]
fn unwritten_results_outlast_a_lost_state() {
    for team in with_unwritten_results() {
        team.remove(STATE);
        for line in ["output", "state create"] {
            team.ours(line).exits(1).says(&["were never written"]);
        }
        team.ours("state sync-tfstate").exits(0);
        team.colleague("state list").exits(0).prints(&["added[0]"]);
    }
}

#[test]
fn unwritten_results_move_to_a_new_backend() {
    for team in with_unwritten_results() {
        team.use_backend("local", "path = \"moved\"");
        team.ours(MIGRATE).exits(0);
        team.ours("state sync-tfstate").exits(0);
        team.colleague("init").exits(0);
        team.colleague("state list").exits(0).prints(&["added[0]"]);
    }
}

#[test]
fn a_project_at_the_place_of_a_moved_state_leaves_its_objects_alone() {
    let Some(team) = Team::with(CODE) else { return };
    team.join();
    team.remove(STATE);
    team.write("main.tf", r#"resource "terraform_data" "unrelated" {}"#);
    for command in [
        "plan",
        APPLY,
        APPLY,
        "apply -auto-approve -target=terraform_data.unrelated",
    ] {
        team.ours(command)
            .exits(1)
            .says(&["belong to another root"]);
    }
    team.ours("state sync-tfstate").exits(0);
    team.ours("plan").exits(0).prints(&["will be destroyed"]);
}

#[test]
fn an_unrelated_state_needs_a_catch_up() {
    let Some(team) = Team::with(CODE) else { return };
    team.join();
    team.remove(STATE);
    team.colleague(APPLY).exits(0);
    team.ours(APPLY).exits(1).says(&["another lineage"]);
    team.ours(MIGRATE).exits(0);
    team.ours(IS_CURRENT).exits(0);
}

#[test]
fn a_missing_workspace_is_written_only_on_request() {
    let Some(team) = Team::with(CODE) else { return };
    team.join();
    team.ours("workspace new stage").exits(0);
    team.ours(APPLY).exits(0);
    team.checkout
        .shell("rm -r terraform.tfstate.d/stage")
        .exits(0);
    for line in [APPLY, MIGRATE, "state rm terraform_data.kept"] {
        team.ours(line).exits(1).says(&["has been deleted"]);
    }
    team.checkout
        .shell("test ! -e terraform.tfstate.d/stage")
        .exits(0);
    team.checkout.0.pravo("state sync-tfstate").exits(0);
    team.colleague("workspace select stage").exits(0);
    team.colleague(IS_CURRENT).exits(0);
}
