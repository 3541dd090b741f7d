//! Keeps pravo's state in the checkout where it cannot be kept safely next to Terraform's.
//!
//! Each checkout then knows only its own runs, and sees those of the others as it sees Terraform's.
//! That changes a few rules, which are all guarded by [`Syncer::has_local_history`]:
//!
//! | With a shared state | With a local history |
//! |---|---|
//! | A run takes over the lock of a killed run | Only `force-unlock` releases it |
//! | A restored or replaced Terraform state is refused | It is followed, unless there are unwritten results |
//! | The first plan takes the entries as they are | It reads all objects, because no apply may ever confirm them here |
//! | A saved plan is checked against the later runs | It carries the state, and is stale after any change of the serial |

use std::path::PathBuf;

use pravo_diag::{Diagnostic, Message, Subcommand, message};
use pravo_model::settings::StateSettings;
use pravo_model::state::{StateError, StateStore as _, StateView};
use pravo_state::State;
use pravo_tfstate::{BackendKind, OwnerFile};

use super::{CODE, Syncer, is_cache, refusal};
use crate::Error;
use crate::base::blocking::blocking;
use crate::loader::backend::adjacent::AdjacentStore;
use crate::loader::backend::local_history::{DIRECTORY, create_directory, file_for};
use crate::parameters::workspaces::state_of;

/// The file whose existence shows that the user has been told about the local history.
const ANNOUNCED: &str = "announced";

/// Why pravo's state is in the checkout.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum LocalHistory {
    /// The backend `http` stores nothing but Terraform's state.
    NoPlace,
    /// The bucket is known to have no conditional writes.
    NoConditions,
    /// This run's own lock has just shown that, after its first views took the state for a shared
    /// one.
    NoConditionsFound,
    /// OpenTofu has changed the passphrase, and the shared state still has an earlier one.
    EarlierPassphrase,
}

/// Whether the last view of a state has found that it is synced, and only in this checkout.
pub(crate) fn has_local_history(state: &State) -> bool {
    Syncer::active(state).is_some_and(|syncer| syncer.has_local_history())
}

/// The error for a project with the backend `http` that is neither synced nor has a store.
pub(crate) fn http_needs_syncing() -> Error {
    let error = Diagnostic::error(CODE, "the backend http has no place for pravo's own state");
    Error::of(error.with_help(
        "to work on Terraform's state, set PRAVO_SYNC_TFSTATE=true and run init again; to migrate \
         to pravo, name a store in $settings.state",
    ))
}

impl Syncer {
    pub(crate) fn has_local_history(&self) -> bool {
        self.local_history.get().is_some()
    }

    /// Creates the directory of a local history, and says once in each checkout that it is local.
    pub(crate) fn prepare_local_history(&self) -> Result<(), Error> {
        let why = match self.local_history.get() {
            None => return Ok(()),
            Some(LocalHistory::EarlierPassphrase) => return create_directory(&self.loader),
            Some(LocalHistory::NoPlace) => "the backend stores only Terraform's state",
            Some(LocalHistory::NoConditions | LocalHistory::NoConditionsFound) => {
                "the bucket has no conditional writes"
            }
        };
        create_directory(&self.loader)?;
        let announced = self.loader.directory().join(DIRECTORY).join(ANNOUNCED);
        if pravo_files::create_new(&announced, &[]).is_ok() {
            self.loader.services.reporter.note(&format!(
                "Note: pravo's history is local to this checkout, in {DIRECTORY}, because {why}."
            ));
        }
        Ok(())
    }

    /// The file to use in place of a `state` that cannot serve, given the first attempt to read it.
    pub(super) fn substitute_for(
        &self,
        state: &State,
        stored: Result<&dyn StateView, &StateError>,
    ) -> Option<PathBuf> {
        let Ok(view) = stored else {
            return self.substitute_for_undecryptable(state);
        };
        if self.has_local_history()
            || view.last_transaction().ok()?.is_some()
            || !self.is_next_to_state_in_s3()
        {
            return None;
        }

        // Finding out about a bucket takes writes, so only the first lock does that. It leaves a
        // note in the owner file for all other checkouts.
        let file = self.history_file(state, LocalHistory::NoConditions);
        if !file.exists() && !self.read(view).ok()?.owner_has_local_history {
            return None;
        }
        self.turn_to_local_history(LocalHistory::NoConditions);
        Some(file)
    }

