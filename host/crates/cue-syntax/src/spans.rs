//! Span and comment accessors for the syntax tree's enums.

use pravo_diag::Span;

use super::ast::*;

impl Expression {
    /// The source range.
    pub fn span(&self) -> Span {
        match self {
            Self::Bottom(node) => node.span,
            Self::Identifier(node) => node.span,
            Self::Literal(node) => node.span,
            Self::Interpolation(node) => node.span,
            Self::Struct(node) => node.span,
            Self::List(node) => node.span,
            Self::Ellipsis(node) => node.span,
            Self::Comprehension(node) => node.span,
            Self::Alias(node) => node.span,
            Self::Parenthesised(node) => node.span,
            Self::Selector(node) => node.span,
            Self::Index(node) => node.span,
            Self::Slice(node) => node.span,
            Self::Call(node) => node.span,
            Self::Unary(node) => node.span,
            Self::Binary(node) => node.span,
            Self::Postfix(node) => node.span,
            Self::Bad(node) => node.span,
        }
    }

    /// The comments attached to this node, excluding those of its children.
    pub fn comments(&self) -> &Comments {
        match self {
            Self::Bottom(node) => &node.comments,
            Self::Identifier(node) => &node.comments,
            Self::Literal(node) => &node.comments,
            Self::Interpolation(node) => &node.comments,
            Self::Struct(node) => &node.comments,
            Self::List(node) => &node.comments,
            Self::Ellipsis(node) => &node.comments,
            Self::Comprehension(node) => &node.comments,
            Self::Alias(node) => &node.comments,
            Self::Parenthesised(node) => &node.comments,
            Self::Selector(node) => &node.comments,
            Self::Index(node) => &node.comments,
            Self::Slice(node) => &node.comments,
            Self::Call(node) => &node.comments,
            Self::Unary(node) => &node.comments,
            Self::Binary(node) => &node.comments,
            Self::Postfix(node) => &node.comments,
            Self::Bad(node) => &node.comments,
        }
    }
}

impl Declaration {
    /// The source range.
    pub fn span(&self) -> Span {
        match self {
            Self::Package(node) => node.span,
            Self::Import(node) => node.span,
            Self::Attribute(node) => node.span,
            Self::Field(node) => node.span,
            Self::Let(node) => node.span,
            Self::Embedding(node) => node.span,
            Self::Comprehension(node) => node.span,
            Self::Ellipsis(node) => node.span,
            Self::Comments(group) => {
                let first = group.comments.first().map(|comment| comment.span);
                let last = group.comments.last().map(|comment| comment.span);
                match (first, last) {
                    (Some(first), Some(last)) => first.to(last),
                    _ => Span::new(pravo_diag::FileId(0), 0, 0),
                }
            }
            Self::Bad(node) => node.span,
        }
    }
}

impl Label {
    /// The source range, including a prefix alias.
    pub fn span(&self) -> Span {
        match self {
            Self::Identifier(node) => node.span,
            Self::Literal(node) => node.span,
            Self::Interpolation(node) => node.span,
            Self::Parenthesised(node) => node.span,
            Self::Pattern(node) => node.span,
            Self::Alias(node) => node.span,
        }
    }
}

impl SelectorName {
    /// The source range.
    pub fn span(&self) -> Span {
        match self {
            Self::Identifier(node) => node.span,
            Self::String(node) => node.span,
        }
    }
}

impl Clause {
    /// The source range.
    pub fn span(&self) -> Span {
        match self {
            Self::For(node) => node.span,
            Self::If(node) => node.span,
            Self::Let(node) => node.span,
            Self::Try(node) => node.span,
        }
    }
}
