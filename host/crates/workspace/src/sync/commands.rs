//! The commands that turn syncing on and off, and that release Terraform's lock.

use std::collections::HashSet;

use pravo_diag::Diagnostic;
use pravo_model::specification::Kind;
use pravo_model::state::{AnnotationKey, StateStore as _};
use pravo_registry::ContentHash;

use super::current::Current;
use super::write::{export, set_owner, setting, target, write};
use super::{COMMAND, SyncSetting, is_locked, marker};
use crate::base::store::{commit_annotated, entry};
use crate::base::values::some_of;
use crate::migration::export::{Rendered, not_a_project};
use crate::root::state::RootWithState;
use crate::state_check::Purpose;
use crate::tfstate::backend::target::Target;
use crate::tfstate::format::{Tfstate, address};
use crate::{Error, Loader};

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
        self.warn(target.unlock().as_slice());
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
                    Diagnostic::warning("tfstate.owner", summary).with_detail(error.reason());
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
        let (name, path) =
            target.keep_copy(format!(".pravo-serial-{}-{hash:.8}", origin.serial), text)?;
        if let Some(path) = path {
            check.loader.keep_out_of_git(&path);
        }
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
    project.check().loader.warn(target.unlock().as_slice());
    unmarked
}
