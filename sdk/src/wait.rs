//! Waits until a remote object reaches a state. Without the `clock` grant, only the pauses count
//! towards the timeout.

use std::time::{Duration, Instant};

use humantime::format_duration;

use crate::diagnostics::{Diagnostic, DiagnosticExt, Result};
use crate::host;

/// The result of polling the object once.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Poll<T> {
    /// The object has reached the state.
    Ready(T),
    /// The object has not reached the state yet. The string describes its progress to the user.
    Pending(String),
}

/// Polls with increasing pauses, reports progress, and stops if the operator interrupts the run.
///
/// ```
/// use std::time::Duration;
/// use pravo_sdk::wait::{Poll, Wait};
///
/// let mut ready = 0;
/// Wait::new("the replicas", Duration::from_secs(600)).until(|| {
///     ready += 1;
///     Ok(if ready == 3 { Poll::Ready(()) } else { Poll::Pending(format!("{ready} of 3")) })
/// })?;
/// # Ok::<(), pravo_sdk::Diagnostics>(())
/// ```
#[derive(Clone, Debug)]
#[must_use]
pub struct Wait {
    what: String,
    timeout: Duration,
    first_pause: Duration,
    longest_pause: Duration,
}

impl Wait {
    /// `what` completes "waiting for …". Pauses double from 50 milliseconds to 5 seconds.
    pub fn new(what: impl Into<String>, timeout: Duration) -> Self {
        Self {
            what: what.into(),
            timeout,
            first_pause: Duration::from_millis(50),
            longest_pause: Duration::from_secs(5),
        }
    }

    /// Sets the first and the longest pause.
    pub fn pauses(self, first: Duration, longest: Duration) -> Self {
        let first_pause = first.max(Duration::from_millis(1));
        Self {
            first_pause,
            longest_pause: longest.max(first_pause),
            ..self
        }
    }

    /// Polls immediately, after each pause, and one last time when the timeout expires.
    ///
    /// # Errors
    /// Fails on the first error from `poll`, on timeout, or on interruption. The last two errors
    /// include the last state.
    pub fn until<T>(self, mut poll: impl FnMut() -> Result<Poll<T>>) -> Result<T> {
        let what = &self.what;
        let start = Instant::now();
        let mut slept = Duration::ZERO;
        let mut pause = self.first_pause;
        let mut reported = None;
        loop {
            let state = match poll()? {
                Poll::Ready(value) => return Ok(value),
                Poll::Pending(state) => state,
            };
            let ended = |how: &str| {
                Diagnostic::error(
                    format!("{how} waiting for {what}"),
                    format!("The last state was: {state}"),
                )
            };

            let left = self.timeout.saturating_sub(start.elapsed().max(slept));
            if left.is_zero() {
                return Err(ended(&format!(
                    "Timed out after {}",
                    format_duration(self.timeout)
                ))
                .into());
            }

            if reported.as_ref() != Some(&state) {
                host::progress(&format!("waiting for {what}: {state}"));
            }
            host::sleep(pause.min(left)).map_err(|_| ended("Interrupted while"))?;
            slept += pause.min(left);
            pause = pause.saturating_mul(2).min(self.longest_pause);
            reported = Some(state);
        }
    }
}
