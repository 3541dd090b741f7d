//! Detects structural cycles.
//!
//! A reference is *cyclic* if it leads to an ancestor, or to a node that its conjunct has already
//! come through. A cyclic conjunct may constrain a node but does not justify it: a node with only
//! cyclic conjuncts is a structural cycle. So `a: b: a` is one, and `a: b?: a` is not. A conjunct
//! in an optional position (optional field, pattern, `...T`, disjunct) may go around once more,
//! since it may end there.
//!
//! Evaluation terminates because every reference is recorded in the conjuncts that come through it,
//! and a cyclic conjunct stays cyclic.

use super::{errors, references};
use crate::Node;
use crate::graph::{
    BottomId, Conjunct, ConjunctInfo, CycleType, ErrorCode, Flags, FollowedReference, FrameId,
    Graph, InfoId, NO_NODE, Phase, ReferenceId, ReferenceLink, versions,
};
use crate::hosting::Tracer;
use crate::program::{Expr, ExprId};
use crate::schedule::Schedule;

/// How often an operand may be evaluated within itself. A function that calls itself is no cycle as
/// long as it ends.
const MAXIMUM_RECURSION: u32 = 128;

/// How many aliases of aliases are followed.
pub(crate) const ALIASES: u32 = 16;

/// The verdict on a reference.
pub(crate) enum CycleVerdict {
    /// It is unified, with this info.
    Unify(ConjunctInfo),
    /// It adds nothing.
    Same,
    /// It is postponed until the node has a conjunct that is not cyclic.
    Postponed,
}

/// Decides what happens with a reference from `node` to `target`: it is unified, adds nothing, or
/// is postponed as cyclic. `info` is that of the referring conjunct.
///
/// A cyclic conjunct may constrain a node, but a node with only cyclic conjuncts is a structural
/// cycle. The info that is returned goes to the copied conjuncts, and its list of references is
/// what makes evaluation end. `CycleVerdict::Same` is also returned after the node has been failed
/// here.
pub(crate) fn detect(
    graph: &mut Graph,
    tracer: &Tracer,
    node: Node,
    target: Node,
    conjunct: Conjunct,
    mut info: ConjunctInfo,
) -> CycleVerdict {
    if info.cycle == CycleType::Cyclic && has_come_round(graph, node, target, info) {
        return CycleVerdict::Same;
    }
    if has_ancestor(graph, node, target) {
        return cyclic_by_ancestor(graph, node, target, conjunct, info);
    }

    let has_acyclic_conjunct = graph.has(node, Flags::ACYCLIC_CONJUNCT);
    if has_acyclic_conjunct && info.cycle == CycleType::Maybe {
        return CycleVerdict::Unify(info);
    }

    // Search the references that the conjunct has come through for the same target or the same
    // expression.
    let mut repeats_in_node = 0;
    let mut repeats = 0;
    let mut at = info.references;
    while at != ReferenceId::NONE
        && let Some(reference) = graph.reference(at).copied()
    {
        at = reference.next;
        let is_same_target = versions::same_node(graph, reference.target, target);
        if !is_same_target && reference.expr != conjunct.expr {
            continue;
        }

        let same_node = versions::same_node(graph, reference.at, node);
        if is_same_target {
            if same_node {
                return CycleVerdict::Same;
            }

            // In an optional position, the conjunct may go around once more.
            if info.cycle == CycleType::Optional && has_acyclic_conjunct {
                if reference.level == graph.node(node).level {
                    return CycleVerdict::Same;
                }
                info.cycle = CycleType::Maybe;
                info.references = ReferenceId::NONE;
                return CycleVerdict::Unify(info);
            }
            if reference.expr != conjunct.expr
                && has_acyclic_conjunct
                && graph.has(node, Flags::ACYCLIC_VALUE)
                && !feeds_itself(graph, node, target)
            {
                continue;
            }
            return cyclic_by_history(graph, node, target, conjunct, info);
        }

        // The same expression has led to another target. If that target is in an operand, this is a
        // recursive call, which is allowed as long as it ends.
        if graph.has(target, Flags::UNROOTED) {
            repeats += 1;
            if repeats > MAXIMUM_RECURSION {
                errors::fail_structural(graph, tracer, node, conjunct.expr);
                return CycleVerdict::Same;
            }

            if same_node {
                if call_of(graph, reference.target) != call_of(graph, target) {
                    // The targets belong to different calls, one reading the other's result: not a
                    // cycle.
                    continue;
                }
                repeats_in_node += 1;
                if repeats_in_node > MAXIMUM_RECURSION {
                    errors::fail_structural(graph, tracer, node, conjunct.expr);
                    return CycleVerdict::Same;
                }
                if repeats_in_node > 1 {
                    continue;
                }

                let around = graph.frame(conjunct.env).node;
                let through = graph.node(reference.target).parent;
                if versions::same_node(graph, around, node)
                    || (through != NO_NODE && versions::same_node(graph, around, through))
                {
                    continue;
                }
                if info.cycle == CycleType::Cyclic {
                    // A repetition adds nothing, and is an error only if the node has no other
                    // value.
                    if !graph.has(node, Flags::ACYCLIC_VALUE) {
                        errors::fail_structural(graph, tracer, node, conjunct.expr);
                    }
                    return CycleVerdict::Same;
                }
                return cyclic_by_history(graph, node, target, conjunct, info);
            }

            let within = graph.node(target).parent;
            if graph.has(reference.target, Flags::UNROOTED)
                && within != NO_NODE
                && graph.has(within, Flags::INLINE)
                && graph.has(within, Flags::CYCLIC_ANCESTOR)
            {
                return cyclic_by_ancestor(graph, node, target, conjunct, info);
            }
        }
    }

    // No cycle was found. Record the reference for the conjuncts that come through it.
    let level = graph.node(node).level;
    info.references = graph.push_reference(ReferenceLink {
        target,
        at: node,
        expr: conjunct.expr,
        level,
        next: info.references,
    });
    CycleVerdict::Unify(info)
}

