//! Tags: values for `@tag(name)` fields, and names for `@if(…)` before a package clause.

use std::collections::{BTreeMap, BTreeSet};

use pravo_cue::session::quote;
use pravo_cue::syntax::ast::{
    Attribute, BinaryOperator, Comments, Expression, Field, File, LiteralKind, UnaryOperator,
};
use pravo_cue::syntax::{self, Around};
use pravo_diag::{Diagnostic, Source, SourceMap, Span, codes};
use pravo_secrets::SENSITIVE;

use super::Stages;
use super::condition::parse_condition;
use super::tag_types::FieldTypes;
use crate::literals;
use crate::names::suggestion;
use crate::synthetic::unify;

/// The tags set with `-t`. `name=value` sets a field; a bare `name` selects files, and sets a
/// boolean or shorthand field.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tags {
    /// Tag names and their values. A bare name has no value.
    pub values: BTreeSet<(String, Option<String>)>,
}

impl Tags {
    /// Parses command-line arguments of the form `name=value` or `name`.
    pub fn parse<'a>(arguments: impl IntoIterator<Item = &'a str>) -> Self {
        let split = |argument: &str| match argument.split_once('=') {
            Some((name, value)) => (name.to_owned(), Some(value.to_owned())),
            None => (argument.to_owned(), None),
        };
        Self {
            values: arguments.into_iter().map(split).collect(),
        }
    }

    /// The arguments that [`Tags::parse`] reads as these tags.
    pub fn arguments(&self) -> Vec<String> {
        self.values
            .iter()
            .map(|(name, value)| {
                value
                    .as_ref()
                    .map_or_else(|| name.clone(), |value| format!("{name}={value}"))
            })
            .collect()
    }
}

/// Default values for `@tag` fields that no tag sets. Unused defaults are not an error.
#[derive(Clone, Debug, Default)]
pub struct TagDefaults {
    /// Keyed by tag name, either as written or in upper case.
    pub by_name: BTreeMap<String, String>,
    /// Keyed by the variable name in `@tag(name,var=…)`.
    pub variables: BTreeMap<String, String>,
}

impl TagDefaults {
    fn get(&self, request: &Request) -> Option<&String> {
        self.named(&request.name)
            .or_else(|| self.variables.get(request.variable.as_ref()?))
    }

    /// The default value for the tag with this name.
    pub fn named(&self, name: &str) -> Option<&String> {
        self.by_name
            .get(name)
            .or_else(|| self.by_name.get(&name.to_uppercase()))
    }
}

/// Records which tags the files use.
#[derive(Clone, Debug, Default)]
pub struct TagUsage {
    used: BTreeSet<String>,
    known: BTreeSet<String>,
    /// Whether a tag set a sensitive field.
    pub(crate) has_secret: bool,
    /// For each tag, the labels that lead to each of its fields.
    pub(crate) paths: BTreeMap<String, Vec<Vec<String>>>,
    /// The value that each `@tag` has got, also if a shorthand has set it.
    pub(crate) values: BTreeMap<String, String>,
    /// The position of each `@tag` that has got none.
    pub(crate) unset: BTreeMap<String, Span>,
    /// The label of each field whose tag has got none, with the name of that tag.
    pub(crate) unset_fields: Vec<(Span, String)>,
    /// The labels of all sensitive fields.
    pub(super) sensitive_labels: BTreeSet<String>,
    /// The tags that overrode a default with a different value.
    overriding: BTreeSet<String>,
    /// For each shorthand that was given, the tag that it has set.
    shorthands: BTreeMap<String, String>,
    /// The default of each `@tag` whose field marks a literal as its default.
    written_defaults: BTreeMap<String, String>,
}

impl TagUsage {
    /// Whether a tag may set a sensitive field. This compares labels, because the mark can be on
    /// another declaration of the same field.
    pub fn may_be_sensitive(&self, tag: &str) -> bool {
        let mut labels = self.paths.get(tag).into_iter().flatten().flatten();
        labels.any(|label| self.sensitive_labels.contains(label))
    }

    /// The tags that set a field for which [`TagDefaults::by_name`] has a different value.
    pub fn overriding(&self) -> impl Iterator<Item = &str> {
        self.overriding.iter().map(String::as_str)
    }

    /// Whether a file mentions this tag.
    pub fn is_known(&self, tag: &str) -> bool {
        self.known.contains(tag)
    }

    /// The tags that the files mention.
    pub fn known_tags(&self) -> impl Iterator<Item = &str> {
        self.known.iter().map(String::as_str)
    }

    /// Whether a field has this `@tag`, as opposed to a tag that only `@if` tests.
    pub fn has_field(&self, tag: &str) -> bool {
        self.paths.contains_key(tag)
    }

    /// Whether no file mentions a tag.
    pub fn is_empty(&self) -> bool {
        self.known.is_empty()
    }

