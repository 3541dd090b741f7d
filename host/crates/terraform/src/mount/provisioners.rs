//! The rules that give objects their `local-exec` provisioners.
//!
//! A creation-time provisioner has a rule for each instance, with the values that it refers to. A
//! destroy-time one needs none, so one rule covers its block, including instances that are gone.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_diag::{Diagnostic, SourceMap};
use pravo_hcl::eval::Scope as _;
use pravo_hcl::value::Name;
use pravo_model::Address;
use pravo_model::front_end::provisioner::{Pin, Provisioner};
use pravo_model::front_end::{BlockRule, Effect, Event};
use pravo_model::pattern::{AddressPattern, PatternStep};

use super::command::{CommandTemplate, ProvisionedObject};
use super::expansion::BlockInstance;
use super::graph::{NodeId, NodeResult};
use super::modules::ModuleId;
use super::references::referenced_item;
use super::{Mount, Turn};
use crate::address::ResourceName;
use crate::config::{self, AddressPart, Resource};
use crate::dynamic::{DynamicTypes, with_copies};
use crate::moves::{InstanceSelection, Instances, select_all};
use crate::pins::{Code, blocks};
use crate::rules::{mounts, pattern};
use crate::tree::Tree;

type Pinned<'a> = Vec<(&'a config::Provisioner, Pin)>;

impl Mount {
    /// The rules for the destroy-time provisioners of the whole tree.
    pub(super) fn destroy_rules(&self, sources: &SourceMap) -> Result<Vec<BlockRule>, Diagnostic> {
        let top = &self.setup.tree;
        let mut in_place = Vec::new();
        let mut moved = Vec::new();
        for (calls, tree) in top.all() {
            for (path, written) in blocks(&tree.module) {
                let written = written.iter().filter(|one| one.is_for_destroy);
                let pinned = self.pinned(&calls, &path, written, sources)?;
                if pinned.is_empty() {
                    continue;
                }
                let selection = select_all(&calls, path);
                for (earlier, _) in self.moves.earlier(&selection)? {
                    moved.extend(self.rules_at(&earlier, tree, &pinned));
                }
                in_place.extend(self.rules_at(&selection, tree, &pinned));
            }
        }
        // The last rule wins, and an object belongs to the block that it is moving to.
        Ok([in_place, moved].concat())
    }

    /// The rules that give destroy-time provisioners to the objects in `selection`, one for each
    /// address that the mount has or had.
    fn rules_at(
        &self,
        selection: &InstanceSelection,
        tree: &Tree,
        pinned: &Pinned<'_>,
    ) -> Vec<BlockRule> {
        let Some((AddressPart::Resource(name), instances)) = selection.last() else {
            return Vec::new();
        };
        let (instance, key) = match instances {
            Instances::All => (ProvisionedObject::Recorded, Some(PatternStep::OptionalKey)),
            Instances::One(_) => (ProvisionedObject::Moving, None),
        };
        let effect = Effect::BeforeDestroy(self.provisioners(tree, name, pinned, instance));
        let rule = |mount| {
            let mut block = pattern(&self.setup.tree, selection, mount);
            block.0.extend(key.clone());
            BlockRule {
                block,
                effect: effect.clone(),
            }
        };
        mounts(&self.setup).into_iter().map(rule).collect()
    }

    /// Emits the rules for the creation-time provisioners of a block, before its bodies.
    pub(super) fn emit_create_rules<'a>(
        &mut self,
        (id, module): (NodeId, ModuleId),
        resource: &Resource,
        instances: impl Iterator<Item = (&'a Address, &'a BlockInstance, &'a DynamicTypes)>,
        turn: &mut Turn<'_>,
    ) -> NodeResult<()> {
        let name = &resource.name;
        let around = self.modules.get(module);
        let calls: Vec<_> = around.path.0.iter().map(|(call, _)| call.clone()).collect();
        let written = resource
            .provisioners
            .iter()
            .filter(|one| !one.is_for_destroy);
        let pinned = self.pinned(
            &calls,
            &[AddressPart::Resource(name.clone())],
            written,
            turn.sources,
        )?;
        if pinned.is_empty() {
            return Ok(());
        }

        // The commands are evaluated later, apart from the mount, so capture the values that they
        // refer to.
        let module_code = self.declarations(module);
        let values = Arc::new(self.evaluate(id, module, turn, |names| {
            let references = pinned.iter().flat_map(|(written, _)| written.references());
            let value = |reference| {
                Some((
                    referenced_item(&module_code, &reference).ok()?.0,
                    names.resolve(&reference).ok()?.0,
                ))
            };
            Ok(references.filter_map(value).collect::<HashMap<_, _>>())
        })?);

        for (address, repeat, types) in instances {
            let instance = ProvisionedObject::Declared {
                binding: repeat.binding.clone(),
                values: Arc::clone(&values),
                types: with_copies(types.clone(), &name.type_name),
            };
            let tree = &self.modules.get(module).tree;
            turn.events.push(Event::Rule(Box::new(BlockRule {
                block: AddressPattern(
                    address
                        .segments()
                        .into_iter()
                        .map(PatternStep::Exact)
                        .collect(),
                ),
                effect: Effect::AfterCreate(self.provisioners(tree, name, &pinned, instance)),
            })));
        }
        Ok(())
    }

    /// Pairs each `local-exec` provisioner among `written` with the pin of its code.
    fn pinned<'a>(
        &self,
        calls: &[Name],
        path: &[AddressPart],
        written: impl Iterator<Item = &'a config::Provisioner>,
        sources: &SourceMap,
    ) -> Result<Pinned<'a>, Diagnostic> {
        written
            .filter(|one| one.is_local())
            .map(|one| {
                Ok((
                    one,
                    Code::of(&self.setup.tree, calls, path, one, sources)?.pin,
                ))
            })
            .collect()
    }

    fn provisioners(
        &self,
        tree: &Tree,
        resource: &ResourceName,
        pinned: &Pinned<'_>,
        instance: ProvisionedObject,
    ) -> Vec<Provisioner> {
        let instance = Arc::new(instance);
        let provisioner = |(written, pin): &(&config::Provisioner, Pin)| Provisioner {
            pin: pin.clone(),
            span: written.span,
            on_failure: written.on_failure,
            template: Arc::new(CommandTemplate {
                setup: Arc::clone(&self.setup),
                module: Arc::clone(&tree.module),
                directory: tree.path.clone(),
                download: tree.download.clone(),
                resource: resource.clone(),
                arguments: written.arguments.clone(),
                instance: Arc::clone(&instance),
            }),
        };
        pinned.iter().map(provisioner).collect()
    }
}
