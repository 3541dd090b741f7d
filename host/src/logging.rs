//! Logging goes to stderr, and is off unless it is requested.

use tracing_subscriber::EnvFilter;

use crate::exit::Failure;

/// Sets up logging.
///
/// # Errors
/// If the filter is not valid.
pub fn begin(filter: Option<&str>, color: bool) -> Result<(), Failure> {
    let Some(filter) = filter.filter(|filter| !filter.is_empty()) else {
        return Ok(());
    };
    let parsed = EnvFilter::try_new(filter).map_err(|error| {
        let what = format!("the log filter {filter:?} cannot be read: {error}");
        Failure::of(pravo_diag::Diagnostic::error("log.filter", what).with_help(
            "use a level, or directives such as pravo_engine=debug, separated by commas",
        ))
    })?;
    let subscriber = tracing_subscriber::fmt()
        .with_env_filter(parsed)
        .with_writer(std::io::stderr)
        .with_ansi(color);
    // If an embedding program has already set a subscriber, that one is kept.
    let _ = subscriber.try_init();
    Ok(())
}
