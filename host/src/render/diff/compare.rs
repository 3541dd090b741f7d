//! Compares two values. A change that is alone in its struct or list is shown with its path, as in
//! `tags.env`, instead of in nested blocks.

use std::collections::BTreeSet;

use pravo_model::Value;

use super::align::{Alignment, Edit, align};
use super::embedded::{self, EmbeddedDocument};
use super::item::{DiffValue, Members, Shape};
use super::strings::{self, far_from_change};
use super::tree::{Diff, DiffNode, NodeBlock, NodePosition, join};
use super::{DiffStyle, whole};
use crate::render::json::SENSITIVE;
use crate::render::line::Sign;
use crate::render::marks::Marks;
use crate::render::text::label;

/// How many elements of a list are shown before and after an addition or a removal.
const NEAR_ELEMENTS: usize = 1;
/// How many unchanged members are shown to identify an element that has no name.
const CONTEXT_MEMBERS: usize = 6;
/// A longer path is continued in a nested block.
const PATH_BYTES: usize = 120;

/// A member on one side of a comparison, or `None` if that side lacks it.
type Side<'i> = Option<&'i DiffValue<'i>>;

/// Compares the top-level attributes of two objects. Unchanged attributes are only counted, unless
/// `context` names them.
///
/// If only one side has an attribute, it is shown by the rules for a whole object, which may leave
/// out empty values. The width of the labels includes the attributes that are only counted.
pub(super) fn attributes(
    before: &DiffValue<'_>,
    after: &DiffValue<'_>,
    context: &[&str],
    style: DiffStyle,
) -> Diff {
    let none = Members::new();
    let mut diff = Diff::default();
    let mut unchanged = 0;
    for (name, old, new) in paired(
        before.members().unwrap_or(&none),
        after.members().unwrap_or(&none),
    ) {
        let is_shown = if old.is_some() && new.is_some() {
            |item: &DiffValue<'_>, _| !item.is_null()
        } else {
            whole::is_shown_attribute
        };
        let is_same = is_same_attribute(old, new, style);
        let old = old.filter(|item| is_shown(item, style));
        let new = new.filter(|item| is_shown(item, style));
        if old.is_none() && new.is_none() {
            continue;
        }

        let label = label(name);
        diff.width = diff.width.max(label.chars().count());
        if is_same && !(old == new && context.contains(&name)) {
            unchanged += 1;
        } else {
            diff.nodes
                .extend(compare_member(NodePosition::Member(label), old, new, style));
        }
    }
    diff.nodes
        .extend(DiffNode::unchanged(unchanged, "attribute"));
    diff
}

/// The members of two structs by name, each with its old and its new value.
fn paired<'i>(
    old: &'i Members<'i>,
    new: &'i Members<'i>,
) -> impl Iterator<Item = (&'i str, Side<'i>, Side<'i>)> {
    let names: BTreeSet<&str> = old.keys().chain(new.keys()).map(AsRef::as_ref).collect();
    names
        .into_iter()
        .map(|name| (name, old.get(name), new.get(name)))
}

/// Whether an attribute of a resource or of a list's element is unchanged. In a brief diff, null
/// equals an empty string, because Terraform's old SDK switches between the two in these places.
fn is_same_attribute(old: Side<'_>, new: Side<'_>, style: DiffStyle) -> bool {
    let (Some(old), Some(new)) = (old, new) else {
        return false;
    };
    old == new
        || style == DiffStyle::Brief
            && [old, new]
                .iter()
                .all(|item| item.is_blank() && !item.forces && !item.is_hidden)
}

/// The nodes for one member: none if only empty values differ within it, and two if it changes into
/// a different kind of collection.
fn compare_member(
    place: NodePosition,
    old: Side<'_>,
    new: Side<'_>,
    style: DiffStyle,
) -> Vec<DiffNode> {
    let nodes = match (old, new) {
        (Some(old), Some(new)) => compare_values(old, new, style),
        (Some(old), None) => vec![whole::node(old, Sign::Remove, style).between("", " -> null")],
        (None, new) => new
            .map(|new| whole::node(new, Sign::Add, style))
            .into_iter()
            .collect(),
    };
    nodes
        .into_iter()
        .map(|node| collapse_single_change(node.at(place.clone())))
        .collect()
}

