//! Resources that are in the specification but that their provider does not plan: those outside the
//! targets, and all of them in a destroy.
//!
//! Their identities are not known, like those of resources that wait for an unknown value. So an
//! object that has moved to one of them would look as if it had been removed. Only the configured
//! names can show that.

use super::draft::DraftPlan;
use super::node::{Node, VisitedNode};
use crate::objects::{ObjectDescription, ObjectSide, names};
use crate::records::LoadRecords;

/// The objects that the plan deletes, each with a resource whose object on `side` may be the same.
///
/// Such a resource has no known identity, so only the configured names are compared. One that has a
/// record of its own counts only if its name is complete, and that record is not already for an
/// object of this name.
pub(crate) fn possible_moves<'d>(
    draft: &'d DraftPlan<'_>,
    side: ObjectSide,
) -> impl Iterator<Item = (&'d VisitedNode, &'d Node)> {
    let deleted = draft.deleted().filter(|(_, old)| !old.keeps_identity());
    deleted.flat_map(move |(object, old)| {
        // A resource whose own record has that name is for another object, such as one in a
        // different namespace, unless it is being pointed from there to this object.
        let has_namesake = move |node: &Node, new: &ObjectDescription| {
            let record = draft.prior.view.load(node.stored_address()).ok().flatten();
            let recorded = old.subject.restore_current(record.as_ref());
            let is_redirected = new.qualifiers.iter().any(|(path, wanted)| {
                names::string_at(&recorded, path) != Some(wanted)
                    && names::string_at(&old.before, path).is_none_or(|value| value == wanted)
            });
            !is_redirected
                && Some(names::configured(old.subject.features(), &recorded)) == object.configured
        };
        draft
            .objects
            .possibly_same(object, side)
            .filter_map(move |new| {
                let node = draft.graph.node(draft.graph.find(&new.address)?);
                let may_move =
                    node.head.is_none() || !new.is_partly_named() && !has_namesake(node, new);
                may_move.then_some((old, node))
            })
    })
}
