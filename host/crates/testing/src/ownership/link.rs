//! Objects that consist of nothing but their arguments, such as the attachment of a policy to a
//! role. Their providers often invent an ID, so two records of one such object have different IDs.

use std::collections::BTreeMap;

use pravo_model::Value;
use pravo_model::contract::shape::Shape;

/// The arguments that are set, by their names in the singular, each with its values.
pub(super) struct LinkObject(BTreeMap<String, Vec<Value>>);

impl LinkObject {
    /// Views `object` as a link. Returns `None` if the service adds anything to the object, if the
    /// object has nested blocks, or if fewer than two of its arguments are required or set.
    ///
    /// A link is an object that consists only of its arguments, such as the attachment of a policy
    /// to a role. Names lose their final `s`, so that `role` and `roles` compare alike. An unknown
    /// value is kept, because it may match anything.
    pub(super) fn of(shape: Shape<'_>, object: &Value) -> Option<Self> {
        let arguments = || shape.attributes().filter(|(name, _)| *name != "id");
        let is_link = arguments()
            .filter(|(_, attribute)| attribute.required)
            .count()
            >= 2
            && arguments().all(|(_, attribute)| attribute.required || attribute.optional)
            && shape
                .blocks()
                .all(|(name, _)| name == "timeouts" || object.attribute(name).is_zero());
        let terms = arguments().filter_map(|(name, _)| {
            let value = object.attribute(name);
            let values = value
                .as_list()
                .map_or_else(|| vec![value.clone()], <[Value]>::to_vec);
            (value.is_unknown() || !value.is_zero())
                .then(|| (name.trim_end_matches('s').to_owned(), values))
        });
        is_link
            .then(|| Self(terms.collect()))
            .filter(|link| link.0.len() >= 2)
    }

    /// Whether two links of one type connect some of the same things.
    pub(super) fn overlaps(&self, other: &Self) -> bool {
        self.0.len() == other.0.len() && self.includes(other)
    }

    fn includes(&self, other: &Self) -> bool {
        other.0.iter().all(|(name, theirs)| {
            self.0
                .get(name)
                .into_iter()
                .flatten()
                .any(|value| value.is_unknown() || theirs.contains(value))
        })
    }
}
