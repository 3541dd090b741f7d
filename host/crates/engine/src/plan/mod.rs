//! Planning.
//!
//! The `planner` holds the conversation and builds a `draft`, whose `graph` has a node for each address. A node passes these stages:
//!
//! 1. `moves` finds its record, and it waits for its dependencies.
//! 2. `dispatch` settles it at once if `decide` says that the record stands. Otherwise it queues one of the `jobs`.
//! 3. `examine` makes the provider's calls.
//! 4. `integrate` derives the action.
//!
//! Once every node is decided, `finish` orders the actions into steps. The result is in `data`, and its encoding in `file`.

mod cycle;
mod data;
mod decide;
mod destroy;
mod dispatch;
mod draft;
mod examine;
mod file;
mod finish;
mod graph;
mod imports;
mod integrate;
mod jobs;
mod moves;
mod named;
mod needed;
mod node;
mod planner;
mod prior;
mod provenance;
mod publication;
mod recovery;
mod report;
mod round;
mod scope;
mod stored_value;
mod surveyed;
mod triggers;
mod withheld;

use std::collections::BTreeSet;

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::specification::{Demand, Output, Specification};

pub(crate) use cycle::through as cycle_through;
pub(crate) use data::{Basis, Content, Step, StepTarget, Work};
pub use data::{Plan, Violation};
pub use file::PlanFileError;
pub(crate) use finish::abandoned;
pub(crate) use graph::Graph;
pub use provenance::{Place, Provenance};
pub use publication::{PUBLISH, PUBLISHED, Publication, PublishAction, PublishedChange};
pub(crate) use round::Round;
pub(crate) use scope::{Edges, dependents};

use self::dispatch::invocations::PlannedInvocation;
use self::planner::{Halt, Planner};
use self::surveyed::{Surveyed, resolve_aliases};
use crate::front_end::conversation::{Batch, overlap};
use crate::providers::diagnostics::locate;
use crate::providers::instances::stored;
use crate::providers::services::Services;
use crate::run::failure::Failure;
use crate::run::request::PlanRequest;
use crate::secrets::ConfiguredSecrets;

/// Plans: finds out what is to be done, and writes nothing.
///
/// # Errors
/// Whatever refuses the plan: a broken specification, a provider that rejects it, `prevent_destroy`, a state that cannot be read.
pub async fn plan(request: PlanRequest<'_>) -> Result<Plan, Failure> {
    plan_round(request, Round::default()).await
}

/// Plans, and looks for the objects of some provider instances, resources or groups where their providers point now, whatever location
/// their records have.
///
/// # Errors
/// As for [`plan`].
pub async fn plan_relocating(request: PlanRequest<'_>, relocate: &[Address]) -> Result<Plan, Failure> {
    plan_round(request, Round { relocate, remaining: None }).await
}

/// Like [`plan_relocating`], and a plan of the whole specification includes the changes of the published values. `publishes` says
/// whether the specification has a [`PUBLISH`], and `published` is what the state holds.
///
/// # Errors
/// As for [`plan`], and if a value to publish is incomplete.
pub async fn plan_publishing(request: PlanRequest<'_>, relocate: &[Address], publishes: bool, published: Option<&Output>) -> Result<Plan, Failure> {
    let options = &request.options;
    let is_whole = !options.is_limited() && options.invoke.is_empty() && options.import.is_none();
    let publishing = is_whole.then_some(Publishing { evaluates: publishes && !options.destroy, published });
    plan_with(request, Round { relocate, remaining: None }, publishing).await
}

/// How a plan treats published values.
#[derive(Clone, Copy)]
struct Publishing<'a> {
    /// Otherwise all are removed.
    evaluates: bool,
    published: Option<&'a Output>,
}

pub(crate) async fn plan_round(request: PlanRequest<'_>, round: Round<'_>) -> Result<Plan, Failure> {
    plan_with(request, round, None).await
}

async fn plan_with(request: PlanRequest<'_>, round: Round<'_>, publishing: Option<Publishing<'_>>) -> Result<Plan, Failure> {
    if request.options.destroy && !request.options.invoke.is_empty() {
        return Err(Failure::of(Diagnostic::error("plan.action", "--invoke runs actions and nothing else: it cannot be part of a destroy")));
    }
    request.providers.set_project(request.state.project_id());
    let services = Services::new(&request.providers, &request.observer);
    let planned = planned(&request, round, publishing, &services).await;
    let warnings = services.ephemerals.close().await;
    let mut plan = planned?;
    plan.document.warnings.extend(warnings);
    if round.remaining.is_none() {
        plan.document.warnings.extend(stored::exposure_warning(&stored::exposed(&*request.providers, request.state)?));
    }
    plan.judge(request.policies);
    Ok(plan)
}

