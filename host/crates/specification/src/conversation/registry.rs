//! The resources, provider instances, mounts and aliases that the walk has found.

#![expect(
    clippy::indexing_slicing,
    reason = "ids come from this registry, and nothing is ever removed"
)]

use std::collections::BTreeSet;
use std::sync::Arc;

use pravo_cue::session::Session;
use pravo_cue::{Map, Node, Set};
use pravo_diag::Span;
use pravo_model::schema::{ProviderSchema, ResourceSchema};
use pravo_model::specification::{InstanceId, Kind};
use pravo_model::{Address, Dependencies};

use super::groups::GroupId;
use crate::evaluator::RootEvaluator;
use crate::nodes::{self, HostKind};

/// The longest chain of aliases that is followed.
pub(super) const MAXIMUM_ALIASES: u32 = 64;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct ResourceId(u32);

/// A managed resource, a data source, an ephemeral or an action.
#[derive(Clone, Debug)]
pub(super) struct Resource {
    pub(super) node: Node,
    pub(super) address: Address,
    /// Actions have the kind of ephemerals.
    pub(super) kind: Kind,
    pub(super) is_action: bool,
    pub(super) type_name: Arc<str>,
    pub(super) instance: InstanceId,
    /// The resource in whose hidden field it is nested.
    pub(super) outer: Option<ResourceId>,
    /// The innermost enclosing group with a `$from`.
    pub(super) group: Option<GroupId>,
    pub(super) span: Span,
    pub(super) state: BodyState,
    /// How many questions about it the engine has received and not answered.
    pub(super) open_questions: u32,
    /// The resources that its body refers to, once the body is emitted.
    pub(super) references: Dependencies,
}

