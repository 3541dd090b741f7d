//! The steps of a scenario: those that its directories imply, and those of its test files.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use pravo_specification::test::TestFile;
use pravo_workspace::Error;

use super::ScenarioHost;
use super::files::subdirectories;
use crate::definition::{ProviderKind, StepCommand, StepDefinition, StepInputs, TestDefinition};
use crate::recordings::directory_of_test;
use crate::step::WrittenExpectations;
use crate::suite::{SelectedCueTest, cue_tests};

/// The directory of a scenario that holds its updates.
const UPDATES: &str = "updates";

/// The directory with a directory for each address that is imported.
pub(super) const IMPORTS: &str = "imports";

pub(super) struct Scenario {
    /// The scenario's directory in the project.
    pub(super) directory: PathBuf,
    pub(super) scripts: Vec<Script>,
}

/// Steps that share a state. After the last step, all objects are destroyed.
///
/// All paths are relative to the scenario.
pub(super) struct Script {
    pub(super) steps: Vec<ScriptStep>,
    /// Which providers run. The steps have been moved out of this definition.
    pub(super) test: TestDefinition,
    /// The directory with the recording of the final destroy.
    pub(super) recorded_in: PathBuf,
    pub(super) source: Option<ScriptSource>,
}

/// The test in CUE that a script comes from.
pub(super) struct ScriptSource {
    /// `FILE: NAME`
    pub(super) name: String,
    file: Arc<TestFile>,
    /// The position of the test in the file.
    index: usize,
}

pub(super) struct ScriptStep {
    pub(super) definition: StepDefinition,
    /// The directory with the recordings of the step's commands.
    pub(super) recorded_in: PathBuf,
    /// A directory whose files are copied over the scenario before the step.
    pub(super) update: Option<PathBuf>,
    /// The directories of the imports that are tested after the step.
    pub(super) imports: Vec<PathBuf>,
}

impl Scenario {
    pub(super) fn read(host: &dyn ScenarioHost, directory: PathBuf) -> Result<Self, Error> {
        let tests = cue_tests(&host.loader(&directory)?)?;

        // Tests replace the implied steps, unless a directory asks for those.
        let mut scripts = Vec::new();
        if tests.is_empty() || directory.join(UPDATES).is_dir() || directory.join(IMPORTS).is_dir()
        {
            scripts.push(Script::implied_by(&directory)?);
        }
        for (path, test) in tests {
            scripts.push(Script::of_test(&path, test));
        }
        Ok(Self { directory, scripts })
    }

    pub(super) fn name(&self) -> String {
        let name = self.directory.file_name().unwrap_or_default();
        name.to_string_lossy().into_owned()
    }
}

impl Script {
    /// Applies the scenario, and then each of its updates.
    fn implied_by(scenario: &Path) -> Result<Self, Error> {
        let relative_subdirectories = |parent: &Path| -> Result<Vec<PathBuf>, Error> {
            let found = subdirectories(&scenario.join(parent))?;
            let names = found.iter().filter_map(|path| path.file_name());
            Ok(names.map(|name| parent.join(name)).collect())
        };

        let updates = relative_subdirectories(Path::new(UPDATES))?;
        let mut steps = Vec::new();
        for update in [None].into_iter().chain(updates.into_iter().map(Some)) {
            let recorded_in = update.clone().unwrap_or_default();
            steps.push(ScriptStep {
                definition: StepDefinition::new(StepCommand::Apply, StepInputs::default()),
                imports: relative_subdirectories(&recorded_in.join(IMPORTS))?,
                recorded_in,
                update,
            });
        }
        Ok(Self {
            steps,
            test: TestDefinition::recorded(),
            recorded_in: PathBuf::new(),
            source: None,
        })
    }

    fn of_test(path: &Path, selected: SelectedCueTest) -> Self {
        let SelectedCueTest {
            file,
            index,
            mut test,
        } = selected;
        let name = file.tests.get(index).map_or("", |written| &written.name);
        let recorded_in = directory_of_test(path, name);
        let name = format!("{}: {name}", path.display());

        let mut steps = Vec::new();
        for (number, mut definition) in (1..).zip(std::mem::take(&mut test.steps)) {
            // An update has only the files that differ, so it is no specification by itself.
            let directory = &mut definition.inputs.directory;
            let update = directory.take_if(|directory| directory.starts_with(UPDATES));
            steps.push(ScriptStep {
                definition,
                recorded_in: recorded_in.join(format!("{number}")),
                update,
                imports: Vec::new(),
            });
        }

        // A mock of the provider under test would prove nothing, so mocks are not the default here.
        test.providers = ProviderKind::Recorded;
        test.real.clear();
        Self {
            steps,
            test,
            recorded_in,
            source: Some(ScriptSource { name, file, index }),
        }
    }

    pub(super) fn expectations(&self) -> Option<WrittenExpectations<'_>> {
        let source = self.source.as_ref()?;
        Some(WrittenExpectations {
            file: &source.file,
            test: source.file.tests.get(source.index)?,
        })
    }
}