    /// Goes on in the checkout if the attempt to lock a new `state` has shown that its bucket has no
    /// conditional writes. Returns whether the lock should be tried again.
    pub(super) fn leave_bucket(&self, state: &State) -> Result<bool, Error> {
        if !state.lacks_conditional_writes() || !self.is_next_to_state_in_s3() {
            return Ok(false);
        }
        let view = state.view()?;
        if view.last_transaction()?.is_some() || self.read(&*view)?.backend.is_none() {
            return Ok(false);
        }
        self.turn_to_local_history(LocalHistory::NoConditionsFound);
        self.prepare_local_history()?;
        state.continue_in_file(&self.history_file(state, LocalHistory::NoConditions))?;
        Ok(true)
    }

    /// A team can change its passphrase with OpenTofu alone, and pravo's state must not stop it
    /// afterwards. If the passphrase is merely wrong, Terraform's state cannot be read either.
    fn substitute_for_undecryptable(&self, state: &State) -> Option<PathBuf> {
        if !self.settings.keys.is_empty() || !state.rejects_keys() {
            return None;
        }
        let backend = self.loader.followed_backend().ok()?.unwrap_or_default();
        let source = self.source(&backend).ok()?;
        blocking(|| source.find()).ok()??;

        // Nobody else uses a local history, so it is set aside.
        if let Some(reason) = self.local_history.get() {
            let file = self.history_file(state, *reason);
            std::fs::rename(&file, file.with_extension("earlier-passphrase")).ok()?;
            return Some(file);
        }
        if !blocking(|| OwnerFile::says_synced(&source)) {
            return None;
        }
        self.turn_to_local_history(LocalHistory::EarlierPassphrase);
        Some(self.history_file(state, LocalHistory::EarlierPassphrase))
    }

    /// The warning for a run that locks, if the shared `state` has an earlier passphrase.
    pub(super) fn passphrase_warning(&self, state: &State) -> Option<Diagnostic> {
        if self.local_history.get() != Some(&LocalHistory::EarlierPassphrase) {
            return None;
        }
        let summary = format!(
            "pravo's history in {state} has an earlier passphrase, so this run is recorded only in \
             this checkout"
        );
        Some(Diagnostic::warning(CODE, summary).with_help(
            "to keep that history, apply once with the earlier method as a `fallback`; otherwise \
             delete it",
        ))
    }

    /// Fails unless a new local history may stand for the backend `http`. `is_wanted` says whether
    /// the team syncs.
    pub(super) fn admit_http(&self, is_wanted: bool) -> Result<(), Error> {
        if !is_wanted {
            return Err(http_needs_syncing());
        }
        // That backend has no owner file to say that this checkout has taken the state over.
        let default = state_of(StateSettings::default(), &self.workspace);
        let migrated = self.loader.store(&default)?;
        if migrated.exists()?
            && let Ok(view) = migrated.view()
            && !view.heads()?.is_empty()
            && !is_cache(&*view)?
        {
            return Err(refusal(
                &format!("this checkout has migrated it to {migrated}, which may be newer"),
                message!(
                    "write that state back with {} and {}, and then move the file away",
                    Subcommand::StateExportTfstate,
                    Message::verbatim("terraform state push")
                ),
            ));
        }
        Ok(())
    }

    fn is_next_to_state_in_s3(&self) -> bool {
        let Ok(Some(backend)) = self.loader.followed_backend() else {
            return false;
        };
        backend.kind == BackendKind::S3 && backend.holds(&self.settings, self.loader.environment())
    }

    fn turn_to_local_history(&self, reason: LocalHistory) {
        self.local_history.get_or_init(|| reason);
        // What has been read so far was compared with the other state.
        *self.last_reading() = None;
    }

    fn history_file(&self, state: &State, reason: LocalHistory) -> PathBuf {
        let place = state.place();
        self.loader.directory().join(match reason {
            LocalHistory::NoPlace => place,
            LocalHistory::NoConditions | LocalHistory::NoConditionsFound => file_for(&place),
            LocalHistory::EarlierPassphrase => file_for(&format!("{place} with a new passphrase")),
        })
    }
}
