//! Finds the resources that are replaced as with `create_before_destroy`.
//!
//! As in Terraform, a block passes the setting on to all that it depends on, whether or not it
//! changes or has any instances. That has to be known before the first body is emitted, so it is
//! read from the references in the text.

use std::collections::{BTreeSet, HashMap};

use pravo_hcl::value::Name;

use super::graph::NodeItem;
use super::places::Places;
use crate::address::{ModulePath, ResourceName};
use crate::tree::Tree;

/// The resources that are created before they are destroyed, by the calls that lead to their
/// module.
pub(super) struct CreateFirst(HashMap<Vec<Name>, BTreeSet<ResourceName>>);

impl CreateFirst {
    pub(super) fn new(top: &Tree) -> Self {
        let places = Places::new(top);
        let declared = places.modules().flat_map(|(id, module)| {
            module
                .resources
                .values()
                .filter(|resource| resource.lifecycle.create_before_destroy)
                .map(move |resource| (id, NodeItem::Resource(resource.name.clone())))
        });
        let mut found = HashMap::<_, BTreeSet<_>>::new();
        for (id, item) in places.reach(declared.collect()) {
            if let NodeItem::Resource(name) = item {
                found
                    .entry(places.calls(id).to_vec())
                    .or_default()
                    .insert(name);
            }
        }
        Self(found)
    }

    pub(super) fn contains(&self, module: &ModulePath, resource: &ResourceName) -> bool {
        let calls: Vec<_> = module.0.iter().map(|(name, _)| name.clone()).collect();
        self.0
            .get(&calls)
            .is_some_and(|resources| resources.contains(resource))
    }
}
