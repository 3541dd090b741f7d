//! The release of pravo that the libraries belong to.

/// The version of the `pravo` program, as a literal. A test compares it with `host/Cargo.toml`.
///
/// The libraries cannot use their own version for this, because it only describes their API.
#[macro_export]
macro_rules! release_version {
    () => {
        "0.8.0"
    };
}
