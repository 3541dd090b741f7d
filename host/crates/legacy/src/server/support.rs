//! The types that Terraform cannot manage safely, because they rely on something that pravo's
//! engine does and that the protocol has no way to ask for.

use std::collections::BTreeMap;

use pravo_model::Name;
use pravo_model::schema::{
    Attribute, AttributeKind, Block, Kind, ProviderSchema, ResourceFeatures, ResourceSchema,
};

/// A type that is not served.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unsupported {
    /// Its name.
    pub type_name: String,
    /// Continues the sentence "It cannot be served, because …".
    pub reason: String,
}

/// All types of a provider that are not served.
pub fn unsupported_types(schema: &ProviderSchema) -> Vec<Unsupported> {
    let of_kind = |kind| {
        schema.type_names(kind).into_iter().filter_map(move |name| {
            Some(Unsupported {
                type_name: name.to_owned(),
                reason: unsupported_reason(schema, kind, name)?,
            })
        })
    };
    [Kind::Resource, Kind::Data, Kind::Ephemeral]
        .into_iter()
        .flat_map(of_kind)
        .collect()
}

/// Why a type cannot be served to Terraform, or `None` if it can.
pub(super) fn unsupported_reason(
    schema: &ProviderSchema,
    kind: Kind,
    type_name: &str,
) -> Option<String> {
    let found = schema.get(kind, type_name)?;
    if let Some(name) = invalid_name(&found.block) {
        return Some(format!(
            "Terraform allows only lower-case letters, digits and _ in the name of an attribute, \
             and it has {name:?}"
        ));
    }
    let features = schema.features(type_name).cloned().unwrap_or_default();
    let need = if kind == Kind::Resource
        && let Some(need) = engine_service_needed(found, &features)
    {
        need
    } else if !found.sensitive_rules.is_empty() {
        "hide the secrets in its attributes"
    } else {
        return None;
    };
    Some(format!("it relies on pravo to {need}"))
}

/// The first thing that a resource type needs pravo's engine to do, if there is any.
fn engine_service_needed(
    schema: &ResourceSchema,
    features: &ResourceFeatures,
) -> Option<&'static str> {
    if schema.contains.is_some() || schema.prerequisite.is_some() {
        Some("check what is deleted or has to change along with an object")
    } else if features.identifies_objects || features.preexisting.is_some() {
        Some("keep a create from taking over an existing object")
    } else if features.conflicts.is_some() {
        Some("keep a change from overwriting those of others")
    } else if features.may_keep || !features.deletion_settings.is_empty() {
        Some("decide how an object is deleted")
    } else if !features.apply_order.is_empty() || !features.delete_order.is_empty() {
        Some("order its changes")
    } else if !features
        .taints_failed_create
        .unwrap_or(schema.volatile.is_empty())
    {
        Some("keep an object after a failed create, which Terraform would replace")
    } else {
        None
    }
}

/// The first name of an attribute or a block that Terraform rejects.
pub(super) fn invalid_name(block: &Block) -> Option<&Name> {
    let mut blocks = block.blocks.iter();
    invalid_attribute(&block.attributes).or_else(|| {
        blocks.find_map(|(name, nested)| {
            name_if_invalid(name).or_else(|| invalid_name(&nested.block))
        })
    })
}

fn invalid_attribute(attributes: &BTreeMap<Name, Attribute>) -> Option<&Name> {
    attributes.iter().find_map(|(name, attribute)| {
        name_if_invalid(name).or_else(|| match &attribute.kind {
            AttributeKind::Nested(_, inner) => invalid_attribute(inner),
            AttributeKind::Type(_) => None,
        })
    })
}

fn name_if_invalid(name: &Name) -> Option<&Name> {
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_';
    (!name.chars().all(is_allowed)).then_some(name)
}
