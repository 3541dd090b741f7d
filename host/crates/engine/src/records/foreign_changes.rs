//! What Terraform has changed in a synced state.
//!
//! Only the code and the providers' schemas tell which other objects such a change may have
//! affected, and an import of Terraform's state has neither. So the import lists its changes in the
//! state. Plans go by that list until a plan of the whole specification is applied.
//!
//! The records of the first import are planned before they are read. If the changes are not known,
//! or a state that is not synced has caught up, all records count as never read.

use std::collections::BTreeSet;

use pravo_model::Address;
use pravo_model::state::{Annotation, AnnotationKey, StateError, StateView};
use serde::{Deserialize, Serialize};

const KEY: AnnotationKey = AnnotationKey::TerraformChanges;

/// This many imports may be listed.
const MAX_IMPORTS: usize = 100;

/// The resources that one import has changed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ForeignChanges {
    /// The serial of Terraform's state.
    pub serial: u64,
    /// The last transaction before the import, at which the history has the earlier records.
    pub after: u64,
    /// The resources that had no record.
    pub added: BTreeSet<Address>,
    /// The resources that have changed but kept their IDs, which a replacement may do too.
    pub updated: BTreeSet<Address>,
    /// The resources that have other IDs than before.
    pub replaced: BTreeSet<Address>,
    /// The resources that are no longer in Terraform's state.
    pub removed: BTreeSet<Address>,
}

impl ForeignChanges {
    /// Reads the changes of all imports that the state lists, the oldest first.
    pub(crate) fn read(state: &dyn StateView) -> Result<Vec<Self>, StateError> {
        Ok(KEY.read_json(state)?.unwrap_or_default())
    }

    /// The addresses that have a record after the import.
    pub(crate) fn written(&self) -> impl Iterator<Item = &Address> {
        self.added.iter().chain(&self.updated).chain(&self.replaced)
    }

    /// Whether no resource has changed.
    pub fn is_empty(&self) -> bool {
        self.removed.is_empty() && self.written().next().is_none()
    }

    /// The annotation that adds these changes to the state's list. `None` if the list is full.
    pub fn append(self, state: &dyn StateView) -> Result<Option<Annotation>, StateError> {
        let mut all = Self::read(state)?;
        all.push(self);
        Ok((all.len() <= MAX_IMPORTS).then(|| KEY.set_json(&all)))
    }

    /// The annotation that takes the changes that a plan has `checked` off the state's list. `None`
    /// if the list stays the same.
    pub(crate) fn remove(
        checked: &[Self],
        state: &dyn StateView,
    ) -> Result<Option<Annotation>, StateError> {
        let mut left = Self::read(state)?;
        left.retain(|one| !checked.contains(one));
        let encoded = if left.is_empty() {
            None
        } else {
            serde_json::to_vec(&left).ok()
        };
        KEY.update(state, encoded)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture = include_str!("../../../../../tests/fixtures/terraform-changes-1.json");
        let all: Vec<ForeignChanges> = serde_json::from_str(fixture).unwrap();
        assert_eq!(all[0].written().count(), 3);
        assert_eq!(serde_json::to_string(&all).unwrap(), fixture);
    }
}
