//! `provider-conformance [--provider-dir MIRROR] DIR [FILTER]`: runs cases that were recorded from
//! real providers through `pravo`.

use std::path::Path;
use std::process::ExitCode;

use pravo_tests::provider_conformance::{Programs, case, hosts, run_all, sums};
use pravo_tests::support::{guest, sandbox};

const USAGE: &str = "usage: provider-conformance [--provider-dir MIRROR] DIR [FILTER]

Runs every case in the .json files below DIR whose name contains FILTER: against the bundled components,
or against Terraform's binary providers in MIRROR. Cases that name a host other than their own server are skipped.";

fn main() -> ExitCode {
    let (mut words, mut arguments, mut provider_dir) = (std::env::args().skip(1), Vec::new(), None);
    while let Some(word) = words.next() {
        match word.strip_prefix("--provider-dir") {
            Some(rest) => {
                provider_dir = Some(
                    rest.strip_prefix('=')
                        .map(str::to_owned)
                        .or_else(|| words.next())
                        .unwrap_or_default(),
                )
            }
            None => arguments.push(word),
        }
    }
    let (Some(directory), Ok(provider_dir)) = (
        arguments.first(),
        provider_dir.map(std::fs::canonicalize).transpose(),
    ) else {
        eprintln!("{USAGE}");
        return ExitCode::from(2);
    };
    let mut cases = match case::read_all(Path::new(directory)) {
        Ok(cases) => cases,
        Err(error) => {
            eprintln!("Error: {error}");
            return ExitCode::from(2);
        }
    };
    if let Some(filter) = arguments.get(1) {
        cases.retain(|case| case.name.contains(filter.as_str()));
    }
    cases.retain(|case| {
        hosts::foreign(case)
            .inspect(|host| println!("SKIP {}: it names the host {host}", case.name))
            .is_none()
    });
    if let Some(mirror) = &provider_dir {
        // `pravo init` would ask a registry for a provider that the mirror lacks.
        let has = |provider: &str| {
            mirror
                .join("registry.terraform.io/hashicorp")
                .join(provider)
                .is_dir()
        };
        for case in cases.extract_if(.., |case| !has(&case.provider)) {
            println!(
                "SKIP {}: the mirror has no hashicorp/{}",
                case.name, case.provider
            );
        }
    }
    let verdicts = run_all(
        &cases,
        Programs {
            pravo: sandbox::binary(),
            trace: guest::component("trace"),
            provider_dir: provider_dir.as_deref(),
            prefers_library: false,
        },
    );
    for (case, result) in &verdicts {
        if let Err(error) = result {
            println!("FAIL {} [{}]: {error}", case.name, case.tags.join(","));
        }
    }
    for (name, (passed, all)) in sums(&verdicts) {
        println!("{name}: {passed} of {all}");
    }
    let passed = verdicts.iter().filter(|(_, result)| result.is_ok()).count();
    println!(
        "passed {passed} failed {} of {}",
        verdicts.len() - passed,
        verdicts.len()
    );
    if passed == verdicts.len() {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    }
}
