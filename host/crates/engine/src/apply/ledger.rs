//! What an apply records about itself for a later undo.
//!
//! The history shows that a record appeared or disappeared, but not why. So each apply stores,
//! before its first change, which addresses it is going to create, import and forget. The history
//! shows whether it got that far.

use std::collections::BTreeSet;

use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::state::{
    Annotation, AnnotationKey, Change, StateError, StateView, StateWriter, TransactionId,
};
use serde::{Deserialize, Serialize};

use crate::plan::Plan;

/// Ledger format 1: JSON in an annotation per transaction. Addresses are those that the records
/// have after the transaction's moves.
#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Ledger {
    /// Addresses without an object, for which one is created.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) created: BTreeSet<Address>,
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) imported: BTreeSet<Address>,
    /// Any other record that disappears has lost its object: it was destroyed, or found to be gone.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) forgotten: BTreeSet<Address>,
    /// Records without a step, whose objects other steps have changed.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) affected: BTreeSet<Address>,
}

impl Ledger {
    /// `None` if the transaction has no ledger, as is the case for those of earlier
    /// versions.
    pub(crate) fn read(
        state: &dyn StateView,
        transaction: TransactionId,
    ) -> Result<Option<Self>, StateError> {
        AnnotationKey::Ledger(transaction).read_json(state)
    }

    /// The annotation that adds a plan to its transaction's ledger. `None` if the plan can neither
    /// add nor remove an object's record.
    pub(crate) fn annotation(
        plan: &Plan,
        state: &dyn StateView,
        transaction: TransactionId,
    ) -> Result<Option<Annotation>, StateError> {
        let content = &plan.content;
        let with = |action| {
            plan.document
                .changes
                .iter()
                .filter(move |change| change.action == action)
                .map(|change| change.address.clone())
        };
        let only_updates = content
            .targets
            .iter()
            .all(|target| matches!(target.action, Action::NoOp | Action::Read | Action::Update));
        if only_updates
            && content.imports.is_empty()
            && content.removes.is_empty()
            && content.forgets_last.is_empty()
        {
            return Ok(None);
        }
        let mut ledger = Self::read(state, transaction)?.unwrap_or_default();
        ledger.created.extend(with(Action::Create));
        ledger
            .imported
            .extend(content.imports.iter().map(|(address, _)| address.clone()));
        ledger.forgotten.extend(with(Action::Forget));
        Ok(Some(AnnotationKey::Ledger(transaction).set_json(&ledger)))
    }

    /// The annotation that adds records to [`Ledger::affected`].
    pub(crate) fn with_affected(
        state: &dyn StateView,
        transaction: TransactionId,
        affected: impl Iterator<Item = Address>,
    ) -> Result<Option<Annotation>, StateError> {
        let mut ledger = Self::read(state, transaction)?.unwrap_or_default();
        ledger.affected.extend(affected);
        Ok(Some(AnnotationKey::Ledger(transaction).set_json(&ledger)))
    }
}

/// Commits annotations that include the ledger. Without it, an undo has to guess what a transaction
/// did, so a failed write stops the apply. Only a store that has no annotations may go on.
pub(super) async fn commit(
    writer: &dyn StateWriter,
    changes: Vec<Change>,
    annotations: Vec<Annotation>,
) -> Result<(), StateError> {
    match writer.commit_annotated(changes, annotations).await {
        Err(_) if !writer.supports_annotations() => Ok(()),
        result => result,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let stored = r#"{"created":["web.\"a-b\""],"imported":["db"],"forgotten":["old[0]"]}"#;
        let set = |address: &str| [address.parse().unwrap()].into();
        let ledger = Ledger {
            created: set(r#"web."a-b""#),
            imported: set("db"),
            forgotten: set("old[0]"),
            ..Ledger::default()
        };
        assert_eq!(serde_json::from_str::<Ledger>(stored).unwrap(), ledger);
        assert_eq!(serde_json::to_string(&ledger).unwrap(), stored);
        assert_eq!(
            serde_json::from_str::<Ledger>("{}").unwrap(),
            Ledger::default()
        );
        assert_eq!(
            AnnotationKey::Ledger(TransactionId(7)).name(),
            "ledger 1 of transaction 7"
        );
    }
}
