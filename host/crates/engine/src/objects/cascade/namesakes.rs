//! Tells when the name of a deleted object stands for another object.

use std::collections::HashMap;

use super::{Evidence, Member};
use crate::objects::names;

/// Objects by the noun of their type, and by each of their names.
pub(super) struct Namesakes<'m>(HashMap<(&'m str, &'m str), Vec<&'m Member>>);

impl<'m> Namesakes<'m> {
    pub(super) fn new(members: impl Iterator<Item = &'m Member>) -> Self {
        let mut index = HashMap::<_, Vec<_>>::new();
        for member in members {
            let noun = names::noun(&member.type_name);
            for name in member.names() {
                index.entry((noun, name)).or_default().push(member);
            }
        }
        Self(index)
    }

    /// What it shows that an `attribute` of `other` holds a `name` of `deleted`.
    pub(super) fn evidence(
        &self,
        deleted: &Member,
        name: &str,
        other: &Member,
        attribute: &str,
    ) -> Evidence {
        let refers_to_namesake = !deleted.is_named_by(attribute)
            && self
                .named(attribute, name)
                .iter()
                .any(|namesake| other.references.contains(&namesake.address));
        let is_local_name = deleted.get("name") == Some(name) && deleted.get("id") != Some(name);
        if refers_to_namesake || is_local_name && self.is_in_sibling(deleted, other) {
            Evidence::Namesake
        } else {
            Evidence::Value
        }
    }

    /// Whether `deleted` is part of a different object of the type of `other`, as an inline policy
    /// is part of one role.
    fn is_in_sibling(&self, deleted: &Member, other: &Member) -> bool {
        deleted.strings.iter().any(|(attribute, text)| {
            other.is_named_by(attribute)
                && deleted.has_in_id(text)
                && other.names().all(|name| name != text)
                && self
                    .named(attribute, text)
                    .iter()
                    .any(|parent| parent.type_name == other.type_name)
        })
    }

    /// The objects with this name, among those of the kind that the attribute is named after.
    fn named<'s>(&'s self, attribute: &'s str, name: &'s str) -> &'s [&'s Member] {
        names::referred_noun(attribute)
            .and_then(|noun| self.0.get(&(noun, name)))
            .map_or(&[], Vec::as_slice)
    }
}
