//! What `pravo init` decides: each provider's kind, version, artifact and approvals.
//!
//! Every provider goes through [`resolve_one`]. An [`Installer`] adds what depends on the kind: a
//! component has one hash and a manifest, whereas a binary has hashes for each platform and is
//! unpacked into a shared cache.
//!
//! What the lock file pins is never replaced, except by an upgrade or a change of
//! `.terraform.lock.hcl`.

mod approval;
mod binary;
mod component;
mod host_pins;
mod project;
mod request_lists;
mod resolution;
mod terraform_lock_changes;
mod terraform_lock_update;
#[cfg(test)]
mod tests;
mod version;

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use pravo_model::capability::Allow;
use semver::Version;

pub(crate) use self::binary::BinaryInstaller;
pub(crate) use self::component::ComponentInstaller;
pub use self::resolution::{Resolution, ResolvedProvider, VerifiedComponent};
use self::version::VersionPreference;
use crate::binaries::{Platform, TerraformSetup};
use crate::requirement::{ParsedRequirement, parse_requirements};
use crate::source::{Catalog, ConfiguredCatalog, ProviderSearch};
use crate::{
    Artifact, Entry, Error, Inventory, Kind, LockFile, OciSettings, Package, Requirement,
    SignatureSettings, oci,
};

/// How many providers are downloaded and hashed at once. After a failure, no further ones start.
const CONCURRENT_PROVIDERS: usize = 8;

/// The options of `pravo init`.
#[derive(Clone, Debug, Default)]
pub struct ResolveOptions {
    /// Directories that are searched first, in order, for components and binaries.
    pub provider_dirs: Vec<PathBuf>,
    /// Ignore the locked versions, and choose the newest ones that satisfy the constraints.
    pub upgrade: bool,
    /// Packages that are upgraded even if `upgrade` is not set.
    pub upgraded: BTreeSet<Package>,
    /// Platforms whose hashes are to be added to the lock file.
    pub platforms: Vec<Platform>,
    /// The registry for import paths without a host, instead of OpenTofu's.
    pub default_registry: Option<String>,
    /// Binaries that their developer is running. They are not installed, and their entries in the
    /// lock file are kept.
    pub reattached: BTreeSet<Package>,
    /// The user's settings for OCI registries.
    pub oci: OciSettings,
    /// The user's settings for signatures.
    pub signatures: SignatureSettings,
    /// Why Docker's credential helpers must not run.
    pub helper_refusal: Option<String>,
    /// The packages that Terraform's modules require.
    pub of_modules: BTreeSet<Package>,
    /// The whole `$allow` of each instance. A component without any is asked about all its needs.
    pub instances: BTreeMap<Package, Vec<Allow>>,
    /// Drop the entries and approvals that the requirements do not ask for.
    pub prune: bool,
}

/// Finds and verifies the providers of a root. It writes only to the shared cache of binaries, and
/// runs nothing.
pub struct Resolver {
    context: ResolveContext,
    /// Components first, and then sorted by package.
    wanted: Vec<(Kind, ParsedRequirement)>,
}

/// What all providers are resolved against.
pub(crate) struct ResolveContext {
    pub inventory: Inventory,
    pub options: ResolveOptions,
    pub lock: LockFile,
    pub catalog: Box<dyn Catalog + Send + Sync>,
    pub oci: oci::Client,
}

impl Resolver {
    /// Parses the requirements and decides the kind of each provider, without using the network.
    ///
    /// # Errors
    /// If a requirement is invalid or a provider directory cannot be read.
    pub fn new(
        inventory: Inventory,
        options: ResolveOptions,
        requirements: &[Requirement],
        lock: LockFile,
    ) -> Result<Self, Error> {
        Self::with_context(ResolveContext::new(inventory, options, lock), requirements)
    }

