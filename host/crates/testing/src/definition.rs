//! The fields of tests and steps. CUE has already checked their names and types.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use pravo_diag::{Diagnostic, Span};
use pravo_model::Value;
use pravo_specification::load::has_package_file_name;
use pravo_specification::test::{TestFile, WrittenTest};
use pravo_workspace::Error;
use pravo_workspace::values::to_json;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value as Json};

use crate::expected::ExpectedDiagnostic;
use crate::tftest::RunInputs;

#[derive(Deserialize)]
pub(crate) struct TestDefinition {
    pub(crate) providers: ProviderKind,
    #[serde(default)]
    pub(crate) real: Vec<String>,
    #[serde(default)]
    pub(crate) mocked: Vec<String>,
    #[serde(default)]
    pub(crate) unique_names: bool,
    pub(crate) directory: Option<PathBuf>,
    #[serde(skip)]
    pub(crate) steps: Vec<StepDefinition>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum ProviderKind {
    Mock,
    Recorded,
    Real,
}

#[derive(Deserialize)]
pub(crate) struct StepDefinition {
    pub(crate) command: StepCommand,
    pub(crate) name: Option<String>,
    pub(crate) error: Option<ExpectedDiagnostic>,
    pub(crate) warnings: Option<Vec<ExpectedDiagnostic>>,
    /// The step's own inputs, merged over those of the test.
    #[serde(skip)]
    pub(crate) inputs: StepInputs,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum StepCommand {
    Plan,
    Apply,
    Destroy,
}

impl StepCommand {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Plan => "plan",
            Self::Apply => "apply",
            Self::Destroy => "destroy",
        }
    }
}

/// What a step's specification is evaluated with. This is also stored for the clean-up.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct StepInputs {
    pub(crate) tags: Map<String, Json>,
    pub(crate) variables: Map<String, Json>,
    pub(crate) roots: Map<String, Json>,
    pub(crate) policies: Vec<PathBuf>,
    pub(crate) directory: Option<PathBuf>,
    pub(crate) files: BTreeMap<String, String>,
    pub(crate) mock: Json,
    /// For a run of a `.tftest.hcl` file.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) run: Option<RunInputs>,
}

impl TestDefinition {
    /// A test without steps, in which all providers are recorded.
    pub(crate) fn recorded() -> Self {
        Self {
            providers: ProviderKind::Recorded,
            real: Vec::new(),
            mocked: Vec::new(),
            unique_names: false,
            directory: None,
            steps: Vec::new(),
        }
    }

    /// Decodes and validates a test and its steps. Each step inherits the test's inputs.
    pub(crate) fn of(file: &TestFile, written: &WrittenTest) -> Result<Self, Error> {
        let invalid = |span: Option<Span>| {
            move |summary: String| {
                Error::new(
                    vec![Diagnostic::error("test.file", summary).at_known(span)],
                    file.sources().clone(),
                )
            }
        };
        let mut test: Self = decode(&written.fields)
            .and_then(Self::checked)
            .map_err(invalid(written.span))?;
        let shared: StepInputs = decode(&written.fields).map_err(invalid(written.span))?;
        for step in &written.steps {
            test.steps
                .push(StepDefinition::of(&step.fields, &shared).map_err(invalid(step.span))?);
        }
        Ok(test)
    }

    /// Refuses `real` or `mocked` if the field does not apply to the test's kind of providers.
    fn checked(self) -> Result<Self, String> {
        let uses_mocks = self.providers == ProviderKind::Mock;
        if uses_mocks && !self.mocked.is_empty() {
            return Err("mocked is only for tests with recorded or real providers".to_owned());
        }
        if !uses_mocks && !self.real.is_empty() {
            return Err("real is only for tests with mocks".to_owned());
        }
        Ok(self)
    }
}

impl StepDefinition {
    /// A step that only has to succeed.
    pub(crate) fn new(command: StepCommand, inputs: StepInputs) -> Self {
        Self {
            command,
            name: None,
            error: None,
            warnings: None,
            inputs,
        }
    }

    /// Decodes and validates a step. `shared` are the inputs of its test.
    fn of(fields: &Value, shared: &StepInputs) -> Result<Self, String> {
        let step = Self {
            inputs: shared.clone().overridden(decode(fields)?),
            ..decode(fields)?
        };
        step.error
            .iter()
            .chain(step.warnings.iter().flatten())
            .try_for_each(ExpectedDiagnostic::check)?;
        match step
            .inputs
            .files
            .keys()
            .find(|name| !is_package_file_name(name))
        {
            Some(name) => Err(format!(
                "files: {name:?} would not be read; use a name such as \"fixture.cue\", without a \
                 directory"
            )),
            None => Ok(step),
        }
    }

    pub(crate) fn label(&self, index: usize) -> String {
        format!(
            "step {} ({})",
            index + 1,
            self.name.as_deref().unwrap_or(self.command.name())
        )
    }
}

impl StepInputs {
    /// Adds a step's `own` inputs to these inputs of its test. The step wins where both set a
    /// value.
    fn overridden(mut self, own: Self) -> Self {
        self.tags.extend(own.tags);
        self.variables.extend(own.variables);
        self.roots.extend(own.roots);
        self.policies.extend(own.policies);
        self.files.extend(own.files);
        if !own.mock.is_null() {
            merge(&mut self.mock, own.mock);
        }
        Self {
            directory: own.directory.or(self.directory),
            ..self
        }
    }
}

/// Merges JSON objects recursively. Any other value in `own` replaces the one in `base`.
fn merge(base: &mut Json, own: Json) {
    match (base, own) {
        (Json::Object(base), Json::Object(own)) => own
            .into_iter()
            .for_each(|(name, value)| merge(base.entry(name).or_insert(Json::Null), value)),
        (base, own) => *base = own,
    }
}

fn decode<T: DeserializeOwned>(fields: &Value) -> Result<T, String> {
    serde_json::from_str(&to_json(fields).to_string()).map_err(|error| error.to_string())
}

fn is_package_file_name(name: &str) -> bool {
    let path = Path::new(name);
    path.file_name().is_some_and(|own| own == name)
        && name.ends_with(".cue")
        && has_package_file_name(path)
}
