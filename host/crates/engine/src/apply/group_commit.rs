//! Hands out turns to call a provider, and commits between the calls.
//!
//! This is group commit. Syncing one change takes as long as syncing a hundred, so results are
//! written together with the next intents. If calls are faster than commits, more intents are
//! written than there can be concurrent calls.
//!
//! A step does not wait for its result to be durable before its dependents are prepared. Their
//! intents follow that result in the same commit, so a chain of steps takes one commit for each.
//!
//! A call begins only while fewer are running than the parallelism, or than its step's own limit if
//! that is higher. A turn begins once its intent is durable, and ends with its call. An intent whose call never begins is withdrawn.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};
use std::time::Duration;

use pravo_diag::Message;
use pravo_model::state::{Change, StateError, StateErrorKind, StateWriter};
use tokio::runtime::Handle;
use tokio::sync::{oneshot, watch};

/// How long a commit waits for running calls to end. It is negligible for a provider that uses the
/// network, and longer than most other calls take.
const GATHER: Duration = Duration::from_millis(2);

/// How long a result waits for the intent of a dependent. Planning that again usually takes a few
/// milliseconds, but may have to start a provider.
const LINGER: Duration = Duration::from_millis(250);

/// A commit that takes this long may mean that the store is unavailable. Until it ends, no call
/// begins, and the results that wait behind it are offered to the store for safekeeping.
const STALL: Duration = Duration::from_secs(2);

/// The maximum number of open intents for each concurrent call.
const MOST_OPEN: usize = 16;

/// Tracks which steps have a turn, which are waiting for one, and what the next commit writes.
pub(super) struct TurnQueue {
    writer: Arc<dyn StateWriter>,
    runtime: Handle,
    parallelism: usize,
    inner: Mutex<TurnState>,
    /// The number of commits that have ended.
    commits: watch::Sender<u64>,
}

/// The state of [`TurnQueue`] that its lock protects.
#[derive(Default)]
struct TurnState {
    /// Intents that are written or about to be, and whose calls have not ended.
    open: usize,
    /// Calls in progress.
    calling: usize,
    /// Calls that ended since the last commit began.
    ended: usize,
    /// Steps whose intents are not written.
    waiting: VecDeque<PendingWrite>,
    /// Steps whose intents are durable, and whose calls have not begun.
    written: VecDeque<PendingWrite>,
    batch: CommitBatch,
    /// Whether a commit is in progress. The next one waits for it.
    writing: bool,
    /// Whether that commit has taken longer than [`STALL`].
    is_stalled: bool,
    /// Whether no more calls may begin, because the run was interrupted or the state cannot be
    /// written.
    ending: bool,
}

/// Changes that become durable together.
#[derive(Default)]
struct CommitBatch {
    number: u64,
    intents: Vec<PendingWrite>,
    results: Vec<PendingWrite>,
    /// What to do once the results are durable, before any of the calls begins.
    announcements: Vec<Announcement>,
    hold: Weak<CommitHold>,
    gather: TimerState,
    linger: TimerState,
}

/// Tells the user about a result.
pub(super) type Announcement = Box<dyn FnOnce() + Send>;

/// Keeps a batch open while it exists, because the dependents of its results are being prepared.
pub(super) struct CommitHold(Arc<TurnQueue>);

impl Drop for CommitHold {
    fn drop(&mut self) {
        self.0.update_state(|_| {});
    }
}

/// Tells when a result is durable.
pub(super) struct CommitReceipt(oneshot::Receiver<Result<Option<Turn>, StateError>>);

impl CommitReceipt {
    /// Waits until the result is durable. The wait can be cancelled, but this must not be called
    /// again once it has returned.
    pub(super) async fn durable(&mut self) -> Result<(), StateError> {
        // Without a confirmation, it must not count as written.
        let lost = || StateError {
            kind: StateErrorKind::System,
            message: "the run ended before the state was written".into(),
            help: Message::default(),
        };
        (&mut self.0).await.map_err(|_| lost())?.map(drop)
    }
}

