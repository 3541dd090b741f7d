//! The providers of a root. Components run in the WebAssembly host, and binaries as separate
//! processes. One provider is built in.

pub(crate) mod approvals;
mod binary;
pub(crate) mod builtin;
mod cached;
mod component;
pub(crate) mod locked;
pub(crate) mod mocked;
mod recording;
pub mod records;
mod schema;
pub(crate) mod schema_request;
pub(crate) mod test_needs;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use pravo_diag::{Message, Subcommand, message};
use pravo_model::capability::{Allow, Grants};
use pravo_model::limits::{Limit, Limits};
use pravo_model::provider::{FailureKind, ProviderBinding, ProviderFailure};
use pravo_model::state::{StateError, StateView};
use pravo_registry::{About, Inventory, LockFile, Package, Requirement};
use pravo_specification::{ProviderRequirement, Root};
pub use pravo_terraform::config::BUILTIN_PROVIDER;
use pravo_wasm::{HostOptions, WasmHost};

pub(crate) use self::binary::{for_validation, gateway_options, program};
pub use self::builtin::offline_builtin;
pub use self::cached::CachedSchemas;
pub(crate) use self::component::source_of;
pub use self::recording::{RECORD, REPLAY, save_recording};
use crate::base::reporter::WaitReporter;
use crate::trust::Guard;
use crate::{Environment, Error, Loader};

fn limits(loader: &Loader) -> Result<Limits, Error> {
    // The variables of other programs may not be valid Unicode.
    let variables = loader.environment().variables().map(|(name, value)| {
        (
            name.to_string_lossy().into_owned(),
            value.to_string_lossy().into_owned(),
        )
    });
    Limits::from_environment(variables)
        .map_err(|error| Error::message("provider.limits", error.to_string()))
}

/// The providers that are installed for a root.
///
/// # Errors
/// If a limit in the environment is invalid.
pub fn inventory(loader: &Loader) -> Result<Inventory, Error> {
    let inventory = Inventory::new(loader.directory(), loader.environment())
        .with_lock_file(loader.lock_path())
        .with_component_limit(limits(loader)?.size(Limit::Component));
    Ok(inventory.with_reviewed_lock(loader.guard().map(Guard::lock_of_target)))
}

/// Returns those of `packages` that are listed in `TF_REATTACH_PROVIDERS`.
pub(crate) fn reattached(
    loader: &Loader,
    packages: impl Iterator<Item = Package>,
) -> BTreeSet<Package> {
    packages
        .filter(|package| pravo_legacy::is_reattached(&package.short(), loader.environment()))
        .collect()
}

/// Creates a host for the components of a root.
///
/// # Errors
/// If a limit in the environment is invalid.
pub fn wasm_host(loader: &Loader) -> Result<WasmHost, Error> {
    let limits = limits(loader)?;
    let guard = loader.guard();
    // A pull request must not control the cache, because it holds native code and the key that
    // authenticates that code.
    let cache = pravo_wasm::cache_directory(loader.environment())
        .filter(|directory| guard.is_none_or(|guard| !guard.controls(directory)));
    let cache_directory = cache.map(|directory| loader.resolve(&directory));
    let reporter = Arc::clone(&loader.services.reporter);
    let (root, served) = loader.providers.served.clone().unzip();
    let host = WasmHost::new(
        HostOptions {
            cache_directory,
            limits,
            root_directory: root.unwrap_or_else(|| loader.directory().to_owned()),
        },
        loader.environment(),
    )
    .with_served(served)
    .with_shared(loader.providers.components.clone())
    .with_progress(Arc::new(move |text| reporter.note(text)));
    host.network().set_wait_observer(Arc::new(WaitReporter {
        reporter: Arc::clone(&loader.services.reporter),
        interrupt: loader.services.interrupt.clone(),
    }));
    if let Some(guard) = guard {
        guard.confine(&host);
    }
    let cassette = match loader.purpose.scratch() {
        Some(scratch) => scratch.access.cassette(),
        None => recording::cassette_from_environment(loader)?,
    };
    if let Some(cassette) = cassette {
        host.network().set_cassette(cassette);
    }
    Ok(host)
}

