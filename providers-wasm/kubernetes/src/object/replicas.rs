//! Keeps the present number of replicas when a manifest stops setting it, which is how that number
//! is left to an autoscaler.
//!
//! A server-side apply resets a field that its manager owns alone and leaves out. So pravo first
//! removes `spec.replicas` from the managers that the update speaks for. The server then leaves the
//! number alone, and an autoscaler or a later manifest can set it without a conflict.

use pravo_sdk::{Diagnostic, DiagnosticExt, Value};
use serde_json::Value as Json;

use super::update::UpdateRequest;
use crate::fields::set::FieldSet;
use crate::id::ObjectId;
use crate::manifest::{self, value_at};

/// The path of the number in `managedFields`.
const FIELD: [&str; 2] = ["f:spec", "f:replicas"];

/// Whether `update` leaves out the number of replicas, which the `recorded` manifest has.
pub fn is_dropped(recorded: &Value, update: &UpdateRequest) -> bool {
    is_left_out(update) && !value_at(recorded, &["spec", "replicas"]).is_null()
}

fn is_left_out(update: &UpdateRequest) -> bool {
    update.target.kind.has_scale && update.body["spec"]["replicas"].is_null()
}

/// The number of replicas that `live` has to keep, if `update` leaves that number out.
///
/// A workload without replicas gets its default again, because an autoscaler does not start it.
pub fn to_keep(update: &UpdateRequest, live: &Json) -> Option<u64> {
    if !is_left_out(update) {
        return None;
    }
    live["spec"]["replicas"].as_u64().filter(|count| *count > 1)
}

/// Removes the number of replicas from a request body.
pub fn remove_from_body(body: &mut Json) {
    if let Some(spec) = body.get_mut("spec") {
        manifest::remove(spec, "replicas");
    }
}

/// The `fields` of a manager, without the number of replicas.
pub fn remove_from_fields(fields: &FieldSet) -> FieldSet {
    fields.filter(|path, _| path != FIELD)
}

/// Tells the reader of a plan that the removed field does not scale the workload down.
pub fn notice(id: &ObjectId, count: u64) -> Diagnostic {
    Diagnostic::warning(
        format!("{id} keeps its {count} replicas"),
        "Its manifest no longer sets spec.replicas, so an autoscaler can change the number. To \
         scale it yourself, set spec.replicas.",
    )
}
