//! The dependencies in the text of a tree of modules, which hold whether or not a block has any
//! instances.

#![expect(
    clippy::indexing_slicing,
    reason = "ids are positions in the list of places"
)]

use std::collections::{BTreeMap, HashSet};

use pravo_hcl::value::Name;

use super::Slot;
use super::graph::NodeItem;
use super::modules::ModuleId;
use super::providers::{block_for, passed_for};
use super::references::Edges;
use crate::address::{InstancePath, ModulePath};
use crate::config::{Call, Module};
use crate::tree::Tree;

/// All instances of a module that one chain of calls leads to.
struct CalledModule<'t> {
    tree: &'t Tree,
    calls: Vec<Name>,
    caller: Option<(ModuleId, &'t Call)>,
    children: BTreeMap<&'t Name, ModuleId>,
}

/// The modules of a tree, one for each chain of calls, with the top module first.
pub struct Places<'t>(Vec<CalledModule<'t>>);

impl<'t> Places<'t> {
    pub fn new(top: &'t Tree) -> Self {
        let mut places = vec![CalledModule {
            tree: top,
            calls: Vec::new(),
            caller: None,
            children: BTreeMap::new(),
        }];
        let mut index = 0;
        while let Some(&CalledModule { tree, .. }) = places.get(index) {
            for ((name, child), call) in tree.children.iter().zip(tree.module.calls.values()) {
                let id = ModuleId(places.len());
                let calls = [&places[index].calls[..], std::slice::from_ref(name)].concat();
                places.push(CalledModule {
                    tree: child,
                    calls,
                    caller: Some((ModuleId(index), call)),
                    children: BTreeMap::new(),
                });
                places[index].children.insert(name, id);
            }
            index += 1;
        }
        Self(places)
    }

    pub(super) fn modules(&self) -> impl Iterator<Item = (ModuleId, &Module)> {
        let places = self.0.iter().enumerate();
        places.map(|(index, place)| (ModuleId(index), &*place.tree.module))
    }

    /// The calls that lead to a module.
    pub(super) fn calls(&self, id: ModuleId) -> &[Name] {
        &self.0[id.0].calls
    }

    /// The other blocks that the block of an instance depends on, directly or not. The returned
    /// paths have no keys.
    pub fn blocks_before(&self, path: &InstancePath) -> Vec<InstancePath> {
        let module = path.module.0.iter().try_fold(ModuleId(0), |id, (call, _)| {
            self.0[id.0].children.get(call).copied()
        });
        let own = module.map(|id| (id, NodeItem::Resource(path.resource.clone())));
        let block = |(id, item)| match item {
            NodeItem::Resource(resource) => Some(InstancePath {
                module: ModulePath(
                    self.calls(id)
                        .iter()
                        .map(|call| (call.clone(), None))
                        .collect(),
                ),
                resource,
                key: None,
            }),
            _ => None,
        };
        self.reach(own.into_iter().collect())
            .into_iter()
            .skip(1)
            .filter_map(block)
            .collect()
    }

    /// These items and all that they depend on.
    pub(super) fn reach(
        &self,
        mut pending: Vec<(ModuleId, NodeItem)>,
    ) -> Vec<(ModuleId, NodeItem)> {
        let mut seen = HashSet::new();
        let mut found = Vec::new();
        while let Some((id, item)) = pending.pop() {
            if seen.insert((id, item.clone())) {
                pending.extend(self.dependencies(id, &item).unwrap_or_default());
                found.push((id, item));
            }
        }
        found
    }

    /// What an item directly depends on. `None` if it is not valid, which its evaluation reports.
    fn dependencies(&self, id: ModuleId, item: &NodeItem) -> Option<Vec<(ModuleId, NodeItem)>> {
        let CalledModule {
            tree,
            caller,
            children,
            ..
        } = &self.0[id.0];
        let module = &tree.module;
        let edges = Edges::new(id, module);
        let outer = caller.map(|(outer, call)| (outer, &self.0[outer.0].tree.module, call));

        let mut items = match item {
            NodeItem::Variable(name) => {
                let (outer_id, outer_module, call) = outer?;
                Edges::new(outer_id, outer_module)
                    .expression(&call.arguments.get(name)?.value)
                    .items
            }
            NodeItem::ValidVariable(name) => [
                edges
                    .conditions(&module.variables.get(name)?.validations)
                    .items,
                vec![(id, NodeItem::Variable(name.clone()))],
            ]
            .concat(),
            NodeItem::Local(name) => edges.expression(&module.locals.get(name)?.value).items,
            NodeItem::Output(name) => edges.output(module.outputs.get(name)?).items,
            NodeItem::Call(name) => module.calls.get(name).map(|call| {
                edges
                    .repetition(&call.repetition)
                    .order(call.depends_on.as_ref())
                    .items
            })?,
            NodeItem::CallOutputs(name, Some(output)) => {
                vec![(*children.get(name)?, NodeItem::Output(output.clone()))]
            }
            NodeItem::CallOutputs(name, None) | NodeItem::CallContents(name) => {
                vec![(*children.get(name)?, NodeItem::Contents)]
            }
            NodeItem::Contents => {
                let resources = module.resources.keys().cloned().map(NodeItem::Resource);
                let others = module
                    .variables
                    .keys()
                    .cloned()
                    .map(NodeItem::Variable)
                    .chain(module.calls.keys().cloned().map(NodeItem::CallContents));
                resources.chain(others).map(|item| (id, item)).collect()
            }
            NodeItem::Provider(slot) => {
                let passed = outer.and_then(|(id, outer, call)| {
                    Some((id, passed_for(slot, module, call, outer)?))
                });
                match (passed, block_for(slot, module)) {
                    (Some((outer, passed)), _) => {
                        return Some(vec![(outer, NodeItem::Provider(passed))]);
                    }
                    (None, Some(block)) => edges.arguments(&block.arguments).ok()?.items,
                    (None, None) => return Some(vec![(outer?.0, item.clone())]),
                }
            }
            NodeItem::Objects(name) => vec![(id, NodeItem::Resource(name.clone()))],
            NodeItem::Resource(name) => {
                let resource = module.resources.get(name)?;
                let lifecycle = &resource.lifecycle;
                let edges = edges
                    .repetition(&resource.repetition)
                    .arguments(&resource.arguments)
                    .ok()?;
                let edges = edges
                    .conditions(&lifecycle.preconditions)
                    .conditions(&lifecycle.postconditions)
                    .provisioners(resource);
                let edges = edges
                    .order(resource.depends_on.as_ref())
                    .order(lifecycle.replace_triggered_by.as_ref());
                [
                    edges.items,
                    vec![(
                        id,
                        NodeItem::Provider(Slot::of(module, &resource.provider)?),
                    )],
                ]
                .concat()
            }
            NodeItem::Import(_) | NodeItem::Check(_) | NodeItem::Assertion(_) | NodeItem::Entry => {
                Vec::new()
            }
        };

        // Everything in a called module also depends on its call.
        items.extend(caller.map(|(outer, call)| (outer, NodeItem::Call(call.name.clone()))));
        Some(items)
    }
}
