//! `docs/reference/errors.md` lists the codes of the host's diagnostics, and no others.

use std::collections::BTreeSet;

use pravo_tests::support::sandbox::repository;
use pravo_tests::support::sources::host_code;
use regex::Regex;

const PAGE: &str = "docs/reference/errors.md";

/// Names of files and hosts that have the form of a code.
const LOOKALIKES: &[&str] = &[
    "cue.example",
    "cue.mod",
    "file.cue",
    "mock.cue",
    "module.wasm",
    "plan.cue",
    "provider.wasm",
    "state.cue",
    "terraform.d",
    "terraform.io",
    "terraform.tfstate",
    "terraform.tfvars",
    "terraform.ui",
    "test.json",
];

/// What the first group of a pattern matches.
fn captures<'t>(pattern: &str, text: &'t str) -> BTreeSet<&'t str> {
    Regex::new(pattern)
        .expect("the pattern is valid")
        .captures_iter(text)
        .filter_map(|found| Some(found.get(1)?.as_str()))
        .collect()
}

fn family(code: &str) -> &str {
    code.split_once('.').map_or(code, |(family, _)| family)
}

#[test]
fn the_page_lists_exactly_the_codes_in_use() {
    let page = std::fs::read_to_string(repository().join(PAGE)).expect("the page can be read");
    let listed: BTreeSet<&str> = captures("(?m)^- (`[^:]+):", &page)
        .into_iter()
        .flat_map(|codes| codes.split('`').skip(1).step_by(2))
        .collect();

    let source: String = host_code().into_values().collect();
    let mut used = captures(
        r#"(?:Diagnostic::(?:error|warning)\(|::message\(|const CODE: &str =)\s*"([a-z_.-]+)""#,
        &source,
    );
    // Many codes reach a diagnostic through a helper, so any literal of a known family counts.
    let families: BTreeSet<&str> = used.union(&listed).copied().map(family).collect();
    used.extend(
        captures(r#""([a-z]+\.[a-z_-]+)""#, &source)
            .into_iter()
            .filter(|text| families.contains(family(text)) && !LOOKALIKES.contains(text)),
    );

    let (missing, unused) = (&used - &listed, &listed - &used);
    assert!(
        missing.is_empty() && unused.is_empty(),
        "in {PAGE}, add {missing:?} and remove {unused:?}"
    );
}

/// A comparison with a string literal would silently stop matching if the code were renamed.
#[test]
fn no_decision_compares_a_code_with_a_literal() {
    let comparison = r#"(\bcode(?:\.as_str\(\))?(?: [=!]= |, |\.starts_with\(|\.ends_with\()"[a-z]*\.[a-z_-]*")"#;
    for (file, source) in host_code() {
        let found = captures(comparison, &source);
        assert!(
            found.is_empty(),
            "{file:?} has {found:?}; use a constant of pravo_diag::codes"
        );
    }
}
