//! A transaction that also writes Terraform's state: before it ends, and from time to time until
//! then.
//!
//! The lock of a file or a database ends with its holder. Without the writes in between, nothing
//! would keep a colleague's Terraform from creating all objects of a killed run a second time.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use pravo_diag::{Message, Subcommand, codes, message};
use pravo_model::Address;
use pravo_model::state::{
    Annotation, Change, StateError, StateErrorKind, StateLock, StateStore as _, StateView,
    StateWriter, TransactionId, TransactionRecord,
};
use tokio::runtime::Handle;

use super::push::push;
use super::{SyncSession, is_locked};
use crate::Error;
use crate::base::advice::join_lines;
use crate::base::blocking::{STACK, block_on, blocking, no_thread};
use crate::base::outdated_outputs::OUTDATED_OUTPUTS;
use crate::loader::backend::local_history::DIRECTORY;

/// The name under which Terraform saves a state that its backend has not taken.
const ERRORED_STATE: &str = "errored.tfstate";

const LOCAL_INTERVAL: Duration = Duration::from_secs(2);
/// Terraform's default. A bucket may keep every version.
const REMOTE_INTERVAL: Duration = Duration::from_secs(20);
/// For a run whose own state may vanish with its machine.
const LOCAL_HISTORY_INTERVAL: Duration = Duration::from_secs(5);
/// A pause is at least this many times as long as the write before it.
const PAUSE_FACTOR: u32 = 5;

/// The locks of both states.
pub(super) struct SyncedLock {
    pub(super) session: SyncSession,
    pub(super) lock: Box<dyn StateLock>,
}

struct SyncedWriter {
    writer: Arc<dyn StateWriter>,
    /// The base of this transaction, which is stored with its first commit.
    opening: Mutex<Vec<Annotation>>,
    /// The thread has the session until the sender is dropped.
    interim: Mutex<Option<(mpsc::Sender<WriteRequest>, JoinHandle<SyncSession>)>>,
}

/// Asks for a write before it is due. The thread drops the sender once it has tried.
type WriteRequest = mpsc::Sender<()>;

impl StateLock for SyncedLock {
    fn write(self: Box<Self>) -> Result<Box<dyn StateWriter>, StateError> {
        let Self { mut session, lock } = *self;
        let opening = session
            .annotations(&*session.state.view()?)
            .map_err(as_state_error)?;
        let writer: Arc<dyn StateWriter> = lock.write()?.into();
        let (stop, stopped) = mpsc::channel();
        let shared = writer.clone();
        let runtime = Handle::try_current();
        let thread = thread::Builder::new().stack_size(STACK).spawn(move || {
            let _runtime = runtime.as_ref().map(Handle::enter);
            write_periodically(&mut session, &*shared, &stopped);
            session
        });
        let thread = thread.map_err(|error| as_state_error(no_thread(&error)))?;
        Ok(Box::new(SyncedWriter {
            writer,
            opening: Mutex::new(opening),
            interim: Mutex::new(Some((stop, thread))),
        }))
    }
}

/// Writes Terraform's state at intervals and on request, whenever `writer` has new commits, until
/// the sender of `requests` is dropped.
fn write_periodically(
    session: &mut SyncSession,
    writer: &dyn StateWriter,
    requests: &mpsc::Receiver<WriteRequest>,
) {
    let interval = match session.target.source.remote() {
        None => LOCAL_INTERVAL,
        Some(_) if session.syncer.has_local_history() => LOCAL_HISTORY_INTERVAL,
        Some(_) => REMOTE_INTERVAL,
    };
    let mut pause = interval;
    let mut written = 0;
    loop {
        let request = requests.recv_timeout(pause);
        if matches!(request, Err(RecvTimeoutError::Disconnected)) {
            return;
        }
        let begun = Instant::now();
        let commits = writer.commits();
        if commits == written {
            continue;
        }
        match write_interim(session, writer) {
            Ok(()) => written = commits,
            // If the cause lasts, the write at the end reports it.
            Err(error) => tracing::debug!(%error, "Terraform's state was not written"),
        }
        pause = interval.max(begun.elapsed() * PAUSE_FACTOR);
    }
}

/// Writes the results so far to Terraform's state if they change it, and stores the new base.
fn write_interim(session: &mut SyncSession, writer: &dyn StateWriter) -> Result<(), Error> {
    let view = own_view(session, writer.transaction().0)?;
    let next = push(&session.syncer, &session.snapshot, &*view)?;
    if next.document != session.snapshot.document {
        session.write(next, &*view)?;
        let annotations = session.annotations(&*view)?;
        block_on(|| writer.commit(Vec::new(), annotations))??;
    }
    Ok(())
}

/// Writes all results to Terraform's state, and returns the annotations that record this.
fn write_last(session: &mut SyncSession, transaction: u64) -> Result<Vec<Annotation>, Error> {
    let view = own_view(session, transaction)?;
    session.write(push(&session.syncer, &session.snapshot, &*view)?, &*view)?;
    session.complete(transaction, &*view)
}

