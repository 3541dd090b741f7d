//! An index of the fields in the source files, by name and position. It is built on first use.

use std::cell::OnceCell;
use std::collections::BTreeMap;

use pravo_cue::syntax::any_version;
use pravo_cue::syntax::ast::{BinaryOperator, Expression, Field, File};
use pravo_diag::{Source, SourceMap, Span};

use super::mentions::MentionGraph;
use super::site::{SourceSite, SyntaxResolver};
use super::syntax::{HOLDERS, Node, label};
use crate::literals;
use crate::load::{Encoding, TagRequest};
use crate::requirements::PROVIDERS;

/// Larger files are assumed to be generated, and are not parsed a second time.
const LARGEST_SOURCE: usize = 4 << 20;

/// A field as it appears in a source file.
pub(super) struct WrittenField {
    /// Empty if the label is computed.
    pub(super) name: String,
    label: Span,
    /// Whether the label is an identifier. A quoted label does not hide an outer field.
    pub(super) declares_name: bool,
    pub(super) value: Span,
    /// The operands of `&` that are references.
    operands: Vec<Span>,
    /// The name of its `@tag`, if that tag is not set and the field has no default.
    pub(super) missing_tag: Option<String>,
}

/// The source files, parsed and indexed on first use.
pub(super) struct SourceIndex<'s> {
    sources: &'s SourceMap,
    files: OnceCell<Vec<File>>,
    /// The generated packages, by the provider's name.
    packages: OnceCell<BTreeMap<String, File>>,
    by_name: OnceCell<BTreeMap<String, Vec<WrittenField>>>,
    mentions: OnceCell<MentionGraph>,
}

/// Splits text into runs of identifier characters.
pub(super) fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric() && !matches!(c, '_' | '$' | '#'))
        .filter(|word| !word.is_empty())
}

/// The [`words`] with their offsets.
pub(super) fn words_at(text: &str) -> impl Iterator<Item = (usize, &str)> {
    words(text).map(|word| (word.as_ptr().addr() - text.as_ptr().addr(), word))
}

fn is_generated(source: &Source) -> bool {
    source.path().starts_with(PROVIDERS)
}

impl<'s> SourceIndex<'s> {
    pub(super) fn new(sources: &'s SourceMap) -> Self {
        Self {
            sources,
            files: OnceCell::new(),
            packages: OnceCell::new(),
            by_name: OnceCell::new(),
            mentions: OnceCell::new(),
        }
    }

