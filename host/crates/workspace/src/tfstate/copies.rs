//! Recognises a Terraform state that was copied to another key after pravo had taken it over.
//!
//! `terragrunt backend migrate` and `aws s3 mv` leave pravo's state and the owner file behind. So a
//! bucket has a second owner file, which is named after the content of Terraform's state. The
//! lineage would not do, because the parts of a state that was split share it.

use pravo_diag::Diagnostic;
use pravo_model::state::StateView;
use pravo_registry::ContentHash;

use super::backend::{Backend, Source};
use super::owner::Owner;
use super::{Fetched, Origin};
use crate::parameters::workspaces;
use crate::{Error, Loader};

const FOLDER: &str = ".pravo-imports";

impl Loader {
    /// Where the second owner file of the state `text` is, if pravo's state follows a bucket's key.
    pub(super) fn source_by_content(&self, text: &str) -> Result<Option<Source>, Error> {
        let Some(Backend { kind, mut settings }) = self.followed_backend()? else {
            return Ok(None);
        };
        let setting = match kind.as_str() {
            "s3" | "azurerm" => "key",
            "gcs" => "prefix",
            _ => return Ok(None),
        };
        let name = format!("{FOLDER}/{}", ContentHash::of(text.as_bytes()).hex());
        settings.insert(setting.to_owned(), name.into());
        self.open_backend(&Backend { kind, settings }, workspaces::DEFAULT)
            .map(Some)
            .map_err(Error::of)
    }

    /// Fails if another state than `view` has gone on from the same file.
    pub(super) fn refuse_copy(
        &self,
        fetched: &Fetched,
        origin: &Origin,
        view: &dyn StateView,
    ) -> Result<(), Error> {
        let Some(source) = self.source_by_content(&fetched.text)? else {
            return Ok(());
        };
        // The login may cover only the project's own key. The first apply warns about that.
        let owner = Owner::read(&source, origin).ok().flatten();
        let Some(owner) = owner.filter(|owner| owner.state != view.project_id()) else {
            return Ok(());
        };
        let summary = format!(
            "the Terraform state {} is an outdated copy: pravo has gone on from it at {}",
            fetched.place,
            owner.place.escape_debug()
        );
        let help = format!(
            "to move that state here, run init -reconfigure with the old key in -backend-config, and then init -migrate-state with the new one\nif that state is abandoned, delete {}",
            source.owner_name()
        );
        Err(Error::of(
            Diagnostic::error("tfstate.owner", summary).with_help(help),
        ))
    }
}
