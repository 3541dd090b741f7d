//! Optional behaviour that a resource type can ask of the host.

use serde::{Deserialize, Serialize};

use super::{BlockDocs, Relations};
use crate::Name;

/// How the host moves, adopts, orders and deletes the objects of a resource type. Each feature is
/// off by default, unless it says otherwise.
// New fields go last, because earlier releases cached schemas with their fields by position.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
#[non_exhaustive]
pub struct ResourceFeatures {
    /// Whether the identity, rather than the address, says which object a resource manages. It must
    /// be a single attribute that `import` accepts.
    ///
    /// If another address has a record with the same identity and location, the host moves that
    /// record. To report that the object of a create already exists, plan its identity and add a
    /// warning at that attribute. The host then moves a record, imports the object if the operator
    /// passed `--adopt`, or turns the warning into an error.
    pub identifies_objects: bool,
    /// The configured strings that name an object, as paths with dots. If two configurations differ
    /// in one of them, they describe different objects. This is for runs that do not plan every
    /// resource, such as a destroy.
    pub named_by: Vec<String>,
    /// A volatile attribute in which a plan lists what it would take over from other writers, with
    /// a warning at the same attribute. The host turns the warning into an error unless the
    /// operator passed `--force-conflicts`.
    pub conflicts: Option<Name>,
    /// A volatile attribute that is `true` if a create has found its object instead of creating it,
    /// which a provider may do for an object that it has marked as this project's. An undo never
    /// deletes such an object. With `--adopt`, the host imports it, and drops the warnings at this
    /// attribute.
    pub preexisting: Option<Name>,
    /// A configured attribute, and the computed one that shows the same fields as the service has
    /// them. If a change has added a field to the first, undoing the object's import gives that
    /// field the value that it had in the second.
    pub mirrored: Option<(Name, Name)>,
    /// Attributes that only control how the object is deleted. A replacement or a destroy uses
    /// their current configuration instead of the recorded values.
    pub deletion_settings: Vec<Name>,
    /// Whether the plan for a deletion may return the object unchanged. The host then removes the
    /// record and leaves the object in place.
    pub may_keep: bool,
    /// Whether the host may decode a record of the current schema version itself, instead of
    /// passing it to `upgrade`. This saves time for large objects. A record that does not fit the
    /// schema is still passed to the provider.
    pub skips_upgrade: bool,
    /// The configured strings that determine the stage of an object, as paths with dots. They are
    /// joined with `/`, and the result is matched against patterns in the same way as for
    /// [`super::ResourceSchema::contains`].
    pub order_by: Vec<String>,
    /// The stages in which objects are created and updated, as patterns. `*` alone stands for every
    /// object that no other pattern matches. Dependencies take precedence.
    pub apply_order: Vec<Vec<String>>,
    /// The stages in which objects are deleted, after all creates and updates.
    pub delete_order: Vec<Vec<String>>,
    /// If this attribute is set, the apply of the object waits for something that a later stage may
    /// provide, so later stages do not wait for it.
    pub waits: Option<Name>,
    /// For a data source, see [`super::ProviderSchema::is_pure`].
    pub(super) pure: bool,
    /// See [`super::ProviderSchema::docs`].
    #[serde(skip_serializing_if = "BlockDocs::is_empty")]
    pub(super) attributes: BlockDocs,
    /// Whether the next apply replaces an object that a failed create has left. Turn it off if the
    /// service may still complete the object and fill it with data: it is then planned like any
    /// other. By default, it is on unless the type has a volatile attribute.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub taints_failed_create: Option<bool>,
    /// Whether `plan` tries a change against the service, and knows all volatile attributes only if
    /// that has succeeded. The host then takes such a plan for a create as proof that the object
    /// does not exist yet, and does not plan an update before a `--replace`. By default, it is on
    /// if the type has a volatile attribute.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plans_by_dry_run: Option<bool>,
    /// Whether the object exists only in its record, like a random name. It can then neither change
    /// outside of pravo nor affect another object, so the host does not read it to check for that.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub self_contained: bool,
    /// Whether the object is a file on the machine that runs pravo, which another checkout may
    /// lack. Every plan of a Terraform project reads it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub local_file: bool,
    /// Whether an apply calls `update` for an object that it imports without changing it, with the
    /// same value as prior and planned. The provider can then mark the object as this project's,
    /// and must change nothing else. The host keeps only the private bytes of the result.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub marks_imports: bool,
    /// Which objects are the same as this one, hold it, or change with it. Unlike the schema's
    /// `identity` and `contains`, these can cross types and providers.
    #[serde(skip_serializing_if = "Relations::is_empty")]
    pub relations: Relations,
    /// The names that earlier releases had for this type. Their records can move to it, and pass
    /// through its `upgrade` with the schema version that they have.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub former_names: Vec<String>,
    /// Whether a failed create returns or saves its object only after the service has confirmed
    /// that this very call created it. The host then records the object even if the user has chosen
    /// its identity, and the next apply replaces it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub confirms_create: bool,
    /// Whether the user sets the time limit of each change, in the block that [`super::timeouts`]
    /// describes.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub user_timeouts: bool,
    /// See [`super::ProviderSchema::import_id`].
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) import_id: Option<String>,
}

#[cfg(test)]
mod tests {
    use crate::schema::ProviderSchema;

    /// Earlier releases have left this form in `.pravo`.
    #[test]
    fn features_are_read_by_position() {
        let cached = r#"[false, [], null, null, null, [], false, true, [], [], [], null, true,
            {"name": [null, true]}]"#;
        let features: super::ResourceFeatures = serde_json::from_str(cached).unwrap();
        assert!(features.skips_upgrade && features.pure);
        assert!(features.attributes["name"].forces_replacement);
        assert_eq!(features.taints_failed_create, None);
    }

    /// Released components contain this form.
    #[test]
    fn a_pure_data_source_is_declared_apart_from_the_resource_of_the_same_name() {
        let declared = ProviderSchema {
            features: serde_json::from_str(r#"{"data.a": {"pure": true}}"#).unwrap(),
            ..ProviderSchema::default()
        };
        assert!(declared.is_pure("a") && !declared.is_pure("b"));
        assert_eq!(declared.features("a"), None);
        let mut built = ProviderSchema::default();
        built.set_pure("a");
        assert_eq!(built, declared);
    }
}
