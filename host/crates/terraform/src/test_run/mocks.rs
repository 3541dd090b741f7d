//! Which provider configurations and objects of a run are mocks, and which values the test gives
//! them.

use std::collections::{BTreeMap, BTreeSet};

use pravo_diag::Diagnostic;
use pravo_hcl::value::{Entries, Name, Value};
use pravo_model::specification::Kind;
use pravo_model::{self as model, Address, Path};

use super::TestRun;
use crate::address::{InstancePath, Key, ModulePath, Target};
use crate::config::test_file::{MockProvider, MockValues, Override, Run, TestFile, TestProvider};
use crate::config::{Module, Provider, ProviderName, RequiredProvider};
use crate::mount::{Slot, block_for, passed_for};
use crate::tree::Tree;
use crate::values::{MarkedPaths, to_model};

/// Takes the place of `$allow` in the binding of a provider instance that is a mock.
pub const MOCK_BINDING: &str = "mock";

/// The alias of the mock that serves the overridden objects of a real provider. No block can have
/// this alias.
const OF_OVERRIDES: &str = "$override";

/// What a test says about one object.
#[derive(Clone, Debug, Default)]
pub struct MockedObject {
    /// Values for its computed attributes, not yet converted to their types.
    pub values: model::Value,
    /// Whether a plan already has them.
    pub is_known_in_plan: bool,
    pub is_overridden: bool,
}

/// What a run does with real providers.
#[derive(Default)]
pub struct RealUse {
    /// The packages that may be started.
    pub packages: BTreeSet<String>,
    /// The resource types that they manage, each with its package.
    pub resource_types: BTreeSet<(String, Name)>,
}

/// Gives the module the provider configurations of the test file, and returns those that are mocks.
/// `used` are the requirements of the module and of all below it.
///
/// `inner` is the name in the module, and `outer` the name in the test file. Without `providers` in
/// the run, all configurations of the file keep their names. One for a provider that no module uses
/// is skipped, and any other replaces the module's own block.
pub(super) fn replace_providers(
    module: &mut Module,
    used: &[RequiredProvider],
    file: &TestFile,
    run: &Run,
) -> BTreeMap<Slot, ProviderName> {
    let passed = match &run.providers {
        Some(passed) => passed.iter().collect::<Vec<_>>(),
        None => file.providers.keys().map(|name| (name, name)).collect(),
    };

    let mut mocks = BTreeMap::new();
    for (inner, outer) in passed {
        let package = module.package(&inner.local);
        let is_namesake =
            |one: &&RequiredProvider| one.package.rsplit('/').next() == Some(&inner.local);
        let required = used
            .iter()
            .find(|one| one.package == package)
            .or_else(|| used.iter().find(is_namesake));
        let Some((required, provider)) = required.zip(file.providers.get(outer)) else {
            continue;
        };

        let local = module.required_providers.entry(inner.local.clone());
        let slot = Slot {
            package: local.or_insert_with(|| required.clone()).package.clone(),
            alias: inner.alias.clone(),
        };
        let replaced = block_for(&slot, module).map(|block| block.name.clone());
        module
            .providers
            .retain(|name, _| Some(name) != replaced.as_ref());
        match provider {
            TestProvider::Mock(_) => _ = mocks.insert(slot, outer.clone()),
            TestProvider::Real(block) => {
                let renamed = Provider {
                    name: inner.clone(),
                    span: block.span,
                    arguments: block.arguments.clone(),
                    is_proxy: false,
                };
                module.providers.insert(inner.clone(), renamed.into());
            }
        }
    }
    mocks
}

impl Slot {
    /// The mock for the overridden objects of a package.
    pub(crate) fn of_overrides(package: &str) -> Self {
        Self {
            package: package.to_owned(),
            alias: Some(OF_OVERRIDES.into()),
        }
    }
}

/// A key that an override leaves out matches every instance.
fn key_matches(wanted: &Option<Key>, key: &Option<Key>) -> bool {
    wanted.is_none() || wanted == key
}

fn module_matches(ModulePath(wanted): &ModulePath, ModulePath(path): &ModulePath) -> bool {
    wanted.len() == path.len()
        && wanted
            .iter()
            .zip(path)
            .all(|((wanted, wanted_key), (name, key))| {
                wanted == name && key_matches(wanted_key, key)
            })
}

impl Override {
    fn applies_to(&self, target: &Target) -> bool {
        match (&self.target, target) {
            (Target::Module(wanted), Target::Module(path)) => module_matches(wanted, path),
            (Target::Resource(wanted), Target::Resource(path)) => {
                wanted.resource == path.resource
                    && key_matches(&wanted.key, &path.key)
                    && module_matches(&wanted.module, &path.module)
            }
            _ => false,
        }
    }

    /// How many keys the target has. An override with more keys is more specific.
    fn keys(&self) -> usize {
        let (module, key) = match &self.target {
            Target::Module(module) => (module, &None),
            Target::Resource(instance) => (&instance.module, &instance.key),
        };
        module
            .0
            .iter()
            .map(|(_, key)| key)
            .chain([key])
            .flatten()
            .count()
    }
}

impl TestRun {
    /// Whether a configuration of the top module is a mock.
    pub(crate) fn is_mock(&self, slot: &Slot) -> bool {
        self.mocks.contains_key(slot) || slot.alias.as_deref() == Some(OF_OVERRIDES)
    }

