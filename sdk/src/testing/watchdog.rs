//! Aborts the test process if a call never returns, since a native call cannot be stopped on its
//! own.

use std::io::Write;
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::Duration;

use pravo_model::limits::{Limit, Limits};

/// Extra time, so that a call that is merely slow can return and fail only its own test.
const GRACE: Duration = Duration::from_secs(60);

/// Watches until it is dropped.
pub(super) struct Watchdog {
    _alive: Sender<()>,
}

impl Watchdog {
    pub(super) fn for_call(limits: &Limits) -> Self {
        let test = std::thread::current();
        let limit = limits.time(Limit::WallClock);
        Self::start(limit + GRACE, move || {
            // The test runner would capture `eprintln!` and lose it.
            let _ = writeln!(
                std::io::stderr(),
                "{}: a call has not returned; its wall-clock limit is {limit:?}",
                test.name().unwrap_or("a test")
            );
            std::process::exit(101);
        })
    }

    fn start(time: Duration, expired: impl FnOnce() + Send + 'static) -> Self {
        let (_alive, dropped) = channel();
        std::thread::spawn(move || {
            if dropped.recv_timeout(time) == Err(RecvTimeoutError::Timeout) {
                expired();
            }
        });
        Self { _alive }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_fires_unless_it_is_dropped() {
        for (time, is_kept) in [(Duration::ZERO, true), (Duration::MAX, false)] {
            let (fire, fired) = channel();
            let _watchdog =
                is_kept.then_some(Watchdog::start(time, move || fire.send(()).unwrap()));
            assert_eq!(fired.recv().is_ok(), is_kept);
        }
    }
}
