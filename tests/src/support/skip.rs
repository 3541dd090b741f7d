//! The only way for a test to skip a check: it says so in the output, and it fails in CI.

use std::io::Write as _;

/// If this variable is set, a test that would be skipped fails instead. `.ci/run` sets it.
const REQUIRED: &str = "PRAVO_TEST_REAL_PARTS";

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
    // The harness would capture `eprintln!` and discard it, because the test passes.
    let line = format!(
        "skipped {}: {reason}\n",
        std::thread::current().name().unwrap_or("a test")
    );
    let _ = std::io::stderr().write_all(line.as_bytes());
    None
}
