//! Recognises the common defaults of built-in kinds. A client that does not use server-side apply
//! owns them as if it had set them.

use serde_json::Value as Json;

use super::set::FieldSet;
use super::step;
use crate::kind::is_built_in;

const CONTAINERS: &[&str] = &["containers", "initContainers"];
const PROBES: &[&str] = &["livenessProbe", "readinessProbe", "startupProbe"];

/// Fields with their defaults as JSON.
type Defaults = &'static [(&'static str, &'static str)];

/// The names of the enclosing field, and the defaults in it. The object itself has the name `""`.
const CONSTANTS: [(&[&str], Defaults); 19] = [
    (
        &[""],
        &[
            ("type", r#""Opaque""#),
            ("reclaimPolicy", r#""Delete""#),
            ("volumeBindingMode", r#""Immediate""#),
        ],
    ),
    (
        &["", "spec"],
        &[("preemptionPolicy", r#""PreemptLowerPriority""#)],
    ),
    // Workloads.
    (
        &["spec"],
        &[
            ("replicas", "1"),
            ("revisionHistoryLimit", "10"),
            ("progressDeadlineSeconds", "600"),
            ("podManagementPolicy", r#""OrderedReady""#),
            ("minReplicas", "1"),
        ],
    ),
    (
        &["strategy", "updateStrategy"],
        &[("type", r#""RollingUpdate""#)],
    ),
    (
        &["persistentVolumeClaimRetentionPolicy"],
        &[
            ("whenDeleted", r#""Retain""#),
            ("whenScaled", r#""Retain""#),
        ],
    ),
    // Jobs.
    (
        &["spec"],
        &[
            ("backoffLimit", "6"),
            ("completions", "1"),
            ("parallelism", "1"),
            ("completionMode", r#""NonIndexed""#),
            ("manualSelector", "false"),
            ("podReplacementPolicy", r#""TerminatingOrFailed""#),
            ("suspend", "false"),
            ("concurrencyPolicy", r#""Allow""#),
            ("successfulJobsHistoryLimit", "3"),
            ("failedJobsHistoryLimit", "1"),
        ],
    ),
    // Pods.
    (
        &["spec"],
        &[
            ("dnsPolicy", r#""ClusterFirst""#),
            ("restartPolicy", r#""Always""#),
            ("schedulerName", r#""default-scheduler""#),
            ("securityContext", "{}"),
            ("terminationGracePeriodSeconds", "30"),
            ("enableServiceLinks", "true"),
        ],
    ),
    (
        CONTAINERS,
        &[
            ("resources", "{}"),
            ("terminationMessagePath", r#""/dev/termination-log""#),
            ("terminationMessagePolicy", r#""File""#),
        ],
    ),
    (
        PROBES,
        &[
            ("failureThreshold", "3"),
            ("periodSeconds", "10"),
            ("successThreshold", "1"),
            ("timeoutSeconds", "1"),
        ],
    ),
    (&["httpGet"], &[("scheme", r#""HTTP""#)]),
    (&["ports"], &[("protocol", r#""TCP""#)]),
    (
        &["configMap", "secret", "projected", "downwardAPI"],
        &[("defaultMode", "420")],
    ),
    (&["hostPath"], &[("type", r#""""#)]),
    // Services.
    (
        &["spec"],
        &[
            ("type", r#""ClusterIP""#),
            ("sessionAffinity", r#""None""#),
            ("internalTrafficPolicy", r#""Cluster""#),
            ("externalTrafficPolicy", r#""Cluster""#),
            ("allocateLoadBalancerNodePorts", "true"),
        ],
    ),
    (&["spec"], &[("volumeMode", r#""Filesystem""#)]),
    (&["conversion"], &[("strategy", r#""None""#)]),
    (
        &["webhooks"],
        &[
            ("failurePolicy", r#""Fail""#),
            ("matchPolicy", r#""Equivalent""#),
            ("reinvocationPolicy", r#""Never""#),
        ],
    ),
    (
        &["webhooks"],
        &[
            ("namespaceSelector", "{}"),
            ("objectSelector", "{}"),
            ("timeoutSeconds", "10"),
        ],
    ),
    (&["service"], &[("port", "443")]),
];

/// A set without the fields that have their default, or a value that the cluster allocates.
pub fn strip(fields: &FieldSet, live: &Json) -> FieldSet {
    fields.filter(|path, node| {
        node.children().next().is_none() && !is_default(live, path) && !is_allocated(live, path)
    })
}

/// Whether the field at `path` in `live` has its well-known default. Always false for custom kinds.
pub fn is_default(live: &Json, path: &[impl AsRef<str>]) -> bool {
    let Some((within, name, parent)) = locate(live, path) else {
        return false;
    };
    let value = &parent[name];
    match (within, name) {
        ("containers" | "initContainers", "imagePullPolicy") => {
            value == pull_policy(parent["image"].as_str().unwrap_or_default())
        }
        ("ports", "targetPort") => *value == parent["port"],
        ("spec", "serviceAccount") => *value == parent["serviceAccountName"],
        ("labels", "kubernetes.io/metadata.name") => live["kind"] == "Namespace",
        ("names", "listKind") => {
            value.as_str().and_then(|list| list.strip_suffix("List")) == parent["kind"].as_str()
        }
        ("names", "singular") => {
            value.as_str() == parent["kind"].as_str().map(str::to_lowercase).as_deref()
        }
        ("rollingUpdate", "maxSurge") if live["kind"] == "DaemonSet" => value == 0,
        ("rollingUpdate", "maxUnavailable") if live["kind"] != "Deployment" => value == 1,
        ("rollingUpdate", "maxSurge" | "maxUnavailable") => value == "25%",
        ("rollingUpdate", "partition") => value == 0,
        _ => {
            let mut constants = CONSTANTS
                .iter()
                .filter(|(places, _)| places.contains(&within))
                .flat_map(|(_, constants)| *constants);
            constants.any(|(field, default)| {
                *field == name
                    && serde_json::from_str::<Json>(default).is_ok_and(|default| default == *value)
            })
        }
    }
}

/// Whether the field at `path` holds an address, a port or a volume that the cluster allocates.
fn is_allocated(live: &Json, path: &[&str]) -> bool {
    match locate(live, path) {
        Some(("spec", "clusterIP", spec)) => spec["clusterIP"] != "None",
        Some(
            ("spec", "clusterIPs" | "healthCheckNodePort" | "volumeName", _)
            | ("ports", "nodePort", _),
        ) => true,
        _ => false,
    }
}

/// For a field of a built-in kind: the name of the enclosing field, its own name, and the struct
/// that has it.
fn locate<'a>(live: &'a Json, path: &'a [impl AsRef<str>]) -> Option<(&'a str, &'a str, &'a Json)> {
    let (last, above) = path.split_last()?;
    if !live["apiVersion"].as_str().is_some_and(is_built_in) {
        return None;
    }
    let within = above
        .iter()
        .rev()
        .find_map(|step| step::name(step.as_ref()))
        .unwrap_or_default();
    Some((
        within,
        step::name(last.as_ref())?,
        step::follow(live, above),
    ))
}

/// The default `imagePullPolicy` for an image reference.
fn pull_policy(image: &str) -> &'static str {
    let (name, digest) = image.split_once('@').unwrap_or((image, ""));
    match name
        .rsplit('/')
        .next()
        .and_then(|last| last.split_once(':'))
    {
        Some((_, "latest")) => "Always",
        None if digest.is_empty() => "Always",
        _ => "IfNotPresent",
    }
}
