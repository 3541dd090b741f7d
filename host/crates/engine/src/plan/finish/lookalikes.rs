//! Deletions and creations that may refer to the same object, as after a rename without `$from`.
//!
//! Few types declare what identifies their objects, so this relies on names. A wrong guess only
//! changes the order of two steps, and a missed one is found when the new object is read after the
//! deletion.

use std::collections::{BTreeMap, HashMap};

use pravo_diag::Diagnostic;
use pravo_model::plan::Action;
use pravo_model::{Address, Name, Value};

use crate::plan::graph::Graph;
use crate::plan::node::Visited;

/// The attributes that name an object, the most reliable first.
const NAMES: [&str; 5] = ["name", "key", "bucket", "path", "filename"];

/// How many renames a warning lists.
const MOST_LISTED: usize = 5;

/// The maximum number of attribute combinations by which the deleted objects of a type are indexed.
/// This keeps the search linear.
const MOST_INDEXES: usize = 8;

/// Deletions that should be done before some creations, unless something else needs the opposite
/// order.
#[derive(Default)]
pub(super) struct Precedence {
    pub(super) deletions: Vec<Address>,
    pub(super) creations: Vec<Address>,
}

/// A deletion and a creation that look like a rename.
pub(super) struct Rename {
    pub(super) old: Address,
    pub(super) new: Address,
    /// Whether the objects agree in their names and in all else that is known, so that they are
    /// unlikely to be able to coexist.
    pub(super) is_certain: bool,
}

/// The objects of a provider that a group covers.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Group<'g> {
    Named(String),
    /// The deleted objects of a type whose names are not known, and all created ones.
    OldUnnamed(&'g str),
    /// The other way round.
    NewUnnamed(&'g str),
}

fn visited(graph: &Graph) -> impl Iterator<Item = &Visited> {
    graph.iter().filter_map(|(_, node)| node.visited())
}

/// The name that distinguishes an object from others of its type. `None` if it has no name, or the
/// name is not known yet.
fn name(visited: &Visited, object: &Value) -> Option<String> {
    if !visited.subject.schema().identity.is_empty() {
        return visited
            .subject
            .identity(object)
            .map(|identity| format!("{identity:?}"));
    }
    conventional_name(object)
}

fn conventional_name(object: &Value) -> Option<String> {
    let metadata = object.attribute("metadata");
    let metadata = metadata
        .as_list()
        .and_then(<[Value]>::first)
        .unwrap_or(metadata);
    let first = NAMES
        .iter()
        .map(|name| object.attribute(name))
        .chain([metadata.attribute("name")])
        .find(|value| value.is_unknown() || !value.is_zero())?;
    Some(first.as_str()?.trim_matches('/').to_lowercase())
}

/// Pairs of addresses in which the second creates an object with the same instance, type and name
/// as the one that the first deletes.
pub(super) fn namesakes(graph: &Graph) -> Vec<(Address, Address)> {
    let mut deleted = HashMap::new();
    for old in visited(graph).filter(|old| goes_first(old)) {
        let Some(name) = conventional_name(&old.before) else {
            continue;
        };
        let key = (
            &old.instance_address,
            old.replaces_type
                .as_deref()
                .unwrap_or(&old.subject.type_name),
            name,
        );
        // A name that several objects have is not unique.
        deleted
            .entry(key)
            .and_modify(|only| *only = None)
            .or_insert(Some(old.subject.address()));
    }
    let pair = |new: &Visited| {
        let old = (*deleted.get(&(
            &new.instance_address,
            &*new.subject.type_name,
            conventional_name(&new.after)?,
        ))?)?;
        (old != new.subject.address()).then(|| (old.clone(), new.subject.address().clone()))
    };
    // A declared identity settles the question without a guess.
    let created = visited(graph).filter(|new| {
        !deleted.is_empty() && new.creates() && new.subject.schema().identity.is_empty()
    });
    created.filter_map(pair).collect()
}

fn goes_first(old: &Visited) -> bool {
    old.action == Action::Delete && !old.outlives_successor
        || old.action == Action::DeleteThenCreate
}

pub(super) fn precedences(graph: &Graph) -> Vec<Precedence> {
    let mut groups = BTreeMap::<(&str, Group<'_>), Precedence>::new();
    for old in visited(graph).filter(|old| goes_first(old)) {
        let (type_name, name) = (&*old.subject.type_name, name(old, &old.before));
        let has_left = old.action == Action::Delete;
        let own = name
            .map(Group::Named)
            .or(has_left.then_some(Group::OldUnnamed(type_name)));
        for group in own
            .into_iter()
            .chain(has_left.then_some(Group::NewUnnamed(type_name)))
        {
            groups
                .entry((old.subject.package(), group))
                .or_default()
                .deletions
                .push(old.subject.address().clone());
        }
    }
    if groups.is_empty() {
        return Vec::new();
    }
    for new in
        visited(graph).filter(|new| matches!(new.action, Action::Create | Action::DeleteThenCreate))
    {
        let type_name = &*new.subject.type_name;
        for group in [
            name(new, &new.after).map_or(Group::NewUnnamed(type_name), Group::Named),
            Group::OldUnnamed(type_name),
        ] {
            if let Some(precedence) = groups.get_mut(&(new.subject.package(), group)) {
                precedence.creations.push(new.subject.address().clone());
            }
        }
    }
    groups
        .into_values()
        .filter(|precedence| !precedence.creations.is_empty())
        .collect()
}

/// Pairs each new resource with a deleted one of the same type that has the same name or, without a
/// name, the same attributes.
pub(super) fn renames(graph: &Graph) -> Vec<Rename> {
    let mut deleted = HashMap::<_, Candidates<'_>>::new();
    for old in visited(graph).filter(|old| old.action == Action::Delete) {
        deleted
            .entry((old.subject.package(), &old.subject.type_name))
            .or_default()
            .all
            .push(old);
    }
    let pair = |new: &Visited| {
        let candidates = deleted
            .iter_mut()
            .find(|((package, type_name), _)| {
                *package == new.subject.package() && **type_name == new.subject.type_name
            })?
            .1;
        let is_named = name(new, &new.after).is_some();
        let old = candidates.take(new, is_named)?;
        let is_equal = known(&new.after).all(|(name, value)| old.before.attribute(name) == value);
        Some(Rename {
            old: old.subject.address().clone(),
            new: new.subject.address().clone(),
            is_certain: is_named && is_equal && !old.outlives_successor,
        })
    };
    visited(graph)
        .filter(|new| new.action == Action::Create && new.import.is_none())
        .filter_map(pair)
        .collect()
}

/// The attributes of a planned object that are set and known.
fn known(object: &Value) -> impl Iterator<Item = (&Name, &Value)> {
    object
        .as_map()
        .into_iter()
        .flatten()
        .filter(|(_, value)| value.is_wholly_known() && !value.is_zero())
}

/// The deleted objects of one type.
#[derive(Default)]
struct Candidates<'g> {
    all: Vec<&'g Visited>,
    /// By the attributes that are compared, then by the name and the values of those.
    indexes: HashMap<Vec<Name>, HashMap<Key, Vec<&'g Visited>>>,
}

type Key = (Option<String>, Vec<Value>);

impl<'g> Candidates<'g> {
    fn take(&mut self, new: &Visited, is_named: bool) -> Option<&'g Visited> {
        let compared: Vec<Name> = known(&new.after)
            .map(|(name, _)| name.clone())
            .filter(|name| !is_named || NAMES.contains(&name.as_str()))
            .collect();
        let key = |visited: &Visited, object: &Value| {
            (
                name(visited, object).filter(|_| is_named),
                compared
                    .iter()
                    .map(|name| object.attribute(name).clone())
                    .collect(),
            )
        };
        if !self.indexes.contains_key(&compared) && self.indexes.len() < MOST_INDEXES {
            let mut index = HashMap::<Key, Vec<_>>::new();
            self.all
                .iter()
                .rev()
                .for_each(|old| index.entry(key(old, &old.before)).or_default().push(*old));
            self.indexes.insert(compared.clone(), index);
        }
        self.indexes
            .get_mut(&compared)?
            .get_mut(&key(new, &new.after))?
            .pop()
    }
}

