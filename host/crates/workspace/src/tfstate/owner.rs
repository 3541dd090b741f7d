//! The owner file, which lies next to a Terraform state and says that pravo has taken it over.
//!
//! The backend is the only thing that all checkouts of a project and all readers of its outputs
//! have in common, so only there can they learn that its state is out of date.

use pravo_diag::Diagnostic;
use pravo_model::state::StateView;
use pravo_state::State;
use serde::{Deserialize, Serialize};

use super::Origin;
use super::backend::Source;
use crate::Error;

#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Owner {
    /// The lineage of Terraform's state.
    lineage: String,
    /// The ID of pravo's state.
    pub(super) state: String,
    /// Where pravo's state is, for messages.
    pub(super) place: String,
    /// The serial of an export. Once Terraform's state has it, the project has gone back.
    pub(super) exported: Option<u64>,
}

impl Owner {
    pub(super) fn new(origin: &Origin, state: &State, view: &dyn StateView) -> Self {
        Self {
            lineage: origin.lineage.clone(),
            state: view.project_id(),
            place: state.place().to_string(),
            exported: None,
        }
    }

    /// The owner of the state `origin`. A file that is left from another lineage does not count.
    pub(crate) fn read(source: &Source, origin: &Origin) -> Result<Option<Self>, Error> {
        // A malformed file matches no state, so it stops every checkout until somebody deletes it.
        let unknown = |_| Self {
            lineage: origin.lineage.clone(),
            state: String::new(),
            place: format!("an unknown place ({} is malformed)", source.owner_name()),
            exported: None,
        };
        let owner = source
            .owner()?
            .map(|bytes| serde_json::from_slice(&bytes).unwrap_or_else(unknown));
        Ok(owner.filter(|owner| owner.lineage == origin.lineage))
    }

    pub(super) fn write(&self, source: &Source) -> Result<(), Error> {
        source.set_owner(format!("{}\n", serde_json::json!(self)))
    }

    pub(super) fn has_handed_back(&self, origin: &Origin) -> bool {
        self.exported.is_some_and(|serial| origin.serial >= serial)
    }

    /// Fails if the owner is another state than `view`.
    pub(super) fn check(
        &self,
        source: &Source,
        origin: &Origin,
        view: &dyn StateView,
    ) -> Result<(), Error> {
        if self.state == view.project_id() || self.has_handed_back(origin) {
            return Ok(());
        }
        let summary = format!(
            "another checkout has taken over the Terraform state {}, and applies with its own \
             state at {}",
            source.place(),
            self.place.escape_debug()
        );
        let error = Diagnostic::error("tfstate.owner", summary)
            .with_detail("With two states, each would create or destroy what the other manages.")
            .with_help(format!(
                "use that state: run pravo state share in that checkout, and pull its \
                 $settings.state\nif that state is lost or abandoned, delete {}",
                source.owner_name()
            ));
        Err(Error::of(error))
    }

    /// What a reader of the outputs has to know.
    pub(crate) fn warning(&self, source: &Source, origin: &Origin) -> Option<Diagnostic> {
        let summary = format!(
            "the outputs in {} may be out of date: that project has moved to pravo, with its \
             state at {}",
            source.place(),
            self.place.escape_debug()
        );
        let help = "copy its $settings.state to $settings.roots, and read it with backend = \
                    \"pravo\" and config = { root = \"NAME\" }";
        (!self.has_handed_back(origin))
            .then(|| Diagnostic::warning("tfstate.owner", summary).with_help(help))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture = include_str!("../../../../../tests/fixtures/format-1.pravo-owner").trim_end();
        let owner: Owner = serde_json::from_str(fixture).unwrap();
        assert_eq!(owner.exported, Some(8));
        assert_eq!(serde_json::json!(owner).to_string(), fixture);
    }
}