    /// Whether anything has given a value to the fields with this `@tag`.
    pub fn has_value(&self, tag: &str) -> bool {
        self.values.contains_key(tag)
    }

    /// The tag that a given shorthand has set, such as `stage` for `-t prod`.
    pub fn abbreviated_by(&self, shorthand: &str) -> Option<&str> {
        self.shorthands.get(shorthand).map(String::as_str)
    }

    /// The default of a tag's field as `-t` would give it, if that default is a literal.
    pub fn written_default(&self, tag: &str) -> Option<&str> {
        self.written_defaults.get(tag).map(String::as_str)
    }

    /// Accepts a tag even if no field or file mentions it.
    pub(super) fn note_used(&mut self, tag: &str) {
        self.known.insert(tag.to_owned());
        self.used.insert(tag.to_owned());
    }

    /// Adds the tags that other files use.
    pub fn merge(&mut self, other: &Self) {
        self.has_secret |= other.has_secret;
        self.used.extend(other.used.iter().cloned());
        self.known.extend(other.known.iter().cloned());
    }

    /// Returns an error for each tag that no file uses or that is missing its value.
    pub fn unused(&self, tags: &Tags) -> Vec<Diagnostic> {
        let mut errors = Vec::new();
        for (name, value) in tags
            .values
            .iter()
            .filter(|(name, _)| !self.used.contains(name))
        {
            if !self.known.contains(name) {
                let help = suggestion(name, self.known.iter().map(String::as_str));
                errors.push(
                    Diagnostic::error(
                        codes::CUE_TAG,
                        format!("no field has @tag({name}), and no file has @if({name})"),
                    )
                    .with_help(help),
                );
            } else if value.is_none() {
                errors.push(
                    Diagnostic::error(codes::CUE_TAG, format!("the variable {name} needs a value"))
                        .with_help(format!("set it with -t {name}=VALUE")),
                );
            }
        }
        errors
    }
}

/// Injects tag values into the fields that request them.
#[derive(Clone, Debug, Default)]
pub(super) struct TagInjector {
    /// Defaults are added here when they are used.
    pub(super) tags: Tags,
    pub(super) defaults: TagDefaults,
    pub(super) usage: TagUsage,
    /// The stage, which also counts as a tag of that name without a value.
    pub(super) stage: Option<String>,
    /// The tags whose fields are marked as ephemeral.
    pub(super) ephemeral: Vec<String>,
    /// The tags whose fields are marked as sensitive.
    pub(super) sensitive: BTreeSet<String>,
    /// The fields with tags in the current file, each with a name that sets it.
    tagged: Vec<(Span, String)>,
    /// The files that other tags would include.
    pub(super) left_out: Vec<File>,
    errors: Vec<Diagnostic>,
}

/// Whether a file is included if no tag is set.
pub(super) fn takes_part_without_tags(file: &File) -> bool {
    TagInjector::new(Tags::default()).takes_part(file)
}

impl TagInjector {
    pub(super) fn new(tags: Tags) -> Self {
        Self {
            tags,
            ..Self::default()
        }
    }

    /// Gives a stage to the fields with `@tag(stage)`, which the root need not have.
    pub(super) fn set_stage(&mut self, name: &str) {
        self.stage = Some(name.to_owned());
        self.tags
            .values
            .insert((Stages::TAG.to_owned(), Some(name.to_owned())));
        self.usage.note_used(Stages::TAG);
    }

    /// Whether a file is included, according to the attributes before its package clause.
    pub(super) fn takes_part(&mut self, file: &File) -> bool {
        let excluding = file
            .leading_attributes()
            .find(|attribute| match attribute.name() {
                "ignore" => true,
                "if" => !self.condition(attribute),
                _ => false,
            });
        if excluding.is_some_and(|attribute| attribute.name() == "if") {
            self.left_out.push(file.clone());
        }
        excluding.is_none()
    }

    /// Evaluates an `@if`, and records the names that it uses. An invalid condition adds an error
    /// and is false.
    fn condition(&mut self, attribute: &Attribute) -> bool {
        match parse_condition(attribute.body()) {
            Some(condition) => condition.holds(&mut |name| {
                let set = self.tags.values.contains(&(name.to_owned(), None))
                    || self.stage.as_deref() == Some(name);
                self.usage.known.insert(name.to_owned());
                if set {
                    self.usage.used.insert(name.to_owned());
                }
                set
            }),
            None => {
                let help = "a condition consists of tag names, !, &&, || and parentheses: \
                            @if(prod && !test)";
                let error = Diagnostic::error(
                    codes::CUE_TAG,
                    format!("{} is not a valid condition", attribute.text),
                )
                .at(attribute.span, "");
                self.errors.push(error.with_help(help));
                false
            }
        }
    }

