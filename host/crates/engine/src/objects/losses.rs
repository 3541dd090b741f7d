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
    /// Whether both objects are known to be in one account. Otherwise, the lost object may only be
    /// in a namesake of the deleted one.
    pub(crate) is_certain: bool,
    /// Whether no other object lies between them.
    pub(crate) is_direct: bool,
}

impl Loss {
    fn strength(&self) -> (bool, LossReason, bool) {
        (self.is_certain, self.tie, self.is_direct)
    }
}

/// Whether a tie that the index has found between two objects is known to hold.
pub(crate) fn is_certain(
    deleted: &ObjectDescription,
    other: &ObjectDescription,
    tie: LossReason,
) -> bool {
    match tie {
        // A host name means the same for every login.
        LossReason::Served => true,
        LossReason::Inside | LossReason::Listed => deleted.is_in_same_place(other),
        LossReason::Same | LossReason::SameLink => deleted.shares_object_with(other),
    }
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
        let mut tied = index.deleted_as(root);
        tied.extend(index.contents(root));
        let direct_loss = |(object, tie)| {
            let loss = Loss {
                cause: root.address.clone(),
                tie,
                is_certain: is_certain(root, object, tie),
                is_direct: true,
            };
            (object, loss)
        };
        let mut to_visit: Vec<(&ObjectDescription, Loss)> =
            tied.into_iter().map(direct_loss).collect();

        while let Some((object, loss)) = to_visit.pop() {
            if !stays(object) {
                continue;
            }

            let is_first_visit = searched.insert((std::ptr::from_ref(object), loss.is_certain));
            if object.address == root.address {
                continue;
            }
            if is_first_visit {
                for (inner, tie) in index.contents(object) {
                    let inner_loss = Loss {
                        cause: root.address.clone(),
                        // Only a direct tie can refuse a plan by itself.
                        tie: tie.min(LossReason::Inside),
                        is_certain: loss.is_certain && is_certain(object, inner, tie),
                        is_direct: false,
                    };
                    to_visit.push((inner, inner_loss));
                }
            }

            // A deposed object is no loss, although what is inside it may be.
            let is_strongest = losses
                .get(&object.address)
                .is_none_or(|known| known.strength() < loss.strength());
            if object.side != ObjectSide::Deposed && is_strongest {
                losses.insert(object.address.clone(), loss);
            }
        }
    }
    losses
}