/// The locked packages that the specification no longer imports, but that the state still has
/// records of.
pub(crate) fn required_by_state(
    state: &dyn StateView,
    lock: &LockFile,
    imported: &[Requirement],
) -> Result<Vec<Requirement>, StateError> {
    let not_imported: BTreeSet<String> = lock
        .packages()
        .map(ToString::to_string)
        .filter(|name| imported.iter().all(|one| one.package != *name))
        .collect();
    let mut required: BTreeMap<String, Requirement> = BTreeMap::new();
    for ProviderBinding { package, allow } in bindings_in(state)? {
        if not_imported.contains(&package) {
            let requirement = required.entry(package.clone()).or_default();
            requirement.package = package;
            if !allow.is_empty() {
                requirement.allows.push(allow);
            }
        }
    }
    Ok(required.into_values().collect())
}

/// The providers that a state uses. Records from a synced Terraform state come without their
/// instances.
///
/// A binding is a package together with an `$allow`. The result has one for each stored instance,
/// so it may have duplicates. In a synced state, a package without any instance gets the binding of
/// its first record.
pub(crate) fn bindings_in(state: &dyn StateView) -> Result<Vec<ProviderBinding>, StateError> {
    let mut bindings: Vec<_> = state
        .instances()?
        .into_iter()
        .map(|(_, one)| one.binding)
        .collect();
    if pravo_model::state::AnnotationKey::TerraformSync
        .read(state)?
        .is_some()
    {
        for record in state.records()? {
            if bindings
                .iter()
                .all(|known| known.package != record.binding.package)
            {
                bindings.push(record.binding);
            }
        }
    }
    Ok(bindings)
}

/// The requirements of a root, as the registry takes them.
pub(crate) fn required_by(root: &Root) -> Vec<Requirement> {
    let with_gateway = |requirement: Requirement| Requirement {
        allows: root
            .allows(&requirement.package)
            .iter()
            .map(Allow::canonical)
            .collect(),
        ..requirement
    };
    requirements(root.requirements())
        .into_iter()
        .map(with_gateway)
        .collect()
}

/// The whole `$allow` of each instance in the syntax of a root, by import path.
pub(crate) type InstanceAllows = BTreeMap<String, Vec<Allow>>;

pub(crate) fn instances_of(root: &Root) -> InstanceAllows {
    let packages = root.requirements().iter().map(|required| &required.package);
    packages
        .map(|package| (package.clone(), root.instance_allows(package).to_vec()))
        .collect()
}

/// Converts the specification's requirements to the registry's, which has nothing to do with the
/// built-in provider. They do not say which instances ask for the gateway.
pub fn requirements(found: &[ProviderRequirement]) -> Vec<Requirement> {
    let requirement = |found: &ProviderRequirement| Requirement {
        package: found.package.clone(),
        sources: found
            .sources
            .iter()
            .map(|source| source.value.clone())
            .collect(),
        versions: found
            .versions
            .iter()
            .map(|version| version.value.clone())
            .collect(),
        allows: found
            .allows
            .iter()
            .map(|allow| allow.value.canonical())
            .collect(),
    };
    found
        .iter()
        .filter(|found| found.package != BUILTIN_PROVIDER)
        .map(requirement)
        .collect()
}

/// Converts a registry error, and points it at the meta field that caused it, or else at the
/// import.
pub(crate) fn import_error(
    error: &pravo_registry::Error,
    root: &Root,
    environment: &Environment,
) -> Error {
    let mut failure = Error::registry_in(error, environment);
    let requirement = error.package().and_then(|package| {
        root.requirements()
            .iter()
            .find(|found| found.package == package)
    });
    let field = |found: &ProviderRequirement| match error.about() {
        About::Package => None,
        About::Version => found.versions.first().map(|version| version.span),
        About::Source => found.sources.first().map(|source| source.span),
        About::Allow => found.allows.first().map(|allow| allow.span),
    };
    if let Some(place) =
        requirement.and_then(|found| field(found).or_else(|| found.imports.first().copied()))
    {
        failure.diagnostics = failure
            .diagnostics
            .into_iter()
            .map(|diagnostic| diagnostic.at(place, ""))
            .collect();
        failure.sources = root.sources().clone();
    }
    failure
}

pub(crate) fn unavailable(message: impl Into<Message>) -> ProviderFailure {
    ProviderFailure {
        kind: FailureKind::Unavailable,
        message: message.into(),
        detail: Message::default(),
    }
}

fn parse_allow(name: &str, allow: &str) -> Result<Allow, ProviderFailure> {
    Allow::parse(allow).map_err(|error| unavailable(format!("provider {name}: {error}")))
}

fn not_approved(name: &str, beyond: &Grants) -> ProviderFailure {
    unavailable(message!(
        "provider {name} asks for permissions that were not approved: {beyond}; run {} to approve \
         them",
        Subcommand::Init
    ))
}
