//! Combines concurrent reads and plans of a `bulk` type into a single provider call.
//!
//! Each request gets its own reply. A failed call fails every request in it, which is why a type
//! has to opt in. Requests for other types pass through one at a time.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use async_trait::async_trait;
use pravo_diag::Message;
use pravo_model::provider::ObservedApply;
use pravo_model::provider::*;
use pravo_model::schema::ProviderSchema;
use pravo_model::setting_origins::SettingOrigins;
use pravo_model::{Address, Path, Value};
use tokio::sync::oneshot;

/// How long the first request of a batch waits for others, and how often it waits again while more
/// keep arriving. The timer rounds up to the next millisecond.
const GATHER: Duration = Duration::from_millis(2);
const GATHER_ROUNDS: usize = 50;

/// A small batch waits less, because waiting would otherwise be a large part of a small run.
const SMALL_BATCH: usize = 16;
const GATHER_SMALL: Duration = Duration::from_micros(500);

/// The number of requests that count as one call towards the parallelism.
pub(crate) const PER_CALL: usize = 100;

/// The approximate size of the values in one call. The response may be several times larger, and
/// has to fit within the transfer limit.
const CALL_BYTES: usize = 2 << 20;

trait EncodedSize {
    /// Its approximate encoded size.
    fn bytes(&self) -> usize;
}

impl EncodedSize for Value {
    fn bytes(&self) -> usize {
        8 + match self {
            Value::String(text) => text.len(),
            Value::List(elements) => elements.iter().map(Value::bytes).sum(),
            Value::Map(entries) => entries
                .iter()
                .map(|(name, value)| name.len() + value.bytes())
                .sum(),
            _ => 0,
        }
    }
}

impl EncodedSize for CurrentObject {
    fn bytes(&self) -> usize {
        self.value.bytes() + self.private.len()
    }
}

impl EncodedSize for PlanRequest {
    fn bytes(&self) -> usize {
        // A deletion has only a prior object.
        self.proposed.bytes().max(self.prior.bytes()) + self.config.bytes() + self.private.len()
    }
}

type Requests<Q, A> = Vec<(Q, oneshot::Sender<Called<A>>)>;

/// The requests for one operation that are waiting for others, by type.
struct Batcher<Q, A> {
    waiting: Mutex<HashMap<String, Requests<Q, A>>>,
}

impl<Q: Clone + EncodedSize, A> Batcher<Q, A> {
    fn new() -> Self {
        Self {
            waiting: Mutex::new(HashMap::new()),
        }
    }

    /// Sends a request together with any others that arrive shortly after it. The first of them
    /// makes the call.
    ///
    /// Every request gets its reply through its own channel, the first one too. If the first
    /// request is dropped, the others of its batch fail as cancelled.
    async fn ask<F>(&self, type_name: &str, request: &Q, call: impl Fn(Vec<Q>) -> F) -> Called<A>
    where
        F: Future<Output = Result<Vec<Reply<A>>, ProviderFailure>>,
    {
        let (sender, receiver) = oneshot::channel();
        let is_first = {
            let mut waiting = self.waiting.lock().unwrap_or_else(PoisonError::into_inner);
            let list = waiting.entry(type_name.to_owned()).or_default();
            list.push((request.clone(), sender));
            list.len() == 1
        };
        if is_first {
            // If this future is dropped before it makes the call, the other requests must not wait
            // forever.
            let guard = BatchGuard {
                batcher: self,
                type_name,
            };
            guard.fill().await;
            let list = guard.take();
            // From here on, a list under this name belongs to the next batch.
            std::mem::forget(guard);
            futures::future::join_all(
                split(list)
                    .into_iter()
                    .map(|part| deliver(type_name, part, &call)),
            )
            .await;
        }
        receiver.await.unwrap_or_else(|_| {
            Err(failure(
                FailureKind::Cancelled,
                format!("{type_name}: the batch that contained this request was cancelled"),
            ))
        })
    }
}

/// Splits a batch into calls of about [`CALL_BYTES`] each.
fn split<Q: EncodedSize, A>(list: Requests<Q, A>) -> Vec<Requests<Q, A>> {
    let mut parts = Vec::new();
    let mut part = Vec::new();
    let mut bytes = 0;
    for waiting in list {
        if bytes >= CALL_BYTES {
            parts.push(std::mem::take(&mut part));
            bytes = 0;
        }
        bytes += waiting.0.bytes();
        part.push(waiting);
    }
    parts.push(part);
    parts
}

