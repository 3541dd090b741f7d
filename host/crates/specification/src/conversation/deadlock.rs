//! Explains a conversation in which every remaining body waits for another.

use std::collections::{BTreeMap, BTreeSet};

use pravo_cue::session::Session;
use pravo_diag::Diagnostic;
use pravo_model::Address;

use super::registry::{BodyState, Registry, Resource};
use super::walk::Walk;
use crate::cycle;
use crate::evaluator::RootEvaluator;
use crate::nodes::{self, Readiness};

const MAXIMUM_LINES: usize = 20;

pub(super) fn explain(evaluator: &RootEvaluator, registry: &Registry, walk: &Walk) -> Diagnostic {
    let graph = wait_graph(&evaluator.session, registry);
    if let Some(found) = cycle::find(&graph) {
        let spans: BTreeMap<_, _> = registry.resources().iter().map(|resource| (&resource.address, resource.span)).collect();
        return cycle::diagnostic(&found, |address| spans.get(address).copied());
    }
    let bodies = graph.iter().map(|(from, to)| format!("{from} waits for {}", Vec::from_iter(to.iter().map(Address::as_str)).join(", ")));
    let structs = walk.parked().map(|(id, node)| format!("{} waits for {}", evaluator.session.path(node), evaluator.describe_question(id)));
    let lines: Vec<String> = bodies.chain(structs).take(MAXIMUM_LINES).collect();
    Diagnostic::error("specification.stuck", "the evaluation is deadlocked").with_detail(lines.join("\n"))
}

/// Maps each body that has not been emitted to the resources whose attributes it or its provider instance is waiting for.
pub(super) fn wait_graph(session: &Session, registry: &Registry) -> BTreeMap<Address, BTreeSet<Address>> {
    let questions = |node| if let Readiness::Waiting(questions) = Readiness::of(session, node) { questions } else { Vec::new() };
    let owner = |id| Some(registry.resource(registry.resolve(session, nodes::question_owner(session, id)?)?).address.clone());
    let awaited = |resource: &Resource| {
        let instance = registry.instance(resource.instance);
        let nodes = instance.dependencies.is_none().then_some(instance.node).into_iter().chain([resource.node]);
        let held_by = if let BodyState::Held(other) = resource.state { Some(registry.resource(other).address.clone()) } else { None };
        (resource.address.clone(), nodes.flat_map(questions).filter(|id| session.is_open(*id)).filter_map(owner).chain(held_by).collect())
    };
    registry.resources().iter().filter(|resource| resource.state != BodyState::Emitted).map(awaited).collect()
}
