//! Where the structs in the code may end up in the evaluated value, as far as the syntax tells.

use std::collections::BTreeSet;
use std::rc::Rc;

use pravo_cue::syntax::ast::{Declaration, Expression, Field, File};

use super::syntax::{Node, is_definition, last_name};
use crate::literals;

/// Only this many labels of a position are kept.
const MOST_LABELS: usize = 16;

/// The path at which a struct may end up in the evaluated value.
#[derive(Clone, Default, PartialEq)]
pub(super) struct ValuePosition {
    /// Innermost first. A pattern or a computed label is `None`.
    labels: Rc<[Option<Rc<str>>]>,
    start: PositionStart,
}

/// Where the labels of a position start.
#[derive(Clone, Copy, Default, PartialEq)]
enum PositionStart {
    Top,
    /// In a value that references can take elsewhere.
    #[default]
    Anywhere,
}

impl ValuePosition {
    /// The position of the value of a field that is declared here.
    pub(super) fn below(&self, field: &Field) -> Self {
        let name = literals::name(field.label.without_alias()).map(Rc::from);
        let labels = std::iter::once(name).chain(self.labels.iter().cloned());
        Self {
            labels: labels.take(MOST_LABELS).collect(),
            start: self.start,
        }
    }

    /// Whether structs at the two positions may be unified.
    pub(super) fn may_meet(&self, other: &Self) -> bool {
        let is_above =
            |a: &Self, b: &Self| a.start == PositionStart::Top && a.labels.len() < b.labels.len();
        let mut pairs = self.labels.iter().zip(other.labels.iter());
        !is_above(self, other)
            && !is_above(other, self)
            && pairs.all(|(a, b)| a.is_none() || b.is_none() || a == b)
    }
}

/// All fields, each with the position of the struct that it is in.
pub(super) fn positions<'a>(files: &[&'a File]) -> Vec<(&'a Field, ValuePosition)> {
    let copied = copied_names(files);
    let is_copied = |field: &Field| {
        literals::name(field.label.without_alias())
            .is_some_and(|name| is_definition(&name) || copied.contains(name.as_str()))
    };

    let top = ValuePosition {
        start: PositionStart::Top,
        ..ValuePosition::default()
    };
    let mut open: Vec<_> = files
        .iter()
        .rev()
        .map(|file| (Node::File(file), top.clone()))
        .collect();

    let mut found = Vec::new();
    while let Some((node, position)) = open.pop() {
        if let Some(field) = node.field() {
            found.push((field, position.clone()));
        }

        // References can take a copied field or a selected operand anywhere, so nothing is known
        // about the path above such a value.
        let inner = match node {
            Node::Field(field) if !is_copied(field) => position.below(field),
            Node::Field(_) | Node::Expression(Expression::Selector(_) | Expression::Index(_)) => {
                ValuePosition::default()
            }
            _ => position,
        };

        let bound = bound_values(node);
        for child in node.children().into_iter().rev() {
            let stays = !bound.contains(&child.span().start);
            open.push((
                child,
                if stays {
                    inner.clone()
                } else {
                    ValuePosition::default()
                },
            ));
        }
    }
    found
}

/// The offsets of the children that a `let` or a clause takes as its value.
fn bound_values(node: Node<'_>) -> BTreeSet<u32> {
    let body = match node {
        Node::Comprehension(node) => &node.value,
        Node::Expression(Expression::Comprehension(node)) => &node.value,
        _ => {
            let values = node.declarations().iter().filter_map(|one| match one {
                Declaration::Let(one) => Some(one.value.span().start),
                _ => None,
            });
            return values.collect();
        }
    };
    let offsets = node.children().into_iter().map(|child| child.span().start);
    offsets.filter(|start| *start < body.span().start).collect()
}

/// The names of the fields that are referred to as a whole.
fn copied_names<'a>(files: &[&'a File]) -> BTreeSet<&'a str> {
    files
        .iter()
        .flat_map(|file| Node::File(file).descendants())
        .filter(|node| !matches!(node, Node::Expression(Expression::Selector(_))))
        .flat_map(Node::children)
        .filter_map(|child| last_name(child.expression()?))
        .collect()
}
