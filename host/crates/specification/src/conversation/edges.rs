//! Converts the evaluator's sets of nodes to sets of addresses, preserving what they share.
//!
//! A large set is converted as a difference to a recent one. If 5,000 bodies read the same 5,000
//! names and one more each, the 5,000 are looked up once.
//!
//! A reader of a Terraform module depends only on what the outputs that it has read depend on, so
//! those are found by its questions.

use std::collections::VecDeque;

use pravo_cue::session::{NodeSet, QuestionSet, Session};
use pravo_cue::{Map, Node, QuestionId};
use pravo_model::Dependencies;
use pravo_model::specification::InstanceId;

use super::registry::Registry;
use super::scan::ValueScan;
use crate::nodes::HostKind;

/// Sets and differences up to this size are converted node by node.
const SMALL: usize = 32;
/// How many sets are tried as the base of a difference.
const RECENT: usize = 4;

#[derive(Default)]
pub(super) struct EdgeCache {
    cache: Map<NodeSet, ReadOwners>,
    /// The sets that were converted whole, newest first.
    recent: VecDeque<NodeSet>,
    /// What the outputs of mounts depend on.
    outputs: Map<QuestionId, Dependencies>,
    of_outputs: Map<QuestionSet, Dependencies>,
}

/// What a set of nodes stands for: resources, provider instances and a number of mounts.
#[derive(Clone, Default)]
struct ReadOwners {
    resources: Dependencies,
    instances: Vec<InstanceId>,
    mounts: usize,
    /// The walk has not reached one of the nodes yet, so this result must not be cached.
    is_partial: bool,
    /// Several nodes may stand for one resource, so removing a node need not remove it.
    has_aliases: bool,
}

impl EdgeCache {
    pub(super) fn add_output(&mut self, question: QuestionId, dependencies: Dependencies) {
        self.outputs.insert(question, dependencies);
    }

    /// The resources that were read, plus the dependencies of the provider instances and the
    /// outputs that were read.
    ///
    /// A Terraform module has one node for all its outputs. So what a reader of a module depends on
    /// is found through the questions in `scan`, each of which asked for one output.
    pub(super) fn dependencies(
        &mut self,
        session: &mut Session,
        registry: &Registry,
        scan: &ValueScan,
    ) -> Dependencies {
        let set = scan
            .owners
            .iter()
            .fold(NodeSet::default(), |all, set| session.union(all, *set));
        let ReadOwners {
            mut resources,
            instances,
            mounts,
            ..
        } = self.convert(session, registry, set);

        if mounts > 0 {
            for questions in &scan.questions {
                let of_outputs = || {
                    Dependencies::union_of(
                        session
                            .questions(*questions)
                            .iter()
                            .filter_map(|id| self.outputs.get(id))
                            .cloned(),
                    )
                };
                resources =
                    resources.union(self.of_outputs.entry(*questions).or_insert_with(of_outputs));
            }
        }

        instances
            .iter()
            .filter_map(|id| registry.instance(*id).dependencies.as_ref())
            .fold(resources, |all, more| all.union(more))
    }

    /// Looks up what a set of nodes stands for. A large set comes from the cache or, if possible,
    /// from its difference to a recently converted set.
    ///
    /// A result is not cached while the walk has yet to register one of its nodes. Only sets that
    /// were converted whole become the base of a difference, and nodes can be subtracted from a
    /// base only if no two of them may stand for the same resource.
    fn convert(&mut self, session: &Session, registry: &Registry, set: NodeSet) -> ReadOwners {
        let whole = |limit| {
            Some(ReadOwners::default().with(
                session,
                registry,
                &session.difference(set, NodeSet::default(), limit)?,
            ))
        };
        if let Some(owners) = whole(SMALL).or_else(|| self.cache.get(&set).cloned()) {
            return owners;
        }

        let derived = self.recent.iter().find_map(|base| {
            let added = session.difference(set, *base, SMALL)?;
            let removed = session.difference(*base, set, SMALL)?;
            Some(
                self.cache
                    .get(base)
                    .filter(|base| removed.is_empty() || !base.has_aliases)?
                    .clone()
                    .without(session, registry, &removed)
                    .with(session, registry, &added),
            )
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

impl ReadOwners {
    /// Adds what these nodes stand for.
    fn with(mut self, session: &Session, registry: &Registry, nodes: &[Node]) -> Self {
        let mut resources = Vec::new();
        for &node in nodes {
            if let Some(id) = registry.resolve(session, node) {
                resources.push(id);
                self.has_aliases |= registry.resource(id).node != node;
            } else if let Some(id) = registry.instance_at(node) {
                self.instances.push(id);
            } else if HostKind::of(session, node) == Some(HostKind::Module) {
                self.mounts += 1;
            } else if !session.is_template(node)
                && !matches!(
                    HostKind::of(session, node),
                    Some(HostKind::Function | HostKind::Unknown)
                )
            {
                self.is_partial = true;
            }
        }
        Self {
            resources: self.resources.union(&registry.addresses(&resources)),
            ..self
        }
    }

    /// Removes what these nodes stand for. This is only correct if `has_aliases` is false.
    fn without(mut self, session: &Session, registry: &Registry, nodes: &[Node]) -> Self {
        for &node in nodes {
            match registry.resolve(session, node) {
                Some(id) => self.resources = self.resources.without(&registry.resource(id).address),
                None if HostKind::of(session, node) == Some(HostKind::Module) => self.mounts -= 1,
                None => self
                    .instances
                    .retain(|id| Some(*id) != registry.instance_at(node)),
            }
        }
        self
    }
}
