//! Fields that others have added to an object. They only count as drift with `detect_added_fields`.

use pravo_sdk::{Json as _, Value};
use serde_json::Value as Json;

use super::installed::{intended, last_applied, without_bookkeeping};
use super::managers::FieldManager;
use super::set::FieldSet;
use crate::body::body;
use crate::error::Result;

/// Whose additions count as drift.
#[derive(Clone, Debug, Default)]
pub struct AddedFieldDetection {
    pub is_enabled: bool,
    pub ignored_managers: Vec<String>,
}

impl AddedFieldDetection {
    /// Whether the fields that `manager` adds count as drift. Subresources are exempt, because they
    /// hold `status` and the replicas that autoscalers set. So is `kubectl rollout restart`, which
    /// only adds a timestamp.
    pub fn covers(&self, manager: &FieldManager) -> bool {
        let is_exempt = manager.is_control_plane()
            || manager.name == "kubectl-rollout"
            || self.ignored_managers.contains(&manager.name);
        self.is_enabled && manager.subresource.is_empty() && !is_exempt
    }
}

/// The fields in a set that may be reported and removed. Removing a finalizer or an owner would
/// change how the object is deleted, and a webhook cannot be called without its CA bundle.
pub fn removable(fields: &FieldSet) -> FieldSet {
    without_bookkeeping(fields).filter(|path, _| {
        !matches!(
            path,
            ["f:metadata", "f:finalizers" | "f:ownerReferences", ..] | [.., "f:caBundle"]
        )
    })
}

/// The manifest with what these managers have added. As with other drift, the next plan finds the
/// difference there.
pub fn include<'m>(
    manifest: &Value,
    live: &Json,
    managers: impl Iterator<Item = &'m FieldManager>,
) -> Result<Value> {
    let applied = last_applied(live);
    let sets: Vec<_> = managers
        .map(|manager| intended(manager, live, &applied))
        .collect();
    let mut extended = manifest.to_json()?;
    removable(&FieldSet::union(&sets))
        .outside(&body(manifest, "")?)
        .copy(live, &mut extended);
    Ok(Value::from_json(&extended)?)
}
