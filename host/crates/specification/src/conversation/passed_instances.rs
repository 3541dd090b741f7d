//! Provider instances that are passed to a definition, as in `#App & {"$k8s": $k8s}`.
//!
//! CUE makes a copy of them. It stands for the original unless the definition has changed it.

use pravo_model::specification::{Instance, InstanceId};

use super::context::Context;
use crate::nodes;

/// The instances that were passed to the field of this one, alone or as part of a struct.
pub(super) fn sources(cx: &Context, id: InstanceId) -> Vec<InstanceId> {
    let session = &cx.evaluator.session;
    let registry = &cx.registry;
    let node = registry.instance(id).node;
    let mut found = Vec::new();
    for holder in nodes::ancestors(session, node) {
        for origin in nodes::passed_origins(session, holder).filter(|origin| origin.bare) {
            let source = nodes::relative_path(session, holder, node)
                .into_iter()
                .try_fold(origin.target, |at, label| nodes::member(session, at, label))
                .and_then(|source| registry.follow_aliases(session, source))
                .and_then(|source| registry.instance_at(source));
            found.extend(source.filter(|source| *source != id));
        }
    }
    found
}

/// Whether a copy has the settings and grants of its source, and waits for nothing more.
pub(super) fn is_unchanged(copy: &Instance, source: &Instance) -> bool {
    copy.binding == source.binding
        && copy.config == source.config
        && copy.sensitive == source.sensitive
        && copy.ephemeral == source.ephemeral
        && copy
            .dependencies
            .iter()
            .all(|read| source.dependencies.contains(read))
}
