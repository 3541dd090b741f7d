//! Values as CUE.
//!
//! The text is first written without regard to layout, and then formatted like any other CUE, which
//! guarantees that it can be parsed again.

pub use pravo_cue_library::encode::cue::literal;
pub(super) use pravo_cue_library::encode::cue::{kinds_text, scalar};
use pravo_diag::Span;

use super::astutil::{names, numbering, paths};
use super::lets::DeclaredLets;
use super::tree::{Class, Constraint, Content, Field, Openness, Problem, Tree};
use super::type_names::{Abbreviation, abbreviate};
use crate::Kinds;
use crate::syntax::format::{binary_text, unary_text};
use crate::syntax::literal::quote_label;
use crate::syntax::{Format, any_version, ast, format_file, format_made};

/// What of a value is shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Options {
    /// Whether optional and hidden fields are shown.
    pub all: bool,
}

/// Formats a value as CUE, with defaults applied and each level indented by four spaces. `files`
/// are the package's files; their imports are repeated if an unevaluated expression refers to them.
pub fn evaluated(tree: &Tree, options: Options, files: &[ast::File]) -> String {
    let mut out = String::new();
    let writer = ValueWriter {
        options,
        is_schema: false,
        lets: DeclaredLets::of(files),
    };

    let tree = tree.decided();
    match (&tree.content, writer.visible(tree).next()) {
        (Content::Struct, _) => {
            writer.fields(&mut out, tree);
            let lets = writer.lets(None, &out);
            if !lets.is_empty() {
                out = format!("{lets}{out}");
            }
        }
        (_, fields) => {
            writer.value(&mut out, tree);
            // A struct at the top needs no braces, nor does a value with fields beside it.
            let is_braced = fields.is_some() || matches!(tree.content, Content::Bottom(_));
            if is_braced
                && let Some(inner) = out
                    .strip_prefix("{\n")
                    .and_then(|out| out.strip_suffix("\n}"))
            {
                out = inner.to_owned();
            }
            out.push('\n');
        }
    }

    let text = super::with_bottoms(
        &lay_out(&format!("{}{out}", imports(&out, files))).replace('\t', "    "),
    );
    // A leading `let` follows an empty line.
    if out.starts_with("let ") && text.starts_with("let ") {
        format!("\n{text}")
    } else {
        text
    }
}

/// The import declaration that `text` needs for the packages that it refers to, or an empty string.
/// The imports are copied from `files`.
fn imports(text: &str, files: &[ast::File]) -> String {
    if files.iter().all(|file| file.imports().next().is_none()) {
        return String::new();
    }

    let mut sources = pravo_diag::SourceMap::new();
    let file = sources.add("value", text);
    let parsed = any_version::parse_file(&sources, file);
    let used = names::undeclared(parsed.file);

    let mut lines: Vec<String> = Vec::new();
    for name in used {
        let specs = files.iter().flat_map(ast::File::imports);
        let found = specs.filter_map(|spec| import_line(spec, &name));
        // Text from imported packages may use standard packages that the files do not import.
        let standard = crate::packages::paths()
            .filter(|path| paths::default_package_name(path) == name)
            .map(|path| format!("{path:?}"));
        if let Some(line) = found.chain(standard).next()
            && !lines.contains(&line)
        {
            lines.push(line);
        }
    }

    match lines.as_slice() {
        [] => String::new(),
        [only] => format!("import {only}\n\n"),
        many => format!("import (\n\t{}\n)\n\n", many.join("\n\t")),
    }
}

/// The text of an import, if the import gives its package the name `wanted`.
fn import_line(spec: &ast::ImportSpec, wanted: &str) -> Option<String> {
    let path = crate::syntax::literal::plain_string(&spec.path.text)?;
    let own = paths::default_package_name(&path);
    let local = spec.name.as_ref().map_or(own, |name| name.name.as_str());
    if local != wanted {
        return None;
    }
    if local == own {
        Some(spec.path.text.clone())
    } else {
        Some(format!("{local} {}", spec.path.text))
    }
}

