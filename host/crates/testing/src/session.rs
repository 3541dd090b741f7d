//! What the steps of one test share: a lock file, providers and a state.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_cue::syntax;
use pravo_diag::{Diagnostic, Message, SourceMap, Subcommand, message};
use pravo_specification::PROVIDERS;
use pravo_specification::load::{is_package_file, package_name};
use pravo_workspace::providers::CachedSchemas;
use pravo_workspace::scratch::{Access, Deployed, Scratch, ScratchState};
use pravo_workspace::values::{from_json, some_of};
use pravo_workspace::{Error, Loader, Parameters, VariableFile, VariableOption};
use serde_json::Value as Json;

use crate::definition::{ProviderKind, StepInputs, TestDefinition};
use crate::durable::TestDirectory;
use crate::mock::{Mocks, RealProviders, Settings};
use crate::ownership::Ownership;
use crate::tftest::RunInputs;

const LOCK_FILE: &str = "pravo.lock";

/// A directory with a lock file, and the schemas of its providers.
#[derive(Clone)]
pub(crate) struct Installation {
    pub(crate) loader: Loader,
    pub(crate) schemas: Arc<CachedSchemas>,
    originals: Option<Arc<RealProviders>>,
}

impl Installation {
    /// The test's directory if that has a lock file, and the root otherwise.
    pub(crate) fn directory_of(root: &Loader, test: &TestDefinition) -> Result<PathBuf, Error> {
        let own = resolve_directory(root, test.directory.as_deref())?;
        Ok(if own.join(LOCK_FILE).exists() {
            own
        } else {
            root.directory().to_owned()
        })
    }

    pub(crate) fn load(root: &Loader, directory: &Path) -> Result<Self, Error> {
        root.check_lock_file()?;
        let loader = root.for_directory(directory).with_unapproved_providers();
        Ok(Self {
            schemas: Arc::new(CachedSchemas::for_mocks(&loader)?),
            originals: RealProviders::of(&loader),
            loader,
        })
    }

    /// The import paths of the providers that a test runs without mocks. Fails if the test names a
    /// provider that is not in the lock file.
    pub(crate) fn unmocked(&self, test: &TestDefinition) -> Result<BTreeSet<String>, Error> {
        let locked: BTreeSet<String> = self.schemas.packages().map(str::to_owned).collect();
        let find = |name: &String| {
            locked
                .get(name)
                .or_else(|| locked.get(&format!("{PROVIDERS}{name}")))
                .cloned()
                .ok_or_else(|| {
                    let names = some_of(
                        locked
                            .iter()
                            .map(|package| package.trim_start_matches(PROVIDERS)),
                        20,
                    );
                    let help = if locked.is_empty() {
                        message!("run {}", Subcommand::Init)
                    } else {
                        message!("it has {names}")
                    };
                    Error::of(
                        Diagnostic::error("test.provider", format!("{name} is not in {LOCK_FILE}"))
                            .with_help(help),
                    )
                })
        };

        let named = test
            .real
            .iter()
            .chain(&test.mocked)
            .map(find)
            .collect::<Result<_, _>>()?;

        // A test with mocks names its real providers, and any other test names its mocked ones.
        Ok(if test.providers == ProviderKind::Mock {
            named
        } else {
            &locked - &named
        })
    }
}

pub(crate) struct TestSession {
    pub(crate) root: Loader,
    pub(crate) installation: Installation,
    pub(crate) mocks: Arc<Mocks>,
    pub(crate) unmocked: BTreeSet<String>,
    pub(crate) state: ScratchState,
    pub(crate) project: Option<String>,
    pub(crate) ownership: Option<Arc<Ownership>>,
    /// Whether the steps are those of a provider's scenario.
    pub(crate) is_scenario: bool,
}

