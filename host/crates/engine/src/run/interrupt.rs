//! Interrupting a run.
//!
//! After the first interrupt, an apply starts nothing new and lets the running operations finish.
//! The second interrupt asks the providers to cancel them. A plan changes nothing, so it ends at
//! the first.

use std::sync::Arc;

use tokio::sync::watch;

/// A handle that the signal handler shares with the run.
#[derive(Clone, Debug)]
pub struct Interrupt(Arc<watch::Sender<u8>>);

impl Default for Interrupt {
    fn default() -> Self {
        Self::new()
    }
}

impl Interrupt {
    /// A handle that has not been raised.
    pub fn new() -> Self {
        Self(Arc::new(watch::Sender::new(0)))
    }

    /// Signals one more interrupt.
    pub fn raise(&self) {
        self.0.send_modify(|level| *level = level.saturating_add(1));
    }

    /// How many times it has been raised.
    pub fn level(&self) -> u8 {
        *self.0.borrow()
    }

    /// Waits until it has been raised at least `level` times.
    pub async fn reached(&self, level: u8) {
        let mut receiver = self.0.subscribe();
        // The sender lives in `self`, so waiting cannot end early.
        let _ = receiver.wait_for(|now| *now >= level).await;
    }
}
