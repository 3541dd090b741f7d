//! Passes the records of the `log` crate on to the host's log.

use log::{LevelFilter, Log, Metadata, Record};

use super::Level;

/// Installs the logger, unless the provider has installed one of its own.
pub(crate) fn forward() {
    // Libraries write so much at the level `trace` that it would use up the limit of a call.
    if log::set_logger(&HostLogger).is_ok() && log::max_level() == LevelFilter::Off {
        log::set_max_level(LevelFilter::Debug);
    }
}

struct HostLogger;

impl Log for HostLogger {
    fn enabled(&self, _: &Metadata<'_>) -> bool {
        true
    }

    fn log(&self, record: &Record<'_>) {
        let level = match record.level() {
            log::Level::Trace => Level::Trace,
            log::Level::Debug => Level::Debug,
            log::Level::Info => Level::Info,
            log::Level::Warn => Level::Warn,
            log::Level::Error => Level::Error,
        };
        super::log(level, &format!("{}: {}", record.target(), record.args()));
    }

    fn flush(&self) {}
}
