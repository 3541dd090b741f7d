//! A temporary root with a scenario's code, the component under test and the state.

use std::fs;
use std::path::{Path, PathBuf};

use pravo_workspace::scratch::Access;
use pravo_workspace::{Error, Loader, Workspace};
use tempfile::TempDir;

use super::files::{OWN_FILES, copy_tree, revert};
use super::{Release, ScenarioHost};
use crate::definition::{StepInputs, TestDefinition};
use crate::durable::{TestDirectory, TestManifest, private_temporary_directory};
use crate::session::{Installation, TestSession, with_inputs};

/// The file that a scenario names as its provider's source.
pub(super) const COMPONENT: &str = "provider.wasm";

/// The project ID that providers get while they are recorded or replayed. A clean-up must not look
/// like another project.
const PROJECT: &str = "recorded";

pub(super) struct WorkingCopy<'h> {
    host: &'h dyn ScenarioHost,
    root: Loader,
    /// Holds the state, so that `pravo test --clean-up` works in a copy that is kept.
    pub(super) durable: TestDirectory,
    /// The inputs for which the providers were last installed, unless the code has changed since.
    installed_for: Option<StepInputs>,
    /// Whether the component's file differs from the one that the lock file pins.
    has_new_component: bool,
    temporary: TempDir,
}

impl<'h> WorkingCopy<'h> {
    /// Copies the directory `scenario`, and adds the component of a release.
    pub(super) fn new(
        host: &'h dyn ScenarioHost,
        scenario: &Path,
        name: &str,
        release: &Release,
    ) -> Result<Self, Error> {
        let temporary = copy_to_temporary(scenario, OWN_FILES)?;
        let root = host.loader(temporary.path())?;
        let manifest = TestManifest::of_scenario(name, PROJECT);
        let copy = Self {
            host,
            durable: TestDirectory::create(&root, manifest)?,
            root,
            installed_for: None,
            has_new_component: false,
            temporary,
        };
        copy.write_component(release)?;
        Ok(copy)
    }

    /// Another copy with the same files and a state of its own, which can be changed without harm.
    pub(super) fn fork(&self) -> Result<Self, Error> {
        let temporary = copy_to_temporary(self.directory(), &[])?;
        let root = self.host.loader(temporary.path())?;
        Ok(Self {
            host: self.host,
            durable: self.durable.open_copy_in(&root)?,
            root,
            installed_for: self.installed_for.clone(),
            has_new_component: self.has_new_component,
            temporary,
        })
    }

    pub(super) fn directory(&self) -> &Path {
        self.root.directory()
    }

    /// Leaves the directory on the disk, and returns its path.
    pub(super) fn keep(self) -> PathBuf {
        self.temporary.keep()
    }

    /// Copies the files of `overlay` over the code.
    pub(super) fn add_files(&mut self, overlay: &Path) -> Result<(), Error> {
        self.installed_for = None;
        copy_tree(overlay, self.directory(), OWN_FILES)
            .map_err(|error| Error::file("copy", overlay, &error))
    }

    /// Undoes [`Self::add_files`], with the files of the directory `scenario`.
    pub(super) fn remove_files(&mut self, overlay: &Path, scenario: &Path) -> Result<(), Error> {
        self.installed_for = None;
        revert(overlay, scenario, self.directory())
            .map_err(|error| Error::file("copy", scenario, &error))
    }

    pub(super) fn switch_to(&mut self, release: &Release) -> Result<(), Error> {
        self.installed_for = None;
        self.has_new_component = true;
        self.write_component(release)
    }

    fn write_component(&self, release: &Release) -> Result<(), Error> {
        let file = self.directory().join(COMPONENT);
        fs::write(&file, &release.bytes).map_err(|error| Error::file("write", &file, &error))
    }

    /// The root as a step's tags and files make it, without the state. The inputs of a step that
    /// has a `directory` do not concern the root.
    pub(super) fn root_with(&self, inputs: &StepInputs) -> Loader {
        if inputs.directory.is_some() {
            return self.root.clone();
        }
        with_inputs(self.root.clone(), &self.root, inputs, self.directory())
    }

    /// Installs and approves the providers that the code needs with these `inputs`.
    pub(super) async fn install(
        &mut self,
        test: &TestDefinition,
        inputs: &StepInputs,
    ) -> Result<(), Error> {
        if self.installed_for.as_ref() == Some(inputs) {
            return Ok(());
        }
        self.host
            .init(self.root_with(inputs), self.has_new_component)
            .await?;
        self.has_new_component = false;
        self.installed_for = Some(inputs.clone());

        let unmocked = Installation::load(&self.root, self.directory())?.unmocked(test)?;
        self.durable.update(|manifest| manifest.unmocked = unmocked)
    }

    pub(super) fn session(&self) -> Result<TestSession, Error> {
        TestSession::of_directory(&self.root, &self.durable)
    }

    pub(super) fn open(&self, inputs: &StepInputs, access: Access) -> Result<Workspace, Error> {
        self.session()?.loader(inputs, access, false)?.open()
    }

    pub(super) fn open_state(&self) -> Result<pravo_state::State, Error> {
        self.durable.state().open(&self.root)
    }
}

fn copy_to_temporary(directory: &Path, skipped: &[&str]) -> Result<TempDir, Error> {
    let temporary = private_temporary_directory()?;
    copy_tree(directory, temporary.path(), skipped)
        .map_err(|error| Error::file("copy", directory, &error))?;
    Ok(temporary)
}