/// Fails a node that has only cyclic conjuncts.
pub(crate) fn check(graph: &mut Graph, tracer: &Tracer, node: Node) {
    let first = graph
        .state_mut(node)
        .cyclic
        .first()
        .map(|conjunct| conjunct.expr);
    graph.state_mut(node).cyclic.clear();
    if is_only_cyclic(graph, node) {
        errors::fail_structural(graph, tracer, node, first.unwrap_or(ExprId::NONE));
    }
}

/// The info of an operand of the running task, which inherits the task's references.
pub(crate) fn inherited_info(graph: &mut Graph, schedule: &Schedule) -> InfoId {
    let running = graph.info(schedule.running());
    if running.references == ReferenceId::NONE && running.cycle != CycleType::Cyclic {
        return InfoId::NONE;
    }
    let cycle = if running.cycle == CycleType::Cyclic {
        CycleType::Cyclic
    } else {
        CycleType::No
    };
    let info = ConjunctInfo {
        references: running.references,
        cycle,
        ..graph.info(InfoId::NONE)
    };
    graph.push_info(info)
}

/// Whether passing a conjunct of `from` on to its subscriber `to` would return it to the node that
/// it came from, as with the chosen branch in `{y: 1 | {y: 1}, y}`.
pub(crate) fn is_back_flow(graph: &Graph, conjunct: Conjunct, from: Node, to: Node) -> bool {
    let info = graph.info(conjunct.info);
    let mut at = if info.cycle == CycleType::No {
        ReferenceId::NONE
    } else {
        info.references
    };
    while at != ReferenceId::NONE
        && let Some(reference) = graph.reference(at)
    {
        if versions::same_node(graph, reference.target, from)
            && versions::same_node(graph, reference.at, to)
        {
            return true;
        }
        at = reference.next;
    }
    false
}

/// Identifies the operand around a node, such as `f & {…}` in `(f & {…}).out`, by its expression.
/// The list in `[if c {a}, b][0]` only selects a case, so it is also identified by the frame of the
/// call that it belongs to.
fn call_of(graph: &Graph, node: Node) -> Option<(ExprId, FrameId)> {
    let operand = graph
        .ancestors(node)
        .find(|at| graph.has(*at, Flags::INLINE))?;
    let Conjunct { expr, env, .. } = *graph.node(operand).conjuncts.first()?;
    Some((
        expr,
        if matches!(graph.code().expr(expr), Expr::List(_)) {
            env
        } else {
            FrameId::NONE
        },
    ))
}

