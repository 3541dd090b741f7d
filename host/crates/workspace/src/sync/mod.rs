//! Keeps Terraform's own state current, for the teams that have turned this on.
//!
//! Whenever a command locks such a state, it takes Terraform's lock too, and holds that until it has
//! ended. Then it exports the records, replaces Terraform's state, and records the new serial and a
//! baseline for the next import, in a transaction of its own. A long command also makes `interim` writes.
//!
//! | Killed | What the next command finds |
//! |---|---|
//! | before the write | later transactions than the recorded one, so it writes |
//! | after the write | a higher serial with the `marker` of one of its own transactions, so it writes again |
//! | at any time | a lock that names its own state, which it takes over |
//!
//! Anything else needs an import exactly if the `contents` have changed. The serial does not tell: an apply
//! without changes raises it, and restoring an earlier version lowers it.

mod commands;
mod contents;
mod current;
mod interim;
mod marker;
mod write;

use std::collections::HashSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pravo_diag::Diagnostic;
use pravo_engine::Plan;
use pravo_model::Address;
use pravo_model::plan::Action;
use pravo_model::specification::Kind;
use pravo_model::state::{
    Annotation, AnnotationKey, StateCommand, StateError, StateErrorKind, StateStore as _,
    StateView, TransactionRecord,
};
use serde::{Deserialize, Serialize};

use self::interim::InterimWriter;
pub(crate) use self::marker::{is_kept_current, is_written_from};
use crate::loader::backend::binding::{Binding, Status};
use crate::loader::project::is_plain_project;
use crate::root::state::RootWithState;
use crate::state_check::StateCheck;
use crate::tfstate::backend::Backend;
use crate::tfstate::backend::target::{CODE, Target, refusal};
use crate::tfstate::format::origin::Origin;
use crate::tfstate::format::spelling::Spelling;
use crate::{Error, Loader, Workspace};

const COMMAND: &str = "state sync-tfstate";

/// Stored in a state for as long as it keeps Terraform's current.
#[derive(Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct SyncSetting {
    workspace: String,
    /// The transaction that has last found Terraform's state to be current, or made it so.
    transaction: u64,
    /// The digest of what Terraform's state held then, or at a later import.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    contents: Option<String>,
}

impl SyncSetting {
    pub(crate) fn read(view: &dyn StateView) -> Result<Option<Self>, StateError> {
        AnnotationKey::TerraformSync.read_json(view)
    }

    fn is_behind(&self, view: &dyn StateView) -> Result<bool, StateError> {
        Ok(view
            .last_transaction()?
            .is_some_and(|last| last.id != self.transaction))
    }

    /// Like [`Self::is_behind`], but a move to another store does not count.
    fn lacks_changes(&self, view: &dyn StateView) -> Result<bool, StateError> {
        let is_move = |last: &TransactionRecord| {
            StateCommand::of(last) == Some(StateCommand::MoveState)
                && last.id == self.transaction.saturating_add(1)
        };
        Ok(self.is_behind(view)? && !view.last_transaction()?.as_ref().is_some_and(is_move))
    }

    /// Whether a Terraform state has the objects and outputs that were last written or imported, with
    /// this serial. `None` if those are not known.
    pub(crate) fn has_seen(&self, text: &str, serial: u64) -> Option<bool> {
        let seen = self.contents.as_ref()?;
        Some(contents::digest(text, serial).as_ref() == Some(seen))
    }

    /// What an import has to store if the state is synced. A state from a file has no `fetched` text.
    pub(crate) fn after_import(
        view: &dyn StateView,
        fetched: Option<&str>,
    ) -> Result<Option<Annotation>, StateError> {
        Ok(Self::read(view)?.and_then(|old| {
            let contents =
                fetched.and_then(|text| contents::digest(text, Origin::of_text(text)?.serial));
            (contents != old.contents)
                .then(|| AnnotationKey::TerraformSync.set_json(&Self { contents, ..old }))
        }))
    }
}

/// Whether a transaction has only noted that Terraform's state was written. One follows every command.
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

/// What a loader does when it locks a state that keeps Terraform's current.
#[derive(Clone, Default)]
pub(crate) enum SyncMode {
    /// Nobody will write that state, so the user is warned.
    #[default]
    Unattended,
    Deferred(TerraformSync),
    /// The lock is taken in order to write that state.
    Writing,
}

