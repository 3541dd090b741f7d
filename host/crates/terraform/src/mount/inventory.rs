//! Fills in the [`Inventory`] of a project, if one is wanted.

use super::graph::NodeItem;
use super::modules::ModuleId;
use super::{Mount, Slot};
use crate::config::BUILTIN_PROVIDER;
use crate::inventory::{Inventory, SharedInventory};

impl Mount {
    /// Starts a new inventory. Every provider gets its default instance, because a state may have
    /// objects whose blocks are gone.
    pub fn keep_inventory(&mut self, shared: SharedInventory) {
        let tree = self.setup.tree.clone();
        for package in tree
            .required_providers()
            .into_iter()
            .map(|required| required.package.as_str())
            .chain([BUILTIN_PROVIDER])
        {
            self.graph.want(
                ModuleId::TOP,
                NodeItem::Provider(Slot {
                    package: package.to_owned(),
                    alias: None,
                }),
            );
        }
        let required = tree
            .module
            .variables
            .values()
            .filter(|variable| variable.default.is_none() && !variable.ephemeral);
        let unset_variables = required
            .map(|variable| variable.name.clone())
            .filter(|name| !self.setup.inputs.contains(name))
            .collect();
        shared.update(|inventory| {
            *inventory = Inventory {
                unset_variables,
                ..Inventory::default()
            }
        });
        self.inventory = Some(shared);
    }

    /// Changes the inventory with `add`, if an inventory is kept.
    pub(super) fn update_inventory(&self, add: impl FnOnce(&mut Inventory)) {
        if let Some(inventory) = &self.inventory {
            inventory.update(add);
        }
    }
}
