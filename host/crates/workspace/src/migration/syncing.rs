//! The commands that turn syncing on and off, catch up, and release Terraform's lock.

use std::sync::Arc;

use pravo_diag::{Diagnostic, Flag, Subcommand, message};
use pravo_model::specification::Kind;
use pravo_model::state::{Annotation, AnnotationKey, StateCommand, StateLock, StateStore as _};
use pravo_state::{LockHolder, State};
use pravo_tfstate::target::CODE;

use super::Imported;
use super::export::not_a_project;
use crate::base::reporter::LogReporter;
use crate::base::store::{commit_annotated, entry};
use crate::loader::backend::binding::{BackendBinding, BindingStatus};
use crate::loader::backend::init_file::InitFile;
use crate::loader::backend::init_file::initialised_backend;
use crate::root::state::RootWithState;
use crate::state_check::{CheckPurpose, FoundTfstate, StateFacts, TfstateLookup};
use crate::sync::{
    self, COMMAND, SyncIntent, SyncSession, SyncSetting, Syncer, is_locked, refusal,
};
use crate::{Error, Loader, Workspace};

/// Whether the environment asks for syncing, which also applies to a state that is not synced
/// yet. This warns if the backend does not allow what the environment or the lock file asks
/// for.
pub fn is_sync_requested(loader: &Loader) -> Result<bool, Error> {
    if sync::is_requested(&loader.context)? != Some(true) {
        return Ok(false);
    }
    let kind = initialised_backend(loader)?.kind;
    if !kind.is_supported() {
        let summary = format!(
            "the backend {} cannot be synced, so Terraform will not see what pravo applies",
            kind.name().escape_debug()
        );
        loader.warn(&[Diagnostic::warning(CODE, summary).with_help(message!(
            "unset PRAVO_SYNC_TFSTATE, run {}, import any existing state with init \
             -migrate-state, and apply with only one of the two programs; syncing needs the \
             backend local, s3, gcs, azurerm, http or pg",
            Subcommand::StateSyncTfstate.with_flag(Flag::Off)
        ))]);
    }
    Ok(kind.is_supported() && sync::variable(&loader.context)?.is_some())
}

/// Writes what Terraform's state lacks, and turns syncing on. Returns its place and its serial.
///
/// A state that is synced already is settled: Terraform's changes are taken, and pravo's are
/// written. Otherwise Terraform's state is replaced by pravo's records, which is refused if it
/// has anything that pravo has not imported.
pub fn sync_tfstate(loader: &Loader) -> Result<(String, u64), Error> {
    loader.trust().allow_state_changes()?;
    let project = RootWithState::open(loader)?;
    let state = &project.state;
    let check = project.check();
    let syncer = project
        .root
        .project()
        .and(Syncer::of(state))
        .ok_or_else(not_a_project)?;
    syncer.require_unencrypted()?;
    let view = state.view()?;
    loader.warn(&check.check(&*view)?);

    // The code says which values are sensitive, but syncing also has to work without it.
    if let Ok(workspace) = loader.clone().with_reporter(Arc::new(LogReporter)).open() {
        workspace.recall(&*view)?;
        syncer.set_code(workspace.loaded.code());
    }

    let (lock, mut session) = begin(&syncer, state, COMMAND, SyncIntent::Write)?;
    let view = session.state.view()?;
    let was_synced = SyncSetting::read(&*view)?.is_some();
    if was_synced || Syncer::active(state).is_some() {
        session.settle(lock, COMMAND, SyncIntent::Write)?;
    } else {
        let mut facts = StateFacts::of(&*view)?;
        let source = &session.target.source;
        let place = source.place();
        let owner_name = source.owner_name();
        // Whatever was known before, this state is about to be replaced.
        facts.own.status = BindingStatus::Confirmed;
        if let (Some(text), owner) = session.read()? {
            facts.terraform = TfstateLookup::Found(FoundTfstate {
                owner: owner.map(|owner| (owner, owner_name)),
                ..FoundTfstate::new(place, text, &*view)?
            });
        }
        check.judge(&facts, CheckPurpose::Overwrite)?;
        session.turn_on(lock)?;
    }

    if !was_synced {
        sync::record_choice(loader, true)?;
    }
    Ok((session.target.source.place(), session.serial()))
}

/// Stores Terraform's changes, even if its state was restored or replaced. `None` unless the
/// selected state is synced.
pub fn catch_up(loader: &Loader) -> Result<Option<Imported>, Error> {
    let state = loader.open_state()?;
    let command = StateCommand::ImportTfstate.name();
    let Some(syncer) = active(state.writable()?)? else {
        return Ok(None);
    };
    let (lock, mut session) = begin(&syncer, state.store(), command, SyncIntent::CatchUp)?;
    let (_lock, pulled) = session.settle(lock, command, SyncIntent::CatchUp)?;
    let heads = session.state.view()?.heads()?;
    let resources = heads
        .iter()
        .filter(|(_, head)| head.kind == Kind::Resource)
        .count();
    Ok(Some(Imported {
        present: resources.saturating_sub(pulled.imported.len()),
        imported: pulled.imported,
        forgotten: pulled.forgotten,
        ..Imported::default()
    }))
}

