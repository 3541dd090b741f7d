//! The non-interactive core of `pravo init`. Whatever needs approval is returned as data, and the caller decides.

pub mod connections;
pub mod inputs;
mod resolution;

use std::path::PathBuf;
use std::sync::Arc;

use pravo_model::capability::{Allow, Capabilities};
use pravo_model::schema::ProviderSchema;
use pravo_registry::binary::{Binary, Platform};
use pravo_registry::{Cache, Lock, Resolved};
use pravo_wasm::WasmHost;

pub use self::resolution::Resolution;
use crate::providers::wasm_host;
use crate::{Error, Loader};

#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct InitOptions {
    /// Selects the newest matching versions instead of the locked ones.
    pub upgrade: bool,
    /// Directories that are searched for providers first.
    pub provider_dirs: Vec<PathBuf>,
    /// Other platforms to lock binary providers for.
    pub platforms: Vec<Platform>,
}

/// The providers that a root needs. Nothing has been written to the root yet.
#[non_exhaustive]
pub struct Installation {
    /// The existing lock file, if there is one.
    pub previous: Option<Lock>,
    /// The providers with the approvals that they already have.
    pub found: Resolution,
    /// The same providers with everything that they need approved.
    pub approved: Resolution,
    /// Whether the specification imports any provider.
    pub has_imports: bool,
}

impl Installation {
    /// Finds the providers. For a pull request, this fails if they need more than the target branch approves.
    pub async fn resolve(loader: &Loader, options: &InitOptions) -> Result<Self, Error> {
        let root = loader.parse()?;
        let previous = Lock::read(loader.directory())?;
        let found = Resolution::new(loader, options, &root, &previous.clone().unwrap_or_default()).await?;
        let approved = found.clone().approved();
        loader.check_lock(&approved.lock())?;
        Ok(Self { previous, found, approved, has_imports: !root.requirements().is_empty() })
    }

    /// Fetches the missing schemas and fills `.pravo`. The providers are started first, so nothing is written if one cannot run.
    pub async fn fill_cache(&self, loader: &Loader) -> Result<(), Error> {
        let (root, resolution) = (loader.directory(), &self.approved);
        let (host, cache) = (wasm_host(loader)?, Cache::new(root));
        let (mut of_components, mut of_binaries) = (Vec::new(), Vec::new());
        for one in resolution.components.iter().filter(|one| cache.schema(one.locked.hash).is_none()) {
            of_components.push((one.locked.hash, component_schema(&host, one).await?));
        }
        for one in resolution.binaries.iter().filter(|one| one.binary.schema().is_none()) {
            of_binaries.push((&one.binary, binary_schema(loader, &one.binary).await?));
        }
        pravo_registry::store_components(&resolution.components, root)?;
        of_components.into_iter().try_for_each(|(hash, schema)| cache.store_schema(hash, &schema))?;
        of_binaries.into_iter().try_for_each(|(binary, schema)| binary.store_schema(schema))?;
        Ok(resolution.binaries.iter().try_for_each(|one| one.binary.register())?)
    }

    /// Writes the lock file with everything approved, unless it is up to date. Returns whether it was written.
    pub fn write_lock(&self, loader: &Loader) -> Result<bool, Error> {
        let lock = self.approved.lock();
        let is_outdated = self.previous.as_ref() != Some(&lock);
        if is_outdated {
            lock.write(loader.directory())?;
        }
        Ok(is_outdated)
    }
}

/// Starts a component once, without any grants.
async fn component_schema(host: &WasmHost, one: &Resolved) -> Result<Arc<ProviderSchema>, Error> {
    let name = one.locked.package.short();
    let loaded = tokio::task::block_in_place(|| host.load(one.component.bytes(), &one.locked.hash.hex()));
    let loaded = loaded.map_err(|error| Error::message("provider.component", format!("provider {name}: {error}")))?;
    Ok(loaded.provider(&name, &Capabilities::default()).schema().await?)
}

/// Starts a binary once, with the default grants.
async fn binary_schema(loader: &Loader, binary: &Binary) -> Result<ProviderSchema, Error> {
    let executable = tokio::task::block_in_place(|| binary.executable())?;
    let (name, version) = (binary.locked.package.short(), binary.locked.version.to_string());
    let program = pravo_legacy::Binary::new_in(name, version, executable, loader.directory(), loader.environment());
    Ok(program.schema(&Allow::default()).await?)
}
