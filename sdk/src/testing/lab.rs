//! A configured provider under test: its grants, data sources, ephemeral resources and functions.

use std::cell::RefCell;
use std::collections::BTreeMap;

use pravo_model::capability::{Allow, Grants, Phase};
use pravo_model::contract::shape::Shape;
use pravo_model::provider::{OpenedEphemeral, Reply};
use pravo_model::schema::{Block, listing};
use pravo_model::{Type, Value};

use super::host::TestHost;
use super::limits::Limits;
use super::sandbox::Permissions;
use crate::diagnostics::{Diagnostic, DiagnosticExt, Result};
use crate::list::Listed;
use crate::provider::{Configured, Kind, Provider, Server};

/// A configured provider under test. Its methods run the steps of an object's lifecycle the way
/// pravo does.
///
/// A step fails if the provider reports an error, exceeds a limit, or returns something that pravo
/// would reject.
pub struct Lab {
    /// The provider.
    pub server: Server,
    pub(super) configured: Configured,
    pub(super) host: TestHost,
    config: Value,
    /// The grants before settings are turned into hosts.
    needs: Grants,
    /// Private data by type name and object.
    pub(super) private: RefCell<BTreeMap<(String, Value), Vec<u8>>>,
}

fn invalid_grants(error: impl ToString) -> Diagnostic {
    Diagnostic::error("Invalid permissions", error.to_string())
}

/// The grants once the operator has approved the hosts that the configuration names.
fn approved(needs: &Grants, config: &Value) -> Result<Grants> {
    let mut grants = needs.clone();
    let variables = |name: &str| std::env::var(name).ok();
    grants
        .net
        .extend(needs.pins_for(config, &variables).map_err(invalid_grants)?);
    Ok(grants
        .configured(config, &variables)
        .map_err(invalid_grants)?)
}

fn checked(diagnostics: Vec<Diagnostic>) -> Reply<()> {
    Reply {
        value: Some(()),
        diagnostics,
    }
}

