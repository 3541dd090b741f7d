//! The providers of a root: what the lock file pins, run by the WebAssembly host or as processes.
//!
//! Kept true here: a component is loaded when it is first started and never before, its schema comes from the cache, and what
//! it may do is what the lock file approved, narrowed by `$allow`.

mod binaries;
mod location;
pub(crate) mod schema;
mod set;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use pravo_model::capability::{Allow, Grants, Needs};
use pravo_model::provider::{FailureKind, Provider, ProviderBinding, ProviderFailure, Providers};
use pravo_model::schema::ProviderSchema;
use pravo_model::state::{StateError, StateView};
use pravo_net::credential::CredentialFiles;
use pravo_net::egress::Cassette;
use pravo_net::kubeconfig::KubeContext;
use pravo_registry::{About, Cache, Component, Lock, Options, Pinned, Requirement};
use pravo_specification::{ProviderRequirement, Root};
use pravo_wasm::{HostOptions, Limits, LoadedComponent, WasmHost};

use self::binaries::Binaries;
pub use self::set::ProviderSet;
use crate::{Error, Loader};

/// Variables that name a file to record all requests in, or to answer them from.
pub const RECORD: &str = "PRAVO_HTTP_RECORD";
pub const REPLAY: &str = "PRAVO_HTTP_REPLAY";

/// A host for the components of a root directory.
///
/// # Errors
/// Where a limit in the environment cannot be read.
pub fn wasm_host(loader: &Loader) -> Result<WasmHost, Error> {
    // Not every variable is a text; what is none of ours may hold anything.
    let variables = loader.environment().variables().map(|(name, value)| (name.to_string_lossy().into_owned(), value.to_string_lossy().into_owned()));
    let limits = Limits::from_environment(variables).map_err(|error| Error::message("provider.limits", error.to_string()))?;
    let guard = loader.guard();
    // The cache holds native code, together with the key that vouches for it.
    let cache = pravo_wasm::cache_directory_in(loader.environment()).filter(|directory| guard.is_none_or(|guard| !guard.controls(directory)));
    let cache_directory = cache.map(|directory| loader.resolve(&directory));
    let host = WasmHost::new_in(HostOptions { cache_directory, limits, root_directory: loader.directory().to_owned() }, loader.environment());
    if let Some(guard) = guard {
        guard.confine(&host);
    }
    if let Some(cassette) = cassette(loader)? {
        host.network().set_cassette(cassette);
    }
    Ok(host)
}

fn cassette(loader: &Loader) -> Result<Option<Cassette>, Error> {
    let [replay, record] = [REPLAY, RECORD].map(|variable| loader.environment().path(variable));
    let play = |path| Cassette::play(&loader.resolve(path)).map_err(|error| Error::file("read the recording", path, &error));
    let playing = replay.map(play).transpose()?;
    let Some(path) = record.filter(|path| replay != Some(path)) else { return Ok(playing) };
    let file = loader.resolve(path);
    let recording = playing.map_or_else(|| Cassette::record(&file), |playing| playing.recording_to(&file));
    recording.map(Some).map_err(|error| Error::file("record to", path, &error))
}

/// What the registry is asked for beside what the specification imports: packages whose records the state still has, as the lock
/// file pins them.
pub fn required_by_state(state: &dyn StateView, lock: &Lock, imported: &[Requirement]) -> Result<Vec<Requirement>, StateError> {
    let unasked: BTreeSet<String> = lock.packages().map(ToString::to_string).filter(|name| imported.iter().all(|one| one.package != *name)).collect();
    let mut left: BTreeMap<String, Requirement> = BTreeMap::new();
    for (_, instance) in state.instances()? {
        let ProviderBinding { package, allow } = instance.binding;
        if unasked.contains(&package) {
            let requirement = left.entry(package.clone()).or_default();
            requirement.package = package;
            requirement.allows.extend(Some(allow).filter(|allow| !allow.is_empty()));
        }
    }
    Ok(left.into_values().collect())
}

/// What the registry is asked for.
pub fn requirements(found: &[ProviderRequirement]) -> Vec<Requirement> {
    let requirement = |found: &ProviderRequirement| Requirement {
        package: found.package.clone(),
        sources: found.sources.iter().map(|source| source.value.clone()).collect(),
        versions: found.versions.iter().map(|version| version.value.clone()).collect(),
        allows: found.allows.iter().map(|allow| allow.value.canonical()).collect(),
    };
    found.iter().map(requirement).collect()
}

