//! What happens if a test needs more than Rust and a base system.
//!
//! Such a test belongs to the `services` profile of `.config/nextest.toml`, and fails if the machine
//! lacks what it needs. Only plain `cargo test`, which has no tiers, skips it and says so.

use std::fs::File;
use std::io::Write as _;

/// The variable in which nextest names its profile.
const PROFILE: &str = "NEXTEST_PROFILE";

/// The variable that names the file from which `.ci/test` lists the skipped checks.
const LOG: &str = "PRAVO_TEST_SKIP_LOG";

/// Fails a test of `make test` that asks for something which not every machine has, even if this
/// machine has it.
pub(super) fn check_tier(requirement: &str) {
    assert!(
        std::env::var_os(PROFILE).is_none_or(|profile| profile != "default"),
        "this test needs {requirement}, so it cannot be part of `make test`; add it to the list \
         in .config/nextest.toml"
    );
}

/// Reports that the current test cannot run on this machine, and returns `None` so that the caller
/// can return early.
///
/// # Panics
/// Under nextest.
pub fn skip<T>(reason: &str) -> Option<T> {
    assert!(
        std::env::var_os(PROFILE).is_none(),
        "{reason}; tests/README.md lists what `make test-all` needs"
    );
    skip_even_in_ci(reason)
}

/// Like [`skip`], for something that CI cannot install and few machines have.
pub(super) fn skip_even_in_ci<T>(reason: &str) -> Option<T> {
    let thread = std::thread::current();
    let test = thread.name().unwrap_or("a test");
    // The harness would capture `eprintln!` and discard it, because the test passes.
    let _ = std::io::stderr().write_all(format!("skipped {test}: {reason}\n").as_bytes());
    if let Some(log) = std::env::var_os(LOG) {
        File::options()
            .append(true)
            .open(log)
            .and_then(|mut log| log.write_all(format!("{test}\t{reason}\n").as_bytes()))
            .expect("the skipped test can be logged");
    }
    None
}
