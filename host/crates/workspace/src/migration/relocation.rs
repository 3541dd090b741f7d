//! Moves the states of all workspaces to another backend, as `terraform init -migrate-state` does.
//!
//! Terraform copies a state, and the old key stays usable. So a synced store is copied too, unless
//! it has unwritten results.

use pravo_diag::Diagnostic;
use pravo_model::settings::StateSettings;
use pravo_model::state::{AnnotationKey, StateStore as _};
use pravo_state::{LockHolder, State};
use pravo_tfstate::document::TfstateDocument;
use pravo_tfstate::target::TfstateTarget;
use pravo_tfstate::{Backend, BackendKind, OwnerFile, Tfstate, TfstateVersion};

use super::init::place_of;
use crate::base::blocking::blocking;
use crate::base::store::{commit_annotated, entry};
use crate::loader::backend::local_history;
use crate::parameters::workspaces;
use crate::root::workspaces::{current_workspace, workspace_names};
use crate::state_check::unimported;
use crate::sync::{self, SyncSetting, is_cache, share_an_object};
use crate::{Error, Loader};

const MIGRATE: &str = "init -migrate-state";

/// Moves the states of all workspaces from the backend `old` to `new`. Nothing is moved until every
/// workspace has been checked. Returns whether any workspace is synced.
///
/// `old` is `None` if there was no backend block. `syncs` says whether the workspaces that pravo
/// has not stored yet count as synced.
///
/// Terraform's states are copied before pravo's are moved. A store that only mirrors a synced
/// Terraform state is moved only if the new place is free, and is usable at the old place again
/// afterwards. Every step has to be repeatable, because running the command again is how an
/// interrupted move is finished.
pub(super) async fn migrate(
    loader: &Loader,
    old: Option<Backend>,
    new: &Backend,
    syncs: bool,
) -> Result<bool, Error> {
    let empties_old = old.is_none();
    let old = &old.unwrap_or_default();
    if [old, new]
        .iter()
        .any(|backend| backend.kind == BackendKind::Http)
    {
        local_history::create_directory(loader)?;
    }
    let state =
        |backend, name: &str| loader.adjacent_state(backend, name, StateSettings::default());

    // First decide what has to be done for each workspace. `copies` are Terraform's states, and
    // `moves` are pravo's.
    let mut moves = Vec::new();
    let mut copies = Vec::new();
    let mut is_any_synced = false;
    for name in workspace_names(loader, old, &state(old, workspaces::DEFAULT)?)? {
        // If only the folder of the workspaces changes, the default workspace stays where it is.
        let place = |backend| Ok::<_, Diagnostic>(loader.open_backend(backend, &name)?.place());
        let source = state(old, &name)?;
        let is_in_place = source.place() == state(new, &name)?.place();
        if is_in_place && place(old).map_err(Error::of)? == place(new).map_err(Error::of)? {
            is_any_synced |= SyncSetting::read(&*source.inspect()?)?.is_some();
            continue;
        }

        // `move_to` resumes a move that was interrupted.
        if source.has_moved() {
            moves.push((source, state(new, &name)?, name));
            continue;
        }

        let view = source.view()?;
        let mut must_move = view.last_transaction()?.is_some();
        let can_sync = old.kind.is_supported() && new.kind.is_supported();
        let is_occupied =
            if SyncSetting::read(&*view)?.is_some() || (!must_move && syncs && can_sync) {
                // With the state's own ID, these locks would replace that of a running apply.
                let id = format!("{} (moving)", view.project_id());
                let open = |backend: &Backend| {
                    loader.open_target(backend.clone(), &name, LockHolder::SharedState(&id))
                };
                let ends = MoveEnds {
                    old: open(old)?,
                    new: open(new)?,
                };
                let target = state(new, &name)?;
                let destination = Destination::of(&ends)?;
                let must_copy = match destination {
                    Destination::Empty { .. } => true,
                    Destination::Current { .. } => {
                        empties_old && ends.old.source.file() != ends.new.source.file()
                    }
                    Destination::NothingToMove | Destination::Occupied => false,
                };
                if must_copy {
                    copies.push(ends);
                }
                is_any_synced = true;
                // A colleague may have gone on in the new backend already.
                let is_free = is_in_place
                    || target
                        .view()
                        .is_ok_and(|view| matches!(view.last_transaction(), Ok(None)));
                if is_cache(&*view)? {
                    must_move = is_free && !matches!(destination, Destination::NothingToMove);
                }
                (must_move && !is_free) || matches!(destination, Destination::Occupied)
            } else if new.kind == BackendKind::Http {
                return Err(sync::http_needs_syncing());
            } else if let Some(error) = unimported(loader, old, &name, &source)? {
                return Err(Error::of(error.with_help(
                    "nothing was moved; import a state before you change its backend",
                )));
            } else {
                must_move
                    && (state(new, &name)?.has_moved()
                        || unimported(loader, new, &name, &source)?.is_some())
            };

        if is_occupied {
            let summary = format!(
                "nothing was moved: the workspace {name} has, or has had, a state at {}",
                place_of(loader, new)?
            );
            return Err(Error::of(Diagnostic::error("tfstate.other_backend", summary).with_help(
                "if that state is the current one, use it with init -reconfigure; otherwise choose an unused \
                 key, or delete what is left there once you are sure that it is outdated",
            )));
        }
        if must_move {
            moves.push((source, state(new, &name)?, name));
        }
    }

    for ends in &copies {
        let copied = copy(ends, empties_old);
        let still_locked: Vec<_> = [&ends.old, &ends.new]
            .into_iter()
            .filter_map(TfstateTarget::unlock)
            .collect();
        loader.warn(&still_locked);
        loader.services.reporter.note(&copied?);
    }

    for (source, target, name) in moves {
        if source.place() == target.place() {
            unbind(loader, &target, new, &name).await?;
            continue;
        }
        let settings = loader.adjacent_settings(new, &name, StateSettings::default())?;
        let is_synced = SyncSetting::read(&*source.inspect()?)?.is_some();
        let settings = workspaces::state_of(settings, &name);
        loader.prepare_own_name(new, &settings, &name, || is_synced)?;

        // A bucket without conditional writes cannot take the history. That may stay behind, as long
        // as Terraform's state has all of its results.
        if let Err(error) = source.move_to(&target).await {
            if target.lacks_conditional_writes() && is_cache(&*source.view()?)? {
                continue;
            }
            return Err(error.into());
        }
        unbind(loader, &target, new, &name).await?;
        if is_cache(&*target.view()?)? {
            source.unfreeze().await?;
        } else {
            let note = format!("The state {source} has moved to {target}.");
            loader.services.reporter.note(&note);
        }
    }
    Ok(is_any_synced)
}

