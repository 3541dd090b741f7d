//! What an apply has left undone on an object, and what no read of that object would show.
//!
//! It is part of the object's [`Handle`](super::Handle), so it follows the record through moves,
//! reads and backups, and ends with the object.

use std::collections::BTreeSet;

use pravo_model::specification::Trigger;
use pravo_model::{Address, Path};
use serde::{Deserialize, Serialize};

/// The work that a later apply has to finish.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct UnfinishedWork {
    /// The attributes that a failed or killed update may have changed, although the record has
    /// their old values. See [`crate::providers::unconfirmed`].
    ///
    /// A record with such attributes must have no fingerprint, or plans would skip it.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) unconfirmed: BTreeSet<Path>,
    /// The `after_` actions that have not succeeded yet, in the order in which they run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) actions: Vec<PendingAction>,
    /// Whether `replace_triggered_by` has fired in an apply whose targets left this object out.
    /// Unlike a taint, this replaces the object only as long as its resource has a trigger.
    ///
    /// Such a record must have no fingerprint either.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_replacement_postponed: bool,
}

/// An action that a create or an update has triggered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PendingAction {
    pub(crate) trigger: Trigger,
    pub(crate) action: Address,
}

impl UnfinishedWork {
    pub(crate) fn is_empty(&self) -> bool {
        self.unconfirmed.is_empty() && self.actions.is_empty() && !self.is_replacement_postponed
    }
}

impl PendingAction {
    /// The actions that a resource with these `triggers` lists for `event`.
    pub(crate) fn all_for(event: Trigger, triggers: &[(Trigger, Address)]) -> Vec<Self> {
        triggers
            .iter()
            .filter(|(trigger, _)| *trigger == event)
            .map(|(trigger, action)| Self {
                trigger: *trigger,
                action: action.clone(),
            })
            .collect()
    }

    /// Whether the resource still asks for this action. Removing it from the list cancels it.
    pub(crate) fn is_among(&self, triggers: &[(Trigger, Address)]) -> bool {
        triggers
            .iter()
            .any(|(trigger, action)| *trigger == self.trigger && *action == self.action)
    }
}
