//! The provider calls of a plan, which run concurrently with the evaluation, as many at a time as the parallelism allows.

use std::collections::VecDeque;
use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_model::Value;
use pravo_model::specification::Body;
use tokio::task::{JoinError, JoinSet};

use super::examine::{DeletionJob, Examined, ExaminedDeletion, ResourceJob};
use super::node::NodeId;
use crate::providers::calls::Calls;
use crate::providers::diagnostics::Failed;
use crate::providers::functions::{self, Call};
use crate::providers::pool::Slot;
use crate::providers::services::Services;
use crate::providers::subject::Subject;
use crate::run::failure::Failure;
use crate::run::interrupt::Interrupt;

pub(super) enum Job {
    Resource(Box<ResourceJob>),
    Data(Box<ResourceJob>),
    Open { subject: Subject, slot: Arc<Slot>, body: Box<Body> },
    Destroy(Box<DeletionJob>),
    Action { subject: Subject, slot: Arc<Slot>, config: Value },
    Call(Call),
}

impl Job {
    fn concurrency(&self, parallelism: usize) -> usize {
        match self {
            Job::Resource(job) => job.subject.concurrency(parallelism),
            Job::Destroy(job) => job.subject.concurrency(parallelism),
            _ => parallelism,
        }
    }
}

pub(super) enum JobResult {
    Resource(Box<ResourceJob>, Examined),
    Data(Box<ResourceJob>, Value),
    Open(Subject, Value),
    Destroy(Box<DeletionJob>, ExaminedDeletion),
    Action,
    Call(Call, Option<Value>),
}

pub(super) struct Finished {
    /// The node that the job decides.
    pub(super) node: Option<NodeId>,
    pub(super) result: Result<JobResult, Failed>,
    pub(super) diagnostics: Vec<Diagnostic>,
}

/// Queued and running jobs.
pub(super) struct Jobs {
    services: Arc<Services>,
    interrupt: Interrupt,
    key: [u8; 32],
    parallelism: usize,
    queue: VecDeque<(Option<NodeId>, Job)>,
    running: JoinSet<Finished>,
}

impl Jobs {
    pub(super) fn new(services: Arc<Services>, interrupt: Interrupt, key: [u8; 32], parallelism: usize) -> Self {
        Self { services, interrupt, key, parallelism: parallelism.max(1), queue: VecDeque::new(), running: JoinSet::new() }
    }

    pub(super) fn push(&mut self, node: Option<NodeId>, job: Job) {
        self.queue.push_back((node, job));
    }

    /// A finished job, without waiting.
    pub(super) fn try_next(&mut self) -> Result<Option<Finished>, Failure> {
        self.start();
        self.running.try_join_next().transpose().map_err(panicked)
    }

    /// Waits for a job to finish. Returns `None` if there are no jobs.
    pub(super) async fn next(&mut self) -> Result<Option<Finished>, Failure> {
        self.start();
        if self.running.is_empty() {
            return Ok(None);
        }
        tokio::select! {
            finished = self.running.join_next() => finished.transpose().map_err(panicked),
            () = self.interrupt.reached(1) => {
                self.services.pool.stop().await;
                self.running.abort_all();
                Err(Failure::interrupted())
            }
        }
    }

    /// Drops the queue and lets the running jobs end, so that their reads are cached.
    pub(super) async fn abandon(&mut self) -> Result<(), Failure> {
        self.queue.clear();
        while self.next().await?.is_some() {}
        Ok(())
    }

    fn start(&mut self) {
        while let Some((node, job)) = self.queue.pop_front_if(|(_, job)| self.running.len() < job.concurrency(self.parallelism)) {
            let (services, key) = (Arc::clone(&self.services), self.key);
            self.running.spawn(async move {
                let mut diagnostics = Vec::new();
                let result = run(&services, &key, job, &mut diagnostics).await;
                Finished { node, result, diagnostics }
            });
        }
    }
}

async fn run(services: &Services, key: &[u8; 32], job: Job, diagnostics: &mut Vec<Diagnostic>) -> Result<JobResult, Failed> {
    match job {
        Job::Resource(mut job) => job.resource(services, key, diagnostics).await.map(|examined| JobResult::Resource(job, examined)),
        Job::Data(job) => job.data(services, diagnostics).await.map(|value| JobResult::Data(job, value)),
        Job::Open { subject, slot, body } => {
            let value = services.ephemerals.open(&services.pool, &slot, &subject, &body.config, diagnostics).await?;
            Ok(JobResult::Open(subject, value))
        }
        Job::Destroy(job) => job.examine(services, diagnostics).await.map(|examined| JobResult::Destroy(job, examined)),
        Job::Action { subject, slot, config } => {
            let provider = services.pool.get(&slot, diagnostics).await?;
            Calls { provider: &provider, subject: &subject, diagnostics }.plan_action(&config).await.map(|()| JobResult::Action)
        }
        Job::Call(call) => {
            let result = functions::call(&services.pool, &call, diagnostics).await;
            Ok(JobResult::Call(call, result))
        }
    }
}

fn panicked(error: JoinError) -> Failure {
    let diagnostic = Diagnostic::error("engine.job", format!("a provider call failed with an internal error: {error}"));
    Failure::of(diagnostic.with_help("this is a bug in pravo; please report it"))
}