    /// The source text of a span, or an empty string if the span is in no file.
    pub(super) fn text(&self, span: Span) -> &'s str {
        self.sources
            .get(span.file)
            .and_then(|source| source.text().get(span.start as usize..span.end as usize))
            .unwrap_or("")
    }

    /// The text of the file that contains a span.
    pub(super) fn file(&self, span: Span) -> &'s str {
        self.sources
            .get(span.file)
            .map_or("", |source| source.text())
    }

    /// The text from the start of a span to the end of its line.
    pub(super) fn rest(&self, span: Span) -> &'s str {
        self.sources
            .get(span.file)
            .and_then(|source| source.text().get(span.start as usize..)?.lines().next())
            .unwrap_or("")
    }

    /// Whether a span is in a generated provider package.
    pub(super) fn is_generated(&self, span: Span) -> bool {
        self.sources.get(span.file).is_some_and(is_generated)
    }

    /// Whether a span is in the value of a tag.
    pub(super) fn is_tag(&self, span: Span) -> bool {
        self.sources
            .get(span.file)
            .is_some_and(TagRequest::is_source)
    }

    fn providers(&self) -> impl Iterator<Item = &'s Source> {
        self.sources
            .iter()
            .map(|(_, source)| source)
            .filter(|source| is_generated(source))
    }

    pub(super) fn has_providers(&self) -> bool {
        self.providers().next().is_some()
    }

    /// Whether a name refers to an imported provider package rather than a field.
    pub(super) fn imports_provider_as(&self, name: &str) -> bool {
        let aliased = format!("{name} \"{PROVIDERS}");
        let is_imported = self
            .sources
            .iter()
            .any(|(_, source)| source.text().contains(&aliased))
            || self
                .providers()
                .any(|source| source.path().file_stem().is_some_and(|stem| stem == name));
        is_imported && self.named(name).next().is_none()
    }

    /// The provider's definition, such as `#Resource`, that contains the given type or function.
    pub(super) fn holder_of(&self, name: &str) -> Option<&'static str> {
        HOLDERS.into_iter().find(|holder| {
            self.provider_names()
                .any(|provider| self.declares(provider, &[holder, name]))
        })
    }

    /// The providers that are imported, such as `hashicorp/random`.
    pub(super) fn provider_names(&self) -> impl Iterator<Item = &str> {
        self.packages().keys().map(String::as_str)
    }

    /// Whether the instances of a provider have a field at a path.
    pub(super) fn declares(&self, provider: &str, path: &[&str]) -> bool {
        self.packages().get(provider).is_some_and(|file| {
            !literals::lookup(&file.declarations, &[&["#Provider"], path].concat()).is_empty()
        })
    }

    fn packages(&self) -> &BTreeMap<String, File> {
        self.packages.get_or_init(|| {
            let packages = self.sources.iter().filter_map(|(id, source)| {
                let name = source
                    .path()
                    .to_str()?
                    .strip_prefix(PROVIDERS)?
                    .strip_suffix(".cue")?;
                Some((
                    name.to_owned(),
                    any_version::parse_file(self.sources, id).file,
                ))
            });
            packages.collect()
        })
    }

    /// The files that are not generated.
    pub(super) fn files(&self) -> &[File] {
        self.files.get_or_init(|| {
            let is_written = |source: &Source| {
                !is_generated(source)
                    && Encoding::of(source.path()) == Some(Encoding::Cue)
                    && source.text().len() <= LARGEST_SOURCE
            };
            self.sources
                .iter()
                .filter(|(_, source)| is_written(source))
                .map(|(id, _)| any_version::parse_file(self.sources, id).file)
                .collect()
        })
    }

    pub(super) fn site(&self, span: Span) -> Option<SourceSite<'_>> {
        SourceSite::new(self.files(), span)
    }

    pub(super) fn resolver(&self) -> SyntaxResolver<'_> {
        SyntaxResolver::new(self.files())
    }

    pub(super) fn fields(&self) -> impl Iterator<Item = &WrittenField> {
        self.by_name().values().flatten()
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.by_name().keys().map(String::as_str)
    }

    pub(super) fn mentions(&self) -> &MentionGraph {
        self.mentions.get_or_init(|| MentionGraph::new(self))
    }

    pub(super) fn named(&self, name: &str) -> std::slice::Iter<'_, WrittenField> {
        self.by_name()
            .get(name)
            .map(|fields| fields.iter())
            .unwrap_or_default()
    }

    /// The field whose label starts at `at`.
    pub(super) fn field_at(&self, at: Span) -> Option<&WrittenField> {
        self.fields()
            .find(|field| (field.label.file, field.label.start) == (at.file, at.start))
    }

    /// The field that has an unset tag and whose value contains `at`.
    pub(super) fn tagged_around(&self, at: Span) -> Option<&WrittenField> {
        self.fields().find(|field| {
            field.missing_tag.is_some()
                && field.value.file == at.file
                && field.value.to(at) == field.value
        })
    }

    /// Whether an unset tag belongs to a field that has `@sensitive()`, or is inside one.
    pub(super) fn is_sensitive_tag(&self, name: &str) -> bool {
        self.fields()
            .filter(|field| field.missing_tag.as_deref() == Some(name))
            .filter_map(|field| self.site(field.label))
            .any(|site| {
                site.fields()
                    .flat_map(|field| &field.attributes)
                    .any(|attribute| attribute.name() == "sensitive")
            })
    }

    /// The operand of a field's value that refers to a closed definition, meaning one that is
    /// written as a struct without `...`.
    pub(super) fn closed_operand(&self, field: &WrittenField) -> Option<Span> {
        let is_closed = |text: &str| {
            text.starts_with('{') && !text.trim_end_matches('}').trim_end().ends_with("...")
                || !text.contains(['{', '#'])
        };
        field.operands.iter().copied().find(|operand| {
            let name = words(self.text(*operand))
                .last()
                .filter(|name| name.contains('#'));
            name.is_some_and(|name| {
                self.named(name)
                    .any(|definition| is_closed(self.text(definition.value)))
            })
        })
    }

    /// All fields of the user's files at any depth, by their names.
    fn by_name(&self) -> &BTreeMap<String, Vec<WrittenField>> {
        self.by_name.get_or_init(|| {
            let mut by_name = BTreeMap::<_, Vec<_>>::new();
            let nodes = self
                .files()
                .iter()
                .flat_map(|file| Node::File(file).descendants());
            for field in nodes.filter_map(Node::field) {
                let field = self.written(field);
                by_name.entry(field.name.clone()).or_default().push(field);
            }
            by_name
        })
    }

    /// Extracts what the index keeps of a field.
    fn written(&self, field: &Field) -> WrittenField {
        let value = field.value.span();
        let operands = match &field.value {
            Expression::Binary(binary) if binary.operator == BinaryOperator::Unification => {
                binary.operands()
            }
            _ => Vec::new(),
        };
        let references = operands.into_iter().filter(|operand| {
            matches!(operand, Expression::Identifier(_) | Expression::Selector(_))
        });

        let tag = field
            .attributes
            .iter()
            .find(|attribute| attribute.name() == "tag")
            .map(|attribute| TagRequest::parse(attribute.body()));
        let is_given = |tag: &TagRequest| {
            self.sources
                .iter()
                .any(|(_, source)| source.path().as_os_str() == tag.source_name().as_str())
        };
        let has_default = || {
            self.text(value)
                .split('|')
                .any(|branch| branch.trim_start().starts_with('*'))
        };

        WrittenField {
            name: literals::name(field.label.without_alias()).unwrap_or_default(),
            label: field.label.span(),
            declares_name: label(field).is_some(),
            value,
            operands: references.map(Expression::span).collect(),
            missing_tag: tag
                .filter(|tag| !is_given(tag) && !has_default())
                .map(|tag| tag.name),
        }
    }
}