/// The progress of one of the timers of a batch.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum TimerState {
    #[default]
    NotStarted,
    Running,
    Elapsed,
}

/// Says how many calls may be running at the moment when a step's call begins.
pub(super) type CallLimit = Box<dyn Fn() -> usize + Send>;

/// An intent or a result of a step that waits for its commit.
struct PendingWrite {
    changes: Vec<Change>,
    /// The changes that withdraw the intent.
    undo: Vec<Change>,
    /// `None` if the usual parallelism applies to the call, and for a result.
    limit: Option<CallLimit>,
    reply: oneshot::Sender<Result<Option<Turn>, StateError>>,
}

impl PendingWrite {
    /// Sends the answer, unless the step is no longer waiting for it.
    fn answer(self, answer: Result<Option<Turn>, StateError>) {
        let _ = self.reply.send(answer);
    }
}

/// The right to call a provider. It ends when this is dropped.
pub(super) struct Turn(Arc<TurnQueue>);

impl Drop for Turn {
    fn drop(&mut self) {
        self.0.update_state(|inner| {
            inner.calling -= 1;
            inner.open -= 1;
            inner.ended += 1;
        });
    }
}

impl TurnQueue {
    /// Must be called within a Tokio runtime.
    pub(super) fn new(writer: Arc<dyn StateWriter>, parallelism: usize) -> Arc<Self> {
        Arc::new(Self {
            writer,
            runtime: Handle::current(),
            parallelism,
            inner: Mutex::default(),
            commits: watch::Sender::new(0),
        })
    }

    /// Prevents any further call from beginning.
    pub(super) fn end(self: &Arc<Self>) {
        self.update_state(|inner| inner.ending = true);
    }

    pub(super) fn is_ending(&self) -> bool {
        self.lock().ending
    }

    /// Waits for a turn, and for the `intent` to be durable. Returns `None` if the run ends first,
    /// after committing `undo` if the intent was already written. The `holds` end once the intent
    /// is queued.
    pub(super) async fn begin(
        self: &Arc<Self>,
        intent: Vec<Change>,
        undo: Vec<Change>,
        holds: Vec<Arc<CommitHold>>,
        limit: Option<CallLimit>,
    ) -> Result<Option<Turn>, StateError> {
        let (reply, answer) = oneshot::channel();
        self.update_state(|inner| {
            inner.waiting.push_back(PendingWrite {
                changes: intent,
                undo,
                limit,
                reply,
            })
        });
        drop(holds);
        answer.await.unwrap_or(Ok(None))
    }

    /// Ends a turn, if there is one, and waits until its result is durable.
    pub(super) async fn commit(
        self: &Arc<Self>,
        turn: Option<Turn>,
        result: Vec<Change>,
    ) -> Result<(), StateError> {
        let (mut receipt, _) = self.submit(turn, result, None, false);
        receipt.durable().await
    }

    /// Ends a turn, if there is one, and queues its result. The result is durable no later than
    /// anything that is queued afterwards.
    ///
    /// If the step `has_dependents`, this also returns a hold that delays the commit, so that their
    /// intents can join it.
    pub(super) fn submit(
        self: &Arc<Self>,
        turn: Option<Turn>,
        result: Vec<Change>,
        announcement: Option<Announcement>,
        has_dependents: bool,
    ) -> (CommitReceipt, Option<Arc<CommitHold>>) {
        let (reply, answer) = oneshot::channel();
        let mut inner = self.lock();
        let batch = &mut inner.batch;
        batch.results.push(PendingWrite {
            changes: result,
            undo: Vec::new(),
            limit: None,
            reply,
        });
        batch.announcements.extend(announcement);
        let hold = has_dependents.then(|| {
            let hold = batch.hold.upgrade();
            let hold = hold.unwrap_or_else(|| Arc::new(CommitHold(Arc::clone(self))));
            batch.hold = Arc::downgrade(&hold);
            hold
        });
        drop(inner);

        // Either way, the next commit is started if it is due.
        match turn {
            Some(turn) => drop(turn),
            None => self.update_state(|_| {}),
        }
        (CommitReceipt(answer), hold)
    }

