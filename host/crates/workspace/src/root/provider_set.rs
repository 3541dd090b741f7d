//! Chooses between the providers in the lock file and those that the caller supplies.

use std::path::PathBuf;
use std::sync::Arc;

use pravo_model::provider::{ProviderFailure, Providers};
use pravo_model::schema::ProviderSchema;
use pravo_net::activity::Journal;
use pravo_registry::Requirement;
use pravo_specification::{ProviderRequirement, Root};
use pravo_wasm::Protected;

use super::remote_state::{RemoteStateReads, builtin_provider};
use crate::loader::scratch::Scratch;
use crate::providers::locked::LockedProviders;
use crate::providers::mocked::{TestProviders, check_unmocked};
use crate::providers::{import_error, instances_of, inventory, required_by};
use crate::{Error, Loader};

/// The providers of a root. Clones are cheap.
#[derive(Clone)]
pub struct ProviderSet {
    providers: Arc<dyn Providers>,
    /// The same providers, unless the caller has supplied its own.
    locked: Option<Arc<LockedProviders>>,
    pub(crate) remote_state_reads: Arc<RemoteStateReads>,
}

impl ProviderSet {
    /// Loads the providers that a root requires, after checking them against `.terraform.lock.hcl`.
    pub fn of(loader: &Loader, root: &Root) -> Result<Self, Error> {
        let required = required_by(root);
        if loader.providers.custom.is_none() {
            inventory(loader)?
                .check_terraform_lock(&required, &root.terraform_providers())
                .map_err(|error| import_error(&error, root, loader.environment()))?;
        }
        let set = Self::load(loader, required)?;
        if let Some(locked) = &set.locked {
            locked.set_instances(instances_of(root));
            locked.set_stage(loader.approval_stage(root));
        }
        Ok(set)
    }

    /// Loads the providers for evaluating a package as plain CUE.
    pub fn for_schemas(loader: &Loader, package: &Root) -> Result<Self, Error> {
        Self::load(loader, required_by(package))
    }

    /// In a test, the result combines the mocks with the providers that the test runs. Otherwise,
    /// providers that the caller has supplied take the place of the locked ones. Unlike `of`, this
    /// does not compare the requirements with `.terraform.lock.hcl`.
    pub fn load(loader: &Loader, required: Vec<Requirement>) -> Result<Self, Error> {
        // This check also prevents the specification from embedding credential files, so it runs
        // even if the caller supplies the providers.
        loader.check_lock_file()?;
        match loader.purpose.scratch() {
            Some(scratch) => Self::of_test(loader, scratch, required),
            None => Self::unmocked(loader, required),
        }
    }

    fn unmocked(loader: &Loader, required: Vec<Requirement>) -> Result<Self, Error> {
        if let Some(providers) = &loader.providers.custom {
            return Ok(Self {
                providers: providers.clone(),
                locked: None,
                remote_state_reads: Arc::default(),
            });
        }
        let remote_state_reads = Arc::default();
        let locked = Arc::new(LockedProviders::load(
            loader,
            required,
            builtin_provider(loader, &remote_state_reads),
        )?);
        Ok(Self {
            providers: locked.clone(),
            locked: Some(locked),
            remote_state_reads,
        })
    }

    /// Combines a test's mocks with the locked providers that it does not mock. If all are mocked,
    /// the locked providers are not even loaded.
    fn of_test(
        loader: &Loader,
        scratch: &Arc<Scratch>,
        mut required: Vec<Requirement>,
    ) -> Result<Self, Error> {
        required.retain(|requirement| scratch.unmocked.contains(&requirement.package));
        let remote_state_reads = Arc::default();
        let load = || {
            check_unmocked(loader, scratch, &required).and_then(|()| {
                let builtin = builtin_provider(loader, &remote_state_reads);
                LockedProviders::load(loader, required.clone(), builtin)
            })
        };
        let locked = (!scratch.unmocked.is_empty())
            .then(load)
            .transpose()?
            .map(Arc::new);
        let mixed = TestProviders {
            scratch: scratch.clone(),
            locked: locked.clone().map(|locked| locked as _),
        };
        Ok(Self {
            providers: Arc::new(mixed),
            locked,
            remote_state_reads,
        })
    }

    pub fn shared(&self) -> Arc<dyn Providers> {
        self.providers.clone()
    }

    pub fn schema(&self, package: &str) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        self.providers.schema(package)
    }

    /// Whether any provider is one of Terraform's, and so runs as a process.
    pub(crate) fn has_binaries(&self) -> bool {
        self.locked
            .as_ref()
            .is_some_and(|locked| locked.has_binaries())
    }

    /// Sets whether the number of concurrent calls adapts to each service.
    pub(crate) fn set_adaptive(&self, is_adaptive: bool) {
        if let Some(locked) = &self.locked {
            locked.set_adaptive(is_adaptive);
        }
    }

    /// Prevents components from changing these files.
    pub fn protect(&self, files: impl IntoIterator<Item = Protected>) {
        if let Some(locked) = &self.locked {
            locked.protect(files);
        }
    }

    /// Takes these files out of the binaries' directories of inputs, and of the directories that
    /// are granted to the components of third parties.
    pub(crate) fn withhold(&self, files: Vec<(PathBuf, pravo_protected::Kind)>) {
        if let Some(locked) = &self.locked {
            locked.withhold(files);
        }
    }

    /// The record of what the providers do, unless pravo does not run them.
    pub(crate) fn journal(&self) -> Option<&Journal> {
        Some(self.locked.as_ref()?.journal())
    }

    /// Waits until the required components have been verified against the lock file.
    pub fn verify(&self, required: &[ProviderRequirement]) -> Result<(), Error> {
        self.locked
            .as_ref()
            .map_or(Ok(()), |locked| locked.verify(required))
    }
}
