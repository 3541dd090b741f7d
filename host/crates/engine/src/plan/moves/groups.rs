//! Groups that seem to have become other groups. Warnings use this to suggest one `$from` for a
//! whole group. It never moves a record.

use std::collections::{BTreeSet, HashMap};

use pravo_model::plan::Action;
use pravo_model::provider::Storage;
use pravo_model::{Address, Prefixes, Segment};

use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::node::{Node, VisitedNode};

/// The old addresses of groups, by their new ones.
pub(crate) struct RenamedGroups(HashMap<Address, Address>);

impl RenamedGroups {
    /// Finds the renamed groups, given `moves` from old to new addresses. A group is renamed if it
    /// is gone, its successor is new, and all moves out of the one and into the other lead between
    /// the two.
    pub(crate) fn new(graph: &PlanGraph, moves: &[(&Address, &Address)]) -> Self {
        let pairs: BTreeSet<_> = moves
            .iter()
            .flat_map(|(old, new)| enclosing_groups(old, new))
            .collect();
        let groups = Prefixes::from_iter(pairs.iter().flat_map(|(old, new)| [old, new]));

        let nodes = || graph.iter().map(|(_, node)| node);
        let declared = groups.matched(
            nodes()
                .filter(|node| node.is_declared)
                .map(|node| &node.address),
        );
        let recorded = groups.matched(
            nodes()
                .filter(|node| node.head.is_some())
                .map(Node::stored_address),
        );
        let destinations = groups.group(moves.iter().copied());
        let sources = groups.group(moves.iter().map(|(old, new)| (*new, *old)));

        let renamed = pairs.iter().filter(|(old, new)| {
            !declared.has(old)
                && !recorded.has(new)
                && destinations.of(old).iter().all(|to| new.contains(to))
                && sources.of(new).iter().all(|from| old.contains(from))
        });
        Self(
            renamed
                .map(|(old, new)| (new.clone(), old.clone()))
                .collect(),
        )
    }

    /// The old and the new addresses of the renamed groups around an address, the outermost first.
    pub(crate) fn around(
        &self,
        address: &Address,
    ) -> impl DoubleEndedIterator<Item = (&Address, &Address)> + use<'_> {
        let segments = address.segments();
        (1..segments.len()).filter_map(move |length| {
            let (new, old) = self
                .0
                .get_key_value(&Address::from_segments(segments.get(..length)?).ok()?)?;
            Some((old, new))
        })
    }

    /// The address that a member of a renamed group had before.
    pub(crate) fn origin(&self, address: &Address) -> Option<Address> {
        let (old, new) = self.around(address).next_back()?;
        address.rebase(new, old)
    }
}

/// The change of a new resource whose object exists only in its record.
pub(crate) fn generates(node: &Node) -> Option<&VisitedNode> {
    node.visited().filter(|new| {
        node.head.is_none()
            && new.action == Action::Create
            && new.import.is_none()
            && new.subject.storage() == Storage::State
    })
}

/// The pairs of structs in which two addresses have the same path, the innermost first.
pub(crate) fn enclosing_groups(old: &Address, new: &Address) -> Vec<(Address, Address)> {
    let mut old = old.segments();
    let mut new = new.segments();
    let mut groups = Vec::new();
    while let Some(last) = old.pop()
        && new.pop().as_ref() == Some(&last)
        && let (Ok(old), Ok(new)) = (Address::from_segments(&old), Address::from_segments(&new))
    {
        // A list has no place for a `$from`.
        if !matches!(last, Segment::Index(_)) {
            groups.push((old, new));
        }
    }
    groups
}
