//! The objects that one plan knows about, by everything that may identify them.
//!
//! It holds only facts about the objects. What the plan does with them can still change, so callers
//! look that up by the address.

use std::collections::HashMap;
use std::sync::Arc;

use pravo_model::Address;

use super::description::{Description, Family, Id, ObjectName, Side};
use super::{Certainty, names};

#[derive(Default)]
pub(crate) struct Index {
    objects: Vec<Description>,
    positions: HashMap<(Side, Key), Vec<usize>>,
}

/// Something that objects can have in common.
#[derive(PartialEq, Eq, Hash)]
enum Key {
    Address(Address),
    Family(Family),
    Id(Id),
    Name(Family, ObjectName),
    /// A name in any type and instance of a provider package.
    NameInProvider(String, ObjectName),
    /// The pattern of a container.
    Contents(Family, String),
    /// For an object without a known identity, its type and its configured name if that is
    /// complete.
    Unidentified(Arc<str>, Option<Vec<Option<String>>>),
}

impl Key {
    /// What another object must share with this one to be the same, with at least this certainty.
    fn of(object: &Description, certainty: Certainty) -> Option<Self> {
        match (certainty, object.name.clone()?) {
            (Certainty::Certain, ObjectName::Conventional(_)) => None,
            (Certainty::Certain | Certainty::Likely, name) => {
                Some(Self::Name(object.family.clone(), name))
            }
            (Certainty::Possible, name) => {
                Some(Self::NameInProvider(object.binding.package.clone(), name))
            }
        }
    }
}

impl Index {
    pub(crate) fn add(&mut self, object: Description) {
        let family = &object.family;
        let configured = object.configured.clone().filter(|_| object.name.is_none());
        let keys = [
            Some(Key::Address(object.address.clone())),
            object
                .primary_identity()
                .map(|_| Key::Family(family.clone())),
            Key::of(&object, Certainty::Likely),
            Key::of(&object, Certainty::Possible),
            object
                .contents
                .clone()
                .map(|pattern| Key::Contents(family.clone(), pattern)),
            configured.map(|name| {
                Key::Unidentified(
                    Arc::clone(&family.type_name),
                    (!object.is_partly_named()).then_some(name),
                )
            }),
        ];
        for key in keys
            .into_iter()
            .flatten()
            .chain(object.ids.iter().cloned().map(Key::Id))
        {
            self.positions
                .entry((object.side, key))
                .or_default()
                .push(self.objects.len());
        }
        self.objects.push(object);
    }

    fn find(&self, side: Side, key: Option<Key>) -> impl Iterator<Item = &Description> {
        let positions = key.and_then(|key| self.positions.get(&(side, key)));
        positions
            .into_iter()
            .flatten()
            .filter_map(|position| self.objects.get(*position))
    }

    pub(crate) fn get(&self, address: &Address, side: Side) -> Option<&Description> {
        self.find(side, Some(Key::Address(address.clone()))).next()
    }

    /// The objects of one side, in the order in which they were added.
    pub(crate) fn all(&self, side: Side) -> impl Iterator<Item = &Description> {
        self.objects
            .iter()
            .filter(move |object| object.side == side)
    }

    /// The objects that are the same as this one, with at least the given certainty.
    pub(crate) fn same<'i>(
        &'i self,
        object: &Description,
        side: Side,
        certainty: Certainty,
    ) -> impl Iterator<Item = &'i Description> + use<'i> {
        self.find(side, Key::of(object, certainty))
    }

    /// The existing objects that share an ID with this one. They are certainly the same if the ID
    /// is global. Otherwise that also depends on their locations.
    pub(crate) fn with_same_id<'i>(
        &'i self,
        object: &'i Description,
    ) -> impl Iterator<Item = (&'i Description, Certainty)> {
        object.ids.iter().flat_map(|id| {
            let certainty = match id {
                Id::Local(..) | Id::Path(_) => Certainty::Likely,
                Id::Global(_) => Certainty::Certain,
            };
            self.find(Side::Prior, Some(Key::Id(id.clone())))
                .map(move |other| (other, certainty))
        })
    }

    /// The existing objects that hold one of these [`names::paths`], in any location.
    pub(crate) fn at_path(&self, path: &str) -> impl Iterator<Item = &Description> {
        self.find(Side::Prior, Some(Key::Id(Id::Path(path.to_owned()))))
    }

    /// The objects with an identity in the same family.
    pub(crate) fn family_of<'i>(
        &'i self,
        object: &Description,
        side: Side,
    ) -> impl Iterator<Item = &'i Description> + use<'i> {
        self.find(side, Some(Key::Family(object.family.clone())))
    }

    /// The objects whose identities are not known, and which may turn out to be this one.
    pub(crate) fn may_be<'i>(
        &'i self,
        object: &'i Description,
        side: Side,
    ) -> impl Iterator<Item = &'i Description> {
        object.configured.iter().flat_map(move |name| {
            let with = |name| {
                self.find(
                    side,
                    Some(Key::Unidentified(
                        Arc::clone(&object.family.type_name),
                        name,
                    )),
                )
            };
            let agrees = move |other: &&Description| {
                other
                    .configured
                    .iter()
                    .flatten()
                    .zip(name)
                    .all(|(part, own)| part.is_none() || part == own)
            };
            with(Some(name.clone())).chain(with(None).filter(agrees))
        })
    }

    /// The objects that are certainly inside a container.
    pub(crate) fn inside<'i>(
        &'i self,
        container: &'i Description,
        side: Side,
    ) -> impl Iterator<Item = &'i Description> {
        container.contents.iter().flat_map(move |pattern| {
            self.family_of(container, side).filter(|object| {
                object
                    .primary_identity()
                    .is_some_and(|identity| names::matches(pattern, identity))
            })
        })
    }

    /// The objects that one of their family refers to, by their identity or by the pattern of their
    /// contents.
    pub(crate) fn called<'i>(
        &'i self,
        family: &Family,
        reference: &str,
        side: Side,
    ) -> impl Iterator<Item = &'i Description> + use<'i> {
        let identity = ObjectName::Identity(vec![reference.into()]);
        let by_pattern = self.find(
            side,
            Some(Key::Contents(family.clone(), reference.to_owned())),
        );
        self.find(side, Some(Key::Name(family.clone(), identity)))
            .chain(by_pattern)
    }
}