impl TestSession {
    pub(crate) fn new(
        root: &Loader,
        installation: Installation,
        unmocked: BTreeSet<String>,
        state: ScratchState,
    ) -> Self {
        Self {
            root: root.clone(),
            mocks: Arc::new(
                Mocks::new(installation.schemas.clone())
                    .with_originals(installation.originals.clone()),
            ),
            installation,
            unmocked,
            state,
            project: None,
            ownership: None,
            is_scenario: false,
        }
    }

    /// Rebuilds the session of a test from the manifest in its directory.
    pub(crate) fn of_directory(root: &Loader, durable: &TestDirectory) -> Result<Self, Error> {
        let manifest = durable.manifest();
        let directory = root.directory().join(&manifest.installation);
        let directory: PathBuf = directory.components().collect();
        let installation = Installation::load(root, &directory)?;
        Ok(Self {
            project: manifest.project.clone(),
            is_scenario: manifest.is_scenario,
            ..Self::new(
                root,
                installation,
                manifest.unmocked.clone(),
                durable.state(),
            )
        })
    }

    /// Prepares the mocks, and returns the loader for one step or for the clean-up.
    pub(crate) fn loader(
        &self,
        inputs: &StepInputs,
        access: Access,
        is_clean_up: bool,
    ) -> Result<Loader, Error> {
        let source = resolve_directory(&self.root, inputs.directory.as_deref())?;
        self.mocks
            .set(Settings::decode(&from_json(&inputs.mock)).map_err(Error::of)?)
            .map_err(Error::of)?;

        let loader = with_inputs(
            self.installation.loader.clone(),
            &self.root,
            inputs,
            &source,
        );
        let scratch = Scratch {
            state: self.state.clone(),
            source,
            roots: inputs
                .roots
                .iter()
                .map(|(name, values)| (name.clone(), from_json(values)))
                .collect(),
            mocks: self.mocks.clone(),
            unmocked: self.unmocked.clone(),
            access,
            project: self.project.clone(),
            is_clean_up,
            is_scenario: self.is_scenario,
            create_guard: self.ownership.clone().map(|ownership| ownership as _),
        };

        Ok(loader
            .with_test_run(inputs.run.as_ref().map(RunInputs::selection))
            .with_scratch(scratch))
    }

    /// Refuses inputs that would have no effect, or would cause an error that a step might mistake
    /// for the one it expects. Call it after [`Self::loader`].
    pub(crate) fn check_inputs(&self, inputs: &StepInputs) -> Result<(), Error> {
        self.mocks.check_mocked(&self.unmocked).map_err(Error::of)?;
        let source = resolve_directory(&self.root, inputs.directory.as_deref())?;
        for policy in &inputs.policies {
            let path = self.root.directory().join(policy);
            if !inputs.files.keys().any(|name| source.join(name) == path) {
                let found = self
                    .root
                    .scope()
                    .check(&path)
                    .and_then(|()| path.metadata());
                found.map_err(|error| Error::file("find the policy", policy, &error))?;
            }
        }
        self.check_package_clauses(inputs, &source)
    }

    /// Refuses a file in `inputs` without a package clause if another file of the specification has
    /// one, because the loader would silently leave that file out.
    fn check_package_clauses(&self, inputs: &StepInputs, source: &Path) -> Result<(), Error> {
        let Some((name, _)) = inputs
            .files
            .iter()
            .find(|(_, text)| package_clause(text).is_none())
        else {
            return Ok(());
        };

        let entries = source
            .read_dir()
            .map_err(|error| Error::file("read", source, &error))?
            .flatten();
        let kept = entries
            .filter(|entry| {
                !inputs
                    .files
                    .contains_key(&*entry.file_name().to_string_lossy())
            })
            .map(|entry| entry.path());
        let on_disk = kept
            .filter(|path| self.root.scope().check(path).is_ok() && is_package_file(path))
            .filter_map(|path| package_name(&path));
        let Some(package) = inputs
            .files
            .values()
            .filter_map(|text| package_clause(text))
            .chain(on_disk)
            .min()
        else {
            return Ok(());
        };

        let error = Diagnostic::error(
            "test.file",
            format!("files: {name:?} would be ignored, because it has no package clause"),
        );
        Err(Error::of(
            error.with_help(format!("start it with: package {package}")),
        ))
    }
}

