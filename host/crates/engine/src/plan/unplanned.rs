//! Resources that are in the specification but that their provider does not plan: those outside the
//! targets, and all of them in a destroy.
//!
//! Their identities are not known, like those of resources that wait for an unknown value. So an
//! object that has moved to one of them would look as if it had been removed. Only the configured
//! names can show that.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_diag::Diagnostic;
use pravo_model::Value;
use pravo_model::schema::ResourceFeatures;

use super::draft::Draft;
use super::node::{Node, NodeId, Visited};

/// The values of [`ResourceFeatures::named_by`]. A part is `None` if it is not known.
type ObjectName = Vec<Option<String>>;

/// The configured string at a path with dots.
pub(super) fn string_at<'v>(object: &'v Value, path: &str) -> Option<&'v str> {
    path.split('.').fold(object, Value::attribute).as_str()
}

pub(super) fn name(features: &ResourceFeatures, object: &Value) -> ObjectName {
    features
        .named_by
        .iter()
        .map(|path| string_at(object, path).map(str::to_owned))
        .collect()
}

#[derive(Default)]
pub(super) struct Unplanned {
    named: HashMap<(Arc<str>, ObjectName), Vec<NodeId>>,
    partly_named: Vec<(Arc<str>, ObjectName, NodeId)>,
}

impl Unplanned {
    pub(super) fn add(
        &mut self,
        id: NodeId,
        type_name: &Arc<str>,
        features: &ResourceFeatures,
        config: &Value,
    ) {
        if !features.identifies_objects {
            return;
        }
        let (type_name, name) = (Arc::clone(type_name), name(features, config));
        if name.contains(&None) {
            self.partly_named.push((type_name, name, id));
        } else {
            self.named.entry((type_name, name)).or_default().push(id);
        }
    }
}

/// The objects that the plan deletes, each with an unplanned resource that may describe it.
pub(super) fn possible_moves<'d>(
    draft: &'d Draft<'_>,
    unplanned: &'d Unplanned,
) -> impl Iterator<Item = (&'d Visited, &'d Node)> {
    let Draft { graph, prior, .. } = draft;
    let deleted = graph
        .iter()
        .filter_map(|(_, node)| node.visited())
        .filter(|old| old.deletes() && old.subject.features().identifies_objects);
    deleted
        .filter(|old| !old.subject.is_same_object(&old.before, &old.after))
        .flat_map(move |old| {
            let (subject, features) = (&old.subject, old.subject.features());
            let key = (Arc::clone(&subject.type_name), name(features, &old.before));
            let may_match = |name: &ObjectName| {
                name.iter()
                    .zip(&key.1)
                    .all(|(part, other)| part.is_none() || part == other)
            };
            // A resource whose own record has that name is for another object, such as one in a
            // different namespace.
            let has_namesake = |node: &Node| {
                let record = node
                    .head
                    .as_ref()
                    .and_then(|_| prior.view.record(node.stored_address()).ok().flatten());
                record.is_some_and(|record| {
                    name(features, &subject.restore_current(Some(&record))) == key.1
                })
            };
            let named = unplanned
                .named
                .get(&key)
                .into_iter()
                .flatten()
                .map(|id| graph.node(*id))
                .filter(|node| !has_namesake(node));
            let partly = unplanned
                .partly_named
                .iter()
                .filter(|(type_name, name, _)| *type_name == key.0 && may_match(name));
            let nodes: Vec<&Node> = named
                .chain(
                    partly
                        .map(|(.., id)| graph.node(*id))
                        .filter(|node| node.head.is_none()),
                )
                .collect();
            nodes.into_iter().map(move |node| (old, node))
        })
}

/// The error for a limited plan that may delete the object of a resource that it leaves out.
pub(super) fn check_left_out(draft: &Draft<'_>) -> Option<Diagnostic> {
    let (old, new) = possible_moves(draft, &draft.unplanned)
        .next()
        .map(|(old, new)| (old.subject.address(), &new.address))?;
    let text = format!(
        "{old} would be deleted, but its object may have moved to {new}, which --target or \
         --exclude leaves out"
    );
    Some(
        Diagnostic::error("plan.unapplied_move", text)
            .with_help("include both in the plan, or leave both out"),
    )
}
