//! What some deletions take with them, across types and providers.

use std::collections::{BTreeMap, HashSet};

use pravo_model::Address;

use super::{Description, Index, Side, Tie};

/// Why an object does not survive.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Loss {
    /// The address whose object is deleted.
    pub(crate) cause: Address,
    pub(crate) tie: Tie,
}

/// The addresses whose objects are meant to stay, but go with the deleted ones. `stays` selects the
/// objects that exist while the deletions run and are not deleted themselves.
pub(crate) fn find<'i>(
    index: &'i Index,
    deleted: impl IntoIterator<Item = &'i Description>,
    stays: impl Fn(&Description) -> bool,
) -> BTreeMap<Address, Loss> {
    let mut losses = BTreeMap::<Address, Loss>::new();
    let mut opened = HashSet::new();
    for root in deleted.into_iter().filter(|root| !root.keys.is_kept()) {
        let mut going = index.deleted_as(root);
        going.extend(index.contents(root));
        while let Some((object, tie)) = going.pop() {
            if !stays(object) {
                continue;
            }
            if opened.insert(std::ptr::from_ref(object)) && object.address != root.address {
                // Only a direct tie can refuse a plan by itself.
                let inner = index.contents(object).into_iter();
                going.extend(inner.map(|(inner, tie)| (inner, tie.min(Tie::Inside))));
            }
            // A deposed object is no loss, although what is inside it may be.
            let counts = object.side != Side::Deposed && object.address != root.address;
            if counts
                && losses
                    .get(&object.address)
                    .is_none_or(|known| known.tie < tie)
            {
                let cause = root.address.clone();
                losses.insert(object.address.clone(), Loss { cause, tie });
            }
        }
    }
    losses
}
