//! The table of all annotations: named values about a state as a whole.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::{Annotation, StateError, StateErrorKind, StateView, TransactionId};
use crate::Address;

/// Identifies an annotation. The module that owns one defines its value, and tests it against a
/// fixture.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AnnotationKey {
    /// What the providers did in a transaction.
    Activity(TransactionId),
    /// The saved plans whose apply has begun.
    AppliedPlans,
    /// The variables of the last apply, except for secret values.
    AppliedVariables,
    /// The servers that have several addresses, by provider instance.
    ConfirmedAddresses,
    /// The records with `prevent_destroy`, and the entries of `$forget` that have been applied.
    DeletionGuards,
    /// The logs that the state has moved away from.
    EarlierLogs,
    /// What Terraform's code needs, besides the records, to keep its values.
    EvaluationMemory,
    /// The provider instances whose secrets an earlier release wrote to an unencrypted state.
    ExposedSecrets,
    /// Why nothing may read or write the state.
    Frozen,
    /// Where the provider instances pointed when another program's state was imported.
    ImportedLocations,
    /// An object as it was when a transaction imported it.
    ImportedObject(Address, TransactionId),
    /// The local files that components have read to plan each resource.
    InputFiles,
    /// The attributes that the types had at the last apply.
    KnownAttributes,
    /// Why records appeared and disappeared in a transaction.
    Ledger(TransactionId),
    /// What the last apply read from other roots.
    OtherRoots,
    /// An object as a transaction read it before changing it, if that differed from its record.
    PriorObject(Address, TransactionId),
    /// The outputs of a Terraform project.
    ProjectOutputs,
    /// Digests of the providers' settings at the last apply.
    ProviderSettings,
    /// The values for other roots.
    Published,
    /// The other roots of the repository, and where their states are.
    RememberedRoots,
    /// The types that were seen to become due as time passes.
    RenewingTypes,
    /// The stage that the state belongs to.
    Stage,
    /// When somebody last chose this state in place of whatever was at its location before.
    StateAccepted,
    /// The backend of Terraform that this state stands for.
    TerraformBackend,
    /// The objects that Terraform's state had at the last import.
    TerraformBaseline,
    /// The entries that Terraform has changed since an apply last checked what that has affected.
    TerraformChanges,
    /// The entries of a synced Terraform state and their records, when the two last agreed.
    TerraformEntries,
    /// Identifies the last version of a synced Terraform state whose changes were imported.
    TerraformImport,
    /// The Terraform state that this one was imported from.
    TerraformState,
    /// That pravo keeps Terraform's state current, and up to which transaction it has.
    TerraformSync,
    /// How far the transfer of records with this ID has come.
    Transfer(String),
    /// The write-only attributes that the resources have set in the last whole apply.
    WriteOnlyAttributes,
}

const ACTIVITY: &str = "activity 1 of transaction ";
const IMPORTED_OBJECT: &str = "imported object 1 at ";
const PRIOR_OBJECT: &str = "prior object 1 at ";
const IN_TRANSACTION: &str = " in transaction ";
const LEDGER: &str = "ledger 1 of transaction ";

impl AnnotationKey {
    /// The name under which it is stored.
    pub fn name(&self) -> String {
        match self {
            Self::Activity(transaction) => format!("{ACTIVITY}{transaction}"),
            Self::AppliedPlans => "applied plans".into(),
            Self::AppliedVariables => "applied variables 1".into(),
            Self::ConfirmedAddresses => "confirmed addresses 1".into(),
            Self::DeletionGuards => "deletion guards 1".into(),
            Self::EarlierLogs => "earlier logs".into(),
            Self::EvaluationMemory => "evaluation memory 1".into(),
            Self::ExposedSecrets => "exposed provider secrets".into(),
            Self::Frozen => "frozen".into(),
            Self::ImportedLocations => "imported locations 1".into(),
            Self::ImportedObject(address, transaction) => {
                format!("{IMPORTED_OBJECT}{address}{IN_TRANSACTION}{transaction}")
            }
            Self::InputFiles => "input files 1".into(),
            Self::KnownAttributes => "known attributes 1".into(),
            Self::Ledger(transaction) => format!("{LEDGER}{transaction}"),
            Self::OtherRoots => "values of other roots".into(),
            Self::PriorObject(address, transaction) => {
                format!("{PRIOR_OBJECT}{address}{IN_TRANSACTION}{transaction}")
            }
            Self::ProjectOutputs => "project outputs 1".into(),
            Self::ProviderSettings => "provider settings 1".into(),
            Self::Published => "published".into(),
            Self::RememberedRoots => "remembered roots 1".into(),
            Self::RenewingTypes => "renewing types".into(),
            Self::Stage => "stage 1".into(),
            Self::StateAccepted => "state accepted 1".into(),
            Self::TerraformBackend => "terraform backend 1".into(),
            Self::TerraformBaseline => "terraform baseline 1".into(),
            Self::TerraformChanges => "terraform changes 1".into(),
            Self::TerraformEntries => "terraform entries 1".into(),
            Self::TerraformImport => "terraform import 1".into(),
            Self::TerraformState => "terraform state 1".into(),
            Self::TerraformSync => "terraform sync 1".into(),
            Self::Transfer(id) => format!("transfer {id}"),
            Self::WriteOnlyAttributes => "write-only attributes 1".into(),
        }
    }

