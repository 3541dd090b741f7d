//! `x...` lets the code around it add fields, but the operands of a `&` in `x` still restrict each
//! other. So `(#A & {db: typo: 1})...` is an error, and opening it selects no other variant.

use super::closedness::{self, OccurrenceList};
use super::errors;
use crate::graph::{
    BottomId, Closing, Conjunct, ConjunctInfo, ErrorCode, Graph, InfoId, OccurrenceId, Reason,
    spans,
};
use crate::hosting::Tracer;
use crate::program::Presence;
use crate::{Node, Set};

/// A closing occurrence that applies only to the fields of a conjunction.
struct ConjunctionRequirement {
    closing: OccurrenceId,
    conjunction: OccurrenceId,
}

/// The info for the operands of `&`.
pub(crate) fn conjunction_info(graph: &mut Graph, info: InfoId) -> InfoId {
    if !graph.occurrences.has_reopening {
        return info;
    }
    let is_outermost = closings_around(graph, info)
        .take_while(|(_, closing)| *closing != Closing::Conjunction)
        .any(|(_, closing)| closing == Closing::Opened);
    if !is_outermost {
        return info;
    }
    let data = graph.info(info);
    let occurrence = graph
        .occurrences
        .push(data.occurrence, false, Closing::Conjunction);
    graph.push_info(ConjunctInfo { occurrence, ..data })
}

/// Fails the fields that an opened value unifies with a closed struct that does not allow them.
pub(super) fn check(graph: &mut Graph, tracer: &Tracer, node: Node) {
    if !graph.occurrences.has_reopening {
        return;
    }
    let bottom = graph.node(node).bottom;
    // Each disjunct was checked on its own fork, and an incomplete conjunct may allow more fields.
    if graph.has_disjuncts(node) || bottom != BottomId::NONE && !graph.code_of(bottom).is_final() {
        return;
    }

    for (arc, conjunct) in refused_fields(graph, node) {
        let reason = Reason::NotAllowed(graph.node(arc).label, node);
        let spans = vec![spans::of_field(graph, arc, conjunct)];
        let bottom = errors::create(graph, tracer, ErrorCode::Eval, arc, reason, spans);
        graph.fail(arc, bottom);
    }
}

/// The fields that a conjunction inside an opened value declares but does not allow, each with the
/// conjunct that declares it.
fn refused_fields(graph: &Graph, node: Node) -> Vec<(Node, Conjunct)> {
    let mut requirements = requirements(graph, node);
    if requirements.is_empty() {
        return Vec::new();
    }

    let occurrences = &graph.occurrences;
    let accepts = |requirement: &ConjunctionRequirement, evidence: OccurrenceId| {
        occurrences.is_ancestor(requirement.conjunction, evidence)
            && occurrences.accepts_evidence(requirement.closing, evidence)
    };
    let open = closedness::open_evidence(graph, node);
    requirements.retain(|requirement| !open.iter().any(|one| accepts(requirement, *one)));

    let occurrence = |conjunct: &Conjunct| graph.info(conjunct.info).occurrence;
    let refusal = |&arc: &Node| {
        let field = graph.node(arc);
        if field.presence != Presence::Member || !closedness::is_restricted(graph, field.label) {
            return None;
        }
        requirements.iter().find_map(|requirement| {
            let mut conjuncts = field.conjuncts.iter();
            let own = conjuncts
                .clone()
                .find(|one| occurrences.is_ancestor(requirement.conjunction, occurrence(one)))?;
            let is_allowed = conjuncts.any(|one| accepts(requirement, occurrence(one)));
            (!is_allowed).then_some((arc, *own))
        })
    };
    graph.node(node).arcs.iter().filter_map(refusal).collect()
}

/// The closing occurrences that apply to a node within a conjunction, although `x...` reopens them
/// further out.
fn requirements(graph: &Graph, node: Node) -> Vec<ConjunctionRequirement> {
    let mut found = Vec::new();
    let mut seen = Set::default();
    for literal in &graph.node(node).structs {
        let mut inside = OccurrenceList::new();
        for (at, closing) in closings_around(graph, literal.info) {
            match closing {
                Closing::Recursive => inside.push(at),
                Closing::Once(only) if graph.deref(only) == graph.deref(node) => inside.push(at),
                Closing::Opened => inside.clear(),
                Closing::Conjunction => {
                    let new = inside.drain(..).filter(|one| seen.insert(*one));
                    found.extend(new.map(|closing| ConjunctionRequirement {
                        closing,
                        conjunction: at,
                    }));
                }
                Closing::Once(_) | Closing::Again(_) | Closing::No => {}
            }
        }
    }
    found
}

/// The occurrences that close or open a conjunct, from the innermost to the outermost reopening.
fn closings_around(graph: &Graph, info: InfoId) -> impl Iterator<Item = (OccurrenceId, Closing)> {
    let get = move |id: OccurrenceId| graph.occurrences.get(id);
    let first = get(graph.info(info).occurrence).nearest;
    std::iter::successors(Some(first), move |at| Some(get(get(*at).parent).nearest))
        .take_while(move |at| get(*at).in_reopening)
        .map(move |at| (at, get(at).closing))
}