    /// Parses the requirements, except those of reattached binaries, and decides their kinds. Fails
    /// if a package that is named for an upgrade is not required.
    fn with_context(context: ResolveContext, requirements: &[Requirement]) -> Result<Self, Error> {
        let is_needed = |requirement: &&Requirement| {
            !requirement
                .package
                .parse()
                .is_ok_and(|package| context.is_reattached(&package))
        };
        let with_kind = |wanted| Ok((context.kind(&wanted)?, wanted));
        let mut wanted = parse_requirements(requirements.iter().filter(is_needed))?
            .into_iter()
            .map(|wanted| wanted.without_address_if_served(Some(&context.lock)))
            .map(with_kind)
            .collect::<Result<Vec<_>, Error>>()?;
        wanted.sort_by_key(|(kind, _)| *kind);

        let required: Vec<_> = wanted
            .iter()
            .map(|(_, wanted)| &wanted.package)
            .chain(&context.options.reattached)
            .cloned()
            .collect();
        if let Some(package) = context
            .options
            .upgraded
            .iter()
            .find(|package| !required.contains(package))
        {
            return Err(Error::NotRequired {
                package: package.clone(),
                required,
            });
        }
        Ok(Self { context, wanted })
    }

    /// The packages that will be installed as binaries. A caller that does not allow binaries can
    /// stop before any registry is contacted.
    pub fn binaries(&self) -> impl Iterator<Item = &Package> {
        self.wanted
            .iter()
            .filter(|(kind, _)| *kind == Kind::Binary)
            .map(|(_, wanted)| &wanted.package)
    }

    /// Whether a binary would come from the address that it is locked with.
    pub fn keeps_source(&self, package: &Package) -> bool {
        let mut addresses = self
            .wanted
            .iter()
            .filter(|(_, wanted)| wanted.package == *package)
            .filter_map(|(_, wanted)| wanted.address.as_ref());
        self.context
            .lock
            .binary(package)
            .is_some_and(|locked| addresses.all(|address| address.matches(&locked.source)))
    }

    /// Resolves every provider, and calls `progress` before each slow step. This blocks, so it must
    /// not run on a thread of an async runtime.
    ///
    /// # Errors
    /// If a provider cannot be found or verified, or does not match the lock file.
    pub fn resolve(self, progress: &(dyn Fn(&str) + Sync)) -> Result<Resolution, Error> {
        let context = &self.context;
        let mut providers = self.resolve_all(progress)?;

        let mut noted = context.lock.terraform_versions().clone();
        let mut lagging = Vec::new();
        for ((_, wanted), provider) in self.wanted.iter().zip(&mut providers) {
            context.note_terraforms_version(wanted, provider, &mut noted)?;
            lagging.extend(context.lagging_entries(wanted, provider)?);
        }

        // A binary whose place a developer's own build takes keeps its entry in the lock file.
        let is_overridden = |package: &Package| {
            providers
                .iter()
                .any(|one| one.package() == package && one.entry().is_none())
        };
        let kept = context.lock.binaries().filter(|locked| {
            is_overridden(&locked.package) || context.is_reattached(&locked.package)
        });
        let mut kept: Vec<_> = kept.cloned().map(Entry::Binary).collect();

        // The entries of providers that are not required stay too, unless the operator prunes.
        let is_unused = |entry: &&Entry| {
            !kept.contains(entry) && providers.iter().all(|one| one.package() != entry.package())
        };
        let unused: Vec<_> = context.lock.entries().filter(is_unused).collect();
        if !context.options.prune {
            kept.extend(unused.iter().copied().cloned());
        }
        let unused = unused.iter().map(|entry| entry.package().short()).collect();

        Ok(Resolution {
            providers,
            unused,
            prune: context.options.prune,
            kept,
            lagging,
            leads_terraform: false,
            previous: self.context.lock.with_terraform_versions(noted),
        })
    }
}

