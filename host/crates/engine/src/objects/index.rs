//! An index of objects by their names, identities and relations.
//!
//! The index holds only facts about the objects. What a plan does with an object can still change,
//! so callers look up the planned change by the object's address.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use pravo_model::schema::Relation;
use pravo_model::{Address, Value};

use super::description::{ObjectDescription, ObjectFamily, ObjectName, ObjectSide};
use super::{names, place};

/// Finds the objects that are the same as a given object, inside it, or otherwise related to it.
#[derive(Default)]
pub(crate) struct ObjectIndex {
    objects: Vec<ObjectDescription>,
    /// Positions in `objects`, for the lookups that are limited to one side.
    positions: HashMap<(ObjectSide, SideKey), Vec<usize>>,
    /// Positions in `objects`, for the lookups that cover all sides.
    related: HashMap<SharedKey, Vec<usize>>,
    /// By the keys of [`Relation::Identity`] and [`Relation::Link`], sorted so that a prefix can be
    /// looked up.
    identities: BTreeMap<String, Vec<usize>>,
}

/// Something that the objects of one side can have in common.
#[derive(PartialEq, Eq, Hash)]
enum SideKey {
    Address(Address),
    Family(ObjectFamily),
    Name(ObjectFamily, ObjectName),
    /// A name in any type and instance of a provider package.
    NameInProvider(String, ObjectName),
    /// The pattern of a container.
    Contents(ObjectFamily, String),
    /// For an object without a known identity, its type and its configured name if that is
    /// complete.
    Unidentified(Arc<str>, Option<Vec<Option<String>>>),
}

/// Something that objects in services can have in common.
#[derive(PartialEq, Eq, Hash)]
enum SharedKey {
    Declared(Relation, String),
    /// A type whose schema has an identity.
    Type(Arc<str>),
    /// That identity.
    Identity(Arc<str>, Vec<Value>),
    Id(Arc<str>, String),
    /// The host that their provider points to.
    Host(String),
}

/// Why an object does not survive the deletion of another object. The weakest reason comes first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LossReason {
    /// The deleted object is the server that this object is on.
    Served,
    Inside,
    /// Both are the same link, which holds no data.
    SameLink,
    Same,
    /// The object matches the pattern in the `contains` attribute of the deleted object.
    Listed,
}

impl ObjectIndex {
    /// Adds an object under every key by which a lookup can find it.
    pub(crate) fn add(&mut self, object: ObjectDescription) {
        let position = self.objects.len();
        let family = &object.family;

        let mut keys = vec![SideKey::Address(object.address.clone())];
        if object.primary_identity().is_some() {
            keys.push(SideKey::Family(family.clone()));
        }
        if let Some(name) = &object.name {
            keys.push(SideKey::Name(family.clone(), name.clone()));
            keys.push(SideKey::NameInProvider(
                object.binding.package.clone(),
                name.clone(),
            ));
        } else if let Some(configured) = &object.configured {
            let complete_name = (!object.is_partly_named()).then(|| configured.clone());
            keys.push(SideKey::Unidentified(
                Arc::clone(&family.type_name),
                complete_name,
            ));
        }
        if let Some(pattern) = &object.contents {
            keys.push(SideKey::Contents(family.clone(), pattern.clone()));
        }
        for key in keys {
            let positions = self.positions.entry((object.side, key));
            positions.or_default().push(position);
        }

        for key in object.keys.names() {
            let positions = self.identities.entry(key.to_owned());
            positions.or_default().push(position);
        }
        if object.is_in_service && object.side != ObjectSide::Declared {
            self.add_relations(&object, position);
        } else {
            // A local file has no relations but its path.
            for key in lookup_keys(&object, Relation::Overlaps, Relation::Overlaps) {
                self.related.entry(key).or_default().push(position);
            }
        }
        self.objects.push(object);
    }

