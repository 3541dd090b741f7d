//! Imports the objects in a Terraform state.

use pravo_diag::{Diagnostic, Flag, SourceMap, Subcommand, message};
use pravo_engine::migrate::{Fate, ForeignRecord, Migration};
use pravo_model::Address;
use pravo_model::specification::Kind;
use pravo_model::state::{StateCommand, StateStore as _, StateView, TransactionRecord};
use pravo_terraform::inventory::Inventory;
use pravo_tfstate::document::TfstateDocument;
use pravo_tfstate::{Fetched, Tfstate, TfstateVersion, check_lock};

use super::admission::{ImportAdmission, admit_import};
use super::later_import::LaterImport;
use super::syncing::catch_up;
use crate::base::advice::let_terraform_fetch;
use crate::base::store::{commit_annotated, entry};
use crate::loader::backend::backend_of;
use crate::loader::backend::binding::BackendBinding;
use crate::loader::gitignore::refuse_state_in_git;
use crate::state_check::{self, ImportKind, OnLoss, acceptance};
use crate::sync::base::SyncBase;
use crate::sync::merge::Relation;
use crate::sync::{SyncSetting, Syncer};
use crate::{Error, Workspace};

const COMMAND: &str = StateCommand::ImportTfstate.name();

/// The outcome for the resources in a Terraform state. Data sources are not counted, because a plan
/// reads any that were not imported.
#[derive(Default)]
pub struct Imported {
    /// The Terraform address and the new address of each resource that was imported now.
    pub imported: Vec<(String, Address)>,
    /// The records that were removed, because Terraform no longer has their objects.
    pub forgotten: Vec<Address>,
    /// How many had been imported earlier.
    pub present: usize,
    /// How many are left for a later run.
    pub remaining: usize,
    pub diagnostics: Vec<Diagnostic>,
    pub sources: SourceMap,
}

