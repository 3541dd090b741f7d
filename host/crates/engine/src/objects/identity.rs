//! The one definition of "the same object", for components and for Terraform's providers.
//!
//! Two descriptions are of the same object if they have a declared name in common, and that name is
//! known to mean the same thing for both. A name is the `identity` of a schema, a key of the
//! relations `Identity`, `Link` or `GlobalId`, or the path of a local file. The attribute `id` is
//! none of those, because it may be constant, or unique only within a parent.
//!
//! Each answer here is a proof, so `false` only means that the objects are not known to be the
//! same. [`ObjectIndex::same`](super::ObjectIndex::same) finds the candidates.

use pravo_model::Value;
use pravo_model::schema::Relation;

use super::{ObjectDescription, ObjectPlace, ObjectSide};
use crate::providers::subject::Subject;
use crate::records::Handle;

/// How much two objects are known to have in common.
#[derive(Debug, PartialEq)]
enum CommonPart<'o> {
    Nothing,
    /// The parts with these keys. A resource may manage several things, such as a list of paths.
    Keys(Vec<&'o str>),
    Everything,
}

impl ObjectDescription {
    /// Whether both descriptions are known to be of one real object. Their types may differ.
    pub(crate) fn is_same_object(&self, other: &Self) -> bool {
        self.common_part(other) == CommonPart::Everything
    }

    /// Whether the record of this object fits the `planned` object, so that it can move there.
    ///
    /// A new resource may leave a part of its location to the provider, such as a datacenter. An
    /// existing object with that configuration stays where it is, and so does one that is renamed.
    pub(crate) fn can_move_to(&self, planned: &Self) -> bool {
        if !planned.place.is_pending() {
            return self.is_same_object(planned);
        }
        self.is_same_object(&Self {
            place: planned.place.after_move_from(&self.place),
            ..planned.clone()
        })
    }

    /// Whether both are known to be one real object, or to have a part in common.
    pub(crate) fn shares_object_with(&self, other: &Self) -> bool {
        self.common_part(other) != CommonPart::Nothing
    }

    /// Whether deleting this object is known to remove `other`, or a part of it, because they are
    /// the same.
    pub(crate) fn deletion_removes(&self, other: &Self) -> bool {
        if self.keys.is_kept() {
            return false;
        }
        let is_removed = |key: &str| !self.keys.keeps(key);
        match self.common_part(other) {
            CommonPart::Nothing => false,
            CommonPart::Keys(keys) => keys.into_iter().any(is_removed),
            CommonPart::Everything => {
                self.keys.names().next().is_none() || self.keys.names().any(is_removed)
            }
        }
    }

    /// Whether equal names are known to mean the same thing for both objects.
    ///
    /// Two logins to one address may lead to different accounts. So that takes one provider
    /// instance, or instances that stand for each other, or an account that the service has
    /// confirmed for both.
    pub(crate) fn is_in_same_place(&self, other: &Self) -> bool {
        if self.is_local_file && other.is_local_file {
            return true;
        }
        let has_same_login = self.family.instance == other.family.instance
            || self.place.has_same_account(&other.place);
        has_same_login
            && self.place.may_be(&other.place)
            && !self.place.is_pending()
            && !other.place.is_pending()
    }

    fn common_part<'o>(&'o self, other: &Self) -> CommonPart<'o> {
        let mut global_ids = self.keys.get(Relation::GlobalId);
        if global_ids.any(|id| other.keys.get(Relation::GlobalId).any(|other| other == id)) {
            return CommonPart::Everything;
        }
        if !self.is_in_same_place(other) {
            return CommonPart::Nothing;
        }

        // Within one type, the identity of the schema has the last word.
        let is_same_type = self.binding.package == other.binding.package
            && self.family.type_name == other.family.type_name;
        if is_same_type && let Some((own, theirs)) = self.identity().zip(other.identity()) {
            return if own == theirs {
                CommonPart::Everything
            } else {
                CommonPart::Nothing
            };
        }

        let common = self.keys.names().filter(|key| other.keys.has_name(key));
        let common: Vec<&str> = common.collect();
        let names_whole = |key: &&str| !self.keys.is_part(key) && !other.keys.is_part(key);
        if common.is_empty() {
            CommonPart::Nothing
        } else if common.iter().any(names_whole) || self.keys.names().eq(other.keys.names()) {
            CommonPart::Everything
        } else {
            CommonPart::Keys(common)
        }
    }
}

/// [`ObjectDescription::is_same_object`] for two values of the type of `subject` that belong to one
/// provider instance.
pub(crate) fn is_same_object(subject: &Subject, one: &Value, other: &Value) -> bool {
    if subject.schema().identity.is_empty() && subject.relations().is_empty() {
        return false;
    }
    if one.is_null() || other.is_null() {
        return false;
    }
    let describe = |value| {
        let address = subject.address();
        let place = ObjectPlace::new(subject.package(), Handle::NONE);
        // Any address can stand for the instance, as long as both objects get the same.
        let instance = address.clone();
        ObjectDescription::new(address, ObjectSide::Prior, subject, instance, value, place)
    };
    describe(one).is_same_object(&describe(other))
}
