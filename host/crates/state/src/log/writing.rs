//! Writes the commits of a transaction to a log, and sees it through an outage of the store.
//!
//! While the store is unavailable, the commit is repeated for several times the usual timeout, and
//! results are saved locally in case the run is killed. Nothing new starts meanwhile, because no
//! intent becomes durable. If the run has to give up, it tries once more when its last call has
//! ended.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use pravo_diag::message;
use pravo_model::state::{StateError, StateErrorKind, StateView as _};

use super::LogSession;
use super::session::uncalled;
use super::unrecorded::Journal;
use crate::calls::CallNotes;
use crate::commit::Commit;
use crate::error::printable;
use crate::operator::{Operator, Warning};
use crate::remote::{Patience, PendingRequest, StoreFault};
use crate::writer::CommitSink;

/// How many times its timeout a transaction waits for the store.
const PATIENCE: u32 = 10;
/// The user is told after the timeout divided by this number, so that a single lost request stays
/// quiet.
const QUIET: u32 = 6;

pub(super) struct LogSink {
    session: LogSession,
    outage: Arc<Outage>,
    /// The commit that has failed, unless another run has taken over.
    failed: Option<Commit>,
    /// This is dropped after the session, so the lease is released while the deletion runs.
    cleanup: Cleanup,
}

/// The deletion of the objects that a checkpoint has replaced. Dropping it waits for its end.
#[derive(Default)]
struct Cleanup(Option<PendingRequest<()>>);

impl Cleanup {
    fn wait(&mut self) {
        if let Some(Err(error)) = self.0.take().map(PendingRequest::wait) {
            // The run that writes the next snapshot finds these objects.
            tracing::warn!(%error, "replaced snapshots were not deleted");
        }
    }
}

impl Drop for Cleanup {
    fn drop(&mut self) {
        self.wait();
    }
}

/// What is shared with the requests that are being repeated.
struct Outage {
    state: Arc<str>,
    operator: Arc<dyn Operator>,
    timeout: Duration,
    journal: Arc<Journal>,
    is_reported: AtomicBool,
}

impl Patience for Outage {
    fn keeps_trying(&self, fault: &StoreFault, waited: Duration) -> bool {
        let limit = self.timeout.saturating_mul(PATIENCE);
        if waited >= self.timeout / QUIET && !self.is_reported.swap(true, Ordering::Relaxed) {
            self.journal.save_quietly();
            self.operator.warn(Warning {
                code: "state.unavailable",
                message: format!(
                    "the state {} cannot be written: {}",
                    self.state,
                    printable(&fault.to_string())
                ),
                help: message!(
                    "pravo keeps trying for up to {}, and starts nothing new. Results are saved \
                         in this directory meanwhile.",
                    humantime::format_duration(limit)
                ),
            });
        }
        waited < limit && !self.operator.is_interrupted()
    }
}

impl LogSink {
    pub(super) fn new(session: LogSession) -> Result<Self, StateError> {
        let log = &session.log;
        let outage = Arc::new(Outage {
            state: log.client.state.clone(),
            operator: log.context.operator.clone(),
            timeout: log.client.timeout(),
            journal: Arc::new(Journal::new(
                &log.context,
                &session.replica.manifest.id,
                &log.view()?,
            )?),
            is_reported: AtomicBool::new(false),
        });
        Ok(Self {
            session,
            outage,
            failed: None,
            cleanup: Cleanup::default(),
        })
    }

    /// Appends a commit, and waits beyond the usual timeout if the store is unavailable.
    ///
    /// The patience applies to all clones of the client, so it has to be taken back whatever the
    /// outcome.
    fn append_patiently(&mut self, commit: &Commit) -> Result<(), StateError> {
        let client = self.session.log.client.clone();
        let outage = &self.outage;
        // Only a remote store can come back.
        if self.session.validity().is_some() {
            client.set_patience(Some(outage.clone()));
        }
        let appended = self.session.append(commit.clone());
        client.set_patience(None);

        if outage.is_reported.swap(false, Ordering::Relaxed) && appended.is_ok() {
            let state = &outage.state;
            outage
                .operator
                .note(&format!("The state {state} is available again."));
        }
        appended
    }

    /// Closes the intents for which no provider was called.
    fn close_uncalled(&self, commit: &mut Commit) -> Result<(), StateError> {
        let LogSession { log, holder, .. } = &self.session;
        if let Some(notes) = CallNotes::read(&log.notes(&holder.origin.run)) {
            let intents = log.view()?.intents()?;
            commit.changes.extend(uncalled(&intents, &notes));
        }
        Ok(())
    }

    fn checkpoint(&mut self) {
        let needs_snapshot = self.session.replica.needs_snapshot(&self.session.log);
        match self.session.checkpoint(needs_snapshot) {
            Ok(deletion) => self.cleanup.0 = Some(deletion),
            // All data is already in the log, and the next run tries again.
            Err(error) => tracing::warn!(%error, "no checkpoint was written"),
        }

        // A file is closed together with its session.
        if self.session.validity().is_none() {
            self.cleanup.wait();
        }
    }
}

impl CommitSink for LogSink {
    fn commit(&mut self, commit: Commit) -> Result<(), StateError> {
        if let Err(error) = self.append_patiently(&commit) {
            self.failed = (error.kind == StateErrorKind::System).then_some(commit);
            return Err(error);
        }
        if let Some(lease) = self.session.validity() {
            lease.catch_up();
        }
        Ok(())
    }

    fn journal(&self) -> Option<Arc<Journal>> {
        Some(self.outage.journal.clone())
    }

    fn has_lost_commits(&self) -> bool {
        self.session.has_lost_entries
    }

    fn finish(&mut self, mut commit: Commit) -> Result<(), StateError> {
        // Calls that were refused because the lease had expired have left their intents open.
        let lease = self.session.validity();
        if lease.is_some_and(|lease| lease.check_not_lost().is_err()) {
            self.close_uncalled(&mut commit)?;
        }
        self.append_patiently(&commit)?;
        self.checkpoint();
        Ok(())
    }

    /// Repeats the failed commit unchanged, then appends what the journal has saved, and then
    /// `last`, which ends the transaction. Returns `false` without trying if the failure was not
    /// one of the system, such as a takeover, or if no result of a provider is at stake.
    fn finish_after_failure(&mut self, mut last: Commit) -> bool {
        let journal = self.outage.journal.clone();
        let Some((failed, (rest, results))) = self.failed.take().zip(journal.unrecorded()) else {
            return false;
        };

        // The failed commit may have arrived, so nothing else can take its place in the log.
        let finished = self.session.append(failed).and_then(|()| {
            self.session.append(rest)?;
            journal.clear()?;
            self.outage.operator.note(&format!(
"The state {} is available again, and all {results} saved results have been recorded.",
self.outage.state
));
            self.close_uncalled(&mut last)?;
            self.session.append(last)
        });
        finished.inspect(|()| self.checkpoint()).is_ok()
    }
}
