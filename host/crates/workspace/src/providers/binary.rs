//! A Terraform provider binary. Its package is verified when the provider is first started.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};

use pravo_files::Environment;
use pravo_legacy::{Binary, Inputs};
use pravo_model::capability::Allow;
use pravo_model::provider::{Provider, ProviderFailure};
use pravo_model::schema::ProviderSchema;
use pravo_model::{Location, Value};
use pravo_registry::{ContentHash, Package, binary};

use super::schema::wait_for;
use super::{not_approved, parse_allow, unavailable};
use crate::Loader;

pub(super) struct BinaryPackage {
    name: String,
    root: PathBuf,
    environment: Environment,
    /// The installed binary, or `None` if the provider is reattached.
    installed: Option<binary::Binary>,
    schema: OnceLock<Result<Arc<ProviderSchema>, ProviderFailure>>,
    runnable: OnceLock<Result<Binary, ProviderFailure>>,
    /// Holds `None` if the schema is not available, in which case the plan fails anyway.
    inputs: OnceLock<Option<Inputs>>,
}

impl BinaryPackage {
    pub(super) fn new(package: &Package, installed: Option<binary::Binary>, loader: &Loader) -> Self {
        Self {
            name: package.short(),
            root: loader.directory().to_owned(),
            environment: loader.environment().clone(),
            installed,
            schema: OnceLock::new(),
            runnable: OnceLock::new(),
            inputs: OnceLock::new(),
        }
    }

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

    pub(super) fn location(&self, allow: &Allow, config: &Value) -> Option<Location> {
        pravo_legacy::location(&self.name, allow, &self.root, &self.schema().ok()?.provider, config, &self.environment)
    }

    /// A development override or a reattached provider may have any code, whatever its address.
    pub(super) fn is_pure(&self, allow: &str, config: &Value, data_source: &str) -> bool {
        let Some(release) = self.installed.as_ref().filter(|installed| !installed.is_override()) else { return false };
        pravo_legacy::is_pure(&release.locked.source.to_string(), data_source, || self.location(&Allow::parse(allow).ok()?, config))
    }

    pub(super) fn input_digest(&self, type_name: &str, config: &Value) -> Option<[u8; 32]> {
        let inputs = self.inputs.get_or_init(|| Some(Inputs::new(&self.name, &self.root, self.schema().ok()?, &self.environment)));
        inputs.as_ref()?.digest(type_name, config)
    }

    /// Creates a provider with the grants in `allow`. This blocks if the package has to be hashed.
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
            let executable = installed
                .executable()
                .map_err(|error| ProviderFailure { detail: error.help_in(&self.environment), ..unavailable(error.to_string()) })?;
            Ok(Binary::new_in(&self.name, installed.locked.version.to_string(), executable, &self.root, &self.environment)
                .with_inputs(installed.locked.inputs.clone()))
        };
        self.runnable.get_or_init(verify).clone()
    }

    /// Requests the schema from the provider itself, which is necessary if the provider is reattached or was rebuilt.
    fn ask_schema(&self) -> Result<ProviderSchema, ProviderFailure> {
        let binary = self.runnable()?;
        let schema = wait_for(binary.schema(&Allow::default()))?;
        if let Some(installed) = &self.installed {
            // If the schema cannot be cached, the next run requests it again.
            let _ = installed.store_schema(schema.clone());
        }
        Ok(schema)
    }
}