/// Makes one call, and passes each request its reply.
async fn deliver<Q, A, F>(type_name: &str, list: Requests<Q, A>, call: impl Fn(Vec<Q>) -> F)
where
    F: Future<Output = Result<Vec<Reply<A>>, ProviderFailure>>,
{
    let (requests, senders): (Vec<Q>, Vec<_>) = list.into_iter().unzip();
    let count = requests.len();
    let answers: Vec<Called<A>> = match call(requests).await {
        Ok(replies) if replies.len() == count => replies.into_iter().map(Ok).collect(),
        Ok(replies) => {
            let message = format!(
                "{type_name}: the provider was asked for {count} objects but returned {}",
                replies.len()
            );
            (0..count)
                .map(|_| Err(failure(FailureKind::Invalid, message.clone())))
                .collect()
        }
        Err(failed) => (0..count).map(|_| Err(failed.clone())).collect(),
    };
    for (sender, answer) in senders.into_iter().zip(answers) {
        // The caller may have been cancelled in the meantime.
        let _ = sender.send(answer);
    }
}

/// Owns the batch on behalf of its first request. The batch is either taken once or dropped with
/// the guard.
struct BatchGuard<'g, Q, A> {
    batcher: &'g Batcher<Q, A>,
    type_name: &'g str,
}

impl<Q, A> BatchGuard<'_, Q, A> {
    /// Waits until the list stops growing.
    async fn fill(&self) {
        let length = || {
            self.batcher
                .waiting
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .get(self.type_name)
                .map(Vec::len)
        };
        for _ in 0..GATHER_ROUNDS {
            let before = length();
            tokio::time::sleep(if before < Some(SMALL_BATCH) {
                GATHER_SMALL
            } else {
                GATHER
            })
            .await;
            if length() == before {
                break;
            }
        }
    }

    fn take(&self) -> Requests<Q, A> {
        self.batcher
            .waiting
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .remove(self.type_name)
            .unwrap_or_default()
    }
}

impl<Q, A> Drop for BatchGuard<'_, Q, A> {
    fn drop(&mut self) {
        drop(self.take());
    }
}

fn failure(kind: FailureKind, message: String) -> ProviderFailure {
    ProviderFailure {
        kind,
        message: message.into(),
        detail: Message::default(),
    }
}

/// Wraps a provider that has `bulk` types, and batches the reads and plans of those types.
pub(crate) struct BatchingProvider {
    provider: Arc<dyn Provider>,
    batches: Arc<Batches>,
}

/// What the calls about different addresses share.
struct Batches {
    provider: Arc<dyn Provider>,
    schema: Arc<ProviderSchema>,
    reads: Batcher<CurrentObject, CurrentObject>,
    plans: Batcher<PlanRequest, ObservedPlan>,
}

impl BatchingProvider {
    /// Adds batching to a provider. Returns it unchanged if it has no `bulk` types.
    pub(crate) fn wrap(
        provider: Arc<dyn Provider>,
        schema: &Arc<ProviderSchema>,
    ) -> Arc<dyn Provider> {
        if !schema.resources.values().any(|resource| resource.bulk) {
            return provider;
        }
        let batches = Arc::new(Batches {
            provider: Arc::clone(&provider),
            schema: Arc::clone(schema),
            reads: Batcher::new(),
            plans: Batcher::new(),
        });
        Arc::new(Self { provider, batches })
    }

    fn is_bulk(&self, type_name: &str) -> bool {
        self.batches
            .schema
            .resources
            .get(type_name)
            .is_some_and(|resource| resource.bulk)
    }
}

#[deny(clippy::missing_trait_methods)]
#[async_trait]
impl Provider for BatchingProvider {
    fn call_facts(&self) -> CallFacts {
        self.provider.call_facts()
    }

    fn concurrency(&self, kind: CallKind) -> Option<usize> {
        self.provider.concurrency(kind)
    }

    fn warm_up(&self, config: &Value) {
        self.provider.warm_up(config);
    }

    fn set_instances(&self, instances: InstanceAddresses) {
        self.provider.set_instances(instances);
    }

    fn query_files(&self, queries: &[FileQuery]) -> Option<InputFiles> {
        self.provider.query_files(queries)
    }

    fn mark_sensitive(&self, config: &Value, paths: &[Path]) {
        self.provider.mark_sensitive(config, paths);
    }

    fn set_origins(&self, config: &Value, origins: &SettingOrigins) {
        self.provider.set_origins(config, origins);
    }

    fn announce_config(&self, config: &Value) {
        self.provider.announce_config(config);
    }