    fn mock(&self, slot: &Slot) -> Option<&MockProvider> {
        match self.file.providers.get(self.mocks.get(slot)?)? {
            TestProvider::Mock(mock) => Some(mock),
            TestProvider::Real(_) => None,
        }
    }

    /// Finds the override for `target`. The run's overrides come before the file's, and those
    /// before the mock provider's. Within one level, the override with the most keys applies.
    fn override_of<'a>(
        &'a self,
        target: &Target,
        mock: Option<&'a MockProvider>,
    ) -> Option<&'a MockValues> {
        let levels = [&self.block.overrides, &self.file.overrides];
        let mut levels = levels.into_iter().chain(mock.map(|mock| &mock.overrides));
        let found = levels.find_map(|all| {
            let applying = all.iter().rev().filter(|one| one.applies_to(target));
            applying.max_by_key(|one| one.keys())
        });
        found.map(|one| &one.values)
    }

    /// Whether the run or its file overrides an object, whatever its provider is.
    pub(crate) fn overrides(&self, path: InstancePath) -> bool {
        self.override_of(&Target::Resource(path), None).is_some()
    }

    /// The outputs of a module that is overridden, and so has no contents.
    pub(crate) fn module_outputs(&self, path: &ModulePath) -> Option<Result<Entries, Diagnostic>> {
        let values = self.override_of(&Target::Module(path.clone()), None)?;
        Some(self.entries(values))
    }

    fn entries(&self, values: &MockValues) -> Result<Entries, Diagnostic> {
        let Some(written) = &values.object else {
            return Ok(Entries::new());
        };
        let value = self
            .progress()
            .values
            .get(&written.site())
            .cloned()
            .transpose()?;
        value
            .as_ref()
            .and_then(Value::as_mapping)
            .cloned()
            .ok_or_else(|| {
                Diagnostic::error("terraform.argument", "this must be an object")
                    .at(written.span, "")
            })
    }

    /// Notes what the test says about an object whose provider is the mock in `slot`.
    pub(crate) fn add_object(
        &self,
        address: &Address,
        path: &InstancePath,
        slot: &Slot,
    ) -> Result<(), Diagnostic> {
        let mock = self.mock(slot);
        let name = &path.resource;
        let overridden = self.override_of(&Target::Resource(path.clone()), mock);
        let given = overridden.or_else(|| mock?.defaults.get(&(name.kind, name.type_name.clone())));
        let values = Value::object(
            given
                .map(|given| self.entries(given))
                .transpose()?
                .unwrap_or_default(),
        );
        let is_known_in_plan = given.and_then(|given| given.is_known_in_plan);
        let object = MockedObject {
            values: to_model(&values, &mut Path::root(), &mut MarkedPaths::default()).map_err(
                |_| {
                    Diagnostic::error(
                        "specification.number",
                        format!("the mock of {path} has a number that is out of range"),
                    )
                },
            )?,
            is_known_in_plan: is_known_in_plan
                .or_else(|| mock?.is_known_in_plan)
                .unwrap_or(self.is_opentofu),
            is_overridden: overridden.is_some(),
        };
        self.progress().objects.insert(address.clone(), object);
        Ok(())
    }

    /// What the test says about the object at an address. One whose block is gone has nothing.
    pub fn object(&self, address: &Address) -> MockedObject {
        self.progress()
            .objects
            .get(address)
            .cloned()
            .unwrap_or_default()
    }

    /// What the run does with real providers. This goes by the blocks, so a block that turns out to
    /// have no instances counts too.
    pub fn real_use(&self, tree: &Tree) -> RealUse {
        let mut found = RealUse::default();
        self.add_real_use(
            tree,
            &ModulePath::default(),
            &|slot| self.is_mock(slot),
            &mut found,
        );
        // A provider without any blocks may still be asked for its functions.
        let required = tree
            .required_providers()
            .into_iter()
            .map(|one| &one.package);
        let has_mock = |package: &&String| self.mocks.keys().any(|slot| slot.package == **package);
        found
            .packages
            .extend(required.filter(|package| !has_mock(package)).cloned());
        found
    }

    fn add_real_use(
        &self,
        tree: &Tree,
        path: &ModulePath,
        is_mock: &dyn Fn(&Slot) -> bool,
        found: &mut RealUse,
    ) {
        let module = &tree.module;
        for (name, resource) in &module.resources {
            let block = InstancePath {
                module: path.clone(),
                resource: name.clone(),
                key: None,
            };
            if let Some(slot) = Slot::of(module, &resource.provider)
                && !is_mock(&slot)
                && !self.overrides(block)
            {
                if name.kind == Kind::Resource {
                    found
                        .resource_types
                        .insert((slot.package.clone(), name.type_name.clone()));
                }
                found.packages.insert(slot.package);
            }
        }
        for (call, child) in module.calls.values().zip(tree.children.values()) {
            let mut path = path.clone();
            path.0.push((call.name.clone(), None));
            let is_mock_there = |slot: &Slot| match passed_for(slot, &child.module, call, module) {
                Some(passed) => is_mock(&passed),
                None => block_for(slot, &child.module).is_none() && is_mock(slot),
            };
            if self.module_outputs(&path).is_none() {
                self.add_real_use(child, &path, &is_mock_there, found);
            }
        }
    }
}
