//! Goes through the specification until one pass has decided every address.
//!
//! Most plans need a single pass. An answer to the front end cannot be taken back, so the plan
//! starts over if it learns too late that
//!
//! - a change needs an ephemeral that was not opened,
//! - a change has used a value from an outdated record,
//! - a record was skipped although its login has changed and its account is not confirmed,
//! - a failure may be due to another account than that of Terraform's records,
//! - a data source that was answered from its record has to be read,
//! - a data source has to wait for a deletion,
//! - an object goes with one that the plan deletes, and has to be replaced, or
//! - one address gains the object that another one loses, which is a move.
//!
//! Each restart adds an ephemeral, a record to read, an account, a deferred read, a replacement or
//! a matched resource, and none is added twice, so the passes come to an end. [`RequiredReads`]
//! keeps all of those but the moves.

use std::collections::BTreeSet;
use std::sync::Arc;

use pravo_model::Address;
use pravo_model::front_end::{Conversation, Language};
use pravo_model::plan::Action;
use pravo_model::specification::Output;

use super::finish::Finished;
use super::planner::{AbortedPass, Planner};
use super::protection::{self, RemovedResources};
use super::request::PlanRun;
use super::surveyed::resolve_aliases;
use super::{also_at, change, copies, deletion_reasons, destroy, finish, login_changes};
use crate::diagnostics::locate;
use crate::front_end::configured_secrets::ConfiguredSecrets;
use crate::front_end::conversation::{overlap, read_output};
use crate::plan::checks::options::unmatched_forgets;
use crate::plan::data::mode::PlanMode;
use crate::plan::data::plan::Plan;
use crate::plan::data::publication::{PUBLISH, Publication};
use crate::plan::data::scope::{EdgesByAddress, Scope};
use crate::plan::data::{outputs, withheld};
use crate::plan::moves::implied::ImpliedMoves;
use crate::plan::order::locations::note_other_accounts;
use crate::plan::resource::dispatch::invocations::PlannedInvocation;
use crate::plan::resource::reads::RequiredReads;
use crate::providers::instances::{PassedInstances, logins, stored};
use crate::providers::services::RunServices;
use crate::records::guards::StoredGuards;
use crate::run::failure::Failure;

/// What one pass leaves to the next.
#[derive(Default)]
struct LearnedFacts {
    reads: RequiredReads,
    moves: ImpliedMoves,
    scope: Option<Scope>,
}

impl PlanRun<'_> {
    /// Computes the plan.
    ///
    /// # Errors
    /// If the specification is invalid, a provider rejects it, `prevent_destroy` forbids a change,
    /// the state cannot be read, or a value to publish is incomplete.
    pub async fn run(self) -> Result<Plan, Failure> {
        let passed = Box::pin(copies::find(&self)).await?;
        let originals = |named: &[Address]| {
            let unique: BTreeSet<_> = named
                .iter()
                .map(|one| passed.resolve(one).clone())
                .collect();
            unique.into_iter().collect::<Vec<_>>()
        };
        let relocate = originals(self.relocate);
        let also_at = originals(self.also_at);
        let mut request: PlanRun<'_> = self;
        request.relocate = &relocate;
        request.also_at = &also_at;
        request.run_with(&passed).await
    }

    /// Computes the plan and checks it against the policies. `passed` are the provider instances
    /// that are copies of others. Ephemerals are closed even if planning fails.
    async fn run_with(self, passed: &PassedInstances) -> Result<Plan, Failure> {
        let mode = match self.remaining {
            Some(remaining) => PlanMode::NextRound(remaining),
            None => PlanMode::of(&self.options).map_err(Failure::of)?,
        };
        self.engine.providers.set_project(self.state.project_id());
        let services = RunServices::new(&self.engine.providers, &self.engine.observer);
        services.pool.load_known_attributes(self.state)?;
        services.pool.set_addresses(also_at::addresses(
            self.state,
            self.also_at,
            self.relocate,
            passed,
        )?);
        // Boxed to keep the callers' futures small, and with them their stack frames.
        let planned = Box::pin(plan(&self, mode, &services)).await;
        let warnings = services.ephemerals.close().await;
        let mut plan = planned?;

        plan.document.warnings.extend(warnings);
        if mode.is_first_round() {
            plan.document
                .warnings
                .extend(stored::exposure_warning(&stored::exposed(
                    &*self.engine.providers,
                    self.state,
                )?));
        }
        plan.check(self.engine.policies, None, Some(self.state));
        Ok(plan)
    }
}

