//! Writes Terraform's state, and turns that on and off.

use std::collections::{HashMap, HashSet};
use std::time::Duration;

use pravo_diag::{Diagnostic, Severity};
use pravo_model::specification::Kind;
use pravo_model::state::{
    Annotation, AnnotationKey, StateCommand, StateLock, StateStore as _, StateView,
};
use pravo_registry::ContentHash;
use serde_json::Value as Json;

use super::target::Target;
use super::{CODE, COMMAND, SyncSetting, contents, is_locked, marker, refusal};
use crate::blocking::blocking;
use crate::state::{commit_annotated, entry};
use crate::state_check::{Facts, Finding, Found, Purpose, RootWithState, Terraform, decide};
use crate::tfstate::binding::{Binding, Status};
use crate::tfstate::export::{Rendered, Request, not_a_project, render, unsettled};
use crate::tfstate::predecessor::reason;
use crate::tfstate::{Origin, Owner, Tfstate, address, check_backend};
use crate::values::some_of;
use crate::{Error, Loader};

/// How long the end of a command waits for pravo's own lock. Another run may hold that for a moment,
/// before it finds Terraform's taken.
const LOCK_TIMEOUT: Duration = Duration::from_secs(5);

/// Terraform's state as it was found under its lock.
struct Current {
    text: Option<String>,
    facts: Facts,
}

impl Current {
    fn read(project: &RootWithState, target: &Target, view: &dyn StateView) -> Result<Self, Error> {
        check_backend(project.check().loader, &project.root, &project.state, view)?;
        let (source, mut facts) = (&target.source, Facts::of(view)?);
        // Whatever was known before, this state is about to be replaced.
        facts.own.status = Status::Confirmed;
        let text = blocking(|| source.find())?;
        if let Some(text) = &text {
            if text
                .parse::<Json>()
                .is_ok_and(|file| file.get("encrypted_data").is_some())
            {
                let why = format!("{} is encrypted", source.place());
                return Err(refusal(
                    &why,
                    "pravo state export-tfstate writes a state for tofu state push",
                ));
            }
            let mut found = Found::new(source.place(), text, view)?;
            if let Some(origin) = &found.origin {
                let owner = blocking(|| Owner::read(source, origin))?;
                found.owner = owner.map(|owner| (owner, source.owner_name()));
            }
            facts.terraform = Terraform::Found(found);
        }
        Ok(Self { text, facts })
    }

    fn found(&self) -> Option<&Found> {
        match &self.facts.terraform {
            Terraform::Found(found) => Some(found),
            _ => None,
        }
    }

    fn origin(&self) -> Option<&Origin> {
        self.found()?.origin.as_ref()
    }

    fn is_advanced(&self) -> bool {
        let findings = decide(&self.facts, Purpose::Overwrite).findings;
        matches!(findings.as_slice(), [Finding::Advanced { .. }])
    }

    /// The lineage and serial of the state that follows this one.
    fn successor(&self, view: &dyn StateView) -> Result<Origin, Error> {
        let mut next = Origin::of_export(view)?;
        if let Some(found) = self.origin() {
            next.lineage.clone_from(&found.lineage);
            next.serial = next.serial.max(found.serial.saturating_add(1));
        }
        Ok(next)
    }

    /// Whether `text` has the same objects and outputs.
    fn is_equivalent_to(&self, text: &str) -> bool {
        let digest = |text| contents::digest(text, 0);
        self.text.as_deref().and_then(digest) == digest(text)
    }

    /// Whether `text` differs from it only in its header.
    fn has_contents_of(&self, text: &str) -> bool {
        let contents = |text: &str| {
            let mut file: Json = text.parse().ok()?;
            Some(["outputs", "resources"].map(|name| file.get_mut(name).map(Json::take)))
        };
        self.text.as_deref().and_then(contents) == contents(text)
    }
}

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
    held.unlock(loader);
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
        named.unlock(loader);
    }
    written.map(drop)
}

fn target(project: &RootWithState, view: &dyn StateView) -> Result<Target, Error> {
    let (check, workspace) = (project.check(), project.root.workspace());
    Target::open(
        check.loader,
        check.bound_backend(view)?.0,
        workspace,
        &view.project_id(),
    )
}

