//! One version of Terraform's state, and how it relates to pravo's.

use std::collections::HashSet;

use pravo_diag::{Diagnostic, Subcommand, message};
use pravo_model::json;
use pravo_model::specification::Kind;
use pravo_model::state::{Annotation, AnnotationKey, StateError, StateView};
use pravo_tfstate::document::TfstateDocument;
use pravo_tfstate::{ENCRYPTED, OwnerFile, Tfstate, TfstateSource, TfstateVersion, marker};

use super::base::{Digest, SyncBase, records};
use super::local_history::LocalHistory;
use super::succession::{self, StoreContents, Succession, SuccessionVerdict, SyncIntent};
use super::{SyncSetting, Syncer, contents, upgrade};
use crate::Error;
use crate::parameters::workspaces;

#[derive(Clone, Default)]
pub(super) struct TfstateSnapshot {
    pub(super) place: String,
    workspace: String,
    /// `None` if the backend has no state.
    pub(super) text: Option<String>,
    pub(super) document: TfstateDocument,
    /// The version that the next write continues, if any.
    pub(super) origin: Option<TfstateVersion>,
    pub(super) base: SyncBase,
    /// See [`SyncSetting::transaction`].
    pub(super) written: u64,
    /// Whether it is an earlier version than the last one that pravo has seen, or was edited.
    pub(super) was_restored: bool,
    /// What the user is told if this version takes the place of unrelated records.
    pub(super) warning: Option<Diagnostic>,
    /// Whether other checkouts write this state with states of their own.
    pub(super) has_local_history: bool,
}

impl TfstateSnapshot {
    /// A snapshot without a base.
    pub(super) fn parse(
        source: &TfstateSource,
        syncer: &Syncer,
        text: Option<String>,
    ) -> Result<Self, Error> {
        let mut snapshot = Self {
            place: source.place(),
            workspace: syncer.workspace.clone(),
            // A saved plan may rest on the import that this run's first views have made.
            has_local_history: !matches!(
                syncer.local_history.get(),
                None | Some(LocalHistory::NoConditionsFound)
            ),
            ..Self::default()
        };
        if let Some(text) = &text {
            snapshot.document =
                TfstateDocument::parse(text).map_err(|why| snapshot.unusable(&why))?;
        }
        snapshot.origin = snapshot.document.origin();
        snapshot.text = text;
        Ok(snapshot)
    }

    /// Compares this version with the one that pravo has last seen, and sets the snapshot's base
    /// accordingly. Fails if pravo must not go on from this version. Does nothing unless the state
    /// is synced.
    ///
    /// The base holds the digests from when the two states last agreed, and decides which side has
    /// changed what. If the records are to be written again, the base is reset so that they all
    /// count as unwritten. A setting without `file` comes from release 0.3, which stored no base,
    /// so the base is reconstructed.
    pub(super) fn compare(
        &mut self,
        source: &TfstateSource,
        view: &dyn StateView,
        intent: SyncIntent,
    ) -> Result<(), Error> {
        let Some(setting) = SyncSetting::read(view)? else {
            return Ok(());
        };

        let recorded = TfstateVersion::read(view)?;
        let found = self.classify(recorded.as_ref(), &setting, source, view)?;
        let is_recreated = matches!(found, Succession::Unrelated | Succession::Empty)
            && self.is_recreated(recorded.as_ref(), source)?;

        let heads = view.heads()?;
        let stored = if heads.iter().all(|(_, head)| head.kind != Kind::Resource) {
            StoreContents::NoObjects
        } else if setting.has_unwritten(view)? {
            StoreContents::UnwrittenResults
        } else {
            StoreContents::Objects
        };
        self.written = setting.transaction;
        self.was_restored = matches!(found, Succession::Restored { .. });

        let mut verdict = succession::decide(found, intent, is_recreated, stored);
        self.warning =
            (verdict == SuccessionVerdict::FollowAndWarn).then(|| succession::warning(&self.place));
        // A colleague may have settled this long ago, in a history that this checkout never sees.
        if verdict == SuccessionVerdict::Refuse
            && self.has_local_history
            && stored != StoreContents::UnwrittenResults
        {
            verdict = SuccessionVerdict::FollowAndWarn;
            self.warning = Some(succession::local_history_warning(&self.place));
        }
        match verdict {
            SuccessionVerdict::Refuse => {
                let error = succession::refusal(found, stored, &self.place, &self.workspace);
                return Err(Error::of(error));
            }
            SuccessionVerdict::Rewrite => {
                self.origin = self.origin.take().or(recorded);
                if let (None, Some(origin), Some(version)) =
                    (&self.text, &self.origin, &setting.version)
                {
                    self.document.set_header(origin, marker::unmarked(version));
                }
                self.base = SyncBase::outdated(&self.document);
                self.written = 0;
            }
            SuccessionVerdict::Follow | SuccessionVerdict::FollowAndWarn
                if setting.file.is_none() =>
            {
                self.base = upgrade::base(
                    &setting,
                    self.text.as_deref().unwrap_or_default(),
                    &self.document,
                    view,
                )?;
            }
            SuccessionVerdict::Follow | SuccessionVerdict::FollowAndWarn => {
                self.base = AnnotationKey::TerraformEntries
                    .read_json(view)?
                    .unwrap_or_default()
            }
        }
        Ok(())
    }

