//! The owner file, which lies next to a Terraform state and says that pravo has taken it over.
//!
//! The backend is the only thing that all checkouts of a project and all readers of its outputs
//! have in common, so only there can they learn that its state is out of date.

use pravo_engine::Failure;
use pravo_model::state::StateView;
use pravo_state::State;
use serde::{Deserialize, Serialize};

use super::TfstateSource;
use crate::format::origin::TfstateVersion;

/// Says which of pravo's states has taken a Terraform state over.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OwnerFile {
    /// The lineage of Terraform's state.
    lineage: String,
    /// The ID of pravo's state.
    pub state: String,
    /// Where pravo's state is, for messages.
    pub place: String,
    /// The serial of an export. Once Terraform's state has it, the project has gone back.
    pub exported: Option<u64>,
    /// Whether pravo keeps Terraform's state current.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub synced: bool,
    /// Whether each checkout keeps its own state, because the bucket has no conditional writes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub local_history: bool,
}

impl OwnerFile {
    /// Names `state` as the owner of the Terraform state `origin`.
    pub fn new(origin: &TfstateVersion, state: &State, view: &dyn StateView) -> Self {
        Self {
            lineage: origin.lineage.clone(),
            state: view.project_id(),
            place: state.place().to_string(),
            exported: None,
            synced: false,
            local_history: false,
        }
    }

    /// The owner of the state `origin`. A file that is left from another lineage does not count.
    pub fn read(source: &TfstateSource, origin: &TfstateVersion) -> Result<Option<Self>, Failure> {
        // A malformed file matches no state, so it stops every checkout until somebody deletes it.
        let unknown = |_| Self {
            lineage: origin.lineage.clone(),
            state: String::new(),
            place: format!("an unknown place ({} is malformed)", source.owner_name()),
            exported: None,
            synced: false,
            local_history: false,
        };
        let owner = source
            .owner()?
            .map(|bytes| serde_json::from_slice(&bytes).unwrap_or_else(unknown));
        Ok(owner.filter(|owner| owner.lineage == origin.lineage))
    }

    /// Whether the file can be read, and says that a state of any lineage is synced.
    pub fn says_synced(source: &TfstateSource) -> bool {
        let bytes = source.owner().ok().flatten().unwrap_or_default();
        serde_json::from_slice(&bytes).is_ok_and(|owner: Self| owner.synced)
    }

    /// Stores this file next to the state of `source`.
    pub fn write(&self, source: &TfstateSource) -> Result<(), Failure> {
        source.set_owner(format!("{}\n", serde_json::json!(self)))
    }

    /// Whether the root has left Terraform's state `origin`, so that nothing keeps it current.
    pub fn has_taken_over(&self, origin: &TfstateVersion) -> bool {
        !self.synced && !self.has_handed_back(origin)
    }

    /// Whether pravo has exported the project, and Terraform's state `origin` has reached the
    /// export's serial.
    pub fn has_handed_back(&self, origin: &TfstateVersion) -> bool {
        self.exported.is_some_and(|serial| origin.serial >= serial)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        for (fixture, expected) in [
            (
                include_str!("../../../../../tests/fixtures/format-1.pravo-owner"),
                (Some(8), false),
            ),
            (
                include_str!("../../../../../tests/fixtures/format-1-synced.pravo-owner"),
                (None, true),
            ),
            (
                include_str!("../../../../../tests/fixtures/format-1-local.pravo-owner"),
                (None, true),
            ),
        ] {
            let owner: OwnerFile = serde_json::from_str(fixture).unwrap();
            assert_eq!((owner.exported, owner.synced), expected);
            assert_eq!(serde_json::json!(owner).to_string(), fixture.trim_end());
        }
    }
}
