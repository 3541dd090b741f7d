//! Places data at the top of a package, under labels, or at an expression.

use std::collections::HashMap;

use clap::Args;
use pravo_cue::Value;
use pravo_cue::export::values::concrete;
use pravo_cue::syntax::ast::{
    Declaration, Embedding, Expression, Field, File, Label, List, Literal, LiteralKind, Struct,
};
use pravo_cue::syntax::{Options, any_version, literal, parse_file};
use pravo_diag::{Diagnostic, SourceMap};

use super::Loaded;
use crate::exit::Failure;

/// The options that say where data is placed.
#[derive(Clone, Debug, Default, Args)]
pub(crate) struct Placing {
    /// Unify data with this expression instead of the whole package; repeatable
    #[arg(short = 'd', long = "schema", value_name = "EXPR")]
    schemas: Vec<String>,
    /// Place data under a label: an expression evaluated in the data, or labels with colons, such
    /// as `a: b:`; repeatable
    #[arg(
        short = 'l',
        long = "path",
        value_name = "LABEL",
        conflicts_with = "schemas"
    )]
    path: Vec<String>,
    /// Evaluate --path labels in a struct with the fields data, filename, index and recordCount
    #[arg(long, requires = "path")]
    with_context: bool,
    /// Combine the documents of a data file, or those with the same --path, into a list
    #[arg(long)]
    list: bool,
    /// Unify all data documents; with =false, or with --schema, each document is evaluated
    /// separately
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    merge: Option<bool>,
    /// The package name to use in CUE output
    #[arg(short = 'p', long, value_name = "NAME", value_parser = package_name)]
    pub(crate) package: Option<String>,
}

fn package_name(text: &str) -> Result<String, &'static str> {
    let is_identifier = text.starts_with(|c: char| !c.is_numeric())
        && text.chars().all(|c| c.is_alphanumeric() || c == '_');
    if is_identifier {
        Ok(text.to_owned())
    } else {
        Err("a package name must be an identifier")
    }
}

/// Parses expressions from the command line.
pub(super) fn parse(
    texts: &[String],
    option: &str,
    sources: &mut SourceMap,
) -> Result<Vec<Expression>, Failure> {
    let parsed = texts
        .iter()
        .map(|text| any_version::read_expression(sources, option, text))
        .collect::<Result<_, _>>();
    parsed.map_err(|diagnostics| Failure::new(diagnostics, sources.clone()))
}

impl Placing {
    /// Fails if `--schema` or `--path` is given although `data`, the number of data files, is zero.
    pub(crate) fn check(&self, data: usize) -> Result<(), Failure> {
        if data > 0 || self.schemas.is_empty() && self.path.is_empty() {
            return Ok(());
        }
        let option = if self.schemas.is_empty() {
            "--path"
        } else {
            "--schema"
        };
        let help = "name a file such as data.yaml in addition to the package";
        Err(Failure::of(
            Diagnostic::error(
                "cue.arguments",
                format!("{option} applies to data files, but none was given"),
            )
            .with_help(help),
        ))
    }

    /// The expressions that data is unified with.
    pub(super) fn schemas(&self, sources: &mut SourceMap) -> Result<Vec<Expression>, Failure> {
        parse(&self.schemas, "--schema", sources)
    }

    /// Whether documents are unified with each other, if the command allows it.
    pub(super) fn merges(&self) -> bool {
        self.merge.unwrap_or(self.schemas.is_empty())
    }

    /// Nests the documents of one data file under their labels.
    pub(super) fn place(
        &self,
        package: &Loaded,
        documents: Vec<File>,
    ) -> Result<Vec<File>, Failure> {
        let count = documents.len();
        let mut groups: Vec<(Vec<Label>, Vec<File>)> = Vec::new();
        let mut by_path = HashMap::new();
        for (index, document) in documents.into_iter().enumerate() {
            let context = self
                .with_context
                .then(|| context(package, &document, index, count));
            let labels = self.labels(package, context.as_ref().unwrap_or(&document))?;
            // Only computed labels differ between documents, and those are literals.
            let path: Vec<String> = labels
                .iter()
                .filter_map(|label| {
                    if let Label::Literal(name) = label {
                        Some(name.text.clone())
                    } else {
                        None
                    }
                })
                .collect();
            let group = *by_path.entry(path).or_insert(groups.len());
            match groups.get_mut(group) {
                Some((_, listed)) if self.list => listed.push(document),
                _ => groups.push((labels, vec![document])),
            }
        }

        let placed = groups.into_iter().filter_map(|(labels, mut documents)| {
            let value = if self.list {
                list_of_documents(documents)
            } else {
                documents.pop()
            };
            Some(labels.into_iter().rev().fold(value?, nest_under))
        });
        Ok(placed.collect())
    }

    /// The labels that the `--path` options give for a document. Expressions are evaluated in
    /// `scope`.
    fn labels(&self, package: &Loaded, scope: &File) -> Result<Vec<Label>, Failure> {
        let mut labels = Vec::new();
        for text in &self.path {
            if text.trim_end().ends_with(':') {
                labels.extend(parse_static_labels(text)?);
            } else {
                labels.push(compute_label(package, scope, text)?);
            }
        }
        Ok(labels)
    }
}