/// Unfreezes the store that a move has left next to a synced Terraform state, as release 0.4 always
/// did.
pub(super) async fn reopen(loader: &Loader, backend: &Backend) -> Result<(), Error> {
    let name = current_workspace(loader)?;
    if let Ok(state) = loader.adjacent_state(backend, &name, StateSettings::default())
        && state.has_moved()
        && let source = loader.open_backend(backend, &name).map_err(Error::of)?
        && blocking(|| source.find())?.is_some()
        && blocking(|| OwnerFile::says_synced(&source))
    {
        state.unfreeze().await?;
    }
    Ok(())
}

/// Terraform's state of one workspace in the old backend and in the new backend.
struct MoveEnds {
    old: TfstateTarget,
    new: TfstateTarget,
}

/// What the new backend has in the place of a synced Terraform state.
enum Destination {
    /// The new backend has no state, or an empty state. `found` is its text, and `wanted` is the
    /// text in the old backend.
    Empty {
        found: Option<String>,
        wanted: String,
    },
    /// A colleague has moved the state there. `outdated` is the text in the old backend.
    Current {
        outdated: String,
    },
    NothingToMove,
    Occupied,
}

impl Destination {
    /// Fetches the state from both backends and compares them. Fails if the owner file says that
    /// the old state is out of date.
    fn of(ends: &MoveEnds) -> Result<Self, Error> {
        let MoveEnds { old, new } = ends;
        let wanted = blocking(|| old.source.find())?;
        let found = blocking(|| new.source.find())?;
        let Some(wanted) = wanted else {
            return Ok(Self::NothingToMove);
        };
        if let Some(origin) = TfstateVersion::of_text(&wanted)
            && let Ok(Some(owner)) = blocking(|| OwnerFile::read(&old.source, &origin))
            && owner.has_taken_over(&origin)
        {
            let summary = format!(
                "nothing was moved: the outputs in {} may be out of date: that root has moved to \
                 pravo, with its state at {}",
                old.source.place(),
                owner.place.escape_debug()
            );
            return Err(Error::message("tfstate.owner", summary));
        }

        let Some(text) = found.as_ref().filter(|text| !Tfstate::is_empty(text)) else {
            return Ok(Self::Empty { found, wanted });
        };
        let is_current = match (
            TfstateVersion::of_text(&wanted),
            TfstateVersion::of_text(text),
        ) {
            (Some(old), Some(new)) if old.lineage == new.lineage => new.serial >= old.serial,
            // Terraform gives a state a new lineage when it moves to a remote backend.
            _ => TfstateDocument::parse(&wanted)
                .ok()
                .zip(TfstateDocument::parse(text).ok())
                .is_some_and(|(old, new)| {
                    old.resources().next().is_none() || share_an_object(&old, &new)
                }),
        };
        Ok(if is_current {
            Self::Current { outdated: wanted }
        } else {
            Self::Occupied
        })
    }
}