    fn for_address(&self, address: &Address) -> Option<Arc<dyn Provider>> {
        Some(Arc::new(Self {
            provider: self.provider.for_address(address)?,
            batches: Arc::clone(&self.batches),
        }))
    }

    async fn read(
        &self,
        type_name: &str,
        objects: &[CurrentObject],
    ) -> Result<Vec<Reply<CurrentObject>>, ProviderFailure> {
        match objects {
            [object] if self.is_bulk(type_name) => {
                let call = |objects: Vec<CurrentObject>| async move {
                    self.batches.provider.read(type_name, &objects).await
                };
                Ok(vec![self.batches.reads.ask(type_name, object, call).await?])
            }
            objects => self.provider.read(type_name, objects).await,
        }
    }

    async fn plan(
        &self,
        type_name: &str,
        requests: &[PlanRequest],
    ) -> Result<Vec<Reply<PlannedObject>>, ProviderFailure> {
        self.provider.plan(type_name, requests).await
    }

    async fn plan_observed(
        &self,
        type_name: &str,
        requests: &[PlanRequest],
    ) -> Result<Vec<Reply<ObservedPlan>>, ProviderFailure> {
        match requests {
            [request] if self.is_bulk(type_name) => {
                let call = |requests: Vec<PlanRequest>| async move {
                    self.batches
                        .provider
                        .plan_observed(type_name, &requests)
                        .await
                };
                Ok(vec![
                    self.batches.plans.ask(type_name, request, call).await?,
                ])
            }
            requests => self.provider.plan_observed(type_name, requests).await,
        }
    }

    async fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        self.provider.schema().await
    }

    async fn validate(&self, subject: Subject<'_>, config: &Value) -> Called<()> {
        self.provider.validate(subject, config).await
    }

    async fn configure(&self, config: &Value) -> Called<()> {
        self.provider.configure(config).await
    }

    async fn upgrade(&self, stored: &StoredObject) -> Called<Value> {
        self.provider.upgrade(stored).await
    }

    async fn apply(
        &self,
        type_name: &str,
        request: &ApplyRequest,
        progress: Progress,
    ) -> Called<CurrentObject> {
        self.provider.apply(type_name, request, progress).await
    }

    async fn apply_observed(
        &self,
        type_name: &str,
        request: &ApplyRequest,
        progress: Progress,
    ) -> Result<ObservedApply, ProviderFailure> {
        self.provider
            .apply_observed(type_name, request, progress)
            .await
    }

    async fn move_state(&self, type_name: &str, source: &MoveRequest) -> Called<CurrentObject> {
        self.provider.move_state(type_name, source).await
    }

    async fn import(&self, type_name: &str, id: &str) -> Called<CurrentObject> {
        self.provider.import(type_name, id).await
    }

    async fn list(&self, type_name: &str, request: &ListRequest) -> Called<Vec<ListedObject>> {
        self.provider.list(type_name, request).await
    }

    async fn read_data(&self, type_name: &str, config: &Value) -> Called<Value> {
        self.provider.read_data(type_name, config).await
    }

    async fn open(&self, type_name: &str, config: &Value) -> Called<OpenedEphemeral> {
        self.provider.open(type_name, config).await
    }

    async fn renew(&self, type_name: &str, private: &[u8]) -> Called<OpenedEphemeral> {
        self.provider.renew(type_name, private).await
    }

    async fn close(&self, type_name: &str, private: &[u8]) -> Called<()> {
        self.provider.close(type_name, private).await
    }

    async fn call_function(&self, name: &str, arguments: &[Value]) -> Called<Value> {
        self.provider.call_function(name, arguments).await
    }

    async fn account(&self) -> Called<Option<String>> {
        self.provider.account().await
    }

    async fn import_identity(&self, type_name: &str, identity: &Value) -> Called<CurrentObject> {
        self.provider.import_identity(type_name, identity).await
    }

    async fn generate_config(&self, type_name: &str, object: &Value) -> Called<Option<Value>> {
        self.provider.generate_config(type_name, object).await
    }

    async fn validate_action(&self, type_name: &str, config: &Value) -> Called<()> {
        self.provider.validate_action(type_name, config).await
    }

    async fn plan_action(&self, type_name: &str, config: &Value) -> Called<()> {
        self.provider.plan_action(type_name, config).await
    }

    async fn invoke_action(
        &self,
        type_name: &str,
        config: &Value,
        progress: Progress,
    ) -> Called<()> {
        self.provider
            .invoke_action(type_name, config, progress)
            .await
    }

    async fn stop(&self) {
        self.provider.stop().await;
    }

    async fn shutdown(&self) {
        self.provider.shutdown().await;
    }
}
