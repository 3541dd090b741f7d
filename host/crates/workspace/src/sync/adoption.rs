//! Decides whether a state that does not exist yet starts as a synced one.
//!
//! It does if the variable or the lock file says so, or if the team syncs this Terraform state or
//! another workspace of it already. Nothing is stored until a command takes the lock.

use pravo_registry::LockFile;
use pravo_specification::Root;
use pravo_tfstate::{Backend, OwnerFile, TfstateSource, TfstateVersion, marker};

use super::Syncer;
use super::local_history::LocalHistory;
use crate::loader::backend::copies::owner_by_content;
use crate::loader::backend::declared;
use crate::loader::backend::init_file::InitFile;
use crate::loader::context::RootContext;
use crate::parameters::workspaces;
use crate::{Error, Loader};

const VARIABLE: &str = "PRAVO_SYNC_TFSTATE";

/// Whether the environment, or else the lock file, asks for syncing. `None` if neither says.
pub(crate) fn is_requested(context: &RootContext) -> Result<Option<bool>, Error> {
    if let Some(choice) = variable(context)? {
        return Ok(Some(choice));
    }
    Ok(LockFile::read(context.directory())?.and_then(|lock| lock.syncs_tfstate().then_some(true)))
}

/// Adds the environment's request to a lock file, if the root can be synced.
pub(crate) fn with_choice(
    context: &RootContext,
    root: &Root,
    lock: LockFile,
) -> Result<LockFile, Error> {
    let can_sync = root.project().is_some()
        && context.trust().is_reviewed()
        && declared(root).unwrap_or_default().kind.is_supported();
    let syncs = lock.syncs_tfstate() || (can_sync && variable(context)? == Some(true));
    Ok(lock.with_sync_tfstate(syncs))
}

/// Records in the lock file whether new states are synced, and reminds the user to commit a change.
pub(crate) fn record_choice(loader: &Loader, syncs: bool) -> Result<(), Error> {
    let lock = LockFile::read(loader.directory())?.unwrap_or_default();
    if lock.syncs_tfstate() != syncs {
        lock.with_sync_tfstate(syncs).write(loader.directory())?;
        let note = "Commit pravo.lock, which says whether new states are synced.";
        loader.services.reporter.note(note);
    }
    Ok(())
}

/// Whether the environment asks for syncing. `None` if it does not say.
pub(crate) fn variable(context: &RootContext) -> Result<Option<bool>, Error> {
    match context
        .environment()
        .text(VARIABLE)
        .map(str::to_ascii_lowercase)
        .as_deref()
    {
        Some("1" | "t" | "true") => Ok(Some(true)),
        Some("0" | "f" | "false") => Ok(Some(false)),
        None => Ok(None),
        Some(_) => Err(Error::message(
            "arguments",
            format!("{VARIABLE} must be true or false"),
        )),
    }
}

/// What a new state is going to sync with.
pub(super) struct Adoption {
    pub(super) backend: Backend,
    /// Terraform's state, if there is one.
    pub(super) text: Option<String>,
    /// Whether the owner file says that each checkout keeps its own history.
    pub(super) has_local_history: bool,
}

/// Decides whether a state that does not exist yet starts as a synced state.
///
/// An explicit request is not needed if the team already syncs, as the owner file next to
/// Terraform's state, pravo's mark in that state, or a synced sibling workspace shows. A state
/// with keys in its settings is synced only if Terraform's is encrypted too. Without a request, a backend that cannot be read gives `None` instead of
/// an error.
pub(super) fn find(syncer: &Syncer) -> Result<Option<Adoption>, Error> {
    let loader = &syncer.loader;
    let file = InitFile::read(&syncer.loader.context)?;
    let followed = file.followed();
    let backend = file.backend().unwrap_or_default();
    if syncer.require_unencrypted().is_err()
        || !backend.kind.is_supported()
        || (followed.is_none() && file.backend().is_some())
    {
        return Ok(None);
    }

    let is_asked = is_requested(&loader.context)?.unwrap_or(file.syncs());
    let fetched = syncer
        .source(&backend)
        .and_then(|source| Ok((source.find()?, source)));
    let (text, source) = match fetched {
        // The check of a state that is not synced reports this.
        Err(_) if !is_asked && !syncer.has_local_history() => return Ok(None),
        fetched => fetched?,
    };

    let origin = text.as_deref().and_then(TfstateVersion::of_text);
    let owner = origin.and_then(|origin| Some((OwnerFile::read(&source, &origin).ok()??, origin)));
    let is_wanted = match &owner {
        // Unless a store has handed the project back, it is ahead of this state.
        Some((owner, origin)) => owner.synced || (is_asked && owner.has_handed_back(origin)),
        None if text.as_deref().is_some_and(marker::is_kept_current) => true,
        None if is_asked || has_synced_workspace(syncer, &backend) => match &text {
            Some(text) => owner_by_content(loader, text)?.is_none(),
            None => true,
        },
        None => false,
    };
    if syncer.local_history.get() == Some(&LocalHistory::NoPlace) {
        syncer.admit_http(is_wanted)?;
    }

    let is_named = || {
        followed.is_some()
            || syncer
                .root()
                .is_some_and(|root| root.project().is_some() && declared(root).is_none())
    };
    let adoption = Adoption {
        backend,
        text,
        has_local_history: owner.is_some_and(|(owner, _)| owner.synced && owner.local_history),
    };
    // A local history must never become the only state.
    let is_wanted = is_wanted || syncer.has_local_history();
    Ok((is_wanted && is_named()).then_some(adoption))
}

/// Whether the selected workspace is not the default, and another workspace of the backend is
/// synced. A role may be limited to its own workspace, so the others count only if they can be
/// read.
fn has_synced_workspace(syncer: &Syncer, backend: &Backend) -> bool {
    let open = |name: &str| syncer.loader.open_backend(backend, name).ok();
    let is_synced = |source: TfstateSource| OwnerFile::says_synced(&source);
    let others = || open(&syncer.workspace).and_then(|source| source.other_workspaces().ok());
    syncer.workspace != workspaces::DEFAULT
        && (open(workspaces::DEFAULT).is_some_and(is_synced)
            || others()
                .into_iter()
                .flatten()
                .filter_map(|name| open(&name))
                .any(is_synced))
}