/// Merges a struct or a list with its only change, which is then shown with a path such as
/// `tags.env`. Any other node is returned as it is.
fn collapse_single_change(mut node: DiffNode) -> DiffNode {
    let is_collection = node.sign == Sign::Change
        && matches!(node.text.as_str(), "{" | "[")
        && node.remark.is_none();
    let path = match (node.path(), &node.block) {
        (Some(parent), Some(NodeBlock { nodes, closing }))
            if is_collection && nodes.len() == 1 && matches!(closing.as_str(), "}" | "]") =>
        {
            nodes
                .first()
                .and_then(DiffNode::path)
                .map(|steps| join(parent, steps))
                .filter(|path| path.len() <= PATH_BYTES)
        }
        _ => None,
    };
    match path.and_then(|path| Some((path, node.block.take()?.nodes.pop()?))) {
        Some((path, only)) => DiffNode {
            forces: node.forces || only.forces,
            ..only.at(NodePosition::Path(path))
        },
        None => node,
    }
}

/// Compares two values at the same position. Returns no node if only empty values differ within
/// them, and two nodes if a collection is replaced by one of another kind.
///
/// The check for hidden values has to come first, so that no other arm can print a sensitive value
/// or its structure.
fn compare_values(old: &DiffValue<'_>, new: &DiffValue<'_>, style: DiffStyle) -> Vec<DiffNode> {
    let sign = if old == new { Sign::Keep } else { Sign::Change };
    let node = match (&old.shape, &new.shape) {
        _ if old.is_hidden || new.is_hidden => Some(DiffNode::new(sign, SENSITIVE)),
        _ if sign == Sign::Keep => Some(whole::node(new, sign, style)),
        (Shape::Map(before), Shape::Map(after)) => {
            let nodes =
                compare_members(before, after, |old, new| old == new, new.outcome, 0, style);
            changed_block(["{", "}"], nodes)
        }
        (Shape::List(before), Shape::List(after)) => changed_block(
            ["[", "]"],
            compare_lists(before, after, old.may_be_set && new.may_be_set, style),
        ),
        (Shape::String(before), Shape::String(after)) => {
            Some(compare_strings(before, after, new.depth, style))
        }
        _ => return replaced(old, new, style),
    };
    node.map(|node| DiffNode {
        forces: old.forces || new.forces,
        ..node
    })
    .into_iter()
    .collect()
}

/// A block around `nodes`, or `None` if none of them is a change.
fn changed_block([opening, closing]: [&str; 2], nodes: Vec<DiffNode>) -> Option<DiffNode> {
    nodes
        .iter()
        .any(|node| node.sign != Sign::Keep)
        .then(|| DiffNode::with_block(Sign::Change, opening, nodes, closing))
}

/// A scalar that changes, or a value that is replaced by one of a different kind.
fn replaced(old: &DiffValue<'_>, new: &DiffValue<'_>, style: DiffStyle) -> Vec<DiffNode> {
    let old = whole::node(old, Sign::Remove, style);
    let new = whole::node(new, Sign::Add, style);
    let forces = old.forces || new.forces;
    let is_one_line = |node: &DiffNode| node.block.is_none() && node.remark.is_none();
    let node = match (is_one_line(&old), is_one_line(&new)) {
        (true, _) => new.between(&format!("{} -> ", old.text), ""),
        (false, true) => old.between("", &format!(" -> {}", new.text)),
        (false, false) => return vec![old, new],
    };
    vec![DiffNode {
        sign: Sign::Change,
        changes_whole: true,
        forces,
        ..node
    }]
}

