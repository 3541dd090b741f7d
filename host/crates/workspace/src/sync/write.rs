//! Writes Terraform's state.

use std::collections::HashMap;
use std::time::Duration;

use pravo_diag::{Diagnostic, Severity};
use pravo_model::state::{
    Annotation, AnnotationKey, StateCommand, StateLock, StateStore as _, StateView,
};

use super::current::Current;
use super::{COMMAND, SyncSetting, contents, is_locked, marker, open_target};
use crate::base::blocking::blocking;
use crate::base::store::{commit_annotated, entry};
use crate::base::values::some_of;
use crate::loader::backend::binding::{Binding, Status};
use crate::migration::export::{Rendered, Request, render, unsettled};
use crate::root::state::RootWithState;
use crate::state_check::Purpose;
use crate::tfstate::backend::owner::Owner;
use crate::tfstate::backend::target::{CODE, Target};
use crate::tfstate::format::origin::Origin;
use crate::tfstate::format::{Tfstate, address};
use crate::{Error, Loader};

/// How long the end of a command waits for pravo's own lock. Another run may hold that for a moment,
/// before it finds Terraform's taken.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);

/// Writes what a command has changed, and releases Terraform's lock.
pub(super) async fn after_command(
    loader: &Loader,
    state: &str,
    held: &Target,
) -> Result<(), Error> {
    let loader = &loader
        .clone()
        .with_lock_timeout(LOCK_TIMEOUT)
        .with_interrupt(Default::default());
    let written = catch_up(loader, state, held).await;
    loader.warn(held.unlock().as_slice());
    written.map_err(|mut error| {
        let summary = format!(
            "the Terraform state {} is now out of date",
            held.source.place()
        );
        let help = format!("nobody should use it until pravo {COMMAND} has succeeded");
        error
            .diagnostics
            .push(Diagnostic::error(CODE, summary).with_help(help));
        error
    })
}

/// The state with this ID, if it has transactions that Terraform's may lack.
fn unwritten(project: &RootWithState, state: &str) -> Result<Option<Box<dyn StateView>>, Error> {
    // A state that has moved has not changed.
    if project.state.has_moved() {
        return Ok(None);
    }
    let view = project.state.view()?;
    Ok(match SyncSetting::read(&*view)? {
        Some(setting) if view.project_id() == state && setting.is_behind(&*view)? => Some(view),
        _ => None,
    })
}

/// Writes what the running command has changed so far.
pub(super) async fn interim(loader: &Loader, state: &str, held: &Target) -> Result<(), Error> {
    let project = RootWithState::open(loader)?;
    let Some(view) = unwritten(&project, state)? else {
        return Ok(());
    };
    project.check().require_unencrypted("")?;
    let current = Current::read(&project, held, &*view)?;
    project.check().judge(&current.facts, Purpose::Overwrite)?;
    let rendered = export(&project, &*view, current.successor(&*view)?).await?;
    if current.is_equivalent_to(&rendered.export.text) {
        return Ok(());
    }
    held.replace(current.text, rendered.export.text)
}

async fn catch_up(loader: &Loader, state: &str, held: &Target) -> Result<(), Error> {
    let project = RootWithState::open(loader)?;
    let Some(view) = unwritten(&project, state)? else {
        return Ok(());
    };
    let lock = match project.state.lock(COMMAND).map_err(Error::from) {
        Err(error) if is_locked(&error) => {
            loader
                .reporter
                .note("Another run has locked the state, and will write Terraform's.");
            return Ok(());
        }
        lock => lock?,
    };
    // `init -migrate-state` changes the backend.
    let named = target(&project, &*view)?;
    let is_same = named.source.place() == held.source.place();
    let written = write(&project, if is_same { held } else { &named }, lock, true).await;
    if !is_same {
        loader.warn(named.unlock().as_slice());
    }
    written.map(drop)
}

pub(super) fn target(project: &RootWithState, view: &dyn StateView) -> Result<Target, Error> {
    let (check, workspace) = (project.check(), project.root.workspace());
    open_target(
        check.loader,
        check.bound_backend(view)?.0,
        workspace,
        &view.project_id(),
    )
}