/// A value as CUE, not laid out.
pub(crate) fn value(tree: &Tree) -> String {
    written(tree, false)
}

/// Like [`value`]. A schema keeps all branches of disjunctions, patterns and `...`.
pub(super) fn written(tree: &Tree, is_schema: bool) -> String {
    let mut out = String::new();
    ValueWriter {
        options: Options { all: true },
        is_schema,
        lets: DeclaredLets::default(),
    }
    .value(&mut out, tree);
    out
}

/// Formats CUE text. Text that cannot be parsed, for example because it contains the message of an
/// error, is returned unchanged.
fn lay_out(text: &str) -> String {
    let mut sources = pravo_diag::SourceMap::new();
    let file = sources.add("value", text);
    let mut parsed = any_version::parse_file(&sources, file);
    if !parsed.diagnostics.is_empty() {
        return text.to_owned();
    }
    if text.contains("let ") {
        numbering::number_lets(&mut parsed.file);
    }
    format_file(&parsed.file, text, Format::default())
}

/// Writes a [`Tree`] as CUE text without layout.
struct ValueWriter {
    options: Options,
    is_schema: bool,
    lets: DeclaredLets,
}

impl ValueWriter {
    /// The fields of a tree that the options show. Hidden fields of other packages are never shown.
    fn visible<'t>(&self, tree: &'t Tree) -> impl Iterator<Item = &'t Field> + use<'t> {
        let all = self.options.all;
        tree.fields.iter().filter(move |field| {
            if field.foreign {
                return false;
            }
            let hidden = matches!(field.class, Class::Hidden | Class::HiddenDefinition);
            let optional = field.constraint == Some(ast::Constraint::Optional);
            all || !hidden && !optional
        })
    }

    /// Writes the visible fields of a struct, one per line. A schema also gets its patterns and
    /// `...`.
    fn fields(&self, out: &mut String, tree: &Tree) {
        for field in self.visible(tree) {
            self.field(out, field);
        }
        if !self.is_schema {
            return;
        }
        for pattern in &tree.patterns {
            out.push('[');
            self.value(out, &pattern.label);
            out.push_str("]: ");
            self.value_as_spelled(out, &pattern.value);
            out.push('\n');
        }
        if tree.openness == Openness::Ellipsis {
            out.push_str("...\n");
        }
    }

    /// A value, in its source spelling if it has one.
    fn value_as_spelled(&self, out: &mut String, tree: &Tree) {
        match &tree.written {
            Some(text) => out.push_str(text),
            None => self.value(out, tree),
        }
    }

    /// The declarations of the `let`s that `text` refers to, among those of the struct literals at
    /// `spans`. `None` stands for the top level of the files.
    fn lets(&self, spans: Option<&[Span]>, text: &str) -> String {
        if self.lets.is_empty() {
            return String::new();
        }
        let line = |(name, value): (&str, &ast::Expression)| {
            format!("let {name} = {}\n", format_without_layout(value.clone()))
        };
        self.lets.used(spans, text).into_iter().map(line).collect()
    }

    fn field(&self, out: &mut String, field: &Field) {
        match field.class {
            Class::Regular => out.push_str(&quote_label(&field.name)),
            _ => out.push_str(&field.name),
        }
        match field.constraint {
            Some(ast::Constraint::Optional) => out.push('?'),
            Some(ast::Constraint::Required) => out.push('!'),
            None => {}
        }
        out.push_str(": ");
        self.value_as_spelled(out, &field.value);
        out.push('\n');
    }

    fn value(&self, out: &mut String, tree: &Tree) {
        stacker::maybe_grow(128 * 1024, 1024 * 1024, || self.value_inside(out, tree));
    }

    /// Writes a value together with its fields, in braces if it has any.
    fn value_inside(&self, out: &mut String, tree: &Tree) {
        let tree = if self.is_schema { tree } else { tree.decided() };
        let is_struct = matches!(tree.content, Content::Struct);
        let mut fields = self.visible(tree).peekable();
        if is_struct {
            let mut inner = String::new();
            self.fields(&mut inner, tree);
            if inner.is_empty() {
                return out.push_str("{}");
            }
            out.push_str(&format!(
                "{{\n{}{inner}}}",
                self.lets(Some(&tree.spans), &inner)
            ));
        } else if fields.peek().is_some() && !matches!(tree.content, Content::Bottom(_)) {
            // The fields of the braces around a scalar or list.
            let is_list = matches!(tree.content, Content::List { .. });
            let mut inner = String::new();
            self.content(&mut inner, &tree.content);
            out.push_str("{\n");
            if !is_list {
                out.push_str(&format!("{inner}\n"));
            }
            fields.for_each(|field| self.field(out, field));
            if is_list {
                out.push_str(&format!("{inner}\n"));
            }
            out.push('}');
        } else {
            self.content(out, &tree.content);
        }
    }

    /// Writes a value without its fields.
    fn content(&self, out: &mut String, content: &Content) {
        match content {
            Content::Struct => out.push_str("{}"),
            Content::Scalar(value) => scalar(out, value),
            Content::Kinds(kinds) => out.push_str(&kinds_text(*kinds)),
            Content::List { elements, rest } => {
                out.push('[');
                for (at, element) in elements.iter().enumerate() {
                    if at > 0 {
                        out.push_str(", ");
                    }
                    self.value_as_spelled(out, element);
                }
                if self.is_schema
                    && let Some(rest) = rest.as_deref()
                {
                    out.push_str(if elements.is_empty() { "..." } else { ", ..." });
                    if !matches!(rest.content, Content::Kinds(Kinds::TOP)) {
                        self.value_as_spelled(out, rest);
                    }
                }
                out.push(']');
            }
            Content::Constraints { kinds, constraints } => {
                self.constraints(out, *kinds, constraints)
            }
            Content::Disjunction { branches, defaults } => {
                // With several defaults, only these are shown.
                let shown = if *defaults > 1 && !self.is_schema {
                    branches.get(..*defaults)
                } else {
                    branches.get(..)
                };
                for (at, branch) in shown.unwrap_or(&[]).iter().enumerate() {
                    if at > 0 {
                        out.push_str(&format!(
                            " {} ",
                            binary_text(ast::BinaryOperator::Disjunction)
                        ));
                    }
                    if at < *defaults && self.is_schema {
                        out.push('*');
                    }
                    self.value(out, branch);
                }
            }
            Content::Bottom(problem) => bottom(out, problem),
        }
    }

    /// Writes bounds and validators joined by `&`, with type names such as `uint8` where they
    /// apply.
    fn constraints(&self, out: &mut String, kinds: Kinds, constraints: &[Constraint]) {
        let Abbreviation {
            leading_types: mut parts,
            constraints: rest,
            trailing_types,
        } = abbreviate(kinds, constraints);
        for constraint in rest {
            let mut text = String::new();
            match constraint {
                Constraint::Bound { operator, operand } => {
                    text.push_str(unary_text(*operator));
                    self.value(&mut text, operand);
                }
                Constraint::Validator(written) => text.push_str(&super::shown(&[&**written], 0)),
            }
            parts.push(text);
        }
        parts.extend(trailing_types);
        out.push_str(&parts.join(" & "));
    }
}

/// Writes an incomplete value as its source text, and any other error as `_|_` with its message.
fn bottom(out: &mut String, problem: &Problem) {
    match &problem.source {
        Some(source) => out.push_str(source),
        None => out.push_str(&format!("_|_ // {}", problem.message.replace('\n', " "))),
    }
}

/// An expression as text, without its own line breaks.
fn format_without_layout(value: ast::Expression) -> String {
    let span = value.span();
    let embedding = ast::Embedding {
        span,
        value,
        comments: ast::Comments::default(),
    };
    let declarations = vec![ast::Declaration::Embedding(Box::new(embedding))];
    let comments = ast::Comments::default();
    let file = ast::File {
        span,
        declarations,
        experiments: Default::default(),
        is_generated_data: false,
        comments,
    };
    format_made(&file, Format::default()).trim().to_owned()
}
