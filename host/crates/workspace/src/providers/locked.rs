//! Implements the engine's `Providers` trait for the providers in a root's lock file.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};

use async_trait::async_trait;
use pravo_diag::{Message, Subcommand, message};
use pravo_legacy::PrivateFiles;
use pravo_model::capability::{Allow, Grants};
use pravo_model::opaque_arc::OpaqueArc;
use pravo_model::provider::{
    FileQuery, InputFiles, InstanceSettings, Provider, ProviderBinding, ProviderFacts,
    ProviderFailure, Providers, Storage, TypeFacts,
};
use pravo_model::schema::ProviderSchema;
use pravo_model::settings::Connection;
use pravo_model::{Location, LocationOverride, Path, Value};
use pravo_net::activity::Journal;
use pravo_net::credential::CredentialFiles;
use pravo_registry::lock::ApprovalStage;
use pravo_registry::{Artifact, LoadedProvider, LockFile, Package, Requirement};
use pravo_specification::ProviderRequirement;
use pravo_terraform::config::BUILTIN_PROVIDER;
use pravo_wasm::Protected;

use super::binary::BinaryPackage;
use super::component::{ComponentPackage, SharedSandbox};
use super::{InstanceAllows, builtin, inventory, reattached, unavailable, wasm_host};
use crate::base::blocking::blocking;
use crate::trust::{Guard, without_gateway};
use crate::{Error, Loader};

/// The providers that a root may start.
pub(crate) struct LockedProviders {
    sandbox: OpaqueArc<SharedSandbox>,
    builtin: Arc<dyn Provider>,
    /// The packages, by import path. If a package is unavailable but is needed at most by the
    /// state, its entry holds the reason.
    packages: BTreeMap<String, Result<ProviderPackage, Message>>,
    /// Unconfigured components, through whose grants their input files are hashed.
    file_readers: Mutex<BTreeMap<ProviderBinding, Option<Arc<dyn Provider>>>>,
}

enum ProviderPackage {
    Component(Box<ComponentPackage>),
    Binary(Box<BinaryPackage>),
    Builtin,
}

impl LockedProviders {
    /// Looks up the requirements in the lock file and the cache. A component is verified before its
    /// hash is returned or it is started.
    ///
    /// The result has an entry for each provider of the inventory, for each provider in
    /// `TF_REATTACH_PROVIDERS`, and for the built-in provider. The approvals of all providers are
    /// collected before any provider exists, because each must be kept away from the credential
    /// files of the others.
    pub(crate) fn load(
        loader: &Loader,
        mut requirements: Vec<Requirement>,
        builtin: Arc<dyn Provider>,
    ) -> Result<Self, Error> {
        // Reattached providers are started by their developer, so they are not installed.
        let running = reattached(
            loader,
            requirements
                .iter()
                .filter_map(|requirement| requirement.package.parse().ok()),
        );
        requirements.retain(|requirement| {
            !requirement
                .package
                .parse()
                .is_ok_and(|package: Package| running.contains(&package))
        });

        let loaded = inventory(loader)?.load(&requirements)?;
        let binaries = loaded
            .iter()
            .filter_map(|provider| provider.artifact.as_ref().ok()?.as_binary());
        loader.guarded(|guard| {
            binaries
                .clone()
                .try_for_each(|binary| guard.check_package(binary))
        })?;
        loader.guarded(|_| {
            running
                .first()
                .map_or(Ok(()), |package| Err(without_gateway(&package.short())))
        })?;

        let host = wasm_host(loader)?;
        let components = loaded
            .iter()
            .filter_map(|provider| provider.artifact.as_ref().ok()?.as_component());

        // A provider must not replace the file of a component, which the next upgrade would pin.
        let component_files = components
            .clone()
            .filter_map(|pinned| pinned.locked.source.file(loader.directory()));
        host.protect(component_files.map(Protected::Path));

        let is_reviewed = loader.is_reviewed();
        let approvals: Vec<_> = components
            .map(|pinned| {
                let of_instances = pinned.locked.instances.all_usable(is_reviewed);
                pinned.locked.approved.union(&of_instances)
            })
            .chain(binaries.map(|binary| binary.locked.grants(is_reviewed)))
            .chain(target_approvals(loader)?)
            .collect();
        let journal = loader.services.journal(loader.environment());
        let private_files = PrivateFiles::default();
        for approved in &approvals {
            let files = CredentialFiles::of(approved, loader.directory(), loader.environment());
            private_files.add(files.secrets.into_iter().chain(files.scripts));
        }
        let sandbox = OpaqueArc::new(SharedSandbox {
            journal,
            instances: Default::default(),
            stage: Default::default(),
            loader: loader.clone(),
            host,
            approvals,
            logins: Default::default(),
            private_files,
        });

        let binary = |package: &Package, installed| {
            ProviderPackage::Binary(Box::new(BinaryPackage::new(
                package,
                installed,
                sandbox.clone(),
            )))
        };
        let mut packages = BTreeMap::new();
        for LoadedProvider {
            package, artifact, ..
        } in loaded
        {
            let provider =
                artifact
                    .map_err(|error| error.message())
                    .map(|artifact| match artifact {
                        Artifact::Component(pinned) => ProviderPackage::Component(Box::new(
                            ComponentPackage::new(pinned, sandbox.clone()),
                        )),
                        Artifact::Binary(installed) => binary(&package, Some(installed)),
                    });
            packages.insert(package.to_string(), provider);
        }
        packages.extend(
            running
                .iter()
                .map(|package| (package.to_string(), Ok(binary(package, None)))),
        );
        packages.insert(BUILTIN_PROVIDER.to_owned(), Ok(ProviderPackage::Builtin));
        Ok(Self {
            sandbox,
            builtin,
            packages,
            file_readers: Mutex::default(),
        })
    }

