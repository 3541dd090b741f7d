//! The providers of a test: mocks, and those from the lock file that it runs.

use std::sync::Arc;

use async_trait::async_trait;
use pravo_diag::{Diagnostic, Message, Subcommand, message};
use pravo_model::capability::{Access as FileAccess, Allow, Grants};
use pravo_model::provider::{
    FileQuery, InputFiles, Provider, ProviderBinding, ProviderFacts, ProviderFailure, Providers,
    Storage, TypeFacts,
};
use pravo_model::schema::ProviderSchema;
use pravo_model::settings::Connection;
use pravo_model::{Location, LocationOverride, Path, Value};
use pravo_registry::{Package, Requirement};
use pravo_terraform::test_run::MOCK_BINDING;

use super::reattached;
use crate::loader::scratch::{Access, Scratch};
use crate::{Error, Loader};

/// Refuses the providers that could reach more than the test's [`Access`].
///
/// `required` lists the providers that the test runs instead of mocking them. Next to mocks, only a
/// component with no grant but the clock and random numbers may run. In a recording or a replay,
/// all requests have to pass through pravo, and no file may be written. A test with real providers
/// and a provider's scenario have no such limits, and a pull request is always refused.
pub(crate) fn check_unmocked(
    loader: &Loader,
    scratch: &Scratch,
    required: &[Requirement],
) -> Result<(), Error> {
    loader
        .trust()
        .require_review("run a test with providers that are not mocks")?;
    if scratch.is_scenario {
        return Ok(());
    }
    let lock = loader.read_lock()?.unwrap_or_default();

    for requirement in required {
        let Ok(package) = requirement.package.parse::<Package>() else {
            continue;
        };
        let component = match lock.component(&package) {
            Some(locked) if reattached(loader, [package.clone()].into_iter()).is_empty() => {
                Some(locked)
            }
            _ => None,
        };
        let refusal = |why: &str, help: Message| {
            Err(Error::of(
                Diagnostic::error("test.provider", format!("{} {why}", package.short()))
                    .with_help(help),
            ))
        };

        match scratch.access {
            Access::Nothing
                if component.is_none_or(|locked| !is_contained(&locked.approved_anywhere())) =>
            {
                let help = "remove it from the list real, or give the test providers: \"real\"";
                return refusal(
                    "cannot run next to mocks: only a WebAssembly provider that is allowed nothing \
                     but the clock and random numbers can",
                    help.into(),
                );
            }
            Access::Cassette(_) => {
                let uses_gateway = requirement
                    .allows
                    .iter()
                    .all(|allow| Allow::parse(allow).is_ok_and(|allow| allow.gateway));
                let binary = lock.binary(&package).filter(|_| uses_gateway);
                let Some(grants) = component
                    .map(|locked| locked.approved.clone())
                    .or_else(|| binary.map(|locked| locked.grants(true)))
                else {
                    let help = message!(
                        "remove gateway: false from its instances and run {}, or add it to the \
                         test's list mocked",
                        Subcommand::Init
                    );
                    return refusal(
                        "cannot be replayed, because its requests do not go through the gateway",
                        help,
                    );
                };
                if grants
                    .fs
                    .iter()
                    .any(|grant| grant.access != FileAccess::Read)
                {
                    return refusal(
                        "cannot be replayed, because it may write files",
                        "add it to the test's list mocked".into(),
                    );
                }
            }
            Access::Nothing | Access::Real => {}
        }
    }
    Ok(())
}

/// Whether the grants allow nothing but the clock and random numbers.
fn is_contained(grants: &Grants) -> bool {
    Grants {
        clock: false,
        random: false,
        ..grants.clone()
    }
    .is_empty()
}

/// Passes each question to the mocks or to the locked providers, depending on its package.
pub(crate) struct TestProviders {
    pub(crate) scratch: Arc<Scratch>,
    pub(crate) locked: Option<Arc<dyn Providers>>,
}

