//! What a plan has seen of the state, and how much of that has to hold when it is applied.

use std::collections::{BTreeMap, BTreeSet};

use pravo_model::state::{Fingerprint, InstanceRecord, TransactionId};
use pravo_model::{Address, Dependencies};
use serde::{Deserialize, Serialize};

use crate::records::Intent;
use crate::records::fingerprint::digest;

/// What a plan is based on. `apply::stale` compares it with the state.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Basis {
    /// Stamps of the records that were read or will be written.
    pub(crate) records: Vec<(Address, [u8; 16])>,
    /// The transaction that wrote each of `records`. It distinguishes an object from a later one
    /// with the same values. Older plan files lack it.
    #[serde(default)]
    pub(crate) written_in: Vec<TransactionId>,
    /// What the plan needs of each of `records`, and the stamp of its head. Older plan files lack
    /// this, and need all of each record. Older releases ignore it, to the same effect.
    #[serde(default)]
    pub(crate) needs: Vec<(Need, u64)>,
    /// Digests of the stored provider configurations. Older plan files lack them.
    #[serde(default)]
    pub(crate) instances: Vec<(Address, [u8; 16])>,
    /// Addresses without a record that will have one.
    pub(crate) absent: Vec<Address>,
    /// The intents of interrupted runs, as address and transaction.
    pub(crate) abandoned: Vec<(Address, u64)>,
    /// Records that are destroyed or replaced.
    pub(crate) destroyed: Vec<Address>,
    /// Records with a stored edge to one of those, with all that they depend on.
    pub(crate) dependents: Vec<(Address, Dependencies)>,
    /// The last transaction. `None` in older plan files.
    #[serde(default)]
    pub(crate) transaction: Option<TransactionId>,
    /// Whether that had not ended, because it was killed or still running.
    #[serde(default)]
    pub(crate) was_open: bool,
    /// The records that the plan has named as being at risk from its deletions.
    #[serde(default)]
    pub(crate) at_risk: BTreeSet<Address>,
    /// The records in `destroyed` that are replaced without any loss.
    #[serde(default)]
    pub(crate) disposable: BTreeSet<Address>,
    /// The data sources whose results have gone into a change, with the digests of their bodies.
    #[serde(default)]
    pub(crate) reads: Vec<(Address, [u8; 16])>,
    /// The resources and blocks that those depend on, each with one of the data sources. A pure
    /// data source depends only on its arguments.
    #[serde(default)]
    pub(crate) read_dependencies: BTreeMap<Address, Address>,
    /// The instances of the blocks and loops that get a new one, each with such a new instance.
    #[serde(default)]
    pub(crate) siblings: BTreeMap<Address, Address>,
}

/// What the apply of a plan puts into its ledger, for the plans that were saved before it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Footprint {
    /// The instances that its changes depend on, each with one of those changes.
    pub(crate) used: BTreeMap<Address, Address>,
    /// The resources with `prevent_destroy`.
    pub(crate) protected: BTreeSet<Address>,
}

impl Footprint {
    pub(crate) fn is_empty(&self) -> bool {
        self.used.is_empty() && self.protected.is_empty()
    }
}

/// What a plan needs of a record that it has loaded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Need {
    /// All of it, because the plan changes, moves or forgets it.
    Record,
    /// A change refers to it, so it has to exist, and its values have to give the same bodies.
    Object,
    /// The same for a resource in CUE, where a reference can take a value from the code and not
    /// from the record. So the record also has to match this fingerprint of the plan's code.
    Body(Option<Fingerprint>),
    /// Its values have to give the same bodies.
    Values,
    /// It belongs to a data source, which the plan reads with other arguments or drops.
    Nothing,
}

/// Identifies a stored provider configuration. `key` is that of the state.
pub(crate) fn instance_digest(key: &[u8; 32], instance: &InstanceRecord) -> [u8; 16] {
    let binding = &instance.binding;
    let parts = [&binding.package, &binding.allow, &instance.config];
    digest(key, &parts.map(String::as_bytes), [])
}

/// The address and the transaction of each open intent, sorted. The apply compares these with the
/// state.
pub(crate) fn abandoned<'i>(intents: impl Iterator<Item = &'i Intent>) -> Vec<(Address, u64)> {
    let mut abandoned: Vec<(Address, u64)> = intents
        .map(|intent| (intent.address.clone(), intent.transaction.0))
        .collect();
    abandoned.sort();
    abandoned
}
