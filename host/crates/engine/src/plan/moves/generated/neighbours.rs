//! What happens to the objects in the structs around a generated value.
//!
//! No user can speak for a value that is only an output, or that is part of its user's name. Such a
//! value goes with its group if all objects of the group go to the same place.

use std::cell::OnceCell;
use std::collections::HashMap;

use pravo_model::{Address, Segment, Value};

use super::usage::{ObjectFate, TrackedObject, ValueUsage};
use crate::plan::graph::node::{Node, NodeId};
use crate::plan::moves::identities::identifies_objects;

/// How many users of one value are compared with each other. This keeps the work linear.
const MOST_COMPARED: usize = 64;

/// A struct whose objects have all moved to another one.
#[derive(Clone)]
pub(super) struct GroupMove {
    pub(super) old: Address,
    pub(super) new: Address,
}

/// The objects below one address.
#[derive(Default)]
pub(super) struct GroupObjects<'u> {
    /// How many objects are in the group both before and after the plan.
    pub(super) staying: usize,
    pub(super) lost: Vec<&'u TrackedObject<'u>>,
    pub(super) gained: Vec<&'u TrackedObject<'u>>,
    /// The objects that move out of the group.
    departures: Vec<&'u TrackedObject<'u>>,
    /// The objects that move into the group.
    arrivals: Vec<&'u TrackedObject<'u>>,
}

impl GroupObjects<'_> {
    /// Whether none of the objects that the group will have exists yet.
    pub(super) fn is_new(&self) -> bool {
        self.staying == 0 && self.arrivals.is_empty()
    }
}

/// Looks up what happens to the objects in each group, which is a struct or an element of a list.
pub(super) struct Neighbours<'u> {
    usage: &'u ValueUsage<'u>,
    /// The objects of each group, by the segments of the group's address. The root has no segments.
    /// The index is built on first use, because most plans never need it.
    groups: OnceCell<HashMap<Vec<Segment>, GroupObjects<'u>>>,
    /// The cached results of [`Self::find_group_move`].
    destinations: HashMap<Vec<Segment>, Option<GroupMove>>,
    has_moves: bool,
}

impl<'u> Neighbours<'u> {
    pub(super) fn new(usage: &'u ValueUsage<'u>) -> Self {
        Self {
            usage,
            groups: OnceCell::new(),
            destinations: HashMap::new(),
            has_moves: usage
                .objects
                .iter()
                .any(|one| one.fate == ObjectFate::Moves),
        }
    }