    /// Waits for the commit of the results that have been queued so far.
    pub(super) async fn queued_results(&self) {
        let needed = {
            let batch = &self.lock().batch;
            batch.number + u64::from(!batch.results.is_empty())
        };
        let mut commits = self.commits.subscribe();
        // The sender lives as long as `self`.
        let _ = commits.wait_for(|ended| *ended >= needed).await;
    }

    /// Changes the state under the lock, and then hands out the turns and starts the commit that
    /// have become possible.
    fn update_state(self: &Arc<Self>, change: impl FnOnce(&mut TurnState)) {
        let mut inner = self.lock();
        change(&mut inner);
        let granted = self.grant(&mut inner);
        self.advance(&mut inner);
        // A step that was cancelled drops its turn at once, and that takes the lock.
        drop(inner);
        granted
            .into_iter()
            .for_each(|step| step.answer(Ok(Some(Turn(Arc::clone(self))))));
    }

    fn lock(&self) -> MutexGuard<'_, TurnState> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Takes the steps whose turn has come out of the queue, and counts them as calling.
    fn grant(&self, inner: &mut TurnState) -> Vec<PendingWrite> {
        if inner.ending {
            inner.cancel_waiting();
        }
        if inner.is_stalled {
            return Vec::new();
        }
        let mut granted = Vec::new();
        while let Some(step) = inner
            .written
            .pop_front_if(|step| inner.calling < self.limit_of(step))
        {
            inner.calling += 1;
            granted.push(step);
        }
        granted
    }

    fn limit_of(&self, step: &PendingWrite) -> usize {
        step.limit
            .as_ref()
            .map_or(self.parallelism, |limit| limit())
    }

    /// Admits more intents and starts a commit: immediately if nothing else can join it, and
    /// otherwise after a delay.
    ///
    /// An intent is the note in the state that a provider is about to be called. Only one commit
    /// runs at a time, which keeps results and intents in the order in which they were queued. The
    /// caller holds the lock, so this must not wait, or drop a [`Turn`] or a [`CommitHold`], whose
    /// destructors take that lock.
    fn advance(self: &Arc<Self>, inner: &mut TurnState) {
        // Expect as many calls to end before the next commit as have ended since the last one.
        // Admitting twice as many lets that number grow.
        let most = |step: &PendingWrite| {
            (self.limit_of(step) + 2 * inner.ended).min(MOST_OPEN * self.parallelism)
        };
        while let Some(waiting) = inner.waiting.pop_front_if(|step| inner.open < most(step)) {
            inner.open += 1;
            inner.batch.intents.push(waiting);
        }

        if inner.writing || inner.batch.intents.is_empty() && inner.batch.results.is_empty() {
            return;
        }

        // Choose the timer of the batch: the long one while dependents are being prepared and no
        // intent has arrived, and otherwise the short one.
        let is_held = inner.batch.hold.strong_count() > 0 && !inner.ending;
        let (timer, duration): (fn(&mut CommitBatch) -> &mut TimerState, _) =
            if is_held && inner.batch.intents.is_empty() {
                (|batch| &mut batch.linger, LINGER)
            } else {
                (|batch| &mut batch.gather, GATHER)
            };
        let delay = timer(&mut inner.batch);
        if (inner.calling == 0 && !is_held) || *delay == TimerState::Elapsed {
            let next = CommitBatch {
                number: inner.batch.number + 1,
                ..CommitBatch::default()
            };
            let batch = std::mem::replace(&mut inner.batch, next);
            inner.writing = true;
            inner.ended = 0;
            self.runtime.spawn(Arc::clone(self).write(batch));
        } else if *delay == TimerState::NotStarted {
            *delay = TimerState::Running;
            // The timer must not keep the writer, and with it the lock, after the apply.
            let turns = Arc::downgrade(self);
            let number = inner.batch.number;
            self.runtime.spawn(async move {
                tokio::time::sleep(duration).await;
                let Some(turns) = turns.upgrade() else { return };
                turns.update_state(|inner| {
                    if inner.batch.number == number {
                        *timer(&mut inner.batch) = TimerState::Elapsed;
                    }
                });
            });
        }
    }