/// Builds the struct in which labels are evaluated if `--with-context` is given.
fn context(package: &Loaded, document: &File, index: usize, count: usize) -> File {
    let span = document.span;
    let path = package
        .sources
        .get(span.file)
        .and_then(|source| std::path::absolute(source.path()).ok())
        .unwrap_or_default();
    let integer = |number: usize| Literal {
        kind: LiteralKind::Integer,
        text: number.to_string(),
        ..string(span, "")
    };
    let mut context = nest_under(document.clone(), Label::Literal(string(span, "data")));
    for (name, value) in [
        ("filename", string(span, &path.to_string_lossy())),
        ("index", integer(index)),
        ("recordCount", integer(count)),
    ] {
        context.declarations.extend(
            nest_under(
                file_of(Expression::Literal(Box::new(value))),
                Label::Literal(string(span, name)),
            )
            .declarations,
        );
    }
    context
}

/// Combines documents into a file whose value is a list. `None` if there are no documents.
fn list_of_documents(documents: Vec<File>) -> Option<File> {
    let span = documents.first()?.span;
    let elements = documents.into_iter().map(value_of).collect();
    Some(file_of(Expression::List(Box::new(List {
        span,
        open: Default::default(),
        elements,
        without_commas: false,
        close: Default::default(),
        comments: Default::default(),
    }))))
}

fn string(span: pravo_diag::Span, text: &str) -> Literal {
    Literal {
        span,
        space: Default::default(),
        kind: LiteralKind::String,
        text: literal::Form::STRING.quote(text),
        comments: Default::default(),
    }
}

/// A file that consists of one embedded expression.
fn file_of(value: Expression) -> File {
    let span = value.span();
    let declarations = vec![Declaration::Embedding(Box::new(Embedding {
        span,
        value,
        comments: Default::default(),
    }))];
    File {
        span,
        declarations,
        experiments: Default::default(),
        is_generated_data: false,
        comments: Default::default(),
    }
}

/// The value of a file as an expression: its only embedding, or else a struct of its declarations.
fn value_of(file: File) -> Expression {
    match <[Declaration; 1]>::try_from(file.declarations) {
        Ok([Declaration::Embedding(embedding)]) => embedding.value,
        Ok(declarations) => structure(file.span, declarations.into()),
        Err(declarations) => structure(file.span, declarations),
    }
}

/// Wraps the value of a file in a single field with this label.
fn nest_under(file: File, label: Label) -> File {
    let span = file.span;
    let value = value_of(file);
    let field = Field {
        span,
        label,
        alias: None,
        constraint: None,
        colon: Default::default(),
        value,
        attributes: Vec::new(),
        comments: Default::default(),
    };
    File {
        span,
        declarations: vec![Declaration::Field(Box::new(field))],
        experiments: Default::default(),
        is_generated_data: false,
        comments: Default::default(),
    }
}

fn structure(span: pravo_diag::Span, declarations: Vec<Declaration>) -> Expression {
    let open = Some(Default::default());
    let close = Some(Default::default());
    Expression::Struct(Box::new(Struct {
        span,
        open,
        declarations,
        close,
        comments: Default::default(),
    }))
}

/// Parses static labels, such as `a: b:`.
fn parse_static_labels(text: &str) -> Result<Vec<Label>, Failure> {
    let mut sources = SourceMap::new();
    let id = sources.add("--path", format!("{text} _"));
    let parsed = parse_file(&sources, id, &Options::default());
    if !parsed.diagnostics.is_empty() {
        return Err(Failure::new(parsed.diagnostics, sources));
    }
    let mut labels = Vec::new();
    let mut declarations = parsed.file.declarations;
    while let Some(Declaration::Field(field)) = declarations.pop() {
        labels.push(field.label);
        declarations = match field.value {
            Expression::Struct(inner) => inner.declarations,
            _ => Vec::new(),
        };
    }
    Ok(labels)
}

/// Evaluates an expression in the scope of the data to get a label.
fn compute_label(package: &Loaded, value: &File, text: &str) -> Result<Label, Failure> {
    let files = Default::default();
    let schemas = Default::default();
    let mut data = Loaded {
        files,
        schemas,
        data: vec![value.clone()].into(),
        ..package.clone()
    };
    let label = data.asked(&[text.to_owned()])?;
    let mut evaluated = data.evaluate(&label)?;
    let wrong = evaluated.wrong();
    if !wrong.is_empty() {
        return Err(Failure::new(wrong, evaluated.sources().clone()));
    }
    let tree = evaluated.trees()?.into_iter().next();
    let Some(Value::String(name)) = tree.as_ref().and_then(|tree| concrete(tree).ok()) else {
        let help = "a label is a string, such as an attribute of the data; static labels end with \
                    a colon: -l 'servers:'";
        return Err(Failure::of(
            Diagnostic::error("cue.arguments", format!("--path {text} is not a string"))
                .with_help(help),
        ));
    };
    Ok(Label::Literal(string(value.span, &name)))
}