impl Resource {
    pub(super) fn schema_in<'s>(&self, provider: &'s ProviderSchema) -> Option<&'s ResourceSchema> {
        if self.is_action {
            provider.actions.get(&*self.type_name)
        } else {
            provider.get(self.kind, &self.type_name)
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BodyState {
    Pending,
    /// It reads a resource whose ignored attributes are not checked yet.
    Held(ResourceId),
    Emitted,
    Invalid,
    /// It has turned out to be an alias, or the branch of a disjunction has taken its place.
    Withdrawn,
}

pub(super) struct RegisteredInstance {
    pub(super) node: Node,
    pub(super) address: Address,
    pub(super) package: String,
    pub(super) schema: Arc<ProviderSchema>,
    pub(super) span: Span,
    /// What its configuration reads; `None` until it is emitted.
    pub(super) dependencies: Option<Dependencies>,
    /// The instance that was passed to it unchanged; `None` until it is emitted.
    pub(super) original: Option<InstanceId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(super) struct MountId(usize);

/// A Terraform module, or the project.
pub(super) struct RegisteredMount {
    pub(super) node: Node,
    /// The address of its struct. The project's resources are not below that address.
    pub(super) address: Address,
    /// The index of the module among those that the root calls; `None` for the project.
    pub(super) called: Option<usize>,
    /// The innermost group with a `$from`, which may be the mount itself.
    pub(super) group: Option<GroupId>,
    pub(super) span: Span,
    /// The resources, mounts and groups that name this mount in a `$depends_on`.
    pub(super) dependents: BTreeSet<Address>,
    /// All resources in it; `None` until it has a dependent and has emitted them.
    pub(super) resources: Option<Dependencies>,
}

/// What is at or below a node.
#[derive(Default)]
pub(super) struct Members {
    pub(super) resources: Vec<ResourceId>,
    pub(super) mounts: Vec<MountId>,
}

#[derive(Default)]
pub(super) struct Registry {
    resources: Vec<Resource>,
    resource_ids: Map<Node, ResourceId>,
    nested: Map<ResourceId, Vec<ResourceId>>,
    instances: Vec<RegisteredInstance>,
    instance_ids: Map<Node, InstanceId>,
    emitted_instances: Vec<InstanceId>,
    mounts: Vec<RegisteredMount>,
    mount_ids: Map<Node, MountId>,
    newly_awaited_mounts: Vec<MountId>,
    aliases: Map<Node, Node>,
    /// The sum of the open questions of the emitted resources.
    answerable: u32,
}

impl Registry {
    pub(super) fn add_resource(&mut self, resource: Resource) -> ResourceId {
        // Every resource has a node, and node IDs are 32 bits wide.
        let id = ResourceId(self.resources.len() as u32);
        self.resource_ids.insert(resource.node, id);
        if let Some(outer) = resource.outer {
            self.nested.entry(outer).or_default().push(id);
        }
        self.resources.push(resource);
        id
    }

    /// Forgets the resource that was registered at a node before it was final.
    pub(super) fn withdraw(&mut self, node: Node) {
        if let Some(id) = self.resource_ids.remove(&node) {
            self.resource_mut(id).state = BodyState::Withdrawn;
        }
    }

    /// Updates the resource and the group that enclose a resource.
    pub(super) fn place(
        &mut self,
        id: ResourceId,
        outer: Option<ResourceId>,
        group: Option<GroupId>,
    ) {
        let resource = self.resource_mut(id);
        resource.group = group;
        let was_nested = resource.outer.is_some();
        resource.outer = outer;
        if !was_nested && let Some(outer) = outer {
            self.nested.entry(outer).or_default().push(id);
        }
    }

    pub(super) fn add_instance(&mut self, instance: RegisteredInstance) -> InstanceId {
        let id = InstanceId(self.instances.len() as u32);
        self.instance_ids.insert(instance.node, id);
        self.instances.push(instance);
        id
    }

    pub(super) fn add_mount(&mut self, mount: RegisteredMount) {
        self.mount_ids
            .insert(mount.node, MountId(self.mounts.len()));
        self.mounts.push(mount);
    }

    pub(super) fn mounts(&self) -> &[RegisteredMount] {
        &self.mounts
    }

    /// The mounts that were registered after the first `count`.
    pub(super) fn mounts_since(&self, count: usize) -> impl Iterator<Item = MountId> {
        (count..self.mounts.len()).map(MountId)
    }

    pub(super) fn mount(&self, id: MountId) -> &RegisteredMount {
        &self.mounts[id.0]
    }

    pub(super) fn mount_mut(&mut self, id: MountId) -> &mut RegisteredMount {
        &mut self.mounts[id.0]
    }

    pub(super) fn mount_at(&self, node: Node) -> Option<MountId> {
        self.mount_ids.get(&node).copied()
    }

    /// The resources in a mount, once they are known. The first call has them collected.
    pub(super) fn await_mount(&mut self, id: MountId, dependent: &Address) -> Option<Dependencies> {
        let mount = &mut self.mounts[id.0];
        if mount.dependents.is_empty() {
            self.newly_awaited_mounts.push(id);
        }
        mount.dependents.insert(dependent.clone());
        mount.resources.clone()
    }

    pub(super) fn take_newly_awaited_mounts(&mut self) -> Vec<MountId> {
        std::mem::take(&mut self.newly_awaited_mounts)
    }

    pub(super) fn add_alias(&mut self, alias: Node, target: Node) {
        self.aliases.insert(alias, target);
    }

    pub(super) fn remove_alias(&mut self, alias: Node) {
        self.aliases.remove(&alias);
    }

    pub(super) fn resources(&self) -> &[Resource] {
        &self.resources
    }

    /// The resources that were registered after the first `count`.
    pub(super) fn resources_since(&self, count: usize) -> impl Iterator<Item = ResourceId> {
        (count as u32..self.resources.len() as u32).map(ResourceId)
    }

    pub(super) fn instance_count(&self) -> u32 {
        self.instances.len() as u32
    }

    pub(super) fn resource(&self, id: ResourceId) -> &Resource {
        &self.resources[id.0 as usize]
    }

    pub(super) fn resource_mut(&mut self, id: ResourceId) -> &mut Resource {
        &mut self.resources[id.0 as usize]
    }

    pub(super) fn instance(&self, id: InstanceId) -> &RegisteredInstance {
        &self.instances[id.0 as usize]
    }

    /// The instance that a copy stands for, or else the instance itself.
    pub(super) fn original_instance(&self, id: InstanceId) -> InstanceId {
        self.instance(id).original.unwrap_or(id)
    }

    pub(super) fn emit_instance(
        &mut self,
        id: InstanceId,
        dependencies: Dependencies,
        original: Option<InstanceId>,
    ) {
        let instance = &mut self.instances[id.0 as usize];
        instance.dependencies = Some(dependencies);
        instance.original = original;
        self.emitted_instances.push(id);
    }

    /// The instances that have been emitted, in that order.
    pub(super) fn emitted_instances(&self) -> &[InstanceId] {
        &self.emitted_instances
    }

    /// Notes that the body of a resource has been emitted, so the engine can now answer the
    /// questions about it.
    pub(super) fn emit_resource(&mut self, id: ResourceId, references: Dependencies) {
        self.resource_mut(id).references = references;
        self.resource_mut(id).state = BodyState::Emitted;
        self.answerable += self.resource(id).open_questions;
    }

    pub(super) fn open_question(&mut self, owner: ResourceId) {
        self.resource_mut(owner).open_questions += 1;
        if self.resource(owner).state == BodyState::Emitted {
            self.answerable += 1;
        }
    }

    pub(super) fn close_question(&mut self, owner: ResourceId) {
        self.resource_mut(owner).open_questions -= 1;
        if self.resource(owner).state == BodyState::Emitted {
            self.answerable -= 1;
        }
    }

    /// Whether a question is open about a body that the engine has received.
    pub(super) fn has_answerable_question(&self) -> bool {
        self.answerable > 0
    }

    pub(super) fn resource_at(&self, node: Node) -> Option<ResourceId> {
        self.resource_ids.get(&node).copied()
    }

    pub(super) fn instance_at(&self, node: Node) -> Option<InstanceId> {
        self.instance_ids.get(&node).copied()
    }

    /// The resources that are nested directly in another.
    pub(super) fn nested(&self, id: ResourceId) -> &[ResourceId] {
        self.nested.get(&id).map_or(&[], Vec::as_slice)
    }

    pub(super) fn schema(&self, resource: &Resource) -> Option<&ResourceSchema> {
        resource.schema_in(&self.instance(resource.instance).schema)
    }

    pub(super) fn addresses(&self, ids: &[ResourceId]) -> Dependencies {
        ids.iter()
            .map(|id| self.resource(*id).address.clone())
            .collect()
    }

    /// The resource that a node is, or is an alias of.
    pub(super) fn resolve(&self, session: &Session, node: Node) -> Option<ResourceId> {
        let walked = |node| {
            self.resource_at(node)
                .or_else(|| self.resource_at(self.follow_aliases(session, node)?))
        };
        // The walk does not see the input of a definition that is used in a `let` or an operand.
        walked(node).or_else(|| {
            if !session.is_binding(node) {
                return None;
            }
            nodes::passed_origins(session, node)
                .filter(|origin| origin.bare)
                .find_map(|origin| walked(origin.target))
        })
    }

    /// Given a node at or below an alias, returns the node at the same path in the original. Other
    /// nodes stand for themselves, and an attribute that is not set resolves to its owner. Returns
    /// `None` if the chain of aliases is too long.
    pub(super) fn follow_aliases(&self, session: &Session, mut node: Node) -> Option<Node> {
        for _ in 0..MAXIMUM_ALIASES {
            let Some((alias, target)) = nodes::ancestors(session, node)
                .find_map(|ancestor| self.aliases.get_key_value(&ancestor))
            else {
                return Some(nodes::resolve_default(session, node));
            };
            let mut path = nodes::relative_path(session, *alias, node).into_iter();
            node = std::iter::successors(Some(*target), |node| {
                nodes::member(session, *node, path.next()?)
            })
            .last()?;
        }
        None
    }

    /// The addresses of all resources and mounts at or below a node, following aliases.
    pub(super) fn resources_below(&self, evaluator: &RootEvaluator, node: Node) -> Dependencies {
        let Members { resources, mounts } = self.members(evaluator, node);
        self.addresses(&resources).union(
            &mounts
                .iter()
                .map(|id| self.mount(*id).address.clone())
                .collect(),
        )
    }

    /// The resources and mounts at or below a node. Aliases are followed, but the references in a
    /// `$depends_on` are not.
    pub(super) fn members(&self, evaluator: &RootEvaluator, node: Node) -> Members {
        let mut found = Members::default();
        let mut seen = Set::default();
        let mut stack = vec![node];
        while let Some(node) = stack.pop() {
            if !seen.insert(node) {
                continue;
            }
            if let Some(id) = self.resource_at(node) {
                found.resources.push(id);
                stack.extend(
                    self.nested(id)
                        .iter()
                        .map(|nested| self.resource(*nested).node),
                );
            } else if let Some(id) = self.mount_at(node) {
                found.mounts.push(id);
                stack.extend(evaluator.session.hidden_fields(node));
            } else if let Some(target) = self.aliases.get(&node) {
                stack.push(*target);
            } else if matches!(
                HostKind::of(&evaluator.session, node),
                None | Some(HostKind::Body(_))
            ) {
                let depends_on = nodes::field(&evaluator.session, node, crate::meta::DEPENDS_ON);
                stack.extend(
                    evaluator
                        .children(node)
                        .map(|(_, child)| child)
                        .filter(|child| Some(*child) != depends_on),
                );
            }
        }
        found
    }
}
