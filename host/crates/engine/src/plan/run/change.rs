//! One pass of any plan but a destroy: it compares the specification with the state.

use pravo_model::front_end::Conversation;

use super::planner::{AbortedPass, Planner, restart_if_outdated};
use super::request::PlanRun;
use super::surveyed::SpecificationSurvey;
use super::{accounts, skipped};
use crate::front_end::conversation::BatchResult;
use crate::plan::checks::options;
use crate::plan::data::scope::Scope;
use crate::plan::resource::dispatch::invocations::PlannedInvocation;
use crate::plan::resource::imports::only_adopt;
use crate::providers::instances::logins;
use crate::providers::services::RunServices;
use crate::run::failure::Failure;

/// Decides every address in the specification and the state. Returns the actions to invoke. `scope`
/// is surveyed only once, while the records still have the addresses that the operator knows.
pub(super) async fn decide_all(
    request: &PlanRun<'_>,
    services: &RunServices,
    planner: &mut Planner<'_>,
    specification: &mut Box<dyn Conversation>,
    ahead: Option<BatchResult>,
    scope: &mut Option<Scope>,
) -> Result<Vec<PlannedInvocation>, AbortedPass> {
    let rules = planner.dispatcher.rules;
    let departures = &rules.options.departures;
    if request.needs_scope(rules.mode) {
        if scope.is_none() {
            let purpose = request.first_purpose(rules.mode);
            let mut surveyed =
                SpecificationSurvey::read(request, services, &purpose, specification).await?;
            planner.draft.report.warnings.append(&mut surveyed.warnings);
            // The plan itself does not meet the instances outside its scope.
            logins::check(
                services.pool.providers(),
                request.state,
                surveyed.instances.values(),
                rules.relocate,
            )?;
            *scope = Some(surveyed.scope(&planner.draft.prior, rules, specification.locator())?);
        }
        planner.dispatcher.scope.clone_from(scope);
        *specification = request
            .engine
            .front_end
            .start(&request.provisioning(rules.mode, scope.as_ref()))?;
    }

    // Kept records are decided first, since bodies may wait for them.
    for address in &departures.keep {
        planner.plan_deletion(address, false, None);
    }
    planner.run(specification.as_mut(), ahead).await?;

    // Any body could have claimed a record, so only now is it known which ones are left over.
    if rules.mode.is_first_round() {
        let findings = options::check_forgotten(&planner.draft, departures);
        planner.draft.report.add_findings(findings);
    }
    planner.dispatcher.check_retyped(&mut planner.draft);
    planner.plan_orphans();
    let invocations = planner
        .dispatcher
        .plan_invocations(&mut planner.draft, specification.locator());
    // A deletion or an action may need an ephemeral. Its job must not be awaited without that.
    restart_if_outdated(&planner.dispatcher.reads)?;
    planner.wait_for_all().await?;

    // Whether a recorded data source can be trusted depends on all changes, including deletions.
    let reads = &mut planner.dispatcher.reads;
    planner
        .dispatcher
        .reuse
        .check_changes(&planner.draft.graph, reads);
    restart_if_outdated(reads)?;

    let graph = &planner.draft.graph;
    let report = &mut planner.draft.report;
    report.errors.extend(options::check_options(
        graph,
        rules,
        specification.locator(),
    ));
    report.errors.extend(options::check_relocated(graph, rules));
    report.check()?;

    // An import makes none of the changes that were planned, so nothing must be derived from them.
    if rules.mode.is_import() {
        only_adopt(&mut planner.draft.graph);
    }
    let parallelism = specification.settings().parallelism;
    let compared = Box::pin(accounts::check(request, planner, parallelism)).await?;
    skipped::read_where_needed(request, services, planner, parallelism, &compared).await?;
    planner
        .draft
        .index_visited(planner.dispatcher.providers())
        .map_err(Failure::from)?;
    Ok(invocations)
}
