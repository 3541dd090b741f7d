//! Resolving and loading binaries.

use std::ffi::OsString;
use std::path::Path;

use pravo_files::Environment;
use pravo_model::capability::Capabilities;

use super::Lock;
use super::resolve::Options;
use crate::binaries::{Binary, Platform, TerraformSetup};
use crate::requirement::parse_requirements;
use crate::resolver::{BinaryInstaller, resolve_one};
use crate::{Artifact, Error, Inventory, Kind, Package, Requirement, ResolvedProvider};

/// A snapshot of the environment. An empty variable counts as unset.
#[derive(Clone, Default)]
pub struct Machine {
    environment: Environment,
}

impl Machine {
    /// The environment of this process.
    pub fn current() -> Self {
        Self {
            environment: Environment::of_process(),
        }
    }

    /// Sets a variable.
    #[must_use]
    pub fn with(self, name: &str, value: impl Into<OsString>) -> Self {
        Self {
            environment: self.environment.with_variable(name, value),
        }
    }
}

/// Splits requirements into those for components and those for binaries. Without `$source`, a
/// package keeps the kind that it is locked as, and otherwise a component takes precedence.
///
/// # Errors
/// If a requirement is invalid or a provider directory cannot be read.
pub fn partition(
    requirements: &[Requirement],
    lock: &Lock,
    options: &Options,
) -> Result<(Vec<Requirement>, Vec<Requirement>), Error> {
    let context = options.context(Some(lock), &Environment::default());
    let mut components = Vec::new();
    for wanted in parse_requirements(requirements)? {
        if context.kind(&wanted)? == Kind::Component {
            components.push(wanted.package.to_string());
        }
    }
    Ok(requirements
        .iter()
        .cloned()
        .partition(|requirement| components.contains(&requirement.package)))
}

/// How binaries are installed.
#[derive(Clone, Default)]
pub struct InstallOptions {
    /// The options that also apply to components.
    pub common: Options,
    /// The user's environment.
    pub machine: Machine,
    /// Platforms whose hashes are to be added to the lock file.
    pub platforms: Vec<Platform>,
    /// The registry for import paths without a host, instead of OpenTofu's.
    pub default_registry: Option<String>,
}

/// An installed binary that may still need approval.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ResolvedBinary {
    /// The binary.
    pub binary: Binary,
    /// Where it came from, and what else the user should know.
    pub notes: Vec<String>,
    /// What its instances ask for in `$allow`.
    pub asked: Capabilities,
    /// Whether running this provider with the default grants was approved.
    pub is_approved: bool,
}

impl ResolvedBinary {
    /// Approves the default grants and everything that the binary asks for.
    pub fn approve(&mut self) {
        self.is_approved = true;
        self.binary.locked.approved = self.asked.clone();
        self.binary
            .locked
            .gateway
            .iter_mut()
            .for_each(|gateway| gateway.optional = true);
    }
}

/// Finds, downloads and verifies binaries. It writes only to the shared cache, and runs nothing. It
/// blocks, so it must not be used on a thread of an async runtime.
pub struct Installer {
    options: InstallOptions,
    terraform: TerraformSetup,
    progress: Box<dyn Fn(&str)>,
}

impl Installer {
    /// Reads Terraform's CLI configuration. `progress` is called before each download.
    ///
    /// # Errors
    /// If the configuration is invalid.
    pub fn new(options: InstallOptions, progress: impl Fn(&str) + 'static) -> Result<Self, Error> {
        let inventory = Inventory::new(&options.common.root, &options.machine.environment);
        let terraform = TerraformSetup::read(&inventory, options.default_registry.as_deref())?;
        Ok(Self {
            options,
            terraform,
            progress: Box::new(progress),
        })
    }

    /// Installs a binary for every requirement.
    ///
    /// # Errors
    /// If one cannot be found or verified, or does not match the lock file.
    pub fn resolve(
        &self,
        requirements: &[Requirement],
        lock: &Lock,
    ) -> Result<Vec<ResolvedBinary>, Error> {
        let mut context = self
            .options
            .common
            .context(Some(lock), &self.options.machine.environment);
        context
            .options
            .platforms
            .clone_from(&self.options.platforms);
        let mut binaries = Vec::new();
        for wanted in parse_requirements(requirements)? {
            let installer =
                BinaryInstaller::new(&context, &wanted, &self.terraform, &*self.progress)?;
            let ResolvedProvider {
                artifact,
                asked,
                are_defaults_approved,
                notes,
                ..
            } = resolve_one(&context, &wanted, &installer)?;
            if let Artifact::Binary(binary) = artifact {
                binaries.push(ResolvedBinary {
                    binary,
                    notes,
                    asked,
                    is_approved: are_defaults_approved,
                });
            }
        }
        Ok(binaries)
    }
}

/// Binaries by package. Only one that is no longer required can be an error, which matters only if
/// the state has records of it.
pub type Binaries = Vec<(Package, Result<Binary, Error>)>;

/// Loads the required binaries, and the others in the lock file, without reading their packages.
///
/// # Errors
/// If `pravo init` has to run first, or the lock file is invalid.
pub fn load(requirements: &[Requirement], root: &Path) -> Result<Binaries, Error> {
    load_on(&Machine::current(), requirements, root)
}

/// Like [`load`], in a given environment.
///
/// # Errors
/// Those of [`load`].
pub fn load_on(
    machine: &Machine,
    requirements: &[Requirement],
    root: &Path,
) -> Result<Binaries, Error> {
    let providers = Inventory::new(root, &machine.environment)
        .load_where(requirements, |kind| kind == Kind::Binary)?;
    let binary = |artifact: Result<Artifact, Error>| {
        artifact
            .map(|artifact| artifact.as_binary().cloned())
            .transpose()
    };
    Ok(providers
        .into_iter()
        .filter_map(|provider| Some((provider.package, binary(provider.artifact)?)))
        .collect())
}
