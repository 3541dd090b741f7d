//! Evaluates a project for what its records do not say, which a Terraform state needs.

use std::sync::Arc;

use pravo_engine::migrate::Exported;
use pravo_engine::{Engine, FrontEnd};
use pravo_model::front_end::Purpose;
use pravo_model::schema::ProviderSchema;
use pravo_model::state::StateView;
use pravo_specification::Root;
use pravo_terraform::inventory::{Inventory, SharedInventory};

use super::provider_set::ProviderSet;
use super::{LoadedRoot, failure};
use crate::base::blocking::block_on;
use crate::sync::ProjectCode;

#[derive(Clone)]
pub(crate) struct LoadedCode {
    root: Arc<Root>,
    providers: ProviderSet,
}

impl LoadedRoot {
    pub(crate) fn code(&self) -> LoadedCode {
        LoadedCode {
            root: self.root.clone(),
            providers: self.providers.clone(),
        }
    }
}

impl LoadedCode {
    /// Returns a front end, and a handle that receives the project's inventory from the front end's
    /// latest evaluation.
    pub(crate) fn with_inventory(self) -> (impl FrontEnd + use<>, SharedInventory) {
        let Self { root, providers } = self;
        let inventory = SharedInventory::default();
        let shared = inventory.clone();
        let front_end = move |purpose: &Purpose| {
            root.converse_with_inventory(&|package| providers.schema(package), purpose, &shared)
                .map_err(failure)
        };
        (front_end, inventory)
    }
}

impl ProjectCode for LoadedCode {
    fn root(&self) -> &Root {
        &self.root
    }

    fn evaluate(&self, view: &dyn StateView) -> Option<(Vec<Exported>, Inventory)> {
        self.providers.verify(self.root.requirements()).ok()?;
        let (front_end, inventory) = self.clone().with_inventory();
        let export = || async {
            Engine::new(&front_end, self.providers.shared())
                .export(view)
                .await
        };
        let records = block_on(export).ok()?.ok()?;
        let inventory = inventory.take();
        inventory
            .unset_variables
            .is_empty()
            .then_some((records, inventory))
    }

    fn schema(&self, package: &str) -> Option<Arc<ProviderSchema>> {
        self.providers.shared().schema(package).ok()
    }
}