/// Makes passes over the specification until one of them has learned nothing too late, and builds
/// the plan from that pass.
///
/// An answer to the front end cannot be taken back, so a pass that learns too late of a read, an
/// ephemeral or a move is discarded. Each restart must add something new to `learned`, or the loop
/// would not end. Objects that were read are cached in `services`, so a restart does not read them
/// again.
async fn plan(
    request: &PlanRun<'_>,
    mode: PlanMode<'_>,
    services: &Arc<RunServices>,
) -> Result<Plan, Failure> {
    let mut learned = LearnedFacts::default();
    loop {
        let mut specification = request
            .engine
            .front_end
            .start(&request.first_purpose(mode))?;
        let settings = specification.settings();
        // The state is read while the first batch is evaluated.
        let is_whole = !request.options.is_limited() && !mode.is_destroy();
        let reads = learned.reads;
        let (planner, ahead) = overlap(is_whole.then_some(specification.as_mut()), || {
            Planner::new(request, mode, services, settings, reads)
        });
        let mut planner = planner?;
        planner.draft.prior.readdress(&learned.moves.origins);
        let has_values = request.publishes(mode) || settings.language == Language::Terraform;
        planner.secrets =
            (has_values || !request.options.tags.is_empty()).then(ConfiguredSecrets::default);

        let decided = if mode.is_destroy() {
            destroy::decide_all(request, services, &mut planner, &mut specification)
                .await
                .map(|()| Vec::new())
                .map_err(AbortedPass::Failed)
        } else {
            change::decide_all(
                request,
                services,
                &mut planner,
                &mut specification,
                ahead,
                &mut learned.scope,
            )
            .await
        };

        let decided = match decided {
            Ok(invocations) => Box::pin(login_changes::check(request, &mut planner))
                .await
                .map(|()| invocations),
            Err(aborted) => Err(aborted),
        };

        match decided {
            Err(AbortedPass::Failed(failure)) => {
                if failure.interrupted
                    || !note_other_accounts(&planner.draft, &mut planner.dispatcher)?
                {
                    return Err(located(failure, specification.as_ref()));
                }
                planner.dispatcher.jobs.abandon().await?;
            }
            Err(AbortedPass::Restart) => planner.dispatcher.jobs.abandon().await?,
            // An import must not take over another address's record, so it implies no move.
            Ok(invocations) if mode.is_import() => {
                match complete(request, planner, invocations, specification)? {
                    Finished::Plan(plan) => return Ok(*plan),
                    Finished::Outdated(reads) => learned.reads = reads.for_next_pass(),
                }
                continue;
            }
            Ok(invocations) => {
                let moved = learned
                    .moves
                    .extend(
                        &mut planner.draft,
                        planner.dispatcher.providers(),
                        &request.options,
                    )
                    .map_err(Failure::of)?;
                // Until the moves are settled, a deletion may still turn out not to be one.
                if moved.is_empty() {
                    let dispatcher = &mut planner.dispatcher;
                    let graph = &planner.draft.graph;
                    dispatcher.late_reads.defer(graph, &mut dispatcher.reads);
                    if !dispatcher.reads.needs_new_pass() {
                        match complete(request, planner, invocations, specification)? {
                            Finished::Plan(plan) => return Ok(*plan),
                            Finished::Outdated(reads) => learned.reads = reads.for_next_pass(),
                        }
                        continue;
                    }
                }
                for address in &moved {
                    services.forget_read(address);
                }
            }
        }
        learned.reads = planner.dispatcher.reads.for_next_pass();
    }
}

