//! Detects a guest that is waiting for a clock that it was not granted.
//!
//! Without the grant, the wall clock is frozen at the start of 1970, and the monotonic clock
//! advances only when the guest sleeps. Sleeping until a monotonic deadline therefore works.
//! Spinning on either clock, or sleeping until the wall clock moves, never ends.

use std::time::Duration;

/// The hint for a call that reaches a time limit while it keeps reading the wall clock.
pub(crate) const HINT: &str = "it keeps reading the clock, which is frozen without a permission; \
                               allow it with $allow: clock: true";

/// The first reading of the monotonic clock, in nanoseconds. Go's runtime takes zero for a broken
/// clock.
pub(crate) const MONOTONIC_START: u64 = 1;

/// A guest that reads a clock more often than this without any I/O is taken to be spinning.
const MAX_READINGS: u64 = 1_000_000;

/// Measuring a duration takes two readings. More than that, with sleeps in between, suggests a
/// polling loop.
const HARMLESS_POLLS: u64 = 2;

/// How long a loop that polls the wall clock may sleep in total before it is stopped.
const MAX_POLLING_SLEEP: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Clock {
    Wall,
    Monotonic,
}

/// What a call has done with clocks that it was not granted.
#[derive(Default)]
pub(crate) struct ClockUsage {
    wall_readings: u64,
    since_last_io: SinceLastIo,
}

/// Activity since the guest last used a file or the network.
#[derive(Default)]
struct SinceLastIo {
    readings: u64,
    /// Readings of the wall clock that followed a sleep.
    polls: u64,
    slept: Duration,
    has_just_slept: bool,
}

impl ClockUsage {
    pub(crate) fn note_reading(&mut self, clock: Clock) {
        self.since_last_io.readings += 1;
        if clock == Clock::Wall {
            self.wall_readings += 1;
            if self.since_last_io.has_just_slept {
                self.since_last_io.has_just_slept = false;
                self.since_last_io.polls += 1;
            }
        }
    }

    pub(crate) fn note_sleep(&mut self, time: Duration) {
        // A timer takes at least a millisecond.
        self.since_last_io.slept = self
            .since_last_io
            .slept
            .saturating_add(time.max(Duration::from_millis(1)));
        self.since_last_io.has_just_slept = true;
    }

    /// Notes that the guest has used a file or the network. It may be waiting for those rather than
    /// for the clock, so the counts start again.
    pub(crate) fn note_io(&mut self) {
        self.since_last_io = SinceLastIo::default();
    }

    /// Whether the guest is waiting for a clock that will never advance.
    pub(crate) fn is_endless(&self) -> bool {
        self.since_last_io.readings > MAX_READINGS
            || (self.since_last_io.polls > HARMLESS_POLLS
                && self.since_last_io.slept >= MAX_POLLING_SLEEP)
    }

    /// Whether the frozen wall clock may be why the call has reached a time limit.
    pub(crate) fn is_polling_suspected(&self) -> bool {
        self.wall_readings > HARMLESS_POLLS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rounds_until_refused(clock: Clock, with_io: bool) -> Option<u32> {
        let mut clock_usage = ClockUsage::default();
        (1..1_000).find(|_| {
            if with_io {
                clock_usage.note_io();
            }
            clock_usage.note_sleep(Duration::from_millis(100));
            clock_usage.note_reading(clock);
            clock_usage.is_endless()
        })
    }

    #[test]
    fn only_a_loop_that_nothing_can_end_is_refused() {
        assert_eq!(rounds_until_refused(Clock::Wall, false), Some(30));
        assert_eq!(rounds_until_refused(Clock::Wall, true), None);
        assert_eq!(rounds_until_refused(Clock::Monotonic, false), None);
    }
}