/// The Terraform states whose locks a command holds. Clones share them.
#[derive(Clone, Default)]
pub struct TerraformSync(Arc<Mutex<Vec<Held>>>);

struct Held {
    /// The ID of pravo's state.
    state: String,
    loader: Loader,
    target: Arc<Target>,
    interim: Option<InterimWriter>,
}

impl TerraformSync {
    fn held(&self) -> MutexGuard<'_, Vec<Held>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes the Terraform states, and releases their locks. Call it however the command has ended.
    ///
    /// # Errors
    /// If one of them is now out of date.
    pub async fn finish(&self) -> Result<(), Error> {
        let (all, mut result) = (std::mem::take(&mut *self.held()), Ok(()));
        for Held {
            state,
            loader,
            target,
            interim,
        } in all
        {
            if let Some(interim) = interim {
                interim.stop();
            }
            result = result.and(write::after_command(&loader, &state, &target).await);
        }
        result
    }

    fn hold(&self, loader: &Loader, view: &dyn StateView, workspace: &str) -> Result<(), Error> {
        let (mut held, state) = (self.held(), view.project_id());
        if let Some(earlier) = held.iter().find(|held| held.state == state) {
            return earlier.target.lock();
        }
        let loader = loader.for_sync().in_workspace(Some(workspace))?;
        let backend = match (RootWithState::open(&loader), Binding::read(view)?) {
            (Ok(project), _) => project.check().bound_backend(view)?.0,
            // The state of a project with errors can still be repaired.
            (Err(_), Some(binding)) => binding.backend,
            (Err(error), None) => return Err(error),
        };
        let target = Arc::new(open_target(&loader, backend, workspace, &state)?);
        target.lock()?;
        held.push(Held {
            interim: InterimWriter::start(&loader, state.clone(), target.clone()),
            state,
            loader,
            target,
        });
        Ok(())
    }
}

impl Loader {
    /// Has `sync` collect the Terraform states that are to be written once the command has ended.
    #[doc(hidden)]
    #[must_use]
    pub fn with_terraform_sync(mut self, sync: TerraformSync) -> Self {
        self.sync = SyncMode::Deferred(sync);
        self
    }

    fn for_sync(&self) -> Self {
        let mut loader = self.clone();
        loader.sync = SyncMode::Writing;
        loader
    }

    /// Called whenever a state has been locked.
    pub(crate) fn lock_tfstate(&self, view: &dyn StateView) -> Result<(), StateError> {
        let Some(setting) = SyncSetting::read(view)? else {
            return Ok(());
        };
        match &self.sync {
            SyncMode::Deferred(sync) => sync
                .hold(self, view, &setting.workspace)
                .map_err(as_state_error),
            SyncMode::Writing => Ok(()),
            SyncMode::Unattended => {
                let warning =
                    Diagnostic::warning(CODE, "this program does not update Terraform's state");
                self.warn(&[warning.with_help(format!("run pravo {COMMAND} afterwards"))]);
                Ok(())
            }
        }
    }

    /// Whether the selected state keeps Terraform's current.
    #[doc(hidden)]
    pub fn syncs_tfstate(&self) -> Result<bool, Error> {
        Ok(SyncSetting::read(&*self.open_state()?.store().view()?)?.is_some())
    }
}

impl Workspace {
    /// Whether the state came from a backend that pravo can keep current, and does not do so yet.
    #[doc(hidden)]
    pub fn could_sync_tfstate(&self) -> Result<bool, Error> {
        let view = self.view()?;
        let is_supported = Binding::read(&*view)?.is_some_and(|binding| {
            let (workspace, id) = (self.root().workspace(), view.project_id());
            binding.status == Status::Confirmed
                && open_target(&self.loader, binding.backend, workspace, &id).is_ok()
        });
        Ok(is_supported
            && self.settings().state.keys.is_empty()
            && SyncSetting::read(&*view)?.is_none())
    }
}

fn is_locked(error: &Error) -> bool {
    error
        .diagnostics
        .iter()
        .any(|error| error.code == "state.locked")
}

fn as_state_error(error: Error) -> StateError {
    let kind = if is_locked(&error) {
        StateErrorKind::Locked
    } else {
        StateErrorKind::System
    };
    let first = error.diagnostics.into_iter().next();
    let (message, help) = first
        .map(|first| (first.summary, first.help))
        .unwrap_or_default();
    StateError {
        kind,
        message,
        help,
    }
}

