//! What an evaluation of a project knows and its bodies do not say. Importing and exporting a state
//! needs it.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, PoisonError};

use pravo_hcl::value::{Name, Value};
use pravo_model::Address;

use crate::address::InstancePath;
use crate::dynamic::DynamicTypes;

#[derive(Debug, Default)]
pub struct Inventory {
    pub resources: HashMap<Address, Listed>,
    pub outputs: BTreeMap<Name, Value>,
    /// The required variables that have no value, except for ephemeral ones.
    pub unset_variables: Vec<Name>,
}

/// An instance of a resource or of a data source.
#[derive(Debug)]
pub struct Listed {
    pub path: InstancePath,
    pub types: DynamicTypes,
}

/// Holds the inventory of the latest evaluation. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct SharedInventory(Arc<Mutex<Inventory>>);

impl SharedInventory {
    pub fn take(&self) -> Inventory {
        self.update(std::mem::take)
    }

    pub(crate) fn update<T>(&self, change: impl FnOnce(&mut Inventory) -> T) -> T {
        change(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}
