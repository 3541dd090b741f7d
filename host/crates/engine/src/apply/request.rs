//! What an apply takes and gives.

use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::Address;
use pravo_model::provider::Providers;
use pravo_model::state::{StateStore, StateWriter, TransactionRecord};

use crate::plan::Plan;
use crate::run::interrupt::Interrupt;
use crate::run::observer::Observer;
use crate::run::request::Conversations;

/// What `apply` needs. The writer is taken (and with it the lock) before the plan is checked, so that nothing changes in between.
pub struct ApplyRequest<'a> {
    /// The plan; fresh or from a file, it is checked against the state all the same.
    pub plan: &'a Plan,
    /// The specification.
    pub conversations: &'a dyn Conversations,
    /// The providers.
    pub providers: Arc<dyn Providers>,
    /// The state, of which views are opened under the lock.
    pub store: &'a dyn StateStore,
    /// The transaction. It is finished by the apply, also where it fails.
    pub writer: Arc<dyn StateWriter>,
    /// The command, for the log of transactions.
    pub command: String,
    /// Hash of the lock file.
    pub lock: String,
    /// Where events go.
    pub observer: Arc<dyn Observer>,
    /// Signals Ctrl-C.
    pub interrupt: Interrupt,
}

impl ApplyRequest<'_> {
    /// The same request for the plan of a further round.
    pub(super) fn with_plan<'p>(&'p self, plan: &'p Plan) -> ApplyRequest<'p> {
        ApplyRequest {
            plan,
            conversations: self.conversations,
            providers: Arc::clone(&self.providers),
            store: self.store,
            writer: Arc::clone(&self.writer),
            command: self.command.clone(),
            lock: self.lock.clone(),
            observer: Arc::clone(&self.observer),
            interrupt: self.interrupt.clone(),
        }
    }
}

/// What an apply did.
#[derive(Clone, Debug, Default)]
pub struct Applied {
    /// The transaction with its counts: what was done, not what was planned.
    pub transaction: TransactionRecord,
    /// Every error, in the order in which they happened; where there is one, the command fails.
    pub errors: Vec<Diagnostic>,
    /// The sources that the errors point into.
    pub sources: SourceMap,
    /// What failed, sorted.
    pub failed: Vec<Address>,
    /// What was left alone because something that it depends on failed or the operator ended the run, sorted.
    pub skipped: Vec<Address>,
    /// Whether the operator ended it.
    pub interrupted: bool,
}

impl Applied {
    /// Whether everything was done.
    pub fn is_complete(&self) -> bool {
        self.errors.is_empty() && self.skipped.is_empty()
    }
}
