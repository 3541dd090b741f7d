//! `kubernetes_object`, whose schema says little because its manifest is dynamic. Its identity has
//! to be the real one, since the engine moves, orders and deletes objects by it.

use pravo_diag::Diagnostic;
use pravo_model::contract::shape::part;
use pravo_model::schema::ProviderSchema;
use pravo_model::{Path, PathStep, Value};

use super::changes::ReplacementRules;
use super::made_up::Seed;
use super::object::MockType;
use super::settings::{fields, invalid, merge};

/// The built-in kinds that have no namespace.
const CLUSTER_SCOPED: [&str; 20] = [
    "APIService",
    "CSIDriver",
    "CSINode",
    "CertificateSigningRequest",
    "ClusterRole",
    "ClusterRoleBinding",
    "CustomResourceDefinition",
    "FlowSchema",
    "IngressClass",
    "MutatingWebhookConfiguration",
    "Namespace",
    "Node",
    "PersistentVolume",
    "PriorityClass",
    "PriorityLevelConfiguration",
    "RuntimeClass",
    "StorageClass",
    "ValidatingAdmissionPolicy",
    "ValidatingAdmissionPolicyBinding",
    "ValidatingWebhookConfiguration",
];

/// The kinds whose deletion loses data. The provider assumes that an unknown name of theirs stays
/// the same.
const HOLD_DATA: [&str; 4] = [
    "Namespace",
    "PersistentVolume",
    "PersistentVolumeClaim",
    "CustomResourceDefinition.apiextensions.k8s.io",
];

pub(super) fn is_object(schema: &ProviderSchema, type_name: &str) -> bool {
    type_name == "kubernetes_object"
        && schema
            .features(type_name)
            .is_some_and(|features| features.identifies_objects)
}

/// Refuses an override's `values` unless it has only the struct `object`.
pub(super) fn check_values(values: &Value, place: &Path) -> Result<(), Diagnostic> {
    match fields(values, place)?
        .into_iter()
        .find(|(name, value, _)| *name != "object" || value.as_map().is_none())
    {
        Some((.., place)) => Err(invalid(
            &place,
            "only fields of `object` can be given, because everything else follows from the \
             manifest",
        )),
        None => Ok(()),
    }
}

/// The value at a dotted path.
fn field<'v>(value: &'v Value, path: &str) -> &'v Value {
    path.split('.').fold(value, part)
}

/// The string at a dotted path, unless it is missing or empty.
fn text<'v>(value: &'v Value, path: &str) -> Option<&'v str> {
    field(value, path).as_str().filter(|text| !text.is_empty())
}

/// The API group in a manifest's `apiVersion`. It is empty for the core group.
fn group(manifest: &Value) -> Option<&str> {
    Some(
        text(manifest, "apiVersion")?
            .split_once('/')
            .map_or("", |(group, _)| group),
    )
}

/// The manifest's kind and API group, as `Kind[.group]`.
fn qualified_kind(manifest: &Value) -> Option<String> {
    let kind = text(manifest, "kind")?;
    let group = group(manifest)?;
    Some(if group.is_empty() {
        kind.to_owned()
    } else {
        format!("{kind}.{group}")
    })
}

fn has_namespace(manifest: &Value) -> bool {
    let is_built_in =
        group(manifest).is_some_and(|group| !group.contains('.') || group.ends_with(".k8s.io"));
    !is_built_in || text(manifest, "kind").is_none_or(|kind| !CLUSTER_SCOPED.contains(&kind))
}

/// The first field that a manifest needs but lacks.
pub(super) fn missing_field(config: &Value) -> Option<&'static str> {
    let manifest = config.attribute("manifest");
    ["apiVersion", "kind", "metadata.name"]
        .into_iter()
        .find(|path| !field(manifest, path).is_unknown() && text(manifest, path).is_none())
}