/// An error of the registry as the end of a command, with the place that it is about: what an instance says of its provider, else the import.
pub fn import_error(error: &pravo_registry::Error, root: &Root) -> Error {
    let mut failure = Error::registry(error);
    let requirement = error.package().and_then(|package| root.requirements().iter().find(|found| found.package == package));
    let said = |found: &ProviderRequirement| match error.about() {
        About::Package => None,
        About::Version => found.versions.first().map(|version| version.span),
        About::Source => found.sources.first().map(|source| source.span),
        About::Allow => found.allows.first().map(|allow| allow.span),
    };
    if let Some(place) = requirement.and_then(|found| said(found).or_else(|| found.imports.first().copied())) {
        failure.diagnostics = failure.diagnostics.into_iter().map(|diagnostic| diagnostic.at(place, "")).collect();
        failure.sources = root.sources().clone();
    }
    failure
}

/// The approved clusters that their selectors still lead to, for fingerprints: after a change of the kubeconfig, a plan must
/// not say "no changes" from the records of another cluster.
fn current_clusters(approved: &Grants, loader: &Loader) -> Vec<(String, String)> {
    let selectors: BTreeSet<_> = approved.clusters.iter().map(|cluster| &cluster.selector).collect();
    let contexts = selectors
        .into_iter()
        .filter_map(|selector| KubeContext::load(selector, loader.directory(), loader.environment()).ok())
        .filter(|context| context.check(approved).is_ok());
    let selected = |context: KubeContext| {
        let namespace = context.namespace().map(|namespace| ("namespace".to_owned(), namespace.to_owned()));
        [(context.cluster().server.clone(), context.cluster().authority.clone())].into_iter().chain(namespace)
    };
    contexts.flat_map(selected).collect()
}

/// The providers that a root may start.
struct LockedProviders {
    loader: Loader,
    host: Arc<WasmHost>,
    cache: Cache,
    /// By name, or why one cannot be had that only the state may need.
    packages: BTreeMap<String, Result<Package, String>>,
    binaries: Binaries,
    /// The approvals of the target branch, in a pull request.
    trusted: Vec<Grants>,
}

/// One provider package.
struct Package {
    pinned: Pinned,
    schema: OnceLock<Arc<ProviderSchema>>,
    loaded: Arc<OnceLock<LoadedComponent>>,
}

impl LockedProviders {
    /// What the lock file and the cache of a root have for its requirements. The components themselves are checked before their hashes are
    /// told, and before they are started.
    ///
    /// # Errors
    /// Where `pravo init` has to run first, or what is there does not fit.
    fn load(loader: &Loader, found: &[ProviderRequirement]) -> Result<Self, Error> {
        let root = loader.directory();
        let options = Options { root: root.to_owned(), ..Options::default() };
        let mut requirements = requirements(found);
        let binaries = Binaries::load(loader, &mut requirements)?;
        let loaded = pravo_registry::load(&requirements, &options)?;
        let imported = loaded.required.into_iter().map(|pinned| (pinned.locked.package.to_string(), Ok(Package::new(pinned))));
        let left =
            loaded.left.into_iter().map(|(package, pinned)| (package.to_string(), pinned.map(Package::new).map_err(|error| error.to_string())));
        Ok(Self {
            loader: loader.clone(),
            host: Arc::new(wasm_host(loader)?),
            cache: Cache::new(root),
            packages: imported.chain(left).collect(),
            binaries,
            trusted: loader.target_approvals()?,
        })
    }

    /// Keeps components from changing these files.
    fn protect(&self, files: impl IntoIterator<Item = pravo_wasm::Protected>) {
        self.host.protect(files);
    }

    /// Waits until the components that are required are checked.
    ///
    /// # Errors
    /// Where one is not what the lock file pins.
    fn verify(&self, found: &[ProviderRequirement]) -> Result<(), Error> {
        let packages = found.iter().filter_map(|requirement| self.packages.get(&requirement.package)?.as_ref().ok());
        packages.map(|package| package.pinned.component()).try_for_each(|component| component.map(drop).map_err(Error::registry))
    }

    /// What the lock file approves for each component.
    fn approvals(&self) -> impl Iterator<Item = &Grants> {
        self.packages.values().flatten().map(|package| &package.pinned.locked.approved).chain(&self.trusted)
    }

    /// The files that the commands for any provider's credentials name. They run outside the sandbox.
    fn credential_scripts(&self) -> impl Iterator<Item = pravo_wasm::Protected> {
        let scripts = self.approvals().flat_map(|approved| CredentialFiles::of(approved, self.loader.directory(), self.loader.environment()).scripts);
        scripts.map(pravo_wasm::Protected::Path)
    }

    fn package(&self, package: &str) -> Result<&Package, ProviderFailure> {
        match self.packages.get(package) {
            Some(Ok(found)) => Ok(found),
            Some(Err(why)) => Err(unavailable(format!("the state has records of {package}: {why}"))),
            None => Err(unavailable(format!("provider {package}: it is not in pravo.lock: import it in the specification and run pravo init"))),
        }
    }
}

fn unavailable(message: String) -> ProviderFailure {
    ProviderFailure { kind: FailureKind::Unavailable, message, detail: String::new() }
}

