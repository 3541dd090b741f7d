//! The three kinds of providers that are simulated, and their schemas.

use std::sync::{Arc, LazyLock};

use pravo_model::Type as ValueType;
use pravo_model::contract::testing::{both, computed, optional, required, schema};
use pravo_model::schema::{
    Attribute, ProviderSchema, Relation, ResourceFeatures, ResourceSchema, SCHEMA_FORMAT,
};

use super::kubernetes;
use crate::cloud::types::Type;

pub const PACKAGE: &str = "pravo.dev/providers/test/cloud";

/// What the provider of a history behaves like.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Profile {
    /// A component that asks the engine for nothing special.
    #[default]
    Component,
    /// One of Terraform's providers, in a project of `.tf` files.
    Terraform,
    Kubernetes,
}

impl Profile {
    pub const ALL: [Self; 3] = [Self::Component, Self::Terraform, Self::Kubernetes];

    pub fn types(self) -> &'static [Type] {
        use Type::*;
        match self {
            Self::Component => &[Database, Entry, File, Network, Key, Cluster, Alarm],
            Self::Terraform => &[Database, Entry, Network, Grant, Role, Membership, Alarm],
            Self::Kubernetes => &[Manifest, Alarm],
        }
    }

    pub fn schema(self) -> Arc<ProviderSchema> {
        static SCHEMAS: LazyLock<[Arc<ProviderSchema>; 3]> =
            LazyLock::new(|| Profile::ALL.map(provider).map(Arc::new));
        Arc::clone(&SCHEMAS[self as usize])
    }
}

fn resource(kind: Type) -> ResourceSchema {
    let text = || ValueType::String;
    // The old SDK fills in defaults without declaring them as computed.
    let tier = if kind.is_legacy() { optional } else { both };
    let block = schema([
        ("name", required(text())),
        ("parent", optional(text())),
        ("size", required(ValueType::Number)),
        ("note", optional(text())),
        ("password", sensitive(optional(text()))),
        ("tier", tier(text())),
        ("id", computed(text())),
        ("place", computed(text())),
        ("token", sensitive(computed(text()))),
    ]);
    let mut resource = ResourceSchema {
        block,
        ..ResourceSchema::default()
    };
    match kind {
        Type::File => resource.identity = vec!["name".to_owned()],
        Type::Role => {
            let members = computed(ValueType::List(text().into()));
            resource.block.attributes.insert("members".into(), members);
        }
        Type::Manifest => kubernetes::declare(&mut resource),
        _ => {}
    }
    resource
}

fn features(kind: Type) -> ResourceFeatures {
    let mut features = ResourceFeatures::default();
    let relations = &mut features.relations;
    match kind {
        Type::Manifest => return kubernetes::features(),
        Type::Alarm => return features,
        Type::Cluster => relations.add(Relation::Serves, "{id}"),
        Type::Grant => relations.add(Relation::Overlaps, "grants:{parent}"),
        Type::Membership => relations.add(Relation::Alters, "cloud:{parent}"),
        _ => {}
    }
    let identity = if kind.name_is_id() {
        "cloud:{name}"
    } else {
        "cloud:{id}"
    };
    relations.add(Relation::Identity, identity);
    relations.add(Relation::Inside, "cloud:{parent}");
    features
}

fn sensitive(attribute: Attribute) -> Attribute {
    Attribute {
        sensitive: true,
        ..attribute
    }
}

/// Besides the resources there are a data source `lease` and an ephemeral `session`. Both return
/// the current token of an account.
fn provider(profile: Profile) -> ProviderSchema {
    let text = || ValueType::String;
    let login = || ResourceSchema {
        block: schema([
            ("account", required(text())),
            ("token", sensitive(computed(text()))),
        ]),
        ..Default::default()
    };
    let mut provider = ProviderSchema {
        format: SCHEMA_FORMAT,
        version: "1.0.0".into(),
        provider: schema([
            ("endpoint", required(text())),
            ("profile", optional(text())),
            ("token", sensitive(optional(text()))),
        ]),
        terraform: (profile == Profile::Terraform).then(Default::default),
        resources: profile
            .types()
            .iter()
            .map(|kind| (kind.name().to_owned(), resource(*kind)))
            .collect(),
        data_sources: [("lease".to_owned(), login())].into(),
        ephemerals: [("session".to_owned(), login())].into(),
        ..ProviderSchema::default()
    };
    for kind in profile.types() {
        provider.set_features(kind.name(), features(*kind));
    }
    provider
}
