//! Explains a conversation in which every remaining body waits for another.

use std::collections::{BTreeMap, BTreeSet};

use pravo_cue::session::Session;
use pravo_cue::{Node, QuestionId};
use pravo_diag::Diagnostic;
use pravo_model::Address;

use super::context::Context;
use super::mounts::Mounts;
use super::registry::{BodyState, Registry, Resource};
use super::walk::Walk;
use crate::cycle;
use crate::nodes::{self, Readiness};

const MAXIMUM_LINES: usize = 20;

/// The error for a conversation that cannot go on. It shows a cycle if one can be found, and
/// otherwise lists what waits for what.
pub(super) fn explain(cx: &Context, walk: &Walk, mounts: &Mounts) -> Diagnostic {
    let Context {
        evaluator,
        registry,
        ..
    } = cx;
    let resources = registry
        .resources()
        .iter()
        .map(|resource| (&resource.address, resource.span));
    let spans: BTreeMap<_, _> = resources
        .chain(
            registry
                .mounts()
                .iter()
                .map(|mount| (&mount.address, mount.span)),
        )
        .collect();
    let cycle = |graph: &BTreeMap<_, _>| {
        Some(cycle::diagnostic(&cycle::find(graph)?, |address| {
            spans.get(*address).copied()
        }))
    };

    let mut graph = wait_graph(&evaluator.session, registry);
    if let Some(error) = cycle(&graph).or_else(|| mounts.cycle()) {
        return error;
    }

    // A mount is one vertex, so a cycle through it may be harmless. That is why the cycles
    // without mounts are reported first.
    mounts.add_waits(cx, &mut graph);
    if let Some(error) = cycle(&graph) {
        return error.with_detail(
            mounts
                .awaited_inputs(cx)
                .into_iter()
                .take(MAXIMUM_LINES)
                .collect::<Vec<_>>()
                .join("\n"),
        );
    }

    // No cycle was found, so list everything that is waiting.
    let bodies = graph.iter().map(|(from, to)| {
        format!(
            "{from} waits for {}",
            to.iter()
                .map(Address::as_str)
                .collect::<Vec<_>>()
                .join(", ")
        )
    });
    let structs = walk.unfinished(&evaluator.session).map(|node| {
        let questions = evaluator.session.waits_for(node);
        format!(
            "{} waits for {}",
            evaluator.session.path(node),
            questions.first().map_or_else(
                || "itself".to_owned(),
                |id| evaluator.describe_question(*id)
            )
        )
    });
    let lines: Vec<String> = bodies.chain(structs).take(MAXIMUM_LINES).collect();
    Diagnostic::error("specification.stuck", "the evaluation is deadlocked")
        .with_detail(lines.join("\n"))
}

/// Maps each body that has not been emitted to the resources and mounts whose attributes it or its
/// provider instance is waiting for.
pub(super) fn wait_graph(
    session: &Session,
    registry: &Registry,
) -> BTreeMap<Address, BTreeSet<Address>> {
    registry
        .resources()
        .iter()
        .filter(|resource| !matches!(resource.state, BodyState::Emitted | BodyState::Withdrawn))
        .map(|resource| {
            (
                resource.address.clone(),
                awaited_by_body(session, registry, resource),
            )
        })
        .collect()
}

/// The resources and mounts that keep the body of `resource` from being emitted.
fn awaited_by_body(
    session: &Session,
    registry: &Registry,
    resource: &Resource,
) -> BTreeSet<Address> {
    let mut awaited = BTreeSet::new();
    let instance = registry.instance(resource.instance);
    if instance.dependencies.is_none() {
        awaited.extend(awaited_owners(session, registry, instance.node));
    }
    awaited.extend(awaited_owners(session, registry, resource.node));
    if let BodyState::Held(other) = resource.state {
        awaited.insert(registry.resource(other).address.clone());
    }
    awaited
}

/// The resources and mounts whose attributes a node is waiting for.
pub(super) fn awaited_owners(
    session: &Session,
    registry: &Registry,
    node: Node,
) -> BTreeSet<Address> {
    let address = |owner| match registry.mount_at(owner) {
        Some(id) => Some(registry.mount(id).address.clone()),
        None => Some(
            registry
                .resource(registry.resolve(session, owner)?)
                .address
                .clone(),
        ),
    };
    awaited_questions(session, node)
        .into_iter()
        .filter_map(|id| address(nodes::question_owner(session, id)?))
        .collect()
}

/// The unanswered questions that a node is waiting for.
pub(super) fn awaited_questions(session: &Session, node: Node) -> Vec<QuestionId> {
    let Readiness::Waiting(questions) = Readiness::of(session, node) else {
        return Vec::new();
    };
    questions
        .into_iter()
        .filter(|id| session.is_open(*id))
        .collect()
}
