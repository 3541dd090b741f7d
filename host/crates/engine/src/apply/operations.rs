//! Tracks the operations that an interrupted apply has to wait for.
//!
//! A step is an operation from the moment at which it may change something, or begins to read a
//! data source. Before that it is only being prepared, and can be dropped without any loss.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};

use pravo_model::Address;

use crate::run::interrupt::Interrupt;

/// The addresses at which an operation is running.
pub(super) struct RunningOperations {
    interrupt: Interrupt,
    /// The steps for one address never overlap, so the address identifies an operation.
    addresses: Mutex<BTreeSet<Address>>,
    are_cancelled: AtomicBool,
}

impl RunningOperations {
    pub(super) fn new(interrupt: Interrupt) -> Self {
        Self {
            interrupt,
            addresses: Mutex::default(),
            are_cancelled: AtomicBool::new(false),
        }
    }

    /// Registers an operation, or returns `false` if the run has been interrupted.
    pub(super) fn try_begin(&self, address: &Address) -> bool {
        // The interrupt is checked under the lock, so the list can only shrink after an interrupt.
        let mut addresses = self.lock();
        if self.interrupt.level() > 0 {
            return false;
        }
        addresses.insert(address.clone());
        true
    }

    pub(super) fn end(&self, address: &Address) {
        self.lock().remove(address);
    }

    /// The addresses of the running operations, sorted.
    pub(super) fn addresses(&self) -> Vec<Address> {
        self.lock().iter().cloned().collect()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.lock().is_empty()
    }

    /// Notes that the providers are about to be told to stop.
    pub(super) fn mark_cancelled(&self) {
        self.are_cancelled.store(true, Ordering::SeqCst);
    }

    /// Whether a provider's error may only mean that it has stopped waiting for its service.
    pub(super) fn are_cancelled(&self) -> bool {
        self.are_cancelled.load(Ordering::SeqCst)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeSet<Address>> {
        self.addresses
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}