    /// Injects tag values into the fields of a file.
    pub(super) fn inject(&mut self, file: &mut File, sources: &mut SourceMap) {
        let types = FieldTypes::of_file(file);
        file.visit_fields(&mut |field, around| self.field(field, around, &types, sources));
        let tagged = std::mem::take(&mut self.tagged);
        if tagged.is_empty() {
            return;
        }

        // Inner fields are visited first, so each enclosing label is put in front of the path.
        let mut paths = vec![Vec::new(); tagged.len()];
        file.visit_fields(&mut |field, _| {
            for ((span, _), path) in tagged.iter().zip(&mut paths) {
                if span.file == field.span.file
                    && (field.span.start..field.span.end).contains(&span.start)
                {
                    path.splice(..0, literals::name(field.label.without_alias()));
                }
            }
        });
        for ((_, tag), path) in tagged.into_iter().zip(paths) {
            self.usage.paths.entry(tag).or_default().push(path);
        }
    }

    /// Unifies a field with the values of its `@tag` attributes, and records how the tags are used.
    fn field(
        &mut self,
        field: &mut Field,
        around: Around,
        types: &FieldTypes,
        sources: &mut SourceMap,
    ) {
        let tags: Vec<Attribute> = field
            .attributes
            .iter()
            .filter(|attribute| attribute.name() == "tag")
            .cloned()
            .collect();
        for attribute in tags {
            if let Some(place) = refused(around) {
                let help = "put @tag on a regular field outside of them, and refer to that field";
                let error = Diagnostic::error(
                    codes::CUE_TAG,
                    format!("@tag is not allowed within {place}"),
                );
                self.errors
                    .push(error.at(attribute.span, "").with_help(help));
                continue;
            }

            let mut request = Request::parse(attribute.body());
            if request.kind.is_none() {
                let implied = types.of_value(&field.value);
                request.kind = implied.map(|implied| implied.name().to_owned());
            }
            if self.sensitive.contains(&request.name) {
                super::sensitive::mark_field(field, attribute.span);
            }
            let is_sensitive = super::sensitive::is_marked(&field.attributes);
            self.usage.known.extend(request.names());
            self.tagged
                .extend(request.names().map(|name| (field.span, name)));
            if self.ephemeral.contains(&request.name) {
                field.attributes.push(Attribute {
                    text: "@mark(ephemeral)".to_owned(),
                    comments: Comments::default(),
                    ..attribute.clone()
                });
            }

            if let Some(default) = literal_default(&field.value) {
                self.usage
                    .written_defaults
                    .insert(request.name.clone(), default);
            }
            let values = self.values(&request);
            if values.is_empty() {
                let label = field.label.span();
                self.usage.unset_fields.push((label, request.name.clone()));
                self.usage
                    .unset
                    .insert(request.name.clone(), attribute.span);
            }
            for text in values {
                self.usage.values.insert(request.name.clone(), text.clone());
                self.usage.has_secret |= is_sensitive;
                match literal(&text, &request, is_sensitive, sources) {
                    Some(value) => unify(field, value),
                    None => self.errors.push(invalid_value(
                        &text,
                        &request,
                        is_sensitive,
                        sources,
                        &attribute,
                    )),
                }
            }
        }
    }

    /// All values that are set for a field. If they differ, unification reports the conflict.
    ///
    /// A bare tag sets a boolean to true, and a shorthand sets the field to its own name. The
    /// default applies only if no tag does, and is then added to `self.tags`, so that it becomes an
    /// input of the plan like any other tag.
    fn values(&mut self, request: &Request) -> Vec<String> {
        let mut found = Vec::new();
        let stage_as_tag = self.stage.clone().map(|stage| (stage, None));
        for (name, value) in self.tags.values.iter().chain(&stage_as_tag) {
            let text = match value {
                Some(value) if *name == request.name => value,
                None if *name == request.name && request.kind() == "bool" => "true",
                None if request.short.contains(name) => {
                    self.usage
                        .shorthands
                        .insert(name.clone(), request.name.clone());
                    name
                }
                _ => continue,
            };
            self.usage.used.insert(name.clone());
            let default = self.defaults.named(&request.name);
            if default.is_some_and(|default| default != text) {
                self.usage.overriding.insert(name.clone());
            }
            found.push(text.to_owned());
        }

        if found.is_empty()
            && let Some(default) = self.defaults.get(request)
        {
            self.tags
                .values
                .insert((request.name.clone(), Some(default.clone())));
            self.usage.used.insert(request.name.clone());
            found.push(default.clone());
        }
        found
    }

    /// Takes the errors for invalid conditions and values found so far.
    pub(super) fn take_errors(&mut self) -> Vec<Diagnostic> {
        std::mem::take(&mut self.errors)
    }
}