impl Resolver {
    /// Finds and verifies the providers, several at a time. The results are in the order of
    /// `wanted`, and the error is that of the first provider that has one.
    fn resolve_all(
        &self,
        progress: &(dyn Fn(&str) + Sync),
    ) -> Result<Vec<ResolvedProvider>, Error> {
        let context = &self.context;
        // A root without binaries must not depend on Terraform's configuration.
        let has_binaries = self
            .wanted
            .iter()
            .any(|(kind, _)| matches!(kind, Kind::Binary));
        let registry = context.options.default_registry.as_deref();
        let terraform = if has_binaries {
            Some(TerraformSetup::read(&context.inventory, registry)?)
        } else {
            None
        };

        let resolve = |(kind, wanted): &(Kind, ParsedRequirement)| match (kind, &terraform) {
            (Kind::Binary, Some(terraform)) => {
                let installer = BinaryInstaller::new(context, wanted, terraform, progress)?;
                resolve_one(context, wanted, &installer)
            }
            _ => resolve_one(context, wanted, &ComponentInstaller::new(context, wanted)),
        };

        let mut providers = Vec::new();
        for group in self.wanted.chunks(CONCURRENT_PROVIDERS) {
            for result in on_own_threads(group, resolve) {
                providers.push(result?);
            }
        }
        Ok(providers)
    }
}

/// Maps each item on a thread of its own, or on this one if no thread can be started.
fn on_own_threads<I: Sync, T: Send>(items: &[I], map: impl Fn(&I) -> T + Sync) -> Vec<T> {
    let map = &map;
    std::thread::scope(|scope| {
        let start = |item| std::thread::Builder::new().spawn_scoped(scope, move || map(item));
        let threads: Vec<_> = items.iter().map(start).collect();
        let results = threads.into_iter().zip(items).map(|started| match started {
            (Ok(thread), _) => thread
                .join()
                .unwrap_or_else(|panic| std::panic::resume_unwind(panic)),
            (Err(_), item) => map(item),
        });
        results.collect()
    })
}

impl ResolveContext {
    /// Sets up the catalog of sources and the client for OCI registries from the user's options.
    pub(crate) fn new(inventory: Inventory, options: ResolveOptions, lock: LockFile) -> Self {
        let catalog = Box::new(ConfiguredCatalog {
            inventory: inventory.clone(),
            provider_dirs: options.provider_dirs.clone(),
            oci: options.oci.clone(),
            locked_repositories: lock
                .components()
                .filter_map(|entry| {
                    Some((entry.package.clone(), entry.source.repository()?.clone()))
                })
                .collect(),
        });
        let oci = options
            .oci
            .client(&inventory.environment)
            .refusing_helpers(options.helper_refusal.clone());
        Self {
            inventory,
            options,
            lock,
            catalog,
            oci,
        }
    }

    /// Whether the user has asked to upgrade this package, or all packages.
    fn upgrades(&self, package: &Package) -> bool {
        self.options.upgrade || self.options.upgraded.contains(package)
    }

    /// Whether a package is installed as a component or as a binary. `$source` decides. Without it,
    /// a package keeps the kind that it is locked as, except that an upgrade replaces a binary with
    /// a component if there is one. A new package is a component if there is one.
    /// [`Self::stand_in`] makes an exception for Terraform's modules.
    pub(crate) fn kind(&self, wanted: &ParsedRequirement) -> Result<Kind, Error> {
        if wanted.address.is_some()
            || self
                .stand_in(wanted)?
                .is_some_and(|bundled| !bundled.is_used)
        {
            return Ok(Kind::Binary);
        }
        let has_component = self.catalog.has_component(&wanted.package)?;
        if wanted.origin.is_some() {
            return Ok(Kind::Component);
        }
        Ok(match self.lock.entry(&wanted.package).map(Entry::kind) {
            Some(locked) if locked == Kind::Component || !self.upgrades(&wanted.package) => locked,
            _ if has_component => Kind::Component,
            _ => Kind::Binary,
        })
    }

    /// Whether the package's developer is running it as a binary. A package that is locked as a
    /// component cannot be reattached.
    fn is_reattached(&self, package: &Package) -> bool {
        self.options.reattached.contains(package) && self.lock.component(package).is_none()
    }
}

