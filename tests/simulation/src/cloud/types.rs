//! The types of objects. They have mostly the same attributes, and differ in how the cloud treats
//! them.

/// What the provider fills in for a `tier` that is not set.
pub const DEFAULT_TIER: &str = "standard";

/// A resource type.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Type {
    /// Its name is its id, and a duplicate is rejected. It holds other objects.
    Database,
    /// Its name is its id, and a duplicate overwrites it.
    Entry,
    /// Like an entry, but the schema declares the name as its identity.
    File,
    /// The server generates its id. It holds other objects.
    Network,
    /// A credential for the account that it is named after, valid as long as it exists.
    Key,
    /// A server of its own, whose endpoint is its id.
    Cluster,
    /// A privilege on its parent. All grants on one parent overlap, so revoking one revokes them
    /// all.
    Grant,
    /// It lists the memberships in it, and an update drops them.
    Role,
    Membership,
    /// A Kubernetes object: a namespace if it has no parent, and otherwise a config map.
    Manifest,
    /// It is named like an object of another type, and has nothing to do with that. The server
    /// generates its id, and its type declares nothing.
    Alarm,
}

impl Type {
    const ALL: [Self; 11] = [
        Self::Database,
        Self::Entry,
        Self::File,
        Self::Network,
        Self::Key,
        Self::Cluster,
        Self::Grant,
        Self::Role,
        Self::Membership,
        Self::Manifest,
        Self::Alarm,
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
            Self::Grant => "grant",
            Self::Role => "role",
            Self::Membership => "membership",
            Self::Manifest => "manifest",
            Self::Alarm => "alarm",
        }
    }

    pub fn name_is_id(self) -> bool {
        !matches!(
            self,
            Self::Network | Self::Key | Self::Cluster | Self::Alarm
        )
    }

    pub fn can_be_parent(self) -> bool {
        matches!(
            self,
            Self::Database | Self::Network | Self::Role | Self::Manifest
        )
    }

    /// Whether provider instances are configured from it.
    pub fn configures_providers(self) -> bool {
        matches!(self, Self::Key | Self::Cluster)
    }

    /// Whether it behaves like a type of Terraform's old SDK.
    pub fn is_legacy(self) -> bool {
        matches!(
            self,
            Self::Database | Self::Entry | Self::Grant | Self::Role
        )
    }

    /// Whether something is lost if it is deleted and created again.
    pub fn holds_data(self) -> bool {
        matches!(
            self,
            Self::Database | Self::Entry | Self::File | Self::Manifest
        )
    }

    /// Whether it can be inside an object of that type, or with `None`, stand alone.
    pub fn fits_in(self, parent: Option<Self>) -> bool {
        match self {
            Self::Grant => parent == Some(Self::Database),
            Self::Membership => parent == Some(Self::Role),
            Self::Role | Self::Alarm => parent.is_none(),
            _ => parent.is_none_or(|parent| parent.can_be_parent() && parent != Self::Role),
        }
    }

    /// The id of an object, unless the server generates it.
    pub fn id(self, parent: Option<&str>, name: &str) -> Option<String> {
        match (self, parent) {
            (Self::Manifest, Some(namespace)) => Some(format!("{namespace}/{name}")),
            _ => self.name_is_id().then(|| name.to_owned()),
        }
    }
}
