//! What exists only to keep the released API working. Each function builds an [`Engine`] and calls
//! it.

mod adopt;
mod requests;
#[cfg(test)]
mod tests;

use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_model::front_end::{Conversation, Purpose};
use pravo_model::provider::Providers;
use pravo_model::specification::{Body, Instance, Output, Specification};
use pravo_model::state::{StateView, TransactionId};
use pravo_model::{AsConversation, AsSpecification};

pub use self::adopt::{Adoption, Foreign, adopt};
pub use self::requests::{ApplyRequest, DriftRequest, EvaluateRequest, PlanRequest, QueryRequest};
use crate::migrate::{ForeignRecord, Migration};
use crate::{Applied, DriftReport, Engine, Failure, FrontEnd, Listing, Plan, Undo, for_each_body};

/// Starts evaluations of one specification, which all see the same files.
///
/// A plan needs one evaluation, or more if it has targets or has to open ephemerals. Its apply
/// needs another.
pub trait Conversations: Send + Sync {
    /// Starts an evaluation in which nothing has been answered yet.
    ///
    /// # Errors
    /// If the evaluation cannot start.
    fn begin(&self) -> Result<Box<dyn Specification>, Failure>;
}

impl<F> Conversations for F
where
    F: Fn() -> Result<Box<dyn Specification>, Failure> + Send + Sync,
{
    fn begin(&self) -> Result<Box<dyn Specification>, Failure> {
        self()
    }
}

/// Lets the engine use an implementation of the released trait.
struct AsFrontEnd<'a>(&'a dyn Conversations);

impl AsFrontEnd<'_> {
    fn adapt(&self, purpose: &Purpose) -> Result<AsConversation, Failure> {
        AsConversation::new(self.0.begin()?, purpose)
            .map_err(|(diagnostics, sources)| Failure::new(diagnostics, sources))
    }
}

impl FrontEnd for AsFrontEnd<'_> {
    fn start(&self, purpose: &Purpose) -> Result<Box<dyn Conversation>, Failure> {
        Ok(Box::new(self.adapt(purpose)?))
    }
}

/// Computes a plan. Writes nothing.
///
/// # Errors
/// If the specification is invalid, a provider rejects it, `prevent_destroy` forbids a change, or
/// the state cannot be read.
pub async fn plan(request: PlanRequest<'_>) -> Result<Plan, Failure> {
    let PlanRequest {
        conversations,
        providers,
        state,
        options,
        policies,
        observer,
        interrupt,
    } = request;
    let front_end = AsFrontEnd(conversations);
    Engine::new(&front_end, providers)
        .with_policies(policies)
        .with_observer(observer)
        .with_interrupt(interrupt)
        .plan(state, options)
        .run()
        .await
}

/// Applies a plan in a single round. Failures of individual steps are in the result. If nothing was
/// written, there is no transaction.
///
/// # Errors
/// If nothing was started because the plan is stale or violates a policy, or because the state
/// cannot be written.
pub async fn apply(request: ApplyRequest<'_>) -> Result<Applied, Failure> {
    let ApplyRequest {
        plan,
        conversations,
        providers,
        store,
        writer,
        command,
        lock,
        observer,
        interrupt,
    } = request;
    let front_end = AsFrontEnd(conversations);
    Engine::new(&front_end, providers)
        .with_observer(observer)
        .with_interrupt(interrupt)
        .apply(plan, store, writer, &command, &lock)
        .run()
        .await
}

/// Reads the object of every record and compares the two.
///
/// # Errors
/// If the specification or the state cannot be read, or the run is interrupted. No transaction is
/// written then.
pub async fn drift(request: DriftRequest<'_>) -> Result<DriftReport, Failure> {
    let DriftRequest {
        conversations,
        providers,
        state,
        accept,
        command,
        observer,
        interrupt,
    } = request;
    Engine::new(&AsFrontEnd(conversations), providers)
        .with_observer(observer)
        .with_interrupt(interrupt)
        .drift(state, accept, &command)
        .await
}

