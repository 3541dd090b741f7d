//! The order of kinds. Objects refer to each other by name, so the specification usually has no
//! dependencies between them.

use pravo_sdk::schema::ResourceFeatures;

/// Every kind that is not listed, which mostly means custom resources.
const OTHERS: &[&str] = &["*"];

const NAMESPACES: &[&str] = &["Namespace/v1"];
const DEFINITIONS: &[&str] = &["CustomResourceDefinition/apiextensions.k8s.io"];

/// What admission control consults when later objects are created.
const POLICIES: &[&str] = &[
    "IngressClass/networking.k8s.io",
    "LimitRange/v1",
    "NetworkPolicy/networking.k8s.io",
    "PodDisruptionBudget/policy",
    "PriorityClass/scheduling.k8s.io",
    "ResourceQuota/v1",
    "RuntimeClass/node.k8s.io",
    "StorageClass/storage.k8s.io",
    "CSIDriver/storage.k8s.io",
];

/// The cluster deletes a token whose account does not exist, and checks a binding against its role.
const ACCOUNTS: &[&str] = &[
    "ServiceAccount/v1",
    "ClusterRole/rbac.authorization.k8s.io",
    "Role/rbac.authorization.k8s.io",
    "PersistentVolume/v1",
];

/// What Pods read, mount or need permission from. A Pod gets variables only for the Services that
/// exist when it starts.
const CONFIGURATION: &[&str] = &[
    "ClusterRoleBinding/rbac.authorization.k8s.io",
    "ConfigMap/v1",
    "PersistentVolumeClaim/v1",
    "RoleBinding/rbac.authorization.k8s.io",
    "Secret/v1",
    "Service/v1",
];

const WORKLOADS: &[&str] = &[
    "CronJob/batch",
    "DaemonSet/apps",
    "Deployment/apps",
    "Job/batch",
    "Pod/v1",
    "ReplicaSet/apps",
    "ReplicationController/v1",
    "StatefulSet/apps",
];

/// These make requests fail as long as the workload behind them is not running.
const EXTENSIONS: &[&str] = &[
    "APIService/apiregistration.k8s.io",
    "MutatingWebhookConfiguration/admissionregistration.k8s.io",
    "ValidatingWebhookConfiguration/admissionregistration.k8s.io",
];

pub fn declare(features: &mut ResourceFeatures) {
    features.order_by = vec!["manifest.kind".to_owned(), "manifest.apiVersion".to_owned()];
    // As in Helm, custom resources come last, so that their operator's webhooks see them.
    features.apply_order = stages(&[
        &[NAMESPACES, DEFINITIONS].concat(),
        POLICIES,
        ACCOUNTS,
        CONFIGURATION,
        WORKLOADS,
        EXTENSIONS,
        OTHERS,
    ]);
    // Custom resources and their definitions go first, while their operator can still remove their
    // finalizers.
    features.delete_order = stages(&[
        OTHERS,
        DEFINITIONS,
        EXTENSIONS,
        WORKLOADS,
        CONFIGURATION,
        ACCOUNTS,
        POLICIES,
        NAMESPACES,
    ]);
    features.waits = Some("wait".into());
}

fn stages(stages: &[&[&str]]) -> Vec<Vec<String>> {
    stages
        .iter()
        .map(|kinds| kinds.iter().map(|kind| (*kind).to_owned()).collect())
        .collect()
}