impl Lab {
    /// Starts a provider with an empty configuration.
    pub fn new<C: 'static>(provider: Provider<C>) -> Result<Self> {
        Self::configured(provider, &Value::object::<String>([]))
    }

    /// Validates a configuration and configures the provider with it.
    pub fn configured<C: 'static>(provider: Provider<C>, config: &Value) -> Result<Self> {
        Self::with_reads(provider, config, &[])
    }

    /// Like [`Lab::configured`], for a provider whose manifest declares `reads`, such as
    /// `POST /zones/*/search`.
    pub fn with_reads<C: 'static>(
        provider: Provider<C>,
        config: &Value,
        reads: &[&str],
    ) -> Result<Self> {
        let reads = reads
            .iter()
            .map(|read| read.parse())
            .collect::<std::result::Result<_, _>>()
            .map_err(invalid_grants)?;
        Self::start(
            provider,
            config,
            Permissions {
                grants: Grants {
                    reads,
                    ..Grants::default()
                },
                is_stated: false,
            },
        )
    }

    /// Like [`Lab::configured`], but grants only the hosts, reads and directories that the manifest
    /// declares. Pass `PRAVO_NEEDS`, which [`crate::export_provider!`] defines. The other
    /// constructors grant every host and the root directory.
    pub fn with_needs<C: 'static>(
        provider: Provider<C>,
        config: &Value,
        needs: &str,
    ) -> Result<Self> {
        let provider = provider.needing(needs);
        let needs: Grants = serde_json::from_str(needs).map_err(invalid_grants)?;
        Self::start(
            provider,
            config,
            Permissions {
                grants: approved(&needs, config)?,
                is_stated: true,
            },
        )
        .map(|lab| Self { needs, ..lab })
    }

    fn start<C: 'static>(
        provider: Provider<C>,
        config: &Value,
        permissions: Permissions,
    ) -> Result<Self> {
        let server = provider.serve();
        let host = TestHost {
            permissions,
            ..TestHost::default()
        };
        let config = Shape::from(&server.schema().provider).complete(config);
        host.ask(|| checked(server.validate_provider(&config)))?;
        let configured = host.ask(|| server.configure(&config))?;
        let needs = host.permissions.grants.clone();
        Ok(Self {
            server,
            configured,
            host,
            config,
            needs,
            private: RefCell::default(),
        })
    }

    /// Changes the grants the way an approved `$allow` such as `{"net": ["api.example.com"]}` does.
    /// Afterwards, anything not granted is denied.
    pub fn allow(&mut self, allow: &str) -> Result<()> {
        let allow = Allow::parse(allow).map_err(invalid_grants)?;
        let needs = &self.needs;
        allow
            .asked()
            .check_wildcards(needs)
            .map_err(invalid_grants)?;
        let grants = allow
            .effective(needs, &needs.union(&allow.asked()))
            .map_err(invalid_grants)?;
        self.host.permissions = Permissions {
            grants: approved(&grants, &self.config)?,
            is_stated: true,
        };
        self.needs = grants;
        Ok(())
    }

    /// The limits, so that a test can change them as an operator would.
    pub fn limits_mut(&mut self) -> &mut Limits {
        &mut self.host.limits
    }

    /// Returns and clears the warnings from the steps so far.
    pub fn warnings(&self) -> Vec<Diagnostic> {
        self.host.warnings.take()
    }

    /// Returns and clears the progress messages from the steps so far.
    pub fn progress(&self) -> Vec<String> {
        self.host.progress.take()
    }

    /// Completes a configuration with null for every attribute of the type that is not set.
    pub fn complete(&self, type_name: &str, config: &Value) -> Value {
        let block = [Kind::Managed, Kind::Data, Kind::Ephemeral]
            .into_iter()
            .find_map(|kind| self.block(kind, type_name).ok());
        Shape::from(block.unwrap_or(&Block::default())).complete(config)
    }

    /// Reads a data source.
    pub fn read_data(&self, type_name: &str, config: &Value) -> Result<Value> {
        let (config, kind) = self.validated(Kind::Data, type_name, config)?;
        self.host.data_result(
            self.host.ask_in(Phase::DataSource, || {
                self.server.read_data(&self.configured, type_name, &config)
            })?,
            &kind,
        )
    }

    /// Lists the objects of a resource type, as `pravo query` does.
    pub fn list(&self, type_name: &str, filter: &Value, limit: u32) -> Result<Vec<Listed<Value>>> {
        let schema = self.server.schema().lists.get(type_name).ok_or_else(|| {
            Diagnostic::error(
                "No such list",
                format!("The provider cannot list {type_name:?}."),
            )
        })?;
        let kind = listing::value_type(&schema.block, self.block(Kind::Managed, type_name)?);
        let request = listing::request(Shape::from(&schema.block).complete(filter), limit);
        let name = listing::name(type_name);
        let request = self.host.sent(&request, &kind)?;
        let answer = self
            .host
            .ask(|| self.server.read_data(&self.configured, &name, &request))?;
        let answer = self.host.data_result(answer, &kind)?;
        let listed = |result: &Value| {
            let text = |name| result.attribute(name).as_str().unwrap_or_default();
            Listed::new(text("id"), text("name"), result.attribute("object").clone())
        };
        let results = answer.attribute("results").as_list().unwrap_or_default();
        Ok(results.iter().map(listed).collect())
    }

    /// Opens an ephemeral resource, and returns its attributes.
    pub fn open(&self, type_name: &str, config: &Value) -> Result<Value> {
        Ok(self.lease(type_name, config)?.value)
    }

    /// Opens an ephemeral resource, and returns the value to pass to [`Lab::renew`] and
    /// [`Lab::close`].
    pub fn lease(&self, type_name: &str, config: &Value) -> Result<OpenedEphemeral> {
        let (config, kind) = self.validated(Kind::Ephemeral, type_name, config)?;
        let opened = self
            .host
            .ask(|| self.server.open(&self.configured, type_name, &config))?;
        Ok(OpenedEphemeral {
            value: self.host.result(opened.value, &kind)?,
            ..opened
        })
    }

    /// Renews an ephemeral resource.
    pub fn renew(&self, type_name: &str, lease: &OpenedEphemeral) -> Result<OpenedEphemeral> {
        let renewed = self.host.ask(|| {
            self.server
                .renew(&self.configured, type_name, &lease.private)
        })?;
        Ok(OpenedEphemeral {
            value: lease.value.clone(),
            ..renewed
        })
    }

    /// Closes an ephemeral resource.
    pub fn close(&self, type_name: &str, lease: &OpenedEphemeral) -> Result<()> {
        self.host.ask(|| {
            self.server
                .close(&self.configured, type_name, &lease.private)
        })
    }

    /// Calls a function.
    pub fn call(&self, name: &str, arguments: &[Value]) -> Result<Value> {
        let result = self
            .host
            .ask(|| self.server.call_function(name, arguments))?;
        self.host.result(
            result,
            self.server
                .schema()
                .functions
                .get(name)
                .map_or(&Type::Dynamic, |function| &function.result),
        )
    }

    pub(super) fn block(&self, kind: Kind, type_name: &str) -> Result<&Block> {
        let schema = self.server.schema();
        let types = match kind {
            Kind::Managed => &schema.resources,
            Kind::Data => &schema.data_sources,
            Kind::Ephemeral => &schema.ephemerals,
        };
        let missing = || {
            Diagnostic::error(
                "No such type",
                format!("The provider has no type {type_name:?}."),
            )
        };
        Ok(&types.get(type_name).ok_or_else(missing)?.block)
    }

    /// A validated body as the provider receives it, and its type.
    pub(super) fn validated(
        &self,
        kind: Kind,
        type_name: &str,
        config: &Value,
    ) -> Result<(Value, Type)> {
        let block = self.block(kind, type_name)?;
        let object_type = block.value_type();
        let config = self
            .host
            .sent(&Shape::from(block).complete(config), &object_type)?;
        self.host
            .ask(|| checked(self.server.validate(kind, type_name, &config)))?;
        Ok((config, object_type))
    }
}
