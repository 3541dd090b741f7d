//! The state for writing one field as a separate file.

use std::collections::HashSet;
use std::sync::Arc;

use pravo_diag::Span;

use crate::export::astutil::paths::{self, STEP};
use crate::export::tree::{Class, Tree};
use crate::syntax::ast::*;
use crate::syntax::literal;

/// The name of the definition that a file is.
pub(super) const WHOLE: &str = "_#def";

/// The sources of a field, and its external dependencies.
pub(super) struct Excerpt {
    pub files: Vec<File>,
    /// The value of the package.
    pub tree: Tree,
    /// What is being written, the innermost last.
    pub open_fields: Vec<OpenField>,
    /// External fields, in order of first reference.
    pub external: Vec<ExternalField>,
    /// Whether this is the first pass, which only counts the uses of external fields.
    pub is_counting: bool,
    /// The number of enclosing operators and calls. Nothing is inlined into their operands.
    pub operators: usize,
    /// The number of enclosing definitions.
    pub definitions: usize,
    /// Whether a reference could not be expressed.
    pub has_lost_reference: bool,
}

/// A field that is being written.
pub(super) struct OpenField {
    pub path: Arc<str>,
    /// The name by which it can be referred to inside of itself.
    pub name: Option<&'static str>,
    /// The labels that a scope further inside declares too, so that they cannot start a reference.
    pub hidden: HashSet<String>,
}

/// A field outside the excerpt that the excerpt refers to.
pub(super) struct ExternalField {
    pub path: Arc<str>,
    pub uses: usize,
    /// The name of the `let` that holds it.
    pub name: Option<String>,
    /// Whether its `let` has been written.
    pub is_written: bool,
}

impl Excerpt {
    /// The evaluated value of the field at a path.
    pub(super) fn value(&self, path: &str) -> Option<&Tree> {
        path.split(STEP)
            .skip(1)
            .try_fold(&self.tree, |tree, label| {
                let quoted = literal::plain_string(label);
                let mut fields = tree
                    .fields
                    .iter()
                    .filter(|field| quoted.is_none() || field.class == Class::Regular);
                fields
                    .find(|field| *field.name == *quoted.as_deref().unwrap_or(label))
                    .map(|field| &field.value)
            })
    }

    /// The expressions with which the files declare the field at a path. `None` if there are none,
    /// or if the field also has conjuncts from elsewhere.
    pub(super) fn declared(&self, path: &str) -> Option<Vec<Expression>> {
        let mut values: Vec<&Expression> = Vec::new();
        let mut around: Vec<&Declaration> = self
            .files
            .iter()
            .flat_map(File::body)
            .flat_map(flatten_declaration)
            .collect();
        for label in path.split(STEP).skip(1) {
            let fields = around.iter().filter_map(|declaration| {
                if let Declaration::Field(field) = declaration {
                    Some(field)
                } else {
                    None
                }
            });
            values = fields
                .filter(|field| paths::written_label(&field.label).as_deref() == Some(label))
                .map(|field| &field.value)
                .collect();
            around = values.iter().flat_map(|value| members(value)).collect();
        }

        let is_declared = |place: &Span| {
            let mut places = values.iter().map(|value| value.span());
            places.any(|value| {
                value.file == place.file && value.start <= place.start && place.end <= value.end
            })
        };
        (!values.is_empty() && self.value(path)?.spans.iter().all(is_declared))
            .then(|| values.into_iter().cloned().collect())
    }

    /// Finds the outermost external field that contains `path`. Returns its index in `external`,
    /// and the number of its uses plus the number of external fields inside it.
    pub(super) fn outermost(&self, path: &str) -> Option<(usize, usize)> {
        let around = self
            .external
            .iter()
            .enumerate()
            .filter(|(_, other)| *other.path == *path || is_below(path, &other.path));
        let (at, outermost) = around.min_by_key(|(_, other)| other.path.len())?;
        let parts = self
            .external
            .iter()
            .filter(|other| is_below(&other.path, &outermost.path))
            .count();
        Some((at, outermost.uses + parts))
    }
}

/// Whether `path` is strictly inside the field at `outer`.
pub(super) fn is_below(path: &str, outer: &str) -> bool {
    path.strip_prefix(outer)
        .is_some_and(|rest| rest.starts_with(STEP))
}

/// A declaration, with embeddings flattened.
fn flatten_declaration(declaration: &Declaration) -> Vec<&Declaration> {
    match declaration {
        Declaration::Embedding(embedding) => members(&embedding.value),
        other => vec![other],
    }
}

/// The declarations in the structs that an expression unifies.
fn members(expression: &Expression) -> Vec<&Declaration> {
    match expression {
        Expression::Struct(node) => node
            .declarations
            .iter()
            .flat_map(flatten_declaration)
            .collect(),
        Expression::Parenthesised(node) => members(&node.inner),
        Expression::Alias(node) => members(&node.value),
        Expression::Binary(node) if node.operator == BinaryOperator::Unification => {
            node.operands().into_iter().flat_map(members).collect()
        }
        _ => Vec::new(),
    }
}
