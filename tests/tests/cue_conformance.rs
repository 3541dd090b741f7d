//! The conformance data for CUE in `tests/conformance`. Exactly the assertions listed in
//! `cue_conformance.txt` must fail; `tests/conformance/cue-deviations.md` explains why they do.

use std::collections::BTreeSet;
use std::process::Command;

use pravo_tests::conformance_cue::evaluate::AS_IN_PLANS;
use pravo_tests::support::conformance::Corpus;

fn conforms(folder: &str) {
    conforms_with(folder, None);
}

fn conforms_with(folder: &str, variable: Option<&str>) {
    let corpus = Corpus::open(folder);
    let output = Command::new(env!("CARGO_BIN_EXE_cue-conformance"))
        .arg(corpus.path())
        .envs(variable.map(|name| (name, "1")))
        .output()
        .expect("the runner starts");
    let report = String::from_utf8_lossy(&output.stdout);
    let summary = report.lines().last().unwrap_or_default();
    assert!(
        summary.starts_with("passed ") && !summary.starts_with("passed 0 "),
        "nothing was run: {output:?}"
    );
    let failed: BTreeSet<&str> = report.lines().filter_map(assertion).collect();
    let known: BTreeSet<&str> = include_str!("cue_conformance.txt")
        .lines()
        .filter_map(|line| line.strip_prefix(folder)?.strip_prefix('/'))
        .collect();
    let (new, fixed): (Vec<_>, Vec<_>) = (
        failed.difference(&known).collect(),
        known.difference(&failed).collect(),
    );
    assert!(
        new.is_empty() && fixed.is_empty(),
        "{report}\nnew failures: {new:#?}\nlisted, but passing: {fixed:#?}"
    );
}

/// The file and path of the assertion, if this line of the report is about a failed one.
fn assertion(line: &str) -> Option<&str> {
    let (name, _) = line
        .split_once(": another order gives")
        .or_else(|| line.split_once(": expected "))?;
    Some(name.trim_end())
}

#[test]
fn evaluator() {
    conforms("cue");
}

#[test]
fn more_of_the_evaluator() {
    conforms("cue-more");
}

#[test]
fn evaluator_as_in_plans() {
    conforms_with("cue", Some(AS_IN_PLANS));
    conforms_with("cue-more", Some(AS_IN_PLANS));
}

#[test]
fn standard_packages() {
    conforms("cue-pkg");
}

#[test]
fn formatter() {
    conforms("cue-fmt");
}

#[test]
fn commands() {
    conforms("cue-cli");
}
