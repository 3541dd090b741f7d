//! Computes a plan.
//!
//! The `planner` holds the conversation and builds a `draft`, whose `graph` has a node for each
//! address. A node goes through these stages:
//!
//! 1. `moves` finds its record, and it waits for its dependencies.
//! 2. `dispatch` settles it at once if `decide` finds it unchanged. Otherwise it queues one of the
//!    `jobs`.
//! 3. `examine` calls the provider.
//! 4. `integrate` derives the change.
//!
//! Once every node is decided, `finish` orders the changes into steps.
//!
//! | Question | Module |
//! | --- | --- |
//! | What does a plan contain, and how is it saved? | `data`, `file`, `stored_value` |
//! | Which state may a saved plan be applied to? | `provenance` |
//! | Which secrets stay out of a plan file? | `withheld` |
//! | Which addresses do `--target` and `--exclude` select? | `scope`, `surveyed` |
//! | When is a data source answered from its record? | `reuse` |
//! | What happens to the intents of a killed run? | `recovery` |
//! | When does a record move without `$from`? | `implied_moves`, `canonical`, `unplanned` |
//! | Which settings does a deletion use, and when is an object kept? | `deletion_settings`, `examine` |
//! | What do the rules of a block forget or refuse? | `block_rules` |
//! | Why is a resource replaced along with another? | `triggers` |
//! | What is left for the next round of an apply? | `round` |
//! | How do the published values change? | `publication` |
//! | How is a destroy planned? | `destroy` |

mod block_rules;
mod canonical;
mod cycle;
mod data;
mod decide;
mod deletion_settings;
mod destroy;
mod dispatch;
mod draft;
mod examine;
mod file;
mod finish;
mod graph;
mod implied_moves;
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
mod reuse;
mod round;
mod scope;
mod stored_value;
mod surveyed;
mod triggers;
mod unplanned;
mod withheld;

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_model::Address;
use pravo_model::front_end::{Conversation, Purpose};
use pravo_model::specification::{Demand, Output};
use pravo_model::state::{StateView, Timestamp};

pub(crate) use cycle::through as cycle_through;
pub(crate) use data::{Basis, Content, Step, StepTarget, Work};
pub use data::{Plan, Violation};
pub(crate) use deletion_settings::configured as configured_deletion_settings;
pub use file::PlanFileError;
pub(crate) use finish::abandoned;
pub(crate) use graph::Graph;
pub use provenance::{Place, Provenance};
pub use publication::{PUBLISH, PUBLISHED, Publication, PublishAction, PublishedChange};
pub(crate) use scope::{Edges, dependents};

use self::dispatch::invocations::PlannedInvocation;
use self::implied_moves::ImpliedMoves;
use self::planner::{Halt, Planner};
use self::round::{Remaining, Round};
use self::scope::Scope;
use self::surveyed::{Surveyed, resolve_aliases};
use crate::front_end::as_of;
use crate::front_end::conversation::{Advanced, overlap, read_output};
use crate::providers::consent::Consent;
use crate::providers::diagnostics::locate;
use crate::providers::instances::stored;
use crate::providers::services::Services;
use crate::run::engine::Engine;
use crate::run::failure::Failure;
use crate::run::options::PlanOptions;
use crate::secrets::ConfiguredSecrets;

/// A plan that is about to be computed.
#[must_use]
pub struct PlanRun<'a> {
    engine: Engine<'a>,
    state: &'a dyn StateView,
    options: PlanOptions,
    round: Round<'a>,
    /// When the first round was started.
    planned_at: Timestamp,
    /// `None` if the plan leaves the published values alone.
    publishing: Option<Publishing<'a>>,
}

/// How a plan treats published values.
#[derive(Clone, Copy)]
struct Publishing<'a> {
    /// Whether the new values are evaluated. If not, all values are removed.
    evaluates: bool,
    published: Option<&'a Output>,
}

impl<'a> Engine<'a> {
    /// Prepares a plan. Planning writes nothing.
    pub fn plan(&self, state: &'a dyn StateView, options: PlanOptions) -> PlanRun<'a> {
        PlanRun {
            engine: self.clone(),
            state,
            planned_at: options.now,
            options,
            round: Round::default(),
            publishing: None,
        }
    }
}

impl<'a> PlanRun<'a> {
    /// `--relocate`: looks for the objects of these provider instances, resources or groups at the
    /// location that their providers point to now, regardless of the location in their records.
    pub fn relocating(mut self, addresses: &'a [Address]) -> Self {
        self.round.relocate = addresses;
        self
    }

    /// Allows the plan to take over objects and fields from others.
    pub fn with_consent(mut self, consent: Consent) -> Self {
        self.round.consent = consent;
        self
    }

