//! The scenarios of `pravo provider test`: tests whose subject is a provider.
//!
//! A scenario is a directory below `scenarios`. Its steps run like those of any other test, in a
//! copy of that directory which has the component under test.
//!
//! | Question | Module |
//! |---|---|
//! | Which steps does a scenario have? | `script`, and `files` for its directories |
//! | Where do the steps run? | `working_copy` |
//! | What happens around each step, and after a failure? | `run` |
//! | How does one plan or apply run? | `command` |
//! | Which recording does a command use? | `recordings` |
//! | How is an import tested? | `imports` |
//! | Has an update lost a computed value? | `lost_values` |
//! | Has a delete worked? | `deletions` |
//! | What does `--faults` do? | `faults` |
//! | What does `--from` do? | `upgrade` |

mod command;
mod deletions;
mod faults;
mod files;
mod imports;
mod lost_values;
mod recordings;
mod run;
mod script;
mod upgrade;
mod working_copy;

use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use pravo_diag::Diagnostic;
use pravo_model::capability::Grants;
use pravo_model::schema::ProviderSchema;
use pravo_model::state::StateError;
use pravo_workspace::{Error, Interrupt, Loader};

pub(crate) use self::files::copy_tree;
use self::run::ScenarioRun;
use self::script::Scenario;
use crate::report::Failure;

/// The code of the error for a scenario that has failed.
const CODE: &str = "provider.scenario";

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum ScenarioMode {
    Record,
    Replay,
    /// Like `Replay`, and each command is also tried with each of its requests failing.
    Faults,
}

impl ScenarioMode {
    /// The word that reports a scenario which has passed.
    fn success(self) -> &'static str {
        if self == Self::Record {
            "recorded"
        } else {
            "ok"
        }
    }
}

/// A component of the provider under test.
pub struct Release {
    pub bytes: Vec<u8>,
    /// The provider's import path.
    pub package: String,
    pub version: String,
    pub needs: Grants,
    pub schema: Arc<ProviderSchema>,
}

/// What scenarios need from the program that runs them.
#[async_trait(?Send)]
pub trait ScenarioHost {
    /// A loader for the root in `directory`, which accepts providers without a signature.
    fn loader(&self, directory: &Path) -> Result<Loader, Error>;

    /// Installs the providers of a root, and approves all their permissions. With `upgrade`, a
    /// component whose file has changed is pinned again.
    async fn init(&self, loader: Loader, upgrade: bool) -> Result<(), Error>;

    /// Prints a result.
    fn line(&self, text: &str);

    /// Prints a remark that is not a result.
    fn note(&self, text: &str);
}

/// One reason why `pravo provider test` fails.
pub struct ScenarioError {
    pub diagnostic: Diagnostic,
    /// The failure of a step or of the clean-up, which is the detail of the diagnostic.
    pub cause: Option<Box<Failure>>,
}

impl ScenarioError {
    fn caused_by(diagnostic: Diagnostic, cause: Failure) -> Self {
        Self {
            diagnostic,
            cause: Some(Box::new(cause)),
        }
    }
}

impl From<Diagnostic> for ScenarioError {
    fn from(diagnostic: Diagnostic) -> Self {
        Self {
            diagnostic,
            cause: None,
        }
    }
}

impl From<Error> for ScenarioError {
    fn from(error: Error) -> Self {
        match &*error.diagnostics {
            [only] if only.labels.is_empty() => only.clone().into(),
            _ => Self::caused_by(
                Diagnostic::error(CODE, "a scenario has errors"),
                error.into(),
            ),
        }
    }
}

impl From<StateError> for ScenarioError {
    fn from(error: StateError) -> Self {
        Error::from(error).into()
    }
}

impl From<ScenarioError> for Vec<ScenarioError> {
    fn from(error: ScenarioError) -> Self {
        vec![error]
    }
}

/// The scenarios of a provider's project, and how to run them.
pub struct ScenarioSuite<'a> {
    pub host: &'a dyn ScenarioHost,
    pub project: &'a Path,
    pub current: &'a Release,
    /// A release whose upgrade to `current` is tested too.
    pub earlier: Option<&'a Release>,
    pub mode: ScenarioMode,
    pub interrupt: Interrupt,
}

impl ScenarioSuite<'_> {
    /// Runs the scenarios in order, until one fails.
    pub async fn run(&self) -> Result<(), Vec<ScenarioError>> {
        let scenarios = self.scenarios()?;

        // Upgrades go first, so that a failed one leaves the earlier recordings as they are.
        if let Some(earlier) = self.earlier {
            Box::pin(upgrade::test_all(self, &scenarios, earlier)).await?;
        }

        for scenario in &scenarios {
            for script in &scenario.scripts {
                let mut run = ScenarioRun::new(self, scenario, script, None)?;
                let outcome = Box::pin(run.run_steps()).await;
                Box::pin(run.finish(outcome)).await?;
            }
            let line = format!("scenario {}: {}", scenario.name(), self.mode.success());
            self.host.line(&line);
        }
        Ok(())
    }

    fn scenarios(&self) -> Result<Vec<Scenario>, ScenarioError> {
        let parent = self.project.join("scenarios");
        let directories = files::subdirectories(&parent)?;
        if self.mode == ScenarioMode::Record && directories.is_empty() {
            let summary = format!("there is nothing to record in {}", parent.display());
            let help = "a scenario is a specification in a directory such as scenarios/basic";
            return Err(Diagnostic::error(CODE, summary).with_help(help).into());
        }

        let read = |directory| Ok(Scenario::read(self.host, directory)?);
        directories.into_iter().map(read).collect()
    }
}
