//! Planning.
//!
//! A body passes through `planner` (it becomes a node), `dispatch` and `decide` (is its provider needed?), `jobs` and `examine` (the
//! provider's calls) and `integrate` (its action). Once every node is decided, `finish` makes the plan of them, and `order` its steps.

mod cycle;
mod data;
mod decide;
mod deletion;
mod departures;
mod destroy;
mod dispatch;
mod examine;
mod file;
mod finish;
mod identities;
mod imports;
mod integrate;
mod invocations;
mod jobs;
mod moves;
mod needed;
mod node;
mod order;
mod planner;
mod prior;
mod propagate;
mod recovery;
mod report;
mod scope;
mod shown;
mod stored_edges;
mod waiting;
mod withheld;

use std::collections::BTreeSet;

use pravo_diag::{Diagnostic, SourceMap};
use pravo_model::Address;
use pravo_model::specification::{Demand, Kind, Specification};
use pravo_model::state::Status;

pub(crate) use cycle::through as cycle_through;
pub(crate) use data::{Basis, Content, Step, Target, Work};
pub use data::{Plan, Violation};
pub use departures::Departures;
pub use file::PlanFileError;
pub(crate) use finish::abandoned;
pub(crate) use node::Graph;

use self::invocations::PlannedInvocation;
use self::planner::{Halt, Planner};
use self::scope::{Edges, Named, names_group, names_nothing, names_originals, scope};
use crate::conversation::{Batch, overlap};
use crate::diagnose::locate;
use crate::failure::Failure;
use crate::request::PlanRequest;
use crate::services::Services;

/// Plans: finds out what is to be done, and writes nothing.
///
/// # Errors
/// Whatever refuses the plan: a broken specification, a provider that rejects it, `prevent_destroy`, a state that cannot be read.
pub async fn plan(request: PlanRequest<'_>) -> Result<Plan, Failure> {
    if request.options.destroy && !request.options.invoke.is_empty() {
        return Err(Failure::of(Diagnostic::error("plan.action", "--invoke runs actions and nothing else: it cannot be part of a destroy")));
    }
    request.providers.set_project(request.state.project_id());
    let services = Services::new(&request.providers, &request.observer);
    let planned = planned(&request, &services).await;
    let warnings = services.ephemerals.close().await;
    let mut plan = planned?;
    plan.document.warnings.extend(warnings);
    plan.judge(request.policies);
    Ok(plan)
}

async fn planned(request: &PlanRequest<'_>, services: &std::sync::Arc<Services>) -> Result<Plan, Failure> {
    let mut needed = BTreeSet::new();
    loop {
        let mut specification = request.conversations.begin()?;
        let settings = specification.settings().clone();
        // The state is read while the first batch is evaluated.
        let is_whole = !request.options.is_limited() && !request.options.destroy;
        let (planner, ahead) = overlap(is_whole.then_some(specification.as_mut()), || Planner::new(request, services, &settings));
        let mut planner = planner?;
        planner.ephemerals.addresses = needed;
        let invocations = match decide_all(&mut planner, &mut specification, ahead).await {
            Ok(invocations) => invocations,
            Err(Halt::Failed(failure)) => return Err(placed(failure, specification.as_ref())),
            Err(Halt::Restart) => {
                planner.jobs.abandon(&request.interrupt).await?;
                needed = planner.ephemerals.addresses;
                continue;
            }
        };
        let inputs = specification.inputs();
        let mut plan = planner.finish(invocations).map_err(|failure| placed(failure, specification.as_ref()))?;
        locate(&mut plan.document.warnings, specification.as_ref());
        locate(&mut plan.blocked, specification.as_ref());
        plan.content.inputs = inputs;
        plan.targets = originals(&request.options.targets, &Edges::new(), specification.as_ref());
        plan.content.tags.clone_from(&request.options.tags);
        plan.sources = specification.sources().clone();
        tracing::debug!(graph = %plan.document.graph, changes = plan.document.changes.len(), "planned");
        // Freeing a large one takes a while, and nobody has to wait for it.
        let _ = std::thread::Builder::new().spawn(move || drop(specification));
        return Ok(plan);
    }
}

