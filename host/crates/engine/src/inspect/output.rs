//! The value of a field of a specification.

use pravo_model::specification::Output;

use crate::inspect::evaluate::evaluate_with;
use crate::providers::pool::Pool;
use crate::run::failure::Failure;
use crate::run::request::EvaluateRequest;
use crate::secrets::ConfiguredSecrets;

/// Evaluates a field, or the whole. The evaluator knows nothing of sensitive rules, so what they mark in bodies is found by its value.
///
/// # Errors
/// Whatever is wrong with the specification.
pub async fn output(request: EvaluateRequest<'_>, path: Option<&str>) -> Result<Output, Failure> {
    let (pool, mut secrets) = (Pool::new(request.providers.clone()), ConfiguredSecrets::default());
    let (mut specification, _) = evaluate_with(&request, &pool, |found| secrets.add(pool.providers(), &found)).await?;
    let mut output = specification.output(path).map_err(|diagnostics| Failure::new(diagnostics, specification.sources().clone()))?;
    secrets.mark(&mut output);
    Ok(output)
}
