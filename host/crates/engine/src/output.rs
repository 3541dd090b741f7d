//! The value of a field of a specification.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use pravo_model::schema::ProviderSchema;
use pravo_model::specification::{InstanceId, Output};
use pravo_model::{Path, PathStep, Value};

use crate::evaluate::evaluate_with;
use crate::failure::Failure;
use crate::pool::Pool;
use crate::request::EvaluateRequest;
use crate::survey::Found;

/// Evaluates a field, or the whole. The evaluator knows nothing of sensitive rules, so what they mark in bodies is found by its value.
///
/// # Errors
/// Whatever is wrong with the specification.
pub async fn output(request: EvaluateRequest<'_>, path: Option<&str>) -> Result<Output, Failure> {
    let pool = Pool::new(request.providers.clone());
    let mut schemas: HashMap<InstanceId, Arc<ProviderSchema>> = HashMap::new();
    let mut secrets: HashSet<Value> = HashSet::new();
    let collect = |found| match found {
        Found::Instance(instance) => schemas.extend(pool.providers().schema(&instance.binding.package).map(|schema| (instance.id, schema))),
        Found::Body(body) => {
            let schema = schemas.get(&body.instance).and_then(|schema| schema.get(body.kind, &body.type_name));
            let paths = schema.map(|schema| schema.sensitive_by_rule(&body.config)).unwrap_or_default();
            secrets.extend(paths.iter().filter_map(|path| body.config.get(path)).filter(|value| !value.is_unknown()).cloned());
        }
    };
    let (mut specification, _) = evaluate_with(&request, &pool, collect).await?;
    let mut output = specification.output(path).map_err(|diagnostics| Failure::new(diagnostics, specification.sources().clone()))?;
    if !secrets.is_empty() {
        mark(&output.value, Path::root(), &secrets, &mut output.sensitive);
    }
    Ok(output)
}

fn mark(value: &Value, path: Path, secrets: &HashSet<Value>, marks: &mut Vec<Path>) {
    match value {
        _ if secrets.contains(value) => marks.push(path),
        Value::Map(entries) => entries.iter().for_each(|(name, inner)| mark(inner, path.then(PathStep::Attribute(name.clone())), secrets, marks)),
        Value::List(elements) => (0..).zip(elements).for_each(|(index, inner)| mark(inner, path.then(PathStep::Index(index)), secrets, marks)),
        _ => {}
    }
}
