//! Struct and list literals, and what they declare.

use std::sync::Arc;

use pravo_diag::Span;

use super::expr::ExprId;
use crate::intern::{Label, Text};

/// Whether a field is there, or only constrained.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Presence {
    /// It is there.
    Member,
    /// `!`
    Required,
    /// `?`
    Optional,
}

/// The value of a field, pattern or element.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Slot {
    /// The value.
    pub value: ExprId,
    /// Whether a frame is pushed for the field itself (its alias is used).
    pub framed: bool,
}

/// A declaration in a struct.
#[derive(Clone, Debug, PartialEq)]
pub enum Declared {
    /// `label: value`
    Field(FieldDeclaration),
    /// `(label): value`
    Dynamic {
        /// The label.
        label: ExprId,
        /// `?`, `!`
        presence: Presence,
        /// The value.
        slot: Slot,
        /// Attributes.
        attributes: Option<Arc<[Text]>>,
    },
    /// `[pattern]: value`
    Pattern {
        /// The pattern.
        pattern: ExprId,
        /// The value.
        slot: Slot,
    },
    /// A value.
    Embedding(ExprId),
    /// A comprehension, in [`Code::comprehensions`](super::Code::comprehensions).
    Comprehension(u32),
}

/// `label: value`
#[derive(Clone, Debug, PartialEq)]
pub struct FieldDeclaration {
    /// The label.
    pub label: Label,
    /// `?`, `!`
    pub presence: Presence,
    /// The value.
    pub slot: Slot,
    /// The label's span.
    pub span: Span,
    /// Its attributes, `@name(body)` each.
    pub attributes: Option<Arc<[Text]>>,
}

/// A struct literal.
#[derive(Clone, Debug)]
pub struct StructLiteral {
    /// The declarations in order, `let` and `...` excluded.
    pub declarations: Vec<Declared>,
    /// Optional and required fields: label and index among the declarations, sorted.
    pub constraints: Vec<(Label, u32)>,
    /// Whether it has patterns.
    pub patterns: bool,
    /// Whether it has `...`.
    pub open: bool,
    /// The kind of `@host(kind)`.
    pub host: Option<Text>,
    /// Whether embeddings may decide its kind.
    pub embeds: bool,
    /// Whether it is the struct of a file, of which some in the package embed something.
    pub grouped: bool,
    /// Whether it is only braces around one value; the struct of a file never is.
    pub braces: bool,
    /// Whether what it embeds must be opened to get more fields (the experiment `explicitopen`).
    pub explicit_open: bool,
    /// Whether it has a comprehension or a dynamic field.
    pub deferred: bool,
    /// Whether a field is declared in it, and as optional or required besides.
    pub redeclares: bool,
    /// Whether it was made from data, such as an embedded file, so that no code names its fields.
    pub is_data: bool,
    /// The nearest comprehension around that repeats it, by its span.
    pub repeated_by: Option<Span>,
    /// Attributes of the struct itself.
    pub attributes: Option<Arc<[Text]>>,
    /// Its span.
    pub span: Span,
}

/// A clause of a comprehension.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum LoweredClause {
    /// `for k, v in x`; pushes a frame.
    For {
        /// `x`
        source: ExprId,
    },
    /// `if x`
    If(ExprId),
    /// `let v = x`; pushes a frame.
    Let(ExprId),
    /// `try`, with the body that has to succeed.
    Try(ExprId),
    /// `try v = x`; pushes a frame.
    TryLet(ExprId),
}

/// A comprehension.
#[derive(Clone, Debug)]
pub struct LoweredComprehension {
    /// The clauses.
    pub clauses: Vec<LoweredClause>,
    /// What it yields.
    pub value: ExprId,
    /// What it yields if the clauses yield nothing. It is evaluated in the enclosing frame.
    pub fallback: Option<ExprId>,
    /// The labels that it may add, or `None` if they are not known.
    pub labels: Option<Vec<Label>>,
    /// Its span.
    pub span: Span,
}

/// An element of a list literal.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Element {
    /// A value.
    Value(Slot),
    /// A comprehension.
    Comprehension(u32),
    /// `...` or `...x`
    Rest(Option<ExprId>),
}

/// A `let`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct LoweredLet {
    /// Its value.
    pub value: ExprId,
    /// Its name.
    pub name: Text,
}
