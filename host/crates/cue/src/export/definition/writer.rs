//! The state of writing a definition, and the `let`s in scope.

use std::collections::{BTreeMap, HashMap};

use pravo_diag::Span;

use super::excerpt::Excerpt;
use super::links::Links;
use crate::export::astutil::build;
use crate::export::astutil::names::ResolvedNames;
use crate::export::astutil::unique::SuffixGenerator;
use crate::syntax::ast::*;

/// The state for rewriting source expressions into the output of `cue def`.
#[derive(Default)]
pub(super) struct DefinitionWriter {
    pub names: ResolvedNames,
    /// The number of enclosing structs.
    pub depth: usize,
    /// The packages that are referred to: path and local name.
    pub imported: BTreeMap<(String, String), ()>,
    /// The same packages, in the order of their first reference.
    pub import_order: Vec<(String, String)>,
    /// The `let`s in scope, by the spans of their names.
    pub lets: HashMap<Span, LetBinding>,
    /// The names that were given to `let`s, each with the span of its `let`.
    pub let_names: HashMap<String, Span>,
    /// The names of aliases, by their spans.
    pub aliases: HashMap<Span, String>,
    pub links: Links,
    /// Whether references are copied without linking them to their fields.
    pub skips_links: bool,
    /// The source of suffixes for unique names.
    pub suffixes: SuffixGenerator,
    /// Whether an incomplete value is shown. Single-field structs then keep their braces.
    pub shows_incomplete: bool,
    /// Set if only one field of the package is written.
    pub excerpt: Option<Excerpt>,
}

/// A `let` that is in scope.
pub(super) struct LetBinding {
    pub name: String,
    pub source: Expression,
    /// Its value, once it was referred to.
    pub value: Option<Expression>,
}

impl DefinitionWriter {
    /// Writes `a: {b: 1}` as `a: b: 1`, unless an incomplete value is shown.
    pub(super) fn collapse(&self, field: &mut Field) {
        if !self.shows_incomplete {
            build::collapse(field);
        }
    }

    /// Records that the package at `path` is referred to by the name `local`.
    pub(super) fn import(&mut self, path: &str, local: &str) {
        let key = (path.to_owned(), local.to_owned());
        if self.imported.insert(key.clone(), ()).is_none() {
            self.import_order.push(key);
        }
    }

    /// Reserves a name that no field, reference or `let` has: `base`, with a suffix if needed.
    pub(super) fn unused_name(&mut self, base: &str) -> String {
        let used = &self.names.used;
        let lets = &self.let_names;
        let name = self.suffixes.name(base, |name| {
            !used.contains(name) && !lets.contains_key(name)
        });
        self.names.used.insert(name.clone());
        name
    }

    /// Brings the `let`s of the structs in an expression into scope, and adds their spans to `out`.
    pub(super) fn open_lets(&mut self, expression: &Expression, out: &mut Vec<Span>) {
        match expression {
            Expression::Struct(node) => {
                for declaration in &node.declarations {
                    match declaration {
                        Declaration::Let(binding) => {
                            let span = binding.name.span;
                            let entry = LetBinding {
                                name: binding.name.name.clone(),
                                source: binding.value.clone(),
                                value: None,
                            };
                            self.lets.insert(span, entry);
                            out.push(span);
                        }
                        Declaration::Embedding(embedding) => self.open_lets(&embedding.value, out),
                        _ => {}
                    }
                }
            }
            Expression::Parenthesised(node) => self.open_lets(&node.inner, out),
            Expression::Binary(node) => node
                .operands()
                .into_iter()
                .for_each(|operand| self.open_lets(operand, out)),
            Expression::Unary(node) => self.open_lets(&node.operand, out),
            Expression::Call(node) => node
                .arguments
                .iter()
                .for_each(|argument| self.open_lets(argument, out)),
            Expression::List(node) => node
                .elements
                .iter()
                .for_each(|element| self.open_lets(element, out)),
            Expression::Selector(node) => self.open_lets(&node.operand, out),
            Expression::Index(node) => self.open_lets(&node.operand, out),
            _ => {}
        }
    }

    /// Takes the `let`s at `spans` out of scope. Returns the declarations of those that were
    /// referred to.
    pub(super) fn close_lets(&mut self, spans: &[Span]) -> Vec<Declaration> {
        let mut out = Vec::new();
        for span in spans {
            if let Some(LetBinding {
                name,
                value: Some(value),
                ..
            }) = self.lets.remove(span)
            {
                out.push(build::binding(&name, value, Space::Unset));
            }
        }
        out
    }

    /// The name by which a `let` is referred to. Its value is written at the first reference.
    pub(super) fn refer_to_let(&mut self, span: Span) -> Option<String> {
        let binding = self.lets.get(&span)?;
        if binding.value.is_some() {
            return Some(binding.name.clone());
        }

        let source = binding.source.clone();
        let mut name = binding.name.clone();
        let taken = self
            .let_names
            .get(&name)
            .is_some_and(|other| *other != span)
            || self.names.used.contains(&name);
        if taken {
            name = self.unused_name(&name);
        }
        self.let_names.insert(name.clone(), span);

        // Store a placeholder first, so that a `let` which refers to itself ends the recursion.
        if let Some(binding) = self.lets.get_mut(&span) {
            binding.name.clone_from(&name);
            binding.value = Some(build::name("_"));
        }
        let value = self.copy_expression(&source);
        if let Some(binding) = self.lets.get_mut(&span) {
            binding.value = Some(value);
        }
        Some(name)
    }
}
