//! Lets the plans of several roots share the answer to which account a login has.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pravo_model::Value;
use pravo_model::provider::ProviderBinding;

/// The accounts that providers have named in the plans of one command. Clones share them.
///
/// Without this, an unchanged root starts its provider only to ask for the account. All those plans
/// must have the same environment.
#[derive(Clone, Default)]
pub struct ConfirmedAccounts(Arc<Mutex<BTreeSet<AccountOfLogin>>>);

/// An account, with all that decides whether a provider logs in to it.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct AccountOfLogin {
    /// The hash of the provider's package.
    pub(crate) code: String,
    pub(crate) binding: ProviderBinding,
    /// The configuration, without the settings that stay within an account.
    pub(crate) settings: Value,
    pub(crate) account: String,
}

impl ConfirmedAccounts {
    pub(crate) fn insert(&self, confirmed: AccountOfLogin) {
        self.all().insert(confirmed);
    }

    pub(crate) fn contains(&self, expected: &AccountOfLogin) -> bool {
        self.all().contains(expected)
    }

    fn all(&self) -> MutexGuard<'_, BTreeSet<AccountOfLogin>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
