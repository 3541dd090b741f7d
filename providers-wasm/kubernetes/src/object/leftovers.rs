//! Fields that are removed from a manifest but stay in the object, because another manager also set them. This is common after an
//! import.

use pravo_sdk::{Diagnostic, DiagnosticExt, Value};
use serde_json::Value as Json;

use crate::body::body;

/// Returns a warning for each manager that still owns removed fields in the result of a dry run.
pub fn warnings(old: &Value, new: &Value, answer: &Json, manager: &str) -> Vec<Diagnostic> {
    let entries = answer["metadata"]["managedFields"].as_array().into_iter().flatten();
    let warning = |entry: &Json| {
        let other = entry["manager"].as_str().filter(|other| *other != manager && entry["subresource"] != "status")?;
        let fields = Some(kept("", &body(old, "").ok()?, &body(new, "").ok()?, &entry["fieldsV1"])).filter(|fields| !fields.is_empty())?;
        let detail = format!("{other:?} has set them too: {}. To remove them, use kubectl edit.", fields.join(", "));
        Some(Diagnostic::warning("Removed fields stay in the object", detail))
    };
    entries.filter_map(warning).collect()
}

/// The paths that `old` has, `new` lacks, and a field set owns.
fn kept(path: &str, old: &Json, new: &Json, owned: &Json) -> Vec<String> {
    let below = |(step, owned): (&String, &Json)| {
        let path = step.strip_prefix("f:").map_or_else(|| format!("{path}[{}]", step.get(2..).unwrap_or_default()), |name| format!("{path}.{name}"));
        match (child(old, step), child(new, step)) {
            (None, _) => Vec::new(),
            (Some(old), Some(new)) => kept(&path, old, new, owned),
            (Some(old), None) if step.starts_with("f:") && owned.as_object().is_some_and(|steps| !steps.is_empty()) => {
                kept(&path, old, &Json::Null, owned)
            }
            (Some(_), None) => vec![path],
        }
    };
    owned.as_object().into_iter().flatten().flat_map(below).collect()
}

/// Resolves one step of a field set: a field, or the element with these keys. A manifest may omit a key that has a default.
fn child<'j>(parent: &'j Json, step: &str) -> Option<&'j Json> {
    if let Some(name) = step.strip_prefix("f:") {
        return parent.get(name);
    }
    let keys: serde_json::Map<_, _> = serde_json::from_str(step.strip_prefix("k:")?).ok()?;
    parent.as_array()?.iter().find(|element| keys.iter().all(|(name, key)| element.get(name).is_none_or(|own| own == key)))
}
