//! A uniform view of the syntax tree, for walking it without recursion.

use pravo_cue::syntax::ast::{
    BinaryOperator, Clause, Comprehension, Declaration, Expression, Field, File, Label,
    SelectorName,
};
use pravo_diag::Span;

use crate::literals;

/// A part of the syntax tree that can contain other parts.
#[derive(Clone, Copy)]
pub(crate) enum Node<'a> {
    File(&'a File),
    Field(&'a Field),
    /// A comprehension in a struct. One in a list is an expression.
    Comprehension(&'a Comprehension),
    Expression(&'a Expression),
}

impl<'a> Node<'a> {
    pub(super) fn span(self) -> Span {
        match self {
            Self::File(file) => file.span,
            Self::Field(field) => field.span,
            Self::Comprehension(comprehension) => comprehension.span,
            Self::Expression(expression) => expression.span(),
        }
    }

    pub(crate) fn field(self) -> Option<&'a Field> {
        match self {
            Self::Field(field) => Some(field),
            _ => None,
        }
    }

    pub(crate) fn expression(self) -> Option<&'a Expression> {
        match self {
            Self::Expression(expression) => Some(expression),
            _ => None,
        }
    }

    /// The declarations of a file or a struct literal.
    pub(crate) fn declarations(self) -> &'a [Declaration] {
        match self {
            Self::File(file) => &file.declarations,
            Self::Expression(Expression::Struct(inner)) => &inner.declarations,
            _ => &[],
        }
    }

    /// The fields that are written directly in a file or a struct literal.
    pub(crate) fn fields(self) -> impl Iterator<Item = &'a Field> {
        declared(self.declarations()).filter_map(Self::field)
    }

    /// This node and all those below it, in the order of the source.
    pub(crate) fn descendants(self) -> impl Iterator<Item = Self> {
        self.walk(|_| true)
    }

    /// Like [`Node::descendants`], but only looks inside the nodes that `enters` accepts.
    pub(super) fn walk(self, enters: impl Fn(Self) -> bool) -> impl Iterator<Item = Self> {
        let mut open = vec![self];
        std::iter::from_fn(move || {
            let node = open.pop()?;
            if enters(node) {
                open.extend(node.children().into_iter().rev());
            }
            Some(node)
        })
    }

    pub(crate) fn children(self) -> Vec<Self> {
        let expressions = match self {
            Self::File(_) | Self::Expression(Expression::Struct(_)) => {
                return declared(self.declarations()).collect();
            }
            Self::Comprehension(node) => return comprehension_children(node),
            Self::Expression(Expression::Comprehension(node)) => {
                return comprehension_children(node);
            }
            Self::Field(field) => computed(&field.label)
                .iter()
                .chain([&field.value])
                .collect(),
            Self::Expression(expression) => subexpressions(expression),
        };
        expressions.into_iter().map(Self::Expression).collect()
    }
}

fn declared(declarations: &[Declaration]) -> impl Iterator<Item = Node<'_>> {
    declarations
        .iter()
        .filter_map(|declaration| match declaration {
            Declaration::Field(field) => Some(Node::Field(field)),
            Declaration::Comprehension(node) => Some(Node::Comprehension(node)),
            Declaration::Let(node) => Some(Node::Expression(&node.value)),
            Declaration::Embedding(node) => Some(Node::Expression(&node.value)),
            _ => None,
        })
}

/// The child nodes of a comprehension: the operands of its clauses, its body, and the declarations
/// of its fallback.
fn comprehension_children(comprehension: &Comprehension) -> Vec<Node<'_>> {
    let clauses = comprehension.clauses.iter().filter_map(literals::operand);
    let fallback = comprehension
        .fallback
        .iter()
        .flat_map(|fallback| declared(&fallback.body.declarations));
    clauses
        .chain([&comprehension.value])
        .map(Node::Expression)
        .chain(fallback)
        .collect()
}

fn subexpressions(expression: &Expression) -> Vec<&Expression> {
    match expression {
        Expression::Interpolation(node) => node.expressions.iter().collect(),
        Expression::List(node) => node.elements.iter().collect(),
        Expression::Ellipsis(node) => node.value.iter().collect(),
        Expression::Alias(node) => vec![&node.value],
        Expression::Parenthesised(node) => vec![&node.inner],
        Expression::Selector(node) => vec![&node.operand],
        Expression::Index(node) => vec![&node.operand, &node.index],
        Expression::Slice(node) => [&node.operand]
            .into_iter()
            .chain(&node.low)
            .chain(&node.high)
            .collect(),
        Expression::Call(node) => [&node.function]
            .into_iter()
            .chain(&node.arguments)
            .collect(),
        Expression::Unary(node) => vec![&node.operand],
        Expression::Postfix(node) => vec![&node.operand],
        Expression::Binary(node) => vec![&node.left, &node.right],
        _ => Vec::new(),
    }
}