    /// Whether the workspace of the `recorded` state has been deleted. Deleting a local workspace
    /// removes its directory with the owner file, whereas replacing its state leaves that file. The
    /// other backends keep the owner file either way, so there the two cannot be told apart.
    fn is_recreated(
        &self,
        recorded: Option<&TfstateVersion>,
        source: &TfstateSource,
    ) -> Result<bool, Error> {
        match recorded {
            Some(recorded)
                if self.workspace != workspaces::DEFAULT && source.remote().is_none() =>
            {
                Ok(OwnerFile::read(source, recorded)?.is_none())
            }
            _ => Ok(false),
        }
    }

    /// Works out how this version relates to the version that pravo has `recorded`.
    fn classify(
        &self,
        recorded: Option<&TfstateVersion>,
        setting: &SyncSetting,
        source: &TfstateSource,
        view: &dyn StateView,
    ) -> Result<Succession, Error> {
        let is_default = self.workspace == workspaces::DEFAULT;
        Ok(match (recorded, &self.origin) {
            (None, Some(_)) => Succession::Later,
            (None, None) => Succession::NeverWritten,
            (Some(_), None) if is_default => Succession::NoState,
            (Some(_), None) if !source.has_directory() => Succession::NoWorkspace,
            // Deleting a local workspace removes its directory, with the owner file.
            (Some(_), None) if source.owner()?.is_some() => Succession::NoState,
            (Some(_), None) => Succession::Empty,
            (Some(was), Some(is)) if was.lineage != is.lineage => self.other_lineage(view)?,
            (Some(was), Some(is)) if self.is_restored(setting, was.serial, is.serial, view)? => {
                Succession::Restored {
                    was: was.serial,
                    is: is.serial,
                }
            }
            (Some(_), Some(_)) => Succession::Later,
        })
    }

    /// Whether this version, with the serial `is`, is an older or edited version of the state that
    /// pravo has last seen with the serial `was`.
    ///
    /// The serial alone is not enough. A lower serial is accepted if the contents are known to be
    /// those last seen. The same serial, or the mark of an earlier write of pravo's, counts only if
    /// the contents are known to differ. `has_seen` returns `None` if no digest of them was stored.
    fn is_restored(
        &self,
        setting: &SyncSetting,
        was: u64,
        is: u64,
        view: &dyn StateView,
    ) -> Result<bool, StateError> {
        if setting.file == Some(self.digest()) {
            return Ok(false);
        }
        // A backup may have been given a higher serial, and still has the mark of its transaction.
        let version = self.document.version();
        let is_earlier_write = setting.version.as_ref().is_some_and(|last| last != version)
            && marker::author(version, view)?.is_some_and(|author| author < setting.transaction);
        let is_seen = || setting.has_seen(self.text.as_deref().unwrap_or_default(), was);

        if is < was && is_seen() != Some(true) {
            return Ok(true);
        }
        Ok((is == was || is_earlier_write) && is_seen() == Some(false))
    }