    pub(crate) fn has_binaries(&self) -> bool {
        let mut packages = self.packages.values();
        packages.any(|package| matches!(package, Ok(ProviderPackage::Binary(_))))
    }

    /// Sets whether the number of concurrent calls adapts to each service.
    pub(crate) fn set_adaptive(&self, is_adaptive: bool) {
        self.sandbox.host.network().set_adaptive(is_adaptive);
    }

    /// Prevents components from changing these files.
    pub(crate) fn protect(&self, files: impl IntoIterator<Item = Protected>) {
        self.sandbox.host.protect(files);
    }

    pub(crate) fn withhold(&self, files: Vec<(PathBuf, pravo_protected::Kind)>) {
        self.sandbox.private_files.withhold(&files);
        self.sandbox.host.withhold(files);
    }

    pub(crate) fn journal(&self) -> &Journal {
        &self.sandbox.journal
    }

    /// Says which instances the specification has, before any schema is requested.
    pub(crate) fn set_instances(&self, instances: InstanceAllows) {
        self.sandbox.instances.get_or_init(|| instances);
    }

    /// Says which stage's approvals hold, before any provider is started.
    pub(crate) fn set_stage(&self, stage: ApprovalStage) {
        let loader = &self.sandbox.loader;
        let stage = self.sandbox.stage.get_or_init(|| stage);

        // The refusals of a pull request never become questions.
        if let Some(refusals) = &loader.services.missing_approvals
            && loader.trust().is_reviewed()
        {
            let journal = &self.sandbox.journal;
            refusals.watch_root(loader.directory(), stage.name.clone(), journal);
        }
    }

    /// Waits until the required components have been verified. A binary is verified only when it is
    /// about to run.
    pub(crate) fn verify(&self, required: &[ProviderRequirement]) -> Result<(), Error> {
        required.iter().try_for_each(
            |requirement| match self.packages.get(&requirement.package) {
                Some(Ok(ProviderPackage::Component(component))) => component.verify(),
                _ => Ok(()),
            },
        )
    }

