//! Finds out how a Job ended after it has disappeared.

use pravo_sdk::http::Request;
use pravo_sdk::{Diagnostic, DiagnosticExt};
use serde::Deserialize;
use serde_json::Value as Json;

use crate::api::{Api, ObjectTarget};
use crate::error::Result;
use crate::id::ObjectId;
use crate::ready::{NotReady, WaitConditions};

/// A watch replays the past at once, but its response only arrives when it ends.
const WATCH_SECONDS: &str = "2";

/// The reasons of the Events with which the Job controller gives up on a Job.
const FAILURE_REASONS: [&str; 5] = [
    "BackoffLimitExceeded",
    "DeadlineExceeded",
    "FailedIndexes",
    "MaxFailedIndexesExceeded",
    "PodFailurePolicy",
];

#[derive(Deserialize)]
struct WatchEvent {
    #[serde(rename = "type")]
    kind: String,
    object: Json,
}

/// What the cluster remembers about a Job that is gone.
pub enum JobOutcome {
    /// This was the Job's last state, and it satisfies the wait.
    Ready(Json),
    /// An Event says that the Job has completed, but its last state is lost.
    Completed,
    /// The Job has failed, or was deleted while it was still running.
    NotReady(NotReady),
    Unknown,
}

impl JobOutcome {
    pub fn of_last_state(job: Json, wait: &WaitConditions) -> Self {
        match wait.check(&job) {
            Ok(()) => Self::Ready(job),
            Err(state) => Self::NotReady(state),
        }
    }
}

/// Looks for the last state of the Job that was `last_seen`, and then for its Events.
pub fn outcome(
    last_seen: &Json,
    wait: &WaitConditions,
    target: &ObjectTarget,
    api: &Api,
) -> JobOutcome {
    if let Some(job) = final_state(last_seen, target, api) {
        return JobOutcome::of_last_state(job, wait);
    }
    let Some(uid) = last_seen["metadata"]["uid"].as_str() else {
        return JobOutcome::Unknown;
    };

    // A user who may not list Events has no evidence either way.
    let events = events(&format!("involvedObject.uid={uid}"), &target.id, api).unwrap_or_default();
    if events.iter().any(is_completion) {
        return JobOutcome::Completed;
    }
    match events.iter().find(|event| is_failure(event)) {
        Some(event) => {
            let message = event["message"].as_str().unwrap_or_default();
            JobOutcome::NotReady(NotReady::Failed(format!("Failed is True: {message}")))
        }
        None => JobOutcome::Unknown,
    }
}

/// The warning for [`JobOutcome::Completed`], if the wait asks for more than an Event can show.
pub fn unverified_wait(wait: &WaitConditions, id: &ObjectId) -> Option<Diagnostic> {
    if wait.is_only_completion() {
        return None;
    }
    Some(Diagnostic::warning(
        format!("{id} has succeeded, but was deleted before pravo could check its wait"),
        "Only an Event shows that it has completed, so its object lacks the final status.",
    ))
}

/// The Job as it was when it was deleted. The server remembers changes for a few minutes, and the
/// user may not be allowed to watch.
fn final_state(last_seen: &Json, target: &ObjectTarget, api: &Api) -> Option<Json> {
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
        .into_iter::<WatchEvent>()
        .map_while(std::result::Result::ok);
    changes
        .find(|change| {
            change.kind == "DELETED"
                && change.object["metadata"]["uid"] == last_seen["metadata"]["uid"]
        })
        .map(|change| change.object)
}

/// The Events of all Jobs that have had this name.
pub fn events_by_name(id: &ObjectId, api: &Api) -> Result<Vec<Json>> {
    let selector = format!(
        "involvedObject.apiVersion=batch/v1,involvedObject.kind=Job,involvedObject.name={}",
        id.name
    );
    events(&selector, id, api)
}

/// Lists the Events that match a field `selector` in the namespace of `job`. Events outlive their
/// object, by default for an hour.
fn events(selector: &str, job: &ObjectId, api: &Api) -> Result<Vec<Json>> {
    let kind = api.kind("v1", "Event")?;
    api.list(&kind, job.namespace.as_deref(), "", selector)
}

pub fn is_completion(event: &Json) -> bool {
    event["reason"] == "Completed"
}

fn is_failure(event: &Json) -> bool {
    event["reason"]
        .as_str()
        .is_some_and(|reason| FAILURE_REASONS.contains(&reason))
}
