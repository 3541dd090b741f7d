//! The arguments of the released functions.

use std::sync::Arc;

use pravo_model::Address;
use pravo_model::policy::Policy;
use pravo_model::provider::{ListRequest, Providers};
use pravo_model::state::{StateStore, StateView, StateWriter};

use super::Conversations;
use crate::{Engine, Evaluation, FrontEnd, Interrupt, Known, Observer, Plan, PlanOptions, Wanted};

/// The arguments of [`plan`](super::plan).
pub struct PlanRequest<'a> {
    /// The specification.
    pub conversations: &'a dyn Conversations,
    /// The providers.
    pub providers: Arc<dyn Providers>,
    /// The state, which is only read.
    pub state: &'a dyn StateView,
    /// The options.
    pub options: PlanOptions,
    /// Policies that may reject the plan.
    pub policies: &'a [Arc<dyn Policy>],
    /// Receives the events.
    pub observer: Arc<dyn Observer>,
    /// Signals Ctrl-C.
    pub interrupt: Interrupt,
}

/// The arguments of [`drift`](super::drift).
pub struct DriftRequest<'a> {
    /// The specification, for the configurations of the providers.
    pub conversations: &'a dyn Conversations,
    /// The providers.
    pub providers: Arc<dyn Providers>,
    /// The state.
    pub state: &'a dyn StateView,
    /// The writer that records the differences, for `--accept`.
    pub accept: Option<Arc<dyn StateWriter>>,
    /// The command, for the log of transactions.
    pub command: String,
    /// Receives the events.
    pub observer: Arc<dyn Observer>,
    /// Signals Ctrl-C.
    pub interrupt: Interrupt,
}

/// The arguments of [`apply`](super::apply). The writer already holds the lock when the plan is
/// checked, so nothing can change in between.
pub struct ApplyRequest<'a> {
    /// The plan. It is checked against the state whether it is fresh or saved.
    pub plan: &'a Plan,
    /// The specification.
    pub conversations: &'a dyn Conversations,
    /// The providers.
    pub providers: Arc<dyn Providers>,
    /// The state. Views of it are opened under the lock.
    pub store: &'a dyn StateStore,
    /// The transaction. The apply finishes it even if it fails.
    pub writer: Arc<dyn StateWriter>,
    /// The command, for the log of transactions.
    pub command: String,
    /// The hash of the lock file.
    pub lock: String,
    /// Receives the events.
    pub observer: Arc<dyn Observer>,
    /// Signals Ctrl-C.
    pub interrupt: Interrupt,
}

/// The arguments of [`query`](super::query).
pub struct QueryRequest<'a> {
    /// The specification, for its provider instances.
    pub conversations: &'a dyn Conversations,
    /// The providers.
    pub providers: Arc<dyn Providers>,
    /// The state.
    pub state: &'a dyn StateView,
    /// The resource type.
    pub type_name: &'a str,
    /// The provider instance to ask. It is needed if several have the type.
    pub instance: Option<&'a Address>,
    /// The filter and the limit. If objects are requested, they are returned as configurations
    /// whenever the provider can derive one.
    pub list: ListRequest,
}

/// The arguments of [`evaluate`](super::evaluate).
pub struct EvaluateRequest<'a> {
    /// The specification.
    pub conversations: &'a dyn Conversations,
    /// The providers, which are started only for function calls.
    pub providers: Arc<dyn Providers>,
    /// The state.
    pub state: &'a dyn StateView,
    /// Where answers come from.
    pub known: Known,
    /// The fields that will be read afterwards.
    pub wanted: Wanted,
}

impl<'a> EvaluateRequest<'a> {
    pub(super) fn prepare(self, front_end: &'a dyn FrontEnd) -> Evaluation<'a> {
        Engine::new(front_end, self.providers).evaluation(self.state, self.known, self.wanted)
    }
}
