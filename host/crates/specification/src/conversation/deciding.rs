//! Finds the resources whose attributes decide which fields exist, or what a `$lifecycle` says.

use pravo_cue::{Kinds, Set};
use pravo_model::Address;

use super::context::Context;
use crate::nodes;

/// The resources that decide which fields exist, or that a `$lifecycle` reads.
///
/// It is enough to look at structs and lists, because each has the trace of its loops and
/// conditions, even of those that yielded nothing.
pub(super) fn inputs(cx: &Context) -> Vec<Address> {
    let session = &cx.evaluator.session;
    let mut open = vec![session.root()];
    let mut read = Set::default();
    while let Some(node) = open.pop() {
        if !session.kinds(node).intersects(Kinds::STRUCT | Kinds::LIST) {
            continue;
        }
        read.insert(session.trace(node).owners);
        if session.host_kind(node).is_none() {
            open.extend(cx.evaluator.children(node).map(|(_, child)| child));
            continue;
        }
        open.extend(session.hidden_fields(node));
        if let Some(lifecycle) = nodes::field(session, node, "$lifecycle") {
            let fields = nodes::members(session, lifecycle).chain([lifecycle]);
            read.extend(fields.map(|field| session.trace(field).owners));
        }
    }

    let owners: Set<_> = read
        .into_iter()
        .flat_map(|owners| session.nodes(owners))
        .collect();
    let resources = owners
        .into_iter()
        .filter_map(|owner| cx.registry.resolve(session, owner));
    resources
        .map(|id| cx.registry.resource(id).address.clone())
        .collect()
}