    /// Includes the changes to published values, provided that the plan covers the whole
    /// specification. `publishes` is whether the specification has a [`PUBLISH`] field, and
    /// `published` is what the state holds.
    pub fn publishing(self, publishes: bool, published: Option<&'a Output>) -> Self {
        let options = &self.options;
        let is_whole =
            !options.is_limited() && options.invoke.is_empty() && options.import.is_none();
        Self {
            publishing: is_whole.then_some(Publishing {
                evaluates: publishes && !options.destroy,
                published,
            }),
            ..self
        }
    }

    /// Plans only the work that the previous round of an apply has left.
    pub(crate) fn following(self, remaining: &'a Remaining, planned_at: Timestamp) -> Self {
        Self {
            round: Round {
                relocate: &remaining.relocate,
                consent: remaining.consent,
                remaining: Some(remaining),
            },
            planned_at,
            ..self
        }
    }

    /// Computes the plan.
    ///
    /// # Errors
    /// If the specification is invalid, a provider rejects it, `prevent_destroy` forbids a change,
    /// the state cannot be read, or a value to publish is incomplete.
    pub async fn run(self) -> Result<Plan, Failure> {
        if self.options.destroy && !self.options.invoke.is_empty() {
            return Err(Failure::of(Diagnostic::error(
                "plan.action",
                "--invoke only runs actions, so it cannot be combined with a destroy",
            )));
        }
        self.engine.providers.set_project(self.state.project_id());
        let services = Services::new(&self.engine.providers, &self.engine.observer);
        services.pool.load_known_attributes(self.state)?;
        let planned = planned(&self, &services).await;
        let warnings = services.ephemerals.close().await;
        let mut plan = planned?;
        plan.traffic = services.pool.traffic();
        plan.document.warnings.extend(warnings);
        if self.round.remaining.is_none() {
            plan.document
                .warnings
                .extend(stored::exposure_warning(&stored::exposed(
                    &*self.engine.providers,
                    self.state,
                )?));
        }
        plan.judge(self.engine.policies);
        Ok(plan)
    }

    fn publishes(&self) -> bool {
        self.publishing
            .is_some_and(|publishing| publishing.evaluates)
    }

    /// Whether a survey has to resolve `--target` and `--exclude` first. A further round reuses the
    /// scope of the first.
    fn needs_scope(&self) -> bool {
        self.options.is_limited() && self.round.remaining.is_none()
    }

    fn demand(&self) -> Demand {
        match &self.options {
            options if options.destroy => Demand::Meta,
            options if options.is_limited() => Demand::Part {
                targets: options.targets.clone(),
                excludes: options.excludes.clone(),
            },
            _ => Demand::All,
        }
    }

    /// The purpose of the first conversation. If that is a survey for the scope, another
    /// conversation follows.
    fn first_purpose(&self) -> Purpose {
        if self.options.destroy || self.needs_scope() {
            return as_of(self.planned_at, Purpose::inspect(self.demand()));
        }
        self.provisioning()
    }