/// Builds the plan from the last pass, and adds what only the front end knows.
fn complete(
    request: &PlanRun<'_>,
    mut planner: Planner<'_>,
    invocations: Vec<PlannedInvocation>,
    mut specification: Box<dyn Conversation>,
) -> Result<Finished, Failure> {
    let options = &request.options;
    let mode = planner.dispatcher.rules.mode;
    if mode.is_first_round() {
        let dispatcher = &planner.dispatcher;
        logins::check(
            dispatcher.pool.providers(),
            request.state,
            dispatcher.instances.specified(),
            dispatcher.rules.relocate,
        )
        .map_err(|failure| located(failure, specification.as_ref()))?;
    }

    let secrets = planner.secrets.take().unwrap_or_default();
    let write_only = std::mem::take(&mut planner.write_only);
    let mut credentials = ConfiguredSecrets::default();
    if planner
        .draft
        .graph
        .iter()
        .any(|(_, node)| !node.is_declared)
    {
        // The reason for a deletion must not show these, and `secrets` is not always collected.
        for instance in planner.dispatcher.instances.specified() {
            credentials.add_instance(planner.dispatcher.pool.providers(), instance);
        }
    }
    let values = request
        .publishes(mode)
        .then(|| values_to_publish(specification.as_mut(), &secrets))
        .transpose()?;

    // Only now is it settled which records move, and so which ones are really deleted.
    let stored = StoredGuards::read(request.state)?;
    let names_deletions = options.destroy && !options.targets.is_empty();
    if mode.is_first_round() && !options.departures.is_undo && !names_deletions {
        let mut slips = planner.moves.unmatched(&planner.draft.graph);
        slips.extend(unmatched_forgets(
            &planner.draft,
            &options.departures,
            &stored.guards,
        )?);
        if !slips.is_empty() {
            return Err(Failure::new(slips, specification.sources().clone()));
        }
    }
    let removed = RemovedResources::of(&planner, &stored.guards);
    planner.draft.content.guards =
        stored.changes_to(protection::guards_after(&planner, &stored.guards));

    // Only now has the evaluation read all its files.
    let inputs = specification.inputs().hashes();
    let finished = finish::finish(planner, invocations)
        .map_err(|failure| located(failure, specification.as_ref()))?;
    let Finished::Plan(mut plan) = finished else {
        return Ok(finished);
    };
    check_deletions(&plan, specification.as_ref())?;
    locate(&mut plan.document.warnings, specification.locator());
    locate(&mut plan.blocked, specification.locator());

    plan.content.inputs = inputs;
    plan.content.write_only = Some(write_only);
    plan.content.planned_at = Some(request.planned_at);
    plan.targets = resolve_aliases(
        &options.targets,
        &EdgesByAddress::new(),
        specification.locator(),
    );
    plan.content.tags.clone_from(&options.tags);
    let is_secret = |tag: &&String| {
        tag.split_once('=').is_some_and(|(_, value)| {
            secrets.overlap(value) || withheld::may_be_withheld(specification.sources(), value)
        })
    };
    plan.content.secret_tags = options.tags.iter().filter(is_secret).cloned().collect();

    plan.content.publication = request.publishing_in(mode).map(|publishing| {
        let mut publication = Publication::between(publishing.published, values.as_ref());
        if !mode.is_destroy() {
            publication.allow_merge(&request.state.key(), publishing.published);
        }
        publication
    });
    plan.content.outputs = outputs::plan(
        &plan.content,
        mode,
        request.state,
        specification.as_mut(),
        &secrets,
    )
    .map_err(|failure| located(failure, specification.as_ref()))?;
    let planned_outputs = plan.content.outputs.as_mut();
    plan.outputs_after = planned_outputs.and_then(|outputs| outputs.after.take());

    plan.sources = specification.sources().clone();
    let forbidden = removed.forbidden(specification.as_mut());
    plan.content.deletion_reasons =
        deletion_reasons::explain(&plan, specification.as_mut(), &[&secrets, &credentials]);
    if !forbidden.is_empty() {
        let errors = protection::refusals(forbidden, plan.deletion_reasons());
        return Err(Failure::new(errors, plan.sources));
    }

    plan.logins = secrets.logins;
    tracing::debug!(
        target: "pravo_engine::plan",
        graph = %plan.document.graph,
        changes = plan.document.changes.len(),
        "planned"
    );
    // Freeing a large evaluation takes a while, and nothing has to wait for it.
    let _ = std::thread::Builder::new().spawn(move || drop(specification));
    Ok(Finished::Plan(plan))
}

/// Refuses to delete an object that code which could not be evaluated may declare or protect.
fn check_deletions(plan: &Plan, specification: &dyn Conversation) -> Result<(), Failure> {
    let changes = plan.document.changes.iter();
    changes
        .filter(|change| change.action == Action::Delete)
        .find_map(|change| specification.locator().refuse_deletion(&change.address))
        .map_or(Ok(()), |error| {
            Err(Failure::new(vec![error], specification.sources().clone()))
        })
}

/// Evaluates `$publish`, and marks the configured secrets in it as sensitive.
fn values_to_publish(
    specification: &mut dyn Conversation,
    secrets: &ConfiguredSecrets,
) -> Result<Output, Failure> {
    let mut values = read_output(specification, Some(PUBLISH))?;
    secrets.mark(&mut values);
    Ok(values)
}

/// Adds source positions to a failure.
fn located(mut failure: Failure, specification: &dyn Conversation) -> Failure {
    locate(&mut failure.diagnostics, specification.locator());
    failure.sources = specification.sources().clone();
    failure
}