    /// Commits changes. While the commit takes longer than [`STALL`], no call begins, and each
    /// result that queues up behind it is offered to the store for safekeeping.
    async fn commit_or_stall(&self, changes: Vec<Change>) -> Result<(), StateError> {
        let mut commit = self.writer.commit(changes, Vec::new());
        let mut offered = 0;
        loop {
            if let Ok(written) = tokio::time::timeout(STALL, &mut commit).await {
                return written;
            }
            let results = {
                let mut inner = self.lock();
                inner.is_stalled = true;
                let all = &inner.batch.results;
                let new = all.iter().skip(offered);
                offered = all.len();
                new.flat_map(|result| result.changes.iter().cloned())
                    .collect::<Vec<_>>()
            };
            if !results.is_empty() {
                self.writer.keep(results);
            }
        }
    }

    /// Commits a batch, tells the steps about their results, and queues the steps whose intents are
    /// now durable for their turns.
    ///
    /// Results precede intents in the commit, because an intent may belong to a dependent of one of
    /// those results. Results are announced only once they are durable, and before any call of this
    /// batch can begin.
    async fn write(self: Arc<Self>, mut batch: CommitBatch) {
        let all = batch.results.iter_mut().chain(&mut batch.intents);
        let changes = all
            .flat_map(|waiting| std::mem::take(&mut waiting.changes))
            .collect();
        tracing::debug!(
            results = batch.results.len(),
            intents = batch.intents.len(),
            "writing the state"
        );
        let written = self.commit_or_stall(changes).await;

        if written.is_ok() {
            for announce in batch.announcements {
                announce();
            }
        }
        for result in batch.results {
            result.answer(written.clone().map(|()| None));
        }

        self.commits.send_replace(batch.number + 1);
        self.update_state(|inner| {
            inner.writing = false;
            inner.is_stalled = false;
            match written {
                Ok(()) => inner.written.extend(batch.intents),
                Err(error) => inner.fail(batch.intents, &error, &*self.writer),
            }
        });
    }
}

impl TurnState {
    /// Stops further calls. Steps that have an intent withdraw it, and the others are told that the
    /// run is ending.
    ///
    /// An intent is withdrawn by queueing the step's `undo` changes as a result. The step gets its
    /// answer, which is "no turn", only once that result has been committed.
    fn cancel_waiting(&mut self) {
        for written in std::mem::take(&mut self.written) {
            self.open -= 1;
            self.batch.results.push(PendingWrite {
                changes: written.undo,
                undo: Vec::new(),
                limit: None,
                reply: written.reply,
            });
        }
        for waiting in std::mem::take(&mut self.waiting) {
            waiting.answer(Ok(None));
        }
    }

