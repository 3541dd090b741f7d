//! The objects that an update or a deletion may change, according to their declarations.

use std::collections::BTreeSet;

use pravo_model::Address;

use super::{LossReason, ObjectDescription, ObjectIndex, ObjectSide, losses};

/// The addresses of the other objects that an update of `object` may change: those that are the
/// same object, are inside it or overlap with it.
pub(crate) fn touched_by_update(index: &ObjectIndex, object: &ObjectDescription) -> Vec<Address> {
    let related = index.same(object).into_iter().chain(index.contents(object));
    // The settings of a server are not among the objects on it.
    let related = related
        .filter(|(_, tie)| *tie != LossReason::Served)
        .map(|(other, _)| other);
    related
        .chain(index.overlapping(object))
        .filter(|other| other.side != ObjectSide::Deposed && other.address != object.address)
        .map(|other| other.address.clone())
        .collect()
}

/// The addresses whose objects may be removed or changed when the `deleted` objects are deleted.
pub(crate) fn touched_by_deletions(
    index: &ObjectIndex,
    deleted: &[ObjectDescription],
) -> BTreeSet<Address> {
    let lost_addresses = losses::find(index, deleted, |_| true).into_keys();
    let mut touched: BTreeSet<Address> = lost_addresses.collect();

    let altered: Vec<Address> = touched
        .iter()
        .filter_map(|address| index.get(address, ObjectSide::Prior))
        .flat_map(|lost| index.altered_by(lost))
        .map(|object| object.address.clone())
        .collect();
    touched.extend(altered);

    for old in deleted {
        let mut others: Vec<&ObjectDescription> = index.overlapping(old).collect();
        // An equal ID proves nothing, but if it is the same object, no later plan would notice.
        if !old.is_identified() {
            others.extend(index.with_id_of(old));
        }
        others.retain(|other| other.side != ObjectSide::Deposed && other.address != old.address);
        touched.extend(others.iter().map(|other| other.address.clone()));
    }
    touched
}