    /// Classifies a state with another lineage than the recorded one. It counts as a later version
    /// if it has all recorded objects.
    fn other_lineage(&self, view: &dyn StateView) -> Result<Succession, Error> {
        let objects: HashSet<_> = self
            .document
            .resources()
            .map(Digest::of_entry_object)
            .collect();
        let mut own = records(view)?
            .into_values()
            .filter(|record| record.head.kind == Kind::Resource);
        let is_complete = own.all(|record| objects.contains(&Digest::of_object(&record)));
        Ok(match (is_complete, objects.is_empty()) {
            (true, _) => Succession::Later,
            (false, true) => Succession::Empty,
            (false, false) => Succession::Unrelated,
        })
    }

    /// Whether a run has written this version, and has not recorded that it is complete.
    pub(super) fn is_unrecorded_write(&self, view: &dyn StateView) -> Result<bool, StateError> {
        Ok(marker::author(self.document.version(), view)?
            .is_some_and(|author| author > self.written))
    }

    /// Whether Terraform has written this version since pravo last looked. Even an apply without
    /// changes may store another `terraform_version`. A checkout with another history counts as
    /// Terraform.
    pub(super) fn is_new_from_terraform(&self, view: &dyn StateView) -> Result<bool, StateError> {
        let version = self.document.version();
        let seen = SyncSetting::read(view)?.and_then(|setting| setting.file);
        let is_foreign = marker::unmarked(version) == version
            || (self.has_local_history && marker::author(version, view)?.is_none());
        Ok(!version.is_empty() && is_foreign && seen != Some(self.digest()))
    }

    pub(super) fn digest(&self) -> Digest {
        Digest::of_text(self.text.as_deref().unwrap_or_default())
    }

    /// The objects, with their attributes in compact JSON.
    pub(super) fn tfstate(&self) -> Result<Tfstate, Error> {
        match self
            .text
            .as_ref()
            .and_then(|text| json::parse(text.as_bytes()).ok())
        {
            Some(file) => {
                Tfstate::with_any_fields(&file.to_string()).map_err(|why| self.unusable(&why))
            }
            None => Ok(Tfstate::default()),
        }
    }

    /// The error for a Terraform state that cannot be synced because it is malformed or encrypted.
    pub(super) fn unusable(&self, why: &str) -> Error {
        let (why, help) = if why == ENCRYPTED {
            let help = "add the `encryption` block that OpenTofu uses, or set TF_ENCRYPTION and run \
                        pravo under the name tofu";
            ("it is encrypted", help.into())
        } else {
            let help = message!(
                "if pravo was killed while it wrote that state, run {}; otherwise restore it, or \
                 work without syncing",
                Subcommand::StateSyncTfstate
            );
            (why, help)
        };
        let summary = format!("the Terraform state {} cannot be synced: {why}", self.place);
        Error::of(Diagnostic::error("tfstate.malformed", summary).with_help(help))
    }

    /// What pravo's state stores in order to recognise this version later.
    pub(super) fn setting(&self) -> SyncSetting {
        let seen = self.text.as_ref().zip(self.origin.as_ref());
        SyncSetting {
            workspace: self.workspace.clone(),
            transaction: self.written,
            contents: seen.and_then(|(text, origin)| contents::digest(text, origin.serial)),
            file: Some(self.digest()),
            version: Some(self.document.version().to_owned()),
        }
    }

    /// What a state has to store in order to remember this snapshot.
    pub(super) fn annotations(&self, view: &dyn StateView) -> Result<Vec<Annotation>, StateError> {
        let origin = self
            .origin
            .as_ref()
            .and_then(|origin| serde_json::to_vec(origin).ok());
        let all = [
            (
                AnnotationKey::TerraformSync,
                serde_json::to_vec(&self.setting()).ok(),
            ),
            (
                AnnotationKey::TerraformEntries,
                serde_json::to_vec(&self.base).ok(),
            ),
            (AnnotationKey::TerraformState, origin),
            // That is the base for a state that is not synced.
            (AnnotationKey::TerraformBaseline, None),
        ];
        all.into_iter()
            .filter_map(|(key, value)| key.update(view, value).transpose())
            .collect()
    }
}
