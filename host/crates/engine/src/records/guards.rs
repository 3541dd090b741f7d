//! What the applied code has said about deletions, for the day on which a resource has no body.

use std::collections::BTreeSet;

use pravo_model::Address;
use pravo_model::state::{Annotation, AnnotationKey, StateError, StateView, TransactionId};
use serde::{Deserialize, Serialize};

use super::ledger::Ledger;

/// How many of the last transactions are searched for the ledger of an apply.
const LEDGERS_SEARCHED: usize = 50;

/// Deletion guards 1: JSON in an annotation.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct DeletionGuards {
    /// The records whose bodies had `prevent_destroy` when an apply last saw them.
    pub(crate) protected: BTreeSet<Address>,
    /// The entries of `$forget` that have been applied, even if this state had no record for them.
    pub(crate) settled_forgets: BTreeSet<Address>,
}

/// What an apply changes in the guards. A saved plan may be applied after other applies, so it
/// cannot bring the whole list of protected records.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct GuardChanges {
    protects: BTreeSet<Address>,
    unprotects: BTreeSet<Address>,
    /// `None` if they stay the same.
    settled_forgets: Option<BTreeSet<Address>>,
}

/// The guards of a state.
pub(crate) struct StoredGuards {
    pub(crate) guards: DeletionGuards,
    /// Whether the state has the annotation, which earlier releases did not write.
    is_annotated: bool,
}

impl StoredGuards {
    /// Reads the annotation or, if there is none, what the ledger of the last apply protects.
    pub(crate) fn read(state: &dyn StateView) -> Result<Self, StateError> {
        if let Some(guards) = AnnotationKey::DeletionGuards.read_json(state)? {
            return Ok(Self {
                guards,
                is_annotated: true,
            });
        }

        let mut guards = DeletionGuards::default();
        let last = state.last_transaction()?.map_or(0, |last| last.id);
        for id in (1..=last).rev().take(LEDGERS_SEARCHED) {
            let ledger = Ledger::read(state, TransactionId(id))?;
            if let Some(code) = ledger.and_then(|ledger| ledger.code) {
                guards.protected = code.protected.resolve(state)?.unwrap_or_default();
                break;
            }
        }
        Ok(Self {
            guards,
            is_annotated: false,
        })
    }

    /// The changes that lead to `wanted`, or `None` if the annotation has that already.
    pub(crate) fn changes_to(&self, wanted: DeletionGuards) -> Option<GuardChanges> {
        let stored = &self.guards;
        if self.is_annotated && *stored == wanted {
            return None;
        }

        let unprotects = &stored.protected - &wanted.protected;
        let protects = if self.is_annotated {
            &wanted.protected - &stored.protected
        } else {
            wanted.protected
        };
        let has_other_forgets = stored.settled_forgets != wanted.settled_forgets;
        Some(GuardChanges {
            protects,
            unprotects,
            settled_forgets: has_other_forgets.then_some(wanted.settled_forgets),
        })
    }
}

impl GuardChanges {
    /// Whether they only give the state an empty annotation, which spares later plans the ledgers.
    pub(crate) fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// The annotation with the guards of `state` after these changes.
    pub(crate) fn annotation(&self, state: &dyn StateView) -> Result<Annotation, StateError> {
        let key = AnnotationKey::DeletionGuards;
        let mut guards: DeletionGuards = key.read_json(state)?.unwrap_or_default();
        guards.protected = &(&guards.protected - &self.unprotects) | &self.protects;
        if let Some(entries) = &self.settled_forgets {
            guards.settled_forgets.clone_from(entries);
        }
        Ok(key.set_json(&guards))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture = include_str!("../../../../../tests/fixtures/deletion-guards-1.json");
        let guards: DeletionGuards = serde_json::from_str(fixture).unwrap();
        assert_eq!(serde_json::to_string(&guards).unwrap(), fixture.trim_end());

        let fixture = include_str!("../../../../../tests/fixtures/guard-changes-1.json");
        let changes: GuardChanges = serde_json::from_str(fixture).unwrap();
        assert_eq!(serde_json::to_string(&changes).unwrap(), fixture.trim_end());
    }
}