/// The expressions in a label. A fixed label has none.
pub(super) fn computed(label: &Label) -> &[Expression] {
    match label.without_alias() {
        Label::Interpolation(text) => &text.expressions,
        Label::Parenthesised(node) => std::slice::from_ref(&node.inner),
        Label::Pattern(list) => &list.elements,
        _ => &[],
    }
}

/// The name by which a field can be referenced. A quoted label declares none.
pub(crate) fn label(field: &Field) -> Option<&str> {
    match field.label.without_alias() {
        Label::Identifier(label) => Some(&label.name),
        _ => None,
    }
}

pub(crate) fn identifier(expression: &Expression) -> Option<&str> {
    match expression {
        Expression::Identifier(identifier) => Some(&identifier.name),
        _ => None,
    }
}

/// Splits `operand.name`.
pub(crate) fn selector(expression: &Expression) -> Option<(&Expression, &str)> {
    let Expression::Selector(selector) = expression else {
        return None;
    };
    match &selector.name {
        SelectorName::Identifier(last) => Some((&selector.operand, &last.name)),
        SelectorName::String(_) => None,
    }
}

/// The `b` in `a.b` or in `b`.
pub(crate) fn last_name(reference: &Expression) -> Option<&str> {
    identifier(reference).or_else(|| Some(selector(reference)?.1))
}

pub(crate) fn is_definition(name: &str) -> bool {
    name.starts_with('#') || name.starts_with("_#")
}

/// The operands of `a & b & c`, or the expression itself.
pub(crate) fn conjuncts(expression: &Expression) -> Vec<&Expression> {
    match expression.without_closedness() {
        Expression::Binary(binary) if binary.operator == BinaryOperator::Unification => binary
            .operands()
            .into_iter()
            .map(Expression::without_closedness)
            .collect(),
        other => vec![other],
    }
}

/// The `aws` in a field that is unified with `aws.#Provider`.
pub(super) fn provider(field: &Field) -> Option<&Expression> {
    conjuncts(&field.value)
        .into_iter()
        .filter_map(selector)
        .find_map(|(package, name)| (name == "#Provider").then_some(package))
}

/// Whether a `for` clause of a comprehension declares a name.
pub(super) fn iterates(comprehension: &Comprehension, name: &str) -> bool {
    comprehension.clauses.iter().any(|clause| match clause {
        Clause::For(clause) => clause
            .key
            .iter()
            .chain([&clause.value])
            .any(|variable| variable.name == name),
        _ => false,
    })
}

/// Whether a `for` or a `let` clause of a comprehension declares a name.
pub(super) fn binds(comprehension: &Comprehension, name: &str) -> bool {
    let is_let = |clause: &Clause| matches!(clause, Clause::Let(one) if one.name.name == name);
    iterates(comprehension, name) || comprehension.clauses.iter().any(is_let)
}

/// The definitions in a provider instance that contain its types and functions.
pub(super) const HOLDERS: [&str; 4] = ["#Resource", "#Data", "#Ephemeral", "#Function"];

/// The parts of a reference to a provider's type: `$instance.#Holder.name`.
pub(super) struct TypeName<'a> {
    pub(super) instance: &'a Expression,
    pub(super) holder: &'a str,
    pub(super) name: &'a str,
}

impl<'a> TypeName<'a> {
    pub(super) fn parse(expression: &'a Expression) -> Option<Self> {
        let (operand, name) = selector(expression)?;
        let (instance, holder) = selector(operand)?;
        HOLDERS.contains(&holder).then_some(Self {
            instance,
            holder,
            name,
        })
    }

    /// The type that is written in a field's value.
    pub(super) fn of(field: &'a Field) -> Option<Self> {
        conjuncts(&field.value).into_iter().find_map(Self::parse)
    }
}

/// The names that some reference or selector in the files may stand for.
pub(crate) fn referenced_names<'a>(
    files: impl IntoIterator<Item = &'a File>,
) -> std::collections::HashSet<String> {
    let name = |node| match node {
        Node::Expression(expression) => last_name(expression),
        Node::Field(field)
            if field.alias.is_some()
                || !std::ptr::eq(field.label.without_alias(), &field.label)
                || matches!(field.value, Expression::Alias(_)) =>
        {
            label(field)
        }
        _ => None,
    };
    files
        .into_iter()
        .flat_map(|file| Node::File(file).descendants())
        .filter_map(name)
        .map(str::to_owned)
        .collect()
}
