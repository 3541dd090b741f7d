//! Deletions and creations that may refer to the same object, as after a rename without `$from`.
//!
//! This relies on names, so it may only order steps and suggest a move. If it misses a pair, the
//! new object is still read after the deletion.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use pravo_diag::Diagnostic;
use pravo_model::front_end::{Language, Remedy};
use pravo_model::plan::Action;
use pravo_model::{Address, Name, Value};

use crate::hints::names;
use crate::objects::{ObjectDescription, ObjectName, ObjectSide};
use crate::plan::graph::dependencies::PlanGraph;
use crate::plan::graph::draft::DraftPlan;
use crate::plan::graph::node::VisitedNode;
use crate::plan::moves::groups::enclosing_groups;

/// How many renames a warning lists.
const MOST_LISTED: usize = 5;

/// The maximum number of attribute combinations by which the deleted objects of a type are indexed.
/// This keeps the search linear.
const MOST_INDEXES: usize = 8;

/// The maximum number of namesakes that a new object is compared with, for the same reason.
const MOST_COMPARED: usize = 64;

/// Deletions that should be done before some creations, unless something else needs the opposite
/// order.
#[derive(Default)]
pub(crate) struct DeletionPrecedence {
    pub(crate) deletions: Vec<Address>,
    pub(crate) creations: Vec<Address>,
}

/// A deletion and a creation that look like a rename.
pub(crate) struct ApparentRename {
    pub(crate) old: Address,
    pub(crate) new: Address,
    /// Whether the objects agree in their names and in all else that is known, so that they can
    /// hardly coexist.
    pub(crate) collides: bool,
}

/// Pairs of addresses in which the second creates an object that shares a declared key with the one
/// that the first deletes, or else its instance, type and name.
pub(crate) fn namesakes(draft: &DraftPlan<'_>) -> Vec<(Address, Address)> {
    let mut pairs = Vec::new();
    // The identity of a schema has already settled the question.
    let unsettled =
        |(new, _): &(&ObjectDescription, _)| !matches!(new.name, Some(ObjectName::Identity(_)));
    for (new, _) in draft.created().filter(unsettled) {
        let mut olds = possible_predecessors(draft, new);
        olds.retain(|old| old.address != new.address);
        pairs.extend(
            olds.into_iter()
                .map(|old| (old.address.clone(), new.address.clone())),
        );
    }
    pairs
}

/// Finds the objects about to be deleted that may be the same real object as `created`.
fn possible_predecessors<'d>(
    draft: &'d DraftPlan<'_>,
    created: &ObjectDescription,
) -> Vec<&'d ObjectDescription> {
    let is_deleted_first = |old: &&ObjectDescription| {
        old.side == ObjectSide::Prior && draft.graph.change(&old.address).is_some_and(goes_first)
    };

    // A key that the provider declares is reliable, so it takes precedence over names.
    let same_key = draft.objects.same(created).into_iter().map(|(old, _)| old);
    let same_key: Vec<_> = same_key.filter(is_deleted_first).collect();
    if !same_key.is_empty() {
        return same_key;
    }

    // If several have the same name, rule out those that are known to be in another location.
    let same_name = draft.objects.namesakes(created, ObjectSide::Prior);
    let mut same_name: Vec<_> = same_name.filter(is_deleted_first).collect();
    if same_name.len() > 1 {
        same_name.retain(|old| !old.place.is_apart_from(&created.place));
    }

    // A name that several objects share identifies none of them.
    if same_name.len() == 1 {
        same_name
    } else {
        Vec::new()
    }
}

/// Whether a change deletes its object without waiting for a successor.
fn goes_first(old: &VisitedNode) -> bool {
    old.action == Action::Delete && !old.outlives_successor
        || old.action == Action::DeleteThenCreate
}