pub(super) fn warning(graph: &Graph, renames: &[Rename]) -> Option<Diagnostic> {
    let (Rename { old, new, .. }, others) = renames.split_first()?;
    let mut detail = vec![format!(
        "{old} will be destroyed with all its data, and {new} will be created."
    )];
    detail.extend(
        others
            .iter()
            .take(MOST_LISTED)
            .map(|rename| format!("The same goes for {} and {}.", rename.old, rename.new)),
    );
    detail.extend(
        others
            .len()
            .checked_sub(MOST_LISTED + 1)
            .map(|more| format!("There are {} more such pairs.", more + 1)),
    );
    let warning = Diagnostic::warning(
        "plan.rename",
        format!("{new} looks like {old} under a new name"),
    )
    .with_detail(detail.join("\n"));
    let help = if graph.find(new).is_some_and(|id| graph.node(id).is_block) {
        "to keep the object, add a moved block; for a module that CUE calls, set $from on the call"
            .to_owned()
    } else {
        format!("to keep the object, add $from: {:?} to {new}", old.as_str())
    };
    Some(warning.with_path(new.to_string()).with_help(help))
}

/// Warns about each replacement that creates first even though the new object has the same name as
/// the old one.
pub(super) fn same_name_warnings(graph: &Graph) -> impl Iterator<Item = Diagnostic> {
    let keeps_name = |visited: &&Visited| {
        name(visited, &visited.after).is_some_and(|new| Some(new) == name(visited, &visited.before))
    };
    visited(graph)
        .filter(|visited| visited.action == Action::CreateThenDelete)
        .filter(keeps_name)
        .map(|visited| {
            let address = visited.subject.address();
            Diagnostic::warning(
                "plan.same_name",
                format!("{address} is created before it is destroyed, and keeps its name"),
            )
            .with_detail(
                "If names are unique, the creation fails, or destroying the old object removes \
                 the new one until a further round.",
            )
            .with_path(address.to_string())
            .with_help("give the new object a different name, or remove create_before_destroy")
        })
}
