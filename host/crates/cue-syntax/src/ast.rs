//! The syntax tree of a CUE file.
//!
//! Kept true here: every node has a [`Span`]; every comment is attached to exactly one node; the
//! shorthand `a: b: 1` is a field whose value is a [`Struct`] without braces; the parser bounds
//! nesting ([`super::MAXIMUM_DEPTH`]) and operator chains ([`super::MAXIMUM_CHAIN`]), and so bounds
//! recursion over a parsed tree. Deliberately absent: name resolution and values; literals keep
//! their source text ([`super::literal`] decodes them).

mod comments;
mod expressions;

pub(super) use comments::insert_by_position;
pub use comments::{Comment, CommentGroup, Comments, Place, Space};
pub use expressions::*;
use pravo_diag::Span;

use super::experiments::Experiments;

/// A file.
#[derive(Clone, Debug, PartialEq)]
pub struct File {
    /// The whole text.
    pub span: Span,
    /// Everything in it, in order: attributes, the package clause, imports, then the declarations
    /// of its struct.
    pub declarations: Vec<Declaration>,
    /// The experiments enabled by the language version or by `@experiment(…)`.
    pub experiments: Experiments,
    /// Whether a program has written the file from data. The parser never sets this. In such a
    /// file, a field with `@mark(sensitive)` is a secret in all its parts, including their keys.
    pub is_generated_data: bool,
    /// Comments that belong to no declaration.
    pub comments: Comments,
}

impl File {
    /// The package clause's name.
    pub fn package(&self) -> Option<&Identifier> {
        self.declarations
            .iter()
            .find_map(|declaration| match declaration {
                Declaration::Package(package) => Some(&package.name),
                _ => None,
            })
    }

    /// Every imported package.
    pub fn imports(&self) -> impl Iterator<Item = &ImportSpec> {
        self.declarations
            .iter()
            .filter_map(|declaration| match declaration {
                Declaration::Import(import) => Some(&import.specs),
                _ => None,
            })
            .flatten()
    }

    /// The attributes before the package clause, such as `@if(prod)`.
    pub fn leading_attributes(&self) -> impl Iterator<Item = &Attribute> {
        self.declarations
            .iter()
            .map_while(|declaration| match declaration {
                Declaration::Attribute(attribute) => Some(&**attribute),
                _ => None,
            })
    }

    /// The declarations of the file's struct: neither package clause nor imports.
    pub fn body(&self) -> impl Iterator<Item = &Declaration> {
        self.declarations.iter().filter(|declaration| {
            !matches!(
                declaration,
                Declaration::Package(_) | Declaration::Import(_)
            )
        })
    }
}

/// `package name`
#[derive(Clone, Debug, PartialEq)]
pub struct Package {
    /// The clause.
    pub span: Span,
    /// The leading whitespace.
    pub space: Space,
    /// The name.
    pub name: Identifier,
    /// Comments.
    pub comments: Comments,
}

/// `import "path"` or `import (…)`
#[derive(Clone, Debug, PartialEq)]
pub struct Import {
    /// The declaration.
    pub span: Span,
    /// The leading whitespace.
    pub space: Space,
    /// `(`
    pub open: Option<Place>,
    /// The packages.
    pub specs: Vec<ImportSpec>,
    /// `)`
    pub close: Option<Place>,
    /// Comments.
    pub comments: Comments,
}

/// One imported package: `name "path"`.
#[derive(Clone, Debug, PartialEq)]
pub struct ImportSpec {
    /// Name and path.
    pub span: Span,
    /// The local name, if it is given.
    pub name: Option<Identifier>,
    /// The path, a string literal: `"example.com/a/b:name"`.
    pub path: Literal,
    /// Comments.
    pub comments: Comments,
}

/// A declaration in a struct or at the top level of a file.
#[derive(Clone, Debug, PartialEq)]
pub enum Declaration {
    /// `package name`; at the top of a file only.
    Package(Box<Package>),
    /// `import …`; at the top of a file only.
    Import(Box<Import>),
    /// `@name(…)`, which applies to the enclosing struct or file.
    Attribute(Box<Attribute>),
    /// `label: value`
    Field(Box<Field>),
    /// `let name = value`
    Let(Box<Let>),
    /// A value that is unified with the struct around it.
    Embedding(Box<Embedding>),
    /// `for`, `if`, `let`, `try` and a struct.
    Comprehension(Box<Comprehension>),
    /// `...`
    Ellipsis(Box<Ellipsis>),
    /// A free-standing comment group; only in generated trees.
    Comments(Box<CommentGroup>),
    /// Something that could not be parsed; there is a diagnostic for it.
    Bad(Box<Bad>),
}

