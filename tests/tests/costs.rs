//! What a team's daily jobs cost in requests and commits, with the real AWS provider. The jobs, the
//! mock and the floors are those of `bench/estate.py`. The engine's `tests/costs.rs` counts provider
//! calls.

use std::process::Command;

use pravo_tests::support::parts::{program, provider_directory};
use pravo_tests::support::sandbox::{Ran, Sandbox, binary, repository};
use serde::Deserialize;

#[derive(Deserialize)]
struct Figures {
    rows: Vec<Row>,
}

#[derive(Debug, Deserialize)]
struct Row {
    job: String,
    floor: u64,
    api: u64,
    state: u64,
    commits: u64,
}

/// The most that a job may cost.
struct Budget {
    /// Requests to AWS beyond the floor.
    surplus: u64,
    commits: u64,
    state: u64,
}

/// `services` is the number of module instances, which have ten objects each.
fn budget(job: &str, services: u64) -> Budget {
    // The data sources of `.tf` code use the shared parameter, so a plan reads that.
    let plan = Budget {
        surplus: 3,
        commits: 0,
        state: 3,
    };
    // How many steps share a commit depends on timing, but none takes more than one.
    let apply = |surplus, steps: u64| Budget {
        surplus,
        commits: steps + 10,
        state: 2 * (steps + 10) + 35,
    };
    match job {
        // A policy alters its role, which is read again so that this does not look like drift.
        "create all" => apply(3 + 5 * services, 10 * services + 1),
        "apply a tag on all" => apply(3 + services, 9 * services + 1),
        "destroy" => apply(3 + services, 10 * services + 41),
        "apply a chain of 30" => apply(1, 30),
        "apply that plan" => Budget {
            surplus: 1,
            commits: 6,
            state: 29,
        },
        // `init` reads the state too, because removed instances need approvals for their objects.
        "cold CI: init, plan" => Budget { state: 5, ..plan },
        // In CUE, `roles` is a field and not a declared output. The state is opened once to look for
        // such an output, and again to evaluate the field.
        "output" => Budget { state: 4, ..plan },
        _ => plan,
    }
}

fn check(tool: &str, services: u64) {
    let Some((python, mirror)) = program("python3").zip(provider_directory()) else {
        return;
    };
    let sandbox = Sandbox::new();
    let mut command = Command::new(python);
    command
        .arg(repository().join("tests/bench/estate.py"))
        .arg(binary())
        .arg((10 * services).to_string())
        .args([
            "--full",
            "--delay=0",
            "--json=figures.json",
            "--tools",
            tool,
        ])
        .arg("--mirror")
        .arg(mirror)
        .current_dir(sandbox.path());
    Ran::from(command.output().unwrap()).exits(0);
    let figures: Figures = serde_json::from_str(&sandbox.read("figures.json").unwrap()).unwrap();
    assert_eq!(figures.rows.len(), 13);
    let is_over = |row: &&Row| {
        let budget = budget(&row.job, services);
        row.api > row.floor + budget.surplus
            || row.commits > budget.commits
            || row.state > budget.state
    };
    let over = Vec::from_iter(figures.rows.iter().filter(is_over));
    assert!(over.is_empty(), "over their budgets: {over:#?}");
}

#[test]
fn a_small_terraform_project() {
    check("tf", 1);
}

#[test]
fn a_larger_terraform_project() {
    check("tf", 8);
}

#[test]
fn a_small_specification() {
    check("cue", 1);
}

#[test]
fn a_larger_specification() {
    check("cue", 8);
}
