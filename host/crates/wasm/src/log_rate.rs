//! Limits the rate of a provider's log lines.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Counts lines in one-second windows.
#[derive(Debug)]
pub(crate) struct LogRate {
    limit: u64,
    window: Mutex<Window>,
}

#[derive(Debug)]
struct Window {
    start: Instant,
    lines: u64,
}

impl Window {
    fn starting_at(start: Instant) -> Self {
        Self { start, lines: 0 }
    }
}

impl LogRate {
    pub(crate) fn new(limit: u64) -> Self {
        Self {
            limit,
            window: Mutex::new(Window::starting_at(Instant::now())),
        }
    }

    /// Whether one more line may pass.
    pub(crate) fn pass(&self, now: Instant) -> bool {
        let mut window = self.window.lock().unwrap_or_else(PoisonError::into_inner);
        if now.saturating_duration_since(window.start) >= Duration::from_secs(1) {
            *window = Window::starting_at(now);
        }
        window.lines += 1;
        window.lines <= self.limit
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
