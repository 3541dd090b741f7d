//! The arguments and the result of an apply.

use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::Address;
use pravo_model::state::{StateStore, StateWriter, TransactionRecord};

use crate::engine::Engine;
use crate::plan::Plan;

/// An apply that is about to run.
#[derive(Clone)]
#[must_use]
pub struct ApplyRun<'a> {
    pub(super) engine: Engine<'a>,
    pub(super) plan: &'a Plan,
    pub(super) store: &'a dyn StateStore,
    pub(super) writer: Arc<dyn StateWriter>,
    pub(super) command: &'a str,
    pub(super) lock: &'a str,
}

impl<'a> Engine<'a> {
    /// Prepares the apply of a plan, which is checked against the state whether it is fresh or
    /// saved.
    ///
    /// `writer` already holds the lock on `store`, so nothing can change after that check. The
    /// apply finishes its transaction even if it fails, and logs it as `command`. `lock` is the
    /// hash of the lock file.
    pub fn apply(
        &self,
        plan: &'a Plan,
        store: &'a dyn StateStore,
        writer: Arc<dyn StateWriter>,
        command: &'a str,
        lock: &'a str,
    ) -> ApplyRun<'a> {
        ApplyRun {
            engine: self.clone(),
            plan,
            store,
            writer,
            command,
            lock,
        }
    }
}

/// What an apply did.
#[derive(Clone, Debug, Default)]
pub struct Applied {
    /// The transaction, with counts of what was actually done rather than planned.
    pub transaction: TransactionRecord,
    /// Every error, in the order in which they happened. The command fails if there are any.
    pub errors: Vec<Diagnostic>,
    /// The sources that the errors point into.
    pub sources: SourceMap,
    /// The addresses that failed, sorted.
    pub failed: Vec<Address>,
    /// The addresses that were skipped because a dependency failed or the run was interrupted,
    /// sorted.
    pub skipped: Vec<Address>,
    /// Whether the operator interrupted it.
    pub interrupted: bool,
}

impl Applied {
    /// Whether everything was done.
    pub fn is_complete(&self) -> bool {
        self.errors.is_empty() && self.skipped.is_empty()
    }
}
