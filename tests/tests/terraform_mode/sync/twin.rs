//! Runs a few histories of `tests/conformance/twin`.

use std::process::Command;

use pravo_tests::support::parts::{
    older_terraform, original_provider_directory, program, provider_directory,
    service_provider_directory,
};
use pravo_tests::support::sandbox::{Ran, binary, environment, repository};

/// Together, these give pravo every kind of command, every reason to stop, and a target whose dependency is replaced.
const SEEDS: &str = "12,16,20,35,38,39,44,56,57,71,105,108,130,147,169,204";

#[test]
fn a_shared_state_agrees_with_one_that_only_terraform_touches() {
    if let Some(older) = older_terraform() {
        play(&[SEEDS, "--older", older.to_str().unwrap()]);
    }
}

#[test]
fn other_logins_change_neither_the_state_nor_what_plans_read() {
    if let (Some(_), Some(mirror)) = (program("vault"), service_provider_directory()) {
        play(&["0", "--logins", mirror.to_str().unwrap()]);
    }
}

#[test]
fn no_failed_update_of_terraforms_stays_hidden_after_an_apply() {
    if let (Some(_), Some(mirror)) = (program("vault"), service_provider_directory()) {
        play(&["1,5", "--failures", mirror.to_str().unwrap()]);
    }
}

#[test]
fn plans_that_skip_follow_the_default_tags_of_a_provider() {
    if let (Some(_), Some(mirror)) = (program("moto_server"), provider_directory()) {
        play(&["4", "--settings", mirror.to_str().unwrap()]);
    }
}

fn play(arguments: &[&str]) {
    let (Some(python), Some(terraform), Some(providers)) = (
        program("python3"),
        program("terraform"),
        original_provider_directory(),
    ) else {
        return;
    };
    let output = Command::new(python)
        .arg("-B")
        .arg(repository().join("tests/conformance/twin/twin.py"))
        .arg(binary())
        .arg(terraform)
        .args(arguments)
        .args(["--jobs=1", "--check-coverage", "--providers"])
        .arg(providers)
        .envs(environment())
        .output();
    print!("{}", Ran::from(output.unwrap()).exits(0).stdout);
}
