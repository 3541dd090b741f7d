//! Makes Terraform's own state the source of truth, for the teams that have turned this on.
//!
//! pravo's store then adds what that file has no place for: fingerprints, history, and the results
//! that have not been written yet. It remembers a `base`: a digest of each entry and of each
//! record, from when the two last agreed. An entry that differs from the base is pulled, and a
//! record that differs is pushed.
//!
//! | A command that | does this |
//! |---|---|
//! | only reads | pulls into memory |
//! | takes the lock | takes Terraform's too, stores the pull as a transaction, and pushes what a killed run has left |
//! | writes | pushes from time to time, and before its transaction ends |
//!
//! | Question | Module |
//! |---|---|
//! | Is a state synced, and what does a reader see? | `syncer`, `adoption`, `setting` |
//! | Is Terraform's state a later version, or was it restored, lost or deleted? | `snapshot`, `succession`, `contents` |
//! | Who has changed what, and whose version stays? | `base`, `merge`, and `upgrade` for a state that release 0.3 has synced |
//! | What differs if pravo's state is only in the checkout? | `local_history` |
//! | How do changes get across? | `pull`, `push`, `dependencies` |
//! | Which objects have to be read after a run of Terraform? | `effects` |
//! | What happens under the locks? | `session`, `writer` |
//! | How do the copies of Terraform's state lose a purged secret, or get encrypted? | `copies` |
//! | Which plans are refused? | `check` |
//!
//! A reader's pull is a *provisional* transaction. The next run that locks stores the same one,
//! which keeps a plan from a read-only job valid. pravo's store never stands in for a missing state
//! unless the user asks for that.
//!
//! This file lists all that other modules may use. The format and the backends are in the crate
//! `pravo-tfstate`. Syncing is not, because it parses the root and chooses its backend through a
//! `Loader`.

mod adoption;
pub(crate) mod base;
mod check;
mod contents;
mod copies;
mod dependencies;
mod effects;
mod local_history;
pub(crate) mod merge;
mod pull;
mod push;
mod session;
mod setting;
mod snapshot;
mod succession;
mod syncer;
mod upgrade;
mod writer;

use pravo_diag::{Message, codes};
use pravo_model::state::{StateError, StateView, TransactionRecord};
use pravo_tfstate::target::{self, CODE};

pub(crate) use self::adoption::{is_requested, record_choice, variable, with_choice};
pub(crate) use self::base::share_an_object;
pub(crate) use self::local_history::{has_local_history, http_needs_syncing};
pub(crate) use self::push::ProjectCode;
pub(crate) use self::session::SyncSession;
pub(crate) use self::setting::SyncSetting;
pub(crate) use self::succession::SyncIntent;
pub(crate) use self::syncer::{Syncer, current_view};
use crate::Error;

pub(crate) const COMMAND: &str = "state sync-tfstate";

/// Whether a transaction has only noted that Terraform's state was written.
pub(crate) fn is_sync(transaction: &TransactionRecord) -> bool {
    transaction.command == COMMAND
}

/// The last transaction that is not a sync, or else the last one.
pub(crate) fn last_command(view: &dyn StateView) -> Result<Option<TransactionRecord>, StateError> {
    Ok(match view.last_transaction()? {
        Some(last) if is_sync(&last) => {
            let mut all = view.transactions()?.into_iter();
            all.rfind(|one| !is_sync(one)).or(Some(last))
        }
        last => last,
    })
}

/// Like [`last_command`], but `None` for a synced store. Terraform can delete a synced workspace,
/// so that store's history does not tell whether the workspace still exists.
pub(crate) fn last_command_unless_synced(
    view: &dyn StateView,
) -> Result<Option<TransactionRecord>, Error> {
    if SyncSetting::read(view)?.is_some() {
        return Ok(None);
    }
    Ok(last_command(view)?)
}

/// Whether a store is synced, and all of its records have been written to Terraform's state.
pub(crate) fn is_cache(view: &dyn StateView) -> Result<bool, Error> {
    SyncSetting::read(view)?.map_or(Ok(false), |setting| Ok(!setting.has_unwritten(view)?))
}

/// The error that says why Terraform's state cannot be kept current.
pub(crate) fn refusal(why: &str, advice: impl Into<Message>) -> Error {
    target::refusal(why, advice).into()
}

pub(crate) fn is_locked(error: &Error) -> bool {
    has_code(error, codes::STATE_LOCKED)
}

fn has_code(error: &Error, code: &str) -> bool {
    error.diagnostics.iter().any(|error| error.code == code)
}
