//! Fingerprints that only the apply can compute. They belong to unchanged records whose bodies
//! contained unknowns during the plan, or whose state had no key yet.

use std::collections::{HashMap, HashSet};

use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::specification::Kind;
use pravo_model::state::Status;

use crate::plan::Content;
use crate::records::fingerprint::{Fingerprints, plan_key};
use crate::records::{Head, LastRead};

/// The heads of the records that get a new fingerprint once the apply has evaluated their bodies.
pub(super) struct PendingFingerprints {
    heads: HashMap<Address, Head>,
    /// The heads that have got their new fingerprints, and are yet to be written.
    pub(super) settled: Vec<(Address, Head)>,
}

impl PendingFingerprints {
    /// Selects the records that the plan writes without a usable fingerprint, and that no step is
    /// going to write. `key` is the state's key for fingerprints.
    ///
    /// A fingerprint is a keyed hash of a body, which lets a later plan skip the resource. It is
    /// missing if the body had unknown values, and unusable if the plan had another key, as it does
    /// when the state did not exist yet.
    pub(super) fn new(content: &Content, key: &[u8; 32]) -> Self {
        let other_key = plan_key(key) != content.key;
        // In these plans having no change does not mean that a record matches its body.
        let was_compared = !content.adopts_only && !content.destroy && !content.follows;
        let is_open = |head: &Head| {
            head.status == Status::Ready
                && if head.fingerprint.is_some() {
                    other_key
                } else {
                    was_compared
                }
        };

        let puts = content
            .puts
            .iter()
            .map(|record| (&record.address, &record.head));
        let written = content
            .heads
            .iter()
            .map(|(address, head)| (address, head))
            .chain(puts);
        let mut heads: HashMap<_, _> = written
            .filter(|(_, head)| is_open(head))
            .map(|(address, head)| (address.clone(), head.clone()))
            .collect();
        for target in content
            .targets
            .iter()
            .filter(|target| target.action != Action::DeleteDeposed)
        {
            heads.remove(&target.address);
        }

        // The apply may run with other variables than the plan. Its fingerprint must not vouch for
        // a result from another location.
        let constant = content
            .instances
            .iter()
            .filter(|(_, instance)| instance.dependencies.is_empty())
            .map(|(address, _)| address);
        let checked: HashSet<&Address> = constant
            .filter(|address| content.locations.contains_key(*address))
            .collect();
        for record in content
            .puts
            .iter()
            .filter(|record| record.head.kind == Kind::Data && !checked.contains(&record.instance))
        {
            heads
                .entry(record.address.clone())
                .and_modify(|head| head.last_read = LastRead::Never);
        }

        Self {
            heads,
            settled: Vec::new(),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.heads.is_empty()
    }

    pub(super) fn contains(&self, address: &Address) -> bool {
        self.heads.contains_key(address)
    }

    /// Gives the record at `address` its fingerprint, if it is waiting for one.
    ///
    /// It is not known here whether `ignore_changes` has hidden a difference, so that is assumed.
    /// At worst, the resource is planned once more.
    pub(super) fn settle(&mut self, address: &Address, fingerprints: Fingerprints) {
        if let Some(head) = self.heads.remove(address) {
            self.settled.push((
                address.clone(),
                Head {
                    fingerprint: Some(fingerprints.select(true)),
                    ..head
                },
            ));
        }
    }
}