/// The pattern for the IDs of the objects that are deleted with this one.
fn contents(manifest: &Value) -> Option<String> {
    match qualified_kind(manifest)?.as_str() {
        "Namespace" => Some(format!("*/{}/*", text(manifest, "metadata.name")?)),
        "CustomResourceDefinition.apiextensions.k8s.io" => Some(format!(
            "{}.{}/*",
            text(manifest, "spec.names.kind")?,
            text(manifest, "spec.group")?
        )),
        _ => None,
    }
}

/// Whether a deletion leaves the object in place: `keep` decides, or else Helm's annotation.
pub(super) fn is_kept(object: &Value) -> bool {
    let policy = field(object, "manifest.metadata.annotations")
        .attribute("helm.sh/resource-policy")
        .as_str();
    object
        .attribute("keep")
        .as_bool()
        .unwrap_or_else(|| policy.is_some_and(|policy| policy.trim().eq_ignore_ascii_case("keep")))
}

/// Adds the computed attributes `id`, `object` and `contains` to `config`. `seed` is `None` in a
/// plan.
///
/// The namespace comes from the manifest, the existing object or the provider, in that order.
/// `object` is the manifest merged over the test's values and the made-up metadata. `contains` is
/// the pattern for the IDs that are deleted with this object, or null.
pub(super) fn complete(
    mock: &MockType<'_>,
    prior: &Value,
    config: &Value,
    seed: Option<Seed>,
) -> Value {
    let manifest = config.attribute("manifest");
    let namespaces = [
        (manifest, "metadata.namespace"),
        (prior, "object.metadata.namespace"),
        (mock.provider, "namespace"),
    ];
    let namespace = has_namespace(manifest).then(|| {
        namespaces
            .into_iter()
            .find_map(|(value, path)| text(value, path))
            .unwrap_or("default")
    });

    // An existing object keeps its ID. A new one gets `Kind[.group]/[namespace/]name`.
    let id = match (
        prior.attribute("id"),
        qualified_kind(manifest),
        text(manifest, "metadata.name"),
    ) {
        (id @ Value::String(_), ..) => id.clone(),
        (_, Some(kind), Some(name)) if !field(manifest, "metadata.namespace").is_unknown() => {
            [Some(kind.as_str()), namespace, Some(name)]
                .into_iter()
                .flatten()
                .collect::<Vec<_>>()
                .join("/")
                .into()
        }
        _ => Value::Unknown,
    };

    // `object` stays unknown in the plan of a create, unless the test has set `known`.
    let mut object = Value::Unknown;
    if manifest.is_wholly_known() && (seed.is_some() || !prior.is_null() || mock.is_known()) {
        let uid = text(prior, "object.metadata.uid")
            .map(Value::from)
            .or_else(|| Some(seed?.uuid().into()))
            .unwrap_or(Value::Unknown);
        let metadata = Value::object(
            namespace
                .map(|namespace| ("namespace", namespace.into()))
                .into_iter()
                .chain([("uid", uid)]),
        );
        object = Value::object([("metadata", metadata)]);
        merge(&mut object, mock.given.values.attribute("object"));
        merge(&mut object, manifest);
    }

    let mut entries = config.as_map().cloned().unwrap_or_default();
    entries.extend([
        ("id".into(), id),
        ("object".into(), object),
        (
            "contains".into(),
            contents(manifest).map_or(Value::Null, Value::from),
        ),
    ]);
    Value::Map(entries)
}

/// The paths of the fields in which the configured manifest names, or may name, another object than
/// `prior`. Such a change is a replacement.
///
/// An unknown namespace counts as unchanged. Another unknown field counts as changed, unless the
/// whole manifest is unknown or a replacement would lose data. Of `apiVersion`, only the group
/// matters.
pub(super) fn renamed(prior: &Value, config: &Value) -> Vec<Path> {
    let old = prior.attribute("object");
    let new = config.attribute("manifest");
    let holds_data = qualified_kind(old).is_some_and(|kind| HOLD_DATA.contains(&kind.as_str()));
    let differs = |path: &&str| match (*path, text(new, path)) {
        ("metadata.namespace", namespace) => {
            has_namespace(old)
                && namespace.is_some_and(|namespace| Some(namespace) != text(old, path))
        }
        (_, None) => !new.is_unknown() && !holds_data,
        ("apiVersion", _) => group(old) != group(new),
        (_, name) => name != text(old, path),
    };
    let to_path = |path: &str| {
        path.split('.')
            .fold(Path::attribute("manifest"), |path, key| {
                path.then(PathStep::Key(key.into()))
            })
    };
    ["apiVersion", "kind", "metadata.name", "metadata.namespace"]
        .into_iter()
        .filter(differs)
        .map(to_path)
        .collect()
}

