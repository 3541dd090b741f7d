//! Forgets an object, imports it again, and checks that it then matches its configuration.

use std::collections::BTreeSet;
use std::path::Path;

use pravo_diag::Diagnostic;
use pravo_model::state::StateStore as _;
use pravo_model::{Address, Value};
use pravo_workspace::scratch::{Access, Recording};
use pravo_workspace::{Error, PlanOptions};

use super::command::ScenarioCommand;
use super::run::ScenarioRun;
use super::working_copy::WorkingCopy;
use super::{CODE, ScenarioError};
use crate::definition::{StepCommand, StepDefinition, StepInputs};
use crate::execution::StepAttempt;
use crate::inventory::forget;

/// The file that names the field with the ID to import.
const ID_FILE: &str = "id";
const MAX_ID_FILE_BYTES: u64 = 4096;

impl ScenarioRun<'_> {
    /// Tests the import that `directory` describes, which is named after the resource's address.
    pub(super) async fn test_import(
        &mut self,
        directory: &Path,
        inputs: &StepInputs,
    ) -> Result<(), ScenarioError> {
        let fork = self.copy.fork()?;
        let prepared = self.prepare_import(&fork, directory, inputs).await;
        let options =
            prepared.map_err(|error| self.failure_in(directory, "import", error.into()))?;

        let apply = StepDefinition::new(StepCommand::Apply, inputs.clone());
        for command in [
            ScenarioCommand::plain(&apply, options),
            ScenarioCommand::SecondPlan(inputs),
        ] {
            let mut attempt = StepAttempt::default();
            self.run_command(Some(&fork), directory, &command, &mut attempt)
                .await?;
        }
        Ok(())
    }

    /// Removes the resource from the state of `fork`, and returns the options that import it.
    async fn prepare_import(
        &self,
        fork: &WorkingCopy<'_>,
        directory: &Path,
        inputs: &StepInputs,
    ) -> Result<PlanOptions, Error> {
        let file = self.scenario.directory.join(directory).join(ID_FILE);
        let field = pravo_files::read_text(&file, MAX_ID_FILE_BYTES)
            .map_err(|error| Error::file("read", &file, &error))?;
        let id = self.import_id(fork, inputs, field.trim()).await?;

        let state = fork.open_state()?;
        let name = directory.file_name().unwrap_or_default().to_string_lossy();
        let address = match name.parse::<Address>() {
            Ok(address) if state.view()?.record(&address)?.is_some() => address,
            _ => {
                let error = Diagnostic::error(CODE, format!("there is no resource {name}"));
                let help = "name the directory after the address of the resource to import";
                return Err(Error::of(error.with_help(help)));
            }
        };
        forget(&state, &BTreeSet::from([address.clone()])).await?;
        Ok(PlanOptions {
            targets: vec![address.clone()],
            import: Some((address, id)),
            ..PlanOptions::default()
        })
    }

    async fn import_id(
        &self,
        fork: &WorkingCopy<'_>,
        inputs: &StepInputs,
        field: &str,
    ) -> Result<String, Error> {
        // A field is evaluated against the state, so no request has to be recorded or answered.
        let access = if self.is_recording() {
            Access::Real
        } else {
            Access::Cassette(self.recordings.session.play(Recording::default()))
        };
        let workspace = fork.open(inputs, access)?;
        match Box::pin(workspace.output(Some(field))).await?.value {
            Value::String(id) => Ok(id),
            Value::Number(id) => Ok(id.to_string()),
            Value::Bool(id) => Ok(id.to_string()),
            _ => {
                let summary = format!("{field} is not a string or a number, so it is no ID");
                let help = "if the ID has several parts, build it in a field of its own";
                Err(Error::of(Diagnostic::error(CODE, summary).with_help(help)))
            }
        }
    }
}
