//! Terraform's state while a command holds its lock.

use std::sync::Arc;

use pravo_diag::{Diagnostic, Subcommand, message};
use pravo_model::state::{
    Annotation, AnnotationKey, StateLock, StateStore as _, StateView, TransactionRecord,
};
use pravo_registry::ContentHash;
use pravo_state::{LockHolder, Operator as _, Pending, State};
use pravo_tfstate::target::TfstateTarget;
use pravo_tfstate::{Backend, BackendKind, OwnerFile, TfstateVersion, marker};

use super::base::{self, SyncBase};
use super::copies::COPY_SUFFIX;
use super::local_history::LocalHistory;
use super::pull::Pulled;
use super::push::{self, push};
use super::snapshot::TfstateSnapshot;
use super::syncer::{StorePosition, TfstateReading};
use super::writer::as_state_error;
use super::{CODE, COMMAND, SyncIntent, SyncSetting, Syncer, has_code, is_locked, refusal};
use crate::Error;
use crate::base::blocking::{block_on, blocking};
use crate::base::outdated_outputs::{OutdatedOutputs, OutputKind};
use crate::base::values::some_of;
use crate::loader::gitignore::{GitIgnore, keep_out_of_git};

/// Settling takes a round for the pull, one for the push, and one that finds nothing to do.
const MAX_ROUNDS: usize = 10;

/// Terraform's state while this run holds its lock. Dropping the session releases the lock.
pub(crate) struct SyncSession {
    pub(super) syncer: Arc<Syncer>,
    /// pravo's state as it is stored.
    pub(crate) state: State,
    pub(crate) target: TfstateTarget,
    pub(super) snapshot: TfstateSnapshot,
    /// Whether the owner file says that this lineage is synced.
    is_announced: bool,
    /// Whether the two states have been made to agree.
    is_settled: bool,
}

impl SyncSession {
    /// Takes pravo's lock and, if the state is synced or is to be written, Terraform's. The session
    /// is `None` if only pravo's lock is needed. While this waits for Terraform's lock, it does not
    /// hold pravo's.
    ///
    /// The order is always pravo's lock first. Giving that lock up before waiting prevents a
    /// deadlock with a run that holds Terraform's lock between two transactions. The session has
    /// not read Terraform's state yet.
    pub(crate) fn begin(
        syncer: &Arc<Syncer>,
        state: &State,
        command: &str,
        intent: SyncIntent,
    ) -> Result<(Box<dyn StateLock>, Option<Self>), Error> {
        let is_synced = || {
            intent == SyncIntent::Write || (state.view().is_ok() && Syncer::active(state).is_some())
        };
        syncer
            .loader
            .prepare_new_state(&syncer.settings, &syncer.workspace, is_synced)?;

        // The lock encrypts pravo's state with the current passphrase, which must be the right one.
        let changes_passphrase = state.stored()?.has_outdated_passphrase()?;
        if changes_passphrase {
            state.view()?;
            let is_about_encryption =
                |error: &Error| has_code(error, pravo_terraform::encryption::CODE);
            syncer
                .problem()
                .filter(is_about_encryption)
                .map_or(Ok(()), Err)?;
        }
        syncer.prepare_local_history()?;
        syncer
            .loader
            .warn(syncer.passphrase_warning(state).as_slice());

        let operator = syncer.loader.state_operator();
        loop {
            let state = state.stored()?;
            let lock = match state.lock(command) {
                Err(_) if syncer.leave_bucket(&state)? => continue,
                lock => lock?,
            };
            let view = state.view()?;
            let backend = if intent == SyncIntent::Write || SyncSetting::read(&*view)?.is_some() {
                syncer.backend(&*view)?
            } else {
                let TfstateReading {
                    backend, problem, ..
                } = syncer.read(&*view)?;
                if backend.is_none()
                    && let Some(problem) = problem
                {
                    return Err(problem);
                }
                backend
            };
            let Some(backend) = backend else {
                return Ok((lock, None));
            };
            let error = match Self::lock(syncer, state, backend, &*view, intent) {
                Ok(session) => {
                    if changes_passphrase {
                        syncer.follow_encryption(&session.target)?;
                    }
                    return Ok((lock, Some(session)));
                }
                Err(error) => error,
            };
            drop(lock);
            if !is_locked(&error) || !operator.wait(&as_state_error(error.clone())) {
                return Err(error);
            }
        }
    }

