//! Whether an object has reached the state that is waited for.

use std::collections::BTreeMap;

use pravo_sdk::schema::pattern_steps;
use pravo_sdk::{Attr, Nested};
use serde_json::Value as Json;

use crate::secrets::check_paths;

pub const KINDS_WITH_ROLLOUT: [&str; 3] = ["Deployment", "StatefulSet", "DaemonSet"];

/// What the apply waits for. All conditions must hold.
#[derive(Clone, Default, PartialEq, Nested)]
pub struct WaitConditions {
    /// A status condition, such as `Ready` or `Ready=False`.
    #[pravo(optional)]
    pub condition: Attr<String>,
    /// Whether to wait for the rollout of a Deployment, StatefulSet or DaemonSet to finish.
    #[pravo(optional)]
    pub rollout: Attr<bool>,
    /// Expected values by path, such as `"status.phase": "Bound"`. `*` matches any value.
    #[pravo(optional, validate = |fields: &BTreeMap<String, String>| check_paths(fields.keys()))]
    pub fields: Attr<BTreeMap<String, String>>,
}

#[derive(Debug, PartialEq, Eq)]
pub enum NotReady {
    Pending(String),
    /// Waiting will not help.
    Failed(String),
}

type Readiness = Result<(), NotReady>;

/// Succeeds if `holds`, and otherwise is pending with the description from `state`.
fn require(holds: bool, state: impl FnOnce() -> String) -> Readiness {
    if holds {
        Ok(())
    } else {
        Err(NotReady::Pending(state()))
    }
}

impl WaitConditions {
    /// Checks whether `object` satisfies all conditions, and says why if it does not.
    pub fn check(&self, object: &Json) -> Readiness {
        let readiness = self.compare(object);
        if readiness.is_err() && object["apiVersion"] == "batch/v1" && object["kind"] == "Job" {
            // A Job that has failed does not change any more.
            fail_on(object, "Failed", "status", "True")?;
        }
        readiness
    }

    /// Checks the conditions in turn, and returns the first that does not hold. A
    /// CustomResourceDefinition must be established even if nothing is awaited, because its kind
    /// cannot be used before that.
    fn compare(&self, object: &Json) -> Readiness {
        if object["kind"] == "CustomResourceDefinition" {
            fail_on(object, "NamesAccepted", "status", "False")?;
            require_condition(object, "Established")?;
        }
        if let Some(wanted) = self.condition.known() {
            if object["kind"] == "Job" && is_completion(wanted) {
                fail_on(object, "Failed", "status", "True")?;
            }
            require_condition(object, wanted)?;
        }
        if self.rollout == Attr::from(true) {
            rollout(object)?;
        }
        self.fields
            .known()
            .into_iter()
            .flatten()
            .try_for_each(|(path, wanted)| require_field(object, path, wanted))
    }

    /// Whether all that is awaited is the condition `Complete`.
    pub fn is_only_completion(&self) -> bool {
        self.condition
            .known()
            .is_some_and(|wanted| is_completion(wanted))
            && self.fields.known().is_none_or(BTreeMap::is_empty)
    }
}

fn is_completion(wanted: &str) -> bool {
    ["Complete", "Complete=True"]
        .iter()
        .any(|complete| wanted.eq_ignore_ascii_case(complete))
}

fn plain(value: &Json) -> String {
    value
        .as_str()
        .map_or_else(|| value.to_string(), str::to_owned)
}

/// The status condition of type `name`, ignoring case, or null.
pub fn condition<'o>(object: &'o Json, name: &str) -> &'o Json {
    let mut conditions = object["status"]["conditions"]
        .as_array()
        .into_iter()
        .flatten();
    conditions
        .find(|condition| plain(&condition["type"]).eq_ignore_ascii_case(name))
        .unwrap_or(&Json::Null)
}

/// Whether the status condition `name` is `True`.
pub fn is_true(object: &Json, name: &str) -> bool {
    condition(object, name)["status"] == "True"
}

fn describe(condition: &Json) -> String {
    let reason = condition["message"]
        .as_str()
        .or(condition["reason"].as_str())
        .map(|reason| format!(": {reason}"));
    format!(
        "{} is {}{}",
        plain(&condition["type"]),
        plain(&condition["status"]),
        reason.unwrap_or_default()
    )
}

