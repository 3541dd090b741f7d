//! What is known about which real object a value describes.

use std::sync::Arc;

use pravo_model::provider::{ProviderBinding, Storage};
use pravo_model::{Address, Value};

use super::names;
use crate::providers::subject::Subject;

/// Which of an address's objects is described.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Side {
    /// The one that it has before the apply, or imports.
    Prior,
    /// The one that its provider has planned.
    Planned,
    /// The one that its body asks for, if no provider has planned that.
    Declared,
}

/// The objects among which an identity is unique.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct Family {
    /// The provider instance that stands for all those that reach the same objects.
    pub(crate) instance: Address,
    pub(crate) type_name: Arc<str>,
}

/// What tells an object from the others of its family.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) enum ObjectName {
    /// The attributes that the type declares as its identity.
    Identity(Vec<Value>),
    /// A guess, for a type that declares none.
    Conventional(String),
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Id {
    /// Unique within a type and a location.
    Local(Arc<str>, String),
    /// Unique within a location.
    Path(String),
    Global(String),
}

#[derive(Clone, Debug)]
pub(crate) struct Description {
    pub(crate) address: Address,
    pub(crate) side: Side,
    pub(crate) binding: Arc<ProviderBinding>,
    pub(crate) family: Family,
    /// `None` if the object has no name, or if that is not known yet.
    pub(crate) name: Option<ObjectName>,
    /// For a type that identifies its objects, what the configuration says about the identity.
    pub(crate) configured: Option<Vec<Option<String>>>,
    /// For an object that is only declared, its [`names::qualifiers`].
    pub(crate) qualifiers: Vec<(String, String)>,
    /// For a container, the pattern of the identities inside it.
    pub(crate) contents: Option<String>,
    /// The IDs that a service has given to an existing object.
    pub(super) ids: Vec<Id>,
}

impl Description {
    /// `subject` only supplies the type. `instance` is that of the [`Family`].
    pub(crate) fn new(
        address: &Address,
        side: Side,
        subject: &Subject,
        instance: Address,
        value: &Value,
    ) -> Self {
        let (schema, features) = (subject.schema(), subject.features());
        let name = match side {
            Side::Declared => None,
            _ if schema.identity.is_empty() => {
                names::conventional(value).map(ObjectName::Conventional)
            }
            _ => subject.identity(value).map(ObjectName::Identity),
        };
        let contents = schema
            .contains
            .as_ref()
            .and_then(|name| value.attribute(name).as_str());
        let mut ids = Vec::new();
        if side == Side::Prior && subject.storage() == Storage::Service {
            ids.extend(
                value
                    .attribute("id")
                    .as_str()
                    .map(|id| Id::Local(Arc::clone(&subject.type_name), id.to_owned())),
            );
            ids.extend(
                names::paths(&subject.type_name, value)
                    .into_iter()
                    .map(Id::Path),
            );
            ids.extend(names::global(subject.shape(), value).map(Id::Global));
        }
        Self {
            ids,
            address: address.clone(),
            side,
            binding: Arc::clone(&subject.binding),
            family: Family {
                instance,
                type_name: Arc::clone(&subject.type_name),
            },
            name,
            configured: features
                .identifies_objects
                .then(|| names::configured(features, value)),
            qualifiers: match side {
                Side::Declared => names::qualifiers(features, value),
                _ => Vec::new(),
            },
            contents: contents.map(str::to_owned),
        }
    }

    /// The first part of the identity, by which containers and prerequisites refer to the object.
    pub(crate) fn primary_identity(&self) -> Option<&str> {
        match self.name.as_ref()? {
            ObjectName::Identity(parts) => parts.first()?.as_str(),
            ObjectName::Conventional(_) => None,
        }
    }

    /// Whether the configuration leaves open which object is meant.
    pub(crate) fn is_partly_named(&self) -> bool {
        self.configured
            .as_ref()
            .is_some_and(|parts| parts.contains(&None))
    }
}
