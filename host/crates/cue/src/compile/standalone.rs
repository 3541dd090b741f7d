//! Standalone expressions, such as those of a command line. Their names are the fields of the main
//! package.

use super::lowering::{Lowering, OuterPackage, STANDARD_PREFIXES};
use crate::Map;
use crate::intern::{Label, is_identifier};
use crate::program::{Code, NOWHERE, PackageId};
use crate::syntax::ast::{self, Declaration, Expression, SelectorName};
use crate::syntax::literal;

/// The fields that expressions may refer to.
pub(super) struct PackageScope {
    pub names: Map<String, Label>,
    pub outer: OuterPackage,
}

impl PackageScope {
    /// The fields that files declare, which are those of a package.
    pub(super) fn of(code: &mut Code, path: &str, package: PackageId, files: &[ast::File]) -> Self {
        let mut scope = Self {
            names: Map::default(),
            outer: OuterPackage {
                package,
                open: false,
            },
        };
        for declaration in files.iter().flat_map(ast::File::body) {
            scope.declare(code, path, declaration);
        }
        scope
    }

    /// Adds the name that a top-level declaration has. If the declaration may add fields of unknown
    /// names, marks the package as open.
    fn declare(&mut self, code: &mut Code, path: &str, declaration: &Declaration) {
        let field = match declaration {
            Declaration::Field(field) => field,
            Declaration::Embedding(_) | Declaration::Comprehension(_) => {
                self.outer.open = true;
                return;
            }
            _ => return,
        };
        match field.label.without_alias() {
            ast::Label::Identifier(name) => {
                self.names.insert(
                    name.name.clone(),
                    code.interner.identifier(&name.name, path),
                );
            }
            ast::Label::Literal(text) => {
                let name = literal::label(&text.text);
                if is_identifier(&name) && !name.starts_with(['_', '#']) {
                    let label = code.interner.regular(&name);
                    self.names.insert(name, label);
                }
            }
            _ => self.outer.open = true,
        }
    }
}

/// A file without a source that has these declarations.
pub(super) fn file(declarations: Vec<Declaration>) -> ast::File {
    ast::File {
        span: NOWHERE,
        declarations,
        experiments: Default::default(),
        is_generated_data: false,
        comments: Default::default(),
    }
}

/// A file that embeds each of the values, and so unifies them.
pub(super) fn embedding(values: &[Expression]) -> ast::File {
    let embedding = |value: &Expression| {
        Declaration::Embedding(Box::new(ast::Embedding {
            span: value.span(),
            value: value.clone(),
            comments: Default::default(),
        }))
    };
    file(values.iter().map(embedding).collect())
}

/// The name of the hidden field that holds the expression at `index`. No program can write such a
/// name.
fn asked_name(index: usize) -> String {
    format!("_<{index}>")
}

/// A text without the names of the fields that hold expressions: `_<0>.a: text` is `a: text`.
pub fn without_asked(text: &str) -> String {
    let mut parts = text.split("_<");
    let mut out = parts.next().unwrap_or("").to_owned();
    for part in parts {
        match part.split_once('>').filter(|(index, _)| {
            !index.is_empty() && index.bytes().all(|byte| byte.is_ascii_digit())
        }) {
            Some((_, rest)) => out.push_str(
                rest.strip_prefix('.')
                    .or(rest.strip_prefix(": "))
                    .unwrap_or(rest),
            ),
            None => {
                out.push_str("_<");
                out.push_str(part);
            }
        }
    }
    out
}

/// A hidden field for each value.
pub(super) fn fields(values: &[Expression]) -> ast::File {
    let field = |(index, value): (usize, &Expression)| {
        let span = value.span();
        let name = ast::Identifier {
            span,
            space: Default::default(),
            name: asked_name(index),
            comments: Default::default(),
        };
        Declaration::Field(Box::new(ast::Field {
            span,
            label: ast::Label::Identifier(name),
            alias: None,
            constraint: None,
            colon: Default::default(),
            value: value.clone(),
            attributes: Vec::new(),
            comments: Default::default(),
        }))
    };
    file(values.iter().enumerate().map(field).collect())
}

impl Lowering<'_, '_> {
    /// If a selector in a standalone expression names a member of a standard package that is not
    /// imported, returns the import path of that package.
    pub(super) fn missing_import(
        &mut self,
        selector: &ast::Selector,
        member: Label,
    ) -> Option<String> {
        let (Expression::Identifier(identifier), SelectorName::Identifier(_)) =
            (&selector.operand, &selector.name)
        else {
            return None;
        };
        let name = identifier.name.as_str();
        if self.outer.is_none()
            || self.package_names.contains_key(name)
            || self.scopes.find(name).is_some()
        {
            return None;
        }

        let member = self.code.interner.name(member).0;
        let extension = || {
            self.extensions
                .iter()
                .copied()
                .find(|package| package.path.rsplit('/').next() == Some(name))
        };
        let package = standard(name)
            .and_then(|path| crate::packages::package(&path))
            .or_else(extension)?;

        let declared = package.source.lines().any(|line| {
            line.strip_prefix(member)
                .is_some_and(|rest| rest.starts_with(':'))
        });
        (declared
            || package
                .functions
                .iter()
                .any(|function| function.name == member))
        .then(|| package.path.to_owned())
    }
}

/// The path of the standard package of a name.
pub(super) fn standard(name: &str) -> Option<String> {
    STANDARD_PREFIXES
        .iter()
        .map(|front| format!("{front}{name}"))
        .find(|path| crate::packages::package(path).is_some())
}
