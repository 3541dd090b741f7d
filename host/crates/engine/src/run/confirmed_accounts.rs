//! Lets the plans of several roots share the answer to which account a login has.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use pravo_model::Value;
use pravo_model::provider::ProviderBinding;
use tokio::sync::OnceCell;

/// The accounts that providers have named in the plans of one command. Clones share them.
///
/// Without this, an unchanged root starts its provider only to ask for the account. All those plans
/// must have the same environment.
#[derive(Clone, Default)]
pub struct ConfirmedAccounts(Arc<Mutex<BTreeMap<AccountOfLogin, Confirmation>>>);

/// Whether the first provider that was asked has named the expected account. Plans that run at the
/// same time wait for that one answer.
pub(crate) type Confirmation = Arc<OnceCell<bool>>;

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
    pub(crate) fn confirmation_of(&self, expected: AccountOfLogin) -> Confirmation {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        Arc::clone(all.entry(expected).or_default())
    }
}
