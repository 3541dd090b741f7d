//! Measures the time spent waiting for logins, which does not count against the time limit of a
//! provider's call.

use std::sync::Mutex;
use std::time::Duration;

use tokio::time::Instant;

use crate::lock;

tokio::task_local! {
    /// When the enclosing [`Stopwatch::timeout`] would end if the stopwatch had never run, and what
    /// the stopwatch showed at its start.
    static DEADLINE: Option<(Instant, Duration)>;
}

/// Runs while at least one [`Lap`] is alive.
#[derive(Default)]
pub(crate) struct Stopwatch(Mutex<StopwatchState>);

#[derive(Default)]
struct StopwatchState {
    laps: usize,
    running_since: Option<Instant>,
    earlier: Duration,
}

pub(crate) struct Lap<'a>(&'a Stopwatch);

impl Stopwatch {
    pub(crate) fn start(&self) -> Lap<'_> {
        let mut state = lock(&self.0);
        state.laps += 1;
        state.running_since.get_or_insert_with(Instant::now);
        Lap(self)
    }

    fn elapsed(&self) -> Duration {
        let state = lock(&self.0);
        state.earlier
            + state
                .running_since
                .map(|since| since.elapsed())
                .unwrap_or_default()
    }

    /// What remains of the [`Stopwatch::timeout`] that the caller runs in.
    pub(crate) fn time_left(&self) -> Option<Duration> {
        let (end, before) = DEADLINE.try_with(|deadline| *deadline).ok().flatten()?;
        let end = end.checked_add(self.elapsed().saturating_sub(before))?;
        Some(end.saturating_duration_since(Instant::now()))
    }

    /// Awaits a future for at most `limit`, not counting the time in which the stopwatch runs.
    ///
    /// Returns `None` if the time runs out. The stopwatch may have run while the timer did, so each
    /// expiry recomputes what is left and waits again.
    pub(crate) async fn timeout<T>(
        &self,
        limit: Duration,
        future: impl Future<Output = T>,
    ) -> Option<T> {
        let start = Instant::now();
        let before = self.elapsed();
        let deadline = start.checked_add(limit).map(|end| (end, before));
        let mut future = std::pin::pin!(DEADLINE.scope(deadline, future));
        let mut left = limit;
        loop {
            if let Ok(output) = tokio::time::timeout(left, &mut future).await {
                return Some(output);
            }
            left = (limit + self.elapsed().saturating_sub(before)).saturating_sub(start.elapsed());
            if left.is_zero() {
                return None;
            }
        }
    }
}

impl Drop for Lap<'_> {
    fn drop(&mut self) {
        let mut state = lock(&self.0.0);
        state.laps -= 1;
        if state.laps == 0 {
            let ran = state.running_since.take().map(|since| since.elapsed());
            state.earlier += ran.unwrap_or_default();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_the_time_outside_of_logins_counts() {
        let (stopwatch, limit) = (Stopwatch::default(), Duration::from_millis(100));
        let login = || async {
            let _lap = stopwatch.start();
            tokio::time::sleep(3 * limit).await;
        };
        assert_eq!(stopwatch.timeout(limit, login()).await, Some(()));
        let hangs_afterwards = async {
            login().await;
            std::future::pending::<()>().await;
        };
        assert_eq!(stopwatch.timeout(limit, hangs_afterwards).await, None);
    }
}
