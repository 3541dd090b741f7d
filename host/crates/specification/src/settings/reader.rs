//! Reads settings of the basic kinds, and reports errors at their paths.

use pravo_cue::Node;
use pravo_diag::{Diagnostic, Message, Span, codes};

use crate::evaluator::RootEvaluator;
use crate::names::suggestion;
use crate::nodes;
use crate::tree::{Data, Field, Tree};

pub(super) struct SettingsReader<'a> {
    pub(super) evaluator: &'a RootEvaluator,
    pub(super) errors: Vec<Diagnostic>,
}

impl SettingsReader<'_> {
    /// The node at a path, or the last one on the way.
    fn node(&self, path: &[&str]) -> Node {
        let session = &self.evaluator.session;
        path.iter().fold(session.root(), |node, name| {
            nodes::field(session, node, name).unwrap_or(node)
        })
    }

    pub(super) fn error(&mut self, path: &[&str], summary: String, help: String) {
        self.report(
            self.evaluator.value_span(self.node(path)),
            path,
            summary,
            help,
        );
    }

    pub(super) fn error_at_label(
        &mut self,
        path: &[&str],
        summary: String,
        help: impl Into<Message>,
    ) {
        self.report(self.evaluator.span(self.node(path)), path, summary, help);
    }

    fn report(
        &mut self,
        span: Option<Span>,
        path: &[&str],
        summary: String,
        help: impl Into<Message>,
    ) {
        self.errors.push(
            Diagnostic::error(codes::SPECIFICATION_SETTINGS, summary)
                .with_path(name(path))
                .with_help(help)
                .at_known(span),
        );
    }

    /// Reports that the setting at `path` is not of the `expected` kind.
    pub(super) fn mistyped(&mut self, path: &[&str], expected: &str, tree: &Tree) {
        let (what, help) = match &tree.data {
            Data::Unknown | Data::UnknownMembers => (
                "but its value is unknown".to_owned(),
                "settings cannot depend on a resource: write the value in the specification, or \
                 set it with a variable (-t NAME=VALUE)",
            ),
            Data::Null | Data::Invalid(_) => ("but has no value".to_owned(), ""),
            _ => (format!("not a {}", tree.kind()), ""),
        };
        self.error(
            path,
            format!("{} must be a {expected}, {what}", name(path)),
            help.to_owned(),
        );
    }

    /// Returns the fields of a struct, including those that are not `known`, for which it reports
    /// errors. Any other value is an error, and has no fields.
    pub(super) fn fields<'r>(
        &mut self,
        path: &[&str],
        tree: &'r Tree,
        known: &[&str],
    ) -> &'r [Field] {
        let Data::Struct(fields) = &tree.data else {
            self.mistyped(path, "struct", tree);
            return &[];
        };
        for (field, _) in fields
            .iter()
            .filter(|(field, _)| !known.contains(&field.as_str()))
        {
            let near = suggestion(field, known.iter().copied());
            let help = if near.is_empty() && !known.is_empty() {
                format!("its fields are {}", known.join(", "))
            } else {
                near
            };
            self.error_at_label(
                &below(path, field),
                format!("{} has no field {field:?}", name(path)),
                help,
            );
        }
        fields
    }

    /// Reads a string that is not empty, or reports an error.
    pub(super) fn text(&mut self, path: &[&str], tree: &Tree) -> Option<String> {
        match &tree.data {
            Data::String(text) if !text.is_empty() => return Some(text.clone()),
            Data::String(_) => self.error(path, format!("{} is empty", name(path)), String::new()),
            _ => self.mistyped(path, "string", tree),
        }
        None
    }

    /// Reads a list of strings, and reports an error for each other element.
    pub(super) fn texts(&mut self, path: &[&str], tree: &Tree) -> Vec<String> {
        let Data::List(elements) = &tree.data else {
            self.mistyped(path, "list of strings", tree);
            return Vec::new();
        };
        let mut texts = Vec::new();
        for element in elements {
            match &element.data {
                Data::String(text) => texts.push(text.clone()),
                _ => self.error(
                    path,
                    format!(
                        "{} must be a list of strings, but contains a value of kind {}",
                        name(path),
                        element.kind()
                    ),
                    String::new(),
                ),
            }
        }
        texts
    }

    /// Reads the string in the field `wanted`, if there is such a field.
    pub(super) fn optional(
        &mut self,
        path: &[&str],
        fields: &[Field],
        wanted: &str,
    ) -> Option<String> {
        let (_, tree) = fields.iter().find(|(field, _)| field == wanted)?;
        self.text(&below(path, wanted), tree)
    }

    /// Like [`Self::optional`], and reports an error if the field is missing.
    pub(super) fn required(
        &mut self,
        path: &[&str],
        fields: &[Field],
        wanted: &str,
    ) -> Option<String> {
        if fields.iter().all(|(field, _)| field != wanted) {
            self.error_at_label(
                path,
                format!("{} needs the field {wanted}", name(path)),
                String::new(),
            );
        }
        self.optional(path, fields, wanted)
    }
}

pub(super) fn name(path: &[&str]) -> String {
    path.join(".")
}

pub(super) fn below<'a>(path: &[&'a str], field: &'a str) -> Vec<&'a str> {
    [path, &[field]].concat()
}
