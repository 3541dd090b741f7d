//! The other names of provider instances. A front end makes a copy of an instance for each
//! definition that it is passed to, and releases up to 0.5 have stored those as instances of their
//! own.

use std::collections::BTreeMap;

use pravo_model::Address;

/// The addresses of the originals, by those of their copies.
#[derive(Clone, Default)]
pub(crate) struct PassedInstances(BTreeMap<Address, Address>);

impl PassedInstances {
    pub(crate) fn add(&mut self, copy: &Address, original: &Address) {
        self.0.insert(copy.clone(), original.clone());
    }

    /// The instance that an address stands for.
    pub(crate) fn resolve<'a>(&'a self, address: &'a Address) -> &'a Address {
        self.0.get(address).unwrap_or(address)
    }

    pub(crate) fn is_copy(&self, address: &Address) -> bool {
        self.0.contains_key(address)
    }

    /// Each copy with its original.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&Address, &Address)> {
        self.0.iter()
    }
}
