//! What the command line and the settings ask of a plan.

use std::collections::BTreeSet;

use pravo_diag::Span;
use pravo_model::Address;
use pravo_model::state::Timestamp;
use serde::{Deserialize, Serialize};

/// `-refresh=…`: overrides refresh ages for one run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Refresh {
    /// As the ages say.
    #[default]
    Aged,
    /// Every record older than its age, reached or not.
    Expired,
    /// Every record.
    All,
    /// None.
    Off,
}

/// What a plan is asked for.
#[derive(Clone, Debug)]
pub struct PlanOptions {
    /// Which records are read.
    pub refresh: Refresh,
    /// Whether everything is to be deleted.
    pub destroy: bool,
    /// `--target`: nothing else is planned but what these need.
    pub targets: Vec<Address>,
    /// `--exclude`: these and what needs them are left out.
    pub excludes: Vec<Address>,
    /// `--replace`.
    pub replace: Vec<Address>,
    /// `--retry`: uncertain addresses, or groups of them.
    pub retry: Vec<Address>,
    /// `--invoke`: these actions run, and nothing else is planned.
    pub invoke: Vec<Address>,
    /// `pravo import`: adopts an object as an `$import` at this address would.
    pub import: Option<(Address, String)>,
    /// What is not destroyed although it has no struct.
    pub departures: Departures,
    /// Hash of the lock file: a saved plan is stale where it differs.
    pub lock: String,
    /// The tags of the specification as they were given, kept for whoever applies a saved plan.
    pub tags: Vec<String>,
    /// The present, to which ages are measured.
    pub now: Timestamp,
}

impl PlanOptions {
    /// Whether `--retry` names an address or a group around it.
    pub(crate) fn retries(&self, address: &Address) -> bool {
        self.retry.iter().any(|named| named.contains(address))
    }

    /// Whether only a part of the specification is planned.
    pub(crate) fn is_limited(&self) -> bool {
        !self.targets.is_empty() || !self.excludes.is_empty()
    }
}

impl Default for PlanOptions {
    fn default() -> Self {
        Self {
            refresh: Refresh::default(),
            destroy: false,
            targets: Vec::new(),
            excludes: Vec::new(),
            replace: Vec::new(),
            retry: Vec::new(),
            invoke: Vec::new(),
            import: None,
            departures: Default::default(),
            lock: String::new(),
            tags: Vec::new(),
            now: Timestamp::now(),
        }
    }
}

/// Exceptions to the rule that what has left the specification is destroyed.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Departures {
    /// `$forget`: records at and below these addresses are dropped, and their objects live on.
    pub forget: Vec<(Address, Option<Span>)>,
    /// Records that stay as they are.
    pub keep: BTreeSet<Address>,
}

impl Departures {
    pub(crate) fn forgets(&self, address: &Address) -> bool {
        self.forget.iter().any(|(named, _)| named.contains(address))
    }
}
