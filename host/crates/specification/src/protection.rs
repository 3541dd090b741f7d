//! Finds code that may set `prevent_destroy`, for resources that cannot be evaluated.

use pravo_cue::syntax::ast::{
    Clause, Comprehension, Declaration, Expression, Field, Label, SelectorName,
};
use pravo_diag::Span;

use crate::literals;
use crate::load::Package;
use crate::possible_fields::{DECODERS, may_have};

pub(crate) const LIFECYCLE: &str = "$lifecycle";
pub(crate) const PREVENT_DESTROY: &str = "prevent_destroy";

/// A place in some packages that may set `prevent_destroy`.
pub(crate) fn protection_in(packages: &[Package]) -> Option<Span> {
    let files = packages.iter().flat_map(|package| package.files.iter());
    let mut open: Vec<_> = files
        .flat_map(|file| &file.declarations)
        .map(Node::Declaration)
        .collect();
    while let Some(node) = open.pop() {
        if let Some(span) = node.protection() {
            return Some(span);
        }
        open.extend(node.children());
    }
    None
}

fn may_protect(field: &Field) -> bool {
    match literals::name(field.label.without_alias()).as_deref() {
        Some(PREVENT_DESTROY) => true,
        Some(LIFECYCLE) => may_have(&field.value, &[PREVENT_DESTROY]),
        _ => false,
    }
}

#[derive(Clone, Copy)]
enum Node<'a> {
    Declaration(&'a Declaration),
    Expression(&'a Expression),
}

impl Node<'_> {
    /// The position of this node, if the node itself may set `prevent_destroy`.
    fn protection(self) -> Option<Span> {
        match self {
            Self::Declaration(Declaration::Field(field)) => {
                may_protect(field).then(|| field.label.span())
            }
            // This string may become a computed label.
            Self::Expression(Expression::Literal(literal)) => {
                (literals::decode(&literal.text)? == LIFECYCLE).then_some(literal.span)
            }
            Self::Expression(Expression::Selector(selector)) => match &selector.name {
                SelectorName::Identifier(name) if DECODERS.contains(&name.name.as_str()) => {
                    Some(selector.span)
                }
                _ => None,
            },
            _ => None,
        }
    }

    /// The parts that can contribute fields or labels to its value.
    fn children(self) -> Vec<Self> {
        match self {
            Self::Declaration(declaration) => of_declaration(declaration),
            Self::Expression(expression) => of_expression(expression),
        }
    }
}

fn of_declaration(declaration: &Declaration) -> Vec<Node<'_>> {
    match declaration {
        Declaration::Field(field) => match field.label.without_alias() {
            Label::Parenthesised(label) => nodes([&label.inner, &field.value]),
            _ => nodes([&field.value]),
        },
        Declaration::Let(binding) => nodes([&binding.value]),
        Declaration::Embedding(embedding) => nodes([&embedding.value]),
        Declaration::Comprehension(comprehension) => of_comprehension(comprehension),
        Declaration::Ellipsis(rest) => nodes(&rest.value),
        Declaration::Package(_)
        | Declaration::Import(_)
        | Declaration::Attribute(_)
        | Declaration::Comments(_)
        | Declaration::Bad(_) => Vec::new(),
    }
}

fn of_expression(expression: &Expression) -> Vec<Node<'_>> {
    match expression {
        Expression::Struct(inner) => inner.declarations.iter().map(Node::Declaration).collect(),
        Expression::Comprehension(comprehension) => of_comprehension(comprehension),
        Expression::Interpolation(text) => nodes(&text.expressions),
        Expression::List(list) => nodes(&list.elements),
        Expression::Ellipsis(rest) => nodes(&rest.value),
        Expression::Alias(alias) => nodes([&alias.value]),
        Expression::Parenthesised(group) => nodes([&group.inner]),
        Expression::Selector(selector) => nodes([&selector.operand]),
        Expression::Index(index) => nodes([&index.operand]),
        Expression::Slice(slice) => nodes([&slice.operand]),
        Expression::Call(call) => nodes(call.arguments.iter().chain([&call.function])),
        Expression::Unary(unary) => nodes([&unary.operand]),
        Expression::Binary(binary) => nodes([&binary.left, &binary.right]),
        Expression::Postfix(postfix) => nodes([&postfix.operand]),
        Expression::Bottom(_)
        | Expression::Identifier(_)
        | Expression::Literal(_)
        | Expression::Bad(_) => Vec::new(),
    }
}

fn of_comprehension(comprehension: &Comprehension) -> Vec<Node<'_>> {
    let bound = comprehension
        .clauses
        .iter()
        .filter(|clause| !matches!(clause, Clause::If(_)))
        .filter_map(crate::literals::operand);
    let mut children = nodes(bound.chain([&comprehension.value]));
    if let Some(fallback) = &comprehension.fallback {
        children.extend(fallback.body.declarations.iter().map(Node::Declaration));
    }
    children
}

fn nodes<'a>(expressions: impl IntoIterator<Item = &'a Expression>) -> Vec<Node<'a>> {
    expressions.into_iter().map(Node::Expression).collect()
}
