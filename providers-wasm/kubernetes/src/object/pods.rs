//! Why the Pods of a workload or a Job are not ready, as `kubectl describe` shows it.
//!
//! What a container has written, such as its termination message, is left out. It may contain
//! secrets that this resource does not know.

use std::collections::BTreeMap;

use serde_json::Value as Json;

use crate::api::Api;
use crate::ready::{KINDS_WITH_ROLLOUT, condition, is_true};

const REASONS_SHOWN: usize = 5;
const NAMES_SHOWN: usize = 3;

/// A longer message is left out. Cutting it could keep a secret in it from being redacted.
const LONGEST_MESSAGE: usize = 1_000;

/// Explains why the Pods of `live` are not ready, with a line for each reason and its Pods.
/// Anything that the user may not read is left out.
pub fn reasons(live: &Json, with_events: bool, api: &Api) -> Vec<String> {
    let pods: Vec<_> = pods(live, api)
        .into_iter()
        .filter(|pod| !is_true(pod, "Ready") && pod["status"]["phase"] != "Succeeded")
        .collect();
    let events = if with_events {
        warnings(live, api)
    } else {
        Vec::new()
    };
    let events_of = |object: &Json| {
        let uid = object["metadata"]["uid"].clone();
        let own = events
            .iter()
            .filter(move |event| event["involvedObject"]["uid"] == uid);
        own.filter_map(explain).collect::<Vec<_>>()
    };

    // Group the Pods by reason, in order of appearance. Statuses come before Events.
    let mut by_reason: Vec<(String, Vec<&str>)> = Vec::new();
    let mut positions = BTreeMap::new();
    let statuses = pods.iter().map(|pod| (pod, of_pod(pod)));
    for (pod, reasons) in statuses.chain(pods.iter().map(|pod| (pod, events_of(pod)))) {
        for reason in reasons {
            let position = *positions.entry(reason.clone()).or_insert(by_reason.len());
            match by_reason.get_mut(position) {
                Some((_, names)) if names.contains(&name(pod)) => {}
                Some((_, names)) => names.push(name(pod)),
                None => by_reason.push((reason, vec![name(pod)])),
            }
        }
    }

    // A quota or a policy keeps Pods from being created at all.
    let mut lines = Vec::new();
    lines.extend(explain(condition(live, "ReplicaFailure")));
    let refusals = events_of(live).into_iter().rev();
    lines.extend(
        refusals
            .filter(|line| line.starts_with("FailedCreate"))
            .take(1),
    );
    lines.extend(
        by_reason
            .iter()
            .map(|(reason, names)| format!("{}: {reason}", list(names))),
    );
    lines.truncate(REASONS_SHOWN);
    lines
}

fn name(object: &Json) -> &str {
    object["metadata"]["name"].as_str().unwrap_or_default()
}

fn list(names: &[&str]) -> String {
    match names.split_at_checked(NAMES_SHOWN) {
        _ if names.len() == 1 => format!("Pod {}", names.concat()),
        Some((shown, more @ [_, ..])) => {
            format!("Pods {} and {} more", shown.join(", "), more.len())
        }
        _ => format!("Pods {}", names.join(", ")),
    }
}

fn has_pods(live: &Json) -> bool {
    let kind = live["kind"].as_str().unwrap_or_default();
    KINDS_WITH_ROLLOUT.contains(&kind) || ["Job", "Pod", "ReplicaSet"].contains(&kind)
}

/// The Pods that belong to `live`, or `live` itself if it is a Pod.
fn pods(live: &Json, api: &Api) -> Vec<Json> {
    if live["kind"] == "Pod" {
        return vec![live.clone()];
    }
    if !has_pods(live) {
        return Vec::new();
    }
    let labels = live["spec"]["selector"]["matchLabels"]
        .as_object()
        .into_iter()
        .flatten();
    let labels: Vec<_> = labels
        .filter_map(|(key, value)| Some(format!("{key}={}", value.as_str()?)))
        .collect();
    let mut pods = in_namespace(live, "Pod", &labels.join(","), "", api);
    // Other workloads may have the same labels. A Deployment names its ReplicaSets after itself.
    pods.retain(|pod| {
        let hash = pod["metadata"]["labels"]["pod-template-hash"].as_str();
        let set = hash.map(|hash| format!("{}-{hash}", name(live)));
        let mut owners = pod["metadata"]["ownerReferences"]
            .as_array()
            .into_iter()
            .flatten();
        owners.any(|owner| {
            owner["uid"] == live["metadata"]["uid"] || owner["name"].as_str() == set.as_deref()
        })
    });
    pods
}

/// The warning Events in the namespace of `live`, if its kind has Pods.
fn warnings(live: &Json, api: &Api) -> Vec<Json> {
    if !has_pods(live) {
        return Vec::new();
    }
    in_namespace(live, "Event", "", "type=Warning", api)
}

/// Lists the objects of a core `kind` in the namespace of `live`. Empty if the request fails.
fn in_namespace(live: &Json, kind: &str, labels: &str, fields: &str, api: &Api) -> Vec<Json> {
    let namespace = live["metadata"]["namespace"].as_str();
    api.kind("v1", kind)
        .and_then(|kind| api.list(&kind, namespace, labels, fields))
        .unwrap_or_default()
}

/// `REASON: MESSAGE` of a state, a condition or an event.
fn explain(state: &Json) -> Option<String> {
    let message = state["message"].as_str().map(str::trim);
    let message = message.filter(|message| (1..=LONGEST_MESSAGE).contains(&message.len()));
    let parts: Vec<_> = state["reason"]
        .as_str()
        .into_iter()
        .chain(message)
        .collect();
    (!parts.is_empty()).then(|| parts.join(": "))
}

/// The reasons in a Pod's status why it is not ready.
fn of_pod(pod: &Json) -> Vec<String> {
    let status = &pod["status"];
    let scheduled = condition(pod, "PodScheduled");
    let containers = ["initContainerStatuses", "containerStatuses"]
        .into_iter()
        .flat_map(|list| status[list].as_array().into_iter().flatten());
    let mut reasons = Vec::new();
    reasons.extend(explain(status));
    if scheduled["status"] == "False" {
        reasons.extend(explain(scheduled));
    }
    reasons.extend(containers.filter_map(of_container));
    if reasons.is_empty() && status["phase"] == "Failed" {
        reasons.push("Failed".to_owned());
    }
    reasons
}

/// Describes a container's status, if it shows a problem.
fn of_container(status: &Json) -> Option<String> {
    let name = status["name"].as_str()?;
    let state = &status["state"];
    let exit = |state: &Json| {
        let code = state["terminated"]["exitCode"]
            .as_i64()
            .filter(|code| *code != 0)?;
        let reason = state["terminated"]["reason"].as_str().unwrap_or("Error");
        Some(format!("exited with code {code} ({reason})"))
    };
    let now = match state["waiting"]["reason"].as_str() {
        // An init container has the reason.
        Some("PodInitializing") => return None,
        // Its message only has the Pod's name and the length of the pause.
        Some(reason @ "CrashLoopBackOff") => format!("is waiting: {reason}"),
        Some(_) => format!("is waiting: {}", explain(&state["waiting"])?),
        None if state["running"].is_object() && status["ready"] == false => {
            "is running, but not ready".to_owned()
        }
        None => exit(state)?,
    };
    let before = exit(&status["lastState"]).map(|exit| format!("; it last {exit}"));
    Some(format!(
        "container {name} {now}{}",
        before.unwrap_or_default()
    ))
}