/// Something that could not be parsed.
#[derive(Clone, Debug, PartialEq)]
pub struct Bad {
    /// The text that was skipped.
    pub span: Span,
    /// The leading whitespace.
    pub space: Space,
    /// Comments.
    pub comments: Comments,
}

/// `@name(body)`
#[derive(Clone, Debug, PartialEq)]
pub struct Attribute {
    /// The source range.
    pub span: Span,
    /// The leading whitespace.
    pub space: Space,
    /// The text, from `@` to `)`.
    pub text: String,
    /// Comments.
    pub comments: Comments,
}

impl Attribute {
    /// The name between `@` and `(`.
    pub fn name(&self) -> &str {
        self.split().map_or("", |(name, _)| name)
    }

    /// The text between the parentheses.
    pub fn body(&self) -> &str {
        self.split().map_or("", |(_, body)| body)
    }

    fn split(&self) -> Option<(&str, &str)> {
        self.text
            .strip_prefix('@')?
            .strip_suffix(')')?
            .split_once('(')
    }
}

/// The marker of an optional or required field.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Constraint {
    /// `?`
    Optional,
    /// `!`
    Required,
}

/// `label~alias?: value @attribute(…)`
#[derive(Clone, Debug, PartialEq)]
pub struct Field {
    /// From the label to the last attribute.
    pub span: Span,
    /// The label, with its prefix alias if it has one.
    pub label: Label,
    /// `~X` or `~(K,V)`, with the experiment `aliasv2`.
    pub alias: Option<Box<PostfixAlias>>,
    /// `?` or `!`
    pub constraint: Option<Constraint>,
    /// `:`
    pub colon: Place,
    /// The value; a [`Struct`] without braces in `a: b: 1`; an [`Expression::Alias`] in `a: X={…}`.
    pub value: Expression,
    /// Its attributes.
    pub attributes: Vec<Attribute>,
    /// Comments; the documentation of the field is [`Comments::doc`].
    pub comments: Comments,
}

/// `~X` or `~(K,V)` after a label.
#[derive(Clone, Debug, PartialEq)]
pub struct PostfixAlias {
    /// From `~` on.
    pub span: Span,
    /// `(`
    pub open: Option<Place>,
    /// `K`, the name of the label, in `~(K,V)`.
    pub label: Option<Identifier>,
    /// `X` or `V`, the field.
    pub field: Identifier,
    /// `)`
    pub close: Option<Place>,
    /// Comments.
    pub comments: Comments,
}

/// The left side of a field.
#[derive(Clone, Debug, PartialEq)]
pub enum Label {
    /// `name`, `#Name`, `_name`, `_#Name`, or a keyword such as `for`.
    Identifier(Identifier),
    /// `"any string"`, or one of `null`, `true` and `false` used as a name.
    Literal(Literal),
    /// `"a\(x)"`
    Interpolation(Box<Interpolation>),
    /// `(x)`: the label is the value of x.
    Parenthesised(Box<Parenthesised>),
    /// `[x]` or `[X=x]`: a pattern. The list has exactly one element in a tree without diagnostics.
    Pattern(Box<List>),
    /// `X=label`
    Alias(Box<LabelAlias>),
}

impl Label {
    /// The label without its prefix alias, if any.
    pub fn without_alias(&self) -> &Self {
        match self {
            Self::Alias(alias) => &alias.label,
            label => label,
        }
    }
}

/// `X=label`
#[derive(Clone, Debug, PartialEq)]
pub struct LabelAlias {
    /// Name and label.
    pub span: Span,
    /// The alias.
    pub name: Identifier,
    /// `=`
    pub equals: Place,
    /// The label, never an alias itself.
    pub label: Label,
    /// Comments.
    pub comments: Comments,
}