/// Adds to `rules` which fields the API server can change in place, and which it cannot, for the
/// common built-in kinds.
///
/// A field that neither list covers stays uncertain. All of `apiVersion`, `kind` and `metadata` are
/// listed as updates, because [`renamed`] decides when they name another object.
pub(super) fn add_rules(rules: &mut ReplacementRules, prior: &Value, config: &Value) {
    const CONTENT: &[&str] = &["data", "binaryData", "stringData", "immutable"];
    let manifest = prior.attribute("manifest");
    let is_immutable = manifest.attribute("immutable").as_bool() == Some(true);
    let (replaces, updates): (&[&str], &[&str]) = match qualified_kind(manifest)
        .unwrap_or_default()
        .as_str()
    {
        // The provider cannot check an unknown manifest, and plans an update.
        _ if config.attribute("manifest").is_unknown() => (&[], &[]),
        "ConfigMap" | "Secret" if is_immutable => (
            &["data", "binaryData", "stringData", "immutable", "type"],
            &[],
        ),
        "ConfigMap" | "Secret" => (&["type"], CONTENT),
        "Deployment.apps" | "DaemonSet.apps" | "ReplicaSet.apps" => (&["spec.selector"], &["spec"]),
        "StatefulSet.apps" => (
            &[
                "spec.selector",
                "spec.serviceName",
                "spec.podManagementPolicy",
                "spec.volumeClaimTemplates",
            ],
            &[
                "spec.replicas",
                "spec.template",
                "spec.updateStrategy",
                "spec.minReadySeconds",
                "spec.persistentVolumeClaimRetentionPolicy",
            ],
        ),
        "Job.batch" => (
            &["spec.selector", "spec.template", "spec.completionMode"],
            &[
                "spec.parallelism",
                "spec.suspend",
                "spec.activeDeadlineSeconds",
                "spec.ttlSecondsAfterFinished",
            ],
        ),
        "Service" => (
            &[],
            &[
                "spec.ports",
                "spec.selector",
                "spec.type",
                "spec.sessionAffinity",
                "spec.externalTrafficPolicy",
            ],
        ),
        "ServiceAccount" => (
            &[],
            &[
                "secrets",
                "imagePullSecrets",
                "automountServiceAccountToken",
            ],
        ),
        "Role.rbac.authorization.k8s.io" | "ClusterRole.rbac.authorization.k8s.io" => {
            (&[], &["rules", "aggregationRule"])
        }
        "RoleBinding.rbac.authorization.k8s.io"
        | "ClusterRoleBinding.rbac.authorization.k8s.io" => (&["roleRef"], &["subjects"]),
        "CronJob.batch"
        | "HorizontalPodAutoscaler.autoscaling"
        | "Ingress.networking.k8s.io"
        | "LimitRange"
        | "NetworkPolicy.networking.k8s.io"
        | "PodDisruptionBudget.policy" => (&[], &["spec"]),
        _ => (&[], &[]),
    };

    let in_manifest = |name: &&str| format!("manifest.{name}");
    rules.replaces.extend(replaces.iter().map(in_manifest));
    rules.updates.extend(
        updates
            .iter()
            .chain(&["apiVersion", "kind", "metadata"])
            .map(in_manifest),
    );

    // The attributes outside the manifest never force a replacement.
    rules.updates.extend(
        prior
            .as_map()
            .into_iter()
            .flat_map(|entries| entries.keys())
            .filter(|name| *name != "manifest")
            .map(ToString::to_string),
    );
}