/// Loads a component where it is not loaded yet. Blocks.
fn loaded(host: &WasmHost, package: &Package) -> Result<LoadedComponent, ProviderFailure> {
    if let Some(loaded) = package.loaded.get() {
        return Ok(loaded.clone());
    }
    let locked = &package.pinned.locked;
    let loaded = host
        .load(package.component()?.bytes(), &locked.hash.hex())
        .map_err(|error| unavailable(format!("provider {}: {error}", locked.package.short())))?;
    Ok(package.loaded.get_or_init(|| loaded).clone())
}

impl Package {
    fn new(pinned: Pinned) -> Self {
        Self { pinned, schema: OnceLock::new(), loaded: Arc::default() }
    }

    fn component(&self) -> Result<&Component, ProviderFailure> {
        self.pinned.component().map_err(|error| unavailable(error.to_string()))
    }
}

fn parse_allow(name: &str, allow: &str) -> Result<Allow, ProviderFailure> {
    Allow::parse(allow).map_err(|error| unavailable(format!("provider {name}: {error}")))
}

/// What an instance may do.
fn grants(name: &str, allow: &Allow, needs: &Needs, approved: &Grants) -> Result<Grants, ProviderFailure> {
    allow.effective(needs, approved).map_err(|beyond| not_approved(name, &beyond))
}

fn not_approved(name: &str, beyond: &Grants) -> ProviderFailure {
    unavailable(format!("provider {name} asks for capabilities that were not approved: {beyond}; run pravo init to approve them"))
}

#[async_trait]
impl Providers for LockedProviders {
    fn schema(&self, package: &str) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        if let Some(binary) = self.binaries.get(package)? {
            return binary.schema();
        }
        let found = self.package(package)?;
        if let Some(schema) = found.schema.get() {
            return Ok(schema.clone());
        }
        // A pull request can commit a cache whose schema marks nothing as sensitive.
        let schema = if self.loader.trust().is_reviewed() {
            schema::of_component(&found.pinned.locked, &self.cache, &self.host)?
        } else {
            schema::wait_for(loaded(&self.host, found)?.provider(&found.pinned.locked.package.short(), &Grants::default()).schema())?
        };
        Ok(found.schema.get_or_init(|| schema).clone())
    }

    fn hash(&self, package: &str) -> Result<String, ProviderFailure> {
        if let Some(binary) = self.binaries.get(package)? {
            return Ok(binary.hash());
        }
        let package = self.package(package)?;
        package.component()?;
        Ok(package.pinned.pin().hex())
    }

    fn selectors(&self, binding: &ProviderBinding) -> Vec<(String, String)> {
        if let Some(Ok(package)) = self.packages.get(&binding.package) {
            return current_clusters(&package.pinned.locked.approved, &self.loader);
        }
        self.binaries.get(&binding.package).ok().flatten().map(|binary| binary.selectors(&binding.allow)).unwrap_or_default()
    }

    fn location(&self, binding: &ProviderBinding, config: &pravo_model::Value) -> Option<pravo_model::Location> {
        location::of(self, binding, config)
    }

    fn input_digest(&self, binding: &ProviderBinding, type_name: &str, config: &pravo_model::Value) -> Option<[u8; 32]> {
        self.binaries.get(&binding.package).ok()??.input_digest(type_name, config)
    }

    fn credentials(&self, package: &str) -> Vec<pravo_model::Path> {
        self.schema(package).map(|schema| pravo_legacy::credentials(&schema.provider)).unwrap_or_default()
    }

    fn credentials_in(&self, package: &str, config: &pravo_model::Value) -> Vec<pravo_model::Path> {
        self.schema(package).map(|schema| pravo_legacy::credentials_in(&schema.provider, config)).unwrap_or_default()
    }

    fn set_project(&self, id: String) {
        self.host.set_project(id);
    }

    async fn start(&self, binding: &ProviderBinding) -> Result<Arc<dyn Provider>, ProviderFailure> {
        if let Some(binary) = self.binaries.get(&binding.package)? {
            return tokio::task::block_in_place(|| binary.provider(&binding.allow));
        }
        let package = self.package(&binding.package)?;
        let locked = &package.pinned.locked;
        let name = locked.package.short();
        let grants = grants(&name, &parse_allow(&name, &binding.allow)?, &locked.needs, &locked.approved)?;
        // A reviewed specification may have the bundled `local`, which opens only what it is told to, make a kubeconfig.
        let may_manage_credentials = locked.source == pravo_registry::Source::Bundled && self.loader.trust().is_reviewed();
        // For all other providers, `provider_beside` protects the scripts with the rest.
        if may_manage_credentials && !grants.fs.is_empty() {
            self.protect(self.credential_scripts());
        }
        // Loading may compile: the scheduler's threads go on with something else.
        let loaded = tokio::task::block_in_place(|| loaded(&self.host, package))?;
        Ok(loaded.provider_beside(&name, &self.loader.trust().restrict(grants), self.approvals().filter(|_| !may_manage_credentials)))
    }
}