/// Finds the deletions that should come before creations because their objects may be the same.
/// Objects may be the same if they share a name, or if they share a type and one has no known name.
pub(crate) fn precedences(draft: &DraftPlan<'_>) -> Vec<DeletionPrecedence> {
    let deleted = || draft.deleted().filter(|(_, old)| goes_first(old));
    let comes_last =
        |new: &VisitedNode| matches!(new.action, Action::Create | Action::DeleteThenCreate);

    // Each name within a provider is handled once, for all objects that have it.
    let mut precedences = Vec::new();
    let mut seen = HashSet::new();
    for (object, _) in deleted().filter(|(old, _)| seen.insert((&old.binding.package, &old.name))) {
        let same = |side, is_wanted: fn(&VisitedNode) -> bool| {
            let same = draft
                .graph
                .changes(draft.objects.namesakes_in_provider(object, side));
            same.filter(|(_, change)| is_wanted(change))
                .map(|(other, _)| other)
                .collect::<Vec<_>>()
        };
        precedences.extend(among_namesakes(
            &same(ObjectSide::Prior, goes_first),
            &same(ObjectSide::Planned, comes_last),
        ));
    }

    // For each type, unnamed deletions precede all creations, and all deletions precede unnamed
    // creations.
    let mut by_type = BTreeMap::<_, [DeletionPrecedence; 2]>::new();
    for (old, _) in deleted().filter(|(_, old)| old.action == Action::Delete) {
        let [old_unnamed, new_unnamed] = by_type.entry(type_of(old)).or_default();
        if old.name.is_none() {
            old_unnamed.deletions.push(old.address.clone());
        }
        new_unnamed.deletions.push(old.address.clone());
    }
    for (new, _) in draft.created().filter(|(_, new)| comes_last(new)) {
        if let Some([old_unnamed, new_unnamed]) = by_type.get_mut(&type_of(new)) {
            old_unnamed.creations.push(new.address.clone());
            if new.name.is_none() {
                new_unnamed.creations.push(new.address.clone());
            }
        }
    }

    precedences.extend(by_type.into_values().flatten());
    precedences.retain(|one| !one.deletions.is_empty() && !one.creations.is_empty());
    precedences
}

/// Orders the deletions and creations of objects that all have the same name.
///
/// Every creation follows every deletion, except that replacements of different types which both
/// keep the name do not wait for each other. Their objects have coexisted, and if one deletion
/// failed, the other object would stay destroyed.
fn among_namesakes(
    deleted: &[&ObjectDescription],
    created: &[&ObjectDescription],
) -> Vec<DeletionPrecedence> {
    let mut removed: BTreeSet<_> = deleted
        .iter()
        .map(|old| (&old.address, type_of(old)))
        .collect();
    let mut added = Vec::new();
    let mut kept = BTreeMap::<_, Vec<Address>>::new();
    for new in created {
        if removed.remove(&(&new.address, type_of(new))) {
            kept.entry(type_of(new))
                .or_default()
                .push(new.address.clone());
        } else {
            added.push(new.address.clone());
        }
    }

    let mut precedences = vec![
        DeletionPrecedence {
            deletions: deleted.iter().map(|old| old.address.clone()).collect(),
            creations: added,
        },
        DeletionPrecedence {
            deletions: removed.into_iter().map(|(old, _)| old.clone()).collect(),
            creations: kept.values().flatten().cloned().collect(),
        },
    ];
    precedences.extend(kept.into_values().map(|same_type| DeletionPrecedence {
        deletions: same_type.clone(),
        creations: same_type,
    }));
    precedences
}

/// The provider package and the type name of an object.
fn type_of(object: &ObjectDescription) -> (&str, &str) {
    (&object.binding.package, &object.family.type_name)
}

/// Pairs each new resource with a deleted one of the same type that has the same name. A name in an
/// unusual attribute counts only if all other attributes are the same too.
pub(crate) fn renames(draft: &DraftPlan<'_>) -> Vec<ApparentRename> {
    let mut deleted = HashMap::<_, RenameCandidates<'_>>::new();
    for (object, old) in draft
        .deleted()
        .filter(|(_, old)| old.action == Action::Delete)
    {
        deleted
            .entry(type_of(object))
            .or_default()
            .all
            .push((object, old));
    }

    let created = draft
        .created()
        .filter(|(_, new)| new.action == Action::Create && new.import.is_none());
    let pairs = created.filter_map(|(object, new)| {
        if object.name.is_none() && !names::has_other_name(&new.subject.type_name, &new.after) {
            return None;
        }
        let old = deleted.get_mut(&type_of(object))?.take(object, new)?;
        let is_equal = known(&new.after).all(|(name, value)| old.before.attribute(name) == value);
        Some(ApparentRename {
            old: old.subject.address().clone(),
            new: new.subject.address().clone(),
            collides: object.name.is_some() && is_equal && !old.outlives_successor,
        })
    });
    pairs.collect()
}

/// The attributes of a planned object that are set and known.
pub(super) fn known(object: &Value) -> impl Iterator<Item = (&Name, &Value)> {
    object
        .as_map()
        .into_iter()
        .flatten()
        .filter(|(_, value)| value.is_wholly_known() && !value.is_zero())
}

