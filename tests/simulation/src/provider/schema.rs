//! The types of the simulated provider. They have the same attributes, and differ in how the cloud
//! treats their objects.

use std::sync::{Arc, LazyLock};

use pravo_model::Type as ValueType;
use pravo_model::contract::testing::{both, computed, optional, required, schema};
use pravo_model::schema::{Attribute, ProviderSchema, ResourceSchema, SCHEMA_FORMAT};

pub const PACKAGE: &str = "pravo.dev/providers/test/cloud";

/// What the provider fills in for a `tier` that is not set.
pub const DEFAULT_TIER: &str = "standard";

/// A resource type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Type {
    /// Its name is its id, and a duplicate is rejected. It holds other objects.
    Database,
    /// Its name is its id, and a duplicate overwrites it. The schema does not say so.
    Entry,
    /// Like an entry, but the schema declares the name as its identity.
    File,
    /// The server generates its id. It holds other objects.
    Network,
    /// A credential for the account that it is named after, valid as long as it exists.
    Key,
    /// A server of its own, whose endpoint is its id.
    Cluster,
}

impl Type {
    const ALL: [Self; 6] = [
        Self::Database,
        Self::Entry,
        Self::File,
        Self::Network,
        Self::Key,
        Self::Cluster,
    ];

    pub fn named(name: &str) -> Self {
        Self::ALL
            .into_iter()
            .find(|kind| kind.name() == name)
            .expect("the type is in the schema")
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::Database => "database",
            Self::Entry => "entry",
            Self::File => "file",
            Self::Network => "network",
            Self::Key => "key",
            Self::Cluster => "cluster",
        }
    }

    pub fn name_is_id(self) -> bool {
        matches!(self, Self::Database | Self::Entry | Self::File)
    }

    pub fn can_be_parent(self) -> bool {
        matches!(self, Self::Database | Self::Network)
    }

    /// Whether provider instances are configured from it.
    pub fn configures_providers(self) -> bool {
        matches!(self, Self::Key | Self::Cluster)
    }

    /// Whether it behaves like a type of Terraform's old SDK.
    pub fn is_legacy(self) -> bool {
        matches!(self, Self::Database | Self::Entry)
    }

    fn schema(self) -> ResourceSchema {
        let text = ValueType::String;
        let block = schema([
            ("name", required(text.clone())),
            ("parent", optional(text.clone())),
            ("size", required(ValueType::Number)),
            ("note", optional(text.clone())),
            // The old SDK fills in defaults without declaring them as computed.
            (
                "tier",
                if self.is_legacy() {
                    optional(text.clone())
                } else {
                    both(text.clone())
                },
            ),
            ("id", computed(text.clone())),
            ("place", computed(text.clone())),
            ("token", sensitive(computed(text))),
        ]);
        let identity = if self == Self::File {
            vec!["name".to_owned()]
        } else {
            Vec::new()
        };
        ResourceSchema {
            block,
            identity,
            ..ResourceSchema::default()
        }
    }
}

fn sensitive(attribute: Attribute) -> Attribute {
    Attribute {
        sensitive: true,
        ..attribute
    }
}

/// Besides the resources there are a data source `lease` and an ephemeral `session`. Both return
/// the current token of an account.
pub static SCHEMA: LazyLock<Arc<ProviderSchema>> = LazyLock::new(|| {
    let text = || ValueType::String;
    let login = || ResourceSchema {
        block: schema([
            ("account", required(text())),
            ("token", sensitive(computed(text()))),
        ]),
        ..Default::default()
    };
    Arc::new(ProviderSchema {
        format: SCHEMA_FORMAT,
        version: "1.0.0".into(),
        provider: schema([
            ("endpoint", required(text())),
            ("profile", optional(text())),
            ("token", sensitive(optional(text()))),
        ]),
        resources: Type::ALL
            .into_iter()
            .map(|kind| (kind.name().to_owned(), kind.schema()))
            .collect(),
        data_sources: [("lease".to_owned(), login())].into(),
        ephemerals: [("session".to_owned(), login())].into(),
        ..ProviderSchema::default()
    })
});