    /// Indexes the object at `position`, which is in a service, by its hosts, relations and IDs.
    fn add_relations(&mut self, object: &ObjectDescription, position: usize) {
        let type_name = || Arc::clone(&object.family.type_name);
        let mut shared: Vec<_> = object.place.hosts().map(SharedKey::Host).collect();
        for relation in [Relation::GlobalId, Relation::Inside, Relation::Overlaps] {
            shared.extend(lookup_keys(object, relation, relation));
        }
        if let Some(identity) = object.identity() {
            shared.push(SharedKey::Type(type_name()));
            shared.push(SharedKey::Identity(type_name(), identity.to_vec()));
        }
        shared.extend(object.id.clone().map(|id| SharedKey::Id(type_name(), id)));
        for key in shared {
            self.related.entry(key).or_default().push(position);
        }
    }

    /// The objects at the given positions, if there are any.
    fn objects_at<'i>(
        &'i self,
        positions: Option<&'i Vec<usize>>,
    ) -> impl Iterator<Item = &'i ObjectDescription> {
        positions
            .into_iter()
            .flatten()
            .filter_map(|position| self.objects.get(*position))
    }

    /// The objects of all sides that have `key`.
    fn sharing(&self, key: SharedKey) -> impl Iterator<Item = &ObjectDescription> {
        self.objects_at(self.related.get(&key))
    }

    /// The objects of one side that have `key`. Without a key, nothing is found.
    fn find(
        &self,
        side: ObjectSide,
        key: Option<SideKey>,
    ) -> impl Iterator<Item = &ObjectDescription> {
        self.objects_at(key.and_then(|key| self.positions.get(&(side, key))))
    }

    pub(crate) fn get(&self, address: &Address, side: ObjectSide) -> Option<&ObjectDescription> {
        self.find(side, Some(SideKey::Address(address.clone())))
            .next()
    }

    /// The objects of one side, in the order in which they were added.
    pub(crate) fn all(&self, side: ObjectSide) -> impl Iterator<Item = &ObjectDescription> {
        self.objects
            .iter()
            .filter(move |object| object.side == side)
    }

    /// The objects on `side` that have the family and the declared identity of `object`. Finds
    /// nothing if its schema declares no identity.
    pub(crate) fn with_identity_of<'i>(
        &'i self,
        object: &ObjectDescription,
        side: ObjectSide,
    ) -> impl Iterator<Item = &'i ObjectDescription> + use<'i> {
        let name = match &object.name {
            Some(identity @ ObjectName::Identity(_)) => Some(identity.clone()),
            Some(ObjectName::Apparent(_)) | None => None,
        };
        self.find(
            side,
            name.map(|name| SideKey::Name(object.family.clone(), name)),
        )
    }

    /// The objects on `side` that have the family and the name of `object`. The name may be only a
    /// guess.
    pub(crate) fn namesakes<'i>(
        &'i self,
        object: &ObjectDescription,
        side: ObjectSide,
    ) -> impl Iterator<Item = &'i ObjectDescription> + use<'i> {
        let key = |name| SideKey::Name(object.family.clone(), name);
        self.find(side, object.name.clone().map(key))
    }

    /// Like [`Self::namesakes`], in all types and instances of its provider.
    pub(crate) fn namesakes_in_provider<'i>(
        &'i self,
        object: &ObjectDescription,
        side: ObjectSide,
    ) -> impl Iterator<Item = &'i ObjectDescription> + use<'i> {
        let key = |name| SideKey::NameInProvider(object.binding.package.clone(), name);
        self.find(side, object.name.clone().map(key))
    }

    /// The objects that have the type and the ID of `object`, and may be in its location. An equal
    /// ID proves nothing by itself, because some types have one constant ID, and others reuse a
    /// name that is unique only within a parent.
    pub(crate) fn with_id_of<'i>(
        &'i self,
        object: &'i ObjectDescription,
    ) -> impl Iterator<Item = &'i ObjectDescription> {
        let key = |id: &String| SharedKey::Id(Arc::clone(&object.family.type_name), id.clone());
        let found = object.id.iter().flat_map(move |id| self.sharing(key(id)));
        found.filter(|other| object.place.may_be(&other.place))
    }

    /// The objects that are declared to be `object`, or to have a part in common with it. Like the
    /// other lookups of relations, this covers all sides, and may return an object twice.
    ///
    /// Their logins may lead to different accounts. [`ObjectDescription::is_same_object`] tells
    /// which of them are known to be the same.
    pub(crate) fn same<'i>(
        &'i self,
        object: &ObjectDescription,
    ) -> Vec<(&'i ObjectDescription, LossReason)> {
        self.same_by_keys(object, |_| true)
    }

    /// Like [`Self::same`], but uses an identity or link key of `object` only if `counts` accepts
    /// the key.
    fn same_by_keys<'i>(
        &'i self,
        object: &ObjectDescription,
        counts: impl Fn(&str) -> bool,
    ) -> Vec<(&'i ObjectDescription, LossReason)> {
        let mut found = Vec::new();
        for (relation, tie) in [
            (Relation::Identity, LossReason::Same),
            (Relation::Link, LossReason::SameLink),
        ] {
            for key in object.keys.get(relation).filter(|key| counts(key)) {
                found.extend(
                    self.objects_at(self.identities.get(key))
                        .map(|other| (other, tie)),
                );
            }
        }

        if let Some(identity) = object.identity() {
            let key = SharedKey::Identity(Arc::clone(&object.family.type_name), identity.to_vec());
            let same = self
                .sharing(key)
                .filter(|other| has_same_provider(object, other));
            found.extend(same.map(|other| (other, LossReason::Same)));
        }

        // An identity only means something within one location, whereas a global ID is valid
        // anywhere.
        found.retain(|(other, _)| object.is_near(other));
        let anywhere = lookup_keys(object, Relation::GlobalId, Relation::GlobalId);
        found.extend(
            anywhere
                .flat_map(|key| self.sharing(key))
                .map(|other| (other, LossReason::Same)),
        );
        found
    }

    /// The objects that a deletion of `object` removes because they are the same real object. The
    /// parts that the deletion keeps do not count.
    pub(crate) fn deleted_as<'i>(
        &'i self,
        object: &ObjectDescription,
    ) -> Vec<(&'i ObjectDescription, LossReason)> {
        if object.keys.is_kept() {
            return Vec::new();
        }
        self.same_by_keys(object, |key| !object.keys.keeps(key))
    }

    /// The objects that are declared to be directly inside `object`, each with the kind of that
    /// relation.
    ///
    /// Containers declare their contents in four ways: by an identity that the contents name, by a
    /// prefix of their identities, by a pattern in an attribute, or by being their server. All but
    /// the last count only within one location. An object may be returned several times.
    pub(crate) fn contents<'i>(
        &'i self,
        object: &ObjectDescription,
    ) -> Vec<(&'i ObjectDescription, LossReason)> {
        // An object may name its container, or the container may name a prefix of its contents.
        let by_key = lookup_keys(object, Relation::Identity, Relation::Inside);
        let mut inside: Vec<_> = by_key.flat_map(|key| self.sharing(key)).collect();
        for prefix in object.keys.get(Relation::Contains) {
            let keys = self.identities.range(prefix.to_owned()..);
            let below = keys.take_while(|(key, _)| key.starts_with(prefix));
            inside.extend(below.flat_map(|(_, positions)| self.objects_at(Some(positions))));
        }
        let mut found: Vec<_> = inside
            .into_iter()
            .map(|other| (other, LossReason::Inside))
            .collect();

        if let Some(pattern) = &object.contents {
            let of_type = self.sharing(SharedKey::Type(Arc::clone(&object.family.type_name)));
            let listed = of_type
                .filter(|other| has_same_provider(object, other) && is_listed(pattern, other));
            found.extend(listed.map(|other| (other, LossReason::Listed)));
        }
        found.retain(|(other, _)| object.is_near(other));

        // The objects on a server have the server as their location, so they are never near it.
        for server in object.keys.get(Relation::Serves) {
            let served = self
                .sharing(SharedKey::Host(place::host(server)))
                .filter(|other| {
                    other.place.may_use_port_of(server) && !object.place.may_be(&other.place)
                });
            found.extend(served.map(|other| (other, LossReason::Served)));
        }
        found
    }

    /// The objects that may change whenever `object` is updated or deleted.
    pub(crate) fn overlapping<'i>(
        &'i self,
        object: &'i ObjectDescription,
    ) -> impl Iterator<Item = &'i ObjectDescription> {
        lookup_keys(object, Relation::Overlaps, Relation::Overlaps)
            .flat_map(|key| self.sharing(key))
            .filter(|other| object.is_near(other))
    }

    /// The objects whose attributes reflect `object`, according to its `Alters` relation.
    pub(crate) fn altered_by<'i>(
        &'i self,
        object: &'i ObjectDescription,
    ) -> impl Iterator<Item = &'i ObjectDescription> {
        let keys = object.keys.get(Relation::Alters);
        keys.flat_map(move |key| {
            let named = || self.objects_at(self.identities.get(key));
            // A replica alters its table in another region.
            let is_remote = !named().any(|other| object.is_near(other));
            named().filter(move |other| {
                object.is_near(other)
                    || is_remote && other.family.instance == object.family.instance
            })
        })
    }

    /// The objects on `side` that are in the family of `object` and have an identity.
    pub(crate) fn family_of<'i>(
        &'i self,
        object: &ObjectDescription,
        side: ObjectSide,
    ) -> impl Iterator<Item = &'i ObjectDescription> + use<'i> {
        self.find(side, Some(SideKey::Family(object.family.clone())))
    }

    /// The objects on `side` whose identities are not known, and whose configured names do not rule
    /// out that they are `object`.
    pub(crate) fn possibly_same<'i>(
        &'i self,
        object: &'i ObjectDescription,
        side: ObjectSide,
    ) -> impl Iterator<Item = &'i ObjectDescription> {
        object.configured.iter().flat_map(move |name| {
            let with_name = |name| {
                let type_name = Arc::clone(&object.family.type_name);
                self.find(side, Some(SideKey::Unidentified(type_name, name)))
            };
            let fully_named = with_name(Some(name.clone()));
            let partly_named = with_name(None).filter(move |other| {
                let mut parts = other.configured.iter().flatten().zip(name);
                parts.all(|(part, own)| part.is_none() || part == own)
            });
            fully_named.chain(partly_named)
        })
    }

    /// The objects on `side` that are in the family of `container` and match its pattern of
    /// contents.
    pub(crate) fn listed_in<'i>(
        &'i self,
        container: &'i ObjectDescription,
        side: ObjectSide,
    ) -> impl Iterator<Item = &'i ObjectDescription> {
        container.contents.iter().flat_map(move |pattern| {
            self.family_of(container, side)
                .filter(|object| is_listed(pattern, object))
        })
    }

    /// The objects of `family` that `reference` names: those with that identity, and then the
    /// containers with that pattern of contents.
    pub(crate) fn referenced_as<'i>(
        &'i self,
        family: &ObjectFamily,
        reference: &str,
        side: ObjectSide,
    ) -> impl Iterator<Item = &'i ObjectDescription> + use<'i> {
        let identity = ObjectName::Identity(vec![reference.into()]);
        let by_pattern = self.find(
            side,
            Some(SideKey::Contents(family.clone(), reference.to_owned())),
        );
        self.find(side, Some(SideKey::Name(family.clone(), identity)))
            .chain(by_pattern)
    }
}

/// Takes the keys that `object` has for the relation `own`, and turns them into lookups of the
/// objects that have the same keys for the relation `theirs`.
fn lookup_keys(
    object: &ObjectDescription,
    own: Relation,
    theirs: Relation,
) -> impl Iterator<Item = SharedKey> {
    let keys = object.keys.get(own);
    keys.map(move |key| SharedKey::Declared(theirs, key.to_owned()))
}

fn has_same_provider(one: &ObjectDescription, other: &ObjectDescription) -> bool {
    one.binding.package == other.binding.package
}

/// Whether the identity of `object` matches a container's pattern of contents.
fn is_listed(pattern: &str, object: &ObjectDescription) -> bool {
    let identity = object.primary_identity();
    identity.is_some_and(|identity| names::matches(pattern, identity))
}