    /// Takes Terraform's lock. The session's snapshot is empty until [`SyncSession::read`] is
    /// called.
    fn lock(
        syncer: &Arc<Syncer>,
        state: State,
        backend: Backend,
        view: &dyn StateView,
        intent: SyncIntent,
    ) -> Result<Self, Error> {
        let state_id = view.project_id();
        let holder = if syncer.has_local_history() {
            LockHolder::Checkout
        } else {
            LockHolder::SharedState(&state_id)
        };
        let target = syncer
            .loader
            .open_target(backend, &syncer.workspace, holder)?;
        // Locking a local state would create its workspace again.
        let source = &target.source;
        if source.remote().is_none() && !source.has_directory() {
            TfstateSnapshot::parse(source, syncer, None)?.compare(source, view, intent)?;
        }
        target.lock()?;
        Ok(Self {
            syncer: syncer.clone(),
            state,
            target,
            snapshot: TfstateSnapshot::default(),
            is_announced: false,
            is_settled: false,
        })
    }

    /// Reads Terraform's state. Returns its text, and its owner if it has one.
    pub(crate) fn read(&mut self) -> Result<(Option<&str>, Option<OwnerFile>), Error> {
        let source = &self.target.source;
        self.snapshot = TfstateSnapshot::parse(source, &self.syncer, blocking(|| source.find())?)?;
        let owner = self
            .snapshot
            .origin
            .as_ref()
            .map(|origin| blocking(|| OwnerFile::read(source, origin)));
        let owner = owner.transpose()?.flatten();
        self.is_announced = !self.target.backend.kind.stores_other_files()
            || owner.as_ref().is_some_and(|owner| owner.synced);
        Ok((self.snapshot.text.as_deref(), owner))
    }

    /// Makes the two states agree. Each round stores a pull, or writes what an earlier run has
    /// left, or finds nothing to do and returns with both locks.
    ///
    /// A transaction ends pravo's lock, so another run of pravo can get in between two rounds:
    ///
    /// - If it cannot get Terraform's lock, it gives up pravo's before it waits, so there is no
    ///   deadlock.
    /// - In a bucket it can, because a lock with this store's ID looks like that of a killed run.
    ///   It may then change both states. So each round confirms Terraform's lock, and reads both
    ///   states again.
    ///
    /// Terraform itself gets in only after such a run, or if it takes no lock. The next round pulls
    /// its changes, and a write fails if the state is no longer the one that was read.
    pub(crate) fn settle(
        &mut self,
        mut lock: Box<dyn StateLock>,
        command: &str,
        intent: SyncIntent,
    ) -> Result<(Box<dyn StateLock>, Pulled), Error> {
        let mut first = None;
        for round in 0..MAX_ROUNDS {
            let view = self.state.view()?;
            let setting = SyncSetting::read(&*view)?;
            let mut pulled = self.pull(&*view, intent)?;
            let is_new = setting
                .as_ref()
                .is_none_or(|known| known.file != Some(self.snapshot.digest()));

            // OpenTofu may have turned encryption on or changed the passphrase, and knows nothing
            // of pravo's copies. A fallback may be there only to let them catch up.
            let cipher = &self.syncer.loader.encryption()?.own_state;
            if round == 0 && cipher.encrypts() && (is_new || cipher.has_fallback()) {
                self.syncer.follow_encryption(&self.target)?;
            }

            if !pulled.is_empty()
                || (intent == SyncIntent::CatchUp && is_new && self.snapshot.text.is_some())
            {
                if setting.is_none() {
                    self.keep_copy()?;
                }
                self.syncer.loader.warn(self.snapshot.warning.as_slice());
                let Pending {
                    changes,
                    annotations,
                    record,
                } = self.syncer.import(
                    &mut pulled,
                    &mut self.snapshot,
                    &self.target.backend,
                    &*view,
                )?;
                self.announce(&*view)?;
                lock.rename(&record.command);
                let writer = lock.write()?;
                block_on(|| async {
                    writer.commit(changes, annotations).await?;
                    writer.finish(record, Vec::new()).await
                })??;
                first.get_or_insert(pulled);
            } else if let Some(next) = self.snapshot_to_write(&*view, intent, is_new)? {
                self.write_in_own_transaction(lock, next)?;
            } else {
                // Until a workspace has its row, its lock keeps Terraform out of the whole
                // database.
                if self.target.backend.kind == BackendKind::Postgres
                    && self.snapshot.origin.is_none()
                {
                    self.write(self.snapshot.clone(), &*view)?;
                }
                self.publish(None);
                self.is_settled = true;
                return Ok((lock, first.unwrap_or_default()));
            }

            // The transaction has ended pravo's lock.
            lock = self.state.lock(command)?;
            self.target.lock()?;
        }
        Err(refusal(
            "it keeps changing although it is locked",
            "check that every run locks it",
        ))
    }