    /// The key for a stored name, if the annotation belongs to the history of one transaction and
    /// is pruned with it.
    pub fn in_history(name: &str) -> Option<(Self, TransactionId)> {
        if let Some(number) = name.strip_prefix(ACTIVITY) {
            let transaction = TransactionId(number.parse().ok()?);
            return Some((Self::Activity(transaction), transaction));
        }
        if let Some(number) = name.strip_prefix(LEDGER) {
            let transaction = TransactionId(number.parse().ok()?);
            return Some((Self::Ledger(transaction), transaction));
        }
        let (rest, number) = name.rsplit_once(IN_TRANSACTION)?;
        let transaction = TransactionId(number.parse().ok()?);
        if let Some(address) = rest.strip_prefix(PRIOR_OBJECT) {
            return Some((
                Self::PriorObject(address.parse().ok()?, transaction),
                transaction,
            ));
        }
        let address = rest.strip_prefix(IMPORTED_OBJECT)?.parse().ok()?;
        Some((Self::ImportedObject(address, transaction), transaction))
    }

    /// The stored value.
    pub fn read(&self, state: &dyn StateView) -> Result<Option<Vec<u8>>, StateError> {
        state.annotation(&self.name())
    }

    /// The stored value, decoded from JSON. One that cannot be decoded is an error.
    pub fn read_json<T: DeserializeOwned>(
        &self,
        state: &dyn StateView,
    ) -> Result<Option<T>, StateError> {
        // The parser's message is left out, because it may quote a secret.
        let damaged = |_| StateError {
            kind: StateErrorKind::Damaged,
            message: format!("the state's entry {:?} cannot be read", self.name()),
            help: "use the version of pravo that wrote it, or restore a backup".into(),
        };
        self.read(state)?
            .map(|bytes| serde_json::from_slice(&bytes).map_err(damaged))
            .transpose()
    }

    /// The annotation that sets the value, or removes it.
    pub fn set(&self, value: Option<Vec<u8>>) -> Annotation {
        (self.name(), value)
    }

    /// The annotation that sets the value, as JSON.
    pub fn set_json(&self, value: &impl Serialize) -> Annotation {
        self.set(serde_json::to_vec(value).ok())
    }

    /// Like [`Self::set`], but `None` if the state already has that value.
    pub fn update(
        &self,
        state: &dyn StateView,
        value: Option<Vec<u8>>,
    ) -> Result<Option<Annotation>, StateError> {
        Ok((self.read(state)? != value).then(|| self.set(value)))
    }
}

#[cfg(test)]
mod tests {
    use super::AnnotationKey::*;
    use super::*;

    #[test]
    fn annotations_about_the_whole_state_keep_their_names_and_are_not_history() {
        for (key, name) in [
            (AppliedPlans, "applied plans"),
            (AppliedVariables, "applied variables 1"),
            (ConfirmedAddresses, "confirmed addresses 1"),
            (DeletionGuards, "deletion guards 1"),
            (EarlierLogs, "earlier logs"),
            (InputFiles, "input files 1"),
            (EvaluationMemory, "evaluation memory 1"),
            (ExposedSecrets, "exposed provider secrets"),
            (Frozen, "frozen"),
            (ImportedLocations, "imported locations 1"),
            (KnownAttributes, "known attributes 1"),
            (OtherRoots, "values of other roots"),
            (ProjectOutputs, "project outputs 1"),
            (ProviderSettings, "provider settings 1"),
            (Published, "published"),
            (RememberedRoots, "remembered roots 1"),
            (RenewingTypes, "renewing types"),
            (Stage, "stage 1"),
            (StateAccepted, "state accepted 1"),
            (TerraformBackend, "terraform backend 1"),
            (TerraformBaseline, "terraform baseline 1"),
            (TerraformChanges, "terraform changes 1"),
            (TerraformEntries, "terraform entries 1"),
            (TerraformImport, "terraform import 1"),
            (TerraformState, "terraform state 1"),
            (Transfer("12".into()), "transfer 12"),
            (WriteOnlyAttributes, "write-only attributes 1"),
        ] {
            assert_eq!(key.name(), name);
            assert_eq!(AnnotationKey::in_history(name), None);
        }
    }

    #[test]
    fn annotations_of_a_transaction_keep_their_names() {
        let address: Address = r#""a in transaction 2""#.parse().unwrap();
        let seven = TransactionId(7);
        for (key, name) in [
            (
                PriorObject("a".parse().unwrap(), seven),
                "prior object 1 at a in transaction 7",
            ),
            (Ledger(seven), "ledger 1 of transaction 7"),
            (
                ImportedObject(address, seven),
                r#"imported object 1 at "a in transaction 2" in transaction 7"#,
            ),
        ] {
            assert_eq!(key.name(), name);
            assert_eq!(AnnotationKey::in_history(name), Some((key, seven)));
        }
    }
}