/// A view of pravo's state. Fails if a later transaction has begun, because a run that has lost its
/// lease must leave Terraform's state to the run that has taken over.
fn own_view(session: &SyncSession, transaction: u64) -> Result<Box<dyn StateView>, Error> {
    let view = session.state.view()?;
    if view
        .last_transaction()?
        .is_some_and(|last| last.id > transaction)
    {
        return Err(Error::message(
            codes::STATE_LOCKED,
            "another run has taken over the lock",
        ));
    }
    Ok(view)
}

impl SyncedWriter {
    /// Takes the annotations for the first commit. Later calls return none.
    fn take_opening_annotations(&self) -> Vec<Annotation> {
        std::mem::take(&mut self.opening.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Has Terraform's state written now, and waits for that.
    fn write_now(&self) {
        let (request, done) = mpsc::channel();
        let interim = self.interim.lock().unwrap_or_else(PoisonError::into_inner);
        let is_sent = interim
            .as_ref()
            .is_some_and(move |(requests, _)| requests.send(request).is_ok());
        drop(interim);
        if is_sent {
            blocking(move || _ = done.recv());
        }
    }

    /// Stops the thread that writes periodically, and takes the session back from it. This waits
    /// for a write that is in progress. `None` if the session has been taken already.
    fn take_session(&self) -> Option<SyncSession> {
        let (stop, thread) = self
            .interim
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .take()?;
        drop(stop);
        blocking(|| thread.join().ok())
    }
}

impl Drop for SyncedWriter {
    fn drop(&mut self) {
        if let Some(mut session) = self.take_session()
            && self.writer.commits() > 0
            && let Err(error) = blocking(|| write_interim(&mut session, &*self.writer))
        {
            session
                .syncer
                .loader
                .warn(&Error::from(outdated_error(&session, error)).diagnostics);
        }
    }
}

#[async_trait]
impl StateWriter for SyncedWriter {
    fn transaction(&self) -> TransactionId {
        self.writer.transaction()
    }

    async fn commit(
        &self,
        changes: Vec<Change>,
        annotations: Vec<Annotation>,
    ) -> Result<(), StateError> {
        // Other roots may read nothing but Terraform's state, so a mark has to be there before the
        // change that outdates the output begins.
        let is_mark = |(name, _): &Annotation| name == OUTDATED_OUTPUTS;
        let outdates_outputs = !changes.is_empty() && annotations.iter().any(is_mark);
        self.writer
            .commit(
                changes,
                [self.take_opening_annotations(), annotations].concat(),
            )
            .await?;
        if outdates_outputs {
            self.write_now();
        }
        Ok(())
    }

    fn calling(&self, address: &Address) -> Result<(), StateError> {
        self.writer.calling(address)
    }

    fn keep(&self, results: Vec<Change>) {
        self.writer.keep(results);
    }

    fn commits(&self) -> u64 {
        self.writer.commits()
    }

    /// Writes Terraform's state for the last time, and then ends pravo's transaction. The
    /// transaction is ended even if that write fails, but is not recorded as written, so that the
    /// next run repeats the write. The failure is returned afterwards.
    async fn finish(
        &self,
        outcome: TransactionRecord,
        annotations: Vec<Annotation>,
    ) -> Result<(), StateError> {
        let Some(mut session) = self.take_session() else {
            return self.writer.finish(outcome, annotations).await;
        };
        let id = self.transaction().0;
        let written = blocking(|| write_last(&mut session, id))
            .map_err(|error| outdated_error(&session, error));
        let annotations = [annotations, written.clone().unwrap_or_default()].concat();
        self.writer.finish(outcome, annotations).await?;
        session.publish(Some(id));
        written.map(drop)
    }
}

/// The error for a failure to write Terraform's state, which is then out of date.
fn outdated_error(session: &SyncSession, mut cause: Error) -> StateError {
    if let Some(first) = cause.diagnostics.first_mut() {
        first.summary = message!(
            "the Terraform state {} is now out of date: {}",
            session.snapshot.place,
            first.summary
        );
        let warning = message!(
            "nobody should use it until {} has succeeded",
            Subcommand::StateSyncTfstate
        );
        first.help = join_lines(warning, &first.help);
        if session.syncer.has_local_history() {
            first.help = join_lines(&first.help, keep_local_results(session));
        }
    }
    as_state_error(cause)
}

/// Saves the results where a job in CI expects them, because its checkout may not last. Returns the
/// advice on what to keep.
fn keep_local_results(session: &SyncSession) -> Message {
    if let Err(error) = session.save_unwritten(ERRORED_STATE) {
        return message!(
            "the results are only in {DIRECTORY}, so keep this checkout; they could not be saved \
             as {ERRORED_STATE}: {}",
            error.reason()
        );
    }
    let advice = message!(
        "the results are only in this checkout; if that is discarded, keep {ERRORED_STATE}, and \
         store it with the real program's {}",
        Message::verbatim("state push")
    );
    let encryption = session.syncer.loader.encryption();
    if !encryption.is_ok_and(|encryption| encryption.own_state.encrypts()) {
        return advice;
    }
    let decryption = message!(
        "that takes only plain text, which {} prints in a directory that has the `encryption` \
         block, and the file as its terraform.tfstate",
        Message::verbatim("tofu state pull")
    );
    join_lines(advice, decryption)
}

pub(super) fn as_state_error(error: Error) -> StateError {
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
        message: message.to_string(),
        help,
    }
}
