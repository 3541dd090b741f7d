//! Tells a provider in this process which address a call is for. Real providers must not depend on
//! that, so it is not part of any request.

use pravo_model::Address;

use super::subject::Subject;

tokio::task_local! {
    static ADDRESS: Address;
}

/// The address that the provider call in progress is for. It is set for the calls that read, plan,
/// change, import, convert, open or invoke something. A call for a `bulk` type may be for other
/// addresses too.
pub fn current_address() -> Option<Address> {
    ADDRESS.try_with(Address::clone).ok()
}

/// Runs a provider call with this address as the [`current_address`].
pub fn for_address<F: Future>(address: Address, call: F) -> impl Future<Output = F::Output> {
    ADDRESS.scope(address, call)
}

impl Subject {
    /// Runs a provider call for this subject's address.
    pub(crate) fn scope<F: Future>(&self, call: F) -> impl Future<Output = F::Output> + use<F> {
        for_address(self.address().clone(), call)
    }
}