/// Imports the objects of `tfstate` into pravo's state, in one transaction. `text` is the
/// file that it was parsed from. `fetched` says which backend it came from, and is `None` for a state from a file.
///
/// The admission is decided under the lock, and says whether records are only added, are merged
/// with a later version, or have merely moved to another backend. In a Terraform project, any
/// object that cannot be imported fails the whole import. Other roots import what they can, and
/// count the rest as remaining. No transaction is written if nothing would change.
pub async fn import_tfstate(
    workspace: &Workspace,
    tfstate: &Tfstate,
    text: &str,
    fetched: Option<&Fetched>,
) -> Result<Imported, Error> {
    workspace.loader.trust().allow_state_changes()?;
    workspace.loaded.verify_providers()?;

    // If this is the very state that pravo syncs with, the import is just a catch-up.
    let synced = workspace
        .store
        .view()
        .map(|_| Syncer::active(&workspace.store)?.text())?;
    if synced.is_some_and(|text| TfstateVersion::of_text(&text) == tfstate.origin)
        && let Some(imported) = catch_up(&workspace.loader)?
    {
        return Ok(imported);
    }

    let check = workspace.state_check().importing(true);
    let replaces_lost_state = {
        // An import into a state that has vanished takes the place of a restore.
        let view = workspace.view()?;
        let is_lost = view.last_transaction()?.is_none() && check.has_loss(&*view)?;
        let on_loss = if is_lost {
            OnLoss::Warn
        } else {
            OnLoss::Refuse
        };
        workspace
            .loader
            .warn(&check.check_for_any_backend(&*view, on_loss)?);
        is_lost
    };
    state_check::note_absence(
        &workspace.loader,
        &workspace.settings().state,
        &workspace.store,
        &*workspace.view()?,
    )?;

    refuse_state_in_git(&workspace.loader, &workspace.settings().state)?;
    let lock = workspace.store.lock(COMMAND)?;
    let ImportAdmission {
        kind,
        mut annotations,
        warning,
    } = admit_import(workspace, tfstate, fetched, &*workspace.view()?)?;
    if kind == ImportKind::Relocation && is_as_synced(fetched, &*workspace.view()?)? {
        commit_annotated(&*lock.write()?, Vec::new(), annotations, entry(COMMAND)).await?;
        return Ok(Imported::default());
    }

    // The engine matches Terraform's objects with the resources in the specification.
    let records = &tfstate.records;
    let providers = workspace
        .root()
        .project()
        .map(|tree| tfstate.providers(tree));
    let (front_end, inventory) = workspace.loaded.code().with_inventory();
    let engine = workspace.quiet_engine(&front_end);
    let (mut migration, base) = match (&providers, kind) {
        (None, _) | (_, ImportKind::Add) => {
            let view = workspace.view()?;
            let migration = engine.migrate(&*view, records, providers.as_ref()).await;
            let migration = migration.map_err(|failure| workspace.loaded.with_sources(failure))?;

            // A file without a lineage cannot be caught up with, and so needs no base.
            let converted = migration
                .converted
                .iter()
                .map(|(address, record)| (address, record));
            let base = match providers.as_ref().map(|_| resources_of(text)) {
                Some(Ok(document)) => Some(SyncBase::of_import(&document, converted, &*view)?),
                _ => None,
            };
            (migration, base)
        }
        (Some(providers), _) => {
            let import = LaterImport {
                tfstate,
                document: &resources_of(text)?,
                providers,
                relation: match kind {
                    ImportKind::CatchUp { was_exported: true } => Relation::Exported,
                    _ => Relation::Imported,
                },
            };
            let (migration, base) = import.merge(workspace, &engine).await?;
            (migration, Some(base))
        }
    };

    let inventory = inventory.take();
    let records = tfstate.withhold_kept(&mut migration, inventory.unset_variables.is_empty());
    let Migration {
        changes,
        fates,
        undeclared,
        forgotten,
        locations,
        diagnostics,
        sources,
        ..
    } = migration;
    let mut result = Imported {
        imported: Vec::new(),
        forgotten,
        present: 0,
        remaining: 0,
        diagnostics,
        sources,
    };
    let mut unplaced = Vec::new();
    for (record, fate) in records
        .into_iter()
        .zip(fates)
        .filter(|(record, _)| record.kind == Kind::Resource)
    {
        if matches!(fate, Fate::Unplaced | Fate::Refused(_)) {
            result.remaining += 1;
        }
        match fate {
            Fate::Imported(address) => result.imported.push((record.name.clone(), address)),
            Fate::Present(_) => result.present += 1,
            Fate::Unplaced => unplaced.push(record),
            Fate::Refused(reason) => result.diagnostics.push(reason),
        }
    }
    result.diagnostics.extend(
        unplaced
            .chunk_by(|one, other| one.block == other.block)
            .filter_map(left_out_warning),
    );

    // A Terraform project is imported as a whole or not at all.
    if providers.is_some() {
        match kind {
            ImportKind::Add if !result.imported.is_empty() => {
                refuse_outdated(tfstate, &*workspace.view()?)?
            }
            ImportKind::Relocation => require_unchanged(&result)?,
            _ => {}
        }
        require_complete(&result)?;
        result
            .diagnostics
            .extend(undeclared_warning(&undeclared, &inventory));
        result.diagnostics.extend(warning);
        // A synced state keeps the base of its last pull.
        if (!changes.is_empty() || !annotations.is_empty())
            && SyncSetting::read(&*workspace.view()?)?.is_none()
        {
            annotations.extend(base.iter().flat_map(SyncBase::import_annotations));
        }
        let is_newer = TfstateVersion::annotation(tfstate, &*workspace.view()?)?
            .is_some_and(|origin| annotations.contains(&origin))
            || matches!(kind, ImportKind::CatchUp { .. })
            || !result.imported.is_empty();
        annotations.extend(tfstate.outputs_to_store(&*workspace.view()?, is_newer)?);
    }

    if !changes.is_empty() || !annotations.is_empty() {
        if replaces_lost_state {
            annotations.push(acceptance::annotation(
                &workspace.settings().state,
                &workspace.store,
            ));
        }
        annotations.extend(locations);
        annotations.extend(workspace.memory_of_import(tfstate)?);
        let entry = TransactionRecord {
            imported: result.imported.len() as u64,
            ..entry(COMMAND)
        };
        commit_annotated(&*lock.write()?, changes, annotations, entry).await?;
        check.accept();
    }
    Ok(result)
}

/// The entries of a Terraform state's resources, without those of its data sources.
fn resources_of(text: &str) -> Result<TfstateDocument, Error> {
    let mut document = TfstateDocument::parse(text).map_err(|why| {
        let summary = format!("nothing was imported, because the state cannot be read: {why}");
        Error::message("tfstate.malformed", summary)
    })?;
    document.entries.retain(|_, entry| entry.is_managed());
    Ok(document)
}

/// Fetches the state of the selected workspace. `options` are the values of `-backend-config`.
pub fn fetch_tfstate(workspace: &Workspace, options: &[String]) -> Result<Fetched, Error> {
    let loader = &workspace.loader;
    loader.trust().allow_state_changes()?;
    let backend = match BackendBinding::read(&*workspace.view()?)? {
        Some(binding)
            if options.is_empty() && binding.is_named(&loader.context, workspace.root()) =>
        {
            binding.current_backend(&loader.context, workspace.root())?
        }
        _ => backend_of(&loader.context, workspace.root(), options)?,
    };
    let source = loader
        .open_backend(&backend, workspace.root().workspace())
        .map_err(|error| {
            Error::of(error.with_help(message!(
                "check its settings and --backend-config, or {}",
                let_terraform_fetch()
            )))
        })?;
    // If pravo keeps that state current, the import takes its lock.
    let unchecked = match SyncSetting::read(&*workspace.view()?)? {
        Some(_) => None,
        None => check_lock(&source)?,
    };
    let text = source.fetch()?;
    loader.warn(unchecked.as_slice());
    Ok(Fetched {
        place: source.place(),
        text,
        backend,
    })
}