/// Evaluates a specification without a plan, so that its fields can be read. Bodies are checked
/// against their schemas, and providers are started only for function calls.
///
/// # Errors
/// If the specification is invalid.
pub async fn evaluate(request: EvaluateRequest<'_>) -> Result<Box<dyn Specification>, Failure> {
    let front_end = AsFrontEnd(request.conversations);
    let evaluation = request.prepare(&front_end);
    let mut conversation = front_end.adapt(&evaluation.purpose())?;
    evaluation
        .run(&mut conversation, &evaluation.new_pool(), drop)
        .await?;
    Ok(conversation.into_inner())
}

/// Evaluates a field, or the whole specification, and marks its sensitive parts.
///
/// # Errors
/// If the specification is invalid.
pub async fn output(request: EvaluateRequest<'_>, path: Option<&str>) -> Result<Output, Failure> {
    let front_end = AsFrontEnd(request.conversations);
    request.prepare(&front_end).output(path).await
}

/// A specification that its providers accept.
#[non_exhaustive]
pub struct Validated {
    /// The evaluated specification.
    pub specification: Box<dyn Specification>,
    /// The providers' warnings.
    pub warnings: Vec<Diagnostic>,
}

/// Evaluates a specification, and has the providers check their configurations and every resource
/// and action.
///
/// # Errors
/// If the specification is invalid or a provider rejects it.
pub async fn validate(request: EvaluateRequest<'_>) -> Result<Validated, Failure> {
    let front_end = AsFrontEnd(request.conversations);
    let evaluation = request.prepare(&front_end);
    let mut conversation = front_end.adapt(&evaluation.purpose())?;
    let warnings = evaluation.run_validation(&mut conversation).await?;
    Ok(Validated {
        specification: conversation.into_inner(),
        warnings,
    })
}

/// The provider instances, as far as the specification can be evaluated. Its errors are left for
/// the plan to report.
pub async fn instances(request: EvaluateRequest<'_>) -> Vec<Instance> {
    let front_end = AsFrontEnd(request.conversations);
    request.prepare(&front_end).instances().await
}

/// Passes every body of a specification to `each`. All answers are unknown: neither the state nor a
/// provider is consulted.
///
/// # Errors
/// If the specification is invalid.
pub fn bodies(
    conversations: &dyn Conversations,
    each: impl FnMut(Body) + Send,
) -> Result<(), Failure> {
    for_each_body(&AsFrontEnd(conversations), each)
}

/// Lists the objects of a resource type.
///
/// # Errors
/// If the specification is invalid, there is not exactly one instance that can list the type, or
/// the provider fails.
pub async fn query(request: QueryRequest<'_>) -> Result<Listing, Failure> {
    let QueryRequest {
        conversations,
        providers,
        state,
        type_name,
        instance,
        list,
    } = request;
    Engine::new(&AsFrontEnd(conversations), providers)
        .query(state, type_name, instance, list)
        .await
}

/// Converts foreign records into records, which their providers upgrade. Writes nothing.
///
/// # Errors
/// If the specification is invalid or the state cannot be read. A problem with a single record is
/// reported as its [`Fate`](crate::migrate::Fate).
pub async fn migrate(
    conversations: &dyn Conversations,
    providers: Arc<dyn Providers>,
    state: &dyn StateView,
    foreign: &[ForeignRecord],
) -> Result<Migration, Failure> {
    Engine::new(&AsFrontEnd(conversations), providers)
        .migrate(state, foreign)
        .await
}

impl Undo {
    /// Prepares a rollback to the state before transaction `first`. Providers are configured from
    /// the current specification. Call [`Undo::close`] at the end.
    ///
    /// # Errors
    /// If the specification or the history cannot be read.
    pub async fn prepare(
        today: &dyn Conversations,
        providers: Arc<dyn Providers>,
        state: &dyn StateView,
        first: TransactionId,
    ) -> Result<Self, Failure> {
        Engine::new(&AsFrontEnd(today), providers)
            .prepare_undo(state, first, &[])
            .await
    }
}

impl Conversations for Undo {
    fn begin(&self) -> Result<Box<dyn Specification>, Failure> {
        Ok(Box::new(AsSpecification::new(
            self.replay.clone(),
            self.replay.settings().into(),
        )))
    }
}
