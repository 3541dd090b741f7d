//! The state of lowering one file.

use pravo_diag::{Diagnostic, Span};

use super::scopes::Scopes;
use crate::Map;
use crate::builtin::Package as Standard;
use crate::intern::{Label, Text};
use crate::program::{Code, Imported, PackageId};
use crate::suggest::Suggestions;
use crate::syntax::ast::{self, Expression, LiteralKind};
use crate::syntax::literal;

/// The target of an import.
#[derive(Clone, Copy)]
pub(super) enum ImportTarget {
    /// A standard package; the rest of it, written in CUE, is a package too.
    Standard(&'static Standard, Imported),
    /// A package of the program.
    Package(Imported),
}

/// The package that a standalone expression is evaluated in.
#[derive(Clone, Copy)]
pub(super) struct OuterPackage {
    pub package: PackageId,
    /// Whether it may have fields that are not seen before it is evaluated.
    pub open: bool,
}

/// Lowers one file.
pub(super) struct Lowering<'c, 'a> {
    pub code: &'c mut Code,
    pub diagnostics: &'c mut Vec<Diagnostic>,
    /// The import path of the package, for hidden fields.
    pub package: &'a str,
    /// Labels that the files of the package declare at the top.
    pub package_names: &'a Map<String, Label>,
    /// The package whose names these are, where it is not this one.
    pub outer: Option<OuterPackage>,
    /// Standard packages that are referred to without an import, where that may be.
    pub missing_imports: Vec<String>,
    /// The host's packages that may be referred to in the same way.
    pub extensions: &'static [&'static Standard],
    pub targets: Vec<ImportTarget>,
    pub scopes: Scopes<'a>,
    pub experiments: crate::syntax::Experiments,
    pub used_imports: Vec<bool>,
    /// The labels of the enclosing fields.
    pub path: Vec<Label>,
    /// Doc comments that pass to an inner field: in `a: b: 1` they belong to `b`.
    pub above: Vec<Text>,
    /// The computed labels that are being lowered where their aliases are used.
    pub labels: Vec<Span>,
    /// How many computed labels were lowered inside others.
    pub nested_labels: u32,
    /// Whether a cycle among labels was reported.
    pub is_cyclic: bool,
    /// The comprehension that is being lowered, if its clauses may yield more than once.
    pub repeated_by: Option<Span>,
    /// The file that is being lowered.
    pub file: Option<&'a crate::syntax::ast::File>,
    /// Whether the field that is being lowered, or one around it, is declared as sensitive.
    pub is_sensitive: bool,
    /// The values of such fields.
    pub sensitive: Vec<crate::program::ExprId>,
    pub suggestions: Suggestions,
}

/// The directories of the standard packages, as prefixes of their import paths.
pub(super) const STANDARD_PREFIXES: &[&str] = &["", "encoding/", "crypto/", "text/", "math/"];

impl<'c, 'a> Lowering<'c, 'a> {
    pub(super) fn new(
        code: &'c mut Code,
        diagnostics: &'c mut Vec<Diagnostic>,
        package: &'a str,
        package_names: &'a Map<String, Label>,
        targets: Vec<ImportTarget>,
        experiments: crate::syntax::Experiments,
    ) -> Self {
        let used_imports = vec![false; targets.len()];
        Self {
            code,
            diagnostics,
            package,
            package_names,
            outer: None,
            missing_imports: Vec::new(),
            extensions: &[],
            targets,
            scopes: Scopes::default(),
            experiments,
            used_imports,
            path: Vec::new(),
            above: Vec::new(),
            file: None,
            is_sensitive: false,
            sensitive: Vec::new(),
            labels: Vec::new(),
            nested_labels: 0,
            is_cyclic: false,
            repeated_by: None,
            suggestions: Suggestions::default(),
        }
    }

    /// Reports an error at `span`, with the path of the enclosing fields. `help` may be empty.
    pub(super) fn error(&mut self, code: &str, summary: String, span: Span, help: &str) {
        let step = |label: &Label| {
            let name = self.code.interner.name(*label).0;
            if label.is_regular() {
                literal::quote_label(name)
            } else {
                name.to_owned()
            }
        };
        let path = self.path.iter().map(step).collect::<Vec<_>>().join(".");

        let diagnostic = Diagnostic::error(
            code,
            if path.is_empty() {
                summary
            } else {
                format!("{path}: {summary}")
            },
        );
        let diagnostic = diagnostic.with_path(path).at(span, "");
        self.diagnostics.push(if help.is_empty() {
            diagnostic
        } else {
            diagnostic.with_help(help)
        });
    }

    /// The label of a field, or `None` if it is computed or a pattern.
    pub(super) fn label_of(&mut self, label: &ast::Label) -> Option<Label> {
        match label {
            ast::Label::Identifier(identifier) => Some(
                self.code
                    .interner
                    .identifier(&identifier.name, self.package),
            ),
            ast::Label::Literal(literal) => match literal.kind {
                LiteralKind::String => {
                    Some(self.code.interner.regular(&literal::label(&literal.text)))
                }
                _ => Some(self.code.interner.regular(&literal.text)),
            },
            ast::Label::Alias(alias) => self.label_of(&alias.label),
            _ => None,
        }
    }
}

pub(super) fn unparenthesised(expression: &Expression) -> &Expression {
    let mut expression = expression;
    while let Expression::Parenthesised(inner) = expression {
        expression = &inner.inner;
    }
    expression
}
