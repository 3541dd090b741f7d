//! The servers that have several addresses, as behind a tunnel. `--also-at` confirms an address
//! for one provider instance, because the same local port may lead elsewhere for another.

use std::collections::BTreeMap;

use pravo_model::state::{Annotation, AnnotationKey, StateError, StateView};
use pravo_model::{Address, Location};
use serde::{Deserialize, Serialize};

/// The server of a provider instance.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct Server {
    /// Records hold the first address, and list the others.
    pub(crate) addresses: Location,
    /// Whether this plan confirms the address that the instance has now.
    #[serde(skip)]
    pub(crate) is_open: bool,
}

/// The new addresses of the servers of some instances. `None` leaves a server with only the address
/// in its records.
pub(crate) type AddressChanges = BTreeMap<Address, Option<Location>>;

/// The value of [`AnnotationKey::ConfirmedAddresses`].
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct ConfirmedAddresses {
    pub(crate) by_instance: BTreeMap<Address, Server>,
}

impl ConfirmedAddresses {
    pub(crate) fn read(state: &dyn StateView) -> Result<Self, StateError> {
        let stored = AnnotationKey::ConfirmedAddresses.read_json(state)?;
        Ok(stored.unwrap_or_default())
    }

    /// Applies the changes of a plan to the confirmed addresses.
    pub(crate) fn with_changes(mut self, changes: &AddressChanges) -> Self {
        for (instance, addresses) in changes {
            let server = addresses.clone().map(|addresses| Server {
                addresses,
                is_open: false,
            });
            match server {
                Some(server) => self.by_instance.insert(instance.clone(), server),
                None => self.by_instance.remove(instance),
            };
        }
        self
    }

    /// The annotation that stores these addresses. `None` if the state already has the same ones.
    pub(crate) fn update(&self, state: &dyn StateView) -> Result<Option<Annotation>, StateError> {
        let value = if self.by_instance.is_empty() {
            None
        } else {
            serde_json::to_vec(self).ok()
        };
        AnnotationKey::ConfirmedAddresses.update(state, value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture = include_str!("../../../../../tests/fixtures/confirmed-addresses-1.json");
        let confirmed: ConfirmedAddresses = serde_json::from_str(fixture).unwrap();
        let server = &confirmed.by_instance[&"$db".parse::<Address>().unwrap()];
        assert_eq!(server.addresses.also_at[0].address["port"], "15432");
        assert_eq!(serde_json::to_string(&confirmed).unwrap(), fixture);
    }
}
