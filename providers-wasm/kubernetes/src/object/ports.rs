//! The node ports and addresses that only one Service can have at a time.

use pravo_sdk::Json as _;
use serde_json::Value as Json;

use super::Object;
use crate::api::{Api, ObjectTarget};
use crate::id::ObjectId;

/// Another Service that has something that the planned one asks for, if the user can see it.
pub fn holder(planned: &Object, target: &ObjectTarget, api: &Api) -> Option<ObjectId> {
    let manifest = planned.manifest.to_json().ok()?;
    let list = |namespace| api.list(&target.kind, namespace, "", "");
    let services = list(None)
        .or_else(|_| list(target.id.namespace.as_deref()))
        .ok()?;
    services
        .iter()
        .filter(|service| {
            allocated(service).any(|held| allocated(&manifest).any(|wanted| wanted == held))
        })
        .filter_map(|service| {
            Some(ObjectId {
                namespace: Some(service["metadata"]["namespace"].as_str()?.to_owned()),
                name: service["metadata"]["name"].as_str()?.to_owned(),
                ..target.id.clone()
            })
        })
        .find(|id| *id != target.id)
}

/// Whether a manifest names a port or an address that the recorded Service does not have yet.
pub fn asks_for_more(planned: &Object, prior: Option<&Object>) -> bool {
    let manifest = planned.manifest.to_json().unwrap_or_default();
    let recorded = prior.and_then(|prior| prior.object.to_json().ok());
    let recorded = recorded.unwrap_or_default();
    allocated(&manifest).any(|wanted| allocated(&recorded).all(|held| held != wanted))
}

/// The node ports and cluster addresses that a Service names.
fn allocated(service: &Json) -> impl Iterator<Item = &Json> {
    let spec = &service["spec"];
    let ports = spec["ports"].as_array().into_iter().flatten();
    ports
        .map(|port| &port["nodePort"])
        .chain(spec["clusterIPs"].as_array().into_iter().flatten())
        .chain([&spec["clusterIP"], &spec["healthCheckNodePort"]])
        .filter(|value| !value.is_null() && !matches!(value.as_str(), Some("" | "None")))
}