    fn provisioning(&self) -> Purpose {
        let purpose = as_of(self.planned_at, Purpose::provision(self.demand()));
        if self.publishes() {
            purpose.with_output(Some(PUBLISH))
        } else {
            purpose
        }
    }
}

async fn planned(request: &PlanRun<'_>, services: &Arc<Services>) -> Result<Plan, Failure> {
    let publishes = request.publishes();
    // What one pass leaves to the next.
    let (mut needed, mut due, mut implied, mut scope) = (
        BTreeSet::new(),
        HashSet::new(),
        ImpliedMoves::default(),
        None,
    );
    loop {
        let mut specification = request.engine.front_end.start(&request.first_purpose())?;
        let settings = specification.settings();
        // The state is read while the first batch is evaluated.
        let is_whole = !request.options.is_limited() && !request.options.destroy;
        let (planner, ahead) = overlap(is_whole.then_some(specification.as_mut()), || {
            Planner::new(request, services, settings)
        });
        let mut planner = planner?;
        (
            planner.dispatcher.ephemerals.addresses,
            planner.dispatcher.reuse.due,
        ) = (needed, due);
        planner.draft.prior.readdress(&implied.origins);
        planner.secrets =
            (publishes || !request.options.tags.is_empty()).then(ConfiguredSecrets::default);
        let invocations = match decide_all(
            request,
            services,
            &mut planner,
            &mut specification,
            ahead,
            &mut scope,
        )
        .await
        {
            Ok(invocations) => invocations,
            Err(Halt::Failed(failure)) => return Err(located(failure, specification.as_ref())),
            Err(Halt::Restart) => {
                planner.dispatcher.jobs.abandon().await?;
                (needed, due) = (
                    planner.dispatcher.ephemerals.addresses,
                    planner.dispatcher.reuse.due,
                );
                continue;
            }
        };
        // `pravo import` changes no other record.
        if request.options.import.is_none() {
            let moved = implied
                .extend(&mut planner.draft, &planner.dispatcher)
                .map_err(Failure::of)?;
            if !moved.is_empty() {
                moved
                    .iter()
                    .for_each(|address| services.forget_read(address));
                (needed, due) = (
                    planner.dispatcher.ephemerals.addresses,
                    planner.dispatcher.reuse.due,
                );
                continue;
            }
        }
        let secrets = planner.secrets.take().unwrap_or_default();
        let values = publishes
            .then(|| values_to_publish(specification.as_mut(), &secrets))
            .transpose()?;
        // Only now has the evaluation read all its files.
        let inputs = specification.inputs().hashes();
        let mut plan = finish::finish(planner, invocations)
            .map_err(|failure| located(failure, specification.as_ref()))?;
        locate(&mut plan.document.warnings, specification.locator());
        locate(&mut plan.blocked, specification.locator());
        (plan.content.inputs, plan.content.planned_at) = (inputs, Some(request.planned_at));
        plan.targets = resolve_aliases(
            &request.options.targets,
            &Edges::new(),
            specification.locator(),
        );
        plan.content.tags.clone_from(&request.options.tags);
        let is_secret = |tag: &&String| {
            tag.split_once('=').is_some_and(|(_, value)| {
                secrets.overlap(value) || withheld::may_be_withheld(specification.sources(), value)
            })
        };
        plan.content.secret_tags = request
            .options
            .tags
            .iter()
            .filter(is_secret)
            .cloned()
            .collect();
        plan.content.publication = request
            .publishing
            .map(|publishing| Publication::between(publishing.published, values.as_ref()));
        plan.sources = specification.sources().clone();
        tracing::debug!(graph = %plan.document.graph, changes = plan.document.changes.len(), "planned");
        // Freeing a large evaluation takes a while, and nothing has to wait for it.
        let _ = std::thread::Builder::new().spawn(move || drop(specification));
        return Ok(plan);
    }
}

fn values_to_publish(
    specification: &mut dyn Conversation,
    secrets: &ConfiguredSecrets,
) -> Result<Output, Failure> {
    let mut values = read_output(specification, Some(PUBLISH))?;
    secrets.mark(&mut values);
    Ok(values)
}

/// Decides every address in the specification and the state. Returns the actions to invoke. `scope`
/// is surveyed only once, while the records still have the addresses that the operator knows.
async fn decide_all(
    request: &PlanRun<'_>,
    services: &Services,
    planner: &mut Planner<'_>,
    specification: &mut Box<dyn Conversation>,
    ahead: Option<Advanced>,
    scope: &mut Option<Scope>,
) -> Result<Vec<PlannedInvocation>, Halt> {
    let options = &request.options;
    if options.destroy {
        destroy::destroy(request, services, planner, specification).await?;
        return Ok(Vec::new());
    }
    if request.needs_scope() {
        if scope.is_none() {
            let surveyed = Surveyed::read(request, services, specification.as_mut()).await?;
            *scope =
                Some(surveyed.scope(&planner.draft.prior, options, specification.locator())?);
        }
        planner.dispatcher.scope.clone_from(scope);
        *specification = request.engine.front_end.start(&request.provisioning())?;
    }
    // Kept records are decided first, since bodies may wait for them.
    options
        .departures
        .keep
        .iter()
        .for_each(|address| planner.plan_deletion(address, false, None));
    planner.run(specification.as_mut(), ahead).await?;
    named::check_forgotten(&mut planner.draft, &options.departures);
    planner.dispatcher.check_retyped(&mut planner.draft);
    planner.plan_orphans();
    let invocations = planner
        .dispatcher
        .plan_invocations(&mut planner.draft, specification.locator());
    if planner.dispatcher.must_restart() {
        return Err(Halt::Restart);
    }
    planner.wait_for_all().await?;
    planner.dispatcher.reuse.check_changes(&planner.draft.graph);
    if planner.dispatcher.must_restart() {
        return Err(Halt::Restart);
    }
    planner.draft.report.errors.extend(named::check_options(
        &planner.draft.graph,
        options,
        specification.locator(),
    ));
    planner
        .draft
        .report
        .errors
        .extend(named::check_relocated(&planner.draft.graph, request.round));
    planner.draft.report.check()?;
    Ok(invocations)
}

/// Adds source positions to a failure.
fn located(mut failure: Failure, specification: &dyn Conversation) -> Failure {
    locate(&mut failure.diagnostics, specification.locator());
    failure.sources = specification.sources().clone();
    failure
}
