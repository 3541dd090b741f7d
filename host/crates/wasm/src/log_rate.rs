//! Limits the rate of a provider's log lines.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Counts lines in one-second windows.
#[derive(Debug)]
pub(crate) struct LogRate {
    limit: u64,
    window: Mutex<(Instant, u64)>,
}

impl LogRate {
    pub(crate) fn new(limit: u64) -> Self {
        Self {
            limit,
            window: Mutex::new((Instant::now(), 0)),
        }
    }

    /// Whether one more line may pass.
    pub(crate) fn pass(&self, now: Instant) -> bool {
        let mut window = self.window.lock().unwrap_or_else(PoisonError::into_inner);
        if now.saturating_duration_since(window.0) >= Duration::from_secs(1) {
            *window = (now, 0);
        }
        window.1 += 1;
        window.1 <= self.limit
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_passes_as_many_lines_as_the_rate() {
        let rate = LogRate::new(3);
        let start = Instant::now();
        let passed = |at: Instant| (0..10).filter(|_| rate.pass(at)).count();
        assert_eq!(passed(start), 3);
        assert_eq!(passed(start + Duration::from_millis(900)), 0);
        assert_eq!(passed(start + Duration::from_millis(1_100)), 3);
    }
}
