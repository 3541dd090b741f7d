//! Limits how many requests a host gets concurrently and per second, across all providers.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use pravo_model::capability::Host;
use tokio::sync::{Semaphore, SemaphorePermit};
use tokio::time::Instant;

use crate::lock;

/// If there are more hosts than this, those that are not in use are forgotten.
const MAX_HOSTS: usize = 1_024;

/// One second's worth of requests may be sent in a burst.
const BURST: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct Throttles(Mutex<HashMap<Host, Arc<Throttle>>>);

impl Throttles {
    pub(super) fn get(&self, host: &Host, in_flight: usize) -> Arc<Throttle> {
        let mut all = lock(&self.0);
        if all.len() > MAX_HOSTS {
            all.retain(|_, throttle| Arc::strong_count(throttle) > 1);
        }
        let new = || {
            Arc::new(Throttle {
                in_flight: Semaphore::new(in_flight),
                schedule: Mutex::new(Schedule::new(Instant::now())),
                limited_since: Mutex::default(),
            })
        };
        all.entry(host.clone()).or_insert_with(new).clone()
    }
}

pub(super) struct Throttle {
    in_flight: Semaphore,
    schedule: Mutex<Schedule>,
    /// Since when the host has answered every request with a rate limit.
    limited_since: Mutex<Option<Instant>>,
}

impl Throttle {
    /// Waits for a request's turn. The request counts as in flight until the result is dropped.
    pub(super) async fn enter(&self, rate: u32) -> Option<SemaphorePermit<'_>> {
        let permit = self.in_flight.acquire().await.ok();
        let mut wait = lock(&self.schedule).reserve(Instant::now(), rate);
        while !wait.is_zero() {
            tokio::time::sleep(wait).await;
            // The host may have asked for a pause in the meantime.
            wait = self.pause_left();
        }
        permit
    }

    pub(super) fn pause_left(&self) -> Duration {
        lock(&self.schedule)
            .paused_until
            .saturating_duration_since(Instant::now())
    }

    /// Notes that the host has taken a request.
    pub(super) fn note_progress(&self) {
        *lock(&self.limited_since) = None;
    }

    /// Notes a rate limit, and returns for how long the host has taken no request. The wait that
    /// the host has `asked` for does not count.
    pub(super) fn note_limit(&self, asked: Duration) -> Duration {
        lock(&self.limited_since)
            .get_or_insert_with(Instant::now)
            .elapsed()
            .saturating_sub(asked)
    }

    /// Delays all further requests.
    pub(super) fn pause(&self, time: Duration) {
        let mut schedule = lock(&self.schedule);
        schedule.paused_until = schedule.paused_until.max(Instant::now() + time);
    }
}

/// A leaky bucket, represented by the time at which it will be empty.
struct Schedule {
    empty_at: Instant,
    paused_until: Instant,
}

impl Schedule {
    fn new(now: Instant) -> Self {
        Self {
            empty_at: now,
            paused_until: now,
        }
    }

    /// Schedules a request, and returns how long it has to wait.
    fn reserve(&mut self, now: Instant, rate: u32) -> Duration {
        let earliest = now.max(self.paused_until);
        self.empty_at = self.empty_at.max(earliest) + Duration::from_secs(1) / rate.max(1);
        (self.empty_at - now)
            .saturating_sub(BURST)
            .max(earliest - now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_host_is_stalled_until_it_takes_a_request() {
        let throttle = Throttles::default().get(&"a.example".parse().unwrap(), 1);
        let stalled = |asked| throttle.note_limit(Duration::from_secs(asked)).as_secs();
        assert_eq!(stalled(0), 0);
        tokio::time::advance(Duration::from_secs(70)).await;
        assert_eq!([0, 60].map(stalled), [70, 10]);
        throttle.note_progress();
        assert_eq!(stalled(0), 0);
    }

    #[test]
    fn requests_beyond_the_rate_wait() {
        let now = Instant::now();
        let mut schedule = Schedule::new(now);
        assert_eq!(
            [(); 4].map(|()| schedule.reserve(now, 2).as_millis()),
            [0, 0, 500, 1_000]
        );
        schedule.paused_until = now + Duration::from_secs(7);
        assert_eq!(
            [(); 3].map(|()| schedule.reserve(now, 2).as_millis()),
            [7_000, 7_000, 7_500]
        );
        assert_eq!(
            schedule.reserve(now + Duration::from_secs(60), 2),
            Duration::ZERO
        );
    }
}
