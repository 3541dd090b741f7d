//! What some deletions take with them, across types and providers.

use std::collections::{BTreeMap, HashSet};

use pravo_model::Address;

use super::{LossReason, ObjectDescription, ObjectIndex, ObjectSide};

/// Why an object does not survive.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Loss {
    /// The address whose object is deleted.
    pub(crate) cause: Address,
    pub(crate) tie: LossReason,
}

/// Finds the addresses whose objects are meant to stay, but are removed along with the `deleted`
/// objects. `stays` selects the objects that exist while the deletions run and are not deleted
/// themselves. If an object is lost for several reasons, the strongest is reported.
///
/// The search follows contents through any number of levels, and searches each object's contents
/// only once. Only objects that are tied directly to a deleted one keep a reason stronger than
/// `Inside`.
pub(crate) fn find<'i>(
    index: &'i ObjectIndex,
    deleted: impl IntoIterator<Item = &'i ObjectDescription>,
    stays: impl Fn(&ObjectDescription) -> bool,
) -> BTreeMap<Address, Loss> {
    let mut losses = BTreeMap::<Address, Loss>::new();
    let mut searched = HashSet::new();
    for root in deleted.into_iter().filter(|root| !root.keys.is_kept()) {
        let mut to_visit = index.deleted_as(root);
        to_visit.extend(index.contents(root));
        while let Some((object, tie)) = to_visit.pop() {
            if !stays(object) {
                continue;
            }

            let is_first_visit = searched.insert(std::ptr::from_ref(object));
            if object.address == root.address {
                continue;
            }
            if is_first_visit {
                // Only a direct tie can refuse a plan by itself, so indirect ties are weakened.
                let inner = index.contents(object).into_iter();
                to_visit.extend(inner.map(|(inner, tie)| (inner, tie.min(LossReason::Inside))));
            }

            // A deposed object is no loss, although what is inside it may be.
            let is_strongest = losses
                .get(&object.address)
                .is_none_or(|known| known.tie < tie);
            if object.side != ObjectSide::Deposed && is_strongest {
                let cause = root.address.clone();
                losses.insert(object.address.clone(), Loss { cause, tie });
            }
        }
    }
    losses
}