    /// Looks up a provider by its import path, or explains why it is not available.
    fn package(&self, package: &str) -> Result<&ProviderPackage, ProviderFailure> {
        match self.packages.get(package) {
            Some(Ok(found)) => Ok(found),
            Some(Err(why)) => Err(unavailable(message!(
                "the state has records of {package}: {}",
                why
            ))),
            None => Err(unavailable(message!(
                "provider {package}: it is not in pravo.lock: import it in the specification and \
                 run {}",
                Subcommand::Init
            ))),
        }
    }
}

#[deny(clippy::missing_trait_methods)]
#[async_trait]
impl Providers for LockedProviders {
    fn schema(&self, package: &str) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        match self.package(package)? {
            ProviderPackage::Component(component) => component.schema(),
            ProviderPackage::Binary(binary) => binary.schema(),
            ProviderPackage::Builtin => Ok(builtin::schema()),
        }
    }

    fn hash(&self, package: &str) -> Result<String, ProviderFailure> {
        match self.package(package)? {
            ProviderPackage::Component(component) => component.hash(),
            ProviderPackage::Binary(binary) => Ok(binary.hash()),
            ProviderPackage::Builtin => Ok(builtin::VERSION.to_owned()),
        }
    }

    fn selectors(&self, binding: &ProviderBinding) -> Vec<(String, String)> {
        match self.package(&binding.package) {
            Ok(ProviderPackage::Component(component)) => component.selectors(),
            Ok(ProviderPackage::Binary(binary)) => binary.selectors(&binding.allow),
            Ok(ProviderPackage::Builtin) | Err(_) => Vec::new(),
        }
    }

    fn connection(&self, binding: &ProviderBinding, config: &Value) -> Connection {
        match self.package(&binding.package) {
            Ok(ProviderPackage::Component(component)) => component.connection(),
            Ok(ProviderPackage::Binary(binary)) => binary.connection(&binding.allow, config),
            Ok(ProviderPackage::Builtin) | Err(_) => Connection::default(),
        }
    }

    /// Also returns `None` if the provider is unavailable, which is reported when it is started.
    fn location(&self, binding: &ProviderBinding, config: &Value) -> Option<Location> {
        let allow = Allow::parse(&binding.allow).ok()?;
        match self.package(&binding.package).ok()? {
            ProviderPackage::Component(component) => component.location(&allow, config),
            ProviderPackage::Binary(binary) => {
                // The engine asks as soon as it has evaluated an instance, which is the first time
                // that its settings are seen here.
                binary.conceal_login(&allow, config);
                binary.location(&allow, config)
            }
            ProviderPackage::Builtin => None,
        }
    }

    fn input_digest(
        &self,
        binding: &ProviderBinding,
        type_name: &str,
        config: &Value,
    ) -> Option<[u8; 32]> {
        match self.package(&binding.package).ok()? {
            ProviderPackage::Component(_) | ProviderPackage::Builtin => None,
            ProviderPackage::Binary(binary) => binary.input_digest(type_name, config),
        }
    }

    fn facts(&self, package: &str) -> ProviderFacts {
        ProviderFacts {
            has_input_directory: matches!(
                self.packages.get(package),
                Some(Ok(ProviderPackage::Component(component))) if component.has_input_directory()
            ),
            // `terraform_remote_state` may return what another root of the command is going to
            // output.
            gives_forecasts: package == BUILTIN_PROVIDER
                && self.sandbox.loader.pattern.publishers.is_some(),
            varies_results: false,
        }
    }

    /// Returns `None` if the provider is unavailable, which is reported when it is started.
    fn query_files(&self, binding: &ProviderBinding, queries: &[FileQuery]) -> Option<InputFiles> {
        let ProviderPackage::Component(component) = self.package(&binding.package).ok()? else {
            return None;
        };
        blocking(|| {
            self.file_readers
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .entry(binding.clone())
                .or_insert_with(|| {
                    component
                        .provider(&binding.allow, InstanceSettings::default())
                        .ok()
                })
                .as_ref()?
                .query_files(queries)
        })
    }

    fn type_facts(&self, package: &str, type_name: &str) -> TypeFacts {
        match self.package(package) {
            Ok(ProviderPackage::Component(component)) => component
                .schema()
                .map(|schema| TypeFacts::declared(&schema, type_name))
                .unwrap_or_default(),
            Ok(ProviderPackage::Binary(binary)) => TypeFacts {
                storage: binary.storage(),
                relations: binary.relations(type_name),
                bookkeeping: binary.bookkeeping(),
                has_independent_writes: binary.has_independent_writes(type_name),
            },
            Ok(ProviderPackage::Builtin) => TypeFacts {
                storage: Storage::State,
                ..TypeFacts::default()
            },
            Err(_) => TypeFacts::default(),
        }
    }

    fn location_overrides(&self, package: &str, type_name: &str) -> Vec<LocationOverride> {
        match (self.package(package), self.schema(package)) {
            (Ok(ProviderPackage::Binary(binary)), Ok(schema)) => {
                binary.location_overrides(&schema, type_name)
            }
            _ => Vec::new(),
        }
    }

    fn is_pure(&self, binding: &ProviderBinding, config: &Value, data_source: &str) -> bool {
        match self.package(&binding.package) {
            Ok(ProviderPackage::Component(component)) => component
                .schema()
                .is_ok_and(|schema| schema.is_pure(data_source)),
            Ok(ProviderPackage::Binary(binary)) => {
                binary.is_pure(&binding.allow, config, data_source)
            }
            Ok(ProviderPackage::Builtin) | Err(_) => false,
        }
    }

    fn credentials(&self, package: &str) -> Vec<Path> {
        self.schema(package)
            .map(|schema| pravo_legacy::credentials(&schema.provider))
            .unwrap_or_default()
    }

    /// The names of the credentials that the instance's host grants add to its requests. A
    /// component without `net` in its `$allow` has the hosts of its manifest. A binary has such
    /// credentials only behind the gateway.
    fn granted_credentials(&self, binding: &ProviderBinding) -> Vec<String> {
        let allow = Allow::parse(&binding.allow).unwrap_or_default();
        let written = allow.net.as_ref();
        let hosts = match self.package(&binding.package) {
            Ok(ProviderPackage::Component(component)) => written.or(Some(&component.needs().net)),
            Ok(ProviderPackage::Binary(_)) if allow.gateway => written,
            Ok(ProviderPackage::Binary(_) | ProviderPackage::Builtin) | Err(_) => None,
        };
        hosts
            .into_iter()
            .flatten()
            // With placeholders, each instance still logs in with its own secret.
            .filter(|host| host.terms().secret_places().is_none())
            .flat_map(|host| host.terms().credential_names())
            .collect()
    }

    fn credentials_in(&self, package: &str, config: &Value) -> Vec<Path> {
        self.schema(package)
            .map(|schema| pravo_legacy::credentials_in(&schema.provider, config))
            .unwrap_or_default()
    }

    fn set_project(&self, id: String) {
        self.sandbox.host.set_project(id);
    }

    async fn start(&self, binding: &ProviderBinding) -> Result<Arc<dyn Provider>, ProviderFailure> {
        self.start_instance(binding, InstanceSettings::default())
            .await
    }

    async fn start_instance(
        &self,
        binding: &ProviderBinding,
        instance: InstanceSettings<'_>,
    ) -> Result<Arc<dyn Provider>, ProviderFailure> {
        let package = self.package(&binding.package)?;
        // Compiling a component and hashing a binary both block.
        blocking(|| match package {
            ProviderPackage::Component(component) => component.provider(&binding.allow, instance),
            ProviderPackage::Binary(binary) => binary.provider(&binding.allow, instance),
            ProviderPackage::Builtin => Ok(self.builtin.clone()),
        })
    }
}

/// What the target branch approves for each provider, including those that the pull request has
/// removed.
fn target_approvals(loader: &Loader) -> Result<Vec<Grants>, Error> {
    let trusted = loader.guard().map(Guard::trusted_lock).transpose()?;
    Ok(trusted.iter().flat_map(LockFile::grants).collect())
}