/// Decides every address in the specification and in the state; returns the actions that are to run.
async fn decide_all(
    planner: &mut Planner<'_>,
    specification: &mut Box<dyn Specification>,
    ahead: Option<Batch>,
) -> Result<Vec<PlannedInvocation>, Halt> {
    let request = planner.request;
    let options = &request.options;
    let is_limited = options.is_limited();
    let part = Demand::Part { targets: options.targets.clone(), excludes: options.excludes.clone() };
    if is_limited || options.destroy {
        specification.demand(if options.destroy { Demand::Meta } else { part.clone() });
        let surveyed = planner.survey(specification.as_mut()).await?;
        if is_limited {
            let edges = planner.edges(&surveyed);
            let left = planner.prior.unclaimed.keys().filter(|address| !surveyed.bodies.contains_key(*address)).collect();
            let [targets, excludes] = [&options.targets, &options.excludes].map(|names| originals(names, &edges, specification.as_ref()));
            let named = Named { targets: &targets, excludes: &excludes, destroy: options.destroy, left };
            let scope = scope(&edges, &named).map_err(|errors| Failure::new(errors, SourceMap::new()))?;
            planner.scope = Some(scope);
        }
        if options.destroy {
            planner.destroy(surveyed).await?;
            planner.report.check()?;
            return Ok(Vec::new());
        }
        *specification = request.conversations.begin()?;
        specification.demand(part);
    }
    planner.keep_records();
    planner.run(specification.as_mut(), ahead).await?;
    planner.check_moves();
    planner.check_imports();
    planner.check_forgotten();
    planner.plan_left();
    let invocations = planner.plan_invocations(specification.as_ref());
    if planner.ephemerals.grew {
        return Err(Halt::Restart);
    }
    planner.wait_for_all().await?;
    planner.report.errors.extend(unknown_names(planner, options.replace.iter().chain(&options.retry), specification.as_ref()));
    let refused: Vec<Diagnostic> = options.replace.iter().filter_map(|name| cannot_be_replaced(planner, name)).collect();
    planner.report.errors.extend(refused);
    let refused = options.import.as_ref().and_then(|(address, _)| cannot_be_imported(planner, address, specification.as_ref()));
    planner.report.errors.extend(refused);
    planner.report.check()?;
    Ok(invocations)
}

/// The addresses with what each stands for that is only another name; it may be one that a record still has.
fn originals(names: &[Address], edges: &Edges, specification: &dyn Specification) -> Vec<Address> {
    let meant = |name: &Address| {
        let originals = specification.originals(name);
        let is_own = originals.is_empty() || edges.keys().any(|address| name.contains(address));
        Some(name.clone()).filter(|_| is_own).into_iter().chain(originals)
    };
    names.iter().flat_map(meant).collect()
}

fn unknown_names<'n>(planner: &Planner<'_>, names: impl Iterator<Item = &'n Address>, specification: &dyn Specification) -> Vec<Diagnostic> {
    let known = |name: &Address| planner.graph.find(name).is_some_and(|id| planner.graph.node(id).walked || planner.graph.node(id).head.is_some());
    names.filter(|name| !known(name)).map(|name| names_others(planner, name, specification).unwrap_or_else(|| names_nothing(name))).collect()
}

/// The error for a group or another name, where the address of one resource is taken.
fn names_others(planner: &Planner<'_>, name: &Address, specification: &dyn Specification) -> Option<Diagnostic> {
    match specification.originals(name).as_slice() {
        [] => {
            let mut addresses = planner.graph.ids().map(|id| &planner.graph.node(id).address);
            addresses.any(|address| address != name && name.contains(address)).then(|| names_group(name))
        }
        originals => Some(names_originals(name, originals)),
    }
}

fn cannot_be_replaced(planner: &Planner<'_>, name: &Address) -> Option<Diagnostic> {
    let what = match planner.graph.node(planner.graph.find(name)?).kind {
        Kind::Resource => return None,
        Kind::Data => "a data source",
        Kind::Ephemeral => "an ephemeral",
    };
    Some(Diagnostic::error("plan.address", format!("{name} is {what}: only resources can be replaced")))
}

fn cannot_be_imported(planner: &Planner<'_>, name: &Address, specification: &dyn Specification) -> Option<Diagnostic> {
    let walked = planner.graph.find(name).map(|id| planner.graph.node(id)).filter(|node| node.walked);
    if walked.is_none()
        && let Some(error) = names_others(planner, name, specification)
    {
        return Some(error);
    }
    let (why, help) = match walked {
        Some(node) if node.kind != Kind::Resource => ("is no resource: only resources adopt objects", "name a resource"),
        Some(node) if node.head.as_ref().is_some_and(|head| head.status != Status::Uncertain) => {
            ("has a record already", "pravo state rm forgets it, and leaves the object")
        }
        Some(_) => return None,
        None => ("is no resource of the specification", "write the resource first, then adopt the object"),
    };
    Some(Diagnostic::error("import.address", format!("{name} {why}")).with_help(help))
}

/// What went wrong, with the places in the specification that it is about.
fn placed(mut failure: Failure, specification: &dyn Specification) -> Failure {
    locate(&mut failure.diagnostics, specification);
    failure.sources = specification.sources().clone();
    failure
}