    /// Handles a failed commit. Intents cannot be withdrawn either, so that is left to a recovery.
    ///
    /// `intents` are those of the failed commit, and their steps get the error. Steps with an
    /// intent from an earlier commit get no turn. No provider was called for either kind, so their
    /// `undo` changes are offered to the store for safekeeping.
    fn fail(&mut self, intents: Vec<PendingWrite>, error: &StateError, writer: &dyn StateWriter) {
        let uncalled = self.written.iter().chain(&intents);
        writer.keep(
            uncalled
                .flat_map(|step| step.undo.iter().cloned())
                .collect(),
        );
        self.ending = true;
        self.open -= intents.len() + self.written.len();
        for intent in intents {
            intent.answer(Err(error.clone()));
        }
        for written in std::mem::take(&mut self.written) {
            written.answer(Ok(None));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use async_trait::async_trait;
    use pravo_model::state::Annotation;
    use pravo_model::state::{TransactionId, TransactionRecord};
    use tokio::task::JoinSet;
    use tokio::time::{Instant, sleep};

    use super::*;

    /// A disk that takes a millisecond for each commit, and is full after `most` of them.
    struct Disk {
        commits: AtomicU64,
        changes: AtomicU64,
        most: u64,
        /// How long a commit takes, in milliseconds.
        delay: AtomicU64,
        kept: AtomicU64,
    }

    impl Disk {
        fn new(most: u64) -> Arc<Self> {
            Arc::new(Self {
                commits: AtomicU64::new(0),
                changes: AtomicU64::new(0),
                most,
                delay: AtomicU64::new(1),
                kept: AtomicU64::new(0),
            })
        }
    }

    #[async_trait]
    impl StateWriter for Disk {
        fn transaction(&self) -> TransactionId {
            TransactionId(1)
        }

        async fn commit(&self, changes: Vec<Change>, _: Vec<Annotation>) -> Result<(), StateError> {
            self.changes
                .fetch_add(changes.len() as u64, Ordering::Relaxed);
            sleep(Duration::from_millis(self.delay.swap(1, Ordering::Relaxed))).await;
            let full = self.commits.fetch_add(1, Ordering::Relaxed) >= self.most;
            if full {
                Err(StateError {
                    kind: StateErrorKind::System,
                    message: "full".into(),
                    help: Message::default(),
                })
            } else {
                Ok(())
            }
        }

        fn keep(&self, results: Vec<Change>) {
            self.kept.fetch_add(results.len() as u64, Ordering::Relaxed);
        }

        fn commits(&self) -> u64 {
            self.commits.load(Ordering::Relaxed)
        }

        async fn finish(&self, _: TransactionRecord, _: Vec<Annotation>) -> Result<(), StateError> {
            Ok(())
        }
    }

    /// Runs 100 steps whose calls each take `call`. Returns how many succeeded, the most concurrent
    /// calls, the number of commits and the total time.
    async fn run(call: Duration, most: u64) -> (usize, usize, u64, Duration) {
        let disk = Disk::new(most);
        let turns = TurnQueue::new(disk.clone(), 10);
        let calling = Arc::new(Mutex::new((0, 0)));
        let begun = Instant::now();
        let mut steps = JoinSet::new();
        for _ in 0..100 {
            let (turns, calling) = (Arc::clone(&turns), Arc::clone(&calling));
            steps.spawn(async move {
                let Ok(Some(turn)) = turns.begin(Vec::new(), Vec::new(), Vec::new(), None).await
                else {
                    return false;
                };
                {
                    let mut calling = calling.lock().unwrap();
                    calling.0 += 1;
                    calling.1 = calling.0.max(calling.1);
                }
                sleep(call).await;
                calling.lock().unwrap().0 -= 1;
                turns.commit(Some(turn), Vec::new()).await.is_ok()
            });
        }
        let done = steps
            .join_all()
            .await
            .into_iter()
            .filter(|done| *done)
            .count();
        let at_once = calling.lock().unwrap().1;
        (done, at_once, disk.commits(), begun.elapsed())
    }

    #[tokio::test(start_paused = true)]
    async fn results_and_the_next_intents_share_a_commit() {
        assert_eq!(
            run(Duration::from_millis(1), u64::MAX).await,
            (100, 10, 7, Duration::from_millis(17))
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_higher_limit_holds_only_for_its_own_step() {
        let turns = TurnQueue::new(Disk::new(u64::MAX), 2);
        let begin = |limit: Option<usize>| {
            let limit = limit.map(|limit| Box::new(move || limit) as CallLimit);
            Box::pin(turns.begin(Vec::new(), Vec::new(), Vec::new(), limit))
        };
        let mut running = Vec::new();
        for _ in 0..4 {
            running.push(begin(Some(4)).await.unwrap());
        }

        let mut ordinary = begin(None);
        while running.len() >= 2 {
            assert!(tokio::time::timeout(STALL, &mut ordinary).await.is_err());
            running.pop();
        }
        assert!(ordinary.await.unwrap().is_some());
    }

    #[tokio::test(start_paused = true)]
    async fn nobody_waits_for_ever_on_a_full_disk() {
        assert_eq!(
            run(Duration::from_millis(1), 3).await,
            (13, 10, 5, Duration::from_millis(11))
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_result_waits_for_other_calls_but_not_long() {
        let disk = Disk::new(u64::MAX);
        let turns = TurnQueue::new(disk, 2);
        let slow = turns
            .begin(Vec::new(), Vec::new(), Vec::new(), None)
            .await
            .unwrap();
        let begun = Instant::now();
        turns.commit(None, Vec::new()).await.unwrap();
        assert_eq!(begun.elapsed(), GATHER + Duration::from_millis(1));
        drop(slow);
        turns.commit(None, Vec::new()).await.unwrap();
        assert_eq!(begun.elapsed(), GATHER + Duration::from_millis(2));
    }

    #[tokio::test(start_paused = true)]
    async fn a_result_waits_for_the_intent_of_a_dependent_but_not_for_ever() {
        let disk = Disk::new(u64::MAX);
        let turns = TurnQueue::new(disk.clone(), 1);
        let (mut receipt, hold) = turns.submit(None, Vec::new(), None, true);
        sleep(LINGER / 2).await;
        let turn = turns
            .begin(Vec::new(), Vec::new(), Vec::from_iter(hold), None)
            .await;
        receipt.durable().await.unwrap();
        assert_eq!(disk.commits(), 1);

        let begun = Instant::now();
        let (mut receipt, _hold) = turns.submit(turn.unwrap(), Vec::new(), None, true);
        receipt.durable().await.unwrap();
        assert_eq!(begun.elapsed(), LINGER + Duration::from_millis(1));
    }

    #[tokio::test(start_paused = true)]
    async fn an_intent_whose_call_does_not_begin_is_taken_back() {
        let disk = Disk::new(u64::MAX);
        let turns = TurnQueue::new(disk.clone(), 1);
        let first = turns
            .begin(Vec::new(), Vec::new(), Vec::new(), None)
            .await
            .unwrap();
        let second = async {
            let turn = turns
                .begin(Vec::new(), Vec::new(), Vec::new(), None)
                .await
                .unwrap();
            turns.end();
            turn.is_some()
        };
        let undo = vec![Change::RemoveInstance("$a".parse().unwrap())];
        let third = async {
            turns
                .begin(Vec::new(), undo, Vec::new(), None)
                .await
                .unwrap()
                .is_some()
        };
        let (called, begun, committed) =
            tokio::join!(second, third, turns.commit(first, Vec::new()));
        assert_eq!((called, begun, committed.is_ok()), (true, false, true));
        assert_eq!(disk.changes.load(Ordering::Relaxed), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn results_behind_a_stalled_commit_are_offered_once() {
        let disk = Disk::new(u64::MAX);
        disk.delay.store(60_000, Ordering::Relaxed);
        let turns = TurnQueue::new(disk.clone(), 1);
        let result = || vec![Change::Close("a".parse().unwrap(), None)];
        let later = async {
            sleep(2 * STALL).await;
            turns.commit(None, result()).await
        };
        let (first, second) = tokio::join!(turns.commit(None, result()), later);
        assert!(first.is_ok() && second.is_ok());
        assert_eq!(disk.kept.load(Ordering::Relaxed), 1);
    }

    #[tokio::test(start_paused = true)]
    async fn the_turn_of_a_cancelled_step_goes_to_the_next() {
        let turns = TurnQueue::new(Disk::new(u64::MAX), 1);
        // It is cancelled while its intent is being written.
        assert!(
            tokio::time::timeout(
                Duration::ZERO,
                turns.begin(Vec::new(), Vec::new(), Vec::new(), None)
            )
            .await
            .is_err()
        );
        assert!(
            turns
                .begin(Vec::new(), Vec::new(), Vec::new(), None)
                .await
                .unwrap()
                .is_some()
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_turn_that_is_dropped_is_free_again() {
        let turns = TurnQueue::new(Disk::new(u64::MAX), 1);
        for _ in 0..3 {
            assert!(
                turns
                    .begin(Vec::new(), Vec::new(), Vec::new(), None)
                    .await
                    .unwrap()
                    .is_some()
            );
        }
        turns.end();
        assert!(
            turns
                .begin(Vec::new(), Vec::new(), Vec::new(), None)
                .await
                .unwrap()
                .is_none()
        );
    }
}
