//! The provider calls of a plan, which run concurrently with the evaluation, as many at a time as
//! the parallelism allows.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pravo_diag::Diagnostic;
use pravo_model::Value;
use tokio::sync::Notify;
use tokio::task::{JoinError, JoinSet};

use super::examine::{DeletionJob, ExaminedDeletion, ExaminedResource, ResourceJob};
use crate::bodies::Body;
use crate::diagnostics::Failed;
use crate::plan::graph::node::NodeId;
use crate::providers::calls::ProviderCalls;
use crate::providers::functions::{self, FunctionCall};
use crate::providers::pool::ProviderSlot;
use crate::providers::services::RunServices;
use crate::providers::subject::Subject;
use crate::run::failure::Failure;
use crate::run::interrupt::Interrupt;

/// How many results may pile up while all workers are busy.
const RESULTS_PER_WAKE: usize = 64;

pub(crate) enum Job {
    Resource(Box<ResourceJob>),
    Data(Box<ResourceJob>),
    Open {
        subject: Subject,
        slot: Arc<ProviderSlot>,
        body: Box<Body>,
    },
    Destroy(Box<DeletionJob>),
    Action {
        subject: Subject,
        slot: Arc<ProviderSlot>,
        config: Value,
    },
    Call(FunctionCall),
}

impl Job {
    /// How many jobs may run at once when this one starts.
    fn concurrency(&self, parallelism: usize) -> usize {
        let adapted = |slot: Option<&Arc<ProviderSlot>>| {
            slot.map_or(parallelism, |slot| slot.read_parallelism(parallelism))
        };
        match self {
            Job::Resource(job) => job.subject.concurrency(adapted(job.slot.as_ref())),
            Job::Destroy(job) => job.subject.concurrency(adapted(Some(&job.slot))),
            Job::Data(job) => adapted(job.slot.as_ref()),
            _ => parallelism,
        }
    }
}

pub(crate) enum JobResult {
    Resource(Box<ResourceJob>, Box<ExaminedResource>),
    Data(Box<ResourceJob>, Value),
    Open(Subject, Value),
    Destroy(Box<DeletionJob>, ExaminedDeletion),
    Action,
    Call(FunctionCall, Option<Value>),
}

pub(crate) struct FinishedJob {
    /// The node that the job decides.
    pub(crate) node: Option<NodeId>,
    pub(crate) result: Result<JobResult, Failed>,
    pub(crate) diagnostics: Vec<Diagnostic>,
}

/// Queued and running jobs.
///
/// A worker that has finished a job takes the next one itself. So jobs go on while the planner is
/// busy, and the planner does not have to be woken for each of them, which would take longer than a
/// call to a component.
pub(crate) struct JobQueue {
    shared: Arc<SharedWithWorkers>,
    workers: JoinSet<()>,
}

struct SharedWithWorkers {
    services: Arc<RunServices>,
    interrupt: Interrupt,
    key: [u8; 32],
    parallelism: usize,
    board: Mutex<JobBoard>,
    has_results: Notify,
}

type QueuedJob = (Option<NodeId>, Job);

#[derive(Default)]
struct JobBoard {
    queue: VecDeque<QueuedJob>,
    running: usize,
    finished: VecDeque<FinishedJob>,
}

impl JobQueue {
    pub(crate) fn new(
        services: Arc<RunServices>,
        interrupt: Interrupt,
        key: [u8; 32],
        parallelism: usize,
    ) -> Self {
        let shared = SharedWithWorkers {
            services,
            interrupt,
            key,
            parallelism: parallelism.max(1),
            board: Mutex::default(),
            has_results: Notify::new(),
        };
        Self {
            shared: Arc::new(shared),
            workers: JoinSet::new(),
        }
    }

    /// Queues a job, which starts at the next call of [`Self::try_next`] at the latest. `node` is
    /// the node that it decides.
    pub(crate) fn push(&mut self, node: Option<NodeId>, job: Job) {
        self.shared.board().queue.push_back((node, job));
    }

    /// Starts as many queued jobs as may run, and returns a finished job if there is one. Does not
    /// wait.
    pub(crate) fn try_next(&mut self) -> Result<Option<FinishedJob>, Failure> {
        while let Some(ended) = self.workers.try_join_next() {
            ended.map_err(panicked)?;
        }
        let mut board = self.shared.board();
        while let Some(first) = self.shared.take_job(&mut board) {
            self.workers.spawn(Arc::clone(&self.shared).work(first));
        }
        Ok(board.finished.pop_front())
    }

