//! Reads the value of a field of a specification.

use pravo_diag::Diagnostic;
use pravo_model::front_end::{Conversation, ProjectOutputs};
use pravo_model::specification::Output;

use super::evaluate::Evaluation;
use super::unapplied::ConfiguredResources;
use crate::front_end::configured_secrets::ConfiguredSecrets;
use crate::front_end::conversation::{project_outputs, read_output};
use crate::front_end::survey::SurveyItem;
use crate::run::failure::Failure;

impl Evaluation<'_> {
    /// Evaluates one field, or all of them. The front end does not know the sensitive rules of
    /// schemas, so the values that those rules mark in bodies are searched for in the result.
    ///
    /// # Errors
    /// If the specification is invalid.
    pub async fn output(self, path: Option<&str>) -> Result<Output, Failure> {
        self.read(self.start()?.as_mut(), path, drop).await
    }

    /// Like [`Evaluation::output`], with a warning if the value comes from attributes that differ
    /// from their records.
    ///
    /// # Errors
    /// If the specification is invalid, or the state cannot be read.
    pub async fn checked_output(
        self,
        path: Option<&str>,
    ) -> Result<(Output, Option<Diagnostic>), Failure> {
        let mut specification = self.start()?;
        let mut configured = ConfiguredResources::new(self.state, self.new_pool())?;
        let output = self
            .read(specification.as_mut(), path, |found| configured.add(found))
            .await?;
        let origins = specification.outputs().map(|outputs| outputs.origins(path));
        Ok((output, configured.warning(&origins.unwrap_or_default())?))
    }

    /// Evaluates the outputs of the root's Terraform project.
    ///
    /// # Errors
    /// If the specification is invalid.
    pub async fn project_outputs(self) -> Result<ProjectOutputs, Failure> {
        let mut specification = self.start()?;
        self.run(specification.as_mut(), &self.new_pool(), drop)
            .await?;
        project_outputs(specification.as_mut()).map_err(Failure::of)
    }

    /// Runs the conversation, passing each instance and body to `keep`. Then reads the output at
    /// `path`, with its secrets marked.
    async fn read(
        &self,
        specification: &mut dyn Conversation,
        path: Option<&str>,
        mut keep: impl FnMut(SurveyItem) + Send,
    ) -> Result<Output, Failure> {
        let pool = self.new_pool();
        let mut secrets = ConfiguredSecrets::default();
        self.run(specification, &pool, |found| {
            secrets.add(pool.providers(), &found);
            keep(found);
        })
        .await?;
        let mut output = read_output(specification, path)?;
        secrets.mark(&mut output);
        secrets.mark_unstored(&mut output);
        Ok(output)
    }
}
