//! The bundled providers behave as Terraform's did in the recordings in `tests/conformance`.

use std::collections::BTreeSet;

use pravo_tests::provider_conformance::{Programs, case, run_all};
use pravo_tests::support::conformance::Corpus;
use pravo_tests::support::{guest, parts, sandbox};

/// The names of the cases that are known to have a different result.
const DEVIATIONS: &str = include_str!("provider_deviations.txt");

/// The matchers that call `openssl` or `ssh-keygen`.
const KEY_MATCHERS: [&str; 4] = ["$key", "$same_key", "$fingerprint", "$signed_by"];

fn checks_keys(case: &case::Case) -> bool {
    case.steps.iter().any(|step| {
        let expected = serde_json::to_string(&step.expect).unwrap();
        KEY_MATCHERS
            .iter()
            .any(|matcher| expected.contains(&format!("{matcher:?}:")))
    })
}

fn conforms(provider: &str) {
    conforms_where(provider, |_| true);
}

/// Selects every fifth case, or else all the others.
fn every_fifth(is_wanted: bool) -> impl FnMut(&case::Case) -> bool {
    let mut positions = (0..5).cycle();
    move |_| (positions.next() == Some(0)) == is_wanted
}

fn conforms_where(provider: &str, is_selected: impl FnMut(&case::Case) -> bool) {
    let corpus = Corpus::open("providers");
    let mut cases = case::read_all(&corpus.path().join(provider)).expect("the cases can be read");
    cases.retain(is_selected);
    assert!(!cases.is_empty(), "there are no cases for {provider}");
    let known: BTreeSet<_> = DEVIATIONS.lines().collect();
    let verdicts = run_all(
        &cases,
        Programs {
            pravo: sandbox::binary(),
            trace: guest::component("trace"),
            provider_dir: None,
            prefers_library: true,
        },
    );
    let surprises = verdicts.into_iter().filter_map(|(case, result)| {
        match (result, known.contains(case.name.as_str())) {
            (Err(error), false) => Some(format!("{}: {error}", case.name)),
            (Ok(()), true) => Some(format!(
                "{}: passes, but is listed as a deviation",
                case.name
            )),
            _ => None,
        }
    });
    let surprises: Vec<_> = surprises.collect();
    assert!(surprises.is_empty(), "{}", surprises.join("\n"));
}

#[test]
fn http() {
    conforms("http");
}

#[test]
fn local() {
    conforms_where("local", every_fifth(true));
}

#[test]
fn remaining_cases_of_local() {
    conforms_where("local", every_fifth(false));
}

#[test]
fn null() {
    conforms("null");
}

#[test]
fn random() {
    conforms_where("random", every_fifth(true));
}

#[test]
fn remaining_cases_of_random() {
    conforms_where("random", every_fifth(false));
}

#[test]
fn time() {
    conforms_where("time", every_fifth(true));
}

#[test]
fn remaining_cases_of_time() {
    conforms_where("time", every_fifth(false));
}

#[test]
fn tls() {
    conforms_where("tls", |case| !checks_keys(case));
}

#[test]
fn tls_keys_and_signatures() {
    if parts::program("openssl")
        .and(parts::program("ssh-keygen"))
        .is_some()
    {
        conforms_where("tls", checks_keys);
    }
}
