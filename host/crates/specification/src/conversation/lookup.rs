//! Looks up paths from the command line and from the engine's diagnostics.

use pravo_cue::Node;
use pravo_cue::session::Shape;
use pravo_diag::Span;
use pravo_model::{Address, Segment};

use super::registry::Registry;
use crate::evaluator::RootEvaluator;
use crate::nodes::{self, HostKind};

/// Follows a path as far as nodes exist. Returns the last node and the rest of the path.
pub(super) fn find<'p>(evaluator: &RootEvaluator, path: &'p [Segment]) -> (Node, &'p [Segment]) {
    find_below(evaluator, evaluator.session.root(), path)
}

/// Like [`find`], but starts at `node` instead of the root.
pub(super) fn find_below<'p>(
    evaluator: &RootEvaluator,
    mut node: Node,
    mut path: &'p [Segment],
) -> (Node, &'p [Segment]) {
    while let [segment, rest @ ..] = path
        && let Some(child) = evaluator.child(node, segment)
    {
        node = child;
        path = rest;
    }
    (node, path)
}

/// Whether a path leads to an empty struct or list that is not part of a resource.
pub(super) fn is_empty_group(evaluator: &RootEvaluator, path: &Address) -> bool {
    let session = &evaluator.session;
    let (node, []) = find(evaluator, &path.segments()) else {
        return false;
    };
    matches!(
        session.shape(node),
        Shape::Struct { .. } | Shape::List { .. }
    ) && nodes::members(session, node).next().is_none()
        && nodes::ancestors(session, node).all(|above| HostKind::of(session, above).is_none())
}

/// The position of a path into a hosted struct, or of its longest prefix that exists.
///
/// A hosted struct is one whose unset fields pravo supplies, such as a resource or a provider
/// instance. Returns `None` if the path passes through no such struct.
pub(super) fn span(evaluator: &RootEvaluator, path: &Address) -> Option<Span> {
    let is_hosted = |node| HostKind::of(&evaluator.session, node).is_some();
    let last = evaluator
        .nodes_along(&path.segments())
        .into_iter()
        .skip(1)
        .skip_while(|node| !is_hosted(*node))
        .last()?;
    if is_hosted(last) {
        evaluator.span(last)
    } else {
        evaluator.value_span(last)
    }
}

/// Converts a provider's path to the user's form by dropping the index of each block that is
/// written as a struct.
pub(super) fn written_path(evaluator: &RootEvaluator, path: &Address) -> Option<Address> {
    let session = &evaluator.session;
    let mut node = Some(session.root());
    let mut written = Vec::new();
    for segment in path.segments() {
        let is_struct = node.is_some_and(|node| {
            matches!(
                session.shape(nodes::resolve_default(session, node)),
                Shape::Struct { .. }
            )
        });
        if !(is_struct && segment == Segment::Index(0)) {
            node = node.and_then(|node| evaluator.child(node, &segment));
            written.push(segment);
        }
    }
    Address::from_segments(&written).ok()
}

/// The targets of an alias, or of a struct or list that contains only aliases.
///
/// An alias is a field that merely refers to a resource or a group, as in `x: pet`. The result is
/// empty if the path does not exist, or if any resource is really declared below it.
pub(super) fn originals(
    evaluator: &RootEvaluator,
    registry: &Registry,
    alias: &Address,
) -> Vec<Address> {
    let (node, []) = find(evaluator, &alias.segments()) else {
        return Vec::new();
    };
    if let Some(original) = registry
        .follow_aliases(&evaluator.session, node)
        .filter(|original| *original != node)
    {
        return evaluator.address(original).into_iter().collect();
    }
    let below = registry.resources_below(evaluator, node);
    if below.iter().any(|address| alias.contains(address)) {
        Vec::new()
    } else {
        below.iter().cloned().collect()
    }
}
