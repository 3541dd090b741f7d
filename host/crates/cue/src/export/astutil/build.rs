//! Constructors for syntax trees without source positions.

use pravo_diag::{FileId, Span};

use crate::syntax::ast::*;
use crate::syntax::literal::quote_label;

/// The span of a synthetic node.
pub(crate) fn nowhere() -> Span {
    Span::new(FileId(u32::MAX), 0, 0)
}

pub(crate) fn identifier(name: &str) -> Identifier {
    Identifier {
        span: nowhere(),
        space: Space::Unset,
        name: name.to_owned(),
        comments: Comments::default(),
    }
}

pub(crate) fn name(name: &str) -> Expression {
    Expression::Identifier(Box::new(identifier(name)))
}

pub(crate) fn literal(kind: LiteralKind, text: &str) -> Literal {
    Literal {
        span: nowhere(),
        space: Space::Unset,
        kind,
        text: text.to_owned(),
        comments: Comments::default(),
    }
}

/// A label. If `quoted` is set, the text gets quotation marks where it needs them. Otherwise it is
/// used as it is.
pub(crate) fn label(written: &str, quoted: bool) -> Label {
    let text = if quoted {
        quote_label(written)
    } else {
        written.to_owned()
    };
    if text.starts_with('"') {
        Label::Literal(literal(LiteralKind::String, &text))
    } else {
        Label::Identifier(identifier(&text))
    }
}

pub(crate) fn structure(declarations: Vec<Declaration>) -> Expression {
    Expression::Struct(Box::new(braces(declarations)))
}

pub(crate) fn braces(declarations: Vec<Declaration>) -> Struct {
    let open = Some(Place::default());
    let close = Some(Place::default());
    Struct {
        span: nowhere(),
        open,
        declarations,
        close,
        comments: Comments::default(),
    }
}

pub(crate) fn embedding(value: Expression) -> Declaration {
    Declaration::Embedding(Box::new(Embedding {
        span: nowhere(),
        value,
        comments: Comments::default(),
    }))
}

pub(crate) fn field(label: Label, constraint: Option<Constraint>, value: Expression) -> Field {
    Field {
        span: nowhere(),
        label,
        alias: None,
        constraint,
        colon: Place::default(),
        value,
        attributes: Vec::new(),
        comments: Comments::default(),
    }
}

/// `name=label`
pub(crate) fn aliased(name: &str, label: Label) -> Label {
    let span = nowhere();
    let name = identifier(name);
    let equals = Place::default();
    Label::Alias(Box::new(LabelAlias {
        span,
        name,
        equals,
        label,
        comments: Comments::default(),
    }))
}

/// `~(name)`
pub(crate) fn postfix_alias(name: &str) -> PostfixAlias {
    PostfixAlias {
        span: nowhere(),
        open: None,
        label: None,
        field: identifier(name),
        close: None,
        comments: Comments::default(),
    }
}

/// `let name = value`
pub(crate) fn binding(name: &str, value: Expression, space: Space) -> Declaration {
    let span = nowhere();
    let name = identifier(name);
    let equals = Place::default();
    Declaration::Let(Box::new(Let {
        span,
        space,
        name,
        equals,
        value,
        comments: Comments::default(),
    }))
}

/// Appends declarations, keeping a trailing `...` last.
pub(crate) fn append(declarations: &mut Vec<Declaration>, more: Vec<Declaration>) {
    let end = match declarations.last() {
        Some(Declaration::Ellipsis(_)) => declarations.len() - 1,
        _ => declarations.len(),
    };
    declarations.splice(end..end, more);
}

/// Puts a comment on the line above a `let`. Other declarations are returned unchanged.
pub(crate) fn noted(text: &str, mut declaration: Declaration) -> Declaration {
    if let Declaration::Let(node) = &mut declaration {
        let comments = vec![Comment {
            span: nowhere(),
            text: text.to_owned(),
        }];
        node.comments.add(CommentGroup {
            doc: true,
            line: false,
            position: 0,
            space: Space::Section,
            comments,
        });
    }
    declaration
}

/// `operand.label`. The label must already have quotation marks if it needs them.
pub(crate) fn selector(operand: Expression, label: &str) -> Expression {
    let name = if label.starts_with('"') {
        SelectorName::String(literal(LiteralKind::String, label))
    } else {
        SelectorName::Identifier(identifier(label))
    };
    Expression::Selector(Box::new(Selector {
        span: nowhere(),
        operand,
        period: Place::default(),
        name,
        comments: Comments::default(),
    }))
}

/// Removes the braces of a single-field struct after a plain label.
pub(crate) fn collapse(field: &mut Field) {
    let label = field.label.without_alias();
    let ordinary = !matches!(label, Label::Identifier(name) if name.name.starts_with(['_', '#']));
    if let Expression::Struct(inner) = &mut field.value
        && ordinary
        && let [Declaration::Field(only)] = inner.declarations.as_slice()
        && only.attributes.is_empty()
        && !only.comments.groups().iter().any(|group| group.doc)
    {
        inner.open = None;
        inner.close = None;
    }
}

/// Chains operands with an operator. No operands yield `_`.
pub(crate) fn chain(operator: BinaryOperator, operands: Vec<Expression>) -> Expression {
    let mut operands = operands.into_iter();
    let Some(first) = operands.next() else {
        return name("_");
    };
    operands.fold(first, |left, right| binary(operator, left, right))
}

pub(crate) fn binary(operator: BinaryOperator, left: Expression, right: Expression) -> Expression {
    Expression::Binary(Box::new(Binary {
        span: nowhere(),
        left,
        place: Place::default(),
        operator,
        right,
        comments: Comments::default(),
    }))
}

pub(crate) fn unary(operator: UnaryOperator, operand: Expression) -> Expression {
    Expression::Unary(Box::new(Unary {
        span: nowhere(),
        place: Place::default(),
        operator,
        operand,
        comments: Comments::default(),
    }))
}

pub(crate) fn call(function: Expression, arguments: Vec<Expression>) -> Expression {
    let open = Place::default();
    let close = Place::default();
    Expression::Call(Box::new(Call {
        span: nowhere(),
        function,
        open,
        arguments,
        close,
        comments: Comments::default(),
    }))
}

pub(crate) fn list(elements: Vec<Expression>) -> List {
    let open = Place::default();
    let close = Place::default();
    List {
        span: nowhere(),
        open,
        elements,
        without_commas: false,
        close,
        comments: Comments::default(),
    }
}

pub(crate) fn ellipsis(value: Option<Expression>) -> Ellipsis {
    Ellipsis {
        span: nowhere(),
        space: Space::Unset,
        value,
        comments: Comments::default(),
    }
}

/// The doc comments among the comments of a node.
pub(crate) fn documentation<'c>(groups: impl IntoIterator<Item = &'c CommentGroup>) -> Comments {
    let mut out = Comments::default();
    for group in groups {
        if group.doc {
            out.add(group.clone());
        }
    }
    out
}

/// `_|_` with a message.
pub(crate) fn bottom(message: &str) -> Expression {
    let mut comments = Comments::default();
    let comment = Comment {
        span: nowhere(),
        text: format!("// {}", message.replace('\n', " ")),
    };
    comments.add(CommentGroup {
        doc: false,
        line: true,
        position: 2,
        space: Space::Unset,
        comments: vec![comment],
    });
    Expression::Bottom(Box::new(Bottom {
        span: nowhere(),
        space: Space::Unset,
        comments,
    }))
}
