//! Finds out how a Job ended after it has disappeared.

use pravo_sdk::http::Request;
use serde::Deserialize;
use serde_json::Value as Json;

use crate::api::{Api, Target};

/// A watch replays the past at once, but its response only arrives when it ends.
const WATCH_SECONDS: &str = "2";

#[derive(Deserialize)]
struct Change {
    #[serde(rename = "type")]
    kind: String,
    object: Json,
}

/// The Job as it was when it was deleted. The server remembers changes for a few minutes, and the
/// user may not be allowed to watch.
pub fn final_state(last_seen: &Json, target: &Target, api: &Api) -> Option<Json> {
    let request = Request::get(api.collection_url(&target.kind, target.id.namespace.as_deref()))
        .query("watch", "true")
        .query("fieldSelector", format!("metadata.name={}", target.id.name))
        .query(
            "resourceVersion",
            last_seen["metadata"]["resourceVersion"].as_str()?,
        )
        .query("timeoutSeconds", WATCH_SECONDS);
    let response = request.send().ok()?.error_for_status().ok()?;
    let mut changes = serde_json::Deserializer::from_slice(&response.body)
        .into_iter::<Change>()
        .map_while(Result::ok);
    changes
        .find(|change| {
            change.kind == "DELETED"
                && change.object["metadata"]["uid"] == last_seen["metadata"]["uid"]
        })
        .map(|change| change.object)
}

/// Whether the Job controller has recorded an Event for the Job's completion. Events outlive their
/// object, by default for an hour.
pub fn has_completed(last_seen: &Json, target: &Target, api: &Api) -> bool {
    let Some(uid) = last_seen["metadata"]["uid"].as_str() else {
        return false;
    };
    let selector = format!("involvedObject.uid={uid},reason=Completed");
    api.kind("v1", "Event")
        .and_then(|kind| api.list(&kind, target.id.namespace.as_deref(), "", &selector))
        .is_ok_and(|events| !events.is_empty())
}
