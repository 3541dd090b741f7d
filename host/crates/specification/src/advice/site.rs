//! A place in the code, and what the names there stand for. Only the syntax is read, so fields
//! that come from patterns, comprehensions or data are not found.

use pravo_cue::syntax::ast::{Declaration, Expression, Field, File};
use pravo_diag::Span;

use super::syntax::{Node, binds, conjuncts, identifier, label, selector};
use crate::literals;
use crate::load::ImportPath;
use crate::package::package_name;

/// The most references that one question follows. This also ends cycles.
const MOST_STEPS: usize = 32;

/// A span in the source, with the syntax nodes around it.
pub(crate) struct SourceSite<'a> {
    files: &'a [File],
    pub(super) file: &'a File,
    pub(super) span: Span,
    /// The nodes that contain the span, innermost first.
    pub(crate) nodes: Vec<Node<'a>>,
}

/// What a scope declares under a name.
pub(super) enum NameBinding<'a> {
    Fields(Vec<&'a Field>),
    Variable,
}

impl<'a> SourceSite<'a> {
    pub(crate) fn new(files: &'a [File], span: Span) -> Option<Self> {
        let file = files.iter().find(|file| file.span.file == span.file)?;
        let contains =
            |node: &Node<'_>| node.span().start <= span.start && span.end <= node.span().end;
        let mut nodes: Vec<_> = std::iter::successors(Some(Node::File(file)), |node| {
            node.children().into_iter().find(contains)
        })
        .collect();
        nodes.reverse();
        Some(Self {
            files,
            file,
            span,
            nodes,
        })
    }

    /// The expression that is written exactly here.
    pub(super) fn expression(&self) -> Option<&'a Expression> {
        self.nodes
            .iter()
            .take_while(|node| node.span() == self.span)
            .find_map(|node| node.expression())
    }

    pub(super) fn parent(&self) -> Option<Node<'a>> {
        self.nodes.get(1).copied()
    }

    /// The name that is selected from the expression here.
    pub(super) fn selected(&self) -> Option<&'a str> {
        Some(selector(self.parent()?.expression()?)?.1)
    }

    /// The enclosing fields, innermost first.
    pub(crate) fn fields(&self) -> impl Iterator<Item = &'a Field> {
        self.nodes.iter().filter_map(|node| node.field())
    }

    /// The declarations of a name in the enclosing scopes. The first hides the others.
    pub(super) fn bindings(&self, name: &str) -> Vec<NameBinding<'a>> {
        let is_let =
            |one: &Declaration| matches!(one, Declaration::Let(one) if one.name.name == name);
        let binding = |node: &Node<'a>| {
            let mut fields = match *node {
                Node::Comprehension(node) if binds(node, name) => {
                    return Some(NameBinding::Variable);
                }
                Node::Expression(Expression::Comprehension(node)) if binds(node, name) => {
                    return Some(NameBinding::Variable);
                }
                _ if node.declarations().iter().any(is_let) => return Some(NameBinding::Variable),
                Node::File(file) => top_level(self.files, package_clause(file)),
                _ => node.fields().collect(),
            };
            fields.retain(|field| label(field) == Some(name));
            (!fields.is_empty()).then_some(NameBinding::Fields(fields))
        };
        self.nodes.iter().filter_map(binding).collect()
    }
}

/// The package name in a file's package clause.
fn package_clause(file: &File) -> Option<&str> {
    Some(&file.package()?.name)
}

/// The top-level fields in all files of `package`.
fn top_level<'a>(files: &'a [File], package: Option<&str>) -> Vec<&'a Field> {
    files
        .iter()
        .filter(|file| package_clause(file) == package)
        .flat_map(|file| Node::File(file).fields())
        .collect()
}

/// The name that an import declares unless it has an alias.
pub(super) fn default_name(path: &str) -> String {
    let import = ImportPath::new(path);
    import
        .qualifier
        .map_or_else(|| package_name(import.path), str::to_owned)
}

/// The names and paths of a file's imports.
pub(super) fn imports(file: &File) -> impl Iterator<Item = (String, String)> {
    file.imports().filter_map(|import| {
        let path = literals::decode(&import.path.text)?;
        let name = import
            .name
            .as_ref()
            .map_or_else(|| default_name(&path), |alias| alias.name.clone());
        Some((name, path))
    })
}

/// Follows references through the syntax. It gives up after [`MOST_STEPS`], so each question needs
/// a new resolver.
pub(crate) struct SyntaxResolver<'a> {
    files: &'a [File],
    steps: usize,
}

impl<'a> SyntaxResolver<'a> {
    pub(crate) fn new(files: &'a [File]) -> Self {
        Self { files, steps: 0 }
    }

    /// The declarations of the field that a reference names.
    pub(crate) fn targets(&mut self, reference: &'a Expression) -> Vec<&'a Field> {
        self.steps += 1;
        if self.steps > MOST_STEPS {
            return Vec::new();
        }
        if let Some((operand, name)) = selector(reference) {
            let mut fields = self.members(operand);
            fields.retain(|field| label(field) == Some(name));
            return fields;
        }
        let binding = identifier(reference).and_then(|name| {
            SourceSite::new(self.files, reference.span())?
                .bindings(name)
                .into_iter()
                .next()
        });
        match binding {
            Some(NameBinding::Fields(fields)) => fields,
            _ => Vec::new(),
        }
    }

    /// The operands that a value is unified from, and those of the fields that they refer to.
    pub(super) fn parts(&mut self, value: &'a Expression) -> Vec<&'a Expression> {
        let mut parts = conjuncts(value);
        for part in parts.clone() {
            for field in self.targets(part) {
                parts.extend(self.parts(&field.value));
            }
        }
        parts
    }

    /// The fields of a value or of an imported package.
    pub(crate) fn members(&mut self, value: &'a Expression) -> Vec<&'a Field> {
        match self.import_path(value) {
            Some(path) => top_level(self.files, Some(&default_name(&path))),
            None => self
                .parts(value)
                .into_iter()
                .flat_map(|part| Node::Expression(part).fields())
                .collect(),
        }
    }

    /// The path of the package that an identifier stands for.
    pub(crate) fn import_path(&self, reference: &Expression) -> Option<String> {
        let name = identifier(reference)?;
        let site = SourceSite::new(self.files, reference.span())?;
        let (_, path) = imports(site.file).find(|(imported, _)| imported == name)?;
        site.bindings(name).is_empty().then_some(path)
    }
}