    /// Reads Terraform's state, checks that pravo may go on from it, and computes the changes to
    /// take from it. Nothing is stored.
    fn pull(&mut self, view: &dyn StateView, intent: SyncIntent) -> Result<Pulled, Error> {
        self.syncer.require_unencrypted()?;
        let (_, owner) = self.read()?;
        if let Some((owner, origin)) = owner.zip(self.snapshot.origin.as_ref())
            && !owner.synced
            && !owner.has_handed_back(origin)
            && (owner.state != view.project_id() || owner.place != self.state.place())
        {
            return Err(refusal(
                &format!(
                    "another checkout has stopped syncing it, and applies with the state {}",
                    owner.place.escape_debug()
                ),
                message!(
                    "run {} there; if that state is abandoned, delete {}",
                    Subcommand::StateSyncTfstate,
                    self.target.source.owner_name()
                ),
            ));
        }
        self.snapshot.compare(&self.target.source, view, intent)?;
        self.syncer.pull(&mut self.snapshot, view)
    }

    /// The snapshot to write if an earlier run has left results unwritten, or if `intent` asks for
    /// a write. `is_new` says that the file differs from the one that pravo has last seen.
    ///
    /// Unless a write was asked for, a failure to build the snapshot is ignored: the command may be
    /// meant to repair the cause, and reports the failure when it ends.
    fn snapshot_to_write(
        &self,
        view: &dyn StateView,
        intent: SyncIntent,
        is_new: bool,
    ) -> Result<Option<TfstateSnapshot>, Error> {
        let is_behind = view
            .last_transaction()?
            .is_some_and(|last| last.id != self.snapshot.written);
        if intent == SyncIntent::Write && (is_behind || is_new || self.snapshot.text.is_none()) {
            return push(&self.syncer, &self.snapshot, view).map(Some);
        }
        if !is_behind {
            return Ok(None);
        }
        let next = push(&self.syncer, &self.snapshot, view).ok();
        Ok(next.filter(|next| next.document != self.snapshot.document))
    }

    /// Writes a snapshot, and records that in a transaction of its own.
    fn write_in_own_transaction(
        &mut self,
        mut lock: Box<dyn StateLock>,
        next: TfstateSnapshot,
    ) -> Result<(), Error> {
        let view = self.state.view()?;
        lock.rename(COMMAND);
        let writer = lock.write()?;
        // If the run is killed after the write, the next one needs the base from before it.
        let opening = self.annotations(&*view)?;
        block_on(|| writer.commit(Vec::new(), opening))??;
        let view = self.state.view()?;
        let written = self
            .write(next, &*view)
            .and_then(|()| self.complete(writer.transaction().0, &*view));
        let record = TransactionRecord {
            failed: written.is_err().into(),
            ..TransactionRecord::default()
        };
        block_on(|| writer.finish(record, written.clone().unwrap_or_default()))??;
        written.map(drop)
    }

    /// Replaces Terraform's state with an edited snapshot, unless that has the same contents.
    ///
    /// A state that does not exist yet, or that was read with a `fallback` of its encryption, is
    /// always written. A write raises the serial, and marks
    /// `terraform_version` with the last transaction of `view`. The session takes over `next` only
    /// after the write has succeeded, so after a failed write it still has the old snapshot and
    /// base.
    pub(super) fn write(
        &mut self,
        mut next: TfstateSnapshot,
        view: &dyn StateView,
    ) -> Result<(), Error> {
        if next.text.is_none()
            || next.document != self.snapshot.document
            || self.target.source.has_outdated_encryption()
        {
            let (origin, text) = self.next_version(&mut next, view)?;
            let is_first_write = next.text.is_none();
            if self.target.source.has_outdated_encryption() {
                self.syncer.follow_encryption(&self.target)?;
            }
            self.target.replace(next.text.replace(text.clone()), text)?;
            if is_first_write
                && let Some(path) = self.target.source.local_path()
                && let Some(gitignore) =
                    GitIgnore::of(&self.syncer.loader.context, &self.syncer.loader.services)
            {
                gitignore.add_terraform_state(path);
            }
            next.origin = Some(origin);
        }
        self.snapshot = next;
        self.announce(view)
    }

