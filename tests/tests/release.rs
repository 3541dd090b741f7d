//! The program, its libraries and the changelog agree on the release, and the README works.

use pravo_tests::support::sandbox::{Sandbox, environment, repository};

const VERSION: &str = pravo_model::release_version!();

#[test]
fn the_libraries_know_the_version_of_the_program() {
    let sandbox = Sandbox::new();
    let version = sandbox.pravo("--version").exits(0);
    assert_eq!(version.stdout.split_whitespace().nth(1), Some(VERSION));
}

#[test]
fn the_changelog_describes_the_release() {
    let changelog = std::fs::read_to_string(repository().join("CHANGELOG.md")).unwrap();
    assert!(changelog.contains(&format!("\n## {VERSION} ")));
}

#[test]
fn the_example_in_the_readme_runs() {
    crate::pages::run(&repository().join("README.md"), &environment());
}