/// Whether a Terraform state has the objects that a synced state has last seen.
fn is_as_synced(fetched: Option<&Fetched>, state: &dyn StateView) -> Result<bool, Error> {
    let known = SyncSetting::read(state)?
        .zip(TfstateVersion::read(state)?)
        .zip(fetched);
    Ok(known
        .and_then(|((setting, origin), fetched)| setting.has_seen(&fetched.text, origin.serial))
        == Some(true))
}

/// Refuses to add objects from a Terraform state that pravo has already taken over and gone on
/// from. An object that pravo has since moved or forgotten would get a second record, and the next
/// apply would destroy it.
fn refuse_outdated(tfstate: &Tfstate, state: &dyn StateView) -> Result<(), Error> {
    let has_moved_on = state
        .transactions()?
        .iter()
        .any(|transaction| transaction.command != COMMAND)
        && !state.heads()?.is_empty();
    if !has_moved_on || !TfstateVersion::is_continued(tfstate, state)? {
        return Ok(());
    }
    let error = Diagnostic::error(
        "tfstate.outdated",
        "nothing was imported, because pravo has already taken this state over and changed its own",
    )
    .with_detail(
        "Terraform's state has objects that pravo's does not. They may have been moved, forgotten \
         or destroyed since.",
    );
    Err(Error::of(error.with_help(
        "there is nothing to catch up with; to manage such an object again, add an import block",
    )))
}

/// Fails if a state that seems to have moved to another backend has other objects. A stage that
/// began as a copy of another stage has the same lineage, so the lineage alone does not prove a
/// move.
fn require_unchanged(result: &Imported) -> Result<(), Error> {
    if result.imported.is_empty() && result.forgotten.is_empty() {
        return Ok(());
    }
    let error = Diagnostic::error(
        "tfstate.other_backend",
        "nothing was imported: this state is in another backend than the imported one, and its \
         objects differ",
    );
    Err(Error::of(error.with_help(message!(
        "another stage needs a state of its own in $settings.state; if it is the same stage, run \
         {}, and import again",
        Subcommand::StateRetireTfstate.with_flag(Flag::Force)
    ))))
}

/// Fails if any object was left out. With only a part of its state, a project would create the
/// other objects a second time.
fn require_complete(result: &Imported) -> Result<(), Error> {
    if result.remaining == 0 {
        return Ok(());
    }
    let error = Diagnostic::error(
        "tfstate.incomplete",
        "nothing was imported, because a root needs all of its objects",
    );
    Err(Error::new(
        result.diagnostics.iter().cloned().chain([error]).collect(),
        result.sources.clone(),
    ))
}

/// A warning about the objects that the project does not declare. The usual cause is a wrong
/// workspace or a wrong variable. If a variable has no value, it is not known which instances there
/// are.
fn undeclared_warning(names: &[String], inventory: &Inventory) -> Option<Diagnostic> {
    let warning = Diagnostic::warning(
        "tfstate.undeclared",
        "the root does not declare these objects, so the next plan may destroy them",
    );
    let help = "if you do not expect that, check the variables and the workspace; for a block \
                that has moved to CUE, check its $from";
    (!names.is_empty() && inventory.unset_variables.is_empty())
        .then(|| warning.with_detail(names.join("\n")).with_help(help))
}

/// A single warning for all instances of a resource block that have no matching resource in the
/// specification.
fn left_out_warning(instances: &[&ForeignRecord]) -> Option<Diagnostic> {
    let (first, others) = instances.split_first()?;
    let ForeignRecord {
        name,
        places,
        type_name,
        ..
    } = first;
    let typed = places.first()?;
    let plain = places.last()?;
    let summary = format!(
        "{name} was left out: the specification has no {} at {plain} or {typed}",
        type_name.escape_debug()
    );
    let others: Vec<String> = others
        .iter()
        .map(|other| format!("{} was left out too", other.name))
        .collect();
    let help = match type_name.as_str() {
        "terraform_data" => "this type is built into Terraform and has no real object: use a \
                             plain field or a null_resource instead"
            .to_owned(),
        _ => format!(
            "add the resource there, or anywhere with $from: {}, and import again",
            pravo_cue::session::quote(typed.as_str())
        ),
    };
    Some(
        Diagnostic::warning("tfstate.left", summary)
            .with_detail(others.join("\n"))
            .with_help(help),
    )
}
