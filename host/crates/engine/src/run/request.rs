//! What `plan`, `drift` and `evaluate` take and give.

use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::plan::Drift;
use pravo_model::policy::Policy;
use pravo_model::provider::Providers;
use pravo_model::specification::Specification;
use pravo_model::state::{StateView, StateWriter, TransactionRecord};

use crate::run::failure::Failure;
use crate::run::interrupt::Interrupt;
use crate::run::observer::Observer;
use crate::run::options::PlanOptions;

/// Begins conversations with one specification. A plan is one conversation (more where targets are given or ephemerals turn out
/// to be needed), the apply another: each sees the same files.
pub trait Conversations: Send + Sync {
    /// A new conversation, in which nothing is answered yet.
    ///
    /// # Errors
    /// Where the specification cannot even be begun.
    fn begin(&self) -> Result<Box<dyn Specification>, Failure>;
}

impl<F> Conversations for F
where
    F: Fn() -> Result<Box<dyn Specification>, Failure> + Send + Sync,
{
    fn begin(&self) -> Result<Box<dyn Specification>, Failure> {
        self()
    }
}

/// What `plan` needs.
pub struct PlanRequest<'a> {
    /// The specification.
    pub conversations: &'a dyn Conversations,
    /// The providers.
    pub providers: Arc<dyn Providers>,
    /// The state; nothing is written.
    pub state: &'a dyn StateView,
    /// What is asked for.
    pub options: PlanOptions,
    /// Policies that may refuse the plan.
    pub policies: &'a [Arc<dyn Policy>],
    /// Where events go.
    pub observer: Arc<dyn Observer>,
    /// Signals Ctrl-C.
    pub interrupt: Interrupt,
}

/// What `drift` needs.
pub struct DriftRequest<'a> {
    /// The specification: it has the configurations of the providers.
    pub conversations: &'a dyn Conversations,
    /// The providers.
    pub providers: Arc<dyn Providers>,
    /// The state.
    pub state: &'a dyn StateView,
    /// Where what differs is recorded (`--accept`), if it is.
    pub accept: Option<Arc<dyn StateWriter>>,
    /// The command, for the log of transactions.
    pub command: String,
    /// Where events go.
    pub observer: Arc<dyn Observer>,
    /// Signals Ctrl-C.
    pub interrupt: Interrupt,
}

/// What differs from the records.
#[derive(Clone, Debug, Default)]
pub struct DriftReport {
    /// By address.
    pub drift: Vec<Drift>,
    /// Number of records that were read.
    pub read: u64,
    /// Reads that failed.
    pub errors: Vec<Diagnostic>,
    /// Warnings of providers.
    pub warnings: Vec<Diagnostic>,
    /// The sources that the diagnostics point into.
    pub sources: SourceMap,
    /// The transaction, where it was accepted.
    pub transaction: Option<TransactionRecord>,
}

/// Where the values of computed attributes come from when a specification is evaluated without a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Known {
    /// From the records: `output`, `console`.
    Records,
    /// Nothing is known: `validate`.
    Nothing,
}

/// Which plain fields are read after an evaluation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Wanted {
    /// None: only what resources need is evaluated.
    Nothing,
    /// The value at a CUE path.
    Path(String),
    /// All of them.
    All,
}

/// What `evaluate` needs.
pub struct EvaluateRequest<'a> {
    /// The specification.
    pub conversations: &'a dyn Conversations,
    /// The providers; started for function calls only.
    pub providers: Arc<dyn Providers>,
    /// The state.
    pub state: &'a dyn StateView,
    /// What is known.
    pub known: Known,
    /// What is read afterwards.
    pub wanted: Wanted,
}
