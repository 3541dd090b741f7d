//! Decides which differences between a record and its object count as drift.

use pravo_model::plan::Drift;
use pravo_model::{Path, Value};

use crate::providers::subject::Subject;
use crate::secrets::marks;

impl Subject {
    /// The difference between a record and its object. A path is hidden if it is sensitive on either side.
    pub(crate) fn drift(&self, before: Value, after: Value, marks: &[Path]) -> Drift {
        let sensitive = marks::union([marks, &self.sensitive(&before), &self.sensitive(&after)]);
        Drift { address: self.address().clone(), kind: self.kind, type_name: self.type_name.to_string(), before, after, sensitive }
    }

    /// Whether an object differs from its record in a way that is worth reporting.
    pub(crate) fn has_drifted(&self, recorded: &Value, current: &Value) -> bool {
        match (recorded.as_map(), &self.schema().volatile[..]) {
            _ if self.is_terraform() => !crate::providers::old_sdk::equivalent(recorded, current),
            (Some(attributes), volatile @ [_, ..]) if !current.is_null() => {
                attributes.iter().any(|(name, value)| !volatile.contains(name) && value != current.attribute(name))
            }
            _ => recorded != current,
        }
    }

    /// Whether the result of a read requires a plan. Only the provider knows whether the difference between null and empty matters.
    pub(crate) fn needs_plan(&self, recorded: &Value, current: &Value) -> bool {
        if self.is_terraform() { recorded != current } else { self.has_drifted(recorded, current) }
    }
}