impl StateCheck<'_> {
    /// Refuses a plan after which Terraform's state could not be written. Returns a warning if that is out
    /// of date already.
    pub(crate) fn check_sync(
        self,
        view: &dyn StateView,
        plan: &Plan,
    ) -> Result<Option<Diagnostic>, Error> {
        let Some(setting) = SyncSetting::read(view)? else {
            return Ok(None);
        };
        let turn_off = format!("turn this off with pravo {COMMAND} --off");
        let Some(tree) = self.root.project() else {
            return Err(refusal("this root has no .tf files in use", &turn_off));
        };
        self.require_unencrypted(&turn_off)?;
        let spelling = Spelling::new(tree.clone(), view)?;
        let in_cue = plan.document.changes.iter().find(|change| {
            let is_arriving = change.action == Action::Create
                || change.previous.is_some()
                || change.import.is_some();
            change.kind == Kind::Resource
                && is_arriving
                && change.action != Action::Delete
                && !spelling.is_declared(&change.address, change.kind, &change.type_name)
        });
        let in_cue = match in_cue {
            Some(change) => Some(change.address.clone()),
            None if plan.is_partial() || is_plain_project(self.root) => None,
            None => kept_without_block(view, plan, &spelling)?,
        };
        if let Some(address) = in_cue {
            return Err(refusal(
                &format!("{address} is declared in CUE, so Terraform would destroy it"),
                &format!("declare it in a .tf file, or {turn_off}"),
            ));
        }
        // Whoever holds the lock is going to write it.
        let is_abandoned = setting.lacks_changes(view)?
            && self.state.lock_status()?.is_none_or(|status| status.lapsed);
        Ok(is_abandoned.then(|| {
            Diagnostic::warning(
                CODE,
                "Terraform's state lacks the changes of an earlier run",
            )
            .with_help(format!(
                "the next apply writes it, and so does pravo {COMMAND}"
            ))
        }))
    }

    fn require_unencrypted(self, advice: &str) -> Result<(), Error> {
        if self.settings.state.keys.is_empty() {
            return Ok(());
        }
        let why = "$settings.state has encryption, and Terraform's state would hold the same secrets in \
                   plain text";
        Err(refusal(why, advice))
    }
}

/// A record that a plan of the whole root keeps although no `.tf` file declares it, so CUE does.
fn kept_without_block(
    view: &dyn StateView,
    plan: &Plan,
    spelling: &Spelling,
) -> Result<Option<Address>, Error> {
    let changes = plan.document.changes.iter();
    let leaving = changes.flat_map(|change| {
        let is_removed = matches!(change.action, Action::Delete | Action::Forget);
        change
            .previous
            .iter()
            .chain(is_removed.then_some(&change.address))
    });
    let leaving: HashSet<&Address> = leaving.chain(plan.postponed()).collect();
    let mut heads = view.heads()?.into_iter();
    let kept = heads.find(|(address, head)| {
        head.kind == Kind::Resource
            && !leaving.contains(address)
            && spelling.of_declared(address).is_none()
    });
    Ok(kept
        .filter(|_| plan.blocked.is_empty())
        .map(|(address, _)| address))
}

fn open_target(
    loader: &Loader,
    backend: Backend,
    workspace: &str,
    state: &str,
) -> Result<Target, Error> {
    let open = |backend: &Backend| loader.open_backend(backend, workspace);
    Target::open(backend, open, state, loader.environment())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn format_1_is_read_and_written() {
        let fixture =
            include_str!("../../../../../tests/fixtures/format-1.terraform-sync").trim_end();
        let setting: SyncSetting = serde_json::from_str(fixture).unwrap();
        assert_eq!(setting.transaction, 4);
        assert_eq!(serde_json::to_string(&setting).unwrap(), fixture);
    }

    #[test]
    fn a_state_that_was_synced_in_format_1_is_recognised() {
        let state = include_str!("../../../../../tests/fixtures/format-1-synced.tfstate");
        let setting =
            include_str!("../../../../../tests/fixtures/format-1-contents.terraform-sync");
        let setting: SyncSetting = serde_json::from_str(setting).unwrap();
        assert!(is_kept_current(state));
        assert_eq!(setting.has_seen(state, 3), Some(true));
        assert_eq!(
            setting.has_seen(&state.replace("one", "two"), 3),
            Some(false)
        );
    }
}
