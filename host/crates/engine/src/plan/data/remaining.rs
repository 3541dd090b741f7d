//! What a plan leaves to the next round of the same apply.
//!
//! A further round is not a whole new plan. It plans the resources that waited, reads the records
//! that a deletion may have affected, and follows the consequences. What the first round has done
//! is not compared again, so a provider that always finds a difference cannot keep an apply going.

use std::collections::BTreeSet;

use pravo_model::Address;
use serde::{Deserialize, Serialize};

use super::scope::Scope;
use crate::providers::consent::Consent;
use crate::run::options::{PlanOptions, Refresh};

/// The work that a plan could not include, and the options under which it is to be planned.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Remaining {
    /// Addresses that can be planned once this round is applied.
    pub(crate) waiting: BTreeSet<Address>,
    /// Addresses that no round can plan, such as uncertain ones.
    pub(crate) held: BTreeSet<Address>,
    /// The data sources among those whose records must not be used.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) unread: BTreeSet<Address>,
    pub(crate) scope: Option<Scope>,
    pub(crate) relocate: Vec<Address>,
    /// The instances of `--also-at` whose addresses are not known yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) also_at: Vec<Address>,
    targets: Vec<Address>,
    excludes: Vec<Address>,
    replace: Vec<Address>,
    retry: Vec<Address>,
    keep: BTreeSet<Address>,
    /// The entries of `$forget`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    forget: Vec<Address>,
    #[serde(skip)]
    is_undo: bool,
    refresh: Refresh,
    #[serde(default)]
    pub(crate) consent: Consent,
}

impl Remaining {
    /// Keeps what the next round needs of the `options`, together with the addresses that are
    /// `waiting` for it and those that are `held` for good.
    pub(crate) fn new(
        waiting: BTreeSet<Address>,
        held: BTreeSet<Address>,
        scope: Option<Scope>,
        also_at: Vec<Address>,
        options: &PlanOptions,
        relocate: &[Address],
        consent: Consent,
    ) -> Self {
        // An option that names a resource takes effect once, in the round that plans it.
        let unused = |named: &[Address]| {
            named
                .iter()
                .filter(|address| waiting.contains(*address))
                .cloned()
                .collect()
        };

        // An undo forgets specific records, whose addresses a further round may use again.
        let forget = if options.departures.is_undo {
            Vec::new()
        } else {
            let entries = options.departures.forget.iter();
            entries.map(|(address, _)| address.clone()).collect()
        };

        Self {
            relocate: relocate.to_vec(),
            also_at,
            targets: options.targets.clone(),
            excludes: options.excludes.clone(),
            replace: unused(&options.replace),
            retry: waiting
                .iter()
                .filter(|address| options.retries(address))
                .cloned()
                .collect(),
            keep: options.departures.keep.clone(),
            forget,
            is_undo: options.departures.is_undo,
            refresh: options.refresh,
            consent,
            waiting,
            held,
            unread: BTreeSet::new(),
            scope,
        }
    }

    pub(crate) fn with_unread(self, unread: BTreeSet<Address>) -> Self {
        Self { unread, ..self }
    }

    /// Whether the next round may plan an address.
    pub(crate) fn covers(&self, address: &Address) -> bool {
        self.scope.as_ref().is_none_or(|scope| scope.holds(address))
            && !self.held.contains(address)
            && !self.keep.contains(address)
    }

    /// Keeps the next round from planning anything but the waiting addresses and these.
    pub(crate) fn limit_to(&mut self, addresses: impl Iterator<Item = Address>) {
        let covered = addresses.filter(|address| self.covers(address));
        self.scope = Some(covered.chain(self.waiting.iter().cloned()).collect());
    }

    /// The options of the next round.
    pub(crate) fn options(&self) -> PlanOptions {
        let mut options = PlanOptions {
            refresh: self.refresh,
            targets: self.targets.clone(),
            excludes: self.excludes.clone(),
            replace: self.replace.clone(),
            retry: self.retry.clone(),
            ..PlanOptions::default()
        };
        options.departures.keep.clone_from(&self.keep);
        options.departures.forget = self
            .forget
            .iter()
            .map(|address| (address.clone(), None))
            .collect();
        options.departures.is_undo = self.is_undo;
        options
    }
}

#[cfg(test)]
mod tests {
    use pravo_model::state::TransactionId;

    use crate::plan::data::plan::Plan;

    #[test]
    fn a_plan_of_format_2_passes_what_it_forgets_to_further_rounds() {
        let file = include_bytes!("../../../../../../tests/fixtures/format-2-forget.plan");
        let content = Plan::decode(file).unwrap().content;
        assert_eq!(content.basis.transaction, Some(TransactionId(1)));
        let options = content.remaining.unwrap().options();
        assert!(options.departures.forgets(&"pet".parse().unwrap()));
    }
}