/// `let name = value`
#[derive(Clone, Debug, PartialEq)]
pub struct Let {
    /// The source range.
    pub span: Span,
    /// The leading whitespace.
    pub space: Space,
    /// The name.
    pub name: Identifier,
    /// `=`
    pub equals: Place,
    /// The value.
    pub value: Expression,
    /// Comments.
    pub comments: Comments,
}

/// A value that is unified with the struct around it.
#[derive(Clone, Debug, PartialEq)]
pub struct Embedding {
    /// The source range.
    pub span: Span,
    /// The value.
    pub value: Expression,
    /// Comments.
    pub comments: Comments,
}

/// `for … if … let … { … } else { … }`
#[derive(Clone, Debug, PartialEq)]
pub struct Comprehension {
    /// The source range.
    pub span: Span,
    /// The clauses; at least one.
    pub clauses: Vec<Clause>,
    /// The struct that is yielded; an [`Expression::Struct`] in a tree without diagnostics.
    pub value: Expression,
    /// The struct to yield if the clauses yield nothing; requires the `try` experiment.
    pub fallback: Option<Box<Fallback>>,
    /// Comments.
    pub comments: Comments,
}

/// A clause of a comprehension.
#[derive(Clone, Debug, PartialEq)]
pub enum Clause {
    /// `for k, v in x`
    For(Box<For>),
    /// `if x`
    If(Box<If>),
    /// `let x = y`
    Let(Box<Let>),
    /// `try` or `try x = y`; with the experiment `try`.
    Try(Box<Try>),
}

impl Clause {
    /// Its comments.
    pub fn comments(&self) -> &Comments {
        match self {
            Self::For(clause) => &clause.comments,
            Self::If(clause) => &clause.comments,
            Self::Let(clause) => &clause.comments,
            Self::Try(clause) => &clause.comments,
        }
    }
}

/// `for k, v in x`
#[derive(Clone, Debug, PartialEq)]
pub struct For {
    /// The source range.
    pub span: Span,
    /// The leading whitespace.
    pub space: Space,
    /// `k`
    pub key: Option<Identifier>,
    /// The comma between `k` and `v`.
    pub comma: Option<Place>,
    /// `v`
    pub value: Identifier,
    /// `in`
    pub in_: Place,
    /// `x`
    pub source: Expression,
    /// Comments.
    pub comments: Comments,
}

/// `if x`
#[derive(Clone, Debug, PartialEq)]
pub struct If {
    /// The source range.
    pub span: Span,
    /// The leading whitespace.
    pub space: Space,
    /// `x`
    pub condition: Expression,
    /// Comments.
    pub comments: Comments,
}

/// `try` or `try x = y`
#[derive(Clone, Debug, PartialEq)]
pub struct Try {
    /// The source range.
    pub span: Span,
    /// The leading whitespace.
    pub space: Space,
    /// `x = y`
    pub binding: Option<TryBinding>,
    /// Comments.
    pub comments: Comments,
}

/// `x = y` of a `try` clause.
#[derive(Clone, Debug, PartialEq)]
pub struct TryBinding {
    /// `x`
    pub name: Identifier,
    /// `=`
    pub equals: Place,
    /// `y`
    pub value: Expression,
}

/// The keyword that introduces a [`Fallback`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FallbackKeyword {
    /// `else`, after a single `if` or `try`.
    Else,
    /// `otherwise`, after a `for` or several clauses.
    Otherwise,
    /// `fallback`, the older name of `otherwise`.
    Fallback,
}

/// `else { … }` or `otherwise { … }`
#[derive(Clone, Debug, PartialEq)]
pub struct Fallback {
    /// The source range.
    pub span: Span,
    /// The leading whitespace.
    pub space: Space,
    /// The keyword.
    pub keyword: FallbackKeyword,
    /// The struct to yield.
    pub body: Struct,
    /// Comments.
    pub comments: Comments,
}

/// `...` or `...x`
#[derive(Clone, Debug, PartialEq)]
pub struct Ellipsis {
    /// The source range.
    pub span: Span,
    /// The leading whitespace.
    pub space: Space,
    /// `x`, in lists only.
    pub value: Option<Expression>,
    /// Comments.
    pub comments: Comments,
}
