//! Small helpers for the operating system.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

pub(crate) use pravo_net::login::MAX_SECRET;
use rustix::time::{ClockId, clock_gettime};

/// A monotonic clock that, unlike `Instant`, keeps running while the machine is suspended.
pub(crate) fn uptime() -> Duration {
    #[cfg(target_os = "linux")]
    let now = clock_gettime(ClockId::Boottime);
    #[cfg(not(target_os = "linux"))]
    let now = clock_gettime(ClockId::Monotonic);
    Duration::try_from(now).unwrap_or_default()
}

/// Locks a mutex whose value stays valid if a holder panics.
pub(crate) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
