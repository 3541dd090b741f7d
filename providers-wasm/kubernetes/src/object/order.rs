//! The order of kinds. Objects refer to each other by name, so the specification usually has no dependencies between them.

/// Every kind that is not listed, which mostly means custom resources.
const OTHERS: &[&str] = &["*"];

const NAMESPACES: &[&str] = &["Namespace"];
const DEFINITIONS: &[&str] = &["CustomResourceDefinition.apiextensions.k8s.io"];

/// What admission control consults when later objects are created.
const POLICIES: &[&str] = &[
    "IngressClass.networking.k8s.io",
    "LimitRange",
    "NetworkPolicy.networking.k8s.io",
    "PodDisruptionBudget.policy",
    "PriorityClass.scheduling.k8s.io",
    "ResourceQuota",
    "RuntimeClass.node.k8s.io",
    "StorageClass.storage.k8s.io",
    "CSIDriver.storage.k8s.io",
];

/// The cluster deletes a token whose account does not exist, and checks a binding against its role.
const ACCOUNTS: &[&str] = &["ServiceAccount", "ClusterRole.rbac.authorization.k8s.io", "Role.rbac.authorization.k8s.io", "PersistentVolume"];

/// What Pods read, mount or need permission from. A Pod gets variables only for the Services that exist when it starts.
const CONFIGURATION: &[&str] = &[
    "ClusterRoleBinding.rbac.authorization.k8s.io",
    "ConfigMap",
    "PersistentVolumeClaim",
    "RoleBinding.rbac.authorization.k8s.io",
    "Secret",
    "Service",
];

const WORKLOADS: &[&str] =
    &["CronJob.batch", "DaemonSet.apps", "Deployment.apps", "Job.batch", "Pod", "ReplicaSet.apps", "ReplicationController", "StatefulSet.apps"];

/// These make requests fail as long as the workload behind them is not running.
const EXTENSIONS: &[&str] = &[
    "APIService.apiregistration.k8s.io",
    "MutatingWebhookConfiguration.admissionregistration.k8s.io",
    "ValidatingWebhookConfiguration.admissionregistration.k8s.io",
];

/// As in Helm, custom resources come last, so that their operator's webhooks see them.
pub fn for_apply() -> Vec<Vec<String>> {
    stages(&[&[NAMESPACES, DEFINITIONS].concat(), POLICIES, ACCOUNTS, CONFIGURATION, WORKLOADS, EXTENSIONS, OTHERS])
}

/// Custom resources and their definitions go first, while their operator can still remove their finalizers.
pub fn for_delete() -> Vec<Vec<String>> {
    stages(&[OTHERS, DEFINITIONS, EXTENSIONS, WORKLOADS, CONFIGURATION, ACCOUNTS, POLICIES, NAMESPACES])
}

fn stages(stages: &[&[&str]]) -> Vec<Vec<String>> {
    stages.iter().map(|kinds| kinds.iter().map(|kind| (*kind).to_owned()).collect()).collect()
}
