//! The entry point of the engine.

use std::sync::Arc;

use pravo_model::policy::Policy;
use pravo_model::provider::Providers;

use crate::front_end::FrontEnd;
use crate::objects::guard::CreateGuard;
use crate::run::confirmed_accounts::ConfirmedAccounts;
use crate::run::interrupt::Interrupt;
use crate::run::observer::{Observer, Silent};
use crate::run::shell::Provisioning;

/// What every run needs. Each command is a method, defined next to its implementation: `plan`,
/// `apply`, `drift`, `evaluation`, `query`, `migrate` and `prepare_undo`.
#[derive(Clone)]
pub struct Engine<'a> {
    pub(crate) front_end: &'a dyn FrontEnd,
    pub(crate) providers: Arc<dyn Providers>,
    pub(crate) policies: &'a [Arc<dyn Policy>],
    pub(crate) observer: Arc<dyn Observer>,
    pub(crate) interrupt: Interrupt,
    pub(crate) create_guard: Option<Arc<dyn CreateGuard>>,
    pub(crate) provisioning: Provisioning,
    pub(crate) accounts_of_other_roots: Option<ConfirmedAccounts>,
}

impl<'a> Engine<'a> {
    /// An engine that has no policies, reports no events and is never interrupted.
    pub fn new(front_end: &'a dyn FrontEnd, providers: Arc<dyn Providers>) -> Self {
        Self {
            front_end,
            providers,
            policies: &[],
            observer: Arc::new(Silent),
            interrupt: Interrupt::new(),
            create_guard: None,
            provisioning: Provisioning::default(),
            accounts_of_other_roots: None,
        }
    }

    /// Checks every plan against these policies, including the plans of further rounds of an apply.
    #[must_use]
    pub fn with_policies(self, policies: &'a [Arc<dyn Policy>]) -> Self {
        Self { policies, ..self }
    }

    /// Reports the progress of `plan`, `apply` and `drift`.
    #[must_use]
    pub fn with_observer(self, observer: Arc<dyn Observer>) -> Self {
        Self { observer, ..self }
    }

    /// Makes `apply` refuse to create an object that belongs to somebody else.
    #[must_use]
    pub fn with_create_guard(self, create_guard: Option<Arc<dyn CreateGuard>>) -> Self {
        Self {
            create_guard,
            ..self
        }
    }

    /// Decides what `plan` and `apply` do with provisioners.
    #[must_use]
    pub fn with_provisioning(self, provisioning: Provisioning) -> Self {
        Self {
            provisioning,
            ..self
        }
    }

    /// Lets `plan` rely on the accounts that the plans of other roots have confirmed, and add to them.
    #[must_use]
    pub fn with_confirmed_accounts(self, accounts: Option<ConfirmedAccounts>) -> Self {
        Self {
            accounts_of_other_roots: accounts,
            ..self
        }
    }

    /// Lets Ctrl-C stop `plan`, `apply` and `drift`.
    #[must_use]
    pub fn with_interrupt(self, interrupt: Interrupt) -> Self {
        Self { interrupt, ..self }
    }
}
