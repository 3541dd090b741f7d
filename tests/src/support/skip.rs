//! The only way for a test to skip a check: it says so in the output, and it fails in CI.

use std::fs::File;
use std::io::Write as _;

/// If this variable is set, a test that would be skipped fails instead. `.ci/run` sets it.
const REQUIRED: &str = "PRAVO_TEST_REAL_PARTS";

/// The variable that names the file from which `make test` counts the skipped tests.
const LOG: &str = "PRAVO_TEST_SKIP_LOG";

/// Reports that the current test cannot run on this machine, and returns `None` so that the caller
/// can return early.
///
/// # Panics
/// If `PRAVO_TEST_REAL_PARTS` is set.
pub fn skip<T>(reason: &str) -> Option<T> {
    assert!(
        std::env::var_os(REQUIRED).is_none(),
        "{reason}, and {REQUIRED} does not allow a test to be skipped"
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
