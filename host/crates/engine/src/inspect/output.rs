//! Reads the value of a field of a specification.

use pravo_model::specification::Output;

use super::evaluate::Evaluation;
use crate::front_end::configured_secrets::ConfiguredSecrets;
use crate::front_end::conversation::read_output;
use crate::run::failure::Failure;

impl Evaluation<'_> {
    /// Evaluates one field, or all of them. The front end does not know the sensitive rules of
    /// schemas, so the values that those rules mark in bodies are searched for in the result.
    ///
    /// # Errors
    /// If the specification is invalid.
    pub async fn output(self, path: Option<&str>) -> Result<Output, Failure> {
        let (mut specification, pool, mut secrets) =
            (self.start()?, self.new_pool(), ConfiguredSecrets::default());
        self.run(specification.as_mut(), &pool, |found| {
            secrets.add(pool.providers(), &found)
        })
        .await?;
        let mut output = read_output(specification.as_mut(), path)?;
        secrets.mark(&mut output);
        Ok(output)
    }
}