/// The deleted objects of one type.
#[derive(Default)]
struct RenameCandidates<'g> {
    all: Vec<DeletedObject<'g>>,
    /// By the attributes that are compared, then by the name and the values of those.
    indexes: HashMap<Vec<Name>, HashMap<ComparedValues, Vec<DeletedObject<'g>>>>,
}

type DeletedObject<'g> = (&'g ObjectDescription, &'g VisitedNode);
type ComparedValues = (Option<ObjectName>, Vec<Value>);

impl<'g> RenameCandidates<'g> {
    /// Finds a deleted object that looks like the `planned` one, and removes it from the index in
    /// which it was found. An object with a name is compared by its naming attributes, and any
    /// other by all its known attributes.
    ///
    /// The first deleted object that fits is taken. There is one index for each combination of
    /// compared attributes, and a combination beyond [`MOST_INDEXES`] finds nothing. That is
    /// acceptable because a rename is only a guess.
    fn take(&mut self, planned: &ObjectDescription, new: &VisitedNode) -> Option<&'g VisitedNode> {
        let is_named = planned.name.is_some();
        let compared: Vec<Name> = known(&new.after)
            .map(|(name, _)| name.clone())
            .filter(|name| !is_named || names::is_name(name))
            .collect();
        let key = |described: &ObjectDescription, object: &Value| {
            (
                if is_named {
                    described.name.clone()
                } else {
                    None
                },
                compared
                    .iter()
                    .map(|name| object.attribute(name).clone())
                    .collect(),
            )
        };

        // Candidates are stored in reverse, so that the first can be removed cheaply.
        if !self.indexes.contains_key(&compared) && self.indexes.len() < MOST_INDEXES {
            let mut index = HashMap::<ComparedValues, Vec<_>>::new();
            for &(prior, old) in self.all.iter().rev() {
                index
                    .entry(key(prior, &old.before))
                    .or_default()
                    .push((prior, old));
            }
            self.indexes.insert(compared.clone(), index);
        }

        let candidates = self
            .indexes
            .get_mut(&compared)?
            .get_mut(&key(planned, &new.after))?;
        let is_beside = |(prior, old): &DeletedObject<'_>| {
            !prior.place.is_apart_from(&planned.place)
                && !names::are_in_different_places(new.subject.shape(), &old.before, &new.after)
        };
        let from_end = candidates
            .iter()
            .rev()
            .take(MOST_COMPARED)
            .position(is_beside)?;
        Some(candidates.remove(candidates.len() - 1 - from_end).1)
    }
}

/// The warning that the first of `renames` looks like a rename, with the move that would keep its
/// object. `None` if there are no renames.
pub(crate) fn warning(graph: &PlanGraph, renames: &[ApparentRename]) -> Option<Diagnostic> {
    let (ApparentRename { old, new, .. }, others) = renames.split_first()?;
    let mut detail = vec![format!(
        "{old} will be destroyed with all its data, and {new} will be created."
    )];
    detail.extend(
        others
            .iter()
            .take(MOST_LISTED)
            .map(|rename| format!("The same goes for {} and {}.", rename.old, rename.new)),
    );
    if others.len() > MOST_LISTED {
        detail.push(format!(
            "There are {} more such pairs.",
            others.len() - MOST_LISTED
        ));
    }

    let language = graph.node(graph.find(new)?).language;
    let groups = enclosing_groups(old, new);
    // In Terraform's language, not every prefix of an address can be moved.
    let (old, new, kept) = groups
        .iter()
        .rfind(|(old, new)| language == Language::Cue && is_group_renamed(graph, renames, old, new))
        .map_or((old, new, "the object"), |(old, new)| {
            (old, new, "its objects")
        });

    let warning = Diagnostic::warning(
        "plan.rename",
        format!("{new} looks like {old} under a new name"),
    )
    .with_detail(detail.join("\n"));
    let remedy = language.spell(Remedy::MoveFrom(old));
    let help = format!("to keep {kept}, add {remedy} to {new}");
    Some(warning.with_path(new.to_string()).with_help(help))
}

/// Whether one group is gone, the other is new, and no member seems to have gone elsewhere.
fn is_group_renamed(
    graph: &PlanGraph,
    renames: &[ApparentRename],
    old: &Address,
    new: &Address,
) -> bool {
    let is_in_use = graph.iter().any(|(_, node)| {
        node.is_declared && old.contains(&node.address)
            || node.head.is_some() && new.contains(node.stored_address())
    });
    !is_in_use
        && renames
            .iter()
            .all(|rename| old.contains(&rename.old) == new.contains(&rename.new))
}