    /// The objects below an address, if there are or were any.
    pub(super) fn below(&self, group: &[Segment]) -> Option<&GroupObjects<'u>> {
        let groups = self.groups.get_or_init(|| index_groups(self.usage));
        groups.get(group)
    }

    /// The objects in the innermost element of a list that contains an address and has any.
    pub(super) fn element_of(&self, address: &Address) -> Option<&GroupObjects<'u>> {
        let segments = address.segments();
        enclosing(&segments)
            .filter(|group| matches!(group.last(), Some(Segment::Index(_))))
            .find_map(|group| self.below(group))
    }

    /// The node that has the place of a record in the group that its neighbours have moved to.
    pub(super) fn destination_of(&mut self, record: NodeId) -> Option<(NodeId, GroupMove)> {
        if !self.has_moves {
            return None;
        }
        let graph = self.usage.graph;
        let stored = graph.node(record).stored_address();
        let segments = stored.segments();
        let moved = enclosing(&segments).find_map(|group| self.group_move(group))?;
        let new = graph.find(&stored.rebase(&moved.old, &moved.new)?)?;

        // If the code keeps the old address, or the new one has a value of its own, this is a move
        // only if the objects there are exchanged too.
        let old_group = self.below(&moved.old.segments())?;
        let new_group = self.below(&moved.new.segments())?;
        let is_declared = graph
            .find(stored)
            .is_some_and(|id| graph.node(id).is_declared);
        let is_given_up = !is_declared || old_group.gained.len() + old_group.arrivals.len() > 0;
        let has_room =
            graph.node(new).head.is_none() || new_group.lost.len() + new_group.departures.len() > 0;
        (is_given_up && has_room).then_some((new, moved))
    }

    /// Like [`Self::find_group_move`], with a cache.
    fn group_move(&mut self, group: &[Segment]) -> Option<GroupMove> {
        if let Some(known) = self.destinations.get(group) {
            return known.clone();
        }
        let found = self.find_group_move(group);
        self.destinations.insert(group.to_vec(), found.clone());
        found
    }

    /// The group to which the objects of `group` have moved, provided that nothing stays in either
    /// group and all their moves lead between the two.
    ///
    /// The destination is guessed from the first object that keeps its path within the group, and
    /// then checked against all other moves. `None` for the root, which has no address.
    fn find_group_move(&self, group: &[Segment]) -> Option<GroupMove> {
        let old = Address::from_segments(group).ok()?;
        let departed = self.below(group).filter(|objects| objects.staying == 0)?;

        // The `$from` of a resource is about that resource alone.
        let destination = departed.departures.iter().find_map(|object| {
            let node = object.new?;
            if self.usage.declared_origin(node).is_some() {
                return None;
            }
            let before = object.old?.stored_address().segments();
            let after = node.address.segments();
            Some(after.strip_suffix(before.get(group.len()..)?)?.to_vec())
        })?;
        let new = Address::from_segments(&destination).ok()?;
        let arrived = self.below(&destination)?;

        let leads_between = |object: &&TrackedObject<'_>| {
            object.old.zip(object.new).is_some_and(|(before, after)| {
                old.contains(before.stored_address()) && new.contains(&after.address)
            })
        };
        let mut moves = departed.departures.iter().chain(&arrived.arrivals);
        let is_whole = arrived.staying == 0 && moves.all(leads_between);
        is_whole.then_some(GroupMove { old, new })
    }

    /// Whether the group that a value has gone with has exchanged objects for different ones. One
    /// object that keeps its name does not make the rest the same.
    pub(super) fn has_new_owner(&self, value: NodeId, moved: &GroupMove) -> bool {
        let old_group = self.below(&moved.old.segments());
        let new_group = self.below(&moved.new.segments());
        if old_group.is_some_and(|old| !old.lost.is_empty())
            && new_group.is_some_and(|new| !new.gained.is_empty())
        {
            return true;
        }

        // Users without an identity are deleted and created, so only their attributes can tell.
        let mut olds: Vec<&Node> = Vec::new();
        let mut news: Vec<&Node> = Vec::new();
        let users = self.usage.users_of(value);
        for user in users.filter(|user| !user.continues()).take(MOST_COMPARED) {
            if user.former_use(value).is_some() {
                olds.extend(user.old);
            }
            let is_comparable =
                |new: &&Node| user.fate == ObjectFate::Gained || !identifies_objects(new);
            if user.present_use(value).is_some() {
                news.extend(user.new.filter(is_comparable));
            }
        }
        olds.retain(|old| old.visited().is_some());
        news.retain(|new| new.visited().is_some());

        let is_dropped = |old: &&Node| !news.iter().any(|new| is_recreated(old, new));
        let is_added = |new: &&Node| !olds.iter().any(|old| is_recreated(old, new));
        olds.iter().any(is_dropped) && news.iter().any(is_added)
    }
}

/// The groups around an address, the innermost first and the root last.
pub(super) fn enclosing(address: &[Segment]) -> impl Iterator<Item = &[Segment]> {
    (0..address.len())
        .rev()
        .filter_map(|length| address.get(..length))
}

/// Sorts every object into each group around its old and its new address, according to its fate.
fn index_groups<'u>(usage: &'u ValueUsage<'u>) -> HashMap<Vec<Segment>, GroupObjects<'u>> {
    let mut groups: HashMap<Vec<Segment>, GroupObjects<'u>> = HashMap::new();
    for object in &usage.objects {
        let old = object.old.map(|old| old.stored_address().segments());
        let new = object.new.map(|new| new.address.segments());
        let is_in = |address: &Option<Vec<Segment>>, group: &[Segment]| {
            address.as_ref().is_some_and(|one| one.starts_with(group))
        };

        for group in enclosing(old.as_deref().unwrap_or_default()) {
            let objects = groups.entry(group.to_vec()).or_default();
            match object.fate {
                _ if is_in(&new, group) => objects.staying += 1,
                ObjectFate::Moves => objects.departures.push(object),
                ObjectFate::Lost => objects.lost.push(object),
                _ => {}
            }
        }
        for group in enclosing(new.as_deref().unwrap_or_default()) {
            let objects = groups.entry(group.to_vec()).or_default();
            match object.fate {
                _ if is_in(&old, group) => {}
                ObjectFate::Moves => objects.arrivals.push(object),
                ObjectFate::Gained => objects.gained.push(object),
                _ => {}
            }
        }
    }
    groups
}

/// Whether one node creates an object like the one that the other deletes.
fn is_recreated(old: &Node, new: &Node) -> bool {
    old.visited().zip(new.visited()).is_some_and(|(old, new)| {
        old.subject.type_name == new.subject.type_name && agrees(&old.before, &new.after)
    })
}

/// Whether everything that is set and known in a planned value is as it was.
fn agrees(before: &Value, planned: &Value) -> bool {
    match (before, planned) {
        (_, Value::Unknown) => true,
        (Value::Map(_), Value::Map(entries)) => entries
            .iter()
            .all(|(name, value)| agrees(before.attribute(name), value)),
        (Value::List(olds), Value::List(news)) if olds.len() == news.len() => {
            olds.iter().zip(news).all(|(old, new)| agrees(old, new))
        }
        _ => planned.is_zero() || before == planned,
    }
}