/// Returns the serial of Terraform's state. If that has advanced, it is left alone. `may_lag` makes that a
/// warning, so that conflicts can be resolved before the import.
async fn write(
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
async fn export(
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

fn setting(project: &RootWithState, transaction: u64, contents: Option<String>) -> Annotation {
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
fn set_owner(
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

impl Loader {
    /// Writes Terraform's state now, and from then on after each command that changes pravo's. Returns
    /// its place and its serial.
    #[doc(hidden)]
    pub async fn sync_tfstate(&self) -> Result<(String, u64), Error> {
        self.trust().allow_state_changes()?;
        let project = RootWithState::open(&self.for_sync())?;
        project.root.project().ok_or_else(not_a_project)?;
        let view = project.state.view()?;
        project
            .check()
            .require_unencrypted("pravo state rekey --decrypt removes the encryption")?;
        self.warn(&project.check().check(&*view)?);
        let target = target(&project, &*view)?;
        let written = async {
            turn_on(&project, &target).await?;
            write(&project, &target, project.state.lock(COMMAND)?, false).await
        };
        let written = written.await;
        target.unlock(self);
        Ok((target.source.place(), written?))
    }

    /// Releases the lock of a synced Terraform state if it has this ID, unless pravo holds it. Returns
    /// whether pravo does, or `None` if there is no such lock.
    #[doc(hidden)]
    pub fn force_unlock_tfstate(&self, id: &str) -> Result<Option<bool>, Error> {
        self.trust().allow_state_changes()?;
        let project = RootWithState::open(&self.for_sync())?;
        target(&project, &*project.state.view()?)?.force_unlock(id)
    }

    /// Stops writing Terraform's state, and tells its readers. Returns whether that was being done.
    #[doc(hidden)]
    pub async fn stop_syncing_tfstate(&self) -> Result<bool, Error> {
        self.trust().allow_state_changes()?;
        let project = RootWithState::open(&self.for_sync())?;
        if SyncSetting::read(&*project.state.view()?)?.is_none() {
            return Ok(false);
        }
        let lock = project.state.lock(COMMAND)?;
        match unmark(&project) {
            Err(error) if is_locked(&error) => return Err(error),
            // This has to work even if the backend is gone.
            Err(error) => {
                let summary =
                    "the readers of Terraform's state cannot be told that it will be out of date";
                let warning =
                    Diagnostic::warning("tfstate.owner", summary).with_detail(reason(&error));
                self.warn(&[warning.with_help("tell them yourself")]);
            }
            Ok(()) => {}
        }
        let off = vec![AnnotationKey::TerraformSync.set(None)];
        commit_annotated(&*lock.write()?, Vec::new(), off, entry(COMMAND)).await?;
        Ok(true)
    }
}

/// Stores the setting, once it is known that the state can be written and a copy has been kept.
async fn turn_on(project: &RootWithState, target: &Target) -> Result<(), Error> {
    if SyncSetting::read(&*project.state.view()?)?.is_some() {
        return Ok(());
    }
    let (check, lock, view) = (
        project.check(),
        project.state.lock(COMMAND)?,
        project.state.view()?,
    );
    target.lock()?;
    let current = Current::read(project, target, &*view)?;
    check.judge(&current.facts, Purpose::Overwrite)?;
    let rendered = export(project, &*view, current.successor(&*view)?).await?;
    if let Some((text, origin)) = current.text.clone().zip(current.origin()) {
        let dropped = dropped_from(&text, &rendered);
        // After a restore, one serial can stand for several states.
        let hash = ContentHash::of(text.as_bytes()).hex();
        let name = target.keep_copy(
            check.loader,
            format!(".pravo-serial-{}-{hash:.8}", origin.serial),
            text,
        )?;
        let note = format!("A copy of Terraform's state as it was is in {name}.");
        check.loader.reporter.note(&note);
        if !dropped.is_empty() {
            let dropped = some_of(dropped, 10);
            let note = format!(
                "pravo has no record at these addresses, so only that copy keeps them: {dropped}."
            );
            check.loader.reporter.note(&note);
        }
    }
    drop(view);
    commit_annotated(
        &*lock.write()?,
        Vec::new(),
        vec![setting(project, 0, None)],
        entry(COMMAND),
    )
    .await?;
    check.accept();
    Ok(())
}

/// The resources of a Terraform state that an export lacks.
fn dropped_from(text: &str, rendered: &Rendered) -> Vec<String> {
    let kept: HashSet<_> = rendered
        .records
        .iter()
        .map(|(name, _)| address::printable(name))
        .collect();
    Tfstate::parse(text)
        .into_iter()
        .flat_map(|state| state.records)
        .filter(|record| record.kind == Kind::Resource && !kept.contains(&record.name))
        .map(|record| record.name)
        .collect()
}

fn unmark(project: &RootWithState) -> Result<(), Error> {
    let view = project.state.view()?;
    let target = target(project, &*view)?;
    target.lock()?;
    let unmarked = Current::read(project, &target, &*view).and_then(|current| {
        if !current.is_advanced() {
            project.check().judge(&current.facts, Purpose::Overwrite)?;
        }
        if let Some(plain) = current.text.as_deref().and_then(marker::removed) {
            target.replace(current.text.clone(), plain)?;
        }
        current.origin().map_or(Ok(()), |origin| {
            // Whichever program applies next is the one that the team goes on with.
            let serial = origin
                .serial
                .saturating_add((!current.is_advanced()).into());
            set_owner(project, &target, &current, origin, Some(serial))
        })
    });
    target.unlock(project.check().loader);
    unmarked
}