/// Whether an operand that is being evaluated refers to a disjunction that is not decided yet.
fn feeds_itself(graph: &Graph, node: Node, target: Node) -> bool {
    graph.has(node, Flags::INLINE)
        && graph.node(target).phase != Phase::Settled
        && graph
            .state(target)
            .is_some_and(|state| !state.disjunctions.is_empty() || state.forks.is_some())
}

/// Whether `ancestor` is above `node`. Forks and aliases count as the nodes that they stand for.
fn has_ancestor(graph: &Graph, node: Node, ancestor: Node) -> bool {
    graph
        .ancestors(graph.node(node).parent)
        .any(|at| versions::same_node(graph, at, ancestor) || is_alias_of(graph, at, ancestor))
}

/// Whether `node` consists only of references to `other`.
fn is_alias_of(graph: &Graph, node: Node, other: Node) -> bool {
    let mut left = ALIASES;
    refers_only_to(graph, node, other, &mut left)
}

/// The recursion of [`is_alias_of`]. `left` is the number of aliases that may still be followed.
fn refers_only_to(graph: &Graph, node: Node, other: Node, left: &mut u32) -> bool {
    let data = graph.node(node);
    let Some(state) = data
        .state
        .as_deref()
        .filter(|state| !state.origins.is_empty() && *left > 0)
    else {
        return false;
    };
    *left -= 1;
    !data.conjuncts.is_empty()
        && data
            .conjuncts
            .iter()
            .all(|conjunct| leads_only_to(graph, conjunct.expr, &state.origins, other, left))
}

/// Whether an expression is a reference to `other`, or a conjunction of such references.
fn leads_only_to(
    graph: &Graph,
    expr: ExprId,
    origins: &[FollowedReference],
    other: Node,
    left: &mut u32,
) -> bool {
    if let Expr::Unify(operands) = graph.code().expr(expr) {
        return graph
            .code()
            .operand_ids(operands)
            .all(|operand| leads_only_to(graph, operand, origins, other, left));
    }

    graph.count_visits(origins.len());
    let mut targets = origins
        .iter()
        .filter(|FollowedReference { expr: by, .. }| *by == expr)
        .map(|FollowedReference { target, .. }| *target)
        .peekable();
    targets.peek().is_some()
        && targets.all(|target| {
            !graph.has(target, Flags::UNROOTED)
                && (versions::same_node(graph, target, other)
                    || refers_only_to(graph, graph.deref(target), other, left))
        })
}

/// Handles a reference to an ancestor of the node. It is unified if the node has a value that is
/// not cyclic, and postponed otherwise.
fn cyclic_by_ancestor(
    graph: &mut Graph,
    node: Node,
    target: Node,
    conjunct: Conjunct,
    mut info: ConjunctInfo,
) -> CycleVerdict {
    info.cycle = CycleType::Cyclic;
    graph.set(node, Flags::CYCLIC | Flags::CYCLIC_ANCESTOR);
    if graph.has(node, Flags::ACYCLIC_VALUE) {
        return unify_cyclic(graph, node, target, conjunct, info);
    }
    references::note_origin(graph, node, target, conjunct);
    postpone(graph, node, conjunct)
}

/// Handles a reference that its conjunct has already come through. It is unified if the node has a
/// conjunct that is not cyclic, and postponed otherwise.
fn cyclic_by_history(
    graph: &mut Graph,
    node: Node,
    target: Node,
    conjunct: Conjunct,
    mut info: ConjunctInfo,
) -> CycleVerdict {
    info.cycle = CycleType::Cyclic;
    graph.set(node, Flags::CYCLIC);
    if graph.has(node, Flags::ACYCLIC_CONJUNCT) || graph.has(node, Flags::ACYCLIC_VALUE) {
        return unify_cyclic(graph, node, target, conjunct, info);
    }
    references::note_origin(graph, node, target, conjunct);
    postpone(graph, node, conjunct)
}

/// Lets a cyclic reference be unified. If the node has followed it before, it is recorded, so that
/// it cannot go round forever.
fn unify_cyclic(
    graph: &mut Graph,
    node: Node,
    target: Node,
    conjunct: Conjunct,
    mut info: ConjunctInfo,
) -> CycleVerdict {
    if references::may_have_followed(graph, node, target) {
        let level = graph.node(node).level;
        info.references = graph.push_reference(ReferenceLink {
            target,
            at: node,
            expr: conjunct.expr,
            level,
            next: info.references,
        });
    }
    CycleVerdict::Unify(info)
}

