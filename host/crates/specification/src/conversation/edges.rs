//! Converts the evaluator's sets of nodes to sets of addresses, preserving what they share.
//!
//! A large set is converted as a difference to a recent one. If 5,000 bodies read the same 5,000 names and one more each, the 5,000 are
//! looked up once.

use std::collections::VecDeque;

use pravo_cue::session::{NodeSet, Session};
use pravo_cue::{Map, Node};
use pravo_model::Dependencies;
use pravo_model::specification::InstanceId;

use super::registry::Registry;
use crate::nodes::HostKind;

/// Sets and differences up to this size are converted node by node.
const SMALL: usize = 32;
/// How many sets are tried as the base of a difference.
const RECENT: usize = 4;

#[derive(Default)]
pub(super) struct EdgeCache {
    cache: Map<NodeSet, Owners>,
    /// The sets that were converted whole, newest first.
    recent: VecDeque<NodeSet>,
}

#[derive(Clone, Default)]
struct Owners {
    resources: Dependencies,
    instances: Vec<InstanceId>,
    /// The walk has not reached one of the nodes yet, so this result must not be cached.
    is_partial: bool,
}

impl EdgeCache {
    /// The resources in the given sets, plus the dependencies of the provider instances in them.
    pub(super) fn dependencies(&mut self, session: &mut Session, registry: &Registry, sets: &[NodeSet]) -> Dependencies {
        let set = sets.iter().fold(NodeSet::default(), |all, set| session.union(all, *set));
        let Owners { resources, instances, .. } = self.convert(session, registry, set);
        instances.iter().filter_map(|id| registry.instance(*id).dependencies.as_ref()).fold(resources, |all, more| all.union(more))
    }

    fn convert(&mut self, session: &Session, registry: &Registry, set: NodeSet) -> Owners {
        let whole = |limit| Some(Owners::default().with(session, registry, &session.difference(set, NodeSet::default(), limit)?));
        if let Some(owners) = whole(SMALL).or_else(|| self.cache.get(&set).cloned()) {
            return owners;
        }
        let derived = self.recent.iter().find_map(|base| {
            let (added, removed) = (session.difference(set, *base, SMALL)?, session.difference(*base, set, SMALL)?);
            Some(self.cache.get(base)?.clone().without(session, registry, &removed).with(session, registry, &added))
        });
        let is_derived = derived.is_some();
        let owners = derived.or_else(|| whole(usize::MAX)).unwrap_or_default();
        if !owners.is_partial {
            self.cache.insert(set, owners.clone());
            if !is_derived {
                self.recent.push_front(set);
                self.recent.truncate(RECENT);
            }
        }
        owners
    }
}

impl Owners {
    fn with(mut self, session: &Session, registry: &Registry, nodes: &[Node]) -> Self {
        let mut resources = Vec::new();
        for &node in nodes {
            if let Some(id) = registry.resolve(session, node) {
                resources.push(id);
            } else if let Some(id) = registry.instance_at(node) {
                self.instances.push(id);
            } else if !session.is_template(node) && !matches!(HostKind::of(session, node), Some(HostKind::Function | HostKind::Unknown)) {
                self.is_partial = true;
            }
        }
        Self { resources: self.resources.union(&registry.addresses(&resources)), ..self }
    }

    fn without(mut self, session: &Session, registry: &Registry, nodes: &[Node]) -> Self {
        for &node in nodes {
            match registry.resolve(session, node) {
                Some(id) => self.resources = self.resources.without(&registry.resource(id).address),
                None => self.instances.retain(|id| Some(*id) != registry.instance_at(node)),
            }
        }
        self
    }
}
