//! Tells the user about a compilation that is long enough to look like a hang.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::{Duration, Instant};

use pravo_model::provider::Progress;

/// Smaller components take a few seconds at most.
const MIN_REPORTED_SIZE: usize = 5_000_000;

const INTERVAL: Duration = Duration::from_secs(10);

/// Runs `compile`, and reports on it if the component is large. `size` is in bytes. wasmtime does
/// not report its progress, so the reports show the elapsed time.
pub(crate) fn compiling<T>(
    name: &str,
    size: usize,
    progress: &Progress,
    compile: impl FnOnce() -> T,
) -> T {
    if size < MIN_REPORTED_SIZE {
        return compile();
    }

    let name = crate::text::one_line(name, 200);
    let start = Instant::now();
    progress(&format!(
        "Compiling {name} ({} MB) for its first start...",
        size.div_ceil(1_000_000)
    ));
    let report = || {
        progress(&format!(
            "Still compiling {name}... [{}s elapsed]",
            start.elapsed().as_secs()
        ))
    };
    report_while(INTERVAL, report, compile)
}

/// Runs `work`, and calls `report` on another thread after each `interval` until the work is done.
fn report_while<T>(interval: Duration, report: impl Fn() + Send, work: impl FnOnce() -> T) -> T {
    thread::scope(|scope| {
        let (_working, finished) = mpsc::channel::<()>();
        // If no thread can be started, only the reports are lost.
        let _ = thread::Builder::new().spawn_scoped(scope, move || {
            while finished.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
                report();
            }
        });
        work()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reports_last_as_long_as_the_work() {
        let (sender, reports) = mpsc::channel();
        let report = || sender.send(()).unwrap();
        let work = || reports.iter().take(2).count();
        assert_eq!(report_while(Duration::from_millis(1), report, work), 2);
        report_while(Duration::from_secs(3600), || panic!("too early"), || ());
    }
}