/// The objects in the root's states, including those that the tags of these steps select. A state
/// that cannot be read is an error with this `help`, unless the test promises unique names.
pub(crate) fn deployed_objects<'i>(
    root: &Loader,
    steps: impl Iterator<Item = &'i StepInputs>,
    has_unique_names: bool,
    help: impl Into<Message>,
) -> Result<Ownership, Error> {
    let mut stages: Vec<_> = steps
        .filter(|inputs| !inputs.tags.is_empty())
        .map(|inputs| parameters(root, inputs))
        .collect();
    stages.dedup_by(|one, other| one.tags == other.tags);
    let Deployed {
        objects,
        unreadable,
    } = Deployed::read(root, &stages)?;
    if !unreadable.is_empty() && !has_unique_names {
        let help = help.into();
        let errors = unreadable.into_iter().map(|error| error.with_help(&help));
        return Err(Error::new(errors.collect(), SourceMap::new()));
    }

    let mut ownership = Ownership::default();
    ownership.has_unique_names = has_unique_names;
    for deployed in objects {
        ownership.add(deployed.owner, &deployed.type_name, deployed.object);
    }
    Ok(ownership)
}

/// Adds the tags, variables and files of a step to `loader`. `source` is the directory of the step's
/// specification.
pub(crate) fn with_inputs(
    loader: Loader,
    root: &Loader,
    inputs: &StepInputs,
    source: &Path,
) -> Loader {
    let files = inputs.files.iter();
    let overlay = files.map(|(name, text)| (source.join(name), text.as_str()));
    loader
        .with_parameters(parameters(root, inputs))
        .with_overlay(overlay.collect())
}

/// The root's parameters, with the variables, tags and policies of a step.
///
/// Later variable options take precedence, so a run's automatic `.tfvars` files go before those of
/// the command line, and the step's own variables last. The step's policies replace the root's.
fn parameters(root: &Loader, inputs: &StepInputs) -> Parameters {
    let mut parameters = root.parameters().clone();
    let files = inputs.run.iter().flat_map(|run| &run.variable_files);
    let files =
        files.map(|path| VariableOption::File(VariableFile::new(root.directory().join(path))));
    parameters.variables.splice(..0, files);

    let tag = |(name, value): (&String, &Json)| {
        format!(
            "{name}={}",
            value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned)
        )
    };
    parameters.tags.extend(inputs.tags.iter().map(tag));

    let policies = inputs.policies.iter();
    parameters.policies = policies.map(|path| root.directory().join(path)).collect();
    if !inputs.variables.is_empty() {
        let text = format!("{:#}", Json::Object(inputs.variables.clone()));
        parameters
            .variables
            .push(VariableOption::File(VariableFile::with_text(
                "variables.json".into(),
                text,
            )));
    }
    parameters
}

/// Resolves a directory that a test names; the default is the root. For a pull request, the
/// directory must be in the checkout.
fn resolve_directory(root: &Loader, directory: Option<&Path>) -> Result<PathBuf, Error> {
    let Some(directory) = directory else {
        return Ok(root.directory().to_owned());
    };
    let path = root.directory().join(directory);
    root.scope()
        .check(&path)
        .and_then(|()| path.canonicalize())
        .map_err(|error| Error::file("find the directory", directory, &error))
}

/// The name in the package clause of a CUE file. `package _` is the same as none.
fn package_clause(text: &str) -> Option<String> {
    let mut sources = SourceMap::new();
    let id = sources.add(Path::new("file.cue"), text.to_owned());
    syntax::parse_file(&sources, id, &syntax::Options::default())
        .file
        .package()
        .map(|package| package.name.clone())
        .filter(|name| name != "_")
}
