//! The non-interactive core of `pravo init`. Whatever needs approval is returned as data, and the
//! caller decides.

mod components;
mod computed;
pub mod connections;
mod gateway;
pub mod inputs;
mod instances;
mod memory;
mod modules;
pub mod preview;
pub mod refused;
mod resolution;
mod revision;
mod search;
mod secret_places;
pub mod served;
mod stage_revision;
mod unset_tags;
mod without_inputs;

use std::path::PathBuf;
use std::sync::Arc;

use futures::{StreamExt as _, TryStreamExt as _, stream};
use pravo_model::capability::Allow;
use pravo_model::schema::ProviderSchema;
pub use pravo_registry::Resolution;
use pravo_registry::binary::{Binary, Platform};
use pravo_registry::lock::{InstanceApproval, LockedCommands};
use pravo_registry::{Artifact, LockFile, ResolvedProvider, VerifiedComponent};
use pravo_terraform::pins::Code;
use pravo_wasm::WasmHost;

use self::modules::ModuleFetchers;
use crate::base::blocking::blocking;
use crate::loader::unapproved::remove_unapproved;
use crate::providers::schema_request::SchemaRequest;
pub use crate::providers::test_needs::forget as forget_test_needs;
use crate::providers::{
    InstanceAllows, for_validation, gateway_options, instances_of, program, source_of, wasm_host,
};
use crate::{Error, Loader};

/// How many providers are asked for their schemas at once. A large one takes 500 MB for that.
const CONCURRENT_SCHEMAS: usize = 3;

#[derive(Clone, Debug, Default)]
pub struct InitOptions {
    /// Selects the newest matching versions instead of the locked ones.
    pub upgrade: bool,
    /// Providers that are upgraded even if `upgrade` is not set.
    pub upgraded: Vec<pravo_registry::Package>,
    /// Directories that are searched for providers first.
    pub provider_dirs: Vec<PathBuf>,
    /// Other platforms to lock binary providers for.
    pub platforms: Vec<Platform>,
    /// Drops the providers and approvals that the code does not ask for.
    pub prune: bool,
    /// Fails instead of changing `.terraform.lock.hcl`.
    pub keeps_terraform_lock: bool,
    /// Keeps the pins of modules even in a synced root.
    pub check: bool,
}

/// The providers and modules that a root needs. Only Terraform's modules have been installed yet,
/// and the lock file is unchanged.
pub struct Installation {
    /// The existing lock file, if there is one.
    pub previous: Option<LockFile>,
    /// The providers with the approvals that they already have.
    pub found: Resolution,
    /// The same providers, as they will be once all their needs are approved.
    pub approved: Resolution,
    /// Whether the specification imports any provider.
    pub has_imports: bool,
    /// The provisioners that are not approved yet.
    pub new_commands: Vec<Code>,
    instances: InstanceAllows,
    modules: ModuleFetchers,
}

impl Installation {
    /// Finds the providers. For a pull request, this fails if they need more than the target branch
    /// approves.
    pub async fn resolve(loader: &Loader, options: &InitOptions) -> Result<Self, Error> {
        let previous = LockFile::read(loader.directory())?;
        let lock = previous.clone().unwrap_or_default();
        let modules = ModuleFetchers::new(loader, &lock, options)?;
        let root = modules.fetch(loader, &lock)?;
        let lock = crate::sync::with_choice(&loader.context, &root, lock)?;
        let mut found = resolution::resolve(&modules.loader(loader), options, &root, lock).await?;
        found.set_modules(modules.of_cue.pins().entries(), modules.of_terraform.pins());
        resolution::keep_terraform_in_step(loader, options, &mut found)?;

        let mut approved = found.clone();
        approved.approve();
        let commands = root.commands().map_err(Error::of)?;
        let allow = root.command_allow();
        approved.set_commands(LockedCommands {
            allow: allow.clone(),
            pins: commands.iter().map(|code| code.pin.clone()).collect(),
        });
        let is_new = |code: &Code| {
            previous
                .as_ref()
                .is_none_or(|lock| !lock.commands().approves(&code.pin, &allow))
        };
        let new_commands = commands.into_iter().filter(is_new).collect();

        // For a pull request, nothing may go beyond the approvals of the target branch.
        loader.context.check_lock(&approved.lock())?;
        loader.guarded(|guard| {
            approved
                .binaries()
                .try_for_each(|binary| guard.check_package(binary))
        })?;
        if !options.check {
            gateway::check_machine(loader, &approved)?;
        }
        Ok(Self {
            previous,
            found,
            approved,
            has_imports: !root.requirements().is_empty(),
            new_commands,
            instances: instances_of(&root),
            modules,
        })
    }

