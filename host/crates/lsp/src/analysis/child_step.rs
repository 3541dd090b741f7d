//! The steps from a struct or a list to its members, and the elements and patterns that may apply
//! at a step.

use pravo_cue::syntax::ast::LiteralKind;
use pravo_cue::syntax::literal;

use super::tree::{Key, Kind, Label, Node};

/// The way from a struct or a list to one of its members.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) enum ChildStep<'a> {
    Field(Key),
    Index(usize),
    /// The value of a pattern or a computed label, or an element of a list whose index is not
    /// known.
    Template(Node<'a>),
    /// All fields or elements at once.
    Each,
}

/// The step from the vertex of `parent` to the vertex of `node`. `None` if both nodes belong to the
/// same vertex.
pub(super) fn step_to<'a>(node: Node<'a>, parent: Node<'a>) -> Option<ChildStep<'a>> {
    match (node.field().map(|field| &field.label), parent.kind()) {
        (Some(Label::Named(key)), _) => Some(ChildStep::Field(key.clone())),
        (Some(_), _) => Some(ChildStep::Template(node)),
        (
            None,
            Kind::List {
                elements, fixed, ..
            },
        ) => Some(
            elements
                .binary_search(&node.id)
                .ok()
                .filter(|index| index < fixed)
                .map_or(ChildStep::Template(node), ChildStep::Index),
        ),
        (None, _) => None,
    }
}

/// The elements of a list literal that may be at a step.
pub(super) fn elements_at<'a>(
    list: Node<'a>,
    step: &ChildStep<'a>,
) -> impl Iterator<Item = Node<'a>> + use<'a> {
    let mut ids = Vec::new();
    if let Kind::List {
        elements,
        fixed,
        rest,
    } = list.kind()
    {
        match step {
            ChildStep::Index(index) if index < fixed => ids.extend(elements.get(*index)),
            ChildStep::Index(_) => ids.extend(elements.iter().skip(*fixed).chain(rest)),
            ChildStep::Each => ids.extend(elements.iter().chain(rest)),
            ChildStep::Template(element) if element.parent() == Some(list) => {
                ids.extend([&element.id].into_iter().chain(rest))
            }
            ChildStep::Template(_) => ids.extend(rest),
            ChildStep::Field(_) => {}
        }
    }
    ids.into_iter().map(move |id| list.at(id))
}

/// Whether a pattern or a field with a computed label may apply at a step. `is_declared` says
/// whether the struct declares the step's field by name. A computed label that could be anything
/// is assumed not to name such a field.
pub(super) fn may_apply_at<'a>(
    template: Node<'a>,
    step: &ChildStep<'a>,
    is_declared: bool,
) -> bool {
    match (template.field().map(|field| &field.label), step) {
        (_, ChildStep::Each) => true,
        (_, ChildStep::Template(own)) if *own == template => true,
        (Some(Label::Pattern(pattern)), ChildStep::Template(_)) => {
            matches_name(template.at(*pattern), None)
        }
        (Some(Label::Pattern(pattern)), ChildStep::Field(key)) => {
            key.is_regular && matches_name(template.at(*pattern), Some(&key.name))
        }
        (Some(Label::Computed(start, end)), ChildStep::Field(key)) => {
            let is_arbitrary = start.is_empty() && end.is_empty();
            key.is_regular
                && !(is_declared && is_arbitrary)
                && key.name.starts_with(start)
                && key.name.ends_with(end)
        }
        _ => false,
    }
}

/// Whether a pattern may match `name`, which is `None` if the name is not known.
fn matches_name(pattern: Node<'_>, name: Option<&str>) -> bool {
    match (pattern.kind(), name) {
        (Kind::All(operands), _) => operands
            .iter()
            .all(|id| matches_name(pattern.at(*id), name)),
        (Kind::Any(operands), _) => operands
            .iter()
            .any(|id| matches_name(pattern.at(*id), name)),
        (Kind::Literal(LiteralKind::String), Some(name)) => literal::label(pattern.text()) == name,
        (Kind::Other, Some(name)) => matches_bound(pattern.text(), name).unwrap_or(true),
        _ => true,
    }
}

/// Decides `!="a"`, and `=~` and `!~` with plain text that may be anchored. That covers most
/// patterns without compiling any expression.
fn matches_bound(bound: &str, name: &str) -> Option<bool> {
    let (operator, operand) = bound.split_at_checked(2)?;
    let operand = literal::plain_string(operand.trim())?;
    let unanchored = operand.strip_prefix('^').unwrap_or(&operand);
    let text = unanchored.strip_suffix('$').unwrap_or(unanchored);
    let is_plain = text
        .chars()
        .all(|c| c.is_alphanumeric() || "_-".contains(c));
    let is_match = match (operand.starts_with('^'), operand.ends_with('$')) {
        (true, true) => name == text,
        (true, false) => name.starts_with(text),
        (false, true) => name.ends_with(text),
        (false, false) => name.contains(text),
    };

    match operator {
        "!=" => Some(name != operand),
        "=~" if is_plain => Some(is_match),
        "!~" if is_plain => Some(!is_match),
        _ => None,
    }
}
