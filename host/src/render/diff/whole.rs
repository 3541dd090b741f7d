//! Shows a value that is added, removed or kept as a whole.

use pravo_model::Value;

use super::item::{DiffValue, Members, Shape};
use super::tree::{Diff, DiffNode, NodePosition};
use super::{DiffStyle, embedded, strings};
use crate::render::json::SENSITIVE;
use crate::render::line::Sign;
use crate::render::text::{label, plain_line, scalar};

/// A struct or a list is written on one line if it fits in this many bytes.
const ONE_LINE: usize = 80;

/// The attributes of an object, without signs.
pub(super) fn attributes(object: &DiffValue<'_>, style: DiffStyle) -> Diff {
    let shown = object
        .members()
        .into_iter()
        .flatten()
        .filter(|(_, item)| is_shown_attribute(item, style));
    let nodes = shown
        .map(|(name, item)| node(item, Sign::Keep, style).at(NodePosition::Member(label(name))))
        .collect();
    Diff {
        nodes,
        width: 0,
        aligns_all: style == DiffStyle::Plain,
    }
}

/// Whether an attribute is listed for an object that is shown as a whole. Null never is, and a
/// shortened diff also leaves out empty values unless they are sensitive.
pub(super) fn is_shown_attribute(item: &DiffValue<'_>, style: DiffStyle) -> bool {
    let is_empty = item.is_unset() || item.members().is_some_and(Members::is_empty);
    if item.is_null() {
        return false;
    }
    !style.shortens() || !is_empty || item.is_hidden
}

/// A value with the same sign on all of its parts.
pub(super) fn node(item: &DiffValue<'_>, sign: Sign, style: DiffStyle) -> DiffNode {
    let node = match &item.shape {
        _ if item.is_hidden => DiffNode::new(sign, SENSITIVE),
        Shape::Leaf(Value::List(_)) => DiffNode::new(sign, "[…]"),
        Shape::Leaf(Value::Map(_)) => DiffNode::new(sign, "{…}"),
        Shape::Leaf(value) => DiffNode::new(sign, scalar(value).unwrap_or_default()),
        Shape::Token(token) => DiffNode::new(sign, plain_line(token)),
        Shape::String(text) => string(text, item.depth, sign, style),
        Shape::List(elements) => {
            let nodes = elements
                .iter()
                .map(|element| node(element, sign, style).at(NodePosition::Element))
                .collect();
            collection(sign, ["[", "]"], nodes, style)
        }
        Shape::Map(members) => {
            let nodes = shown_members(members, style)
                .map(|(name, member)| {
                    node(member, sign, style).at(NodePosition::Member(label(name)))
                })
                .collect();
            collection(sign, ["{", "}"], nodes, style)
        }
    };
    DiffNode {
        forces: item.forces,
        ..node
    }
}

/// An unchanged value as context for a change, if it fits on one short line and no part of it is
/// sensitive on either side.
pub(super) fn context(
    old: &DiffValue<'_>,
    new: &DiffValue<'_>,
    style: DiffStyle,
) -> Option<DiffNode> {
    let is_public = [old, new]
        .iter()
        .all(|item| !item.any(|part| part.is_hidden));
    is_public
        .then(|| node(new, Sign::Keep, style))
        .filter(|node| node.block.is_none() && node.text.len() <= 2 * ONE_LINE)
}

/// The members of a struct that are shown. A brief diff leaves out those that are unset.
fn shown_members<'i>(
    members: &'i Members<'i>,
    style: DiffStyle,
) -> impl Iterator<Item = (&'i str, &'i DiffValue<'i>)> {
    // This may be a map of strings, such as tags, in which an empty value still sets a key.
    let has_only_strings = members
        .values()
        .all(|member| matches!(member.shape, Shape::String(_)));
    let shows_all = style != DiffStyle::Brief || has_only_strings;
    let is_shown = move |member: &DiffValue<'_>| {
        shows_all || !member.is_unset() || member.is_hidden && !member.is_null()
    };
    members
        .iter()
        .filter(move |(_, member)| is_shown(member))
        .map(|(name, member)| (name.as_ref(), member))
}

/// Shows a string, by its structure if it holds JSON.
fn string(text: &str, depth: usize, sign: Sign, style: DiffStyle) -> DiffNode {
    // YAML is readable as it is.
    let document = if style == DiffStyle::Plain {
        None
    } else {
        embedded::json(text, depth + 1)
    };
    match document {
        Some(document) if text.trim().len() > "{}".len() => {
            node(&document.root, sign, style.for_document())
                .between(&format!("{}(", document.format.function()), ")")
        }
        _ => strings::whole(text, sign, style),
    }
}

/// A struct or a list around `nodes`, on one line if they fit and the style allows it.
fn collection(
    sign: Sign,
    [opening, closing]: [&str; 2],
    nodes: Vec<DiffNode>,
    style: DiffStyle,
) -> DiffNode {
    if nodes.is_empty() {
        return DiffNode::new(sign, format!("{opening}{closing}"));
    }
    let line = if style == DiffStyle::Plain {
        None
    } else {
        one_line(&nodes)
    };
    match line {
        Some(line) if opening == "{" => DiffNode::new(sign, format!("{{ {line} }}")),
        Some(line) => DiffNode::new(sign, format!("[{line}]")),
        None => DiffNode::with_block(sign, opening, nodes, closing),
    }
}

/// Joins nodes with commas. `None` if the result is too long, or if a node needs its own line.
fn one_line(nodes: &[DiffNode]) -> Option<String> {
    let mut line = String::new();
    for node in nodes {
        line.push_str(if line.is_empty() { "" } else { ", " });
        line.extend(node.path().into_iter().flat_map(|label| [label, " = "]));
        line.push_str(&node.text);
        if line.len() > ONE_LINE || node.block.is_some() || node.forces || node.remark.is_some() {
            return None;
        }
    }
    Some(line)
}
