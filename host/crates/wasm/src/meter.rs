//! Measures the processor time that a call has used.
//!
//! Epochs measure wall-clock time, so ten calls on two cores would each seem to take five times as
//! long as they do. Instead, the thread's processor time is read whenever a call's future is
//! polled. Time that other tasks use in between does not count.
//!
//! The first poll does not count either. Reading that clock takes a system call, and most calls are
//! over after one short poll. A guest that keeps computing yields at the next tick, so it gains at
//! most that much.

use std::any::Any;
use std::future::Future;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

/// The processor time of one call. It is shared between the poller and the epoch callback, which
/// runs on the same thread during a poll.
#[derive(Debug, Default)]
pub(crate) struct CpuMeter {
    /// Nanoseconds of finished polls.
    finished: AtomicU64,
    /// The thread's processor time when the current poll began, or zero during the first poll.
    began: AtomicU64,
}

impl CpuMeter {
    /// The time used so far. This must be called from within the call.
    pub(crate) fn used(&self) -> Duration {
        Duration::from_nanos(
            self.finished
                .load(Ordering::Relaxed)
                .saturating_add(self.current_poll()),
        )
    }

    fn current_poll(&self) -> u64 {
        match self.began.load(Ordering::Relaxed) {
            0 => 0,
            began => thread_time().saturating_sub(began),
        }
    }
}

/// Nanoseconds of processor time that this thread has used.
#[cfg(unix)]
pub(crate) fn thread_time() -> u64 {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    let seconds = u64::try_from(time.tv_sec).unwrap_or_default();
    seconds
        .saturating_mul(1_000_000_000)
        .saturating_add(u64::try_from(time.tv_nsec).unwrap_or_default())
}

/// On systems without per-thread processor time, wall-clock time is used instead.
#[cfg(not(unix))]
pub(crate) fn thread_time() -> u64 {
    static START: std::sync::LazyLock<std::time::Instant> =
        std::sync::LazyLock::new(std::time::Instant::now);
    u64::try_from(START.elapsed().as_nanos()).unwrap_or(u64::MAX)
}

/// A future whose processor time is measured, and whose panics are caught.
pub(crate) struct Metered<F> {
    future: Pin<Box<F>>,
    meter: Arc<CpuMeter>,
    was_polled: bool,
}

impl<F: Future> Metered<F> {
    /// Measures a future.
    pub(crate) fn new(meter: Arc<CpuMeter>, future: F) -> Self {
        Self {
            future: Box::pin(future),
            meter,
            was_polled: false,
        }
    }
}

impl<F: Future> Future for Metered<F> {
    /// The error is the message of a panic.
    type Output = Result<F::Output, String>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        if std::mem::replace(&mut self.was_polled, true) {
            self.meter
                .began
                .store(thread_time().max(1), Ordering::Relaxed);
        }
        // Whatever a panic leaves behind belongs to the call's store, which is dropped with it.
        let polled = catch_unwind(AssertUnwindSafe(|| self.future.as_mut().poll(context)));
        self.meter
            .finished
            .fetch_add(self.meter.current_poll(), Ordering::Relaxed);
        match polled {
            Ok(poll) => poll.map(Ok),
            Err(panic) => Poll::Ready(Err(panic_text(panic.as_ref()))),
        }
    }
}

fn panic_text(panic: &(dyn Any + Send)) -> String {
    let text = panic
        .downcast_ref::<&str>()
        .copied()
        .or_else(|| panic.downcast_ref::<String>().map(String::as_str));
    text.unwrap_or("unknown panic").to_owned()
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    fn burn(time: Duration) {
        let start = thread_time();
        while thread_time() - start < u64::try_from(time.as_nanos()).unwrap() {
            std::hint::black_box(0);
        }
    }

    #[tokio::test(flavor = "current_thread")]
    async fn only_the_calls_own_time_counts() {
        let meter = Arc::new(CpuMeter::default());
        let call = Metered::new(meter.clone(), async {
            tokio::task::yield_now().await;
            burn(Duration::from_millis(20));
            tokio::task::yield_now().await;
            tokio::time::sleep(Duration::from_millis(60)).await;
            burn(Duration::from_millis(20));
        });
        let other = async {
            for _ in 0..4 {
                burn(Duration::from_millis(20));
                tokio::task::yield_now().await;
            }
        };
        let start = Instant::now();
        let (outcome, ()) = tokio::join!(call, other);
        outcome.unwrap();
        let used = Duration::from_nanos(meter.finished.load(Ordering::Relaxed));
        assert!(start.elapsed() >= Duration::from_millis(100));
        assert!(
            (Duration::from_millis(40)..Duration::from_millis(60)).contains(&used),
            "{used:?}"
        );
    }

    #[tokio::test]
    async fn a_panic_ends_the_call_only() {
        let outcome = Metered::new(Arc::default(), async { panic!("of {}", "host") }).await;
        assert_eq!(outcome, Err::<(), _>("of host".to_owned()));
    }
}
