//! The objects for which a plan relies on Terraform's records alone.
//!
//! Those records may be wrong: most providers store the new values even if an update fails, and
//! leave it to Terraform's next refresh to notice. A plan skips such objects to stay cheap, so the
//! first apply of the whole specification has to read them.

use std::collections::{BTreeMap, BTreeSet};

use pravo_model::{Address, Location};
use serde::{Deserialize, Serialize};

/// The objects that a plan has skipped although pravo has never read them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct NeverRead {
    pub(crate) addresses: BTreeSet<Address>,
    /// Whether the apply reads the objects after its steps. The apply of a partial plan does not.
    pub(crate) is_due: bool,
    /// Where the objects' provider instances pointed during the plan. The records have no
    /// locations, so nothing else could keep the apply from reading namesakes in another account.
    pub(crate) locations: BTreeMap<Address, Location>,
}

impl NeverRead {
    pub(crate) fn is_empty(&self) -> bool {
        self.addresses.is_empty()
    }

    /// Whether the apply reads this object after its steps.
    pub(crate) fn is_due_for(&self, address: &Address) -> bool {
        self.is_due && self.addresses.contains(address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture = include_str!("../../../../../../tests/fixtures/never-read-1.json");
        let never_read: NeverRead = serde_json::from_str(fixture).unwrap();
        assert!(never_read.is_due_for(&"logs".parse().unwrap()));
        assert_eq!(serde_json::to_string(&never_read).unwrap(), fixture);
    }
}