/// Copies Terraform's state under both locks. Returns the note for the user.
///
/// The file of a project without a backend block is emptied, or a later `init` would copy it again.
fn copy(ends: &MoveEnds, empties_old: bool) -> Result<String, Error> {
    let MoveEnds { old, new } = ends;
    old.lock()?;
    new.lock()?;
    let text = match Destination::of(ends)? {
        Destination::Empty { found, wanted } => {
            new.replace(found, wanted.clone())?;
            wanted
        }
        Destination::Current { outdated } => outdated,
        Destination::NothingToMove | Destination::Occupied => {
            let summary = format!("{} has just changed, so run init again", new.source.place());
            return Err(Error::message("tfstate.other_backend", summary));
        }
    };
    if empties_old {
        old.replace(Some(text), String::new())?;
    }
    Ok(format!(
        "The Terraform state {} has been copied to {}.",
        old.source.place(),
        new.source.place()
    ))
}

/// Makes a moved state forget its old backend, and the Terraform state that has stayed there.
async fn unbind(
    loader: &Loader,
    state: &State,
    backend: &Backend,
    workspace: &str,
) -> Result<(), Error> {
    let source = loader.open_backend(backend, workspace).map_err(Error::of)?;
    let found = blocking(|| source.find())?.and_then(|text| TfstateVersion::of_text(&text));
    let lock = state.lock(MIGRATE)?;
    let mut annotations = vec![AnnotationKey::TerraformBackend.set(None)];
    let view = state.view()?;
    if SyncSetting::read(&*view)?.is_none()
        && TfstateVersion::read(&*view)?.is_some_and(|imported| Some(imported) != found)
    {
        annotations.push(AnnotationKey::TerraformState.set(None));
        let warning = Diagnostic::warning(
            "tfstate.unchecked",
            "Terraform's state has stayed in the old backend, where pravo no longer checks it",
        );
        loader.warn(&[warning.with_help("make sure that nobody applies with Terraform there")]);
    }
    commit_annotated(&*lock.write()?, Vec::new(), annotations, entry(MIGRATE)).await
}