    /// The `$allow` of each instance that the code has of a provider.
    pub fn instances_of(&self, package: &pravo_registry::Package) -> &[Allow] {
        self.instances
            .get(&package.to_string())
            .map_or(&[], Vec::as_slice)
    }

    /// Fetches the missing schemas and fills `.pravo`. The providers are started first, so nothing
    /// is written if one cannot run.
    pub async fn fill_cache(&self, loader: &Loader) -> Result<(), Error> {
        self.install(loader, true).await?;
        remove_unapproved(&loader.context)
    }

    /// Whether the providers can be installed without an approval, which takes a kernel that
    /// isolates binaries fully. The plan of a pull request runs only what its target branch
    /// approves.
    pub fn may_skip_approval(&self, loader: &Loader) -> bool {
        loader.trust().is_reviewed()
            && (self.approved.binaries().next().is_none()
                || pravo_legacy::check_full_isolation(loader.environment()).is_ok())
    }

    /// Installs the providers so that they can validate, and leaves `pravo.lock` as it is.
    pub async fn install_unapproved(&self, loader: &Loader) -> Result<(), Error> {
        self.install(loader, false).await?;
        Ok(self.approved.lock().write_unapproved(loader.directory())?)
    }

    /// Stores the modules, the providers and their schemas in the cache. Unless `is_approved`,
    /// binaries are asked for their schemas without any grant.
    async fn install(&self, loader: &Loader, is_approved: bool) -> Result<(), Error> {
        let host = wasm_host(loader)?;
        let providers = &self.approved.providers;
        let mut requests = Vec::new();
        for provider in providers {
            requests.push(self.missing_schema(loader, &host, provider, is_approved));
        }
        let schemas: Vec<_> = stream::iter(requests)
            .buffered(CONCURRENT_SCHEMAS)
            .try_collect()
            .await?;

        // Write only now that every provider which had to be started has answered.
        self.modules.of_cue.store()?;
        for (provider, schema) in providers.iter().zip(schemas) {
            match schema {
                NewSchema::None => provider.store(None)?,
                NewSchema::OfPackage(schema) => provider.store(Some(schema))?,
                NewSchema::ForVariables(binary, key, schema) => {
                    binary.store_schema(key, schema)?;
                    provider.store(None)?;
                }
            }
        }
        Ok(())
    }