/// Fails for good if `field` of the status condition `name` has this `value`.
fn fail_on(object: &Json, name: &str, field: &str, value: &str) -> Readiness {
    let found = condition(object, name);
    if found[field] == value {
        Err(NotReady::Failed(describe(found)))
    } else {
        Ok(())
    }
}

/// Requires that the `observed` generation, if any, is the object's. A status for an earlier
/// generation says nothing about this change.
fn require_current(object: &Json, observed: Option<i64>) -> Readiness {
    require(
        observed.is_none() || observed >= object["metadata"]["generation"].as_i64(),
        || "its controller has not seen the change".to_owned(),
    )
}

/// Requires the status condition `wanted`, which is `NAME` or `NAME=STATUS`.
fn require_condition(object: &Json, wanted: &str) -> Readiness {
    let (name, status) = wanted.split_once('=').unwrap_or((wanted, "True"));
    let found = condition(object, name);
    require(!found.is_null(), || format!("it has no condition {name}"))?;
    require_current(
        object,
        found["observedGeneration"]
            .as_i64()
            .or(object["status"]["observedGeneration"].as_i64()),
    )?;
    require(plain(&found["status"]).eq_ignore_ascii_case(status), || {
        describe(found)
    })
}

/// Requires that some value at `path` is `wanted`. `*` matches any value that is set.
fn require_field(object: &Json, path: &str, wanted: &str) -> Readiness {
    let steps = pattern_steps(path).unwrap_or_default();
    let found = steps.iter().fold(vec![object], |values, step| {
        values
            .into_iter()
            .flat_map(|value| below(value, step))
            .collect()
    });
    let mut found = found
        .into_iter()
        .filter(|value| !value.is_null())
        .peekable();
    let first = *found
        .peek()
        .ok_or_else(|| NotReady::Pending(format!("{path} is not set")))?;
    require(
        wanted == "*" || found.any(|value| plain(value) == wanted),
        || format!("{path} is {first}"),
    )
}

/// The children of `value` that a path step selects. `*` selects all elements of a list.
fn below<'o>(value: &'o Json, step: &str) -> Vec<&'o Json> {
    match (value, step) {
        (Json::Array(elements), "*") => elements.iter().collect(),
        (Json::Array(elements), _) => step
            .parse()
            .ok()
            .and_then(|index: usize| elements.get(index))
            .into_iter()
            .collect(),
        _ => vec![&value[step]],
    }
}

/// Checks whether a workload's rollout has finished, like `kubectl rollout status`.
fn rollout(object: &Json) -> Readiness {
    let spec = &object["spec"];
    let status = &object["status"];
    let count = |field: &str| status[field].as_i64().unwrap_or(0);
    let reaches = |field, wanted, state| {
        require(count(field) >= wanted, || {
            format!("{} of {wanted} pods are {state}", count(field))
        })
    };
    let replicas = spec["replicas"].as_i64().unwrap_or(1);

    if spec["updateStrategy"]["type"] == "OnDelete" {
        return Err(NotReady::Failed(
            "the update strategy OnDelete has no rollout".to_owned(),
        ));
    }
    require_current(object, Some(count("observedGeneration")))?;

    match object["kind"].as_str() {
        Some("DaemonSet") => {
            reaches(
                "updatedNumberScheduled",
                count("desiredNumberScheduled"),
                "updated",
            )?;
            reaches(
                "numberAvailable",
                count("desiredNumberScheduled"),
                "available",
            )
        }
        Some("StatefulSet") => {
            let partition = spec["updateStrategy"]["rollingUpdate"]["partition"]
                .as_i64()
                .unwrap_or(0);
            reaches(
                "updatedReplicas",
                replicas.saturating_sub(partition),
                "updated",
            )?;
            reaches("readyReplicas", replicas, "ready")
        }
        _ => {
            fail_on(object, "Progressing", "reason", "ProgressDeadlineExceeded")?;
            reaches(
                "updatedReplicas",
                replicas.max(count("replicas")),
                "updated",
            )?;
            reaches("availableReplicas", count("updatedReplicas"), "available")
        }
    }
}