/// Whether a conjunct has come through a target since it reached the node.
fn has_come_round(graph: &Graph, node: Node, target: Node, info: ConjunctInfo) -> bool {
    let path = std::iter::successors(graph.reference(info.references), |reference| {
        graph.reference(reference.next)
    });
    path.take_while(|reference| reference.at == node)
        .any(|reference| reference.target == target)
}

/// Keeps a cyclic reference for the time when the node has a value that is not cyclic.
fn postpone(graph: &mut Graph, node: Node, conjunct: Conjunct) -> CycleVerdict {
    let state = graph.state_mut(node);
    if !state.cyclic.contains(&conjunct) {
        state.cyclic.push(conjunct);
    }
    CycleVerdict::Postponed
}

/// Records that a conjunct reaches a node.
pub(crate) fn note_conjunct(graph: &mut Graph, node: Node, info: InfoId) {
    if matches!(graph.info(info).cycle, CycleType::No | CycleType::Optional) {
        graph.set(node, Flags::ACYCLIC_CONJUNCT);
    }
}

/// Records that a conjunct other than a reference reaches a node.
pub(crate) fn note_value(graph: &mut Graph, node: Node, info: InfoId) {
    if graph.info(info).cycle != CycleType::Cyclic {
        graph.set(node, Flags::ACYCLIC_VALUE);
    }
}

/// Whether a node has only cyclic conjuncts.
fn is_only_cyclic(graph: &Graph, node: Node) -> bool {
    let flags = graph.node(node).flags;
    (flags.contains(Flags::CYCLIC_ANCESTOR) && !flags.contains(Flags::ACYCLIC_VALUE))
        || (flags.contains(Flags::CYCLIC) && !flags.contains(Flags::ACYCLIC_CONJUNCT))
}

/// Whether an operand is evaluated within itself too often.
pub(crate) fn recurs(graph: &Graph, node: Node) -> bool {
    let Some(expr) = graph
        .node(node)
        .conjuncts
        .first()
        .map(|conjunct| conjunct.expr)
    else {
        return false;
    };

    let mut count = 0;
    let mut at = graph.node(node).parent;
    while at != NO_NODE && count <= MAXIMUM_RECURSION {
        let data = graph.node(at);
        if data.flags.contains(Flags::INLINE)
            && data
                .conjuncts
                .first()
                .is_some_and(|conjunct| conjunct.expr == expr)
        {
            count += 1;
        }
        at = data.parent;
    }
    count > MAXIMUM_RECURSION
}

/// The ancestor that an operand or `let` merely refers to. As a value that is a structural cycle,
/// but selectors apply to the ancestor.
pub(crate) fn aliased_ancestor(graph: &Graph, node: Node) -> Option<Node> {
    let data = graph.node(node);
    let cyclic =
        data.flags & (Flags::CYCLIC_ANCESTOR | Flags::ACYCLIC_VALUE) == Flags::CYCLIC_ANCESTOR;
    if !cyclic
        || data.bottom == BottomId::NONE
        || graph.code_of(data.bottom) != ErrorCode::Structural
        || !data.arcs.is_empty()
        || !graph.is_unnamed(node)
    {
        return None;
    }

    let origin = graph.state(node)?.origins.first().copied()?;
    let original = graph.deref(origin.target);
    (origin.bare && graph.node(original).level < data.level).then_some(original)
}

/// The info of a conjunct in an optional position.
pub(crate) fn optional_info(graph: &mut Graph, info: InfoId) -> InfoId {
    info_within(graph, info, ExprId::NONE)
}

/// The info of a branch of a disjunction, which is an optional position.
pub(crate) fn branch_info(graph: &mut Graph, disjunction: Conjunct) -> InfoId {
    info_within(graph, disjunction.info, disjunction.expr)
}

/// The info of a conjunct in an optional position, inside the disjunction `within` or in none.
fn info_within(graph: &mut Graph, info: InfoId, within: ExprId) -> InfoId {
    let data = graph.info(info);
    let cycle = if data.cycle == CycleType::No {
        CycleType::Optional
    } else {
        data.cycle
    };
    if (data.cycle, data.within) == (cycle, within) {
        info
    } else {
        graph.push_info(ConjunctInfo {
            cycle,
            within,
            ..data
        })
    }
}