/// Releases the lock of a synced Terraform state if the lock has this ID, unless pravo holds
/// it. Returns `Some(true)` if pravo holds it, `Some(false)` if it was released, and `None` if
/// there is no such lock.
pub fn force_unlock_tfstate(loader: &Loader, id: &str) -> Result<Option<bool>, Error> {
    loader.trust().allow_state_changes()?;
    let project = RootWithState::open(loader)?;
    let view = project.state.view()?;
    let (backend, _) = project.check().bound_backend(&*view)?;
    let target = loader.open_target(backend, project.root.workspace(), LockHolder::Checkout)?;
    Ok(target.force_unlock(id)?)
}

/// Whether the history in this checkout has results that Terraform's state lacks.
pub fn has_unwritten_local_results(loader: &Loader) -> Result<bool, Error> {
    let state = loader.open_state()?.into_store();
    if active(&state)?.is_none() || !sync::has_local_history(&state) {
        return Ok(false);
    }
    let view = state.stored()?.view()?;
    match SyncSetting::read(&*view)? {
        Some(setting) => setting.has_unwritten(&*view),
        None => Ok(false),
    }
}

/// Stops writing Terraform's state, and tells its readers. Returns whether the state was synced
/// before.
pub async fn stop_syncing_tfstate(loader: &Loader) -> Result<bool, Error> {
    let own = loader.open_state()?;
    let state = own.writable()?;
    let is_synced = SyncSetting::read(&*state.view()?)?.is_some();
    if sync::has_local_history(state) {
        let summary =
            "syncing cannot be turned off, because pravo's state is only in this checkout";
        return Err(Error::of(Diagnostic::error(CODE, summary).with_help(
            "to migrate to pravo, first name a shared store in $settings.state and apply; going \
             back to Terraform needs no command",
        )));
    }
    if is_synced && let Some(syncer) = Syncer::of(state) {
        let (lock, handed_back) = match hand_back(&syncer, state) {
            Ok(handed) => handed,
            Err(error) if is_locked(&error) => return Err(error),
            // This has to work even if the backend is gone.
            Err(error) => {
                let summary =
                    "the readers of Terraform's state cannot be told that it will be out of date";
                let warning =
                    Diagnostic::warning("tfstate.owner", summary).with_detail(error.reason());
                loader.warn(&[warning.with_help("tell them yourself")]);
                (state.stored()?.lock(COMMAND)?, Vec::new())
            }
        };
        // If the states agree, their base takes the place of the one for syncing.
        let mut annotations = vec![AnnotationKey::TerraformSync.set(None)];
        if handed_back.is_empty() {
            annotations.push(AnnotationKey::TerraformEntries.set(None));
        }
        annotations.extend(handed_back);
        commit_annotated(&*lock.write()?, Vec::new(), annotations, entry(COMMAND)).await?;
    }
    let file = InitFile::read(&loader.context)?;
    if file.syncs() {
        file.write(loader)?;
    }
    sync::record_choice(loader, false)?;
    Ok(is_synced)
}

/// Whether the state came from a backend that pravo can keep current, and nobody has asked for
/// that.
pub fn could_sync_tfstate(workspace: &Workspace) -> Result<bool, Error> {
    let view = workspace.view()?;
    let is_supported = BackendBinding::read(&*view)?.is_some_and(|binding| {
        binding.status == BindingStatus::Confirmed && binding.backend.kind.is_supported()
    });
    Ok(is_supported
        && workspace.settings().state.keys.is_empty()
        && sync::variable(&workspace.loader.context)?.is_none()
        && SyncSetting::read(&*view)?.is_none())
}

/// The syncer of a state, if that is synced.
pub(super) fn active(state: &State) -> Result<Option<Arc<Syncer>>, Error> {
    Ok(state.view().map(|_| Syncer::active(state))?)
}

/// Locks pravo's state and Terraform's. Fails if the root names another backend than the state
/// belongs to.
pub(super) fn begin(
    syncer: &Arc<Syncer>,
    state: &State,
    command: &str,
    intent: SyncIntent,
) -> Result<(Box<dyn StateLock>, SyncSession), Error> {
    let (lock, session) = SyncSession::begin(syncer, state, command, intent)?;
    let other = || refusal("the root names another backend", "check the backend block");
    Ok((lock, session.ok_or_else(other)?))
}

/// Syncs the two states a last time, and marks Terraform's as no longer synced. Returns pravo's
/// lock and the annotations to store under it. If the last sync fails, this warns and goes on.
fn hand_back(
    syncer: &Arc<Syncer>,
    state: &State,
) -> Result<(Box<dyn StateLock>, Vec<Annotation>), Error> {
    let (lock, mut session) = begin(syncer, state, COMMAND, SyncIntent::Ordinary)?;
    let settled = session.settle(lock, COMMAND, SyncIntent::Ordinary);
    settled
        .and_then(|(lock, _)| Ok((lock, session.turn_off(true)?)))
        .or_else(|error| {
            let warning = Diagnostic::warning(
                "tfstate.unchecked",
                "the two states may differ, because they could not be synced a last time",
            );
            syncer.loader.warn(&[warning
                .with_detail(error.reason())
                .with_help("review the next plan with care")]);
            Ok((session.state.lock(COMMAND)?, session.turn_off(false)?))
        })
}
