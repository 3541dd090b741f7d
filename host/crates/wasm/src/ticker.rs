//! The timer that interrupts guests. One thread advances the engine's epoch while calls are
//! running, and sleeps otherwise.

use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use wasmtime::Engine;

/// The time between two ticks. A call can overrun its limit by two of them: the first, which is not
/// measured, and the last.
const TICK: Duration = Duration::from_millis(10);

struct Inner {
    engine: Engine,
    running: Mutex<Running>,
    began: Condvar,
}

#[derive(Default)]
struct Running {
    calls: usize,
    /// Whether the thread is waiting for a call. Waking it takes a system call, and most calls are
    /// shorter than a tick.
    is_asleep: bool,
}

impl Inner {
    fn running(&self) -> MutexGuard<'_, Running> {
        // A panic cannot leave a counter and a flag inconsistent.
        self.running.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Ticks while at least one [`Ticking`] exists. Dropping it ends the thread.
pub(crate) struct Ticker(Arc<Inner>);

/// Keeps the ticker ticking.
pub(crate) struct Ticking(Arc<Inner>);

impl Ticker {
    /// Starts the thread.
    pub(crate) fn new(engine: Engine) -> std::io::Result<Self> {
        let inner = Arc::new(Inner {
            engine,
            running: Mutex::default(),
            began: Condvar::new(),
        });
        let weak = Arc::downgrade(&inner);
        std::thread::Builder::new()
            .name("epochs".to_owned())
            .stack_size(64 << 10)
            .spawn(move || tick(&weak))?;
        Ok(Self(inner))
    }

    /// Keeps ticking until the result is dropped.
    pub(crate) fn run(&self) -> Ticking {
        let mut running = self.0.running();
        running.calls += 1;
        if std::mem::take(&mut running.is_asleep) {
            self.0.began.notify_one();
        }
        drop(running);
        Ticking(self.0.clone())
    }
}

impl Drop for Ticking {
    fn drop(&mut self) {
        self.0.running().calls -= 1;
    }
}

impl Drop for Ticker {
    fn drop(&mut self) {
        self.0.began.notify_one();
    }
}

fn tick(weak: &Weak<Inner>) {
    while let Some(inner) = weak.upgrade() {
        let mut running = inner.running();
        if running.calls == 0 {
            running.is_asleep = true;
            // The thread wakes up periodically to check whether the ticker has been dropped.
            drop(inner.began.wait_timeout(running, Duration::from_secs(1)));
            continue;
        }
        drop(running);
        inner.engine.increment_epoch();
        drop(inner);
        std::thread::sleep(TICK);
    }
}