async fn planned(
    request: &PlanRequest<'_>,
    round: Round<'_>,
    publishing: Option<Publishing<'_>>,
    services: &std::sync::Arc<Services>,
) -> Result<Plan, Failure> {
    let publishes = publishing.is_some_and(|publishing| publishing.evaluates);
    let mut needed = BTreeSet::new();
    loop {
        let mut specification = request.conversations.begin()?;
        if publishes {
            specification.want_output(Some(PUBLISH)).map_err(|errors| Failure::new(errors, specification.sources().clone()))?;
        }
        let settings = specification.settings().clone();
        // The state is read while the first batch is evaluated.
        let is_whole = !request.options.is_limited() && !request.options.destroy;
        let (planner, ahead) = overlap(is_whole.then_some(specification.as_mut()), || Planner::new(request, round, services, &settings));
        let mut planner = planner?;
        planner.dispatcher.ephemerals.addresses = needed;
        planner.secrets = (publishes || !request.options.tags.is_empty()).then(ConfiguredSecrets::default);
        let invocations = match decide_all(request, services, &mut planner, &mut specification, ahead).await {
            Ok(invocations) => invocations,
            Err(Halt::Failed(failure)) => return Err(located(failure, specification.as_ref())),
            Err(Halt::Restart) => {
                planner.dispatcher.jobs.abandon().await?;
                needed = planner.dispatcher.ephemerals.addresses;
                continue;
            }
        };
        let (inputs, secrets) = (specification.inputs(), planner.secrets.take().unwrap_or_default());
        let values = publishes.then(|| values_to_publish(specification.as_mut(), &secrets)).transpose()?;
        let mut plan = finish::finish(planner, invocations).map_err(|failure| located(failure, specification.as_ref()))?;
        locate(&mut plan.document.warnings, specification.as_ref());
        locate(&mut plan.blocked, specification.as_ref());
        plan.content.inputs = inputs;
        plan.targets = resolve_aliases(&request.options.targets, &Edges::new(), specification.as_ref());
        plan.content.tags.clone_from(&request.options.tags);
        let is_secret = |tag: &&String| {
            tag.split_once('=').is_some_and(|(_, value)| secrets.overlap(value) || withheld::may_be_withheld(specification.sources(), value))
        };
        plan.content.secret_tags = request.options.tags.iter().filter(is_secret).cloned().collect();
        plan.content.publication = publishing.map(|publishing| Publication::between(publishing.published, values.as_ref()));
        plan.sources = specification.sources().clone();
        tracing::debug!(graph = %plan.document.graph, changes = plan.document.changes.len(), "planned");
        // Freeing a large one takes a while, and nobody has to wait for it.
        let _ = std::thread::Builder::new().spawn(move || drop(specification));
        return Ok(plan);
    }
}

fn values_to_publish(specification: &mut dyn Specification, secrets: &ConfiguredSecrets) -> Result<Output, Failure> {
    let mut values = specification.output(Some(PUBLISH)).map_err(|errors| Failure::new(errors, specification.sources().clone()))?;
    secrets.mark(&mut values);
    Ok(values)
}

/// Decides every address in the specification and in the state; returns the actions that are to run.
async fn decide_all(
    request: &PlanRequest<'_>,
    services: &Services,
    planner: &mut Planner<'_>,
    specification: &mut Box<dyn Specification>,
    ahead: Option<Batch>,
) -> Result<Vec<PlannedInvocation>, Halt> {
    let options = &request.options;
    let round = planner.dispatcher.rules.round;
    if options.destroy {
        destroy::destroy(request, services, planner, specification).await?;
        return Ok(Vec::new());
    }
    if options.is_limited() {
        let targeted = Demand::Part { targets: options.targets.clone(), excludes: options.excludes.clone() };
        // A further round has the scope of the first.
        if round.remaining.is_none() {
            specification.demand(targeted.clone());
            let surveyed = Surveyed::read(request, services, specification.as_mut()).await?;
            planner.dispatcher.scope = Some(surveyed.scope(&planner.draft.prior, options, specification.as_ref())?);
            *specification = request.conversations.begin()?;
        }
        specification.demand(targeted);
    }
    // Kept records are decided first, since bodies may wait for them.
    options.departures.keep.iter().for_each(|address| planner.plan_deletion(address, false));
    planner.run(specification.as_mut(), ahead).await?;
    named::check_forgotten(&mut planner.draft, &options.departures);
    planner.dispatcher.check_retyped(&mut planner.draft);
    planner.plan_orphans();
    let invocations = planner.dispatcher.plan_invocations(&mut planner.draft, specification.as_ref());
    if planner.dispatcher.ephemerals.grew {
        return Err(Halt::Restart);
    }
    planner.wait_for_all().await?;
    planner.draft.report.errors.extend(named::check_options(&planner.draft.graph, options, specification.as_ref()));
    planner.draft.report.errors.extend(named::check_relocated(&planner.draft.graph, round));
    planner.draft.report.check()?;
    Ok(invocations)
}

/// Adds source positions to a failure.
fn located(mut failure: Failure, specification: &dyn Specification) -> Failure {
    locate(&mut failure.diagnostics, specification);
    failure.sources = specification.sources().clone();
    failure
}