/// The changed members of a struct, and up to `context` unchanged members. `outcome` has the values
/// that removed members get instead.
fn compare_members<'i>(
    old: &'i Members<'i>,
    new: &'i Members<'i>,
    is_same: impl Fn(Side<'i>, Side<'i>) -> bool,
    outcome: &Value,
    mut context: usize,
    style: DiffStyle,
) -> Vec<DiffNode> {
    let mut nodes = Vec::new();
    for (name, old, new) in paired(old, new) {
        if !is_same(old, new) {
            let remark = match (old, new) {
                (Some(old), None) => becomes(old, outcome.attribute(name), style),
                _ => None,
            };
            let changed =
                compare_member(NodePosition::Member(label(name)), old, new, style).into_iter();
            nodes.extend(changed.map(|node| DiffNode {
                remark: remark.clone().or(node.remark),
                ..node
            }));
        } else if let Some(node) = old
            .zip(new)
            .filter(|(_, new)| context > 0 && !new.is_unset())
            .and_then(|(old, new)| whole::context(old, new, style))
        {
            nodes.push(node.at(NodePosition::Member(label(name))));
            context -= 1;
        }
    }
    nodes
}

/// The remark for a removed member that gets another value instead.
fn becomes(old: &DiffValue<'_>, outcome: &Value, style: DiffStyle) -> Option<String> {
    let new = DiffValue::new(outcome, &Marks::default(), &Marks::default());
    let is_empty = new.is_unset() || new.members().is_some_and(Members::is_empty);
    if is_empty || !outcome.is_wholly_known() || new == *old || old.any(|part| part.is_hidden) {
        return None;
    }
    Some(whole::context(&new, &new, style).map_or_else(
        || "gets another value; --full shows it".to_owned(),
        |node| format!("becomes {}", node.text),
    ))
}

