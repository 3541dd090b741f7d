//! What an apply records about itself for a later undo, and for the plans that were saved before
//! it.
//!
//! The history shows that a record appeared, changed or disappeared, but not why. So each apply
//! stores, before its first change, what it is going to do at each address. It takes the changes
//! that it has skipped out again. If it is killed, they all count as made.
//!
//! For saved plans, it also has a digest of the code, its commit, the instances that the changes
//! depend on, and what the code protects.

use std::collections::{BTreeMap, BTreeSet};

use pravo_model::provider::Providers;
use pravo_model::state::{
    Annotation, AnnotationKey, InstanceRecord, StateError, StateView, TransactionId,
};
use pravo_model::{Address, Value};
use serde::{Deserialize, Serialize};

use super::Record;
use super::commits::AppliedCommit;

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
    /// The existing objects that have a step. `None` in the ledgers of earlier releases, for which
    /// a change cannot be told from a refresh.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) changed: Option<BTreeMap<Address, Extent>>,
    /// For an undo, the records that it moves back: their earlier addresses, and those that they
    /// leave.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) moved_back: BTreeMap<Address, Address>,
    /// For the objects that it has written from local files, the [`input_files`] at that time.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) input_files: BTreeMap<Address, String>,
    /// The last configurations of the provider instances that it has removed, unless they have
    /// secrets.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) instances: Vec<(Address, InstanceRecord)>,
    /// `None` if the apply or its plan comes from an earlier release.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) code: Option<AppliedCode>,
    /// `None` if the plan does not know its commit, and for a destroy, an import or an undo.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) commit: Option<AppliedCommit>,
}

/// What a saved plan has to know about the code of a later apply.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct AppliedCode {
    /// Identifies its files and variables, apart from credentials.
    pub(crate) digest: String,
    /// Whether its plan had no changes.
    pub(crate) is_empty: bool,
    /// The old and the new addresses of the records that it has moved.
    pub(crate) moved: BTreeSet<Address>,
    /// The instances that its changes depend on, each with one of those changes.
    pub(crate) used: BTreeMap<Address, Address>,
    pub(crate) protected: Protected,
}

/// The resources with `prevent_destroy`. They rarely change, so most ledgers refer to an earlier
/// one.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Protected {
    Addresses(BTreeSet<Address>),
    AsIn(TransactionId),
}

impl Protected {
    /// How the ledger of `transaction` stores the protected `addresses`: as a reference to an
    /// earlier ledger if that has the same ones, and as a list otherwise.
    pub(crate) fn new(
        addresses: &BTreeSet<Address>,
        state: &dyn StateView,
        transaction: TransactionId,
    ) -> Result<Self, StateError> {
        if !addresses.is_empty() {
            let previous = TransactionId(transaction.0.saturating_sub(1));
            let earlier = match Self::read(state, previous)? {
                Some(Self::AsIn(first)) => first,
                _ => previous,
            };
            if Self::AsIn(earlier).resolve(state)?.as_ref() == Some(addresses) {
                return Ok(Self::AsIn(earlier));
            }
        }
        Ok(Self::Addresses(addresses.clone()))
    }

    /// The protected addresses, read from the earlier ledger if necessary. `None` if that ledger
    /// has been pruned.
    pub(crate) fn resolve(
        self,
        state: &dyn StateView,
    ) -> Result<Option<BTreeSet<Address>>, StateError> {
        let found = match self {
            Self::AsIn(earlier) => Self::read(state, earlier)?,
            listed => Some(listed),
        };
        Ok(match found {
            Some(Self::Addresses(addresses)) => Some(addresses),
            _ => None,
        })
    }

    fn read(state: &dyn StateView, transaction: TransactionId) -> Result<Option<Self>, StateError> {
        let code = Ledger::read(state, transaction)?.and_then(|ledger| ledger.code);
        Ok(code.map(|code| code.protected))
    }
}

/// A hash of the local files that an object names, if there are any. It is keyed with the state's
/// key, because the files may hold secrets.
pub(crate) fn input_files(
    key: &[u8; 32],
    providers: &dyn Providers,
    record: &Record,
    object: &Value,
) -> Option<String> {
    let digest = providers.input_digest(&record.binding, &record.type_name, object)?;
    Some(blake3::keyed_hash(key, &digest).to_hex().to_string())
}

/// How much of an object a transaction changes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Extent {
    Attributes(BTreeSet<String>),
    Whole,
}

impl Extent {
    /// Widens this extent to include `other`.
    pub(crate) fn add(&mut self, other: Self) {
        match (self, other) {
            (Self::Attributes(names), Self::Attributes(more)) => names.extend(more),
            (this, _) => *this = Self::Whole,
        }
    }

    pub(crate) fn covers(&self, attribute: &str) -> bool {
        match self {
            Self::Attributes(names) => names.contains(attribute),
            Self::Whole => true,
        }
    }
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

    /// The addresses whose objects the transaction has created, changed, deleted, imported or
    /// forgotten. `None` if the ledger does not list all of them.
    pub(crate) fn into_changed_objects(self) -> Option<impl Iterator<Item = Address>> {
        let others = [self.created, self.imported, self.forgotten];
        Some(
            self.changed?
                .into_keys()
                .chain(others.into_iter().flatten()),
        )
    }

    /// Applies `change` to the ledger of a transaction, or to an empty ledger, and returns the
    /// annotation that stores the result.
    pub(crate) fn amend(
        state: &dyn StateView,
        transaction: TransactionId,
        change: impl FnOnce(&mut Self),
    ) -> Result<Annotation, StateError> {
        let mut ledger = Self::read(state, transaction)?.unwrap_or_default();
        change(&mut ledger);
        Ok(AnnotationKey::Ledger(transaction).set_json(&ledger))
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

    #[test]
    fn the_code_is_read_and_written() {
        for protected in [r#"{"addresses":["db"]}"#, r#"{"as_in":7}"#] {
            let fixture = format!(
                r#"{{"code":{{"digest":"00ff","is_empty":false,"moved":["new","old"],"used":{{"db":"app"}},"protected":{protected}}}}}"#
            );
            let ledger: Ledger = serde_json::from_str(&fixture).unwrap();
            assert_eq!(serde_json::to_string(&ledger).unwrap(), fixture);
        }
    }

    #[test]
    fn removed_instances_are_read_and_written() {
        let fixture =
            include_str!("../../../../../tests/fixtures/ledger-1-instances.json").trim_end();
        let ledger: Ledger = serde_json::from_str(fixture).unwrap();
        assert_eq!(serde_json::to_string(&ledger).unwrap(), fixture);
    }

    #[test]
    fn changes_and_moves_are_read_and_written() {
        let fixture = r#"{"changed":{"a":{"attributes":["size"]},"b":"whole"},"moved_back":{"old":"new"},"input_files":{"a":"00ff"}}"#;
        let ledger: Ledger = serde_json::from_str(fixture).unwrap();
        assert_eq!(serde_json::to_string(&ledger).unwrap(), fixture);
        let extents = ledger.changed.unwrap().into_values();
        assert_eq!(
            Vec::from_iter(extents.map(|extent| extent.covers("name"))),
            [false, true]
        );
    }
}
