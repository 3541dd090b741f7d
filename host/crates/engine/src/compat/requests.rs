//! The arguments of the released functions.

use std::sync::Arc;

use pravo_model::Address;
use pravo_model::policy::Policy;
use pravo_model::provider::{ListRequest, Providers};
use pravo_model::state::{StateStore, StateView, StateWriter};

use super::Conversations;
use crate::{Engine, Evaluation, FrontEnd, Interrupt, Known, Observer, Plan, PlanOptions, Wanted};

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

/// What is to be listed.
pub struct QueryRequest<'a> {
    /// The specification, for its provider instances.
    pub conversations: &'a dyn Conversations,
    /// The providers.
    pub providers: Arc<dyn Providers>,
    /// The state.
    pub state: &'a dyn StateView,
    /// The resource type.
    pub type_name: &'a str,
    /// The provider instance to ask; needed where several have the type.
    pub instance: Option<&'a Address>,
    /// Filter and limit. Included objects come as their configuration where the provider derives one.
    pub list: ListRequest,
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

impl<'a> EvaluateRequest<'a> {
    pub(super) fn prepare(self, front_end: &'a dyn FrontEnd) -> Evaluation<'a> {
        Engine::new(front_end, self.providers).evaluation(self.state, self.known, self.wanted)
    }
}
