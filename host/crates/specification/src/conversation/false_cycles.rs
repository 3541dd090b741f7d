//! Goes on when bodies wait for a loop or a condition that waits for them.
//!
//! `for zone in zones.names {(zone): …}` could declare any field, even `zones`. The evaluator
//! assumes that it will not, and reports it if it does. It has to be told which values each answer
//! needs.

use std::collections::HashMap;

use pravo_cue::session::Session;
use pravo_cue::{Node, QuestionId, Set};
use pravo_model::Address;
use pravo_model::front_end::Needs;

use super::context::Context;
use super::registry::{BodyState, Registry, Resource};
use crate::meta::DEPENDS_ON;
use crate::nodes;

/// Tells the evaluator to break the cycles that only run through loops and conditions. `needs` says
/// how much each answer is assumed to depend on. Returns whether the evaluation can go on.
pub(super) fn resolve(cx: &mut Context, needs: Needs) -> bool {
    let session = &mut cx.evaluator.session;
    let registry = &cx.registry;
    if needs == Needs::Everything {
        return session.break_cycles_through(session.root(), None);
    }
    let resources = registry.resources().iter();
    let by_address = resources
        .map(|resource| (&resource.address, resource))
        .collect();
    session.break_cycles(|session, question| dependencies(session, registry, &by_address, question))
}

/// The nodes that must be evaluated before a question can be answered: its owner and, transitively,
/// the resources and provider instances that the owner depends on.
fn dependencies(
    session: &Session,
    registry: &Registry,
    by_address: &HashMap<&Address, &Resource>,
    question: QuestionId,
) -> Vec<Node> {
    let mut open: Vec<_> = nodes::question_owner(session, question)
        .into_iter()
        .collect();
    let mut needed = Vec::new();
    let mut seen = Set::default();
    while let Some(node) = open.pop() {
        if !seen.insert(node) {
            continue;
        }
        needed.push(node);

        for list in nodes::ancestors(session, node).filter_map(|at| session.member(at, DEPENDS_ON))
        {
            needed.push(list);
            let origins = nodes::members(session, list)
                .flat_map(|element| nodes::walked_origins(session, element));
            open.extend(origins.map(|origin| origin.target));
        }

        let mut around = nodes::ancestors(session, node);
        let Some(id) = around.find_map(|at| registry.resolve(session, at)) else {
            continue;
        };
        let resource = registry.resource(id);
        let instance = registry.instance(resource.instance);
        open.extend([resource.node, instance.node]);
        if let BodyState::Held(other) = resource.state {
            open.push(registry.resource(other).node);
        }
        let dependencies = instance
            .dependencies
            .iter()
            .chain([&resource.references])
            .flat_map(|all| all.iter());
        open.extend(dependencies.filter_map(|address| Some(by_address.get(address)?.node)));
    }
    needed
}