/// Returns the serial of Terraform's state. If that has advanced, it is left alone. `may_lag` makes that a
/// warning, so that conflicts can be resolved before the import.
pub(super) async fn write(
    project: &RootWithState,
    target: &Target,
    lock: Box<dyn StateLock>,
    may_lag: bool,
) -> Result<u64, Error> {
    let (check, view) = (project.check(), project.state.view()?);
    check.require_unencrypted(&format!("turn this off with pravo {COMMAND} --off"))?;
    target.lock()?;
    let current = Current::read(project, target, &*view)?;
    match check.judge(&current.facts, Purpose::Overwrite) {
        Err(mut error) if may_lag && current.is_advanced() => {
            error
                .diagnostics
                .iter_mut()
                .for_each(|one| one.severity = Severity::Warning);
            check.loader.warn(&error.diagnostics);
            return Ok(current.origin().map_or(0, |origin| origin.serial));
        }
        judged => drop(judged?),
    }
    let mut origin = current.successor(&*view)?;
    let rendered = export(project, &*view, origin.clone()).await?;
    let text = &rendered.export.text;
    // Before the first apply, nobody expects outputs.
    if rendered.export.resources > 0 {
        check.loader.warn(&rendered.export.warnings);
    }
    check.loader.warn(unsettled_warning(&*view)?.as_slice());

    let mut annotations = Vec::new();
    let recorded = current
        .origin()
        .filter(|found| Some(*found) == current.facts.own.imported.as_ref());
    let is_marked = current.text.as_deref().is_some_and(marker::is_kept_current);
    let last = view.last_transaction()?;
    let is_import = last.as_ref().and_then(StateCommand::of) == Some(StateCommand::ImportTfstate);
    match recorded {
        // A new serial would make the plans stale that Terraform has saved.
        Some(found) if is_import && current.is_equivalent_to(text) => origin = found.clone(),
        Some(found) if is_marked && current.has_contents_of(text) => origin = found.clone(),
        _ => {
            annotations.push(baseline(&*view, &rendered)?);
            annotations.push(AnnotationKey::TerraformState.set_json(&origin));
            target.replace(current.text.clone(), text.clone())?;
        }
    }
    set_owner(project, target, &current, &origin, None)?;
    annotations.extend(
        Binding::new(&project.root, &target.backend, Status::Confirmed).annotation(&*view)?,
    );
    drop(view);
    let writer = lock.write()?;
    let digest = contents::digest(text, origin.serial);
    annotations.push(setting(project, writer.transaction().0, digest));
    commit_annotated(&*writer, Vec::new(), annotations, entry(COMMAND)).await?;
    Ok(origin.serial)
}

/// Records keep their own addresses, because a move that is not applied may be in only one branch.
pub(super) async fn export(
    project: &RootWithState,
    view: &dyn StateView,
    origin: Origin,
) -> Result<Rendered, Error> {
    let request = Request {
        origin,
        terraform_version: &marker::version(&view.last_transaction()?.unwrap_or_default()),
        excluded: &[],
        anticipates_moves: false,
    };
    render(project, view, request).await.map_err(|mut error| {
        for diagnostic in &mut error.diagnostics {
            // That option belongs to another command.
            let end = diagnostic.help.find(", or leave it out with --exclude");
            diagnostic.help.truncate(end.unwrap_or(usize::MAX));
        }
        error
    })
}

pub(super) fn setting(
    project: &RootWithState,
    transaction: u64,
    contents: Option<String>,
) -> Annotation {
    let workspace = project.root.workspace().to_owned();
    AnnotationKey::TerraformSync.set_json(&SyncSetting {
        workspace,
        transaction,
        contents,
    })
}

fn baseline(view: &dyn StateView, rendered: &Rendered) -> Result<Annotation, Error> {
    let written =
        Tfstate::parse(&rendered.export.text).map_err(|what| Error::message(CODE, what))?;
    let by_name =
        HashMap::<_, _>::from_iter(written.records.iter().map(|one| (one.name.as_str(), one)));
    let pairs = rendered.records.iter().filter_map(|(name, record)| {
        Some((
            *by_name.get(address::printable(name).as_str())?,
            record.clone(),
        ))
    });
    Ok(pravo_engine::migrate::baseline(view, pairs)?)
}

fn unsettled_warning(view: &dyn StateView) -> Result<Option<Diagnostic>, Error> {
    let addresses = unsettled(view)?;
    Ok((!addresses.is_empty()).then(|| {
        let summary = format!(
            "Terraform's state cannot show that the last change to {} may have taken effect",
            some_of(&addresses, 10)
        );
        Diagnostic::warning("tfstate.uncertain", summary).with_help(
            "run pravo plan to see how to settle it, before anybody applies with Terraform",
        )
    }))
}

/// If the state is no longer synced, `handed_back` is the serial from which Terraform has taken over.
pub(super) fn set_owner(
    project: &RootWithState,
    target: &Target,
    current: &Current,
    origin: &Origin,
    handed_back: Option<u64>,
) -> Result<(), Error> {
    let mut owner = Owner::new(origin, &project.state, &*project.state.view()?);
    (owner.synced, owner.exported) = (handed_back.is_none(), handed_back);
    match current.found().and_then(|found| found.owner.as_ref()) {
        Some((found, _)) if *found == owner => Ok(()),
        _ => blocking(|| owner.write(&target.source)),
    }
}