    /// Waits for a job to finish. Returns `None` if there are no jobs.
    pub(crate) async fn next(&mut self) -> Result<Option<FinishedJob>, Failure> {
        loop {
            if let Some(finished) = self.try_next()? {
                return Ok(Some(finished));
            }
            if self.workers.is_empty() && self.shared.board().queue.is_empty() {
                return Ok(None);
            }
            tokio::select! {
                biased;
                () = self.shared.interrupt.reached(1) => {
                    self.shared.services.pool.stop().await;
                    self.workers.abort_all();
                    return Err(Failure::interrupted());
                }
                () = self.shared.has_results.notified() => {}
                Some(ended) = self.workers.join_next() => ended.map_err(panicked)?,
            }
        }
    }

    /// Drops the queue and lets the running jobs end, so that their reads are cached.
    pub(crate) async fn abandon(&mut self) -> Result<(), Failure> {
        self.shared.board().queue.clear();
        while self.next().await?.is_some() {}
        Ok(())
    }
}

impl Drop for JobQueue {
    /// A worker is aborted only when it has to wait, so it must not find another job.
    fn drop(&mut self) {
        self.shared.board().queue.clear();
    }
}

impl SharedWithWorkers {
    fn board(&self) -> MutexGuard<'_, JobBoard> {
        self.board.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Whether the first job in the queue may start: there is room for it, and no interrupt has
    /// arrived.
    fn may_start(&self, board: &JobBoard) -> bool {
        board
            .queue
            .front()
            .is_some_and(|(_, job)| board.running < job.concurrency(self.parallelism))
            && self.interrupt.level() == 0
    }

    /// Takes the first job from the queue and counts it as running, if it may start.
    fn take_job(&self, board: &mut JobBoard) -> Option<QueuedJob> {
        if !self.may_start(board) {
            return None;
        }
        board.running += 1;
        board.queue.pop_front()
    }

    /// Runs a job, and then others for as long as one may start.
    async fn work(self: Arc<Self>, first: QueuedJob) {
        let mut next = Some(first);
        while let Some((node, job)) = next {
            let mut diagnostics = Vec::new();
            let result = run(&self.services, &self.key, job, &mut diagnostics).await;
            let mut board = self.board();
            board.running -= 1;
            board.finished.push_back(FinishedJob {
                node,
                result,
                diagnostics,
            });
            next = self.take_job(&mut board);
            // While jobs are waiting for a turn, no result could start anything sooner.
            let is_saturated = !board.queue.is_empty() && !self.may_start(&board);
            if !is_saturated || board.finished.len() >= RESULTS_PER_WAKE {
                self.has_results.notify_one();
            }
        }
    }
}

/// Makes the provider calls of one job. `key` is the plan's key, for digests.
async fn run(
    services: &RunServices,
    key: &[u8; 32],
    job: Job,
    diagnostics: &mut Vec<Diagnostic>,
) -> Result<JobResult, Failed> {
    match job {
        Job::Resource(mut job) => job
            .examine_resource(services, key, diagnostics)
            .await
            .map(|examined| JobResult::Resource(job, Box::new(examined))),
        Job::Data(job) => job
            .read_data_source(services, diagnostics)
            .await
            .map(|value| JobResult::Data(job, value)),
        Job::Open {
            subject,
            slot,
            body,
        } => {
            let value = services
                .ephemerals
                .open(&services.pool, &slot, &subject, &body.config, diagnostics)
                .await?;
            Ok(JobResult::Open(subject, value))
        }
        Job::Destroy(job) => job
            .examine(services, diagnostics)
            .await
            .map(|examined| JobResult::Destroy(job, examined)),
        Job::Action {
            subject,
            slot,
            config,
        } => {
            let provider = services.pool.get(&slot, diagnostics).await?;
            ProviderCalls {
                provider: &provider,
                subject: &subject,
                diagnostics,
            }
            .plan_action(&config)
            .await
            .map(|()| JobResult::Action)
        }
        Job::Call(call) => {
            let result = functions::call(&services.pool, &call, diagnostics).await;
            Ok(JobResult::Call(call, result))
        }
    }
}

fn panicked(error: JoinError) -> Failure {
    let diagnostic = Diagnostic::error(
        "engine.job",
        format!("a provider call failed with an internal error: {error}"),
    );
    Failure::of(diagnostic.with_help("this is a bug in pravo; please report it"))
}
