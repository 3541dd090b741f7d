//! Assembles the file: package clause, imports and body.

use super::excerpt::WHOLE;
use super::writer::DefinitionWriter;
use crate::export::astutil::names::ResolvedNames;
use crate::export::astutil::{build, paths};
use crate::export::cue;
use crate::export::tree::{Content, Openness, Tree};
use crate::syntax::ast::*;
use crate::syntax::{Format, any_version, format_made};

/// Formats the files of a package as one equivalent file. `tree` is what the package evaluates to.
/// With `bare`, the package clause and the files' comments are left out.
pub fn definition(files: &[File], tree: &Tree, bare: bool) -> String {
    let mut writer = DefinitionWriter {
        names: ResolvedNames::of(files),
        ..DefinitionWriter::default()
    };
    let body = stacker::maybe_grow(256 * 1024, 4 << 20, || writer.files(files, tree));
    let mut file = writer.file(files, tree, body, Vec::new());

    if !bare && let Some(package) = package(files) {
        let package = Package {
            space: Space::Unset,
            name: build::identifier(&package.name.name),
            ..package.clone()
        };
        file.declarations
            .insert(0, Declaration::Package(Box::new(package)));
    }
    if !bare {
        for group in files.iter().flat_map(|file| file.comments.groups()) {
            file.comments.add(group.clone());
        }
    }
    text(&file)
}

/// The first package clause in some files.
fn package(files: &[File]) -> Option<&Package> {
    files
        .iter()
        .flat_map(|file| &file.declarations)
        .find_map(|declaration| match declaration {
            Declaration::Package(package) => Some(&**package),
            _ => None,
        })
}

/// Formats a generated file.
pub(super) fn text(file: &File) -> String {
    let text = format_made(file, Format { simplify: true });
    let text = text.trim_start_matches('\n');
    // A leading `let` or embedding follows an empty line if there are more declarations.
    let opens_apart = matches!(
        file.declarations.as_slice(),
        [Declaration::Let(_) | Declaration::Embedding(_), _, ..]
    );
    if opens_apart {
        format!("\n{text}")
    } else {
        text.to_owned()
    }
}

/// An evaluated value as a schema: with optional fields, defaults and closedness.
pub fn definition_of(tree: &Tree) -> String {
    let text = cue::written(tree, true);
    // Closedness can only be expressed through a definition.
    let is_definition = matches!(tree.content, Content::Struct) && tree.openness != Openness::Open;
    let text = if is_definition {
        format!("_#def\n_#def: {text}\n")
    } else {
        format!("{text}\n")
    };
    let mut sources = pravo_diag::SourceMap::new();
    let file = sources.add("value", text.as_str());
    let parsed = any_version::parse_file(&sources, file);
    if parsed.diagnostics.is_empty() {
        definition(&[parsed.file], &Tree::of(Content::Struct), true)
    } else {
        text
    }
}

/// Wraps a value in an embedded definition, which keeps it closed.
fn closed(value: Expression) -> [Declaration; 2] {
    let field = build::field(build::label(WHOLE, false), None, value);
    [
        build::embedding(build::name(WHOLE)),
        Declaration::Field(Box::new(field)),
    ]
}

/// Whether an expression refers to a definition or something in one.
fn is_definition(expression: &Expression) -> bool {
    let is_name = |name: &str| name.starts_with('#') || name.starts_with("_#");
    match expression {
        Expression::Identifier(name) => is_name(&name.name),
        Expression::Selector(node) => {
            matches!(&node.name, SelectorName::Identifier(name) if is_name(&name.name))
                || is_definition(&node.operand)
        }
        Expression::Index(node) => is_definition(&node.operand),
        _ => false,
    }
}

/// The value of a declaration, if it is an embedding.
pub(super) fn embedded(declaration: &Declaration) -> Option<&Expression> {
    match declaration {
        Declaration::Embedding(embedding) => Some(&embedding.value),
        _ => None,
    }
}

/// A copy of a declaration, if it is an `@experiment` attribute.
fn experiment(declaration: &Declaration) -> Option<Declaration> {
    match declaration {
        Declaration::Attribute(attribute) if attribute.name() == "experiment" => {
            Some(Declaration::Attribute(Box::new(Attribute {
                space: Space::Unset,
                ..Attribute::clone(attribute)
            })))
        }
        _ => None,
    }
}

/// The body of each file as a struct literal.
pub(super) fn structs(files: &[File]) -> Vec<Expression> {
    let structure = |file: &File| {
        let declarations = file.body().cloned().collect();
        Expression::Struct(Box::new(Struct {
            span: file.span,
            open: None,
            declarations,
            close: None,
            comments: Comments::default(),
        }))
    };
    files.iter().map(structure).collect()
}

impl DefinitionWriter {
    /// Merges the bodies of all files into one value.
    fn files(&mut self, files: &[File], tree: &Tree) -> Expression {
        let structs = structs(files);
        let parts: Vec<&Expression> = structs.iter().collect();
        self.merge_expressions(&parts, Some(tree))
    }

    /// Builds the output file from the imports that were used, `body`, and the declarations
    /// `behind` it. `tree` is the evaluated value of `body`.
    pub(super) fn file(
        mut self,
        files: &[File],
        tree: &Tree,
        body: Expression,
        behind: Vec<Declaration>,
    ) -> File {
        let mut declarations = Vec::new();
        if package(files).is_none() {
            declarations.extend(
                files
                    .iter()
                    .flat_map(|file| &file.declarations)
                    .filter_map(experiment),
            );
        }
        declarations.extend(self.imports());

        // A file cannot be closed itself, so a closed value is wrapped in a definition, unless it
        // already embeds or refers to one.
        let is_closed = tree.openness == Openness::Closed
            && !tree.closes_alone
            && matches!(tree.content, Content::Struct);
        match body {
            Expression::Struct(node)
                if is_closed
                    && !node
                        .declarations
                        .iter()
                        .filter_map(embedded)
                        .any(is_definition) =>
            {
                declarations.extend(closed(Expression::Struct(node)));
            }
            Expression::Struct(node) => declarations.extend(node.declarations),
            value if is_closed && !is_definition(&value) => declarations.extend(closed(value)),
            value => declarations.push(build::embedding(value)),
        }
        build::append(&mut declarations, behind);

        let mut file = File {
            span: build::nowhere(),
            declarations,
            experiments: Default::default(),
            is_generated_data: false,
            comments: Comments::default(),
        };
        file.experiments.postfix_alias = files.iter().any(|file| file.experiments.postfix_alias);
        self.links.rename(&mut file, &mut self.names.used);
        file
    }

    /// The import declaration for everything that was referred to.
    fn imports(&mut self) -> Option<Declaration> {
        if self.import_order.is_empty() {
            return None;
        }
        let spec = |(path, local): &(String, String)| {
            let name =
                (paths::default_package_name(path) != local).then(|| build::identifier(local));
            let path = build::literal(
                LiteralKind::String,
                &crate::syntax::literal::Form::STRING.quote(path),
            );
            ImportSpec {
                span: build::nowhere(),
                name,
                path,
                comments: Comments::default(),
            }
        };
        let specs: Vec<ImportSpec> = self.import_order.iter().map(spec).collect();
        let several = (specs.len() > 1).then(Place::default);
        Some(Declaration::Import(Box::new(Import {
            span: build::nowhere(),
            space: Space::Unset,
            open: several,
            specs,
            close: several,
            comments: Comments::default(),
        })))
    }
}