/// The steps of resolving one provider that depend on its kind.
pub(crate) trait Installer {
    /// What the sources of this kind return.
    type Offer;

    /// How the versions of these sources are ranked.
    fn preference(search: &ProviderSearch<'_, Self::Offer>) -> VersionPreference;

    /// The entry whose approvals carry over.
    fn previous(&self) -> Option<Entry>;

    /// The locked version, unless `$source` has changed since.
    fn locked_version(&self) -> Option<&Version>;

    /// The version in `.terraform.lock.hcl`, which is used if `pravo.lock` has none.
    fn inherited_version(&self, _notes: &mut Vec<String>) -> Option<Version> {
        None
    }

    /// A developer's own build that takes the provider's place.
    fn development_override(
        &self,
        _notes: &mut Vec<String>,
    ) -> Result<Option<Artifact<VerifiedComponent>>, Error> {
        Ok(None)
    }

    /// The sources to ask. `is_pinned` is true if the locked version is being kept.
    fn search(&self, is_pinned: bool) -> Result<ProviderSearch<'_, Self::Offer>, Error>;

    /// The error if no source has any version.
    fn not_found(&self, search: &ProviderSearch<'_, Self::Offer>) -> Error;

    /// Fetches a version and verifies it. If it is pinned, it must match the locked hashes.
    fn install(
        &self,
        search: &ProviderSearch<'_, Self::Offer>,
        version: &Version,
        is_pinned: bool,
        notes: &mut Vec<String>,
    ) -> Result<Artifact<VerifiedComponent>, Error>;
}

/// Resolves one provider of either kind.
pub(crate) fn resolve_one(
    context: &ResolveContext,
    wanted: &ParsedRequirement,
    installer: &impl Installer,
) -> Result<ResolvedProvider, Error> {
    let stand_in = context.stand_in(wanted)?;

    let mut notes = Vec::new();

    let artifact = match installer.development_override(&mut notes)? {
        Some(artifact) => artifact,
        None => install_release(context, wanted, installer, &mut notes)?,
    };
    let mut provider = approval::carry_over(
        context,
        wanted,
        installer.previous().as_ref(),
        artifact,
        notes,
    )?;

    if let Some(bundled) = stand_in {
        provider.notes.insert(0, bundled.note);
    }
    Ok(provider)
}

/// Decides which version of a provider to use, and installs it.
///
/// The locked version comes first, then the one in `.terraform.lock.hcl`, and then the best that
/// satisfies the constraints. For a provider that a Terraform module requires, the version from
/// that file is binding. For any other, it is only preferred.
fn install_release(
    context: &ResolveContext,
    wanted: &ParsedRequirement,
    installer: &impl Installer,
    notes: &mut Vec<String>,
) -> Result<Artifact<VerifiedComponent>, Error> {
    // The locked version stays, unless it is upgraded or `.terraform.lock.hcl` has changed.
    let changed_version = context.changed_terraform_version(wanted)?;
    let is_upgrade = context.upgrades(&wanted.package);
    let pinned = if is_upgrade || changed_version.is_some() {
        None
    } else {
        installer.locked_version()
    };
    let search = installer.search(pinned.is_some())?;

    let version = if let Some(locked) = pinned {
        version::keep(wanted, locked, &search)?
    } else {
        // An upgrade ignores the version in Terraform's lock file. The file is read all the same,
        // because the installer goes on to use its hashes.
        let in_terraform_lock = installer.inherited_version(notes);
        let inherited = if is_upgrade {
            changed_version
        } else {
            changed_version.or(in_terraform_lock)
        };
        match inherited {
            Some(required) if context.is_required_by_modules(&wanted.package) => {
                version::inherit(wanted, &search, required, notes)?
            }
            preferred => version::choose(wanted, installer, &search, preferred, notes)?,
        }
    };
    installer.install(&search, &version, pinned.is_some(), notes)
}