/// The default in a value such as `*1 | int`, if it is a literal.
fn literal_default(value: &Expression) -> Option<String> {
    let Expression::Binary(binary) = value else {
        return None;
    };
    if binary.operator != BinaryOperator::Disjunction {
        return None;
    }
    let marked = binary
        .operands()
        .into_iter()
        .find_map(|operand| match operand {
            Expression::Unary(unary) if unary.operator == UnaryOperator::Default => {
                Some(&unary.operand)
            }
            _ => None,
        })?;
    match marked {
        Expression::Literal(text) if text.kind == LiteralKind::String => {
            literals::decode(&text.text)
        }
        Expression::Literal(other) => Some(other.text.to_string()),
        _ => None,
    }
}

/// The error for a value that does not have the type that its `@tag` attribute names.
fn invalid_value(
    text: &str,
    request: &Request,
    is_sensitive: bool,
    sources: &SourceMap,
    attribute: &Attribute,
) -> Diagnostic {
    let found = if is_sensitive {
        format!(", not {SENSITIVE}")
    } else if super::has_marks(sources) {
        // A pattern or a definition may mark the field, so the value is left out.
        String::new()
    } else {
        format!(", not {text:?}")
    };
    let summary = format!(
        "the variable {} expects a value of type {}{found}",
        request.name,
        request.kind()
    );
    Diagnostic::error(codes::CUE_TAG, summary)
        .at(attribute.span, "the variable")
        .with_help("pass a value of that type, or change the type of the variable")
}

/// Describes the enclosing construct if `@tag` is not allowed in it.
fn refused(around: Around) -> Option<&'static str> {
    match around {
        Around::Structs => None,
        Around::List => Some("lists"),
        Around::Comprehension => Some("comprehensions"),
        Around::Constraint => Some("optional and required fields, patterns and computed labels"),
    }
}

/// The arguments of an attribute such as `@tag(name,short=a|b,type=int,var=os)`.
pub(crate) struct Request {
    pub(crate) name: String,
    short: Vec<String>,
    /// The type that `type=` names, or that the field implies.
    kind: Option<String>,
    variable: Option<String>,
}

impl Request {
    pub(crate) fn parse(body: &str) -> Self {
        let mut arguments = super::attribute::arguments(body);
        let (name, _) = arguments.next().unwrap_or_default();
        let mut request = Request {
            name,
            short: Vec::new(),
            kind: None,
            variable: None,
        };
        for (key, value) in arguments {
            match key.as_str() {
                "short" => {
                    request.short = value
                        .split('|')
                        .map(|name| name.trim().to_owned())
                        .collect()
                }
                "type" => request.kind = Some(value),
                "var" => request.variable = Some(value),
                _ => {}
            }
        }
        request
    }

    fn kind(&self) -> &str {
        self.kind.as_deref().unwrap_or("string")
    }

    /// The name of the tag, and its shorthands.
    pub(crate) fn names(&self) -> impl Iterator<Item = String> {
        self.short.iter().chain([&self.name]).cloned()
    }

    /// The values that follow from the attribute alone.
    pub(super) fn listed_values(&self) -> Vec<String> {
        if self.kind() == "bool" {
            vec!["false".to_owned(), "true".to_owned()]
        } else {
            self.short.clone()
        }
    }

    /// The name of the source that holds the value of the tag.
    pub(crate) fn source_name(&self) -> String {
        format!("-t {}", self.name)
    }

    /// Whether a source holds the value of a tag.
    pub(crate) fn is_source(source: &Source) -> bool {
        source
            .path()
            .to_str()
            .is_some_and(|name| name.starts_with("-t "))
    }
}

/// Parses a value as a literal of the tag's type, in a source of its own.
fn literal(
    text: &str,
    request: &Request,
    is_sensitive: bool,
    sources: &mut SourceMap,
) -> Option<Expression> {
    let written = match request.kind() {
        "string" => quote(text),
        // Accept the usual spellings of booleans.
        "bool" => match text {
            "1" | "t" | "T" | "true" | "TRUE" | "True" => "true".to_owned(),
            "0" | "f" | "F" | "false" | "FALSE" | "False" => "false".to_owned(),
            _ => return None,
        },
        // Numbers use CUE's syntax: `0x10` and `1Ki` are valid, `007` is not.
        "int" | "number" => {
            match syntax::literal::number(text.strip_prefix(['-', '+']).unwrap_or(text)).ok()? {
                syntax::literal::Number::Float(_) if request.kind() == "int" => return None,
                _ => text.to_owned(),
            }
        }
        _ => return None,
    };

    let value = syntax::read_expression(&mut sources.clone(), request.source_name(), &written).ok();
    // Diagnostics quote the source, so a secret is not kept there.
    let file = sources.add(
        request.source_name(),
        if is_sensitive { SENSITIVE } else { &written },
    );
    sources.note_data(file);
    value
}