    /// Asks a provider for its schema, unless the cache has that or must not be used.
    async fn missing_schema<'p>(
        &self,
        loader: &Loader,
        host: &WasmHost,
        provider: &'p ResolvedProvider,
        is_approved: bool,
    ) -> Result<NewSchema<'p>, Error> {
        let binary = match &provider.artifact {
            Artifact::Component(_) if provider.has_schema() => return Ok(NewSchema::None),
            Artifact::Component(component) => {
                let schema = component_schema(loader, host, component).await?;
                return Ok(NewSchema::OfPackage(Arc::unwrap_or_clone(schema)));
            }
            Artifact::Binary(binary) => binary,
        };

        // A pull request could have committed a schema, so each command asks the binary.
        if !loader.trust().is_reviewed() {
            return Ok(NewSchema::None);
        }
        if !is_approved {
            return Ok(match binary.schema_variant(None) {
                Some(_) => NewSchema::None,
                None => NewSchema::OfPackage(unapproved_schema(loader, host, binary).await?),
            });
        }

        let instances = self.instances_of(provider.package());
        let request = SchemaRequest::of_binary(&binary.locked, instances, loader.environment());
        if binary.schema_variant(request.key()).is_some() {
            return Ok(NewSchema::None);
        }
        let schema = binary_schema(loader, host, binary, &request.allow).await?;
        Ok(if request.may_cache(&schema) {
            NewSchema::ForVariables(binary, request.key(), schema)
        } else {
            NewSchema::None
        })
    }

    /// Writes the lock file with everything approved, unless it is up to date. Returns whether it
    /// was written.
    pub fn write_lock(&self, loader: &Loader) -> Result<bool, Error> {
        for note in self.approved.update_terraform_lock(loader.directory())? {
            loader.services.reporter.note(&note);
        }
        let lock = self.approved.lock();
        let is_outdated = self.previous.as_ref() != Some(&lock);
        if is_outdated {
            lock.write(loader.directory())?;
        }
        Ok(is_outdated)
    }
}

/// A schema that is to be added to the cache.
enum NewSchema<'p> {
    None,
    /// It is stored along with the package.
    OfPackage(ProviderSchema),
    /// The schema of an approved binary depends on its variables, and is stored under their hash.
    ForVariables(
        &'p Binary,
        Option<pravo_registry::ContentHash>,
        ProviderSchema,
    ),
}

/// Starts a component, and returns the schema that it has without any variables.
async fn component_schema(
    loader: &Loader,
    host: &WasmHost,
    one: &VerifiedComponent,
) -> Result<Arc<ProviderSchema>, Error> {
    let name = one.locked.package.short();
    let loaded = blocking(|| host.load(one.component.bytes(), &one.locked.hash.hex()));
    let loaded = loaded.map_err(|error| {
        Error::message("provider.component", format!("provider {name}: {error}"))
    })?;
    let recorder = source_of(&one.locked, loader.services.journal(loader.environment()))
        .recorder(&Allow::default());
    Ok(loaded
        .provider_for_schema(&name, [].into(), Some(recorder))
        .schema()
        .await?)
}

/// Starts a binary provider, and returns its schema.
async fn binary_schema(
    loader: &Loader,
    host: &WasmHost,
    binary: &Binary,
    allow: &Allow,
) -> Result<ProviderSchema, Error> {
    let mut program = program(loader, &binary.locked, blocking(|| binary.executable())?);
    if allow.gateway && !binary.is_override() {
        let approval = InstanceApproval {
            needs: allow.asked(),
            ..InstanceApproval::default()
        };
        let options = gateway_options(loader, host, &binary.locked.package, &approval);
        program = program.behind_gateway(options);
    }
    Ok(program.schema(allow).await?)
}

/// Starts a binary provider without any grant, and returns its schema.
async fn unapproved_schema(
    loader: &Loader,
    host: &WasmHost,
    binary: &Binary,
) -> Result<ProviderSchema, Error> {
    let program = program(loader, &binary.locked, blocking(|| binary.executable())?);
    let program = for_validation(&program, host, &binary.locked.package.short())?;
    Ok(program.schema(&Allow::default()).await?)
}

/// Installs only the modules of a root, and pins them. With `upgrade`, it takes their newest
/// versions.
pub fn install_modules(loader: &Loader, upgrade: bool) -> Result<(), Error> {
    let before = LockFile::read(loader.directory())?.unwrap_or_default();
    let options = InitOptions {
        upgrade,
        ..InitOptions::default()
    };
    let modules = ModuleFetchers::new(loader, &before, &options)?;
    modules.fetch(loader, &before)?;
    modules.of_cue.store()?;
    let mut resolution = Resolution::unchanged(before.clone());
    resolution.set_modules(modules.of_cue.pins().entries(), modules.of_terraform.pins());
    let lock = resolution.lock();
    loader.context.check_lock(&lock)?;
    if lock != before {
        lock.write(loader.directory())?;
    }
    Ok(())
}