/// Compares two lists. If they `may_be_set`, the order means nothing, so moves are not shown.
fn compare_lists(
    old: &[DiffValue<'_>],
    new: &[DiffValue<'_>],
    may_be_set: bool,
    style: DiffStyle,
) -> Vec<DiffNode> {
    let alignment = align(old, new);
    // Changed elements have a name or an index. Only additions and removals need their neighbours
    // to show where they are.
    let needs_context = alignment
        .edits
        .iter()
        .any(|edit| matches!(edit, Edit::Add(_) | Edit::Remove(_)));

    // `same` holds the unchanged elements since the last change.
    let mut nodes = Vec::new();
    let mut same = Vec::new();
    for edit in &alignment.edits {
        let changed = match *edit {
            Edit::Remove(from) => {
                vec![whole::node(&old[from], Sign::Remove, style).at(NodePosition::Element)]
            }
            Edit::Add(to) => {
                vec![whole::node(&new[to], Sign::Add, style).at(NodePosition::Element)]
            }
            Edit::Move(from, to) if !may_be_set => moved(
                compare_element(old, new, (from, to), &alignment, style),
                selector(&alignment, from, to),
                from,
                to,
            ),
            Edit::Pair(from, to) | Edit::Move(from, to) => {
                let changed = compare_element(old, new, (from, to), &alignment, style);
                if changed.is_empty() && needs_context {
                    same.push((&old[from], &new[to]));
                }
                changed
            }
        };
        if !changed.is_empty() {
            nodes.extend(neighbours(
                &std::mem::take(&mut same),
                !nodes.is_empty(),
                true,
                style,
            ));
            nodes.extend(changed);
        }
    }
    nodes.extend(neighbours(&same, true, false, style));
    nodes
}

/// A selector such as `[name="web"]` for the element that goes from index `from` to `to`, if it has
/// the same name in both lists.
fn selector(alignment: &Alignment<'_>, from: usize, to: usize) -> Option<String> {
    let (member, value) =
        alignment.new_names[to].filter(|name| alignment.old_names[from] == Some(*name))?;
    let value = whole::node(value, Sign::Keep, DiffStyle::Plain);
    value
        .block
        .is_none()
        .then(|| format!("[{member}={}]", value.text))
}

/// Compares the element `old[from]` with `new[to]`. If it has no name, some unchanged members are
/// shown to identify it.
fn compare_element(
    old: &[DiffValue<'_>],
    new: &[DiffValue<'_>],
    (from, to): (usize, usize),
    alignment: &Alignment<'_>,
    style: DiffStyle,
) -> Vec<DiffNode> {
    let is_alone = old.len() == 1 && new.len() == 1;
    let old = &old[from];
    let new = &new[to];
    if old == new {
        return Vec::new();
    }

    let selector = selector(alignment, from, to);
    let context = if selector.is_some() {
        0
    } else {
        CONTEXT_MEMBERS
    };
    let place = NodePosition::Path(selector.unwrap_or_else(|| format!("[{to}]")));
    if old.is_hidden || new.is_hidden {
        return compare_member(place, Some(old), Some(new), style);
    }
    let (Some(before), Some(after)) = (old.members(), new.members()) else {
        return compare_member(place, Some(old), Some(new), style);
    };
    let is_same = |old, new| is_same_attribute(old, new, style);
    let mut nodes = compare_members(before, after, is_same, new.outcome, context, style);

    // A single block that only leads to another list needs nothing to identify it.
    if is_alone
        && nodes.iter().all(|node| {
            node.sign == Sign::Keep
                || matches!(&node.place, NodePosition::Path(path) if path.contains('['))
        })
    {
        nodes.retain(|node| node.sign != Sign::Keep);
    }

    let node = changed_block(["{", "}"], nodes);
    node.map(|node| {
        collapse_single_change(DiffNode {
            forces: old.forces || new.forces,
            ..node.at(place)
        })
    })
    .into_iter()
    .collect()
}

/// A node that says that an element has moved, followed by its `changes`.
fn moved(
    changes: Vec<DiffNode>,
    selector: Option<String>,
    from: usize,
    to: usize,
) -> Vec<DiffNode> {
    let place = NodePosition::Path(selector.unwrap_or_else(|| format!("[{to}]")));
    let text = if from == to {
        "(reordered)".to_owned()
    } else {
        format!("(moved from index {from} to {to})")
    };
    std::iter::once(DiffNode::new(Sign::Change, text).at(place))
        .chain(changes)
        .collect()
}

/// A run of unchanged elements. Short ones next to a change are shown, and the others are counted.
fn neighbours(
    same: &[(&DiffValue<'_>, &DiffValue<'_>)],
    follows_change: bool,
    precedes_change: bool,
    style: DiffStyle,
) -> Vec<DiffNode> {
    let far = far_from_change(same.len(), NEAR_ELEMENTS, follows_change, precedes_change);
    let [first, last] = [&same[..far.start], &same[far.end..]].map(|near| {
        near.iter()
            .filter_map(|(old, new)| {
                Some(whole::context(old, new, style)?.at(NodePosition::Element))
            })
            .collect::<Vec<_>>()
    });
    let count = DiffNode::unchanged(same.len() - first.len() - last.len(), "element");
    first.into_iter().chain(count).chain(last).collect()
}

/// Compares two strings by structure if both are JSON or YAML documents, and otherwise as text.
fn compare_strings(old: &str, new: &str, depth: usize, style: DiffStyle) -> DiffNode {
    let documents = embedded::parse(old, depth + 1)
        .and_then(|old| Some((old, embedded::parse(new, depth + 1)?)));
    documents
        .and_then(|(old, new)| compare_documents(&old, &new, style))
        .unwrap_or_else(|| strings::change(old, new, style))
}

/// Compares two documents, unless their structure would not show all that changes.
///
/// `None` makes the caller compare the strings as text. That happens if the formats differ, or if
/// `rest` does, which holds the comments and the keys that may not be strings.
fn compare_documents(
    old: &EmbeddedDocument,
    new: &EmbeddedDocument,
    style: DiffStyle,
) -> Option<DiffNode> {
    if old.format != new.format || old.rest != new.rest {
        return None;
    }
    let node = if old.root == new.root {
        let remark = "(only whitespace, quoting or key order changes; --full shows it)".to_owned();
        (style.shortens() && new.rest.is_empty()).then(|| DiffNode {
            remark: Some(remark),
            ..DiffNode::new(Sign::Change, "…")
        })?
    } else {
        let [node] =
            <[DiffNode; 1]>::try_from(compare_values(&old.root, &new.root, style.for_document()))
                .ok()?;
        node
    };
    Some(node.between(&format!("{}(", new.format.function()), ")"))
}