    /// Gives an edited snapshot the header of the next version, and returns that with its text.
    fn next_version(
        &self,
        next: &mut TfstateSnapshot,
        view: &dyn StateView,
    ) -> Result<(TfstateVersion, String), Error> {
        let origin = TfstateVersion::after(next.origin.take())?;
        let version = push::version(&self.syncer, &self.snapshot.document, view)?;
        let version = marker::marked(&version, &view.last_transaction()?.unwrap_or_default());
        let outdated = OutdatedOutputs::read(view)?.names(OutputKind::Project);
        next.document
            .set_header(&origin, &marker::with_outdated(&version, &outdated));
        Ok((origin, next.document.to_text()))
    }

    /// Saves the state that could not be written as `name` in the root, as Terraform does.
    pub(super) fn save_unwritten(&self, name: &str) -> Result<(), Error> {
        let view = self.state.view()?;
        let mut next = push(&self.syncer, &self.snapshot, &*view)?;
        let (_, text) = self.next_version(&mut next, &*view)?;
        let stored = self.target.stored_form(&text)?;

        let loader = &self.syncer.loader;
        let path = loader.directory().join(name);
        pravo_files::replace_private(&path, stored.as_bytes())
            .map_err(|error| Error::message(CODE, format!("cannot write {name}: {error}")))?;
        keep_out_of_git(loader, &path);
        Ok(())
    }

    /// The annotations that record that all results of a transaction have been written.
    pub(super) fn complete(
        &mut self,
        transaction: u64,
        view: &dyn StateView,
    ) -> Result<Vec<Annotation>, Error> {
        self.syncer
            .loader
            .warn(super::check::unsettled_warning(view)?.as_slice());
        self.snapshot.written = transaction;
        let mut annotations = self.annotations(view)?;
        annotations.extend(push::written_types(&self.snapshot.document, view)?);
        Ok(annotations)
    }

    pub(super) fn annotations(&self, view: &dyn StateView) -> Result<Vec<Annotation>, Error> {
        Ok(self
            .syncer
            .annotations(&self.snapshot, &self.target.backend, view)?)
    }

    /// Tells this run's views that they need not fetch Terraform's state: while the locks are held,
    /// or else until another transaction follows this one.
    pub(super) fn publish(&self, transaction: Option<u64>) {
        *self.syncer.last_reading() = Some(TfstateReading {
            position: transaction.map(|id| StorePosition {
                last_transaction: Some(id),
                setting: Some(self.snapshot.setting()),
            }),
            backend: Some(self.target.backend.clone()),
            text: self.snapshot.text.as_deref().map(Arc::from),
            ..TfstateReading::default()
        });
    }

    /// Tells other checkouts and the readers of the outputs that the state is synced.
    fn announce(&mut self, view: &dyn StateView) -> Result<(), Error> {
        if !self.is_announced && self.snapshot.text.is_some() {
            self.set_owner(view, None)?;
            self.is_announced = true;
        }
        Ok(())
    }

    /// Writes the owner file. `handed_back` is `None` while the state is synced, and otherwise the
    /// serial from which Terraform has taken over.
    fn set_owner(&self, view: &dyn StateView, handed_back: Option<u64>) -> Result<(), Error> {
        let Some(origin) = &self.snapshot.origin else {
            return Ok(());
        };
        let mut owner = OwnerFile::new(origin, &self.state, view);
        owner.synced = handed_back.is_none();
        owner.exported = handed_back;
        owner.local_history = matches!(
            self.syncer.local_history.get(),
            Some(LocalHistory::NoConditions | LocalHistory::NoConditionsFound)
        );
        Ok(blocking(|| owner.write(&self.target.source))?)
    }

    /// Saves a copy of Terraform's state next to it before pravo starts to sync it. Does nothing if
    /// the owner file already says that it is synced.
    fn keep_copy(&self) -> Result<(), Error> {
        if self.is_announced {
            return Ok(());
        }
        let Some((text, origin)) = self
            .snapshot
            .text
            .clone()
            .zip(self.snapshot.origin.as_ref())
        else {
            return Ok(());
        };
        // After a restore, one serial can stand for several states.
        let suffix = format!(
            "{COPY_SUFFIX}{}-{:.8}",
            origin.serial,
            ContentHash::of(text.as_bytes()).hex()
        );
        let loader = &self.syncer.loader;
        let (name, path) = self.target.keep_copy(suffix, text)?;
        if let Some(path) = path {
            keep_out_of_git(loader, &path);
        }
        loader.services.reporter.note(&format!(
            "A copy of Terraform's state as it was is in {name}."
        ));
        Ok(())
    }

