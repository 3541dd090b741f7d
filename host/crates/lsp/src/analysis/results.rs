//! The answers of the analysis. All ranges are byte offsets into the text that the snapshot was
//! given.

use std::ops::Range;
use std::path::PathBuf;

use pravo_model::Segment;

/// A range in a file on disk or in the editor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Location {
    pub(crate) path: PathBuf,
    pub(crate) range: Range<usize>,
}

/// What can be written at a position.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Completions {
    /// The word that an item replaces. It is on one line and contains the position.
    pub(crate) range: Range<usize>,
    /// The most relevant first. They are not filtered by the word, which the editor does.
    pub(crate) items: Vec<Completion>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Completion {
    /// What is shown, and matched against the word.
    pub(crate) label: String,
    /// The plain text that replaces the word, with any quotes and colon.
    pub(crate) text: String,
    pub(crate) kind: NameKind,
    /// One line, such as `string (required)`.
    pub(crate) detail: String,
    /// Markdown; may be empty.
    pub(crate) documentation: String,
    pub(crate) is_deprecated: bool,
}

/// What a name stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NameKind {
    /// Any other field, or an attribute.
    Field,
    /// A CUE definition, a type of a provider, or a predeclared type.
    Type,
    /// A resource, data source, ephemeral resource or action.
    Resource,
    /// A provider instance.
    Provider,
    /// An imported package, or a call of a Terraform module.
    Module,
    Function,
    /// A `let`, an alias, or a variable of a comprehension.
    Variable,
    /// A literal, such as a member of an enumeration.
    Value,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Hover {
    /// The name that is described.
    pub(crate) range: Range<usize>,
    pub(crate) markdown: String,
}

/// The places that name one field or variable.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct References {
    /// Ordered by file and offset.
    pub(crate) occurrences: Vec<Occurrence>,
    /// Whether some may be missing, because a file has syntax errors or the analysis reached a
    /// limit.
    pub(crate) is_partial: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Occurrence {
    /// The label, identifier, selector or index, with its quotes if it has any.
    pub(crate) location: Location,
    pub(crate) role: Role,
    /// Whether it may also stand for another field, as a label in a definition does, or `s.name` in
    /// `for s in services`.
    pub(crate) is_shared: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    /// `name: …` or `"name": …`, or the declaration of a variable.
    Declaration,
    /// `name`
    Identifier,
    /// `x.name` or `x."name"`
    Selector,
    /// `x["name"]`
    Index,
}

/// A field or `let` in the outline of a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Symbol {
    /// Never empty.
    pub(crate) name: String,
    /// The type of a resource, or the package of a provider instance; otherwise empty.
    pub(crate) detail: String,
    pub(crate) kind: NameKind,
    /// The whole declaration.
    pub(crate) range: Range<usize>,
    /// Its label, which is inside `range`.
    pub(crate) label: Range<usize>,
    pub(crate) children: Vec<Symbol>,
}

/// The field or variable that the name at a position declares or refers to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Target {
    /// The name, without quotes.
    pub(crate) name: String,
    /// The name at the position, with its quotes if it has any.
    pub(crate) range: Range<usize>,
    pub(crate) kind: NameKind,
    /// The path from the top of the package. A field under `if` has one.
    pub(crate) path: Result<Vec<Segment>, NoPath>,
    /// For a field that a definition declares, the path with the definitions as hidden fields.
    pub(crate) path_in_definition: Option<Vec<Segment>>,
}

/// Why a name has no single path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NoPath {
    /// It is a `let`, an alias, an import or a variable of a comprehension, and not a field.
    Variable,
    /// It is a definition, or inside one.
    Definition,
    /// It is below a computed label, or is reached through the variable of a comprehension or a
    /// computed index.
    Comprehension,
    /// It is inside a pattern constraint.
    Pattern,
    /// It is inside a list.
    List,
    /// It is inside the value of a `let`.
    Let,
    /// It is inside an operand, such as the argument of a call.
    Expression,
    /// It belongs to an imported package.
    Imported,
    /// It is an attribute or a meta field that a provider's schema declares.
    Schema,
    /// No label in the package declares it.
    Undeclared,
}
