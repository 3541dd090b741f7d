//! Kubernetes. The key of an object is `kubernetes:GROUP/KIND/NAMESPACE/NAME`, in these providers
//! and in the bundled one.

use pravo_model::schema::Relation::{
    Alters, Contains, GlobalId, Identity, Inside, Keeps, Owner, UnlistedContents,
};

use super::Rows;

/// The row for the types that manage objects of one `GROUP/KIND`.
macro_rules! typed {
    ($types:literal, $kind:literal) => {
        (
            $types,
            &[
                (
                    Identity,
                    concat!(
                        "kubernetes:",
                        $kind,
                        "/{metadata.namespace?}/{metadata.name}"
                    ),
                ),
                (GlobalId, "kubernetes:{metadata.uid}"),
                (Inside, "kubernetes:/Namespace//{metadata.namespace}"),
                (Owner, r"{metadata.annotations.pravo\.dev/owner}"),
            ],
        )
    };
}

pub(crate) const KUBERNETES: Rows = &[
    typed!(
        "kubernetes_api_service*",
        "apiregistration.k8s.io/APIService"
    ),
    typed!(
        "kubernetes_certificate_signing_request*",
        "certificates.k8s.io/CertificateSigningRequest"
    ),
    typed!(
        "kubernetes_cluster_role kubernetes_cluster_role_v1",
        "rbac.authorization.k8s.io/ClusterRole"
    ),
    typed!(
        "kubernetes_cluster_role_binding*",
        "rbac.authorization.k8s.io/ClusterRoleBinding"
    ),
    typed!(
        "kubernetes_config_map kubernetes_config_map_v1",
        "/ConfigMap"
    ),
    typed!("kubernetes_cron_job*", "batch/CronJob"),
    typed!("kubernetes_csi_driver*", "storage.k8s.io/CSIDriver"),
    typed!(
        "kubernetes_daemonset kubernetes_daemon_set_v1",
        "apps/DaemonSet"
    ),
    typed!("kubernetes_deployment*", "apps/Deployment"),
    typed!(
        "kubernetes_endpoint_slice_v1",
        "discovery.k8s.io/EndpointSlice"
    ),
    typed!("kubernetes_endpoints*", "/Endpoints"),
    typed!(
        "kubernetes_horizontal_pod_autoscaler*",
        "autoscaling/HorizontalPodAutoscaler"
    ),
    typed!(
        "kubernetes_ingress kubernetes_ingress_v1",
        "networking.k8s.io/Ingress"
    ),
    typed!(
        "kubernetes_ingress_class*",
        "networking.k8s.io/IngressClass"
    ),
    typed!("kubernetes_job*", "batch/Job"),
    typed!("kubernetes_limit_range*", "/LimitRange"),
    typed!(
        "kubernetes_mutating_webhook_configuration*",
        "admissionregistration.k8s.io/MutatingWebhookConfiguration"
    ),
    typed!("kubernetes_namespace*", "/Namespace"),
    typed!(
        "kubernetes_network_policy*",
        "networking.k8s.io/NetworkPolicy"
    ),
    typed!(
        "kubernetes_persistent_volume kubernetes_persistent_volume_v1",
        "/PersistentVolume"
    ),
    typed!(
        "kubernetes_persistent_volume_claim*",
        "/PersistentVolumeClaim"
    ),
    typed!("kubernetes_pod kubernetes_pod_v1", "/Pod"),
    typed!(
        "kubernetes_pod_disruption_budget*",
        "policy/PodDisruptionBudget"
    ),
    typed!(
        "kubernetes_priority_class*",
        "scheduling.k8s.io/PriorityClass"
    ),
    typed!(
        "kubernetes_replication_controller*",
        "/ReplicationController"
    ),
    typed!("kubernetes_resource_quota*", "/ResourceQuota"),
    typed!(
        "kubernetes_role kubernetes_role_v1",
        "rbac.authorization.k8s.io/Role"
    ),
    typed!(
        "kubernetes_role_binding*",
        "rbac.authorization.k8s.io/RoleBinding"
    ),
    typed!("kubernetes_runtime_class_v1", "node.k8s.io/RuntimeClass"),
    typed!("kubernetes_secret kubernetes_secret_v1", "/Secret"),
    typed!("kubernetes_service kubernetes_service_v1", "/Service"),
    typed!(
        "kubernetes_service_account* kubernetes_default_service_account*",
        "/ServiceAccount"
    ),
    typed!("kubernetes_stateful_set*", "apps/StatefulSet"),
    typed!("kubernetes_storage_class*", "storage.k8s.io/StorageClass"),
    typed!(
        "kubernetes_validating_webhook_configuration*",
        "admissionregistration.k8s.io/ValidatingWebhookConfiguration"
    ),
    (
        "kubernetes_namespace*",
        &[(UnlistedContents, "{metadata.name}")],
    ),
    // An import has only the object, and a plan may know only the manifest.
    (
        "kubernetes_manifest",
        &[
            (
                Identity,
                "kubernetes:{object.apiVersion:parent}/{object.kind}/{object.metadata.namespace?}/{object.metadata.name}",
            ),
            (Inside, "kubernetes:/Namespace//{object.metadata.namespace}"),
            (
                Contains,
                "kubernetes:{object.spec.group}/{object.spec.names.kind}/{object.kind=CustomResourceDefinition}",
            ),
            (GlobalId, "kubernetes:{object.metadata.uid}"),
            (Owner, r"{object.metadata.annotations.pravo\.dev/owner}"),
            (UnlistedContents, "{object.kind=Namespace}"),
            (UnlistedContents, "{object.kind=CustomResourceDefinition}"),
        ],
    ),
    (
        "kubernetes_manifest",
        &[
            (
                Identity,
                "kubernetes:{manifest.apiVersion:parent}/{manifest.kind}/{manifest.metadata.namespace?}/{manifest.metadata.name}",
            ),
            (
                Inside,
                "kubernetes:/Namespace//{manifest.metadata.namespace}",
            ),
            (
                Contains,
                "kubernetes:{manifest.spec.group}/{manifest.spec.names.kind}/{manifest.kind=CustomResourceDefinition}",
            ),
        ],
    ),
    // These manage some fields of an object.
    (
        "kubernetes_annotations kubernetes_labels kubernetes_env",
        &[
            (
                Inside,
                "kubernetes:{api_version:parent}/{kind}/{metadata.namespace?}/{metadata.name}",
            ),
            (
                Alters,
                "kubernetes:{api_version:parent}/{kind}/{metadata.namespace?}/{metadata.name}",
            ),
        ],
    ),
    (
        "kubernetes_config_map_v1_data",
        &[
            (
                Inside,
                "kubernetes:/ConfigMap/{metadata.namespace}/{metadata.name}",
            ),
            (
                Alters,
                "kubernetes:/ConfigMap/{metadata.namespace}/{metadata.name}",
            ),
        ],
    ),
    (
        "kubernetes_secret_v1_data",
        &[
            (
                Inside,
                "kubernetes:/Secret/{metadata.namespace}/{metadata.name}",
            ),
            (
                Alters,
                "kubernetes:/Secret/{metadata.namespace}/{metadata.name}",
            ),
        ],
    ),
];

pub(crate) const KUBECTL: Rows = &[(
    "kubectl_manifest",
    &[
        (
            Identity,
            "kubernetes:{api_version:parent}/{kind}/{namespace?}/{name}",
        ),
        (GlobalId, "kubernetes:{uid}"),
        (Inside, "kubernetes:/Namespace//{namespace}"),
        (Keeps, "{apply_only=true}"),
        (UnlistedContents, "{kind=Namespace}"),
        (UnlistedContents, "{kind=CustomResourceDefinition}"),
    ],
)];

pub(crate) const HELM: Rows = &[(
    "helm_release",
    &[
        (Identity, "helm release:{namespace}/{name}"),
        (Inside, "kubernetes:/Namespace//{namespace}"),
    ],
)];