    /// Starts syncing a state that is ahead of the one that was [read](Self::read).
    ///
    /// The base is reset so that every difference counts as a change of pravo's. The write
    /// therefore drops the entries that have no record, and the copy of Terraform's state has to be
    /// saved before it.
    pub(crate) fn turn_on(&mut self, lock: Box<dyn StateLock>) -> Result<(), Error> {
        let view = self.state.view()?;
        self.snapshot.base = SyncBase::outdated(&self.snapshot.document);
        let mut next = push(&self.syncer, &self.snapshot, &*view)?;
        // Colleagues may have seen a higher serial than that of a restored version.
        next.origin = [TfstateVersion::read(&*view)?, next.origin]
            .into_iter()
            .flatten()
            .max_by_key(|origin| origin.serial);
        // Even if nothing else differs, the state is written for the sake of its mark.
        if let Some(origin) = &next.origin {
            next.document.set_header(origin, "");
        }

        // Without an owner file, nothing shows whether there is a copy already.
        self.is_announced &= self.target.backend.kind.stores_other_files();
        self.keep_copy()?;
        let entries = self.snapshot.document.entries.iter();
        let dropped = entries.filter(|(address, entry)| {
            entry.is_managed() && !next.document.entries.contains_key(*address)
        });
        let dropped: Vec<_> = dropped.map(|(_, entry)| entry.name()).collect();
        if !dropped.is_empty() {
            let note = format!(
                "pravo has no record at these addresses, so only that copy keeps them: {}.",
                some_of(dropped, 10)
            );
            self.syncer.loader.services.reporter.note(&note);
        }
        self.write_in_own_transaction(lock, next)
    }

    /// Tells the readers of Terraform's state that it is no longer synced. If the two states are
    /// [settled](Self::settle), returns the annotations from which a later import can catch up.
    ///
    /// This removes pravo's mark from the state, and notes in the owner file the serial from which
    /// Terraform has taken over. If Terraform has no state, there is nothing to do and the result
    /// is empty.
    pub(crate) fn turn_off(&mut self, is_settled: bool) -> Result<Vec<Annotation>, Error> {
        let view = self.state.view()?;
        self.read()?;
        let TfstateSnapshot {
            text: Some(text),
            origin: Some(origin),
            ..
        } = &self.snapshot
        else {
            return Ok(Vec::new());
        };

        if let Some(plain) = marker::removed(text) {
            self.target.replace(Some(text.clone()), plain)?;
        }
        // Whichever program applies next is the one that the team goes on with.
        if self.is_announced {
            let handed_back_at = if is_settled {
                origin.serial.saturating_add(1)
            } else {
                origin.serial
            };
            self.set_owner(&*view, Some(handed_back_at))?;
        }

        if !is_settled {
            return Ok(Vec::new());
        }
        let base = SyncBase::of_import(&self.snapshot.document, &base::records(&*view)?, &*view)?;
        let mut annotations = Vec::from(base.import_annotations());
        annotations.push(AnnotationKey::TerraformState.set_json(origin));
        Ok(annotations)
    }

    /// Deletes Terraform's state.
    pub(crate) fn delete(mut self) -> Result<(), Error> {
        self.is_settled = false;
        Ok(self.target.delete()?)
    }

    /// Writes Terraform's state if it was read with a `fallback` and has not been written since. An
    /// apply without changes is how a team finishes a change of its passphrase.
    fn finish_change_of_encryption(&mut self) -> Result<(), Error> {
        if !self.is_settled || !self.target.source.has_outdated_encryption() {
            return Ok(());
        }
        let view = self.state.view()?;
        self.write(self.snapshot.clone(), &*view)
    }

    pub(crate) fn serial(&self) -> u64 {
        self.snapshot
            .origin
            .as_ref()
            .map_or(0, |origin| origin.serial)
    }
}

impl Drop for SyncSession {
    fn drop(&mut self) {
        if let Err(error) = self.finish_change_of_encryption() {
            let summary = format!("{} still has its earlier encryption", self.snapshot.place);
            let warning = Diagnostic::warning(CODE, summary).with_detail(error.reason());
            let warning = warning.with_help("keep the `fallback`, and apply again");
            self.syncer.loader.warn(&[warning]);
        }
        self.syncer
            .last_reading()
            .take_if(|reading| reading.position.is_none());
        self.syncer.loader.warn(self.target.unlock().as_slice());
    }
}
