//! Purges attributes from the copies that pravo has made of Terraform's state: the one from before
//! its first write, and the backup of a local state. Their encryption follows the state's too.
//!
//! The copies are edited and not deleted, because one may have entries that exist nowhere else.

use pravo_diag::Diagnostic;
use pravo_state::{LockHolder, SecretAttributes, take_attribute};
use pravo_tfstate::document::TfstateDocument;
use pravo_tfstate::target::{TfstateCopy, TfstateTarget};
use serde_json::Value as Json;

use super::{CODE, Syncer};
use crate::Error;

/// What follows the state's name in that of a copy, before its serial and its hash.
pub(super) const COPY_SUFFIX: &str = ".pravo-serial-";

impl Syncer {
    /// Sets `attributes` to null in all copies.
    pub(crate) fn purge_copies(&self, attributes: &SecretAttributes) -> Result<(), Error> {
        let Some(backend) = self.reading().backend else {
            return Ok(());
        };
        let target = self
            .loader
            .open_target(backend, &self.workspace, LockHolder::Checkout)?;
        for TfstateCopy { suffix, text } in target.copies(COPY_SUFFIX)? {
            if text.is_empty() {
                continue;
            }
            let mut document = TfstateDocument::parse(&text).map_err(|why| {
                let name = target.source.place() + &suffix;
                Error::message("state.purge", format!("cannot read {name}: {why}"))
            })?;
            if clear(&mut document, attributes) {
                target.replace_copy(suffix, &document.to_text())?;
            }
        }
        Ok(())
    }

    /// Stores all copies as the `encryption` block now asks for. A copy that has a retired
    /// passphrase cannot be changed, and only the user can decide to delete it.
    pub(super) fn follow_encryption(&self, target: &TfstateTarget) -> Result<(), Error> {
        let undecryptable = target.encrypt_copies_anew(COPY_SUFFIX)?;
        for suffix in undecryptable {
            // OpenTofu looks after its own backup.
            if !suffix.starts_with(COPY_SUFFIX) {
                continue;
            }
            let summary = format!(
                "an earlier passphrase still opens pravo's copy of {}, whose name ends in {suffix}",
                target.source.place()
            );
            self.loader
                .warn(&[Diagnostic::warning(CODE, summary).with_help(
                "delete that copy, or apply once with pravo and the earlier method as a `fallback`",
            )]);
        }
        Ok(())
    }
}

/// Sets `attributes` to null, and returns whether any had a value.
fn clear(document: &mut TfstateDocument, attributes: &SecretAttributes) -> bool {
    let mut is_changed = false;
    for (address, paths) in attributes {
        let entry = document.entries.get_mut(address);
        let objects = entry.into_iter().flat_map(|entry| &mut entry.objects);
        for stored in objects.filter_map(|object| object.get_mut("attributes")) {
            for path in paths {
                is_changed |= take_attribute(stored, path.steps(), &Json::Null).is_some();
            }
        }
    }
    is_changed
}