impl TestProviders {
    /// The providers that answer for `package`: the locked ones if the test does not mock it, and
    /// otherwise the mocks.
    fn of(&self, package: &str) -> &dyn Providers {
        match &self.locked {
            Some(locked) if self.scratch.unmocked.contains(package) => &**locked,
            _ => &*self.scratch.mocks,
        }
    }

    /// Like `of`, for one instance. A `.tftest.hcl` file can mock single configurations of a
    /// provider.
    fn of_instance(&self, binding: &ProviderBinding) -> &dyn Providers {
        if binding.allow == MOCK_BINDING {
            &*self.scratch.mocks
        } else {
            self.of(&binding.package)
        }
    }
}

#[deny(clippy::missing_trait_methods)]
#[async_trait]
impl Providers for TestProviders {
    fn schema(&self, package: &str) -> Result<Arc<ProviderSchema>, ProviderFailure> {
        self.of(package).schema(package)
    }

    fn location_overrides(&self, package: &str, type_name: &str) -> Vec<LocationOverride> {
        self.of(package).location_overrides(package, type_name)
    }

    fn selectors(&self, binding: &ProviderBinding) -> Vec<(String, String)> {
        self.of_instance(binding).selectors(binding)
    }

    fn location(&self, binding: &ProviderBinding, config: &Value) -> Option<Location> {
        self.of_instance(binding).location(binding, config)
    }

    /// The connection tells a plan which objects it may skip. Only a scenario gets it, because the
    /// plans of other tests read either all objects or none.
    fn connection(&self, binding: &ProviderBinding, config: &Value) -> Connection {
        if self.scratch.is_scenario {
            self.of_instance(binding).connection(binding, config)
        } else {
            Connection::default()
        }
    }

    fn facts(&self, package: &str) -> ProviderFacts {
        let facts = self.of(package).facts(package);
        ProviderFacts {
            // A test applies its plans, so they must not rest on forecasts. A scenario has to send
            // the requests that the provider's users will see.
            gives_forecasts: facts.gives_forecasts && self.scratch.is_scenario,
            ..facts
        }
    }

    fn query_files(&self, binding: &ProviderBinding, queries: &[FileQuery]) -> Option<InputFiles> {
        self.of_instance(binding).query_files(binding, queries)
    }

    fn input_digest(
        &self,
        binding: &ProviderBinding,
        type_name: &str,
        config: &Value,
    ) -> Option<[u8; 32]> {
        self.of_instance(binding)
            .input_digest(binding, type_name, config)
    }

    fn type_facts(&self, package: &str, type_name: &str) -> TypeFacts {
        let mut facts = self.of(package).type_facts(package, type_name);
        if self.scratch.create_guard.is_some() && !self.scratch.unmocked.contains(package) {
            // A mock's object cannot collide with a real one.
            facts.storage = Storage::State;
        }
        facts
    }

    fn is_pure(&self, binding: &ProviderBinding, config: &Value, data_source: &str) -> bool {
        self.of_instance(binding)
            .is_pure(binding, config, data_source)
    }

    fn credentials(&self, package: &str) -> Vec<Path> {
        self.of(package).credentials(package)
    }

    fn granted_credentials(&self, binding: &ProviderBinding) -> Vec<String> {
        self.of_instance(binding).granted_credentials(binding)
    }

    fn credentials_in(&self, package: &str, config: &Value) -> Vec<Path> {
        self.of(package).credentials_in(package, config)
    }

    fn hash(&self, package: &str) -> Result<String, ProviderFailure> {
        self.of(package).hash(package)
    }

    fn set_project(&self, id: String) {
        if let Some(locked) = &self.locked {
            locked.set_project(self.scratch.project.clone().unwrap_or(id));
        }
    }

    async fn start(&self, binding: &ProviderBinding) -> Result<Arc<dyn Provider>, ProviderFailure> {
        self.of_instance(binding).start(binding).await
    }

    async fn start_instance(
        &self,
        binding: &ProviderBinding,
        instance: pravo_model::provider::InstanceSettings<'_>,
    ) -> Result<Arc<dyn Provider>, ProviderFailure> {
        let providers = self.of_instance(binding);
        providers.start_instance(binding, instance).await
    }
}
