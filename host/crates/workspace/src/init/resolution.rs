//! Finding a component or a binary for every provider package that a root needs.

use pravo_model::state::StateStore as _;
use pravo_registry::binary::{InstallOptions, Installer, LockedBinary, Machine, ProviderAddress, ResolvedBinary, partition};
use pravo_registry::{Lock, Options, Requirement, Resolved, UserConfiguration};
use pravo_specification::Root;

use super::InitOptions;
use crate::providers::{import_error, required_by_state, requirements};
use crate::{Environment, Error, Loader};

/// The providers that were found.
#[derive(Clone)]
pub struct Resolution {
    pub components: Vec<Resolved>,
    pub binaries: Vec<ResolvedBinary>,
    /// Entries that stay as they are while a developer's own build stands in for them.
    kept: Vec<LockedBinary>,
    earlier: Lock,
}

impl Resolution {
    pub(super) async fn new(loader: &Loader, options: &InitOptions, root: &Root, lock: &Lock) -> Result<Self, Error> {
        let failed = |error| import_error(&error, root);
        let mut required = requirements(root.requirements());
        let sources = required.iter().flat_map(|requirement| &requirement.sources).filter_map(|source| source.parse().ok());
        loader.guarded(|guard| guard.check_sources(sources.chain(lock.providers().iter().map(|entry| entry.source.clone()))))?;
        if lock.packages().any(|package| required.iter().all(|requirement| requirement.package != package.to_string())) {
            let of_state = required_by_state(&*loader.open_state()?.store().view()?, lock, &required)?;
            required.extend(of_state.into_iter().map(|requirement| with_locked_address(requirement, lock)));
        }
        let (options, lock, reporter) = (install_options(loader, options).map_err(failed)?, lock.clone(), loader.reporter.clone());
        required.retain(|requirement| !requirement.package.parse().is_ok_and(|package| is_reattached(&package, &lock, loader.environment())));
        let (components, binaries) = partition(&required, &lock, &options.common).map_err(failed)?;
        // Before any registry is asked: the specification chooses its host.
        binaries.iter().try_for_each(|binary| loader.trust().allow_binary(&binary.package))?;
        let environment = loader.environment().clone();
        let task =
            tokio::task::spawn_blocking(move || Self::find(&components, &binaries, &lock, options, &environment, move |line| reporter.note(line)));
        task.await.map_err(|error| Error::message("provider.registry", format!("installing the providers failed: {error}")))?.map_err(failed)
    }

    fn find(
        components: &[Requirement],
        binaries: &[Requirement],
        lock: &Lock,
        options: InstallOptions,
        environment: &Environment,
        progress: impl Fn(&str) + 'static,
    ) -> Result<Self, pravo_registry::Error> {
        let components = pravo_registry::resolve(components, Some(lock), &options.common)?;
        // A root without binaries does not depend on Terraform's configuration.
        let binaries = if binaries.is_empty() { Vec::new() } else { Installer::new(options, progress)?.resolve(binaries, lock)? };
        let is_overridden = |entry: &LockedBinary| binaries.iter().any(|one| one.binary.is_override() && one.binary.locked.package == entry.package);
        let kept = lock.binaries().filter(|entry| is_overridden(entry) || is_reattached(&entry.package, lock, environment)).cloned().collect();
        Ok(Self { components, binaries, kept, earlier: lock.clone() })
    }

    /// The same with everything approved.
    pub(super) fn approved(mut self) -> Self {
        self.components.iter_mut().for_each(Resolved::approve);
        self.binaries.iter_mut().for_each(ResolvedBinary::approve);
        self
    }

    pub fn lock(&self) -> Lock {
        let releases = self.binaries.iter().filter(|one| !one.binary.is_override()).map(|one| &one.binary.locked);
        Lock::new(self.components.iter().map(|one| one.locked.clone())).with_binaries(releases.chain(&self.kept).cloned()).with_pins_of(&self.earlier)
    }
}

fn is_reattached(package: &pravo_registry::Package, lock: &Lock, environment: &Environment) -> bool {
    lock.get(package).is_none() && pravo_legacy::is_reattached_in(&package.short(), environment)
}

/// Keeps a binary that only the state needs from being replaced by a component of the same name. The host is left out: it stays as it
/// is locked, and patterns for names without a host go on binding it.
fn with_locked_address(mut requirement: Requirement, lock: &Lock) -> Requirement {
    let locked = requirement.package.parse().ok().and_then(|package| lock.binary(&package));
    requirement.sources.extend(locked.map(|locked| format!("{}{}/{}", ProviderAddress::SCHEME, locked.source.namespace(), locked.source.name())));
    requirement
}

fn install_options(loader: &Loader, options: &InitOptions) -> Result<InstallOptions, pravo_registry::Error> {
    let directory =
        UserConfiguration::directory(|name| loader.environment().get(name).map(ToOwned::to_owned)).map(|directory| loader.resolve(&directory));
    let user = directory.as_deref().map(UserConfiguration::read).transpose()?.unwrap_or_default();
    let provider_dirs = options.provider_dirs.iter().cloned().chain(user.provider_dirs).collect();
    Ok(InstallOptions {
        common: Options { root: loader.directory().to_owned(), provider_dirs, upgrade: options.upgrade },
        machine: Machine::current(),
        platforms: options.platforms.clone(),
        default_registry: user.default_registry,
    })
}
