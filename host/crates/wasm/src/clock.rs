//! Recognising a guest that waits for a clock which it was not granted.
//!
//! Without the grant, the wall clock stands at the start of 1970, and the monotonic clock advances only by the guest's own
//! sleeps. So sleeping until a monotonic deadline works. Spinning on either clock, or sleeping until the wall clock moves, never ends.

use std::time::Duration;

/// What is said of a call that reaches a limit of time while it keeps reading the wall clock.
pub(crate) const HINT: &str = "it keeps reading the clock, which stands still unless it is granted; allow it with $allow: clock: true";

/// More readings than timestamps explain.
const MAX_READINGS: u64 = 1_000_000;

/// Measuring a time takes two readings; more, with sleeps between them, are a loop.
const HARMLESS_POLLS: u64 = 2;

/// How long such a loop may sleep.
const PATIENCE: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Clock {
    Wall,
    Monotonic,
}

/// What a call has done with clocks that it was not granted.
#[derive(Default)]
pub(crate) struct Waiting {
    wall_readings: u64,
    idle: Idle,
}

/// Since the last use of a file or the network.
#[derive(Default)]
struct Idle {
    readings: u64,
    /// Readings of the wall clock that followed a sleep.
    polls: u64,
    slept: Duration,
    has_just_slept: bool,
}

impl Waiting {
    pub(crate) fn read(&mut self, clock: Clock) {
        self.idle.readings += 1;
        if clock == Clock::Wall {
            self.wall_readings += 1;
            self.idle.polls += u64::from(std::mem::take(&mut self.idle.has_just_slept));
        }
    }

    pub(crate) fn sleep(&mut self, time: Duration) {
        // Timers take a millisecond at least.
        self.idle.slept = self.idle.slept.saturating_add(time.max(Duration::from_millis(1)));
        self.idle.has_just_slept = true;
    }

    /// The guest looked at a file or the network, so it may be waiting for those.
    pub(crate) fn note_io(&mut self) {
        self.idle = Idle::default();
    }

    pub(crate) fn is_endless(&self) -> bool {
        self.idle.readings > MAX_READINGS || (self.idle.polls > HARMLESS_POLLS && self.idle.slept >= PATIENCE)
    }

    pub(crate) fn is_suspected(&self) -> bool {
        self.wall_readings > HARMLESS_POLLS
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rounds_until_refused(clock: Clock, with_io: bool) -> Option<u32> {
        let mut waiting = Waiting::default();
        (1..1_000).find(|_| {
            if with_io {
                waiting.note_io();
            }
            waiting.sleep(Duration::from_millis(100));
            waiting.read(clock);
            waiting.is_endless()
        })
    }

    #[test]
    fn only_a_loop_that_nothing_can_end_is_refused() {
        assert_eq!(rounds_until_refused(Clock::Wall, false), Some(30));
        assert_eq!(rounds_until_refused(Clock::Wall, true), None);
        assert_eq!(rounds_until_refused(Clock::Monotonic, false), None);
    }
}
