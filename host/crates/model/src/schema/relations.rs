//! What a resource type declares about how its objects relate to others.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// What a key means for the object that has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[non_exhaustive]
pub enum Relation {
    /// It names the object. Two resources with the same key in one location manage the same object,
    /// whatever their types and providers.
    Identity,
    /// Like [`Self::Identity`], for an object that holds no data, such as an attachment or a
    /// setting. If it is deleted through another resource, the plan replaces it instead of
    /// failing.
    Link,
    /// Like [`Self::Identity`], for an ID that no other object has in any location.
    GlobalId,
    /// It is the identity of an object whose deletion also deletes this one.
    Inside,
    /// Deleting this object also deletes those whose identities start with the key.
    Contains,
    /// It is the host name or URL of a server. Deleting this object also deletes those of every
    /// provider that points to that server.
    Serves,
    /// Updating or deleting this object may change the others that have the same key.
    Overlaps,
    /// It is the identity of an object whose attributes change when this one is created, updated or
    /// deleted. The host records that change, so that it is not reported as drift.
    Alters,
    /// It is an identity of this object that a deletion leaves in place. A template that is empty
    /// or has only conditions stands for the whole object.
    Keeps,
    /// It is the mark of the project that has adopted the object, which others must leave alone.
    Owner,
    /// If the template applies, deleting this object also deletes objects of other projects, and
    /// the provider cannot list them.
    UnlistedContents,
}

impl Relation {
    /// All relations, with their names in a serialised schema.
    const NAMES: [(Self, &'static str); 11] = [
        (Self::Identity, "identity"),
        (Self::Link, "link"),
        (Self::GlobalId, "global_id"),
        (Self::Inside, "inside"),
        (Self::Contains, "contains"),
        (Self::Serves, "serves"),
        (Self::Overlaps, "overlaps"),
        (Self::Alters, "alters"),
        (Self::Keeps, "keeps"),
        (Self::Owner, "owner"),
        (Self::UnlistedContents, "unlisted_contents"),
    ];
}

/// The relations of a resource type, each with a template for its key.
///
/// ```
/// use pravo_model::schema::{Relation, Relations};
///
/// let mut queue = Relations::default();
/// queue.add(Relation::Identity, "rabbitmq queue:{vhost}/{name}");
/// queue.add(Relation::Inside, "rabbitmq vhost:{vhost}");
/// ```
///
/// All providers share one space of keys, so start each with the service and the kind of object.
/// A template yields no key if one of its attributes is null or empty.
///
/// | Placeholder | Stands for |
/// |---|---|
/// | `{a.b}` | A string, number or boolean. A list with one block counts as that block, and `\.` is a dot in a name |
/// | `{a?}` | The same, or nothing if it is not set |
/// | `{a:trim}` | The string without slashes at its ends |
/// | `{a:parent}` | The string up to its last slash, or nothing if it has none |
/// | `{a[]}`, `{a[].b}` | One key for each element of a list or set, or for each key of a map |
/// | `{a=true}`, `{a!=true}` | Nothing. The template applies only if the condition holds |
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Relations(BTreeMap<String, Vec<String>>);

impl Relations {
    /// Declares a relation.
    pub fn add(&mut self, relation: Relation, template: impl Into<String>) {
        if let Some((_, name)) = Relation::NAMES.iter().find(|(one, _)| *one == relation) {
            let templates = self.0.entry((*name).to_owned()).or_default();
            templates.push(template.into());
        }
    }

    /// The relations that this release knows, with their templates.
    pub fn iter(&self) -> impl Iterator<Item = (Relation, &str)> {
        Relation::NAMES.into_iter().flat_map(|(relation, name)| {
            let templates = self.0.get(name).into_iter().flatten();
            templates.map(move |template| (relation, template.as_str()))
        })
    }

    /// Whether nothing is declared.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}
