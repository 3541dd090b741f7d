//! Terraform's binaries among the providers of a root.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use pravo_files::Environment;
use pravo_legacy::{Binary, Inputs};
use pravo_model::Value;
use pravo_model::capability::Allow;
use pravo_model::provider::{Provider, ProviderFailure};
use pravo_model::schema::ProviderSchema;
use pravo_registry::{ContentHash, Package, Requirement, binary};

use super::schema::wait_for;
use super::{not_approved, parse_allow, unavailable};
use crate::{Error, Loader};

/// By package, or why one cannot be had that only the state may need.
pub(super) struct Binaries(BTreeMap<String, Result<BinaryPackage, String>>);

pub(super) struct BinaryPackage {
    pub(super) name: String,
    root: PathBuf,
    environment: Environment,
    /// `None` if its developer runs it.
    installed: Option<binary::Binary>,
    schema: OnceLock<Result<Arc<ProviderSchema>, ProviderFailure>>,
    runnable: OnceLock<Result<Binary, ProviderFailure>>,
    /// `None` without a schema, which fails the plan anyway.
    inputs: OnceLock<Option<Inputs>>,
}

impl Binaries {
    /// Also removes the reattached packages from `requirements`: the registry knows nothing of them.
    pub(super) fn load(loader: &Loader, requirements: &mut Vec<Requirement>) -> Result<Self, Error> {
        let (root, environment) = (loader.directory(), loader.environment());
        let reattached = |wanted: &Requirement| {
            wanted.package.parse().ok().filter(|package: &Package| pravo_legacy::is_reattached_in(&package.short(), environment))
        };
        let running: Vec<Package> = requirements.iter().filter_map(reattached).collect();
        requirements.retain(|wanted| reattached(wanted).is_none());

        let new = |package: &Package, installed| BinaryPackage {
            name: package.short(),
            root: root.to_owned(),
            environment: environment.clone(),
            installed,
            schema: OnceLock::new(),
            runnable: OnceLock::new(),
            inputs: OnceLock::new(),
        };
        let mut packages = BTreeMap::new();
        for (package, installed) in binary::load(requirements, root)? {
            packages.insert(package.to_string(), installed.map(|installed| new(&package, Some(installed))).map_err(|error| error.to_string()));
        }
        packages.extend(running.iter().map(|package| (package.to_string(), Ok(new(package, None)))));
        packages.keys().try_for_each(|package| loader.trust().allow_binary(package))?;
        Ok(Self(packages))
    }

    /// `None` if the package is no binary.
    pub(super) fn get(&self, package: &str) -> Result<Option<&BinaryPackage>, ProviderFailure> {
        self.0.get(package).map(Result::as_ref).transpose().map_err(|why| unavailable(format!("the state has records of {package}: {why}")))
    }
}

impl BinaryPackage {
    pub(super) fn schema(&self) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        let cached = || self.installed.as_ref().and_then(binary::Binary::schema);
        self.schema.get_or_init(|| cached().map_or_else(|| self.ask_schema(), Ok).map(Arc::new)).clone()
    }

    pub(super) fn hash(&self) -> String {
        // A reattached provider has a new socket each time that it is started, and may have new code.
        let reattached = || ContentHash::of(self.environment.text("TF_REATTACH_PROVIDERS").unwrap_or_default().as_bytes()).hex();
        self.installed.as_ref().map_or_else(reattached, binary::Binary::fingerprint)
    }

    pub(super) fn selectors(&self, allow: &str) -> Vec<(String, String)> {
        pravo_legacy::selectors_in(&self.name, &Allow::parse(allow).unwrap_or_default(), &self.environment)
    }

    pub(super) fn input_digest(&self, type_name: &str, config: &Value) -> Option<[u8; 32]> {
        let inputs = self.inputs.get_or_init(|| Some(Inputs::new(&self.name, &self.root, self.schema().ok()?, &self.environment)));
        inputs.as_ref()?.digest(type_name, config)
    }

    /// Blocks if the package has to be hashed.
    pub(super) fn provider(&self, allow: &str) -> Result<Arc<dyn Provider>, ProviderFailure> {
        let allow = parse_allow(&self.name, allow)?;
        if let Some(beyond) = self.installed.as_ref().map(|installed| installed.locked.unapproved(&allow.asked())).filter(|beyond| !beyond.is_empty())
        {
            return Err(not_approved(&self.name, &beyond));
        }
        Ok(self.runnable()?.provider(self.schema()?, allow))
    }

    fn runnable(&self) -> Result<Binary, ProviderFailure> {
        let verify = || {
            let Some(installed) = &self.installed else { return Ok(Binary::new_in(&self.name, "0.0.0", "", &self.root, &self.environment)) };
            let executable = installed.executable().map_err(|error| ProviderFailure { detail: error.help(), ..unavailable(error.to_string()) })?;
            Ok(Binary::new_in(&self.name, installed.locked.version.to_string(), executable, &self.root, &self.environment)
                .with_inputs(installed.locked.inputs.clone()))
        };
        self.runnable.get_or_init(verify).clone()
    }

    /// The schema of a provider that is reattached or was rebuilt.
    fn ask_schema(&self) -> Result<ProviderSchema, ProviderFailure> {
        let binary = self.runnable()?;
        let schema = wait_for(binary.schema(&Allow::default()))?;
        if let Some(installed) = &self.installed {
            // Without the cache, the next run asks again.
            let _ = installed.store_schema(schema.clone());
        }
        Ok(schema)
    }
}
